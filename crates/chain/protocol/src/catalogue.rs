//! The descriptions of datasets, and how they are searched.

use std::{fmt, str::FromStr};

use medveil_ledger::{DatasetId, OrganisationId, Slug, vocabulary::DataClass};
use medveil_words::Language;

use crate::document::{Content, DocumentKind, InvalidDocument, check_line, check_paragraphs};
use crate::message::messages;
use crate::{DatasetProfile, VariableProfile};

messages! {
    /// What an owner tells all members about a dataset. A text without `_zh` may be in any
    /// language, and is shown if there is no Chinese one.
    #[derive(Default, PartialEq)]
    pub struct Description {
        pub title: String,
        pub title_zh: Option<String>,
        pub description: Option<String>,
        pub description_zh: Option<String>,
        pub period: Option<Years>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub profile: Option<DatasetProfile>,
        #[serde(default)]
        pub variables: Vec<Variable>,
    }

    /// A range of calendar years, inclusive.
    #[derive(Copy, PartialEq)]
    pub struct Years {
        pub from: u16,
        /// Absent while collection continues.
        pub to: Option<u16>,
    }

    /// A column of a table, or a field of another format.
    #[derive(Default, PartialEq)]
    pub struct Variable {
        pub table: String,
        pub name: String,
        pub label: Option<String>,
        pub label_zh: Option<String>,
        #[serde(default)]
        pub classes: Vec<DataClass>,
        /// The detected kind, by which a plan finds its rule, such as `birth-date`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub kind: Option<String>,
        /// The unit that the owner has stated. The tests in a table of results have their own.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub unit: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub profile: Option<VariableProfile>,
    }

    /// A dataset with its description.
    pub struct CatalogueEntry {
        pub dataset: DatasetId,
        pub organisation: OrganisationId,
        pub label: Slug,
        pub records: u64,
        /// In a list, it has only the first 20 variables that match the search, each with the
        /// first 5 values that match.
        pub description: Option<Description>,
        /// The dataset has a description, but no reachable node has a valid copy. Every search
        /// returns such an entry, since it might match.
        pub unavailable: bool,
        /// For a dataset in the common model, the unmapped share of each table. A list omits them.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub unmapped: Vec<UnmappedShare>,
    }

    /// How much of a table no query can match, as a line in each language.
    pub struct UnmappedShare {
        pub en: String,
        pub zh: String,
    }
}

impl Description {
    /// The title for a reader of this language.
    pub fn title_in(&self, language: Language) -> &str {
        self.title_zh.as_ref().filter(|_| language == Language::Zh).unwrap_or(&self.title)
    }

    /// The period that the owner has stated, or else the one that the data show.
    pub fn years(&self) -> Option<Years> {
        self.period.or_else(|| self.profile.as_ref()?.period)
    }

    /// The description for a reader of this language.
    pub fn text_in(&self, language: Language) -> &str {
        choose(language, &self.description, &self.description_zh)
    }
}

impl Variable {
    /// The label for a reader of this language.
    pub fn label_in(&self, language: Language) -> &str {
        choose(language, &self.label, &self.label_zh)
    }

    /// Checks the names and labels.
    ///
    /// # Errors
    /// One is empty, too long, or has a control character.
    pub fn validate(&self) -> Result<(), InvalidDocument> {
        let mut texts = self.texts().chain(self.kind.as_deref()).chain(self.unit.as_deref());
        texts.try_for_each(|text| check_line("variables", text))?;
        self.profile.as_ref().map_or(Ok(()), VariableProfile::validate)
    }

    fn texts(&self) -> impl Iterator<Item = &str> {
        let texts = [&self.table, &self.name].into_iter().chain(&self.label).chain(&self.label_zh);
        let classes = self.classes.iter().flat_map(|class| [class.name(), class.chinese()]);
        texts.map(String::as_str).chain(classes)
    }
}

