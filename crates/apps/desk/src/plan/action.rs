//! An action as a form: its name, and its settings with what they mean.

use maud::{Html, html};
use medveil_deid_core::action::{CLASSES, METHODS, Method, Parameter, Shape, labels, method};
use medveil_web::Look;
use serde_json::{Map, Value, json};

use super::{Column, INFER, name_of, same, settings_of};
use crate::parts;

const NOT_FOR_COLUMNS: [&str; 3] = [INFER, "clean-pixels", "review-pixels"];

/// A setting of the chosen action.
struct Setting {
    parameter: &'static Parameter,
    is_required: bool,
    value: Option<Value>,
}

/// The fields of a column. Their names begin with the column's number.
pub fn fields(look: &Look, at: usize, column: &Column, action: &Value) -> Html {
    let chosen = name_of(action);
    let offered = METHODS
        .iter()
        .copied()
        .filter(|it| it.name == chosen || !NOT_FOR_COLUMNS.contains(&it.name));
    let (common, others): (Vec<&Method>, Vec<&Method>) =
        offered.partition(|it| it.title.is_some() || it.name == "round");
    let option = |name: &str| {
        let label = labels::action(look.language, name);
        html! { option value=(name) selected[name == chosen] { (label) } }
    };
    // Settings that are set or required are shown at once. The rest are one step away.
    let (near, far): (Vec<Setting>, Vec<Setting>) = settings(chosen, &settings_of(action))
        .into_iter()
        .partition(|setting| setting.is_required || setting.value.is_some());
    html! {
        input type="hidden" name={ (at) ".was" } value=(chosen);
        input type="hidden" name={ (at) ".shown" } value=(action.to_string());
        label .act {
            span .unseen { (look.say("Action for ", "处理方式：")) (column.name) }
            select id={ "c" (at) } name={ (at) ".action" } {
                @if chosen.is_empty() {
                    option value="" selected { (labels::action(look.language, "drop")) }
                }
                @for method in common { (option(method.name)) }
                optgroup label=(look.say("Advanced", "高级")) {
                    @for method in others { (option(method.name)) }
                }
            }
        }
        @if !near.is_empty() {
            div .settings { @for setting in &near { (field(look, at, setting)) } }
        }
        @if !far.is_empty() {
            details .more {
                summary { (look.say("More settings", "更多设置")) }
                div .settings { @for setting in &far { (field(look, at, setting)) } }
            }
        }
    }
}

/// The settings of an action, with what a plan says of them.
fn settings(action: &str, given: &Map<String, Value>) -> Vec<Setting> {
    let Some(method) = method(action) else { return Vec::new() };
    let required = method.required();
    let setting = |parameter: &'static Parameter| Setting {
        parameter,
        is_required: required.contains(&parameter.name),
        value: given.get(parameter.name).cloned(),
    };
    method.parameters.iter().map(setting).collect()
}

fn field(look: &Look, at: usize, setting: &Setting) -> Html {
    let Setting { parameter, is_required, value } = setting;
    let name = format!("{at}.{}", parameter.name);
    let text = value.as_ref().map(parts::text).unwrap_or_default();
    let default = parameter.default.and_then(|text| serde_json::from_str::<Value>(text).ok());
    let usual = default.as_ref().map(parts::text).unwrap_or_default();
    let choices: &[&str] = match parameter.shape {
        Shape::Boolean => &["true", "false"],
        Shape::Choice(words) => words,
        _ => &[],
    };
    let text_or_label =
        if parameter.name == "to" { labels::class(look.language, &text) } else { &text };
    let is_number = matches!(parameter.shape, Shape::Integer(..) | Shape::Number(..));
    // Those that few people know are explained.
    let is_explained = !is_required && value.is_none();
    html! {
        label title=(look.text(&parameter.doc)) {
            span { (labels::setting(look.language, parameter.name)) }
            @if choices.is_empty() {
                input name=(name) id=(name) value=(text_or_label) placeholder=(usual) size="8"
                    inputmode=[is_number.then_some("decimal")]
                    list=[(parameter.name == "to").then_some("classes")]
                    aria-required=[is_required.then_some("true")];
            } @else {
                select name=(name) id=(name) {
                    @if !is_required {
                        option value="" { (labels::choice(look.language, &usual)) }
                    }
                    @for choice in choices.iter()
                        .filter(|choice| **choice != usual || **choice == text) {
                        option value=(choice) selected[*choice == text] {
                            (labels::choice(look.language, choice))
                        }
                    }
                }
            }
            @if is_explained { small { (look.text(&parameter.doc)) } }
        }
    }
}

