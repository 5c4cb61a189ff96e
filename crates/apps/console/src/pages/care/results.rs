//! The latest result of each test, with its age and trend. A recent one need not be repeated.

use chrono::NaiveDate;
use maud::{Html, html};
use medveil_protocol::care::{CareEntry, CareSection, CareStanding, CareView, DetailRole};

use super::entry;
use crate::visit::Look;

/// The number of values in a trend.
const TREND: usize = 8;

/// A card for each test. The newest come first, and within a day the abnormal ones.
pub(super) fn list(look: &Look, view: &CareView, today: NaiveDate) -> Html {
    let results = view.entries.iter().filter(|entry| entry.section == CareSection::Results);
    // An older source does not tell the series.
    let mut tests = entry::grouped(results, |it| it.series.ok_or((&it.title, &it.unit, &it.code)));
    for day in tests.chunk_by_mut(|one, next| one[0].date == next[0].date) {
        day.sort_by_key(|results| !is_abnormal(results));
    }
    html! { ul .care-results { @for results in &tests { (card(look, results, today)) } } }
}

fn is_abnormal(results: &[&CareEntry]) -> bool {
    results.iter().any(|it| it.latest && it.details_with(DetailRole::Abnormal).next().is_some())
}

/// The latest valid result leads. Whatever may be newer follows it, and the rest is folded.
fn card(look: &Look, results: &[&CareEntry], today: NaiveDate) -> Html {
    let lead = results.iter().position(|entry| entry.latest).unwrap_or(0);
    let (rivals, earlier): (Vec<&CareEntry>, Vec<_>) =
        results[lead + 1..].iter().partition(|entry| {
            let is_undated_or_same_day = entry.date.is_none() || entry.date == results[lead].date;
            entry.latest || is_undated_or_same_day && (!is_valid(entry) || entry.series.is_none())
        });
    let (newer, lead) = (&results[..lead], results[lead]);
    let other = |entry: &CareEntry| {
        html! {
            div .care-other {
                @if entry.title == lead.title { (entry::value(look, entry)) }
                @else { (entry::headline(look, entry)) }
                small { (entry::dated(look, entry, today)) }
                (entry::body(look, entry))
            }
        }
    };
    let valid = Vec::from_iter(earlier.iter().copied().filter(|entry| is_valid(entry)));
    html! {
        li .abnormal[is_abnormal(results)] {
            (entry::whole(look, lead, today))
            @for entry in newer.iter().chain(&rivals) { (other(entry)) }
            @if !earlier.is_empty() {
                details {
                    summary {
                        @if lead.latest && rivals.is_empty() { (trend(lead, &valid)) }
                        @if let Some(before) = valid.first().filter(|it| it.date.is_some()) {
                            (look.say(" before: ", " 上次："))
                            bdi { (before.value_in(look.language).unwrap_or("–")) }
                            @if before.unit != lead.unit {
                                " " (before.unit.as_deref().unwrap_or("?"))
                            }
                        } @else {
                            (look.say("Other results", "其他结果"))
                        }
                    }
                    @for entry in &earlier { (other(entry)) }
                }
            }
        }
    }
}

fn is_valid(result: &CareEntry) -> bool {
    result.standing <= CareStanding::Unstated
}

/// A line through the latest numbers.
fn trend(latest: &CareEntry, earlier: &[&CareEntry]) -> Html {
    let point = |entry: &CareEntry| {
        let number = entry.value.as_ref()?.parse::<f64>().ok().filter(|number| number.is_finite());
        Some((entry.sort_seconds? as f64, number.filter(|_| entry.unit == latest.unit)?))
    };
    // A line that skipped a result such as `>500`, or one in another unit, would mislead.
    let results = std::iter::once(latest).chain(earlier.iter().copied());
    let (times, numbers): (Vec<_>, Vec<_>) = results.take(TREND).map_while(point).unzip();
    // A change of a few percent must not fill the whole height.
    let least_span = numbers.first().map_or(0.0, |latest| latest.abs() / 4.0);
    let line = scale(&times, 0.0, 76.0).zip(scale(&numbers, least_span, 16.0));
    let line: Vec<_> = line.map(|(x, y)| format!("{:.1},{:.1}", 2.0 + x, 18.0 - y)).collect();
    html! {
        @if line.len() > 1 {
            svg viewBox="0 0 80 20" width="80" height="20" aria-hidden="true" {
                polyline points=(line.join(" ")) {}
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
