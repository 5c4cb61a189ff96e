//! Counts a table for a search: the distinct values and tuples of the columns that the search
//! needs.
//!
//! This is the first of two passes of a run that searches. A plan's run surveys what its rules
//! release, and `anonymize` surveys the table as it stands. A survey holds only distinct values and
//! tuples, in the order in which they first occur. So all later results depend on the table alone.

use std::borrow::Cow;
use std::sync::Arc;

use borsh::{BorshDeserialize, BorshSerialize};
use foldhash::fast::FixedState;
use indexmap::IndexSet;
use medveil_anonymity::fingerprint::{SEED, push};
use medveil_anonymity::groups::Groups;
use medveil_columns::ColumnEncoder;
use medveil_deid_core::assess::SUPPRESSED;
use medveil_deid_core::cell::{identity, meaning};
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::hierarchy::Hierarchy;
use medveil_deid_core::search::{Index, People};
use medveil_treatment::names::find;

use crate::bind::Binding;
use crate::block::{ColumnBlock, TextRows};
use crate::transformed::TransformedBlock;

/// The columns of a table that a [survey](crate::survey) reads.
#[derive(Clone, Copy)]
pub struct Sought<'a> {
    /// The columns that an attacker may know, with those hierarchies that are known already.
    pub quasi_identifiers: &'a [Column],
    /// The columns that an attacker wants to learn, with the hierarchies of those that have one.
    pub sensitive: &'a [Column],
    /// The column that names the patients; `None` takes each record for a person.
    pub subject: Option<&'a str>,
    /// Whether identifiers are looked for in the cells of a column.
    pub watched: &'a dyn Fn(&str) -> bool,
}

/// The name of a column, and its hierarchy if there is one.
pub type Column = (String, Option<Arc<Hierarchy>>);

impl Sought<'_> {
    /// The columns among `names`, and the one that names the patients.
    pub(super) fn places(
        &self,
        names: &[String],
    ) -> Result<(SearchColumns, Option<usize>), TableError> {
        let all = |columns: &[Column], wanted: &dyn Fn(&Column) -> bool| {
            let wanted = columns.iter().filter(|column| wanted(column));
            wanted.map(|(name, _)| find(names, name)).collect::<Result<Vec<usize>, _>>()
        };
        let focus = SearchColumns {
            quasi_identifiers: all(self.quasi_identifiers, &|_| true)?,
            sensitive: all(self.sensitive, &|_| true)?,
            spelt: all(self.sensitive, &|(_, hierarchy)| hierarchy.is_some())?,
        };
        Ok((focus, self.subject.map(|name| find(names, name)).transpose()?))
    }
}

/// The columns that are counted. All of them are released.
#[derive(Clone, Debug)]
pub(super) struct SearchColumns {
    pub(super) quasi_identifiers: Vec<usize>,
    pub(super) sensitive: Vec<usize>,
    /// The sensitive columns in which each spelling is a value of its own, because a hierarchy
    /// names it.
    pub(super) spelt: Vec<usize>,
}

impl SearchColumns {
    pub(super) fn columns(&self) -> impl Iterator<Item = usize> {
        self.quasi_identifiers.iter().chain(&self.sensitive).copied()
    }

    /// Whether two values of a column are the same if they have the same [meaning]. `at` counts the
    /// columns of the focus.
    fn by_meaning(&self, at: usize) -> bool {
        let sensitive = at.checked_sub(self.quasi_identifiers.len());
        sensitive.is_some_and(|at| !self.spelt.contains(&self.sensitive[at]))
    }
}

/// The highest number of distinct values of a column that is generalised. A column with more
/// identifies everyone in the table.
const MOST_VALUES: usize = 1_000_000;

/// Distinct tuples, and the number of records of each.
#[derive(Debug, Default, BorshSerialize, BorshDeserialize)]
pub(super) struct TupleCounts {
    width: usize,
    codes: Vec<u32>,
    counts: Vec<u32>,
    /// Counts that were sent are only read.
    #[borsh(skip)]
    index: Index,
}

