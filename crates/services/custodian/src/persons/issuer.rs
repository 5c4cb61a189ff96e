//! Who has issued the numbers in a dataset, and the steward's declaration of that.
//!
//! The register, the handles and the patient index know a number by its *id*: the number itself if
//! the hospital has issued it, and `issuer:number` otherwise. Cohorts keep a dataset's own numbers.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use medveil_deid_core::input::{MAX_TEXT_BYTES, read_text};
use medveil_ledger::Slug;
use medveil_ledger::id::NameError;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::layout::SchemaFile;
use crate::reason::Reason;

/// The name of the default issuer.
const HOSPITAL: &str = "hospital";

/// A system that numbers patients. The default is the hospital's own registration.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "Slug", into = "String")]
pub struct Issuer(Option<Slug>);

/// The steward's statement about a dataset's numbers, `numbers/LABEL.toml` in the folder of plans.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Declaration {
    /// The issuer of the patient column. If it is not stated, the numbers are looked up as the
    /// hospital's, but only evidence shows that they are.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issuer: Option<Issuer>,
    /// Further columns with a number of the patient. Consents under these count in the dataset.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub columns: BTreeMap<String, Issuer>,
}

impl Issuer {
    pub fn is_hospital(self) -> bool {
        self.0.is_none()
    }

    /// The id of one of its numbers, which must be in normal form.
    pub fn id(self, number: &str) -> Cow<'_, str> {
        match self.0 {
            Some(name) => Cow::Owned(format!("{name}:{number}")),
            None => Cow::Borrowed(number),
        }
    }

    /// The number in an id, unless that is evidently another issuer's.
    pub fn number(self, id: &str) -> Option<&str> {
        match self.0 {
            Some(name) => id.strip_prefix(name.as_str())?.strip_prefix(':'),
            None => Some(id),
        }
    }

    /// The issuer that a registered schema binds.
    pub(crate) fn in_schema(files: &[SchemaFile]) -> Self {
        files.first().map(|file| file.issuer).unwrap_or_default()
    }

    /// A schema with this issuer in place of its own, so that auditors look up the same ids.
    pub(crate) fn bind(self, schema: String) -> Result<String, Reason> {
        if Self::in_schema(&SchemaFile::parse(&schema).unwrap_or_default()) == self {
            return Ok(schema);
        }
        let mut files: Vec<Map<String, Value>> = serde_json::from_str(&schema).map_err(invalid)?;
        for file in &mut files {
            file.insert("issuer".to_owned(), json!(self));
        }
        Ok(json!(files).to_string())
    }
}

impl Declaration {
    pub fn file(plans: &Path, label: Slug) -> PathBuf {
        plans.join(format!("numbers/{label}.toml"))
    }

    /// Reads a dataset's declaration, which is empty if there is no file.
    ///
    /// # Errors
    /// The file is unreadable or invalid.
    pub fn read(plans: &Path, label: Slug) -> Result<Self, Reason> {
        match read_text(&Self::file(plans, label), MAX_TEXT_BYTES) {
            // The parser's message quotes the input, which is patient data in the wrong file.
            Ok(text) => toml::from_str(&text).map_err(|_| {
                invalid("expected `issuer = \"NAME\"`, and `COLUMN = \"NAME\"` under `[columns]`")
            }),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Self::default()),
            Err(error) => Err(invalid(error)),
        }
    }

    /// The text of its file; empty if nothing is declared.
    pub fn to_toml(&self) -> String {
        toml::to_string(self).expect("a declaration has only names")
    }

    /// Whether one of the dataset's columns has this issuer's numbers.
    pub fn names(&self, issuer: Issuer) -> bool {
        self.own_issuer() == issuer || self.columns.values().any(|own| *own == issuer)
    }

    pub(crate) fn own_issuer(&self) -> Issuer {
        self.issuer.unwrap_or_default()
    }
}

impl From<Slug> for Issuer {
    fn from(name: Slug) -> Self {
        Self((name.as_str() != HOSPITAL).then_some(name))
    }
}

impl From<Issuer> for String {
    fn from(issuer: Issuer) -> Self {
        issuer.to_string()
    }
}

impl FromStr for Issuer {
    type Err = NameError;

    fn from_str(name: &str) -> Result<Self, NameError> {
        Slug::new(name).map(Self::from)
    }
}

impl fmt::Display for Issuer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0.as_ref().map_or(HOSPITAL, Slug::as_str))
    }
}

fn invalid(fault: impl fmt::Display) -> Reason {
    Reason::Source { fault: format!("the declaration of numbers: {fault}") }
}
