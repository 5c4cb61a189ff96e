//! Tells a month and day, such as `10.4`, from a result, a dose or a range.
//!
//! One true date beside a shifted one reveals the shift. So a pair of numbers is a date unless
//! something measures it, provided that it stands where dates stand, or lies near a known date.

use medveil_identifiers::code::calendar::{Date, Precision};
use medveil_identifiers::name::is_han;

use super::places::is_term;
use crate::cues::{Phrase, cues, is_digit, leading, trailing};
use crate::token::is_letter;
use crate::{Finding, Kind, terms};

cues!(UNIT, NOT_UNIT, QUANTITY, DATE_LEAD, SUBJECT, EXAMINATION, EVENT, ROUTE, SETTING);
cues!(TARGET, FILM_LEAD, FILM_TAIL);

/// The times of the year at which a patient has dates: a bit for each six days.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct Days(pub u64);

impl Days {
    const PERIODS: u32 = 62;

    pub fn insert(&mut self, date: Date) {
        self.0 |= 1 << Days::period(date.month(), date.day());
    }

    pub(crate) fn from_texts<'a>(dates: impl Iterator<Item = &'a str>) -> Days {
        let mut days = Days::default();
        for parsed in dates.filter_map(Date::parse).filter(|it| it.precision == Precision::Day) {
            days.insert(parsed.date);
        }
        days
    }

    /// Whether a day is within about three weeks of one of these.
    pub(crate) fn is_near(self, month: u8, day: u8) -> bool {
        let period = Days::period(month, day) + Days::PERIODS;
        (period - 3..=period + 3).any(|near| self.0 >> (near % Days::PERIODS) & 1 == 1)
    }

    fn period(month: u8, day: u8) -> u32 {
        (u32::from(month - 1) * 31 + u32::from(day - 1)) / 6
    }
}

/// The short dates of a text. Those of a series, such as `10/6、10/8`, are judged together.
pub(crate) fn find<'a>(digit_runs: impl Iterator<Item = Phrase<'a>>, days: Days) -> Vec<Finding> {
    let (mut found, mut series, mut at) = (Vec::new(), Vec::new(), 0);
    for digits @ Phrase { text, start, end } in digit_runs {
        if start < at || end - start != 4 && !has_separator(digits) {
            continue;
        }
        found.extend(compact_date(text, start, days).map(|date| date.finding(Kind::EventDate)));
        series.clear();
        series.extend(std::iter::successors(Pair::parse(text, start), Pair::next));
        at = series.last().map_or(start, |last| last.phrase.end);
        if !series.is_empty() && are_dates(Phrase::new(text, start..at), &series, days) {
            found.extend(series.iter().map(|pair| pair.phrase.finding(Kind::EventDate)));
        }
        at += leading(&text[at..], usize::MAX, |c| is_digit(c) || separator(c).is_some()).len();
    }
    found
}

/// `0615晨抽血`, if the patient has a date near that day.
fn compact_date(text: &str, start: usize, days: Days) -> Option<Phrase<'_>> {
    let digits = leading(&text[start..], 5, |c| c.is_ascii_digit());
    if digits.len() != 4 {
        return None;
    }
    let (month, day): (u8, u8) = (digits[..2].parse().ok()?, digits[2..].parse().ok()?);
    Date::new(2000, month, day)?;
    let date = Phrase::new(text, start..start + digits.len());
    let is_date = days.is_near(month, day)
        && matches!(lead(date), Lead::Date | Lead::Clause)
        && !has_unit(date.after())
        && begins_event(date.after());
    is_date.then_some(date)
}

/// Whether a pair of numbers is a ventilator's setting, or a quantity in Chinese text.
pub(super) fn is_measurement(phrase: Phrase<'_>) -> bool {
    Pair::parse(phrase.text, phrase.start).is_some_and(|pair| {
        if SETTING.ends(phrase.label()) {
            return pair.phrase.end == phrase.end && pair.month > pair.day;
        }
        pair.phrase.end == phrase.end
            && !pair.is_padded
            && is_chinese(phrase)
            && (has_unit(phrase.after())
                || pair.is_range_of_days()
                || lead(phrase) == Lead::Quantity
                    && !phrase.after().starts_with(['日', '号'])
                    && !EXAMINATION.begins(phrase.after()))
    })
}

/// Whether a text begins with something that happens on a day.
pub(crate) fn begins_event(text: &str) -> bool {
    EVENT.begins(text) || EXAMINATION.find(leading(text, 9, is_letter)).is_some()
}

/// Two numbers that could be a month and a day.
pub(crate) struct Pair<'a> {
    pub(crate) phrase: Phrase<'a>,
    pub(crate) month: u8,
    pub(crate) day: u8,
    pub(crate) separator: char,
    /// Whether it has a leading zero that no measurement would have.
    pub(crate) is_padded: bool,
}