impl TupleCounts {
    fn new(width: usize) -> TupleCounts {
        TupleCounts { width, ..TupleCounts::default() }
    }

    /// Adds this number of records to a tuple, and returns the tuple's index.
    fn add(&mut self, tuple: &[u32], records: u32) -> u32 {
        let (width, codes) = (self.width, &self.codes);
        let known = self.counts.len();
        let at = |place: usize| &codes[place * width..(place + 1) * width];
        let place = self.index.find_or_insert(hash(tuple), known, |place| at(place) == tuple);
        if place < known {
            self.counts[place] += records;
            return place as u32;
        }
        self.codes.extend_from_slice(tuple);
        self.counts.push(records);
        let codes = &self.codes;
        self.index.grow_if_full(self.counts.len(), |place| {
            hash(&codes[place * width..(place + 1) * width])
        });
        place as u32
    }

    /// Each tuple with its number of records.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&[u32], u32)> {
        self.codes.chunks_exact(self.width.max(1)).zip(self.counts.iter().copied())
    }
}

fn hash(tuple: &[u32]) -> u64 {
    let mixed = tuple.iter().fold(0_u64, |hash, code| {
        (hash ^ u64::from(*code)).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(29)
    });
    mixed ^ mixed >> 32
}

/// The counts of one block.
#[derive(BorshSerialize, BorshDeserialize)]
pub(super) struct SurveyPart {
    records: u64,
    kept: u64,
    /// For each column, its values with the row where each first occurs.
    values: Vec<Vec<(String, u64)>>,
    tuples: TupleCounts,
    /// The fingerprints of the patients, each with the index of a tuple. Equal neighbours have one
    /// entry.
    patients: Vec<(u64, u32)>,
}

impl SurveyPart {
    /// Counts a block after its actions. Error messages count rows from `first_row`, the row of the
    /// first record.
    pub(super) fn new(
        focus: &SearchColumns,
        binding: &Binding,
        rows: &ColumnBlock,
        done: &TransformedBlock,
        first_row: u64,
    ) -> SurveyPart {
        let somebody: Vec<bool> = (0..rows.rows()).map(|r| done.is_somebody(r)).collect();
        let text = |r, c| done.released(binding, rows, r, c);
        let part = SurveyPart::of(
            focus,
            binding.patient,
            |cell| patient(&binding.patient_of(cell)),
            rows,
            &somebody,
            text,
            |r| first_row + r as u64,
        );
        // A record without any value belongs to nobody.
        SurveyPart { records: done.empty.iter().filter(|empty| !**empty).count() as u64, ..part }
    }

    /// Counts a block as it stands. A record belongs to nobody if it was suppressed already, or has
    /// no value in the counted columns.
    pub(super) fn as_it_stands(
        focus: &SearchColumns,
        subject: Option<usize>,
        rows: &impl TextRows,
        row: impl Fn(usize) -> u64,
    ) -> SurveyPart {
        let is_somebody = |r: usize| {
            !is_nobody(&focus.quasi_identifiers, focus.sensitive.iter().chain(&subject), rows, r)
        };
        let somebody: Vec<bool> = (0..rows.rows()).map(is_somebody).collect();
        SurveyPart::of(focus, subject, patient, rows, &somebody, |r, c| rows.text(r, c), row)
    }

