//! The facts of an event or a refusal as a JSON object.

use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use serde_json::{Map, Value};

use crate::refusal::{Fact, FactValue, as_map};

/// Named values in their recorded order. JSON has no bytes, so ids are hexadecimal text here.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Facts(Vec<Fact>);

impl Facts {
    /// Whether a fact with this name is a moment. Others that end in `_ms` are durations.
    pub fn is_moment(name: &str) -> bool {
        const MOMENTS: [&str; 8] =
            ["asked", "due", "from", "not_after", "not_before", "now", "ready", "until"];
        name.strip_suffix("_ms").is_some_and(|stem| MOMENTS.contains(&stem))
    }

    /// Returns the fact with this name.
    pub fn get(&self, name: &str) -> Option<&FactValue> {
        self.0.iter().find(|fact| fact.name == name).map(|fact| &fact.value)
    }

    /// Returns a fact if it is text.
    pub fn text(&self, name: &str) -> Option<&str> {
        let FactValue::Text(text) = self.get(name)? else { return None };
        Some(text)
    }

    /// Returns a fact if it is a number.
    pub fn number(&self, name: &str) -> Option<u64> {
        let FactValue::Number(number) = self.get(name)? else { return None };
        Some(*number)
    }

    /// Parses a text fact, such as an id.
    pub fn parse<T: FromStr>(&self, name: &str) -> Option<T> {
        self.text(name)?.parse().ok()
    }

    /// Iterates over names and values.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &FactValue)> {
        self.0.iter().map(|fact| (fact.name.as_ref(), &fact.value))
    }

    /// Removes the fact with this name.
    pub fn remove(&mut self, name: &str) {
        self.0.retain(|fact| fact.name != name);
    }
}

impl From<&[Fact]> for Facts {
    /// An object has each name once, so the last value of a repeated name wins.
    fn from(recorded: &[Fact]) -> Self {
        let mut facts: Vec<Fact> = Vec::with_capacity(recorded.len());
        for Fact { name, value } in recorded {
            let value = match value {
                FactValue::Bytes(bytes) => hex::encode(bytes).into(),
                other => other.clone(),
            };
            match facts.iter_mut().find(|fact| fact.name == *name) {
                Some(earlier) => earlier.value = value,
                None => facts.push(Fact { name: name.clone(), value }),
            }
        }
        Facts(facts)
    }
}

impl Serialize for Facts {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        as_map(&self.0, serializer)
    }
}

impl<'de> Deserialize<'de> for Facts {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        from_map(deserializer).map(Facts)
    }
}

pub(crate) fn from_map<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Fact>, D::Error> {
    let facts = Map::deserialize(deserializer)?.into_iter().map(|(name, value)| {
        let value = match (value.as_u64(), value) {
            (Some(number), _) => number.into(),
            (None, Value::String(text)) => text.into(),
            _ => return Err(D::Error::custom("a fact must be a string or an unsigned integer")),
        };
        Ok(Fact { name: name.into(), value })
    });
    facts.collect()
}
