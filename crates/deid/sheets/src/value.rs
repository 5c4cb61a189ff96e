//! The text of a cell, as a person reads it.

use std::io::Write as _;

use calamine::{CellErrorType, Color, Data, DataRef, ExcelDateTime, FillPattern, Style};

use crate::error::Fault;

/// The content of a cell.
pub(crate) enum Value<'a> {
    Blank,
    /// UTF-8.
    Text(&'a [u8]),
    Number(f64),
    /// A number that is already written as this module would write it.
    Digits(&'a [u8]),
    Date(&'a ExcelDateTime),
    /// A date or time as text, such as `2024-01-31T08:30:00`.
    Iso(&'a str),
    /// A time of day or a length of time, such as `PT08H30M00S`.
    Duration(&'a str),
    Truth(bool),
    Fault(&'a CellErrorType),
}

/// The display format of numbers, as far as it changes their meaning.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Shown {
    /// The minimum number of digits, reached with leading zeros: `00012`.
    digits: u8,
    /// Whether a date is shown with a time of day, also at midnight.
    time: bool,
    /// Whether numbers and dates are shown as nothing, as under `;;;`.
    hides_numbers: bool,
    /// The same for texts.
    hides_text: bool,
}

impl<'a> From<&'a DataRef<'_>> for Value<'a> {
    fn from(data: &'a DataRef<'_>) -> Value<'a> {
        match data {
            DataRef::Empty => Value::Blank,
            DataRef::String(text) => Value::Text(text.as_bytes()),
            DataRef::SharedString(text) => Value::Text(text.as_bytes()),
            DataRef::Int(number) => Value::Number(*number as f64),
            DataRef::Float(number) => Value::Number(*number),
            DataRef::Bool(truth) => Value::Truth(*truth),
            DataRef::DateTime(date) => Value::Date(date),
            DataRef::DateTimeIso(date) => Value::Iso(date),
            DataRef::DurationIso(time) => Value::Duration(time),
            DataRef::Error(fault) => Value::Fault(fault),
        }
    }
}

impl<'a> From<&'a Data> for Value<'a> {
    fn from(data: &'a Data) -> Value<'a> {
        match data {
            Data::Empty => Value::Blank,
            Data::String(text) => Value::Text(text.as_bytes()),
            Data::Int(number) => Value::Number(*number as f64),
            Data::Float(number) => Value::Number(*number),
            Data::Bool(truth) => Value::Truth(*truth),
            Data::DateTime(date) => Value::Date(date),
            Data::DateTimeIso(date) => Value::Iso(date),
            Data::DurationIso(time) => Value::Duration(time),
            Data::Error(fault) => Value::Fault(fault),
        }
    }
}

impl Shown {
    /// Whether numbers are shown without leading zeros.
    pub(crate) fn is_plain(self) -> bool {
        self.digits == 0
    }

    /// The meaning of a number format such as `000000` or `yyyy-mm-dd hh:mm`.
    pub(crate) fn of_format(code: &str) -> Shown {
        let first = code.split(';').next().unwrap_or_default();
        let mut quoted = false;
        let bare = |c: &char| {
            quoted ^= *c == '"';
            !quoted
        };
        let time = first.chars().filter(bare).any(|c| matches!(c, 'h' | 'H'));

        // The sections are for positive numbers, negative ones, zero and texts. A format that
        // blanks only zeros is common, and hides nothing about a patient.
        let blank = blank_sections(code);
        let hides_numbers = !code.is_empty() && blank[0];
        let hides_text = blank.get(3) == Some(&true);
        Shown { digits: padding(first), time, hides_numbers, hides_text }
    }

    /// That of a cell's whole style, whose colours may hide it too.
    pub(crate) fn of_style(style: &Style) -> Shown {
        let format = style.number_format.as_ref();
        let shown = format.map_or(Shown::default(), |format| Shown::of_format(&format.format_code));
        match has_no_contrast(style) {
            true => Shown { hides_numbers: true, hides_text: true, ..shown },
            false => shown,
        }
    }

    /// Whether the format shows nothing of this value.
    pub(crate) fn hides(self, value: &Value<'_>) -> bool {
        match value {
            Value::Text(_) | Value::Truth(_) => self.hides_text,
            Value::Blank | Value::Fault(_) => false,
            _ => self.hides_numbers,
        }
    }

    /// Only what the format hides, without its effect on the text of a value.
    pub(crate) fn hiding(self) -> Option<Shown> {
        (self.hides_numbers || self.hides_text).then_some(Shown { digits: 0, time: false, ..self })
    }
}

/// Whether text has the colour of its background, such as white on white or black on black.
fn has_no_contrast(style: &Style) -> bool {
    /// The largest difference in a channel that a reader does not notice.
    const UNNOTICED: u8 = 8;

    let channels = |color: Color| [color.red, color.green, color.blue];
    let text = style.font.as_ref().and_then(|font| font.color).map_or([0; 3], channels);
    let background = match style.fill.as_ref().map(|fill| (fill.pattern, fill.foreground_color)) {
        None | Some((FillPattern::None, _)) => [u8::MAX; 3],
        Some((FillPattern::Solid, Some(color))) => channels(color),
        Some(_) => return false,
    };
    text.iter().zip(background).all(|(own, behind)| own.abs_diff(behind) <= UNNOTICED)
}

/// For each section of a format, whether it shows nothing. There is at least one.
fn blank_sections(format: &str) -> Vec<bool> {
    let mut sections = Vec::new();
    let mut is_blank = true;
    let mut is_quoted = false;
    let mut rest = format.chars();
    while let Some(c) = rest.next() {
        match c {
            '"' => is_quoted = !is_quoted,
            ' ' => {}
            _ if is_quoted => is_blank = false,
            ';' => sections.push(std::mem::replace(&mut is_blank, true)),
            '\\' | '*' => is_blank &= rest.next() == Some(' '),
            // A gap as wide as the next character.
            '_' => _ = rest.next(),
            // A colour shows nothing. But `[h]` shows hours, and a condition such as `[=0]` leaves
            // the other numbers to the next section.
            '[' => {
                is_blank &= !rest.as_str().starts_with(['h', 'm', 's', '<', '>', '=']);
                _ = rest.find(|c| *c == ']');
            }
            _ => is_blank = false,
        }
    }
    sections.push(is_blank);
    sections
}

/// The number of digits in a format of zeros and literals, such as `00000-0000`; otherwise 0.
fn padding(format: &str) -> u8 {
    let (mut zeros, mut rest) = (0, format.chars());
    while let Some(c) = rest.next() {
        match c {
            '0' => zeros = (zeros + 1).min(15),
            '\\' | '_' | '*' => _ = rest.next(),
            '"' => _ = rest.find(|c| *c == '"'),
            // A condition chooses between several formats.
            '[' if rest.as_str().starts_with(['<', '>', '=']) => return 0,
            '[' => _ = rest.find(|c| *c == ']'),
            '-' | ' ' | '(' | ')' => {}
            _ => return 0,
        }
    }
    if zeros > 1 { zeros } else { 0 }
}

impl Value<'_> {
    /// Adds the text of the value.
    pub(crate) fn write(&self, shown: Shown, out: &mut Vec<u8>) -> Result<(), Fault> {
        match self {
            Value::Blank => {}
            Value::Text(text) | Value::Digits(text) => out.extend_from_slice(text),
            Value::Number(number) => write_number(*number, shown.digits, out)?,
            Value::Date(date) if date.is_duration() => write_duration(date.as_f64(), out)?,
            Value::Date(date) => write_date(date, shown.time, out)?,
            Value::Iso(date) => {
                out.extend(date.bytes().map(|byte| if byte == b'T' { b' ' } else { byte }))
            }
            Value::Duration(time) => write_clock(time, out),
            Value::Truth(truth) => out.extend_from_slice(if *truth { b"TRUE" } else { b"FALSE" }),
            Value::Fault(fault) => put(out, format_args!("{fault}")),
        }
        Ok(())
    }
}

/// The least number of 15 digits, the length of an old resident identity number.
const LONG: f64 = 1e14;
/// From this value on a spreadsheet loses digits.
const INEXACT: f64 = 1e15;
/// The number of digits that spreadsheets keep.
const KEPT: usize = 15;
/// A large number with more significant digits was once written in full. With fewer digits it is an
/// approximate value.
const MAGNITUDE: usize = 10;

fn write_number(number: f64, digits: u8, out: &mut Vec<u8>) -> Result<(), Fault> {
    let length = |text: &str| {
        text.bytes().take_while(|byte| *byte != b'e').filter(u8::is_ascii_digit).count()
    };
    let is_whole = number.fract() == 0.0;
    let is_long = number.abs() >= if is_whole { LONG } else { INEXACT };
    if is_long && length(&format!("{number:e}")) > MAGNITUDE {
        return Err(Fault::LongNumber);
    }
    if is_whole && number.abs() < INEXACT {
        // The conversion to an integer removes the sign of a negative zero.
        put(out, format_args!("{:0width$}", number as i64, width = usize::from(digits)));
        return Ok(());
    }
    let shortest = format!("{number:e}");
    if number.abs() >= INEXACT {
        put(out, format_args!("{}", shortest.replace('e', "E+")));
    } else if length(&shortest) > KEPT {
        // Calculations add digits beyond those that a spreadsheet shows: 0.1 + 0.2 is 0.3.
        let kept: f64 = format!("{number:.*e}", KEPT - 1).parse().unwrap_or(number);
        put(out, format_args!("{kept}"));
    } else {
        put(out, format_args!("{number}"));
    }
    Ok(())
}

/// The first day after 9999-12-31, in days since the end of 1899.
const TOO_LATE: f64 = 2_958_466.0;

fn write_date(date: &ExcelDateTime, time: bool, out: &mut Vec<u8>) -> Result<(), Fault> {
    let value = date.as_f64();
    if !(0.0..TOO_LATE).contains(&value) {
        return Err(Fault::Date);
    }
    let (year, month, day, hour, minute, second, milli) = date.to_ymd_hms_milli();
    let clock = hour > 0 || minute > 0 || second > 0 || milli > 0;
    let of_day = value < 1.0 && (time || clock);
    if value < 1.0 && !of_day && !is_1904(date) {
        // The value of a blank cell in a formula. It is not a date, and a later step refuses it.
        out.extend_from_slice(b"1900-01-00");
        return Ok(());
    }
    if !of_day {
        put(out, format_args!("{year:04}-{month:02}-{day:02}"));
    }
    if time || clock {
        let between = if of_day { "" } else { " " };
        put(out, format_args!("{between}{hour:02}:{minute:02}:{second:02}"));
        if milli > 0 {
            put(out, format_args!(".{milli:03}"));
        }
    }
    Ok(())
}

fn is_1904(date: &ExcelDateTime) -> bool {
    date.to_ymd_hms_milli().0 >= 1904
}

fn write_duration(days: f64, out: &mut Vec<u8>) -> Result<(), Fault> {
    if days.abs() >= TOO_LATE {
        return Err(Fault::Date);
    }
    let seconds = (days.abs() * 86_400.0).round() as u64;
    let sign = if days < 0.0 { "-" } else { "" };
    put(
        out,
        format_args!("{sign}{:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60),
    );
    Ok(())
}

/// Writes `PT08H30M00S` as `08:30:00`. Other forms stay unchanged.
fn write_clock(time: &str, out: &mut Vec<u8>) {
    let parts = || {
        let (hours, rest) = time.strip_prefix("PT")?.split_once('H')?;
        let (minutes, rest) = rest.split_once('M')?;
        let seconds = rest.strip_suffix('S')?.split(['.', ',']).next()?;
        Some((hours.parse::<u32>().ok()?, minutes.parse::<u8>().ok()?, seconds.parse::<u8>().ok()?))
    };
    match parts() {
        Some((hours, minutes, seconds)) => {
            put(out, format_args!("{hours:02}:{minutes:02}:{seconds:02}"));
        }
        None => out.extend_from_slice(time.as_bytes()),
    }
}

fn put(out: &mut Vec<u8>, text: std::fmt::Arguments<'_>) {
    out.write_fmt(text).expect("memory takes what is written");
}

#[cfg(test)]
mod tests {
    use calamine::ExcelDateTimeType;

    use super::*;

    fn text(value: &Value<'_>, format: &str) -> Result<String, String> {
        let mut out = Vec::new();
        value.write(Shown::of_format(format), &mut out).map_err(|error| error.to_string())?;
        Ok(String::from_utf8(out).unwrap())
    }

    #[test]
    fn numbers_are_written_as_they_were_typed() {
        for (number, typed) in [
            (0.0, "0"),
            (-0.0, "0"),
            (12.0, "12"),
            (-5.1, "-5.1"),
            (0.000_001_5, "0.0000015"),
            (99_999_999_999_999.0, "99999999999999"),
            (2.5e14, "250000000000000"),
            (0.1 + 0.2, "0.3"),
            (1.0 / 3.0, "0.333333333333333"),
            (6.02e23, "6.02E+23"),
        ] {
            assert_eq!(text(&Value::Number(number), "General").unwrap(), typed);
        }
        assert_eq!(text(&Value::Number(12.0), "00000").unwrap(), "00012");
        assert_eq!(text(&Value::Number(12.5), "0.00").unwrap(), "12.5");
    }

    #[test]
    fn literals_in_a_format_do_not_cost_leading_zeros() {
        for format in ["00000\\-0000", "000-00-0000", "000000000_ ", "[Red]\"No. 0\"000000000"] {
            assert_eq!(text(&Value::Number(12_340_001.0), format).unwrap(), "012340001");
        }
        assert_eq!(text(&Value::Number(7.0), "0.00").unwrap(), "7");
    }

    #[test]
    fn numbers_of_which_digits_are_lost_are_refused() {
        for number in [110_101_199_003_071_230.0, 6_222_021_234_567_890.0, -1_234_567_890_123_456.0]
        {
            assert!(text(&Value::Number(number), "0").unwrap_err().contains("the rest is lost"));
        }
    }

    #[test]
    fn an_id_of_15_digits_that_is_a_number_is_refused() {
        for number in [110_101_900_307_123.0, 110_101_901_010_100.0, -100_000_000_000_001.0] {
            let error = text(&Value::Number(number), "General").unwrap_err();
            assert!(error.contains("15 or more digits"), "{error}");
        }
        assert_eq!(text(&Value::Text(b"110101900307123"), "@").unwrap(), "110101900307123");
    }

    #[test]
    fn dates_are_those_that_a_spreadsheet_shows() {
        let date = |value: f64, since_1904: bool, format: &str| {
            let date = ExcelDateTime::new(value, ExcelDateTimeType::DateTime, since_1904);
            text(&Value::Date(&date), format)
        };
        for (value, since_1904, format, shown) in [
            (1.0, false, "yyyy-mm-dd", "1900-01-01"),
            (59.0, false, "yyyy-mm-dd", "1900-02-28"),
            (60.0, false, "yyyy-mm-dd", "1900-02-29"),
            (61.0, false, "yyyy-mm-dd", "1900-03-01"),
            (45_322.0, false, "m/d/yyyy", "2024-01-31"),
            (45_322.0, false, "yyyy-mm-dd hh:mm", "2024-01-31 00:00:00"),
            (45_322.354_166_666_664, false, "m/d/yyyy", "2024-01-31 08:30:00"),
            (0.354_166_666_666_666_7, false, "hh:mm", "08:30:00"),
            (0.0, false, "hh:mm", "00:00:00"),
            (0.0, false, "yyyy-mm-dd", "1900-01-00"),
            (0.0, true, "yyyy-mm-dd", "1904-01-01"),
            (43_860.0, true, "yyyy-mm-dd", "2024-01-31"),
        ] {
            assert_eq!(date(value, since_1904, format).unwrap(), shown, "{value}");
        }
        for value in [-1.0, 2_958_466.0, f64::NAN] {
            assert!(date(value, false, "yyyy-mm-dd").unwrap_err().contains("before 1900"));
        }
    }

    #[test]
    fn lengths_of_time_are_hours_minutes_and_seconds() {
        let long = ExcelDateTime::new(1.5, ExcelDateTimeType::TimeDelta, false);
        assert_eq!(text(&Value::Date(&long), "[h]:mm:ss").unwrap(), "36:00:00");
        assert_eq!(text(&Value::Duration("PT08H30M00S"), "").unwrap(), "08:30:00");
        assert_eq!(text(&Value::Iso("2024-01-31T08:30:00"), "").unwrap(), "2024-01-31 08:30:00");
    }
}
