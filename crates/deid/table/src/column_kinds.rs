//! Decides where a binding gets the kinds of its columns: from the dictionary, or by detection.

use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_schema::Table;
use medveil_treatment::{BoundColumn, Fate};
use medveil_treatment::{KnownDays, TableTreatment, stated};

use crate::bind::Binding;
use crate::head::TableHead;
use crate::shared_facts::Terms;
use crate::watch::is_watched;

/// Applies the plan to the columns of a table.
pub(crate) fn bind(
    head: &mut dyn TableHead,
    terms: &Terms<'_>,
    job: &Job<'_>,
) -> Result<Binding, TableError> {
    let mut binding = terms.bind(findings(head, terms)?)?;

    // No later stage checks the cells of a kept text or date, so the report warns from a sample.
    let is_unchecked =
        |column: &BoundColumn| matches!(column.fate, Fate::Keep) && !is_watched(column);
    if confirmed_table(terms).is_some() && binding.columns.iter().any(is_unchecked) {
        for (column, found) in binding.columns.iter_mut().zip(head.detect_first()?) {
            column.finding.also_contains = found.also_contains;
        }
    }
    read_as_spelt(&mut binding, head, terms, job)?;
    Ok(binding)
}

/// What the plan requires of each column. Only a table without a dictionary needs detection.
pub(crate) fn treat(
    head: &mut dyn TableHead,
    terms: &Terms<'_>,
    job: &Job<'_>,
) -> Result<TableTreatment, TableError> {
    let file = terms.keys.noise.file();
    let findings = match terms.study.extract().and_then(|extract| extract.schema().table(file)) {
        Some(_) => head.headers()?.iter().map(|name| stated(name, None)).collect(),
        None => findings(head, terms)?,
    };
    let mut treatment = terms.treat(findings, KnownDays::Shifted)?;
    terms.name_patient(&mut treatment);
    read_as_spelt(&mut treatment, head, terms, job)?;
    Ok(treatment)
}

/// Lets the actions read each value as the table spells it.
fn read_as_spelt(
    table: &mut TableTreatment,
    head: &mut dyn TableHead,
    terms: &Terms<'_>,
    job: &Job<'_>,
) -> Result<(), TableError> {
    let dates = job.hints.with(terms.plan).dates;
    let (spelling, delimiter) = head.spelling(table.columns.len(), dates)?;
    spelling.following(table, delimiter).wrap_actions(table, terms.study)
}

/// What each column of the file holds.
pub(crate) fn findings(
    head: &dyn TableHead,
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

/// The table's entry, if nothing in it is left to a guess.
fn confirmed_table<'a>(terms: &Terms<'a>) -> Option<&'a Table> {
    let table = terms.study.extract()?.schema().table(terms.keys.noise.file())?;
    table.is_confirmed().then_some(table)
}
