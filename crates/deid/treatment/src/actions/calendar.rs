//! Applies a study's calendar to dates in all the forms that a schema knows.

use medveil_deid_core::action::{
    Action, Cell, Change, Effect, Output, ParameterError, Reads, Refusal, Secret, Site, Takes,
    Transform,
};
use medveil_deid_core::code::calendar::Date;
use medveil_schema::dates::{day, day_of};
use medveil_schema::model::placeholders;
use medveil_schema::{Column, ValueType};

use super::date_forms::{compact_month, is_encoded};
use super::redacted;
use crate::fate::Fate;
use crate::labels::NO_DATE;

pub(crate) fn fate(
    column: &Column,
    action: &dyn Action,
    site: &Site<'_>,
) -> Result<Fate, ParameterError> {
    use ValueType::{DatePart, DayNumber, Period, Time};

    let (form, method) = (column.value_type, action.method());
    let is_exact = method.change == Change::Kept;
    match form {
        _ if column.export_stamp => redacted(column.required.then_some(NO_DATE), site),
        DatePart | DayNumber | Period | Time if is_exact => Ok(Fate::Keep),
        // They have no band of their own, and would tell the day within that of another column.
        DatePart | DayNumber | Period | Time => redacted(None, site),
        _ => {
            let (inner, placeholders) = (action.prepare(site)?, placeholders(column));
            let output = if is_encoded(form) && !is_exact { Output::Text } else { Output::Same };
            let transform = Box::new(CalendarAction { inner, form, placeholders });
            Ok(Fate::Apply { action: method.name, output, transform })
        }
    }
}

struct CalendarAction {
    inner: Box<dyn Transform>,
    form: ValueType,
    /// The source's own days for "none".
    placeholders: Vec<Date>,
}

impl Transform for CalendarAction {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        let mut text = cell.value.text();
        if is_encoded(self.form) {
            text = day_of(self.form, &text).ok_or(Refusal::NotADate)?.to_iso().into();
        } else if self.form == ValueType::Year {
            text = cell.value.identity();
        } else if let Some(month) = compact_month(&text) {
            let mut middle = String::new();
            let effect = self.inner.apply(&Cell { value: Secret(&month), ..*cell }, &mut middle)?;
            out.extend(middle.split('-'));
            return Ok(effect);
        }
        if day(&text).is_some_and(|day| self.placeholders.contains(&day)) {
            return Ok(Effect::Removed);
        }
        self.inner.apply(&Cell { value: Secret(&text), ..*cell }, out)
    }

    fn reads(&self) -> Reads {
        Reads::Value
    }

    fn takes(&self) -> Takes {
        Takes::Dates
    }
}
