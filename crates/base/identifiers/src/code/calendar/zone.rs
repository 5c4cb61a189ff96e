//! Writes the time of a shifted date without the season that its offset from UTC would tell.
//!
//! The clock time stays, as it does for a time without a zone. Converting it to UTC would not do: a
//! dose that is always given at 08:00 would show the change of the clocks just as well.
//!
//! No spelling keeps every duration and hides the shift. If two such doses are 23 hours apart, the
//! clocks changed that night, and its date is public. So a duration across a change is an hour off.

/// Appends a time of day. Its offset becomes one that is the same in summer and in winter, and the
/// name of its zone is left out.
pub fn write_without_season(time: &str, out: &mut String) {
    let time = without_zone_name(time);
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

/// The time without a name at its end: ` CEST`, ` (EDT)`, ` Europe/Berlin`, `[Europe/Berlin]`.
pub fn without_zone_name(time: &str) -> &str {
    let Some(at) = time.rfind([' ', '[']) else { return time };
    let (clock, word) = time.split_at(at);
    let word = word.trim_start_matches(' ');
    let within = |open: char, close: char| word.strip_prefix(open)?.strip_suffix(close);
    let name = within('(', ')').or_else(|| within('[', ']')).unwrap_or(word);
    if is_zone_name(name) { clock.trim_end_matches(' ') } else { time }
}

/// Only known forms count, because any other word after a time may be a person's name.
fn is_zone_name(name: &str) -> bool {
    let is_of_place = |byte: u8| byte.is_ascii_alphabetic() || b"/_-".contains(&byte);
    match name.split_once('/') {
        Some((area, place)) => {
            AREAS.split(' ').any(|known| known == area)
                && place.starts_with(|c: char| c.is_ascii_uppercase())
                && place.bytes().all(is_of_place)
        }
        None => {
            name.starts_with(|c: char| c.is_ascii_uppercase())
                && ABBREVIATIONS.split(' ').any(|known| known == name)
        }
    }
}

/// The areas of the IANA time zone database.
const AREAS: &str =
    "Africa America Antarctica Arctic Asia Atlantic Australia Canada Etc Europe Indian Pacific US";

/// Its abbreviations, and the German ones. `GMT` is London's winter, but `UTC` has no season.
const ABBREVIATIONS: &str = "GMT BST IST WET WEST CET CEST MEZ MESZ EET EEST MSK MSD IDT \
                             NST NDT AST ADT EST EDT CST CDT MST MDT PST PDT AKST AKDT HST HDT \
                             AEST AEDT ACST ACDT AWST NZST NZDT JST KST HKT SGT PKT WIB WITA WIT \
                             SAST WAT CAT EAT";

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
    fn the_name_of_a_zone_is_left_out() {
        for name in [" CEST", " CET", " GMT", " BST", " (EDT)", " Europe/Zurich", "[Asia/Tokyo]"] {
            assert_eq!(written(&format!(" 10:30:00{name}")), " 10:30:00");
        }
        assert_eq!(written(" 10:30:00 +0200 CEST"), " 10:30:00 +00:00");
    }

    #[test]
    fn a_time_that_tells_no_season_stays() {
        for time in ["", " 10:11", " 上午10时11分", " 10:11 UTC", "T10:11:12+05:30", "1011+0800"]
        {
            assert_eq!(written(time), time);
        }
    }
}
