//! The private part of a version: all that only its owner knows about it.
//!
//! ```text
//!  sealed( format | PrivatePart | decisions | zeros )
//! ```
//!
//! It goes into custody in the version's [bundle](crate::bundle), so the manifest on the ledger
//! binds it before the post. Its key follows from the dataset's key, and not from the release's
//! secrets, which an auditor learns. A recipient sees only its length, and that is rounded.

use std::fs::{self, File};
use std::io::{self, BufReader, Read as _};
use std::path::{Path, PathBuf};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_ledger::{Digest, ReleaseId};
use medveil_scratch::{Content, Seal, SealKey, Storage};

use super::records::DatabaseRecords;
use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError, file_fault};
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::Ledger;
use crate::project::{Delivery, DeliveryId};
use crate::reason::Reason;
use crate::vault::Vault;

/// It is stored, so a change of its fields needs a new [`FORMAT`].
#[derive(BorshSerialize, BorshDeserialize)]
pub(super) struct PrivatePart {
    delivery: DeliveryId,
    root: Digest,
    pub(super) records: DatabaseRecords,
    /// The contents of the files beside the version's folder.
    pub(super) notes: Vec<u8>,
    pub(super) aliases: Option<Vec<u8>>,
    pub(super) former_labels: Option<Vec<u8>>,
    /// The registered schema of the source. Another program may not infer the same.
    pub(super) schema: Option<String>,
    /// The decisions follow, since they may be too large for memory.
    decisions_bytes: u64,
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// The private part, while it waits for custody.
    pub(crate) fn private_part_path(&self, id: ReleaseId, version: u64) -> PathBuf {
        self.releases(id).join(format!("{version}.part"))
    }

    /// The schema from a fetched private part, for a copy of the source that may come later.
    pub(crate) fn schema_path(&self, id: ReleaseId, version: u64) -> PathBuf {
        self.releases(id).join(format!("{version}.schema"))
    }

    pub(crate) fn write_private_part(
        &self,
        delivery: Delivery,
        grant: &Grant,
    ) -> Result<(), JobError> {
        let (id, number) = delivery.id();
        let (notes, decisions) = (self.private_path(id, number), self.decisions_path(id, number));
        let versions = self.store.versions(self.dataset(delivery.dataset)?.0.label)?;
        let source = versions.into_iter().find(|(noted, ..)| *noted == delivery.dataset_version);
        let part = PrivatePart {
            delivery: (id, number),
            root: delivery.root,
            aliases: self.note_aliases(delivery, grant)?,
            records: self.export_records(delivery, grant)?,
            notes: medveil_scratch::read(&notes).map_err(file_fault(&notes))?,
            former_labels: fs::read(self.former_labels_path(id, number)).ok(),
            schema: source.map(|(.., schema)| schema),
            decisions_bytes: fs::metadata(&decisions).map_or(0, |file| file.len()),
        };

        let storage = Storage::Lasting(self.private_part_key(delivery)?);
        let path = self.private_part_path(id, number);
        Ok(part.write(&decisions, &storage, &path).map_err(file_fault(&path))?)
    }

    /// Reads the private part of a posted delivery, and writes its decisions into a file. `None`
    /// if it is missing, damaged, or that of another delivery.
    pub(super) fn read_private_part(
        &self,
        delivery: Delivery,
        path: &Path,
        decisions: &Path,
    ) -> Result<Option<PrivatePart>, JobError> {
        // Deriving the key lets this process read what it has sealed.
        self.private_part_key(delivery)?;
        let mut out = File::create(decisions).map_err(file_fault(decisions))?;
        let fault = match PrivatePart::read(path, &mut out) {
            Ok(part) if (part.delivery, part.root) == (delivery.id(), delivery.root) => {
                return Ok(Some(part));
            }
            Ok(_) => "it belongs to another delivery".to_owned(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => "there is none".to_owned(),
            Err(error) if error.kind() == io::ErrorKind::InvalidData => error.to_string(),
            Err(error) => return Err(file_fault(decisions)(error).into()),
        };
        let (release, version) = delivery.id();
        tracing::warn!(%release, version, fault, "a private part in custody cannot be used");
        Ok(None)
    }

    /// Finds the pseudonyms of a project's delivery, and keeps them for the time after its post.
    fn note_aliases(&self, delivery: Delivery, grant: &Grant) -> Result<Option<Vec<u8>>, JobError> {
        if !self.is_project(grant)? {
            return Ok(None);
        }
        let Some(aliases) = self.find_aliases(delivery)? else { return Ok(None) };
        let bytes =
            borsh::to_vec(&aliases).map_err(|error| CustodianError::Job(error.to_string()))?;
        let (id, number) = delivery.id();
        self.write_sealed(delivery.dataset, &self.aliases_path(id, number), &bytes)?;
        Ok(Some(bytes))
    }

    fn private_part_key(&self, delivery: Delivery) -> Result<SealKey, Reason> {
        let (_, study) = self.dataset(delivery.dataset)?;
        let (id, _) = delivery.id();
        Ok(SealKey::new(&study.subkey(&["private-part", &id.to_string()])))
    }
}

impl PrivatePart {
    /// Writes the file, as a whole or not at all.
    fn write(&self, decisions: &Path, storage: &Storage, path: &Path) -> io::Result<()> {
        let partial = path.with_extension("partial");
        let mut out = storage.create(&partial)?;
        borsh::to_writer(&mut out, &(FORMAT, self))?;
        if self.decisions_bytes > 0 {
            io::copy(&mut File::open(decisions)?, &mut out)?;
        }
        let length = borsh::object_length(&(FORMAT, self))? as u64 + self.decisions_bytes;
        io::copy(&mut io::repeat(0).take(padded(length) - length), &mut out)?;
        out.finish()?.sync_all()?;
        fs::rename(&partial, path)
    }

    fn read(path: &Path, decisions: &mut File) -> io::Result<PrivatePart> {
        // A file that is not sealed would be read as it is, whoever has written it.
        if Seal::of(path)? != Seal::Readable {
            return Err(invalid("it is not sealed under the dataset's key"));
        }
        let mut content = BufReader::new(Content::open(path)?);
        if u8::deserialize_reader(&mut content)? != FORMAT {
            return Err(invalid("a later version of Medveil has written it"));
        }
        let part = PrivatePart::deserialize_reader(&mut content)?;
        io::copy(&mut (&mut content).take(part.decisions_bytes), decisions)?;
        // Each page has its own tag, so a change shows only where it is read.
        io::copy(&mut content, &mut io::sink())?;
        Ok(part)
    }
}

/// Rounds a length up by at most a sixteenth, or to 16 KiB. So a recipient who compares two
/// deliveries learns nothing of the patient who has left.
fn padded(length: u64) -> u64 {
    length.next_multiple_of((length.next_power_of_two() / 32).max(16 << 10))
}

fn invalid(fault: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, fault)
}

const FORMAT: u8 = 1;
