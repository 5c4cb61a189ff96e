//! Lists the open questions about columns, and writes answers into a schema.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::detect::Language;
use medveil_deid_core::plan::Plan;
use medveil_errors::message;
use medveil_run::{self as dataset, Answer, Question, RunOptions};
use medveil_schema::Schema;
use serde::Deserialize;
use serde_json::{Value, json};

use super::schema::declared;
use super::{Reading, Run};
use crate::fault::Fault;
use crate::inputs::Inputs;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Questions {
    plan: String,
    /// Whether it is a built-in plan that was named without a version.
    unversioned: bool,
    key: Option<PathBuf>,
    study: Option<String>,
    earlier: Vec<PathBuf>,
    subject: Option<String>,
    schema: Option<String>,
    /// The name of an answer, by `table.column`.
    answers: BTreeMap<String, String>,
    reading: Reading,
}

impl Questions {
    fn find(
        &self,
        schema: &Schema,
        inputs: &Inputs,
        cancelled: &AtomicBool,
    ) -> Result<Vec<Question>, Fault> {
        let mut options = RunOptions::default();
        (options.schema, options.require_reviewed) = (Some(schema.clone()), true);
        options.subject.clone_from(&self.subject);
        options.key.clone_from(&self.key);
        options.study.clone_from(&self.study);
        options.earlier.clone_from(&self.earlier);
        let plan = Plan::read(self.plan.as_bytes()).map_err(Fault::coded)?;
        let earlier = self.unversioned.then(|| options.earlier_version(&plan)).flatten();
        let run = dataset::Run::new(earlier.unwrap_or(plan), options)?;
        let request = run.request(inputs.paths(), Language::En)?;
        Ok(dataset::questions(&request, &self.reading.job(cancelled)?)?)
    }
}

impl Run for Questions {
    fn run(&self, inputs: &Inputs, cancelled: &AtomicBool) -> Result<Value, Fault> {
        let mut schema = declared(self.schema.as_deref())?;
        let mut questions = self.find(&schema, inputs, cancelled)?;
        // The answer about one column overrides that about its group.
        let mut answers = Vec::from_iter(&self.answers);
        answers.sort_by_key(|(_, name)| name.as_str() != "all");
        for (column, name) in answers {
            schema = choose(&questions, column, name)?.apply(&schema);
        }
        if !self.answers.is_empty() {
            questions = self.find(&schema, inputs, cancelled)?;
        }
        Ok(json!({ "questions": questions, "schema": schema.to_toml() }))
    }
}

fn choose(questions: &[Question], column: &str, name: &str) -> Result<Answer, Fault> {
    let is_about = |question: &&Question| question.is_about(column);
    let Some(question) = questions.iter().find(is_about) else {
        return Err(Fault::Data(message!(
            "table.no_column",
            "answers: no open question is about `{column}`",
            "answers：没有关于 `{column}` 的待确认问题"
        )));
    };
    let part = question.parts.iter().find(is_about).filter(|_| name != "all");
    let question = part.unwrap_or(question);
    question.answer(name).ok_or_else(|| {
        let names = Vec::from_iter(question.answers.iter().map(|answer| answer.name.as_str()));
        let names = names.join(", ");
        Fault::Data(message!(
            "schema.syntax",
            "answers: those for `{column}` are {names}, or a kind such as `age`",
            "answers：`{column}` 的可选回答为 {names}，或某一种类（如 `age`）"
        ))
    })
}
