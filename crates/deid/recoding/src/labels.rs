//! The labels that a local recoding gives the records of one table.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::assess::SUPPRESSED;

use super::spill::StoredCodes;
use super::timeline::Timelines;

/// The code of a cell that leaves as the rules released it.
pub const UNCHANGED: u32 = u32::MAX;

/// The recoded cells of one table.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub struct TableLabels {
    /// The first record that has labels here.
    pub first: u64,
    /// The columns that form the table's classes: one for each attribute.
    pub quasi_identifiers: Vec<usize>,
    pub columns: Vec<ColumnLabels>,
    /// The columns that are emptied.
    pub left_out: Vec<usize>,
    /// The recoded stays with which the shifted dates move, if the table has such dates.
    pub timelines: Option<Timelines>,
    /// The columns that repeat a recoded stay.
    pub echoes: Vec<usize>,
    /// The omitted records, in ascending order.
    pub omitted: Vec<u32>,
    /// The codes of the columns, if they are too many for memory. A cluster never needs this.
    #[borsh(skip)]
    pub stored: Option<StoredCodes>,
}

#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub struct ColumnLabels {
    pub at: usize,
    /// Whether the labels are lengths of stay, from which discharge dates follow.
    pub is_stay: bool,
    pub keeps_type: bool,
    pub texts: Vec<String>,
    /// The text of each record.
    pub codes: Vec<u32>,
    /// For the text of a later age: the first age, which is the label of the class.
    pub first_ages: BTreeMap<u32, String>,
}

/// Shows no labels, because they are patient data.
impl fmt::Debug for TableLabels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Labels").finish_non_exhaustive()
    }
}

impl TableLabels {
    /// No labels yet, for a partition that starts at this record.
    pub fn starting_at(first: u64) -> TableLabels {
        TableLabels { first, ..TableLabels::default() }
    }

    /// The labels of one partition of the table.
    pub fn slice(&self, records: Range<u64>) -> TableLabels {
        let column = |all: &ColumnLabels| {
            let codes = all.codes.get(records.start as usize..records.end as usize);
            let texts = if records.is_empty() { Vec::new() } else { all.texts.clone() };
            ColumnLabels {
                texts,
                first_ages: all.first_ages.clone(),
                codes: codes.unwrap_or_default().to_vec(),
                ..*all
            }
        };
        let timelines =
            |all: &Timelines| if records.is_empty() { Timelines::default() } else { all.clone() };
        let omitted = self.omitted.iter().filter(|record| records.contains(&u64::from(**record)));
        TableLabels {
            first: records.start,
            quasi_identifiers: self.quasi_identifiers.clone(),
            columns: self.columns.iter().map(column).collect(),
            left_out: self.left_out.clone(),
            timelines: self.timelines.as_ref().map(timelines),
            echoes: self.echoes.clone(),
            omitted: omitted.copied().collect(),
            stored: None,
        }
    }

    pub fn leaves_out(&self, column: usize) -> bool {
        self.left_out.contains(&column)
    }

    /// The labels of a column; `None` if all of it is unchanged.
    pub(super) fn column(&self, column: usize) -> Option<&ColumnLabels> {
        self.columns.iter().find(|labels| labels.at == column)
    }

    /// The new text of a cell; `None` if it is unchanged.
    pub(crate) fn get(&self, record: usize, column: usize) -> Option<&str> {
        self.column(column)?.get(record)
    }
}

impl ColumnLabels {
    /// The new text of a record; `None` if it is unchanged.
    pub(super) fn get(&self, record: usize) -> Option<&str> {
        self.texts.get(*self.codes.get(record)? as usize).map(String::as_str)
    }
}

pub(super) fn is_hidden(label: &str) -> bool {
    label.is_empty() || label == SUPPRESSED
}
