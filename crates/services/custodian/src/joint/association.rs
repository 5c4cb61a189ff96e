//! The steps of a genomic association. Counts are encrypted under the members' key, not masked.
//!
//! ```text
//!  round 0   order the key and wait for the members' ceremony; join as in every job
//!  round 1   each hospital seals its encrypted counts with their range proofs to the combiner
//!  round 2   each posts the digest of its summand, which fixes the sum that members decrypt;
//!            the combiner checks the proofs, asks the members, and applies the rules
//! ```
//!
//! Members cannot open the shares of round 1. Round 2 lets them check what they add.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use borsh::{BorshDeserialize, BorshSerialize};
use chacha20::ChaCha20Rng;
use medveil_deid_core::detect::Language;
use medveil_genomics::{Answer, AssociationQuestion, Noise};
use medveil_jobs::{GenotypedGroups, Rules};
use medveil_ledger::action::{Combined, JobCombine, JobKey, JobShare};
use medveil_ledger::state::job::{JobFault, JobQuestion};
use medveil_ledger::state::study::{Study, member, organisation_of};
use medveil_ledger::vocabulary::DataClass;
use medveil_ledger::{Action, Canonical as _, Digest, OrganisationId};
use medveil_quorum::{Checked, Counters, FEWEST, Key, Tally};
use rand_core::SeedableRng as _;
use serde_json::json;

use super::folder::{read, write};
use super::parcel::Parcel;
use super::seal::{MAX_MESSAGE, message_digest, random};
use super::sums::{SumRequest, context, summand_digest};
use super::{Part, Stop};
use crate::custodian::Custodian;
use crate::error::CustodianError;
use crate::interrupt::{Interrupt, Point};
use crate::ledger::{Ledger, latest};
use crate::vault::Vault;

/// The purpose under which encrypted counts are sealed.
const COUNTS: &str = "medveil/job-counts/1";

/// A hospital's share of the first round.
#[derive(BorshSerialize, BorshDeserialize)]
struct Encrypted {
    /// The bound of its counts: one less than a power of two.
    most: u32,
    counters: Counters,
}

/// A hospital's own record of its share.
#[derive(BorshSerialize, BorshDeserialize)]
struct Counted {
    sealed: Vec<u8>,
    summand: Digest,
    /// The ids of the cases and of the controls.
    groups: [BTreeSet<String>; 2],
}

/// An association in the present attempt, once the members hold its key.
struct Association<'a> {
    part: &'a Part,
    question: &'a AssociationQuestion,
    rules: Rules,
    /// The key, and the number of the ceremony that gave its present shares.
    key: Key,
    ceremony: u64,
}

