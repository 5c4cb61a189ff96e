//! Rejects guesses that are medical or everyday language.

use std::ops::Range;

use medveil_identifiers::affix::Affixes;
use medveil_identifiers::char_set::CharSet;
use medveil_identifiers::kind::Kind;
use medveil_identifiers::name;

use super::{At, Context};
use crate::terms::{
    self, ANY_NAME, CODE, DRUG, EVERYDAY, FACILITY, FREQUENT, FUNCTION, GIVEN, HEAD, MEDICAL,
    PLACE, RELATIVE, ROLE, SERVICE, STREET, SURNAME,
};
use crate::token::Sort;
use crate::{Finding, Reason, lexicon, spelling};

/// The characters of the longest Chinese term.
const LONGEST_TERM: At = 9;

/// Characters of anatomy, disease and chemistry, which names hardly have.
pub(crate) static MEDICAL_CHARACTERS: CharSet = CharSet::of(
    "肺肝胆胰脾胃肠肾膀胱腺腔膜髂骶椎颈胸腹臀股胫腓肱桡肋颅颞颌咽喉\
     睑瞳肌腱骨髓脉血尿便痰脓癌瘤疮疹疝瘘痛肿溃疡菌酶酸胺酯酮醇唑嗪啶苷肽碱钠钾钙液剂囊灶",
);
/// Below this lead, such a character outweighs the model.
pub(super) const DOUBTFUL: i32 = 400;
/// Below this lead, one near the guess does too.
pub(super) const WEAK: i32 = 250;

