//! Serves one patient at a time, beside the running custodian: paper forms and invitations.

use std::collections::HashSet;
use std::hash::{BuildHasher as _, RandomState};
use std::path::Path;

use medveil_deid_core::cell::identity;
use medveil_ledger::state::patient::{Enrolment, Guardians, Patient};
use medveil_ledger::state::register::Register;
use medveil_ledger::vocabulary::Effect;
use medveil_ledger::{AccountId, Outcome, ReleaseId, Slug};
use medveil_protocol::enrolment::Code;
use medveil_protocol::front_desk::{PaperForm, PaperOutcome, PatientFile};
use medveil_protocol::register::RecordedDecision;
use medveil_protocol::{Inclusion, build};
use rusqlite::{Connection, OpenFlags};

use crate::custodian::Custodian;
use crate::error::CustodianError;
use crate::files::private_file;
use crate::interrupt::Never;
use crate::ledger::{Ledger, latest};
use crate::membership::is_member;
use crate::persons::{Issuer, StoredIssuer as _, numbers_of};
use crate::preview::{ReadOnly, visit_patients};
use crate::register::{Defaults, Fields, Recorder, RegisterError, Row, View, patient_with_handle};
use crate::settings::Settings;
use crate::store::{Store, StoreError, Tie, number};

/// The lifetime of an enrolment code.
const INVITATION_MS: u64 = 30 * 86_400_000;

/// A hospital's front desk. It signs with the custodian's account, and all calls block.
pub struct FrontDesk<'a, L> {
    custodian: Custodian<L, ReadOnly<'a>>,
    index: &'a mut PatientIndex,
}

/// Caches hashes of the patients' ids until a dataset changes.
#[derive(Default)]
pub struct PatientIndex {
    /// The dataset versions that were read; `None` if some were unreadable.
    versions: Option<Vec<(Slug, Option<u64>)>>,
    hasher: RandomState,
    hashes: HashSet<u64>,
}

impl<'a, L: Ledger + Clone> FrontDesk<'a, L> {
    /// Opens the custodian's files.
    ///
    /// # Errors
    /// They cannot be used.
    pub fn open(
        settings: Settings,
        ledger: &'a L,
        index: &'a mut PatientIndex,
    ) -> Result<Self, RegisterError> {
        let vault = ReadOnly { ledger, owner: ledger.organisation() };
        Ok(Self { custodian: Custodian::attach(settings, ledger.clone(), vault, Never)?, index })
    }

    /// Looks a patient up by record number.
    ///
    /// # Errors
    /// The ledger or the register cannot be read.
    pub fn file(&mut self, record: &str) -> Result<PatientFile, RegisterError> {
        let known = self.is_known(record)?;
        let Custodian { ledger, settings, .. } = &self.custodian;
        let mut decisions = match latest::<Register>(ledger, &ledger.organisation())? {
            Some(posted) => View::open(&settings.folder, &posted)?.entry(record)?.0.decisions,
            None => Vec::new(),
        };
        decisions.sort_by_key(|decision| std::cmp::Reverse(decision.date_ms));
        let handle = self.tie(record)?.map(|tie| tie.handle);
        let patient = handle.map(|handle| latest::<Patient>(ledger, &handle)).transpose()?;
        let patient = patient.flatten().map(|found| found.value);
        let enrolment = patient.as_ref().map(|patient| &patient.enrolment);
        let account = handle.filter(|_| enrolment == Some(&Enrolment::Enrolled));
        let decides_online = patient.is_some_and(|patient| patient.consents > 0);
        Ok(build!(PatientFile { known, account, decides_online, decisions }))
    }

    /// Records a form, unless it is invalid or needs a confirmation. Repeating it is safe.
    ///
    /// # Errors
    /// The register cannot be written, or the ledger does not accept the batch.
    pub fn record(&mut self, form: &PaperForm) -> Result<PaperOutcome, RegisterError> {
        let ledger = self.custodian.ledger.clone();
        let recorder = Recorder::open(&self.custodian.settings, &ledger, ledger.organisation())?;
        if let Some(interrupted) = recorder.pending()? {
            ledger.act(interrupted.into())?;
        }
        let (now_ms, file) = (ledger.tip()?.time_ms, self.file(&form.record)?);
        let (broader, prevailing) = (Vec::new(), Vec::new());
        let mut outcome =
            build!(PaperOutcome { recorded: false, invalid: None, broader, prevailing, file });
        let (patient, decision) = match parse(form, Defaults::new(ledger.chain(), now_ms)) {
            Ok(parsed) => parsed,
            Err(field) => {
                outcome.invalid = Some(field.to_owned());
                return Ok(outcome);
            }
        };
        let all = &outcome.file.decisions;
        let current = || all.iter().filter(|other| other.is_in_force(all, now_ms));
        outcome.broader = current().filter(|other| decision.narrows(other)).cloned().collect();
        outcome.prevailing = current().filter(|other| decision.yields_to(other)).cloned().collect();
        if outcome.file.known != Some(true) && !form.allow_unknown
            || !outcome.broader.is_empty() && form.replace.is_none()
        {
            return Ok(outcome);
        }

        let mut batch = recorder.begin()?;
        let is_new = batch.insert(&patient, &decision)?;
        if form.replace == Some(false) {
            self.custodian.store.keep_broader(&patient, &decision)?;
        } else if form.replace == Some(true) {
            for earlier in outcome.broader.drain(..) {
                batch.add(&patient, &decision.supersede(&earlier))?;
            }
        }
        batch.store(false)?;
        post(&recorder, &ledger)?;
        if is_new && decision.kind.effect() == Effect::Deny {
            self.custodian.store.note_refusal(&patient)?;
        }
        (outcome.recorded, outcome.file) = (true, self.file(&patient)?);
        Ok(outcome)
    }

