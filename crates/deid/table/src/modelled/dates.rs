//! Shifts and generalises dates in all the forms that a schema knows.

use medveil_deid_core::action::{
    Action, Cell, Effect, Output, ParameterError, Reads, Refusal, Secret, Site, Takes, Transform,
};
use medveil_deid_core::code::calendar::{Date, Precision};
use medveil_deid_core::kind::Kind;
use medveil_schema::dates::{decimal_year, is_month_edge, is_placeholder};
use medveil_schema::{Column, ValueType};
use serde_json::json;

use super::{Modelled, parsed, wrapped};
use crate::bind::Fate;

pub(super) fn shifted(
    model: &Modelled,
    column: &Column,
    action: &dyn Action,
    site: &Site<'_>,
) -> Result<Fate, ParameterError> {
    let unchanged = |fits| {
        let transform = Box::new(KeepIf(fits));
        Ok(Fate::Apply { action: "keep", output: Output::Same, transform })
    };
    match column.value_type {
        ValueType::Time if action.parameters()["keep-time"] != false => unchanged(is_time),
        ValueType::Year if column.of.is_none() || model.link.is_none() => unchanged(is_year),
        ValueType::DatePart | ValueType::Period | ValueType::Time => {
            Fate::new(&*parsed("redact", json!({}))?, site)
        }
        _ if model.link.is_none() => {
            let years = parsed("generalize", json!({ "to": "year", "top": 90 }))?;
            coarser(model, column, &*years, site)
        }
        form => {
            let common = model.extract.index().common_dates(column).to_vec();
            wrapped(action, site, |inner| Shift { inner, form, common, required: column.required })
        }
    }
}

pub(super) fn coarser(
    model: &Modelled,
    column: &Column,
    action: &dyn Action,
    site: &Site<'_>,
) -> Result<Fate, ParameterError> {
    let (form, method) = (column.value_type, action.method());
    // Without its epoch or century, a date has no year.
    let lacks_century = form == ValueType::ShortDate && column.kind == Some(Kind::BirthDate);
    if lacks_century || matches!(form, ValueType::DayNumber | ValueType::Time) {
        return Fate::new(&*parsed("redact", json!({}))?, site);
    }
    let keeps_type = model.table.keep_types
        && !is_encoded(form)
        && matches!(action.parameters()["to"].as_str(), Some("year" | "month" | "day"));
    let transform = Box::new(Coarsen { inner: action.prepare(site)?, form, keeps_type });
    let output = if keeps_type { Output::Same } else { method.output };
    Ok(Fate::Apply { action: method.name, output, transform })
}

/// Whether dates of this type are numbers, from which their calendar day can be computed.
fn is_encoded(form: ValueType) -> bool {
    matches!(form, ValueType::UnixTime | ValueType::ShortDate | ValueType::DecimalYear)
}

/// Keeps the cells that have the expected form.
struct KeepIf(fn(&str) -> bool);

impl Transform for KeepIf {
    fn apply(&self, cell: &Cell<'_>, _: &mut String) -> Result<Effect, Refusal> {
        if self.0(&cell.value.identity()) { Ok(Effect::Kept) } else { Err(Refusal::NotADate) }
    }

    fn reads(&self) -> Reads {
        Reads::Value
    }

    fn takes(&self) -> Takes {
        Takes::Dates
    }
}

fn is_year(text: &str) -> bool {
    text.len() <= 4 && text.parse::<i16>().is_ok()
}

fn is_time(text: &str) -> bool {
    text.contains(':') && text.chars().all(|c| c.is_ascii_digit() || ":. APMapm".contains(c))
}

struct Shift {
    inner: Box<dyn Transform>,
    form: ValueType,
    /// The days that a recipient can know.
    common: Vec<Date>,
    required: bool,
}

impl Shift {
    /// The patient's offset in days.
    fn offset(&self, cell: &Cell<'_>) -> Result<i32, Refusal> {
        let mut moved = String::new();
        self.inner.apply(&Cell { value: Secret("1970-01-01"), ..*cell }, &mut moved)?;
        Ok(Date::parse(&moved).ok_or(Refusal::NotADate)?.date.day_number())
    }

    /// What happens to a day that would reveal the offset.
    fn exception(&self, day: Date) -> Option<Effect> {
        let hidden = if self.required { Effect::Kept } else { Effect::Removed };
        is_placeholder(day).then_some(Effect::Kept).or(self.common.contains(&day).then_some(hidden))
    }

