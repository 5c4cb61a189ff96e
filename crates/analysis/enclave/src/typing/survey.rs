//! Finds what a column really holds, and settles its type.

use std::collections::BTreeSet;

use chrono::Datelike as _;
use jiff::civil::Time;
use medveil_identifiers::cell;
use medveil_identifiers::code::calendar::{Order, Orders};
use medveil_identifiers::number::Mark;
use medveil_identifiers::value::Problem;

use super::times::{self, DateReader};
use super::{Notation, Reading, numbers, qualified_name};
use crate::{Column, EnclaveError, Format, Result, Source, Table, Values};

/// The cells of one column that are not missing.
#[derive(Default)]
pub(super) struct Survey {
    cells: u64,
    /// Those with a number or a date.
    typed: u64,
    /// Those of them that are only a limit, as `<5` is.
    limits: u64,
    /// Whether some have more than that, or something else.
    has_remarks: bool,
    /// Whether some have a number only if the decimal mark is known, as `1,234` has.
    needs_mark: bool,
    has_point: bool,
    has_comma: bool,
    has_leading_zero: bool,
    /// The orders of day and month that fit all cells.
    orders: Option<Orders>,
    needs_order: bool,
    has_times: bool,
    /// The zone that the file states, or the first three offsets in the cells.
    zones: BTreeSet<String>,
}

impl Survey {
    pub(super) fn of_table(
        table: &Table,
        source: &dyn Source,
        notation: &Notation,
    ) -> Result<Vec<Self>> {
        let mut surveys = Vec::from_iter(table.columns.iter().map(|_| Self::default()));
        let order = notation.date_orders.get(&table.file).copied().unwrap_or_default();
        let mut buffers = [String::new(), String::new()];
        table.for_each_row(source, |row| {
            for ((survey, column), cell) in surveys.iter_mut().zip(&table.columns).zip(row) {
                match column.values {
                    Values::Number | Values::Year | Values::Mixed => {
                        survey.add_number(cell, &mut buffers)
                    }
                    values if values.is_date() => survey.add_date(cell, order),
                    _ => {}
                }
            }
            Ok(())
        })?;
        for (survey, column) in surveys.iter_mut().zip(&table.columns) {
            survey
                .zones
                .extend(notation.zones.get(&(table.file.clone(), column.name.clone())).cloned());
        }
        Ok(surveys)
    }

    /// The typed column, and how to read its cells. `before` is the column of the last load.
    pub(super) fn settle(
        &self,
        table: &Table,
        at: usize,
        before: Option<&Column>,
        notation: &Notation,
    ) -> Result<(Column, Reading)> {
        let column = table.columns[at].clone();
        let name = || qualified_name(&table.file, &table.columns[at].name);
        let text =
            |values| Ok((Column { values, format: Format::Text, ..column.clone() }, Reading::Text));
        match column.values {
            values if values.is_pseudonym() => return Ok((column, Reading::Key)),
            Values::Number | Values::Year | Values::Mixed => {}
            values if values.is_date() => {}
            values => return text(values),
        }

        // In a long table, many items may have words for results.
        let fits = self.typed * if table.item.is_some() { 10 } else { 2 } >= self.cells;
        // Classes such as `<=20`, `20-50` and `>50` are no measurements.
        let are_classes = self.limits > 0 && self.limits == self.typed;
        let was_typed = before.is_some_and(|before| before.format != Format::Text);
        let was_code = before.is_some_and(|before| before.values == Values::Mixed);
        if was_typed && !fits {
            return Err(EnclaveError::OtherType(name()));
        }
        let is_unknown = column.values == Values::Mixed && self.cells == 0;
        if !was_typed && (was_code || are_classes || !fits || is_unknown || self.has_leading_zero) {
            return text(if column.values.is_date() { Values::Category } else { Values::Mixed });
        }
        if !column.values.is_date() {
            let values = if column.values == Values::Year { Values::Year } else { Values::Number };
            return Ok((
                Column { values, format: Format::Number, ..column },
                Reading::Number(self.mark()),
            ));
        }

        let declared = notation.date_orders.get(&table.file).copied().and_then(Orders::declared);
        let order = declared.or(self.orders).and_then(Orders::only).unwrap_or_default();
        if self.needs_order && order == Order::Undeclared {
            return Err(EnclaveError::DateOrder(name()));
        }
        let zone = notation.zones.get(&(table.file.clone(), column.name.clone()));
        let zone = zone.map(|name| times::zone(name)).transpose()?;
        let ahead = if column.values == Values::Date { YEARS_AHEAD } else { 0 };
        let reader = DateReader { order, last_year: this_year() + ahead, zone };

        let had_times =
            before.is_some_and(|it| matches!(it.format, Format::Time | Format::Instant));
        let has_zone = !self.zones.is_empty() || notation.time_zone.is_some();
        let format = match (self.has_times || had_times, has_zone) {
            (false, _) => Format::Date,
            (true, false) => Format::Time,
            (true, true) => Format::Instant,
        };
        Ok((Column { format, ..column }, Reading::Date(reader, format)))
    }