impl Context<'_> {
    /// Whether a guess is a medical term, a measurement or everyday language.
    pub(crate) fn is_vocabulary(&self, guess: &Finding) -> bool {
        let span = self.span(guess);
        match guess.kind {
            Kind::UniqueId => self.is_measurement(span) || self.is_clinical_number(guess),
            _ if span.clone().any(|at| self.sort(at) == Sort::Han) => {
                self.is_chinese_term(guess, span.clone())
                    || self.is_passage() && self.is_stock_phrase(guess, span)
            }
            _ if self.is_titled(span.start) => false,
            kind => {
                self.is_english_term(kind, span.clone())
                    || self.is_passage() && self.is_english_finding(guess, span)
            }
        }
    }

    fn is_measurement(&self, span: Range<At>) -> bool {
        span.clone().map(|at| self.digits(at)).sum::<usize>() < 7
            || self.is_unit(span.end)
            || self.ends_code(span.end)
            || (span.start - 2..=span.start).any(|at| self.has(at, CODE))
            || span.len() == 3
                && self.digits(span.start) == self.digits(span.end - 1)
                && self.word(span.start + 1) == "-"
            || span
                .clone()
                .any(|at| self.sort(at) != Sort::Digits && !self.is(at, &["-", "(", ")", "+"]))
            || self.is_year(span.start) && span.len() > 1
    }

    fn is_english_term(&self, kind: Kind, span: Range<At>) -> bool {
        let (first, end) = (span.start, span.end);
        let words = || span.clone().filter(|at| self.sort(*at) == Sort::Word);
        let count = words().count();
        if kind == Kind::Address && span.clone().any(|at| self.digits(at) > 0) {
            let is_street = |at| {
                self.has(at, STREET) && self.word(at) != "CT"
                    || self.is_proper(at)
                    || self.has(at, PLACE)
            };
            return !words().any(|at| {
                (self.is_capitalised(at) || count > 2 && self.has(at, STREET)) && is_street(at)
            }) || self.names_thing(span)
                || self.is_in_chinese(first..end);
        }
        if self.names_thing(span.clone()) || self.is_dose(end) {
            return true;
        }
        // `Gleason 7`, `CHADS2`, `Head and Neck:`, `X-ray`
        let is_graded = matches!(self.digits(end), 1 | 2)
            && !self.is(end + 1, &["/", "-", ":"])
            && (self.has(first, MEDICAL) && !self.has(first, GIVEN)
                || self.is_joined(end) && self.is_upper(first));
        let is_plain = self.has(first, FREQUENT)
            && !self.has(first, GIVEN)
            && !self.is_act(end)
            && (self.sort(first - 1) == Sort::Line || self.is(first - 1, &["•", "-"]));
        if count == 1 && (is_graded || is_plain)
            || self.is(first - 2, &["x"]) && self.is(first, &["ray"])
        {
            return true;
        }
        if self.is_in_chinese(span.clone()) {
            return !words().any(|at| {
                self.word(at).len() > 2
                    && (self.has(at, GIVEN) && !self.is_upper(at)
                        || count > 1 && self.has(at, ANY_NAME))
            }) || self.is(end, &["征", "氏", "术", "分"]);
        }
        // `at Home Depot`, `at UCSF`
        let is_located = kind != Kind::PersonName
            && (self.is(first - 1, &["at", "@"])
                || self.is(first - 2, &["works", "worked", "working", "employed", "retired"]))
            && self.digits(end) == 0
            && words().any(|at| {
                self.word(at).len() > 2
                    && self.is_capitalised(at)
                    && !self.has(at, SERVICE | MEDICAL | FACILITY)
            });
        let is_full_name = count > 1
            && words().all(|at| self.has(at, ANY_NAME) || self.word(at).len() == 1)
            && words().any(|at| self.word(at).len() > 3);
        if is_located || is_full_name {
            return false;
        }
        // `doesn't`
        if self.is(end, &["'", "’"]) && self.is(end + 1, &["t"]) {
            return true;
        }
        let is_unlisted = !self.has(first, ANY_NAME | PLACE)
            && (!self.is_capitalised(first) || kind == Kind::Institution && self.is_upper(first));
        let is_eponym =
            || lexicon::is_eponym(self.word(first)) && !self.has(first, GIVEN) && !self.is_act(end);
        if count == 1 && (is_unlisted || is_eponym()) {
            return true;
        }
        let has_article = self.is(first - 1, &["a", "an", "the"]) && self.word(end) != "family";
        if count == 1
            && !self.has(first, PLACE)
            && (has_article || self.has(first, DRUG) && !self.has(first, GIVEN | SURNAME))
        {
            return true;
        }
        // `Normal Priority`, `MAJOR BOWEL PROCEDURES`: no preposition makes a place of these.
        if kind == Kind::Institution
            && count > 1
            && !self.has(first - 1, FUNCTION)
            && words().all(|at| {
                !self.has(at, FACILITY | STREET)
                    && (self.has(at, FREQUENT)
                        || self.has(at, EVERYDAY | MEDICAL) && !self.has(at, ANY_NAME | PLACE))
            })
            && !self.has(end - 1, ANY_NAME | PLACE)
            && (self.is_upper(first) || !self.has(first, ANY_NAME))
        {
            return true;
        }
        let may_be_person = self.is_act(end)
            || self.has(first - 1, RELATIVE | ROLE)
            || self.is(first - 1, &["by", "per"]);
        let is_coined = |at| {
            !may_be_person
                && !self.has(at, ANY_NAME | PLACE)
                && spelling::resembles_term(self.word(at))
        };
        !words().any(|at| {
            (self.is_proper(at) && !is_coined(at) || self.has(at, PLACE) && !self.has(at, FUNCTION))
                && (self.is_capitalised(at)
                    || !self.has(at, EVERYDAY)
                        && (self.has(at, ANY_NAME | PLACE)
                            || !words().any(|at| self.is_capitalised(at))))
                && (count > 1 || self.word(at).len() > 2 || !self.is_upper(at))
        })
    }

    /// Whether words are the eponym in `Wilson disease` or `Allen's test`. `Mary's test` is hers.
    pub(super) fn names_thing(&self, span: Range<At>) -> bool {
        let (first, mut head) = (span.start, span.end);
        if self.word(head) == "-" && self.is_joined(head) && self.is_capitalised(head + 1) {
            head += 2;
        }
        let is_possessive = self.is(head, &["'", "’"]);
        if is_possessive {
            head = self.skip(head + 1, &["s"]);
        }
        let is_full_name = span.len() > 1 && self.gap(first + 1) == " " && self.has(first, GIVEN)
            || span.clone().any(|at| self.word(at) == ",");
        if is_full_name
            || is_possessive
            || self.has(first, GIVEN) && !self.has(first, SURNAME | MEDICAL)
        {
            return self.has(span.end - 1, MEDICAL)
                && (self.is(head, &["disease", "syndrome", "sign"])
                    || self.has(head, HEAD) && !self.has(first, GIVEN));
        }
        // `Morse Fall Scale`
        let mut title = (head..head + 4).take_while(|at| {
            self.is_capitalised(*at) && self.gap(*at) == " " && self.has(*at, EVERYDAY | MEDICAL)
        });
        title.any(|at| {
            self.is(
                at,
                &[
                    "scale",
                    "score",
                    "index",
                    "criteria",
                    "inventory",
                    "questionnaire",
                    "association",
                ],
            )
        }) || self.has(head, HEAD)
            && self.gap(head) == " "
            && (!self.is_capitalised(head)
                || self.word(head + 1) != ":"
                || self.has(first, MEDICAL))
            || span.len() > 1 && self.has(span.end - 1, HEAD) && !self.has(span.end - 1, ANY_NAME)
    }

    fn is_in_chinese(&self, span: Range<At>) -> bool {
        (span.start - 3..span.end + 3)
            .any(|at| self.sort(at) == Sort::Han || self.is(at, &["，", "（", "、"]))
    }

    fn is_dose(&self, at: At) -> bool {
        let unit = if self.word(at + 1) == "." { at + 3 } else { at + 1 };
        self.digits(at) > 0
            && self.is(unit, &["mg", "g", "mcg", "ug", "ml", "iu", "u", "units", "片", "粒"])
    }

    fn is_chinese_term(&self, guess: &Finding, span: Range<At>) -> bool {
        static ENDINGS: Affixes = Affixes::of(&[
            "胶囊",
            "丸",
            "注射液",
            "颗粒",
            "口服液",
            "缓释",
            "单抗",
            "氏征",
            "氏病",
            "综合征",
            "淋巴结",
        ]);
        let (kind, first, end) = (guess.kind, span.start, span.end);
        let piece = |from: At, to: At| {
            self.token(from)
                .zip(self.token(to - 1))
                .map_or("", |(from, to)| &self.text[from.start..to.end])
        };
        if kind == Kind::PersonName && crate::chinese::begins_with_title(self.rest(end)) {
            return false;
        }
        let is_medical = |at| MEDICAL_CHARACTERS.contains(self.first(at));
        let is_doubtful = matches!(guess.reason, Reason::Guess { lead: ..DOUBTFUL });
        let is_masked = self.word(first + 1) == "*" && self.is(first, &["于", "在", "至"]);
        if is_masked || is_doubtful && span.len() <= 4 && (first - 1..end).any(is_medical) {
            return true;
        }
        // These are rarely surnames, and in 患者应立即 a usual word follows.
        if kind == Kind::PersonName
            && span.len() <= 2
            && self.is(first, &["应", "和", "时"])
            && lexicon::is_general_word(piece(first + 1, first + 3))
        {
            return true;
        }
        // Amid findings, a weak guess must at least be written like a usual name.
        let is_weak =
            kind == Kind::PersonName && matches!(guess.reason, Reason::Guess { lead: ..WEAK });
        let is_unusual = |c| !(1..=2).contains(&name::given_class(c));
        if is_weak
            && piece(first, end).chars().skip(1).any(is_unusual)
            && (first - 6..end + 6).any(is_medical)
            || is_doubtful && span.len() > 1 && self.word(end) == "氏"
        {
            return true;
        }
        // Terms cover the guess, or all but a character of a long one.
        let (mut rest, mut covered) = (span.len(), first);
        for from in first - LONGEST_TERM + 2..end {
            let pair = piece(from, from + 2);
            if pair.len() != "两字".len() || !terms::may_begin_chinese(pair) {
                continue;
            }
            let mut ends = ((from + 2).max(first + 1)..=from + LONGEST_TERM).rev();
            if let Some(to) = ends.find(|to| terms::is_chinese(piece(from, *to))) {
                rest -= (from.max(covered)..to.min(end)).len();
                covered = covered.max(to);
            }
        }
        rest <= usize::from(span.len() > 3 || kind != Kind::PersonName)
            || self.is_dose(end)
            || self.word(end - 1) == "征"
                && (self.is(end, &["阴", "阳"]) || self.is(end + 1, &["-", "+"]))
            || ENDINGS.begins(self.rest(end))
                && (kind != Kind::PersonName || !self.rest(end).starts_with("淋巴结"))
            || ENDINGS.ends(self.before(end))
    }
}
