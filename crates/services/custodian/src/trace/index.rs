//! The index of one delivery's pseudonyms, its file, and proofs that a pseudonym is in it.

use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, BufWriter, Read as _, Write as _};
use std::path::{Path, PathBuf};

use medveil_deid_core::merkle::{Builder, Hash, Tree, head_of_path};
use medveil_deid_core::study::Suite;
use medveil_ledger::action::AuditNotarise;
use medveil_ledger::state::trail::{Reason, Step};
use medveil_ledger::{Digest, ObjectRef, OrganisationId, ReleaseId, RequestId};
use serde::{Deserialize, Serialize};

use crate::error::{CustodianError, file_fault};
use crate::files::make_private;

/// The name of the format of an index's file.
const FORMAT: &str = "medveil-trace-index-v1";

/// The beginning of a pseudonym's salted hash.
pub(super) type Tag = [u8; 16];

/// What the ledger binds of an index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Commitment {
    /// The release.
    pub release: ReleaseId,
    /// The version of the release.
    pub delivery: u64,
    /// The number of pseudonyms.
    pub count: u64,
    /// The most characters with which all pseudonyms of a column begin. They prove nothing.
    pub prefix: u64,
    /// Whether other releases of a study share the patients' pseudonyms.
    pub linked: bool,
    salt: Digest,
    root: Digest,
}

/// The proof that a pseudonym is in an index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Inclusion {
    /// The pseudonym in upper case, without hyphens and leading zeros.
    pub pseudonym: String,
    position: u64,
    path: Vec<Digest>,
}

impl Commitment {
    /// Commits to tags, which must be sorted.
    pub(super) fn new(
        (release, delivery): (ReleaseId, u64),
        salt: Digest,
        tags: &[Tag],
        prefix: u64,
        linked: bool,
    ) -> Self {
        let mut tree = Builder::new(Suite::International);
        tags.iter().for_each(|tag| tree.push(leaf(tag)));
        let (count, root) = (tags.len() as u64, Digest(tree.root()));
        Commitment { release, delivery, count, prefix, linked, salt, root }
    }

    /// The note on the ledger. It has its own audit log, whose name nobody can guess beforehand.
    pub fn note(&self) -> AuditNotarise {
        let numbers = [self.delivery, self.count, self.prefix, self.linked.into()];
        let numbers = numbers.map(u64::to_be_bytes).concat();
        let parts: [&[u8]; 4] = [&self.release.0, &self.salt.0, &self.root.0, &numbers];
        let details = Digest::of("medveil/trace-index/1", &parts);
        let object = ObjectRef::external(details);
        AuditNotarise { object, step: Step::Deidentify, reason: Reason::Audit, details }
    }

    /// Whether a proof leads to the root.
    pub fn includes(&self, proof: &Inclusion) -> bool {
        let path: Vec<Hash> = proof.path.iter().map(|digest| digest.0).collect();
        let leaf = leaf(&self.tag(&proof.pseudonym));
        head_of_path(Suite::International, leaf, proof.position, self.count, &path)
            == Some(self.root.0)
    }

    pub(super) fn tag(&self, pseudonym: &str) -> Tag {
        tag(self.salt, pseudonym)
    }

    pub(super) fn salt(&self) -> Digest {
        self.salt
    }
}

pub(super) fn tag(salt: Digest, pseudonym: &str) -> Tag {
    let hash = Digest::of("medveil/trace-tag/1", &[&salt.0, pseudonym.as_bytes()]);
    std::array::from_fn(|at| hash.0[at])
}

fn leaf(tag: &Tag) -> Hash {
    Digest::of("medveil/trace-leaf/1", &[tag]).0
}

/// The first line of an index's file. The sorted tags follow it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Header {
    format: String,
    pub(super) commitment: Commitment,
    /// The request, with its contract as `OWNER/LABEL`, and the organisation that made it.
    pub(super) request: RequestId,
    pub(super) contract: String,
    pub(super) recipient: OrganisationId,
}

impl Header {
    pub(super) fn new(
        commitment: Commitment,
        request: RequestId,
        contract: String,
        recipient: OrganisationId,
    ) -> Self {
        Header { format: FORMAT.into(), commitment, request, contract, recipient }
    }

    /// Reads the header of a file, and returns the reader of the rest.
    pub(super) fn read(path: &Path) -> Result<(Self, BufReader<File>), CustodianError> {
        let read = || {
            let (mut file, mut line) = (BufReader::new(File::open(path)?), Vec::new());
            file.read_until(b'\n', &mut line)?;
            let header = serde_json::from_slice::<Header>(&line).ok();
            Ok((header.filter(|header| header.format == FORMAT).ok_or_else(damaged)?, file))
        };
        read().map_err(file_fault(path))
    }
}

/// The hashed pseudonyms of a delivery.
pub(super) struct Index {
    pub(super) header: Header,
    pub(super) tags: Vec<Tag>,
}

impl Index {
    /// The folder of all indexes.
    pub(super) fn folder(home: &Path) -> PathBuf {
        home.join("traces")
    }

    pub(super) fn path(home: &Path, release: ReleaseId, delivery: u64) -> PathBuf {
        Self::folder(home).join(format!("{release}-{delivery}.index"))
    }

    pub(super) fn read(path: &Path) -> Result<Self, CustodianError> {
        let ((header, mut file), mut bytes) = (Header::read(path)?, Vec::new());
        file.read_to_end(&mut bytes).map_err(file_fault(path))?;
        let (tags, rest) = bytes.as_chunks();
        if !rest.is_empty() || tags.len() as u64 != header.commitment.count || !tags.is_sorted() {
            return Err(file_fault(path)(damaged()));
        }
        Ok(Index { header, tags: tags.to_vec() })
    }

    /// Writes the file, as a whole or not at all.
    pub(super) fn write(&self, home: &Path) -> Result<(), CustodianError> {
        make_private(&Self::folder(home))?;
        let Commitment { release, delivery, .. } = self.header.commitment;
        let path = Self::path(home, release, delivery);
        let write = || {
            let partial = path.with_extension("partial");
            let mut file = BufWriter::new(File::create(&partial)?);
            serde_json::to_writer(&mut file, &self.header)?;
            file.write_all(b"\n")?;
            file.write_all(self.tags.as_flattened())?;
            file.into_inner()?.sync_all()?;
            fs::rename(&partial, &path)
        };
        write().map_err(file_fault(&path))
    }

    /// The proofs for those of the pseudonyms that are in the index.
    pub(super) fn prove(&self, pseudonyms: &[String]) -> Vec<Inclusion> {
        let tree = Tree::new(Suite::International, self.tags.iter().map(leaf).collect());
        let prove = |pseudonym: &String| {
            let position = self.tags.binary_search(&self.header.commitment.tag(pseudonym)).ok()?;
            let path = tree.path(position as u64)?.into_iter().map(Digest).collect();
            Some(Inclusion { pseudonym: pseudonym.clone(), position: position as u64, path })
        };
        pseudonyms.iter().filter_map(prove).collect()
    }
}

fn damaged() -> io::Error {
    io::Error::other("the index of pseudonyms is damaged, or of a later version")
}
