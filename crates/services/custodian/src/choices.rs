//! Gathers all that one person has decided, for the wallet and the front desk.

use std::collections::BTreeSet;
use std::path::Path;

use medveil_deid_core::cell::identity;
use medveil_ledger::state::consent::Consent;
use medveil_ledger::state::patient::Patient;
use medveil_ledger::state::register::Register;
use medveil_ledger::vocabulary::provision::study_tag;
use medveil_ledger::vocabulary::{Effect, Provision, Provisions, Purpose, StudyId};
use medveil_ledger::{AccountId, ConsentId, Digest, Versioned};
use medveil_protocol::build;
use medveil_protocol::choices::{
    AccountChoices, ChoiceVersion, Choices, FiledForm, NumberChoices, SignedChoice,
};

use crate::files::private_file;
use crate::ledger::{Ledger, LedgerError, Reader, latest, version};
use crate::persons::numbers_of;
use crate::recovery::UNKNOWN_SALT;
use crate::register::{RegisterError, View, loose, patient_with_handle};
use crate::store::{Store, StoreError, Tie};

/// The decisions of the person behind a handle; `None` if the custodian in `folder`, which may be
/// running, does not know it.
///
/// # Errors
/// The ledger, the register or the private database cannot be read.
pub fn of_handle(
    folder: &Path,
    ledger: &impl Ledger,
    handle: AccountId,
) -> Result<Option<Choices>, RegisterError> {
    let store = Store::read_only(&private_file(folder))?;
    if let Some(patient) = patient_with_handle(folder, handle)? {
        return of_record(&store, folder, ledger, &patient).map(Some);
    }

    // A detached handle may be a stranger's, and learns nothing about the record.
    let Some(tie) = store.extra_ties()?.into_iter().find(|tie| tie.handle == handle) else {
        return Ok(None);
    };
    let accounts = vec![account(ledger, &tie, &BTreeSet::new())?];
    Ok(Some(build!(Choices { numbers: Vec::new(), accounts })))
}

/// The decisions of the person who has a record number.
pub(crate) fn of_record(
    store: &Store,
    folder: &Path,
    ledger: &impl Ledger,
    record: &str,
) -> Result<Choices, RegisterError> {
    let (hospital, now_ms) = (ledger.organisation(), ledger.tip()?.time_ms);
    let posted = latest::<Register>(ledger, &hospital)?;
    let view = posted.as_ref().map(|posted| View::open(folder, posted)).transpose()?;
    let last_height = posted.map_or(0, |posted| posted.height);
    let height = |batch| -> Result<u64, LedgerError> {
        Ok(version::<Register>(ledger, &hospital, batch)?.map_or(last_height, |found| found.height))
    };

    let (ids, mut numbers, mut ties) = (store.ids_of_person(record)?, Vec::new(), Vec::new());
    for id in &ids {
        let forms = match &view {
            Some(view) => view.filed(id, now_ms, height)?,
            None => Vec::new(),
        };
        // `patient invite` may have tied a handle to each of two spellings.
        let spelling = if numbers.is_empty() { record } else { id };
        let tie = match store.tie(spelling)? {
            Some((tie, _)) => Some(tie),
            None => store.tie_of_any_spelling(id)?.or(store.admitting_tie(id)?),
        };
        // The index also knows identifiers under which nothing is filed.
        if numbers.is_empty() || tie.is_some() || !forms.is_empty() || store.has_had_records(id)? {
            let account = tie.map(|tie| place(&mut ties, tie));
            numbers.push(build!(NumberChoices { record: id.clone(), account, forms }));
        }
    }
    share_refusals(&mut numbers, now_ms);

    for tie in store.extra_ties()?.into_iter().chain(store.respelt_ties()?) {
        if ids.iter().any(|id| *id == identity(&tie.patient)) {
            place(&mut ties, tie);
        }
    }
    let forms = numbers.iter().flat_map(|number| &number.forms);
    let studies = forms.filter_map(|form| form.decision.provision.study).collect();
    let accounts = ties.iter().map(|tie| account(ledger, tie, &studies));
    Ok(build!(Choices { accounts: accounts.collect::<Result<_, _>>()?, numbers }))
}

