//! A study: the analyses of one paper in one query, and so in one job.
//!
//! The ledger sees a single question, so there is one approval and at most one review. The analyses
//! are answered in turn, and each is compared with those before it like any later query.

use std::collections::BTreeMap;

use medveil_errors::{Coded as _, Message, phrase};
use medveil_words::{Words, words};
use serde::Serialize;
use serde_json::Value;

use crate::answer::Answer;
use crate::doubt::Doubt;
use crate::error::JobError;
use crate::query::Query;
use crate::question::{Kind, Question};

/// The most analyses of a study, the first included.
pub(crate) const MOST_ANALYSES: usize = 64;

/// The keys that define a study's patients. An analysis with a `kind` takes them from the first.
const POPULATION: [&str; 7] =
    ["from", "patient", "where", "patients-with", "patients-without", "analysis-set", "columns"];

/// An `[[analysis]]` as it is written. Only its own keys take room on the ledger.
pub(crate) type Keys = BTreeMap<String, Value>;

/// A further analysis in an answer.
#[derive(Clone, Serialize)]
#[serde(untagged)]
pub(crate) enum Analysis {
    Answered {
        #[serde(skip)]
        question: Box<Question>,
        #[serde(flatten)]
        answer: Box<Answer>,
    },
    Refused {
        title: String,
        refused: Words,
    },
}

impl Query {
    /// The analyses as queries of their own, unchecked. An ordinary query is its only analysis.
    pub(crate) fn analyses(&self) -> Result<Vec<Query>, JobError> {
        if self.analysis.is_empty() {
            return Ok(vec![self.clone()]);
        }
        let study = self.digest().first_chunk().copied().map(u64::from_be_bytes);
        let mut all = vec![Query { analysis: Vec::new(), study, ..self.clone() }];
        let mut base = all[0].keys();
        let mut population = base.clone();
        population.retain(|key, _| POPULATION.contains(&&**key));

        for (index, own) in (1..).zip(&self.analysis) {
            if !own.contains_key("title") || own.keys().any(|key| key.starts_with("analysis")) {
                return Err(invalid(
                    index,
                    phrase!(
                        "it needs a `title`, and cannot have an `analysis-set` or `analysis`",
                        "须设置 `title`，且不能设置 `analysis-set` 或 `analysis`"
                    ),
                ));
            }
            let mut keys = if own.contains_key("kind") { population.clone() } else { base.clone() };
            keys.extend(own.clone());
            if own.contains_key("kind") {
                base.clone_from(&keys);
            }
            let mut query =
                Query::from_keys(keys).map_err(|error| invalid(index, error.to_message()))?;
            if !own.contains_key("columns") {
                query.drop_unused_columns();
            }
            all.push(Query { study, ..query });
        }
        Ok(all)
    }

    /// The study of this query and `further` ones, each of which keeps its own patients.
    ///
    /// # Errors
    /// They are too many, or one cannot be part of a study.
    pub fn followed_by(mut self, further: &[Query]) -> Result<Query, JobError> {
        let first = self.keys();
        for mut own in further.iter().map(Query::keys) {
            for key in POPULATION {
                if own.get(key) == first.get(key) {
                    own.remove(key);
                } else {
                    own.entry(key.to_owned()).or_insert_with(|| match first.get(key) {
                        Some(Value::Array(_)) => serde_json::json!([]),
                        Some(Value::Object(_)) => serde_json::json!({}),
                        _ => Value::Null,
                    });
                }
            }
            self.analysis.push(own);
        }
        self.check().map(|()| self)
    }

    fn keys(&self) -> Keys {
        serde_json::from_str(&self.to_json()).expect("a query is an object")
    }

