//! A query, with the sections that define a study.

use std::collections::BTreeMap;

use medveil_cohort::{AnalysisSet, ColumnFormat};
use medveil_errors::{Coded, Message, parser_error, phrase};
use medveil_report::Words;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::error::JobError;
use crate::model_options::ModelOptions;
use crate::question::{LONGEST, Question};
use crate::rules::Rules;
use crate::study::Keys;
use crate::table_one::TableOneOptions;

/// A [`Question`] with optional further sections. Every question file is a query file, and has the
/// same digest as either.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct Query {
    #[serde(flatten)]
    pub question: Question,
    /// The analysis set that the question names in `from`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub analysis_set: Option<AnalysisSet>,
    /// How raw columns are read, if there is no analysis set.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub columns: BTreeMap<String, ColumnFormat>,
    /// The `[model]` section.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub model: Option<ModelOptions>,
    /// The `[table-one]` section.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) table_one: Option<TableOneOptions>,
    /// The further analyses, if the query is a study.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) analysis: Vec<Keys>,
    /// Identifies the study of which the query is one analysis.
    #[serde(skip)]
    pub(crate) study: Option<u64>,
}

/// A query file, split into the added sections and the keys of the question.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Sections {
    /// A definition, or the name of its file.
    analysis_set: Option<serde_json::Value>,
    #[serde(default)]
    columns: BTreeMap<String, ColumnFormat>,
    model: Option<ModelOptions>,
    table_one: Option<TableOneOptions>,
    #[serde(default)]
    analysis: Vec<Keys>,
    #[serde(flatten)]
    question: serde_json::Value,
}

impl Query {
    /// Parses and validates a query in TOML or JSON.
    ///
    /// # Errors
    /// The first invalid part.
    pub fn parse(text: &str) -> Result<Query, JobError> {
        Query::parse_with(text, no_file)
    }

    /// Like [`parse`](Query::parse). `load` returns the text of the file that `analysis-set` names.
    ///
    /// # Errors
    /// The first invalid part, and the error of `load`.
    pub fn parse_with(
        text: &str,
        load: impl FnOnce(&str) -> Result<String, Message>,
    ) -> Result<Query, JobError> {
        let sections: Sections = deserialize(text)?;
        if sections.is_plain() {
            return Question::parse(text).map(Query::from);
        }
        let query = Query::from_sections(sections, load)?;
        query.check().map(|()| query)
    }

    /// The unchecked query with these keys.
    pub(crate) fn from_keys(keys: Keys) -> Result<Query, JobError> {
        let sections = Sections::deserialize(serde_json::Value::from_iter(keys)).map_err(syntax)?;
        Query::from_sections(sections, no_file)
    }

    fn from_sections(
        sections: Sections,
        load: impl FnOnce(&str) -> Result<String, Message>,
    ) -> Result<Query, JobError> {
        let Sections { analysis_set, columns, model, table_one, analysis, question } = sections;
        let resolve = |section| match section {
            serde_json::Value::String(file) => load(&file)
                .and_then(|text| deserialize(&text).map_err(|error| error.to_message()))
                .map_err(|problem| problem.located(&file)),
            inline => {
                AnalysisSet::deserialize(inline).map_err(|error| parser_error(&error.to_string()))
            }
        };
        let analysis_set = analysis_set.map(resolve).transpose();
        let analysis_set = analysis_set.map_err(|why| JobError::question("analysis-set", why))?;
        let question = Question::deserialize(question).map_err(syntax)?;
        Ok(Query { question, analysis_set, columns, model, table_one, analysis, study: None })
    }

    /// The canonical, self-contained form, which is submitted to the hospitals.
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("a query has string keys only")
    }

    /// The digest that names the query on a ledger: SHA-256 of [`to_json`](Query::to_json).
    pub fn digest(&self) -> [u8; 32] {
        Sha256::digest(self.to_json()).into()
    }

    /// Describes the query in plain words.
    pub fn in_words(&self) -> Words {
        let mut words = self.question.in_words();
        let model = self.model.iter().map(ModelOptions::in_words);
        let sections = model.chain(self.table_one.iter().map(TableOneOptions::in_words));
        for section in sections.filter(|section| !section.en.is_empty()) {
            words.en += &format!(" {}", section.en);
            words.zh += &section.zh;
        }
        self.describe_analyses(self.describe_inputs(words))
    }

    /// Whether the answer would have exact figures about variables that the researcher has derived.
    /// No guard sees through these, so a person must read the query.
    pub fn needs_review(&self, rules: Rules) -> bool {
        self.analysis_set.is_some() && self.question.privacy.is_none() && !rules.is_noisy()
    }

    pub(crate) fn check(&self) -> Result<(), JobError> {
        if !self.analysis.is_empty() {
            return self.check_study();
        }
        self.question.check()?;
        self.table_one.iter().try_for_each(|table| table.check(&self.question))?;
        self.check_inputs()?;
        self.model.iter().try_for_each(|model| model.check(&self.question))
    }

    /// Validates the query, and that it is the one of a job's terms.
    pub(crate) fn check_against(&self, agreed: &Question) -> Result<(), JobError> {
        self.check()?;
        if self.question != *agreed {
            return Err(JobError::Protocol(phrase!(
                "the query does not match the terms of the job",
                "查询与任务约定不符",
            )));
        }
        Ok(())
    }
}

impl Sections {
    fn is_plain(&self) -> bool {
        self.analysis_set.is_none()
            && self.columns.is_empty()
            && self.model.is_none()
            && self.table_one.is_none()
            && self.analysis.is_empty()
    }
}

impl From<Question> for Query {
    fn from(question: Question) -> Query {
        Query {
            question,
            analysis_set: None,
            columns: BTreeMap::new(),
            model: None,
            table_one: None,
            analysis: Vec::new(),
            study: None,
        }
    }
}

/// Deserializes TOML or JSON of a limited size.
pub(crate) fn deserialize<T: DeserializeOwned>(text: &str) -> Result<T, JobError> {
    if text.len() > LONGEST {
        return Err(JobError::Syntax(phrase!(
            "it is longer than {LONGEST} bytes",
            "超过 {LONGEST} 字节"
        )));
    }
    medveil_deid_core::input::parse(text).map_err(JobError::Syntax)
}

fn no_file(_: &str) -> Result<String, Message> {
    Err(phrase!("expected the definition itself, not a file name", "应为定义本身，而非文件名"))
}

fn syntax(error: impl std::fmt::Display) -> JobError {
    JobError::Syntax(parser_error(&error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::question::TEMPLATES;

    #[test]
    fn a_plain_question_keeps_its_digest() {
        for (name, template) in TEMPLATES {
            let question = Question::parse(template).unwrap();
            assert_eq!(Query::parse(template).unwrap().digest(), question.digest(), "{name}");
        }
    }

    #[test]
    fn a_section_changes_the_digest_and_survives_submission() {
        let query = Query::parse(&format!("{}\n[model]", TEMPLATES[2].1)).unwrap();
        assert_ne!(query.digest(), query.question.digest());
        assert_eq!(Query::parse(&query.to_json()).unwrap(), query);
    }
}
