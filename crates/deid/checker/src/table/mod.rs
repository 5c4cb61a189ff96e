//! Checks a table in two passes.
//!
//! ```text
//!  source blocks --> derive each row --> sort by rank --+
//!                                                       +--> compare, cell by cell
//!  released blocks -------------------------------------+
//! ```
//!
//! | module | job |
//! |---|---|
//! | `derive` | the values that rules and decisions give the cells of a block |
//! | `withheld` | whether each row must stay, and whether its reason holds |
//! | `expected` | a derived row while it waits for its turn |
//! | `compare`, `typed` | a released row against the derived one; typed cells |
//! | `classes` | the columns by which k is counted |

mod classes;
mod compare;
mod derive;
mod expected;
mod typed;
mod withheld;

use std::collections::BTreeMap;
use std::io;
use std::sync::{Mutex, MutexGuard, PoisonError};

use medveil_columns::EncodedColumn;
use medveil_decisions::{Decision, RecordCursor};
use medveil_deid_core::account::Outcomes;
use medveil_deid_core::action::Transform;
use medveil_deid_core::cell::same_header;
use medveil_deid_core::merkle::Hash;
use medveil_deid_core::order::{Order, RankSort};
use medveil_deid_core::study::NoiseKey;
use medveil_treatment::TableTreatment;

pub use self::compare::TableComparison;
use self::derive::{Block, free_text_action};
use self::expected::Layout;
use crate::labels::RowLabels;
use crate::{Checker, Findings, Terms};

/// A source table, and how its release is written.
pub struct TableFile<'a> {
    pub path: &'a str,
    pub treatment: &'a TableTreatment,
    pub noise: &'a NoiseKey,
    /// `None` if the records keep the order of the source.
    pub order: Option<Order>,
    /// The number of its records, or more. It only spreads them over the buckets of the sort.
    pub records: u64,
    /// Whether the file names its columns.
    pub has_header: bool,
    /// Whether the release stores numbers and dates by value, and not as they were written.
    pub is_typed: bool,
    /// What a column holds in place of a time, such as one that the clocks of its zone skip.
    pub stored_time: &'a (dyn Fn(usize, &str) -> Option<String> + Sync),
    /// Whether a cell that a spreadsheet would run gets an apostrophe.
    pub escapes_formulas: bool,
    /// For a release without decisions: the columns that its receipt names as recoded.
    pub recoded: Vec<String>,
}

/// The first pass, which takes the blocks of the source from any thread and in any order.
pub struct TableCheck<'a> {
    table: Table<'a>,
    state: Mutex<State<'a>>,
}

/// What both passes know of a table.
struct Table<'a> {
    checker: &'a Checker<'a>,
    terms: Terms<'a>,
    file: TableFile<'a>,
    labels: Option<RowLabels<'a>>,
    layout: Layout,
    /// The plan's action for a text that strays into a kept column.
    free_text: Option<Box<dyn Transform>>,
}

struct State<'a> {
    cursor: Option<RecordCursor>,
    /// The decisions that were read for blocks which have not come yet.
    ahead: BTreeMap<u64, Vec<Decision>>,
    sort: RankSort<'a>,
    totals: Totals,
}

/// The sums over some rows.
#[derive(Default)]
struct Totals {
    findings: Findings,
    outcomes: Vec<Outcomes>,
    records: u64,
    /// The rows that wait for the second pass.
    expected: u64,
}

impl<'a> TableCheck<'a> {
    pub fn new(
        checker: &'a Checker<'a>,
        mut file: TableFile<'a>,
        sort: RankSort<'a>,
    ) -> io::Result<Self> {
        let terms = checker.terms;
        let cursor = terms.decisions.map(|all| all.records(file.path)).transpose();
        if let Some(decisions) = terms.decisions {
            file.recoded = decisions.file(file.path).recoded;
        }

        let is_listed = |at: usize| {
            let own = &file.treatment.columns[at].finding.name;
            file.recoded.iter().any(|name| same_header(name, own))
        };
        let labels = RowLabels::new(&terms, file.path, file.treatment, &is_listed);
        let layout = Layout::new(&terms, file.treatment, labels.as_ref());
        let state = State {
            cursor: cursor.map_err(io::Error::other)?,
            ahead: BTreeMap::new(),
            sort,
            totals: Totals::new(file.treatment),
        };
        let free_text = free_text_action(&terms);
        let table = Table { checker, terms, file, labels, layout, free_text };
        Ok(TableCheck { table, state: Mutex::new(state) })
    }

    /// Takes consecutive records of the source, from the one with the number `first`.
    pub fn add_source(
        &self,
        columns: &[EncodedColumn],
        first: u64,
        leaves: &[Hash],
    ) -> io::Result<()> {
        let numbers = (first..).take(leaves.len());
        let records = Vec::from_iter(numbers.map(|number| self.table.file.noise.place(number)));
        let decisions = self.lock().take_decisions(&records)?;

        let variables = self.table.file.treatment.read_variables(columns);
        let block = Block {
            table: &self.table,
            source: columns,
            variables: variables.as_deref().unwrap_or(columns),
            records: &records,
            noise: &self.table.file.noise.lazy_records(first, leaves),
            decisions: &decisions,
        };
        let mut totals = Totals::new(self.table.file.treatment);
        let rows = block.expected_rows(&mut totals);

        let state = &mut *self.lock();
        state.totals.add(totals);
        rows.sort_into(&mut state.sort, &self.table.file, first)
    }

    /// Begins the second pass. The release has these columns, and so many records.
    pub fn compare_with(self, names: &[String], records: u64) -> TableComparison<'a> {
        let State { sort, totals, .. } =
            self.state.into_inner().unwrap_or_else(PoisonError::into_inner);
        TableComparison::new(self.table, totals, sort, names, records)
    }

    fn lock(&self) -> MutexGuard<'_, State<'a>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State<'_> {
    /// The decisions about each of these ascending records.
    fn take_decisions(&mut self, records: &[u64]) -> io::Result<Vec<Vec<Decision>>> {
        let mut all = vec![Vec::new(); records.len()];
        let (Some(cursor), Some(first), Some(last)) =
            (&mut self.cursor, records.first(), records.last())
        else {
            return Ok(all);
        };
        let read = cursor.take_through(*last).map_err(io::Error::other)?;
        self.ahead.extend(read.into_iter().map(|entry| (entry.record, entry.decisions)));
        for (record, decisions) in self.ahead.extract_if(first..=last, |_, _| true) {
            if let Ok(row) = records.binary_search(&record) {
                all[row] = decisions;
            }
        }
        Ok(all)
    }
}

impl Totals {
    fn new(treatment: &TableTreatment) -> Totals {
        Totals { outcomes: vec![Outcomes::default(); treatment.columns.len()], ..Totals::default() }
    }

    fn add(&mut self, other: Totals) {
        self.findings.add(other.findings);
        self.outcomes.iter_mut().zip(other.outcomes).for_each(|(total, part)| *total += part);
        self.records += other.records;
        self.expected += other.expected;
    }
}
