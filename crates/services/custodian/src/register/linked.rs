//! The withdrawals from a linked study that patients have made at other hospitals.
//!
//! Each stands in the register as a copy, which names only the study. It leaves when its hospital
//! reports the patient's return.

use std::collections::{BTreeSet, HashMap};

use medveil_ledger::vocabulary::{
    Commerce, DataClass, DataClasses, Effect, Provision, Purpose, Purposes, Recipients,
};
use medveil_ledger::{Digest, OrganisationId};
use medveil_protocol::build;
use medveil_protocol::register::{DecisionKind, RecordedDecision};

use super::database::{Database, Person};
use super::duties::hold;
use super::{RegisterError, View};
use crate::custodian::Custodian;
use crate::eligibility::{Arrival, Eligibility, Forms};
use crate::error::JobError;
use crate::interrupt::Interrupt;
use crate::ledger::Ledger;
use crate::linkage::{StudyWithdrawal, credible_day};
use crate::vault::Vault;

/// It stands in place of a form's version.
pub(super) const FORM: &str = "medveil:linked-study";

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Brings the copies of a hospital's withdrawals from a study up to date. Returns whether the
    /// ledger has them.
    pub(crate) fn copy_withdrawals(
        &self,
        (study, hospital): (Digest, OrganisationId),
        withdrawals: &[StudyWithdrawal],
    ) -> Result<bool, RegisterError> {
        if withdrawals.is_empty() {
            return Ok(true);
        }
        let source = format!("linked:{hospital}:{study}");
        let mut copies = HashMap::<Digest, Vec<_>>::new();
        if let Some(database) = Database::open(&self.settings.folder)? {
            for copy in database.copies_from(&source)? {
                copies.entry(copy.decision.digest).or_default().push(copy);
            }
        }

        let now_ms = self.ledger.tip()?.time_ms;
        let (mut additions, mut retractions) = (Vec::new(), Vec::new());
        for StudyWithdrawal { token, has_returned, date_ms } in withdrawals {
            // Nobody without the token, such as an auditor, can tell the hospital from the digest.
            let digest = Digest::of("medveil/linked-withdrawal/1", &[&token.0, hospital.padded()]);
            let decision = withdrawal(study, digest, credible_day(*date_ms, now_ms));
            let present = copies.get(&digest).map_or(&[][..], Vec::as_slice);
            if *has_returned {
                let lifted = present.iter().filter(|copy| copy.decision.date_ms <= *date_ms);
                retractions.extend(lifted);
                continue;
            }
            for patient in self.store.patients_with_token(*token)? {
                if !present.iter().any(|it| it.patient == patient && it.decision == decision) {
                    additions.push((patient, decision.clone()));
                }
            }
        }
        if additions.is_empty() && retractions.is_empty() {
            return Ok(true);
        }

        self.post_batch(|batch| {
            for copy in retractions {
                batch.retract_copy(&copy.patient, &copy.decision)?;
            }
            for (patient, decision) in additions {
                batch.add_copy(&patient, &decision, &source)?;
            }
            Ok(())
        })
    }

    /// What patients' forms say about a use, without the withdrawals at other hospitals. It covers
    /// the `wanted` ids, and `with_refusers` all that have a refusal.
    pub(crate) fn own_forms(
        &self,
        rule: &Eligibility<'_>,
        wanted: &BTreeSet<String>,
        with_refusers: bool,
    ) -> Result<HashMap<String, Forms>, JobError> {
        let mut found = HashMap::new();
        let Some(posted) = rule.register(&self.ledger)? else { return Ok(found) };
        let answer = rule.recorded(&self.ledger)?;
        let mut add = |id: String, decisions: Vec<RecordedDecision>, batches: Vec<u64>| {
            let own = decisions.into_iter().zip(batches).filter(|(form, _)| form.form != FORM);
            let (decisions, batches): (Vec<_>, Vec<_>) = own.unzip();
            let refuses = decisions.iter().any(|form| form.kind.effect() == Effect::Deny);
            if refuses || wanted.contains(&id) {
                let (answer, arrival) = (answer(&decisions), Arrival::Batches(batches));
                found.insert(id, Forms { answer, decisions, arrival });
            }
        };

        let view = View::open(&self.settings.folder, &posted).map_err(hold)?;
        if with_refusers {
            view.scan(|Person { id, decisions, batches, .. }| add(id, decisions, batches))
                .map_err(hold)?;
        } else {
            for id in wanted {
                let (entry, batches) = view.entry(id).map_err(hold)?;
                add(id.clone(), entry.decisions, batches);
            }
        }
        Ok(found)
    }
}

/// A withdrawal from every use within a study.
fn withdrawal(study: Digest, digest: Digest, date_ms: u64) -> RecordedDecision {
    let provision = Provision {
        effect: Effect::Deny,
        purposes: Purposes::new([Purpose::NoRestriction]).expect("one purpose is enough"),
        recipients: Recipients::anyone(),
        classes: DataClasses::new(DataClass::ALL.iter().copied()).expect("all classes fit"),
        commerce: Commerce::Included,
        study: Some(study),
        from_ms: 0,
        until_ms: u64::MAX,
    };
    let (kind, form) = (DecisionKind::Withdrawal, FORM.to_owned());
    build!(RecordedDecision { kind, date_ms, form, digest, provision })
}
