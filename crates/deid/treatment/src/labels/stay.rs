//! Reads the length of a stay from its dates, and from cells that repeat it.

use medveil_deid_core::code::calendar::{Date, Order, Parsed};

/// Rewrites a cell for a stay of `days`, if it has the day of discharge or the length of the stay.
/// A length may count both the first and the last day.
pub fn echo(
    order: Option<Order>,
    [start, end, cell]: [&str; 3],
    days: Option<i32>,
) -> Option<String> {
    let (actual, _) = read(order, start, end)?;
    let extra = cell.trim_end_matches(".0").parse::<i16>().map(|told| i32::from(told) - actual);
    if let Ok(extra @ 0..=1) = extra {
        return Some(days.map(|days| (days + extra).to_string()).unwrap_or_default());
    }
    let (_, date) = read(order, start, cell).filter(|(told, _)| *told == actual)?;
    let mut text = String::new();
    if let Some(days) = days {
        date.write_shifted(days - actual, &mut text);
    }
    Some(text)
}

/// The days between two dates, and the second. Where day and month could be swapped, the
/// shorter stay counts.
pub fn read<'a>(order: Option<Order>, start: &str, end: &'a str) -> Option<(i32, Parsed<'a>)> {
    let read = |order: Order| {
        let (start, end) = (Date::parse_as(start, order)?, Date::parse_as(end, order)?);
        Some((end.date.day_number() - start.date.day_number(), end))
    };
    read(order.unwrap_or(Order::Undeclared)).or_else(|| {
        let readings = [Order::DayFirst, Order::MonthFirst].into_iter().filter_map(read);
        readings.min_by_key(|(days, _)| (*days < 0, days.abs()))
    })
}
