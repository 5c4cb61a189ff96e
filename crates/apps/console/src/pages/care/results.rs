//! The latest result of each test, with its age and trend. A recent one need not be repeated.

use chrono::NaiveDate;
use maud::{Markup, html};
use medveil_protocol::care::CareEntry;

use crate::{
    parts::{self, Tone},
    visit::Look,
};

/// Entries up to this age stand out.
const RECENT_DAYS: i64 = 30;

/// The number of values in a trend.
const TREND: usize = 8;

/// Each group has the results of one test, the newest first.
pub(super) fn list(look: &Look, groups: &[Vec<&CareEntry>], today: NaiveDate) -> Markup {
    html! {
        ul .care-results {
            @for group in groups {
                @let latest = group[0];
                li .recent[age(latest, today).is_some_and(is_recent)] {
                    strong { bdi { (latest.title) } }
                    span { (value(latest)) }
                    small { (dated(look, latest, today)) }
                    (trend(look, group))
                }
            }
        }
    }
}

/// A value with its unit, flag and reference range.
pub(super) fn value(entry: &CareEntry) -> Markup {
    html! {
        @if let Some(value) = &entry.value {
            b { bdi { (value) } }
            @if let Some(unit) = &entry.unit { " " (unit) }
        }
        @if let Some(flag) = &entry.flag {
            @let is_normal = ["n", "normal", "正常"].contains(&flag.to_lowercase().as_str());
            " " (parts::mark(if is_normal { Tone::Plain } else { Tone::Bad }, flag))
        }
        @if let Some(range) = &entry.range { " " span .note.care-whole { "(" (range) ")" } }
    }
}

fn date(entry: &CareEntry) -> Option<NaiveDate> {
    entry.date.as_ref()?.parse().ok()
}

fn age(entry: &CareEntry, today: NaiveDate) -> Option<i64> {
    Some((today - date(entry)?).num_days())
}

/// A hospital's day may have begun before that of UTC.
fn is_recent(days: i64) -> bool {
    (-1..=RECENT_DAYS).contains(&days)
}

/// The date of an entry, and how long ago that was.
pub(super) fn dated(look: &Look, entry: &CareEntry, today: NaiveDate) -> Markup {
    let Some(days) = age(entry, today) else {
        return html! { (look.say("No date", "日期不详")) };
    };
    let ago = match days {
        ..-1 => look.say("in the future", "晚于今天").to_owned(),
        -1..=1 => look.say("within a day or so", "一天左右").to_owned(),
        2..=90 => format!("{days}{}", look.say(" days ago", " 天前")),
        91..=730 => format!("{}{}", days * 12 / 365, look.say(" months ago", " 个月前")),
        _ => format!("{}{}", days / 365, look.say(" years ago", " 年前")),
    };
    let tone = if is_recent(days) { Tone::Good } else { Tone::Plain };
    html! { (entry.date.as_deref().unwrap_or_default()) " " (parts::mark(tone, ago)) }
}

/// The earlier results, behind a line through the latest numbers.
fn trend(look: &Look, group: &[&CareEntry]) -> Markup {
    let point = |entry: &&CareEntry| {
        let number = entry.value.as_ref()?.parse::<f64>().ok().filter(|number| number.is_finite());
        Some(((date(entry)? - NaiveDate::default()).num_days() as f64, number?))
    };
    // A line that skipped a result such as `>500` would mislead.
    let points: Vec<_> = group.iter().take(TREND).map_while(point).collect();
    let (days, numbers): (Vec<_>, Vec<_>) = points.into_iter().unzip();
    // A change of a few percent must not fill the whole height.
    let least_span = numbers.first().map_or(0.0, |latest| latest.abs() / 4.0);
    let line = scale(&days, 0.0, 76.0).zip(scale(&numbers, least_span, 16.0));
    let line: Vec<_> = line.map(|(x, y)| format!("{:.1},{:.1}", 2.0 + x, 18.0 - y)).collect();
    html! {
        @if group.len() > 1 {
            details {
                summary {
                    @if line.len() > 1 {
                        svg viewBox="0 0 80 20" width="80" height="20" aria-hidden="true" {
                            polyline points=(line.join(" ")) {}
                        }
                    }
                    (look.say(" before: ", " 上次：")) (group[1].value.as_deref().unwrap_or("–"))
                }
                @for entry in &group[1..] {
                    p { (entry.date.as_deref().unwrap_or("–")) " " (value(entry)) }
                }
            }
        }
    }
}

/// The positions of values on an axis of this length, around its middle.
fn scale(values: &[f64], least_span: f64, length: f64) -> impl Iterator<Item = f64> {
    let low = values.iter().copied().fold(f64::INFINITY, f64::min);
    let high = values.iter().copied().fold(low, f64::max);
    let span = (high - low).max(least_span).max(f64::MIN_POSITIVE);
    values.iter().map(move |value| length * (0.5 + (value - low.midpoint(high)) / span))
}