impl<'a> Pair<'a> {
    pub(crate) fn parse(text: &'a str, start: usize) -> Option<Self> {
        let (first, rest) = two_digits(&text[start..])?;
        let mut chars = rest.chars();
        let separator = separator(chars.next()?)?;
        let (second, rest) = two_digits(chars.as_str())?;
        let is_day_first = separator == '/' && first > 12;
        let (month, day) = if is_day_first { (second, first) } else { (first, second) };
        Date::new(2000, month, day)?;
        let is_padded =
            text[start..].starts_with('0') || separator != '.' && chars.as_str().starts_with('0');
        let mut phrase = Phrase::new(text, start..start).followed_by(rest);
        // The last day of `10.4-8`.
        if let Some((last, rest)) = rest.strip_prefix(['-', '~', '～']).and_then(two_digits)
            && separator != '-'
            && (day + 1..=31).contains(&last)
            && !continues_number(rest)
        {
            phrase = phrase.followed_by(rest);
        }
        Some(Pair { phrase, month, day, separator, is_padded })
    }

    pub(crate) fn next(&self) -> Option<Self> {
        let is_link = |c| {
            matches!(c, '、' | '及' | '和' | '与' | '至' | '到' | '~' | '～' | '—' | '–' | '-')
                && c != self.separator
        };
        let rest = self.phrase.after().trim_start_matches(' ').strip_prefix(is_link)?;
        let start = self.phrase.followed_by(rest.trim_start_matches(' ')).end;
        Pair::parse(self.phrase.text, start).filter(|next| next.separator == self.separator)
    }

    /// 疗程7-10日, but not 于7-10日.
    fn is_range_of_days(&self) -> bool {
        self.separator == '-'
            && !self.is_padded
            && (self.month + 1..=2 * self.month + 1).contains(&self.day)
            && self.phrase.after().strip_prefix('日').is_some_and(|rest| !begins_event(rest))
            && lead(self.phrase) != Lead::Date
    }

    /// `1/3`, `2-3`, or the number of a section.
    fn is_everyday_number(&self) -> bool {
        let Pair { month, day, .. } = *self;
        match self.separator {
            _ if self.is_padded => false,
            '/' => month <= day && day <= 6,
            '-' => (month + 1..=month + 2).contains(&day),
            _ => day <= 5 && month <= 5 && self.phrase.after().starts_with(' '),
        }
    }
}

/// What stands before a pair of numbers.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Lead {
    /// 末次月经
    Date,
    /// 血常规, which has no single result.
    Examination,
    /// 血糖
    Quantity,
    /// The start of a clause, or its subject.
    Clause,
    Other,
}

fn lead(phrase: Phrase<'_>) -> Lead {
    let label = phrase.label().trim_end_matches(['为', '是', '由']);
    let lists =
        [(&DATE_LEAD, Lead::Date), (&EXAMINATION, Lead::Examination), (&QUANTITY, Lead::Quantity)];
    // The longest cue decides: 大于 is not 于.
    let cues = lists.into_iter().filter_map(|(cues, lead)| Some((cues.strip_suffix(label)?, lead)));
    match cues.min_by_key(|(rest, _)| rest.len()) {
        Some((rest, Lead::Date)) if label.ends_with('从') && QUANTITY.ends(rest) => Lead::Quantity,
        Some((_, lead)) => lead,
        None if label.ends_with(|c: char| c.is_ascii_alphabetic()) => Lead::Quantity,
        None if SUBJECT.ends(label) || !label.ends_with(char::is_alphanumeric) => Lead::Clause,
        None => Lead::Other,
    }
}

fn are_dates(whole: Phrase<'_>, series: &[Pair<'_>], days: Days) -> bool {
    let after = whole.after().trim_start_matches(' ');
    if is_earlier_film(whole, &series[0]) {
        return true;
    }
    let is_in_range = (whole.before().strip_suffix(['~', '～', '–', '—', ':']))
        .is_some_and(|rest| rest.ends_with(is_digit));
    if is_in_range
        || continues_number(whole.after())
        || has_unit(after)
        || series[0].is_range_of_days()
    {
        return false;
    }
    let is_near = series.iter().any(|pair| days.is_near(pair.month, pair.day));
    if !is_chinese(whole) {
        return is_english_date(whole, &series[0], is_near);
    }
    let is_unusual = !series.iter().all(Pair::is_everyday_number);
    let is_bracketed = whole.before().ends_with(['(', '（', '[', '【']);
    let clause = after.trim_start_matches([':', '：', ')', '）', ']', '】', ' ', '日', '号']);
    let (has_event, has_clause) = (begins_event(clause), clause.starts_with(char::is_alphabetic));
    let opens_sentence = whole.label().is_empty() || whole.label().ends_with(['。', '；', '\n']);
    match lead(whole) {
        Lead::Date => is_unusual || is_near || has_event || !has_clause,
        Lead::Examination => is_unusual || is_near || has_event || is_bracketed,
        // In 血糖（10.4）7.1, the result follows its date.
        Lead::Quantity if is_bracketed => clause.starts_with(is_digit) && is_unusual,
        Lead::Quantity => {
            is_unusual && whole.label().ends_with(is_han) && EXAMINATION.begins(after)
        }
        Lead::Clause if has_event => true,
        Lead::Clause if has_clause => is_unusual || is_near,
        Lead::Clause => is_unusual && (opens_sentence || is_near && is_bracketed),
        Lead::Other if !has_event && is_target(whole, series) => false,
        Lead::Other if ROUTE.begins(after) => false,
        Lead::Other if is_near => {
            has_event || is_unusual && (is_bracketed || !ends_term(whole.label()))
        }
        Lead::Other => is_unusual && has_event && (!is_bracketed || after == clause),
    }
}