    /// Whether the column needs a qualifier.
    pub(super) fn has_remarks(&self, reading: &Reading) -> bool {
        self.has_remarks || self.needs_mark && matches!(reading, Reading::Number(Mark::Unknown))
    }

    pub(super) fn zones(&self) -> impl Iterator<Item = String> {
        self.zones.iter().cloned()
    }

    /// The decimal mark, if all cells that show one agree.
    fn mark(&self) -> Mark {
        match (self.has_point, self.has_comma) {
            (true, false) => Mark::Point,
            (false, true) => Mark::Comma,
            _ => Mark::Unknown,
        }
    }

    fn add_number(&mut self, cell: &str, [number, remark]: &mut [String; 2]) {
        let own = numbers::mark(cell);
        self.has_point |= own == Mark::Point;
        self.has_comma |= own == Mark::Comma;
        for mark in [own, Mark::Point] {
            number.clear();
            remark.clear();
            numbers::write(cell, mark, number, remark);
            if !number.is_empty() {
                self.needs_mark |= mark != own;
                break;
            }
        }
        self.cells += u64::from(!number.is_empty() || !remark.is_empty());
        self.typed += u64::from(!number.is_empty());
        self.limits += u64::from(!number.is_empty() && remark.starts_with(['<', '>']));
        self.has_remarks |= !remark.is_empty();
        self.has_leading_zero |= !number.is_empty() && numbers::has_leading_zero(cell);
    }

    fn add_date(&mut self, cell: &str, order: Order) {
        if numbers::is_blank(cell) {
            return;
        }
        self.cells += 1;
        let own = Orders::of(&cell::text(cell)).filter(|orders| !orders.is_none());
        self.orders = [self.orders, own].into_iter().flatten().reduce(Orders::and);

        // Any order that fits shows whether the cell has a time.
        let read = |order| DateReader { order, last_year: this_year(), zone: None }.read(cell);
        let mut found = read(order);
        if let (Err(Problem::Ambiguous), Order::Undeclared) = (&found, order)
            && let Some(order) = own.and_then(|orders| orders.iter().next())
        {
            (found, self.needs_order) = (read(order), true);
        }
        self.has_remarks |= !found.as_ref().is_ok_and(|moment| !moment.is_inexact);
        let Ok(moment) = found else { return };
        self.typed += 1;
        self.has_times |= moment.clock.time() != Time::midnight();
        self.zones.extend(moment.offset.filter(|_| self.zones.len() < 3).map(times::offset_text));
    }
}

fn this_year() -> i32 {
    static YEAR: std::sync::LazyLock<i32> =
        std::sync::LazyLock::new(|| chrono::Local::now().year());
    *YEAR
}

/// An appointment lies ahead, unlike a birth or a death.
const YEARS_AHEAD: i32 = 10;
