//! Distinguishes dates from scores, fractions and ranges by their context.

use medveil_identifiers::kind::Kind;

use super::{At, Context};
use crate::terms::{DATED, DRUG, SCORE};
use crate::token::Sort;
use crate::{Finding, Reason};

const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];
const SEPARATORS: [&str; 6] = ["/", "-", ".", "／", "－", "．"];
const ORDINALS: [&str; 4] = ["st", "nd", "rd", "th"];
/// Words that make a date of a fraction near them: `CT 4/10`.
const EVENTS: [&str; 24] = [
    "ct",
    "mri",
    "cxr",
    "ekg",
    "ecg",
    "echo",
    "tte",
    "egd",
    "ultrasound",
    "colonoscopy",
    "labs",
    "surgery",
    "chemo",
    "admission",
    "admit",
    "follow",
    "followup",
    "clinic",
    "placed",
    "intubated",
    "extubated",
    "scheduled",
    "showed",
    "revealed",
];
/// What stands between the dates of a series.
const LINKS: [&str; 19] = [
    "、", ",", "，", ";", "；", "/", "-", "–", "—", "~", "～", "至", "到", "及", "和", "and", "to",
    "through", "&",
];

impl Context<'_> {
    /// `false` for most words and numbers, judged by the token and the next one.
    #[inline]
    pub(super) fn may_begin_date(&self, at: At) -> bool {
        match (self.sort(at), self.sort(at + 1)) {
            (Sort::Word, _) => begins_like_month(self.word(at)),
            (_, Sort::Han) => matches!(self.first(at + 1), '年' | '月'),
            _ => self.digits(at) <= 4 && !matches!(self.first(at + 1), ',' | '，' | '。' | '%'),
        }
    }

    /// Adds the date at a token and the rest of its series. Returns the index after them.
    pub(super) fn dates(&self, at: At, found: &mut Vec<Finding>) -> At {
        let is_inside = self.is_joined(at)
            && self.is(at - 1, &SEPARATORS)
            && self.is_joined(at - 1)
            && self.digits(at - 2) > 0
            && !self.is_year(at);
        let short = || self.month_and_day(at).filter(|end| self.reads_as_date(at, *end));
        let first = || self.clear_date(at).or_else(|| self.leading_day(at)).or_else(short);
        let Some(mut end) = (!is_inside).then(first).flatten() else { return at };
        let mut start = at;
        loop {
            let is_clear = self.clear_date(start).is_some();
            let reason = if is_clear { Reason::Form } else { Reason::Context };
            let date = self.finding(Kind::EventDate, start..end);
            found.extend(date.map(|date| Finding { reason, ..date }));
            start = self.unwrapped(self.skip(self.skip(end, &LINKS), &LINKS));
            let next = self.clear_date(start).or_else(|| self.continuation(end, start));
            let Some(next) = next else { return end };
            end = next;
        }
    }

    /// The end of a date that needs no context.
    pub(super) fn clear_date(&self, at: At) -> Option<At> {
        if self.sort(at) == Sort::Word {
            return self.month_first(at);
        }
        self.value(at)?;
        self.chinese_date(at).or_else(|| self.numeric_date(at)).or_else(|| self.day_first(at))
    }

    /// The first day of `14-16 March`.
    fn leading_day(&self, at: At) -> Option<At> {
        let end = self.day(at).filter(|end| self.is(*end, &["-", "–", "/", "to", "and", "&"]))?;
        self.day_first(end + 1).filter(|_| !self.follows_letter(at)).map(|_| end)
    }

    /// `3-29` or `29` after a date that ends at `link`.
    fn continuation(&self, link: At, at: At) -> Option<At> {
        if !self.is(link, &LINKS) {
            return None;
        }
        if let Some(end) = self.month_and_day(at) {
            let is_measure =
                self.word(at + 1) == "." && self.word(link - 2) != "." && self.word(link) != "、";
            let is_count = self.has(end, SCORE) || self.rest(end).starts_with("淋巴结");
            return (!is_count && !is_measure).then_some(end);
        }
        let end = self.skip(self.day(at)?, &["日", "号"]);
        let is_listed =
            !self.is(link, &[",", "，", ";", "；"]) || self.is(end, &[",", "，", "and"]);
        let is_closed = self.ends_number(end) && !self.is(end, &[":", "：", "年", "月", "-"]);
        (end > at + 1 || is_listed && is_closed).then(|| self.year_after(end).unwrap_or(end))
    }

    /// `March 14th`, `July of 2006`, `last December`.
    fn month_first(&self, at: At) -> Option<At> {
        let after = self.month_name(at)?;
        let is_verb = self.is(at, &["may", "march", "mar", "dec"]) && !self.is_capitalised(at);
        let leads = ["in", "on", "since", "last", "next", "of", "until", "early", "late", "mid"];
        let is_led = self.is(at - 1, &leads);
        let next = self.unwrapped(self.skip(after, &["-", "/", "the"]));
        if let Some(end) = self.day(next).filter(|end| !self.is_unit(*end)) {
            return self.year_after(end).or((!is_verb || is_led).then_some(end));
        }
        let is_clear = self.word(at).len() > 4 && !self.is(at, &["march", "april", "august"]);
        let is_abbreviation = self.is_upper(at) && self.word(at).len() == 3;
        let is_alone = is_clear || is_led && !is_verb && !is_abbreviation;
        self.year_after(after).or(is_alone.then_some(at + 1))
    }

    /// `14th of March`, `14-Mar-23`, `on the 14th.`
    fn day_first(&self, at: At) -> Option<At> {
        let end = self.day(at)?;
        let month = self.skip(end, &["-", "/", "of"]);
        let Some(after) = self.month_name(self.unwrapped(month)) else {
            let is_day = end > at + 1 && self.is(at - 1, &["the"]) && self.has(at - 2, DATED);
            return (is_day && self.sort(end) != Sort::Word).then_some(end);
        };
        let is_plain = self.is_capitalised(month) && self.day(after).is_none();
        self.year_after(after).or(is_plain.then_some(month + 1))
    }

    /// `2021年3月`, `3月8日`, `去年3月`, but not the duration `3月余`.
    fn chinese_date(&self, at: At) -> Option<At> {
        let has_year = self.word(at + 1) == "年" && matches!(self.digits(at), 2 | 4);
        let month = if has_year { self.unwrapped(at + 2) } else { at };
        if has_year
            && self.is_year(at)
            && let Some(end) = self.month_and_day(month)
        {
            return Some(end);
        }
        if !self.is_month(month) || self.word(month + 1) != "月" {
            let lacks_mark = has_year && self.is_year(at) && self.is_month(month);
            return (lacks_mark && self.ends_number(month + 1)).then_some(month + 1);
        }
        let day = self.day(self.unwrapped(month + 2));
        if let Some(end) = day.filter(|end| !self.is_unit(*end) && self.word(*end) != "年") {
            return Some(self.skip(end, &["日", "号"]));
        }
        let is_named = self.is(month + 2, &["份", "初", "底"])
            || self.word(month + 3) == "旬"
            || (self.word(at - 1) == "年" || self.follows_chinese_on(at))
                && self.digits(at - 2) != 1
                && !self.is(month + 2, &["前", "余", "后", "内"]);
        (has_year || is_named).then_some(month + 2)
    }

    /// `2021.3.8`, `03-08-21`, `2013.5`, `3/2021`.
    fn numeric_date(&self, at: At) -> Option<At> {
        if !self.is(at + 1, &SEPARATORS) {
            return None;
        }
        let second = self.unwrapped(self.skip(at + 2, &["-"]));
        let third = self.unwrapped(self.skip(second + 2, &["-"]));
        let has_third = self.is(second + 1, &SEPARATORS) && self.digits(third) > 0;
        if self.is_year(at) && self.is_month(second) {
            if has_third && self.day(third).is_some() {
                return Some(third + 1);
            }
            let is_result = self.word(at + 1) == "."
                && self.is_upper(at - 1 - At::from(self.is(at - 1, &[":", "："])));
            let is_date = !is_result && self.is_joined(second) && !self.is_unit(second + 1);
            return is_date.then_some(second + 1);
        }
        if !self.is_joined(at + 1) || !self.is_joined(at + 2) || self.follows_letter(at) {
            return None;
        }
        if has_third && self.word(at + 1) == self.word(second + 1) {
            let is_pair = self.is_day_pair(at, second);
            let is_short = (is_pair && (self.digits(third) == 2 || self.word(at).starts_with('0'))
                || self.digits(at) == 2 && self.is_month(second) && self.day(third).is_some())
                && !self.is_unit(third + 1)
                && !self.has(at - 1, SCORE)
                && !(self.word(third + 1) == self.word(at + 1)
                    && self.digits(third + 2) > 0
                    && self.is_joined(third + 2));
            return (is_short || is_pair && self.is_year(third)).then_some(third + 1);
        }
        let is_short_year = self.digits(second) == 2
            && (self.word(at).starts_with('0') || self.is(at - 1, &["in", "since"]))
            // `2/52` is two weeks.
&& matches!(self.value(second), Some(32..=51 | 53..));
        let is_date = self.is_month(at)
            && self.word(at + 1) != "."
            && (self.is_year(second) || is_short_year)
            && self.ends_number(second + 1);
        is_date.then_some(second + 1)
    }

    /// The end of two numbers that could be a month and a day.
    fn month_and_day(&self, at: At) -> Option<At> {
        let fits = self.is_day_pair(at, at + 2)
            && self.is(at + 1, &SEPARATORS)
            && self.is_joined(at + 1)
            && self.is_joined(at + 2)
            && !self.follows_letter(at)
            && (self.ends_number(at + 3)
                || self.word(at + 3) != self.word(at + 1)
                    && self.word(at + 5) == self.word(at + 1)
                    && self.ends_number(at + 7));
        fits.then_some(at + 3)
    }

    /// Whether such numbers are a date here. Without any sign, `3/14` is one and `4/5` is not.
    fn reads_as_date(&self, at: At, end: At) -> bool {
        let is_padded = |at| self.word(at).starts_with('0');
        let (is_slash, is_point) = (self.word(at + 1) == "/", self.word(at + 1) == ".");
        if is_padded(at) || is_padded(at + 2) && !is_point {
            return true;
        }
        if (at - 6..end + 6).any(|near| self.sort(near) == Sort::Han) {
            const VERBS: [&str; 29] = [
                "到", "至", "回", "来", "起", "因", "晚", "晨", "上午", "下午", "夜", "凌晨",
                "出现", "转入", "行", "予", "查", "复查", "复诊", "入院", "出院", "开始", "我院",
                "外院", "就诊", "手术", "在", "给予", "化疗",
            ];
            let is_led = self.follows_chinese_on(at)
                || self.before(at).trim_end_matches([':', '：']).ends_with("日期");
            let has_event = VERBS.iter().any(|event| self.rest(end).starts_with(event))
                && (self.digits(end + 1) == 0 || !self.is(end, &LINKS))
                || self.is(end, &["日", "号"])
                    && !self.is(end + 1, &["前", "后", "内", "/"])
                    && self.word(end + 2) != "次";
            return self.is_month(at) && !self.is(end, &["年", "月"]) && (is_led || has_event);
        }
        let lead = at - 1 - At::from(self.word(at - 1) == ":");
        if self.has(lead, DATED) && !is_point && !self.has(end, SCORE) {
            return is_slash || self.is(lead, &["on", "date", "dated", "since"]);
        }
        let in_clause = |near: &At| self.sort(*near) != Sort::Line && self.word(*near) != ".";
        let before = (at - 6..at).rev().take_while(in_clause);
        let mut near = before.chain((end..end + 3).take_while(in_clause));
        let (part, whole) = (self.value(at), self.value(at + 2));
        let is_heading = self.sort(at - 1) == Sort::Line && self.is(end, &[":", "-"]);
        // British notes count days in sevenths and months in twelfths.
        let is_fraction = part <= whole && matches!(whole, Some(2..=8 | 10 | 12));
        let has_score = near.any(|near| self.has(near, SCORE));
        let is_event = (at - 3..=end).any(|near| self.is(near, &EVENTS))
            && !self.is(end, &["of"])
            && !self.is(at - 1, &["in", "for", "x"]);
        let begins_series = self.is(end, &LINKS)
            && self.month_and_day(end + 1).is_some()
            && self.value(end + 3) != whole
            && (self.value(end + 3) > Some(8) || self.is(at - 1, &["from"]));
        if is_slash && !has_score && (is_event || begins_series) {
            return true;
        }
        let is_score = part <= whole
            && has_score
            && (matches!(whole, Some(9 | 15 | 20 | 25 | 30))
                || (at - 3..end + 3)
                    .any(|near| self.is(near, &["node", "nodes", "cores", "score"])));
        let is_strength = self.has(at - 1, DRUG) && whole.is_some_and(|whole| whole % 5 == 0);
        is_slash && (is_heading || !is_fraction && !is_score && !is_strength)
    }

    /// `二〇二一年三月八日`, and the age `九十二岁`.
    pub(super) fn in_chinese_numerals(&self, at: At) -> Option<Finding> {
        let is_numeral =
            |at| self.word(at).starts_with(|c| "〇○零一二三四五六七八九十百".contains(c));
        let start = |end: At| (end - 4..end).rev().take_while(|at| is_numeral(*at)).last();
        match self.word(at) {
            "岁" => {
                let first = start(at)?;
                let is_high = ["九十", "一百"].iter().any(|age| self.rest(first).starts_with(age));
                self.finding(Kind::Age, first..at).filter(|_| is_high)
            }
            "月" => {
                let month = start(at)?;
                let year = start(month - 1)
                    .filter(|year| self.word(month - 1) == "年" && month - year > 2);
                let day = (at + 2..at + 5)
                    .find(|end| self.is(*end, &["日", "号"]) && start(*end) == Some(at + 1));
                year.or(day)?;
                self.finding(Kind::EventDate, year.unwrap_or(month)..day.unwrap_or(at) + 1)
            }
            _ => None,
        }
    }

    /// The index after the name of a month, and after the full stop of its abbreviation.
    fn month_name(&self, at: At) -> Option<At> {
        let word = self.word(at);
        if !begins_like_month(word) {
            return None;
        }
        let is_short =
            word.len() == 3 && MONTHS.iter().any(|month| month[..3].eq_ignore_ascii_case(word));
        if is_short || self.is(at, &["sept"]) {
            return Some(self.skip(at + 1, &["."]));
        }
        self.is(at, &MONTHS).then_some(at + 1)
    }

    /// The end of `, 2023`, `of 2023`, `'23` or `-23`.
    fn year_after(&self, at: At) -> Option<At> {
        let mark = self.unwrapped(self.skip(at, &[",", "of", "-", "/"]));
        let year = self.skip(mark, &["'", "’"]);
        let is_short =
            self.digits(year) == 2 && self.is_joined(year) && self.sort(year - 1) != Sort::Line;
        ((self.is_year(year) || is_short) && !self.is_unit(year + 1)).then_some(year + 1)
    }

    /// The index after a day of a month.
    fn day(&self, at: At) -> Option<At> {
        let is_day = self.digits(at) <= 2 && matches!(self.value(at), Some(1..=31));
        is_day.then(|| if self.is_joined(at + 1) { self.skip(at + 1, &ORDINALS) } else { at + 1 })
    }

    fn is_month(&self, at: At) -> bool {
        self.digits(at) <= 2 && matches!(self.value(at), Some(1..=12))
    }

    pub(super) fn is_year(&self, at: At) -> bool {
        matches!(self.value(at), Some(1900..=2099))
    }

    fn is_day_pair(&self, first: At, second: At) -> bool {
        self.day(first).is_some()
            && self.day(second).is_some()
            && (self.is_month(first) || self.is_month(second))
    }

    /// After 于 or 自, but not in a comparison such as 大于.
    fn follows_chinese_on(&self, at: At) -> bool {
        self.is(at - 1, &["于", "自"])
            && !self.is(at - 2, &["大", "小", "高", "低", "等", "位", "动", "制", "持", "当"])
    }

    /// As in `C4/5`.
    fn follows_letter(&self, at: At) -> bool {
        self.is_joined(at) && self.sort(at - 1) == Sort::Word && !self.has(at - 1, DATED)
    }

    /// Whether neither a unit nor more of a number begins at a token.
    fn ends_number(&self, at: At) -> bool {
        let goes_on = (self.is(at, &SEPARATORS) || self.is(at, &["*", "x"]))
            && self.is_joined(at + 1)
            && (self.digits(at + 1) > 0 || self.is_unit(at + 1));
        !goes_on && !self.is_unit(at)
    }

    /// Skips a single line break, unless a numbered list goes on after it.
    fn unwrapped(&self, at: At) -> At {
        let is_break = self.sort(at) == Sort::Line && self.word(at).matches('\n').count() == 1;
        at + At::from(is_break && !(self.digits(at + 1) == 1 && self.is(at + 2, &[".", ")", "、"])))
    }
}

/// Whether a word has the first three letters of a month.
#[inline]
fn begins_like_month(word: &str) -> bool {
    let key = |word: &str| {
        word.as_bytes()
            .first_chunk()
            .map_or(0, |&[a, b, c]| u32::from_le_bytes([a, b, c, 0]) | 0x0020_2020)
    };
    let own = key(word);
    // Without an early exit, all are compared at once.
    MONTHS.iter().filter(|month| key(month) == own).count() > 0
}

/// Completes the second date of `2021-12-8、1-5` to `2022-1-5`, so that it can be shifted.
pub fn with_year(earlier: &str, link: &str, date: &str) -> Option<String> {
    if !LINKS.contains(&link.trim()) {
        return None;
    }
    let separator = date.chars().find(|c| matches!(c, '-' | '/' | '.'))?;
    let numbers = |date: &str| {
        date.split(separator).map(|part| part.parse().ok()).collect::<Option<Vec<u16>>>()
    };
    match (&numbers(earlier)?[..], &numbers(date)?[..]) {
        (&[year @ 1900..=2099, last, _], &[month, _]) => {
            Some(format!("{}{separator}{date}", year + u16::from(month < last)))
        }
        _ => None,
    }
}
