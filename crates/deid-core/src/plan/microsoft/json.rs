//! Reads JSON with comments, and keeps the place of each value for errors.

use std::fmt;

use serde::Deserialize;
use serde::de::{Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;

use crate::plan::suggest;

/// An error at a byte of the text.
#[derive(Debug)]
pub(super) struct JsonError {
    pub(super) offset: usize,
    pub(super) message: String,
    pub(super) help: Option<String>,
}

impl JsonError {
    pub(super) fn help(mut self, help: impl Into<String>) -> Self {
        self.help = Some(help.into());
        self
    }
}

/// A JSON value with its place in the text.
#[derive(Clone, Copy)]
pub(super) struct JsonNode<'a> {
    pub(super) raw: &'a RawValue,
    pub(super) text: &'a str,
}

impl<'a> JsonNode<'a> {
    pub(super) fn offset(self) -> usize {
        // The raw value borrows from the text, so the difference of the addresses is its offset.
        (self.raw.get().as_ptr() as usize).saturating_sub(self.text.as_ptr() as usize)
    }

    pub(super) fn fault(self, message: impl Into<String>) -> JsonError {
        JsonError { offset: self.offset(), message: message.into(), help: None }
    }

    pub(super) fn is_null(self) -> bool {
        self.raw.get() == "null"
    }

    pub(super) fn read<T: Deserialize<'a>>(self, what: &str) -> Result<T, JsonError> {
        serde_json::from_str(self.raw.get())
            .map_err(|_| self.fault(format!("{what} is of the wrong type")))
    }

    pub(super) fn text(self, what: &str) -> Result<String, JsonError> {
        self.read(what).map_err(|_| self.fault(format!("{what} must be a text")))
    }

    pub(super) fn boolean(self, what: &str) -> Result<bool, JsonError> {
        self.read(what).map_err(|_| self.fault(format!("{what} must be `true` or `false`")))
    }

    /// The other tool also accepts numbers in quotes.
    pub(super) fn number(self, what: &str) -> Result<f64, JsonError> {
        let text = self.raw.get().trim_matches('"');
        text.parse::<f64>()
            .ok()
            .filter(|n| n.is_finite())
            .ok_or_else(|| self.fault(format!("{what} must be a number")))
    }

    pub(super) fn integer(self, what: &str) -> Result<i64, JsonError> {
        self.raw
            .get()
            .trim_matches('"')
            .parse()
            .map_err(|_| self.fault(format!("{what} must be a whole number")))
    }

    pub(super) fn choice(
        self,
        what: &str,
        words: &[&'static str],
    ) -> Result<&'static str, JsonError> {
        let found = self.text(what)?;
        words.iter().copied().find(|word| word.eq_ignore_ascii_case(&found)).ok_or_else(|| {
            let mut fault =
                self.fault(format!("{what} must be one of {}, not `{found}`", words.join(", ")));
            fault.help = suggest(&found, words.iter().copied());
            fault
        })
    }

    pub(super) fn array(self, what: &str) -> Result<Vec<JsonNode<'a>>, JsonError> {
        let items: Vec<&RawValue> =
            self.read(what).map_err(|_| self.fault(format!("{what} must be a list")))?;
        Ok(items.into_iter().map(|raw| JsonNode { raw, text: self.text }).collect())
    }

    pub(super) fn object(self, what: &str) -> Result<Object<'a>, JsonError> {
        let Entries(entries) =
            self.read(what).map_err(|_| self.fault(format!("{what} must be an object")))?;
        for (i, (name, raw)) in entries.iter().enumerate() {
            if entries[..i].iter().any(|(earlier, _)| earlier == name) {
                let node = JsonNode { raw, text: self.text };
                return Err(node.fault(format!("`{name}` is given twice")));
            }
        }
        Ok(Object { entries, text: self.text })
    }
}

/// A JSON object with its members in order.
pub(super) struct Object<'a> {
    entries: Vec<(String, &'a RawValue)>,
    text: &'a str,
}

impl<'a> Object<'a> {
    pub(super) fn get(&self, name: &str) -> Option<JsonNode<'a>> {
        let entry = self.entries.iter().find(|(found, _)| found.eq_ignore_ascii_case(name))?;
        Some(JsonNode { raw: entry.1, text: self.text })
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.entries.iter().map(|(name, _)| name.as_str())
    }

    pub(super) fn entries(&self) -> impl Iterator<Item = (&str, JsonNode<'a>)> {
        self.entries.iter().map(|(name, raw)| (name.as_str(), JsonNode { raw, text: self.text }))
    }
}

/// The members in order, with duplicates.
struct Entries<'a>(Vec<(String, &'a RawValue)>);

impl<'de: 'a, 'a> Deserialize<'de> for Entries<'a> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Members;
        impl<'de> Visitor<'de> for Members {
            type Value = Entries<'de>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
                let mut entries = Vec::new();
                while let Some(entry) = map.next_entry::<String, &'de RawValue>()? {
                    entries.push(entry);
                }
                Ok(Entries(entries))
            }
        }
        deserializer.deserialize_map(Members)
    }
}

/// Replaces comments, trailing commas and a byte-order mark by blanks, so that all other bytes keep
/// their places.
pub(super) fn without_comments(text: &str) -> String {
    let mut bytes = text.as_bytes().to_vec();
    let mut at = 0;
    let mut comma = None;
    if bytes.starts_with("\u{feff}".as_bytes()) {
        bytes[..3].fill(b' ');
    }
    while at < bytes.len() {
        match bytes[at] {
            b'"' => {
                comma = None;
                at += 1;
                while at < bytes.len() && bytes[at] != b'"' {
                    at += if bytes[at] == b'\\' { 2 } else { 1 };
                }
            }
            b'/' if matches!(bytes.get(at + 1), Some(b'/' | b'*')) => {
                let block = bytes[at + 1] == b'*';
                let rest = &bytes[at + 2..];
                let end = if block {
                    rest.windows(2)
                        .position(|pair| pair == b"*/")
                        .map_or(bytes.len(), |n| at + n + 4)
                } else {
                    rest.iter().position(|b| *b == b'\n').map_or(bytes.len(), |n| at + n + 2)
                };
                for byte in bytes[at..end].iter_mut().filter(|byte| **byte != b'\n') {
                    *byte = b' ';
                }
                at = end;
                continue;
            }
            b',' => comma = Some(at),
            b'}' | b']' => {
                if let Some(comma) = comma.take() {
                    bytes[comma] = b' ';
                }
            }
            b' ' | b'\t' | b'\r' | b'\n' => {}
            _ => comma = None,
        }
        at += 1;
    }
    String::from_utf8(bytes).expect("whole characters were blanked out")
}
