//! Writes `report.html`, a single page that loads nothing from elsewhere.
//!
//! Both languages are in the page. Radio buttons show one of them by CSS alone, so that it works
//! even if scripts are forbidden. A content security policy allows only the style and the script
//! whose hashes it names.
//!
//! Every text that comes from data (names of columns, files and plans) goes through the escaping of
//! `maud` and is inside a `bdi` element. So it can neither add markup nor change the reading
//! direction around it.
//!
//! `section` has most sections of the page. `case`, `generalisation`, `idle`, `joined`,
//! `grading`, `risk`, `utility`, `workload` and `linkage` have one each.
//! `search` is the page of a search. `chart` and `figure` draw charts and format numbers.

mod case;
mod chart;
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
mod workload;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use maud::{DOCTYPE, Markup, PreEscaped, html};
use medveil_deid_core::detect::Language;
use medveil_deid_core::kind::Text;
use medveil_words::Words;
use sha2::{Digest, Sha256};

use crate::{Document, SearchReport};

const STYLE: &str = include_str!("style.css");
const NARROW: &str = include_str!("narrow.css");
const SCRIPT: &str = include_str!("language.js");

/// The page of a run.
pub(super) fn page(content: &Document, first: Language) -> String {
    let report = &content.report;
    let body = html! {
        (section::head(report, &content.grading))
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

/// A page with this body, which opens in the language `first`. It loads nothing from elsewhere.
pub fn document(title: &str, body: &Markup, first: Language) -> String {
    styled(title, body, first, STYLE)
}

/// A [`document`] whose tables wrap on a phone. The style of `document` itself is frozen, because
/// stored incident reports must re-render byte for byte.
#[doc(hidden)]
pub fn responsive_document(title: &str, body: &Markup, first: Language) -> String {
    styled(title, body, first, &[STYLE, NARROW].concat())
}

fn styled(title: &str, body: &Markup, first: Language, css: &str) -> String {
    let allowed = |text: &str| format!("'sha256-{}'", STANDARD.encode(Sha256::digest(text)));
    let policy = format!(
        "default-src 'none'; style-src {}; script-src {}; base-uri 'none'; form-action 'none'",
        allowed(css),
        allowed(SCRIPT)
    );
    let chinese = first == Language::Zh;
    html! {
        (DOCTYPE)
        html lang=(if chinese { "zh-Hans" } else { "en" }) {
            head {
                meta charset="utf-8";
                meta http-equiv="Content-Security-Policy" content=(policy);
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="referrer" content="no-referrer";
                title { "Medveil · " (title) }
                style { (PreEscaped(css)) }
            }
            body {
                input .toggle #lang-zh type="radio" name="language" value="zh-Hans"
                    aria-label="中文" checked[chinese];
                input .toggle #lang-en type="radio" name="language" value="en" aria-label="English"
                    checked[!chinese];
                nav .languages {
                    label for="lang-zh" lang="zh-Hans" { "中文" }
                    label for="lang-en" lang="en" { "English" }
                }
                main { (body) }
                script { (PreEscaped(SCRIPT)) }
            }
        }
    }
    .into_string()
}

/// A text in both languages.
pub fn say(en: &str, zh: &str) -> Markup {
    html! { span .en lang="en" { (en) } span .zh lang="zh-Hans" { (zh) } }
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

/// A name or a code, the same in both languages.
pub fn name(name: &str) -> Markup {
    html! { bdi .v translate="no" { (name) } }
}

#[cfg(test)]
pub(crate) fn style_and_script() -> (&'static str, &'static str) {
    (STYLE, SCRIPT)
}
