//! Finds the variables of an export that are no columns, and makes later passes read them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use medveil_classifier::Inference;
use medveil_classifier::locator::{Clues, Located, Locator, Purpose};
use medveil_deid_core::job::Job;
use medveil_deid_core::plan::Plan;
use medveil_errors::{Message, message};
use medveil_intake::dictionary_entries::{folder, has_confirmations, reads_file_name};
use medveil_intake::error::DatasetError;
use medveil_intake::source::Source;
use medveil_intake::{cluster, table_cells};
use medveil_schema::variables::{AgeReading, Place, Shape};
use medveil_schema::{Column, Schema, Table, table_name};

use super::delivered_items;
use super::entries::is_closed;
use super::matching::{ExportedTable, match_tables, respell};
use crate::check::TableSamples;
use crate::input_tables as schema;

/// What decides where the variables of an export are.
pub struct VariableSearch<'a> {
    pub purpose: Purpose,
    pub plan: Option<&'a Plan>,
    pub given: &'a [Table],
    /// The dictionary whose confirmed columns are not guessed again.
    pub confirmed: Option<&'a Schema>,
    /// The dictionary of the study's record.
    pub remembered: &'a [Table],
}

impl VariableSearch<'_> {
    /// Locates the variables of all tables, and profiles those again that have any.
    pub fn run<'a>(
        &self,
        sources: &mut [Source],
        job: &dyn Fn(&Source) -> Job<'a>,
        inference: &mut Inference,
        samples: &mut TableSamples,
    ) -> Result<(), DatasetError> {
        let mut clues = inference.take_clues();
        let mut first_profiles = inference.take_first_profiles();
        let mut tables: Vec<&mut Source> =
            sources.iter_mut().filter(|it| clues.contains_key(&it.name)).collect();
        let entries = self.entries(&tables, &clues);
        let parents = match self.purpose {
            Purpose::Review => parents_of_file_names(&tables, &clues, samples),
            _ => BTreeMap::new(),
        };
        for (source, (entry, delivered)) in tables.iter_mut().zip(&entries) {
            let mut clues = clues.remove(&source.name).unwrap_or_default();
            if let Some(plan) = self.plan {
                clues.leave_alone(&|header| is_named_by(plan, source, header));
            }
            let mut locator = Locator::new(&clues, entry, is_closed(entry), self.purpose);
            locator.recall(delivered.as_ref());
            if let Some(parent) = parents.get(&source.name) {
                locator.propose_file_name(parent);
            }
            let job = &Job { progress: &|_| (), ..job(source) };
            let located = locate(locator, source, job)?;
            source.shape = Shape::new(&located.table, source.input_name(), AgeReading::AsWritten)
                .map(Arc::new);
            source.located = Some(Arc::new(located));
            if source.shape.is_some()
                && let Some(profile) = schema::profile(
                    source,
                    (first_profiles.remove(&source.name), self.confirmed),
                    job,
                )?
            {
                samples.add(&source.name, &profile);
                inference.replace(profile);
            }
        }
        Ok(())
    }

    /// The entry of each table, with the export's headers. As for all settings, the remembered
    /// dictionary stands in for one in which nothing is confirmed. The second part has the
    /// items that were delivered without a list.
    fn entries(
        &self,
        tables: &[&mut Source],
        clues: &BTreeMap<String, Clues>,
    ) -> Vec<(Table, Option<Place>)> {
        let export = tables.iter().map(|source| ExportedTable {
            files: [source.input_name(), &source.name],
            headers: clues[&source.name].headers.iter().map(String::as_str).collect(),
        });
        let export: Vec<_> = export.collect();
        let is_confirmed = self.given.iter().any(has_confirmations);
        let remembered = &delivered_items::strip(if is_confirmed { &[] } else { self.remembered });
        let matches =
            match_tables(remembered, &export).into_iter().zip(match_tables(self.given, &export));
        let entries = matches.zip(&export).map(|((old, new), exported)| {
            let entry = old.map(|at| &remembered[at]).or(new.map(|at| &self.given[at]));
            entry.map(|entry| respell(entry, exported)).unwrap_or_default()
        });
        let recorded = match_tables(self.remembered, &export).into_iter().zip(&export);
        let delivered = recorded.map(|(at, exported)| {
            delivered_items::find(&respell(&self.remembered[at?], exported)).cloned()
        });
        entries.zip(delivered).collect()
    }
}

