//! The beginning of an attempt: its terms, and new keys.

use std::path::PathBuf;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_genomics::AssociationQuestion;
use medveil_jobs::joint::{Terms, public_key};
use medveil_jobs::{JobError as QuestionError, Query, Rules, Strength};
use medveil_ledger::action::JobJoin;
use medveil_ledger::answer_rules::AnswerPlan;
use medveil_ledger::state::job::{JobFault, JobQuestion, Joined};
use medveil_ledger::{Action, Digest};
use medveil_vault::committee::OneTimeSecret;
use zeroize::{Zeroize, Zeroizing};

use super::folder::{read, write};
use super::seal::random;
use super::{Part, Stop, strength};
use crate::custodian::Custodian;
use crate::error::CustodianError;
use crate::interrupt::{Interrupt, Point};
use crate::ledger::{Ledger, latest};
use crate::vault::Vault;

/// The secrets of a hospital in an attempt, with what the ledger has of them.
#[derive(BorshSerialize, BorshDeserialize)]
pub(super) struct Secrets {
    seal: [u8; 32],
    pub(super) mask: [u8; 32],
    pub(super) joined: Joined,
}

impl Secrets {
    /// The secret with which messages are opened.
    pub(super) fn reader(&self) -> OneTimeSecret {
        OneTimeSecret::from_bytes(&self.seal)
    }
}

impl Drop for Secrets {
    fn drop(&mut self) {
        self.seal.zeroize();
        self.mask.zeroize();
    }
}

impl Part {
    pub(super) fn file(&self, name: &str) -> PathBuf {
        self.folder.attempt(self.job.attempt).join(name)
    }

    fn secrets(&self) -> Result<Option<Secrets>, CustodianError> {
        Ok(read(&self.file("secrets"))?.and_then(|bytes| borsh::from_slice(&bytes).ok()))
    }

    /// The strength for the case of this job. `None` if this build does not know its preset.
    pub(super) fn strength(&self, preset: &str) -> Option<Strength> {
        let preset = Rules::named(preset)?;
        Some(strength(preset, self.grant.terms.max_risk_ppm, &self.job.circumstances))
    }

    /// The word for an error on the ledger. The log has the whole sentence, which has no value of
    /// the data.
    pub(super) fn fault(&self, error: &QuestionError) -> JobFault {
        tracing::warn!(job = %self.id, %error, "a query was not answered");
        match error {
            QuestionError::NoTable { .. } | QuestionError::SeveralTables { .. } => {
                JobFault::NoTable
            }
            QuestionError::NoColumn { .. } | QuestionError::NoPatient { .. } => JobFault::NoColumn,
            QuestionError::Identifies { .. } => JobFault::Identifies,
            QuestionError::Type { .. } => JobFault::Type,
            QuestionError::TooManyCells { .. }
            | QuestionError::TooLarge(_)
            | QuestionError::Memory { .. }
            | QuestionError::Overflow => JobFault::TooLarge,
            QuestionError::Protocol(_) | QuestionError::OtherProtocol => JobFault::BadMessage,
            QuestionError::TooFewHospitals { .. } => JobFault::FewHospitals,
            QuestionError::Disclosure(_)
            | QuestionError::Doubted(_)
            | QuestionError::ToldTooMuch { .. } => JobFault::Disclosure,
            QuestionError::Singular => JobFault::NoSolution,
            QuestionError::Told(_) | QuestionError::Counting(_) | QuestionError::Data(_) => {
                JobFault::Source
            }
            _ => JobFault::Question,
        }
    }

    pub(super) fn leave(&self, error: &QuestionError) -> Stop {
        Stop::Leave(self.fault(error))
    }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Prepares an attempt, unless that was done before a restart.
    pub(super) fn join(&mut self, part: &Part) -> Result<Action, Stop> {
        let with = match part.secrets()? {
            Some(secrets) => secrets.joined,
            None => self.prepare(part)?,
        };
        Ok(JobJoin { job: part.id, attempt: part.job.attempt, with }.into())
    }

