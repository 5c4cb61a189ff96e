//! Tables that list the diagnoses or procedures of a visit, one in each row.
//!
//! A row with a suppressed code still shows how many codes the visit has. Where that number is
//! rare, the row is omitted. Other tables keep their rows, because they record facts of their own.

use medveil_deid_core::cell::is_missing;
use medveil_deid_core::kind::Kind;
use medveil_schema::Role as SourceRole;
use medveil_treatment::labels::rank;

use super::cohort::Cohort;
use super::companions::family;
use super::observe::{Observations, ObservedColumn, Role};

/// A table whose rows are the entries of a list.
#[derive(Clone)]
pub(super) struct ListTable {
    /// The observed column with the codes.
    pub(super) column: usize,
    /// The observed column that numbers the entries of a visit.
    pub(super) rank_column: Option<usize>,
    /// The rank of each record; empty if the table shows no order.
    ranks: Vec<u16>,
}

impl ListTable {
    /// The list in table number `at`. `leaders` has the columns that follow another.
    pub(super) fn find(
        table: &Observations,
        at: usize,
        leaders: &[Option<usize>],
        cohort: &Cohort,
    ) -> Option<ListTable> {
        let mut coded = (0..table.columns.len()).filter(|at| {
            let column = &table.columns[*at];
            leaders[*at].is_none()
                && column.role.is_attribute()
                && matches!(family(column), Some(Kind::Diagnosis | Kind::Procedure))
        });
        let (true, Some(column), None) = (table.may_omit, coded.next(), coded.next()) else {
            return None;
        };
        let records = &cohort.records[at];
        // The numbers of rows and of different values, for each visit with several rows.
        let sizes = |column: &ObservedColumn| -> Vec<(usize, usize)> {
            let visits = records.chunk_by(|a, b| a.0 == b.0).filter(|rows| rows.len() > 1);
            let mut last_visit = vec![None; column.values.len()];
            let mut is_new = |(visit, row): &&(u32, u32)| {
                last_visit[column.codes[*row as usize] as usize].replace(*visit) != Some(*visit)
            };
            visits.map(|rows| (rows.len(), rows.iter().filter(&mut is_new).count())).collect()
        };
        let visits = sizes(&table.columns[column]);
        // A table that only repeats the visit's diagnosis lists something else.
        if 2 * visits.iter().filter(|(_, values)| *values > 1).count() <= visits.len() {
            return None;
        }
        let numbering = |(at, column): (usize, &ObservedColumn)| {
            let rank =
                |value: &String| if is_missing(value) { Some(u16::MAX) } else { rank(value) };
            let ranks: Vec<u16> = column.values.iter().map(rank).collect::<Option<_>>()?;
            // Two values, 1 for principal and 2 for secondary, are no ranks.
            let distinct =
                sizes(column).iter().filter(|(rows, values)| *values >= 3.min(*rows)).count();
            // Nor is a number that runs through the whole table.
            let lowest = ranks.iter().min()?;
            let firsts =
                column.codes.iter().filter(|code| ranks[**code as usize] == *lowest).count();
            (ranks.len() > 2 && 2 * distinct.min(firsts) > visits.len())
                .then(|| (at, column.codes.iter().map(|code| ranks[*code as usize]).collect()))
        };
        let mut candidates = table.columns.iter().enumerate().filter(|(_, c)| c.role == Role::Rank);
        let (rank_column, ranks) = candidates
            .clone()
            .filter(|(_, c)| c.roles.has(SourceRole::Rank))
            .find_map(numbering)
            .unzip();
        let ranks = ranks.or_else(|| candidates.find_map(|(_, column)| principal_first(column)));
        Some(ListTable { column, rank_column, ranks: ranks.unwrap_or_default() })
    }

    pub(super) fn is_ranked(&self) -> bool {
        !self.ranks.is_empty()
    }

    pub(super) fn rank(&self, row: u32) -> u16 {
        self.ranks.get(row as usize).copied().unwrap_or(0)
    }
}

/// Rank 0 for the records that a column marks as principal, and 1 for the others.
fn principal_first(column: &ObservedColumn) -> Option<Vec<u16>> {
    let rank = |value: &String| u16::from(!marks_principal(column, value));
    let ranks: Vec<u16> = column.values.iter().map(rank).collect();
    ranks.contains(&0).then(|| column.codes.iter().map(|code| ranks[*code as usize]).collect())
}

/// Whether this cell marks its entry as the principal one.
fn marks_principal(column: &ObservedColumn, cell: &str) -> bool {
    let cell = cell.to_lowercase().replace(['_', ' ', '-', '.'], "");
    let is_yes = ["1", "y", "yes", "true", "是"].contains(&&*cell);
    cell == "p"
        || ["principal", "primary", "main", "主"].iter().any(|word| cell.starts_with(word))
        || cell.ends_with("主要诊断")
        || is_yes && column.roles.has(SourceRole::PrincipalFlag)
}