    fn number(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        let text = cell.value.text();
        let (whole, fraction) = text.split_at(text.find('.').unwrap_or(text.len()));
        let whole: i64 = whole.parse().map_err(|_| Refusal::NotADate)?;
        // 0, -1 and 99999 stand for "none".
        if matches!(whole, -1..=1) || whole.unsigned_abs().to_string().bytes().all(|b| b == b'9') {
            return Ok(Effect::Removed);
        }
        let day = medveil_schema::dates::day_of(self.form, &text).ok_or(Refusal::NotADate)?;
        if self.common.contains(&day) || is_placeholder(day) {
            return Ok(Effect::Removed);
        }
        if matches!(self.form, ValueType::ShortDate | ValueType::DecimalYear) {
            let moved = day.shifted(self.offset(cell)?).ok_or(Refusal::DateOverflow)?;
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
            self.inner.apply(&Cell { value: Secret("1970-01-01 12:00"), ..*cell }, &mut noon)?;
            let dropped = if noon.ends_with("12:00") { 0 } else { whole.rem_euclid(per_day) };
            whole - dropped + i64::from(self.offset(cell)?) * per_day
        } else {
            whole + i64::from(self.offset(cell)?)
        };
        let is_plain = fraction.bytes().skip(1).all(|byte| byte.is_ascii_digit());
        out.extend([moved.to_string().as_str(), if is_plain { fraction } else { "" }]);
        Ok(Effect::Replaced)
    }
}

impl Transform for Shift {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        if self.form == ValueType::DayNumber || is_encoded(self.form) {
            return self.number(cell, out);
        }
        let text = cell.value.text();
        let parsed = Date::parse(&text).ok_or(Refusal::NotADate)?;
        if let Some(effect) = self.exception(parsed.date) {
            return Ok(effect);
        }
        let moved = |days: i32| parsed.date.shifted(days).ok_or(Refusal::DateOverflow);
        let days = match (self.form, parsed.precision) {
            (ValueType::Year, Precision::Day) => {
                out.push_str(&moved(self.offset(cell)?)?.year().to_string());
                return Ok(Effect::Replaced);
            }
            (ValueType::Year, _) => return Ok(Effect::Kept),
            // It stays at the edge of a month; any other day would reveal the offset.
            (ValueType::Month, Precision::Day) if is_month_edge(parsed.date) => {
                let months = (self.offset(cell)? * 24 + 365).div_euclid(730);
                let is_last = i32::from(parsed.date.day() > 1);
                let month =
                    parsed.date.year() * 12 + i32::from(parsed.date.month()) - 1 + months + is_last;
                let first = Date::new(month.div_euclid(12), month.rem_euclid(12) as u8 + 1, 1);
                first.ok_or(Refusal::DateOverflow)?.day_number()
                    - is_last
                    - parsed.date.day_number()
            }
            (_, Precision::Day) => return self.inner.apply(cell, out),
            _ => self.offset(cell)?,
        };
        parsed.write_shifted(days, out).then_some(Effect::Replaced).ok_or(Refusal::DateOverflow)
    }

    fn reads(&self) -> Reads {
        Reads::Subject
    }

    fn takes(&self) -> Takes {
        Takes::Dates
    }
}

struct Coarsen {
    inner: Box<dyn Transform>,
    form: ValueType,
    /// Whether a class is written as its first day, and the oldest as their last year.
    keeps_type: bool,
}

impl Transform for Coarsen {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        let date = match self.form {
            form if is_encoded(form) => {
                let day = medveil_schema::dates::day_of(self.form, &cell.value.text());
                Some(day.ok_or(Refusal::NotADate)?.to_iso())
            }
            ValueType::DatePart => match cell.value.text().get(..4).filter(|year| is_year(year)) {
                Some(year) => Some(year.to_owned()),
                None => return Ok(Effect::Removed),
            },
            ValueType::Period => {
                let year = medveil_schema::dates::year_of_period(&cell.value.text());
                Some(year.ok_or(Refusal::NotADate)?.to_string())
            }
            _ => None,
        };
        let (start, value) = (out.len(), date.as_deref().map_or(cell.value, Secret));
        let effect = self.inner.apply(&Cell { value, ..*cell }, out)?;
        if self.keeps_type && effect == Effect::Replaced {
            let class = Date::parse(out[start..].trim_start_matches("<="));
            let first = class.ok_or(Refusal::NotADate)?.date.to_iso();
            out.truncate(start);
            out.push_str(if self.form == ValueType::Year { &first[..4] } else { &first });
        }
        Ok(effect)
    }

    fn reads(&self) -> Reads {
        self.inner.reads()
    }

    fn takes(&self) -> Takes {
        match self.form {
            form if form == ValueType::Period || is_encoded(form) => Takes::Dates,
            ValueType::DatePart => Takes::Any,
            _ => self.inner.takes(),
        }
    }
}
