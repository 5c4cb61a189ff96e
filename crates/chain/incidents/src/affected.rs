//! The releases, datasets and patients that an incident affects.
//!
//! | it is about | affected |
//! |---|---|
//! | an account | the versions of releases that it accessed; objects whose keys it asked for |
//! | an organisation | the same of all its accounts; the releases that it made; its datasets |
//! | a release | all its versions |
//! | a contract | the versions of its releases that were accessed |
//! | an object in custody | that object, or the release that it holds |

use std::collections::{BTreeMap, BTreeSet};

use medveil_evidence::{Subject, Value};
use medveil_ledger::state::request;
use medveil_ledger::vocabulary::DataClass;
use medveil_ledger::{
    AccountId, ContractId, CustodyId, DatasetId, ObjectKind, ObjectRef, OrganisationId, ReleaseId,
    Slug,
};
use medveil_words::{Words, words};
use serde::Serialize;

use crate::records::Records;

/// A release that may be in the wrong hands.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Exposure {
    pub release: ReleaseId,
    /// The organisation whose patients are in it.
    pub owner: OrganisationId,
    /// The organisation that it was made for: the applicant, or the host of a hosted contract.
    pub recipient: OrganisationId,
    /// The contract under which it was made.
    pub contract: ContractId,
    /// The affected versions, each with its number of patients.
    pub versions: BTreeMap<u64, u64>,
    /// The records of these versions together.
    pub records: u64,
    /// The classes of data that its request names.
    pub classes: Vec<DataClass>,
    /// The highest risk of re-identification that was posted, in parts per million.
    pub risk_ppm: u32,
    /// Whether it is the record of one patient.
    pub one_patient: bool,
}

/// A dataset as it lies at its owner. The ledger knows its records, but not its patients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct HeldDataset {
    pub dataset: DatasetId,
    pub owner: OrganisationId,
    /// The owner's name for it.
    pub label: Slug,
    /// Its number of records.
    pub records: u64,
}

/// The stored data that an incident affects.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Affected {
    pub releases: Vec<Exposure>,
    pub datasets: Vec<HeldDataset>,
    /// Objects in custody that are no releases, with their owners.
    pub objects: BTreeMap<CustodyId, OrganisationId>,
    /// Whether more may be affected, since a part of the audit log could not be read.
    pub incomplete: bool,
}

impl Affected {
    /// Finds the data and patients affected by `focus`. `incomplete` says that records are missing.
    pub fn of(focus: ObjectRef, records: &Records, incomplete: bool) -> Affected {
        let is_suspect = |account: AccountId, organisation: OrganisationId| {
            focus == ObjectRef::account(account) || focus == ObjectRef::organisation(organisation)
        };
        let contract_of = |release: ReleaseId| {
            let request = records.request(records.release(release)?.request)?;
            Some(ObjectRef::contract(request.ask.contract))
        };
        let mut affected = Affected { incomplete, ..Affected::default() };
        let mut exposed: BTreeMap<ReleaseId, BTreeSet<u64>> = BTreeMap::new();
        for (subject, value) in records.all() {
            match (subject, value) {
                (_, Value::Access(access))
                    if is_suspect(access.account, access.organisation)
                        || contract_of(access.release) == Some(focus) =>
                {
                    exposed.entry(access.release).or_default().insert(access.version);
                }
                (_, Value::KeyRequest(asked))
                    if asked.grant.kind != ObjectKind::Access
                        && is_suspect(asked.requester, asked.organisation) =>
                {
                    affected.objects.insert(asked.object, asked.organisation);
                }
                (Subject::Custody(id), Value::Custody(kept)) if focus == ObjectRef::custody(id) => {
                    affected.objects.insert(id, kept.organisation);
                }
                (Subject::Dataset(id), Value::Dataset(held))
                    if focus == ObjectRef::organisation(held.organisation) =>
                {
                    affected.datasets.push(HeldDataset {
                        dataset: id,
                        owner: held.organisation,
                        label: held.label,
                        records: held.fingerprint.count,
                    });
                }
                _ => {}
            }
        }
        for (subject, value) in records.all() {
            let (Subject::Release(id), Value::Release(release)) = (subject, value) else {
                continue;
            };
            let kept = release.figures.custody.and_then(|kept| affected.objects.remove(&kept));
            let is_own = focus == ObjectRef::organisation(release.organisation);
            if kept.is_some() || is_own || focus == ObjectRef::release(id) {
                let latest = records.latest(subject).map_or(0, |period| period.version);
                exposed.entry(id).or_default().extend(1..=latest);
            }
        }
        for (release, versions) in exposed {
            match Exposure::of(release, &versions, records) {
                Some(exposure) => {
                    affected.incomplete |= exposure.versions.len() < versions.len();
                    affected.releases.push(exposure);
                }
                None => affected.incomplete = true,
            }
        }
        affected
    }

    /// Whether no data are affected, for all that the ledger knows.
    pub fn is_nothing(&self) -> bool {
        self.owners().is_empty() && !self.incomplete
    }