    fn prepare(&mut self, part: &Part) -> Result<Joined, Stop> {
        let (_, query) = self.terms_of(part)?;
        part.folder.destroy(None)?;
        let (dataset_version, cohort_at) = self.copy_records(part)?;
        // A question that does not fit is refused before the others have begun.
        self.query_records(part, &query)?;
        let (seal, mask) = (random()?, random()?);
        let joined = Joined {
            seal: Digest(OneTimeSecret::from_bytes(&seal).key().0),
            mask: Digest(public_key(&mask)),
            dataset_version,
            cohort_at,
        };
        let secrets = borsh::to_vec(&Secrets { seal: *seal, mask: *mask, joined });
        let secrets = Zeroizing::new(secrets.expect("writing into memory does not fail"));
        write(&part.file("secrets"), &secrets)?;
        self.interrupt.at(Point::Picked)?;
        Ok(joined)
    }

    /// The secrets with which this hospital has joined. If they are lost, it cannot go on.
    pub(super) fn secrets(&self, part: &Part) -> Result<Secrets, Stop> {
        let joined = part.job.joined.get(&self.ledger.organisation());
        let secrets = part.secrets()?.filter(|secrets| Some(&secrets.joined) == joined);
        secrets.ok_or(Stop::Leave(JobFault::Source))
    }

    /// The terms and the query of an attempt, which all hospitals derive alike from the ledger.
    pub(super) fn terms_of(&self, part: &Part) -> Result<(Terms, Query), Stop> {
        let text = latest::<JobQuestion>(&self.ledger, &part.id)?;
        let text = text.ok_or(Stop::Leave(JobFault::Question))?.value.text;
        let plan = AnswerPlan::parse(part.grant.obligations.plan);
        let plan = plan.ok_or(Stop::Leave(JobFault::Question))?;
        let (query, preset, needs_noise) = if AssociationQuestion::is_meant(&text) {
            // Allele counts get no cell-key noise, and that preset allows no exact figures.
            let needs_noise = plan.rules().noise || matches!(plan, AnswerPlan::CellKey(_));
            let query = AssociationQuestion::parse(&text).map(|question| question.cases.into());
            (query, plan.rules().preset.name(), needs_noise)
        } else {
            (Query::parse(&text), plan.preset(), plan.rules().noise)
        };
        let query: Query = query.map_err(|error| part.leave(&error))?;
        let question = query.question.clone();
        let is_paid = match question.spend() {
            Some((epsilon, _)) => epsilon <= part.grant.obligations.epsilon,
            None => !needs_noise,
        };
        if !is_paid {
            return Err(Stop::Leave(JobFault::Budget));
        }
        // From the sums of such a model, the combiner could work out values of single patients.
        if question.has_common_baseline() && part.job.least > 1 {
            tracing::warn!(job = %part.id, "a joint Cox model needs `baseline = \"hospital\"`");
            return Err(Stop::Leave(JobFault::Question));
        }
        // The ledger takes a paid epsilon for noise. Exact sums must not go on without a hospital.
        if question.privacy.is_none() && part.job.joined.len() > part.job.hospitals.len() {
            tracing::warn!(job = %part.id, "a job paid for noise that its query lacks");
            return Err(Stop::Leave(JobFault::Question));
        }
        let rules = part.strength(preset).ok_or(Stop::Leave(JobFault::Question))?.rules();
        if query.needs_review(rules) && !self.can_hold()? {
            tracing::warn!(job = %part.id, "an analysis set needs a review, and so ledger rules 3");
            return Err(Stop::Leave(JobFault::Disclosure));
        }
        let terms = Terms {
            job: self.attempt_id(part.id, part.job.attempt).0,
            question,
            rules: Rules { fewest: rules.fewest.max(part.job.fewest.into()), ..rules },
            least: part.job.least.into(),
            budget: None,
        };
        Ok((terms, query))
    }
}
