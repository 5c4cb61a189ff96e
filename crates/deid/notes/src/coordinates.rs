//! Finds geographic coordinates, which locate a house as well as its address does.
//!
//! | evidence | example |
//! |---|---|
//! | a label | `latitude 51.51`, 东经116度23分, `GPS: 51.51, -0.13` |
//! | a hemisphere, or seconds of arc | `51.51°N`, `51°30'26"` |
//! | two precise numbers | `(116.3975, 39.9087)`, `POINT(116.39750 39.90870)` |

use crate::cues::{Phrase, cues, digit_runs, is_digit, leading};
use crate::{Finding, Kind, terms};

cues!(COORDINATE_LEAD, DOUBTFUL_COORDINATE_LEAD);

/// Whether a text has a latitude or a longitude.
pub fn has_coordinates(text: &str) -> bool {
    !find(digit_runs(text)).is_empty()
}

/// The coordinates in a text. A pair is one finding.
pub(crate) fn find<'a>(digit_runs: impl Iterator<Item = Phrase<'a>>) -> Vec<Finding> {
    let mut found = Vec::new();
    let mut previous: Option<Angle<'_>> = None;
    let mut at = 0;
    for digits @ Phrase { text, start, .. } in digit_runs {
        if start < at || !digits.after().starts_with(['.', '．', ' ', '°', 'º', '度']) {
            continue;
        }
        let Some(angle) = Angle::read(text, start) else {
            at = start + leading(&text[start..], usize::MAX, |c| is_digit(c) || c == '.').len();
            continue;
        };
        if let Some(first) = previous.filter(|first| first.pairs_with(angle)) {
            found.push(first.phrase.followed_by(angle.phrase.after()).finding(Kind::Address));
        } else if angle.is_coordinate() {
            found.push(angle.phrase.finding(Kind::Address));
        }
        at = angle.phrase.end;
        previous = Some(angle);
    }
    found
}

/// A number that could be a latitude or a longitude, with its sign and its marks.
#[derive(Clone, Copy)]
struct Angle<'a> {
    phrase: Phrase<'a>,
    degrees: u32,
    /// Minutes count as two decimals, and seconds as two more.
    decimals: usize,
    has_degree_sign: bool,
    has_seconds: bool,
    has_hemisphere: bool,
}

