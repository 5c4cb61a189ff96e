//! Reads the cells of an Excel sheet several times faster than a complete XML reader.
//!
//! Programs write sheets in a few plain forms, which are read here as bytes. If a sheet contains
//! anything else, the result is discarded and calamine reads the sheet. A test checks that both
//! give the same text.

use std::io::Read;

use calamine::{ExcelDateTime, ExcelDateTimeType};
use medveil_errors::phrase;
use memchr::{memchr, memchr_iter, memmem};

use crate::error::{Fault, SheetError};
use crate::grid::Grid;
use crate::hidden::{LEAST_HEIGHT, is_hidden};
use crate::parts::cell;
use crate::value::{Shown, Value};

/// The meaning of numbers in a style.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Style {
    pub(crate) shown: Shown,
    /// `None` if they are plain numbers.
    pub(crate) date: Option<ExcelDateTimeType>,
    pub(crate) since_1904: bool,
}

/// The texts that cells refer to by number, one after the other.
#[derive(Default)]
pub(crate) struct Texts {
    text: Vec<u8>,
    ends: Vec<usize>,
}

/// Whether the sheet has merged cells.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Merges {
    None,
    Some,
}

/// The reasons why a sheet cannot be read here.
pub(crate) enum NotReadable {
    /// It is written in an unusual form.
    Unusual,
    /// It contains a fault that no reader can handle.
    Fault(SheetError),
}

impl Texts {
    /// Reads the table of shared texts.
    pub(crate) fn read(part: impl Read) -> Result<Texts, NotReadable> {
        let mut texts = Texts::default();
        let mut input = Window::new(part);
        input.skip_to(b"<sst")?;
        loop {
            let used = input.next(|rest| match Tag::parse(rest)? {
                tag if tag.name == b"/sst" => Some(Ok(0)),
                tag if tag.name == b"si" => {
                    let end =
                        if tag.closed { 0 } else { memmem::find(&rest[tag.len..], b"</si>")? };
                    let inner = &rest[tag.len..tag.len + end];
                    let read = text_of(inner, &mut texts.text).ok_or(NotReadable::Unusual);
                    texts.ends.push(texts.text.len());
                    Some(read.map(|()| tag.len + if tag.closed { 0 } else { end + 5 }))
                }
                // The opening tag of the table.
                tag if tag.name == b"sst" => Some(Ok(tag.len)),
                _ => Some(Err(NotReadable::Unusual)),
            })?;
            if used == 0 {
                return Ok(texts);
            }
        }
    }

    fn get(&self, at: usize) -> Option<&[u8]> {
        let start =
            at.checked_sub(1).map_or(0, |before| self.ends.get(before).copied().unwrap_or(0));
        self.text.get(start..*self.ends.get(at)?)
    }
}

/// Reads the cells of a sheet's part.
pub(crate) fn read(
    part: impl Read,
    texts: &Texts,
    styles: &[Style],
    grid: &mut Grid,
) -> Result<Merges, NotReadable> {
    let mut input = Window::new(part);
    input.skip_to(b"<sheetData")?;
    let (mut row, mut column) = (0, 0);
    let mut scratch = Vec::new();
    loop {
        let used = input.next(|rest| {
            let tag = Tag::parse(rest)?;
            match tag.name {
                b"c" => {}
                b"row" => {
                    if let Some(number) = tag.attribute(b"r") {
                        match number_of(number).and_then(|number| number.checked_sub(1)) {
                            Some(number) => row = number as u32,
                            None => return Some(Err(NotReadable::Unusual)),
                        }
                    }
                    if is_hidden(tag.attribute(b"hidden"), tag.attribute(b"ht"), LEAST_HEIGHT) {
                        grid.hidden.hide_row(row);
                    }
                    if tag.closed {
                        (row, column) = (row + 1, 0);
                    }
                    return Some(Ok(tag.len));
                }
                b"/row" => {
                    (row, column) = (row + 1, 0);
                    return Some(Ok(tag.len));
                }
                b"sheetData" if !tag.closed => return Some(Ok(tag.len)),
                b"sheetData" | b"/sheetData" => return Some(Ok(0)),
                _ => return Some(Err(NotReadable::Unusual)),
            }
            let place = match tag.attribute(b"r") {
                None => Some((row, column)),
                Some(name) => cell(name),
            };
            let Some(place) = place.filter(|(row, column)| *row < 1 << 20 && *column < 1 << 14)
            else {
                return Some(Err(NotReadable::Unusual));
            };
            // An incomplete cell is read again, so the position must not move before this.
            let end = if tag.closed { 0 } else { end_of_cell(&rest[tag.len..])? };
            column = place.1 + 1;
            if tag.closed {
                return Some(Ok(tag.len));
            }
            let inner = &rest[tag.len..tag.len + end];
            scratch.clear();
            let put = |value: &Value<'_>, shown| {
                grid.cell(place, value, shown).map_err(NotReadable::Fault)
            };
            let read = value_of(&tag, inner, texts, styles, &mut scratch, put);
            Some(read.map(|()| tag.len + end + 4))
        })?;
        if used == 0 {
            // Reads the rest of the part, so that its checksum is compared at the end.
            return match input.skip_to(b"mergeCell") {
                Ok(()) => Ok(Merges::Some),
                Err(NotReadable::Unusual) => Ok(Merges::None),
                Err(fault) => Err(fault),
            };
        }
    }
}

