//! Takes a posted version out of custody, checks it against the ledger, and puts it in its place.
//!
//! Files and private part are checked apart, so damage to one does not cost the other.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, BufReader};
use std::path::{Path, PathBuf};

use medveil_decisions::{Decisions, DecisionsError};
use medveil_deid_core::known_list::KnownList;
use medveil_deid_core::receipt::{Receipt, files_root};
use medveil_deid_core::study::Prf;
use medveil_ledger::state::custody::{Custody, Retirement, may_request_key};
use medveil_ledger::state::destruction::Destruction;
use medveil_ledger::state::release::Release;
use medveil_ledger::{CustodyId, Digest, ObjectRef, Versioned};

use super::private_part::PrivatePart;
use super::{LOST, held};
use crate::bundle::Contents;
use crate::custodian::Custodian;
use crate::error::{JobError, file_fault};
use crate::files::{make_private, remove};
use crate::grant::Grant;
use crate::interrupt::{Interrupt, Point};
use crate::layout::Layout;
use crate::ledger::{Ledger, LedgerError, latest};
use crate::progress::Progress;
use crate::project::precedent::delivery_id;
use crate::project::{Delivery, DeliveryId, read_receipt};
use crate::records::Records;
use crate::run::Private;
use crate::store::JobKind;
use crate::vault::Vault;

/// What custody has answered in one pass over the missing versions. Each fetch costs a
/// transaction, and one without a quorum takes a minute.
#[derive(Default)]
pub(super) struct Pass {
    absent: BTreeSet<DeliveryId>,
    is_unreachable: bool,
}

/// The places of a fetched version until it is checked.
struct Staged {
    folder: PathBuf,
    private: PathBuf,
    decisions: PathBuf,
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Restores as much of a version as custody has. Fails while custody does not answer, since
    /// going on without it could lose what it has kept.
    pub(super) fn fetch_version(
        &mut self,
        posted: &Versioned<Release>,
        grant: &Grant,
        pass: &mut Pass,
    ) -> Result<(), JobError> {
        let delivery @ (id, number) = delivery_id(posted);
        if self.is_here(posted)?
            || self.recovery.fetched.contains(&delivery)
            || pass.absent.contains(&delivery)
        {
            return Ok(());
        }
        let Some((object, kept)) = self.fetchable(posted)? else { return Ok(()) };

        // If the custodian is killed, its next start removes this folder by its prefix.
        make_private(&self.releases(id))?;
        let scratch = tempfile::Builder::new().prefix("run-").tempdir_in(self.releases(id));
        let scratch = scratch.map_err(file_fault(&self.releases(id)))?;
        let staged = Staged::within(scratch.path());
        if !pass.is_unreachable && self.may_act()? {
            let contents = Contents { folder: &staged.folder, private: Some(&staged.private) };
            match self.vault.fetch(object, kept, contents) {
                Ok(true) => return self.install(posted, grant, &staged),
                Ok(false) => {
                    pass.absent.insert(delivery);
                    return Ok(());
                }
                Err(error) => {
                    tracing::warn!(release = %id, version = number, %error, "cannot fetch");
                    pass.is_unreachable = true;
                }
            }
        }
        // An operator who knows that custody will not return can put the files in their place.
        if self.posted_receipt(posted).is_some() { Ok(()) } else { Err(held(LOST).into()) }
    }

    /// Removes what a backup holds of another attempt than the posted one.
    pub(super) fn discard_attempt(&self, posted: &Versioned<Release>) -> Result<(), JobError> {
        let (id, number) = delivery_id(posted);
        if self.is_here(posted)? || self.store.is_posted(id, number)? {
            return Ok(());
        }
        self.store.remove_frozen_labels((id, number))?;
        if self.posted_receipt(posted).is_none() {
            self.leftovers(id, number).iter().try_for_each(|path| remove(path))?;
        }
        Ok(())
    }

    /// The object and the version that hold a delivery, if the ledger gives the owner their key.
    fn fetchable(
        &self,
        posted: &Versioned<Release>,
    ) -> Result<Option<(CustodyId, u64)>, LedgerError> {
        let Some((object, kept)) = self.stored_as(posted)? else { return Ok(None) };
        if latest::<Destruction>(&self.ledger, &ObjectRef::custody(object))?.is_some() {
            return Ok(None);
        }
        let last = latest::<Custody>(&self.ledger, &object)?.map_or(0, |last| last.version);
        let retirement = latest::<Retirement>(&self.ledger, &object)?.map(|found| found.value);
        Ok(may_request_key(kept, last, retirement, self.rules()?).then_some((object, kept)))
    }

