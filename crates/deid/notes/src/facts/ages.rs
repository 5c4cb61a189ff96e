//! Tells the patient's present age from the ages that a history needs.
//!
//! An age stays hidden unless its words show that it is a threshold, a relative's or a past one.
//! The last two become bands: an acquaintance may know the exact number.

use std::cell::OnceCell;

use medveil_identifiers::affix;

use super::{clause, sentence};
use crate::cues::{Phrase, cues, is_digit, is_numeral, leading, splits_word};
use crate::token::is_letter;
use crate::{Finding, Kind};

cues!(AGE_UNIT, NUMBER_WORD, RELATIVE, SEX, COMPARISON_LEAD, COMPARISON_TAIL, PAST_LEAD, PAST_TAIL);
cues!(MILESTONE, PRESENT, ELAPSED, PEER, PATIENT, MORE_RELATIVES, NOT_RELATIVE, DEATH, ONSET);

/// The first age of each band. Those of children are narrower, as at menarche.
const BANDS: [u8; 13] = [0, 2, 5, 10, 15, 20, 30, 40, 50, 60, 70, 80, OLDEST];

/// 45 CFR 164.514(b)(2)(i)(C).
const OLDEST: u8 = 90;

/// The ages of one text.
pub(crate) struct Ages<'a> {
    text: &'a str,
    found: &'a [Finding],
    present: OnceCell<u128>,
}

impl<'a> Ages<'a> {
    pub(crate) fn new(text: &'a str, found: &'a [Finding]) -> Self {
        Ages { text, found, present: OnceCell::new() }
    }

    /// A bit for each number that may be the patient's present age.
    fn find_present(&self) -> u128 {
        let ages = self.found.iter().filter(|finding| finding.kind == Kind::Age);
        ages.map(|age| Phrase::new(self.text, age.start..age.end))
            .filter(|age| !is_relatives(*age) && !is_past(*age))
            .filter_map(|age| bounds(age.as_str()))
            .fold(0, |bits, [years, _]| bits | 1 << years)
    }

    /// The band that stands for an age, such as `[30-39]`; `None` if the age must be hidden.
    pub(crate) fn band(&self, finding: &Finding) -> Option<String> {
        let age = Phrase::new(self.text, finding.start..finding.end);
        // 七旬 counts decades.
        let [low, _] = bounds(age.as_str()).filter(|_| !age.after().starts_with('旬'))?;
        let is_present = || self.present.get_or_init(|| self.find_present()) & 0b11 << low != 0;
        if !is_relatives(age) && (!is_past(age) || is_present() || is_dated(age)) {
            return None;
        }
        let is_decade =
            age.after().starts_with(['s', '多', '余']) || age.as_str().ends_with("ties");
        if is_decade && low % 10 == 0 && low < OLDEST {
            return Some(age.as_str().to_owned());
        }
        age_band(age.as_str())
    }
}

/// The band that contains an age, such as `[30-39]`; `None` if it has no number.
pub fn age_band(age: &str) -> Option<String> {
    let [low, high] = bounds(age)?;
    let first = BANDS.iter().rfind(|first| **first <= low)?;
    let unit = if age.contains('岁') { "岁" } else { "" };
    Some(match BANDS.iter().find(|next| **next > high) {
        Some(next) => format!("[{first}-{}]{unit}", next - 1),
        None => format!("[{first}+]{unit}"),
    })
}

/// An age without a unit: `cancer at 42`, but not `at 42 cm`, `at 14:30` or `at 20 and 30 cm`.
pub(crate) fn is_bare_onset(number: Phrase<'_>) -> bool {
    let Some(event) = number.before().strip_suffix(" at ") else { return false };
    let after = number.after();
    let mut ends = [".", ",", ";", ")", " and ", " but ", " with ", " ("].into_iter();
    let rest = ends.find_map(|end| after.strip_prefix(end));
    let is_closed = after.lines().next().is_none_or(|line| line.trim().is_empty())
        || rest.is_some_and(|rest| !rest.starts_with(is_digit));

    // A smaller number may be an hour.
    let youngest = if event.ends_with("enarche") { 8 } else { 13 };
    let is_age = number.as_str().parse::<u8>().is_ok_and(|years| (youngest..110).contains(&years));
    is_age && is_closed && ONSET.ends(event)
}

/// The limit of a score or a guideline: 年龄≥65岁, `age 65-74`. An odd one may be a true age.
pub(crate) fn is_threshold(age: Phrase<'_>) -> bool {
    let Some([low, high]) = bounds(age.as_str()) else { return false };
    let is_compared = COMPARISON_LEAD.strip_suffix(age.label()).is_some_and(|rest| {
        // Not an arrow, a quoted line or the end of a tag.
        let is_mark = rest.is_empty() || rest.ends_with(['-', '=', '>', '\n']);
        !(age.label().ends_with('>') && (is_mark || clause(age)[1].contains("</")))
    });
    let is_limit = is_compared || COMPARISON_TAIL.begins(after_unit(age));
    let is_round = low % 5 == 0 || low <= 18;
    high <= OLDEST && (is_limit && is_round || high >= low + 9 && low % 5 <= 1)
}

