//! Serves one patient at a time, beside the running custodian: paper forms and invitations,
//! and the undoing of both.

use std::collections::HashSet;
use std::hash::{BuildHasher as _, RandomState};
use std::path::Path;

use chrono::{DateTime, Local, NaiveTime};
use medveil_deid_core::cell::identity;
use medveil_ledger::action::PatientReenrol;
use medveil_ledger::state::account::Account;
use medveil_ledger::state::patient::{Enrolment, Guardians, Patient};
use medveil_ledger::vocabulary::Effect;
use medveil_ledger::{AccountId, Digest, Outcome, ReleaseId, SigningKey, Slug};
use medveil_protocol::choices::{Choices, FormWithdrawal, withdrawal_of};
use medveil_protocol::enrolment::Code;
use medveil_protocol::front_desk::{PaperForm, PaperOutcome, PatientFile, PatientLookup};
use medveil_protocol::register::{DecisionKind, RecordedDecision};
use medveil_protocol::{Inclusion, build};

use crate::choices;
use crate::custodian::Custodian;
use crate::error::CustodianError;
use crate::files::private_file;
use crate::interrupt::Never;
use crate::ledger::{Ledger, latest, version};
use crate::membership::is_member;
use crate::persons::{Issuer, StoredIssuer as _};
use crate::preview::{ReadOnly, visit_patients};
use crate::register::{Defaults, Fields, Recorder, RegisterError, Row, patient_with_handle};
use crate::settings::Settings;
use crate::store::{Store, StoreError, Tie, number};

/// The lifetime of an enrolment code.
const INVITATION_MS: u64 = 30 * 86_400_000;

