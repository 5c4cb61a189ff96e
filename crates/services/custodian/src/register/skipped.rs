//! Decides whether what was skipped beside a table of decisions may name a patient.
//!
//! Every word with a digit may, unless it is plainly something else: a date, a year, a small
//! number or the count of the rows. Even those may if the table's own ids look like them.

use std::collections::{BTreeSet, HashSet};

use medveil_deid_core::cell::identity;
use medveil_errors::{Message, message};
use medveil_ledger::Digest;
use medveil_run::{Part, Skipped};

use super::loose;
use super::notes::mentions_refusal;

/// Phrases that report one person's refusal. A title or a cover sheet has no use for them.
const REFUSAL_REPORTS: &str = "withdrew|has withdrawn|withdrawn:|refused|objected|opted out|\
    do not release|do not share|已撤回|已拒绝|已退出|要求撤回|撤回：|不得发布";

/// A part of a file that an import has not read.
pub struct SkippedPart {
    pub skipped: Skipped,
    /// Whether it may name a patient, and no steward has said that it is harmless.
    pub is_suspect: bool,
    /// The words that may be ids, in their loose form.
    pub(super) ids: BTreeSet<String>,
    /// It changes with the content, so that a dismissal covers only what the steward has seen.
    pub(super) digest: Digest,
}

impl SkippedPart {
    /// Tells the steward of it, without its content.
    pub fn describe(&self) -> Message {
        let part = self.skipped.describe();
        if !self.is_suspect {
            return part;
        }
        message!(
            "consent.skipped_part",
            "{part}; it may name a patient who has refused",
            "{part}；其中可能提到已拒绝或撤回的患者"
        )
    }
}

/// What the ids of a table look like.
pub(super) struct IdPatterns {
    patterns: HashSet<(String, usize)>,
    rows: usize,
}

impl IdPatterns {
    pub(super) fn new(ids: &[String], rows: usize) -> Self {
        let ids = ids.iter().map(|id| identity(id)).filter(|id| !id.is_empty());
        Self { patterns: ids.map(|id| pattern(&id)).collect(), rows }
    }

    pub(super) fn examine(&self, skipped: Skipped) -> SkippedPart {
        let digest = |content: &[u8]| Digest::of("medveil/skipped-part/1", &[content]);
        let Some(text) = skipped.text() else {
            let file = skipped.file.ancestors().find(|path| path.is_file());
            let digest = digest(&file.and_then(|it| std::fs::read(it).ok()).unwrap_or_default());
            return SkippedPart { skipped, is_suspect: true, ids: BTreeSet::new(), digest };
        };
        let ids = self.possible_ids(&text, skipped.sheet().is_some());
        // A refusal may come without an id. But titles and lists of choices use its words too.
        let is_about_refusal = match skipped.part {
            Part::Title(_) => false,
            Part::HiddenSheet(_) if mentions_refusal(&text) && !lists_choices(&text) => true,
            _ => !text.is_empty() && mentions_refusal(skipped.sheet().unwrap_or(&text)),
        };
        let is_suspect = is_about_refusal || reports_refusal(&text) || !ids.is_empty();
        SkippedPart { skipped, is_suspect, ids, digest: digest(text.as_bytes()) }
    }

    /// The words of a text that look like the table's ids, apart from `own`, in their loose form.
    pub(super) fn other_ids(&self, text: &str, own: &str) -> BTreeSet<String> {
        let (mut ids, own) = (self.possible_ids(text, false), identity(own));
        ids.retain(|id| self.fits(id) && !is_year(id) && *id != loose(&own));
        ids
    }

    /// In a sheet, even a small number may be an id if it has a cell to itself.
    fn possible_ids(&self, text: &str, is_sheet: bool) -> BTreeSet<String> {
        let mut ids = BTreeSet::new();
        for cell in text.split([',', '\n', '"']).map(identity).filter(|cell| !cell.is_empty()) {
            let is_bare_number = is_sheet && is_number(&cell) && !is_year(&cell);
            if is_bare_number || !is_date_or_time(&cell) && self.fits(&cell) {
                ids.insert(loose(&cell).into_owned());
                continue;
            }
            let words = cell.split(|c: char| !c.is_ascii_alphanumeric() && !"-/.:".contains(c));
            let words = words.map(|word| word.trim_matches(['-', '/', '.', ':']));
            for word in words.filter(|word| !word.is_empty() && !is_date_or_time(word)) {
                let pieces = word.split(['-', '/', '.', ':']).filter(|piece| self.may_be_id(piece));
                let found = if self.fits(word) { vec![word] } else { pieces.collect() };
                ids.extend(found.into_iter().map(|id| loose(id).into_owned()));
            }
        }
        ids
    }

    fn may_be_id(&self, word: &str) -> bool {
        let digits = word.bytes().filter(u8::is_ascii_digit).count();
        self.fits(word) || digits > 2 && !is_year(word) && word != self.rows.to_string()
    }

    /// Whether a word looks like one of the ids. A number may have one digit more or less.
    fn fits(&self, word: &str) -> bool {
        let (letters, length) = pattern(word);
        let slack = usize::from(letters == "#");
        (length.saturating_sub(slack)..=length + slack)
            .any(|length| self.patterns.contains(&(letters.clone(), length)))
    }
}

/// An id with `#` for each of its numbers. Only the length tells something about a bare number or
/// an id without digits.
fn pattern(id: &str) -> (String, usize) {
    let id = loose(id);
    let mut letters: Vec<char> = id.replace(|c: char| c.is_ascii_digit(), "#").chars().collect();
    letters.dedup();
    match letters[..] {
        ['#'] => ("#".into(), id.len()),
        _ if letters.contains(&'#') => (String::from_iter(letters), 0),
        _ => (String::new(), id.len()),
    }
}

fn reports_refusal(text: &str) -> bool {
    let text = text.to_lowercase();
    !lists_choices(&text) && REFUSAL_REPORTS.split('|').any(|phrase| text.contains(phrase))
}

/// Whether a sheet has the values of a drop-down list of decisions.
fn lists_choices(text: &str) -> bool {
    let is_choice = |line: &str| line.split([' ', ',']).count() == 1;
    text.lines().all(is_choice)
        && text.lines().any(|line| line.eq_ignore_ascii_case("consent") || line == "同意")
}

fn is_number(word: &str) -> bool {
    !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_digit())
}

fn is_year(word: &str) -> bool {
    word.len() == 4 && matches!(word.parse(), Ok(1990..2050))
}

fn is_date_or_time(word: &str) -> bool {
    let is_short = |part: &str| part.len() <= 2 && is_number(part);
    let is_time = |word: &str| word.contains(':') && word.split(':').all(is_short);
    let date = word.split_once(['T', ' ']).filter(|(_, time)| is_time(time.trim_end_matches('Z')));
    match date.map_or(word, |(date, _)| date).split(['-', '/', '.']).collect::<Vec<_>>()[..] {
        [year, one, other] | [one, other, year] if is_year(year) => {
            is_short(one) && is_short(other)
        }
        _ => is_time(word),
    }
}
