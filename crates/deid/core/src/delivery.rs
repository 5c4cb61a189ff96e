//! What one delivery of a study hands on to the next.
//!
//! A run gets the study's *register* of patients, and leaves a new one. Whoever keeps the study,
//! a steward's record or a custodian, only stores it, and always in sealed form.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use medveil_errors::Message;
pub use medveil_persons::register::NewKey;
use medveil_persons::register::{PatientKey, Register};
use medveil_words::Words;
use serde::{Deserialize, Serialize};

use crate::refusers::SelectedPatients;
use crate::study::Study;

/// What the exports of a study hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Exports {
    /// All of its patients, so the recipient must delete whoever is missing.
    Complete,
    /// Only new records.
    Increments,
}

impl Exports {
    pub const ALL: [Exports; 2] = [Exports::Complete, Exports::Increments];

    pub fn name(self) -> &'static str {
        match self {
            Exports::Complete => "complete",
            Exports::Increments => "increments",
        }
    }

    pub fn from_name(name: &str) -> Option<Exports> {
        Exports::ALL.into_iter().find(|exports| exports.name() == name)
    }
}

/// What the steward states about a study's patients.
#[derive(Clone, Default)]
pub struct DeliveryTerms {
    pub exports: Option<Exports>,
    /// The lines of the list of withdrawals.
    pub list: Arc<[String]>,
    pub patient_lists: PatientLists,
    /// Lists with the same occasion [correct each other](Register::enter).
    pub occasion: u64,
    /// Whether later runs follow this one. The register then learns all numbers, even if nobody has
    /// withdrawn.
    pub is_kept: bool,
    /// Clones share it, so the caller of a run sees what its lines have found, even if it fails.
    pub register: Arc<Mutex<Register>>,
    /// The patients of this export whom the study's sealed register may have under a former key.
    pub new_keys: Arc<[NewKey]>,
    /// The recipient's other studies, the one with the latest delivery first.
    pub other_studies: Arc<[OtherStudy]>,
    /// Whether the recipient has nothing of this study yet, whatever drafts its register holds.
    pub is_first: bool,
}

/// Another study whose deliveries the recipient holds.
#[derive(Clone)]
pub struct OtherStudy {
    /// Its secrets, which open the register.
    pub study: Study,
    pub register: Sealed,
    /// Whether its plan recodes patients, and so promises classes of some size.
    pub recodes: bool,
}

/// The lists by which a study selects patients. No receipt may publish them.
#[derive(Clone)]
pub enum PatientLists {
    Written {
        only: Option<Arc<NumberList>>,
        except: Option<Arc<NumberList>>,
    },
    /// For a check: whom they have named in the run.
    Resolved(Arc<ListedPatients>),
}

/// A file of patients' numbers. It has no `Debug`.
pub struct NumberList {
    /// Where the study names it, for messages.
    pub name: Message,
    /// The cells of each row.
    pub rows: Vec<Vec<String>>,
}

/// What decides about patients apart from their records.
#[derive(Clone, Default)]
pub struct ListedPatients {
    pub listed: SelectedPatients,
    /// Those of earlier deliveries, who stay although an increment does not meet the criteria.
    pub kept: BTreeSet<PatientKey>,
}

impl Default for PatientLists {
    fn default() -> Self {
        PatientLists::Written { only: None, except: None }
    }
}

impl DeliveryTerms {
    pub fn register(&self) -> MutexGuard<'_, Register> {
        self.register.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// How a delivery differs from the one before it. These figures are for the steward only.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeliveryCounts {
    /// The number of the delivery, from 1.
    pub number: u32,
    /// The patients in it. This and the other counts are 0 if the run could not follow patients.
    pub patients: u64,
    pub added: u64,
    /// New patients who were held back, because they are too few to hide each other.
    pub waiting: u64,
    pub gone: u64,
    /// Earlier patients whom an increment lacks. The recipient keeps them.
    #[serde(default)]
    pub absent: u64,
    /// Patients whose demographics have changed in the source. They keep their labels.
    pub corrected: u64,
    pub labels: Labels,
}

/// How the deliveries of a study show a patient's quasi-identifiers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Labels {
    /// Alike in all deliveries, so the measured risk holds for a recipient who has them all.
    Frozen,
    /// As the plan's rules release them, whoever else is in the delivery.
    #[default]
    NotRecoded,
    /// Some may differ between deliveries, so the measured risk holds for this one alone.
    Afresh,
}

/// What a run leaves for the keeper of its study.
#[derive(Clone)]
pub struct Delivered {
    pub counts: DeliveryCounts,
    pub register: Sealed,
    /// Whether that register has labels, which no later delivery can do without.
    pub has_labels: bool,
    /// Whether it has figures that the next delivery's risk depends on.
    pub has_risk: bool,
    /// Whether its risk covers the recipient's other studies.
    pub covers_other_studies: bool,
    /// The pseudonyms of the patients who are gone.
    pub deletions: Vec<String>,
    pub warnings: Vec<Words>,
}

/// A value that only the holder of a study's key can read or change (AES-SIV, RFC 5297). Equal
/// values give equal bytes. No bytes stand for the default value.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Sealed(Arc<Vec<u8>>);

impl Sealed {
    pub fn from_bytes(bytes: Vec<u8>) -> Sealed {
        Sealed(Arc::new(bytes))
    }

    /// Whether it stands for the default value.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// The authentication tag in hexadecimal. It names the value, and reveals nothing of it.
    pub fn id(&self) -> String {
        hex::encode(self.0.get(..TAG_BYTES).unwrap_or_default())
    }
}

impl From<Sealed> for String {
    fn from(sealed: Sealed) -> String {
        STANDARD.encode(sealed.as_bytes())
    }
}

impl TryFrom<String> for Sealed {
    type Error = base64::DecodeError;

    fn try_from(text: String) -> Result<Sealed, Self::Error> {
        STANDARD.decode(text).map(Sealed::from_bytes)
    }
}

const TAG_BYTES: usize = 16;
