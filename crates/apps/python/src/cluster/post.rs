//! Compresses and encrypts the messages of a run.
//!
//! They hold patient data, and Spark keeps them on the executors' disks. Their secret is drawn for
//! the run and never written to a file, so what a killed run leaves behind cannot be read.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use chacha20poly1305::aead::inout::InOutBuf;
use chacha20poly1305::{AeadInOut, ChaCha20Poly1305, Key, KeyInit, Nonce, Tag};
use serde::Deserialize;
use sha2::{Digest as _, Sha256};
use tempfile::NamedTempFile;

/// A local folder through which messages pass to and from Python.
#[derive(Deserialize)]
pub(super) struct Post {
    pub(super) folder: PathBuf,
    pub(super) secret: String,
}

impl Post {
    pub(super) fn put(&self, content: &[u8]) -> io::Result<PathBuf> {
        let (mut file, path) = NamedTempFile::new_in(&self.folder)?.keep()?;
        file.write_all(&seal(&self.secret, content)?)?;
        Ok(path)
    }

    pub(super) fn get(&self, path: &Path) -> io::Result<Vec<u8>> {
        unseal(&self.secret, std::fs::read(path)?)
    }
}

/// The ciphertext, followed by its tag and nonce.
pub fn seal(secret: &str, content: &[u8]) -> io::Result<Vec<u8>> {
    let (mut sealed, mut nonce) = (zstd::bulk::compress(content, 1)?, [0; NONCE]);
    getrandom::fill(&mut nonce).map_err(|error| io::Error::other(error.to_string()))?;
    let text = InOutBuf::from(sealed.as_mut_slice());
    let tag = cipher(secret).encrypt_inout_detached(&Nonce::from(nonce), &[], text);
    let tag = tag.map_err(|_| io::Error::other("a partition is too large; make more of them"))?;
    sealed.extend_from_slice(&tag[..]);
    sealed.extend_from_slice(&nonce);
    Ok(sealed)
}

pub fn unseal(secret: &str, mut sealed: Vec<u8>) -> io::Result<Vec<u8>> {
    let damaged = || io::Error::other("a message between the cluster's machines is damaged");
    let (rest, nonce) = sealed.split_last_chunk_mut::<NONCE>().ok_or_else(damaged)?;
    let (text, tag) = rest.split_last_chunk_mut::<TAG>().ok_or_else(damaged)?;
    let (nonce, tag) = (Nonce::from(*nonce), Tag::from(*tag));
    cipher(secret)
        .decrypt_inout_detached(&nonce, &[], InOutBuf::from(&mut *text), &tag)
        .map_err(|_| damaged())?;
    zstd::decode_all(&*text)
}

fn cipher(secret: &str) -> ChaCha20Poly1305 {
    let key: [u8; 32] = Sha256::digest(secret).into();
    ChaCha20Poly1305::new(&Key::from(key))
}

const TAG: usize = 16;
const NONCE: usize = 12;
