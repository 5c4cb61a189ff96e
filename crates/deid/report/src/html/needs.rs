//! What a study gets of each variable, in the variable's own unit.

use maud::{Html, html};
use medveil_words::{Text, counted};

use super::voice::Voice;
use super::{name, names, words};
use crate::needs::{Fulfilment, NeedRow, precision_words};
use crate::{Conclusion, Document, NextStep, changed_analyses};

/// More rows would push the signatures off the second sheet.
const NEEDED_ROWS: usize = 10;
/// The rows share the room for so many names.
const NAMES: usize = 48;
/// Variables that the study has not named fill the table up to so many rows.
const USUAL_ROWS: usize = 5;

/// `lost` has the names of the lost columns, if the page has them.
pub(super) fn section(conclusion: &Conclusion, lost: &[&str], voice: Voice) -> Html {
    let (rows, changed) = (conclusion.need_rows(), changed_analyses(&conclusion.usefulness));
    let count = conclusion.lost_columns;
    if rows.is_empty() && changed.is_none() && count == 0 {
        return html! {};
    }
    let needed = rows.iter().filter(|row| row.fulfilment.is_some()).count();
    let (shown, others) = rows.split_at(needed.clamp(USUAL_ROWS, NEEDED_ROWS).min(rows.len()));
    let more: usize = others.iter().map(|row| row.names.len()).sum();
    let title = match needed {
        0 => Text::new("What the study loses", "研究损失了什么"),
        _ => Text::new("Whether the study gets what it needs", "研究所需是否满足"),
    };
    let room = NAMES / shown.len().max(2);
    let other_ways = [NextStep::UseNoisyTables, NextStep::UseResearchCohort];
    html! { div .needs {
        (voice.heading(title))
        @if !shown.is_empty() {
            table { tbody { @for one in shown { (row(one, room, needed > 0, voice)) } } }
        }
        @if more > 0 {
            p .note { (voice.say(
                &format!("The report's appendix has {more} more."),
                &format!("另有 {more} 个变量，见报告附录。"),
            )) }
        }
        @if count > 0 { p {
            b { (voice.say("Mostly lost: ", "损失过半：")) }
            @if lost.is_empty() {
                (voice.say(&counted(count, "column", "columns"), &format!("{count} 列")))
            } @else { (names(lost, 12)) }
        } }
        @if let Some(changed) = &changed { p { (voice.words(changed)) } }
        @for step in conclusion.next_steps.iter().filter(|step| other_ways.contains(step)) {
            p { (voice.words(&step.text().into())) }
        }
    } }
}

/// What is left of each variable, for the appendix.
pub(super) fn variables(document: &Document) -> Html {
    let lines = Vec::from_iter(document.conclusion.iter().flat_map(Conclusion::variable_lines));
    html! { @if !lines.is_empty() {
        section { ul { @for line in &lines { li { (words(line)) } } } }
    } }
}

fn row(row: &NeedRow<'_>, room: usize, has_needs: bool, voice: Voice) -> Html {
    html! { tr {
        th scope="row" { div .name {
            @for (at, own) in row.names.iter().take(room).enumerate() {
                @if at > 0 { ", " }
                @if own.en == own.zh { (name(&own.en)) } @else { (voice.words(own)) }
            }
            @if row.names.len() > room { " … (+" (row.names.len() - room) ")" }
            @if let Some(precision) = row.precision {
                " " small {
                    (voice.say("needed: ", "所需精度：")) (voice.words(&precision_words(precision)))
                }
            }
        } }
        td { (voice.words(&row.outcome)) }
        @if has_needs { td .n {
            @if let Some(fulfilment) = row.fulfilment {
                b .short[fulfilment != Fulfilment::Met] { (voice.text(fulfilment.title())) }
            }
        } }
    } }
}
