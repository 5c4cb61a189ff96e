//! The containers in which data arrives and is released: a workbook, gzip or Zstandard.

use std::fs::File;
use std::io::{self, BufReader, Read, Write};
use std::path::Path;

use flate2::Compression;
use flate2::read::MultiGzDecoder;
use flate2::write::GzEncoder;
use medveil_errors::{Coded, message};
use medveil_scratch::{Content, SpillStore, Spool, Spooled};
use medveil_sheets::SheetError;

use crate::source_error::invalid;

/// The container of a file's data.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Packing {
    /// None.
    #[default]
    Plain,
    /// The only sheet of a workbook.
    Sheet,
    Gzip,
    Zstandard,
}

/// The reasons why a file cannot be unpacked.
#[derive(Debug, thiserror::Error, Coded)]
pub enum UnpackError {
    /// The file is incomplete.
    #[error("the compressed file is damaged or truncated")]
    #[coded("input.damaged", "压缩文件已损坏或不完整")]
    Damaged,
    /// A small file unpacks to a very large one.
    #[error(
        "the compressed file unpacks to more than {RATIO} times its size; if this is expected, \
         decompress it first"
    )]
    #[coded("input.expansion", "压缩文件解压后超过自身大小的 {RATIO} 倍；如确属正常，请先自行解压")]
    Swollen,
    /// An error of the file system, such as a full disk.
    #[error("cannot unpack: {0}")]
    #[coded(_0, "无法解压：{_0}")]
    File(io::Error),
}

/// The highest ratio of unpacked to packed size, above a size that is always allowed. Patients'
/// data unpacks to about 20 times its compressed size.
pub(super) const RATIO: u64 = 250;
pub(super) const ANY: u64 = 64 << 20;

/// The longest line that is unpacked. No reader takes a longer record.
const LONGEST_LINE: usize = 1 << 30;

/// The default level of Zstandard.
const LEVEL: i32 = 3;

impl Packing {
    /// The compression of a file, from its first bytes.
    pub(super) fn of_head(head: &[u8]) -> Packing {
        match head {
            [0x1f, 0x8b, ..] => Packing::Gzip,
            [0x28, 0xb5, 0x2f, 0xfd, ..] => Packing::Zstandard,
            _ => Packing::Plain,
        }
    }

    /// The container that people expect for a file with this name.
    pub fn of_name(path: &Path) -> Packing {
        let ending = path.extension().map(|ending| ending.to_string_lossy().to_ascii_lowercase());
        match ending.as_deref() {
            Some("xlsx") => Packing::Sheet,
            Some("gz") => Packing::Gzip,
            Some("zst" | "zstd") => Packing::Zstandard,
            _ => Packing::Plain,
        }
    }

    /// The ending that compression adds to a name.
    pub fn suffix(self) -> &'static str {
        match self {
            Packing::Gzip => ".gz",
            Packing::Zstandard => ".zst",
            Packing::Plain | Packing::Sheet => "",
        }
    }

    /// The content of a compressed file, without any limit.
    pub(super) fn decoder(self, packed: Content) -> io::Result<Box<dyn Read>> {
        let packed = BufReader::with_capacity(1 << 16, packed);
        Ok(match self {
            Packing::Gzip => Box::new(MultiGzDecoder::new(packed)),
            Packing::Zstandard => Box::new(zstd::stream::read::Decoder::with_buffer(packed)?),
            Packing::Plain | Packing::Sheet => Box::new(packed),
        })
    }

    /// Unpacks a compressed file.
    pub(super) fn unpack(self, packed: Content) -> Result<Spooled, UnpackError> {
        let size = packed.size().map_err(UnpackError::File)?;
        let mut content = self.decoder(packed).map_err(UnpackError::File)?;
        let mut file = Spool::temporary();
        let mut left = ANY + size.saturating_mul(RATIO);
        let (mut buffer, mut line) = (vec![0; 1 << 18], 0);
        loop {
            let read = content.read(&mut buffer).map_err(|error| decoding_fault(&error))?;
            if read == 0 {
                break;
            }
            left = left.checked_sub(read as u64).ok_or(UnpackError::Swollen)?;
            let last_end = memchr::memrchr2(b'\n', b'\r', &buffer[..read]);
            line = last_end.map_or(line + read, |end| read - end);
            if line > LONGEST_LINE {
                return Err(UnpackError::File(invalid(message!(
                    "input.too_large",
                    "a line is longer than 1 GiB",
                    "某行超过 1 GiB"
                ))));
            }
            file.write_all(&buffer[..read]).map_err(UnpackError::File)?;
        }
        file.finish().map_err(UnpackError::File)
    }

    /// Packs a text into `out`. The same text gives the same bytes.
    fn pack(
        self,
        text: Content,
        typed: &[String],
        scratch: &Path,
        mut out: &File,
    ) -> Result<(), SheetError> {
        let mut text = BufReader::with_capacity(1 << 18, text);
        match self {
            Packing::Sheet => {
                return medveil_sheets::write_typed(text, typed, scratch, &mut out.try_clone()?);
            }
            Packing::Gzip => {
                // The header contains neither a name nor a time.
                let mut packed = GzEncoder::new(out, Compression::default());
                io::copy(&mut text, &mut packed)?;
                packed.finish()?;
            }
            Packing::Zstandard => zstd::stream::copy_encode(text, out, LEVEL)?,
            Packing::Plain => drop(io::copy(&mut text, &mut out)?),
        }
        Ok(())
    }
}

