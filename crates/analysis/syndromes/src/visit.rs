//! The parts of a message about a visit that are counted. Nothing else of it is kept.

use chrono::{DateTime, FixedOffset, NaiveDate, NaiveDateTime, TimeDelta};
use medveil_deid_core::code::division;

use crate::syndrome::Syndrome;

/// A visit, as it is counted.
#[derive(Clone, PartialEq, Eq)]
pub struct Visit {
    /// The patient's number, with its authority. It is never stored: see [`crate::register`].
    pub patient: String,
    /// The hour of the visit.
    pub hour: Hour,
    /// The district where the patient lives.
    pub district: String,
    /// The syndromes; often none.
    pub syndromes: Vec<Syndrome>,
    /// Whether the message says no address, or nothing that could tell a syndrome.
    pub poor: bool,
}

/// An hour of the hospital's clock, counted from 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Hour(pub i64);

impl Hour {
    /// The hour of a time.
    pub fn of(time: NaiveDateTime) -> Hour {
        Hour(time.and_utc().timestamp().div_euclid(3600))
    }

    /// The day, counted from 1970.
    pub fn day(self) -> i32 {
        self.0.div_euclid(24) as i32
    }

    /// As in `2026-12-24T18`.
    pub fn to_iso(self) -> String {
        let time = DateTime::from_timestamp(self.0 * 3600, 0).unwrap_or_default();
        time.format("%Y-%m-%dT%H").to_string()
    }
}

/// Why a message is not counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, thiserror::Error)]
#[error("{}", self.text())]
pub enum VisitFault {
    /// It names no patient.
    NoPatient,
    /// It says no time.
    NoTime,
    /// The visit is in the future.
    Future,
    /// The visit is too long ago.
    Past,
}

impl VisitFault {
    /// The error text for the sender. There are no values in it.
    pub fn text(self) -> &'static str {
        match self {
            VisitFault::NoPatient => "no patient is named: PID-3 is empty",
            VisitFault::NoTime => "no valid time: PV1-44, EVN-2 and MSH-7 are empty or invalid",
            VisitFault::Future => "the visit is in the future: check the sender's clock",
            VisitFault::Past => "the visit is more than seven days ago",
        }
    }
}

/// How far a visit may lie ahead: clocks differ by a few minutes.
const AHEAD: TimeDelta = TimeDelta::minutes(10);
/// How long ago a visit may be. After that, its day has been told.
pub const BEHIND: TimeDelta = TimeDelta::days(7);

/// A time as HL7 writes it: at least a day, often more, perhaps with an offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stamp {
    time: NaiveDateTime,
    /// Whether more than the day is known.
    exact: bool,
}

impl Stamp {
    /// Reads `20261224`, `202612241805` or `20261224180500.1+0800`. A time with an offset is
    /// converted to that of `now`.
    pub fn parse(text: &str, now: DateTime<FixedOffset>) -> Option<Stamp> {
        let (plain, offset) = match text.find(['+', '-']) {
            Some(at) => (&text[..at], Some(&text[at..])),
            None => (text, None),
        };
        let digits = plain.split('.').next()?;
        if !digits.is_ascii() || digits.bytes().any(|byte| !byte.is_ascii_digit()) {
            return None;
        }
        let day = NaiveDate::parse_from_str(digits.get(..8)?, "%Y%m%d").ok()?;
        let part =
            |from: usize| digits.get(from..from + 2).map_or(Some(0), |part| part.parse().ok());
        let time = day.and_hms_opt(part(8)?, part(10)?, part(12)?.min(59))?;
        let stamp = Stamp { time, exact: digits.len() >= 10 };
        let Some(offset) = offset.filter(|_| stamp.exact) else { return Some(stamp) };
        let stated =
            DateTime::parse_from_str(&format!("2000-01-01 00:00 {offset}"), "%Y-%m-%d %H:%M %z")
                .ok()?;
        let shift = now.offset().local_minus_utc() - stated.offset().local_minus_utc();
        Some(Stamp { time: time + TimeDelta::seconds(shift.into()), ..stamp })
    }

    /// Reads a time of FHIR: `2026-12-24` or `2026-12-24T18:05:00+08:00`.
    pub fn of_fhir(text: &str, now: DateTime<FixedOffset>) -> Option<Stamp> {
        if let Ok(time) = DateTime::parse_from_rfc3339(text) {
            return Some(Stamp {
                time: time.with_timezone(now.offset()).naive_local(),
                exact: true,
            });
        }
        let day = NaiveDate::parse_from_str(text, "%Y-%m-%d").ok()?;
        Some(Stamp { time: day.and_time(chrono::NaiveTime::MIN), exact: false })
    }
}

