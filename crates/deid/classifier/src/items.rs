//! Finds the entries of a lookup table that name an identifying item, such as `3,Postal code`.
//!
//! An attribute table says only `patient,3,01760`. Its lookup table may have thousands of entries,
//! so all are read, not just a sample.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_detect::ColumnFinding;
use medveil_identifiers::cell;
use medveil_identifiers::kind::Kind;
use medveil_schema::cells::Cells;

use crate::classifier;
use crate::draft::is_record_number;

/// A code that stands for an identifying item.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(crate) struct Item {
    /// The position of the code's column.
    pub(crate) column: usize,
    pub(crate) code: String,
    /// The position of its kind in [`Kind::ALL`].
    kind: u8,
}

/// Collects the items of one table.
#[derive(Default)]
pub(crate) struct Items {
    /// The positions of the columns with codes, and of those with their names.
    codes: Vec<usize>,
    names: Vec<usize>,
    pub(crate) found: Vec<Item>,
}

impl Item {
    pub(crate) fn kind(&self) -> Kind {
        Kind::ALL[usize::from(self.kind)]
    }
}

impl Items {
    pub(crate) fn new(findings: &[ColumnFinding]) -> Items {
        let mut items = Items::default();
        for (at, finding) in findings.iter().enumerate() {
            let named = medveil_detect::header_kind(&finding.name);
            let is_about_patients = named == Some(Kind::BirthDate)
                || is_record_number(named) && named != Some(Kind::UniqueId);
            if is_about_patients {
                return Items::default();
            }
            let header = classifier::header(&finding.name);
            if header.is_key() || header.is_code() && !header.is_description() {
                items.codes.push(at);
            } else if header.is_description() || medveil_detect::names_values(&finding.name) {
                items.names.push(at);
            }
        }
        items.codes.truncate(4);
        items.names.truncate(if items.codes.is_empty() { 0 } else { 2 });
        items
    }

    /// Adds a block that begins at row `first`.
    pub(crate) fn add(&mut self, block: &dyn Cells, first: usize) {
        if self.names.is_empty()
            || self.names.iter().chain(&self.codes).any(|at| *at >= block.columns())
        {
            return;
        }
        for row in 0..block.rows().min(MOST_ROWS.saturating_sub(first)) {
            let names = self.names.iter().map(|at| block.text(row, *at).trim());
            let mut names = names.filter(|name| name.len() >= 2);
            let announcing = |name| Some((name, classifier::announced(name)?));
            let Some((name, kind)) = names.find_map(announcing) else { continue };
            if medveil_schema::screen::is_false_address(name) {
                continue;
            }
            let item = |column: &usize| {
                let code = cell::identity(block.text(row, *column)).into_owned();
                Item { column: *column, code, kind: kind as u8 }
            };
            self.found.extend(self.codes.iter().map(item).filter(|item| !item.code.is_empty()));
        }
    }
}

/// Beyond this row, a table is a vocabulary or a list of events, and no longer read.
const MOST_ROWS: usize = 100_000;
