//! Writes the time of a shifted date without the season that its offset from UTC would tell.
//!
//! The clock time stays, as it does for a time without a zone. Converting it to UTC would not do: a
//! dose that is always given at 08:00 would show the change of the clocks just as well.
//!
//! No spelling keeps every duration and hides the shift. If two such doses are 23 hours apart, the
//! clocks changed that night, and its date is public. So a duration across a change is an hour off.

/// Appends a time of day. Its offset becomes one that is the same in summer and in winter.
pub fn write_without_season(time: &str, out: &mut String) {
    let Some(at) = time.rfind(['+', '-', 'Z', 'z']) else { return out.push_str(time) };
    let (clock, offset) = time.split_at(at);
    out.push_str(clock);

    match offset {
        // South and South-East Asia have no summer time.
        "+05:30" | "+0530" | "+05:45" | "+0545" | "+07:00" | "+0700" | "+07" => {
            out.push_str(offset);
        }
        // China had it until 1991.
        "+08:00" | "+0800" | "+08" | "+09:00" | "+0900" | "+09" => {
            out.extend(["+08", &offset[3..]]);
        }
        // One zone's summer is the next one's winter, so all others need a single offset. Its
        // spelling follows the clock alone, since London has `Z` in winter and `+01:00` in summer.
        _ if clock.starts_with(['T', 't']) => out.push('Z'),
        _ if clock.contains(':') => out.push_str("+00:00"),
        _ => out.push_str("+0000"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(time: &str) -> String {
        let mut out = String::new();
        write_without_season(time, &mut out);
        out
    }

    #[test]
    fn summer_and_winter_are_written_alike() {
        for (clock, winter, summer, both) in [
            ("T08:00:00", "-05:00", "-04:00", "Z"),
            ("T08:00:00.5", "Z", "+01:00", "Z"),
            (" 08:00:00", "+10:30", "+11:00", "+00:00"),
            (" 8:00 AM ", "-0800", "-0700", "+00:00"),
            ("080000", "+0100", "+0200", "+0000"),
            ("T08:00:00", "+08:00", "+09:00", "+08:00"),
        ] {
            for offset in [winter, summer] {
                assert_eq!(written(&format!("{clock}{offset}")), format!("{clock}{both}"));
            }
        }
    }

    #[test]
    fn a_time_that_tells_no_season_stays() {
        for time in ["", " 10:11", " 上午10时11分", " 10:11 UTC", "T10:11:12+05:30", "1011+0800"]
        {
            assert_eq!(written(time), time);
        }
    }
}
