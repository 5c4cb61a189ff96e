//! Reads the file of an image: whole if it is small, and without its pixels if it is large.

use std::fs::File;
use std::io::{self, Read};

use medveil_deid_core::job::Job;
use medveil_deid_core::merkle::{Hash, LEAF};
use medveil_deid_core::study::Prf;
use medveil_scratch::{Content, stored_path};

use crate::fault::{Fault, FilesError};
use crate::files::Image;
use crate::store::{Sink, Store};
use crate::stream::{Detached, decoded_size};

/// The content of a file.
pub(crate) struct Input<'a> {
    pub bytes: Vec<u8>,
    pub detached: Option<Detached<'a>>,
}

impl Image {
    /// Reads the image. `buffer` is empty, and is used if it is large enough.
    pub(crate) fn load<'a>(&self, buffer: Vec<u8>, job: &Job<'a>) -> Result<Input<'a>, FilesError> {
        let is_large = |size: usize| size > (job.memory / 4).min(32 << 20);
        let detach = || {
            let found = File::open(stored_path(&self.path))
                .and_then(|file| Detached::open(file, self.length(), job.memory, job.cancelled))
                .map_err(|error| self.unreadable(error))?;
            Ok::<_, FilesError>(
                found.map(|(bytes, pixels)| Input { bytes, detached: Some(pixels) }),
            )
        };
        if is_large(self.length())
            && let Some(input) = detach()?
        {
            return Ok(input);
        }
        if self.length() > job.memory {
            let error = Fault::TooLarge(job.memory).into();
            return Err(FilesError::Image { file: self.name.clone(), error });
        }
        let bytes = self.read_into(buffer).map_err(|error| self.unreadable(error))?;
        if decoded_size(&bytes).is_some_and(is_large)
            && let Some(input) = detach()?
        {
            return Ok(input);
        }
        Ok(Input { bytes, detached: None })
    }

    /// The Merkle leaf of the image in `store`.
    pub(crate) fn leaf(&self, key: &Prf, store: Store<'_>) -> Result<Hash, FilesError> {
        leaf_in_pieces(key, |sink| store.copy(0..self.length(), sink))
            .map_err(|error| self.unreadable(error))
    }

    pub(crate) fn unreadable(&self, error: io::Error) -> FilesError {
        match error.kind() {
            io::ErrorKind::Interrupted => FilesError::Interrupted,
            _ => FilesError::Read { file: self.name.clone(), error },
        }
    }

    fn length(&self) -> usize {
        usize::try_from(self.size).unwrap_or(usize::MAX)
    }

    fn read_into(&self, mut bytes: Vec<u8>) -> io::Result<Vec<u8>> {
        let size = self.length();
        if bytes.capacity() <= size {
            // With room for the next image of the series, whose attributes may be a little longer.
            bytes = Vec::with_capacity(size + size / 64 + 1);
        }
        Content::open(&self.path)?.take(self.size).read_to_end(&mut bytes)?;
        Ok(bytes)
    }
}

/// The Merkle leaf of the bytes that `write` produces.
pub(crate) fn leaf_in_pieces(
    key: &Prf,
    write: impl FnOnce(&mut Sink<'_>) -> io::Result<()>,
) -> io::Result<Hash> {
    let mut state = key.after(&[LEAF]);
    write(&mut |bytes| {
        state = state.after(bytes);
        Ok(())
    })?;
    Ok(state.tag(&[]))
}
