//! The shards that this member holds, and the rules for writing and reading them.
//!
//! The manifest of an object must come first. Before the version is on the ledger, the object's
//! owner sends it. Each member can store only a limited amount in this way, for at most a day.
//! Later, the manifest must be the one that the ledger names. A member accepts only segments of its
//! own shard, and only if they match the manifest.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    path::PathBuf,
    sync::{Arc, Mutex},
};

use bytes::Bytes;
use medveil_ledger::{
    CustodyId, ObjectRef, OrganisationId, Slug, Versioned,
    state::{custody::Custody as Registered, destruction::Destruction},
};
use medveil_protocol::custody::ShardCheck;
use medveil_vault::{
    Canonical as _, Digest, ObjectId,
    envelope::Subject,
    manifest::{Manifest, ManifestError},
    store::{Shredded, StoreError},
};
use serde::{Deserialize, Serialize};

use super::{
    Custody, lock,
    peers::{PeerError, object},
};
use crate::{
    Refusal, clock,
    files::{create_private, replace},
    read::ReadError,
};

/// The maximum size of a segment file, which must fit into one request.
pub(super) const MAX_SEGMENT: usize = 8 << 20;

/// The time for which an object may be stored here before it is on the ledger, in milliseconds.
const UNREGISTERED_MS: u64 = 86_400_000;

/// The number of manifests that are kept in memory.
const MANIFESTS: usize = 8;

