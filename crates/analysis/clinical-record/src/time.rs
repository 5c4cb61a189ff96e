//! A point in time, with the precision and the zone that its source gave.

use std::ops::Range;

use medveil_identifiers::cell;
use medveil_identifiers::code::calendar::{Date, Precision, days_in_month, is_leap};
use medveil_identifiers::value::DateFormat;

const HOUR: i64 = 3600;
const DAY: i64 = 24 * HOUR;

/// A year, a month, a day, or a time of that day.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct ClinicalTime {
    date: Date,
    precision: Precision,
    clock: Option<Clock>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct Clock {
    /// Since midnight.
    seconds: i64,
    /// The length of the last unit that was written, in seconds.
    resolution: i64,
    /// Seconds east of UTC.
    offset: Option<i64>,
}

impl ClinicalTime {
    /// Reads a time that has a single reading, as in FHIR and HL7 v2.
    pub fn parse(text: &str) -> Option<Self> {
        let parsed = Date::parse(text.trim())?;
        Self { date: parsed.date, precision: parsed.precision, clock: None }.at(parsed.time)
    }

    /// Reads a cell of a table whose dates have this format.
    pub fn parse_cell(text: &str, format: DateFormat) -> Option<Self> {
        let text = cell::text(text);
        let Ok(date) = format.day(&text) else {
            return Self::parse(&text).filter(|time| time.precision < Precision::Day);
        };
        let day = Self::from(date);
        if let Some(parsed) = Date::parse_as(&text, format.order().unwrap_or_default()) {
            return day.at(parsed.time);
        }
        if let Ok(serial) = text.parse::<f64>() {
            // A spreadsheet stores the time as a fraction of the day.
            let seconds = ((serial.fract() * DAY as f64).round() as i64).min(DAY - 1);
            let clock = Clock { seconds, resolution: 1, offset: None };
            return Some(Self { clock: (seconds > 0).then_some(clock), ..day });
        }
        match text.find(':') {
            Some(colon) => day.at(&text[text[..colon].rfind([' ', 'T'])?..]),
            None => Some(day),
        }
    }

    /// The time that is so many seconds after the start of 1970 in UTC.
    pub fn from_unix(seconds: i64) -> Option<Self> {
        let date = Date::from_day_number(seconds.div_euclid(DAY).try_into().ok()?)?;
        let clock = Clock { seconds: seconds.rem_euclid(DAY), resolution: 1, offset: Some(0) };
        Some(Self { clock: Some(clock), ..date.into() })
    }

    /// This day at a time such as `9:05`, `2:30 PM`, `下午2时30分` or `143000+0800`.
    pub fn at(self, time_of_day: &str) -> Option<Self> {
        if time_of_day.trim().is_empty() {
            return Some(self);
        }
        let clock = Clock::parse(time_of_day)?;
        let date = self.day()?.shifted((clock.seconds / DAY) as i32)?;
        Some(Self { date, clock: Some(Clock { seconds: clock.seconds % DAY, ..clock }), ..self })
    }

    /// The day in the source's own zone, unless only a month or a year is known.
    pub fn day(self) -> Option<Date> {
        (self.precision == Precision::Day).then_some(self.date)
    }

    /// `2025`, `2025-12` or `2025-12-29`.
    pub fn date_text(self) -> String {
        let mut text = self.date.to_iso();
        text.truncate(match self.precision {
            Precision::Year => 4,
            Precision::Month => 7,
            Precision::Day => 10,
        });
        text
    }

    /// The time of day in ISO 8601, such as `09:05` or `14:30:00+08:00`.
    pub fn clock_text(self) -> Option<String> {
        let clock = self.clock?;
        let zone = if clock.offset == Some(0) { "Z".to_owned() } else { clock.offset_text() };
        Some(clock.digits(clock.resolution == 1 || clock.offset.is_some()) + &zone)
    }

    /// The whole time in ISO 8601. It is valid FHIR unless it has a time of day without a zone.
    pub fn to_iso(self) -> String {
        let date = self.date_text();
        self.clock_text().iter().fold(date, |date, clock| format!("{date}T{clock}"))
    }

    /// The time for people, such as `2025-12-29 14:30 UTC+08:00`.
    pub fn describe(self) -> String {
        let Some(clock) = self.clock else { return self.date_text() };
        let zone = if clock.offset.is_some() { " UTC" } else { "" };
        format!("{} {}{zone}{}", self.date_text(), clock.digits(false), clock.offset_text())
    }

    pub(crate) fn offset(self) -> Option<i64> {
        self.clock?.offset
    }

    /// The Unix seconds that it covers. A time without a zone has `local_offset`.
    pub fn span(self, local_offset: i64) -> Range<i64> {
        let days = match self.precision {
            Precision::Year => 365 + i64::from(is_leap(self.date.year())),
            Precision::Month => days_in_month(self.date.year(), self.date.month()).into(),
            Precision::Day => 1,
        };
        let (seconds, length) =
            self.clock.map_or((0, days * DAY), |clock| (clock.seconds, clock.resolution));
        let local = i64::from(self.date.day_number()) * DAY + seconds;
        let start = local - self.offset().unwrap_or(local_offset);
        start..start + length
    }

