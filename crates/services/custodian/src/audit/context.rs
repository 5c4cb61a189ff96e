//! The opened rows, with their proofs checked.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::merkle::{Hash, head_of_path, leaf};
use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::{Prf, Suite};
use medveil_schema::Column;

use super::parents::KeyPatients;
use crate::keys::ReleaseKeys;
use crate::layout::{Layout, SchemaFile};
use crate::openings::{OpenedFile, OpenedRecord, OpenedRow, Openings};
use crate::records::patient_of;
use crate::selection::Selection;
use crate::source::place;

/// Rows, by file and number.
pub(super) type Places = BTreeSet<(usize, u64)>;

/// An opened row that is proven to be in the source.
pub(super) struct Row<'a> {
    pub(super) opened: &'a OpenedRow,
    pub(super) file: usize,
    pub(super) record: u64,
}

/// The parts of the openings that agree with the ledger.
pub(super) struct Context<'a> {
    pub(super) openings: &'a Openings,
    pub(super) plan: Plan,
    pub(super) selection: Option<Selection>,
    pub(super) keys: ReleaseKeys,
    pub(super) schema: Vec<SchemaFile>,
    pub(super) layouts: Vec<Layout>,
    pub(super) source_suite: Suite,
    pub(super) key_patients: KeyPatients,
}

impl<'a> Context<'a> {
    /// Returns a row if its raw record is at the stated place in the registered source.
    pub(super) fn proven(&self, opened: &'a OpenedRow) -> Option<Row<'a>> {
        let (file, record) = self.place_of(opened.row, &opened.raw)?;
        Some(Row { opened, file, record })
    }

    /// The file and the number of a raw record, if it is this row of the registered source.
    pub(super) fn place_of(&self, row: u64, raw: &OpenedRecord) -> Option<(usize, u64)> {
        let (file, record) = place(row, self.openings.source.iter().map(|file| file.records))?;
        holds(self.source_suite, &self.openings.source[file], record, raw).then_some((file, record))
    }

    /// Whether a record is at this place in a file of the release.
    pub(super) fn is_released(&self, name: &str, at: u64, released: &OpenedRecord) -> bool {
        let found = place(at, self.openings.output.iter().map(|file| file.records));
        found.is_some_and(|(file, record)| {
            let output = &self.openings.output[file];
            output.path == name && holds(self.plan.head.suite, output, record, released)
        })
    }

    /// The patient that a row names.
    pub(super) fn patient(&self, row: &Row<'_>) -> Option<String> {
        self.patient_in(row.file, &row.opened.raw.record)
    }

    /// The patient that a record of a file of the source names.
    pub(super) fn patient_in(&self, file: usize, record: &[u8]) -> Option<String> {
        let (schema, named) = (&self.schema[file], &self.openings.patient);
        if let Some(link) = schema.through(named) {
            return self.key_patients.get(&(file, self.key_in(file, record, link)?))?.clone();
        }
        patient_of(self.layouts[file], self.header(file), record, schema.patient_column(named))
    }

    /// The value of a key in a record of a file of the source.
    pub(super) fn key_in(&self, file: usize, record: &[u8], column: &Column) -> Option<String> {
        let cell = patient_of(self.layouts[file], self.header(file), record, &column.name)?;
        Some(column.identity(&cell).into_owned()).filter(|value| !value.is_empty())
    }

    /// The cells of a table's row that are not empty, by their columns.
    pub(super) fn cells(&self, row: &Row<'_>) -> BTreeMap<String, String> {
        let (layout, header) = (self.layouts[row.file], self.header(row.file));
        let cell = |name: String| {
            let text = layout.access().patient(layout, header, &row.opened.raw.record, &name)?;
            Some((name, text))
        };
        header.into_iter().flat_map(|header| names(layout, header)).filter_map(cell).collect()
    }

    /// The header of a file of the source.
    pub(super) fn header(&self, file: usize) -> Option<&[u8]> {
        self.openings.source[file].header.as_ref().map(|header| header.record.as_slice())
    }
}

/// The names of the columns in a header.
pub(super) fn names(layout: Layout, header: &[u8]) -> Vec<String> {
    let names = layout.access().names(layout, header).unwrap_or_default();
    names.into_iter().map(|name| name.trim().to_owned()).collect()
}

pub(super) fn sides(files: &[OpenedFile]) -> impl Iterator<Item = (&str, u64, Hash)> {
    files.iter().map(|file| (file.path.as_str(), file.records, file.root))
}

/// Whether a record is in a file, according to its proof.
fn holds(suite: Suite, file: &OpenedFile, record: u64, opened: &OpenedRecord) -> bool {
    let header = u64::from(file.header.is_some());
    let (Some(index), Some(count)) = (record.checked_add(header), file.records.checked_add(header))
    else {
        return false;
    };
    at_leaf(suite, file, index, count, opened)
}

/// Whether a file has the header that its layout requires, as its first leaf.
pub(super) fn header_holds(suite: Suite, file: &OpenedFile, layout: Layout) -> bool {
    match &file.header {
        None => !layout.has_header(),
        Some(header) => {
            let count = file.records.checked_add(1);
            layout.has_header() && count.is_some_and(|count| at_leaf(suite, file, 0, count, header))
        }
    }
}

fn at_leaf(suite: Suite, file: &OpenedFile, index: u64, count: u64, opened: &OpenedRecord) -> bool {
    let leaf = leaf(&Prf::new(suite, &file.leaf_key), &opened.record);
    head_of_path(suite, leaf, index, count, &opened.path) == Some(file.root)
}