/// The reason why a shard or manifest is not accepted or not returned.
#[derive(Debug, thiserror::Error)]
pub enum ShardError {
    /// It is not stored here.
    #[error("there is no {what}")]
    Absent {
        /// The thing asked for.
        what: &'static str,
    },
    /// Only the owner of an object may store it here.
    #[error("the object id does not match this label of {organisation}")]
    NotYours {
        /// The organisation that made the request.
        organisation: OrganisationId,
    },
    /// It is not the next version.
    #[error("version {version}, the ledger knows {latest}")]
    Version {
        version: u64,
        /// The latest one on the ledger.
        latest: u64,
    },
    /// Its destruction is ordered.
    #[error("the destruction of the object is ordered")]
    Destroyed,
    /// The manifest is invalid, or not the one on the ledger.
    #[error(transparent)]
    Manifest(#[from] ManifestError),
    /// The manifest belongs to something else, or has parameters that are not accepted.
    #[error("the manifest is {what}")]
    Unfit {
        /// The fault.
        what: &'static str,
    },
    /// Another member holds the shard.
    #[error("shard {shard} is not held here")]
    NotHeld { shard: u8 },
    /// The member has stored too many bytes here that are not on the ledger.
    #[error("the member has {bytes} bytes of unregistered uploads, and the limit is {limit}")]
    TooMuch {
        /// The number of bytes, including this object.
        bytes: u64,
        limit: u64,
    },
    /// No committee exists yet.
    #[error("there is no custody committee yet")]
    NoCommittee,
    /// The store returned an error.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The state cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The disk returned an error.
    #[error(transparent)]
    System(#[from] Refusal),
    /// The holder returned an error.
    #[error(transparent)]
    Peer(#[from] PeerError),
}

/// Objects stored here that are not on the ledger yet.
pub(super) struct Incoming {
    folder: PathBuf,
    entries: Mutex<BTreeMap<(ObjectId, u64), Entry>>,
    manifests: Mutex<Vec<Arc<Manifest>>>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    organisation: OrganisationId,
    manifest: String,
    bytes: u64,
    since_ms: u64,
}

impl Incoming {
    pub(super) fn open(folder: PathBuf) -> Result<Self, Refusal> {
        create_private(&folder)?;
        let mut entries = BTreeMap::new();
        let files = std::fs::read_dir(&folder).map_err(|error| Refusal::file(&folder, error))?;
        for file in files.flatten() {
            let name = file.file_name();
            let key = name.to_str().and_then(|name| name.split_once('-'));
            let key = key
                .and_then(|(object, version)| Some((object.parse().ok()?, version.parse().ok()?)));
            let entry = std::fs::read(file.path())
                .ok()
                .and_then(|bytes| serde_json::from_slice(&bytes).ok());
            if let (Some(key), Some(entry)) = (key, entry) {
                entries.insert(key, entry);
            }
        }
        Ok(Self { folder, entries: Mutex::new(entries), manifests: Mutex::default() })
    }

    fn get(&self, subject: &Subject) -> Option<Entry> {
        lock(&self.entries).get(&(subject.object, subject.version)).cloned()
    }

    /// Records an object, if its owner may store more here.
    fn note(&self, subject: &Subject, entry: Entry, limit: u64) -> Result<(), ShardError> {
        let mut entries = lock(&self.entries);
        let key = (subject.object, subject.version);
        let others = entries
            .iter()
            .filter(|(at, known)| **at != key && known.organisation == entry.organisation);
        let bytes = others.map(|(_, known)| known.bytes).sum::<u64>().saturating_add(entry.bytes);
        if bytes > limit {
            return Err(ShardError::TooMuch { bytes, limit });
        }
        let path = self.path(subject);
        let text = serde_json::to_vec(&entry).expect("names and numbers have a form in JSON");
        replace(&path, &text).map_err(|error| Refusal::file(&path, error))?;
        entries.insert(key, entry);
        Ok(())
    }

    fn forget(&self, subject: &Subject) {
        lock(&self.entries).remove(&(subject.object, subject.version));
        // If the file cannot be removed, it is handled at the next start.
        let _ = std::fs::remove_file(self.path(subject));
    }

    fn path(&self, subject: &Subject) -> PathBuf {
        self.folder.join(format!("{}-{}", subject.object, subject.version))
    }
}

/// The ledger's facts about a version of an object.
#[derive(Clone, Debug)]
pub(super) struct LedgerFacts {
    pub(super) registered: Option<Versioned<Registered>>,
    pub(super) latest: u64,
    pub(super) destroyed: bool,
}

impl LedgerFacts {
    pub(super) fn height(&self) -> Option<u64> {
        self.registered.as_ref().map(|registered| registered.height)
    }
}

/// The shards of this node, for other members and for people of the organisation.
#[derive(Clone, Copy, Debug)]
pub struct Shards<'c>(pub(super) &'c Custody);

impl Custody {
    /// This member's shards and, through it, those of the others.
    pub fn shards(&self) -> Shards<'_> {
        Shards(self)
    }

    /// The ledger's facts about a version.
    pub(super) async fn ledger_facts(&self, subject: &Subject) -> Result<LedgerFacts, ReadError> {
        let (node, object) = (self.agent().node(), object(subject));
        let latest = node.latest::<Registered>(&object).await?;
        let number = latest.as_ref().map_or(0, |latest| latest.version);
        let registered = match latest {
            Some(latest) if latest.version == subject.version => Some(latest),
            Some(_) if subject.version < number => node.version(&object, subject.version).await?,
            _ => None,
        };
        let destroyed = node.latest::<Destruction>(&ObjectRef::custody(object)).await?.is_some()
            || subject.version <= self.last_retired(object).await?;
        Ok(LedgerFacts { registered, latest: number, destroyed })
    }

    /// The manifest of an object that is stored here. It comes from the ledger or, before that,
    /// from its owner.
    pub(super) async fn manifest_here(
        &self,
        subject: &Subject,
        known: &LedgerFacts,
    ) -> Result<Arc<Manifest>, ShardError> {
        let absent = ShardError::Absent { what: "manifest" };
        let digest = match &known.registered {
            Some(registered) => Digest(registered.value.manifest.0),
            None => {
                let entry = self.0.incoming.get(subject).ok_or(absent)?;
                entry.manifest.parse().map_err(|_| ShardError::Absent { what: "manifest" })?
            }
        };
        let cached = lock(&self.0.incoming.manifests)
            .iter()
            .find(|manifest| manifest.subject() == *subject && manifest.digest() == digest)
            .cloned();
        if let Some(manifest) = cached {
            return Ok(manifest);
        }
        let manifest = match self.0.store.manifest(subject, &digest).await {
            Err(StoreError::Absent { .. }) => return Err(ShardError::Absent { what: "manifest" }),
            manifest => manifest?,
        };
        Ok(self.remember(manifest))
    }

    /// Keeps a manifest in memory, since every request for a segment needs it.
    pub(super) fn remember(&self, manifest: Manifest) -> Arc<Manifest> {
        let manifest = Arc::new(manifest);
        let mut manifests = lock(&self.0.incoming.manifests);
        manifests.truncate(MANIFESTS - 1);
        manifests.insert(0, manifest.clone());
        manifest
    }

    /// The shard that this member holds.
    pub(super) fn own_shard(
        &self,
        subject: &Subject,
        total: u8,
        known: &LedgerFacts,
    ) -> Option<u8> {
        let member = self.0.secrets.key().member();
        self.placement(subject, total, known.height())?.shard_of(&member)
    }

    /// Records that an object is now on the ledger.
    pub(super) async fn registered(
        &self,
        subject: &Subject,
        manifest: &Digest,
    ) -> Result<(), ShardError> {
        if let Some(entry) = self.0.incoming.get(subject) {
            if entry.manifest != manifest.to_string() {
                self.shred(subject).await?;
            }
            self.0.incoming.forget(subject);
        }
        Ok(())
    }

    /// Deletes all files of an object on this node.
    pub(super) async fn shred(&self, subject: &Subject) -> Result<Shredded, StoreError> {
        lock(&self.0.incoming.manifests).retain(|manifest| manifest.subject() != *subject);
        lock(&self.0.checked).remove(&(subject.object, subject.version));
        let shredded = self.0.store.shred(subject).await?;
        self.0.incoming.forget(subject);
        Ok(shredded)
    }

    /// Deletes objects that were not registered in time.
    pub(super) async fn sweep(&self) -> Result<(), ShardError> {
        let now = clock::now_ms();
        let waiting: Vec<Subject> = lock(&self.0.incoming.entries)
            .iter()
            .filter(|(_, entry)| entry.since_ms.saturating_add(UNREGISTERED_MS) < now)
            .map(|((object, version), _)| Subject { object: *object, version: *version })
            .collect();
        for subject in waiting {
            match self.ledger_facts(&subject).await?.registered {
                Some(registered) => {
                    self.registered(&subject, &Digest(registered.value.manifest.0)).await?
                }
                None => drop(self.shred(&subject).await?),
            }
        }
        Ok(())
    }
}

impl Shards<'_> {
    /// Accepts the manifest of an object from its owner.
    ///
    /// # Errors
    /// [`ShardError`] if it is not accepted.
    pub async fn offer(
        &self,
        owner: OrganisationId,
        subject: &Subject,
        label: Slug,
        bytes: &[u8],
    ) -> Result<(), ShardError> {
        let custody = self.0;
        if CustodyId::derive(custody.chain(), owner, label) != object(subject) {
            return Err(ShardError::NotYours { organisation: owner });
        }
        let manifest = Manifest::decode(bytes).map_err(ManifestError::from)?;
        if manifest.subject() != *subject {
            return Err(ShardError::Unfit { what: "of another object" });
        }
        let layout = manifest.layout();
        if layout.segment_bytes(0) > MAX_SEGMENT {
            return Err(ShardError::Unfit { what: "one of segments that are too large" });
        }
        let known = custody.ledger_facts(subject).await?;
        if known.destroyed {
            return Err(ShardError::Destroyed);
        }
        if let Some(registered) = &known.registered {
            Manifest::check(bytes, &Digest(registered.value.manifest.0))?;
            return Ok(custody.0.store.put_manifest(&manifest).await?);
        }
        if subject.version != known.latest + 1 {
            return Err(ShardError::Version { version: subject.version, latest: known.latest });
        }
        if custody.roster().is_none() {
            return Err(ShardError::NoCommittee);
        }
        let digest = manifest.digest().to_string();
        if custody.0.incoming.get(subject).is_some_and(|entry| entry.manifest != digest) {
            custody.shred(subject).await?;
        }
        let limit = custody.0.settings.incoming_mib.get().saturating_mul(1 << 20);
        let entry = Entry {
            organisation: owner,
            manifest: digest,
            bytes: layout.shard_bytes(),
            since_ms: clock::now_ms(),
        };
        custody.0.incoming.note(subject, entry, limit)?;
        Ok(custody.0.store.put_manifest(&manifest).await?)
    }

