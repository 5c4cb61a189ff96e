//! Applies one action to one column of a block, once for each distinct input.
//!
//! An action says what it [reads](Reads), and that decides which rows share a result:
//!
//! | it reads | for example | one result for each |
//! |---|---|---|
//! | the value | a pseudonym, a class | distinct value |
//! | the patient too | a shifted date | pair of value and patient |
//! | the record | noise, a cleaned note | row |

use std::borrow::Cow;

use medveil_columns::{EMPTY_CODE, EncodedColumn};
use medveil_deid_core::action::{Cell, Effect, Reads, Secret, Tagged, Transform};
use medveil_deid_core::plan::Invalid;
use medveil_deid_core::study::{LazyRecords, Record, prepare};

use crate::block::{ActionResult, NewColumn, NewValue};

/// All that an action may read of a block.
pub(crate) struct ActionInput<'a, 'r> {
    pub(crate) column: &'a EncodedColumn,
    /// What it reads in place of each cell, such as the age in years for an age in months.
    pub(crate) substitutes: Option<Vec<String>>,
    /// `None` if the table names no patients, or the action reads only values.
    pub(crate) patients: Option<&'a BlockPatients<'a>>,
    pub(crate) records: &'a LazyRecords<'r>,
    /// The rows that count as empty. It may be shorter than the block.
    pub(crate) skipped: &'a [bool],
}

/// The patients of a block, as actions know them.
pub(crate) struct BlockPatients<'a> {
    /// The code of each row.
    pub(crate) codes: &'a [u32],
    /// The id for each code; `None` if the patient is unknown.
    pub(crate) ids: Vec<Option<&'a str>>,
}

/// Rows that share one result.
struct RowGroup {
    first_row: u32,
    size: u32,
}

impl RowGroup {
    fn first_row(&self) -> usize {
        self.first_row as usize
    }
}

/// The keyed hashes for a column.
struct Tags<'a> {
    /// One for each group of rows, or for each patient.
    all: Vec<[u8; 32]>,
    /// The patient of each row, if the hashes are those of patients.
    patients: Option<&'a [u32]>,
}

impl Tags<'_> {
    /// The hash for the group with this index and first row.
    #[inline]
    fn get(&self, index: usize, row: usize) -> &[u8; 32] {
        &self.all[self.patients.map_or(index, |codes| codes[row] as usize)]
    }
}

