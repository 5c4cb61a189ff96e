//! Weighs the evidence that two numbers are a month and a day.
//!
//! No single sign decides: `11-7` is no range, `2/3` needs a word such as `began`, and `pain`
//! speaks against `5/10`.

use medveil_identifiers::code::calendar::Date;
use medveil_identifiers::name::is_han;

use crate::cues::{Outline, Phrase, cues, is_digit, leading, trailing};
use crate::facts::clause;
use crate::facts::quantities::{is_result, last_word};
use crate::informal::short_dates::{
    Days, Pair, begins_event, continues_number, has_separator, has_unit,
};
use crate::terms::{self, DRUG, FUNCTION, SCORE};
use crate::{Finding, Kind};

cues!(TIME_LEAD, WEAK_TIME_LEAD, DATED_EVENT, EXAMINATION, TREND, MEASURED, NUMBERED, QUANTITY);
cues!(COURSE);

/// The points that make a date.
const ENOUGH: i8 = 3;

pub(super) fn find(outline: &Outline<'_>, found: &[Finding]) -> Vec<Finding> {
    let days = std::cell::LazyCell::new(|| known_days(outline.text, found));
    let (mut dates, mut at) = (Vec::new(), 0);
    for Phrase { text, start, .. } in outline.digit_runs().filter(|it| has_separator(*it)) {
        if start < at {
            continue;
        }
        let series = Vec::from_iter(std::iter::successors(Pair::parse(text, start), Pair::next));
        at = series.last().map_or(start, |last| last.phrase.end);
        let whole = Phrase::new(text, start..at);
        if let Some(form) = series.iter().map(form_points).max()
            && stands_alone(whole)
        {
            let first = &series[0];
            let is_near = days.is_near(first.month, first.day);
            if form + context_points(whole, first) + i8::from(is_near) >= ENOUGH {
                dates.extend(series.iter().map(|pair| pair.phrase.finding(Kind::EventDate)));
            }
        }
        at +=
            leading(&text[at..], usize::MAX, |c| is_digit(c) || matches!(c, '.' | '/' | '-')).len();
    }
    dates
}

fn known_days(text: &str, found: &[Finding]) -> Days {
    let dates = || found.iter().filter(|finding| finding.kind == Kind::EventDate);
    let mut days = Days::from_texts(dates().map(|date| &text[date.start..date.end]));
    let pairs = dates().filter_map(|date| Pair::parse(text, date.start));
    for day in pairs.filter_map(|pair| Date::new(2000, pair.month, pair.day)) {
        days.insert(day);
    }
    days
}

/// Whether the numbers are neither a quantity nor part of a longer number or code.
fn stands_alone(whole: Phrase<'_>) -> bool {
    let after = whole.after().trim_start_matches(' ');
    let is_joined = |c: char| c.is_ascii_alphanumeric() || "<>=≤≥＜＞×*+±#$^/.~～–'".contains(c);
    !whole.before().ends_with(is_joined)
        && !whole.before().strip_suffix([':', '-']).is_some_and(|rest| rest.ends_with(is_digit))
        && !whole.after().starts_with(|c: char| c.is_ascii_lowercase() || "\"'".contains(c))
        && !continues_number(whole.after())
        && (!has_unit(after) || TREND.begins(after))
        && !after.starts_with("of ")
        && !NUMBERED.ends(whole.label())
        && !whole.after().trim_start().starts_with('椎')
        && !is_result(whole)
        && !counts_lymph_nodes(whole)
}

/// A nodal stage is followed by its positive and examined nodes, as in `pN2a (5/21)`.
fn counts_lymph_nodes(whole: Phrase<'_>) -> bool {
    let Some(before) = whole.before().strip_suffix(['(', '（']) else { return false };
    let stage = before.trim_end().trim_end_matches(['a', 'b', 'c']);
    let is_pathological =
        ["pT", "pN"].iter().any(|own| trailing(stage, 10, |_| true).contains(own));
    is_pathological
        && whole.as_str().contains('/')
        && ["N1", "N2", "N3"].iter().any(|own| stage.ends_with(own))
}

