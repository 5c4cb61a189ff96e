//! The patients of a release, for breach notices.

use std::collections::BTreeMap;
use std::path::Path;

use medveil_deid_core::cell::identity;
use medveil_ledger::{AccountId, ReleaseId};

use crate::files::private_file;
use crate::membership::members;
use crate::persons::{Issuer, StoredIssuer as _};
use crate::store::{Store, StoreError};

/// The hospital ids of the patients selected for a version of a release, each with the handle of
/// its person if there is one. The custodian in `folder` may be running.
///
/// # Errors
/// [`StoreError`] if its database cannot be read.
pub fn release_patients(
    folder: &Path,
    release: ReleaseId,
    version: u64,
) -> Result<BTreeMap<String, Option<AccountId>>, StoreError> {
    let store = Store::read_only(&private_file(folder))?;
    let db = &store.db;
    let patient = |row: &rusqlite::Row<'_>| row.get(0).map(|id: String| identity(&id).into_owned());
    let (issuer, mut patients) = (Issuer::of_release(db, release)?, BTreeMap::new());
    for id in members(db, release, version)? {
        patients.insert(issuer.id(&id).into_owned(), None);
    }
    let mut ties = db.prepare("SELECT patient, handle FROM tie")?;
    for tie in ties.query_map([], |row| Ok((patient(row)?, AccountId(row.get(1)?))))? {
        let (id, handle) = tie?;
        for patient in store.ids_of_person(&id)? {
            patients.entry(patient).and_modify(|known| *known = known.or(Some(handle)));
        }
        patients.entry(id).and_modify(|known| *known = Some(handle));
    }
    Ok(patients)
}
