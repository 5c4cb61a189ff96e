//! One entry of a history, with everything that qualifies it.

use std::collections::BTreeMap;

use chrono::NaiveDate;
use maud::{Html, html};
use medveil_protocol::care::{CareDetail, CareEntry, CareSection, CareStanding, DetailRole};

use crate::{
    parts::{self, Tone},
    visit::Look,
};

/// Entries up to this age stand out.
const RECENT_DAYS: i64 = 30;

/// A value of more characters is shown as running text.
const LONGEST_VALUE: usize = 60;

/// Entries by a key. The groups, and the entries within them, keep their order.
pub(super) fn grouped<'a, K: Ord>(
    entries: impl Iterator<Item = &'a CareEntry>,
    key: impl Fn(&'a CareEntry) -> K,
) -> Vec<Vec<&'a CareEntry>> {
    let (mut groups, mut positions) = (Vec::<Vec<_>>::new(), BTreeMap::new());
    for entry in entries {
        let position = *positions.entry(key(entry)).or_insert(groups.len());
        groups.resize_with(groups.len().max(position + 1), Vec::new);
        groups[position].push(entry);
    }
    groups
}

pub(super) fn whole(look: &Look, entry: &CareEntry, today: NaiveDate) -> Html {
    html! {
        div .care-entry {
            (headline(look, entry))
            small { (dated(look, entry, today)) }
            (body(look, entry))
        }
    }
}

/// The name, the value and the states.
pub(super) fn headline(look: &Look, entry: &CareEntry) -> Html {
    let code = entry.code.as_ref().filter(|code| **code != entry.title);
    html! {
        strong { bdi { (entry.title_in(look.language)) } }
        @if let Some(code) = code.filter(|_| entry.section == CareSection::Diagnoses) {
            " " code { (code) }
        }
        @if entry.value.is_some() { (look.say(":", "：")) }
        " " (value(look, entry))
    }
}

/// The value with its unit, its reference range, and the marks of the entry.
pub(super) fn value(look: &Look, entry: &CareEntry) -> Html {
    let tone = match entry.standing {
        CareStanding::Negated | CareStanding::Void => Tone::Bad,
        _ if entry.states.iter().any(|state| state == "preliminary") => Tone::Waiting,
        CareStanding::Current | CareStanding::Unstated | CareStanding::Past => Tone::Plain,
        _ => Tone::Waiting,
    };
    html! {
        @if let Some(value) = entry.value_in(look.language).filter(|value| !is_long(value)) {
            b { bdi { (value) } }
        }
        @if let Some(unit) = &entry.unit { " " bdi { (unit) } }
        @for mark in entry.details_with(DetailRole::Abnormal) {
            " " b { (parts::mark(Tone::Bad, mark.value_in(look.language))) }
        }
        // An older source gives only its own flag.
        @if let Some(flag) = entry.flag.as_ref().filter(|_| entry.resource.is_none()) {
            " " (parts::mark(Tone::Waiting, flag))
        }
        @if let Some(range) = &entry.range { " " bdi .note.care-whole { "(" (range) ")" } }
        @for state in entry.details_with(DetailRole::Status) {
            " " (parts::mark(tone, state.value_in(look.language)))
        }
    }
}

/// Warnings and details. Minor ones, and what has no clinical wording, can be opened.
pub(super) fn body(look: &Look, entry: &CareEntry) -> Html {
    let all = |role| html! { @for one in entry.details_with(role) { (detail(look, one)) } };
    let term = entry.details_with(DetailRole::Source).find(|it| it.label.ends_with(".display"));
    let has = |role| entry.details_with(role).next().is_some();
    let code = entry.code.as_ref().filter(|_| entry.section != CareSection::Diagnoses);
    html! {
        @for warning in entry.details_with(DetailRole::Warning) {
            p .care-warning { "⚠ " bdi { (warning.value_in(look.language)) } }
        }
        @for danger in entry.details_with(DetailRole::Danger) {
            p .care-danger { "⚠ " bdi { (danger.value_in(look.language)) } }
        }
        @if let Some(text) = entry.value.as_deref().filter(|value| is_long(value)) {
            p .care-text { bdi { (text) } }
        }
        (all(DetailRole::Plain))
        (all(DetailRole::Narrative))
        @if has(DetailRole::Source) {
            details .care-incomplete {
                summary {
                    (look.text(&CareEntry::INCOMPLETE))
                    @if let Some(term) = term { " · " bdi { (term.value) } }
                }
                (all(DetailRole::Source))
            }
        }
        @if has(DetailRole::Minor) || code.is_some() {
            details .care-more {
                summary { (look.say("More", "更多")) }
                @if let Some(code) = code { p .care-detail { code { (code) } } }
                (all(DetailRole::Minor))
            }
        }
    }
}

fn detail(look: &Look, detail: &CareDetail) -> Html {
    let is_text = matches!(detail.role, DetailRole::Narrative | DetailRole::Source);
    html! {
        p .care-detail.care-text[is_text] {
            i { (detail.label_in(look.language).replace('_', " ")) }
            " " bdi { (detail.value_in(look.language)) }
        }
    }
}

fn is_long(value: &str) -> bool {
    value.chars().count() > LONGEST_VALUE || value.contains('\n')
}

fn age(entry: &CareEntry, today: NaiveDate) -> Option<i64> {
    Some((today - entry.date.as_ref()?.parse::<NaiveDate>().ok()?).num_days())
}

/// The time of an entry, and how long ago that was.
pub(super) fn dated(look: &Look, entry: &CareEntry, today: NaiveDate) -> Html {
    let when = entry
        .when
        .clone()
        .unwrap_or_else(|| Vec::from_iter(entry.date.iter().chain(&entry.time).cloned()).join(" "));
    let Some(days) = age(entry, today) else {
        return html! { @if when.is_empty() { (look.say("No date", "日期不详")) } @else { (when) } };
    };
    let ago = match days {
        ..-1 => look.say("in the future", "晚于今天").to_owned(),
        -1..=1 => look.say("within a day or so", "一天左右").to_owned(),
        2..=90 => format!("{days}{}", look.say(" days ago", " 天前")),
        91..=730 => format!("{}{}", days * 12 / 365, look.say(" months ago", " 个月前")),
        _ => format!("{}{}", days / 365, look.say(" years ago", " 年前")),
    };
    // A hospital's day may have begun before that of UTC.
    let is_recent = (-1..=RECENT_DAYS).contains(&days);
    html! { (when) " · " span .care-whole.care-recent[is_recent] { (ago) } }
}
