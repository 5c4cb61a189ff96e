//! Record, account and specimen numbers, and ages over 89.

use medveil_identifiers::Span;
use medveil_identifiers::kind::Kind;

use super::{At, Context};
use crate::terms::{CODE, NUMBER};
use crate::token::Sort;
use crate::{Finding, Reason};

/// The most tokens of one number. A UUID has up to 36.
const LONGEST: At = 64;

impl Context<'_> {
    /// A number after a label, or one that is too long for a measurement.
    pub(super) fn identifying_number(&self, at: At) -> Option<Finding> {
        let is_part = |at| matches!(self.sort(at), Sort::Digits | Sort::Word);
        let goes_on = |at: At| {
            self.is_joined(at)
                && (is_part(at)
                    || self.is(at, &["-", "_"]) && self.is_joined(at + 1) && is_part(at + 1))
        };
        if self.sort(at) == Sort::Word && !self.is_joined(at + 1)
            || self.is_joined(at) && (is_part(at - 1) || goes_on(at - 1) && is_part(at - 2))
        {
            return None;
        }
        let mut end = (at + 1..at + LONGEST).find(|at| !goes_on(*at)).unwrap_or(at + LONGEST);
        let digits: usize = (at..end).map(|at| self.digits(at)).sum();
        if digits < 3 {
            return None;
        }
        let longest = (at..end).map(|at| self.digits(at)).max()?;
        let is_decimal = |point: At| {
            self.word(point) == "."
                && self.digits(point - 1) > 0
                && self.digits(point + 1) > 0
                && self.is_joined(point + 1)
        };
        let is_measure = self.is_unit(end)
            || self.is_unit(end - 1) && self.word(end - 1).len() > 1
            || self.word(end) == "/" && self.is_unit(end + 1)
            || is_decimal(end)
            || is_decimal(at - 1);
        let fillers = [":", "：", "#", ".", "(", "（", "=", "-", "is", "为", "是", "码", "code"];
        let label = (at - 4..at).rev().find(|at| !self.is(*at, &fillers)).unwrap_or(at - 1);
        if self.has(label, CODE) || self.has(at, CODE) {
            return None;
        }
        let is_field = (label..at).any(|at| self.is(at, &[":", "：", "#"]));
        // `SSN last 4: 1234`, `***-**-1234`
        let is_ending = self.is(label - 1, &["last"]) && self.is(label, &["4", "four"])
            || self.before(at).ends_with("**-");
        let has_label = is_ending
            || self.has(label, NUMBER)
            || self.has(self.label_before(at), NUMBER)
            || self.before(label + 1).ends_with("微信")
            || self.word(label) == "号" && self.digits(label - 1) == 0;
        let is_labelled = has_label
            && (is_field || digits >= 4 && !(end == at + 1 && self.is_year(at)))
            || digits >= 5
                && (self.word(at - 1) == "#" || self.before(label + 1).ends_with("病理"));
        if is_labelled && (!is_measure || is_field && digits >= 5 || longest >= 6) {
            // `943 476 5919`, `1234/21`
            while end < at + LONGEST {
                let next = self.skip(end, &["/", "."]);
                let is_group = if next > end {
                    self.is_joined(next)
                } else {
                    self.gap(next) == " " && longest <= 4
                };
                if !is_group || self.digits(next) < 2 || self.is(next + 1, &["/", "-", ":"]) {
                    break;
                }
                end = next + 1;
            }
            return self.finding(Kind::UniqueId, at..end);
        }
        let is_loinc = end == at + 3 && self.digits(at) == 5 && self.digits(at + 2) == 1;
        let is_round = (at..end).any(|at| self.word(at).ends_with("000")) && longest < 8;
        // `S21-4567`, `2021-04567`, `12-34-56-7`
        let is_serial = self.word(at) == "x" && digits == 4
            || longest >= 5 && end > at + 1
            || digits >= 6 && longest >= 4 && self.is_upper(at) && !self.is_year(at + 1)
            || digits >= 7
                && end - at >= 7
                && !(at..end).any(|at| self.is_year(at))
                && self.digits(at) > 1;
        let is_long = (longest >= 6 || is_serial)
            && !is_round
            && !is_loinc
            && !self.ends_code(end)
            && (!is_measure || longest >= 8 && !is_decimal(at - 1));
        self.finding(Kind::UniqueId, at..end).filter(|_| is_long)
    }

    /// A letter's reference, which often begins with initials: `Our ref: AB/JS/0412`.
    pub(super) fn reference(&self, at: At) -> Option<Finding> {
        let is_labelled = self.has(at - 2, NUMBER) && self.word(at - 1) == ":";
        if !is_labelled || !self.is_upper(at) || self.word(at + 1) != "/" {
            return None;
        }
        let is_part = |at: At| matches!(self.sort(at), Sort::Digits | Sort::Word);
        let goes_on = |at: &At| {
            self.is_joined(*at) && (is_part(*at) || self.is(*at, &["/", "-"]) && is_part(at + 1))
        };
        let end = (at + 1..at + LONGEST).take_while(goes_on).last()? + 1;
        let digits: usize = (at..end).map(|at| self.digits(at)).sum();
        self.finding(Kind::UniqueId, at..end).filter(|_| digits >= 3)
    }

    /// Whether a code system is named after a number, and does not label the next one.
    pub(super) fn ends_code(&self, end: At) -> bool {
        let system = self.skip(end, &["(", "["]);
        let next = self.skip(self.skip(self.skip(system + 1, &["-"]), &["ct"]), &["code"]);
        self.is(system, &["snomed", "rxnorm", "loinc"])
            && self.digits(next) < 4
            && !self.is(next, &[":", "#"])
    }

    /// Ten digits in American groups, whatever their area code.
    pub(super) fn telephone(&self, at: At) -> Option<Finding> {
        if self.digits(at) != 3 {
            return None;
        }
        let second = self.skip(at + 1, &["-", ".", ")"]);
        let third = self.skip(second + 1, &["-", "."]);
        let start = [at - 2, at - 3].into_iter().find(|plus| self.word(*plus) == "+");
        let has_extension = self.word(third + 1) == "x" && self.digits(third + 2) > 2;
        let fits = self.digits(second) == 3
            && self.digits(third) == 4
            && !self.is_unit(third + 1)
            && (third > at + 2 || start.is_some());
        self.finding(Kind::Phone, start.unwrap_or(at)..third + if has_extension { 3 } else { 1 })
            .filter(|_| fits)
    }

    /// Whether a pattern took a range, a code, or a date with its hour, for a telephone number.
    pub(crate) fn is_false_telephone(&self, &Span { kind, start, end }: &Span) -> bool {
        if kind != Kind::Phone {
            return false;
        }
        let span = self.span(&Finding { kind, start, end, reason: Reason::Form });
        let is_range = span.len() == 3
            && end - start <= 9
            && self.is(span.end, &["ml", "cc", "mg", "kcal", "units", "iu", "g", "cgy"]);
        is_range
            || self.is_passage() && self.clear_date(span.start) == Some(span.end)
            || span.len() <= 2 && self.ends_code(span.end)
            || self.clear_date(span.start) == Some(span.end - 1) && self.is(span.end, &[":", "："])
    }

    /// An age from 90 on (45 CFR 164.514(b)(2)(i)(C)).
    pub(super) fn high_age(&self, at: At) -> Option<Finding> {
        let mut end = at + 1;
        if self.is(at, &["ninety"]) {
            let ones = self.skip(end, &["-"]);
            if self
                .is(ones, &["one", "two", "three", "four", "five", "six", "seven", "eight", "nine"])
            {
                end = ones + 1;
            }
        } else if !matches!(self.value(at), Some(90..=120)) || self.word(end) == "+" {
            return None;
        }
        let unit = self.skip(end, &["-", "周", "多", "余", "th", "st", "nd", "rd"]);
        let has_unit = self.is(unit, &["岁", "yo", "yom", "yof", "y", "birthday"])
            || self.is(unit, &["year", "years", "yr", "yrs"]) && !self.is(unit + 1, &["ago"])
            || self.is(unit, &["m", "f"])
                && self.is_upper(unit)
                && (self.sort(at - 1) == Sort::Line
                    || self.is(at - 1, &["a"])
                    || self.is(
                        at - 1 - At::from(self.is(at - 1, &["is", ":"])),
                        &["pt", "patient", "hpi"],
                    )
                    || self.word(at - 1) == ","
                        && self.is_capitalised(at - 2)
                        && self.is_proper(at - 2))
            || self.word(unit) == "/"
                && matches!(self.word(unit + 1), "M" | "F" | "Male" | "Female");
        let label = at - 1 - At::from(self.is(at - 1, &[":", "：", "of"]));
        let has_label = self.is(label, &["age", "aged", "龄", "turned", "turns"])
            || self.is(label, &["sex", "gender"]) && self.is(label - 2, &["age"])
            || self.is(label, &["is", "was", "at"])
                && self.is(label - 1, &["he", "she", "who", "died"])
                && !self.is(end, &["/"])
                && !(self.digits(end + 1) > 0 && self.is_joined(end + 1));
        self.finding(Kind::Age, at..end).filter(|_| has_unit || has_label && !self.is_unit(unit))
    }
}
