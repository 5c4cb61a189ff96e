//! Issues referral codes, binds them to the doctor who enters them, and opens their views.

use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime};

use medveil_deid_core::cell::identity;
use medveil_ledger::action::CareOpen;
use medveil_ledger::bounded::BoundedSet;
use medveil_ledger::role::Role;
use medveil_ledger::state::care::{allows_views, summaries_key};
use medveil_ledger::state::contract::{Contract, Standing};
use medveil_ledger::state::freeze::Freeze;
use medveil_ledger::state::organisation::Organisation;
use medveil_ledger::state::patient::Guardians;
use medveil_ledger::vocabulary::{DataClass, DataClasses, Purpose};
use medveil_ledger::{
    AccountId, ContractId, DatasetId, Digest, ObjectRef, OrganisationId, Outcome,
};
use medveil_protocol::build;
use medveil_protocol::care::{CareView, Referral, ReferralSlip};

use super::history::{Content, History};
use super::index::{self, Extract, milliseconds};
use super::permission::{Basis, Permission};
use super::referrals::{Issued, Scope};
use super::{CareError, Code};
use crate::classes::corrections::Corrections;
use crate::custodian::Custodian;
use crate::interrupt::Never;
use crate::layout::SchemaFile;
use crate::ledger::{Ledger, latest};
use crate::live_source::sources_text;
use crate::preview::ReadOnly;
use crate::register::patient_with_handle;
use crate::settings::{DatasetSettings, Settings};
use crate::source::live;
use crate::store::Tie;

/// The longest life of a code.
const CODE_MS: u64 = 30 * 86_400_000;

/// How long a request waits for an export that is being registered and indexed.
const WAIT: Duration = Duration::from_secs(8);

/// The size up to which an export is registered within that time.
const SMALL_EXPORT: u64 = 16 << 20;

/// A hospital's side of referrals. It signs with the custodian's account, and all calls block.
pub struct CareDesk<'a, L> {
    pub(super) custodian: Custodian<L, ReadOnly<'a>>,
    /// The folder of [`update_index`](super::update_index).
    indexes: PathBuf,
}

/// The patient of a referral, as the caller has authorised it.
pub enum Subject {
    /// A record number, from the hospital's staff.
    Record(String),
    /// A handle, from the patient or a guardian.
    Handle(AccountId),
}

/// An account of the receiving hospital, as the caller has authenticated it.
#[derive(Clone, Copy, Debug)]
pub struct Viewer {
    /// The account.
    pub account: AccountId,
    /// Its hospital.
    pub organisation: OrganisationId,
    /// Whether it imports a summary instead of looking at a page.
    pub summary: bool,
}

/// A referral in force, with what it rests on.
struct Claimed {
    issued: Issued,
    contract: Contract,
    tie: Option<Tie>,
    permission: Permission,
    now_ms: u64,
}

/// A history, with what is known about its age.
struct Reading {
    history: History,
    datasets: BoundedSet<DatasetId, 1, 32>,
    data_ms: u64,
    outdated: bool,
}

impl<'a, L: Ledger + Clone> CareDesk<'a, L> {
    /// Opens the custodian's files.
    ///
    /// # Errors
    /// They cannot be used.
    pub fn new(settings: Settings, ledger: &'a L, indexes: PathBuf) -> Result<Self, CareError> {
        let vault = ReadOnly { ledger, owner: ledger.organisation() };
        Ok(Self { custodian: Custodian::attach(settings, ledger.clone(), vault, Never)?, indexes })
    }