/// A hospital's front desk. It signs with the custodian's account, and all calls block.
pub struct FrontDesk<'a, L> {
    custodian: Custodian<L, ReadOnly<'a>>,
    index: &'a mut PatientIndex,
    /// The account that has asked for the work.
    caller: Option<AccountId>,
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
        let custodian = Custodian::attach(settings, ledger.clone(), vault, Never)?;
        Ok(Self { custodian, index, caller: None })
    }

    /// Works for an account, and changes nothing once that is closed or frozen. A request may have
    /// waited for an import since it was authorised.
    #[must_use]
    pub fn serving(self, caller: AccountId) -> Self {
        Self { caller: Some(caller), ..self }
    }

    /// Looks a patient up by record number, and compares their ID card with the records.
    ///
    /// # Errors
    /// The ledger or the register cannot be read.
    pub fn look_up(&mut self, lookup: &PatientLookup) -> Result<PatientFile, RegisterError> {
        let PatientLookup { record, name, birth_date, .. } = lookup;
        let known = self.is_known(record)?;
        let (store, choices) = (&self.custodian.store, self.choices(record)?);
        let card = store.check_card(&store.ids_of_person(record)?, name, birth_date)?;

        let own = choices.numbers.iter().take(1).flat_map(|number| &number.forms);
        let own = own.filter(|form| form.undone.is_none());
        let mut decisions = Vec::from_iter(own.map(|form| form.decision.clone()));
        decisions.sort_by_key(|decision| std::cmp::Reverse(decision.date_ms));

        Ok(build!(PatientFile {
            known,
            account: self.wallet(record)?.map(|tie| tie.handle),
            decides_online: choices.accounts.iter().any(|account| !account.consents.is_empty()),
            decisions,
            may_cancel_code: self.cancellable(record)?.is_some(),
            choices,
            card
        }))
    }

    /// Like [`Self::look_up`], without an ID card.
    ///
    /// # Errors
    /// The ledger or the register cannot be read.
    pub fn file(&mut self, record: &str) -> Result<PatientFile, RegisterError> {
        let mut lookup = PatientLookup::default();
        record.clone_into(&mut lookup.record);
        self.look_up(&lookup)
    }

    /// Records a form, unless it is invalid or needs a confirmation. Repeating it is safe.
    ///
    /// # Errors
    /// The register cannot be written, or the ledger does not accept the batch.
    pub fn record(&mut self, form: &PaperForm) -> Result<PaperOutcome, RegisterError> {
        let ledger = self.custodian.ledger.clone();
        let recorder = self.recorder(&ledger)?;
        let (now_ms, file) = (ledger.tip()?.time_ms, self.file(&form.record)?);
        let mut outcome = build!(PaperOutcome {
            recorded: false,
            invalid: None,
            broader: Vec::new(),
            prevailing: Vec::new(),
            decision: None,
            file
        });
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

        self.check_caller()?;
        let mut batch = recorder.begin()?;
        let is_new = batch.enter(&self.custodian.store, (&patient, &decision), now_ms)?;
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
        (outcome.recorded, outcome.decision) = (true, Some(decision));
        outcome.file = self.file(&patient)?;
        Ok(outcome)
    }

    /// Takes back the form with this id, which was recorded under `record` by mistake. Returns
    /// `false` if the front desk has not entered it, or too long ago.
    ///
    /// # Errors
    /// The register cannot be written, or the ledger does not accept the batch.
    pub fn undo(&self, record: &str, id: Digest) -> Result<bool, RegisterError> {
        let Custodian { ledger, store, .. } = &self.custodian;
        let (recorder, choices) = (self.recorder(ledger)?, self.choices(record)?);
        let Some(own) = choices.numbers.first() else { return Ok(false) };
        let Some(slip) = own.forms.iter().find(|form| form.id == id) else { return Ok(false) };

        self.check_caller()?;
        if slip.undone.is_none() {
            let mut batch = recorder.begin()?;
            if !batch.undo(store, (&own.record, &slip.decision), ledger.tip()?.time_ms)? {
                return Ok(false);
            }
            batch.store(false)?;
            post(&recorder, ledger)?;
        }
        store.note_undo()?;
        Ok(true)
    }

    /// Records that the patient behind a handle withdraws their paper consent with this id. Unlike
    /// a signed objection, it yields to their next consent. Returns `false` if they have none such.
    ///
    /// # Errors
    /// The register cannot be written, or the ledger does not accept the batch.
    pub fn withdraw(&self, handle: AccountId, id: Digest) -> Result<bool, RegisterError> {
        let Custodian { ledger, settings, .. } = &self.custodian;
        let Some(patient) = patient_with_handle(&settings.folder, handle)? else {
            return Ok(false);
        };
        let (recorder, choices) = (self.recorder(ledger)?, self.choices(&patient)?);
        let mut consents = choices.forms();
        consents.retain(|(_, form)| {
            form.undone.is_none() && form.decision.kind.effect() == Effect::Permit
        });
        let Some((record, form)) = consents.iter().find(|(_, form)| form.id == id) else {
            return Ok(false);
        };

        // A form may bear tomorrow's date, if it was signed in another time zone.
        let dates = consents.iter().map(|(_, form)| form.decision.date_ms);
        let date_ms = dates.fold(local_date_ms(ledger.tip()?.time_ms), u64::max);
        let withdrawal = build!(RecordedDecision {
            kind: DecisionKind::Withdrawal,
            date_ms,
            form: FormWithdrawal::FORM.to_owned(),
            // An audit finds the scan of the consent that it ends.
            digest: form.decision.digest,
            provision: withdrawal_of(&form.decision.provision)
        });
        self.check_caller()?;
        let mut batch = recorder.begin()?;
        batch.add(record, &withdrawal)?;
        batch.store(false)?;
        post(&recorder, ledger)?;
        Ok(true)
    }

    /// A patient's enrolment code and its expiry. A valid code is reused. Returns `None` if the
    /// person has enrolled under any of their numbers, or is in no dataset.
    ///
    /// # Errors
    /// The custodian's files cannot be used, or the ledger does not accept the invitation.
    pub fn invite(&mut self, record: &str) -> Result<Option<(Code, u64)>, RegisterError> {
        if self.is_known(record)? != Some(true) || self.wallet(record)?.is_some() {
            return Ok(None);
        }
        self.check_caller()?;
        let patient = self.tie(record)?.map_or_else(|| identity(record).into(), |tie| tie.patient);
        self.issue_code(&patient)
    }

    /// Cancels a person's enrolment code, which has gone to somebody else. An account that was set
    /// up with it loses the record, and only its refusals still count. Returns `false` if there is
    /// no code, or its term has ended.
    ///
    /// # Errors
    /// The custodian's files cannot be used, or the ledger does not accept the change.
    pub fn cancel_code(&mut self, record: &str) -> Result<bool, RegisterError> {
        let ledger = self.custodian.ledger.clone();
        let recorder = self.recorder(&ledger)?;
        let Some(tie) = self.cancellable(record)? else { return Ok(false) };
        self.check_caller()?;
        if !self.is_enrolled(&tie)? {
            self.spend_code(tie.handle)?;
        }

        // Releases may rest on the stranger's consents. The batch is stored first, so that the
        // custodian posts it if this request dies.
        let mut batch = recorder.begin()?;
        for purpose in choices::permitted_purposes(&ledger, &tie)? {
            batch.suspend(purpose);
        }
        batch.store(false)?;
        self.custodian.store.detach(&tie)?;
        post(&recorder, &ledger)?;

        // The patient's open referrals need a handle.
        self.issue_code(&tie.patient)?;
        Ok(true)
    }

    fn issue_code(&mut self, patient: &str) -> Result<Option<(Code, u64)>, RegisterError> {
        let until_ms = self.custodian.ledger.tip()?.time_ms + INVITATION_MS;
        let guardians = Guardians::new([]).expect("guardians are optional");
        let Some(invitation) = self.custodian.invite(patient, until_ms, &guardians)? else {
            return Ok(None);
        };
        let found = latest::<Patient>(&self.custodian.ledger, &invitation.handle)?;
        let Some(Enrolment::Invited { until_ms }) = found.map(|found| found.value.enrolment) else {
            return Ok(None);
        };
        Ok(Some((Code::from_seed((*invitation.code.seed()).into()), until_ms)))
    }

    /// Makes an unused code worthless, by binding a key that nobody keeps.
    fn spend_code(&self, patient: AccountId) -> Result<(), RegisterError> {
        let mut seed = zeroize::Zeroizing::new([0; 32]);
        getrandom::fill(seed.as_mut())
            .map_err(|error| CustodianError::Randomness(error.to_string()))?;
        let action = PatientReenrol { patient, wallet: SigningKey::ed25519(*seed).public() };
        match self.custodian.ledger.act(action.into())?.outcome {
            Outcome::Applied => Ok(()),
            Outcome::Refused(refusal) => {
                let name = refusal.name.into_owned();
                Err(CustodianError::Refused { action: "patient.reenrol", name }.into())
            }
        }
    }

    /// Waits for the register, and posts the batch of a request that has died.
    fn recorder<'l>(&self, ledger: &'l L) -> Result<Recorder<'l>, RegisterError> {
        let recorder = Recorder::open(&self.custodian.settings, ledger, ledger.organisation())?;
        if let Some(interrupted) = recorder.pending()? {
            ledger.act(interrupted.into())?;
        }
        Ok(recorder)
    }

    fn check_caller(&self) -> Result<(), RegisterError> {
        let Some(caller) = self.caller else { return Ok(()) };
        let account = latest::<Account>(&self.custodian.ledger, &caller)?.map(|found| found.value);
        if account.is_some_and(|account| account.closed.is_none() && account.frozen.is_none()) {
            return Ok(());
        }
        let name = "access.account".to_owned();
        Err(CustodianError::Refused { action: "consent.record", name }.into())
    }

    fn choices(&self, record: &str) -> Result<Choices, RegisterError> {
        let Custodian { ledger, settings, store, .. } = &self.custodian;
        choices::of_record(store, &settings.folder, ledger, record)
    }

    /// The handle with which the person has enrolled, under any of their numbers.
    fn wallet(&self, record: &str) -> Result<Option<Tie>, RegisterError> {
        for id in self.custodian.store.ids_of_person(record)? {
            if let Some(tie) = self.tie(&id)?
                && self.is_enrolled(&tie)?
            {
                return Ok(Some(tie));
            }
        }
        Ok(None)
    }

    /// The number's handle or else the person's, during the term of its code. An older account
    /// changes hands only by the replacement of its key, to which its holder can object (PAT-5).
    fn cancellable(&self, record: &str) -> Result<Option<Tie>, RegisterError> {
        let Some(tie) = self.tie(record)?.or(self.wallet(record)?) else { return Ok(None) };
        let ledger = &self.custodian.ledger;
        let first = version::<Patient>(ledger, &tie.handle, 1)?.map(|first| first.value.enrolment);
        let Some(Enrolment::Invited { until_ms }) = first else { return Ok(None) };
        Ok((ledger.tip()?.time_ms < until_ms).then_some(tie))
    }

    fn is_enrolled(&self, tie: &Tie) -> Result<bool, RegisterError> {
        let patient = latest::<Patient>(&self.custodian.ledger, &tie.handle)?;
        Ok(patient.is_some_and(|patient| patient.value.enrolment == Enrolment::Enrolled))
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

    /// Makes a handle a further one, of which only the denials count. The change is anchored, since
    /// a restore would give the record back to the handle.
    fn detach(&self, tie: &Tie) -> Result<(), StoreError> {
        self.change_holds(|db| {
            let sql =
                "REPLACE INTO extra_tie SELECT handle, patient, salt FROM tie WHERE handle = ?1";
            db.execute(sql, [tie.handle.0])?;
            db.execute("DELETE FROM tie WHERE handle = ?1", [tie.handle.0])?;
            Ok(())
        })
    }
}

