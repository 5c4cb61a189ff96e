//! The input's side of the check: bounded samples of rows and of distinct values.
//!
//! They are copied from the profile, so they cost no pass over the input, and a cluster gives the
//! same samples as one machine.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use foldhash::{HashMap, HashMapExt};
use medveil_classifier::{Profile, SampledColumn};

/// The samples of all tables, by file. They hold patient data.
#[derive(Default)]
pub struct TableSamples(BTreeMap<String, Vec<ColumnSample>>);

impl TableSamples {
    pub fn add(&mut self, file: &str, profile: &Profile) {
        let order = shuffled_rows(profile.sampled_rows());
        let columns = profile.map_samples(|column| ColumnSample::new(column, &order));
        self.0.insert(file.to_owned(), columns);
    }

    pub fn headers(&self, file: &str) -> Vec<&str> {
        self.table(file).iter().map(|column| column.name.as_str()).collect()
    }

    /// A sample of the distinct values of a column.
    pub fn values(&self, file: &str, column: usize) -> Vec<&str> {
        let column = self.table(file).get(column);
        column.map(|column| column.values.texts.iter().collect()).unwrap_or_default()
    }

    /// The columns of a file; none if it was not sampled.
    pub(super) fn table(&self, file: &str) -> &[ColumnSample] {
        self.0.get(file).map_or(&[], Vec::as_slice)
    }
}

pub(super) struct ColumnSample {
    pub(super) name: String,
    /// The distinct texts of the sampled rows.
    pub(super) labels: TextArena,
    /// The label of each sampled row. Rows are shuffled, alike in all columns, so that the first
    /// few represent the table even if it is sorted.
    pub(super) rows: Vec<Option<u16>>,
    /// Whether the file is in ascending or descending order of this column.
    pub(super) is_sorted: bool,
    /// The indexes of `rows` in the order of the file.
    pub(super) file_order: Vec<u16>,
    /// The estimated number of distinct values in all rows. The sampled rows may have none.
    pub(super) distinct: u64,
    /// A few of those values.
    examples: TextArena,
    pub(super) values: DistinctSample,
}

/// A sample of distinct values. Two columns sample the same values, so they can be compared.
#[derive(Default)]
pub(super) struct DistinctSample {
    /// Sorted.
    pub(super) hashes: Vec<u64>,
    pub(super) texts: TextArena,
    /// The values whose hash has this many leading zeros are sampled.
    pub(super) level: u32,
    /// Whether nearly every value occurs once.
    pub(super) is_unique: bool,
}

/// Many short texts in one allocation.
#[derive(Clone, Default)]
pub(super) struct TextArena {
    text: String,
    ends: Vec<u32>,
}

impl ColumnSample {
    fn new(column: &SampledColumn<'_>, order: &[usize]) -> ColumnSample {
        let order = Vec::from_iter(order.iter().copied().filter(|row| *row < column.cells.len()));
        let (mut labels, mut codes) = (TextArena::default(), HashMap::new());
        let code = |row: usize| {
            let text = column.cells[row].as_str();
            (!text.is_empty()).then(|| *codes.entry(text).or_insert_with(|| labels.push(text)))
        };
        let rows = order.iter().copied().map(code).collect();
        let mut file_order = vec![0; order.len()];
        (0..).zip(order).for_each(|(at, row)| file_order[row] = at);
        let mut examples = TextArena::default();
        column.values.iter().take(4).for_each(|(_, text, _)| _ = examples.push(text));
        let filled = || column.cells.iter().filter(|text| !text.is_empty());
        let keys = || filled().map(|text| (number(text), text));
        ColumnSample {
            name: column.name.to_owned(),
            labels,
            rows,
            is_sorted: keys().is_sorted() || keys().map(Reverse).is_sorted(),
            file_order,
            distinct: (column.values.len() as u64) << column.level,
            examples,
            values: DistinctSample::new(column),
        }
    }

    /// Some distinct values, the commoner first.
    pub(super) fn examples(&self) -> impl Iterator<Item = &str> {
        if self.labels.len() > 0 { self.labels.iter() } else { self.examples.iter() }
    }

