//! Converts a table to tuples of hierarchy codes for the [search](medveil_deid_core::search), and
//! writes the generalised table.
//!
//! The table is read twice: a [survey](crate::survey) counts its distinct tuples, and a second pass
//! writes each record. Between the two passes, only the tuples are held.

use std::sync::Arc;

use medveil_deid_core::assess::SUPPRESSED;
use medveil_deid_core::cell::is_same;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::hierarchy::Hierarchy;
use medveil_deid_core::search::{Counter, Recoding, Sensitive, Tuples};
use medveil_recoding::sensitive::ranks;
use medveil_treatment::names::find;
use serde::Serialize;

use crate::block::TextRows;
use crate::survey::{Survey, is_nobody};

/// The role of each column in a table.
#[derive(Clone, Debug, Default)]
pub struct Roles {
    /// The quasi-identifiers, with their hierarchies.
    pub quasi_identifiers: Vec<(String, Arc<Hierarchy>)>,
    /// The sensitive attributes, with their hierarchies if these are known.
    pub sensitive: Vec<(String, Option<Arc<Hierarchy>>)>,
    /// The columns that are not released.
    pub dropped: Vec<String>,
    /// The column that names the patients. It may have another role, too. Without it, each record
    /// counts as one person.
    pub subject: Option<String>,
}

/// The distinct tuples and sensitive attributes of a table.
#[derive(Debug)]
pub struct Counted {
    /// The distinct tuples.
    pub tuples: Tuples,
    /// The sensitive attributes. Their codes follow the hierarchy. Without a hierarchy, they follow
    /// the order of the values: numbers by size, words by letters.
    pub sensitive: Vec<Sensitive>,
    /// The number of records that were not counted, because they have no value or were suppressed
    /// before.
    pub nobody: u64,
}

/// A summary of the written table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Recoded {
    /// The number of records.
    pub rows: u64,
    /// The number of records whose quasi-identifiers are all `*`.
    pub suppressed_rows: u64,
    /// The number of records without any value, which were left out.
    pub empty_rows: u64,
    /// The SHA-256 digest of the file.
    #[serde(with = "medveil_deid_core::merkle::hex_hash")]
    pub output_sha256: [u8; 32],
    /// The dialect of the input, in the words of [`Dialect::describe`](crate::Dialect::describe).
    /// It is empty for Parquet.
    #[serde(skip)]
    pub format: String,
}

impl Recoded {
    /// The digest in hexadecimal digits.
    pub fn output_sha256_hex(&self) -> String {
        hex::encode(self.output_sha256)
    }
}

/// The indices of the columns of [`Roles`] in a table.
pub(super) struct RoleIndices {
    pub(super) quasi_identifiers: Vec<usize>,
    pub(super) sensitive: Vec<usize>,
    pub(super) dropped: Vec<usize>,
    pub(super) subject: Option<usize>,
}

impl Roles {
    /// The roles in a table of the population, which has one record for each person.
    pub(super) fn of_population(&self) -> Roles {
        Roles { quasi_identifiers: self.quasi_identifiers.clone(), ..Roles::default() }
    }

    pub(super) fn places(&self, names: &[String]) -> Result<RoleIndices, TableError> {
        let find = |name: &String| find(names, name);
        Ok(RoleIndices {
            quasi_identifiers: self
                .quasi_identifiers
                .iter()
                .map(|(name, _)| find(name))
                .collect::<Result<_, _>>()?,
            sensitive: self
                .sensitive
                .iter()
                .map(|(name, _)| find(name))
                .collect::<Result<_, _>>()?,
            dropped: self.dropped.iter().map(find).collect::<Result<_, _>>()?,
            subject: self.subject.as_ref().map(find).transpose()?,
        })
    }

    pub(super) fn domains(&self) -> Vec<usize> {
        self.quasi_identifiers.iter().map(|(_, hierarchy)| hierarchy.values()).collect()
    }
}

/// A block of records as codes.
pub(super) struct CodedBlock {
    /// The codes of the quasi-identifiers, record by record.
    codes: Vec<u32>,
    /// Whether each record belongs to nobody.
    nobody: Vec<bool>,
}

/// The codes of a block, record by record. Error messages count rows from `first_row`, the row of
/// the first record.
pub(super) fn encode(
    roles: &Roles,
    places: &RoleIndices,
    rows: &impl TextRows,
    first_row: u64,
) -> Result<CodedBlock, TableError> {
    let (q, n) = (places.quasi_identifiers.len(), rows.rows());
    let others = || places.sensitive.iter().chain(&places.subject);
    let nobody: Vec<bool> =
        (0..n).map(|row| is_nobody(&places.quasi_identifiers, others(), rows, row)).collect();
    let mut codes = vec![0; n * q];
    let mut failure: Option<(usize, TableError)> = None;
    let mut fail = |row: usize, column: usize, name: &str| {
        if failure.as_ref().is_none_or(|(first, _)| row < *first) {
            let error = TableError::at_cell(
                first_row + row as u64,
                column + 1,
                name,
                Trouble::NotInHierarchy,
            );
            failure = Some((row, error));
        }
    };
    for (i, (column, (name, hierarchy))) in
        places.quasi_identifiers.iter().zip(&roles.quasi_identifiers).enumerate()
    {
        // Neighbouring records often have the same value.
        let mut last: Option<(&str, u32)> = None;
        for row in (0..n).filter(|row| !nobody[*row]) {
            let text = rows.text(row, *column);
            let code = match last {
                Some((known, code)) if is_same(known.as_bytes(), text.as_bytes()) => code,
                _ => {
                    let Some(code) = hierarchy.code(text) else {
                        fail(row, *column, name);
                        break;
                    };
                    last = Some((text, code));
                    code
                }
            };
            codes[row * q + i] = code;
        }
    }
    match failure {
        Some((_, error)) => Err(error),
        None => Ok(CodedBlock { codes, nobody }),
    }
}