impl Association<'_> {
    fn file(&self, name: &str) -> PathBuf {
        self.part.folder.attempt(self.part.job.attempt).join(name)
    }

    fn kept<T: BorshDeserialize>(&self, name: &str) -> Result<Option<T>, CustodianError> {
        Ok(read(&self.file(name))?.and_then(|bytes| borsh::from_slice(&bytes).ok()))
    }

    fn sharing(&self, message: Digest) -> Action {
        let job = &self.part.job;
        JobShare { job: self.part.id, attempt: job.attempt, round: job.round, message }.into()
    }

    fn combining(&self, outcome: Combined) -> Action {
        let job = &self.part.job;
        JobCombine { job: self.part.id, attempt: job.attempt, round: job.round, outcome }.into()
    }

    /// Calls the next round. The call says nothing, so nobody fetches it.
    fn calling(&self) -> Action {
        self.combining(Combined::Call(message_digest(&[])))
    }

    /// The counts of a hospital, if their proofs hold and it has posted their summand.
    fn checked(&self, hospital: OrganisationId, share: &Encrypted) -> Option<Checked> {
        let (job, counters) = (&self.part.job, &share.counters);
        let is_posted = job.shares.get(&hospital) == Some(&summand_digest(counters.summand()));
        if !is_posted || share.most > Noise::MOST {
            return None;
        }
        counters.check(&self.key.public, share.most, &context(self.part.id, job, hospital))
    }

    /// Writes the answer, sealed to the requester.
    fn answer(
        &self,
        mut answer: Answer,
        lied: &[OrganisationId],
    ) -> Result<Combined, CustodianError> {
        let (part, job) = (self.part, &self.part.job);
        answer.strength = part.strength(self.rules.name);
        let check = json!({
            "job": part.id,
            "question": part.grant.request.ask.query,
            "rules": self.rules,
            "circumstances": job.circumstances,
            "epsilon": self.question.cases.spend().map_or(0, |(epsilon, _)| epsilon),
            "hospitals": job.joined,
            "dropped": job.dropped,
            "combiner": job.combiner,
            "attempt": job.attempt,
            "rounds": job.round,
            "key": hex::encode(self.key.public),
            "quorum": self.key.threshold,
            "false-answers": lied,
        });
        let parcel = Parcel {
            salt: Digest(*random()?),
            answer: format!("{:#}\n", json!(answer)),
            csv: answer.to_csv(),
            report_en: answer.to_html(self.question, Language::En),
            report_zh: answer.to_html(self.question, Language::Zh),
            check: format!("{check:#}\n"),
        };
        let (sealed, answered) = parcel.seal(part.id, job.reader)?;
        if sealed.len() > MAX_MESSAGE {
            return Ok(Combined::NoAnswer(JobFault::TooLarge));
        }
        write(&part.folder.answer(answered.message), &sealed)?;
        Ok(Combined::Answer(answered))
    }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// The question of a job, if it is an association that can be read.
    pub(super) fn association(
        &self,
        part: &Part,
    ) -> Result<Option<AssociationQuestion>, CustodianError> {
        let text = latest::<JobQuestion>(&self.ledger, &part.id)?;
        Ok(text.and_then(|it| AssociationQuestion::parse(&it.value.text).ok()))
    }

    /// The step of an association that the ledger awaits of this hospital.
    pub(super) fn associate(
        &mut self,
        part: &Part,
        question: &AssociationQuestion,
    ) -> Result<Action, Stop> {
        let (job, rules) = (&part.job, self.terms_of(part)?.0.rules);
        // Consents are read for the classes of the request.
        let has_class = part.grant.request.ask.classes.contains(&DataClass::Genomics);
        if !has_class || usize::from(job.least) < FEWEST {
            tracing::warn!(job = %part.id, "an association needs `genomics` and three hospitals");
            return Err(Stop::Leave(JobFault::Question));
        }
        self.genotypes(part)?;
        let Some(study) = latest::<Study>(&self.ledger, &JobKey::study(part.id))? else {
            return Ok(JobKey { job: part.id, attempt: job.attempt }.into());
        };
        if study.value.closed.is_some() {
            return Err(Stop::Leave(JobFault::NotGranted));
        }
        // No time limit runs before the first hospital has joined, so this only waits.
        let (ceremony, key) = study.value.key.ok_or(Stop::Needs(self.ledger.organisation()))?;
        let it = Association { part, question, rules, key, ceremony };
        let action = match (job.round, job.has_all_shares()) {
            (0, _) => return self.join(part),
            (1, false) => self.share_counts(&it)?,
            (1, true) => self.collect_counts(&it)?,
            (2, false) => self.fix_counts(&it)?,
            (2, true) => self.decrypt_sums(&it)?,
            _ => return Err(Stop::Leave(JobFault::BadMessage)),
        };
        self.interrupt.at(Point::Made)?;
        Ok(action)
    }

    fn share_counts(&self, it: &Association<'_>) -> Result<Action, Stop> {
        // INVARIANT: an attempt has one share, also after a restart. Noise is drawn once.
        let counted = match it.kept::<Counted>("counted")? {
            Some(counted) => counted,
            None => self.encrypt_counts(it)?,
        };
        let message = it.part.write_message(it.part.job.round, &counted.sealed)?;
        Ok(it.sharing(message.ok_or(Stop::Leave(JobFault::TooLarge))?))
    }

    fn encrypt_counts(&self, it: &Association<'_>) -> Result<Counted, Stop> {
        let (part, job) = (it.part, &it.part.job);
        let (counts, groups) = self.count_alleles(part, it.question, it.rules.fewest)?;
        self.compared(it, &groups)?;
        let (values, most) = match it.question.noise {
            Some(noise) => {
                (noise.add(&counts, &mut ChaCha20Rng::from_seed(*random()?)), Noise::MOST)
            }
            None => {
                let alleles = 2 * counts.cases.max(counts.controls);
                (counts.by_place(), (alleles + 1).next_power_of_two() - 1)
            }
        };
        let context = context(part.id, job, self.ledger.organisation());
        let counters = Counters::encrypt(&it.key.public, &values, most, &context, &*random()?);
        let counters = counters.map_err(|_| Stop::Leave(JobFault::TooLarge))?;
        let summand = summand_digest(counters.summand());
        let reader = job.combiner.and_then(|it| Some(job.joined.get(&it)?.seal));
        let sealed = part.place(COUNTS, 1).seal(&Encrypted { most, counters }.encode(), reader)?;
        let counted = Counted { sealed, summand, groups };
        write(&it.file("counted"), &counted.encode())?;
        Ok(counted)
    }

    /// Keeps the hospitals' shares, since they are handed out only in their round.
    fn collect_counts(&self, it: &Association<'_>) -> Result<Action, Stop> {
        let (part, mut shares) = (it.part, BTreeMap::new());
        let reader = self.secrets(part)?.reader();
        for (sender, message) in &part.job.shares {
            let opened =
                part.place(COUNTS, 1).open(&self.message(part, *sender, *message)?, &reader);
            let share = opened.and_then(|bytes| borsh::from_slice::<Encrypted>(&bytes).ok());
            shares.insert(*sender, share.ok_or(Stop::Blame(*sender))?);
        }
        write(&it.file("collected"), &shares.encode())?;
        Ok(it.calling())
    }

    fn fix_counts(&self, it: &Association<'_>) -> Result<Action, Stop> {
        let counted = it.kept::<Counted>("counted")?.ok_or(Stop::Leave(JobFault::Source))?;
        if let Some(groups) = self.compared(it, &counted.groups)? {
            let query = it.part.grant.request.ask.query.to_string();
            let recorded = groups.record(&query, &it.question.cases.title);
            recorded.map_err(|error| it.part.leave(&error))?;
        }
        Ok(it.sharing(counted.summand))
    }

    fn decrypt_sums(&self, it: &Association<'_>) -> Result<Action, Stop> {
        let (part, job, study) = (it.part, &it.part.job, JobKey::study(it.part.id));
        let shares = it.kept::<BTreeMap<OrganisationId, Encrypted>>("collected")?;
        let shares = shares.ok_or(Stop::Leave(JobFault::Source))?;
        let mut parts = Vec::new();
        for sender in job.shares.keys() {
            let share = shares.get(sender).ok_or(Stop::Leave(JobFault::Source))?;
            parts.push(it.checked(*sender, share).ok_or(Stop::Blame(*sender))?);
        }
        let reader = self.secrets(part)?.reader();
        let summands = parts.iter().map(|part| part.summand().clone()).collect();
        let request = SumRequest { reader: Digest(reader.key().0), summands };
        let Some(sum) = request.of_job(part.id, job) else {
            tracing::warn!(job = %part.id, "no variant has calls at all hospitals");
            return Ok(it.combining(Combined::NoAnswer(JobFault::Disclosure)));
        };
        let holders: Vec<_> = it.key.holders.keys().filter_map(organisation_of).collect();
        let request = [&it.ceremony.to_be_bytes()[..], &request.encode()].concat();
        let (mut tally, mut lied) = (Tally::new(&it.key, sum.batch()), Vec::new());
        for (&holder, sealed) in holders.iter().zip(self.vault.evaluate(&holders, study, &request))
        {
            let sealed = match sealed {
                Ok(sealed) => sealed,
                Err(error) => {
                    tracing::warn!(job = %part.id, member = %holder, %error, "no answer for a sum");
                    continue;
                }
            };
            let answer = SumRequest::open(study, &sealed, &reader).unwrap_or_default();
            if tally.add(member(holder), &answer).is_err() {
                tracing::warn!(job = %part.id, member = %holder, "ignored an invalid response");
                lied.push(holder);
            }
        }
        if !tally.is_enough() {
            tracing::warn!(job = %part.id, "too few members have answered for the sum");
            return Err(Stop::Later);
        }
        Ok(it.combining(match sum.decrypt(&parts, &tally) {
            Ok(sums) => it.answer(Answer::new(it.question, it.rules, &sums), &lied)?,
            Err(_) => Combined::NoAnswer(JobFault::BadMessage),
        }))
    }

    /// Compares exact counts with all that the recipient has been told. Counts with noise are paid
    /// from the budgets instead.
    fn compared(
        &self,
        it: &Association<'_>,
        groups: &[BTreeSet<String>],
    ) -> Result<Option<GenotypedGroups>, Stop> {
        if it.question.noise.is_some() {
            return Ok(None);
        }
        let (part, key) = (it.part, self.fingerprint_key()?);
        let folder = self.history(part.grant.request.organisation);
        let hospitals: Vec<&str> = part.job.hospitals.keys().map(|it| it.as_str()).collect();
        let groups = GenotypedGroups::new(&folder, &key, &part.id.0, &hospitals, groups);
        let groups = groups.map_err(|error| part.leave(&error))?;
        if groups.tell(it.rules.fewest) {
            tracing::warn!(job = %part.id, "cases or controls are too near to an earlier answer");
            return Err(Stop::Leave(JobFault::Disclosure));
        }
        Ok(Some(groups))
    }
}
