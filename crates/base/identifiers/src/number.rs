//! Reads numbers as people and spreadsheets write them: `5,4`, `26,136.19`, `1.234,5`, `1 234`,
//! `2.5E-3`, `5.4 mmol/L`, `¥1,234.50`.
//!
//! Actions compute with [plain decimals](crate::decimal). This module extracts one from a text. It
//! writes the result in the same way as the original, with its comma and its unit. `1,234` may be
//! either of two numbers, so the [column](Mark) decides.

use crate::decimal::{Decimal, DecimalError};

/// The decimal mark in the numbers of a column.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Mark {
    /// The column doesn't show it.
    #[default]
    Unknown,
    /// A point: `5.4`. Then `1,234` is more than a thousand.
    Point,
    /// A comma: `5,4`. Then `1.234` is more than a thousand.
    Comma,
}

/// A number with its unit and decimal mark. It has no `Debug`, because it is patient data.
pub struct Dressed<'a> {
    plain: String,
    comma: bool,
    /// The text after the number, with any spaces before it.
    unit: &'a str,
}

/// The length of the longest text that may be a number.
const LONGEST: usize = 64;

impl<'a> Dressed<'a> {
    /// Reads a number. `mark` is the decimal mark of its column.
    pub fn read(text: &'a str, mark: Mark) -> Option<Dressed<'a>> {
        let text = text.trim();
        if text.is_empty()
            || text.len() > LONGEST
            || !text.bytes().any(|byte| byte.is_ascii_digit())
        {
            return None;
        }
        let text = text.trim_start_matches(['¥', '￥', '$', '€', '£', ' ']);
        let (sign, body) = match text.strip_prefix(['-', '−']) {
            Some(body) => ("-", body),
            None => ("", text.strip_prefix('+').unwrap_or(text)),
        };
        let (body, unit) = body.split_at(end_of_number(body));
        if !is_unit(unit.trim()) {
            return None;
        }
        let (body, exponent) = match body.find(['e', 'E']) {
            Some(at) => (&body[..at], body[at + 1..].parse::<i32>().ok()?),
            None => (body, 0),
        };
        let (whole, fraction, comma) = parts(body, mark)?;
        let digits = |text: &str| text.chars().filter(char::is_ascii_digit).collect::<String>();
        let plain = format!("{sign}{}", shifted(&digits(whole), &digits(fraction), exponent)?);
        Some(Dressed { plain, comma, unit })
    }

    /// The number as digits with at most one point.
    pub fn plain(&self) -> &str {
        &self.plain
    }

    /// Appends the result of an action with the mark and unit of the original. A result that is no
    /// number is appended as it is.
    pub fn write(&self, made: &str, out: &mut String) {
        if !made.bytes().all(|byte| byte.is_ascii_digit() || matches!(byte, b'.' | b'-')) {
            return out.push_str(made);
        }
        match self.comma {
            true => out.extend(made.chars().map(|c| if c == '.' { ',' } else { c })),
            false => out.push_str(made),
        }
        out.push_str(self.unit);
    }
}

impl Mark {
    /// The decimal mark that a number shows. It is unknown if the number has no fraction, or could
    /// be read in both ways.
    pub fn of(text: &str) -> Mark {
        let text = text.trim();
        // The most common form.
        if let Some((whole, fraction)) = text.split_once('.')
            && [whole, fraction].iter().all(|part| part.bytes().all(|byte| byte.is_ascii_digit()))
            && fraction.len() != 3
        {
            return Mark::Point;
        }
        let possible = |mark| text.len() <= LONGEST && Dressed::read(text, mark).is_some();
        if !text.contains([',', '.']) || !possible(Mark::Point) {
            return Mark::Unknown;
        }
        let (point, comma) = (Dressed::read(text, Mark::Point), Dressed::read(text, Mark::Comma));
        match (point, comma) {
            (Some(point), Some(comma)) if point.plain != comma.plain => Mark::Unknown,
            (Some(number), _) if number.comma => Mark::Comma,
            // `1.234.567` has no fraction. It is written like this where the decimal mark is a
            // comma.
            (Some(_), _) if text.matches('.').count() > 1 => Mark::Comma,
            _ => Mark::Point,
        }
    }
}

/// Whether a text is a number with a unit or with a decimal comma.
pub fn is_dressed(text: &str) -> bool {
    text.bytes().any(|byte| !byte.is_ascii_digit() && byte != b'.')
        && Dressed::read(text, Mark::Point).is_some()
}

impl Decimal {
    /// Like [`Decimal::parse`], but it also reads other texts that can only mean one number.
    pub fn read(text: &str) -> Result<Decimal, DecimalError> {
        Decimal::parse(text).or_else(|refusal| match Dressed::read(text, Mark::Unknown) {
            Some(number) => Decimal::parse(number.plain()),
            None => Err(refusal),
        })
    }
}

/// The end of the digits, with their separators and an exponent.
fn end_of_number(text: &str) -> usize {
    let bytes = text.as_bytes();
    let digit = |at: usize| bytes.get(at).is_some_and(u8::is_ascii_digit);
    let mut at = 0;
    while let Some(c) = text[at..].chars().next() {
        let next = at + c.len_utf8();
        let goes_on = match c {
            '0'..='9' | '.' | ',' => true,
            // A separator before groups of three digits.
            ' ' | '\'' | '’' | '\u{a0}' | '\u{202f}' => {
                at > 0 && (next..next + 3).all(digit) && !digit(next + 3)
            }
            'e' | 'E' => {
                at > 0
                    && (digit(next)
                        || matches!(bytes.get(next), Some(b'+' | b'-')) && digit(next + 1))
            }
            '+' | '-' => matches!(bytes.get(at.wrapping_sub(1)), Some(b'e' | b'E')),
            _ => false,
        };
        if !goes_on {
            break;
        }
        at = next;
    }
    at
}

/// The whole part, the fraction, and whether a comma separates them.
fn parts(body: &str, mark: Mark) -> Option<(&str, &str, bool)> {
    let grouped = |text: &str, separator: char| {
        let mut groups = text.split([separator, ' ', '\'', '’', '\u{a0}', '\u{202f}']);
        let first = groups.next().unwrap_or_default();
        (1..=3).contains(&first.len())
            && groups.all(|group| group.len() == 3 && group.bytes().all(|b| b.is_ascii_digit()))
    };
    let plain = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    let (last_point, last_comma) = (body.rfind('.'), body.rfind(','));
    let cut = |at: usize, other: char, comma: bool| {
        let (whole, fraction) = (&body[..at], &body[at + 1..]);
        let sound = plain(fraction) && (plain(whole) || grouped(whole, other));
        (sound && !(whole.is_empty() && fraction.is_empty())).then_some((whole, fraction, comma))
    };
    match (last_point, last_comma) {
        (None, None) => (plain(body) || grouped(body, ' ')).then_some((body, "", false)),
        (Some(point), Some(comma)) if point > comma => cut(point, ',', false),
        (Some(_), Some(comma)) => cut(comma, '.', true),
        (point, comma) => {
            let (at, separator) = point.map(|at| (at, '.')).or(comma.map(|at| (at, ',')))?;
            let group = grouped(body, separator) && !body.starts_with('0');
            let single = body.find(separator) == Some(at);
            let fraction = || cut(at, if separator == '.' { ',' } else { '.' }, separator == ',');
            match (single, group, separator, mark) {
                (false, true, _, _) => Some((body, "", false)),
                (false, ..) => None,
                (true, false, ..) => fraction(),
                (true, true, '.', Mark::Comma) | (true, true, ',', Mark::Point) => {
                    Some((body, "", false))
                }
                (true, true, ',', Mark::Unknown) => None,
                (true, true, ..) => fraction(),
            }
        }
    }
}

/// The digits with the decimal point moved by the exponent.
fn shifted(whole: &str, fraction: &str, exponent: i32) -> Option<String> {
    if exponent == 0 {
        return Some(match fraction {
            "" => whole.to_owned(),
            _ => format!("{whole}.{fraction}"),
        });
    }
    // Such a number exceeds the decimals, and is no measurement.
    if exponent.abs() > 18 {
        return None;
    }
    let digits = [whole, fraction].concat();
    let point = whole.len() as i32 + exponent;
    Some(match usize::try_from(point) {
        Ok(point) if point >= digits.len() => digits.clone() + &"0".repeat(point - digits.len()),
        Ok(point) if point > 0 => format!("{}.{}", &digits[..point], &digits[point..]),
        _ => format!("0.{}{digits}", "0".repeat(point.unsigned_abs() as usize)),
    })
}

/// Whether a text is a known unit. Unknown text could be anything, and would be released together
/// with the number.
fn is_unit(text: &str) -> bool {
    const UNITS: &str = " % ‰ mmol/l umol/l µmol/l μmol/l nmol/l pmol/l mol/l mmol/mol g/l g/dl \
                         mg/l mg/dl ug/l µg/l μg/l ug/dl µg/dl ug/ml µg/ml ng/l ng/dl ng/ml pg/ml \
                         u/l u/ml iu/l iu/ml miu/l miu/ml uiu/ml µiu/ml ku/l meq/l mg/g mg/mmol kg \
                         g mg ug µg μg ng pg fl t lb lbs st m cm mm um µm in ft km m2 m² kg/m2 \
                         kg/m² ml l dl ul µl ml/min ml/min/1.73m2 ml/min/1.73m² l/min ml/h ml/kg \
                         mg/kg mmhg kpa cmh2o bpm /min 次/分 次/min 次 °c ℃ c °f s sec min h hr \
                         hrs d ms hz kcal kj 10^9/l 10^12/l x10^9/l x10^12/l ×10^9/l ×10^12/l \
                         10*9/l 10*12/l /ul /µl /hpf /hp cells/ul copies/ml iu u mm/h mm/hr 元 \
                         万元 rmb cny usd eur € $ £ ¥ ↑ ↓ ";
    let text = text.trim_matches(['(', ')', '[', ']']).trim();
    text.is_empty()
        || text.len() <= 16
            && !text.contains(' ')
            && UNITS.contains(&format!(" {} ", text.to_lowercase()))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn plain(text: &str, mark: Mark) -> Option<String> {
        Dressed::read(text, mark).map(|number| number.plain().to_owned())
    }

    #[test]
    fn numbers_are_read_as_people_write_them() {
        for (text, number) in [
            ("5,4", "5.4"),
            ("-0,5", "-0.5"),
            ("26,136.19", "26136.19"),
            ("1.234,5", "1234.5"),
            ("1,234,567", "1234567"),
            ("1.234.567", "1234567"),
            ("1 234,5", "1234.5"),
            ("1'234.50", "1234.50"),
            ("2.5E-3", "0.0025"),
            ("2,02401E+2", "202.401"),
            ("1e3", "1000"),
            ("5.4 mmol/L", "5.4"),
            ("4.21mmol/L", "4.21"),
            ("5.4 (mmol/L)", "5.4"),
            ("5,4 [%]", "5.4"),
            ("¥1,234.50", "1234.50"),
            ("45%", "45"),
            ("36.5℃", "36.5"),
            ("0,125", "0.125"),
            ("1234,567", "1234.567"),
            ("3.2↑", "3.2"),
        ] {
            assert_eq!(plain(text, Mark::Unknown).as_deref(), Some(number), "{text}");
            assert_eq!(
                Decimal::read(text).unwrap().to_string().parse::<f64>(),
                number.parse(),
                "{text}"
            );
        }
        for text in [
            "",
            "<0.5",
            "5-10",
            "120/80",
            "1,2,3",
            "1.2.3",
            "12 May",
            "5 Smith",
            "45+",
            "NaN",
            "inf",
            "1e999",
            "0x1F",
            "1,234.5.6",
            "e5",
            ",",
            "1e",
            "13 99",
        ] {
            assert_eq!(plain(text, Mark::Unknown), None, "{text}");
        }
    }

    #[test]
    fn a_thousand_and_a_fraction_are_told_apart_by_the_column() {
        for (text, point, comma, unknown) in [
            ("1,234", Some("1234"), Some("1.234"), None),
            ("1.234", Some("1.234"), Some("1234"), Some("1.234")),
            ("12,5", Some("12.5"), Some("12.5"), Some("12.5")),
        ] {
            let found = [Mark::Point, Mark::Comma, Mark::Unknown].map(|mark| plain(text, mark));
            assert_eq!(found.each_ref().map(Option::as_deref), [point, comma, unknown], "{text}");
        }
        for (text, mark) in [
            ("5,4", Mark::Comma),
            ("1.234,5", Mark::Comma),
            ("1.234.567", Mark::Comma),
            ("5.4", Mark::Point),
            ("1,234.5", Mark::Point),
            ("1,234,567", Mark::Point),
            ("1,234", Mark::Unknown),
            ("1.234", Mark::Unknown),
            ("12", Mark::Unknown),
            ("abc.de", Mark::Unknown),
        ] {
            assert_eq!(Mark::of(text), mark, "{text}");
        }
    }

    #[test]
    fn what_becomes_of_a_number_is_written_as_it_was() {
        for (text, made, written) in [
            ("5,4", "6.1", "6,1"),
            ("5.4 mmol/L", "6.1", "6.1 mmol/L"),
            ("5,4", "[5,5.5)", "[5,5.5)"),
            ("1,234.5", "1240", "1240"),
        ] {
            let mut out = String::new();
            Dressed::read(text, Mark::Unknown).unwrap().write(made, &mut out);
            assert_eq!(out, written, "{text}");
        }
    }

    proptest! {
        #[test]
        fn no_text_panics(text in "\\PC{0,20}|[-+¥ ]?[0-9., 'eE+-]{0,20}[a-z%/]{0,6}") {
            for mark in [Mark::Unknown, Mark::Point, Mark::Comma] {
                if let Some(number) = Dressed::read(&text, mark) {
                    prop_assert!(
                        !matches!(Decimal::parse(number.plain()), Err(DecimalError::NotANumber)),
                        "{}", number.plain()
                    );
                }
            }
            let _ = Mark::of(&text);
        }
    }
}
