//! What people have stated about the files of an input, in a dictionary or in earlier runs.

use std::collections::BTreeMap;

use medveil_deid_core::study::Prf;
use medveil_schema::StatedLayout;
use serde::{Deserialize, Serialize};

/// All statements about an input. The default has none, and reads what a workbook hides as well,
/// as a list of withdrawals or names must be read.
#[derive(Clone, Default)]
pub struct Layouts {
    /// Those of the dictionary, by file.
    pub(crate) given: StatementIndex,
    /// Those of earlier runs, by tag.
    pub(crate) recorded: StatementIndex,
    pub(crate) key: Option<Prf>,
    /// Whether the recorded layouts apply. Recorded names always do.
    pub(crate) recalls_layouts: bool,
    /// Whether a sheet is read as a person sees it: without hidden rows and blank columns.
    pub(crate) is_as_seen: bool,
}

/// What is stated about one file.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Statement {
    /// The series whose other files follow the statement.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) series: Option<String>,
    /// The table's path in a release, without its extension.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) name: Option<String>,
    #[serde(default, skip_serializing_if = "StatedLayout::is_empty")]
    pub(crate) layout: StatedLayout,
}

/// The statements that a run has followed, by the tags of their files.
pub type RecordedInputs = BTreeMap<String, Statement>;

#[derive(Clone, Default)]
pub(crate) struct StatementIndex {
    pub(crate) by_file: BTreeMap<String, Statement>,
    /// The last file of each series, which is usually the latest.
    pub(crate) by_series: BTreeMap<String, String>,
}
