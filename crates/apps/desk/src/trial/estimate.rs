//! Early figures for the panel, while the trial of a large export is still running.
//!
//! The plan is run on one row of traits for each patient. That leaves out what later visits and
//! other tables add, so the panel calls the result an estimate, and no release rests on it.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, atomic::AtomicBool},
};

use medveil_deid_core::csv::{dialect::Dialect, write::write_field};
use medveil_deid_core::{assess::Knowledge, needs::Precision, plan::Plan as Rules};
use medveil_run::{Discovery, RunOptions, sheet::Sheet};
use medveil_schema::{Column, Schema, Table};
use medveil_scratch::Storage;
use medveil_table::Hints;
use medveil_words::Language;

use super::Rows;
use super::traits::{self, TraitEffect, Values};
use crate::{
    backend::library::{self, job},
    draft::Draft,
    figures::Figures,
    needs::{List, Offer},
    panel::traits::Trait,
    scan::Scan,
    tools::Failed,
    work::Folder,
};

/// It holds patient data.
pub(crate) struct Estimate {
    pub(crate) figures: Figures,
    pub(crate) traits: BTreeMap<String, TraitEffect>,
}

/// One column of the table of traits.
struct TraitColumn<'a> {
    name: &'a str,
    model: Column,
    values: Arc<Values>,
}

impl Estimate {
    /// The name of the table of traits in the figures.
    pub(crate) const FILE: &str = "patients.csv";

    /// Whether the trial is slow, and neither earlier deliveries nor visits decide its groups.
    pub(crate) fn is_useful(scan: &Scan, draft: &Draft) -> bool {
        let rules = || draft.base.as_ref()?.compiled().ok();
        scan.bytes() > QUICK_BYTES
            && draft.inherited.is_none()
            && draft.actions.values().all(|action| action == "redact")
            && rules().is_some_and(|it| Knowledge::assumed_by(&it) == Knowledge::Demographics)
    }

    /// `None` if the traits do not form one table. The trial reports any failure that matters.
    pub(crate) fn new(
        scan: &Scan,
        sheet: &Sheet,
        draft: &Draft,
        cancelled: &AtomicBool,
    ) -> Option<Self> {
        let offer = Offer::new(sheet, draft);
        let all = Trait::released(&offer);
        let tables = Vec::from_iter(all.iter().map(|it| it.variables[0].table));
        let first = tables.first()?;
        let is_one_table = first.through.is_none() && tables.iter().all(|it| it.file == first.file);
        if !is_one_table && tables.iter().any(|table| table.patient.is_none()) {
            return None;
        }

        let mut inputs = traits::input_values(scan, draft, &all, cancelled).ok()?;
        let (mut columns, mut needs) = (Vec::new(), BTreeMap::new());
        for personal in &all {
            let (variable, level) = (personal.variables[0], personal.level.clone()?);
            if offer.list.is_limited || level != Precision::Default {
                needs.insert(variable.column.name.clone(), level);
            }
            let (model, values) = (standalone(variable.column), inputs.remove(&variable.name)?);
            columns.push(TraitColumn { name: personal.name, model, values });
        }

        let mut draft = Draft { actions: BTreeMap::new(), ..draft.clone() };
        List::edit(&mut draft, |list| list.variables = needs);
        Self::run(draft.plan().ok()??.compiled().ok()?, &columns, cancelled).ok()
    }

