//! Turns the rows of a table into the entries of a history.

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::input::value::DateFormat;
use medveil_protocol::build;
use medveil_protocol::care::{CareDetail, CareEntry, CareSection};
use medveil_schema::ValueType;
use medveil_schema::dates::day_of;

use super::roles::{Column, Extra, Roles};

/// A table whose columns have their roles.
pub(super) struct Table<'a> {
    pub(super) name: &'a str,
    pub(super) section: CareSection,
    pub(super) columns: &'a [Column],
    pub(super) roles: Roles,
    pub(super) dates: DateFormat,
}

/// An entry with nothing but a title.
pub(super) fn entry(section: CareSection, title: String) -> CareEntry {
    build!(CareEntry {
        section,
        date: None,
        time: None,
        title,
        code: None,
        system: None,
        value: None,
        unit: None,
        range: None,
        flag: None,
        details: Vec::new()
    })
}

pub(super) fn detail(label: &str, value: String) -> CareDetail {
    build!(CareDetail { label: label.to_owned(), value })
}

/// The day in a cell, if it has a single reading. A guess could swap day and month.
pub(super) fn day(column: &Column, cell: &str, dates: DateFormat) -> Option<Date> {
    match column.value_type {
        form @ (ValueType::UnixTime | ValueType::DecimalYear) => day_of(form, cell),
        ValueType::DayNumber => None,
        _ => dates.day(cell).ok(),
    }
}

/// A reference range from its limits.
pub(super) fn range(low: Option<String>, high: Option<String>) -> Option<String> {
    match (low, high) {
        (Some(low), Some(high)) => Some(format!("{low} – {high}")),
        (Some(low), None) => Some(format!("≥ {low}")),
        (None, high) => high.map(|high| format!("≤ {high}")),
    }
}

/// The time of day after a date, with its zone.
pub(super) fn time_of_day(cell: &str) -> Option<String> {
    let time = Date::parse(cell)?.time.trim().trim_start_matches('T');
    (!time.is_empty()).then(|| time.to_owned())
}

impl Table<'_> {
    pub(super) fn entries(&self, row: &[Option<String>]) -> Vec<CareEntry> {
        let cell = |index: Option<usize>| row.get(index?).cloned().flatten();
        let labelled = |index: usize| Some(detail(&self.columns[index].name, cell(Some(index))?));
        let roles = &self.roles;
        let written = roles.date.zip(cell(roles.date));
        let date =
            written.as_ref().and_then(|(at, text)| day(&self.columns[*at], text, self.dates));
        let dated = |section, title, code: Option<usize>| {
            let mut entry = entry(section, title);
            entry.date = date.map(Date::to_iso);
            entry.time = written.as_ref().and_then(|(_, text)| time_of_day(text));
            entry.code = cell(code);
            entry.system = code.and_then(|code| self.columns[code].system()).map(str::to_owned);
            // A date that cannot be read is shown as it was written.
            entry.details.extend(roles.date.filter(|_| date.is_none()).and_then(labelled));
            entry
        };

        let mut entries = Vec::new();
        let (title, value) = (cell(roles.title).or_else(|| cell(roles.code)), cell(roles.value));
        let details: Vec<_> = roles.details.iter().copied().filter_map(labelled).collect();
        let is_visit = self.section == CareSection::Visits && written.is_some();
        if title.is_some() || value.is_some() || !details.is_empty() || is_visit {
            // Without a name of its own, a row must not pass for a diagnosis or a drug.
            let is_named = title.is_some()
                || value.is_some()
                || matches!(
                    self.section,
                    CareSection::Visits | CareSection::Reports | CareSection::Allergies
                );
            let section = if is_named { self.section } else { CareSection::Other };
            let title = title.unwrap_or_else(|| self.name.to_owned());
            let mut main = dated(section, title, roles.code);
            (main.value, main.unit, main.flag) = (value, cell(roles.unit), cell(roles.flag));
            main.range = cell(roles.range).or_else(|| range(cell(roles.low), cell(roles.high)));
            main.details.extend(details);
            entries.push(main);
        }
        for &Extra { section, column, code } in &roles.extras {
            let Some(text) = cell(Some(column)).or_else(|| cell(code)) else { continue };
            let mut extra = dated(section, text, code);
            let header = self.columns[column].name.clone();
            match section {
                CareSection::Results => {
                    extra.value = Some(std::mem::replace(&mut extra.title, header));
                }
                // The cell may say only yes or no.
                CareSection::Allergies => extra.title = format!("{header}: {}", extra.title),
                _ => {}
            }
            entries.push(extra);
        }
        // This counts even if its column is withheld: a cancelled order is no medication.
        let mut cells = self.columns.iter().zip(row);
        if cells.any(|(column, cell)| cell.as_deref().is_some_and(|cell| column.cancels(cell))) {
            for entry in entries.iter_mut().filter(|one| one.section != CareSection::Allergies) {
                entry.section = CareSection::Other;
                entry.details.insert(0, detail("status", "cancelled".to_owned()));
            }
        }
        entries
    }
}
