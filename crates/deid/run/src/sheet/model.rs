//! The lines of a sheet, and what each says of its tables and columns.

use std::collections::{BTreeMap, BTreeSet};

use medveil_drafting::check::Question;
use medveil_errors::message;
use medveil_schema::{Column, Form, Schema, StatedLayout, Table};
use medveil_words::{Words, words};
use serde::Serialize;

use super::choice::{Aspect, Choice, Patient};
use super::detail::{Detail, Facet};
use super::lines::Bulk;
use super::traits::TraitLine;

/// Why an answer or a spreadsheet is refused. It names the column, and never a value.
pub type SheetError = medveil_errors::Message;

/// All tables and columns of an export, with what a release would make of them.
#[derive(Clone, Serialize)]
pub struct Sheet {
    pub tables: Vec<TableLine>,
    /// The urgent ones first, and the bulk ones last.
    pub lines: Vec<Line>,
    pub notes: Vec<Words>,
    /// Whether something hidden stays behind because nobody has answered for it.
    #[serde(skip)]
    pub has_unanswered_parts: bool,
    pub traits: Vec<TraitLine>,
    /// The check's doubts, in the form that `--answer` settles.
    #[serde(skip)]
    pub questions: Vec<Question>,
    /// The proposed model of each of `tables`.
    #[serde(skip)]
    pub(super) models: Vec<Table>,
    /// The entries that hold for the export, by file.
    #[serde(skip)]
    pub(super) fitted: BTreeMap<String, Table>,
    /// The dictionary as it was given.
    #[serde(skip)]
    pub(super) given: Schema,
    /// The index of each entry's line, and its index there.
    #[serde(skip)]
    pub(super) by_id: BTreeMap<String, (usize, usize)>,
    /// The entries that the study does not list, by id. They take answers, but need none.
    #[serde(skip)]
    pub(super) unlisted: BTreeMap<String, Entry>,
}

/// A table with its patient and its joins.
#[derive(Clone, Serialize)]
pub struct TableLine {
    pub name: String,
    /// Its file in the input.
    pub file: String,
    /// Its name in releases, once it is confirmed; `None` if its file gets a pseudonym.
    pub lasting_name: Option<String>,
    #[serde(skip_serializing_if = "StatedLayout::is_empty")]
    pub layout: StatedLayout,
    pub patient: Patient,
    /// The headers.
    pub columns: Vec<String>,
    /// Values of the column that leads to the patient.
    pub examples: Vec<String>,
    pub joins: Vec<JoinLine>,
    pub details: Vec<Detail>,
    pub doubts: Vec<Words>,
    /// Whether one number may stand for several people, so that the patient must be named.
    pub needs_answer: bool,
    pub status: Status,
    #[serde(skip)]
    pub(super) is_listed: bool,
    /// Whether the dictionary has its name already.
    #[serde(skip)]
    pub(super) is_named: bool,
    /// Its folder, if that has a file for each patient.
    #[serde(skip)]
    pub(super) series: Option<String>,
}

/// A column that references another, or may.
#[derive(Clone, Debug, Serialize)]
pub struct JoinLine {
    pub column: String,
    pub parent: Option<String>,
    /// The likely parents.
    pub candidates: Vec<String>,
    /// The percentage of its sampled values that the parent has.
    pub matched: Option<u8>,
}

/// Columns that are read and confirmed together. There is at least one.
#[derive(Clone, Serialize)]
pub struct Line {
    /// `None` for columns with the same choices: namesakes, numbered siblings, or those with one
    /// doubt.
    pub bulk: Option<Bulk>,
    pub entries: Vec<Entry>,
}

/// One column.
#[derive(Clone, Serialize)]
pub struct Entry {
    /// `table.column`, as the input names them.
    pub id: String,
    pub header: String,
    pub label: Option<String>,
    pub examples: Vec<Example>,
    /// What the plan does to it.
    pub treatment: Words,
    /// The confirmed or proposed choices.
    pub choices: Vec<Choice>,
    pub details: Vec<Detail>,
    pub doubts: Vec<Words>,
    /// Whether it may identify, so that nothing is proposed for [`Aspect::Leaves`].
    pub needs_answer: bool,
    /// Whether the check stops a release until the entry is corrected or the check is overruled.
    pub is_disputed: bool,
    pub overruled: Option<String>,
    pub placeholders: Vec<String>,
    pub status: Status,
    #[serde(skip)]
    pub(super) place: EntryId,
    #[serde(skip)]
    pub(super) forms: BTreeSet<Form>,
    #[serde(skip)]
    pub(super) is_unique: bool,
    #[serde(skip)]
    pub(super) median: Option<f64>,
    /// Whether its proposed meaning protects it, so that to repeat that meaning is an answer.
    #[serde(skip)]
    pub(super) is_precaution: bool,
    /// That of its table.
    #[serde(skip)]
    pub(super) series: Option<String>,
}

