//! A patient's history as a doctor reads it: what could harm the patient comes first.

use std::collections::{BTreeMap, BTreeSet};

use axum::response::Response;
use chrono::{DateTime, NaiveDate};
use maud::{Markup, html};
use medveil_ledger::vocabulary::Purpose;
use medveil_protocol::care::{CareEntry, CareSection, CareView};

use super::results;
use crate::{
    pages::wallet::phrases::{self, Names},
    parts,
    visit::{Look, Visit},
    words,
};

/// The number of days of the timeline that are not folded away.
const OPEN_DAYS: usize = 5;

pub(super) fn page(visit: &Visit, names: &Names, view: &CareView) -> Response {
    let look = &**visit;
    let opened = DateTime::from_timestamp_millis(view.opened_ms as i64).unwrap_or_default();
    let today = opened.date_naive();
    // Browsers keep a page's title in their history, so it has no name.
    let title = look.say("Patient history", "患者病历");
    visit.page(title).body(html! {
        p .care-unprinted { (look.say("These records are view only.", "该病历仅供查看。")) }
        article .care {
            p .care-stamp {
                (look.say("View only · ", "仅供查看 · "))
                bdi { (view.viewer.as_deref().unwrap_or_default()) }
                " · " (parts::time(view.opened_ms))
            }
            (heading(look, names, view))
            (gaps(look, view))
            div .care-first {
                @for section in &CareSection::ALL[..3] { (overview(look, view, *section, today)) }
            }
            section {
                h2 { (look.text(&CareSection::Results.title())) }
                (results::list(look, &grouped(view, CareSection::Results), today))
                (absence(look, view, CareSection::Results))
            }
            section { h2 { (look.say("Timeline", "就诊时间线")) } (timeline(look, view)) }
            (parts::technical(look, parts::link("transaction", &view.transaction)))
        }
    })
}

fn heading(look: &Look, names: &Names, view: &CareView) -> Markup {
    let patient = &view.patient;
    let age = patient.age.map(|age| format!("{age}{}", look.say(" years", " 岁")));
    let born =
        patient.birth_date.as_ref().map(|day| format!("{}{day}", look.say("born ", "生于 ")));
    let about = [&patient.sex, &age, &born, &patient.identity_number];
    let unnamed = match view.purpose {
        Purpose::Referral => look.say("Name not shared", "姓名未共享"),
        _ => look.say("Identity hidden", "患者身份已隐藏"),
    };
    let fact = |en, zh, value: Markup| (look.say(en, zh).to_owned(), value);
    html! {
        p .kicker { (words::purpose(look, view.purpose.name())) }
        h1 { bdi { (patient.name.as_deref().unwrap_or(unnamed)) } }
        p .lead { (Vec::from_iter(about.into_iter().flatten().cloned()).join(" · ")) }
        (parts::facts([
            fact("Source", "来源医院", html! { (names.say(look, view.referral.source.as_str())) }),
            fact("Records as of", "数据截至", parts::time(view.data_ms)),
            fact("Your access ends", "调阅期限至", parts::time(view.until_ms)),
        ]))
    }
}

/// What the page lacks, so that nobody takes it for the whole record.
fn gaps(look: &Look, view: &CareView) -> Markup {
    let withheld = view.withheld.iter().map(|class| phrases::class(look, *class));
    html! {
        @if view.outdated {
            p .notice role="alert" { strong { (look.say(
                "Newer records may be missing: the source's latest data are not available yet. \
                 Reload later, or call the hospital.",
                "可能缺少最新记录：来源医院的最新数据尚不可用。请稍后刷新，或联系该医院。"
            )) } }
        }
        @if !view.withheld.is_empty() {
            p .notice {
                (look.say("Withheld, whether or not any exist: ", "以下类别未共享（不代表没有）："))
                (phrases::join(look, withheld)) (look.say(".", "。"))
            }
        }
        @if !view.unclassified.is_empty() {
            details .notice {
                summary { (look.say(
                    "Some columns are withheld, because the source has not classified them.",
                    "部分字段因来源医院尚未归类而未共享。"
                )) }
                p { bdi { (view.unclassified.join(", ")) } }
            }
        }
        @if view.unshown > 0 {
            p .notice {
                (look.say(
                    "Records that this page cannot show, such as images: ",
                    "本页无法显示的记录（如影像）数量："
                ))
                (view.unshown)
            }
        }
    }
}