    /// Issues a code under the first of `contracts` that fits. Until a doctor has entered it,
    /// another call returns the same code.
    ///
    /// # Errors
    /// No contract or consent permits the referral, or the records are missing or ambiguous.
    pub fn refer(
        &mut self,
        subject: &Subject,
        (recipient, purpose): (OrganisationId, Purpose),
        contracts: &[ContractId],
    ) -> Result<ReferralSlip, CareError> {
        let (patient, tie) = self.find(subject)?;
        let mut refusal = CareError::NoContract;
        for &contract in contracts {
            let scope = Scope { patient: patient.clone(), contract, recipient, purpose };
            let prefers_paper = matches!(subject, Subject::Record(_));
            match self.refer_under(scope, tie.as_ref(), prefers_paper) {
                Err(CareError::NoContract) => {}
                Err(error @ (CareError::NoConsent | CareError::NoRecords)) => refusal = error,
                result => return result,
            }
        }
        Err(refusal)
    }

    /// Checks that [`Self::refer`] would find a contract, a consent and records. It issues nothing,
    /// and waits for no export.
    ///
    /// # Errors
    /// One of them is missing.
    pub fn check(
        &self,
        subject: &Subject,
        (recipient, purpose): (OrganisationId, Purpose),
        contracts: &[ContractId],
    ) -> Result<(), CareError> {
        let (patient, tie) = self.find(subject)?;
        let mut refusal = CareError::NoContract;
        for &contract in contracts {
            let scope = Scope { patient: patient.clone(), contract, recipient, purpose };
            let contract = match self.contract(&scope) {
                Err(CareError::NoContract) => continue,
                contract => contract?,
            };
            if !self.may_have_records(&scope, &contract)? {
                refusal = CareError::NoRecords;
            } else if self.permissions(&scope, &contract, tie.as_ref())?.is_empty() {
                refusal = CareError::NoConsent;
            } else {
                return Ok(());
            }
        }
        Err(refusal)
    }

    /// A subject's id as their handle was tied to it, and that tie.
    fn find(&self, subject: &Subject) -> Result<(String, Option<Tie>), CareError> {
        let patient = match subject {
            Subject::Record(record) => identity(record).into_owned(),
            Subject::Handle(handle) => {
                let found = patient_with_handle(&self.custodian.settings.folder, *handle)?;
                found.ok_or(CareError::NoRecords)?
            }
        };
        let tie = self.tie(&patient)?;
        Ok((tie.as_ref().map_or(patient, |tie| tie.patient.clone()), tie))
    }

    /// Whether one of a contract's datasets has the patient, or is not indexed yet.
    fn may_have_records(&self, scope: &Scope, contract: &Contract) -> Result<bool, CareError> {
        let patient = identity(&scope.patient);
        for id in contract.terms.datasets.iter() {
            let Some((dataset, _)) = self.custodian.datasets.get(id) else { continue };
            let number = self.custodian.store.number_in((*id, dataset.label), &patient)?;
            match index::extract(&self.indexes, dataset, &number) {
                Ok(extract) if extract.files.iter().all(|file| file.records.is_empty()) => {}
                Ok(_) | Err(CareError::Preparing) => return Ok(true),
                Err(error) => return Err(error),
            }
        }
        Ok(false)
    }

    fn refer_under(
        &mut self,
        scope: Scope,
        tie: Option<&Tie>,
        prefers_paper: bool,
    ) -> Result<ReferralSlip, CareError> {
        let contract = self.contract(&scope)?;
        let permissions = self.permissions(&scope, &contract, tie)?.into_iter();
        let is_other_kind =
            |one: &Permission| matches!(one.basis, Basis::Paper(_)) != prefers_paper;
        let Permission { basis, classes, until_ms } =
            permissions.min_by_key(is_other_kind).ok_or(CareError::NoConsent)?;
        let born = self.read(&scope, &contract, &classes)?.history.born();
        let now_ms = self.custodian.ledger.tip()?.time_ms;
        if tie.is_none() {
            // The ledger names a patient by a handle, under which they later find the openings.
            let guardians = Guardians::new([]).expect("guardians are optional");
            self.custodian.invite(&scope.patient, now_ms + CODE_MS, &guardians)?;
        }
        let (source, store) = (self.custodian.ledger.organisation(), &self.custodian.store);
        let earlier = store.unclaimed_referrals(&scope.patient)?.into_iter().find(|earlier| {
            (&earlier.scope, &earlier.basis, earlier.born) == (&scope, &basis, born)
                && earlier.expires_ms > now_ms
        });
        let issued = if let Some(earlier) = earlier {
            earlier
        } else {
            let (code, mut id) = (Code::draw(source).map_err(CareError::failed)?, [0; 32]);
            getrandom::fill(&mut id).map_err(CareError::failed)?;
            let expires_ms = until_ms.min(now_ms + CODE_MS);
            let issued =
                Issued { id: Digest(id), code: code.text(), expires_ms, scope, basis, born };
            store.add_referral(&issued, code.digest())?;
            issued
        };
        Ok(build!(ReferralSlip {
            summary: self.allows_summary(&issued.scope)?,
            code: issued.code.into(),
            source,
            recipient: issued.scope.recipient,
            purpose: issued.scope.purpose,
            classes: classes.iter().copied().collect(),
            until_ms: issued.expires_ms.min(until_ms)
        }))
    }