/// A value, and what the plan makes of it.
#[derive(Clone, Serialize)]
pub struct Example {
    pub input: String,
    pub output: String,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Status {
    /// It no longer fits its confirmed entry, and is withheld.
    Changed,
    /// The confirmed dictionary lacks it, so it is withheld.
    New,
    Open,
    /// The dictionary does not confirm it, but a person's own rules in this plan do.
    Ruled,
    /// By this person or standard.
    Confirmed(String),
}

/// The index of a table, and of a column in it.
pub(super) type EntryId = (usize, usize);

impl Sheet {
    /// Whether nothing is left to decide.
    pub fn is_confirmed(&self) -> bool {
        !self.tables.iter().any(TableLine::is_open) && !self.lines.iter().any(Line::is_open)
    }

    pub fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.lines.iter().flat_map(|line| &line.entries)
    }

    pub fn entry(&self, id: &str) -> Option<&Entry> {
        let listed = self.by_id.get(id).map(|(line, at)| &self.lines[*line].entries[*at]);
        listed.or_else(|| self.unlisted.get(id))
    }

    /// Like [`entry`](Sheet::entry), with an error that names the column.
    pub fn find_entry(&self, id: &str) -> Result<&Entry, SheetError> {
        self.entry(id).ok_or_else(|| {
            message!(
                "schema.no_column",
                "the input has no column `{}`; write it as TABLE.COLUMN",
                "输入中没有列 `{}`；请写作 表.列",
                id.escape_debug().to_string()
            )
        })
    }

    /// The proposed model of each of the [tables](Sheet::tables), with the release's file names.
    pub fn models(&self) -> &[Table] {
        &self.models
    }

    pub(super) fn find_table(&self, name: &str) -> Result<usize, SheetError> {
        let is_named = |table: &TableLine| table.name == name || table.file == name;
        self.tables.iter().position(is_named).ok_or_else(|| {
            let name = name.escape_debug().to_string();
            message!("schema.no_table", "the input has no table `{name}`", "输入中没有表 `{name}`")
        })
    }

    pub(super) fn model(&self, entry: &Entry) -> &Column {
        &self.models[entry.place.0].columns[entry.place.1]
    }

    pub(super) fn id(&self, (table, column): EntryId) -> String {
        self.tables[table].id(&self.tables[table].columns[column])
    }
}

impl TableLine {
    /// Whether it awaits a person. A table of which the study lists nothing does not.
    pub fn is_open(&self) -> bool {
        self.is_listed && !self.status.is_decided()
    }

    /// The [id](Entry::id) of one of its columns.
    pub fn id(&self, header: &str) -> String {
        format!("{}.{header}", self.name)
    }

    /// The present choice first.
    pub fn patient_choices(&self) -> Vec<Patient> {
        let joins = |header: &&String| self.joins.iter().any(|it| it.column == self.id(header));
        let through = self.columns.iter().filter(joins).cloned().map(Patient::Through);
        let own = self.columns.iter().cloned().map(Patient::Column);
        let all = [Patient::EachRow, Patient::Nobody].into_iter().chain(through).chain(own);
        [self.patient.clone()].into_iter().chain(all.filter(|it| *it != self.patient)).collect()
    }
}

impl Line {
    pub fn first(&self) -> &Entry {
        &self.entries[0]
    }

    /// Whether it awaits a person. Its entries agree in that.
    pub fn is_open(&self) -> bool {
        !self.first().status.is_decided() || self.first().is_disputed
    }
}

impl Entry {
    /// `None` if the aspect does not apply, or needs an answer.
    pub fn choice(&self, aspect: Aspect) -> Option<Choice> {
        self.choices.iter().copied().find(|choice| choice.aspect() == aspect)
    }

    pub(super) fn is_derived(&self) -> bool {
        self.details.iter().any(|it| it.facet() == Facet::Derivation && !it.is_usual())
    }
}

impl Status {
    pub fn is_confirmed(&self) -> bool {
        self.confirmed_by().is_some()
    }

    /// Whether a release under the sheet's plan needs no further answer.
    pub fn is_decided(&self) -> bool {
        self.is_confirmed() || *self == Status::Ruled
    }

    pub fn title(&self) -> Words {
        match self {
            Status::Changed => words!("changed, and withheld", "已变化，暂不发布"),
            Status::New => words!("new, and withheld", "新增，暂不发布"),
            Status::Open => words!("not confirmed", "尚未确认"),
            Status::Ruled => words!("decided by the plan's rules", "已由方案规则决定"),
            Status::Confirmed(by) => {
                match by.strip_prefix(medveil_intake::dictionary_entries::STANDARD) {
                    Some(standard) => words!("defined by {standard}", "由 {standard} 标准定义"),
                    None => words!("confirmed by {by}", "已由 {by} 确认"),
                }
            }
        }
    }

    pub(super) fn confirmed_by(&self) -> Option<&str> {
        if let Status::Confirmed(by) = self { Some(by) } else { None }
    }
}
