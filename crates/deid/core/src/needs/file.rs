//! The written form of a study's needs: a TOML file, and the same object inside a plan.

use std::collections::BTreeMap;
use std::fmt;

use medveil_errors::{Coded, Message, ThroughSerde, message, parser_error};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Calendar, Needs};
use crate::parameter::unknown_field_help;
use crate::plan::Unmatched;
use crate::precision::Precision;
use crate::precision::groups::{Groups, quoted};

#[derive(Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub(super) struct Written {
    #[serde(skip_serializing_if = "Option::is_none")]
    calendar: Option<Calendar>,
    #[serde(skip_serializing_if = "Option::is_none")]
    max_waiting: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    others: Option<Unmatched>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    variables: BTreeMap<String, Value>,
}

impl Needs {
    /// Reads a file of needs, whatever its encoding.
    pub fn read(bytes: &[u8]) -> Result<Needs, Message> {
        Needs::from_toml(&crate::input::decode(bytes).map_err(|error| error.to_message())?)
    }

    /// Reads the text of such a file. [`Display`](fmt::Display) writes its canonical form.
    pub fn from_toml(text: &str) -> Result<Needs, Message> {
        let written: Written = toml::from_str(text).map_err(|error| located(text, &error))?;

        // A file that was cut short must not release everything.
        if written.variables.is_empty() && written.others != Some(Unmatched::Keep) {
            return Err(message!(
                "needs.syntax",
                "no variable is listed; name them under `[variables]`, or write \
                 `others = \"keep\"` to release all",
                "未列出变量；请在 `[variables]` 下列出，或写明 `others = \"keep\"` 以发布全部变量"
            ));
        }
        written.parse()
    }
}

impl Written {
    fn parse(self) -> Result<Needs, Message> {
        let mut variables = BTreeMap::new();
        for (name, value) in self.variables {
            add(&mut variables, name.trim(), value)?;
        }
        Ok(Needs {
            keeps_others: self.others == Some(Unmatched::Keep) && !variables.is_empty(),
            variables,
            calendar: self.calendar,
            max_waiting: self.max_waiting,
            ..Needs::default()
        })
    }
}

impl TryFrom<Written> for Needs {
    type Error = ThroughSerde;

    fn try_from(written: Written) -> Result<Needs, ThroughSerde> {
        written.parse().map_err(ThroughSerde::from)
    }
}

impl From<Needs> for Written {
    fn from(needs: Needs) -> Written {
        let variables = needs.variables.into_iter().map(|(name, precision)| match precision {
            Precision::Groups(groups) => (name, json!(groups)),
            other => (name, other.to_string().into()),
        });
        Written {
            calendar: needs.calendar,
            max_waiting: needs.max_waiting,
            others: needs.keeps_others.then_some(Unmatched::Keep),
            variables: variables.collect(),
        }
    }
}

impl fmt::Display for Needs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(calendar) = self.calendar {
            writeln!(f, "calendar = \"{calendar}\"")?;
        }
        if let Some(patients) = self.max_waiting {
            writeln!(f, "max-waiting = {patients}")?;
        }
        if !self.is_list() {
            writeln!(f, "others = \"keep\"")?;
        }
        writeln!(f, "[variables]")?;
        self.listed().try_for_each(|(name, precision)| match precision {
            Precision::Groups(groups) => writeln!(f, "{} = {groups}", quoted(name)),
            other => writeln!(f, "{} = \"{other}\"", quoted(name)),
        })
    }
}

/// Adds an entry of `[variables]`. TOML reads `table.column` without quotes as a nested table.
fn add(all: &mut BTreeMap<String, Precision>, name: &str, value: Value) -> Result<(), Message> {
    let precision = match value {
        value if value["groups"].is_object() => Groups::deserialize(value)
            .map_err(|error| syntax(&error.to_string()))
            .and_then(Groups::checked)
            .map(Precision::Groups),
        Value::Object(columns) if !columns.is_empty() => {
            return columns
                .into_iter()
                .try_for_each(|(column, value)| add(all, &format!("{name}.{column}"), value));
        }
        Value::String(text) => text.parse(),
        other => other.to_string().parse(),
    };
    let precision =
        precision.map_err(|error| message!(error, "`{name}`: {error}", "`{name}`：{error}"))?;
    if name.is_empty() || all.insert(name.to_owned(), precision).is_some() {
        return Err(message!(
            "needs.syntax",
            "the name `{name}` is empty or listed twice",
            "变量名 `{name}` 为空或重复"
        ));
    }
    Ok(())
}

fn located(text: &str, error: &toml::de::Error) -> Message {
    let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
    let line = before.matches('\n').count() + 1;
    let error = syntax(&error.message().trim().replace('\n', "; "));
    message!("needs.syntax", "line {line}: {error}", "第 {line} 行：{error}")
}

fn syntax(error: &str) -> Message {
    parser_error(error).or_code("needs.syntax").with_help(unknown_field_help(error))
}
