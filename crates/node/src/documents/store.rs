//! The documents of a node, in `data/documents/AUTHOR/DIGEST`.

use std::{
    io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
};

use medveil_ledger::{Digest, OrganisationId};
use medveil_protocol::document::Document;

use super::DocumentError;
use crate::{
    Refusal,
    files::{create_private, replace, sync_folder},
};

/// Documents by author. Digests are public, so a member could bind somebody else's to a request of
/// its own; it would find nothing under its name. All calls block.
#[derive(Clone, Debug)]
pub struct DocumentStore {
    folder: PathBuf,
    writing: Arc<Mutex<()>>,
}

impl DocumentStore {
    pub(crate) fn new(folder: PathBuf) -> Self {
        Self { folder, writing: Arc::default() }
    }

    /// Stores a document durably.
    ///
    /// # Errors
    /// The author's quota is used up, or the file cannot be written.
    pub fn put(&self, author: OrganisationId, document: &Document) -> Result<(), DocumentError> {
        let _writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        if self.get(author, document.digest()).is_some() {
            return Ok(());
        }
        let folder = self.folder.join(author.as_str());
        create_private(&folder)?;
        sync_folder(&self.folder).and(sync_folder(&folder))?;
        let fault = |error| Refusal::file(&folder, error);
        if usage(&folder).map_err(fault)? + document.as_bytes().len() as u64 > QUOTA {
            return Err(DocumentError::Full);
        }
        Ok(replace(&self.path(author, document.digest()), document.as_bytes()).map_err(fault)?)
    }

    /// A damaged copy counts as absent, so that it is fetched again.
    pub fn get(&self, author: OrganisationId, digest: Digest) -> Option<Document> {
        let document = match std::fs::read(self.path(author, digest)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return None,
            read => read.ok().and_then(Document::from_bytes),
        };
        document.filter(|document| document.digest() == digest).or_else(|| {
            tracing::warn!(%author, %digest, "a stored document is damaged or unreadable");
            None
        })
    }

    fn path(&self, author: OrganisationId, digest: Digest) -> PathBuf {
        self.folder.join(author.as_str()).join(digest.to_string())
    }
}

fn usage(folder: &Path) -> io::Result<u64> {
    folder.read_dir()?.map(|entry| Ok(entry?.metadata()?.len().max(MIN_CHARGE))).sum()
}

/// The bytes that a node stores for one organisation.
const QUOTA: u64 = 1 << 30;
/// Limits the number of files too.
const MIN_CHARGE: u64 = 16 << 10;