impl<'a> Angle<'a> {
    /// Reads the angle whose first digit is at `start`.
    fn read(text: &'a str, start: usize) -> Option<Angle<'a>> {
        let (degrees, mut decimals, mut rest) = number(&text[start..])?;
        let after_sign = rest.trim_start_matches(' ').strip_prefix(['°', 'º', '度']);
        let minutes = after_sign.and_then(|rest| sixtieths(rest, &['\'', '′', '’', '分']));
        let seconds = minutes.and_then(|(_, rest)| sixtieths(rest, &['"', '″', '”', '\'', '秒']));
        rest = after_sign.unwrap_or(rest);
        for (more, after) in minutes.into_iter().chain(seconds) {
            decimals += more;
            rest = after;
        }
        if degrees > 180 || decimals < 2 || rest.strip_prefix('.').and_then(number).is_some() {
            return None;
        }

        // `N39.000` is a diagnosis, and `12.50 N` is a force.
        let before = &text[..start];
        let is_marked = after_sign.is_some();
        let prefix = (before.trim_end_matches(' ').strip_suffix(HEMISPHERES))
            .filter(|rest| (is_marked || decimals >= 5) && !rest.ends_with(is_in_word));
        let suffix = (rest.trim_start_matches(' ').strip_prefix(HEMISPHERES))
            .filter(|rest| (is_marked || decimals >= 4) && !rest.starts_with(is_in_word));
        let before = prefix.or(before.strip_suffix(['-', '+', '−'])).unwrap_or(before);
        let rest = suffix.unwrap_or(rest);

        let word = leading(rest.trim_start_matches(' '), 12, |c| c.is_ascii_alphabetic());
        let has_unit = rest.starts_with('%')
            || !is_marked && suffix.is_none() && word.len() > 1 && is_unit(word);
        (!has_unit).then_some(Angle {
            phrase: Phrase::new(text, before.len()..text.len() - rest.len()),
            degrees,
            decimals,
            has_degree_sign: is_marked,
            has_seconds: seconds.is_some(),
            has_hemisphere: prefix.or(suffix).is_some(),
        })
    }

    /// Whether it is a coordinate even without a second one.
    fn is_coordinate(self) -> bool {
        let label = self.phrase.before().trim_end_matches(|c| AFTER_LABEL.contains(c));
        self.has_seconds
            || self.has_hemisphere && self.has_degree_sign
            || COORDINATE_LEAD.ends(label)
            || self.decimals >= 3 && DOUBTFUL_COORDINATE_LEAD.ends(label)
    }

    fn pairs_with(self, next: Angle<'_>) -> bool {
        let gap = self.phrase.text.get(self.phrase.end..next.phrase.start).unwrap_or_default();
        let least_decimals = match gap.trim() {
            "," | "，" | "、" => 4,
            _ if self.has_hemisphere && next.has_hemisphere && gap.len() <= 3 => 4,
            // Rows of results have these separators too, and a range has only its dash.
            "" | ";" | "；" | "/" | "|" if !gap.is_empty() => 5,
            _ => return false,
        };
        let is_precise = self.decimals.min(next.decimals) + 1 >= least_decimals
            && self.decimals + next.decimals >= 2 * least_decimals;
        // Two small numbers are mostly statistics, and their place would be in the open sea.
        let is_place = self.degrees.min(next.degrees) < 90 && self.degrees.max(next.degrees) >= 4;
        self.is_coordinate() || is_precise && is_place && !self.may_list_procedures(next)
    }

    /// China writes ICD-9-CM-3 with four decimals, of which the third is low: `81.5100`.
    fn may_list_procedures(self, next: Angle<'_>) -> bool {
        [self, next].iter().all(|code| {
            let digits = code.phrase.as_str().as_bytes();
            matches!(digits, [b'0'..=b'9', _, b'.', _, _, b'0'..=b'2', b'0'..=b'9'])
        })
    }
}

/// The whole part of a short number, the count of its decimals, and the text after it.
fn number(text: &str) -> Option<(u32, usize, &str)> {
    let whole = leading(text, 3, is_digit);
    let rest = &text[whole.len()..];
    if whole.is_empty() || rest.starts_with(is_digit) {
        return None;
    }
    let value = whole.chars().fold(0, |value, digit| value * 10 + (u32::from(digit) & 0xf));
    let fraction = rest.strip_prefix(['.', '．']).filter(|digits| digits.starts_with(is_digit));
    let rest = fraction.unwrap_or(rest);
    let decimals = leading(rest, usize::MAX, is_digit);
    Some((value, decimals.chars().count(), &rest[decimals.len()..]))
}

/// The decimals that minutes or seconds add to an angle, and the text after their mark.
fn sixtieths<'a>(text: &'a str, marks: &[char]) -> Option<(usize, &'a str)> {
    let (value, decimals, rest) = number(text.trim_start_matches(' '))?;
    (value < 60 && rest.starts_with(marks)).then(|| (2 + decimals, rest.trim_start_matches(marks)))
}

fn is_in_word(c: char) -> bool {
    c.is_ascii_alphanumeric()
}

fn is_unit(word: &str) -> bool {
    terms::english(word) & (terms::UNIT | terms::FUNCTION) == terms::UNIT
}

const HEMISPHERES: [char; 4] = ['N', 'S', 'E', 'W'];
const AFTER_LABEL: &str = " \t:：=(（[【】\"'.为是";

#[cfg(test)]
mod tests {
    use crate::finding::merged;

    fn pieces(text: &str) -> Vec<&str> {
        merged(super::find(super::digit_runs(text)))
            .iter()
            .map(|found| &text[found.start..found.end])
            .collect()
    }

    #[test]
    fn coordinates_are_found_in_each_notation() {
        for (before, place, after) in [
            ("market (", "51.50722, -0.12750", ")"),
            ("在", "116.3975，39.9087", "处跌倒"),
            ("found at ", "-33.8568, 151.2153", " in a car"),
            ("POINT(", "116.39750 39.90870", ")"),
            ("GPS: ", "51.51, -0.13", "."),
            ("at ", "51°30'26\"N 0°7'39\"W", " today"),
            ("at ", "40.7128 N 74.0060 W", ""),
            ("at ", "N39.90°, E116.40°", ""),
            ("东经", "116度23分", "附近"),
            ("纬度为", "３９．９０８", ""),
            ("{\"lng\": ", "116.397", "}"),
        ] {
            assert_eq!(pieces(&[before, place, after].concat()), [place]);
        }
    }

    #[test]
    fn measurements_and_codes_are_no_coordinates() {
        for text in [
            "pH 7.385, 7.412 at 36.65°C",
            "95% CI 0.8123, 1.4567",
            "range 4.12345-9.54321",
            "N39.0001, E11.9001",
            "手术编码 81.5100, 39.9500",
            "12.3456, 14.5678 mg",
            "200.1234,7.1234",
            "lat 3.25, Cobb 25°30', 床头抬高30度20分钟",
            "1.2.840.10008, 12.34567.1",
        ] {
            assert_eq!(pieces(text), [""; 0], "{text}");
        }
    }
}
