//! The protected figures in a dataset's description.
//!
//! Every figure is a number of patients, with noise and rounded. It is absent if it is small.

use medveil_words::Language;

use crate::Years;
use crate::document::{InvalidDocument, check_line};
use crate::message::messages;

messages! {
    /// The size and the period of a dataset, without the patients who have refused.
    #[derive(Default, PartialEq)]
    pub struct DatasetProfile {
        /// The approximate number of patients. Absent if there are few.
        pub patients: Option<u64>,
        /// The first and the last year in which many patients have records.
        pub period: Option<Years>,
    }

    /// The completeness and the distribution of a variable, in approximate numbers of patients.
    #[derive(Default, PartialEq)]
    pub struct VariableProfile {
        /// The patients who have a value in at least one record. Absent if there are few.
        pub with_value: Option<u64>,
        /// The other patients of the table. Absent if there are few.
        pub without_value: Option<u64>,
        /// The common codes, terms or tests, the most common first.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub values: Vec<CommonValue>,
        /// The common years, or ranges of each patient's first number, in ascending order.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub ranges: Vec<CommonRange>,
    }

    /// A code, term or test that many patients have.
    #[derive(Default, PartialEq)]
    pub struct CommonValue {
        pub value: String,
        /// The name of a test, or the ICD-10 block of a diagnosis.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub name: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub name_zh: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub unit: Option<String>,
        pub patients: u64,
        /// The common ranges of each patient's first result of a test.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub ranges: Vec<CommonRange>,
    }

    /// A year, or a range of numbers that excludes its upper end.
    #[derive(PartialEq)]
    pub struct CommonRange {
        pub range: String,
        pub patients: u64,
    }
}

impl VariableProfile {
    pub(crate) fn validate(&self) -> Result<(), InvalidDocument> {
        check_ranges(&self.ranges)?;
        self.values.iter().try_for_each(CommonValue::validate)
    }
}

impl CommonValue {
    /// The name for a reader of this language.
    pub fn name_in(&self, language: Language) -> Option<&str> {
        self.name_zh.as_deref().filter(|_| language == Language::Zh).or(self.name.as_deref())
    }

    /// Checks the texts.
    ///
    /// # Errors
    /// One is empty, too long, or has a control character.
    pub fn validate(&self) -> Result<(), InvalidDocument> {
        check_ranges(&self.ranges)?;
        let mut texts = self.texts().chain(self.unit.as_deref());
        texts.try_for_each(|text| check_line("profile", text))
    }

    /// The texts by which a search finds it.
    pub(crate) fn texts(&self) -> impl Iterator<Item = &str> {
        [&self.value].into_iter().chain(&self.name).chain(&self.name_zh).map(String::as_str)
    }
}

fn check_ranges(ranges: &[CommonRange]) -> Result<(), InvalidDocument> {
    ranges.iter().try_for_each(|common| check_line("profile", &common.range))
}