impl CodedBlock {
    /// The codes of the quasi-identifiers of each record; `None` if the record belongs to nobody.
    pub(super) fn records(&self, attributes: usize) -> impl Iterator<Item = Option<&[u32]>> {
        self.codes
            .chunks_exact(attributes)
            .zip(&self.nobody)
            .map(|(codes, nobody)| (!nobody).then_some(codes))
    }
}

/// Turns the tuples of a survey into those of the hierarchies, and adds the population.
pub(super) struct TupleCollector<'a> {
    survey: &'a Survey,
    roles: &'a Roles,
    counter: Counter,
    /// The sensitive attributes, and the code that says "not known".
    sensitive: Vec<(Sensitive, Option<u32>)>,
    /// For each tuple of the survey, its entry among the tuples that are counted.
    entry_of: Vec<u32>,
}

impl<'a> TupleCollector<'a> {
    pub(super) fn new(
        survey: &'a Survey,
        roles: &'a Roles,
    ) -> Result<TupleCollector<'a>, TableError> {
        let failed = |error| TableError::new(Trouble::Search(Box::new(error)));
        let mut counter = Counter::new(&roles.domains(), roles.sensitive.len()).map_err(failed)?;
        let (known, said) = survey.values.split_at(roles.quasi_identifiers.len());
        let mut codes = Vec::new();
        for (dictionary, (_, hierarchy)) in known.iter().zip(&roles.quasi_identifiers) {
            codes.push(in_hierarchy(hierarchy, &dictionary.values())?);
        }
        let mut sensitive = Vec::new();
        for (dictionary, (name, hierarchy)) in said.iter().zip(&roles.sensitive) {
            let (values, of_column) = match hierarchy {
                Some(hierarchy) => {
                    (hierarchy.values(), in_hierarchy(hierarchy, &dictionary.values())?)
                }
                None => {
                    let keys = dictionary.keys().into_iter().map(str::to_owned);
                    let order = ranks(keys.zip(0..).collect());
                    (order.len(), order)
                }
            };
            let unknown = dictionary.unknown().filter(|_| hierarchy.is_none());
            let unknown = unknown.map(|code| of_column[code as usize]);
            let attribute = Sensitive { name: name.clone(), values, hierarchy: hierarchy.clone() };
            sensitive.push((attribute, unknown));
            codes.push(of_column);
        }
        let (mut tuple, mut entry_of) = (Vec::with_capacity(codes.len()), Vec::new());
        for (surveyed, records) in survey.tuples.iter() {
            tuple.clear();
            tuple.extend(surveyed.iter().zip(&codes).map(|(code, codes)| codes[*code as usize]));
            let (known, said) = tuple.split_at(roles.quasi_identifiers.len());
            let entry = counter.add_records(known, said, records);
            entry_of.push(entry.map_err(|_| TableError::new(Trouble::TooManyRecords))?);
        }
        Ok(TupleCollector { survey, roles, counter, sensitive, entry_of })
    }

    /// Adds a block of the population.
    pub(super) fn absorb_population(&mut self, block: &CodedBlock) {
        for codes in block.records(self.roles.quasi_identifiers.len()).flatten() {
            self.counter.add_population(codes);
        }
    }

    pub(super) fn finish(self) -> Counted {
        let mut tuples = self.counter.finish();
        if let Some(people) = self.survey.people(&self.entry_of, tuples.distinct()) {
            tuples.tell_people(people);
        }
        for (at, (_, unknown)) in
            self.sensitive.iter().enumerate().filter(|(_, (s, _))| s.hierarchy.is_none())
        {
            tuples.tell_unknown(at, *unknown);
        }
        Counted {
            tuples,
            sensitive: self.sensitive.into_iter().map(|(attribute, _)| attribute).collect(),
            nobody: self.survey.records - self.survey.kept,
        }
    }
}

/// The hierarchy's code of each value.
fn in_hierarchy(hierarchy: &Hierarchy, values: &[&str]) -> Result<Vec<u32>, TableError> {
    let code = |value: &&str| {
        hierarchy.code(value).ok_or_else(|| TableError::new(Trouble::NotInHierarchy))
    };
    values.iter().map(code).collect()
}

/// The released quasi-identifiers of a record. All are `*` if the record is suppressed or belongs
/// to nobody.
pub(super) fn labels<'a>(recoding: &'a Recoding, codes: Option<&[u32]>, out: &mut Vec<&'a str>) {
    out.clear();
    match codes.and_then(|codes| Some((codes, recoding.levels(codes)?))) {
        Some((codes, levels)) => {
            let each = codes.iter().zip(levels).enumerate();
            out.extend(
                each.map(|(attribute, (code, level))| recoding.label(attribute, *level, *code)),
            );
        }
        None => out.resize(recoding.attributes(), SUPPRESSED),
    }
}

/// Whether none of the record's quasi-identifiers is released.
pub(super) fn is_suppressed(labels: &[&str]) -> bool {
    labels.iter().all(|label| *label == SUPPRESSED)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_ranked_by_size_and_words_by_letters() {
        let ranks_of = |values: &[&str]| {
            ranks(
                values
                    .iter()
                    .zip(0..)
                    .map(|(value, number)| ((*value).to_owned(), number))
                    .collect(),
            )
        };
        assert_eq!(ranks_of(&["10", "9", "-1"]), [2, 1, 0]);
        assert_eq!(ranks_of(&["10", "9", "low"]), [0, 1, 2]);
    }
}
