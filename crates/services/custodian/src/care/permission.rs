//! What a patient's consent permits a receiving hospital to see now.
//!
//! A referral rests on one consent, signed or on paper, so a later consent never revives it. Each
//! class of that consent must also pass the rule that selects the patients of releases, which
//! knows how denials, forms and signatures overrule each other.

use std::collections::BTreeSet;

use medveil_deid_core::cell::identity;
use medveil_ledger::bounded::BoundedSet;
use medveil_ledger::role::Role;
use medveil_ledger::state::consent::Consent;
use medveil_ledger::state::contract::Contract;
use medveil_ledger::state::patient::Patient;
use medveil_ledger::state::register::{Register, signatures_key};
use medveil_ledger::state::request::{Ask, Obligations, Request, RequestStatus, Subject};
use medveil_ledger::vocabulary::{DataClass, DataClasses, Effect, Provision, Use};
use medveil_ledger::{AccountId, ConsentId, Digest};
use medveil_protocol::register::{self, RecordedDecision};
use serde::{Deserialize, Serialize};

use super::CareError;
use super::desk::CareDesk;
use super::referrals::Scope;
use crate::eligibility::{Arrival, Eligibility, Forms, prefetch};
use crate::grant::Grant;
use crate::ledger::{Ledger, Tip, latest};
use crate::register::View;
use crate::store::Tie;

/// The consent on which a referral rests.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Basis {
    Signed(ConsentId),
    Paper(Box<RecordedDecision>),
}

/// What one consent permits.
pub(super) struct Permission {
    pub(super) basis: Basis,
    pub(super) classes: DataClasses,
    pub(super) until_ms: u64,
}