    fn install(
        &mut self,
        posted: &Versioned<Release>,
        grant: &Grant,
        staged: &Staged,
    ) -> Result<(), JobError> {
        let delivery = Delivery::posted(posted);
        let (id, number) = delivery.id();
        self.restart_next_deliveries((id, number))?;
        let part = self.read_private_part(delivery, &staged.private, &staged.decisions)?;
        if let Some(part) = &part {
            self.import_records(delivery, &part.records)?;
            self.interrupt.at(Point::Restored)?;
        }

        let receipt = posted_files(&staged.folder, delivery.root);
        if receipt.is_some() {
            let folder = self.release_folder(id, number);
            remove(&folder)?;
            move_durably(&staged.folder, &folder).map_err(file_fault(&folder))?;
            make_private(&folder)?;
            self.store.set_untraced(id, number)?;
            self.interrupt.at(Point::Restored)?;
        } else {
            tracing::warn!(release = %id, version = number, "custody has other files than posted");
        }

        // INVARIANT: a version counts as restored once it has its notes and its patients, so these
        // come last. Until then, the next start fetches it again.
        if let Some(part) = &part {
            self.place_files(delivery, part)?;
            match &receipt {
                Some(receipt) if self.are_posted(posted, receipt, part, &staged.decisions)? => {
                    let path = self.decisions_path(id, number);
                    move_durably(&staged.decisions, &path).map_err(file_fault(&path))?;
                    let notes = self.private_path(id, number);
                    self.write_sealed(delivery.dataset, &notes, &part.notes)?;
                }
                _ => tracing::warn!(release = %id, version = number, "it can answer no challenge"),
            }
            self.interrupt.at(Point::Restored)?;
            self.import_cohorts(delivery, &part.records, grant)?;
        }
        self.recovery.fetched.insert((id, number));
        Ok(())
    }

    /// Begins the deliveries again that were started while custody lacked the one before.
    fn restart_next_deliveries(&self, (id, number): DeliveryId) -> Result<(), JobError> {
        if latest::<Release>(&self.ledger, &id)?.is_some_and(|last| last.version > number) {
            return Ok(());
        }
        for mut job in self.store.open_jobs()? {
            if (job.kind, job.id) == (JobKind::Release, id.0)
                && job.version > number
                && !Progress::is_handed_in(&job)
            {
                let mut progress = Progress::of(&job)?;
                self.restart(&mut job, &mut progress)?;
            }
        }
        Ok(())
    }

    fn place_files(&self, delivery: Delivery, part: &PrivatePart) -> Result<(), JobError> {
        let (id, number) = delivery.id();
        if let Some(aliases) = &part.aliases {
            self.write_sealed(delivery.dataset, &self.aliases_path(id, number), aliases)?;
        }
        if let Some(schema) = &part.schema {
            self.write_sealed(delivery.dataset, &self.schema_path(id, number), schema.as_bytes())?;
        }
        if let Some(labels) = &part.former_labels {
            let path = self.former_labels_path(id, number);
            let written = crate::durable::write(&path, &path.with_extension("partial"), labels);
            written.map_err(file_fault(&path))?;
        }
        Ok(())
    }

    /// Whether the decisions, and the notes' list of known people, are those that the ledger binds.
    fn are_posted(
        &self,
        posted: &Versioned<Release>,
        receipt: &Receipt,
        part: &PrivatePart,
        decisions: &Path,
    ) -> Result<bool, JobError> {
        let (id, number) = delivery_id(posted);
        let notes = serde_json::from_slice::<Private>(&part.notes).ok();
        let Some((notes, root)) = notes.zip(receipt.decisions_root.as_ref()) else {
            return Ok(false);
        };
        let keys = self.release_keys(posted.value.request, posted.value.dataset)?;
        let keys = keys.knowing(notes.known.as_deref().map(KnownList::of_text));
        if keys.commitment(id, receipt.suite, Some(&root.0)) != posted.value.figures.seed {
            return Ok(false);
        }

        let study = keys.deciding(keys.study(id, receipt.suite), id, number);
        let file = File::open(decisions).map_err(file_fault(decisions))?;
        match Decisions::open(BufReader::new(file), &study, &root.0) {
            Ok(_) => Ok(true),
            Err(DecisionsError::Read(error)) => Err(file_fault(decisions)(error).into()),
            Err(_) => Ok(false),
        }
    }
}

impl Staged {
    fn within(scratch: &Path) -> Self {
        Self {
            folder: scratch.join("release"),
            private: scratch.join("private"),
            decisions: scratch.join("decisions"),
        }
    }
}

/// The receipt in a folder, if the records of its files give the posted root.
fn posted_files(folder: &Path, root: Digest) -> Option<Receipt> {
    let receipt = read_receipt(folder)?;
    let key = Prf::new(receipt.suite, &receipt.output_leaf_key);
    for file in receipt.files.iter().filter(|file| file.output.records > 0) {
        let Some(layout) = Layout::of_source(&file.format) else { continue };
        let records =
            Records::read(&folder.join(&file.path), &file.path, layout.released()).ok()?;
        if records.root(receipt.suite, &key).ok()? != file.output.root {
            return None;
        }
    }
    let files = receipt.files.iter().map(|file| (file.path.as_str(), &file.output));
    let is_posted = receipt.output_root == root.0 && files_root(receipt.suite, files) == root.0;
    is_posted.then_some(receipt)
}

/// Moves a file or folder once all its bytes are on the disk.
fn move_durably(from: &Path, to: &Path) -> io::Result<()> {
    let mut open = vec![from.to_owned()];
    while let Some(path) = open.pop() {
        if !path.is_dir() {
            File::options().write(true).open(&path)?.sync_all()?;
            continue;
        }
        for entry in fs::read_dir(&path)? {
            open.push(entry?.path());
        }
    }
    fs::rename(from, to)
}