    /// A patient's enrolment code and its expiry. A valid code is reused. Returns `None` if the
    /// patient has enrolled, or is in no dataset.
    ///
    /// # Errors
    /// The custodian's files cannot be used, or the ledger does not accept the invitation.
    pub fn invite(&mut self, record: &str) -> Result<Option<(Code, u64)>, RegisterError> {
        if self.is_known(record)? != Some(true) {
            return Ok(None);
        }
        let patient = self.tie(record)?.map_or_else(|| identity(record).into(), |tie| tie.patient);
        let until_ms = self.custodian.ledger.tip()?.time_ms + INVITATION_MS;
        let guardians = Guardians::new([]).expect("guardians are optional");
        let Some(invitation) = self.custodian.invite(&patient, until_ms, &guardians)? else {
            return Ok(None);
        };
        let found = latest::<Patient>(&self.custodian.ledger, &invitation.handle)?;
        let Some(Enrolment::Invited { until_ms }) = found.map(|found| found.value.enrolment) else {
            return Ok(None);
        };
        Ok(Some((Code::from_seed((*invitation.code.seed()).into()), until_ms)))
    }

    fn tie(&self, record: &str) -> Result<Option<Tie>, CustodianError> {
        Ok(self.custodian.store.tie_of_any_spelling(record)?)
    }

    fn is_known(&mut self, record: &str) -> Result<Option<bool>, CustodianError> {
        let Custodian { ledger, settings, store, .. } = &self.custodian;
        let PatientIndex { versions, hasher, hashes } = &mut *self.index;
        let mut current = Vec::new();
        for dataset in &settings.datasets {
            current.push((dataset.label, store.versions(dataset.label)?.last().map(|last| last.0)));
        }
        if versions.as_ref() != Some(&current) {
            hashes.clear();
            let insert = |patient: &str| _ = hashes.insert(hasher.hash_one(patient));
            let is_whole = visit_patients(settings.clone(), ledger, ledger.organisation(), insert)?;
            *versions = is_whole.then_some(current);
        }
        let is_found = hashes.contains(&hasher.hash_one(&*identity(record)));
        Ok((is_found || versions.is_some()).then_some(is_found))
    }
}

impl Store {
    /// A patient's handle. `patient invite` stores an id as it was typed.
    pub(crate) fn tie_of_any_spelling(&self, record: &str) -> Result<Option<Tie>, StoreError> {
        let patient = identity(record);
        for spelling in [&*patient, record] {
            if let Some((tie, _)) = self.tie(spelling)? {
                return Ok(Some(tie));
            }
        }
        Ok(self.ties()?.into_iter().find(|tie| identity(&tie.patient) == patient))
    }
}

/// Whether a patient was selected, for each posted release version that the custodian in `folder`
/// has on file. Empty if the handle is linked to no record.
///
/// # Errors
/// The private database cannot be read.
pub fn inclusions(folder: &Path, handle: AccountId) -> Result<Vec<Inclusion>, RegisterError> {
    let Some(patient) = patient_with_handle(folder, handle)? else { return Ok(Vec::new()) };
    let db = Connection::open_with_flags(private_file(folder), OpenFlags::SQLITE_OPEN_READ_ONLY)?;
    let mut ids = numbers_of(&db, &identity(&patient))?;
    ids.push(patient);
    let mut posted = db.prepare("SELECT release, version FROM given WHERE posted")?;
    let (mut rows, mut inclusions) = (posted.query([])?, Vec::new());
    while let Some(row) = rows.next()? {
        let (release, version) = (ReleaseId(row.get(0)?), number(row, 1)?);
        let (issuer, mut included) = (Issuer::of_release(&db, release)?, false);
        for number in ids.iter().filter_map(|id| issuer.number(id)) {
            included |= is_member(&db, (release, version), number)?;
        }
        inclusions.push(build!(Inclusion { release, version, included }));
    }
    Ok(inclusions)
}

/// Validates a form like an imported row. The error names the invalid field.
fn parse(
    form: &PaperForm,
    mut defaults: Defaults,
) -> Result<(String, RecordedDecision), &'static str> {
    let purposes = Vec::from_iter(form.purposes.iter().map(|purpose| purpose.name())).join(",");
    let classes = Vec::from_iter(form.classes.iter().map(|class| class.name())).join(",");
    let mut fields = Fields::default();
    fields.patient = &form.record;
    fields.decision = &form.decision;
    fields.date = &form.date;
    fields.form = &form.form;
    fields.purpose = &purposes;
    fields.class = &classes;
    fields.recipient = form.recipient.as_ref().map_or("", |recipient| recipient.as_str());
    fields.commerce = if form.commercial { "included" } else { "" };
    fields.until = &form.until;
    defaults.digest = form.digest;
    match fields.parse(&defaults) {
        // A refusal with a mistyped year would block every consent until then.
        Row::Valid(_, decision) if defaults.is_future(decision.date_ms) => Err("date"),
        Row::Valid(patient, decision) => Ok((patient, decision)),
        Row::Skipped(field) | Row::Unreadable(field) => Err(field),
    }
}

fn post(recorder: &Recorder<'_>, ledger: &impl Ledger) -> Result<(), RegisterError> {
    if let Some(action) = recorder.pending()?
        && let Outcome::Refused(refusal) = ledger.act(action.into())?.outcome
    {
        recorder.discard()?;
        let name = refusal.name.into_owned();
        return Err(CustodianError::Refused { action: "consent.record", name }.into());
    }
    Ok(())
}
