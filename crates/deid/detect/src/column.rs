//! The scanner. It counts every cell exactly, examines a sample of them, and merges the results of
//! parts.

use std::cell::RefCell;
use std::collections::HashMap;
use std::fmt;

use foldhash::fast::FixedState;
use medveil_identifiers::find_spans;
use medveil_identifiers::kind_set::KindSet;
use medveil_math::PortableMath;

use super::finding::{ColumnFinding, Statistics};
use super::score;
use super::statistics::{Counts, Found, round};
use super::value::Reading;
use crate::cell::{self, is_same};
use crate::kind::Kind;

/// The number of values that are checked against every pattern and dictionary.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Thoroughness {
    /// The first values of each column, and then one in every [`stride`](Options::stride).
    #[default]
    Sample,
    /// Every value.
    Full,
}

/// The options of a scan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Options {
    /// Whether to examine a sample or every value.
    pub thoroughness: Thoroughness,
    /// The number of values of each column that are examined before sampling begins.
    pub head: u32,
    /// After these, one value in every `stride` is examined.
    pub stride: u32,
}

impl Default for Options {
    fn default() -> Self {
        Options { thoroughness: Thoroughness::Sample, head: 2_000, stride: 256 }
    }
}

/// Scans a table row by row (see the [module](super)).
///
/// Cells are UTF-8. A cell in another encoding is counted, and treated as opaque text.
pub struct TableScanner {
    columns: Vec<ColumnScanner>,
}

impl TableScanner {
    /// A scanner for a table, or for its first part.
    pub fn new(header: &[&str], options: Options) -> Self {
        TableScanner {
            columns: header.iter().map(|name| ColumnScanner::new(name, options)).collect(),
        }
    }

    /// A scanner for a later part of a table. It samples from the start.
    pub fn continuing(header: &[&str], options: Options) -> Self {
        Self::new(header, Options { head: 0, ..options })
    }

    /// Adds a row. Missing columns count as empty, and cells beyond the header are ignored.
    pub fn row<C: AsRef<[u8]>>(&mut self, cells: &[C]) {
        let mut cells = cells.iter();
        for column in &mut self.columns {
            column.cell(cells.next().map_or(&[], AsRef::as_ref));
        }
    }

    /// Adds one cell, as [`row`](Self::row) does for each column.
    #[inline]
    pub fn cell(&mut self, column: usize, value: &[u8]) {
        if let Some(column) = self.columns.get_mut(column) {
            column.cell(value);
        }
    }

    /// Adds cells of one column in order, as [`cell`](Self::cell) does for each.
    pub fn cells<'a>(&mut self, column: usize, cells: impl Iterator<Item = &'a [u8]>) {
        let Some(column) = self.columns.get_mut(column) else { return };
        // Neighbouring records often agree. Equal cells are counted together.
        let (mut last, mut found, mut again): (&[u8], _, _) = (&[], Found::default(), 0);
        for value in cells {
            if value.is_empty() {
                column.counts.add_empty();
            } else if is_same(last, value) {
                again += 1;
                if column.counts.present() + again >= column.due {
                    column.counts.add_again(last, found, std::mem::take(&mut again));
                    column.look(last, found);
                }
            } else {
                // In most columns, hardly any cell is equal to the one before.
                if again > 0 {
                    column.counts.add_again(last, found, std::mem::take(&mut again));
                }
                (last, found) = (value, column.counts.add(value));
                column.look(value, found);
            }
        }
        column.counts.add_again(last, found, again);
    }

    /// Adds the results of another scanner for the part that follows. Both must have the same
    /// header.
    pub fn merge(&mut self, other: Self) {
        assert_eq!(self.columns.len(), other.columns.len(), "parts of one table");
        for (mine, theirs) in self.columns.iter_mut().zip(other.columns) {
            mine.merge(theirs);
        }
    }

    /// The finding of one column so far.
    pub fn finding(&self, column: usize) -> ColumnFinding {
        let column = &self.columns[column];
        score::judge(&column.name, &column.tally())
    }

    /// The findings, in the order of the columns.
    pub fn finish(self) -> Vec<ColumnFinding> {
        self.columns.iter().map(|column| score::judge(&column.name, &column.tally())).collect()
    }
}

impl fmt::Debug for TableScanner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "TableScanner({} columns)", self.columns.len())
    }
}

