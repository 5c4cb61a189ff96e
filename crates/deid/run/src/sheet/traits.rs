//! Asks directly where birth, age, sex, home and ethnicity are.
//!
//! No evidence tells a month of birth from a score. But whoever knows the source can name the
//! column, and notices when the list of those found lacks it.

use medveil_deid_core::kind::Kind;
use medveil_errors::message;
use medveil_schema::{Column, Form};
use medveil_words::Text;
use serde::Serialize;

use super::model::{Entry, Sheet, SheetError};
use super::{Choice, Edit};

/// A personal detail on which the risk depends most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum PersonalTrait {
    Birth,
    Age,
    Sex,
    Home,
    Ethnicity,
}

/// The columns that are known to hold a trait.
#[derive(Clone, Debug, Serialize)]
pub struct TraitLine {
    pub about: PersonalTrait,
    pub columns: Vec<String>,
}

impl PersonalTrait {
    const ALL: [Self; 5] = [Self::Birth, Self::Age, Self::Sex, Self::Home, Self::Ethnicity];

    pub fn from_name(name: &str) -> Result<Self, SheetError> {
        Self::ALL.into_iter().find(|it| it.name() == name).ok_or_else(|| {
            let names = Self::ALL.map(Self::name).join(", ");
            message!(
                "sheet.invalid",
                "unknown trait `{name}`; the traits are {names}",
                "未知的个人特征 `{name}`；可选：{names}"
            )
        })
    }

    pub fn name(self) -> &'static str {
        ["birth", "age", "sex", "home", "ethnicity"][self as usize]
    }

    pub fn question(self) -> Text {
        match self {
            Self::Birth => {
                Text::new("Where is the birth date, or a part of it?", "出生年、月、日在哪些列？")
            }
            Self::Age => Text::new("Where is the age in years?", "年龄（岁）在哪些列？"),
            Self::Sex => Text::new("Where is the sex?", "性别在哪些列？"),
            Self::Home => Text::new("Where is the home address or area?", "住址或居住地在哪些列？"),
            Self::Ethnicity => Text::new("Where is the ethnicity?", "民族或种族在哪些列？"),
        }
    }

    fn of(column: &Column) -> Option<Self> {
        Some(match column.kind? {
            Kind::BirthDate => Self::Birth,
            Kind::Age => Self::Age,
            Kind::Sex => Self::Sex,
            Kind::Address | Kind::Geography | Kind::DivisionCode | Kind::Postcode => Self::Home,
            Kind::Ethnicity => Self::Ethnicity,
            _ => return None,
        })
    }

    /// The name of the meaning that fits a column's values.
    fn meaning(self, entry: &Entry) -> &'static str {
        match (self, entry.median) {
            (Self::Birth, Some(..32.0)) => "birth-part",
            (Self::Birth, Some(..2100.0)) => "birth-year",
            (Self::Birth, _) => "birth-date",
            (Self::Home, _) if entry.is_unique => "address",
            (Self::Home, None) if !entry.forms.contains(&Form::Code) => "geography",
            (Self::Home, _) => "small-area",
            _ => self.name(),
        }
    }
}

impl Sheet {
    pub(super) fn with_traits(mut self) -> Sheet {
        let lines = PersonalTrait::ALL.map(|about| {
            let holders = self.entries().chain(self.unlisted.values()).filter(|entry| {
                !self.models[entry.place.0].reference
                    && !entry.examples.is_empty()
                    && PersonalTrait::of(self.model(entry)) == Some(about)
            });
            TraitLine { about, columns: holders.map(|entry| entry.id.clone()).collect() }
        });
        if self.models.iter().any(|table| !table.reference) {
            self.traits = lines.into();
        }
        self
    }

    /// The columns in a list of ids or headers. A header stands for all columns that have it.
    pub(super) fn find_entries(&self, list: &str) -> Result<Vec<&Entry>, SheetError> {
        let list = list.trim();
        let is_one = self.entries().any(|entry| entry.id == list || entry.header == list);
        let names = list.split(|c| !is_one && "&,;，；、".contains(c)).map(str::trim);
        let mut found = Vec::new();
        for name in names.filter(|name| !name.is_empty()) {
            let namesakes = Vec::from_iter(self.entries().filter(|entry| entry.header == name));
            found.extend(if namesakes.is_empty() {
                vec![self.find_entry(name)?]
            } else {
                namesakes
            });
        }
        Ok(found)
    }
}

impl Edit<'_> {
    /// Confirms that these columns hold a trait. Their values tell how it is written.
    pub fn name_trait(&mut self, about: PersonalTrait, columns: &str) -> Result<(), SheetError> {
        let sheet = self.sheet;
        for entry in sheet.find_entries(columns)? {
            let is_known = PersonalTrait::of(sheet.model(entry)) == Some(about);
            let meaning = match is_known {
                true => entry.choice(super::Aspect::Meaning),
                false => Choice::from_name(about.meaning(entry)),
            };
            self.confirm(&entry.id, meaning.as_slice())?;
        }
        Ok(())
    }
}
