//! Decides which columns demand an answer, and says why.

use std::collections::BTreeSet;

use medveil_deid_core::kind::{Class, Kind};
use medveil_schema::{Assessment, Clue, Column, Form, ValueType};
use medveil_words::{Text, Words, words};

/// An unconfirmed column whose values a recipient could read.
pub(super) struct ExposedColumn<'a> {
    pub(super) model: &'a Column,
    pub(super) forms: &'a BTreeSet<Form>,
    pub(super) assessment: Option<&'a Assessment>,
    /// Whether few rows share each value.
    pub(super) is_rare: bool,
    pub(super) is_numeric: bool,
}

impl ExposedColumn<'_> {
    /// Why it may identify, however sure the classifier is.
    fn suspicion(&self) -> Option<Text> {
        let Self { model, forms, is_rare, .. } = *self;
        let is_unknown = matches!(model.kind, None | Some(Kind::Measure));
        let has = |form| forms.contains(&form);
        Some(match model.value_type {
            ValueType::Public => return None,
            _ if is_identifier(model) => IDENTIFIER,
            form if form == ValueType::Narrative || model.kind == Some(Kind::FreeText) => TYPED,
            _ if has(Form::Identifier) || is_unknown && has(Form::Name) => NAMES,
            _ if is_unknown && has(Form::Date) => DATES,
            _ if is_unknown && is_rare && forms.iter().any(|form| *form != Form::Number) => RARE,
            _ => return None,
        })
    }

    /// What shows that it may identify. Only this demands an answer.
    pub(super) fn evidence(&self) -> Option<Words> {
        let is_founded = |suspicion: &Text| match *suspicion {
            TYPED => self.assessment.is_none(),
            // `01.02` is more often a code than a day.
            DATES => !self.is_numeric || !self.forms.contains(&Form::Number),
            RARE => false,
            _ => true,
        };
        self.suspicion().filter(is_founded).map(Words::from).or_else(|| sign(self.assessment?))
    }
}

/// The classifier's evidence, in words.
pub(super) fn sign(assessment: &Assessment) -> Option<Words> {
    let sign = assessment.sign?;
    let Text { en, zh } = sign.text();
    Some(match (sign, assessment.runner_up_kind()) {
        (Clue::Typed, _) => TYPED.into(),
        (Clue::Precaution, _) => words!("is protected as a precaution: {en}", "暂予保护：{zh}"),
        (Clue::Serial | Clue::DayNumbers | Clue::AreaCodes | Clue::ProperNames, _)
        | (Clue::OwnValues | Clue::GroupsRows | Clue::DateLike | Clue::PlaceLike, _)
        | (_, None) => sign.text().into(),
        (_, Some(kind)) => {
            let title = kind.title().zh;
            words!("may be `{kind}`: {en}", "可能是{title}：{zh}")
        }
    })
}

pub const SUSPICIONS: [Text; 5] = [IDENTIFIER, TYPED, NAMES, DATES, RARE];

const IDENTIFIER: Text = Text::new("is an identifier", "属于标识符");
const TYPED: Text = Text::new(
    "is typed text, in which the text cleaner can miss a name",
    "为录入的文字，文本清理可能漏检人名",
);
const NAMES: Text =
    Text::new("has values that look like names or identifiers", "部分取值像是姓名或标识符");
const DATES: Text = Text::new("has values that look like dates", "部分取值像是日期");
const RARE: Text = Text::new("has values that few rows share", "取值很少重复");

pub fn is_identifier(column: &Column) -> bool {
    column.kind.map(Kind::class) == Some(Class::DirectIdentifier)
}
