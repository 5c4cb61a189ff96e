//! Finds the parts of one message by their offsets.
//!
//! A record is a message with the text around it: the lines of its batch (FHS, BHS, BTS, FTS) and
//! the frame of MLLP. Every byte of a file belongs to a record, so kept bytes can be copied.

use std::borrow::Cow;
use std::ops::Range;

use crate::fault::Fault;
use crate::letters::Letters;
use crate::model::Name;
use crate::people::pieces;
use crate::place::is_name;
use crate::separators::Separators;

/// Begins a frame (MLLP, HL7 v2 appendix C).
pub(crate) const FRAME: u8 = 0x0b;
/// Ends a frame, before a carriage return.
pub(crate) const FRAME_END: u8 = 0x1c;
/// A byte-order mark.
pub(crate) const MARK: &[u8] = b"\xef\xbb\xbf";

/// Whether a file begins like messages: with MSH, with the header of a batch, or with a frame.
pub fn is_message(head: &[u8]) -> bool {
    let text = head.strip_prefix(MARK).unwrap_or(head).trim_ascii_start();
    let text = text.strip_prefix(&[FRAME]).unwrap_or(text);
    text.get(..3).is_some_and(is_header) && text.get(3).is_some_and(u8::is_ascii_punctuation)
}

/// A message whose separators are known.
pub(crate) struct Message<'a> {
    /// The bytes in which separators are searched: see [`Letters::shape`].
    pub shape: Cow<'a, [u8]>,
    /// The original bytes.
    pub bytes: &'a [u8],
    /// The separators of its parts.
    pub separators: Separators,
    /// Its encoding.
    pub letters: Letters,
}

/// A line of a record, without its line end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Line {
    /// The start of the text, after a byte-order mark and the beginning of a frame.
    pub start: usize,
    /// The end of the text, before the end of a frame.
    pub end: usize,
}

impl Line {
    /// The bytes of the line.
    pub fn of<'a>(&self, bytes: &'a [u8]) -> &'a [u8] {
        &bytes[self.start..self.end]
    }
}

impl<'a> Message<'a> {
    /// Reads the header of a record and finds its lines. `said` is the encoding that the user
    /// names.
    ///
    /// # Errors
    /// The faulty line, counted from 0, with the fault.
    pub fn open(
        bytes: &'a [u8],
        said: Option<Letters>,
        lines: &mut Vec<Line>,
    ) -> Result<Self, (usize, Fault)> {
        // One search rules out both in most messages.
        let has_control = memchr::memchr2(0, FRAME, bytes).is_some();
        if has_control && memchr::memchr(0, bytes).is_some() {
            return Err((0, Fault::Zero));
        }
        find_lines(bytes, lines);
        let is_around = |line: &Line| line.of(bytes).get(..3).is_some_and(is_of_batch);
        let first = lines.iter().find(|line| !is_around(line));
        let header = first.filter(|line| line.of(bytes).starts_with(b"MSH"));
        let header = header.ok_or((first.map_or(0, |line| line.start), Fault::NoHeader))?;
        let fail = |fault| (header.start, fault);
        let separators = Separators::of(header.of(bytes)).map_err(fail)?;
        // MSH-1 is the separator itself. MSH-18 may name more encodings after the first.
        let named =
            header.of(bytes).split(|byte| *byte == separators.field).nth(17).unwrap_or_default();
        let named = named.split(|byte| *byte == separators.repetition).next().unwrap_or_default();
        let letters = Letters::of(bytes, named.trim_ascii(), said).map_err(fail)?;
        if has_control && memchr::memchr(FRAME_END, bytes).is_none() {
            return Err(fail(Fault::Unfinished));
        }
        Ok(Message { shape: letters.shape(bytes), bytes, separators, letters })
    }

    /// Other bytes with the same separators and encoding, such as a released segment.
    pub fn with_bytes<'b>(&self, bytes: &'b [u8]) -> Message<'b> {
        let Message { separators, letters, .. } = *self;
        Message { shape: letters.shape(bytes), bytes, separators, letters }
    }

    /// The name of a line that is a segment of this message, or of its batch.
    #[inline]
    pub fn name(&self, line: &Line) -> Option<Name> {
        let text = line.of(&self.shape);
        let name: Name = text.get(..3)?.try_into().ok()?;
        let own = text.get(3).is_none_or(|byte| *byte == self.separators.field);
        (is_name(&name) && (own || is_of_batch(&name))).then_some(name)
    }

    /// Whether a line is a segment of this name.
    #[inline]
    pub fn is(&self, line: &Line, name: &Name) -> bool {
        self.bytes[line.start..].first_chunk() == Some(name) && self.name(line).is_some()
    }

    /// The separators of a line. A batch has its own.
    pub fn separators_of(&self, name: &Name, line: &Line) -> Result<Separators, Fault> {
        match name {
            b"FHS" | b"BHS" => Separators::of(line.of(self.bytes)),
            b"BTS" | b"FTS" => {
                let field = line.of(self.bytes).get(3).copied().unwrap_or(self.separators.field);
                Ok(Separators { field, ..self.separators })
            }
            _ => Ok(self.separators),
        }
    }

    /// The ranges of a segment's first fields. The index is the number of the field, and 0 is the
    /// name of the segment. Missing fields are empty.
    pub fn fields<const N: usize>(&self, line: &Line) -> [Range<usize>; N] {
        let mut fields = std::array::repeat(line.end..line.end);
        let found = pieces(self, line.start..line.end, self.separators.field);
        for (field, range) in fields.iter_mut().zip(found) {
            *field = range;
        }
        fields
    }
}

