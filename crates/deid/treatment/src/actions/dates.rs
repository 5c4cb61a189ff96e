//! Chooses how a column of dates is shifted or generalised, by its form in the schema.

use std::sync::Arc;

use medveil_deid_core::action::{
    Action, AgeDay, Cell, Effect, GENERALIZE, KEEP, Output, ParameterError, Reads, Refusal, Site,
    Takes, Transform,
};
use medveil_deid_core::kind::Kind;
use medveil_schema::model::placeholders;
use medveil_schema::{Column, DatePrecision, ValueType};
use serde_json::json;

use super::births::BirthPooling;
use super::coarsen::CoarsenAction;
use super::date_forms::{is_encoded, is_year};
use super::shift::{ShiftAction, ShiftUnit};
use super::{redacted, without, wrapped};
use crate::fate::Fate;
use crate::labels::NO_DATE;
use crate::model::{KnownDays, TableModel};

pub(crate) fn shifted(
    model: &TableModel,
    column: &Column,
    action: &dyn Action,
    site: &Site<'_>,
) -> Result<Fate, ParameterError> {
    let unchanged = |fits| {
        let transform = Box::new(KeepIf(fits));
        Ok(Fate::Apply { action: KEEP.name, output: Output::Same, transform })
    };
    match column.value_type {
        _ if column.export_stamp => redacted(column.required.then_some(NO_DATE), site),
        ValueType::Time if action.parameters()["keep-time"] != false => unchanged(is_time),
        ValueType::Year if column.of.is_none() || model.link.is_none() => unchanged(is_year),
        ValueType::DatePart | ValueType::Period | ValueType::Time => redacted(None, site),
        _ if model.link.is_none() => {
            let years = (GENERALIZE.parse)(json!({ "to": "year", "top": 90 }))?;
            coarser(model, column, &*years, site)
        }
        form => {
            let index = model.extract.index();
            let hides = model.known_days == KnownDays::Hidden;
            let mut known = placeholders(column);
            if hides && model.relies_on_shift {
                known.extend(index.common_dates(column));
            }
            let period = index.period().filter(|_| hides && column.kind != Some(Kind::BirthDate));
            wrapped(&*without("truncate", action)?, site, |inner| ShiftAction {
                inner,
                form,
                known,
                required: column.required,
                step: step(model, column),
                truncation: period.zip(action.truncation()),
            })
        }
    }
}

/// A day that was only filled in would reveal a secret shift, so it keeps its place in the month.
/// Otherwise exact intervals matter more, except in a table of whole months, such as claims.
fn step(model: &TableModel, column: &Column) -> ShiftUnit {
    let has_days = |other: &Column| {
        other.kind == Some(Kind::EventDate)
            && other.value_type == ValueType::Date
            && !other.export_stamp
    };
    let is_secret = model.relies_on_shift;
    match column.precision {
        Some(DatePrecision::Day) => ShiftUnit::Days,
        Some(DatePrecision::Year) if is_secret => ShiftUnit::Months(12),
        Some(DatePrecision::Month) if is_secret => ShiftUnit::Months(1),
        _ if column.value_type != ValueType::Month => ShiftUnit::Days,
        _ if is_secret || !model.table.columns.iter().any(has_days) => ShiftUnit::MonthEdges,
        _ => ShiftUnit::Days,
    }
}

pub(crate) fn coarser(
    model: &TableModel,
    column: &Column,
    action: &dyn Action,
    site: &Site<'_>,
) -> Result<Fate, ParameterError> {
    let (form, method) = (column.value_type, action.method());
    // Without its epoch or century, a date has no year.
    let lacks_century = form == ValueType::ShortDate && column.kind == Some(Kind::BirthDate);
    if lacks_century || matches!(form, ValueType::DayNumber | ValueType::Time) {
        return redacted(None, site);
    }
    let keeps_type = model.table.keep_types
        && !is_encoded(form)
        && matches!(action.parameters()["to"].as_str(), Some("year" | "month" | "day"));
    let transform = Box::new(CoarsenAction {
        inner: with_pooled_births(model, column, action, site)?,
        form,
        keeps_type,
    });
    let output = if keeps_type { Output::Same } else { method.output };
    Ok(Fate::Apply { action: method.name, output, transform })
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

fn is_time(text: &str) -> bool {
    text.contains(':') && text.chars().all(|c| c.is_ascii_digit() || ":. APMapm".contains(c))
}

/// Prepares an action that generalises dates, and pools births by the last date where it applies.
fn with_pooled_births(
    model: &TableModel,
    column: &Column,
    action: &dyn Action,
    site: &Site<'_>,
) -> Result<Box<dyn Transform>, ParameterError> {
    let as_of_run = action.prepare(site)?;
    let applies = model.pools_by_last_date
        && model.link.is_some()
        && column.kind == Some(Kind::BirthDate)
        && action.method() == GENERALIZE
        && action.age_day() == Some(AgeDay::OfRun)
        && as_of_run.takes() == Takes::Dates;
    let Some(top) = action.top().filter(|_| applies) else { return Ok(as_of_run) };
    Ok(Box::new(BirthPooling {
        as_of_run,
        unpooled: without("top", action)?.prepare(site)?,
        extract: Arc::clone(&model.extract),
        top: top as i32,
        year: model.year,
        writes_mean: model.averages_oldest,
        step: model.step_of_last_years,
    }))
}
