//! Puts questions together, with the answers that every column can have.

use std::collections::BTreeMap;

use medveil_deid_core::action::Change;
use medveil_deid_core::kind::Kind;
use medveil_schema::{Column, ValueType};
use medveil_words::{Words, words};

use super::concern::ColumnConcern;
use super::question::{Answer, Question};
use super::sample::number;
use super::treatment::ColumnTreatment;
use super::{ColumnId, Inspection, edited};

impl Inspection<'_> {
    /// Asks about a column, unless that is done or answered. The first answer is the proposed one.
    pub(super) fn ask(
        &mut self,
        place: ColumnId,
        concern: ColumnConcern,
        evidence: Words,
        mut answers: Vec<Answer>,
    ) -> Option<&mut Question> {
        if self.is_reviewed(place) || self.column(place).follows_host() || !self.asked.insert(place)
        {
            return None;
        }
        let mut general = vec![self.confirming(place)];
        if self.column(place).kind == Some(Kind::FreeText) {
            let edit = |column: &mut Column| column.value_type = ValueType::Narrative;
            let screened = self.declaration(place, edited(self.as_content(place), edit));
            general.push(Answer::screen().declaring(screened));
        }
        if !self.is_link(place) {
            let removal = self.declaration(place, self.emptied(place));
            general.extend([self.keeping(place), Answer::remove().declaring(removal)]);
        }
        for answer in general {
            let is_listed = |other: &Answer| {
                other.name == answer.name
                    || other.declarations.first() == answer.declarations.first()
            };
            if !answers.iter().any(is_listed) {
                answers.push(answer);
            }
        }
        let mut question = Question {
            columns: vec![self.name(place)],
            evidence,
            meanwhile: self.describe_treatment(place),
            samples: Vec::new(),
            answers,
            parts: Vec::new(),
            concern,
            file: self.tables[place.0].file.clone(),
            content: vec![self.declaration(place, self.as_content(place))],
            relations: BTreeMap::new(),
        };
        question.show(self.sample(place));
        self.questions.push(question);
        self.questions.last_mut()
    }

    /// An entry of the schema file that closes the questions about a column.
    pub(super) fn declaration(&self, place: ColumnId, mut column: Column) -> (String, Column) {
        // An entry with neither kind nor type would be inferred again.
        if column.kind.is_none() && column.value_type == ValueType::Mixed {
            column.value_type = ValueType::Category;
        }
        // The file's own label is read again with each extract.
        column.label = self.declared(place).and_then(|declared| declared.label.clone());
        column.reviewed = true;
        column.place.clone_from(&self.column(place).place);
        (self.input_name(place.0).to_owned(), column)
    }

    pub(super) fn as_content(&self, place: ColumnId) -> Column {
        let (old, is_number) = (self.column(place), |text: &str| number(text).is_some());
        let value_type = match old.value_type {
            ValueType::Code | ValueType::Category => old.value_type,
            _ if self.sample(place).percent(is_number) >= 90 => ValueType::Number,
            _ => ValueType::Category,
        };
        edited(Column::default(), |new| {
            (new.name, new.label) = (old.name.clone(), old.label.clone());
            (new.value_type, new.required) = (value_type, old.required);
            (new.place, new.joins_nothing) = (old.place.clone(), old.joins_nothing);
        })
    }

    pub(super) fn emptied(&self, place: ColumnId) -> Column {
        edited(self.as_content(place), |column| column.remove = true)
    }

    /// The answer that leaves the treatment as it is.
    pub(super) fn confirming(&self, place: ColumnId) -> Answer {
        let (column, treatment) = (self.column(place), self.treatment(place));
        let answer = match column.kind {
            _ if column.remove => Answer::remove(),
            None if column.value_type == ValueType::Narrative => Answer::screen(),
            _ if treatment.is_kept() => Answer::keep(),
            Some(kind) => Answer::kind(kind, &[]),
            None => Answer::new("confirm", self.describe_treatment(place)),
        };
        answer.declaring(self.declaration(place, column.clone()))
    }

    pub(super) fn keeping(&self, place: ColumnId) -> Answer {
        Answer::keep().declaring(self.declaration(place, self.as_content(place)))
    }

    pub(super) fn with_kind(&self, place: ColumnId, kind: Kind) -> Answer {
        Answer::kind(kind, &[self.declaration(place, self.as_content(place))])
    }

    /// The answer that gives a column a more protective model.
    pub(super) fn protection(&self, place: ColumnId, column: Column) -> Answer {
        let answer = column.kind.map_or_else(Answer::remove, |kind| Answer::kind(kind, &[]));
        answer.declaring(self.declaration(place, column))
    }

    pub(super) fn describe_treatment(&self, place: ColumnId) -> Words {
        describe_treatment(&self.treatment(place), self.column(place))
    }
}

pub(super) fn describe_treatment(treatment: &ColumnTreatment<'_>, column: &Column) -> Words {
    match treatment.change {
        Change::Kept if treatment.is_modelled => {
            words!("it counts as a quasi-identifier", "按准标识符处理")
        }
        Change::Kept if column.value_type == ValueType::Narrative => {
            words!("cells without a finding are released", "发布未检出标识符的单元格")
        }
        Change::Kept => words!("it is released unchanged", "原样发布"),
        Change::Removed => words!("it is emptied", "清空该列"),
        Change::Coarser => words!("it is generalised", "予以泛化"),
        Change::Shifted => words!("its dates are shifted", "平移其日期"),
        change if change.is_token() => words!("it gets pseudonyms", "替换为假名"),
        _ if treatment.action.is_some_and(|action| action.is_heuristic()) => words!(
            "it is released without the identifiers that the text cleaner finds",
            "删除文本清理检出的标识符后发布"
        ),
        _ => words!("its values are changed", "变换其取值"),
    }
}
