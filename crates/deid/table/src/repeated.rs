//! Numbers of a visit that occur in several tables, of which the plan changes only some.
//!
//! For example, a table of visits has a glucose value for each visit, and the table of laboratory
//! results has the same value again. Noise in the first table is worth nothing if the second shows
//! the number itself. So the released number is remembered for each visit. A column that repeats
//! the numbers of another one gets the released numbers.
//!
//! A sample of visits decides whether a column repeats another one. It does if it has the same
//! number for at least half of the visits in both tables. Single numbers may be equal by chance.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_anonymity::fingerprint::{SEED, both, push, spread};
use medveil_anonymity::tally::{FingerprintMap, under};
use medveil_decisions::Emptied;
use medveil_deid_core::cell::text;
use medveil_deid_core::kind::{Class, Kind};
use medveil_identifiers::decimal::Decimal;
use medveil_treatment::Fate;

use crate::bind::Binding;
use crate::block::{ColumnBlock, NewValue};
use crate::transformed::{CellDecision, TransformedBlock};

/// A column that repeats the numbers of other columns.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub struct Repeated {
    /// The name of its file.
    pub file: String,
    /// The name of the column.
    pub column: String,
    /// The file and the name of each column that it repeats.
    pub of: Vec<(String, String)>,
}

/// A number that an action changed.
pub(super) struct ChangedNumber {
    visit: u64,
    place: u64,
    number: u64,
    released: InlineText,
}

impl ChangedNumber {
    /// Returns `None` if `raw` is no number, or if the released text is too long.
    pub(super) fn new(visit: u64, place: u64, raw: &str, released: &str) -> Option<ChangedNumber> {
        Some(ChangedNumber {
            visit,
            place,
            number: number(raw)?,
            released: InlineText::new(released)?,
        })
    }
}

/// The text of a number, held without an allocation.
#[derive(Clone, Copy, Debug, BorshSerialize, BorshDeserialize)]
struct InlineText {
    len: u8,
    bytes: [u8; 15],
}

impl InlineText {
    fn new(text: &str) -> Option<InlineText> {
        let mut bytes = [0; 15];
        bytes.get_mut(..text.len())?.copy_from_slice(text.as_bytes());
        Some(InlineText { len: text.len() as u8, bytes })
    }

    fn text(&self) -> &str {
        std::str::from_utf8(&self.bytes[..usize::from(self.len)]).unwrap_or_default()
    }
}

/// The highest number of numbers that are remembered; each takes about 50 bytes. Beyond it, only a
/// sample is remembered, and repeating columns leave out the other numbers.
const MOST_NUMBERS: usize = 1 << 21;
/// The number of visits by which columns are compared.
const MOST_VISITS: usize = 1 << 12;

/// The numbers that actions changed, and the columns that repeat them.
#[derive(Clone, Debug, Default, BorshSerialize, BorshDeserialize)]
pub(super) struct ChangedNumbers {
    /// The released number by visit, column and original number.
    released: FingerprintMap<InlineText>,
    level: u32,
    /// The changed columns and their original numbers, for each visit in the sample.
    sample: FingerprintMap<Vec<(u64, u64)>>,
    sample_level: u32,
    repeated: BTreeMap<Repeated, Vec<u64>>,
}

impl ChangedNumbers {
    /// The fingerprint of a column.
    pub(super) fn place(file: &str, column: &str) -> u64 {
        push(push(SEED, file), column)
    }

    pub(super) fn absorb(&mut self, changes: Vec<ChangedNumber>) {
        for ChangedNumber { visit, place, number, released } in changes {
            let key = key(visit, place, number);
            if under(key, self.level) {
                // The first record in source order decides.
                self.released.entry(key).or_insert(released);
            }
            if under(visit, self.sample_level) {
                self.sample.entry(visit).or_default().push((place, number));
            }
        }
        self.shrink();
    }

    /// Adds the numbers of later records.
    pub(super) fn merge(&mut self, later: ChangedNumbers) {
        for (key, released) in later.released {
            self.released.entry(key).or_insert(released);
        }
        for (visit, numbers) in later.sample {
            self.sample.entry(visit).or_default().extend(numbers);
        }
        self.level = self.level.max(later.level);
        self.sample_level = self.sample_level.max(later.sample_level);
        self.released.retain(|key, _| under(*key, self.level));
        self.sample.retain(|visit, _| under(*visit, self.sample_level));
        self.repeated.extend(later.repeated);
        self.shrink();
    }