    /// Accepts a segment of this member's shard from the object's owner.
    ///
    /// # Errors
    /// [`ShardError`] if it is not accepted. Nothing is then stored.
    pub async fn put(
        &self,
        owner: OrganisationId,
        subject: &Subject,
        shard: u8,
        segment: u64,
        bytes: Bytes,
    ) -> Result<(), ShardError> {
        let custody = self.0;
        let known = custody.ledger_facts(subject).await?;
        if known.destroyed {
            return Err(ShardError::Destroyed);
        }
        let of = match &known.registered {
            Some(registered) => Some(registered.value.organisation),
            None => custody.0.incoming.get(subject).map(|entry| entry.organisation),
        };
        if of != Some(owner) {
            return Err(ShardError::NotYours { organisation: owner });
        }
        let manifest = custody.manifest_here(subject, &known).await?;
        if custody.own_shard(subject, manifest.scheme().total(), &known) != Some(shard) {
            return Err(ShardError::NotHeld { shard });
        }
        Ok(custody.0.store.put_checked(&manifest, shard, segment, bytes).await?)
    }

    /// The manifest that is stored here.
    ///
    /// # Errors
    /// [`ShardError`] if there is none.
    pub async fn manifest(&self, subject: &Subject) -> Result<Vec<u8>, ShardError> {
        let known = self.0.ledger_facts(subject).await?;
        Ok(self.0.manifest_here(subject, &known).await?.encode())
    }