/// The offset of the tag that ends a cell.
#[inline]
fn end_of_cell(bytes: &[u8]) -> Option<usize> {
    memchr_iter(b'<', bytes).find(|at| bytes[*at..].starts_with(b"</c>"))
}

/// Reads the value of a cell from its content.
#[inline]
fn value_of(
    tag: &Tag<'_>,
    inner: &[u8],
    texts: &Texts,
    styles: &[Style],
    scratch: &mut Vec<u8>,
    mut put: impl FnMut(&Value<'_>, Shown) -> Result<(), NotReadable>,
) -> Result<(), NotReadable> {
    let style = tag
        .attribute(b"s")
        .map(|style| number_of(style).ok_or(NotReadable::Unusual))
        .transpose()?;
    let style = style.and_then(|style| styles.get(style as usize));
    let shown = style
        .map_or_else(|| styles.first().map_or(Shown::default(), |s| s.shown), |style| style.shown);
    let kind = tag.attribute(b"t").unwrap_or(b"n");
    if kind == b"inlineStr" {
        let text = inner.strip_prefix(b"<is>").and_then(|inner| inner.strip_suffix(b"</is>"));
        text.and_then(|text| text_of(text, scratch)).ok_or(NotReadable::Unusual)?;
        return put(&Value::Text(scratch), shown);
    }
    let mut inner = inner;
    let has_formula = inner.starts_with(b"<f");
    if has_formula {
        // The formula. Its value follows it.
        let tag = Tag::parse(inner).filter(|tag| tag.name == b"f").ok_or(NotReadable::Unusual)?;
        let end = if tag.closed {
            Some(tag.len)
        } else {
            memmem::find(inner, b"</f>").map(|end| end + 4)
        };
        inner = &inner[end.ok_or(NotReadable::Unusual)?..];
    }
    if inner.is_empty() || inner == b"<v/>" || inner == b"<v></v>" {
        if has_formula && (inner.is_empty() || kind != b"str") {
            // The formula was never calculated. The complete reader names it.
            return Err(NotReadable::Unusual);
        }
        // An empty text of a formula, or an empty cell. Both have no text.
        return Ok(());
    }
    let raw = inner
        .strip_prefix(b"<v>")
        .and_then(|inner| inner.strip_suffix(b"</v>"))
        .ok_or(NotReadable::Unusual)?;
    if memchr(b'<', raw).is_some() || raw.is_empty() {
        return Err(NotReadable::Unusual);
    }
    match kind {
        b"s" => {
            let text =
                number_of(raw).and_then(|at| texts.get(at as usize)).ok_or(NotReadable::Unusual)?;
            put(&Value::Text(text), shown)
        }
        b"n" => match style.and_then(|style| style.date.map(|date| (date, style.since_1904))) {
            None if shown.is_plain() && is_shortest(raw) => put(&Value::Digits(raw), shown),
            date => {
                let number: f64 = str_of(raw)?.parse().map_err(|_| NotReadable::Unusual)?;
                if !number.is_finite() {
                    return Err(NotReadable::Unusual);
                }
                match date {
                    None => put(&Value::Number(number), shown),
                    Some((date, since_1904)) => {
                        put(&Value::Date(&ExcelDateTime::new(number, date, since_1904)), shown)
                    }
                }
            }
        },
        b"b" if raw == b"0" || raw == b"1" => put(&Value::Truth(raw == b"1"), shown),
        b"str" => {
            unescape(raw, scratch).ok_or(NotReadable::Unusual)?;
            put(&Value::Text(scratch), shown)
        }
        _ => Err(NotReadable::Unusual),
    }
}

fn str_of(text: &[u8]) -> Result<&str, NotReadable> {
    std::str::from_utf8(text).map_err(|_| NotReadable::Unusual)
}

/// Whether a number is written in the same form as this crate writes it: with at most 14 digits,
/// and without superfluous ones.
fn is_shortest(raw: &[u8]) -> bool {
    let digits = raw.strip_prefix(b"-").unwrap_or(raw);
    let (whole, fraction) = match memchr(b'.', digits) {
        Some(point) => (&digits[..point], Some(&digits[point + 1..])),
        None => (digits, None),
    };
    let whole_fits = match whole {
        [b'0'] => fraction.is_some() || raw.len() == 1,
        [b'1'..=b'9', ..] => true,
        _ => false,
    };
    digits.len() <= 14 + usize::from(fraction.is_some())
        && whole_fits
        && whole.iter().all(u8::is_ascii_digit)
        && fraction.is_none_or(|part| {
            part.iter().all(u8::is_ascii_digit) && matches!(part.last(), Some(b'1'..))
        })
}

fn number_of(digits: &[u8]) -> Option<u64> {
    if digits.is_empty() || digits.len() > 9 {
        return None;
    }
    digits.iter().try_fold(0, |number, digit| {
        digit.is_ascii_digit().then(|| number * 10 + u64::from(digit - b'0'))
    })
}

/// Adds the text of `<t>` and `<r>` elements.
fn text_of(mut inner: &[u8], out: &mut Vec<u8>) -> Option<()> {
    while !inner.is_empty() {
        let tag = Tag::parse(inner)?;
        let closing: &[u8] = match tag.name {
            b"r" | b"/r" | b"rPr" | b"phoneticPr" if tag.closed || tag.name != b"rPr" => {
                inner = &inner[tag.len..];
                continue;
            }
            b"rPr" => b"</rPr>",
            b"rPh" => b"</rPh>",
            b"t" if tag.closed => {
                inner = &inner[tag.len..];
                continue;
            }
            b"t" => b"</t>",
            _ => return None,
        };
        let end = memmem::find(&inner[tag.len..], closing)?;
        if tag.name == b"t" {
            let start = out.len();
            unescape(&inner[tag.len..tag.len + end], out)?;
            if tag.attribute(b"xml:space") != Some(b"preserve") {
                let blank = |byte: &u8| matches!(byte, b' ' | b'\t' | b'\n');
                let kept = out[start..]
                    .iter()
                    .rposition(|byte| !blank(byte))
                    .map_or(start, |last| start + last + 1);
                out.truncate(kept);
                let before = out[start..].iter().take_while(|byte| blank(byte)).count();
                out.drain(start..start + before);
            }
        }
        inner = &inner[tag.len + end + closing.len()..];
    }
    Some(())
}

/// Adds a text and resolves its entities; `None` if it contains escapes that only Excel uses.
fn unescape(raw: &[u8], out: &mut Vec<u8>) -> Option<()> {
    let text = std::str::from_utf8(raw).ok()?;
    if memchr(b'<', raw).is_some()
        || memchr(b'\r', raw).is_some()
        || memmem::find(raw, b"_x").is_some()
    {
        return None;
    }
    if memchr(b'&', raw).is_none() {
        out.extend_from_slice(raw);
        return Some(());
    }
    // A numeric entity may stand for a carriage return or for a part of such an escape.
    if memmem::find(raw, b"&#").is_some() {
        return None;
    }
    out.extend_from_slice(quick_xml::escape::unescape(text).ok()?.as_bytes());
    Some(())
}

/// A tag at the start of some bytes.
struct Tag<'a> {
    name: &'a [u8],
    attributes: &'a [u8],
    /// Whether the tag closes itself.
    closed: bool,
    /// The length with both brackets and the spaces before it.
    len: usize,
}

