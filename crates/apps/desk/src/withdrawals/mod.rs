//! The patients who have withdrawn from a study.
//!
//! ```text
//!  type --> draft's list --run--> Lookup --settle--> confirm --> study's record
//! ```
//!
//! Until a delivery records them, the lines are saved with their work, and move to whichever export
//! of the study is delivered next. Only the steward removes one.
//!
//! | module | job |
//! |---|---|
//! | `list` | edits the lines, and moves them between works |
//! | `lookup` | whom a run has found, and whether the steward has confirmed it |
//! | `table`, `decisions` | shows lines, and the buttons that settle them |

mod decisions;
mod list;
mod lookup;
mod table;

use axum::{Form, Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_persons::register::{Finding, Status};
use medveil_run::StudyHistory;
use medveil_web::Look;

use self::decisions::Decisions;
pub(crate) use self::lookup::{HELD, Lookup};
use crate::{
    Desk, Visitor,
    draft::Draft,
    failure::{self, FailurePage},
    form::{self, Fields},
    job::PAGE_TIMEOUT,
    needs, outcome, parts,
    run::Run,
    steps,
    tools::Failed,
    work::Work,
};

pub(crate) fn routes() -> Router<Desk> {
    Router::new().route("/data/{id}/withdrawals", get(show).post(change))
}

async fn show(visitor: Visitor, Path(id): Path<u64>) -> Result<Response, FailurePage> {
    let (look, work) = (&visitor.look, visitor.work(id)?);
    if let Some(page) = needs::detour(&work) {
        return Ok(work.redirect(page));
    }
    let Some(run) = visitor.run(&work).await? else { return Ok(work.redirect("/purpose")) };
    let Some(result) = run.job.outcome(PAGE_TIMEOUT).await else {
        let title = look.say("Looking up the withdrawals", "正在查找撤回的患者");
        return Ok(visitor.wait(&work, title, &run.job));
    };

    let (lookup, list, url) = (run.lookup(), &run.draft.withdrawn, work.url("/withdrawals"));
    let decisions = Decisions::new(look, url.clone(), list, &lookup.findings);
    let is_looked_up = result.is_ok() || lookup.findings.iter().any(|it| it.position.is_some());
    let title = look.say("Withdrawals", "撤回清单");
    Ok(visitor.page(title).body(html! {
        (steps(look, &work, "/release"))
        h1 { (title) }
        (parts::patient_data_notice(look))
        @if lookup.is_held() {
            h2 { (look.say("Decide on these lines first", "请先处理以下各行")) }
            @for finding in lookup.findings.iter().filter(|finding| finding.status.holds()) {
                (decisions.question(finding))
            }
        } @else if let Err(failed) = &result {
            (outcome::refusal(look, &work, &run, failed))
        }
        @if !is_looked_up && !list.is_empty() { (unsearched(look, list, &decisions)) }
        (settled(look, &lookup.findings, &decisions))
        form method="post" action=(url) autocomplete="off" {
            (field(look))
            p .next {
                button .quiet { (look.say("Look them up", "查找这些患者")) }
                @if !lookup.is_held() {
                    button name="next" value="release" { (look.say("Continue", "下一步")) }
                }
            }
        }
    }))
}

/// The lines that hold nothing: the new ones, and those of earlier deliveries.
fn settled(look: &Look, findings: &[Finding], decisions: &Decisions<'_>) -> Html {
    let settled = findings.iter().filter(|finding| !finding.status.holds());
    let (new, earlier): (Vec<_>, Vec<_>) = settled.partition(|finding| finding.is_new);
    let undo = |finding: &Finding| decisions.undo(finding);
    html! {
        @if !new.is_empty() {
            @let title = look.say("New with this delivery", "本次新增");
            h2 { (title) }
            (table::render(look, title, new.into_iter(), Some(&undo)))
        }
        @if !earlier.is_empty() {
            @let title = look.say("From earlier deliveries", "以往交付中已生效");
            details {
                summary { (title) " (" (earlier.len()) ")" }
                (table::render(look, title, earlier.into_iter(), Some(&undo)))
            }
        }
    }
}

/// The list of a run that has failed before it could search.
fn unsearched(look: &Look, list: &str, decisions: &Decisions<'_>) -> Html {
    html! {
        h2 { (look.say("Not looked up yet", "尚未查找")) }
        ul .checklist {
            @for line in list::lines(list) {
                li { div { bdi { (line) } } (decisions.removal(Some(line))) }
            }
        }
    }
}

async fn change(
    visitor: Visitor,
    Path(id): Path<u64>,
    Form(fields): Form<Fields>,
) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    let typed = [fields.get("dismissal"), fields.get("withdrawn")].join("\n");
    work.edit_withdrawals(fields.find("line").map(form::decode).as_deref(), &typed);
    let moves_on = fields.get("next") == "release";
    Ok(work.redirect(if moves_on { "/release" } else { "/withdrawals" }))
}

