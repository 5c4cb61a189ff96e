//! Per-patient profiles: the quasi-identifiers of all their released records, which a join reveals.
//!
//! A patient takes two fingerprints of memory: one of the identifier, and one of the multiset of
//! records. The second is the sum of the fingerprints of the tuples, so that their order doesn't
//! matter. For each earlier release that is compared, the patient takes one more pair. It ties the
//! pseudonym in that release to the patient. Only the sizes of classes are ever written anywhere.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_anonymity::fingerprint::{SEED, push, spread};
use medveil_anonymity::groups::Groups;
use medveil_anonymity::tally::FingerprintMap;

use crate::cell::{identity, text};
use crate::error::{TableError, Trouble};
use crate::kind::Kind;

/// The column that names the patient of each record.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SubjectColumn {
    /// The name of the column.
    pub column: String,
    /// The kind of the column.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kind: Option<Kind>,
}

impl SubjectColumn {
    /// The identity space of its values. Equal values in two columns of the same space mean the
    /// same patient.
    pub fn namespace(&self) -> &str {
        match self.kind {
            Some(kind) => kind.namespace(),
            None => &self.column,
        }
    }
}

/// The highest number of patients that are followed. Each takes about 40 bytes for each table.
const MOST_PATIENTS: usize = 10_000_000;

/// The patients of a table. All fields have one entry for each patient, by fingerprint.
#[derive(Debug, Default, BorshSerialize, BorshDeserialize)]
pub struct Persons {
    /// The fingerprint of all released records of a patient.
    pub(crate) signatures: FingerprintMap<u64>,
    /// The number of released records of a patient.
    counts: FingerprintMap<u32>,
    /// The fingerprint of each released record of a patient.
    records: Groups,
    /// For each earlier release: the patient behind each pseudonym.
    pub ties: Vec<FingerprintMap<u64>>,
}

impl Persons {
    pub fn new(ties: usize) -> Persons {
        Persons { ties: vec![FingerprintMap::default(); ties], ..Persons::default() }
    }

    /// The number of patients.
    pub fn count(&self) -> u64 {
        self.signatures.len() as u64
    }

    /// Each patient with the fingerprint of all his released records.
    pub fn signatures(&self) -> impl Iterator<Item = (u64, u64)> {
        self.signatures.iter().map(|(patient, signature)| (*patient, *signature))
    }

    /// Each patient with the number of his released records.
    pub fn counts(&self) -> impl Iterator<Item = (u64, u64)> {
        self.counts.iter().map(|(patient, records)| (*patient, u64::from(*records)))
    }

    /// Whether the patient with this fingerprint is in the table.
    pub fn has(&self, patient: u64) -> bool {
        self.signatures.contains_key(&patient)
    }

    /// The patient with this pseudonym in the earlier release of number `tie`. Both are
    /// fingerprints.
    pub fn tied(&self, tie: usize, pseudonym: u64) -> Option<u64> {
        self.ties.get(tie)?.get(&pseudonym).copied()
    }

    /// Adds a released record of a patient, with his quasi-identifiers in `cells`. Different
    /// spellings of the same value count as equal.
    pub fn add<'a>(&mut self, patient: &str, cells: impl Iterator<Item = &'a str>) {
        let tuple = spread(cells.fold(SEED, |state, cell| push(state, &text(cell))));
        let patient = push(SEED, &identity(patient));
        let sum = self.signatures.entry(patient).or_insert(0);
        *sum = sum.wrapping_add(tuple);
        let count = self.counts.entry(patient).or_insert(0);
        *count = count.saturating_add(1);
        self.records.add(patient, tuple);
    }

    /// Each patient with the fingerprint of each released record. If a patient has more records
    /// than are held, they count as a single one. Call this only once the table is complete.
    pub fn records(&self) -> impl Iterator<Item = (u64, u64)> {
        self.records.iter().flat_map(|records| {
            let patient = records[0].0;
            let cut = self.records.is_cut(records);
            let all = self.signatures.get(&patient).filter(|_| cut).map(|all| (patient, *all));
            let each = records.iter().filter(move |_| all.is_none()).copied();
            all.into_iter().chain(each)
        })
    }

    /// Finishes the collection after the last record was added.
    pub fn complete(mut self) -> Persons {
        self.records.settle();
        self
    }

    /// Adds the patients of another part of the table.
    pub fn absorb(&mut self, part: Persons) -> Result<(), TableError> {
        self.signatures.reserve(part.signatures.len());
        self.counts.reserve(part.counts.len());
        for (patient, tuples) in part.signatures {
            let sum = self.signatures.entry(patient).or_insert(0);
            *sum = sum.wrapping_add(tuples);
        }
        for (patient, more) in part.counts {
            let count = self.counts.entry(patient).or_insert(0);
            *count = count.saturating_add(more);
        }
        self.records.absorb(part.records);
        self.ties.resize_with(self.ties.len().max(part.ties.len()), FingerprintMap::default);
        for (ties, part) in self.ties.iter_mut().zip(part.ties) {
            ties.extend(part);
        }
        match self.signatures.len() > MOST_PATIENTS {
            true => Err(TableError::new(Trouble::TooManyPatients { limit: MOST_PATIENTS })),
            false => Ok(()),
        }
    }
}

/// The columns that identify the patients of a table, and those that are released about them.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PatientColumns {
    /// The column that names the patients.
    pub subject: SubjectColumn,
    /// Whether a released column allows records to be joined.
    pub linkable: bool,
    /// The released quasi-identifiers.
    pub quasi_identifiers: Vec<String>,
}

/// The fingerprint of a patient, from the text that [identifies](crate::cell::identity) him.
#[inline]
pub fn person(identity: &str) -> u64 {
    push(SEED, identity)
}