/// The hour of a visit: by the first stamp, or by a later one that says the hour of the same day.
/// `now` is the hospital's time.
pub fn hour(stamps: &[Stamp], now: DateTime<FixedOffset>) -> Result<Hour, VisitFault> {
    let first = stamps.first().ok_or(VisitFault::NoTime)?;
    let same_day = |stamp: &&Stamp| stamp.exact && stamp.time.date() == first.time.date();
    let time = stamps.iter().find(same_day).unwrap_or(first).time;
    let now = now.naive_local();
    if time > now + AHEAD {
        return Err(VisitFault::Future);
    }
    if time < now - BEHIND {
        return Err(VisitFault::Past);
    }
    Ok(Hour::of(time))
}

/// An address, as far as it names a district.
#[derive(Clone, Debug, Default)]
pub struct Address {
    /// A code or name of the district itself.
    pub district: String,
    /// Street and house, which in China often begin with the district.
    pub line: String,
    pub city: String,
    /// The province or state.
    pub state: String,
}

/// The district of patients without an address.
pub const UNKNOWN: &str = "?";

impl Address {
    /// The district: one of GB/T 2260 if the address names one, or else the district, city or
    /// state as it is written.
    pub fn district(&self) -> String {
        let code = self.district.trim().parse::<u32>().ok().and_then(division::full_name);
        let whole = || {
            let whole =
                [&self.state, &self.city, &self.district, &self.line].map(|part| part.trim());
            [whole.concat(), self.line.clone(), self.city.clone()]
                .iter()
                .filter_map(|text| division::find_in_address(text))
                .max_by_key(|found| found.level)
                .and_then(|found| division::full_name(found.code))
        };
        let written = || {
            let parts = [&self.district, &self.city, &self.state];
            let part = parts.into_iter().map(|part| part.trim()).find(|part| is_name(part));
            part.map(ToOwned::to_owned)
        };
        code.or_else(whole).or_else(written).unwrap_or_else(|| UNKNOWN.to_owned())
    }
}

/// One name for the spellings of a district: `海淀区`, `北京海淀区` and `110108` are 北京市海淀区.
/// Other texts stay as they are.
pub fn one_name(text: &str) -> String {
    let text = text.trim();
    let by_code = || division::full_name(text.parse().ok()?);
    let by_name = || {
        let found = division::find_in_address(text).filter(|found| found.end_byte == text.len())?;
        division::full_name(found.code)
    };
    by_code().or_else(by_name).unwrap_or_else(|| text.to_owned())
}

/// Whether a text may be the name of a place. Other text in that field is not reported.
pub(crate) fn is_name(text: &str) -> bool {
    let allowed = |letter: char| letter.is_alphabetic() || " -'.()".contains(letter);
    // A sign at the begin could be a formula in a spreadsheet.
    text.starts_with(char::is_alphabetic) && text.chars().count() <= 40 && text.chars().all(allowed)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn now() -> DateTime<FixedOffset> {
        DateTime::parse_from_rfc3339("2026-12-24T18:05:00+08:00").unwrap()
    }

    fn hour_of(stamps: &[&str]) -> Result<String, VisitFault> {
        let stamps: Vec<Stamp> =
            stamps.iter().filter_map(|text| Stamp::parse(text, now())).collect();
        hour(&stamps, now()).map(Hour::to_iso)
    }

    #[test]
    fn the_hour_is_that_of_the_visit() {
        let is = |stamps: &[&str], expected: &str| {
            assert_eq!(hour_of(stamps).as_deref(), Ok(expected), "{stamps:?}");
        };
        is(&["202612240930", "20261224180000"], "2026-12-24T09");
        is(&["20261224", "20261224160000"], "2026-12-24T16");
        is(&["20261223", "20261224160000"], "2026-12-23T00");
        is(&["20261224090000.123+0000"], "2026-12-24T17");
    }

    #[test]
    fn times_that_cannot_be_are_refused() {
        assert_eq!(hour_of(&["202612241900"]), Err(VisitFault::Future));
        assert_eq!(hour_of(&["20261201"]), Err(VisitFault::Past));
        assert_eq!(
            hour_of(&["yesterday", "2026", "20261399", "２０２６１２２４"]),
            Err(VisitFault::NoTime)
        );
    }

    #[test]
    fn districts_have_one_name() {
        let district = |line: &str, city: &str, state: &str| {
            let own = ToOwned::to_owned;
            Address { line: own(line), city: own(city), state: own(state), ..Address::default() }
                .district()
        };
        assert_eq!(district("朝阳区建国路88号", "北京市", "北京市"), "北京市朝阳区");
        assert_eq!(district("鼓楼区汉口路22号", "南京市", "江苏省"), "江苏省南京市鼓楼区");
        assert_eq!(district("12 High St", "Leeds", "West Yorkshire"), "Leeds");
        assert_eq!(district("", "call 555-0100", ""), UNKNOWN);
        for text in ["海淀区", "北京海淀区", "110108 ", "北京市北京市海淀区"] {
            assert_eq!(one_name(text), "北京市海淀区");
        }
        assert_eq!(
            (one_name("Leeds"), one_name("海淀区东部")),
            ("Leeds".into(), "海淀区东部".into())
        );
        let coded = Address { district: "110105".to_owned(), ..Address::default() };
        assert_eq!(coded.district(), "北京市朝阳区");
    }
}
