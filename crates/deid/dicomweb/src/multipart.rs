//! The parts of a body of type `multipart/related` (RFC 2387; RFC 2046, 5.1.1), read as a stream.

use std::io::Read;

use medveil_errors::phrase;
use memchr::memmem;

use crate::error::{PacsError, broken};

/// The bytes that are read at once.
const CHUNK: usize = 64 << 10;

/// The maximum number of bytes of the text before the first part, and of the headers of a part.
const MAX_HEAD: usize = 64 << 10;

/// Takes the next bytes of a part.
pub(crate) type Sink<'a> = &'a mut dyn FnMut(&[u8]) -> Result<(), PacsError>;

/// The boundary that a `Content-Type` names; `None` if it is not multipart.
pub(crate) fn boundary(content_type: &str) -> Option<&str> {
    let mut parameters = content_type.split(';').map(str::trim);
    parameters.next().filter(|of| of.eq_ignore_ascii_case("multipart/related"))?;
    let mut named = parameters.filter_map(|parameter| parameter.split_once('='));
    let (_, value) = named.find(|(name, _)| name.trim().eq_ignore_ascii_case("boundary"))?;
    Some(value.trim().trim_matches('"')).filter(|boundary| !boundary.is_empty())
}

/// A body, at the end of a delimiter.
pub(crate) struct Parts<R> {
    input: R,
    /// A line end, two hyphens and the boundary.
    delimiter: Vec<u8>,
    /// Bytes that were read and not yet passed on.
    buffer: Vec<u8>,
}

impl<R: Read> Parts<R> {
    /// Reads up to the first delimiter.
    pub fn new(input: R, boundary: &str) -> Result<Self, PacsError> {
        let delimiter = format!("\r\n--{boundary}").into_bytes();
        // The first delimiter needs no line before it.
        let mut parts = Parts { input, delimiter: delimiter.clone(), buffer: b"\r\n".to_vec() };
        parts.skip(&delimiter)?;
        Ok(parts)
    }

    /// Passes the content of the next part to `sink`. Returns `false` after the last part.
    pub fn next_part(&mut self, sink: Sink<'_>) -> Result<bool, PacsError> {
        while self.buffer.len() < 2 {
            self.fill()?;
        }
        if self.buffer.starts_with(b"--") {
            return Ok(false);
        }
        // The rest of the delimiter's line, the headers if there are any, and an empty line.
        self.skip(b"\r\n\r\n")?;
        self.until(&self.delimiter.clone(), sink)?;
        Ok(true)
    }

    fn skip(&mut self, end: &[u8]) -> Result<(), PacsError> {
        let mut skipped = 0;
        self.until(end, &mut |bytes| {
            skipped += bytes.len();
            match skipped > MAX_HEAD {
                true => Err(PacsError::Malformed(phrase!(
                    "a multipart boundary is missing",
                    "检查的某个分段缺少起始标记",
                ))),
                false => Ok(()),
            }
        })
    }

    /// Passes on everything before `end`, and goes on after it.
    fn until(&mut self, end: &[u8], sink: Sink<'_>) -> Result<(), PacsError> {
        loop {
            if let Some(at) = memmem::find(&self.buffer, end) {
                sink(&self.buffer[..at])?;
                self.buffer.drain(..at + end.len());
                return Ok(());
            }
            // The last bytes may be the beginning of the end.
            let certain = self.buffer.len().saturating_sub(end.len() - 1);
            sink(&self.buffer[..certain])?;
            self.buffer.drain(..certain);
            self.fill()?;
        }
    }

    /// Reads more. A body must not end before its last delimiter.
    fn fill(&mut self) -> Result<(), PacsError> {
        let before = self.buffer.len();
        self.buffer.resize(before + CHUNK, 0);
        let read = loop {
            match self.input.read(&mut self.buffer[before..]) {
                Err(error) if error.kind() == std::io::ErrorKind::Interrupted => {}
                read => break read.map_err(broken)?,
            }
        };
        self.buffer.truncate(before + read);
        match read {
            0 => Err(PacsError::Unreachable {
                fault: phrase!("a study was cut short", "检查数据传输中断"),
            }),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Gives at most so many bytes at once.
    struct Slow<'a>(&'a [u8], usize);

    impl Read for Slow<'_> {
        fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
            let most = self.1.min(buffer.len());
            self.0.read(&mut buffer[..most])
        }
    }

    fn parts(body: &[u8], step: usize) -> Result<Vec<Vec<u8>>, PacsError> {
        let (mut parts, mut all) = (Parts::new(Slow(body, step), "b")?, Vec::new());
        loop {
            let mut part = Vec::new();
            let mut sink = |bytes: &[u8]| {
                part.extend_from_slice(bytes);
                Ok(())
            };
            if !parts.next_part(&mut sink)? {
                return Ok(all);
            }
            all.push(part);
        }
    }

    #[test]
    fn the_boundary_is_found_however_it_is_written() {
        for text in [
            "multipart/related; type=\"application/dicom\"; boundary=a=b",
            "Multipart/Related;Boundary=\"a=b\";type=\"application/dicom; transfer-syntax=*\"",
        ] {
            assert_eq!(boundary(text), Some("a=b"));
        }
        for text in ["text/html; boundary=a", "multipart/related", "multipart/related; boundary="] {
            assert_eq!(boundary(text), None);
        }
    }

    #[test]
    fn parts_are_the_same_wherever_reads_end_and_a_cut_is_noticed() {
        let body =
            b"words\r\n--b \r\nContent-Type: x\r\n\r\none\r\n--\r\n--b\r\n\r\n\r\ntwo\r\n--b--";
        for step in 1..body.len() {
            assert_eq!(parts(body, step).unwrap(), [&b"one\r\n--"[..], b"\r\ntwo"], "{step}");
            assert!(matches!(parts(&body[..step], 7), Err(PacsError::Unreachable { .. })));
        }
        assert!(matches!(parts(&[b'x'; 3 * MAX_HEAD], CHUNK), Err(PacsError::Malformed(_))));
    }

    proptest! {
        #[test]
        fn any_bytes_give_parts_without_a_delimiter_or_an_error(
            pieces in prop::collection::vec(
                prop::sample::select(vec!["\r\n", "--", "b", "\r\n--b", "\r\n\r\n", "x"]), 0..40),
            step in 1..20_usize,
        ) {
            for part in parts(pieces.concat().as_bytes(), step).unwrap_or_default() {
                prop_assert!(memmem::find(&part, b"\r\n--b").is_none());
            }
        }
    }
}
