//! Decides where a binding gets the kinds of its columns: from the dictionary, or by detection.

use medveil_deid_core::detect::{ColumnFinding, Statistics};
use medveil_deid_core::error::TableError;
use medveil_schema::{Column, Table};

use crate::bind::Binding;
use crate::fate::{BoundColumn, Fate};
use crate::shared_facts::Terms;
use crate::watch::is_watched;

/// The beginning of a table, in any format.
pub(crate) trait TableHead {
    fn headers(&self) -> Result<Vec<String>, TableError>;

    /// Detects the kinds of the columns from the first records.
    fn detect_first(&self) -> Result<Vec<ColumnFinding>, TableError>;
}

/// Applies the plan to the columns of a table.
pub(crate) fn bind(head: &impl TableHead, terms: &Terms<'_>) -> Result<Binding, TableError> {
    let mut binding = terms.bind(findings(head, terms)?)?;

    // No later stage checks the cells of a kept text or date, so the report warns from a sample.
    let is_unchecked =
        |column: &BoundColumn| matches!(column.fate, Fate::Keep) && !is_watched(column);
    if confirmed_table(terms).is_some() && binding.columns.iter().any(is_unchecked) {
        for (column, found) in binding.columns.iter_mut().zip(head.detect_first()?) {
            column.finding.also_contains = found.also_contains;
        }
    }
    Ok(binding)
}

/// What each column of the file holds.
pub(crate) fn findings(
    head: &impl TableHead,
    terms: &Terms<'_>,
) -> Result<Vec<ColumnFinding>, TableError> {
    if let Some(table) = confirmed_table(terms) {
        let headers = head.headers()?;
        let entries = headers.iter().map(|name| table.position(name).map(|at| &table.columns[at]));
        return Ok(headers.iter().zip(entries).map(|(name, entry)| stated(name, entry)).collect());
    }
    let mut findings = head.detect_first()?;
    terms.keys.use_known_kinds(&mut findings);
    Ok(findings)
}

/// The finding that an entry of the dictionary stands for. No value was examined for it.
pub(crate) fn stated(name: &str, entry: Option<&Column>) -> ColumnFinding {
    let kind = entry.filter(|entry| entry.is_confirmed()).and_then(|entry| entry.kind);
    ColumnFinding {
        name: name.to_owned(),
        kind,
        confidence: kind.map_or(0, |_| 100),
        evidence: Vec::new(),
        alternatives: Vec::new(),
        statistics: Statistics::default(),
        also_contains: Vec::new(),
    }
}

/// The table's entry, if nothing in it is left to a guess.
fn confirmed_table<'a>(terms: &Terms<'a>) -> Option<&'a Table> {
    let table = terms.study.extract()?.schema().table(terms.keys.noise.file())?;
    table.is_confirmed().then_some(table)
}