impl<'a> Tag<'a> {
    /// Reads the first tag; `None` if it does not end within these bytes.
    #[inline]
    fn parse(bytes: &'a [u8]) -> Option<Tag<'a>> {
        let start = bytes.iter().position(|byte| !byte.is_ascii_whitespace())?;
        let end = start + bytes[start..].iter().position(|byte| *byte == b'>')?;
        let inner = bytes[start..end].strip_prefix(b"<").unwrap_or(b"?");
        let (inner, closed) = match inner.strip_suffix(b"/") {
            Some(inner) => (inner, true),
            None => (inner, false),
        };
        let name = inner.iter().position(u8::is_ascii_whitespace).unwrap_or(inner.len());
        Some(Tag { name: &inner[..name], attributes: &inner[name..], closed, len: end + 1 })
    }

    #[inline]
    fn attribute(&self, wanted: &[u8]) -> Option<&'a [u8]> {
        let mut rest = self.attributes;
        loop {
            rest = rest.trim_ascii_start();
            let equal = rest.iter().position(|byte| *byte == b'=')?;
            let (name, value) = (&rest[..equal], &rest[equal + 1..]);
            let quote = *value.first()?;
            let end = value[1..].iter().position(|byte| *byte == quote)?;
            if name == wanted {
                return Some(&value[1..=end]);
            }
            rest = &value[end + 2..];
        }
    }
}

