//! `medveil review`: shows the open questions about an extract, and records the answers.

use std::io::{self, IsTerminal, Write};
use std::path::Path;

use medveil_errors::message;
use medveil_run::{self as dataset, Answer, Question, Run, RunOptions};
use medveil_schema::Schema;
use serde_json::json;

use super::plan_file::{load_plan, load_schema, version_of_study};
use super::{job, write_new};
use crate::args::ReviewArgs;
use crate::console::{Console, interruptible, wrap};
use crate::failure::Failure;

/// Lists the questions, after applying the answers from the command line. At a terminal it asks.
pub fn run(args: &ReviewArgs, console: &Console) -> Result<(), Failure> {
    let file = args.schema.as_deref();
    let mut schema = load_schema(file.filter(|file| file.exists()))?;
    let mut questions = find_questions(args, &schema, console)?;
    let is_interactive = io::stdin().is_terminal() && io::stdout().is_terminal() && !args.json;
    let prompts = is_interactive && file.is_some() && args.answer.is_empty();
    let answers = match prompts {
        true => {
            let mut given = Vec::new();
            prompt(&questions, &mut given, console)?;
            given
        }
        false => {
            let given = args.answer.iter().map(|text| parse(text, &questions));
            let mut given: Vec<Answer> = given.collect::<Result<_, _>>()?;
            // The answer about one column overrides that about its group.
            given.sort_by_key(|answer| answer.name != "all");
            given
        }
    };
    if let Some(file) = file {
        schema = answers.iter().fold(schema, |schema, answer| answer.apply(&schema));
        if !answers.is_empty() {
            // Answers that contradict each other fail here, before the file is changed.
            questions = find_questions(args, &schema, console)?;
        }
        if !answers.is_empty() || !file.exists() {
            write_new(file, schema.to_toml().as_bytes(), true, false)?;
        }
    }
    if args.json {
        return console.json(&json!({ "answered": answers.len(), "questions": questions }));
    }
    if !prompts {
        for (number, question) in (1..).zip(&questions) {
            console.print(describe(number, question, console))?;
        }
    }
    conclude(&questions, file.filter(|_| !answers.is_empty()), console);
    Ok(())
}

fn find_questions(
    args: &ReviewArgs,
    schema: &Schema,
    console: &Console,
) -> Result<Vec<Question>, Failure> {
    let mut options = RunOptions::default();
    (options.schema, options.require_reviewed) = (Some(schema.clone()), true);
    options.subject.clone_from(&args.subject);
    options.key.clone_from(&args.key);
    options.study.clone_from(&args.study);
    options.earlier.clone_from(&args.earlier);
    let plan = version_of_study(load_plan(&args.plan)?, &args.plan, &options, console);
    let run = Run::new(plan, options).map_err(Failure::invalid)?;
    let request = run.request(&args.inputs, console.language()).map_err(Failure::invalid)?;
    let cancelled = interruptible();
    Ok(dataset::questions(&request, &job(&args.run, &cancelled, &|_| ()))?)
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
    questions.iter().find(|question| question.columns.iter().any(|own| own == column))
}

fn choose(question: &Question, name: &str) -> Option<Answer> {
    match name {
        "" | "all" => question.answers.first().cloned(),
        _ => question.answer(name),
    }
}

/// Asks each question in turn, and adds the answers. Returns whether the steward wants to go on.
fn prompt(
    questions: &[Question],
    answers: &mut Vec<Answer>,
    console: &Console,
) -> Result<bool, Failure> {
    for (number, question) in (1..).zip(questions) {
        let request = match question.parts.is_empty() {
            true => console.text(
                "    answer (Enter: the proposed one; skip; quit)> ",
                "    回答（回车：采用建议；skip：跳过；quit：结束）> ",
            ),
            false => console.text(
                "    answer (Enter: all as proposed; each: one by one; skip; quit)> ",
                "    回答（回车：全部采用建议；each：逐列回答；skip：跳过；quit：结束）> ",
            ),
        };
        console.print(describe(number, question, console))?;
        loop {
            let mut out = io::stdout();
            write!(out, "{request}").and_then(|()| out.flush()).map_err(Failure::invalid)?;
            let line = io::stdin().lines().next().transpose().map_err(Failure::invalid)?;
            match line.as_deref().map(str::trim) {
                None | Some("quit") => return Ok(false),
                Some("skip") => break,
                Some("each") if !question.parts.is_empty() => {
                    if !prompt(&question.parts, answers, console)? {
                        return Ok(false);
                    }
                    break;
                }
                Some(name) => {
                    if let Some(answer) = choose(question, name) {
                        answers.push(answer);
                        break;
                    }
                }
            }
        }
    }
    Ok(true)
}