    /// Reads bytes of a segment that is stored here.
    ///
    /// # Errors
    /// [`ShardError`] if there are none.
    pub async fn read(
        &self,
        subject: &Subject,
        shard: u8,
        segment: u64,
        range: Range<usize>,
    ) -> Result<Bytes, ShardError> {
        if range.is_empty() || range.len() > MAX_SEGMENT {
            return Err(ShardError::Absent { what: "such range" });
        }
        match self.0.0.store.read(subject, shard, segment, range).await {
            Err(StoreError::Absent { .. }) => Err(ShardError::Absent { what: "segment" }),
            read => Ok(read?),
        }
    }

    /// The segments of a shard that are stored here, according to the store and the last check.
    /// Wrong segments that were not rebuilt do not count.
    ///
    /// # Errors
    /// [`ShardError`] if the store cannot be read.
    pub async fn held(&self, subject: &Subject, shard: u8) -> Result<BTreeSet<u64>, ShardError> {
        let mut held = match self.0.0.store.segments(subject, shard).await {
            Err(StoreError::Absent { .. }) => BTreeSet::new(),
            held => held?,
        };
        if let Some(checked) = lock(&self.0.0.checked).get(&(subject.object, subject.version)) {
            held.retain(|segment| !checked.missing.contains(segment));
        }
        Ok(held)
    }

    /// The holder of each shard of a registered object.
    ///
    /// # Errors
    /// [`ShardError`] if the ledger or the manifest cannot be read.
    pub async fn holders(
        &self,
        subject: &Subject,
    ) -> Result<BTreeMap<u8, Option<OrganisationId>>, ShardError> {
        let known = self.0.ledger_facts(subject).await?;
        let manifest = self.any_manifest(subject).await?;
        Ok(self.0.holders(subject, manifest.scheme().total(), known.height()))
    }

    /// Reads this member's shard of an object again and rebuilds lost or wrong segments.
    ///
    /// # Errors
    /// [`ShardError`] if it cannot be checked.
    pub async fn check(&self, subject: &Subject) -> Result<ShardCheck, ShardError> {
        self.0.check(subject, true).await
    }
}
