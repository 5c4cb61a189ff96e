//! Connects the records of studies with the [accounts](crate::recipients) of their recipients.

use medveil_deid_core::delivery::{Labels, OtherStudy};
use medveil_deid_core::receipt::Receipt;
use medveil_deid_core::study::MasterKey;
use medveil_errors::{Message, message};
use medveil_intake::request::Request;
use medveil_recoding::register::{Register, Roll};

use super::file::{RecordFile, RecordState};
use super::folder::hex;
use super::history::Delivery;
use super::receipts;
use super::record::StoredRecord;
use super::register::is_authentic;
use crate::recipients::{Accounts, Disclosure, Kind, Release};
use crate::succession::other_studies::lost;
use crate::succession::recodes;

/// The deliveries in all records of a key, from the oldest.
pub(crate) fn deliveries(accounts: &Accounts, key: &MasterKey) -> Vec<Disclosure> {
    let mut all = Vec::new();
    for study in RecordFile::studies(accounts.folder().key_file()) {
        let Some((_, record)) = read(accounts, key, &study) else { continue };
        let left = record.history.entries.iter().filter(|entry| !entry.delivery.draft);
        let recipient = &record.history.recipient;
        all.extend(
            left.map(|entry| {
                disclosure(&study, recipient.clone(), &entry.delivery, (false, false))
            }),
        );
    }
    all.sort_by(|one, other| one.time.cmp(&other.time));
    all
}

/// The entry of the accounts for a delivery. `has_earlier` says that `--earlier` was given.
pub(super) fn disclosure(
    study: &str,
    recipient: Option<String>,
    delivery: &Delivery,
    (covers_other_studies, has_earlier): (bool, bool),
) -> Disclosure {
    let release = Release {
        study: study.to_owned(),
        number: delivery.number,
        patients: delivery.counts.map(|counts| counts.patients),
        risk: delivery.risk,
        knows: delivery.knows,
        recodes: delivery.counts.is_some_and(|counts| counts.labels != Labels::NotRecoded),
        covers_other_studies,
        stands_alone: !has_earlier
            && delivery.counts.is_some_and(|own| own.labels == Labels::Afresh),
    };
    Disclosure::new(
        recipient,
        delivery.time.clone(),
        delivery.release.clone(),
        Kind::Release(release),
    )
}

/// The entries for the releases of a run's study that `--earlier` names.
pub(super) fn recovered(request: &Request<'_>, recipient: Option<&String>) -> Vec<Disclosure> {
    let study = request.study.id();
    let left = receipts(request.earlier, study);
    let left = left.filter(|receipt| !receipt.draft && is_authentic(receipt, request.key));
    let entry = |(number, receipt): (u32, Receipt)| {
        let recodes = receipt.plan().is_ok_and(|plan| recodes(&plan));
        let release = Release { study: study.to_owned(), number, recodes, ..Release::default() };
        let id = hex(&receipt.mac[..8]);
        Disclosure::new(recipient.cloned(), String::new(), id, Kind::Release(release))
    };
    (1..).zip(left).map(entry).collect()
}

/// The registers of the studies that have these `latest` deliveries.
pub(crate) fn studies(
    accounts: &Accounts,
    key: &MasterKey,
    latest: Vec<&Disclosure>,
) -> Result<Vec<OtherStudy>, Message> {
    let mut all = Vec::new();
    for (entry, release) in latest.into_iter().filter_map(|own| Some((own, own.release()?))) {
        let lost = || lost(&release.study.escape_debug().to_string());
        let found = read(accounts, key, &release.study);
        let (file, record) =
            found.filter(|(_, own)| own.releases.contains(&entry.id)).ok_or_else(lost)?;
        let ids = record.history.entries.iter().filter_map(|own| own.register.as_ref());
        if let Some(last) = ids.map(|own| &own.id).next_back().filter(|id| !id.is_empty()) {
            let register = file.read_register(last).ok_or_else(lost)?;
            all.push(OtherStudy {
                study: file.study().clone(),
                register,
                recodes: release.recodes,
            });
        }
    }
    Ok(all)
}

/// The patients whom the recipient of a study holds.
pub(crate) fn roll(other: &OtherStudy) -> Option<Roll> {
    other.register.open::<Register>(&other.study).map(|register| register.roll)
}

/// Whether the record of its study has a delivery.
pub(crate) fn is_recorded(accounts: &Accounts, key: &MasterKey, entry: &Disclosure) -> bool {
    let record = entry.release().and_then(|release| read(accounts, key, &release.study));
    record.is_some_and(|(_, record)| record.releases.contains(&entry.id))
}

/// Refuses the next delivery of a study if its `record` lacks the last one that has left.
pub(super) fn check_record(
    accounts: &Accounts,
    study: &str,
    record: &StoredRecord,
) -> Result<(), Message> {
    let last = accounts.deliveries(study).last().filter(|own| !own.is_lost && !own.is_destroyed);
    let missing = last.filter(|entry| !record.releases.contains(&entry.id));
    let Some(Release { number, .. }) = missing.and_then(Disclosure::release) else { return Ok(()) };
    Err(message!(
        "study.record",
        "the study's record is lost or outdated: it lacks delivery {number}; restore the key's \
         `.studies` folder, or name all deliveries with --earlier",
        "研究记录已丢失或过时：其中没有第 {number} 次交付；\
         请从备份恢复密钥旁的 `.studies` 文件夹，或用 --earlier 指定历次交付"
    ))
}

fn read(accounts: &Accounts, key: &MasterKey, study: &str) -> Option<(RecordFile, StoredRecord)> {
    let file = RecordFile::new(accounts.folder().key_file(), key, study)?;
    let RecordState::Record(record) = file.read() else { return None };
    Some((file, *record))
}