/// The field that adds lines to the list.
pub(crate) fn field(look: &Look) -> Html {
    html! { label .field {
        (look.say("Patients who have withdrawn", "已撤回同意的患者"))
        textarea name="withdrawn" rows="2" autocomplete="off" {}
        small { (look.say(
            "One patient per line, by any of their numbers. You will see whom each line finds \
             before anything is released.",
            "每行一名患者，可填写其任一编号。生成发布包之前，会先显示每行对应的患者。"
        )) }
    } }
}

/// The part of the release's form in which the steward confirms whom the new lines have found.
pub(crate) fn confirmation(look: &Look, work: &Work, run: &Run) -> Html {
    let lookup = run.lookup();
    let title = look.say("Check the withdrawals", "核对撤回的患者");
    html! {
        @if let Some(value) = lookup.confirmation().filter(|_| !run.is_delivered()) {
            section #withdrawals {
                h2 { (title) }
                (parts::patient_data_notice(look))
                (table::render(look, title, lookup.new_findings(), None))
                label .check {
                    input type="checkbox" name=(CONFIRMATION) value=(value) required
                        autocomplete="off";
                    (look.say("Each line has found the right patient", "每行对应的患者均无误"))
                }
            }
        }
        @if !lookup.findings.is_empty() || !run.draft.withdrawn.is_empty() {
            p { a href=(work.url("/withdrawals")) {
                (look.say("Change the withdrawals", "修改撤回清单"))
            } }
        }
    }
}

/// Stands in for the results of a run whose list holds the release.
pub(crate) fn held_notice(look: &Look, work: &Work) -> Html {
    html! { div .notice role="alert" {
        p { (look.say(
            "The release waits until every withdrawal names exactly one patient, or is dismissed.",
            "撤回清单的每一行都对应唯一的患者或被忽略后，才能生成发布包。"
        )) }
        a .button href=(work.url("/withdrawals")) {
            (look.say("Settle the withdrawals", "处理撤回清单"))
        }
    } }
}

/// The withdrawals in a study's record, and the works with further ones.
pub(crate) fn of_study(visitor: &Visitor, study: &Draft) -> Html {
    let look = &visitor.look;
    let stored = StudyHistory::withdrawals(&study.key, &study.study()).map_err(Failed::coded);
    let findings = stored.as_deref().unwrap_or_default().iter();
    let (open, in_force): (Vec<_>, Vec<_>) = findings
        .filter(|finding| finding.status != Status::Consents)
        .partition(|finding| finding.status.holds());
    let works = visitor.desk.works_with_withdrawals(study);
    let title = look.say("Withdrawals in force", "现行的撤回");
    html! {
        h2 { (look.say("Withdrawals", "撤回清单")) }
        @if let Err(failed) = &stored { (failure::details(look, failed)) }
        @for work in &works {
            p .notice {
                (look.say(
                    "Withdrawals wait for the delivery of ", "以下数据中填写的撤回尚未生效："
                ))
                a .name href=(work.url("/withdrawals")) { bdi { (work.title()) } }
            }
        }
        @if !open.is_empty() {
            p .notice {
                (look.say("Lines to settle with the next delivery: ", "须在下次交付时处理的行数："))
                (open.len())
            }
        }
        @if !in_force.is_empty() {
            details {
                summary {
                    (title) " (" (in_force.len()) ") "
                    small { (look.say("Shows patient data", "将显示患者数据")) }
                }
                (table::render(look, title, in_force.into_iter(), None))
            }
        } @else if stored.is_ok() {
            p .note { (look.say(
                "None is in force. Enter withdrawals after adding the next export.",
                "目前没有生效的撤回。添加下一批导出数据后即可填写。"
            )) }
        }
    }
}

/// Asks before a work is removed with withdrawals that nothing else has.
pub(crate) fn ask_to_discard(visitor: &Visitor, work: &Work, list: &str) -> Response {
    let look = &visitor.look;
    let title = look.say("Discard these withdrawals too?", "是否连同这些撤回一并放弃？");
    visitor.page(title).body(html! {
        h1 { (title) }
        (parts::patient_data_notice(look))
        p { (look.say(
            "They were entered with these files. Those that no release has recorded would be \
             lost, and their patients delivered. To keep them, add the study's next export first: \
             they move to it.",
            "这些撤回是随这批文件填写的。其中尚未随发布包记录的将会丢失，相应患者的数据仍会被交付。\
             如需保留，请先添加本研究的下一批导出数据，撤回会随之转入。"
        )) }
        ul .notes.name { @for line in list::lines(list) { li { bdi { (line) } } } }
        form .next method="post" action=(work.url("/remove")) {
            a .button href="/" { (look.say("Keep them", "保留")) }
            button .danger name="discard" value=(work.draft().0) {
                (look.say("Discard files and withdrawals", "放弃文件和撤回"))
            }
        }
    })
}

/// The name of the box that confirms.
pub(crate) const CONFIRMATION: &str = "found";
