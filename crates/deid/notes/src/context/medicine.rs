//! Keeps what only resembles an identifier: ranges, counts, markers, scales and stock phrases.

use std::ops::Range;
use std::sync::LazyLock;

use medveil_identifiers::affix;
use medveil_identifiers::char_set::CharSet;
use medveil_identifiers::kind::Kind;
use medveil_identifiers::name;

use super::vetting::{DOUBTFUL, MEDICAL_CHARACTERS, WEAK};
use super::{At, Context};
use crate::terms::{
    self, ANY_NAME, DATED, EVERYDAY, FACILITY, GIVEN, MEDICAL, NUMBER, PLACE, ROLE, STREET,
};
use crate::token::Sort;
use crate::{Finding, Layer, Reason, lexicon};

impl Context<'_> {
    /// Whether a number that a pattern or a rule has found is a measurement.
    pub(crate) fn is_clinical_number(&self, finding: &Finding) -> bool {
        if !self.is_passage() || finding.layer() == Layer::Record {
            return false;
        }
        let span = self.span(finding);
        match finding.kind {
            Kind::Phone | Kind::UniqueId => {
                // A result beside its range. The last group of a telephone number is longer.
                let has_cells = self.text[finding.start..finding.end].contains('\t');
                has_cells && span.clone().all(|at| self.digits(at) < 4)
                    || self.is_round_range(finding, span)
            }
            Kind::EventDate => span.len() == 3 && self.is_ratio(span.start),
            _ => false,
        }
    }

    /// `4000-11000`, `150 000-400 000`, `Ref 135-145`.
    fn is_round_range(&self, finding: &Finding, span: Range<At>) -> bool {
        let text = &self.text[finding.start..finding.end];
        if !text.contains(['-', '–']) {
            return false;
        }
        let text = text.rsplit('(').next().unwrap_or_default();
        let text = text.replace([' ', ',', ')'], "");
        let label = self.label_before(span.start);
        let is_reference = self.is(label, &["ref", "reference"]);
        let bound = |text: &str| {
            let is_usual = |value: &u32| value.is_multiple_of(100) || is_reference && *value < 1000;
            text.parse::<u32>().ok().filter(|value| is_usual(value) && !text.starts_with('0'))
        };
        let bounds =
            text.split_once(['-', '–']).and_then(|(low, high)| bound(low).zip(bound(high)));
        bounds.is_some_and(|(low, high)| low < high && high / low <= 20 && high < 10_000_000)
            && (!self.has(label, NUMBER) || is_reference)
    }

    /// Positive of examined nodes after a stage, `pN1 (2/19)`, or a visual acuity, `6/24`.
    fn is_ratio(&self, at: At) -> bool {
        let in_line = (at - 12..at).rev().take_while(|near| self.sort(*near) != Sort::Line);
        let is_stage = |near| {
            self.is(near, &["n", "pn", "ypn"])
                && self.is_joined(near + 1)
                && self.digits(near + 1) == 1
        };
        let is_count = self.is(at - 1, &["(", "（"]) && in_line.clone().take(7).any(is_stage);
        let names_acuity = |near| self.is(near, &["acuity", "acuities", "vision", "bcva"]);
        // In a table, the heading is some rows above.
        let is_cell = self.gap(at).contains('\t');
        let is_acuity = matches!(self.value(at), Some(3 | 6))
            && matches!(self.value(at + 2), Some(4..=6 | 9 | 12 | 15 | 18 | 24))
            && (in_line.clone().any(names_acuity) || is_cell && (at - 60..at).any(names_acuity));
        self.word(at + 1) == "/"
            && !self.has(at - 1, DATED)
            && !self.word(at).starts_with('0')
            && (is_count && self.value(at) <= self.value(at + 2) || is_acuity)
    }

    /// Whether a guess in Latin letters is a scale, a specimen or a list of findings.
    pub(super) fn is_english_finding(&self, guess: &Finding, span: Range<At>) -> bool {
        let Reason::Guess { lead } = guess.reason else { return self.is_scale(span) };
        let has = |classes| span.clone().any(|at| self.has(at, classes));
        let has_comma = span.clone().any(|at| self.word(at) == ",");
        let has_town = span.clone().any(|at| self.word(at - 1) == "," && self.has(at, PLACE));
        let is_placed = has(STREET | FACILITY)
            || has_town
            || self.is(self.label_before(span.start), &["at", "address", "from", "in", "to"]);
        let is_list = match guess.kind {
            Kind::Address => self.digits(span.start) == 0 && has_comma,
            Kind::Institution | Kind::Geography => {
                has_comma && (!self.has(span.start, ANY_NAME | PLACE) || self.is_upper(span.start))
            }
            _ => false,
        };
        // `A. Colon, right, hemicolectomy`
        let is_specimen = self.sort(span.start - 1) == Sort::Line
            && span.len() <= 4
            && self.word(span.start).len() == 1
            && SITES.split(' ').any(|site| self.is(span.start + 2, &[site]))
            && self.is(span.start + 3, &[",", ":"])
            && !self.is_degree(span.start + 4)
            && !self.has(span.start + 4, ROLE);
        is_list && lead < WEAK && !is_placed || is_specimen || self.is_scale(span)
    }

    /// `Rankin 1`, `Hunt and Hess grade III`.
    fn is_scale(&self, span: Range<At>) -> bool {
        let is_eponym = |at| self.sort(at) == Sort::Word && self.is(at, &SCALES);
        let is_part = |at: &At| is_eponym(*at) || self.is(*at, &["and", "-", "&", "modified"]);
        let Some(end) = (span.start..span.start + 6).find(|at| !is_part(at)) else { return false };
        let grade = self.skip(self.skip(end, &["grade", "score", "class", "stage"]), &[":", "of"]);
        let is_grade = matches!(self.digits(grade), 1 | 2)
            && !(self.is(grade + 1, &["/", "-", ":"]) && self.is_joined(grade + 2))
            && self.high_age(grade).is_none()
            && !self.rest(grade + 1).starts_with(['y', 'Y'])
            || self.is(grade, &["ii", "iii", "iv"]) && grade > end;
        end > span.start
            && span
                .clone()
                .all(|at| is_part(&at) || self.sort(at) != Sort::Word && self.digits(at) < 3)
            && is_grade
            && !self.has(span.start - 1, GIVEN)
            && !self.is_name_field(span.start)
    }

    /// Where the guess of a place ends: before the first medical word after its beginning.
    pub(crate) fn end_of_place(&self, tokens: Range<usize>) -> usize {
        let is_medical = |at: &At| {
            self.has(*at, MEDICAL)
                && !self.has(*at, EVERYDAY | ANY_NAME | PLACE | STREET | FACILITY)
                && !self.is_capitalised(*at)
        };
        let span = tokens.start.cast_signed()..tokens.end.cast_signed();
        let first = span.clone().skip(1).find(is_medical).filter(|_| self.is_passage());
        let last = first.and_then(|end| (span.start..end).rfind(|at| self.sort(*at) != Sort::Mark));
        last.map_or(tokens.end, |last| last.cast_unsigned() + 1)
    }

    /// Whether the guess of a Chinese name is a part of the phrases that all records share.
    pub(super) fn is_stock_phrase(&self, guess: &Finding, span: Range<At>) -> bool {
        let Reason::Guess { lead } = guess.reason else { return false };
        let (first, end) = (span.start, span.end);
        if crate::chinese::begins_with_title(self.rest(end)) {
            return false;
        }
        let piece = |from: At, to: At| {
            let ends = self.token(from).zip(self.token(to - 1));
            ends.map_or("", |(from, to)| &self.text[from.start..to.end])
        };
        // The parts of the guess that phrases cover, which may reach beyond it.
        let is_covered = |at: At| {
            (at - 5..=at)
                .filter(|from| terms::may_begin_chinese(self.rest(*from)))
                .any(|from| (at + 1..=from + 6).any(|to| terms::is_stock_phrase(piece(from, to))))
        };
        let is_person = || self.is_beside_person(span.clone());
        if span.len() <= 12 && span.clone().all(is_covered) && (lead < DOUBTFUL || !is_person()) {
            return true;
        }
        if guess.kind != Kind::PersonName || lead >= DOUBTFUL || is_person() {
            return false;
        }
        let signs = (first - 16..end + 16).filter(|&at| {
            MEDICAL_CHARACTERS.contains(self.first(at)) || SIGNS.contains(self.first(at))
        });
        let text = piece(first, end);
        let is_usual = name::chinese_surname(text).is_some_and(|surname| {
            text[surname..].chars().all(|c| (1..=2).contains(&name::given_class(c)))
        });
        let is_word = |from| lexicon::is_general_word(piece(from, from + 2));
        let is_in_words = span.clone().all(|at| is_word(at - 1) || is_word(at));
        signs.count() > 1
            && (is_in_words || !is_usual && (lead < WEAK || is_word(first - 1) || is_word(end - 1)))
    }

    /// Whether the words around a guess are those that stand beside a person.
    fn is_beside_person(&self, span: Range<At>) -> bool {
        let before = self.before(span.start).trim_end_matches([':', '：', '(', '（']);
        BEFORE_PEOPLE.iter().any(|word| affix::ends_with(before, word))
            || AFTER_PEOPLE.iter().any(|word| affix::starts_with(self.rest(span.end), word))
    }
}

