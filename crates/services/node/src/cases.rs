//! Statements about incidents, as `node-records/cases/ORGANISATION/ID.json`. Revisions are only
//! added, since the ledger may hold the digest of any of them. All calls block.

use std::{
    collections::BTreeMap,
    path::PathBuf,
    sync::{Mutex, PoisonError},
};

use medveil_custodian::register::{RegisterError, patient_with_handle};
use medveil_custodian::store::StoreError;
use medveil_deid_core::cell::identity;
use medveil_ledger::{AccountId, Digest, OrganisationId, ReleaseId};
use medveil_protocol::{CaseFile, CaseRevision, build};

use crate::{Node, Refusal, files::create_private, json_file};

/// The cases of one organisation.
#[derive(Clone, Debug)]
pub struct Cases(PathBuf);

/// Why a revision was not stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rejection {
    /// It does not follow the latest revision.
    Outdated,
    /// The author has 200 cases, or the case has 50 revisions.
    Full,
}

impl Node {
    /// The cases that an organisation keeps on this node.
    pub fn cases(&self, organisation: OrganisationId) -> Cases {
        Cases(self.data().join("cases").join(organisation.as_str()))
    }

    /// See [`medveil_custodian::release_patients()`]. Empty if the node has no custodian.
    ///
    /// # Errors
    /// [`StoreError`] if the custodian's database cannot be read.
    pub fn release_patients(
        &self,
        release: ReleaseId,
        version: u64,
    ) -> Result<BTreeMap<String, Option<AccountId>>, StoreError> {
        let Some(folder) = self.custodian_folder() else { return Ok(BTreeMap::new()) };
        medveil_custodian::release_patients(folder, release, version)
    }

    /// The hospital's id of the patient with a handle, in the form of [`Node::release_patients`].
    ///
    /// # Errors
    /// [`RegisterError`] if the custodian's database cannot be read.
    pub fn record_number(&self, handle: AccountId) -> Result<Option<String>, RegisterError> {
        let Some(folder) = self.custodian_folder() else { return Ok(None) };
        Ok(patient_with_handle(folder, handle)?.map(|id| identity(&id).into_owned()))
    }
}

impl Cases {
    /// A case with all its revisions.
    ///
    /// # Errors
    /// [`Refusal`] if its file is unreadable.
    pub fn get(&self, id: Digest) -> Result<Option<CaseFile>, Refusal> {
        json_file::read(&self.path(id), FORMAT)
    }

    /// All cases, without their earlier revisions.
    ///
    /// # Errors
    /// [`Refusal`] if a file is unreadable.
    pub fn list(&self) -> Result<Vec<CaseFile>, Refusal> {
        let (mut cases, fault) = (Vec::new(), |error| Refusal::file(&self.0, error));
        if !self.0.exists() {
            return Ok(cases);
        }
        for entry in self.0.read_dir().map_err(fault)? {
            let path = entry.map_err(fault)?.path();
            if path.extension().is_some_and(|extension| extension == "json")
                && let Some(mut case) = json_file::read::<CaseFile>(&path, FORMAT)?
            {
                case.earlier = Vec::new();
                cases.push(case);
            }
        }
        Ok(cases)
    }

    /// Opens a case or adds a revision.
    ///
    /// # Errors
    /// [`Refusal`] if a file cannot be read or written.
    pub fn save(
        &self,
        id: Digest,
        author: AccountId,
        latest: CaseRevision,
    ) -> Result<Result<CaseFile, Rejection>, Refusal> {
        static WRITING: Mutex<()> = Mutex::new(());
        let _writing = WRITING.lock().unwrap_or_else(PoisonError::into_inner);
        let (author, earlier) = match self.get(id)? {
            Some(case) => (case.author, [case.earlier, vec![case.latest]].concat()),
            None => (author, Vec::new()),
        };
        if latest.number as usize != earlier.len() + 1 {
            return Ok(Err(Rejection::Outdated));
        }
        // The limit is per author, so that a stolen key cannot block its own case.
        let others = self.list()?.iter().filter(|it| it.author == author && it.id != id).count();
        if earlier.len() >= MAX_REVISIONS || others >= MAX_CASES {
            return Ok(Err(Rejection::Full));
        }
        let case = build!(CaseFile { id, author, latest, earlier });
        create_private(&self.0)?;
        json_file::write(&self.path(id), FORMAT, &case)?;
        Ok(Ok(case))
    }

    fn path(&self, id: Digest) -> PathBuf {
        self.0.join(format!("{id}.json"))
    }
}

const FORMAT: u64 = 1;
const MAX_CASES: usize = 200;
const MAX_REVISIONS: usize = 50;