    /// Binds the referral with this [code](Code::digest) to a viewer, and returns its id.
    ///
    /// # Errors
    /// The code is not one for the viewer's hospital, has expired, or was used by another account.
    pub fn claim(&self, code: Digest, viewer: Viewer) -> Result<Digest, CareError> {
        let (store, now_ms) = (&self.custodian.store, self.custodian.ledger.tip()?.time_ms);
        let issued = store.referral_with_code(code)?;
        let issued = issued.filter(|issued| issued.scope.recipient == viewer.organisation);
        let issued = issued.ok_or(CareError::Unknown)?;
        if now_ms >= issued.expires_ms {
            return Err(CareError::Expired);
        }
        if viewer.summary && !self.allows_summary(&issued.scope)? {
            return Err(CareError::ViewOnly);
        }
        store.claim_referral((issued.id, viewer.summary), viewer.account, now_ms)?;
        match store.claimant((issued.id, viewer.summary))? {
            Some((account, _)) if account == viewer.account => Ok(issued.id),
            _ => Err(CareError::Used),
        }
    }

    /// The current records of a referral. They are returned only after the opening is final.
    ///
    /// # Errors
    /// The viewer has not claimed the referral, it has ended, or the ledger refuses the opening.
    pub fn open(&self, id: Digest, viewer: Viewer) -> Result<CareView, CareError> {
        let ledger = &self.custodian.ledger;
        let Claimed { issued, contract, tie, permission, now_ms: opened_ms } =
            self.claimed(id, viewer)?;
        let Issued { scope, basis, born, .. } = issued;
        let Permission { classes, until_ms, .. } = permission;
        let Reading { history, datasets, data_ms, outdated } =
            self.read(&scope, &contract, &classes)?;
        if born.zip(history.born()).is_some_and(|(then, now)| then != now) {
            return Err(CareError::Ambiguous);
        }
        let opening = CareOpen {
            referral: id,
            contract: scope.contract,
            datasets,
            patient: tie.as_ref().ok_or(CareError::NoRecords)?.handle,
            viewer: viewer.account,
            purpose: scope.purpose,
            classes: classes.clone(),
            on_paper: matches!(basis, Basis::Paper(_)),
            summary: viewer.summary,
        };
        let done = ledger.act(opening.into())?;
        if let Outcome::Refused(refusal) = done.outcome {
            return Err(CareError::Refused(refusal.name.into_owned()));
        }
        // The ledger cannot read forms, and one may have been recorded in the meantime.
        if !classes.is_subset(&self.claimed(id, viewer)?.permission.classes) {
            return Err(CareError::NoConsent);
        }
        let Content {
            patient,
            entries,
            tables,
            withheld_tables,
            unclassified,
            unshown,
            notices,
            resources,
        } = history.finish(scope.purpose == Purpose::Referral, opened_ms);
        let resources = resources.into_iter().enumerate();
        Ok(build!(CareView {
            referral: build!(Referral { source: ledger.organisation(), id }),
            purpose: scope.purpose,
            viewer: None,
            transaction: done.transaction,
            opened_ms,
            until_ms,
            data_ms,
            outdated,
            patient,
            entries,
            tables,
            withheld_tables,
            withheld: withheld(&classes),
            unclassified,
            unshown,
            notices: Some(notices),
            resources: resources.filter(|(_, it)| viewer.summary && !it.is_null()).collect()
        }))
    }

