//! A patient's history as a doctor reads it: what could harm the patient comes first.

use std::collections::{BTreeMap, BTreeSet};

use axum::response::Response;
use chrono::{DateTime, NaiveDate};
use maud::{Html, html};
use medveil_ledger::vocabulary::Purpose;
use medveil_protocol::care::{CareEntry, CareSection, CareStanding, CareView, DetailRole};

use super::{entry, results, tables};
use crate::{
    pages::wallet::phrases::{self, Names},
    parts,
    visit::{Look, Visit},
    words,
};

/// The number of days of the timeline that are not folded away.
const OPEN_DAYS: usize = 5;

/// The number of reports, and of past entries in a list, that are not folded away.
const OPEN_ENTRIES: usize = 3;

pub(super) fn page(visit: &Visit, names: &Names, view: &CareView) -> Response {
    let look = &**visit;
    let opened = DateTime::from_timestamp_millis(view.opened_ms as i64).unwrap_or_default();
    let today = opened.date_naive();
    // Browsers keep a page's title in their history, so it has no name.
    let title = look.say("Patient history", "患者病历");
    let withheld = Vec::from_iter(view.withheld.iter().map(|class| class.name())).join(" ");
    visit.page(title).script("care.js").body(html! {
        p .care-unprinted { (look.say("These records are view only.", "该病历仅供查看。")) }
        article .care data-source=(view.referral.source) data-referral=(view.referral.id)
            data-withheld=(withheld) {
            p .care-stamp {
                (look.say("View only · ", "仅供查看 · "))
                bdi { (view.viewer.as_deref().unwrap_or_default()) }
                " · " (parts::time(view.opened_ms))
            }
            (heading(look, names, view))
            (alerts(look, view, today))
            (gaps(look, view))
            (tables::contents(look, view))
            div .care-first {
                @for section in &CareSection::ALL[..3] { (overview(look, view, *section, today)) }
            }
            section {
                h2 { (look.text(&CareSection::Results.title())) }
                (absence(look, view, CareSection::Results))
                (results::list(look, view, today))
            }
            (reports(look, view, today))
            section { h2 { (look.say("Timeline", "就诊时间线")) } (timeline(look, view)) }
            (withdrawn(look, view, today))
            (tables::all(look, view))
            (parts::technical(look, parts::link("transaction", &view.transaction)))
        }
    })
}

fn heading(look: &Look, names: &Names, view: &CareView) -> Html {
    let patient = &view.patient;
    let age = patient.age.map(|age| format!("{age}{}", look.say(" years", " 岁")));
    let born =
        patient.birth_date.as_ref().map(|day| format!("{}{day}", look.say("born ", "生于 ")));
    let sex = patient.sex.as_deref().map(|sex| match sex {
        "male" | "M" | "男" => look.say("male", "男").to_owned(),
        "female" | "F" | "女" => look.say("female", "女").to_owned(),
        other => other.to_owned(),
    });
    let about = [&sex, &age, &born, &patient.identity_number];
    let unnamed = match view.purpose {
        Purpose::Referral => look.say("Name not shared", "姓名未共享"),
        _ => look.say("Identity hidden", "患者身份已隐藏"),
    };
    let fact = |en, zh, value: Html| (look.say(en, zh).to_owned(), value);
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
fn gaps(look: &Look, view: &CareView) -> Html {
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
        @for notice in view.notices_in(look.language) { p .notice { bdi { (notice) } } }
    }
}

