//! Looks for refusals in the columns of a table that start with `_`, and so are not imported.
//!
//! Such columns also hold names, telephone numbers and ordinary remarks. So a cell is suspect only
//! if it speaks of a refusal, or says yes under a header that does.

use std::collections::BTreeSet;

use medveil_ledger::vocabulary::Effect;

use super::skipped::IdPatterns;
use super::{Fields, Row};

/// Parts of words and phrases that speak of a refusal.
const REFUSALS: &str = "withdr|object|refus|revok|revoc|declin|rescind|retract|cancel|opt out|\
    optout|opts out|opted|opting|exclu|no longer|not consent|no consent|not agree|disagree|\
    not want|not wish|not release|not share|not use|not include|not for research|no research|\
    her mind|his mind|their mind|changed mind|be removed|be deleted|to stop|dropped out|\
    widerruf|widerspr|abgelehnt|撤|拒绝|拒絕|不同意|退出|排除|取消|反悔|反对|作废|不再|不愿|\
    不参加|不得发布|不得使用|不得用于|勿用于|终止参|要求删除";

/// Phrases with such a part that report no refusal.
const HARMLESS: &str = "no objection|not object|not withdr|never withdr|no withdrawal|not refus|\
    not revok|right to withdraw|right of withdrawal|right to object|may withdraw|can withdraw|\
    objective|exclusive|opted in|adopted|kein widerruf|未撤|无撤|可撤|随时撤|有权撤|未拒绝|\
    未退出|随时退出|不反对";

/// Words by which a note may go beyond a limited refusal in its row.
const EVERYTHING: &str = " all | any |everything|entire|complete|fully|全部|所有|完全|一切";

/// The cells that say no.
const NO: &str = "no|n|false|0|none|null|na|n a|nein|否|无|未|";

/// A filled cell in such a column.
#[derive(Clone, Copy)]
pub(super) struct Note<'a> {
    pub(super) column: &'a str,
    pub(super) text: &'a str,
}

impl Note<'_> {
    /// The patients whose refusal it may report beyond what its row records. An empty id stands
    /// for an unknown patient.
    pub(super) fn possible_refusers(
        self,
        fields: &Fields<'_>,
        row: &Row,
        patterns: &IdPatterns,
    ) -> BTreeSet<String> {
        let words = words(self.text);
        let is_mentioned = mentions_refusal(self.text);
        let is_ticked = !NO.split('|').any(|no| no == words.trim())
            && !contains_any(&words, HARMLESS)
            && mentions_refusal(self.column);
        // A note in a row of its own is like a remark below the table.
        let mut refusers = match is_mentioned || fields.patient.is_empty() {
            true => patterns.other_ids(self.text, fields.patient),
            false => BTreeSet::new(),
        };
        let Fields { purpose, study, recipient, class, commerce, .. } = *fields;
        let is_limited = [purpose, study, recipient, class, commerce] != [""; 5];
        let is_recorded = matches!(row, Row::Valid(_, it) if it.kind.effect() == Effect::Deny)
            && !(is_limited && contains_any(&words, EVERYTHING));
        if (is_mentioned || is_ticked) && !is_recorded {
            refusers.insert(fields.patient.to_owned());
        }
        refusers
    }
}

pub(super) fn mentions_refusal(text: &str) -> bool {
    let words = words(text);
    contains_any(&words, REFUSALS)
        && contains_any(
            &HARMLESS.split('|').fold(words, |rest, it| rest.replace(it, " ")),
            REFUSALS,
        )
}

fn contains_any(words: &str, phrases: &str) -> bool {
    phrases.split('|').any(|phrase| words.contains(phrase))
}

/// A text in lower case, with a space around each word. Punctuation stays, so that "no, withdrew"
/// is no negation.
fn words(text: &str) -> String {
    let text = text.to_lowercase().replace('’', "'").replace("n't", " not");
    let words = text.split(|letter: char| letter.is_whitespace() || "_-/".contains(letter));
    format!(" {} ", Vec::from_iter(words.filter(|word| !word.is_empty())).join(" "))
}
