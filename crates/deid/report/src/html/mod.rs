//! Writes `report.html`, a single page that loads nothing from elsewhere.
//!
//! `section` has most sections of the page. `case`, `conclusion`, `generalisation`, `idle`,
//! `joined`, `grading`, `risk`, `utility`, `warnings`, `workload` and `linkage` have one each.
//! `search` is the page of a search. `chart` and `figure` draw charts and format numbers.

mod case;
mod chart;
mod conclusion;
mod figure;
mod generalisation;
mod grading;
mod idle;
mod joined;
mod linkage;
mod risk;
mod search;
mod section;
mod utility;
mod warnings;
mod workload;

use maud::{Markup, html};
use medveil_deid_core::detect::Language;
use medveil_deid_core::kind::Text;
#[doc(hidden)]
pub use medveil_page::responsive_document;
#[doc(inline)]
pub use medveil_page::{document, name, say};
use medveil_words::Words;

use crate::{Document, SearchReport};

/// The page of a run.
pub(super) fn page(content: &Document, first: Language) -> String {
    let report = &content.report;
    let body = html! {
        (section::head(content))
        (case::section(report))
        (linkage::section(report))
        (section::column_effects(report))
        (generalisation::section(report))
        (idle::section(report))
        (risk::section(report))
        (joined::section(report))
        (grading::section(report, &content.grading))
        (utility::section(report))
        (workload::section(content))
        (section::evidence(report))
        (section::sign(report))
        (section::sources(report))
    };
    document(&report.plan.name, &body, first)
}

/// The page of a search.
pub(super) fn search_page(report: &SearchReport<'_>, first: Language) -> String {
    document(report.table, &search::body(report), first)
}

fn text(text: Text) -> Markup {
    say(text.en, text.zh)
}

fn words(words: &Words) -> Markup {
    say(&words.en, &words.zh)
}

/// A member's id, marked so that a reader with the ledger can replace it with the member's name.
#[doc(hidden)]
pub fn member(id: &str) -> Markup {
    html! { span .member { (name(id)) } }
}

/// A list of [`member`]s.
#[doc(hidden)]
pub fn members<'a>(ids: impl Iterator<Item = &'a str>) -> Markup {
    html! { @for (at, id) in ids.enumerate() { @if at > 0 { (say(", ", "、")) } (member(id)) } }
}
