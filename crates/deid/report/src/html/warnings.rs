//! The open questions, the warnings to act on, and the notes that need no action.

use maud::{Markup, html};

use super::{name, say, words};
use crate::{FileReport, Report, Warning};

pub(super) fn section(report: &Report) -> Markup {
    let is_note =
        |warning: &Warning| [Warning::JOIN_CHECKED, Warning::GUESSED].contains(&warning.code);
    let infers_content = infers_content(report);
    // The table of columns shows which are kept, and the questions which of those are doubtful.
    let is_shown_elsewhere = |warning: &Warning| {
        [Warning::QUESTION, Warning::QUESTIONS_OPEN, Warning::LOOSE_KEY].contains(&warning.code)
            || warning.code == "unrecognised-kept" && infers_content
    };
    let notes = say("Joins and inferred identifiers", "关联与推断出的标识符");
    let questions: Vec<_> = report.warnings(Warning::QUESTION).collect();
    html! {
        @if !questions.is_empty() {
            h3 { (say("Open questions", "待确认的问题")) }
            ul .warnings { @for (_, question) in questions { li { (words(&question.words)) } } }
        }
        (list(report, say("Before you sign", "签署前须知"), true, &|warning| {
            !is_note(warning) && !is_shown_elsewhere(warning)
        }))
        (list(report, notes, false, &is_note))
    }
}

fn list(report: &Report, title: Markup, warns: bool, test: &dyn Fn(&Warning) -> bool) -> Markup {
    let has_any = |file: &&FileReport| file.warnings.iter().any(test);
    let files: Vec<_> = report.files.iter().filter(has_any).collect();
    html! {
        @if !files.is_empty() { h3 { (title) } }
        @for file in files {
            @if report.files.len() > 1 { p .note { (name(&file.path)) } }
            ul .warnings[warns] {
                @for warning in file.warnings.iter().filter(|warning| test(warning)) {
                    li { (words(&warning.words)) }
                }
            }
        }
    }
}

/// Whether an `infer` rule has judged the kept columns by their values.
fn infers_content(report: &Report) -> bool {
    let mut items = report.files.iter().flat_map(|file| &file.items);
    items.any(|item| item.action == "keep" && item.parameters["content"] == "keep")
}
