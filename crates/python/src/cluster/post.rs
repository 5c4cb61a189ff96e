//! The files between the driver and the workers.
//!
//! They hold values of quasi-identifiers and fingerprints of patients. So they are sealed with a
//! secret of the run, which is never on a disk: what a killed run leaves behind cannot be read.

use std::io::{ErrorKind, Write as _};
use std::path::PathBuf;

use chacha20poly1305::aead::inout::InOutBuf;
use chacha20poly1305::{AeadInOut, ChaCha20Poly1305, Key, KeyInit, Nonce, Tag};
use serde::Deserialize;
use sha2::{Digest as _, Sha256};
use tempfile::NamedTempFile;

use crate::fault::Fault;
use crate::tasks::random;

/// The folder of a run, and its secret.
#[derive(Deserialize)]
pub struct Post {
    pub folder: PathBuf,
    secret: String,
}

/// A sealed file ends with its tag and its nonce.
const TAG: usize = 16;
const NONCE: usize = 12;

impl Post {
    /// Writes a file as a whole. Another attempt of the same task may write it again.
    pub fn put(&self, name: &str, content: Vec<u8>) -> Result<(), Fault> {
        let staged = self.staged(name, content)?;
        staged.persist(self.folder.join(name)).map(drop).map_err(|it| self.unusable(&it.error))
    }

    /// Whether a file has this content. If there is none yet, it is written.
    pub fn agrees(&self, name: &str, content: &[u8]) -> Result<bool, Fault> {
        match self.staged(name, content.to_vec())?.persist_noclobber(self.folder.join(name)) {
            Ok(_) => Ok(true),
            Err(it) if it.error.kind() == ErrorKind::AlreadyExists => {
                Ok(self.get(name)? == content)
            }
            Err(it) => Err(self.unusable(&it.error)),
        }
    }

    pub fn get(&self, name: &str) -> Result<Vec<u8>, Fault> {
        let path = self.folder.join(name);
        let mut sealed = std::fs::read(&path).map_err(|error| self.unusable(&error))?;
        let damaged = || Fault::data(format!("{}: the file is damaged", path.display()));
        let (rest, nonce) = sealed.split_last_chunk_mut::<NONCE>().ok_or_else(damaged)?;
        let (text, tag) = rest.split_last_chunk_mut::<TAG>().ok_or_else(damaged)?;
        let (nonce, tag) = (Nonce::from(*nonce), Tag::from(*tag));
        self.cipher()
            .decrypt_inout_detached(&nonce, name.as_bytes(), InOutBuf::from(text), &tag)
            .map_err(|_| damaged())?;
        sealed.truncate(sealed.len() - TAG - NONCE);
        Ok(sealed)
    }

    fn staged(&self, name: &str, mut content: Vec<u8>) -> Result<NamedTempFile, Fault> {
        let drawn = random()?;
        let nonce: [u8; NONCE] = std::array::from_fn(|at| drawn[at]);
        let text = InOutBuf::from(content.as_mut_slice());
        let tag = self.cipher().encrypt_inout_detached(&Nonce::from(nonce), name.as_bytes(), text);
        let tag = tag.map_err(|_| Fault::data("a partition is too large; make more of them"))?;
        let write = || {
            let mut file = NamedTempFile::new_in(&self.folder)?;
            [&content[..], &tag[..], &nonce[..]].iter().try_for_each(|it| file.write_all(it))?;
            Ok(file)
        };
        write().map_err(|error| self.unusable(&error))
    }

    fn cipher(&self) -> ChaCha20Poly1305 {
        let key: [u8; 32] = Sha256::digest(&self.secret).into();
        ChaCha20Poly1305::new(&Key::from(key))
    }

    fn unusable(&self, error: &std::io::Error) -> Fault {
        Fault::data(format!(
            "{}: {error}; the driver and all workers must share the folder above `out`, as one \
             user",
            self.folder.display()
        ))
    }
}

/// The name of the file with the errand of a round.
pub fn errand(round: u32) -> String {
    format!("{round}.errand")
}

/// The name of the file with the answer of a partition.
pub fn answer(round: u32, partition: usize) -> String {
    format!("{round}-{partition}.answer")
}