    /// Counts the records that belong to `somebody`. `text` returns the released text of a cell,
    /// and `row` the row of a record in the file.
    fn of<'a>(
        focus: &SearchColumns,
        subject: Option<usize>,
        patient: impl Fn(&str) -> u64,
        rows: &'a impl TextRows,
        somebody: &[bool],
        text: impl Fn(usize, usize) -> &'a str,
        row: impl Fn(usize) -> u64,
    ) -> SurveyPart {
        let columns: Vec<usize> = focus.columns().collect();
        let records =
            || somebody.iter().enumerate().filter(|(_, somebody)| **somebody).map(|(r, _)| r);
        let mut codes = vec![0; somebody.len() * columns.len()];
        let mut values = Vec::with_capacity(columns.len());
        let mut encoder = ColumnEncoder::default();
        for (i, c) in columns.iter().enumerate() {
            let column = encoder.encode(&Vec::from_iter((0..somebody.len()).map(|r| text(r, *c))));
            let mut new = Vec::new();
            let translated = column.translate(records(), |value, first| {
                new.push((value.to_owned(), row(first)));
                new.len() as u32 - 1
            });
            records().zip(translated).for_each(|(r, code)| codes[r * columns.len() + i] = code);
            values.push(new);
        }
        let mut tuples = TupleCounts::new(columns.len());
        let (mut kept, mut patients) = (0, Vec::new());
        let (mut last, mut who) = (None, 0);
        let mut before: Option<(&[u32], u32)> = None;
        for r in records() {
            let codes = &codes[r * columns.len()..(r + 1) * columns.len()];
            let tuple = match before {
                Some((known, tuple)) if known == codes => {
                    tuples.counts[tuple as usize] += 1;
                    tuple
                }
                _ => tuples.add(codes, 1),
            };
            before = Some((codes, tuple));
            if let Some(subject) = subject {
                let name = rows.text(r, subject);
                if last != Some(name) {
                    (last, who) = (Some(name), patient(name));
                }
                if patients.last() != Some(&(who, tuple)) {
                    patients.push((who, tuple));
                }
            }
            kept += 1;
        }
        SurveyPart { records: somebody.len() as u64, kept, values, tuples, patients }
    }
}

/// Whether a record belongs to nobody. That is so if it was suppressed already, or if the
/// quasi-identifiers and the `others` have no value.
pub(super) fn is_nobody<'a>(
    quasi_identifiers: &[usize],
    others: impl Iterator<Item = &'a usize>,
    rows: &impl TextRows,
    row: usize,
) -> bool {
    // Most records begin with a letter, a digit or an ideograph.
    let first = quasi_identifiers.first().and_then(|c| rows.text(row, *c).bytes().next());
    if first.is_some_and(|byte| byte.is_ascii_alphanumeric() || matches!(byte, 0xe4..=0xe9)) {
        return false;
    }
    let is_blank = |c: &usize| rows.text(row, *c).trim().is_empty();
    quasi_identifiers.iter().all(|c| rows.text(row, *c) == SUPPRESSED)
        || quasi_identifiers.iter().all(is_blank) && others.into_iter().all(is_blank)
}

/// The fingerprint of a patient. All records without a name have the same one, because they may
/// belong to one patient.
pub(super) fn patient(name: &str) -> u64 {
    push(SEED, &identity(name))
}

/// The distinct values of a column, with their codes.
#[derive(Debug)]
pub(super) struct SurveyedValues {
    /// What tells the values apart. Each spelling of a quasi-identifier is released as it is, so
    /// spellings differ. Of a sensitive value only the meaning counts, which an attacker is after.
    keys: IndexSet<Box<str>, FixedState>,
    /// The first spelling of each value, if values are the same by meaning.
    spelt: Vec<Box<str>>,
    by_meaning: bool,
    /// The row in which each value first occurs.
    pub(super) rows: Vec<u64>,
    /// The hierarchy that has to have every value, if it is known already.
    hierarchy: Option<Arc<Hierarchy>>,
    /// The highest number of values.
    limit: usize,
    /// The error if there are more.
    too_many: fn(usize) -> Trouble,
}

impl SurveyedValues {
    fn new(
        by_meaning: bool,
        hierarchy: Option<Arc<Hierarchy>>,
        limit: usize,
        too_many: fn(usize) -> Trouble,
    ) -> SurveyedValues {
        SurveyedValues {
            keys: IndexSet::default(),
            spelt: Vec::new(),
            by_meaning,
            rows: Vec::new(),
            hierarchy,
            limit,
            too_many,
        }
    }

    /// The values in the order of their codes.
    pub(super) fn values(&self) -> Vec<&str> {
        if self.by_meaning {
            return self.spelt.iter().map(|value| &**value).collect();
        }
        self.keys()
    }

