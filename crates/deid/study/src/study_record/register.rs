//! Finds the register of patients that a run must follow.

use std::path::{Path, PathBuf};

use medveil_deid_core::delivery::{Exports, Sealed};
use medveil_deid_core::job::Job;
use medveil_deid_core::receipt::{Contradiction, Receipt};
use medveil_deid_core::refusers::Refusers;
use medveil_deid_core::study::{MasterKey, Study};
use medveil_errors::message;
use medveil_intake::error::DatasetError;
use medveil_intake::request::Request;
use medveil_recoding::LocalRecoding;
use medveil_recoding::register::Register;
use serde_json::{Value, json};

use super::file::RecordFile;
use super::history::RegisterId;
use super::record::StoredRecord;
use crate::succession::earlier::{self, read_receipt};
use crate::succession::{lost_register, stop};

/// The state of its study from which a run starts.
#[derive(Default)]
pub(super) struct StartingState {
    pub(super) register: Sealed,
    has_labels: bool,
    has_risk: bool,
    pub(super) exports: Option<Exports>,
    /// The number of deliveries before the run's.
    pub(super) deliveries: u32,
    /// Whether the run takes the place of the last delivery.
    pub(super) replaces: bool,
    pub(super) input_bytes: u64,
}

impl StartingState {
    /// The state after the record's last delivery, or before it if the run `replaces` that.
    /// `releases` are the folders from which it takes what the record lacks.
    pub(super) fn new(
        (record, file): (&StoredRecord, Option<&RecordFile>),
        (releases, exports): (&[PathBuf], Option<Exports>),
        replaces: bool,
        request: &Request<'_>,
        job: &Job<'_>,
    ) -> Result<StartingState, DatasetError> {
        let entries = &record.history.entries;
        let (id, deliveries) = match entries.last() {
            Some(last) if replaces => (Some(&last.follows), last.delivery.number - 1),
            Some(last) => {
                (entries.iter().rev().find_map(|own| own.register.as_ref()), last.delivery.number)
            }
            None => (None, record.releases.len() as u32),
        };
        let mut start = StartingState { exports, deliveries, replaces, ..StartingState::default() };
        let sealed = id.and_then(|id| file?.read_register(&id.id)).unwrap_or_default();
        let opened: Option<Register> = sealed.open(request.study);
        let is_intact = opened.is_some();
        let mut register = opened.unwrap_or_default();
        let (imported, highest) = import(&mut register, releases, exports, request, job);
        start.has_risk = !register.memory.is_empty();
        let has_labels = register.is_binding();
        if !has_labels && id.is_some_and(|id| id.has_labels) {
            return Err(lost_register(request));
        }
        if is_intact && imported == 0 && register.deliveries == deliveries {
            return Ok(StartingState { register: sealed, has_labels, ..start });
        }
        let deliveries = deliveries.max(highest);
        register.has_other_labels |= register.deliveries + imported < deliveries;
        register.deliveries = deliveries;
        Ok(StartingState {
            register: Sealed::new(request.study, &register),
            has_labels,
            deliveries,
            ..start
        })
    }

    pub(super) fn id(&self) -> RegisterId {
        RegisterId { id: self.register.id(), has_labels: self.has_labels, has_risk: self.has_risk }
    }

    /// Notes in a receipt's entries the number of the delivery, and whom it has left out.
    pub(super) fn add_to_receipt(&self, request: &Request<'_>, utility: &mut Value, first: &str) {
        let study = request.study;
        // The shifts of groups depend on who was delivered before.
        let has_groups = study.extract().is_some_and(|all| all.index().shift_owners().is_some());
        if self.has_labels || self.has_risk || has_groups && self.deliveries > 0 {
            let entry = json!({ "number": self.deliveries + 1, "follows": self.register.id() });
            utility[first][DELIVERY] = entry;
        }
        if let Some(exclusion) = study.refusers().exclusion() {
            utility[first][EXCLUDES] = Sealed::new(study, exclusion).id().into();
        }
    }

    /// Refuses a release if a later delivery than the record knows lies beside `out`. Nothing else
    /// tells a lost record from a new study.
    pub(super) fn check_neighbours(
        &self,
        request: &Request<'_>,
        (out, own): (&Path, &Receipt),
    ) -> Result<(), DatasetError> {
        let is_unknown = |other: Receipt| {
            other.study == own.study
                && other.input_root != own.input_root
                && number(&other).is_some_and(|number| number > self.deliveries)
                && is_authentic(&other, request.key)
        };
        let unknown = neighbours(out).filter(|folder| read_receipt(folder).is_some_and(is_unknown));
        let Some(folder) = unknown.min() else { return Ok(()) };
        let reason = message!(
            "study.record",
            "the study's record is lost or outdated: it lacks the delivery in {}, whose labels \
             must not change; restore the key's `.studies` folder, or name all deliveries with \
             --earlier",
            "研究记录已丢失或过时：其中没有 {} 这次交付，而患者的标签不得改变；\
             请从备份恢复密钥旁的 `.studies` 文件夹，或用 --earlier 指定历次交付",
            folder.display()
        );
        Err(stop(request, reason))
    }
}