    /// The classes of data that an opened referral withholds now. It reads no records, and leaves
    /// no entry on the ledger.
    ///
    /// # Errors
    /// The viewer has not claimed the referral, or it has ended or is frozen.
    pub fn recheck(&self, id: Digest, viewer: Viewer) -> Result<Vec<DataClass>, CareError> {
        let Claimed { issued, contract, permission, .. } = self.claimed(id, viewer)?;
        // The ledger finds these when it records an opening.
        let datasets = contract.terms.datasets.iter().copied().map(ObjectRef::dataset);
        for object in datasets.chain([ObjectRef::contract(issued.scope.contract)]) {
            let freeze = latest::<Freeze>(&self.custodian.ledger, &object)?;
            if freeze.is_some_and(|found| found.value.since.is_some()) {
                return Err(CareError::NoContract);
            }
        }
        Ok(withheld(&permission.classes))
    }

    /// A referral that this viewer has claimed, while its contract and its consent hold.
    fn claimed(&self, id: Digest, viewer: Viewer) -> Result<Claimed, CareError> {
        let Custodian { ledger, store, .. } = &self.custodian;
        let claim = store.claimant((id, viewer.summary))?;
        let claim = claim.filter(|(account, _)| *account == viewer.account);
        let (issued, (_, since_ms)) = store.referral(id)?.zip(claim).ok_or(CareError::Unknown)?;
        let (contract, tie) = (self.contract(&issued.scope)?, self.tie(&issued.scope.patient)?);

        let now_ms = ledger.tip()?.time_ms;
        let access_ends = since_ms.saturating_add(contract.terms.term.access_ms);
        if now_ms >= access_ends {
            return Err(CareError::Expired);
        }
        let mut permissions = self.permissions(&issued.scope, &contract, tie.as_ref())?.into_iter();
        let mut permission =
            permissions.find(|one| one.basis == issued.basis).ok_or(CareError::NoConsent)?;
        permission.until_ms = permission.until_ms.min(access_ends);
        Ok(Claimed { issued, contract, tie, permission, now_ms })
    }

    /// The contract, if it is open for views of this hospital's data by the recipient.
    fn contract(&self, scope: &Scope) -> Result<Contract, CareError> {
        let ledger = &self.custodian.ledger;
        let now_ms = ledger.tip()?.time_ms;
        let is_other_hospital = scope.recipient != ledger.organisation()
            && latest::<Organisation>(ledger, &scope.recipient)?
                .is_some_and(|member| member.value.role == Role::Hospital);
        let fits = |contract: &Contract| {
            let terms = &contract.terms;
            allows_views(terms)
                && contract.standing == Standing::Open
                && contract.awaiting.is_empty()
                && (terms.term.from_ms..terms.term.until_ms).contains(&now_ms)
                && matches!(scope.purpose, Purpose::Referral | Purpose::TeleConsultation)
                && terms.purposes.iter().any(|broader| scope.purpose.is_within(*broader))
                && terms.recipients.include(scope.recipient, Role::Hospital)
                && terms.datasets.iter().any(|id| self.custodian.datasets.contains_key(id))
        };
        let contract = latest::<Contract>(ledger, &scope.contract)?.map(|found| found.value);
        contract.filter(|contract| is_other_hospital && fits(contract)).ok_or(CareError::NoContract)
    }

    fn allows_summary(&self, scope: &Scope) -> Result<bool, CareError> {
        let ledger = &self.custodian.ledger;
        Ok(scope.purpose == Purpose::Referral
            && self.contract(scope)?.organisation == ledger.organisation()
            && ledger.get(&summaries_key(&scope.contract))?.is_some())
    }