impl<'a> ActionInput<'a, '_> {
    pub(crate) fn apply(&self, action: &dyn Transform, invalid: Invalid) -> ActionResult {
        let reads = action.reads();
        let (groups, mut codes) = self.group_rows(reads);
        let filled = &groups[1..];
        // Keyed hashes are several times faster if many are computed together.
        let tagged = action.tagged().filter(|tagged| tagged.prf().lanes().is_some());
        let tagged = tagged.map(|tagged| (tagged, self.tags(tagged, reads, filled)));
        if reads == Reads::Record && !action.asks_who() {
            prepare(filled.iter().map(|group| self.record(group.first_row(), reads)));
        }

        let mut column = NewColumn::unchanged(0);
        let (mut unreadable, mut cleaned) = (0, Vec::new());
        let (mut refused, mut failure) = (None, None);
        let mut new_codes = vec![column.add(NewValue::Kept); groups.len()];
        let mut dropped_groups = Vec::new();
        let mut text = String::new();
        for (index, group) in filled.iter().enumerate() {
            let (row, size) = (group.first_row(), u64::from(group.size));
            let cell = self.cell(row, reads);
            text.clear();
            let effect = match &tagged {
                Some((tagged, tags)) => tagged.apply_tag(&cell, tags.get(index, row), &mut text),
                None => action.apply(&cell, &mut text),
            };
            new_codes[index + 1] = column.add(match effect {
                Ok(Effect::Kept) => NewValue::Kept,
                Ok(Effect::Replaced) => NewValue::New(&text),
                _ => NewValue::Removed,
            });
            if action.asks_who() {
                let passes = cell.record.take_cleaned();
                cleaned.extend((!passes.is_empty()).then_some((row, passes)));
            }
            match effect {
                Ok(Effect::DropRecord) => dropped_groups.push(index as u32 + 1),
                Ok(_) => {}
                Err(refusal) if invalid == Invalid::Redact && !refusal.stops() => {
                    unreadable += size;
                    refused.get_or_insert((refusal, row));
                }
                Err(refusal) => {
                    failure = Some((refusal, row));
                    break;
                }
            }
        }

        let mut dropped = Vec::new();
        if !dropped_groups.is_empty() {
            let is_dropped = |row: &usize| dropped_groups.binary_search(&codes[*row]).is_ok();
            dropped.extend((0..codes.len()).filter(is_dropped));
        }
        codes.iter_mut().for_each(|code| *code = new_codes[*code as usize]);
        let column = column.with_codes(codes);
        ActionResult { column, dropped, invalid: unreadable, cleaned, refused, failure }
    }

    /// The groups in the order of their first rows, and the group of each row. Group 0 has the
    /// empty cells.
    fn group_rows(&self, reads: Reads) -> (Vec<RowGroup>, Vec<u32>) {
        let can_share = reads < Reads::Record && self.substitutes.is_none();
        let mut groups = Vec::with_capacity(self.column.value_count());
        groups.push(RowGroup { first_row: 0, size: 0 });
        // For each value, its latest group and that group's patient. A patient's rows mostly stand
        // together, so this finds nearly all equal pairs without a hash table.
        let mut latest = vec![(0, 0); self.column.value_count()];
        let patients = self.patients.map(|patients| patients.codes);
        let mut group_of_row = self.column.codes().to_vec();
        for (row, slot) in (0..).zip(&mut group_of_row) {
            let code = std::mem::take(slot);
            if code != EMPTY_CODE && self.skipped.get(row as usize) != Some(&true) {
                let patient = patients.map_or(0, |codes| codes[row as usize]);
                let (group, owner) = &mut latest[code as usize];
                if *group == 0 || *owner != patient || !can_share {
                    (*group, *owner) = (groups.len() as u32, patient);
                    groups.push(RowGroup { first_row: row, size: 0 });
                }
                *slot = *group;
            }
            groups[*slot as usize].size += 1;
        }
        (groups, group_of_row)
    }

    /// The keyed hash for each group. If the action reads the patient, that alone is hashed.
    fn tags(&self, tagged: &dyn Tagged, reads: Reads, groups: &[RowGroup]) -> Tags<'a> {
        let bytes = |row: usize| match tagged.text(&self.cell(row, reads)) {
            Cow::Borrowed(text) => Cow::Borrowed(text.as_bytes()),
            Cow::Owned(text) => Cow::Owned(text.into_bytes()),
        };
        let rows = groups.iter().map(RowGroup::first_row);
        let patients = self.patients.filter(|_| reads == Reads::Subject && !groups.is_empty());
        let Some(patients) = patients else {
            return Tags { all: tagged.prf().tags_of(&[], rows.map(bytes)), patients: None };
        };
        let mut row_of_patient = vec![0; patients.ids.len()];
        rows.for_each(|row| row_of_patient[patients.codes[row] as usize] = row);
        let all = tagged.prf().tags_of(&[], row_of_patient.into_iter().map(bytes));
        Tags { all, patients: Some(patients.codes) }
    }

    #[inline]
    fn cell(&self, row: usize, reads: Reads) -> Cell<'_> {
        let value =
            self.substitutes.as_ref().map_or_else(|| self.column.text(row), |all| &all[row]);
        let patient = self.patients.and_then(|all| all.ids[all.codes[row] as usize]);
        Cell {
            value: Secret(value),
            subject: patient.map(Secret),
            record: self.record(row, reads),
            occurrence: 0,
        }
    }

    /// The record of a row. An action that reads none gets the first, so no other need be made.
    #[inline]
    fn record(&self, row: usize, reads: Reads) -> &'a Record<'a> {
        &self.records[if reads == Reads::Record { row } else { 0 }]
    }
}
