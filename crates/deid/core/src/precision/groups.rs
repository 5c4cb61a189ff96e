//! The groups of categories that a study tells apart.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use medveil_errors::{Message, message};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::cell;

/// Groups of values, each with its label.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Groups {
    groups: BTreeMap<String, BTreeSet<String>>,
    /// The label of all other values.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) other: Option<String>,
}

impl Groups {
    /// The label of a value's group. A label belongs to its own group. `None` for a missing
    /// value, and for an unlisted one if there is no group for the others.
    pub fn label(&self, value: &str) -> Option<&str> {
        let value = cell::identity(value);
        let own = self.members().find(|(_, member)| is_same(member, &value));
        own.map(|(label, _)| label).or(self.other.as_deref().filter(|_| !cell::is_missing(&value)))
    }

    pub fn labels(&self) -> impl Iterator<Item = &str> {
        self.groups.keys().chain(&self.other).map(String::as_str)
    }

    /// Each label with each of its values, and with itself.
    pub(crate) fn members(&self) -> impl Iterator<Item = (&str, &str)> {
        let values = self.groups.iter().flat_map(|(label, values)| {
            values.iter().map(move |value| (label.as_str(), value.as_str()))
        });
        values.chain(self.labels().map(|label| (label, label)))
    }

    pub(crate) fn checked(self) -> Result<Groups, Message> {
        if self.groups.is_empty() || self.members().any(|(_, value)| value.trim().is_empty()) {
            return Err(message!(
                "needs.syntax",
                "groups, their labels and their values cannot be empty",
                "分组及其名称、取值均不能为空"
            ));
        }
        let mut seen = BTreeMap::new();
        for (label, value) in self.members() {
            if *seen.entry(cell::identity(value).to_ascii_lowercase()).or_insert(label) != label {
                return Err(message!(
                    "needs.syntax",
                    "`{value}` is in two groups",
                    "`{value}` 同时属于两个分组"
                ));
            }
        }
        Ok(self)
    }
}

impl fmt::Display for Groups {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut groups = Vec::new();
        for (label, values) in &self.groups {
            let values: Vec<String> = values.iter().map(|value| quoted(value)).collect();
            groups.push(format!("{} = [{}]", quoted(label), values.join(", ")));
        }
        write!(f, "{{ groups = {{ {} }}", groups.join(", "))?;
        if let Some(other) = &self.other {
            write!(f, ", other = {}", quoted(other))?;
        }
        f.write_str(" }")
    }
}

fn is_same(member: &str, value: &str) -> bool {
    cell::identity(member).eq_ignore_ascii_case(value)
}

/// A TOML string. JSON has the same escapes, but lets DEL stand.
pub(crate) fn quoted(text: &str) -> String {
    Value::from(text).to_string().replace('\u{7f}', "\\u007f")
}
