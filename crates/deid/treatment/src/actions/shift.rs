//! Shifts dates in all the forms that a schema knows, and hides those that would reveal the shift.

use std::borrow::Cow;

use medveil_deid_core::action::{Cell, Effect, Reads, Refusal, Secret, Tagged, Takes, Transform};
use medveil_deid_core::code::calendar::{Date, Precision};
use medveil_deid_core::study::Prf;
use medveil_schema::dates::{decimal_year, is_month_edge, is_placeholder};
use medveil_schema::{Period, ValueType};

use super::date_forms::{compact_month, is_encoded};
use crate::labels::NO_DATE;

/// The unit by which the dates of a column move.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ShiftUnit {
    Days,
    /// Months for the first and last day of a month, and otherwise days.
    MonthEdges,
    Months(i32),
}

pub(crate) struct ShiftAction {
    pub(crate) inner: Box<dyn Transform>,
    pub(crate) form: ValueType,
    /// The days that a recipient can know.
    pub(crate) known: Vec<Date>,
    pub(crate) required: bool,
    pub(crate) step: ShiftUnit,
    /// The period at whose ends dates are removed, with the longest shift.
    pub(crate) truncation: Option<(Period, i32)>,
}

/// The keyed hash of the patient, if the caller has computed it together with others.
type PatientTag<'a> = Option<&'a [u8; 32]>;

impl ShiftAction {
    /// Applies the plan's own action.
    fn shift_plain(
        &self,
        cell: &Cell<'_>,
        tag: PatientTag<'_>,
        out: &mut String,
    ) -> Result<Effect, Refusal> {
        match tag {
            Some(tag) => self.tagged_inner().apply_tag(cell, tag, out),
            None => self.inner.apply(cell, out),
        }
    }

    fn tagged_inner(&self) -> &dyn Tagged {
        self.inner.tagged().expect("`tagged` has checked it")
    }

    /// The patient's offset in days.
    fn offset(&self, cell: &Cell<'_>, tag: PatientTag<'_>) -> Result<i32, Refusal> {
        let mut moved = String::new();
        self.shift_plain(&Cell { value: Secret("1970-01-01"), ..*cell }, tag, &mut moved)?;
        Ok(Date::parse(&moved).ok_or(Refusal::NotADate)?.date.day_number())
    }

    /// What happens to a day that would reveal the offset.
    fn exception(&self, day: Date) -> Option<Effect> {
        let hidden = if self.required { Effect::Kept } else { Effect::Removed };
        is_placeholder(day).then_some(Effect::Kept).or(self.known.contains(&day).then_some(hidden))
    }

    fn is_truncated(
        &self,
        cell: &Cell<'_>,
        tag: PatientTag<'_>,
        day: Date,
    ) -> Result<bool, Refusal> {
        let Some((period, longest_shift)) = self.truncation else { return Ok(false) };
        Ok(period.truncates(day.day_number() + self.offset(cell, tag)?, longest_shift))
    }

    fn number(
        &self,
        cell: &Cell<'_>,
        tag: PatientTag<'_>,
        out: &mut String,
    ) -> Result<Effect, Refusal> {
        let text = cell.value.text();
        let (whole, fraction) = text.split_at(text.find('.').unwrap_or(text.len()));
        let whole: i64 = whole.parse().map_err(|_| Refusal::NotADate)?;
        // 0, -1 and 99999 stand for "none".
        if matches!(whole, -1..=1) || whole.unsigned_abs().to_string().bytes().all(|b| b == b'9') {
            return Ok(Effect::Removed);
        }
        let day = medveil_schema::dates::day_of(self.form, &text).ok_or(Refusal::NotADate)?;
        if self.known.contains(&day) || is_placeholder(day) || self.is_truncated(cell, tag, day)? {
            return Ok(Effect::Removed);
        }
        if matches!(self.form, ValueType::ShortDate | ValueType::DecimalYear) {
            let moved = day.shifted(self.offset(cell, tag)?).ok_or(Refusal::DateOverflow)?;
            // Adding to a fraction would keep its last digits, which can tell the true day.
            out.push_str(&match self.form {
                ValueType::DecimalYear => decimal_year(moved),
                _ => moved.to_iso()[2..].replace('-', ""),
            });
            return Ok(Effect::Replaced);
        }
        let moved = if self.form == ValueType::UnixTime {
            let per_day = medveil_schema::dates::ticks_per_day(whole);
            let mut noon = String::new();
            self.shift_plain(&Cell { value: Secret("1970-01-01 12:00"), ..*cell }, tag, &mut noon)?;
            let dropped = if noon.ends_with("12:00") { 0 } else { whole.rem_euclid(per_day) };
            whole - dropped + i64::from(self.offset(cell, tag)?) * per_day
        } else {
            whole + i64::from(self.offset(cell, tag)?)
        };
        let is_plain = fraction.bytes().skip(1).all(|byte| byte.is_ascii_digit());
        out.extend([moved.to_string().as_str(), if is_plain { fraction } else { "" }]);
        Ok(Effect::Replaced)
    }

