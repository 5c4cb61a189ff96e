//! A block of records before and after the plan, column by column.

use std::borrow::Cow;

use medveil_deid_core::cell::is_missing;
use medveil_deid_core::kind::Kind;

use crate::layout::ColumnMarks;

/// Records of one table. Its lists name a record by its [row](RecordKeys::row).
#[derive(Default)]
pub struct RecordBlock<'a> {
    /// In the order of their rows. Other rows of the columns are ignored.
    pub records: Vec<RecordKeys>,
    /// A column that the measure does not [read](crate::Guide::reads) may be empty.
    pub columns: Vec<CodedColumn<'a>>,
    /// By column; empty without a dictionary.
    pub marks: &'a [ColumnMarks],
    /// The results that are demographics: row, column and kind.
    pub answers: Vec<(usize, usize, Kind)>,
    /// The patients whom [relatives](crate::Role::Relative) are: row, column and patient.
    pub relatives: Vec<(usize, usize, u64)>,
    /// The groups that released cells show: column, group and member.
    pub members: Vec<(usize, u64, u64)>,
}

/// All of a [`Record`](crate::Record) but its cells.
#[derive(Clone, Copy)]
pub struct RecordKeys {
    pub row: usize,
    pub patient: Option<u64>,
    pub visit: Option<u64>,
    /// Its number in the table.
    pub number: u64,
    pub is_released: bool,
}

/// The cells of a column, with a code for each row.
#[derive(Clone, Default)]
pub struct CodedColumn<'a> {
    /// The raw and the released text of each code. A pair may repeat, or be unused.
    pub pairs: Vec<[&'a str; 2]>,
    pub codes: Cow<'a, [u32]>,
    /// The rows in which it is emptied afterwards. Only the account follows that.
    pub hidden_rows: Vec<usize>,
}

impl<'a> CodedColumn<'a> {
    /// The raw and the released text of a row.
    #[inline]
    pub fn cell(&self, row: usize) -> [&'a str; 2] {
        self.pairs[self.codes[row] as usize]
    }
}

impl RecordBlock<'_> {
    /// Those [relatives](Self::relatives) that the release shows, and that are other patients.
    pub(crate) fn shown_relatives(&self) -> impl Iterator<Item = (usize, usize, u64)> {
        self.relatives.iter().copied().filter(|&(row, at, other)| {
            let found = self.records.binary_search_by_key(&row, |record| record.row);
            let Ok(record) = found.map(|index| &self.records[index]) else { return false };
            record.is_released
                && record.patient != Some(other)
                && !is_missing(self.columns[at].cell(row)[1])
        })
    }

    /// The patients of the released records. Some may repeat.
    pub(crate) fn released_patients(&self) -> Vec<u64> {
        let mut patients = Vec::new();
        for record in &self.records {
            if record.is_released && record.patient != patients.last().copied() {
                patients.extend(record.patient);
            }
        }
        patients
    }
}