/// How unlike a decimal, a fraction or a range the numbers are.
fn form_points(pair: &Pair<'_>) -> i8 {
    let Pair { month, day, .. } = *pair;
    let is_day_first = leading(pair.phrase.as_str(), 2, is_digit).parse().is_ok_and(|n: u8| n > 12);
    match pair.separator {
        _ if pair.is_padded => 3,
        '.' => 0,
        '/' if is_day_first => 2,
        '/' if month <= day && matches!(day, 1..=6 | 10) => 0,
        '/' if month <= day && matches!(day, 7 | 8 | 12) => 1,
        '/' => 2,
        _ if month >= day => 3,
        _ if day <= month + 2 || day == 2 * month => 0,
        _ if day % 5 == 0 || day < 2 * month => 1,
        _ => 2,
    }
}

fn context_points(whole: Phrase<'_>, first: &Pair<'_>) -> i8 {
    let label = whole.label();
    let verbs = [" is", " was", " for", " from", " of", "是", "为", "在"];
    let subject = verbs.iter().find_map(|verb| label.strip_suffix(verb)).unwrap_or(label);
    let after = whole.after().trim_start_matches([' ', ':', '：', '-']);
    let next = leading(after, 24, |c| c.is_ascii_alphabetic());
    let opens = label.is_empty() || label.ends_with(['\n', '。', '.', '；', ';']);
    let is_announced = TIME_LEAD.ends(label)
        || TIME_LEAD.ends(subject)
        || DATED_EVENT.ends(subject)
        || EXAMINATION.ends(subject) && subject.ends_with(is_han);

    let is_bracketed = whole.before().ends_with(['(', '（']);
    let is_chinese = trailing(label, 40, |_| true).contains(is_han);
    // 白蛋白28g/L（1.20）
    let follows_result = is_bracketed && is_after_result(label);
    let has_course = COURSE.begins(after) && !QUANTITY.ends(label);

    // A decimal is far more often a result, and English has no such dates.
    if first.separator == '.' {
        let heads_results = opens
            && !label.trim_end().ends_with(char::is_alphanumeric)
            && next.len() > 1
            && next.bytes().all(|letter| letter.is_ascii_uppercase());
        let is_date =
            (is_announced || has_course) && label.ends_with(is_han) || heads_results && is_chinese;
        let may_be_date = follows_result && is_chinese && after.starts_with([')', '）']);
        return if is_date { ENOUGH } else { 2 * i8::from(may_be_date) };
    }

    let is_range = first.separator == '-' && first.month < first.day;
    let lead = if is_announced {
        3
    } else if is_measured(whole) {
        -3
    } else if follows_result && is_range {
        if is_chinese { 0 } else { -3 }
    } else if is_bracketed && label.ends_with(is_digit) || clause(whole)[0].contains("s/p ") {
        3
    } else if opens || is_bracketed || WEAK_TIME_LEAD.ends(label) || label.ends_with("ed") {
        2
    } else if QUANTITY.ends(label) {
        -1
    } else {
        i8::from(!is_range)
    };
    let is_noun = next.starts_with(char::is_lowercase)
        && whole.after().trim_start_matches(' ') == after
        && !next.ends_with("ed")
        && !COURSE.begins(next)
        && terms::english(next) & FUNCTION == 0;
    let tail = if TREND.begins(after) || has_course {
        3
    } else if DATED_EVENT.begins(after) || begins_event(after) {
        1
    } else if is_noun
        || after.starts_with("per ")
        || after.starts_with("a ")
        || after.starts_with('日')
    {
        -2
    } else {
        0
    };
    lead + tail
}

/// Whether the clause gives a score, a count or the strengths of a combined drug.
fn is_measured(whole: Phrase<'_>) -> bool {
    let has_score = |side: &str| {
        let mut words = side.split(|c: char| !c.is_ascii_alphabetic());
        MEASURED.find(side).is_some() || words.any(|word| terms::english(word) & SCORE != 0)
    };
    let before = trailing(whole.before(), 60, |c| !matches!(c, '。' | '.' | '\n'));
    has_score(before)
        || has_score(clause(whole)[1])
        || terms::english(last_word(whole.before().trim_end())) & DRUG != 0
}

/// A range in brackets after a result is its reference range.
fn is_after_result(label: &str) -> bool {
    trailing(label, 12, |c| !is_han(c)).contains(is_digit)
}