    /// The organisations whose data are affected.
    pub fn owners(&self) -> BTreeSet<OrganisationId> {
        let releases = self.releases.iter().map(|release| release.owner);
        let datasets = self.datasets.iter().map(|dataset| dataset.owner);
        releases.chain(datasets).chain(self.objects.values().copied()).collect()
    }

    /// The part that belongs to one organisation.
    pub fn of_owner(&self, owner: OrganisationId) -> Affected {
        let mut part = self.clone();
        part.releases.retain(|release| release.owner == owner);
        part.datasets.retain(|dataset| dataset.owner == owner);
        part.objects.retain(|_, of| *of == owner);
        part
    }

    /// The least number of patients. The ledger cannot tell who is in two releases.
    pub fn at_least(&self) -> u64 {
        self.counts().max().unwrap_or(0)
    }

    /// The maximum number of patients; `None` if the ledger does not know one.
    pub fn at_most(&self) -> Option<u64> {
        let is_known = !self.incomplete && self.datasets.is_empty() && self.objects.is_empty();
        is_known.then(|| self.counts().fold(0, u64::saturating_add))
    }

    fn counts(&self) -> impl Iterator<Item = u64> {
        self.releases.iter().flat_map(|release| release.versions.values().copied())
    }

    /// The number of patients in words.
    pub fn patients(&self) -> Words {
        patient_range(self.at_least(), self.at_most())
    }

    /// The records of all releases and datasets together.
    pub fn records(&self) -> u64 {
        let releases = self.releases.iter().map(|release| release.records);
        let datasets = self.datasets.iter().map(|dataset| dataset.records);
        releases.chain(datasets).fold(0, u64::saturating_add)
    }

    /// The classes of data in the releases, in words.
    pub fn classes(&self) -> Words {
        class_names(self.releases.iter().flat_map(|release| &release.classes))
    }

    /// The highest posted risk of re-identification; `None` if data may name people outright.
    pub fn risk_ppm(&self) -> Option<u32> {
        let risks = self.releases.iter().map(|release| match release.one_patient {
            true => 1_000_000,
            false => release.risk_ppm,
        });
        risks.max().filter(|risk| (1..1_000_000).contains(risk) && self.at_most().is_some())
    }
}

impl Exposure {
    fn of(id: ReleaseId, versions: &BTreeSet<u64>, records: &Records) -> Option<Exposure> {
        let release = records.release(id)?;
        let request = records.request(release.request)?;
        let mut exposure = Exposure {
            release: id,
            owner: release.organisation,
            recipient: records.holder(id).unwrap_or(request.organisation),
            contract: request.ask.contract,
            versions: BTreeMap::new(),
            records: 0,
            classes: request.ask.classes.iter().copied().collect(),
            risk_ppm: 0,
            one_patient: request.ask.subject != request::Subject::Cohort,
        };
        for version in versions {
            let found = records.version(Subject::Release(id), *version);
            let Some(Value::Release(posted)) = found.map(|period| &period.value) else { continue };
            exposure.versions.insert(*version, posted.figures.patients);
            exposure.records = exposure.records.saturating_add(posted.figures.records);
            exposure.risk_ppm = exposure.risk_ppm.max(posted.figures.risk_ppm);
        }
        Some(exposure)
    }
}

/// The bounds of a number of patients in words.
pub(crate) fn patient_range(least: u64, most: Option<u64>) -> Words {
    match most {
        Some(most) if least == most => words(least.to_string(), least.to_string()),
        Some(most) => words(format!("{least} to {most}"), format!("{least} 至 {most}")),
        None if least == 0 => words("not known", "尚不明确"),
        None => words(format!("at least {least}"), format!("至少 {least}")),
    }
}

/// Classes of data in words, each once.
pub(crate) fn class_names<'a>(classes: impl Iterator<Item = &'a DataClass>) -> Words {
    let classes: BTreeSet<DataClass> = classes.copied().collect();
    let en: Vec<_> = classes.iter().map(|class| plain(*class)).collect();
    let zh: Vec<_> = classes.iter().map(|class| class.chinese()).collect();
    words(en.join(", "), zh.join("、"))
}

/// Parts per million as a percentage, rounded up to a tenth.
pub(crate) fn percent(ppm: u32) -> String {
    let tenths = ppm.div_ceil(1000);
    format!("{}.{} %", tenths / 10, tenths % 10)
}

/// A class of data in words that a patient understands.
fn plain(class: DataClass) -> &'static str {
    match class {
        DataClass::Demographics => "personal details such as sex and age",
        DataClass::Encounters => "visits",
        DataClass::Conditions => "diagnoses",
        DataClass::Observations => "test results",
        DataClass::VitalSigns => "vital signs",
        DataClass::Medications => "medication",
        DataClass::Procedures => "procedures",
        DataClass::Imaging => "images",
        DataClass::Pathology => "pathology",
        DataClass::Genomics => "genetic data",
        DataClass::Notes => "clinical notes",
        DataClass::Claims => "bills and claims",
        DataClass::Restricted => "especially sensitive details",
    }
}
