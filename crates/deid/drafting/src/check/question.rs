//! Questions for the steward, and the declarations that their answers add to a schema.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::kind::{Class, Kind};
use medveil_intake::dictionary_entries::series;
use medveil_intake::source::Source;
use medveil_schema::{
    Column, Schema, Table, Topic, ValueType, header_key, match_headers, table_name,
};
use medveil_words::{Words, words};
use serde::Serialize;

use super::concern::ColumnConcern;
use super::edited;
use super::sample::ColumnSample;
use crate::source_dictionary::headers;

/// The most questions that are asked at once. Weaker ones follow when these are answered.
pub(super) const MAX_QUESTIONS: usize = 20;

/// A doubt about a column, or about several that are alike.
///
/// It holds patient data, and so has no `Debug`.
#[derive(Clone, Serialize)]
pub struct Question {
    /// The columns, as `table.column`.
    pub columns: Vec<String>,
    /// Why the column is doubtful. It continues the column's name, and has no values.
    pub evidence: Words,
    /// What a run does to the column while the question is open.
    pub meanwhile: Words,
    /// Values of the input, for the steward's eyes only.
    pub samples: Vec<String>,
    /// The possible answers. The first is the proposed one.
    pub answers: Vec<Answer>,
    /// The questions about single columns, if this one groups several that share a doubt. An answer
    /// to one of them overrides the answer to the group.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub parts: Vec<Question>,
    #[serde(skip)]
    pub(super) concern: ColumnConcern,
    /// The file in the release that has the first column.
    #[serde(skip)]
    pub(super) file: String,
    /// The columns as study content, each with its input file.
    #[serde(skip)]
    pub(super) content: Vec<(String, Column)>,
    /// By input file and header.
    #[serde(skip)]
    pub(super) relations: BTreeMap<(String, String), ColumnLinks>,
}

/// What an answer about a column must not lose.
#[derive(Clone)]
pub(super) struct ColumnLinks {
    column: Column,
    /// The columns that join it, each with its input file.
    partners: Vec<(String, Column)>,
    /// Whether its table has no patient, or only a guessed one.
    lacks_patient: bool,
    /// Whether a table finds its patients by this key.
    leads_to_patients: bool,
}

/// One way to settle a [`Question`].
#[derive(Clone, Debug, Serialize)]
pub struct Answer {
    /// The word that selects it.
    pub name: String,
    pub meaning: Words,
    /// The entries for the schema file, each with its input file.
    #[serde(skip)]
    pub declarations: Vec<(String, Column)>,
}

impl Question {
    /// The answer with this name. Any kind is an answer, too.
    pub fn answer(&self, name: &str) -> Option<Answer> {
        let listed = self.answers.iter().find(|answer| answer.name == name).cloned();
        listed.or_else(|| Some(self.related(Answer::kind(Kind::from_name(name)?, &self.content))))
    }

    /// Whether it is about `table.column`, with the table's name in the release or in the input.
    pub fn is_about(&self, name: &str) -> bool {
        let in_input =
            |(file, column): &(String, Column)| format!("{}.{}", table_name(file), column.name);
        self.columns.iter().any(|own| own == name)
            || self.content.iter().any(|it| in_input(it) == name)
    }

    /// Lets the answers keep the joins of the checked `model`, and renames the tables.
    pub(super) fn prepare(
        &mut self,
        model: &Schema,
        sources: &[Source],
        rename: &dyn Fn(&str) -> String,
    ) {
        for (file, column) in &self.content {
            let found = ColumnLinks::new(model, sources, file, &column.name);
            self.relations.extend(found.map(|found| ((file.clone(), column.name.clone()), found)));
        }
        self.answers = self.answers.iter().map(|answer| self.related(answer.clone())).collect();
        let answers = self.answers.iter_mut().map(|answer| &mut answer.name);
        let Words { en, zh } = &mut self.evidence;
        answers.chain(&mut self.columns).chain([en, zh]).for_each(|text| *text = rename(text));
        self.parts.iter_mut().for_each(|part| part.prepare(model, sources, rename));
    }

    /// An identifier keeps its key. The patient's number gets one, by which inference finds it.
    fn related(&self, mut answer: Answer) -> Answer {
        let mut partners = Vec::new();
        for (file, new) in &mut answer.declarations {
            let is_loose =
                new.key.is_none() && new.kind.map(Kind::class) == Some(Class::DirectIdentifier);
            let relations = self.relations.get(&(file.clone(), new.name.clone()));
            let Some(relations) = relations.filter(|_| is_loose) else { continue };
            let (old, is_patient) = (&relations.column, new.kind == Some(Kind::PatientId));
            let becomes_patient = is_patient && relations.lacks_patient;
            // With a key, a telephone would get pseudonyms instead of being removed.
            let may_join = relations.leads_to_patients
                || new.kind.map(Kind::namespace) == Some(Kind::UniqueId.namespace());
            if !may_join || relations.partners.is_empty() && !becomes_patient {
                continue;
            }
            new.key = old.key.clone().or_else(|| Some(header_key(&new.name)));
            new.space = old.space.clone().filter(|_| !is_patient);
            (new.primary, new.integer, new.pad) = (old.primary, old.integer, old.pad);
            for (file, mut partner) in relations.partners.iter().cloned() {
                if partner.kind.map(Kind::namespace) != new.kind.map(Kind::namespace) {
                    partner.kind = new.kind;
                }
                partner.space.clone_from(&new.space);
                partners.push((file, partner));
            }
        }
        answer.declarations.splice(..0, partners);
        answer
    }

    /// Shows a few values of the column.
    pub(super) fn show(&mut self, column: &ColumnSample) {
        self.samples = column.examples().take(SAMPLES).map(excerpt).collect();
    }