/// Why a section is empty.
fn absence(look: &Look, view: &CareView, section: CareSection) -> Markup {
    let is_withheld = section.class().is_some_and(|class| view.withheld.contains(&class));
    html! {
        @if view.entries.iter().all(|entry| entry.section != section) {
            p .note {
                @if is_withheld {
                    (look.say("Withheld. Ask the patient.", "未共享，请询问患者。"))
                } @else {
                    (look.say(
                        "No entry in the shared records. This does not mean none: ask the patient.",
                        "共享的病历中没有记录，不代表没有，请询问患者。"
                    ))
                }
            }
        }
    }
}

/// The entries of a section by title and unit, the newest first within and between groups.
fn grouped(view: &CareView, section: CareSection) -> Vec<Vec<&CareEntry>> {
    let (mut groups, mut positions) = (Vec::<Vec<_>>::new(), BTreeMap::new());
    for entry in view.entries.iter().filter(|entry| entry.section == section) {
        // Glucose in blood and in urine may have one name.
        let code = entry.code.as_ref().filter(|_| section == CareSection::Results);
        let position = *positions.entry((&entry.title, &entry.unit, code)).or_insert(groups.len());
        groups.resize_with(groups.len().max(position + 1), Vec::new);
        groups[position].push(entry);
    }
    groups
}

/// Each allergy, diagnosis or drug once, as it was last recorded.
fn overview(look: &Look, view: &CareView, section: CareSection, today: NaiveDate) -> Markup {
    html! {
        section .panel {
            h2 { (look.text(&section.title())) }
            (absence(look, view, section))
            ul {
                @for group in grouped(view, section) {
                    @let days = BTreeSet::from_iter(group.iter().flat_map(|one| &one.date));
                    @let that_day = group.iter().filter(|one| one.date == group[0].date);
                    li {
                        (name(group[0]))
                        small {
                            (results::dated(look, group[0], today))
                            @if let Some(first) = days.first().filter(|_| days.len() > 1) {
                                " " span .care-whole { (look.say("first ", "首次 ")) (first) }
                            }
                        }
                        @for entry in that_day { (results::value(entry)) (details(entry)) }
                    }
                }
            }
        }
    }
}

fn name(entry: &CareEntry) -> Markup {
    html! {
        strong { bdi { (entry.title) } }
        @if let Some(code) = entry.code.as_ref().filter(|code| **code != entry.title) {
            " " code { (code) }
        }
    }
}

fn details(entry: &CareEntry) -> Markup {
    html! {
        @if !entry.details.is_empty() {
            small .care-details {
                @for detail in &entry.details {
                    span { i { (detail.label) } " " bdi { (detail.value) } } " "
                }
            }
        }
    }
}

/// Every entry under its day. Visits and reports are spelt out, and the rest is folded.
fn timeline(look: &Look, view: &CareView) -> Markup {
    let days: Vec<_> = view.entries.chunk_by(|one, next| one.date == next.date).collect();
    let (recent, earlier) = days.split_at(days.len().min(OPEN_DAYS));
    html! {
        (absence(look, view, CareSection::Visits))
        @for entries in recent { (day(look, entries)) }
        @if !earlier.is_empty() {
            details {
                summary { (look.say("Earlier days: ", "更早的记录（天数）：")) (earlier.len()) }
                @for entries in earlier { (day(look, entries)) }
            }
        }
    }
}

fn day(look: &Look, entries: &[CareEntry]) -> Markup {
    let (folded, spelt_out) = CareSection::ALL.split_at(4);
    let of = |section: CareSection| entries.iter().rev().filter(move |one| one.section == section);
    let line = |entry: &CareEntry| {
        html! { li { (name(entry)) " " (results::value(entry)) (details(entry)) } }
    };
    html! {
        div .care-day {
            h3 { (entries[0].date.as_deref().unwrap_or(look.say("No date", "日期不详"))) }
            ul { @for entry in spelt_out.iter().flat_map(|section| of(*section)) { (line(entry)) } }
            @for section in folded.iter().filter(|section| of(**section).next().is_some()) {
                details {
                    summary { (look.text(&section.title())) " (" (of(*section).count()) ")" }
                    ul { @for entry in of(*section) { (line(entry)) } }
                }
            }
        }
    }
}
