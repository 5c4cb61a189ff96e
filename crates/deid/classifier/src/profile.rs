//! Samples a whole table in one pass.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroUsize;
use std::sync::OnceLock;

use medveil_detect::{ColumnFinding, Options, TableScanner};
use medveil_identifiers::cell;
use medveil_schema::cells::{Cells, rows_by_code};
use medveil_schema::model::{Column, Table};
use medveil_schema::sample::{Sample, VALUES, hash};
use medveil_schema::variables::Place;
use medveil_schema::{ValueType, text};
use smol_str::SmolStr;

use crate::items::Items;
use crate::redcap::Dictionary;

/// Samples of the values and rows of one table.
pub struct Profile {
    pub(crate) file: String,
    pub(crate) columns: Vec<ColumnProfile>,
    pub(crate) dictionary: Option<Dictionary>,
    pub(crate) items: Items,
    pub(crate) labels: BTreeMap<String, String>,
    /// What the locator knows of each column; empty in a first profile.
    pub(crate) located: Vec<Column>,
    pub(crate) rows: usize,
    pub(crate) stride: usize,
    /// The columns that came complete from a [`FirstProfile`].
    pub(crate) adopted: BTreeSet<usize>,
    /// What a person has confirmed of some columns, by position.
    pub(crate) confirmed: BTreeMap<usize, Column>,
    /// For the columns of a wide table. They change no result.
    pub(crate) threads: NonZeroUsize,
}

/// The samples of a file's own columns, kept for the profile of its variables.
#[derive(Clone)]
pub struct FirstProfile {
    pub(crate) rows: usize,
    pub(crate) columns: Vec<ColumnProfile>,
}

#[derive(Clone)]
pub(crate) struct ColumnProfile {
    pub(crate) finding: ColumnFinding,
    /// Distinct values with their counts.
    pub(crate) values: Sample<(SmolStr, u64)>,
    /// The cells of evenly spaced rows; empty if missing.
    pub(crate) cells: Vec<SmolStr>,
    /// The numbers among the values, once the sample is complete. Many tests ask for them.
    numbers: OnceLock<Vec<f64>>,
}

impl Profile {
    /// Starts on a table. `findings` are the detector's proposals for its columns.
    pub fn new(file: &str, findings: Vec<ColumnFinding>) -> Profile {
        let dictionary = Dictionary::recognise(&findings);
        let items = Items::new(&findings);
        let column = |finding| ColumnProfile::new(finding, Sample::new(VALUES));
        let columns = findings.into_iter().map(column).collect();
        Profile {
            file: file.to_owned(),
            columns,
            dictionary,
            items,
            labels: BTreeMap::new(),
            located: Vec::new(),
            rows: 0,
            stride: 1,
            adopted: BTreeSet::new(),
            confirmed: BTreeMap::new(),
            threads: NonZeroUsize::MIN,
        }
    }

    /// Lets several threads sample and classify its columns.
    #[must_use]
    pub fn on_threads(self, threads: NonZeroUsize) -> Profile {
        Profile { threads, ..self }
    }

    /// Adds the file's own labels, by column name.
    #[must_use]
    pub fn with_labels(self, labels: BTreeMap<String, String>) -> Profile {
        Profile { labels, ..self }
    }

    /// Starts on the [located](crate::locator::Located) variables of a table.
    pub fn of_variables(file: &str, table: &Table) -> Profile {
        let names: Vec<&str> = table.columns.iter().map(own_header).collect();
        let findings = TableScanner::new(&names, Options::default()).finish();
        Profile { located: table.columns.clone(), ..Profile::new(file, findings) }
    }

    /// Takes over the samples and findings of the columns that no variable changes.
    pub fn adopt(&mut self, first: FirstProfile, is_unchanged: impl Fn(usize) -> bool) {
        for (at, (own, earlier)) in self.columns.iter_mut().zip(first.columns).enumerate() {
            if is_unchanged(at) {
                *own = earlier;
                self.adopted.insert(at);
            }
        }
    }

    /// Notes the columns that a person has confirmed in the table's `entry`. A release tests their
    /// claims, so it need not guess what they are.
    pub fn confirm(&mut self, entry: &Table) {
        let claims = entry.columns.iter().filter(|column| column.is_confirmed_by_person());
        let claims = BTreeMap::from_iter(claims.map(|column| (&column.name, column)));
        for (at, column) in self.columns.iter().enumerate() {
            let name = self.located.get(at).map_or(&column.finding.name, |entry| &entry.name);
            self.confirmed.extend(claims.get(name).map(|claim| (at, (*claim).clone())));
        }
    }