/// The place of the next separator, or the end. Only a few bytes stand between separators, so
/// words of eight are faster than vectors.
#[inline]
pub(crate) fn find(shape: &[u8], within: Range<usize>, separator: u8) -> usize {
    let mut at = within.start;
    while at < within.end {
        let Some(word) = shape[at..].first_chunk() else {
            return at + shape[at..within.end].iter().take_while(|it| **it != separator).count();
        };
        let marks = marks(*word, separator);
        if marks != 0 {
            return within.end.min(at + marks.trailing_zeros() as usize / 8);
        }
        at += 8;
    }
    within.end
}

/// Whether a field of one to eight bytes has no parts. `false` at the very end of a message.
#[inline]
pub(crate) fn is_one_short_value(
    shape: &[u8],
    field: &Range<usize>,
    separators: Separators,
) -> bool {
    let Separators { repetition, component, subcomponent, .. } = separators;
    shape[field.start..].first_chunk().is_some_and(|word| {
        let all = marks(*word, repetition) | marks(*word, component) | marks(*word, subcomponent);
        all.trailing_zeros() as usize / 8 >= field.len()
    })
}

/// A word whose lowest set bit is in the first byte that equals `wanted`.
#[inline]
fn marks(word: [u8; 8], wanted: u8) -> u64 {
    const ONES: u64 = u64::MAX / 0xff;
    // Subtracting one from a zero byte borrows into its high bit (Hacker's Delight, 6-1).
    let differences = u64::from_le_bytes(word) ^ u64::from_le_bytes([wanted; 8]);
    differences.wrapping_sub(ONES) & !differences & (ONES << 7)
}

/// Whether the segment states separators.
pub(crate) fn is_header(name: &[u8]) -> bool {
    matches!(name, b"MSH" | b"FHS" | b"BHS")
}

/// Whether the segment belongs to a batch and not to a message.
pub(crate) fn is_of_batch(name: &[u8]) -> bool {
    matches!(name, b"FHS" | b"BHS" | b"BTS" | b"FTS")
}

/// The lines of a record that contain text, with any kind of line end.
pub(crate) fn find_lines(bytes: &[u8], lines: &mut Vec<Line>) {
    lines.clear();
    let mut start = 0;
    let ends = memchr::memchr2_iter(b'\r', b'\n', bytes).chain([bytes.len()]);
    for end in ends {
        let mut line = Line { start, end };
        start = end + 1;
        if line.end <= line.start {
            continue;
        }
        while line.start < line.end {
            match bytes[line.start] {
                FRAME | FRAME_END => line.start += 1,
                0xef if bytes[line.start..].starts_with(MARK) => line.start += MARK.len(),
                _ => break,
            }
        }
        if line.end > line.start && bytes[line.end - 1] == FRAME_END {
            line.end -= 1;
        }
        if !bytes[line.start..line.end].trim_ascii().is_empty() {
            lines.push(line);
        }
    }
}

/// The number of line ends: a carriage return, a line feed or both together.
pub(crate) fn line_ends(bytes: &[u8]) -> u64 {
    let feeds = memchr::memchr_iter(b'\n', bytes).filter(|at| !bytes[..*at].ends_with(b"\r"));
    (memchr::memchr_iter(b'\r', bytes).count() + feeds.count()) as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(bytes: &[u8]) -> Vec<String> {
        let mut lines = Vec::new();
        let message = Message::open(bytes, None, &mut lines).unwrap();
        let name =
            |line: &Line| message.name(line).map(|name| String::from_utf8(name.to_vec()).unwrap());
        lines.iter().map(|line| name(line).unwrap_or_default()).collect()
    }

    #[test]
    fn segments_are_found_whatever_ends_their_lines() {
        for text in [
            &b"MSH|^~\\&|A\rPID|1\rPV1|1\r"[..],
            b"\xef\xbb\xbfMSH|^~\\&|A\nPID|1\nPV1|1",
            b"\x0bMSH|^~\\&|A\r\nPID|1\r\n\r\nPV1|1\x1c\r",
        ] {
            assert_eq!(names(text), ["MSH", "PID", "PV1"]);
        }
        assert_eq!(
            names(b"BHS#*%!$#x\rMSH|^~\\&|A\rPID,1\rZ01|\rBTS|1"),
            ["BHS", "MSH", "", "Z01", "BTS"]
        );
    }

    #[test]
    fn fields_are_found_by_their_numbers() {
        let bytes = b"MSH|^~\\&|A\rPID|1||9^^^H\r";
        let mut lines = Vec::new();
        let message = Message::open(bytes, None, &mut lines).unwrap();
        let fields = message.fields::<6>(&lines[1]).map(|field| &bytes[field]);
        assert_eq!(fields, [&b"PID"[..], b"1", b"", b"9^^^H", b"", b""]);
    }

    #[test]
    fn what_is_no_message_is_named() {
        let fault = |bytes: &[u8]| {
            Message::open(bytes, None, &mut Vec::new()).err().map(|(_, fault)| fault)
        };
        assert_eq!(fault(b"PID|1\r"), Some(Fault::NoHeader));
        assert_eq!(fault(b"MSH\r"), Some(Fault::Separators));
        assert_eq!(fault(b"M\0S\0H\0|\0"), Some(Fault::Zero));
        assert_eq!(fault(b"\x0bMSH|^~\\&|A\rPID|1"), Some(Fault::Unfinished));
    }
}
