//! Fits a source dictionary to an export.
//!
//! Exports change: files get the date in their names, headers are respelt, and columns come and go.
//! An entry follows its table and its column. What a confirmed dictionary does not describe is
//! withheld, because nobody has seen it.
//!
//! The confirmation sheet lists every column that it has shown, the unconfirmed ones by name alone.
//! So a column that a confirmed table does not list is new.

mod delivered_items;
mod entries;
mod links;
pub(crate) mod matching;
mod merge;
mod standards;
pub mod variables;
mod withholding;

use std::collections::{BTreeMap, BTreeSet};

use medveil_classifier::locator::Located;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::plan::Plan;
use medveil_intake::dictionary_entries::has_confirmations;
use medveil_intake::file_names::rename_in_schema;
use medveil_intake::source::Source;
use medveil_schema::variables::Notation;
use medveil_schema::{Column, Form, Schema, SchemaError, Table};

use self::entries::is_closed;
use self::matching::{ExportedTable, file_headers, match_tables, respell};
use crate::check::TableSamples;

pub use self::entries::{blank, is_blank, recover, unanswered};
pub use self::links::require_links;
pub use self::matching::{headers, updated, with_headers};
pub use self::merge::MergedDictionary;
pub use self::standards::confirm_standards;
pub use self::withholding::{require_confirmation, withhold_as_recorded, withhold_open};

/// A dictionary as it applies to one export. Tables are known by their files in the input.
#[derive(Default)]
pub struct FittedDictionary {
    /// The entries that still hold, as the export spells them.
    pub tables: BTreeMap<String, Table>,
    pub unseen_tables: BTreeMap<String, DictionaryGap>,
    /// By file and header.
    pub unseen_columns: BTreeMap<(String, String), DictionaryGap>,
    /// The confirmed tables and columns that the export lacks.
    pub missing: Vec<String>,
}

/// Why a confirmed dictionary does not describe a table or a column.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum DictionaryGap {
    New,
    /// A column has other values, or a table has lost its path to the patients.
    Changed,
}

impl FittedDictionary {
    /// Fits the `given` dictionary. The one that the study has `remembered` stands in if nothing in
    /// that is confirmed. Otherwise only its removals hold, for the columns that are left open.
    pub fn new(
        plan: Option<&Plan>,
        (given, remembered): (&[Table], &[Table]),
        sources: &[Source],
        samples: &TableSamples,
    ) -> FittedDictionary {
        let remembered = &delivered_items::strip(remembered)[..];
        let is_confirmed = given.iter().any(has_confirmations);
        let export = sources.iter().map(|source| ExportedTable {
            files: [source.input_name(), &source.name],
            headers: match &source.located {
                Some(located) => file_headers(&located.table),
                None => samples.headers(&source.name),
            },
        });
        let export: Vec<_> = export.filter(|table| !table.headers.is_empty()).collect();
        let located =
            sources.iter().filter_map(|it| Some((it.input_name(), it.located.as_deref()?)));
        let located: BTreeMap<&str, &Located> = located.collect();
        let [mut own, mut earlier] = [given, remembered]
            .map(|known| FittedDictionary::from_entries(plan, known, &export, &located, samples));
        if is_confirmed {
            own.keep_removals(&earlier);
        } else {
            if earlier.describes_nothing() {
                // One key and plan may serve several sources. This one is released as a draft.
                earlier = earlier.into_removals();
            }
            earlier.override_with(own);
            own = earlier;
        }
        own.unlink_stranded();
        own
    }

    /// The declarations for inference. `withholds` closes the questions about unseen columns.
    pub fn declarations(&self, withholds: bool) -> Schema {
        let mut tables = self.tables.clone();
        // A model is known by its file in the release, which has the lasting name already.
        tables.values_mut().for_each(|table| table.name = None);
        if tables.values().any(has_confirmations) {
            // Elsewhere, an entry with only a name withdraws an answer of the study's record.
            tables.values_mut().for_each(|table| table.columns.retain(|it| !is_blank(it)));
        }
        for (file, header) in self.unseen_columns.keys() {
            if let Some(table) = tables.get_mut(file) {
                let mut column = blank(header);
                column.reviewed = withholds;
                table.columns.push(column);
            }
        }
        Schema::new(tables.into_values().collect())
    }

