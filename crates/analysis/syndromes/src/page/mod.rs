//! The surveillance dashboard: trends, districts, signals and method performance.
//!
//! It is one file in English and Chinese that loads nothing from elsewhere. Every text of the data
//! is escaped and stands in a `bdi` element.

mod chart;
mod maps;
mod sections;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use maud::{DOCTYPE, Html, html};
use medveil_deid_core::detect::Language;
use medveil_report::html::say;
use sha2::{Digest as _, Sha256};

use crate::map::Map;
use crate::noise::Noise;
use crate::sender::Standing;
use crate::watch::{Found, Watch};

const STYLE: &str = include_str!("style.css");
const SCRIPT: &str = include_str!("page.js");

/// The details that a page shows besides the counts, if it follows a stream.
#[derive(Clone, Debug)]
pub struct Live {
    /// When the page was made, by the hospital's clock.
    pub at: String,
    /// The minimum number of patients that are told together.
    pub fewest: u64,
    /// The noise, if counts are told with noise and not in groups.
    pub noise: Option<Noise>,
    /// The systems that send messages.
    pub senders: Vec<Standing>,
    /// The seconds after which the page asks for the next one.
    pub refresh: u32,
    /// Whether nothing new is told at present.
    pub held: bool,
}

/// The page, which opens in the language `first` if the reader did not choose another.
pub fn page(watch: &Watch, live: Option<&Live>, map: Option<&Map>, first: Language) -> String {
    let signals = watch.signals(sections::RECENT);
    let found = Found::of(&signals);
    let body = html! {
        header {
            p .kicker { (say("Syndromes by district", "各地区症候群")) }
            h1 { (sections::verdict(&found)) }
            p .note { (sections::period(watch, live)) }
            @if let Some(noise) = live.and_then(|live| live.noise.as_ref()) {
                p .note { (sections::noise(noise)) }
            }
            @if live.is_some_and(|live| live.held) { p .wrong { (say(
                "Reporting is paused: the contract is not in force, or the hospital's node is \
                 unavailable.",
                "暂停公布新的计数：合同当前无效，或医院节点无法确认。",
            )) } }
        }
        @if let Some(map) = map { (maps::maps(map, watch, &found)) }
        (sections::districts(watch, &found))
        (sections::signals(&found))
        (sections::series(watch, &found))
        (sections::records(watch))
        @if let Some(live) = live { (sections::senders(live)) }
        (sections::methods(live))
    };
    document(&body, live.map(|live| live.refresh), first)
}

fn document(body: &Html, refresh: Option<u32>, first: Language) -> String {
    let allowed = |text: &str| format!("'sha256-{}'", STANDARD.encode(Sha256::digest(text)));
    let policy = format!(
        "default-src 'none'; style-src {}; script-src {}; base-uri 'none'; form-action 'none'",
        allowed(STYLE),
        allowed(SCRIPT)
    );
    let chinese = first == Language::Zh;
    html! {
        (DOCTYPE)
        html lang=(first.tag()) data-refresh=[refresh] {
            head {
                meta charset="utf-8";
                meta http-equiv="Content-Security-Policy" content=(policy);
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                meta name="referrer" content="no-referrer";
                @if let Some(seconds) = refresh {
                    noscript { meta http-equiv="refresh" content=(seconds); }
                }
                title { (first.say("Syndromes", "症候群监测")) " · Medveil" }
                style { (Html::from_already_escaped_const(STYLE)) }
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
                script { (Html::from_already_escaped_const(SCRIPT)) }
            }
        }
    }
    .into_string()
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroUsize;

    use super::*;
    use crate::counts::{Cell, Counts};
    use crate::watch::Extent;

    fn made(district: &str) -> String {
        let mut counts = Counts::default();
        for day in 0..30 {
            let cell = Cell { district: district.to_owned(), syndrome: "fever".to_owned() };
            counts.add(cell, 20_000 + day, if day == 29 { 40.0 } else { 5.0 });
        }
        let extent = Extent { weeks: 4, threads: NonZeroUsize::MIN };
        let names =
            ["York", "Leeds", "<script>alert(2)"].map(|it| serde_json::json!({ "name": it }));
        let map = crate::map::tests::squares(&names).unwrap();
        page(&Watch::new(&counts, &[], extent), None, Some(&map), Language::En)
    }

    #[test]
    fn names_of_districts_stay_text() {
        let page = made("<script>alert(1)</script>");
        assert!(!page.contains("<script>alert") && page.contains("&lt;script&gt;alert"));
    }

    #[test]
    fn the_page_says_its_signals_in_both_languages() {
        let page = made("Leeds");
        for text in [
            "Several methods give signals in 1 district",
            "1 个地区有多种方法",
            "EARS C2",
            "<svg",
            "发热",
        ] {
            assert!(page.contains(text), "{text}");
        }
        assert!(!page.contains("http-equiv=\"refresh\"") && !page.contains("data-refresh"));
    }

    #[test]
    fn the_map_shades_and_marks_a_district_and_names_those_that_it_lacks() {
        let page = made("Leeds");
        for text in [
            r##"href="#area-0" class="shade-0"><title>York: 0<"##,
            r##"href="#area-1" class="shade-4"><title>Leeds: 70<"##,
            r#"<text x="500" y="167">▲"#,
        ] {
            assert!(page.contains(text), "{text}");
        }
        assert!(!page.contains("Not on the map") && made("Hull").contains("Not on the map (1)"));
    }

    #[test]
    fn a_page_without_counts_says_so() {
        let watch = Watch { period: (0, 0), series: Vec::new(), records: Default::default() };
        let live = Live {
            at: "2026-12-24 18:00:00".into(),
            fewest: 5,
            noise: None,
            senders: Vec::new(),
            refresh: 2,
            held: false,
        };
        let page = page(&watch, Some(&live), None, Language::Zh);
        assert!(page.contains("data-refresh=\"2\"") && page.contains("尚无计数"));
    }
}