    /// Whether it is earlier than `other` for certain. Two times without a zone are in the same
    /// one. Otherwise a missing zone may be any from UTC-12 to UTC+14.
    pub(crate) fn precedes(self, other: Self) -> bool {
        match (self.offset(), other.offset()) {
            (None, None) => self.span(0).end <= other.span(0).start,
            _ => self.span(-12 * HOUR).end <= other.span(14 * HOUR).start,
        }
    }
}

impl From<Date> for ClinicalTime {
    fn from(date: Date) -> Self {
        Self { date, precision: Precision::Day, clock: None }
    }
}

impl Clock {
    fn parse(text: &str) -> Option<Self> {
        let text = text.trim().to_lowercase();
        let is_utc = ["z", "utc", "gmt"].iter().any(|name| text.ends_with(name));
        let (time, offset) = match text.find(['+', '-']).map(|sign| text.split_at(sign)) {
            Some((time, zone)) => {
                let seconds = sexagesimal(&digit_groups(zone)?);
                (time, Some(if zone.starts_with('-') { -seconds } else { seconds }))
            }
            None => (&*text, is_utc.then_some(0)),
        };
        // A point begins the fraction of a second, unless it follows the hour.
        let point = time.find(['.', ',']).filter(|point| *point > 3);
        let mut groups = digit_groups(&time[..point.unwrap_or(time.len())])?;
        let has = |words: &[&str]| words.iter().any(|word| time.contains(word));
        groups[0] = match groups[0] {
            12 if has(&["am", "a.m", "上午", "凌晨"]) => 0,
            12 if has(&["晚上"]) => 24,
            hour @ ..12 if has(&["pm", "p.m", "下午", "晚"]) => hour + 12,
            hour @ ..3 if has(&["中午"]) => hour + 12,
            hour => hour,
        };
        let is_valid = groups.iter().zip([24, 59, 60]).all(|(group, most)| *group <= most)
            && offset.is_none_or(|offset| offset.abs() <= 14 * HOUR);
        let resolution = [HOUR, 60, 1][groups.len() - 1];
        is_valid.then(|| Self { seconds: sexagesimal(&groups), resolution, offset })
    }

    fn digits(self, with_seconds: bool) -> String {
        let minutes = format!("{:02}:{:02}", self.seconds / HOUR, self.seconds / 60 % 60);
        if with_seconds { format!("{minutes}:{:02}", self.seconds % 60) } else { minutes }
    }

    fn offset_text(self) -> String {
        let Some(offset) = self.offset.filter(|offset| *offset != 0) else { return String::new() };
        let sign = if offset < 0 { '-' } else { '+' };
        format!("{sign}{}", Self { seconds: offset.abs(), ..self }.digits(false))
    }
}

/// The hours, and perhaps the minutes and seconds, of `9:05` or `0905`.
fn digit_groups(text: &str) -> Option<Vec<i64>> {
    let runs = text.as_bytes().split(|byte| !byte.is_ascii_digit());
    let value = |pair: &[u8]| pair.iter().fold(0, |sum, digit| 10 * sum + i64::from(digit - b'0'));
    let groups: Vec<_> = runs.flat_map(|run| run.rchunks(2).rev()).map(value).collect();
    (1..=3).contains(&groups.len()).then_some(groups)
}

fn sexagesimal(groups: &[i64]) -> i64 {
    groups.iter().zip([HOUR, 60, 1]).map(|(count, unit)| count * unit).sum()
}

#[cfg(test)]
mod tests {
    use medveil_identifiers::code::calendar::Order;

    use super::*;

    #[test]
    fn a_cell_keeps_its_precision_and_zone() {
        for (cell, iso) in [
            ("2011", Some("2011")),
            ("2011-03", Some("2011-03")),
            ("2026/3/9 7:05", Some("2026-03-09T07:05")),
            ("2026年3月9日 下午2时30分", Some("2026-03-09T14:30")),
            ("3/29/2026 12:10 AM", Some("2026-03-29T00:10")),
            ("2026-03-09 24:00", Some("2026-03-10T00:00")),
            ("20260309143000.25-0330", Some("2026-03-09T14:30:00-03:30")),
            ("46090.75", Some("2026-03-09T18:00:00")),
            ("03/04/2026", None),
            ("2026-03-09 25:70", None),
        ] {
            let time = ClinicalTime::parse_cell(cell, DateFormat::default());
            assert_eq!(time.map(ClinicalTime::to_iso).as_deref(), iso, "{cell}");
        }
        let day_first = DateFormat::declared(Order::DayFirst);
        let time = ClinicalTime::parse_cell("03/04/26 9:05", day_first).unwrap();
        assert_eq!(time.to_iso(), "2026-04-03T09:05");
    }
}
