//! Moves the dates of a block along their patients' [`Timelines`], and keeps their spelling.

use medveil_deid_core::assess::person;
use medveil_deid_core::cell::identity;
use medveil_deid_core::code::calendar::{Date, Local, Order, Parsed};
use medveil_recoding::cohort::patient_key;
use medveil_recoding::timeline::{Timelines, drift};
use medveil_schema::ValueType;
use medveil_schema::dates::{day_of, decimal_year, is_placeholder, ticks_per_day};
use medveil_treatment::labels::{MOST_DRIFT, NEWEST};

use super::runs::{RunTexts, runs};
use super::stay::StayColumns;
use super::{dates, labels};
use crate::bind::Binding;
use crate::block::ColumnBlock;
use crate::transformed::TransformedBlock;

fn form(binding: &Binding, at: usize) -> (ValueType, Order) {
    let value_type = binding.model.as_ref().map(|model| model.table.columns[at].value_type);
    (value_type.unwrap_or_default(), binding.date_orders.get(at).copied().unwrap_or_default())
}

/// A cell with a date that can move.
struct DateCell<'a> {
    text: &'a str,
    form: (ValueType, Order),
    day: i32,
    /// `None` unless it has one of the common spellings.
    parsed: Option<Parsed<'a>>,
}

impl<'a> DateCell<'a> {
    fn read(form: (ValueType, Order), text: &'a str) -> Option<DateCell<'a>> {
        let mut parsed = None;
        let date = match form {
            (ValueType::Month | ValueType::Year, _) => None,
            (
                form @ (ValueType::DecimalYear
                | ValueType::UnixTime
                | ValueType::DayNumber
                | ValueType::ShortDate),
                _,
            ) => day_of(form, text),
            (_, order) => {
                parsed = Date::parse_as(text, order);
                let local = || Some(Date::parse(Local::read(text, order, NEWEST)?.plain())?.date);
                parsed.as_ref().map(|parsed| parsed.date).or_else(local)
            }
        };
        let day = date.filter(|date| !is_placeholder(*date))?.day_number();
        Some(DateCell { text, form, day, parsed })
    }

    /// Writes the date so many days later into an empty string, in the same spelling.
    fn write_moved(self, days: i32, new: &mut String) -> Option<()> {
        let DateCell { text, form, day, parsed } = self;
        if let Some(parsed) = parsed {
            return parsed.write_shifted(days, new).then_some(());
        }
        *new = match form {
            (ValueType::DecimalYear, _) => decimal_year(Date::from_day_number(day + days)?),
            (ValueType::ShortDate, _) => {
                Date::from_day_number(day + days)?.to_iso()[2..].replace('-', "")
            }
            (form @ (ValueType::UnixTime | ValueType::DayNumber), _) => {
                let (whole, fraction) = text.split_at(text.find('.').unwrap_or(text.len()));
                let whole: i64 = whole.parse().ok()?;
                let per_day = if form == ValueType::UnixTime { ticks_per_day(whole) } else { 1 };
                format!("{}{fraction}", whole + i64::from(days) * per_day)
            }
            (_, order) => {
                let (local, mut plain) = (Local::read(text, order, NEWEST)?, String::new());
                let is_written = Date::parse(local.plain())?.write_shifted(days, &mut plain)
                    && local.write(&plain, new);
                return is_written.then_some(());
            }
        };
        Some(())
    }
}

/// Moves the shifted dates of a block. `echoes` are the columns that repeat a discharge.
pub(super) fn move_dates(
    timelines: &Timelines,
    binding: &Binding,
    rows: &ColumnBlock,
    done: &mut TransformedBlock,
    echoes: &[usize],
) {
    let Some(patients) = binding.patient.filter(|_| !timelines.is_empty()) else { return };
    let patients = &rows.columns[patients];
    let columns = Vec::from_iter(dates::columns(binding));
    let mut own = Vec::new();
    let mut by_code = vec![None; patients.value_count()];
    for run in runs((binding, rows, done), &columns, |row| !done.skipped[row]) {
        let stays = *by_code[patients.codes()[run.start] as usize].get_or_insert_with(|| {
            let patient = person(&identity(&binding.patient_of(patients.text(run.start))));
            timelines.of_patient(patient_key(patient))
        });
        own.extend((!stays.is_empty()).then_some((run, stays)));
    }

    let stay = StayColumns::find(binding);
    let (mut changes, mut moved) = (Vec::new(), String::new());
    for at in columns.into_iter().filter(|_| !own.is_empty()) {
        // A discharge already has its new distance from the admission.
        let is_discharge =
            |stay: &&StayColumns| stay.columns().any(|end| end == at) || echoes.contains(&at);
        let anchor = stay.as_ref().filter(is_discharge).map(StayColumns::start);
        let (own_form, filler) = (form(binding, at), labels::filler(binding, at));
        let mut texts = RunTexts::default();
        for (run, stays) in &own {
            let text = |at: usize| done.released(binding, rows, run.start, at);
            let date = DateCell::read(own_form, text(at));
            let admission = anchor.and_then(|at| DateCell::read(form(binding, at), text(at)));
            let Some(anchor) = admission.as_ref().or(date.as_ref()) else { continue };
            match drift(stays, anchor.day) {
                0 => {}
                days if days.abs() > MOST_DRIFT => texts.push(run, |new| {
                    new.push_str(filler);
                    Some(())
                }),
                days => texts.push(run, |new| {
                    moved.clear();
                    date?.write_moved(days, &mut moved)?;
                    new.push_str(&moved);
                    Some(())
                }),
            }
        }
        changes.push((at, texts));
    }
    changes.into_iter().for_each(|(at, texts)| texts.overwrite(rows, at, done));
}