impl<L: Ledger + Clone> CareDesk<'_, L> {
    /// The permissions that are in force, the latest of each kind first.
    pub(super) fn permissions(
        &self,
        scope: &Scope,
        contract: &Contract,
        tie: Option<&Tie>,
    ) -> Result<Vec<Permission>, CareError> {
        let (ledger, store) = (&self.custodian.ledger, &self.custodian.store);
        let (tip, patient) = (ledger.tip()?, identity(&scope.patient));
        store.compare_anchors(ledger, ledger.organisation())?;
        if !store.lost_changes()?.is_empty() {
            return Err(CareError::failed("holds were lost: see `medveil consent holds`"));
        }
        let others = self.other_numbers(&patient)?;
        let numbers = || std::iter::once(&*patient).chain(others.iter().map(String::as_str));
        if store.holds()?.iter().any(|hold| numbers().any(|number| hold.may_name(number))) {
            return Ok(Vec::new());
        }
        let (mut decisions, mut batches) = (Vec::new(), Vec::new());
        if let Some(posted) = latest::<Register>(ledger, &ledger.organisation())? {
            let view = View::open(&self.custodian.settings.folder, &posted)?;
            // The custodian copies a refusal to all numbers of its person, but only in its turn.
            for number in numbers() {
                let (entry, arrivals) = view.entry(number)?;
                for (decision, batch) in entry.decisions.into_iter().zip(arrivals) {
                    let is_refusal = decision.provision.effect == Effect::Deny;
                    if number == patient || is_refusal && !decisions.contains(&decision) {
                        decisions.push(decision);
                        batches.push(batch);
                    }
                }
            }
        }
        let mut candidates = self.signed_provisions(tie)?;
        if ledger.get(&signatures_key(&scope.contract))?.is_none() {
            let mut forms: Vec<_> = decisions.iter().zip(&batches).collect();
            forms.retain(|(form, _)| form.is_in_force(&decisions, tip.time_ms));
            forms.sort_by_key(|(form, batch)| std::cmp::Reverse((form.date_ms, **batch)));
            candidates.extend(
                forms.into_iter().map(|(form, _)| {
                    (Basis::Paper(Box::new(form.clone())), form.provision.clone())
                }),
            );
        }

        let reader = prefetch(ledger, tie.iter().map(|tie| tie.handle))?;
        let mut admitted = BTreeSet::new();
        for &class in contract.terms.classes.iter() {
            let grant = momentary_grant(scope, contract, class, tip);
            let answer = register::answer(&decisions, &use_of(&grant, tip), None);
            let arrival = Arrival::Batches(batches.clone());
            let forms = Forms { answer, decisions: decisions.clone(), arrival };
            let rule = Eligibility::new(&grant, ledger.organisation(), tip);
            if rule.admits(&reader, tie.map(|tie| (tie.handle, tie.salt)), &forms)?
                && !self.objects_under_other_handle(&patient, &others, &rule)?
            {
                admitted.insert(class);
            }
        }
        let permission = |(basis, provision): (Basis, Provision)| {
            let is_covered = |class: &DataClass| {
                provision.covers(&use_of(&momentary_grant(scope, contract, *class, tip), tip))
            };
            let classes = DataClasses::new(admitted.iter().copied().filter(is_covered)).ok()?;
            let until_ms = provision.until_ms.min(contract.terms.term.until_ms);
            Some(Permission { basis, classes, until_ms })
        };
        Ok(candidates.into_iter().filter_map(permission).collect())
    }

    /// The further numbers under which the patient has or had records.
    pub(super) fn other_numbers(&self, patient: &str) -> Result<Vec<String>, CareError> {
        let (store, mut others) = (&self.custodian.store, Vec::new());
        for number in store.person([patient.to_owned()])?.numbers {
            if number != patient && store.has_had_records(&number)? {
                others.push(number);
            }
        }
        Ok(others)
    }

    fn signed_provisions(&self, tie: Option<&Tie>) -> Result<Vec<(Basis, Provision)>, CareError> {
        let (ledger, mut found) = (&self.custodian.ledger, Vec::new());
        let Some(handle) = tie.map(|tie| tie.handle) else { return Ok(found) };
        let open = latest::<Patient>(ledger, &handle)?.map(|patient| patient.value.open);
        for number in open.iter().flatten().rev() {
            let id = ConsentId::derive(ledger.chain(), handle, *number);
            let Some(consent) = latest::<Consent>(ledger, &id)? else { continue };
            let provisions = consent.value.provisions.iter().cloned();
            found.extend(provisions.map(|provision| (Basis::Signed(id), provision)));
        }
        Ok(found)
    }

    /// A patient may have refused under an earlier handle, or one issued for another spelling or
    /// another number.
    fn objects_under_other_handle(
        &self,
        patient: &str,
        other_numbers: &[String],
        rule: &Eligibility<'_>,
    ) -> Result<bool, CareError> {
        let (ledger, store) = (&self.custodian.ledger, &self.custodian.store);
        let permitted = Forms::only(medveil_ledger::state::consent::Answer::Permitted);
        let all = [store.extra_ties()?, store.respelt_ties()?].into_iter().flatten();
        let mut ties = Vec::from_iter(all.filter(|tie| identity(&tie.patient) == patient));
        for number in other_numbers {
            ties.extend(store.tie_of_any_spelling(number)?);
        }
        for tie in ties {
            if !rule.admits(ledger, Some((tie.handle, tie.salt)), &permitted)? {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// A grant of one class for the moment of a block. It exists only to ask [`Eligibility`].
fn momentary_grant(scope: &Scope, contract: &Contract, class: DataClass, tip: Tip) -> Grant {
    let terms = contract.terms.clone();
    let ask = Ask {
        contract: scope.contract,
        revision: contract.revision,
        datasets: terms.datasets.clone(),
        purposes: BoundedSet::new([scope.purpose]).expect("one purpose is enough"),
        classes: DataClasses::new([class]).expect("one class is enough"),
        commercial: false,
        undertakings: BoundedSet::new([]).expect("undertakings are optional"),
        ethics: None,
        abroad: None,
        subject: Subject::Cohort,
        query: Digest([0; 32]),
        epsilon: 0,
    };
    let obligations = Obligations {
        plan: terms.plan,
        release: terms.release,
        max_risk_ppm: terms.max_risk_ppm,
        min_cohort: 1,
        epsilon: 0,
        fen: 0,
        until_ms: tip.time_ms + 1,
        destroy_ms: 0,
        on_withdrawal: terms.on_withdrawal,
        decided_at: tip.height,
    };
    let request = Request {
        ask,
        requester: AccountId([0; 32]),
        organisation: scope.recipient,
        role: Role::Hospital,
        status: RequestStatus::Pending,
        votes: Default::default(),
        released: Default::default(),
    };
    Grant { request, terms, obligations, standing: contract.standing }
}

fn use_of(grant: &Grant, tip: Tip) -> Use<'_> {
    let Request { ask, organisation, role, .. } = &grant.request;
    Use {
        purposes: ask.purposes.first().map(std::slice::from_ref).unwrap_or_default(),
        recipient: *organisation,
        role: *role,
        classes: &ask.classes,
        commercial: false,
        study: None,
        from_ms: tip.time_ms,
        until_ms: grant.obligations.until_ms,
    }
}