/// The folders and files beside the destination of a release.
pub(super) fn neighbours(out: &Path) -> impl Iterator<Item = PathBuf> {
    let entries = out.parent().and_then(|parent| parent.read_dir().ok());
    entries.into_iter().flatten().flatten().map(|entry| entry.path())
}

/// The study for checking a release, with the patients who had withdrawn by then. The result has
/// `false` if there were some, and the record beside the key lacks them.
pub fn for_check(study: Study, receipt: &Receipt, key: &MasterKey) -> (Study, bool) {
    let first = receipt.files.first().map(|file| &receipt.utility[&file.path]);
    let Some(id) = first.and_then(|first| first[EXCLUDES].as_str()) else { return (study, true) };
    let file = key.file().and_then(|path| RecordFile::new(path, key, &receipt.study));
    match file.and_then(|file| file.read_register(id)?.open(&study)) {
        Some(exclusion) => (study.without(Refusers::new(exclusion)), true),
        None => (study, false),
    }
}

/// Adds the releases in `folders` that the register lacks. Returns how many they are, and the
/// highest of their numbers.
fn import(
    register: &mut Register,
    folders: &[PathBuf],
    exports: Option<Exports>,
    request: &Request<'_>,
    job: &Job<'_>,
) -> (u32, u32) {
    let is_empty = register.roll.is_empty() && register.labels.is_empty();
    let mut releases = Vec::new();
    for folder in folders {
        let Some(receipt) = read_receipt(folder) else { continue };
        let is_own = receipt.study == request.study.id() && is_authentic(&receipt, request.key);
        if is_own && (is_empty || number(&receipt) > Some(register.deliveries)) {
            releases.push((number(&receipt), folder, receipt));
        }
    }
    releases.sort_by_key(|(number, ..)| *number);
    // Releases that were recoded afresh disagree, so only the last of them can be kept.
    let afresh = releases.partition_point(|(number, ..)| number.is_none());
    let first = afresh.min(releases.len().saturating_sub(1));
    let may_be_increments = exports != Some(Exports::Complete);
    for (at, (_, folder, receipt)) in releases.iter().enumerate() {
        if at >= first || may_be_increments {
            let held = register.roll.filtered(|_| may_be_increments);
            let class_size = class_size(receipt).filter(|_| at >= first);
            register.import(&earlier::read(folder, receipt, job), class_size);
            register.roll = held.union(std::mem::take(&mut register.roll));
        }
    }
    let releases = &releases[first..];
    (releases.len() as u32, releases.last().and_then(|(number, ..)| *number).unwrap_or(0))
}

/// The number of a delivery whose labels are frozen.
fn number(receipt: &Receipt) -> Option<u32> {
    class_size(receipt).filter(|_| receipt.has_frozen_labels())?;
    entry(receipt)["number"].as_u64().unwrap_or(1).try_into().ok()
}

fn class_size(receipt: &Receipt) -> Option<u64> {
    LocalRecoding::frozen_class_size(&receipt.plan().ok()?)
}

fn entry(receipt: &Receipt) -> &Value {
    receipt.files.first().map_or(&Value::Null, |file| &receipt.utility[&file.path][DELIVERY])
}

/// The keys in the first file's part of a receipt's `utility`.
const DELIVERY: &str = "delivery";
const EXCLUDES: &str = "excludes";

/// Whether a release has left out patients who had withdrawn.
pub(super) fn excludes(receipt: Receipt) -> bool {
    receipt.files.first().is_some_and(|file| receipt.utility[&file.path][EXCLUDES].is_string())
}

/// The patients whom a finished run has left out, as its check needs them.
pub(super) fn exclusion(request: &Request<'_>) -> Sealed {
    let register = request.study.delivery_terms().register();
    let exclusion = Some(register.withdrawals.exclusion()).filter(|it| !it.is_empty());
    exclusion.map(|it| Sealed::new(request.study, it)).unwrap_or_default()
}

pub(super) fn is_authentic(receipt: &Receipt, key: &MasterKey) -> bool {
    let study = Study::new(key, &receipt.study, receipt.suite, None);
    let found = receipt.contradictions_under(key, &study);
    !found.contains(&Contradiction::Key) && !found.contains(&Contradiction::Mac)
}