/// Whether a person was selected under any of their numbers, for each posted release version that
/// the custodian in `folder` has on file. Empty if the handle is linked to no record.
///
/// # Errors
/// The private database cannot be read.
pub fn inclusions(folder: &Path, handle: AccountId) -> Result<Vec<Inclusion>, RegisterError> {
    let Some(patient) = patient_with_handle(folder, handle)? else { return Ok(Vec::new()) };
    let store = Store::read_only(&private_file(folder))?;
    let (db, mut ids) = (&store.db, store.ids_of_person(&patient)?);
    ids.push(patient);
    let mut posted = db.prepare("SELECT release, version FROM given WHERE posted")?;
    let (mut rows, mut inclusions) = (posted.query([])?, Vec::new());
    while let Some(row) = rows.next()? {
        let (release, version) = (ReleaseId(row.get(0)?), number(row, 1)?);
        let (issuer, mut included) = (Issuer::of_release(db, release)?, false);
        for number in ids.iter().filter_map(|id| issuer.number(id)) {
            included |= is_member(db, (release, version), number)?;
        }
        inclusions.push(build!(Inclusion { release, version, included }));
    }
    Ok(inclusions)
}

/// The date at the hospital, as a form would have it.
fn local_date_ms(time_ms: u64) -> u64 {
    let time = DateTime::from_timestamp_millis(time_ms.cast_signed()).unwrap_or_default();
    let midnight = time.with_timezone(&Local).date_naive().and_time(NaiveTime::MIN);
    midnight.and_utc().timestamp_millis().cast_unsigned()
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
