//! The lines of a text that may be compressed with gzip or bgzip.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;

use flate2::bufread::MultiGzDecoder;
use medveil_table::text_of;

use crate::error::{Fault, GenomicsError};

/// The longest line: 100,000 samples with 600 bytes each.
const LONGEST: u64 = 64 << 20;

/// Calls `take` with each line that is not blank, without its end. Its faults get their place.
pub(crate) fn each_line(
    path: &Path,
    take: &mut dyn FnMut(&str) -> Result<(), Fault>,
) -> Result<(), GenomicsError> {
    let unread = |error: io::Error| Fault::Read(error.to_string()).at(&path.display(), 0);
    let mut file = BufReader::with_capacity(1 << 16, File::open(path).map_err(unread)?);
    // A file of bgzip is many gzip members in a row.
    let mut text: Box<dyn BufRead> = match file.fill_buf().map_err(unread)? {
        [0x1f, 0x8b, 8, 4, _, _, _, _, _, _, _, _, b'B', b'C', ..] => {
            let blocks = BufReader::with_capacity(1 << 16, Bgzf { file, tail: Vec::new() });
            Box::new(BufReader::with_capacity(1 << 16, MultiGzDecoder::new(blocks)))
        }
        [0x1f, 0x8b, ..] => Box::new(BufReader::with_capacity(1 << 16, MultiGzDecoder::new(file))),
        // Spreadsheets and PowerShell write UTF-16. Such files are small.
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => {
            let mut bytes = Vec::new();
            let is_whole =
                file.take(LONGEST).read_to_end(&mut bytes).map_err(unread)? as u64 != LONGEST;
            let text = is_whole.then(|| text_of(&bytes).ok()).flatten();
            Box::new(io::Cursor::new(text.ok_or_else(|| Fault::NoText.at(&path.display(), 0))?))
        }
        _ => Box::new(file),
    };
    let mut bytes = Vec::new();
    for number in 1.. {
        bytes.clear();
        let taken = match (&mut text).take(LONGEST).read_until(b'\n', &mut bytes).map_err(unread)? {
            0 => break,
            _ if bytes.starts_with(b"BCF") || bytes.contains(&0) => Err(Fault::NoText),
            length if length as u64 == LONGEST => Err(Fault::Long),
            // Remarks in headers come in any encoding.
            // Old programs for the Mac end lines with a carriage return alone.
            _ => String::from_utf8_lossy(&bytes)
                .split('\r')
                .map(|line| line.trim_start_matches('\u{feff}').trim())
                .filter(|line| !matches!(*line, "" | "\x1a"))
                .try_for_each(&mut *take),
        };
        taken.map_err(|fault| fault.at(&path.display(), number))?;
    }
    Ok(())
}

/// A file of bgzip. If it is cut between two blocks, only the missing end marker shows it.
struct Bgzf {
    file: BufReader<File>,
    /// The last bytes that were read.
    tail: Vec<u8>,
}

impl Read for Bgzf {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.file.read(buffer)?;
        self.tail.extend(&buffer[length.saturating_sub(BGZF_END.len())..length]);
        self.tail.drain(..self.tail.len().saturating_sub(BGZF_END.len()));
        if length == 0 && self.tail != BGZF_END {
            return Err(io::Error::other("the bgzip file is truncated: its end marker is missing"));
        }
        Ok(length)
    }
}

/// The empty block that ends a file (SAM specification, 4.1.2).
pub(crate) const BGZF_END: &[u8] =
    b"\x1f\x8b\x08\x04\0\0\0\0\0\xff\x06\0BC\x02\0\x1b\0\x03\0\0\0\0\0\0\0\0\0";
