//! The bounds of the true values behind each released number or date.

use std::fmt::Write as _;

use medveil_deid_core::detect::Language;
use medveil_recoding::TraitOutcome;
use medveil_words::Text;
use serde::Serialize;

use super::escaped;

/// The bands of a release.
#[derive(Serialize)]
pub(super) struct Bands<'a> {
    format: &'static str,
    bands: Vec<BandRow<'a>>,
}

#[derive(Serialize)]
struct BandRow<'a> {
    source: &'a str,
    variable: &'a str,
    /// Whether value and bounds are the days since admission, and not the variable's dates.
    days_of_stay: bool,
    /// Whether it holds for the ages after a patient's first record in the study.
    later: bool,
    value: &'a str,
    /// Both bounds are inclusive. An open end has none.
    low: Option<&'a str>,
    high: Option<&'a str>,
}

impl<'a> Bands<'a> {
    /// `None` if there are no bands.
    pub(super) fn new(traits: &'a [TraitOutcome]) -> Option<Self> {
        let mut bands = Vec::new();
        for own in traits {
            for band in &own.bands {
                let [low, high] =
                    [&band.low, &band.high].map(|it| Some(it.as_str()).filter(|it| !it.is_empty()));
                let (source, variable, value) = (&*own.file, &*own.column, &*band.value);
                bands.push(BandRow {
                    source,
                    variable,
                    days_of_stay: own.is_stay,
                    later: own.is_later,
                    value,
                    low,
                    high,
                });
            }
        }
        (!bands.is_empty()).then_some(Bands { format: "medveil-data-dictionary-v1", bands })
    }

    pub(super) fn json(&self) -> String {
        serde_json::to_string_pretty(self).expect("it has no maps") + "\n"
    }

    pub(super) fn section(&self, language: Language) -> String {
        let mut out = INTRODUCTION.in_language(language).to_owned();
        let wide =
            Vec::from_iter(self.bands.iter().filter(|band| !band.later && band.low != band.high));
        let variables = wide.chunk_by(|a, b| (a.source, a.variable) == (b.source, b.variable));
        for bands in variables.take(SHOWN) {
            let shown = bands.iter().take(SHOWN).map(|BandRow { value, low, high, .. }| {
                format!("{value} ({} – {})", low.unwrap_or("…"), high.unwrap_or("…"))
            });
            let shown = shown.chain((bands.len() > SHOWN).then(|| "…".to_owned()));
            let BandRow { source, variable, days_of_stay, .. } = bands[0];
            let unit = if *days_of_stay {
                language.say(" (days of stay)", "（住院天数）")
            } else {
                ""
            };
            let line = format!("{source}, {variable}{unit}: {}", Vec::from_iter(shown).join(", "));
            let _ = writeln!(out, "- {}", escaped(&line));
        }
        out
    }
}

/// The most variables in the text, and the most bands of each.
const SHOWN: usize = 40;

const INTRODUCTION: Text = Text {
    en: "\n## Bands\n\nEach value stands for a true one within the inclusive bounds beside it. \
         The bounds of an age are those at the patient's first record. \
         `data-dictionary.json` has the complete list.\n\n",
    zh: "\n## 区间\n\n每个取值所代表的真实值位于其后的区间内（含两端）。\
         年龄的区间以患者的首条记录为准。完整列表见 `data-dictionary.json`。\n\n",
};