/// Whether a rule names a header. Its column then stays a plain one.
pub fn is_named_by(plan: &Plan, source: &Source, header: &str) -> bool {
    plan.rule_in_table(&source.name, header, None).is_some()
}

/// Gives each entry of a decided schema the place and notation with which it was profiled.
pub fn with_places(model: &Schema, sources: &[Source]) -> Schema {
    let mut tables = model.tables().to_vec();
    for source in sources {
        let Ok(at) = tables.binary_search_by_key(&&source.name, |table| &table.file) else {
            continue;
        };
        let entries = source.located.iter().flat_map(|located| &located.table.columns);
        for (column, entry) in tables[at].columns.iter_mut().zip(entries) {
            column.place.clone_from(&entry.place);
            column.notation = entry.notation.clone().or(column.notation.take());
        }
    }
    Schema::new(tables).with_assessments(model)
}

/// Makes all later passes read each table as the schema describes it.
pub fn follow_places(model: &Schema, sources: &mut [Source]) {
    for source in sources {
        let table = model.table(&source.name);
        let shape = table.and_then(|it| Shape::new(it, source.input_name(), AgeReading::Exact));
        source.shape = shape.map(Arc::new);
    }
}

/// A name that is a variable must not leave as a name.
pub fn require_renamed(model: &Schema, sources: &[Source]) -> Result<(), DatasetError> {
    let is_exposed = |source: &&Source| {
        model.table(&source.name).is_some_and(reads_file_name)
            && (table_name(&source.name) == table_name(source.input_name())
                || source.spread().is_some())
    };
    sources.iter().find(is_exposed).map_or(Ok(()), |source| {
        Err(in_file(
            folder(&source.name),
            message!(
                "schema.file_name",
                "the name of a file is a variable, but this run cannot replace it; pass the source \
                 dictionary with --schema, or export the patient's number as a column",
                "文件名被用作变量，但本次运行无法将其替换；请用 --schema 指定源数据字典，\
                 或将患者编号导出为一列"
            ),
        ))
    })
}

fn locate(locator: Locator<'_>, source: &Source, job: &Job<'_>) -> Result<Located, DatasetError> {
    let mut survey = locator.survey();
    match (&mut survey, source.spread()) {
        (None, _) => {}
        (Some(survey), Some(spread)) => spread.survey_items(survey).map_err(cluster::failed)?,
        (Some(survey), None) => table_cells::read(source, job, &mut |block| survey.add(block))?,
    }
    locator.finish(survey.as_ref()).map_err(|fault| in_file(&source.name, fault))
}

/// For files without numbers of their own: the column that has the names of many in their folder.
fn parents_of_file_names(
    tables: &[&mut Source],
    clues: &BTreeMap<String, Clues>,
    samples: &TableSamples,
) -> BTreeMap<String, Column> {
    let mut folders: BTreeMap<&str, Vec<&Source>> = BTreeMap::new();
    for source in tables.iter().filter(|source| clues[&source.name].numbers.is_empty()) {
        folders.entry(folder(source.input_name())).or_default().push(source);
    }
    let mut parents = BTreeMap::new();
    for files in folders.values().filter(|files| files.len() > 1) {
        let names: BTreeSet<&str> = files.iter().map(|it| table_name(it.input_name())).collect();
        let numbers =
            clues.iter().flat_map(|(file, own)| own.numbers.iter().map(move |it| (file, it)));
        let estimates = numbers.map(|(file, (at, column))| {
            let values = samples.values(file, *at);
            let found = values.iter().filter(|value| names.contains(*value)).count() as u64;
            (found * samples.distinct(file, *at) / values.len().max(1) as u64, column)
        });
        if let Some((found, parent)) = estimates.max_by_key(|(found, _)| *found)
            && found * 2 > names.len() as u64
        {
            let numbered =
                files.iter().filter(|it| table_name(it.input_name()).contains(char::is_numeric));
            parents.extend(numbered.map(|source| (source.name.clone(), parent.clone())));
        }
    }
    parents
}

fn in_file(file: &str, fault: Message) -> DatasetError {
    DatasetError::Unusable {
        file: if file.is_empty() { "." } else { file }.to_owned(),
        reason: fault,
    }
}