    /// Shows a few values, each with the value of another column in its row.
    pub(super) fn show_beside(&mut self, column: &ColumnSample, other: &ColumnSample) {
        let mut seen = BTreeSet::new();
        let pairs = (0..column.rows.len()).map(|row| (column.text(row), other.text(row)));
        let pairs = pairs.filter(|(a, b)| !a.is_empty() && !b.is_empty() && seen.insert(*a));
        let show = |(own, other)| format!("{} ({})", excerpt(own), excerpt(other));
        self.samples = pairs.take(SAMPLES).map(show).collect();
    }

    pub(super) fn absorb(&mut self, other: Question) {
        for answer in &mut self.answers {
            let same = other.answers.iter().filter(|other| other.name == answer.name);
            answer.declarations.extend(same.flat_map(|other| other.declarations.clone()));
        }
        self.columns.extend(other.columns);
        self.content.extend(other.content);
    }
}

impl ColumnLinks {
    fn new(model: &Schema, sources: &[Source], file: &str, header: &str) -> Option<ColumnLinks> {
        let tables =
            || sources.iter().filter_map(|it| Some((it.input_name(), model.table(&it.name)?)));
        let (_, table) = tables().find(|(own, _)| *own == file)?;
        let column = &table.columns[table.position(header)?];
        let all = tables().flat_map(|(file, table)| table.columns.iter().map(move |it| (file, it)));
        let partners = all.filter(|(_, other)| {
            other.key.is_some() && other.key == column.key && !std::ptr::eq(*other, column)
        });
        let mut assessments = model.assessments().iter().filter(|it| it.file == table.file);
        Some(ColumnLinks {
            column: column.clone(),
            partners: partners.map(|(file, other)| (file.to_owned(), other.clone())).collect(),
            leads_to_patients: tables()
                .any(|(_, it)| it.link().is_some_and(|link| link.key == column.key)),
            lacks_patient: table.link().is_none_or(|link| link == column)
                || assessments.any(|found| found.topic == Topic::Patient),
        })
    }
}

impl Answer {
    pub(super) fn new(name: &str, meaning: Words) -> Answer {
        Answer { name: name.to_owned(), meaning, declarations: Vec::new() }
    }

    pub(super) fn all() -> Answer {
        Answer::new("all", words!("accept the proposal for each column", "各列均采用建议"))
    }

    pub(super) fn screen() -> Answer {
        let meaning = words!(
            "release the cells in which the text cleaner finds nothing; it can miss a name",
            "发布文本清理未检出标识符的单元格；可能漏检人名"
        );
        Answer::new("screen", meaning)
    }

    pub(super) fn keep() -> Answer {
        Answer::new("keep", words!("release it as study content", "作为研究内容保留"))
    }

    pub(super) fn remove() -> Answer {
        Answer::new("remove", words!("empty it", "清空该列"))
    }

    pub(super) fn separate() -> Answer {
        Answer::new("separate", words!("it joins nothing", "不关联任何列"))
    }

    pub(super) fn join(parent: &str) -> Answer {
        Answer::new(parent, words!("it references this column", "关联到此列"))
    }

    /// `content` has the columns as study content.
    pub(super) fn kind(kind: Kind, content: &[(String, Column)]) -> Answer {
        let title = kind.title();
        let meaning = Words { en: title.en.to_owned(), zh: title.zh.to_owned() };
        let declare = |(file, column): &(String, Column)| {
            let value_type = match kind {
                Kind::BirthDate | Kind::EventDate => ValueType::Date,
                Kind::FreeText => ValueType::Text,
                _ if kind.class() == Class::DirectIdentifier => ValueType::Code,
                _ => column.value_type,
            };
            let edit = |new: &mut Column| (new.kind, new.value_type) = (Some(kind), value_type);
            (file.clone(), edited(column.clone(), edit))
        };
        let declarations = content.iter().map(declare).collect();
        Answer { declarations, ..Answer::new(kind.name(), meaning) }
    }

    pub(super) fn declaring(mut self, declaration: (String, Column)) -> Answer {
        self.declarations.push(declaration);
        self
    }

    /// The schema with this answer. It keeps other answers, also about a referenced column.
    pub fn apply(&self, schema: &Schema) -> Schema {
        let by_file = |table: &Table| (table.file.clone(), table.clone());
        let mut tables: BTreeMap<_, _> = schema.tables().iter().map(by_file).collect();
        for (file, column) in &self.declarations {
            // A file with a new date in its name must not lose the entries of its table.
            let table = tables.entry(file.clone()).or_insert_with(|| {
                let earlier = schema.tables().iter().find(|it| series(&it.file) == series(file));
                earlier
                    .filter(|it| it.file.rsplit('/').next() != file.rsplit('/').next())
                    .cloned()
                    .unwrap_or_default()
            });
            table.file.clone_from(file);
            let at = match_headers(&[&column.name], &headers(table))[0];
            match at.map(|at| &mut table.columns[at]) {
                Some(old) if old.reviewed && !column.reviewed && old.key != column.key => {
                    (old.key, old.primary) = (column.key.clone(), column.primary);
                }
                Some(old) if old.reviewed && !column.reviewed => {}
                Some(old) => old.clone_from(column),
                None => table.columns.push(column.clone()),
            }
        }
        schema.with_tables(tables.into_values().collect())
    }
}

fn excerpt(text: &str) -> String {
    const LENGTH: usize = 24;
    let shown = text.chars().take(LENGTH).map(|c| if c.is_control() { ' ' } else { c });
    shown.chain(text.chars().nth(LENGTH).map(|_| '…')).collect()
}

const SAMPLES: usize = 4;
