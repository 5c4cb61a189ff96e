//! Names in headers and signature lines, after titles, and wherever their words recur.

use std::collections::BTreeSet;

use medveil_identifiers::affix;
use medveil_identifiers::kind::Kind;
use medveil_identifiers::name;

use super::{At, Context};
use crate::terms::{
    ANY_NAME, DEGREE, DRUG, EVERYDAY, FACILITY, FREQUENT, FUNCTION, GIVEN, HEAD, MEDICAL, NUMBER,
    RELATIVE, ROLE, SERVICE, SIGNING, SURNAME, TERM, TITLE,
};
use crate::token::Sort;
use crate::{Finding, Reason, lexicon};

pub(super) const PARTICLES: [&str; 13] =
    ["de", "del", "la", "van", "von", "der", "den", "da", "di", "dos", "al", "el", "bin"];

impl Context<'_> {
    /// A name in Latin letters that begins at a token.
    pub(super) fn western_name(&self, at: At) -> Option<Finding> {
        if self.sort(at) != Sort::Word {
            return None;
        }
        let is_titled = self.is_titled(at);
        // In `Patient: Day, Ann`, any word is a surname.
        let is_surname = || {
            self.is_capitalised(at)
                && self.word(at + 1) == ","
                && self.has(at + 2, GIVEN)
                && self.is_name_part(at + 2)
                && self.is_name_field(at)
        };
        if !is_titled && !self.is_name_part(at) && !is_surname() {
            return self.name_in_lower_case(at);
        }
        let mut end = self.name_end(at + 1);
        let is_field = self.is_name_field(at);
        // After a title or label and a given name, any capitalised word is the surname.
        let lacks_surname = (is_titled || is_field) && end == at + 1 && self.has(at, GIVEN);
        if lacks_surname
            && self.gap(end) == " "
            && self.is_capitalised(end)
            && !self.is_upper(end)
            && !self.has(end, FUNCTION | DEGREE | SERVICE | MEDICAL)
            && self.word(end + 1) != ":"
        {
            end += 1;
        }
        let is_inverted = !is_titled
            && self.word(end) == ","
            && end <= at + 3
            && !self.is_initial(end - 1)
            && self.is_name_part(end + 1)
            && self.is_upper(at) == self.is_upper(end + 1)
            && (is_field || end == at + 1 && self.has(end + 1, GIVEN) && self.is_proper(at));
        // And so is any given name that ends the field: `Patient: Novak, Sunny`.
        let ends_field = is_field
            && end == at + 1
            && self.has(at, ANY_NAME)
            && self.word(end) == ","
            && self.is_capitalised(end + 1)
            && self.has(end + 1, EVERYDAY)
            && !self.has(end + 1, FUNCTION | DEGREE | SERVICE | ROLE | RELATIVE | TITLE)
            && (self.sort(end + 2) == Sort::Line || !matches!(self.gap(end + 2), "" | " "));
        if is_inverted || ends_field {
            end = self.name_end(end + 2);
        }
        let words = || (at..end).filter(|at| self.sort(*at) == Sort::Word);
        let (is_full, is_proper) = (words().count() > 1, words().any(|at| self.is_proper(at)));
        let is_listed = words().any(|at| self.has(at, ANY_NAME));
        let relative = at - 1 - At::from(self.is(at - 1, &[",", "(", ":"]));
        let is_announced = is_field && (is_proper || is_full && is_listed)
            || self.has(relative, RELATIVE) && self.has(at, GIVEN) && !self.names_thing(at..end)
            || self.has(at, SURNAME)
                && !self.is_upper(at)
                && self.follows_role(at)
                && !self.names_thing(at..end)
            || is_full && (is_proper || is_listed) && self.is_degree(self.skip(end, &[","]))
            || (is_proper || is_full && is_listed) && self.is_introduced(end);
        // In capitals, `WILL PAGE` is a sentence.
        let is_paired = (is_inverted
            || is_full
                && (self.has(at, GIVEN) || self.is_pair_of_names(at))
                && self.gap(at + 1) == " ")
            && words().any(|at| {
                self.word(at).len() > 2 && !(self.is_upper(at) && self.has(at, EVERYDAY))
            })
            && (!self.has(at, EVERYDAY) || self.is_proper(end - 1) || self.word(end) == ".")
            && !self.names_thing(at..end);
        self.finding(Kind::PersonName, at..end).filter(|_| is_titled || is_announced || is_paired)
    }

    /// `john smith`, `wife maria`.
    fn name_in_lower_case(&self, at: At) -> Option<Finding> {
        let is_listed = |at, class| {
            self.has(at, class)
                && !self.has(at, FREQUENT | FUNCTION | HEAD)
                && self.word(at).len() > 2
        };
        if !is_listed(at, GIVEN) {
            return None;
        }
        let end = at
            + 1
            + At::from(
                is_listed(at + 1, SURNAME)
                    || self.has(at + 1, SURNAME)
                        && name::is_western_surname(self.word(at + 1))
                        && !self.has(at + 1, HEAD | FUNCTION)
                        && (self.has(at - 1, RELATIVE | ROLE) || !self.has(at, EVERYDAY | MEDICAL)),
            );
        let is_name = (end > at + 1 || self.has(at - 1, RELATIVE)) && !self.names_thing(at..end);
        self.finding(Kind::PersonName, at..end).filter(|_| is_name)
    }

    /// `Li Ming`, where the first word is not a frequent given name.
    fn is_pair_of_names(&self, at: At) -> bool {
        let pair = [at, at + 1];
        pair.iter().all(|at| self.has(*at, ANY_NAME) && !self.has(*at, FREQUENT))
            && pair.iter().any(|at| self.has(*at, GIVEN | SURNAME))
            && !pair.iter().all(|at| self.has(*at, TERM))
    }

    /// Whether a verb has a person as its subject.
    pub(super) fn is_act(&self, at: At) -> bool {
        self.is(
            at,
            &[
                "reports",
                "states",
                "denies",
                "says",
                "said",
                "presents",
                "tolerated",
                "called",
                "agrees",
                "agreed",
                "feels",
                "complains",
                "lives",
                "takes",
                "underwent",
                "aware",
                "notified",
                "visited",
            ],
        )
    }

    /// Whether a title makes a name of a token. `MS` and `MR` are also diseases.
    pub(super) fn is_titled(&self, at: At) -> bool {
        let last = at - 1 - At::from(self.sort(at - 1) == Sort::Line);
        let title = last - At::from(self.word(last) == ".");
        if !self.has(title, TITLE)
            || self.has(at, TITLE)
            || self.digits(title - 1) > 0 && self.word(title) == "ms"
        {
            return false;
        }
        let is_short = self.word(title).len() <= 3 || self.is(title, &["prof"]);
        if is_short
            && self.is_capitalised(title)
            && !self.is_upper(title)
            && last == at - 1
            && self.is_capitalised(at)
            && (!self.has(at, FUNCTION) || self.has(at, ANY_NAME) || self.word(at).len() <= 2)
        {
            return true;
        }
        (is_short || title == at - 1)
            && (self.is_proper(at) || self.is(at, &PARTICLES))
            && (self.is_capitalised(at) || is_short && !self.has(at, EVERYDAY))
            && (!self.is_upper(title) || self.is_upper(at) || self.is(title, &["dr"]))
    }

    /// After `Surgeon:`, `dictated by` or `Dear`.
    pub(super) fn is_name_field(&self, at: At) -> bool {
        let label = self.label_before(at);
        let is_below = self.sort(at - 1) == Sort::Line
            && self.word(at - 2) == ":"
            && self.is(at - 3, &["name"]);
        is_below
            || self.word(at - 1) == ":" && self.has(label, ROLE)
            || self.is(label, &["by"]) && self.has(label - 1, SIGNING)
            || self.is(label, &["dear", "named"])
            || self.before(at).ends_with("/s/")
            || self.sort(label) == Sort::Line
                && self.is(
                    label - 1 - At::from(self.word(label - 1) == ","),
                    &["sincerely", "regards", "truly", "faithfully"],
                )
    }

    /// After `NP`, `Nurse` or `Baby Girl`.
    fn follows_role(&self, at: At) -> bool {
        self.gap(at) == " "
            && (matches!(self.word(at - 1), "NP" | "RN" | "SW" | "Nurse")
                || self.is(at - 2, &["baby"]) && self.is(at - 1, &["boy", "girl"]))
    }

    /// `is a 58-year-old`, or the number of a record.
    fn is_introduced(&self, at: At) -> bool {
        let next = self.skip(at, &["is", ",", "("]);
        self.is(next, &["a", "an"])
            && self.digits(next + 1) > 0
            && self.rest(self.skip(next + 2, &["-"])).starts_with(['y', 'Y'])
            || self.is(next, &["mrn", "dob"])
    }

    pub(super) fn is_degree(&self, at: At) -> bool {
        let is_state = self.digits(at + 1) == 5;
        self.has(at, DEGREE) && self.word(at).ends_with(char::is_uppercase) && !is_state
            || ["M.D", "D.O.", "R.N", "Ph.D", "N.P.", "P.A."]
                .iter()
                .any(|degree| self.rest(at).starts_with(degree))
    }

    /// Whether a word is a frequent name, or nothing but a name as far as the lists know.
    pub(super) fn is_proper(&self, at: At) -> bool {
        let is_short = self.word(at).len() <= if self.is_upper(at) { 4 } else { 2 };
        self.sort(at) == Sort::Word
            && !self.has(at, FUNCTION)
            && (self.has(at, GIVEN | SURNAME)
                || !self.has(at, EVERYDAY | MEDICAL | NUMBER | SERVICE | ROLE)
                    && (!is_short || self.has(at, ANY_NAME)))
    }

    fn is_initial(&self, at: At) -> bool {
        self.word(at).len() == 1
            && self.is_capitalised(at)
            && (self.word(at + 1) == "."
                || !self.has(at, FUNCTION)
                || self.has(at + 1, SURNAME) && self.is_capitalised(at + 1))
    }

    fn is_name_part(&self, at: At) -> bool {
        if !self.is_capitalised(at) {
            return false;
        }
        let is_label = self.is(at + 1, &[":", "#", "/"]) && !self.is_proper(at)
            || self.is_joined(at + 1) && self.digits(at + 1) > 0;
        let is_other = self.has(at, FUNCTION | TITLE)
            || self.has(at, FACILITY | SERVICE | ROLE | NUMBER) && !self.has(at, SURNAME)
            || self.has(at, EVERYDAY | DRUG) && !self.has(at, ANY_NAME);
        (!is_other || self.is_initial(at)) && !is_label && !self.is_degree(at)
    }

    /// The end of a name whose words so far end before a token.
    fn name_end(&self, mut end: At) -> At {
        for _ in 0..4 {
            let is_hyphen = self.word(end) == "-" && self.is_joined(end) && self.is_joined(end + 1);
            let is_stop = self.word(end) == "." && self.is_initial(end - 1);
            let is_wrap = matches!(self.word(end), "\n" | "\r\n")
                && self.has(end - 1, GIVEN)
                && self.has(end + 1, ANY_NAME)
                && (!self.has(end + 1, FREQUENT) || self.sort(end + 2) == Sort::Line);
            let mut next = end + At::from(is_hyphen || is_stop || is_wrap);
            while next < end + 2 && self.is(next, &PARTICLES) && !self.is_capitalised(next) {
                next += 1;
            }
            if !matches!(self.gap(next), "" | " ") || !self.is_name_part(next) {
                break;
            }
            end = next + 1;
        }
        end
    }

    /// Capitalised words that the lists know only as names, and names that act as people do.
    pub(crate) fn listed_names(&self) -> impl Iterator<Item = Finding> {
        let names = (0..self.tokens.len().cast_signed()).filter(|&at| {
            self.has(at, ANY_NAME)
                && self.is_name_part(at)
                && (!self.has(at, EVERYDAY | MEDICAL) && self.word(at).len() > 3
                    || self.has(at, GIVEN | SURNAME) && self.is_act(at + 1)
                    || self.has(at, GIVEN)
                        && !self.is_upper(at)
                        && self.is(at + 1, &["is", "was", "has", "had", "will"]))
        });
        let names = names.filter_map(|at| self.finding(Kind::PersonName, at..at + 1));
        names.map(|name| Finding { reason: Reason::Guess { lead: 0 }, ..name })
    }

    /// Extends names over all their words, and finds these words elsewhere in the text.
    pub(crate) fn complete_names(&self, found: &mut Vec<Finding>) {
        let mut words = BTreeSet::new();
        for finding in found.iter_mut().filter(|finding| finding.kind == Kind::PersonName) {
            let mut span = self.span(finding);
            // The first part of 买买提·艾力.
            if self.word(span.start - 1) == "·" {
                let part = (span.start - 6..span.start - 1).rev().take_while(|at| {
                    self.word(*at)
                        .starts_with(|c| name::is_transcribing(c) || "买提古丽热孜".contains(c))
                });
                finding.start = part
                    .last()
                    .and_then(|at| self.token(at))
                    .map_or(finding.start, |token| token.start);
            }
            if !self.is_capitalised(span.end - 1) {
                continue;
            }
            span.end = self.name_end(span.end);
            let before = span.start - 1;
            if self.gap(span.start) == " "
                && self.is_name_part(before)
                && self.is_proper(before)
                && !self.has(before, FREQUENT)
            {
                span.start = before;
            }
            if let Some(whole) = self.finding(finding.kind, span.clone()) {
                (finding.start, finding.end) = (whole.start, whole.end);
            }
            if span.len() > 1 || finding.reason == Reason::Context {
                let parts = span.filter(|at| {
                    self.word(*at).len() > 2
                        && self.is_name_part(*at)
                        && (self.is_proper(*at) || self.has(*at, ANY_NAME) || !self.is_upper(*at))
                });
                words.extend(parts.map(|at| self.word(at).to_lowercase()));
            }
        }
        if words.is_empty() {
            return;
        }
        let initials = words
            .iter()
            .filter_map(|word| word.bytes().next())
            .fold(0_u32, |bits, byte| bits | 1 << (byte % 32));
        let is_found = |word: &str| {
            word.starts_with(|c: char| !c.is_ascii() || initials >> (c as u32 % 32) & 1 == 1)
                && words.contains(&word.to_lowercase())
        };
        let again = (0..self.tokens.len().cast_signed()).filter(|&at| {
            self.is_capitalised(at)
                && is_found(self.word(at))
                && !self.names_thing(at..at + 1)
                && !self.is(at - 1, &["a", "an"])
        });
        let again = again.filter_map(|at| self.finding(Kind::PersonName, at..at + 1));
        found.extend(again.map(|finding| Finding { reason: Reason::Repeated, ..finding }));
    }

    /// A name after a colon in a Chinese form. Two characters may be padded: `医师：张 飞`.
    pub(super) fn chinese_field(&self, at: At) -> Option<Finding> {
        const LABELS: [&str; 12] = [
            "姓名", "医师", "医生", "护士", "签名", "签字", "者", "人", "助手", "家属", "审核",
            "主刀",
        ];
        name::chinese_surname(self.rest(at))?;
        let is_padded = !self.is_joined(at + 1);
        let end =
            (at + 2..at + 4).find(|end| self.sort(*end) != Sort::Han || !self.is_joined(*end))?;
        let finding = self.finding(Kind::PersonName, at..end)?;
        let value = &self.text[finding.start..finding.end];
        let is_name = LABELS.iter().any(|label| affix::ends_with(self.before(at - 1), label))
            && self.sort(at + 1) == Sort::Han
            && !self.is(end, &[":", "："])
            && (is_padded || !lexicon::is_general_word(value) && !self.is_vocabulary(&finding))
            && crate::chinese::title_at_end(self.text, finding.start, finding.end).is_none();
        is_name.then_some(finding)
    }
}
