//! Decrypts an object as a stream.

use std::io::{self, Read};

use zeroize::Zeroizing;

use super::chunk::{Header, open_body};
use super::cipher::Cipher;
use super::error::OpenError;
use super::{CHUNK_BYTES, Envelope, HEADER_BYTES, TAG_BYTES, WrongKey};
use crate::{DataKey, Digest};

/// Decrypts what it reads. It returns only authenticated bytes, and holds one chunk in memory.
///
/// When it is used as a [`Read`], errors that do not come from the source are
/// [`OpenError`]s inside the [`io::Error`].
pub struct Opener<R> {
    inner: R,
    cipher: Cipher,
    context: Digest,
    /// The text and tag of the current chunk.
    chunk: Zeroizing<Vec<u8>>,
    /// The part of `chunk` that [`Read`] has not returned yet.
    unread: std::ops::Range<usize>,
    position: u64,
    state: State,
}

#[derive(PartialEq)]
enum State {
    Reading,
    Ended,
    /// An error was returned. Nothing more is read, and this is not reported as the end.
    Broken,
}

impl<R: Read> Opener<R> {
    /// Starts to decrypt the bytes of `inner`.
    ///
    /// # Errors
    /// Fails if `key` is not the one that sealed the object.
    pub fn new(inner: R, envelope: &Envelope, key: &DataKey) -> Result<Opener<R>, WrongKey> {
        Ok(Opener {
            inner,
            cipher: envelope.cipher(key)?,
            context: envelope.context(),
            chunk: Zeroizing::new(vec![0; CHUNK_BYTES + TAG_BYTES]),
            unread: 0..0,
            position: 0,
            state: State::Reading,
        })
    }

    /// The next chunk's plaintext; `None` after the last.
    ///
    /// # Errors
    /// [`OpenError`]. After one, every call reports that the object ends early at this place.
    pub fn next_chunk(&mut self) -> Result<Option<&[u8]>, OpenError> {
        let range = self.advance()?;
        Ok(range.map(|range| &self.chunk[range]))
    }

    /// Returns the inner reader.
    pub fn into_inner(self) -> R {
        self.inner
    }

    /// Decrypts the next chunk and returns the range of its text in `chunk`.
    fn advance(&mut self) -> Result<Option<std::ops::Range<usize>>, OpenError> {
        self.unread = 0..0;
        match self.state {
            State::Reading => {}
            State::Ended => return Ok(None),
            State::Broken => return Err(OpenError::Truncated { chunk: self.position }),
        }
        self.state = State::Broken;
        let mut raw = [0; HEADER_BYTES];
        self.fill(&mut raw)?;
        let header = Header::read(&raw, &self.context, self.position)?;
        let size = header.length + TAG_BYTES;
        let mut chunk = std::mem::take(&mut self.chunk);
        let filled = self.fill(&mut chunk[..size]);
        self.chunk = chunk;
        filled?;
        open_body(&self.cipher, &self.context, &raw, &header, &mut self.chunk[..size])?;
        if header.last && read_up_to(&mut self.inner, &mut [0])? > 0 {
            return Err(OpenError::Extended { chunk: header.position });
        }
        self.state = if header.last { State::Ended } else { State::Reading };
        self.position += 1;
        Ok(Some(0..header.length))
    }

    fn fill(&mut self, buffer: &mut [u8]) -> Result<(), OpenError> {
        if read_up_to(&mut self.inner, buffer)? < buffer.len() {
            return Err(OpenError::Truncated { chunk: self.position });
        }
        Ok(())
    }
}

impl<R: Read> Read for Opener<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.unread.is_empty() {
            match self.advance()? {
                Some(range) => self.unread = range,
                None => return Ok(0),
            }
        }
        let taken = buffer.len().min(self.unread.len());
        buffer[..taken].copy_from_slice(&self.chunk[self.unread.start..self.unread.start + taken]);
        self.unread.start += taken;
        Ok(taken)
    }
}

/// Fills `buffer` until it is full or the input ends.
fn read_up_to(reader: &mut impl Read, buffer: &mut [u8]) -> io::Result<usize> {
    let mut filled = 0;
    while filled < buffer.len() {
        match reader.read(&mut buffer[filled..]) {
            Ok(0) => break,
            Ok(count) => filled += count,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(filled)
}