    pub(crate) fn check_study(&self) -> Result<(), JobError> {
        if self.analysis.len() >= MOST_ANALYSES {
            let problem = phrase!(
                "a study has at most {MOST_ANALYSES} analyses",
                "一项研究最多包含 {MOST_ANALYSES} 项分析"
            );
            return Err(JobError::question("analysis", problem));
        }
        for (index, query) in self.analyses()?.iter().enumerate() {
            query.check().map_err(|error| invalid(index, error.to_message()))?;
            let question = &query.question;
            if question.privacy.is_some() || question.kind == Kind::Learning {
                return Err(invalid(
                    index,
                    phrase!(
                        "`privacy` and learning need a query of their own",
                        "`privacy` 和模型训练须单独提交查询"
                    ),
                ));
            }
            if question.has_common_baseline() {
                return Err(invalid(
                    index,
                    phrase!(
                        "in a study, a Cox model needs baseline = \"hospital\"",
                        "研究中的 Cox 模型须设置 baseline = \"hospital\""
                    ),
                ));
            }
        }
        Ok(())
    }

    /// Appends a line for each further analysis, so that whoever approves the study reads them all.
    pub(crate) fn describe_analyses(&self, mut text: Words) -> Words {
        for (number, query) in (1..).zip(self.analyses().unwrap_or_default()).skip(1) {
            let Words { en, zh } = Query { analysis_set: None, ..query }.in_words();
            text.en += &format!("\nAnalysis {number}: {en}");
            text.zh += &format!("\n分析 {number}：{zh}");
        }
        text
    }
}

impl Answer {
    /// Explains one of the [doubts](Answer::doubts) to a reviewer, with the analyses of a study
    /// that raise it.
    pub fn explain(&self, doubt: Doubt) -> Words {
        let first = doubt != Doubt::Partial && self.first_doubts.contains(&doubt);
        let further = self.analyses.iter().map(|analysis| match analysis {
            Analysis::Answered { answer, .. } => answer.doubts.contains(&doubt),
            Analysis::Refused { .. } => doubt == Doubt::Partial,
        });
        let numbered = (1_u32..).zip(std::iter::once(first).chain(further));
        let numbers = numbered.filter(|(_, raises)| *raises).map(|(number, _)| number.to_string());
        let (Words { en, zh }, numbers) = (doubt.words(), Vec::from_iter(numbers).join(", "));
        if numbers.is_empty() {
            return words(en, zh);
        }
        words(format!("analysis {numbers}: {en}"), format!("分析 {numbers}：{zh}"))
    }

    /// Adds the next analysis of a study, with its doubts and its entries for the history.
    pub(crate) fn add_analysis(&mut self, question: Question, outcome: Result<Answer, Words>) {
        if self.analyses.is_empty() {
            self.first_doubts.clone_from(&self.doubts);
        }
        self.analyses.push(match outcome {
            Ok(mut answer) => {
                self.people.append(&mut answer.people);
                self.doubts.extend(&answer.doubts);
                Analysis::Answered { question: question.into(), answer: answer.into() }
            }
            Err(refused) => Analysis::Refused { title: question.title, refused },
        });
        self.doubts.sort_unstable();
        self.doubts.dedup();
    }
}

impl Analysis {
    pub(crate) fn title(&self) -> &str {
        match self {
            Analysis::Answered { answer, .. } => &answer.title,
            Analysis::Refused { title, .. } => title,
        }
    }
}

/// The reason to print for an analysis that has no answer. Any other error ends the study.
pub(crate) fn refusal(error: JobError) -> Result<Words, JobError> {
    let cause = if let JobError::At { error, .. } = &error { error } else { &error };
    if !matches!(
        cause,
        JobError::Disclosure(_)
            | JobError::Doubted(_)
            | JobError::Singular
            | JobError::Question { .. }
    ) {
        return Err(error);
    }
    let Words { en, zh } = error.to_message().into();
    Ok(match Doubt::from_error(&error).map(Doubt::name) {
        Some(name) => words(format!("{en} ({name})"), format!("{zh}（{name}）")),
        None => words(en, zh),
    })
}

fn invalid(index: usize, problem: Message) -> JobError {
    JobError::question(format!("analysis {}", index + 1), problem)
}