/// Why a section is empty, or may lack entries.
fn absence(look: &Look, view: &CareView, section: CareSection) -> Html {
    let is_withheld = section.class().is_some_and(|class| view.withheld.contains(&class));
    html! {
        @let is_empty = view.facts().all(|entry| entry.section != section);
        @if is_empty && (is_withheld || view.caveat().is_none()) {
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
        (caveat(look, view))
    }
}

fn caveat(look: &Look, view: &CareView) -> Html {
    html! { @if let Some(caveat) = view.caveat() { p .care-warning { (look.text(&caveat)) } } }
}

fn alerts(look: &Look, view: &CareView, today: NaiveDate) -> Html {
    let alerts = Vec::from_iter(view.entries.iter().filter(|entry| entry.alert));
    html! {
        @if !alerts.is_empty() {
            section .panel.care-alerts {
                h2 { "⚠ " (look.say("Alerts", "警示")) }
                (caveat(look, view))
                (list(look, &alerts, today))
            }
        }
    }
}

/// The allergies, diagnoses or drugs, with those that apply now apart from the others.
fn overview(look: &Look, view: &CareView, section: CareSection, today: NaiveDate) -> Html {
    let mut groups = BTreeMap::<CareStanding, Vec<&CareEntry>>::new();
    for entry in view.entries.iter().filter(|entry| entry.section == section) {
        groups.entry(entry.standing).or_default().push(entry);
    }
    html! {
        section .panel {
            h2 { (look.text(&section.title())) }
            (absence(look, view, section))
            @for (standing, entries) in &groups {
                @let is_long_past = *standing == CareStanding::Past && entries.len() > OPEN_ENTRIES;
                details .care-group.care-apart[*standing > CareStanding::Unconfirmed]
                    open[!is_long_past || section == CareSection::Allergies] {
                    summary { (look.text(&standing.title(section))) }
                    (by_name(look, entries, today))
                }
            }
        }
    }
}

/// Each name once, as it was last recorded, with its earlier records folded away.
fn by_name(look: &Look, entries: &[&CareEntry], today: NaiveDate) -> Html {
    // An earlier record may have the worse reaction, or be a second order that also runs.
    let stays_open = |entry: &CareEntry| match entry.section {
        CareSection::Allergies => true,
        CareSection::Medications => entry.standing == CareStanding::Current,
        _ => false,
    };
    html! {
        ul .care-list {
            @for group in entry::grouped(entries.iter().copied(), |entry| &entry.title) {
                @let (open, earlier): (Vec<&CareEntry>, Vec<_>) =
                    group.iter().partition(|it| it.date == group[0].date || stays_open(it));
                li {
                    @for entry in open { (entry::whole(look, entry, today)) }
                    @if let Some(first) = earlier.last() {
                        details {
                            summary {
                                (look.say("Earlier records: ", "更早的记录：")) (earlier.len())
                                @if let Some(day) = &first.date {
                                    (look.say(", since ", "，始于 ")) (day)
                                }
                            }
                            (list(look, &earlier, today))
                        }
                    }
                }
            }
        }
    }
}

fn list(look: &Look, entries: &[&CareEntry], today: NaiveDate) -> Html {
    html! { ul .care-list { @for entry in entries { li { (entry::whole(look, entry, today)) } } } }
}

/// Whether a report says something itself. The heading of a laboratory panel does not.
fn has_findings(entry: &CareEntry) -> bool {
    let is_content = |role| !matches!(role, DetailRole::Minor | DetailRole::Status);
    entry.section == CareSection::Reports
        && (entry.value.is_some() || entry.details.iter().any(|detail| is_content(detail.role)))
}

/// Notes and reports. All are listed by name, since each may save a repeated examination.
fn reports(look: &Look, view: &CareView, today: NaiveDate) -> Html {
    let reports = view.entries.iter().filter(|entry| has_findings(entry));
    html! {
        section {
            h2 { (look.say("Notes and reports", "病历文书与检查报告")) }
            (caveat(look, view))
            @if view.caveat().is_none() && view.facts().all(|entry| !has_findings(entry)) {
                p .note { (look.say("No text was shared.", "没有共享的文书正文。")) }
            }
            @for (position, report) in reports.enumerate() {
                details .care-report open[position < OPEN_ENTRIES] {
                    summary {
                        (entry::headline(look, report))
                        " " small { (entry::dated(look, report, today)) }
                    }
                    (entry::body(look, report))
                }
            }
        }
    }
}

/// Visits, procedures and other records by day, with the names of what else was recorded then.
fn timeline(look: &Look, view: &CareView) -> Html {
    let valid = view.facts().filter(|entry| entry.standing != CareStanding::Void);
    let mut days = entry::grouped(valid, |entry| entry.date.as_ref().or(entry.when.as_ref()));
    days.retain(|entries| entries.iter().any(|entry| is_event(entry)));
    // An implant or a family history often has no date, and must not end up behind all others.
    days.sort_by_key(|entries| entries[0].date.is_some() || entries[0].when.is_some());
    let (recent, earlier) = days.split_at(days.len().min(OPEN_DAYS));
    html! {
        @if days.is_empty() { (absence(look, view, CareSection::Visits)) }
        @else { (caveat(look, view)) }
        @for entries in recent { (day(look, entries)) }
        @if !earlier.is_empty() {
            details {
                summary { (look.say("Earlier days: ", "更早的记录（天数）：")) (earlier.len()) }
                @for entries in earlier { (day(look, entries)) }
            }
        }
    }
}

/// Whether the timeline is an entry's place on the page.
fn is_event(entry: &CareEntry) -> bool {
    entry.section > CareSection::Results && !entry.alert && !has_findings(entry)
}

fn day(look: &Look, entries: &[&CareEntry]) -> Html {
    let date = entries[0].date.as_deref().or(entries[0].when.as_deref());
    let mut events = Vec::from_iter(entries.iter().rev().filter(|entry| is_event(entry)));
    events.sort_by_key(|entry| entry.section);
    let names = |section| {
        let facts = entries.iter().filter(|entry| {
            let is_fact =
                entry.standing <= CareStanding::Unstated || entry.standing == CareStanding::Past;
            entry.section == section && is_fact && date.is_some()
        });
        BTreeSet::from_iter(facts.map(|entry| entry.title_in(look.language)))
    };
    html! {
        div .care-day {
            h3 { (date.unwrap_or(look.say("No date", "日期不详"))) }
            ul .care-list {
                @for event in events {
                    @let clock = event.when.as_deref().and_then(|when| when.split_once(' '));
                    li {
                        (entry::headline(look, event))
                        @if let Some((_, clock)) = clock { " " span .note { (clock) } }
                        (entry::body(look, event))
                    }
                }
            }
            @for section in [CareSection::Diagnoses, CareSection::Medications] {
                @let names = Vec::from_iter(names(section)).join(" · ");
                @if !names.is_empty() {
                    p .care-detail { i { (look.text(&section.title())) } " " bdi { (names) } }
                }
            }
        }
    }
}

/// What the source has cancelled, replaced or entered in error.
fn withdrawn(look: &Look, view: &CareView, today: NaiveDate) -> Html {
    let void = Vec::from_iter(view.entries.iter().filter(|it| it.standing == CareStanding::Void));
    html! {
        @if !void.is_empty() {
            details .care-group.care-apart.care-void {
                summary {
                    (look.text(&CareStanding::Void.title(CareSection::Other))) " (" (void.len()) ")"
                }
                (list(look, &void, today))
            }
        }
    }
}