/// 母亲36岁 or `his 8-year-old sister`, but not `a 35-year-old mother`, nor a twin.
fn is_relatives(age: Phrase<'_>) -> bool {
    let ([before, after], rest) = (sentence(age), after_unit(age));
    names_relative(age, before, rest)
        && PEER.find(before).or(PEER.find(after)).is_none()
        && !SEX.begins(rest)
}

/// Whether the words `before` an age, and the `rest` after its unit, make it a relative's.
fn names_relative(age: Phrase<'_>, before: &str, rest: &str) -> bool {
    if age.after().starts_with('-') {
        let owner = before.trim_end().rsplit(' ').next().unwrap_or_default().to_lowercase();
        return matches!(&*owner, "his" | "her") && RELATIVE.begins(rest);
    }
    if !before.contains(|c| RELATIVE.may_end(c) || MORE_RELATIVES.may_end(c)) {
        return false;
    }
    // The person who was named last is meant.
    let mut ends = before.char_indices().rev().map(|(at, c)| before.split_at(at + c.len_utf8()));
    let last = ends.find_map(|(named, between)| {
        if splits_word(before, named.len()) {
            return None;
        }
        let is_relative = RELATIVE.ends(named) || MORE_RELATIVES.ends(named);
        let is_other = NOT_RELATIVE.ends(named) || PATIENT.ends(named) || SEX.ends(named);
        let is_near = || between.matches([',', '，']).count() <= 1;
        (is_other || is_relative).then(|| is_relative && is_near() && !NOT_RELATIVE.ends(named))
    });
    last == Some(true) && !PATIENT.begins(rest)
}

/// 20岁时确诊 or `menarche at age 13`. The age at the patient's death is the last present one.
fn is_past(age: Phrase<'_>) -> bool {
    // An introduction runs on into the complaint: 女，45岁绝经后出血, 患者45岁前胸痛.
    let person = age.label().trim_end_matches(['，', ',', '、']);
    if (SEX.ends(person) || PATIENT.ends(person)) && !after_unit(age).starts_with('时') {
        return false;
    }
    let is_current = |side: &str| PRESENT.find(side).or(DEATH.find(side)).is_some();
    let has_cue = PAST_LEAD.ends(age.label())
        || PAST_TAIL.begins(after_unit(age))
        || MILESTONE.ends(affix::trim_end(age.label().trim_end_matches(['约', '为']), "年龄"))
        || MILESTONE.find(leading(after_unit(age), 6, is_letter)).is_some();
    has_cue && !clause(age).into_iter().any(is_current)
}

/// Whether the sentence says when the patient had this age, which would give the present one.
fn is_dated(age: Phrase<'_>) -> bool {
    let is_year = |digits: &str| matches!(digits.parse(), Ok(1900..=2099_u16));
    sentence(age).into_iter().any(|side| {
        ELAPSED.find(side).is_some() || side.split(|c: char| !c.is_ascii_digit()).any(is_year)
    })
}

fn after_unit(age: Phrase<'_>) -> &str {
    let unit = age.after().trim_start_matches([' ', '-']);
    AGE_UNIT
        .strip_prefix(unit)
        .or(unit.strip_prefix("years"))
        .unwrap_or(unit)
        .trim_start_matches(' ')
}

/// The lowest and the highest whole number that an age may mean.
fn bounds(age: &str) -> Option<[u8; 2]> {
    let (low, high) = match age.split_once(['-', '~', ' ']) {
        Some((low, high)) if age.starts_with(is_numeral) => (number(low)?, number(high)?),
        Some((tens, ones)) => {
            let sum = number(tens).filter(|tens| *tens >= 20)?.checked_add(number(ones)?)?;
            (sum, sum)
        }
        None => (number(age)?, number(age)?),
    };
    (low <= high && high <= 120).then_some([low, high])
}

/// The number with which a text begins: `36`, 三十六, `thirty` or `thirties`.
fn number(text: &str) -> Option<u8> {
    if text.starts_with(is_digit) {
        let mut digits = leading(text, 4, is_digit).chars();
        return digits.try_fold(0_u8, |sum, c| sum.checked_mul(10)?.checked_add(c as u8 & 0xf));
    }
    if text.is_ascii() {
        let at = NUMBER_WORD.words().position(|word| word.eq_ignore_ascii_case(text))? as u8;
        return Some(if at < 19 { at + 1 } else { 20 + (at - 19) % 8 * 10 });
    }
    let digit = |numeral: &str| {
        let mut all = (1..).zip(["一", "二", "三", "四", "五", "六", "七", "八", "九"]);
        all.find(|(_, own)| *own == numeral).map(|it| it.0).or((numeral == "两").then_some(2))
    };
    let or = |numeral: &str, empty| if numeral.is_empty() { Some(empty) } else { digit(numeral) };
    let numerals = leading(text, 4, is_numeral);
    match numerals.split_once('十') {
        _ if text.contains('百') => None,
        Some((tens, ones)) => Some(or(tens, 1)? * 10 + or(ones, 0)?),
        None => digit(numerals),
    }
}
