//! The page of open questions about columns. Answers become corrections of the schema.

use axum::{Form, Router, extract::Path, response::Response, routing::get};
use maud::{Markup, html};
use medveil_run::Question;
use medveil_web::Look;

use crate::{
    Desk, Visitor,
    columns::PATIENCE,
    failure::FailurePage,
    form::{self, Fields},
    outcome, parts, steps,
    work::Work,
};

pub(super) fn routes() -> Router<Desk> {
    Router::new().route("/data/{id}/questions", get(show).post(save))
}

/// Says how many questions are open, with a link to them. It shows no patient data.
pub(crate) fn notice(look: &Look, work: &Work, open: usize) -> Markup {
    html! {
        @if open > 0 {
            p {
                a .button.quiet href=(work.url("/questions")) {
                    (look.say("Open questions about columns", "待确认的列")) " (" (open) ")"
                }
                " " small { (look.say("Shows sample values", "将显示取值样例")) }
            }
        }
    }
}

async fn show(visitor: Visitor, Path(id): Path<u64>) -> Result<Response, FailurePage> {
    let (look, work) = (&visitor.look, visitor.work(id)?);
    let Some(run) = visitor.run(&work)? else { return Ok(work.redirect("/purpose")) };
    let Some(result) = run.job.outcome(PATIENCE).await else {
        return Ok(visitor.wait(&work, look.say("Updating the preview", "正在更新预览"), &run.job));
    };
    let output = result.clone().unwrap_or_default();
    let title = look.say("Questions about columns", "关于列的问题");
    Ok(visitor.page(title).body(html! {
        (steps(look, &work, "/review"))
        h1 { (title) }
        @if let Err(failed) = &result {
            (outcome::refusal(look, &work, &run, failed))
        } @else if output.questions.is_empty() {
            p { (look.say("No question is open.", "没有待确认的问题。")) }
        } @else {
            (parts::patient_data_notice(look))
            form method="post" action=(work.url("/questions")) data-private {
                (form::revision(run.revision))
                @for question in &output.questions {
                    @if question.parts.is_empty() {
                        (fields(look, question))
                    } @else {
                        (group(look, question))
                    }
                }
                p .next { button { (look.say("Save answers", "保存回答")) } }
            }
        }
        p { a .button.quiet href=(work.url("/plan")) { (look.say("Back", "返回")) } }
    }))
}

fn fields(look: &Look, question: &Question) -> Markup {
    let (name, comma) = (field_name(question), look.say(", ", "、"));
    let facts = [
        (look.say("Evidence", "依据"), question.evidence.in_language(look.language).to_owned()),
        (look.say("Values", "取值"), question.samples.join(comma)),
        (look.say("For now", "目前"), question.meanwhile.in_language(look.language).to_owned()),
    ];
    html! {
        fieldset .panel {
            legend .name { bdi { (question.columns.join(comma)) } }
            (parts::facts(facts.map(|(label, text)| (label.to_owned(), html! { bdi { (text) } }))))
            @for (at, answer) in question.answers.iter().enumerate() {
                label .check {
                    input type="radio" name=(name) value=(answer.name);
                    span {
                        code { (answer.name) } " " (answer.meaning.in_language(look.language))
                        @if at == 0 { " " b { (look.say("(proposed)", "（建议）")) } }
                    }
                }
            }
            label .check {
                input type="radio" name=(name) value="" checked;
                (look.say("Leave it open", "暂不回答"))
            }
        }
    }
}

/// Columns that share a doubt: one answer for all, and a choice for each exception.
fn group(look: &Look, question: &Question) -> Markup {
    let comma = look.say(", ", "、");
    html! {
        fieldset .panel {
            legend {
                (look.say("These columns ", "以下各列"))
                (question.evidence.in_language(look.language))
            }
            @for part in &question.parts {
                p {
                    label {
                        bdi .name { (part.columns.join(comma)) } " "
                        select name=(field_name(part)) {
                            option value="" { (look.say("No answer of its own", "不单独回答")) }
                            @for (at, answer) in part.answers.iter().enumerate() {
                                option value=(answer.name) {
                                    (answer.name) ": " (answer.meaning.in_language(look.language))
                                    @if at == 0 { " " (look.say("(proposed)", "（建议）")) }
                                }
                            }
                        }
                    }
                    small {
                        bdi { (part.samples.join(comma)) } (look.say("; for now ", "；目前"))
                        (part.meanwhile.in_language(look.language))
                    }
                }
            }
            label .check {
                input type="checkbox" name=(field_name(question)) value="all";
                (look.say("Accept the proposals for the other columns", "其余各列采用建议"))
            }
        }
    }
}

async fn save(
    visitor: Visitor,
    Path(id): Path<u64>,
    Form(fields): Form<Fields>,
) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    let Some(run) = visitor.run(&work)? else { return Ok(work.redirect("/purpose")) };
    // If another tab has changed the run, questions that it no longer asks need no answer.
    let output = run.job.finished().await.unwrap_or_default();
    let answer = |question: &Question| question.answer(fields.find(&field_name(question))?);
    Ok(visitor.save(&work, &fields, "/questions", |draft| {
        // The answer about one column overrides that about its group.
        let parts = output.questions.iter().flat_map(|group| &group.parts);
        for given in output.questions.iter().chain(parts).filter_map(answer) {
            draft.corrections.answer(&given);
        }
    }))
}

fn field_name(question: &Question) -> String {
    let scope = if question.parts.is_empty() { "answer" } else { "group" };
    format!("{scope}.{}", question.columns[0])
}
