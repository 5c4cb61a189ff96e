//! Pseudonyms that all hospitals of a study share, for plans with `linkage = "consortium"`.
//!
//! ```text
//!  the cohort --> identities --> those not evaluated yet --> study.evaluate --> the members
//!                     |                                                             |
//!                     +--> codes for the run <-- evaluations, kept with the proofs <+
//! ```
//!
//! The study is the one that the contract names. Only patients of the release are evaluated. If
//! that cannot be done, the release waits or ends: it never gets local pseudonyms instead.
//!
//! A patient who leaves the study at one hospital leaves it at all: `leavers` lists them by their
//! `tokens`, and `following` applies the lists of the others.

mod evaluations;
pub(crate) mod export;
mod following;
pub(crate) mod identities;
mod leavers;
pub(crate) mod pins;
mod releases;
mod tokens;

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::cell::same_header;
use medveil_deid_core::linked_codes::LinkedCode;
use medveil_deid_core::plan::{Plan, Rule};
use medveil_deid_core::study::Study as Secrets;
use medveil_ledger::action::StudyEvaluate;
use medveil_ledger::state::study::{
    Evaluation, Study, StudyRefusal, batch_digest, evaluation_id, organisation_of,
};
use medveil_ledger::terms::Terms;
use medveil_ledger::{DatasetId, Digest, OrganisationId, Outcome, ReleaseId};
use medveil_linkage::{matched_code, unmatched_code};
use medveil_quorum::oprf::Blinded;
use medveil_quorum::{Key, Member, Tally};

use self::evaluations::{Evaluated, Evaluations};
use self::following::Report;
use self::identities::Identity;
use self::leavers::Search;
pub(crate) use self::leavers::credible_day;
use self::pins::Pins;
use self::tokens::LinkedRelease;
pub(crate) use self::tokens::TABLE;
pub use self::tokens::{StudyWithdrawal, study_withdrawals};
use crate::custodian::Custodian;
use crate::error::JobError;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, latest};
use crate::linked_codes::Codes;
use crate::openings::{OpenedBatch, OpenedEvaluation, OpenedLink, OpenedLinks, OpenedRecord};
use crate::reason::Reason;
use crate::run::{Patients, Purpose};
use crate::source::Dataset;
use crate::temporary_refusals::is_temporary;
use crate::vault::Vault;

/// The inputs of one batch. An auditor gets the whole batch of each patient who is drawn, with the
/// answers of a quorum: 200 kB if there are seven members.
const BATCH: usize = 1024;

/// What a custodian remembers of linked studies between its turns. A restart rebuilds it.
#[derive(Default)]
pub(crate) struct Linkage {
    /// Whether the withdrawals from a study concern a release.
    is_linked: BTreeMap<ReleaseId, bool>,
    searches: BTreeMap<ReleaseId, Search>,
    /// Whether a patient may have lifted a refusal since those searches.
    has_new_decisions: bool,
    /// The lists of the other hospitals, by study.
    reports: BTreeMap<(Digest, OrganisationId), Report>,
}