/// The purposes that a handle has ever permitted.
pub(crate) fn permitted_purposes(
    ledger: &dyn Reader,
    tie: &Tie,
) -> Result<BTreeSet<Purpose>, LedgerError> {
    let signed = account(ledger, tie, &BTreeSet::new())?.consents;
    let versions = signed.iter().flat_map(|choice| &choice.versions);
    let provisions = versions.flat_map(|version| version.consent.provisions.iter());
    let permits = provisions.filter(|provision| provision.effect == Effect::Permit);
    Ok(permits.flat_map(|permit| permit.purposes.iter().copied()).collect())
}

impl Store {
    /// The ids of the person who has this one, which comes first, in normal form.
    pub(crate) fn ids_of_person(&self, typed: &str) -> Result<Vec<String>, StoreError> {
        let id = identity(typed).into_owned();

        // A refusal also reaches ids that a steward or an outdated link has named. Those may be a
        // stranger's, whose records this person must not see.
        let mut spellings = self.assigned(typed)?;
        spellings.retain(|other| loose(other) == loose(&id));
        spellings.insert(id.clone());

        let mut others = self.person(spellings)?.numbers;
        others.extend(numbers_of(&self.db, &id)?);
        others.remove(&id);
        Ok(std::iter::once(id).chain(others).collect())
    }
}

/// The index of a handle among `ties`, to which it is added if it is new.
fn place(ties: &mut Vec<Tie>, tie: Tie) -> usize {
    ties.iter().position(|known| known.handle == tie.handle).unwrap_or_else(|| {
        ties.push(tie);
        ties.len() - 1
    })
}

/// Gives each number the refusals that the custodian will copy to it before the next selection.
fn share_refusals(numbers: &mut [NumberChoices], now_ms: u64) {
    let is_current = |form: &&FiledForm| form.undone.is_none();
    let mut refusals = Vec::new();
    for number in numbers.iter() {
        let current = || number.forms.iter().filter(is_current);
        let all = Vec::from_iter(current().map(|form| form.decision.clone()));
        let own = current().filter(|FiledForm { decision, .. }| {
            decision.kind.effect() == Effect::Deny && decision.is_in_force(&all, now_ms)
        });
        refusals.extend(own.cloned());
    }
    for mut refusal in refusals {
        (refusal.is_copy, refusal.may_undo) = (true, false);
        for number in numbers.iter_mut() {
            if number.forms.iter().filter(is_current).all(|form| form.id != refusal.id) {
                number.forms.push(refusal.clone());
            }
        }
    }
}

/// All that a handle has signed. The tags of these `studies` are replaced by their ids.
fn account(
    ledger: &dyn Reader,
    tie: &Tie,
    studies: &BTreeSet<Digest>,
) -> Result<AccountChoices, LedgerError> {
    let given = latest::<Patient>(ledger, &tie.handle)?.map_or(0, |found| found.value.consents);
    let mut consents = Vec::new();
    for id in (1..=given).map(|number| ConsentId::derive(ledger.chain(), tie.handle, number)) {
        let Some(last) = latest::<Consent>(ledger, &id)? else { continue };
        // A node that was restored from a snapshot may lack old blocks.
        let signed_ms = ledger.time_ms(last.value.since).unwrap_or(0);
        let mut all = Vec::new();
        for number in 1..last.version {
            all.extend(version::<Consent>(ledger, &id, number)?);
        }
        all.push(last);
        let versions = all.into_iter().map(|Versioned { height, value, .. }| {
            build!(ChoiceVersion { height, consent: with_study_ids(value, tie.salt, studies) })
        });
        consents.push(build!(SignedChoice { signed_ms, versions: versions.collect() }));
    }
    Ok(build!(AccountChoices { consents }))
}

fn with_study_ids(consent: Consent, salt: Digest, studies: &BTreeSet<Digest>) -> Consent {
    let provisions = consent.provisions.iter().map(|provision| {
        let is_named = |id: &Digest| provision.study == Some(study_tag(&StudyId(id.0), &salt));
        let study = match provision.effect {
            // Without the salt, a denial of one study applies to all.
            Effect::Deny if salt == UNKNOWN_SALT => None,
            _ => studies.iter().copied().find(is_named).or(provision.study),
        };
        Provision { study, ..provision.clone() }
    });
    let provisions = Provisions::new(provisions.collect()).expect("the count is the same");
    Consent { provisions, ..consent }
}
