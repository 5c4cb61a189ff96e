//! What a search has chosen for one table, whether it is global or local.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::search::{Recoding, SearchResult};

use crate::labels::TableLabels;

/// The generalisation of a table after its rules.
#[derive(Debug, BorshSerialize, BorshDeserialize)]
pub struct Generalisation {
    pub chosen: ChosenRecoding,
    pub result: SearchResult,
}

/// The choice of a search: all that is needed to generalise a record.
#[derive(Clone, Debug, BorshSerialize, BorshDeserialize)]
pub enum ChosenRecoding {
    Global(GlobalLevels),
    Local(TableLabels),
}

/// A level for each whole column.
#[derive(Clone, Debug, BorshSerialize, BorshDeserialize)]
pub struct GlobalLevels {
    /// The released quasi-identifiers.
    pub columns: Vec<usize>,
    pub levels: Vec<u8>,
    /// `None` if nothing changes.
    pub recoding: Option<Recoding>,
}

impl Generalisation {
    pub(super) fn local(labels: TableLabels, result: SearchResult) -> Generalisation {
        Generalisation { chosen: ChosenRecoding::Local(labels), result }
    }

    /// The text that local recoding gives a cell; `None` if it leaves as the rules released it.
    pub fn label(&self, record: usize, column: usize) -> Option<&str> {
        match &self.chosen {
            ChosenRecoding::Local(labels) => labels.get(record, column),
            ChosenRecoding::Global(_) => None,
        }
    }

    /// The result of the search.
    pub fn result(&self) -> &SearchResult {
        &self.result
    }

    pub fn into_parts(self) -> (ChosenRecoding, SearchResult) {
        (self.chosen, self.result)
    }

    pub fn into_result(self) -> SearchResult {
        self.result
    }
}

impl ChosenRecoding {
    pub fn labels(&self) -> Option<&TableLabels> {
        match self {
            ChosenRecoding::Global(_) => None,
            ChosenRecoding::Local(labels) => Some(labels),
        }
    }

    /// A small copy that only tells which columns change.
    pub fn outline(&self) -> ChosenRecoding {
        match self {
            ChosenRecoding::Global(levels) => {
                ChosenRecoding::Global(GlobalLevels { recoding: None, ..levels.clone() })
            }
            ChosenRecoding::Local(labels) => ChosenRecoding::Local(labels.slice(0..0)),
        }
    }
}
