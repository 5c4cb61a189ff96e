//! The protection of one table, and the result of its run.

use medveil_deid_core::account::Outcomes;
use medveil_deid_core::action::Refusal;
use medveil_deid_core::assess::Assessment;
use medveil_deid_core::job::{Counts, Side};
use medveil_deid_core::persons::{PatientColumns, Persons};
use medveil_deid_core::search::SearchResult;
use medveil_recoding::generalisation::Generalisation;
use medveil_treatment::BoundColumn;

use crate::linkage::Tie;

/// The result of a run for one table.
#[derive(Debug)]
pub struct TableOutcome {
    /// The format with its details, such as `csv (utf-8, comma)`.
    pub format: String,
    /// The decision about each column, and what finally became of its values.
    pub columns: Vec<(BoundColumn, Counts)>,
    /// The same counts with emptied, hidden and withheld values apart. A column that holds
    /// variables is counted by the cells of the file.
    pub outcomes: Vec<Outcomes>,
    /// For each column that the plan keeps, the cells that were emptied or cleaned because they do
    /// not belong there.
    pub screened: Vec<u64>,
    /// For each column, the first value that was removed because its action could not read it: the
    /// reason and the row.
    pub refused: Vec<Option<(Refusal, u64)>>,
    pub input: Side,
    pub output: Side,
    /// The number of dropped records.
    pub dropped: u64,
    /// The numbers of the dropped records in the file, from 0. They are listed only if the column
    /// kinds were settled before the run.
    pub dropped_records: Vec<u64>,
    /// The indexes of the `drop-row` rules that left out a record.
    pub selecting_rules: Vec<usize>,
    /// Risk and utility.
    pub assessment: Assessment,
    /// The patients or visits whose only record in this table was left out by the plan, as
    /// fingerprints for other tables.
    pub left_out: Vec<u64>,
    /// The result of the search, if the plan asks for one.
    pub search: Option<SearchResult>,
    /// The columns that identify the patients, if one names them and quasi-identifiers are
    /// released.
    pub patients: Option<PatientColumns>,
    /// The highest number of released records that one patient has, or slightly more. It is `None`
    /// unless the caller asked for it and a column names the patients.
    pub most_records: Option<u64>,
    /// The patients, if they are followed over tables and releases.
    pub persons: Option<Persons>,
}

/// Protection of the patients beyond the rules of the plan.
#[derive(Debug, Default)]
pub struct Protection<'a> {
    /// The generalisation that the search found.
    pub generalisation: Option<Generalisation>,
    /// The ties to earlier releases; `None` if patients are not followed.
    pub ties: Option<&'a [Tie]>,
}
