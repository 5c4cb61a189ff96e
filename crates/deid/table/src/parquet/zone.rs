//! Time zones. The IANA database is compiled in, so releases do not depend on the machine.

use std::str::FromStr;
use std::sync::Arc;

use arrow_array::timezone::Tz;
use chrono::{DateTime, Offset as _, TimeZone as _};
use jiff::Timestamp;
use jiff::tz::{self, Offset, TimeZoneDatabase};
use medveil_errors::Coded;

/// A time zone: an IANA name such as `Asia/Shanghai`, or an offset such as `+08:00`.
#[derive(Clone, Debug)]
pub struct TimeZone {
    name: Arc<str>,
    rules: tz::TimeZone,
}

/// A name that the zone database does not have.
#[derive(Debug, thiserror::Error, Coded)]
#[error("unknown time zone; use a name such as Asia/Shanghai, or an offset such as +08:00")]
#[coded("input.time_zone", "未知时区；请使用 Asia/Shanghai 等时区名，或 +08:00 等偏移量")]
pub struct UnknownTimeZone;

pub(super) const UTC: &str = "UTC";

impl TimeZone {
    /// The name that Arrow understands. Every alias of UTC is `UTC`.
    pub(super) fn name(&self) -> &Arc<str> {
        &self.name
    }

    /// The offset from UTC at a Unix time. Both are in seconds.
    pub(super) fn offset_at(&self, instant: i64) -> i64 {
        let limit = if instant < 0 { Timestamp::MIN } else { Timestamp::MAX };
        self.rules.to_offset(Timestamp::from_second(instant).unwrap_or(limit)).seconds().into()
    }

    /// The offset at a wall-clock time. A repeated time is the earlier one. A skipped time moves
    /// forward, unless that would change its day.
    pub(super) fn offset_of_local(&self, local: i64) -> i64 {
        const DAY: i64 = 86_400;
        let [before, after] = [-DAY, DAY].map(|step| self.offset_at(local.saturating_add(step)));
        let fits = |offset: &i64| self.offset_at(local.saturating_sub(*offset)) == *offset;
        let skipped = if local.rem_euclid(DAY) + after - before < DAY { before } else { after };
        [before, after].into_iter().find(fits).unwrap_or(skipped)
    }
}

impl FromStr for TimeZone {
    type Err = UnknownTimeZone;

    fn from_str(name: &str) -> Result<TimeZone, UnknownTimeZone> {
        const ALIASES: [&str; 7] = [UTC, "Etc/UTC", "GMT", "Etc/GMT", "Z", "+00:00", "-00:00"];
        // Java writes offsets as `GMT+08:00` or `GMT+8`.
        let offset = name.trim_start_matches("GMT").trim_start_matches(UTC);
        let offset = offset.parse().map_or(offset.to_owned(), |hours: i8| format!("{hours:+03}"));
        if ALIASES.iter().any(|alias| alias.eq_ignore_ascii_case(name) || *alias == offset) {
            return Ok(TimeZone { name: UTC.into(), rules: tz::TimeZone::UTC });
        }
        if offset.starts_with(['+', '-']) {
            let fixed: Tz = offset.parse().map_err(|_| UnknownTimeZone)?;
            let fixed = fixed.offset_from_utc_datetime(&DateTime::UNIX_EPOCH.naive_utc()).fix();
            let offset = Offset::from_seconds(fixed.local_minus_utc());
            let rules = tz::TimeZone::fixed(offset.map_err(|_| UnknownTimeZone)?);
            return Ok(TimeZone { name: fixed.to_string().into(), rules });
        }
        let rules = TimeZoneDatabase::bundled().get(name).map_err(|_| UnknownTimeZone)?;
        Ok(TimeZone { name: rules.iana_name().ok_or(UnknownTimeZone)?.into(), rules })
    }
}