/// The study of a contract.
pub(crate) fn study_of(terms: &Terms) -> Result<Digest, Reason> {
    terms.study.map(|it| Digest(it.0)).ok_or_else(|| unfit("the contract names no study"))
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// The codes of a release's patients. The members evaluate those who are new to the study.
    pub(crate) fn linked_codes(
        &self,
        (id, dataset): (DatasetId, &Dataset),
        patients: &Patients<'_>,
        purpose: &Purpose<'_>,
        terms: &Terms,
        pins: &Pins,
    ) -> Result<Codes, JobError> {
        let study = study_of(terms)?;
        let mut identities = linkable(dataset, patients, purpose)?;
        pins::apply(pins, &mut identities);
        let (_, key) = self.dataset(id)?;
        let mut evaluations = Evaluations::open(&self.settings.folder, id, &key, study)?;
        let new = evaluations.missing(&identities);
        // A study that has ended gets no further release. A version without a patient who has
        // withdrawn is still made.
        if purpose.version == 1 || !new.is_empty() {
            self.evaluate(study, &new, &key, &mut evaluations)?;
        }
        let release = LinkedRelease { id: purpose.release, dataset: id, study };
        self.store.set_tokens(release, evaluations.tokens(&identities))?;

        let secrets = purpose.keys.study(purpose.release, purpose.plan.head.suite);
        // A code that is missing here stops the run.
        let known = identities.iter().filter_map(|(number, Identity { patient, .. })| {
            let code = match patient.input() {
                Some(input) => matched_code(&evaluations.of(input)?.1.output, patient.known_by()),
                None => unmatched_code(&secrets, number),
            };
            Some((LinkedCode::digest(&secrets, number), code))
        });
        Ok(Codes { known: known.collect(), may_lack: false })
    }

    /// Checks all that linkage needs except the members' answers, which cost quota. The codes are
    /// only for a preview.
    pub(crate) fn trial_codes(
        &self,
        dataset: &Dataset,
        patients: &Patients<'_>,
        purpose: &Purpose<'_>,
        terms: &Terms,
    ) -> Result<Codes, JobError> {
        let study = study_of(terms)?;
        linkable(dataset, patients, purpose)?;
        match self.keyed(study) {
            // Hospitals often approve the study after they have signed its contract.
            Ok(_) | Err(JobError::Reason(Reason::LinkageWaits { .. })) => {
                Ok(Codes { known: Vec::new(), may_lack: true })
            }
            Err(error) => Err(error),
        }
    }

    /// Has the members evaluate inputs. The same inputs give the same batches, so one that was paid
    /// for before a stop is not paid for again.
    fn evaluate(
        &self,
        id: Digest,
        inputs: &[Vec<u8>],
        secrets: &Secrets,
        evaluations: &mut Evaluations,
    ) -> Result<(), JobError> {
        self.keyed(id)?;
        let seed = secrets.subkey(&["linkage", "blinds", &id.to_string()]);
        let (mut to_come, mut failed) = (inputs.len() as u64, BTreeSet::<Member>::new());
        for inputs in inputs.chunks(BATCH) {
            let blinded = Blinded::new(inputs, &seed).map_err(unfit)?;
            let (elements, count) = (blinded.batch().as_bytes(), inputs.len() as u64);
            let (study_version, number, key, left) = self.keyed(id)?;
            let batch = batch_digest(elements);
            if latest::<Evaluation>(&self.ledger, &evaluation_id(id, batch))?.is_none() {
                // A quota that covers only some of the batches is not touched.
                if to_come > left {
                    return Err(waits(StudyRefusal::Quota { count: to_come, left }).into());
                }
                self.pay(StudyEvaluate { study: id, batch, count })?;
            }
            to_come -= count;

            let holders = key.holders.keys().filter(|member| !failed.contains(*member));
            let (members, names): (Vec<_>, Vec<_>) =
                holders.filter_map(|member| Some((*member, organisation_of(member)?))).unzip();
            let answers =
                self.vault.evaluate(&names, id, &[&number.to_be_bytes(), elements].concat());
            let (mut tally, mut proven) = (Tally::new(&key, blinded.batch()), Vec::new());
            for ((member, name), answer) in members.into_iter().zip(names).zip(answers) {
                let is_needed = !tally.is_enough();
                let checked = answer.map_err(|error| error.0).and_then(|answer| {
                    tally.add(member, &answer).map(|()| answer).map_err(|error| error.to_string())
                });
                match checked {
                    Ok(answer) => proven.extend(is_needed.then_some((member.0, answer))),
                    Err(fault) => {
                        tracing::warn!(member = %name, study = %id, fault, "a member is left out");
                        failed.insert(member);
                    }
                }
            }
            let outputs = blinded.finish(&tally).map_err(waits)?;
            let evaluated = (0..).zip(blinded.blinds()).zip(outputs);
            let evaluated = evaluated.map(|((at, blind), output)| Evaluated { at, blind, output });
            let batch = OpenedBatch { study_version, elements: elements.to_vec(), answers: proven };
            evaluations.add(&batch, inputs, evaluated)?;
        }
        Ok(())
    }

    /// Of a study in force: the version of its record, its ceremony, its key, and the rest of this
    /// hospital's quota.
    fn keyed(&self, id: Digest) -> Result<(u64, u64, Key, u64), JobError> {
        let study = latest::<Study>(&self.ledger, &id)?;
        let study = study.ok_or_else(|| waits(StudyRefusal::Unknown { study: id }))?;
        match study.value.in_force(self.ledger.tip()?.time_ms) {
            Ok(terms) if terms.variants.is_none() => {}
            Ok(_) => return Err(unfit(StudyRefusal::Kind {}).into()),
            Err(closed @ StudyRefusal::Closed { .. }) => return Err(unfit(closed).into()),
            // The hospitals may still approve the study, or a longer term.
            Err(other) => return Err(waits(other).into()),
        }
        let left = study.value.left(self.ledger.organisation());
        let (number, key) = study.value.key.ok_or_else(|| waits(StudyRefusal::NoKey {}))?;
        Ok((study.version, number, key, left))
    }

    fn pay(&self, action: StudyEvaluate) -> Result<(), JobError> {
        let Outcome::Refused(refusal) = self.act(action)? else { return Ok(()) };
        let name = refusal.name.into_owned();
        match name.as_str() {
            // It became final after the custodian was stopped.
            "study.repeated" => Ok(()),
            // The study has changed meanwhile. The next turn sees how.
            other if other.starts_with("study.") => Err(waits(name).into()),
            other if is_temporary(other) => Err(Reason::Held { name }.into()),
            _ => Err(Reason::Ledger { name }.into()),
        }
    }

    /// The proofs of the codes of some patients, for an auditor. `record` opens a row of the
    /// source.
    pub(crate) fn open_links(
        &self,
        (dataset, study): (DatasetId, Digest),
        identities: BTreeMap<String, Identity>,
        record: &dyn Fn(u64) -> Result<OpenedRecord, Reason>,
    ) -> Result<OpenedLinks, JobError> {
        let (_, key) = self.dataset(dataset)?;
        let evaluations = Evaluations::open(&self.settings.folder, dataset, &key, study)?;
        let (mut links, mut batches) = (Vec::new(), BTreeSet::new());
        for (number, Identity { patient, rows }) in identities {
            let evaluated = patient.input().and_then(|input| evaluations.of(input));
            let evaluation = evaluated.map(|(batch, Evaluated { at, blind, .. })| {
                OpenedEvaluation { batch: *batch, at: *at, blind: *blind }
            });
            batches.extend(evaluated.map(|(batch, _)| *batch));
            let rows = rows.into_iter().map(|row| record(row).map(|raw| (row, raw)));
            links.push(OpenedLink { number, rows: rows.collect::<Result<_, _>>()?, evaluation });
        }
        let batches = batches.into_iter().map(|batch| evaluations.batch(batch));
        Ok(OpenedLinks { links, batches: batches.collect::<Result<_, _>>()? })
    }
}