    fn tie(&self, patient: &str) -> Result<Option<Tie>, CareError> {
        Ok(self.custodian.store.tie_of_any_spelling(patient)?)
    }

    /// Reads the patient's records in this hospital's datasets of a contract.
    fn read(
        &self,
        scope: &Scope,
        contract: &Contract,
        classes: &DataClasses,
    ) -> Result<Reading, CareError> {
        let (patient, deadline) = (identity(&scope.patient), Instant::now() + WAIT);
        let mut history = History::new(classes.clone());
        let (mut datasets, mut data_ms, mut outdated) = (Vec::new(), u64::MAX, false);
        for id in contract.terms.datasets.iter() {
            let Some((dataset, _)) = self.custodian.datasets.get(id) else { continue };
            let number = self.custodian.store.number_in((*id, dataset.label), &patient)?;
            let (extract, age) = loop {
                let found = index::extract(&self.indexes, dataset, &number)
                    .and_then(|extract| Ok((self.age(dataset, &extract)?, extract)));
                let is_arriving = match &found {
                    Ok((age, _)) => age.is_arriving,
                    Err(error) => *error == CareError::Preparing,
                };
                if !is_arriving || Instant::now() >= deadline {
                    break found.map(|(age, extract)| (extract, age))?;
                }
                std::thread::sleep(Duration::from_millis(200));
            };
            // The steward's present classes count at once, also for a version that lacks them.
            let schema = Corrections::read(&self.custodian.settings.plans, dataset.label)
                .and_then(|corrections| corrections.apply(&extract.schema))
                .map_err(|reason| CareError::failed(reason.name()))?;
            let schema = SchemaFile::parse(&schema).ok_or(CareError::Failed)?;
            history.add_dataset(&schema, &extract, &dataset.patient);
            datasets.push(*id);
            (data_ms, outdated) = (data_ms.min(age.data_ms), outdated || age.is_outdated);
        }
        history.check()?;
        history.has_other_numbers = !self.other_numbers(&patient)?.is_empty();
        let datasets = BoundedSet::new(datasets).map_err(|_| CareError::NoContract)?;
        Ok(Reading { history, datasets, data_ms, outdated })
    }

    /// Compares an indexed version with what the source has now.
    fn age(&self, dataset: &DatasetSettings, extract: &Extract) -> Result<Age, CareError> {
        let store = &self.custodian.store;
        // The listing is stored after its version, so it is read before it.
        let listing = store.source(dataset.label)?.filter(|(_, fault)| fault.is_none());
        let is_latest =
            store.versions(dataset.label)?.pop().is_some_and(|last| last.0 == extract.version);
        let is_outdated = !is_latest || listing.is_none();
        let mut age = Age { data_ms: extract.copied_ms, is_outdated, is_arriving: false };
        let Some(path) = dataset.path.local() else { return Ok(age) };
        let Ok(files) = live(path) else { return Ok(Age { is_outdated: true, ..age }) };
        let written = files.iter().filter_map(|file| file.path.metadata().ok()?.modified().ok());
        let written_ms = written.max().map_or(0, milliseconds);
        age.is_outdated |= listing.is_none_or(|(text, _)| !text.starts_with(&sources_text(&files)))
            || !dataset.watch && written_ms > extract.copied_ms;
        let now_ms = milliseconds(SystemTime::now());
        if age.is_outdated {
            let is_small = files.iter().map(|file| file.size).sum::<u64>() <= SMALL_EXPORT;
            age.is_arriving = is_small && dataset.watch && now_ms.abs_diff(written_ms) < 30_000;
        } else {
            age.data_ms = written_ms.min(now_ms);
        }
        Ok(age)
    }
}

fn withheld(permitted: &DataClasses) -> Vec<DataClass> {
    DataClass::ALL.iter().copied().filter(|class| !permitted.contains(class)).collect()
}

/// How an indexed version compares with its source.
struct Age {
    data_ms: u64,
    is_outdated: bool,
    /// Whether a newer version is worth waiting for.
    is_arriving: bool,
}