    /// The columns that are neither [adopted](Profile::adopt) nor [confirmed](Profile::confirm),
    /// with the detector's proposals.
    pub fn unread_columns(&self) -> impl Iterator<Item = (usize, &ColumnFinding)> {
        let findings = self.columns.iter().map(|column| &column.finding).enumerate();
        findings.filter(|(at, _)| !self.adopted.contains(at) && !self.confirmed.contains_key(at))
    }

    /// The confirmed meaning of a column of numbers, without the confirmation itself. Other
    /// columns are still judged, since any of them may name the items of a long table.
    pub(crate) fn confirmed_number(&self, at: usize) -> Option<Column> {
        let claim =
            self.confirmed.get(&at).filter(|claim| claim.value_type == ValueType::Number)?;
        Some(Column {
            name: self.columns[at].finding.name.clone(),
            value_type: claim.value_type,
            kind: claim.kind,
            of: claim.of.clone(),
            ..Column::default()
        })
    }

    /// Adds the next block.
    pub fn add(&mut self, block: &dyn Cells) {
        let rows = block.rows();
        self.items.add(block, self.rows);

        // The sampled rows are evenly spaced, and thinned whenever they would be too many.
        let stride = self.stride.max((self.rows + rows).div_ceil(ROWS).next_power_of_two());
        let first = self.rows.next_multiple_of(stride) - self.rows;
        let columns = self.columns.iter_mut().enumerate().take(block.columns());
        let columns = columns.filter(|(at, _)| !self.adopted.contains(at));
        let columns = columns.map(|(at, column)| (column, block.dictionary(at)));
        let thinning = stride / self.stride;
        medveil_parallel::map_small(self.threads, columns, |(column, (texts, codes))| {
            column.add_values(&texts, &codes);
            if thinning > 1 {
                column.cells = column.cells.drain(..).step_by(thinning).collect();
            }
            let sampled = codes.iter().skip(first).step_by(stride);
            column.cells.extend(sampled.map(|code| excerpt(texts[*code as usize])));
        });
        self.rows += rows;
        self.stride = stride;

        if let Some(dictionary) = &mut self.dictionary {
            dictionary.add(block);
        }
    }

    /// The detector's proposals, which the caller may revise until the profile is added.
    pub fn findings_mut(&mut self) -> impl Iterator<Item = &mut ColumnFinding> {
        self.columns.iter_mut().map(|column| &mut column.finding)
    }

    /// Removes null markers from the samples.
    pub(crate) fn finish(&mut self) {
        for column in &mut self.columns {
            column.values.entries.retain(|_, (text, _)| !text.is_empty());
        }
    }
}

impl ColumnProfile {
    fn new(finding: ColumnFinding, values: Sample<(SmolStr, u64)>) -> ColumnProfile {
        ColumnProfile { finding, values, cells: Vec::new(), numbers: OnceLock::new() }
    }

    /// Adds the [dictionary](Cells::dictionary) of a block.
    fn add_values(&mut self, texts: &[&str], codes: &[u32]) {
        /// So many searches of the codes are faster than counting all of them.
        const MOST_SEARCHES: usize = 4;

        let filled = texts.iter().enumerate().filter(|(_, text)| !text.is_empty());
        let hashes = filled.map(|(code, text)| (code, loose_hash(text)));
        let admitted = Vec::from_iter(hashes.filter(|(_, hash)| self.values.admits(*hash)));

        self.values.expect(admitted.len());
        let counts = (admitted.len() > MOST_SEARCHES).then(|| rows_by_code(codes, texts.len()));
        let search = |code: u32| {
            codes.iter().fold(0_u32, |rows, own| rows.wrapping_add(u32::from(*own == code)))
        };
        for (code, hash) in admitted {
            let rows = counts.as_ref().map_or_else(|| search(code as u32), |counts| counts[code]);
            if rows > 0 {
                let new = || (excerpt(texts[code]), 0);
                self.values.add(hash, new, |(_, count)| *count += u64::from(rows));
            }
        }
    }

    /// The sampled distinct values, in no order.
    pub(crate) fn texts(&self) -> impl Iterator<Item = &str> {
        self.values.entries.values().map(|(text, _)| text.as_str())
    }

    /// The percentage of distinct values that pass a test.
    pub(crate) fn percent(&self, test: impl Fn(&str) -> bool) -> usize {
        self.texts().filter(|text| test(text)).count() * 100 / self.values.entries.len().max(1)
    }

    /// The sampled distinct values that are numbers, in no order.
    pub(crate) fn numbers(&self) -> impl Iterator<Item = f64> {
        let numbers = self.numbers.get_or_init(|| self.texts().filter_map(text::number).collect());
        numbers.iter().copied()
    }