/// A group as its shared doubt, and a line for each column with its proposal and values.
fn describe_group(number: usize, group: &Question, console: &Console) -> String {
    let (language, comma) = (console.language(), console.text(", ", "、"));
    let (doubt, now) =
        (group.evidence.in_language(language), group.meanwhile.in_language(language));
    let (these, meanwhile) =
        (console.text("These columns ", "以下各列"), console.text("; for now ", "；目前"));
    let line = |part: &Question| {
        let names: Vec<&str> = part.answers.iter().map(|answer| answer.name.as_str()).collect();
        let (columns, values) = (part.columns.join(comma), part.samples.join(comma));
        wrap(&format!("    {columns} [{}]: {values}", names.join("|")), 8) + "\n"
    };
    let title = wrap(&format!("{number:>2}. {these}{doubt}{meanwhile}{now}"), 4);
    format!("{title}\n{}", group.parts.iter().map(line).collect::<String>())
}

fn describe(number: usize, question: &Question, console: &Console) -> String {
    if !question.parts.is_empty() {
        return describe_group(number, question, console);
    }
    let (language, comma) = (console.language(), console.text(", ", "、"));
    let answer = |answer: &Answer| {
        let meaning = answer.meaning.in_language(language);
        format!("{}{}{meaning}{}", answer.name, console.text(" (", "（"), console.text(")", "）"))
    };
    let others: Vec<String> = question.answers.iter().skip(1).map(answer).collect();
    let lines = [
        (console.text("evidence: ", "依据："), question.evidence.in_language(language).to_owned()),
        (console.text("values:   ", "取值："), question.samples.join(comma)),
        (console.text("for now:  ", "目前："), question.meanwhile.in_language(language).to_owned()),
        (
            console.text("proposed: ", "建议："),
            question.answers.iter().take(1).map(answer).collect(),
        ),
        (console.text("or:       ", "其他："), others.join(comma)),
    ];
    let indent = 4 + console::measure_text_width(lines[0].0);
    let lines = lines.iter().filter(|(_, text)| !text.is_empty());
    let body = lines.map(|(label, text)| wrap(&format!("    {label}{text}"), indent) + "\n");
    let title = wrap(&format!("{number:>2}. {}", question.columns.join(comma)), 4);
    format!("{title}\n{}", body.collect::<String>())
}

fn conclude(questions: &[Question], written: Option<&Path>, console: &Console) {
    if let Some(file) = written {
        let advice = console.text(
            "has the answers; pass it to `deid --schema`, also with later extracts",
            "已保存回答；请交给 `deid --schema`，以后的数据也可沿用",
        );
        console.wrapped(format_args!("{} {advice}", file.display()));
    }
    if questions.is_empty() {
        return console.note(console.text("no question is open", "没有待确认的问题"));
    }
    console.wrapped(format_args!(
        "{}{}",
        console.count(questions.len(), ["question is open", "questions are open", "个问题待确认"]),
        console.text(
            "; answer with --schema FILE, at a terminal or with --answer TABLE.COLUMN=ANSWER. \
             The first answer in brackets is the proposed one, and TABLE.COLUMN=all accepts the \
             proposals of a whole group. The values shown are patient data.",
            "；请加 --schema FILE，在终端中逐一回答，或用 --answer 表.列=回答。\
             方括号中的第一项为建议；表.列=all 表示整组采用建议。所示取值为患者数据。"
        )
    ));
}
