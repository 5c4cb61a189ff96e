//! Exports that never quote their fields, such as those of bcp and Epic.
//!
//! A quotation mark is an ordinary character there, even at the start of a field. Only the whole
//! file shows this, so such a file is rewritten with RFC 4180 quoting before it is read.

use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Read, Seek, Write};

use encoding_rs::{UTF_16BE, UTF_16LE};
use medveil_deid_core::csv::blocks::{QUOTE, closing_quote};
use medveil_deid_core::csv::dialect::{Dialect, Hints};
use medveil_deid_core::csv::encoding::{Encoding, TextReader};
use medveil_scratch::Content;
use memchr::{memchr, memchr_iter};

/// A file whose quotation marks a CSV reader would misread.
#[derive(Clone, Copy, Debug)]
pub struct Unquoted {
    delimiter: u8,
    /// UTF-16 must be decoded first. In all other encodings the marks are ASCII.
    utf16: Option<Encoding>,
}

impl Unquoted {
    /// Examines a file that begins with `head`. Returns `None` if it can be read as it is, or has
    /// faults that missing quoting does not explain. Without a `delimiter`, it is detected.
    pub fn detect(head: &[u8], file: &File, delimiter: Option<u8>) -> Option<Unquoted> {
        let utf16 = memchr(0, head).and_then(|_| Encoding::detect(head, false).ok());
        let utf16 = utf16.filter(|found| [UTF_16LE, UTF_16BE].map(Encoding::Other).contains(found));
        let lines = head.split_inclusive(|byte| *byte == b'\n').take(50).flatten();
        let marks: Vec<u8> = lines.copied().filter(|byte| !matches!(*byte, 0 | QUOTE)).collect();
        let hints = Hints { delimiter, ..Hints::default() };
        let dialect = Dialect::of_text(&marks, false, Encoding::Utf8, hints).ok()?;
        let candidate = Unquoted { delimiter: dialect.delimiter, utf16 };
        // These are so common in values that their writers must quote.
        (!matches!(dialect.delimiter, b',' | b';' | b' ') && candidate.fits(file).ok()?)
            .then_some(candidate)
    }

    /// Whether [`quote`](Unquoted::quote) converts the text to UTF-8.
    pub fn is_converted(self) -> bool {
        self.utf16.is_some()
    }

    /// Copies the file, and quotes each field that contains a quotation mark.
    pub fn quote(self, file: &File, out: impl Write) -> io::Result<()> {
        let mut out = BufWriter::new(out);
        let (mut text, mut line) = (self.text(file)?, Vec::new());
        while read_line(&mut text, &mut line)? {
            let content = without_line_end(&line);
            for (at, field) in content.split(|byte| *byte == self.delimiter).enumerate() {
                if at > 0 {
                    out.write_all(&[self.delimiter])?;
                }
                if !field.contains(&QUOTE) {
                    out.write_all(field)?;
                    continue;
                }
                // Two adjacent pieces leave a doubled mark between them.
                for piece in field.split(|byte| *byte == QUOTE) {
                    out.write_all(&[&[QUOTE], piece, &[QUOTE]].concat())?;
                }
            }
            out.write_all(&line[content.len()..])?;
        }
        out.flush()
    }

    /// Whether each line is a whole record, and some field is not valid as a quoted one. Lines
    /// without any mark are titles or notes.
    fn fits(self, file: &File) -> io::Result<bool> {
        let (mut text, mut line) = (self.text(file)?, Vec::new());
        let (mut width, mut has_literal) = (None, false);
        while read_line(&mut text, &mut line)? {
            let delimiters = memchr_iter(self.delimiter, &line).count();
            let has_quote = memchr(QUOTE, &line).is_some();
            if delimiters == 0 && !has_quote {
                continue;
            }
            let quotes_header = width.is_none() && line.contains(&QUOTE);
            if quotes_header || *width.get_or_insert(delimiters) != delimiters {
                return Ok(false);
            }
            let is_literal = |field: &[u8]| match closing_quote(field, 1) {
                Some(close) => close + 1 < field.len(),
                // Without a line end, the file may be cut off inside a quoted field.
                None => line.ends_with(b"\n"),
            };
            let fields = without_line_end(&line).split(|byte| *byte == self.delimiter);
            has_literal |=
                has_quote && fields.filter(|field| field.first() == Some(&QUOTE)).any(is_literal);
        }
        Ok(has_literal)
    }

    fn text(self, file: &File) -> io::Result<impl BufRead> {
        let mut file = Content::new(file.try_clone()?)?;
        file.rewind()?;
        let text = TextReader::new(file, Vec::new(), self.utf16.unwrap_or(Encoding::Utf8));
        Ok(BufReader::with_capacity(1 << 16, text))
    }
}

fn read_line(text: &mut impl BufRead, line: &mut Vec<u8>) -> io::Result<bool> {
    const LONGEST: usize = 64 << 20;
    line.clear();
    match text.take(LONGEST as u64).read_until(b'\n', line)? {
        LONGEST => Err(io::ErrorKind::InvalidData.into()),
        read => Ok(read > 0),
    }
}

pub(super) fn without_line_end(line: &[u8]) -> &[u8] {
    let line = line.strip_suffix(b"\n").unwrap_or(line);
    line.strip_suffix(b"\r").unwrap_or(line)
}