/// The levels of generalisation to choose from, and some interval widths.
pub fn classes(look: &Look) -> Html {
    html! {
        datalist #classes {
            @for class in CLASSES.iter().chain(&["5", "10", "100"]) {
                option value=(labels::class(look.language, class)) {}
            }
        }
    }
}

/// Like [`read`], but `None` if the fields are as the page showed them.
pub(crate) fn read_change<'a>(
    column: &Column,
    field: impl Fn(&str) -> Option<&'a str>,
) -> Option<Value> {
    let shown = field("shown").and_then(|text| serde_json::from_str::<Value>(text).ok());
    read(column, field).filter(|action| shown.is_none_or(|shown| !same(action, &shown)))
}

/// Reads the action of a column from its fields. `None` if the form does not have them.
pub fn read<'a>(column: &Column, field: impl Fn(&str) -> Option<&'a str>) -> Option<Value> {
    let name = field("action")?;
    let Some(method) = method(name) else { return Some(Value::Null) };
    // The fields on the page are those of the former action.
    let settings = if field("was") == Some(name) {
        let given = |parameter: &Parameter| {
            let text = field(parameter.name).unwrap_or_default().trim();
            let text = if parameter.name == "to" { labels::class_name(text) } else { text };
            let value = || (parameter.name.to_owned(), value(&parameter.shape, text));
            (!text.is_empty()).then(value)
        };
        Value::Object(method.parameters.iter().filter_map(given).collect())
    } else {
        (method.first)(column.kind)
    };
    let is_empty = settings.as_object().is_none_or(Map::is_empty);
    Some(if is_empty { json!(name) } else { json!({ name: settings }) })
}

/// The value of a setting. What does not have its shape stays a text, and the program says so.
fn value(shape: &Shape, text: &str) -> Value {
    let list = || text.split([',', '，']).map(|part| json!(part.trim())).collect();
    let otherwise = || json!(text);
    let whole = || text.parse::<i64>().ok().map(Value::from);
    match shape {
        Shape::Integer(..) => whole().unwrap_or_else(otherwise),
        Shape::Number(..) => {
            whole().or_else(|| text.parse::<f64>().ok().map(Value::from)).unwrap_or_else(otherwise)
        }
        Shape::Boolean => json!(text == "true"),
        Shape::List(_) => serde_json::from_str(text).unwrap_or_else(|_| Value::Array(list())),
        // Lists and tables, as JSON writes them.
        Shape::Any if text.starts_with(['[', '{']) => {
            serde_json::from_str(text).unwrap_or_else(|_| otherwise())
        }
        Shape::Any | Shape::Text | Shape::Choice(_) => otherwise(),
    }
}

#[cfg(test)]
mod tests {
    use medveil_identifiers::kind::Kind;

    use super::*;

    fn read_from(pairs: &[(&str, &'static str)]) -> Option<Value> {
        let field = |name: &str| pairs.iter().find(|(key, _)| *key == name).map(|(_, it)| *it);
        read(&Column { kind: Some(Kind::Age), ..Column::default() }, field)
    }

    #[test]
    fn settings_have_the_shape_that_plans_ask_for() {
        let fields = [("action", "generalize"), ("was", "generalize"), ("to", "5"), ("top", "90")];
        assert_eq!(read_from(&fields), Some(json!({ "generalize": { "to": "5", "top": 90 } })));
    }

    #[test]
    fn another_action_begins_with_settings_of_its_own() {
        let fields = [("action", "generalize"), ("was", "keep"), ("to", "x")];
        assert_eq!(read_from(&fields), Some(json!({ "generalize": { "to": "5", "top": 90 } })));
        assert_eq!(read_from(&[("action", "keep"), ("was", "redact")]), Some(json!("keep")));
        assert_eq!(read_from(&[]), None);
    }
}