impl CatalogueEntry {
    /// The entry as a search result, if it contains every word of `query` and covers `year`.
    /// Words match as substrings, since Chinese has no spaces.
    pub fn search(mut self, query: &str, year: Option<u16>) -> Option<Self> {
        let query = fold(query);
        let words: Vec<&str> = query.split_whitespace().map(stem).collect();
        let mut missing = words.clone();
        let mut scan = |text: &str| {
            let text = fold(text);
            missing.retain(|word| !text.contains(word));
            words.iter().any(|word| text.contains(word))
        };
        scan(&format!("{}/{}", self.organisation, self.label));
        if let Some(found) = &mut self.description {
            let texts = [&found.title_zh, &found.description, &found.description_zh];
            for text in texts.into_iter().flatten().chain([&found.title]) {
                scan(text);
            }
            found.variables.retain_mut(|variable| {
                let is_named = scan(&Vec::from_iter(variable.texts()).join(" "));
                let Some(profile) = &mut variable.profile else { return is_named };
                profile.values.retain(|value| scan(&Vec::from_iter(value.texts()).join(" ")));
                profile.values.truncate(5);
                is_named || !profile.values.is_empty()
            });
            found.variables.truncate(20);
        }
        let period = self.description.as_ref().and_then(Description::years);
        let is_covered = year.is_none_or(|year| period.is_some_and(|years| years.contains(year)));
        (self.unavailable || missing.is_empty() && is_covered).then_some(self)
    }
}

impl Content for Description {
    const KIND: DocumentKind = DocumentKind::Description;

    fn validate(&self) -> Result<(), InvalidDocument> {
        for title in self.title_zh.iter().chain([&self.title]) {
            check_line("title", title)?;
        }
        for text in self.description.iter().chain(&self.description_zh) {
            check_paragraphs("description", text)?;
        }
        let measured = self.profile.as_ref().and_then(|profile| profile.period);
        if self.period.into_iter().chain(measured).any(|period| !period.is_valid()) {
            return Err(invalid_period());
        }
        self.variables.iter().try_for_each(Variable::validate)
    }
}

impl Years {
    fn contains(self, year: u16) -> bool {
        self.from <= year && self.to.is_none_or(|to| year <= to)
    }

    fn is_valid(self) -> bool {
        self.from >= 1800 && (self.from..2200).contains(&self.to.unwrap_or(self.from))
    }
}

impl FromStr for Years {
    type Err = InvalidDocument;

    fn from_str(text: &str) -> Result<Self, InvalidDocument> {
        let (from, to) = text.split_once("..").unwrap_or((text, text));
        let to = (!to.is_empty()).then(|| to.parse()).transpose();
        let years = from.parse().ok().zip(to.ok()).map(|(from, to)| Self { from, to });
        years.filter(|years| years.is_valid()).ok_or_else(invalid_period)
    }
}

impl fmt::Display for Years {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}–", self.from)?;
        self.to.map_or(Ok(()), |to| write!(f, "{to}"))
    }
}

fn invalid_period() -> InvalidDocument {
    InvalidDocument::new(
        "expected a period in years, such as `2015..2024` or `2015..`",
        "时间范围须以年份表示，如 `2015..2024` 或 `2015..`",
    )
}

fn choose<'a>(language: Language, any: &'a Option<String>, zh: &'a Option<String>) -> &'a str {
    let (first, second) = if language == Language::Zh { (zh, any) } else { (any, zh) };
    first.as_deref().or(second.as_deref()).unwrap_or_default()
}

/// The part of a folded word that must occur: the category of an ICD-10 code, which is all that a
/// profile lists, or a long English word without its ending, so that `diabetic` finds `diabetes`.
fn stem(word: &str) -> &str {
    match word.as_bytes() {
        [b'a'..=b'z', b'0'..=b'9', b'0'..=b'9', b'.', ..] => &word[..3],
        letters if letters.len() >= 8 && letters.iter().all(u8::is_ascii_lowercase) => {
            &word[..word.len() - 2]
        }
        _ => word,
    }
}

/// Lowercases a text, and narrows the full-width letters that Chinese input methods produce.
fn fold(text: &str) -> String {
    let narrow = |wide| match wide {
        '！'..='～' => char::from_u32(u32::from(wide) - 0xfee0).unwrap_or(wide),
        other => other,
    };
    text.chars().map(narrow).flat_map(char::to_lowercase).collect()
}