/// The identities of a release's patients, if the plan and the dataset allow linkage.
fn linkable(
    dataset: &Dataset,
    patients: &Patients<'_>,
    purpose: &Purpose<'_>,
) -> Result<BTreeMap<String, Identity>, Reason> {
    check_plan(purpose.plan, dataset, purpose.scope.patient)?;
    let files = dataset.files.iter().zip(&dataset.schema);
    let identities = identities::of_source(files, patients.of, patients.members)?;
    if identities.values().all(|identity| identity.patient.input().is_none()) {
        return Err(unfit("no patient has an identity number, or a name and a birth date"));
    }
    Ok(identities)
}

/// Refuses a plan whose run an auditor could not repeat.
fn check_plan(plan: &Plan, dataset: &Dataset, named: &str) -> Result<(), Reason> {
    if plan.rules.iter().any(Rule::draws_codes) {
        return Err(unfit("a custodian draws no random codes"));
    }
    for file in dataset.schema.iter().filter(|it| it.layout().is_some_and(|it| it.is_table())) {
        let (kinds, patient) = (file.kinds(), file.patient_column(named));
        // `None` if the column gets no pseudonyms.
        let is_linked = |name: &str, kind| {
            let rule = &plan.rules[plan.rule_in_table(&file.path, name, kind)?];
            Some(rule.action.pseudonyms()?.linked)
        };
        let mut linked = kinds.iter().filter(|(name, kind)| is_linked(name, **kind) == Some(true));
        if let Some((name, _)) = linked.find(|(name, _)| !same_header(name, patient)) {
            let path = &file.path;
            return Err(unfit(format!(
                "{path}: the plan links `{name}`, but the patient is `{patient}`"
            )));
        }
        // The hospital's own pseudonyms would look like those of the study.
        let is_local = kinds.iter().any(|(name, kind)| {
            same_header(name, patient) && is_linked(name, *kind) == Some(false)
        });
        if is_local {
            let path = &file.path;
            return Err(unfit(format!("{path}: the rule for `{patient}` does not link")));
        }
    }
    Ok(())
}

fn unfit(fault: impl ToString) -> Reason {
    Reason::LinkageUnfit { fault: fault.to_string() }
}

fn waits(fault: impl ToString) -> Reason {
    Reason::LinkageWaits { fault: fault.to_string() }
}
