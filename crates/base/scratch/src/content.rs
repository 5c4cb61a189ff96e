//! Reads an input, whether it is an ordinary file, a sealed one or spooled data.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;

use crate::names::stored_path;
use crate::spool::{PAGE, Spooled};

/// An open input.
pub struct Content(Reader);

enum Reader {
    File(File),
    Pages(PageReader),
}

#[derive(Clone)]
struct PageReader {
    data: Spooled,
    position: u64,
    /// The page that was read last, and its number.
    page: Vec<u8>,
    number: Option<u64>,
}

impl Content {
    /// Reads a file, sealed or not, or the data that it is the [handle](Spooled::handle) of.
    pub fn new(file: File) -> io::Result<Content> {
        Ok(Spooled::behind(&file)?.map_or(Content(Reader::File(file)), Content::from))
    }

    /// The same for the file at a path, whose names may be [hidden](crate::SealedNames).
    pub fn open(path: impl AsRef<Path>) -> io::Result<Content> {
        Content::new(File::open(stored_path(path.as_ref()))?)
    }

    /// The number of all its bytes.
    pub fn size(&self) -> io::Result<u64> {
        match &self.0 {
            Reader::File(file) => Ok(file.metadata()?.len()),
            Reader::Pages(reader) => reader.data.size(),
        }
    }

    /// Another reader at the same position. As with files, the two may share that position.
    pub fn try_clone(&self) -> io::Result<Content> {
        Ok(Content(match &self.0 {
            Reader::File(file) => Reader::File(file.try_clone()?),
            Reader::Pages(reader) => Reader::Pages(reader.clone()),
        }))
    }

    /// Keeps the content for further readers.
    pub fn into_shared(self) -> Spooled {
        match self.0 {
            Reader::File(file) => Spooled::of_file(file),
            Reader::Pages(reader) => reader.data,
        }
    }

    /// The file itself, or a [handle](Spooled::handle) of data that the caller keeps alive.
    pub fn into_handle(self) -> io::Result<File> {
        match self.0 {
            Reader::File(file) => Ok(file),
            Reader::Pages(reader) => reader.data.handle(),
        }
    }
}

/// Like [`std::fs::read`], for whatever [`Content`] reads.
pub fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    let mut content = Content::open(path)?;
    let mut bytes = Vec::new();
    bytes.try_reserve_exact(usize::try_from(content.size()?).unwrap_or(usize::MAX))?;
    content.read_to_end(&mut bytes)?;
    Ok(bytes)
}

impl From<Spooled> for Content {
    fn from(data: Spooled) -> Content {
        Content(Reader::Pages(PageReader { data, position: 0, page: Vec::new(), number: None }))
    }
}

impl Read for Content {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match &mut self.0 {
            Reader::File(file) => file.read(buffer),
            Reader::Pages(reader) => reader.read(buffer),
        }
    }
}

impl Seek for Content {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        match &mut self.0 {
            Reader::File(file) => file.seek(to),
            Reader::Pages(reader) => reader.seek(to),
        }
    }
}

impl Read for PageReader {
    /// Fills the buffer as a file does, since a compressor's output may depend on the pieces.
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut filled = 0;
        while filled < buffer.len() {
            match self.read_in_page(&mut buffer[filled..])? {
                0 => break,
                length => filled += length,
            }
        }
        Ok(filled)
    }
}

impl PageReader {
    fn read_in_page(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let (number, offset) = (self.position / PAGE as u64, self.position % PAGE as u64);
        if self.number != Some(number) {
            self.page = self.data.page(number)?;
            self.number = Some(number);
        }
        let mut rest = self.page.get(offset as usize..).unwrap_or_default();
        let length = rest.read(buffer)?;
        self.position += length as u64;
        Ok(length)
    }
}

impl Seek for PageReader {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(position) => Some(position),
            SeekFrom::Current(offset) => self.position.checked_add_signed(offset),
            SeekFrom::End(offset) => self.data.size()?.checked_add_signed(offset),
        };
        self.position = position.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.position)
    }
}
