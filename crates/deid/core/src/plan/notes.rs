//! The table `[notes]`: the way to the patient of a text file.

use serde::{Deserialize, Serialize};

use crate::kind::Kind;

/// Tells the patients of text files by their paths.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Notes {
    /// The part of a path that is the patient's number.
    pub patient: PathPart,
    /// The kind of that number. The rule for this kind gives its pseudonym.
    #[serde(default = "patient_id")]
    pub kind: Kind,
}

/// A part of a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PathPart {
    /// The name of the file, up to its first `_`, `.` or blank.
    FileName,
    /// The name of the folder that holds the file.
    Folder,
}

fn patient_id() -> Kind {
    Kind::PatientId
}
