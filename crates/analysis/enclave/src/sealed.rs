//! Files that are encrypted in chunks with AES-256-GCM, so that memory does not grow with them.
//!
//! A file is a random salt and its chunks. Its key follows from the salt and its name. A chunk's
//! nonce is its position. Only the last chunk is short, so a truncated file does not open.

use std::fs::File;
use std::io::{self, BufRead, Read, Write};
use std::path::{Path, PathBuf};

use aes_gcm::{AeadInOut, Aes256Gcm, KeyInit};
use medveil_errors::io_error;
use medveil_platform::private::StagedFile;

use crate::key::random;
use crate::{EnclaveError, HostKey};

/// Writes a file, which appears once it is finished.
pub(crate) struct Writer {
    file: StagedFile,
    path: PathBuf,
    chunks: Chunks,
}

impl Writer {
    pub(crate) fn create(key: &HostKey, folder: &Path, name: &str) -> io::Result<Self> {
        let (mut file, salt) = (StagedFile::new_in(folder)?, random()?);
        file.write_all(&salt)?;
        Ok(Self { file, path: folder.join(name), chunks: Chunks::new(key, &salt, name) })
    }

    pub(crate) fn append(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        while let Some((head, rest)) = bytes.split_at_checked(CHUNK - self.chunks.buffer.len()) {
            self.chunks.buffer.extend_from_slice(head);
            self.write_chunk()?;
            bytes = rest;
        }
        self.chunks.buffer.extend_from_slice(bytes);
        Ok(())
    }

    pub(crate) fn finish(mut self) -> io::Result<()> {
        self.write_chunk()?;
        self.file.as_file().sync_all()?;
        self.file.persist(&self.path)?;
        // A withdrawal must survive a power cut. Windows cannot open a folder.
        match self.path.parent().filter(|_| cfg!(unix)) {
            Some(folder) => File::open(folder)?.sync_all(),
            None => Ok(()),
        }
    }

    fn write_chunk(&mut self) -> io::Result<()> {
        let nonce = self.chunks.next_nonce().into();
        let Chunks { cipher, buffer, .. } = &mut self.chunks;
        let tag = cipher.encrypt_inout_detached(&nonce, &[], buffer.as_mut_slice().into());
        buffer.extend_from_slice(&tag.expect("a chunk is within the cipher's limit"));
        self.file.write_all(buffer)?;
        buffer.clear();
        Ok(())
    }
}

/// Reads a file, and yields only authenticated bytes.
pub(crate) struct Reader {
    file: File,
    chunks: Chunks,
    position: usize,
    has_ended: bool,
}

impl Reader {
    pub(crate) fn open(key: &HostKey, folder: &Path, name: &str) -> io::Result<Self> {
        let (mut file, mut salt) = (File::open(folder.join(name))?, [0; 32]);
        file.read_exact(&mut salt).map_err(|_| damaged())?;
        Ok(Self { file, chunks: Chunks::new(key, &salt, name), position: 0, has_ended: false })
    }

    fn read_chunk(&mut self) -> io::Result<()> {
        let mut chunk = std::mem::take(&mut self.chunks.buffer);
        chunk.clear();
        self.position = 0;
        (&self.file).take((CHUNK + TAG) as u64).read_to_end(&mut chunk)?;

        let nonce = self.chunks.next_nonce().into();
        let (text, tag) = chunk.split_last_chunk_mut::<TAG>().ok_or_else(damaged)?;
        let cipher = &self.chunks.cipher;
        cipher
            .decrypt_inout_detached(&nonce, &[], text.into(), &(*tag).into())
            .map_err(|_| damaged())?;
        chunk.truncate(chunk.len() - TAG);
        self.has_ended = chunk.len() < CHUNK;
        self.chunks.buffer = chunk;
        Ok(())
    }
}

impl BufRead for Reader {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.position == self.chunks.buffer.len() && !self.has_ended {
            self.read_chunk()?;
        }
        Ok(&self.chunks.buffer[self.position..])
    }

    fn consume(&mut self, amount: usize) {
        self.position += amount;
    }
}

impl Read for Reader {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        let amount = self.fill_buf()?.read(out)?;
        self.consume(amount);
        Ok(amount)
    }
}

struct Chunks {
    cipher: Aes256Gcm,
    count: u64,
    buffer: Vec<u8>,
}

impl Chunks {
    fn new(key: &HostKey, salt: &[u8; 32], name: &str) -> Self {
        let key = key.derive("seal", &[salt, name.as_bytes()].concat());
        Self { cipher: Aes256Gcm::new(&(*key).into()), count: 0, buffer: Vec::new() }
    }

    fn next_nonce(&mut self) -> [u8; 12] {
        let mut nonce = [0; 12];
        nonce[4..].copy_from_slice(&self.count.to_be_bytes());
        self.count += 1;
        nonce
    }
}

fn damaged() -> io::Error {
    io_error(EnclaveError::Damaged)
}

const CHUNK: usize = 64 << 10;
const TAG: usize = 16;
