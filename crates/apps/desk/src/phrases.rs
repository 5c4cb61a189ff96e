//! The review of text cleaning. A wrong removal, such as a local drug name, recurs more often than
//! any person, so the most frequent removals are listed.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use maud::{Html, html};
use medveil_deid_core::explanations::{Explanations, TextPlace};
use medveil_deid_core::receipt::FileReceipt;
use medveil_identifiers::kind::Kind;
use medveil_notes::Reason;
use medveil_web::Look;

use crate::{
    draft::Draft,
    form::{self, Fields},
    parts,
};

const MAX_TEXTS: usize = 100_000;
const SHOWN: usize = 30;

/// A removed phrase. It may be patient data.
pub(crate) struct Removal {
    phrase: String,
    kind: Kind,
    count: u64,
}

/// Counts the removals in the first [`MAX_TEXTS`] texts that have any.
#[derive(Default)]
pub(crate) struct Tally {
    /// A run may clean a text more than once.
    seen: BTreeSet<TextPlace>,
    /// By file and phrase.
    counts: BTreeMap<(Arc<str>, String), (Kind, u64)>,
}

impl Tally {
    /// Empties `explanations`, which would otherwise grow with the input.
    pub(crate) fn drain(&mut self, explanations: &Explanations) {
        for (place, explained) in explanations.take() {
            if self.seen.len() >= MAX_TEXTS || !self.seen.insert(place.clone()) {
                continue;
            }
            for decision in explained.into_iter().filter(|decision| decision.removed) {
                let is_certain = matches!(decision.reason, Reason::Known | Reason::CheckDigit);
                if let Some(phrase) = decision.text.filter(|it| !is_certain && fits_a_rule(it)) {
                    let key = (Arc::clone(&place.file), phrase);
                    self.counts.entry(key).or_insert((decision.kind, 0)).1 += 1;
                }
            }
        }
    }

    /// The most frequent removals in the released files.
    pub(crate) fn most_frequent(self, files: &[FileReceipt]) -> Vec<Removal> {
        let released: BTreeSet<&str> = files.iter().map(|file| file.path.as_str()).collect();
        let mut totals = BTreeMap::new();
        for ((file, phrase), (kind, count)) in self.counts {
            if released.contains(&*file) {
                totals.entry(phrase.clone()).or_insert(Removal { phrase, kind, count: 0 }).count +=
                    count;
            }
        }
        let mut removals: Vec<Removal> = totals.into_values().collect();
        removals.sort_by_key(|removal| Reverse(removal.count));
        removals.truncate(SHOWN);
        removals
    }
}

/// A `keep:` rule would split a phrase at these characters, and keep each part everywhere.
fn fits_a_rule(phrase: &str) -> bool {
    phrase.len() <= 120 && !phrase.contains(|c: char| c.is_control() || ",，、;；".contains(c))
}

pub(crate) fn fields(look: &Look, draft: &Draft, removals: &[Removal]) -> Html {
    let title = look.say("Most frequent removals from text", "文本中最常被删除的词语");
    let heads = [
        (look.say("Phrase", "词语"), false),
        (look.say("Detected as", "识别为"), false),
        (look.say("Times removed", "删除次数"), true),
        (look.say("Decision", "审核"), false),
    ];
    let is_kept = |phrase: &str| draft.phrases.get(phrase) == Some(&true);
    let others = removals.iter().map(|removal| &removal.phrase).filter(|phrase| !is_kept(phrase));
    let row = |(at, phrase): (usize, &String)| {
        let (name, removal) = (format!("keep{at}"), removals.iter().find(|r| r.phrase == *phrase));
        vec![
            html! { bdi { (phrase) } },
            html! { (removal.map_or("–", |it| it.kind.title().in_language(look.language))) },
            html! { (removal.map_or("–".to_owned(), |it| parts::number(it.count))) },
            html! {
                input type="hidden" name={ "phrase" (at) } value=(phrase);
                (form::was(&name, if is_kept(phrase) { "on" } else { "" }))
                label {
                    input type="checkbox" name=(name) checked[is_kept(phrase)];
                    " " (look.say("Keep in the text", "不删除"))
                }
            },
        ]
    };
    let rows: Vec<_> = draft.kept_phrases().chain(others).enumerate().map(row).collect();
    html! {
        h2 { (title) }
        @if rows.is_empty() {
            p .note { (look.say("There are no removals to review.", "没有需要审核的词语。")) }
        } @else {
            p { (look.say(
                "Tick any phrase that identifies no one, such as a drug or a score. It is still \
                 removed where it follows a title or names a known person.",
                "请勾选被误删的词语，如药名或量表名。该词语带有称谓或与已知人员同名时，仍会删除。"
            )) }
            (parts::table(look, title, &heads, rows))
        }
        label .field {
            (look.say("Also remove these names or numbers", "另需删除的姓名或号码"))
            textarea name="known" rows="3" { (draft.known) }
            small { (look.say(
                "One per line, such as staff names. Applies wherever the plan cleans text.",
                "每行一项，如本院员工姓名；对方案中所有需清理的文本生效。"
            )) }
        }
    }
}

pub(crate) fn apply(draft: &mut Draft, fields: &Fields) {
    let phrases = (0_usize..).map_while(|at| Some((at, fields.find(&format!("phrase{at}"))?)));
    for (at, phrase) in phrases.filter(|(_, phrase)| fits_a_rule(phrase)) {
        if let Some(value) = fields.changed(&format!("keep{at}")) {
            draft.phrases.insert(phrase.to_owned(), !value.is_empty());
        }
    }
    if let Some(known) = fields.find("known") {
        draft.known = known.trim().replace("\r\n", "\n");
    }
}