    fn shift(
        &self,
        cell: &Cell<'_>,
        tag: PatientTag<'_>,
        out: &mut String,
    ) -> Result<Effect, Refusal> {
        if self.form == ValueType::DayNumber || is_encoded(self.form) {
            return self.number(cell, tag, out);
        }
        let text = cell.value.text();
        if let Some(month) = compact_month(&text) {
            let mut moved = String::new();
            let effect = self.shift(&Cell { value: Secret(&month), ..*cell }, tag, &mut moved)?;
            out.extend(moved.split('-'));
            return Ok(effect);
        }
        let parsed = Date::parse(&text).ok_or(Refusal::NotADate)?;
        if let Some(effect) = self.exception(parsed.date) {
            return Ok(effect);
        }
        if self.form != ValueType::Year && self.is_truncated(cell, tag, parsed.date)? {
            out.push_str(NO_DATE);
            return Ok(if self.required { Effect::Replaced } else { Effect::Removed });
        }
        let moved = |days: i32| parsed.date.shifted(days).ok_or(Refusal::DateOverflow);
        let days = match (self.form, parsed.precision) {
            (ValueType::Year, Precision::Day) => {
                out.push_str(&moved(self.offset(cell, tag)?)?.year().to_string());
                return Ok(Effect::Replaced);
            }
            (ValueType::Year, _) => return Ok(Effect::Kept),
            (_, Precision::Day) => {
                let day = parsed.date;
                let months = match self.step {
                    ShiftUnit::Months(months) => months,
                    ShiftUnit::MonthEdges if is_month_edge(day) => 1,
                    _ => return self.shift_plain(cell, tag, out),
                };
                let to_end = self.form == ValueType::Month && is_month_edge(day) && day.day() > 1;
                let moved = by_months(day, self.offset(cell, tag)?, months, to_end);
                moved.ok_or(Refusal::DateOverflow)?.day_number() - day.day_number()
            }
            _ => self.offset(cell, tag)?,
        };
        parsed.write_shifted(days, out).then_some(Effect::Replaced).ok_or(Refusal::DateOverflow)
    }
}

impl Tagged for ShiftAction {
    fn prf(&self) -> &Prf {
        self.tagged_inner().prf()
    }

    fn text<'a>(&self, cell: &Cell<'a>) -> Cow<'a, str> {
        self.tagged_inner().text(cell)
    }

    fn apply_tag(
        &self,
        cell: &Cell<'_>,
        tag: &[u8; 32],
        out: &mut String,
    ) -> Result<Effect, Refusal> {
        self.shift(cell, Some(tag), out)
    }
}

impl Transform for ShiftAction {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        self.shift(cell, None, out)
    }

    fn tagged(&self) -> Option<&dyn Tagged> {
        self.inner.tagged().map(|_| self as &dyn Tagged)
    }

    fn reads(&self) -> Reads {
        Reads::Subject
    }

    fn takes(&self) -> Takes {
        Takes::Dates
    }
}

/// Moves a day by the multiple of `step` months that is nearest to `offset` days. With `to_end`, it
/// becomes the last day of its month.
fn by_months(day: Date, offset: i32, step: i32, to_end: bool) -> Option<Date> {
    let months = (offset * 24 + 365 * step).div_euclid(730 * step) * step;
    let month = day.year() * 12 + i32::from(day.month()) - 1 + months;
    let date = |day| Date::new(month.div_euclid(12), month.rem_euclid(12) as u8 + 1, day);
    (1..=if to_end { 31 } else { day.day() }).rev().find_map(date)
}