    /// For each sampled row, the sampled row of `parent` with the same text.
    pub(super) fn rows_in(&self, parent: &ColumnSample) -> Vec<Option<usize>> {
        let filled = (0..parent.rows.len()).filter(|row| parent.rows[*row].is_some());
        let rows: HashMap<&str, usize> = filled.map(|row| (parent.text(row), row)).collect();
        (0..self.rows.len()).map(|row| rows.get(self.text(row)).copied()).collect()
    }

    /// A sample of these rows, without distinct values.
    pub(super) fn rearranged(&self, rows: &[Option<usize>]) -> ColumnSample {
        ColumnSample {
            name: self.name.clone(),
            labels: self.labels.clone(),
            rows: rows.iter().map(|row| self.rows[(*row)?]).collect(),
            is_sorted: self.is_sorted,
            file_order: Vec::new(),
            distinct: self.distinct,
            examples: TextArena::default(),
            values: DistinctSample::default(),
        }
    }

    /// The text of a sampled row; empty if it is missing.
    pub(super) fn text(&self, row: usize) -> &str {
        self.rows[row].map_or("", |label| self.labels.get(label))
    }

    /// The percentage of the distinct texts that pass a test.
    pub(super) fn percent(&self, test: impl Fn(&str) -> bool) -> usize {
        self.labels.iter().filter(|text| test(text)).count() * 100 / self.labels.len().max(1)
    }
}

impl DistinctSample {
    /// Measurements with decimals are no keys, and get an empty sample.
    fn new(column: &SampledColumn<'_>) -> DistinctSample {
        let has_decimals = |text: &str| number(text).is_some_and(|number| number.fract() != 0.0);
        let decimals = column.values.iter().filter(|(_, text, _)| has_decimals(text)).count();
        if decimals * 20 > column.values.len() {
            return DistinctSample::default();
        }
        let (mut values, mut repeated) =
            (DistinctSample { level: column.level, ..DistinctSample::default() }, 0);
        // Many databases write 0 or -1 for "no such row".
        let is_value =
            |text: &str| number(text).is_none_or(|number| number > 0.0) && !has_decimals(text);
        for (hash, text, count) in column.values.iter().filter(|(_, text, _)| is_value(text)) {
            values.hashes.push(*hash);
            values.texts.push(text);
            repeated += usize::from(*count > 1);
        }
        DistinctSample { is_unique: repeated * 50 < values.hashes.len(), ..values }
    }

    /// The estimated number of distinct values in the whole column.
    pub(super) fn distinct(&self) -> u64 {
        (self.hashes.len() as u64) << self.level
    }
}

impl TextArena {
    /// Adds a text, and returns its index. Samples have far fewer than 65,536 texts.
    fn push(&mut self, text: &str) -> u16 {
        self.text.push_str(text);
        self.ends.push(self.text.len() as u32);
        (self.ends.len() - 1) as u16
    }

    pub(super) fn get(&self, index: u16) -> &str {
        let index = usize::from(index);
        let start = if index == 0 { 0 } else { self.ends[index - 1] };
        &self.text[start as usize..self.ends[index] as usize]
    }

    pub(super) fn len(&self) -> usize {
        self.ends.len()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &str> {
        (0..self.ends.len()).map(|index| self.get(index as u16))
    }
}

/// The value of a plain decimal number. `1E5` is a code.
pub(super) fn number(text: &str) -> Option<f64> {
    let is_plain = text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'.' | b'-'));
    is_plain.then(|| text.parse().ok()).flatten()
}

fn shuffled_rows(rows: usize) -> Vec<usize> {
    let mut order = Vec::from_iter(0..rows);
    order.sort_by_cached_key(|row| scramble(*row as u64));
    order
}

/// The finaliser of SplitMix64.
fn scramble(value: u64) -> u64 {
    let value = (value ^ (value >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let value = (value ^ (value >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    value ^ (value >> 31)
}