/// The facts about a column from which its kind is judged.
pub(super) struct Tally<'a> {
    pub(super) statistics: Statistics,
    pub(super) checked: &'a PerKind,
    pub(super) typical: &'a PerKind,
    pub(super) plausible: &'a PerKind,
    pub(super) inside: &'a PerKind,
    pub(super) numbers: Option<(f64, f64)>,
    pub(super) whole_numbers: bool,
    pub(super) years: Option<(i32, i32)>,
    pub(super) times: u64,
}

/// A count for each kind.
pub(super) struct PerKind([u64; Kind::ALL.len()]);

impl PerKind {
    fn new() -> Self {
        PerKind([0; Kind::ALL.len()])
    }

    fn add(&mut self, kinds: KindSet) {
        for kind in kinds.iter() {
            self.0[kind as usize] += 1;
        }
    }

    fn merge(&mut self, other: &PerKind) {
        for (mine, theirs) in self.0.iter_mut().zip(other.0) {
            *mine += theirs;
        }
    }

    pub(super) fn of(&self, kind: Kind) -> u64 {
        self.0[kind as usize]
    }
}

struct ColumnScanner {
    name: String,
    options: Options,
    /// The number of the next value to examine. It counts from 1, without empty values.
    due: u64,
    counts: Counts,
    examined: u64,
    checked: PerKind,
    typical: PerKind,
    plausible: PerKind,
    inside: PerKind,
    numbers: Option<(f64, f64)>,
    whole_numbers: bool,
    rising: Rising,
    years: Option<(i32, i32)>,
    times: u64,
    /// The number of occurrences of each examined value, by hash. Beyond the limit, each value
    /// counts as if it occurred once.
    frequencies: HashMap<u64, u64, FixedState>,
    beyond: u64,
}

/// What a value shows by itself, in any column.
#[derive(Clone, Copy)]
struct Seen {
    hash: u64,
    reading: Reading,
    inside: KindSet,
}

thread_local! {
    /// Recent values of all columns, by the low bits of their hash. A value that recurs is read
    /// once, and the memory does not grow with the columns.
    static RECENT: RefCell<Vec<Option<Seen>>> = RefCell::new(vec![None; SEEN]);
}

const SEEN: usize = 1 << 14;
const FREQUENCIES: usize = 1 << 15;

impl ColumnScanner {
    fn new(name: &str, options: Options) -> Self {
        let first_is_read = options.thoroughness == Thoroughness::Full || options.head > 0;
        ColumnScanner {
            name: name.to_owned(),
            options,
            due: if first_is_read { 1 } else { u64::from(options.stride.max(1)) },
            counts: Counts::new(),
            examined: 0,
            checked: PerKind::new(),
            typical: PerKind::new(),
            plausible: PerKind::new(),
            inside: PerKind::new(),
            numbers: None,
            whole_numbers: true,
            rising: Rising::Unknown,
            years: None,
            times: 0,
            frequencies: HashMap::default(),
            beyond: 0,
        }
    }

    #[inline]
    fn cell(&mut self, value: &[u8]) {
        if value.is_empty() {
            self.counts.add_empty();
        } else {
            let found = self.counts.add(value);
            self.look(value, found);
        }
    }

    /// Examines a value that was counted, if it is due.
    #[inline]
    fn look(&mut self, value: &[u8], found: Found) {
        let present = self.counts.present();
        if present >= self.due {
            self.due = present + self.step_after(present);
            self.examine(value, found.hash);
        }
    }

    /// The distance to the next value that is examined.
    fn step_after(&self, present: u64) -> u64 {
        let Options { thoroughness, head, stride } = self.options;
        if thoroughness == Thoroughness::Full || present < u64::from(head) {
            1
        } else {
            u64::from(stride.max(1))
        }
    }

    #[inline(never)]
    fn examine(&mut self, value: &[u8], hash: u64) {
        let Some(seen) = Seen::of(value, hash) else { return };
        self.examined += 1;
        let Reading { checked, typical, plausible, number, date } = seen.reading;
        self.checked.add(checked);
        self.typical.add(typical.without(checked));
        self.plausible.add(plausible.without(typical).without(checked));
        self.inside.add(seen.inside);
        if let Some(number) = number {
            let (low, high) = self.numbers.unwrap_or((number, number));
            self.numbers = Some((low.min(number), high.max(number)));
            self.whole_numbers &= number.fract() == 0.0;
        }
        self.rising = self.rising.then(number);
        if let Some((year, time)) = date {
            let (low, high) = self.years.unwrap_or((year, year));
            self.years = Some((low.min(year), high.max(year)));
            self.times += u64::from(time);
        }
        self.count_frequency(hash, 1);
    }

