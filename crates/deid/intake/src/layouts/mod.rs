//! How the files of an input are read and named, where a person has overruled detection.
//!
//! A statement is needed before its file can be read, so it finds the file by name alone. It comes
//! from the source dictionary. The receipt and the study's record repeat it under a keyed tag of
//! that name, which may identify.
//!
//! | module | job |
//! |---|---|
//! | `series` | what the names of one table share from export to export |
//! | `reading`, `cut` | apply a layout to a source; copy some of its rows and columns |
//! | `hidden` | keeps what a workbook or a document hides out of a release |
//! | `names` | the lasting names of tables |
//! | `statement` | writes a person's statement into the dictionary |

pub(crate) mod cut;
pub mod hidden;
pub mod names;
pub(crate) mod reading;
pub(crate) mod series;
mod statement;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use medveil_deid_core::receipt::Receipt;
use medveil_deid_core::study::{Prf, Study};
use medveil_schema::{Schema, StatedLayout};
use serde::Deserialize;

use self::series::{series, sheet_series};
use crate::dictionary_entries::{has_confirmations, reads_file_name};
use crate::packing::Packing;
use crate::source::Sources;
use crate::statements::{Layouts, RecordedInputs, Statement, StatementIndex};

pub use self::statement::{LayoutEditor, LayoutPlace};

/// The key of a run's [`RecordedInputs`], in the first file's part of a receipt's `utility`.
pub const INPUTS_KEY: &str = "inputs";

impl Layouts {
    /// The statements of a dictionary, for data that will leave.
    pub(crate) fn new(dictionary: &Schema) -> Layouts {
        let statements = dictionary.tables().iter().map(|table| {
            let statement = Statement {
                series: Some(series_for(&table.file, &table.layout)),
                // The name of a patient's own file is a value, and must become a pseudonym.
                name: table.name.clone().filter(|_| !reads_file_name(table)),
                layout: table.layout.clone(),
            };
            (table.file.clone(), statement)
        });
        Layouts {
            given: StatementIndex::new(statements.collect()),
            recalls_layouts: !dictionary.tables().iter().any(has_confirmations),
            is_as_seen: true,
            ..Layouts::default()
        }
    }

    /// Those for the converted copy of a dataset that has this dictionary.
    pub fn of_copy(dictionary: &Schema) -> Layouts {
        let mut layouts = Layouts::new(dictionary);
        for statement in layouts.given.by_file.values_mut() {
            statement.layout = statement.layout.of_copy();
        }
        layouts
    }

    /// Those of a run's dictionary.
    pub fn of_study(study: &Study) -> Layouts {
        match study.extract() {
            Some(given) => Layouts::new(given.schema()),
            None => Layouts::new(&Schema::default()),
        }
    }

    /// Adds what the study has recorded. Its layouts stand in for an unconfirmed dictionary.
    pub fn recalling(self, recorded: RecordedInputs, study: &Study) -> Layouts {
        Layouts { recorded: StatementIndex::new(recorded), key: Some(key(study)), ..self }
    }

    /// Those of a release that is checked. A receipt without the list has read all of each sheet.
    pub fn of_receipt(receipt: &Receipt, study: &Study) -> Layouts {
        let recorded = recorded_in(receipt);
        Layouts {
            is_as_seen: recorded.is_some(),
            recorded: StatementIndex {
                by_file: recorded.unwrap_or_default(),
                by_series: BTreeMap::new(),
            },
            key: Some(key(study)),
            recalls_layouts: true,
            given: StatementIndex::default(),
        }
    }

    /// The layout of the file with this name in the input.
    pub(crate) fn layout(&self, file: &str) -> StatedLayout {
        let given = self.given(file).map(layout_for).unwrap_or_default();
        match self.recorded(file).filter(|_| self.recalls_layouts) {
            Some(recorded) => given.or(&layout_for(recorded)),
            None => given,
        }
    }

    /// The dictionary's statement for a file, and whether it names this very file.
    fn given(&self, file: &str) -> Option<(&Statement, bool)> {
        self.given.find(file, str::to_owned)
    }

    fn recorded(&self, file: &str) -> Option<(&Statement, bool)> {
        let key = self.key.as_ref().filter(|_| !self.recorded.by_file.is_empty())?;
        self.recorded.find(file, |name| tag(key, name))
    }
}

impl fmt::Debug for Layouts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Layouts").finish_non_exhaustive()
    }
}

impl StatementIndex {
    fn new(by_file: BTreeMap<String, Statement>) -> StatementIndex {
        let members = by_file
            .iter()
            .filter_map(|(file, statement)| Some((statement.series.clone()?, file.clone())));
        StatementIndex { by_series: members.collect(), by_file }
    }

    /// `key` gives the form in which the index has a name.
    fn find(&self, file: &str, key: impl Fn(&str) -> String) -> Option<(&Statement, bool)> {
        if self.by_file.is_empty() {
            return None;
        }
        if let Some(own) = self.by_file.get(&key(file)) {
            return Some((own, true));
        }
        let mut all = [sheet_series(file), series(file)].into_iter();
        all.find_map(|series| self.by_series.get(&key(&series)))
            .map(|member| (&self.by_file[member], false))
    }
}

/// What the receipt says of a run's sources; `None` if detection alone gives the same ones.
pub fn record(sources: &Sources, study: &Study) -> Option<RecordedInputs> {
    let mut statements: BTreeMap<&str, Statement> = BTreeMap::new();
    for (file, layout) in sources.stated.iter().filter(|(_, layout)| !layout.is_empty()) {
        statements.entry(file).or_default().layout = layout.clone();
    }
    let all = || sources.files.iter().chain(&sources.unlisted);
    for source in all().filter(|source| source.has_lasting_name) {
        statements.entry(source.input_name()).or_default().name = Some(names::stem(source).into());
    }
    let has_sheets = all().any(|source| source.packing == Packing::Sheet);
    if statements.is_empty() && !has_sheets {
        return None;
    }

    let key = key(study);
    let tagged = statements.into_iter().map(|(file, statement)| {
        let series = Some(tag(&key, &series_for(file, &statement.layout)));
        (tag(&key, file), Statement { series, ..statement })
    });
    Some(tagged.collect())
}

pub fn recorded_in(receipt: &Receipt) -> Option<RecordedInputs> {
    RecordedInputs::deserialize(&receipt.utility[&receipt.files.first()?.path][INPUTS_KEY]).ok()
}

/// Adds a run's statements to those of its study. They replace the earlier ones of their series.
pub fn update(recorded: &mut RecordedInputs, newer: &RecordedInputs) {
    let series: BTreeSet<_> = newer.values().map(|statement| &statement.series).collect();
    recorded.retain(|_, statement| !series.contains(&statement.series));
    recorded.extend(newer.clone());
}

/// An answer for what one document hides is none for the others of its series.
fn layout_for((statement, is_own): (&Statement, bool)) -> StatedLayout {
    let hidden_text = statement.layout.hidden_text.filter(|_| is_own);
    StatedLayout { hidden_text, ..statement.layout.clone() }
}

/// An answer for the sheet `2023` is none for the sheet `2024`.
fn series_for(file: &str, layout: &StatedLayout) -> String {
    if layout.sheet.is_some() { sheet_series(file) } else { series(file) }
}

pub(crate) fn key(study: &Study) -> Prf {
    study.prf(&["input-names"])
}

/// It is written in consonants, so that the search for identifiers finds no number in it.
fn tag(key: &Prf, name: &str) -> String {
    crate::file_names::keyed_letters(name, key)
}
