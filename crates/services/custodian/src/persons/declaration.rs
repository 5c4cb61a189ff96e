//! The steward's statement of who has issued the numbers in a dataset.

use std::collections::BTreeMap;
use std::fmt;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use medveil_deid_core::input::{MAX_TEXT_BYTES, read_text};
use medveil_ledger::Slug;
use medveil_persons::{Issuer, Roster, Side};
use serde::{Deserialize, Serialize};

use crate::reason::Reason;

/// The steward's statement about a dataset's numbers, `numbers/LABEL.toml` in the folder of plans.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Declaration {
    /// The issuer of the patient column. If it is not stated, the numbers are looked up as the
    /// hospital's. Only the first dataset's are taken to be so without evidence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issuer: Option<Issuer>,
    /// Further columns with a number of the patient. Consents under these count in the dataset.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub columns: BTreeMap<String, Issuer>,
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

    /// The dataset in a comparison. `first` is the label of the hospital's first dataset.
    pub(super) fn side(&self, label: Slug, roster: Roster, first: Option<Slug>) -> Side {
        Side {
            label: label.to_string(),
            issuer: self.issuer,
            columns: self.columns.clone(),
            is_first: first.is_none_or(|first| first == label),
            roster,
        }
    }

    pub(crate) fn own_issuer(&self) -> Issuer {
        self.issuer.unwrap_or_default()
    }
}

pub(super) fn invalid(fault: impl fmt::Display) -> Reason {
    Reason::Source { fault: format!("the declaration of numbers: {fault}") }
}