/// Tells a sound frame with a large window (RFC 8878, 3.1.1.1.2) from damage. The library reports
/// that only in its message.
fn decoding_fault(error: &io::Error) -> UnpackError {
    if error.to_string().contains("not enough memory") {
        return UnpackError::File(io::ErrorKind::OutOfMemory.into());
    }
    if !error.to_string().contains("too much memory") {
        return UnpackError::Damaged;
    }
    UnpackError::File(invalid(message!(
        "input.compression",
        "its Zstandard window is larger than 128 MiB; decompress it first with `zstd -d \
         --long=31`",
        "Zstandard 窗口超过 128 MiB；请先用 `zstd -d --long=31` 解压"
    )))
}

/// A file that is being written, and packed when it is complete.
pub struct Output {
    place: File,
    /// The unpacked text, if the file is packed at the end.
    text: Option<Spool>,
    packing: Packing,
    /// The columns of a sheet that get numbers and dates, by name.
    pub(super) typed: Vec<String>,
}

impl Output {
    /// Writes into `place`. Temporary files are in `scratch` and have no name.
    pub fn new(place: File, packing: Packing, scratch: &Path) -> io::Result<Output> {
        let text = match packing {
            Packing::Plain => None,
            _ => Some(Spool::new(SpillStore::new(0, scratch)?)),
        };
        Ok(Output { place, text, packing, typed: Vec::new() })
    }

    /// Where the text is written.
    pub fn text(&mut self) -> &mut (dyn Write + Send) {
        match &mut self.text {
            Some(text) => text,
            None => &mut self.place,
        }
    }

    /// Packs the text that was written.
    pub fn finish(self, scratch: &Path) -> Result<(), SheetError> {
        let Some(text) = self.text else { return Ok(()) };
        self.packing.pack(text.finish()?.open(), &self.typed, scratch, &self.place)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Seek as _;

    use super::*;

    fn file(bytes: &[u8]) -> Content {
        Spooled::in_memory(bytes).open()
    }

    fn packed(packing: Packing, content: &[u8]) -> Vec<u8> {
        let (scratch, place) = (tempfile::tempdir().unwrap(), tempfile::tempfile().unwrap());
        let mut output = Output::new(place.try_clone().unwrap(), packing, scratch.path()).unwrap();
        output.text().write_all(content).unwrap();
        output.finish(scratch.path()).unwrap();
        let (mut place, mut bytes) = (place, Vec::new());
        place.rewind().unwrap();
        place.read_to_end(&mut bytes).unwrap();
        bytes
    }

    #[test]
    fn what_is_packed_unpacks_to_the_same_and_is_told_when_cut_off() {
        let text = "id,sex\nP1,F\n".repeat(2000);
        for packing in [Packing::Gzip, Packing::Zstandard] {
            let bytes = packed(packing, text.as_bytes());
            assert_eq!(Packing::of_head(&bytes), packing);
            assert_eq!(bytes, packed(packing, text.as_bytes()), "other bytes the second time");
            let mut back = String::new();
            packing.unpack(file(&bytes)).unwrap().open().read_to_string(&mut back).unwrap();
            assert_eq!(back, text);
            let cut = packing.unpack(file(&bytes[..bytes.len() - 9]));
            assert!(matches!(cut, Err(UnpackError::Damaged)));
        }
    }

    #[test]
    fn a_large_window_is_not_called_damage() {
        // A frame with a window of 2 GiB and one raw block of one byte.
        let frame = file(b"\x28\xb5\x2f\xfd\x00\xa8\x09\x00\x00a");
        assert!(Packing::Zstandard.unpack(frame).unwrap_err().to_string().contains("window"));
    }

    #[test]
    fn a_small_file_that_becomes_very_large_is_refused() {
        let bomb = packed(Packing::Zstandard, &vec![b'0'; ANY as usize + (4 << 20)]);
        assert!(matches!(Packing::Zstandard.unpack(file(&bomb)), Err(UnpackError::Swollen)));
    }
}