    /// What the study remembers, if anything is confirmed. The names of input files may identify.
    pub fn for_record(&self, sources: &[Source]) -> Vec<Table> {
        let present = sources.iter().filter_map(|source| {
            let mut table = self.tables.get(source.input_name())?.clone();
            // The record has names and layouts under the tags of their files.
            (table.name, table.layout) = Default::default();
            table.columns.extend(source.located.iter().flat_map(|it| &it.set_aside).cloned());
            Some(table)
        });
        let is_confirmed = self.tables.values().any(has_confirmations);
        let mut present = present.filter(|_| is_confirmed).collect();
        delivered_items::add(&mut present, sources);
        rename_in_schema(&Schema::new(present), sources.iter()).tables().to_vec()
    }

    fn from_entries(
        plan: Option<&Plan>,
        known: &[Table],
        export: &[ExportedTable<'_>],
        located: &BTreeMap<&str, &Located>,
        samples: &TableSamples,
    ) -> FittedDictionary {
        let (mut fitted, matches) = (FittedDictionary::default(), match_tables(known, export));
        let lists_all = known.iter().any(is_closed);
        for (exported, at) in export.iter().zip(&matches) {
            if let Some(at) = at {
                let located = located.get(exported.files[0]).copied();
                fitted.add(plan, &known[*at], exported, located, samples);
            } else if lists_all {
                fitted.unseen_tables.insert(exported.files[0].to_owned(), DictionaryGap::New);
            }
        }
        let found: BTreeSet<usize> = matches.into_iter().flatten().collect();
        for (_, table) in known.iter().enumerate().filter(|(at, _)| !found.contains(at)) {
            if lists_all {
                fitted.missing.push(table.file.clone());
            } else {
                // Inference decides whether its name is a typing error.
                fitted.tables.insert(table.file.clone(), table.clone());
            }
        }
        fitted
    }

    fn add(
        &mut self,
        plan: Option<&Plan>,
        entry: &Table,
        exported: &ExportedTable<'_>,
        located: Option<&Located>,
        samples: &TableSamples,
    ) {
        let ([file, released], mut table) = (exported.files, respell(entry, exported));
        let present: BTreeMap<&str, usize> =
            samples.headers(released).into_iter().zip(0..).collect();
        let is_set_aside = |column: &Column| {
            located.is_some_and(|it| it.set_aside.iter().any(|own| own.name == column.name))
        };
        let is_gone = |name: &mut String| !present.contains_key(name.as_str());
        if !is_closed(entry) {
            table.columns.retain(|column| !is_set_aside(column));
            table.columns.retain_mut(|column| !is_blank(column) || !is_gone(&mut column.name));
            self.tables.insert(file.to_owned(), table);
            return;
        }
        let items = Vec::from_iter(table.columns.iter().filter(|it| it.follows_host()).cloned());
        let mut unseen: BTreeMap<&str, _> =
            present.keys().map(|it| (*it, DictionaryGap::New)).collect();
        for (mut column, old) in std::mem::take(&mut table.columns).into_iter().zip(&entry.columns)
        {
            let Some((header, at)) = present.get_key_value(column.name.as_str()) else {
                let is_missing = old.is_confirmed() && !is_set_aside(old);
                self.missing.extend(is_missing.then(|| table.qualify(&old.name)));
                continue;
            };
            // A rule that names the old spelling would no longer protect the column.
            let rule = |file, name| plan?.rule_in_table(file, name, column.kind);
            let loses_rule = (entry.file != released || old.name != *header)
                && rule(&entry.file, &old.name).unwrap_or(usize::MAX)
                    < rule(released, header).unwrap_or(usize::MAX);
            let has_other_values = !column.forms.is_empty()
                && column.kind.map(Kind::class) != Some(Class::DirectIdentifier)
                && samples
                    .forms(released, *at)
                    .departs_from(&expected_forms(&column, &items, located));
            // Without the column that names their items, results cannot be screened.
            let loses_items = column.of.take_if(is_gone).is_some() && !column.is_date();
            let is_stranded = located.is_some_and(|it| it.stranded.contains(*header));
            if is_stranded {
                column.notation = None;
            }
            if !column.remove && (is_stranded || loses_rule || has_other_values || loses_items) {
                unseen.insert(header, DictionaryGap::Changed);
                continue;
            }
            column.at.take_if(is_gone);
            column.since.take_if(is_gone);
            unseen.remove(header);
            table.columns.push(column);
        }
        let unseen = unseen.into_iter().map(|(header, why)| ((file.into(), header.into()), why));
        self.unseen_columns.extend(unseen);
        let loses_patient = table.through.as_mut().or(table.patient.as_mut()).is_some_and(|link| {
            is_gone(link) || located.is_some_and(|it| it.stranded.contains(link))
        });
        let is_another = table.columns.is_empty();
        self.tables.insert(file.to_owned(), table);
        if loses_patient || is_another {
            self.unlink(file);
        }
    }

    fn into_removals(mut self) -> FittedDictionary {
        self.tables.retain(|_, table| {
            table.columns.retain(|column| column.remove);
            !table.columns.is_empty()
        });
        FittedDictionary { tables: self.tables, ..FittedDictionary::default() }
    }

    fn keep_removals(&mut self, earlier: &FittedDictionary) {
        for (file, table) in &mut self.tables {
            let old = earlier.tables.get(file).into_iter().flat_map(|table| &table.columns);
            let removed: BTreeSet<_> = old.filter(|it| it.remove).map(|it| &it.name).collect();
            for column in table.columns.iter_mut().filter(|column| is_blank(column)) {
                column.remove = removed.contains(&column.name);
            }
        }
    }

    fn override_with(&mut self, given: FittedDictionary) {
        for (file, new) in given.tables {
            let Some(table) = self.tables.get_mut(&file) else {
                self.tables.insert(file, new);
                continue;
            };
            let (link, old) = ([&new.patient, &new.through], [&table.patient, &table.through]);
            if link != [&None; 2] && link != old {
                (table.patient, table.through) = (new.patient, new.through);
                table.confirmed_by = None;
            }
            // A draft of the dictionary does not outweigh what a person has confirmed.
            for column in new.columns {
                match table.columns.iter_mut().find(|old| old.name == column.name) {
                    Some(old) if old.is_confirmed() && !column.reviewed => {
                        old.remove |= column.remove;
                    }
                    Some(old) => *old = column,
                    None if column.reviewed || table.confirmed_by.is_none() => {
                        self.unseen_columns.remove(&(file.clone(), column.name.clone()));
                        table.columns.push(column);
                    }
                    None => {}
                }
            }
        }
    }

    /// Unlinks the tables that found their patients through one that is gone.
    fn unlink_stranded(&mut self) {
        let has_losses = !self.missing.is_empty() || !self.unseen_tables.is_empty();
        while has_losses
            && let Err(SchemaError::NoPath(file, _)) = self.declarations(false).parents_first()
        {
            self.unlink(&file);
        }
    }

    fn unlink(&mut self, file: &str) {
        if let Some(table) = self.tables.get_mut(file) {
            (table.patient, table.through, table.confirmed_by) = (None, None, None);
            self.unseen_tables.insert(file.to_owned(), DictionaryGap::Changed);
        }
    }
}

/// The forms that a confirmed column may have. New items are withheld one by one, so the spelling
/// of their codes is no reason to withhold all.
fn expected_forms(column: &Column, items: &[Column], located: Option<&Located>) -> BTreeSet<Form> {
    let mut forms = column.forms.clone();
    let remembered = located.and_then(|it| it.delivered.as_ref()?.item_column());
    if matches!(column.notation, Some(Notation::Items(_))) || remembered == Some(&column.name) {
        forms.extend([Form::Number, Form::Code, Form::Term]);
    }

    // The sample of a column of values may have missed some of its confirmed items.
    for item in items.iter().filter(|item| item.is_confirmed()) {
        if item.place.as_ref().is_some_and(|place| place.hosts().contains(&column.name)) {
            forms.extend(&item.forms);
        }
    }
    forms
}
