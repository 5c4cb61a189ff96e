//! Asks for the data classes of the columns that the node cannot classify.

use std::collections::BTreeMap;

use maud::{Html, html};
use medveil_identifiers::kind::Kind;
use medveil_schema::table_name;
use medveil_web::Look;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::{draft::Draft, form::Fields};

const UNCLASSIFIED: &str = "withhold";

/// The columns that `dataset add --dry-run` found without a class.
#[derive(Default)]
pub(super) struct Unclassified {
    /// Columns by file.
    files: BTreeMap<String, Vec<String>>,
    /// The classes to choose from, with their Chinese names.
    classes: Vec<(String, String)>,
}

/// The output of `dataset add --json`. That of `dataset register` has neither field.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Output {
    contents: Contents,
    classes: Vec<(String, String)>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Contents {
    unclassified: BTreeMap<String, Vec<String>>,
}

impl Unclassified {
    pub(super) fn from_json(output: &Value) -> Self {
        let Output { contents, classes } = Output::deserialize(output).unwrap_or_default();
        Self { files: contents.unclassified, classes }
    }

    fn columns(&self) -> impl Iterator<Item = (&String, &String)> {
        self.files.iter().flat_map(|(file, names)| names.iter().map(move |name| (file, name)))
    }

    pub(super) fn names(&self) -> Vec<String> {
        self.columns().map(|(file, column)| format!("{file}: {column}")).collect()
    }

    /// The file for `dataset add --classes`; `None` while a column has no decision. It names each
    /// column, since `*` would also cover columns that are withheld or added later.
    pub(super) fn corrections(&self, typed: &Fields) -> Option<String> {
        let mut files = BTreeMap::<&String, BTreeMap<&String, [&str; 1]>>::new();
        for (file, column) in self.columns() {
            let choices = [typed.find(&field(file, Some(column)))?, typed.get(&field(file, None))];
            let class = choices.into_iter().find(|choice| !choice.is_empty())?;
            if class != UNCLASSIFIED {
                files.entry(file).or_default().insert(column, [class]);
            }
        }
        toml::to_string(&files).ok()
    }

    pub(super) fn fields(&self, look: &Look, draft: &Draft, typed: &Fields) -> Html {
        html! {
            @if !self.files.is_empty() {
                p .notice { (look.say(
                    "These columns have no data class yet. A column is released only if the \
                     contract and the application include its class. An unclassified column is \
                     released only if every class is granted.",
                    "以下各列尚无数据类别。合同和申请都包含某列的类别时，该列才会交付。\
                     未归类的列仅在获批全部类别时交付。"
                )) }
            }
            @for (file, columns) in &self.files {
                section .panel {
                    h2 .name { bdi { (table_name(file)) } }
                    p .name { bdi { (columns.join(", ")) } }
                    label .field {
                        (look.say("Class of these columns", "以上各列的类别"))
                        @let name = field(file, None);
                        select name=(name) required {
                            option value="" { (look.say("Choose…", "请选择…")) }
                            (self.options(look, typed.get(&name)))
                        }
                    }
                    (self.exceptions(look, draft, typed, file))
                }
            }
        }
    }

    fn exceptions(&self, look: &Look, draft: &Draft, typed: &Fields, file: &str) -> Html {
        let columns = &self.files[file];
        let chosen = |column: &str| {
            let choice = typed.find(&field(file, Some(column)));
            choice.or_else(|| corrected(draft, file, column)).unwrap_or_default()
        };
        html! {
            details .more open[columns.iter().any(|column| !chosen(column).is_empty())] {
                summary { (look.say("Choose for each column", "逐列指定")) }
                @for column in columns {
                    label .field {
                        bdi .name { (column) }
                        select name=(field(file, Some(column))) {
                            option value="" { (look.say("Same as the table", "与本表相同")) }
                            (self.options(look, chosen(column)))
                        }
                    }
                }
            }
        }
    }

    fn options(&self, look: &Look, chosen: &str) -> Html {
        html! {
            @for (name, chinese) in &self.classes {
                @let english = name.replace('-', " ");
                option value=(name) selected[name == chosen] {
                    (look.say(english.as_str(), chinese.as_str()))
                }
            }
            option value=(UNCLASSIFIED) selected[chosen == UNCLASSIFIED] {
                (look.say("leave unclassified", "暂不归类"))
            }
        }
    }
}

/// The form field of a table or column. It is encoded, since a header can contain anything.
fn field(file: &str, column: Option<&str>) -> String {
    format!("class.{}", hex::encode(json!([file, column]).to_string()))
}

/// The class that the steward's correction of a column's kind suggests.
fn corrected<'a>(draft: &'a Draft, file: &str, column: &str) -> Option<&'a str> {
    let mut tables = draft.dictionary.tables().iter();
    let table = tables.find(|table| table_name(&table.file) == table_name(file))?;
    match table.columns[table.position(column)?].kind? {
        Kind::Diagnosis | Kind::DiagnosisCode => Some("conditions"),
        Kind::Procedure => Some("procedures"),
        Kind::Drug => Some("medications"),
        Kind::Amount => Some("claims"),
        Kind::LaboratoryValue => Some("observations"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_column_needs_a_decision_and_its_own_overrides_the_tables() {
        let output = json!({ "contents": { "unclassified": { "t.csv": ["a", "b", "c"] } } });
        let open = Unclassified::from_json(&output);
        let choices = [("a", ""), ("b", "pathology"), ("c", UNCLASSIFIED)];
        let choices = choices.map(|(name, class)| (field("t.csv", Some(name)), class.to_owned()));
        let mut typed = Fields(choices.into());
        assert_eq!(open.corrections(&typed), None);
        typed.0.insert(field("t.csv", None), "conditions".to_owned());
        let written: Value = toml::from_str(&open.corrections(&typed).unwrap()).unwrap();
        assert_eq!(written, json!({ "t.csv": { "a": ["conditions"], "b": ["pathology"] } }));
        assert_eq!(Unclassified::default().corrections(&typed).as_deref(), Some(""));
    }
}