/// The part of a stream that is in memory.
struct Window<R> {
    input: R,
    buffer: Vec<u8>,
    start: usize,
    end: usize,
}

/// The number of bytes that are read at once, and the limit for one cell.
const STEP: usize = 1 << 17;
const LARGEST: usize = 1 << 24;

impl<R: Read> Window<R> {
    fn new(input: R) -> Window<R> {
        Window { input, buffer: vec![0; STEP], start: 0, end: 0 }
    }

    /// Calls `step` with the bytes ahead, and with more of them if it returns
    /// `None`. Then skips as many bytes as `step` returns.
    #[inline]
    fn next(
        &mut self,
        mut step: impl FnMut(&[u8]) -> Option<Result<usize, NotReadable>>,
    ) -> Result<usize, NotReadable> {
        loop {
            if let Some(used) = step(&self.buffer[self.start..self.end]) {
                let used = used?;
                self.start += used;
                return Ok(used);
            }
            self.fill()?;
        }
    }

    /// Skips everything before the `wanted` bytes.
    fn skip_to(&mut self, wanted: &[u8]) -> Result<(), NotReadable> {
        loop {
            if let Some(at) = memmem::find(&self.buffer[self.start..self.end], wanted) {
                self.start += at;
                return Ok(());
            }
            self.start = self.end.saturating_sub(wanted.len()).max(self.start);
            self.fill()?;
        }
    }

    /// Reads more bytes. A part that ends too early is left to the complete reader, which can name
    /// the reason.
    fn fill(&mut self) -> Result<(), NotReadable> {
        self.buffer.copy_within(self.start..self.end, 0);
        (self.start, self.end) = (0, self.end - self.start);
        if self.buffer.len() - self.end < STEP / 2 {
            if self.buffer.len() >= LARGEST {
                return Err(NotReadable::Unusual);
            }
            self.buffer.resize(self.buffer.len() * 2, 0);
        }
        match self.input.read(&mut self.buffer[self.end..]) {
            Ok(0) => Err(NotReadable::Unusual),
            Err(_) => Err(NotReadable::Fault(
                Fault::Damaged(phrase!("its compressed parts", "压缩数据有误")).into(),
            )),
            Ok(read) => {
                self.end += read;
                Ok(())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_taken_over_where_they_would_be_written_so() {
        for raw in ["0", "7", "-7", "10", "0.5", "-0.05", "363.33", "99999999999999"] {
            assert!(is_shortest(raw.as_bytes()), "{raw}");
            let (mut out, number) = (Vec::new(), raw.parse().unwrap());
            Value::Number(number).write(Shown::default(), &mut out).unwrap();
            assert_eq!(out, raw.as_bytes());
        }
        for raw in [
            "",
            "-",
            "-0",
            "110101900307123",
            "00",
            "07",
            "1.0",
            "1.",
            ".5",
            "1e3",
            "1234567890123456",
            "5.0999999999999996",
        ] {
            assert!(!is_shortest(raw.as_bytes()), "{raw}");
        }
    }
}
