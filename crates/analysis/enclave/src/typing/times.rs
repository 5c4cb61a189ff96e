//! Reads dates and times in any spelling, and writes them as ISO 8601 does.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use jiff::civil::{self, DateTime, Time};
use jiff::fmt::temporal::DateTimeParser;
use jiff::tz::{Offset, TimeZone, TimeZoneDatabase};
use medveil_identifiers::cell;
use medveil_identifiers::code::calendar::{Date, Local, Order, without_zone_name};
use medveil_identifiers::value::{DateFormat, Problem};

use super::numbers::is_blank;
use crate::{EnclaveError, Format, Result};

/// How one column writes its dates.
#[derive(Clone)]
pub(super) struct DateReader {
    pub(super) order: Order,
    /// The last year that two digits can mean.
    pub(super) last_year: i32,
    /// The zone of its times, if the file states one.
    pub(super) zone: Option<TimeZone>,
}

/// A cell of a date column. It has no `Debug`, because it is patient data.
pub(super) struct Moment {
    pub(super) clock: DateTime,
    pub(super) offset: Option<Offset>,
    /// Whether the cell has less than that, as a month has, or more, as the name of a zone.
    pub(super) is_inexact: bool,
}

impl DateReader {
    pub(super) fn read(&self, cell: &str) -> std::result::Result<Moment, Problem> {
        let text = cell::text(cell);
        let format = DateFormat::declared(self.order).until(self.last_year);
        let whole = format.day(&text);
        let date = whole.or_else(|_| format.date(&text))?;
        let day = civil::Date::new(date.year() as i16, date.month() as i8, date.day() as i8);

        let local = || Local::read(&text, self.order, self.last_year);
        let rest = |text: &str| Some(Date::parse_as(text, self.order)?.time.to_owned());
        let rest = rest(&text).or_else(|| rest(local()?.plain())).unwrap_or_default();
        let known = without_zone_name(&rest);
        let time = time_of_day(known);
        let is_inexact = whole.is_err() || time.is_none() || known.len() < rest.len();
        let (time, offset) = time.unwrap_or_default();
        Ok(Moment { clock: day.map_err(|_| Problem::Type)?.to_datetime(time), offset, is_inexact })
    }

    /// Appends a cell in a format, and in the study's `zone`. What that cannot hold is a `remark`.
    pub(super) fn write(
        &self,
        cell: &str,
        (format, zone): (Format, Option<&TimeZone>),
        out: &mut String,
        remark: &mut String,
    ) {
        if is_blank(cell) {
            return;
        }
        let moment = self.read(cell).ok();
        if moment.as_ref().is_none_or(|moment| moment.is_inexact) {
            remark.push_str(cell.trim());
        }
        let Some(Moment { clock, offset, .. }) = moment else { return };

        let written = match format {
            Format::Date => write!(out, "{}", clock.date()),
            Format::Instant => {
                let own = offset.map(TimeZone::fixed).or_else(|| self.zone.clone());
                let own = own.or_else(|| zone.cloned()).unwrap_or(TimeZone::UTC);
                // A placeholder such as 9999-12-31 has no instant in most zones.
                let (clock, offset) =
                    own.to_zoned_datetime(clock).map_or((clock, Offset::UTC), |at| {
                        let at = at.with_time_zone(zone.unwrap_or(&own).clone());
                        (at.datetime(), at.offset())
                    });
                write!(out, "{clock}{}", offset_text(offset))
            }
            _ => write!(out, "{clock}"),
        };
        written.expect("writing into memory does not fail");
    }
}

/// The zone with an IANA name, or an offset such as `+08:00`.
pub(super) fn zone(name: &str) -> Result<TimeZone> {
    let found = DateTimeParser::new().parse_time_zone_with(&TimeZoneDatabase::bundled(), name);
    found.map_err(|_| EnclaveError::UnknownZone(name.escape_debug().to_string()))
}

/// The hospital's zone, if the data name only one beside UTC. Databases write that for any.
pub(super) fn common_zone(mut zones: BTreeSet<String>) -> Option<String> {
    zones.retain(|zone| !matches!(zone.as_str(), "UTC" | "+00:00"));
    zones.pop_first().filter(|_| zones.is_empty())
}

pub(super) fn offset_text(offset: Offset) -> String {
    let (sign, minutes) =
        (if offset.is_negative() { '-' } else { '+' }, offset.seconds().abs() / 60);
    format!("{sign}{:02}:{:02}", minutes / 60, minutes % 60)
}

/// Reads what follows a date: `T10:11:12.3+08:00`, ` 10:11 PM`, ` 下午3时`, `101112`, or nothing.
fn time_of_day(text: &str) -> Option<(Time, Option<Offset>)> {
    let text = text.to_ascii_uppercase();
    let (clock, offset) = match text.find(['+', '-']) {
        Some(at) => {
            let [hours, minutes, _] = parts(&text[at + 1..])?;
            let seconds = (i32::from(hours) * 60 + i32::from(minutes)) * 60;
            let sign = if text[at..].starts_with('-') { -1 } else { 1 };
            (&text[..at], Some(Offset::from_seconds(sign * seconds).ok()?))
        }
        None => {
            (&*text, ["Z", "UTC", "GMT"].iter().any(|it| text.ends_with(it)).then_some(Offset::UTC))
        }
    };

    let says = |words: &[&str]| words.iter().any(|word| clock.contains(word));
    let is_fraction = |at: &usize| clock[at + 1..].starts_with(|it: char| it.is_ascii_digit());
    let (whole, fraction) =
        clock.split_at(clock.find(['.', ',']).filter(is_fraction).unwrap_or(clock.len()));
    let [mut hour, minute, second] = parts(whole)?;
    if says(&["PM", "P.M", "下午", "晚上", "傍晚"]) && hour < 12 || says(&["中午"]) && hour < 3
    {
        hour += 12;
    } else if says(&["AM", "A.M", "凌晨", "上午"]) && hour == 12 {
        hour = 0;
    }

    // Python reads microseconds at most.
    let digits = fraction.chars().filter(char::is_ascii_digit).chain("000000".chars()).take(6);
    let microseconds: i32 = String::from_iter(digits).parse().ok()?;
    Some((Time::new(hour, minute, second, 1000 * microseconds).ok()?, offset))
}

/// Hours, minutes and seconds, with or without anything between them. Those left out are 0.
fn parts(text: &str) -> Option<[i8; 3]> {
    let runs = text.split(|letter: char| !letter.is_ascii_digit());
    let mut pairs = runs.flat_map(|run| run.as_bytes().chunks(2));
    let mut next =
        || pairs.next().unwrap_or_default().iter().fold(0, |sum, it| 10 * sum + (it - b'0') as i8);
    let found = [next(), next(), next()];
    pairs.next().is_none().then_some(found)
}