    /// Splits off the sample by which columns are compared.
    pub(super) fn take_sample(&mut self) -> ChangedNumbers {
        let sample = std::mem::take(&mut self.sample);
        ChangedNumbers { sample, sample_level: self.sample_level, ..ChangedNumbers::default() }
    }

    fn shrink(&mut self) {
        while self.released.len() > MOST_NUMBERS {
            self.level += 1;
            let level = self.level;
            self.released.retain(|key, _| under(*key, level));
        }
        while self.sample.len() > MOST_VISITS {
            self.sample_level += 1;
            let level = self.sample_level;
            self.sample.retain(|visit, _| under(*visit, level));
        }
    }

    pub(super) fn repeated(&self) -> impl Iterator<Item = &Repeated> {
        self.repeated.keys()
    }

    /// The columns of a file that repeat others, with the fingerprints of those.
    pub(super) fn of_file(&self, file: &str) -> Vec<(&str, &[u64])> {
        let of_file = self.repeated.iter().filter(|(repeated, _)| repeated.file == file);
        of_file.map(|(repeated, of)| (repeated.column.as_str(), of.as_slice())).collect()
    }

    /// Replaces numbers that another table changes by the numbers that are released there.
    pub(super) fn replace_repeated(
        &self,
        repeated: &[(&str, &[u64])],
        binding: &Binding,
        rows: &ColumnBlock,
        visits: &[u64],
        done: &mut TransformedBlock,
    ) {
        for (name, of) in repeated {
            let Some(column) =
                binding.columns.iter().position(|column| column.finding.name == *name)
            else {
                continue;
            };
            let mut cells: Vec<(usize, Option<&str>)> = Vec::new();
            let numbers = rows.columns[column].map(number);
            for (row, visit) in visits.iter().enumerate().filter(|(row, _)| !done.skipped[*row]) {
                let kept = done.columns[column]
                    .as_ref()
                    .is_none_or(|new| matches!(new.get(row), NewValue::Kept));
                let Some(number) = numbers[row].filter(|_| kept) else {
                    continue;
                };
                let keys = || of.iter().map(|place| key(*visit, *place, number));
                if let Some(released) = keys().find_map(|key| self.released.get(&key)) {
                    cells.push((row, Some(released.text())));
                } else if keys().any(|key| !under(key, self.level)) {
                    cells.push((row, None));
                }
            }
            for (row, released) in cells {
                let why = released
                    .map_or(CellDecision::Emptied(Emptied::Repeated), |_| CellDecision::Copied);
                done.decide((row, column), released.unwrap_or_default(), why);
            }
        }
    }
}

fn key(visit: u64, place: u64, number: u64) -> u64 {
    both(both(visit, place), number)
}

/// The fingerprint of a number. Zeros at the end of its fraction don't matter.
fn number(cell: &str) -> Option<u64> {
    let Decimal { mantissa, scale } = Decimal::parse(&text(cell)).ok()?.trimmed();
    Some(spread(both(mantissa as u64, u64::from(scale))))
}

/// The data of a table about the visits in the sample.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(super) struct SampledVisits {
    visits: BTreeSet<u64>,
    /// The changed column, the name of the kept column, and a visit for which both have the same
    /// number.
    equal: BTreeSet<(u64, String, u64)>,
}

impl SampledVisits {
    pub(super) fn absorb(&mut self, part: SampledVisits) {
        self.visits.extend(part.visits);
        self.equal.extend(part.equal);
    }
}

impl ChangedNumbers {
    /// Finds the changed numbers of the sampled visits in the kept columns of a block.
    pub(super) fn compare_block(&self, binding: &Binding, rows: &ColumnBlock) -> SampledVisits {
        let mut seen = SampledVisits::default();
        let Some(visits) =
            binding.visit_number().map(|column| crate::fingerprints::ids(binding, column, rows))
        else {
            return seen;
        };
        let kept: Vec<usize> =
            (0..binding.columns.len()).filter(|column| is_kept(binding, *column)).collect();
        for (row, visit) in
            visits.iter().enumerate().filter(|(_, visit)| under(**visit, self.sample_level))
        {
            let Some(numbers) = self.sample.get(visit) else { continue };
            seen.visits.insert(*visit);
            for column in &kept {
                let Some(number) = number(rows.text(row, *column)) else { continue };
                for (place, _) in numbers.iter().filter(|(_, changed)| *changed == number) {
                    seen.equal.insert((
                        *place,
                        binding.columns[*column].finding.name.clone(),
                        *visit,
                    ));
                }
            }
        }
        seen
    }

