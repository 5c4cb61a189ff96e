//! The documents of a node, in `data/documents/AUTHOR/DIGEST`.

use std::{
    collections::BTreeSet,
    io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, SystemTime},
};

use medveil_ledger::{Digest, OrganisationId};
use medveil_protocol::{
    Application,
    document::{Document, DocumentKind},
};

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

    /// Deletes drafts and their files after 30 days. The files of applications stay.
    pub(crate) fn expire_drafts(&self, now: SystemTime) {
        for entry in self.folder.read_dir().into_iter().flatten().flatten() {
            if let Ok(author) = entry.file_name().to_string_lossy().parse::<OrganisationId>()
                && let Err(error) = self.expire(author, now - DRAFT_LIFETIME)
            {
                tracing::warn!(%author, %error, "cannot delete expired drafts");
            }
        }
    }

    fn expire(&self, author: OrganisationId, before: SystemTime) -> io::Result<()> {
        let _writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        // A damaged application may list any file, so then none is deleted.
        let read = |digest| self.get(author, digest).ok_or(io::ErrorKind::InvalidData);
        let (mut old, mut recent, mut listed) = (Vec::new(), Vec::new(), BTreeSet::new());
        for entry in self.folder.join(author.as_str()).read_dir()? {
            let entry = entry?;
            let Ok(digest) = entry.file_name().to_string_lossy().parse::<Digest>() else {
                continue;
            };
            match DocumentKind::from_digest(digest) {
                Some(DocumentKind::File) if entry.metadata()?.modified()? < before => {
                    old.push(digest)
                }
                Some(DocumentKind::File) => recent.push(digest),
                Some(DocumentKind::Application) => {
                    let application = read(digest)?.decode::<Application>();
                    listed.extend(
                        application.iter().flat_map(|it| &it.documents).map(|it| it.digest),
                    );
                }
                _ => {}
            }
        }
        old.retain(|digest| !listed.contains(digest));
        // A draft is a text file that names its uploads by their digests.
        for digest in recent.into_iter().filter(|digest| !listed.contains(digest)) {
            if !old.is_empty()
                && let Ok(draft) = str::from_utf8(read(digest)?.content())
            {
                old.retain(|file| !draft.contains(&file.to_string()));
            }
        }
        old.into_iter().try_for_each(|digest| std::fs::remove_file(self.path(author, digest)))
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
const DRAFT_LIFETIME: Duration = Duration::from_secs(30 * 24 * 3600);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_file_expires_unless_an_application_or_a_recent_draft_names_it() {
        let folder = tempfile::tempdir().unwrap();
        let store = DocumentStore::new(folder.path().join("documents"));
        let (author, now) = (OrganisationId::new("institute").unwrap(), SystemTime::now());
        let put = |kind, text: &str, days: u64| {
            let document = Document::new(kind, text.as_bytes()).unwrap();
            store.put(author, &document).unwrap();
            let file =
                std::fs::File::options().write(true).open(store.path(author, document.digest()));
            file.unwrap().set_modified(now - Duration::from_secs(days * 86_400)).unwrap();
            document.digest()
        };
        let [filed, drafted, abandoned] = ["a", "b", "c"].map(|it| put(DocumentKind::File, it, 40));
        let application = serde_json::json!({
            "title": "t", "aim": "a", "investigator": "i",
            "documents": [{ "name": "a.pdf", "digest": filed }],
        });
        let application = put(DocumentKind::Application, &application.to_string(), 40);
        let recent = put(DocumentKind::File, &format!("file={drafted}"), 29);
        let expired = put(DocumentKind::File, &format!("file={abandoned}"), 31);
        store.expire_drafts(now);
        let is_kept = |digest| store.get(author, digest).is_some();
        assert_eq!([application, filed, recent, drafted].map(is_kept), [true; 4]);
        assert_eq!([expired, abandoned].map(is_kept), [false; 2]);
    }
}