    /// The keys that tell the values apart, in the order of their codes.
    pub(super) fn keys(&self) -> Vec<&str> {
        self.keys.iter().map(|key| &**key).collect()
    }

    /// The code for "not known" in a sensitive column.
    pub(super) fn unknown(&self) -> Option<u32> {
        self.keys.get_index_of("").map(|code| code as u32)
    }

    /// The code of a value, which may be new.
    fn code(&mut self, value: String, row: u64) -> Result<u32, Trouble> {
        let key = if self.by_meaning { meaning(&value) } else { Cow::Borrowed(&*value) };
        if let Some(code) = self.keys.get_index_of(&*key) {
            return Ok(code as u32);
        }
        if self.hierarchy.as_ref().is_some_and(|hierarchy| hierarchy.code(&value).is_none()) {
            return Err(Trouble::NotInHierarchy);
        }
        if self.rows.len() >= self.limit {
            return Err((self.too_many)(self.limit));
        }
        let code = self.rows.len() as u32;
        self.keys.insert(key.into());
        if self.by_meaning {
            self.spelt.push(value.into_boxed_str());
        }
        self.rows.push(row);
        Ok(code)
    }
}

/// The counts of a whole table.
#[derive(Debug)]
pub struct Survey {
    /// The number of records that were read.
    pub(super) records: u64,
    /// The number of records that belong to somebody, and that no rule dropped.
    pub(super) kept: u64,
    /// The values of each column in `focus`.
    pub(super) values: Vec<SurveyedValues>,
    /// The tuples, with a code for each column in `focus`.
    pub(super) tuples: TupleCounts,
    /// The tuples of each patient; `None` if no column names the patients.
    patients: Option<Groups>,
    /// The number and the name of each column in `focus`.
    columns: Vec<(usize, String)>,
}

impl Survey {
    /// Surveys what the rules of a plan release.
    pub(super) fn new(focus: &SearchColumns, binding: &Binding) -> Survey {
        let name = |c: usize| (c + 1, binding.columns[c].finding.name.clone());
        let too_many = |limit| Trouble::TooFine { limit };
        let dictionary =
            |at| SurveyedValues::new(focus.by_meaning(at), None, MOST_VALUES, too_many);
        let columns: Vec<_> = focus.columns().map(name).collect();
        Survey::of(columns, dictionary, binding.patient.is_some())
    }

    /// Surveys a table as it stands. `columns` has the number and the name of each column in
    /// `focus`.
    pub(super) fn as_it_stands(
        focus: &SearchColumns,
        sought: &Sought<'_>,
        columns: Vec<(usize, String)>,
    ) -> Survey {
        let dictionary = |at| {
            let (quasi_identifiers, others) = (sought.quasi_identifiers, sought.sensitive);
            let (_, hierarchy) =
                quasi_identifiers.iter().chain(others).nth(at).expect("one for each column");
            // Only what a hierarchy is drafted for must stay small.
            let drafted = at < quasi_identifiers.len() && hierarchy.is_none();
            let limit = if drafted { MOST_VALUES } else { u32::MAX as usize };
            let too_many = |limit| Trouble::TooManyValues { limit };
            SurveyedValues::new(focus.by_meaning(at), hierarchy.clone(), limit, too_many)
        };
        Survey::of(columns, dictionary, sought.subject.is_some())
    }

    fn of(
        columns: Vec<(usize, String)>,
        dictionary: impl Fn(usize) -> SurveyedValues,
        by_patient: bool,
    ) -> Survey {
        Survey {
            records: 0,
            kept: 0,
            values: (0..columns.len()).map(dictionary).collect(),
            tuples: TupleCounts::new(columns.len()),
            patients: by_patient.then(Groups::default),
            columns,
        }
    }