    fn run(
        rules: Rules,
        columns: &[TraitColumn<'_>],
        cancelled: &AtomicBool,
    ) -> Result<Self, Failed> {
        let (folder, model) = (Folder::new()?, model(columns));
        let (paths, out) = ([folder.inputs().join(Self::FILE)], folder.aside().join("release"));
        Storage::Temporary.write(&paths[0], to_csv(columns).as_slice())?;

        let options =
            RunOptions { schema: Some(Schema::new(vec![model.clone()])), ..RunOptions::default() };
        let run = medveil_run::Run::new(rules, options).map_err(Failed::coded)?;
        let request = run.request(&paths, Language::En).map_err(Failed::coded)?;
        let hints = Hints { clean: true, ..Dialect::plain(b',', true).hints() };
        let job = job(hints, cancelled);
        let outcome =
            medveil_run::deidentify_and_approve(&request, &out, true, &job, &mut |_, _| Ok(()))
                .map_err(Failed::coded)?;
        let figures = library::figures(&outcome.released, &outcome.document(request.study))?;

        let found = Discovery::new(&[out.join(Self::FILE)]).map_err(Failed::coded)?;
        let source = found.ignore_skipped("a released file is one table").into_iter().next();
        let rows = source.map(|source| Rows { source, hints, model: &model });
        let names = Vec::from_iter(columns.iter().map(|it| (it.name, it.model.name.as_str())));
        let after = traits::read(rows, &names, cancelled)?;
        let changes = columns.iter().zip(&after).map(|(column, (_, after))| traits::Change {
            name: column.name,
            kind: column.model.kind,
            before: &column.values,
            after: vec![after],
        });
        Ok(Self { figures, traits: traits::effects(&Vec::from_iter(changes)) })
    }
}

/// The entry without its references to other columns.
fn standalone(column: &Column) -> Column {
    let mut own = column.clone();
    (own.place, own.key, own.fact) = (None, None, None);
    (own.of, own.at, own.since) = (None, None, None);
    own
}

fn model(columns: &[TraitColumn<'_>]) -> Table {
    let mut table = Table::default();
    Estimate::FILE.clone_into(&mut table.file);
    table.confirmed_by = columns.first().and_then(|it| it.model.confirmed_by.clone());
    table.columns = columns.iter().map(|it| it.model.clone()).collect();
    table
}

fn to_csv(columns: &[TraitColumn<'_>]) -> Vec<u8> {
    let header = Vec::from_iter(columns.iter().map(|it| it.model.name.as_str()));
    let patients = BTreeSet::from_iter(columns.iter().flat_map(|it| it.values.keys()));
    let rows = patients.into_iter().map(|patient| {
        Vec::from_iter(columns.iter().map(|it| it.values.get(patient).map_or("", |cell| &**cell)))
    });

    let (dialect, mut text) = (Dialect::plain(b',', true), Vec::new());
    for row in std::iter::once(header).chain(rows) {
        for (at, cell) in row.iter().enumerate() {
            text.extend((at > 0).then_some(b','));
            write_field(cell, &dialect, row.len() == 1, &mut text);
        }
        text.push(b'\n');
    }
    text
}

/// The trial of a smaller export is about as quick as its estimate.
const QUICK_BYTES: u64 = 2_000_000;

#[cfg(test)]
mod tests {
    use medveil_deid_core::{needs::Needs, plan::builtin};
    use serde_json::json;

    use super::*;

    fn column(name: &'static str, form: &str, cell: fn(u64) -> String) -> TraitColumn<'static> {
        let model = json!({
            "name": name, "kind": name, "type": form, "known-as": "demographic",
            "reviewed": true, "confirmed-by": "Lin",
        });
        let values = Arc::new((0..200).map(|at| (at, cell(at).into())).collect());
        TraitColumn { name, model: serde_json::from_value(model).unwrap(), values }
    }

    #[test]
    fn five_decades_and_two_sexes_find_ten_of_two_hundred_patients() {
        let columns = [
            column("age", "number", |at| (30 + at % 50).to_string()),
            column("sex", "category", |at| if at < 100 { "F" } else { "M" }.into()),
        ];
        let needs = Needs::from_toml("[variables]\nage = '10 years'\nsex = 'exact'").unwrap();
        let rules = Rules::from_toml(builtin::text("research-cohort").unwrap()).unwrap();
        let found = Estimate::run(rules.with_needs(needs).unwrap(), &columns, &false.into());
        let found = found.unwrap();
        assert_eq!(found.figures.totals().stated_risk().unwrap(), "5.0 %");
        assert!((found.traits["age"].added_risk - 0.03).abs() < 1e-9);
    }
}
