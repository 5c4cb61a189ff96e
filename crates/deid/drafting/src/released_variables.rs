//! Reads an earlier release by its variables, so that its labels can be compared.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use medveil_deid_core::cell::same_header;
use medveil_deid_core::job::Job;
use medveil_deid_core::persons::{PatientColumns, Persons};
use medveil_intake::error::DatasetError;
use medveil_intake::source::Source;
use medveil_schema::variables::{AgeReading, Notation, Shape};
use medveil_schema::{Cells, Table};

use crate::source_dictionary::{blank, headers};

/// Like [`Source::read_rows`], with a column for each variable of `model`. As during recoding,
/// every row has all labels of its patient, although the file has each only in the row of its item.
pub fn read_rows(
    source: &Source,
    model: Option<&Table>,
    job: &Job<'_>,
    each: &mut (dyn FnMut(Vec<&str>) -> ControlFlow<()> + Send),
) -> Result<(), DatasetError> {
    let Some(model) = model.filter(|model| has_variables(model)) else {
        return source.read_rows(job, each);
    };
    let table = as_released(source, model, job)?;
    let mut source = source.clone();
    source.shape = Shape::new(&table, "", AgeReading::AsWritten).map(Into::into);
    let job = &source.job(job);
    let link = table.link().and_then(|link| table.position(&link.name));
    let is_label =
        |at: &usize| table.columns[*at].place.is_some() && table.columns[*at].is_demographic();
    let labelled: Vec<usize> = (0..table.columns.len()).filter(is_label).collect();

    let mut labels: BTreeMap<String, BTreeMap<usize, String>> = BTreeMap::new();
    for_each_row(&source, job, &mut |cells| {
        let Some(link) = link else { return };
        for at in labelled.iter().filter(|at| !cells[**at].is_empty()) {
            labels.entry(cells[link].to_owned()).or_default().insert(*at, cells[*at].to_owned());
        }
    })?;

    let mut flow = each(headers(&table));
    for_each_row(&source, job, &mut |cells| {
        let mut cells = cells.to_vec();
        for (at, label) in link.and_then(|link| labels.get(cells[link])).into_iter().flatten() {
            if cells[*at].is_empty() {
                cells[*at] = label;
            }
        }
        if flow.is_continue() {
            flow = each(cells);
        }
    })
}

/// The patients of a released table, by their pseudonyms.
pub fn patients(
    source: &Source,
    model: &Table,
    columns: &PatientColumns,
    job: &Job<'_>,
) -> Result<Persons, DatasetError> {
    let mut persons = Persons::default();
    let mut places: Option<Vec<Option<usize>>> = None;
    read_rows(source, Some(model), job, &mut |cells| {
        if let Some(places) = &places {
            let mut texts = places.iter().map(|at| at.map_or("", |at| cells[at]));
            if let Some(pseudonym) = texts.next().filter(|pseudonym| !pseudonym.is_empty()) {
                persons.add(pseudonym, texts);
            }
        } else {
            let names = [&columns.subject.column].into_iter().chain(&columns.quasi_identifiers);
            places =
                Some(names.map(|name| cells.iter().position(|it| same_header(it, name))).collect());
        }
        ControlFlow::Continue(())
    })?;
    Ok(persons.complete())
}

pub fn has_variables(model: &Table) -> bool {
    model
        .columns
        .iter()
        .any(|it| it.place.is_some() || matches!(it.notation, Some(Notation::Offset(_))))
}

/// The entries for the released file, which may have lost columns and gained others.
fn as_released(source: &Source, model: &Table, job: &Job<'_>) -> Result<Table, DatasetError> {
    let mut table = model.clone();
    source.read_rows(job, &mut |names| {
        table.columns = names.into_iter().map(blank).collect();
        ControlFlow::Break(())
    })?;
    for entry in &model.columns {
        let offset = entry.notation.clone().filter(|it| matches!(it, Notation::Offset(_)));
        if let Some(at) = table.position(&entry.name) {
            table.columns[at].notation = offset;
        } else if entry.place.is_some() && !model.is_appended(entry) {
            let mut variable = entry.clone();
            variable.notation = offset;
            table.columns.push(variable);
        }
    }
    Ok(table)
}

fn for_each_row(
    source: &Source,
    job: &Job<'_>,
    each: &mut (dyn FnMut(&[&str]) + Send),
) -> Result<(), DatasetError> {
    medveil_intake::table_cells::read(source, job, &mut |block: &dyn Cells| {
        for row in 0..block.rows() {
            each(&Vec::from_iter((0..block.columns()).map(|at| block.text(row, at))));
        }
    })
}