    /// Adds a block. Blocks must come in source order.
    pub(super) fn absorb(&mut self, part: SurveyPart) -> Result<(), TableError> {
        self.records += part.records;
        self.kept += part.kept;
        if self.kept > u64::from(u32::MAX) {
            return Err(TableError::new(Trouble::TooManyRecords));
        }
        let mut codes: Vec<Vec<u32>> = Vec::with_capacity(part.values.len());
        let mut first_fault: Option<(u64, TableError)> = None;
        for (at, values) in part.values.into_iter().enumerate() {
            let mut of_column = Vec::with_capacity(values.len());
            for (value, row) in values {
                match self.values[at].code(value, row) {
                    Ok(code) => of_column.push(code),
                    Err(trouble) => {
                        if first_fault.as_ref().is_none_or(|(first, _)| row < *first) {
                            first_fault = Some((row, self.fault(at, row, trouble)));
                        }
                        break;
                    }
                }
            }
            codes.push(of_column);
        }
        if let Some((_, fault)) = first_fault {
            return Err(fault);
        }
        let mut tuple = Vec::with_capacity(codes.len());
        let mut tuples = Vec::with_capacity(part.tuples.counts.len());
        for (local, records) in part.tuples.iter() {
            tuple.clear();
            tuple.extend(local.iter().zip(&codes).map(|(code, codes)| codes[*code as usize]));
            tuples.push(self.tuples.add(&tuple, records));
        }
        if let Some(patients) = &mut self.patients {
            part.patients
                .iter()
                .for_each(|(who, tuple)| patients.add(*who, tuples[*tuple as usize].into()));
        }
        Ok(())
    }

    /// An error about a value of a column. Too many values are the fault of the whole column.
    fn fault(&self, at: usize, row: u64, trouble: Trouble) -> TableError {
        let (number, name) = &self.columns[at];
        match trouble {
            Trouble::TooFine { .. } | Trouble::TooManyValues { .. } => {
                TableError::at_column(*number, name, trouble)
            }
            _ => TableError::at_cell(row, *number, name, trouble),
        }
    }

    /// Finishes the survey.
    pub(super) fn finish(mut self) -> Survey {
        self.patients.iter_mut().for_each(Groups::settle);
        self
    }

    /// A survey of the same columns, without any record.
    pub(super) fn cleared(self) -> Survey {
        let dictionary = |at: usize| {
            let SurveyedValues { by_meaning, hierarchy, limit, too_many, .. } = &self.values[at];
            SurveyedValues::new(*by_meaning, hierarchy.clone(), *limit, *too_many)
        };
        Survey::of(self.columns.clone(), dictionary, self.patients.is_some())
    }

    /// The finished survey of a partition as one block of the whole table. `shift` is added to the
    /// numbers of its rows.
    pub(super) fn into_part(self, shift: u64) -> SurveyPart {
        let values = self.values.iter().map(|dictionary| {
            let each = dictionary.values().into_iter().zip(&dictionary.rows);
            each.map(|(value, row)| (value.to_owned(), row + shift)).collect()
        });
        let pairs = self.patients.iter().flat_map(|patients| patients.iter().flatten());
        SurveyPart {
            records: self.records,
            kept: self.kept,
            values: values.collect(),
            patients: pairs.map(|(who, tuple)| (*who, *tuple as u32)).collect(),
            tuples: self.tuples,
        }
    }

    /// The distinct values of a quasi-identifier. `at` is its place among those that were sought.
    pub fn values_of(&self, at: usize) -> Vec<&str> {
        self.values[at].values()
    }

    /// The patients behind the entries of a table. `entry_of` gives the entry for each tuple.
    pub(super) fn people(&self, entry_of: &[u32], entries: usize) -> Option<People> {
        let patients = self.patients.as_ref()?;
        Some(People::new(entries, patients, |tuple| entry_of[tuple as usize]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_tuples_are_counted_together_and_keep_their_order() {
        let mut tuples = TupleCounts::new(2);
        for i in 0..30_000_u32 {
            tuples.add(&[i % 7_919, i % 3], 1);
        }
        tuples.add(&[0, 0], 5);
        assert_eq!(tuples.iter().count(), 7_919 * 3);
        assert_eq!(tuples.iter().next(), Some((&[0, 0][..], 7)));
        assert_eq!(tuples.iter().map(|(_, n)| u64::from(n)).sum::<u64>(), 30_005);
    }
}