    /// The percentage of distinct values that are numbers and pass a test.
    pub(crate) fn percent_of_numbers(&self, test: impl Fn(f64) -> bool) -> usize {
        self.numbers().filter(|number| test(*number)).count() * 100
            / self.values.entries.len().max(1)
    }

    /// The percentage for a slow test, over a few values.
    pub(crate) fn rough_percent(&self, test: impl Fn(&str) -> bool) -> usize {
        let mut entries: Vec<_> = self.values.entries.iter().collect();
        if entries.len() > FEW_VALUES {
            entries.select_nth_unstable_by_key(FEW_VALUES, |(hash, _)| **hash);
            entries.truncate(FEW_VALUES);
        }
        entries.iter().filter(|(_, (text, _))| test(text)).count() * 100 / entries.len().max(1)
    }

    pub(crate) fn all(&self, test: impl Fn(&str) -> bool) -> bool {
        !self.values.entries.is_empty() && self.texts().all(test)
    }

    /// Whether nearly every value occurs once.
    pub(crate) fn is_unique(&self) -> bool {
        let repeated = self.values.entries.values().filter(|(_, count)| *count > 1).count();
        repeated * 50 < self.values.entries.len()
    }

    /// A copy with few values and no rows.
    pub(crate) fn glimpse(&self) -> ColumnProfile {
        ColumnProfile::new(self.finding.clone(), self.values.thinned(64))
    }

    /// A hash of each sampled cell; `None` if it is missing.
    pub(crate) fn row_hashes(&self) -> Vec<Option<u64>> {
        self.cells.iter().map(|text| (!text.is_empty()).then(|| loose_hash(text))).collect()
    }
}

/// The header by which a variable is judged. A JSON field has one of its own.
fn own_header(entry: &Column) -> &str {
    match &entry.place {
        Some(Place::Json { pointer, .. }) => {
            pointer.rsplit('/').find(|key| key.contains(char::is_alphabetic)).unwrap_or(&entry.name)
        }
        _ => &entry.name,
    }
}

/// A hash that ignores what spreadsheets do to keys: `007`, `7` and `7.0` are equal.
#[inline]
pub(crate) fn loose_hash(text: &str) -> u64 {
    let text = text.trim_ascii();
    let text = text.strip_suffix(".0").unwrap_or(text);
    hash(&text[text.bytes().take_while(|byte| *byte == b'0').count()..])
}

/// The normalised start of a cell; empty for a null marker.
fn excerpt(text: &str) -> SmolStr {
    let text = cell::text(&text[..text.floor_char_boundary(256)]);
    if cell::is_missing(&text) { SmolStr::default() } else { SmolStr::new(text) }
}

/// A slow test sees so many values: those with the lowest hashes.
const FEW_VALUES: usize = 48;
pub(crate) const ROWS: usize = 1024;

#[cfg(test)]
mod tests {
    use super::*;

    /// Two columns with the same cells.
    struct Block<'a>(&'a [String]);

    impl Cells for Block<'_> {
        fn rows(&self) -> usize {
            self.0.len()
        }

        fn columns(&self) -> usize {
            2
        }

        fn text(&self, row: usize, _: usize) -> &str {
            &self.0[row]
        }
    }

    fn empty_profile() -> Profile {
        Profile::new("t.csv", TableScanner::new(&["a", "b"], Options::default()).finish())
    }

    #[test]
    fn codes_are_counted_in_runs_and_outside_them() {
        for (rows, run) in [(0, 1), (9, 1), (100, 1), (100, 7), (100, 40)] {
            let codes = Vec::from_iter((0..rows).map(|row| row / run % 5));
            let expected = (0..6).map(|code| codes.iter().filter(|it| **it == code).count() as u32);
            assert_eq!(rows_by_code(&codes, 6), Vec::from_iter(expected));
        }
    }

    #[test]
    fn samples_depend_neither_on_blocks_nor_on_adoption() {
        let cells = Vec::from_iter((0..4 * ROWS + 1).map(|row| format!("v{}", row / 3)));
        for size in [7, ROWS, cells.len()] {
            let mut first = empty_profile();
            first.add(&Block(&cells));
            let mut second = empty_profile();
            second.adopt(FirstProfile { rows: first.rows, columns: first.columns }, |at| at == 0);
            cells.chunks(size).for_each(|block| second.add(&Block(block)));

            for column in &second.columns {
                assert!(column.cells.iter().eq(cells.iter().step_by(8)));
                assert_eq!(column.values.entries, second.columns[0].values.entries);
            }
        }
    }
}
