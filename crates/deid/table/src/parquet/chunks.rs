//! Lets the Parquet library read an input that may be encrypted.

use std::io::{BufReader, Read as _, Seek as _, SeekFrom};

use bytes::Bytes;
use medveil_scratch::Content;
use parquet::errors::{ParquetError, Result};
use parquet::file::reader::{ChunkReader, Length};

/// The bytes of a Parquet file.
pub struct Chunks(pub Content);

impl Chunks {
    fn reader_at(&self, start: u64) -> Result<Content> {
        let mut reader = self.0.try_clone()?;
        reader.seek(SeekFrom::Start(start))?;
        Ok(reader)
    }
}

impl Length for Chunks {
    fn len(&self) -> u64 {
        self.0.size().unwrap_or(0)
    }
}

impl ChunkReader for Chunks {
    type T = BufReader<Content>;

    fn get_read(&self, start: u64) -> Result<Self::T> {
        self.reader_at(start).map(BufReader::new)
    }

    fn get_bytes(&self, start: u64, length: usize) -> Result<Bytes> {
        // A damaged file may state any length.
        if length as u64 > self.len().saturating_sub(start) {
            return Err(ParquetError::EOF("a chunk ends beyond the file".to_owned()));
        }
        let mut bytes = vec![0; length];
        self.reader_at(start)?.read_exact(&mut bytes)?;
        Ok(bytes.into())
    }
}
