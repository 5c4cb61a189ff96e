//! `--answer`, which settles a doubt of the check without confirming the column.

use medveil_errors::message;
use medveil_run::{Answer, Question};
use medveil_schema::Schema;

use crate::failure::Failure;

pub(super) fn apply(
    texts: &[String],
    questions: &[Question],
    schema: &Schema,
) -> Result<Schema, Failure> {
    let answers = texts.iter().map(|text| parse(text, questions));
    let mut answers: Vec<Answer> = answers.collect::<Result<_, _>>()?;
    // The answer about one column overrides that about its group.
    answers.sort_by_key(|answer| answer.name != "all");
    Ok(answers.iter().fold(schema.clone(), |schema, answer| answer.apply(&schema)))
}

/// Reads `TABLE.COLUMN=ANSWER`. Without an answer, the proposed one applies. Only `all` answers for
/// the other columns of a group.
fn parse(text: &str, questions: &[Question]) -> Result<Answer, Failure> {
    let find = |name: &str| about(name, questions);
    let (name, answer) = match text.rsplit_once('=') {
        Some(parts) if find(text).is_none() => parts,
        _ => (text, ""),
    };
    let Some(question) = find(name) else {
        let name = name.escape_debug().to_string();
        return Err(Failure::invalid(message!(
            "table.no_column",
            "--answer: no open question is about `{name}`; the column is gone, misspelt or \
             already answered",
            "--answer：没有关于 `{name}` 的待确认问题；该列可能已不存在、拼写有误或已回答"
        )));
    };
    let question = about(name, &question.parts).filter(|_| answer != "all").unwrap_or(question);
    choose(question, answer).ok_or_else(|| {
        let names: Vec<&str> = question.answers.iter().map(|answer| answer.name.as_str()).collect();
        let (name, names) = (&question.columns[0], names.join(", "));
        Failure::invalid(message!(
            "schema.syntax",
            "--answer: the answers for `{name}` are {names}, or a kind such as `age`",
            "--answer：`{name}` 的可选回答为 {names}，或某一种类（如 `age`）"
        ))
    })
}

fn about<'a>(column: &str, questions: &'a [Question]) -> Option<&'a Question> {
    questions.iter().find(|question| question.is_about(column))
}

fn choose(question: &Question, name: &str) -> Option<Answer> {
    match name {
        "" | "all" => question.answers.first().cloned(),
        _ => question.answer(name),
    }
}
