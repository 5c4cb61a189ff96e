//! The one page of a review: the outputs, beside the script and everything released before.

use maud::{Html, html};
use medveil_enclave::check::{Checked, LOG};
use medveil_enclave::report::{self, both};
use medveil_enclave::{Held, Holdings, RunView, Status};
use medveil_page::{name, say};

use crate::pages::{self, Place};

pub(crate) fn page(view: &RunView, held: &Held, place: &Place) -> Html {
    let RunView { purpose, run, submission, earlier, .. } = view;
    html! {
        (pages::heading(run, place))
        p { (say("Purpose of the study: ", "研究目的：")) (name(purpose)) }
        div .verdict { div {
            p .say { (both(report::outcome(held.outcome))) }
            p { (say(
                "Approve a file only if it serves the purpose and tells nothing about one patient, \
                 also when compared with earlier outputs. The checks cannot find records that a \
                 script encodes on purpose, so refuse a script that you do not understand.",
                "文件须符合研究目的，且即使与此前的结果对比也不会暴露单个患者，才可批准。\
                 自动检查无法发现脚本蓄意编码的记录；看不懂的脚本请拒绝。",
            )) }
        } }
        div .review {
            section { (decision_forms(held, &view.declined, &place.token)) }
            section {
                (pages::script(&submission.script))
                h2 { (say("Earlier outputs", "此前放行的结果")) }
                @if earlier.is_empty() { p { (say("Nothing has left yet.", "暂无。")) } }
                @for (at, (other, outputs)) in earlier.iter().rev().enumerate() {
                    details open[at == 0] {
                        summary { (other.number) " · " (name(&other.title)) }
                        (pages::outputs(outputs))
                    }
                }
            }
        }
    }
}

/// The answer to a decision.
pub(crate) fn recorded(status: Status) -> Html {
    html! {
        (pages::back(&Place::default()))
        h1 { (say("Your decision is recorded", "已记录您的决定")) }
        p role="status" {
            @if status == Status::Held {
                (say("The outputs wait for a second reviewer.", "结果还需另一名审核人审核。"))
            } @else {
                (both(status.title()))
            }
        }
    }
}

fn decision_forms(held: &Held, declined: &[String], token: &str) -> Html {
    html! {
        h2 { (say("Held outputs", "待审结果")) }
        @if !held.warnings().is_empty() { ul .warnings { @for warning in held.warnings() {
            li { (say(&warning.en, &warning.zh)) }
        } } }
        @if !held.other_disclosures().is_empty() { details {
            summary { (say(Holdings::TITLE.en, Holdings::TITLE.zh)) }
            ul { @for line in held.other_disclosures() { li { (say(&line.en, &line.zh)) } } }
        } }
        form method="post" {
            input type="hidden" name="token" value=(token);
            @for (is_computed, title) in [(true, Checked::COMPUTED), (false, Checked::WRITTEN)] {
                @let outputs =
                    held.outputs.iter().filter(|it| it.computed.is_some() == is_computed);
                @for (at, checked) in outputs.enumerate() {
                    @if at == 0 { p .say { strong { (both(title)) } } }
                    (output(checked, held, declined.contains(&checked.name)))
                }
            }
            @if held.outputs.iter().any(|output| output.content.is_ok()) {
                button name="decision" value="approve" {
                    (say("Approve the ticked files", "批准勾选的文件"))
                }
            } @else {
                p { (say("There is no file that can leave.", "没有可以放行的文件。")) }
            }
        }
        form method="post" {
            input type="hidden" name="token" value=(token);
            label {
                (say("Reason to refuse, which the researcher reads", "拒绝理由（研究者可见）"))
                input name="reason" maxlength="500" required;
            }
            button .quiet name="decision" value="refuse" { (say("Refuse all", "全部拒绝")) }
        }
    }
}

fn output(output: &Checked, held: &Held, is_declined: bool) -> Html {
    html! {
        h3 { (name(&output.name)) }
        @match &output.content {
            Err(_) => p .blocked {
                (say("Blocked. ", "已拦截："))
                @if let Some(obstacle) = output.obstacle() { (say(&obstacle.en, &obstacle.zh)) }
            },
            Ok(text) => {
                @let is_marked = output.marked_lines().contains(&true);
                @let warnings = output.warnings();
                ul .warnings {
                    @if is_declined { li { (say(
                        "The first reviewer has not approved this file, so it will not leave.",
                        "第一名审核人未批准此文件，因此它不会放行。",
                    )) } }
                    @if is_marked { li { (say(
                        "Does a marked number describe 1 to 9 patients, or give their count away?",
                        "标出的数字是否只涉及 1 至 9 名患者，或可据此算出其人数？",
                    )) } }
                    @for warning in &warnings { li {
                        (say("Look twice: ", "请注意：")) (say(&warning.en, &warning.zh))
                    } }
                    @let changed = text.lines().filter(|line| held.is_changed(&output.name, line));
                    @let changed = Vec::from_iter(changed);
                    @if !changed.is_empty() { li {
                        (say("These lines have changed:", "以下各行已发生变化："))
                        pre tabindex="0" { (changed.join("\n")) }
                    } }
                }
                @if let Some(own) = output.derivation() { p .note { (say(&own.en, &own.zh)) } }
                (report::file(&output.name, text, output.computed.is_none()))
                @let is_plain = !is_marked && warnings.is_empty() && held.warnings().is_empty();
                label {
                    input type="checkbox" name="file" value=(output.name)
                        checked[is_plain && output.name != LOG && !is_declined];
                    (say("Release ", "放行 ")) (name(&output.name))
                }
            }
        }
    }
}
