//! The batches that the members have evaluated for one dataset in one study.
//!
//! Each batch is a file with its outputs, and with the members' answers for an auditor. So a
//! patient is paid for once, whatever the number of releases and versions.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, BufReader};
use std::path::{Path, PathBuf};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::study::{Prf, Study};
use medveil_ledger::state::study::batch_digest;
use medveil_ledger::{DatasetId, Digest};
use medveil_quorum::oprf::Output;

use super::identities::Identity;
use super::tokens::token;
use crate::error::{CustodianError, file_fault};
use crate::files::make_private;
use crate::openings::OpenedBatch;

/// The evaluations of a dataset's patients.
pub(super) struct Evaluations {
    folder: PathBuf,
    /// Inputs are found by their digests under the dataset's key.
    digests: Prf,
    known: BTreeMap<[u8; 32], (Digest, Evaluated)>,
}

/// The evaluation of one input.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(super) struct Evaluated {
    /// Its place in its batch.
    pub(super) at: u32,
    pub(super) blind: [u8; 32],
    pub(super) output: Output,
}

/// The first part of a batch's file. The [`OpenedBatch`] follows it.
type Entries = Vec<([u8; 32], Evaluated)>;

impl Evaluations {
    /// Reads those that are in a custodian's folder. `key` is the study of the dataset's leaves.
    pub(super) fn open(
        home: &Path,
        dataset: DatasetId,
        key: &Study,
        study: Digest,
    ) -> Result<Self, CustodianError> {
        let folder = folder_of(home, dataset, study);
        let mut known = BTreeMap::new();
        for batch in batches_in(&folder)? {
            let entries = read::<Entries>(&folder.join(batch.to_string()))?.into_iter();
            known.extend(entries.map(|(digest, evaluated)| (digest, (batch, evaluated))));
        }
        Ok(Self { folder, digests: key.prf(&["linkage", "inputs", &study.to_string()]), known })
    }

    /// The evaluation of an input, and the digest of its batch.
    pub(super) fn of(&self, input: &str) -> Option<&(Digest, Evaluated)> {
        self.known.get(&self.digests.tag(&[input.as_bytes()]))
    }

    /// The distinct inputs of these patients that are not evaluated yet, in order.
    pub(super) fn missing(&self, identities: &BTreeMap<String, Identity>) -> Vec<Vec<u8>> {
        let inputs: BTreeSet<&str> =
            identities.values().filter_map(|identity| identity.patient.input()).collect();
        inputs.into_iter().filter(|input| self.of(input).is_none()).map(Vec::from).collect()
    }

    /// The token of an input, if it is evaluated.
    pub(super) fn token(&self, input: &str) -> Option<Digest> {
        self.of(input).map(|(_, evaluated)| token(&evaluated.output))
    }

    /// The record numbers of these patients, each with its token.
    pub(super) fn tokens<'a>(
        &self,
        identities: &'a BTreeMap<String, Identity>,
    ) -> impl Iterator<Item = (&'a String, Option<Digest>)> {
        identities.iter().map(|(number, Identity { patient, .. })| {
            (number, patient.input().and_then(|input| self.token(input)))
        })
    }

    /// A batch with the members' answers.
    pub(super) fn batch(&self, batch: Digest) -> Result<OpenedBatch, CustodianError> {
        Ok(read::<(Entries, OpenedBatch)>(&self.folder.join(batch.to_string()))?.1)
    }

    /// Stores a batch with the evaluations of its inputs.
    pub(super) fn add(
        &mut self,
        batch: &OpenedBatch,
        inputs: &[Vec<u8>],
        evaluated: impl Iterator<Item = Evaluated>,
    ) -> Result<(), CustodianError> {
        let digests = inputs.iter().map(|input| self.digests.tag(&[input.as_slice()]));
        let entries: Entries = digests.zip(evaluated).collect();
        let name = batch_digest(&batch.elements);
        let bytes = borsh::to_vec(&(&entries, batch)).map_err(file_fault(&self.folder))?;
        write_batch(&self.folder, name, &bytes)?;
        self.known.extend(entries.into_iter().map(|(digest, it)| (digest, (name, it))));
        Ok(())
    }
}

/// The folder of a dataset's batches in a study. Each file is named after its batch.
pub(super) fn folder_of(home: &Path, dataset: DatasetId, study: Digest) -> PathBuf {
    home.join("linkage").join(format!("{dataset}-{study}"))
}

pub(super) fn batches_in(folder: &Path) -> Result<Vec<Digest>, CustodianError> {
    let files = match fs::read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        files => files.and_then(|files| files.collect::<Result<Vec<_>, _>>()),
    };
    // A file that was not finished has another name.
    let files = files.map_err(file_fault(folder))?.into_iter();
    Ok(files.filter_map(|file| file.file_name().to_str()?.parse().ok()).collect())
}

pub(super) fn write_batch(folder: &Path, name: Digest, bytes: &[u8]) -> Result<(), CustodianError> {
    make_private(folder)?;
    let path = folder.join(name.to_string());
    crate::durable::write(&path, &folder.join("partial"), bytes).map_err(file_fault(&path))
}

/// Reads the beginning of a file.
fn read<T: BorshDeserialize>(path: &Path) -> Result<T, CustodianError> {
    let read = File::open(path).and_then(|file| T::deserialize_reader(&mut BufReader::new(file)));
    read.map_err(file_fault(path))
}