/// People after whom graded scales are named.
static SCALES: LazyLock<Vec<&str>> = LazyLock::new(|| {
    "rankin hunt hess fisher gleason breslow clark karnofsky killip barthel braden norton morse \
     child pugh wells mallampati bishop tanner fuhrman hoehn yahr ashworth aldrete ramsay borg \
     epworth rutherford fontaine forrest hinchey bosniak salter harris kellgren lawrence \
     spetzler martin house brackmann fitzpatrick wagner ranson alvarado charlson caprini"
        .split(' ')
        .collect()
});

/// The sites of specimens, which reports list under letters like initials.
const SITES: &str = "colon rectum appendix stomach ileum cecum liver gallbladder lung breast skin \
    bone kidney bladder prostate uterus cervix ovary placenta thyroid tonsil brain heart hand foot";

/// Further characters of histories, examinations and prescriptions.
static SIGNS: CharSet = CharSet::of("病症诊查史药汤舌苔热寒湿咳呕泻眠肢肤音压治疗");

static BEFORE_PEOPLE: LazyLock<Vec<&str>> = LazyLock::new(|| {
    "患者 患儿 病人 家属 儿子 女儿 之子 之女 其子 其女 妻 妻子 丈夫 父 母 父亲 \
     母亲 配偶 爱人 哥 姐 弟 妹 朋友 同事 医师 医生 护士 主任 教授 姓名 签名 签字 \
     者 人 叫 由 与 告知 联系 通知 请示 请"
        .split(' ')
        .collect()
});
static AFTER_PEOPLE: LazyLock<Vec<&str>> = LazyLock::new(|| {
    "陪 说 诉 签 表示 同意 查房 电话 的 ，男 ，女 ,男 ,女 男 女 （ 等人 送".split(' ').collect()
});
