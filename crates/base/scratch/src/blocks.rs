//! An encrypted temporary file that is read and written at any position, as a database needs it.
//!
//! ```text
//!  nonce, block, tag | nonce, block, tag | ...
//! ```
//!
//! A block gets a new nonce whenever it is written, and its number is authenticated with it.

use std::fs::File;
use std::io::{self, ErrorKind, Read as _, Seek as _, SeekFrom, Write as _};

use aes_gcm::aead::array::Array;
use aes_gcm::{AeadInOut, Aes256Gcm, KeyInit as _};
use zeroize::Zeroizing;

use crate::key::random;
use crate::store::padded;

/// It has no name, and its random key exists only in memory.
pub struct BlockFile {
    file: File,
    cipher: Box<Aes256Gcm>,
    next_nonce: u64,
    /// INVARIANT: every block below this size is stored, and has only zeros beyond it.
    size: u64,
}

impl BlockFile {
    /// The number of bytes that are encrypted together.
    pub const BLOCK: usize = 4096;

    /// An empty file in the temporary folder.
    pub fn temporary() -> io::Result<BlockFile> {
        let key: Zeroizing<[u8; 32]> = Zeroizing::new(random()?);
        let cipher = Box::new(Aes256Gcm::new((&*key).into()));
        Ok(BlockFile { file: tempfile::tempfile()?, cipher, next_nonce: 0, size: 0 })
    }

    pub fn size(&self) -> u64 {
        self.size
    }

    /// Fills the buffer, with zeros beyond the end.
    pub fn read_at(&mut self, mut buffer: &mut [u8], mut offset: u64) -> io::Result<()> {
        while !buffer.is_empty() {
            let (number, start) = locate(offset);
            let length = buffer.len().min(BLOCK - start);
            let (part, rest) = buffer.split_at_mut(length);
            part.copy_from_slice(&self.load(number)?[start..start + length]);
            buffer = rest;
            offset += length as u64;
        }
        Ok(())
    }

    /// Writes over the file or extends it. A gap reads as zeros.
    pub fn write_at(&mut self, mut bytes: &[u8], mut offset: u64) -> io::Result<()> {
        if offset > self.size {
            self.resize(offset)?;
        }
        while !bytes.is_empty() {
            let (number, start) = locate(offset);
            let length = bytes.len().min(BLOCK - start);
            let mut block = if length == BLOCK { [0; BLOCK] } else { self.load(number)? };
            block[start..start + length].copy_from_slice(&bytes[..length]);
            self.store(number, block)?;
            bytes = &bytes[length..];
            offset += length as u64;
            self.size = self.size.max(offset);
        }
        Ok(())
    }

    /// Cuts the file off, or extends it with zeros.
    pub fn resize(&mut self, size: u64) -> io::Result<()> {
        for number in blocks(self.size)..blocks(size) {
            self.store(number, [0; BLOCK])?;
        }

        // What is cut off must not return when the file grows again.
        let (last, end) = locate(size);
        if size < self.size && end > 0 {
            let mut block = self.load(last)?;
            block[end..].fill(0);
            self.store(last, block)?;
        }
        self.size = size;
        Ok(())
    }

    fn load(&mut self, number: u64) -> io::Result<Block> {
        let mut block = [0; BLOCK];
        if number >= blocks(self.size) {
            return Ok(block);
        }
        let mut stored = [0; STORED];
        self.file.seek(SeekFrom::Start(number * STORED as u64))?;
        self.file.read_exact(&mut stored)?;

        let nonce = padded(u64::from_le_bytes(std::array::from_fn(|at| stored[at])));
        let tag: aes_gcm::Tag = Array(std::array::from_fn(|at| stored[NONCE + BLOCK + at]));
        block.copy_from_slice(&stored[NONCE..NONCE + BLOCK]);
        self.cipher
            .decrypt_inout_detached(&nonce, &number.to_le_bytes(), (&mut block[..]).into(), &tag)
            .map_err(|_| ErrorKind::InvalidData)?;
        Ok(block)
    }

    fn store(&mut self, number: u64, mut block: Block) -> io::Result<()> {
        // INVARIANT: no nonce is used twice, even if the caller goes on after an error.
        let nonce = self.next_nonce;
        self.next_nonce += 1;
        let tag = self
            .cipher
            .encrypt_inout_detached(&padded(nonce), &number.to_le_bytes(), (&mut block[..]).into())
            .expect("a block is within the cipher's limit");

        let mut stored = [0; STORED];
        stored[..NONCE].copy_from_slice(&nonce.to_le_bytes());
        stored[NONCE..NONCE + BLOCK].copy_from_slice(&block);
        stored[NONCE + BLOCK..].copy_from_slice(&tag);
        self.file.seek(SeekFrom::Start(number * STORED as u64))?;
        self.file.write_all(&stored)
    }
}

/// The number of an offset's block, and its position in there.
fn locate(offset: u64) -> (u64, usize) {
    (offset / BLOCK as u64, (offset % BLOCK as u64) as usize)
}

fn blocks(size: u64) -> u64 {
    size.div_ceil(BLOCK as u64)
}

type Block = [u8; BLOCK];

const BLOCK: usize = BlockFile::BLOCK;
const NONCE: usize = 8;
const TAG: usize = 16;
const STORED: usize = NONCE + BLOCK + TAG;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_behaves_like_a_plain_file_and_shows_nothing() {
        let (mut file, mut model) = (BlockFile::temporary().unwrap(), Vec::new());
        let text = b"Ada Brook,".repeat(BLOCK);
        let writes = [(5, 20), (3 * BLOCK + 1, 2 * BLOCK), (BLOCK, BLOCK), (BLOCK - 3, 9), (0, 1)];
        for size in [BLOCK + 7, 0, 2 * BLOCK, 7 * BLOCK + 1] {
            for (offset, length) in writes {
                file.write_at(&text[..length], offset as u64).unwrap();
                model.resize(model.len().max(offset + length), 0);
                model[offset..offset + length].copy_from_slice(&text[..length]);
            }
            file.resize(size as u64).unwrap();
            model.resize(size, 0);

            let mut read = vec![1; size + BLOCK];
            file.read_at(&mut read, 0).unwrap();
            assert!(read[..size] == model[..] && read[size..] == [0; BLOCK], "{size} bytes");
            assert_eq!(file.size(), size as u64);
        }

        let mut stored = Vec::new();
        file.file.rewind().unwrap();
        file.file.read_to_end(&mut stored).unwrap();
        assert!(!stored.is_empty() && !String::from_utf8_lossy(&stored).contains("Brook"));
    }
}