    /// Decides which columns of a file repeat others.
    pub(super) fn conclude(
        &mut self,
        file: &str,
        changed: &[(String, String)],
        seen: SampledVisits,
    ) {
        let mut shared: BTreeMap<u64, usize> = BTreeMap::new();
        for numbers in seen.visits.iter().filter_map(|visit| self.sample.get(visit)) {
            let places: BTreeSet<u64> = numbers.iter().map(|(place, _)| *place).collect();
            places.into_iter().for_each(|place| *shared.entry(place).or_default() += 1);
        }
        let mut equal: BTreeMap<(u64, &str), usize> = BTreeMap::new();
        seen.equal
            .iter()
            .for_each(|(place, name, _)| *equal.entry((*place, name.as_str())).or_default() += 1);
        let mut repeats: BTreeMap<&str, Vec<u64>> = BTreeMap::new();
        for ((place, name), visits) in equal {
            if 2 * visits >= shared.get(&place).copied().unwrap_or(0) {
                repeats.entry(name).or_default().push(place);
            }
        }
        for (name, places) in repeats {
            let of = changed
                .iter()
                .filter(|(file, column)| places.contains(&ChangedNumbers::place(file, column)));
            let repeated = Repeated {
                file: file.to_owned(),
                column: name.to_owned(),
                of: of.cloned().collect(),
            };
            self.repeated.insert(repeated, places);
        }
    }
}

/// Whether a column leaves unchanged and may hold numbers that are no identifiers.
pub(super) fn is_kept(binding: &Binding, column: usize) -> bool {
    matches!(binding.columns[column].fate, Fate::Keep)
        && measures(binding.columns[column].finding.kind)
}

pub(crate) fn measures(kind: Option<Kind>) -> bool {
    let named = |kind: Kind| matches!(kind.class(), Class::DirectIdentifier | Class::FreeText);
    !kind.is_some_and(|kind| {
        named(kind) || matches!(kind, Kind::BirthDate | Kind::EventDate | Kind::Age)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changed(visits: u64) -> ChangedNumbers {
        let mut changed = ChangedNumbers::default();
        let place = ChangedNumbers::place("visits.csv", "glucose");
        let change = |visit: u64| {
            let raw = format!("{}.{}", 3 + visit % 11, visit % 10);
            ChangedNumber::new(spread(visit), place, &raw, "9.9")
        };
        changed.absorb((1..=visits).filter_map(change).collect());
        changed
    }

    fn seen(visits: u64, equal: u64) -> SampledVisits {
        let place = ChangedNumbers::place("visits.csv", "glucose");
        SampledVisits {
            visits: (1..=visits).map(spread).collect(),
            equal: (1..=equal).map(|visit| (place, "value".to_owned(), spread(visit))).collect(),
        }
    }

    #[test]
    fn a_column_repeats_another_where_most_visits_have_one_number_in_both() {
        let columns = [("visits.csv".to_owned(), "glucose".to_owned())];
        let repeats = |equal| {
            let mut changed = changed(40);
            changed.conclude("labs.csv", &columns, seen(40, equal));
            changed.repeated().map(|found| found.column.clone()).collect::<Vec<_>>()
        };
        assert_eq!(repeats(38), ["value"]);
        assert!(repeats(3).is_empty(), "equal by chance");
    }

    #[test]
    fn a_number_is_the_same_however_it_is_written() {
        assert_eq!(number("5.6"), number("+05.60"));
        assert_eq!(number("５.６"), number("5.6"));
        assert_ne!(number("5.6"), number("56"));
        assert_ne!(number("-5.6"), number("5.6"));
        assert_eq!(number("<5.6"), None);
    }

    #[test]
    fn numbers_beyond_the_limit_are_a_sample() {
        let changed = changed(3 * MOST_VISITS as u64);
        assert!(changed.sample.len() <= MOST_VISITS && changed.sample_level > 0);
        assert_eq!((changed.level, changed.released.len()), (0, 3 * MOST_VISITS));
    }
}