    fn count_frequency(&mut self, hash: u64, times: u64) {
        if let Some(count) = self.frequencies.get_mut(&hash) {
            *count += times;
        } else if self.frequencies.len() < FREQUENCIES {
            self.frequencies.insert(hash, times);
        } else {
            self.beyond += times;
        }
    }

    fn merge(&mut self, other: ColumnScanner) {
        self.counts.merge(&other.counts);
        self.examined += other.examined;
        self.checked.merge(&other.checked);
        self.typical.merge(&other.typical);
        self.plausible.merge(&other.plausible);
        self.inside.merge(&other.inside);
        self.numbers = widen(self.numbers, other.numbers, f64::min, f64::max);
        self.years = widen(self.years, other.years, Ord::min, Ord::max);
        self.whole_numbers &= other.whole_numbers;
        self.rising = self.rising.followed_by(other.rising);
        self.times += other.times;
        self.beyond += other.beyond;
        // A fixed order, because the limit makes the order matter.
        let mut frequencies: Vec<_> = other.frequencies.into_iter().collect();
        frequencies.sort_unstable();
        for (hash, times) in frequencies {
            self.count_frequency(hash, times);
        }
    }

    fn tally(&self) -> Tally<'_> {
        let mut statistics = self.counts.statistics();
        statistics.examined = self.examined;
        statistics.entropy_bits = self.entropy();
        statistics.rising = matches!(self.rising, Rising::Yes { first, last } if first < last);
        Tally {
            statistics,
            checked: &self.checked,
            typical: &self.typical,
            plausible: &self.plausible,
            inside: &self.inside,
            numbers: self.numbers,
            whole_numbers: self.whole_numbers,
            years: self.years,
            times: self.times,
        }
    }

    fn entropy(&self) -> f64 {
        if self.examined == 0 {
            return 0.0;
        }
        let mut counts: Vec<u64> = self.frequencies.values().copied().collect();
        // Sorted, because the sum of floats depends on their order.
        counts.sort_unstable();
        let n = self.examined as f64;
        let term = |count: f64| -(count / n) * (count / n).portable_log2();
        let listed: f64 = counts.iter().map(|count| term(*count as f64)).sum();
        // Adding zero turns the negative zero of a constant column into zero.
        round(listed + self.beyond as f64 * term(1.0)) + 0.0
    }
}

impl Seen {
    /// `None` for a mark of a missing value.
    fn of(value: &[u8], hash: u64) -> Option<Seen> {
        let slot = hash as usize % SEEN;
        if let Some(seen) = RECENT.with_borrow(|all| all[slot].filter(|seen| seen.hash == hash)) {
            return Some(seen);
        }
        let text = String::from_utf8_lossy(value);
        let text = cell::text(&text);
        if cell::is_missing(&text) {
            return None;
        }
        let seen = Seen { hash, reading: Reading::of(&text), inside: inside(&text) };
        RECENT.with_borrow_mut(|all| all[slot] = Some(seen));
        Some(seen)
    }
}

/// The kinds of identifiers within a longer text.
fn inside(text: &str) -> KindSet {
    let mut kinds = KindSet::EMPTY;
    if text.len() >= 16 {
        for span in find_spans(text).filter(|span| span.start > 0 || span.end < text.len()) {
            kinds.insert(span.kind);
        }
    }
    kinds
}

fn widen<T: Copy>(
    mine: Option<(T, T)>,
    theirs: Option<(T, T)>,
    min: impl Fn(T, T) -> T,
    max: impl Fn(T, T) -> T,
) -> Option<(T, T)> {
    match (mine, theirs) {
        (Some((a, b)), Some((c, d))) => Some((min(a, c), max(b, d))),
        (mine, theirs) => mine.or(theirs),
    }
}

/// Whether every examined value is a number greater than the one before.
#[derive(Clone, Copy)]
enum Rising {
    Unknown,
    Yes { first: f64, last: f64 },
    No,
}

impl Rising {
    fn then(self, number: Option<f64>) -> Self {
        match number {
            Some(number) => self.followed_by(Rising::Yes { first: number, last: number }),
            None => Rising::No,
        }
    }

    fn followed_by(self, next: Rising) -> Self {
        match (self, next) {
            (Rising::Unknown, other) | (other, Rising::Unknown) => other,
            (Rising::Yes { first, last: a }, Rising::Yes { first: b, last }) if a < b => {
                Rising::Yes { first, last }
            }
            _ => Rising::No,
        }
    }
}