/// 片 is a film in 较12-5片吸收, and a tablet in 较1.5片有效.
fn is_earlier_film(whole: Phrase<'_>, first: &Pair<'_>) -> bool {
    let Some(rest) = whole.after().trim_start_matches(' ').strip_prefix('片') else {
        return false;
    };
    let is_dose = first.is_everyday_number()
        || first.separator == '.' && first.month <= 4 && matches!(first.day, 5 | 25);
    FILM_LEAD.ends(whole.label())
        && (!is_dose || FILM_TAIL.find(leading(rest, 8, is_han)).is_some())
}

/// A goal, limit or average: INR目标1.8-2.5, but not 目标6.20前下床.
fn is_target(whole: Phrase<'_>, series: &[Pair<'_>]) -> bool {
    TARGET.ends(whole.label().trim_end_matches(['为', '是', '在']))
        && series.iter().all(|pair| !pair.is_padded && pair.separator != '/')
        && (series.len() == 2 || !whole.after().starts_with(is_han))
}

/// The other rules find most English dates, but need a cue for one that looks like a fraction.
fn is_english_date(whole: Phrase<'_>, first: &Pair<'_>, is_near: bool) -> bool {
    let in_clause = |c| !matches!(c, '.' | ';' | '\n');
    let around = [trailing(whole.before(), 40, in_clause), leading(whole.after(), 20, in_clause)];
    let mut words = around.iter().flat_map(|side| side.split(|c: char| !c.is_alphabetic()));
    let last_word = trailing(whole.label(), 12, char::is_alphabetic);
    let is_announced = terms::english(last_word) & terms::DATED != 0 || DATE_LEAD.ends(last_word);
    is_near
        && (is_announced || first.separator == '/' && !first.is_everyday_number())
        && (!last_word.is_empty() || whole.after().starts_with(':'))
        && !whole.before().ends_with(char::is_alphabetic)
        && !words.any(|word| terms::english(word) & (terms::SCORE | terms::DRUG) != 0)
}

/// Whether a text ends with the name of a drug, a test or the like.
fn ends_term(text: &str) -> bool {
    (3..=8).any(|length| is_term(trailing(text, length, is_han)))
}

fn is_chinese(phrase: Phrase<'_>) -> bool {
    phrase.before().chars().rev().take(16).chain(phrase.after().chars().take(16)).any(is_han)
}

pub(crate) fn has_unit(after: &str) -> bool {
    let word = leading(after, 12, |c| c.is_ascii_alphabetic());
    (UNIT.begins(after) || terms::english(word) & terms::UNIT != 0) && !NOT_UNIT.begins(after)
}

pub(crate) fn continues_number(after: &str) -> bool {
    let rest = after.strip_prefix(['.', '-', '~', '～', '–', '—', ':']);
    after.starts_with('/') || rest.is_some_and(|rest| rest.starts_with(is_digit))
}

/// Whether a number is followed by a mark that could make it the first of a [`Pair`].
#[inline]
pub(crate) fn has_separator(digits: Phrase<'_>) -> bool {
    digits.after().starts_with(|c| separator(c).is_some())
}

fn separator(c: char) -> Option<char> {
    match c {
        '.' | '．' => Some('.'),
        '/' | '／' => Some('/'),
        '-' | '－' => Some('-'),
        _ => None,
    }
}

/// The number of one or two digits with which a text begins, and the rest.
pub(super) fn two_digits(text: &str) -> Option<(u8, &str)> {
    let digits = leading(text, 2, is_digit);
    let value = digits.chars().fold(0, |value, digit| value * 10 + (digit as u8 & 0xf));
    let rest = &text[digits.len()..];
    (!digits.is_empty() && !rest.starts_with(is_digit)).then_some((value, rest))
}
