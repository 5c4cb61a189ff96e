//! The rounds of a job: each hospital's share, and the combiner's sum.
//!
//! A message is written before its digest is posted. A step that is repeated after a restart seals
//! the same text again, so it does not matter which of the two the ledger takes.

use std::collections::BTreeMap;
use std::path::PathBuf;

use medveil_deid_core::detect::Language;
use medveil_jobs::joint::{Combiner, Hospital, Member, Progress, Terms};
use medveil_jobs::{Answer, Output, Query};
use medveil_ledger::action::{Combined, JobCombine, JobShare};
use medveil_ledger::state::job::{Answered, JobFault};
use medveil_ledger::{Action, Digest, OrganisationId, ReleaseId};
use medveil_report::Words;
use serde_json::{Value, json};

use super::folder::{message_file, read, write};
use super::parcel::Parcel;
use super::seal::{MAX_MESSAGE, Place, message_digest, random};
use super::{Part, Stop};
use crate::custodian::Custodian;
use crate::error::CustodianError;
use crate::files::remove;
use crate::interrupt::{Interrupt, Point};
use crate::ledger::Ledger;
use crate::membership::Cohorts;
use crate::vault::Vault;

/// The purposes under which messages are sealed.
const SHARE: &str = "medveil/job-share/1";
const CALL: &str = "medveil/job-call/1";

impl Part {
    pub(super) fn place(&self, purpose: &'static str, round: u32) -> Place {
        Place { purpose, job: self.id, attempt: self.job.attempt, round }
    }

    /// The hospitals with their keys for masks. They come from the ledger, so the combiner cannot
    /// replace them by its own.
    fn roster(&self) -> Vec<Member> {
        let mut all = self.first_roster();
        all.retain(|member| self.job.hospitals.keys().any(|name| name.as_str() == member.name));
        all
    }

    /// The same with those that have left this attempt.
    fn first_roster(&self) -> Vec<Member> {
        let all = self.job.joined.iter();
        all.map(|(name, joined)| Member { name: name.to_string(), key: joined.mask.0 }).collect()
    }

    /// The file with the combiner's state in the round that a call begins. A call that the ledger
    /// has not taken thus never replaces the state of one that it has.
    pub(super) fn state(&self, round: u32, call: Digest) -> PathBuf {
        self.folder.round(self.job.attempt, round).join(format!("combiner-{call}"))
    }

    /// Writes the call of the next round, and the state for it.
    fn call(&self, combiner: &Combiner) -> Result<Combined, CustodianError> {
        let message = self.broadcast(CALL, &combiner.call(), &combiner.to_bytes())?;
        Ok(message.map_or(Combined::NoAnswer(JobFault::TooLarge), Combined::Call))
    }

    /// Writes a message to all hospitals for the next round, and the combiner's state in that
    /// round. Returns the message's digest; `None` if it is too large.
    pub(super) fn broadcast(
        &self,
        purpose: &'static str,
        text: &[u8],
        state: &[u8],
    ) -> Result<Option<Digest>, CustodianError> {
        let (job, round) = (&self.job, self.job.round + 1);
        let readers = job.joined.iter().filter(|(name, _)| job.hospitals.contains_key(name));
        let sealed =
            self.place(purpose, round).seal(text, readers.map(|(_, joined)| joined.seal))?;
        let Some(message) = self.write_message(round, &sealed)? else { return Ok(None) };
        write(&self.state(round, message), state)?;
        Ok(Some(message))
    }

    /// Writes a message of a round. Returns its digest; `None` if it is too large.
    pub(super) fn write_message(
        &self,
        round: u32,
        sealed: &[u8],
    ) -> Result<Option<Digest>, CustodianError> {
        let message = message_digest(sealed);
        if sealed.len() > MAX_MESSAGE {
            return Ok(None);
        }
        write(&self.folder.round(self.job.attempt, round).join(message.to_string()), sealed)?;
        Ok(Some(message))
    }

    /// Writes a new answer, sealed to the requester, and stores it at `kept` to be repeated. One
    /// that a guard doubts is held.
    fn answer(
        &self,
        terms: &Terms,
        mut answer: Answer,
        (kept, day): (PathBuf, String),
    ) -> Result<Combined, CustodianError> {
        answer.strength = self.strength(terms.rules.name);
        let output = Output::new(&answer, &terms.question, day);
        let mut check = self.check(terms, &output);
        check["reviewed"] = (!answer.doubts().is_empty()).into();
        let Some((parcel, answered)) = self.seal(&output, &[], &check)? else {
            return Ok(Combined::NoAnswer(JobFault::TooLarge));
        };
        if terms.question.privacy.is_none() {
            write(&kept, &output.to_bytes())?;
        }
        match answer.doubts() {
            [] => Ok(Combined::Answer(answered)),
            _ => self.hold(parcel, answered, &answer),
        }
    }

    /// Writes an answer that the recipient has had before. It tells nothing new, so nobody reviews
    /// it again.
    fn repeat(&self, terms: &Terms, output: &Output) -> Result<Combined, CustodianError> {
        let mut check = self.check(terms, output);
        check["given"] = output.day.as_str().into();
        let sealed = self.seal(output, &[output.repetition()], &check)?;
        Ok(sealed.map_or(Combined::NoAnswer(JobFault::TooLarge), |own| Combined::Answer(own.1)))
    }

    /// The rules that were applied, and to whose data.
    fn check(&self, terms: &Terms, output: &Output) -> Value {
        let job = &self.job;
        json!({
            "job": self.id,
            "question": self.grant.request.ask.query,
            "answer": output.digest(),
            "rules": terms.rules,
            "circumstances": job.circumstances,
            "epsilon": terms.question.spend().map_or(0, |(epsilon, _)| epsilon),
            "hospitals": job.joined,
            "dropped": job.dropped,
            "combiner": job.combiner,
            "attempt": job.attempt,
            "rounds": job.round,
            "reviewed": false,
        })
    }

    /// Writes the parcel for the requester. Returns `None` if it is too large.
    fn seal(
        &self,
        output: &Output,
        notices: &[Words],
        check: &Value,
    ) -> Result<Option<(Parcel, Answered)>, CustodianError> {
        let parcel = Parcel {
            salt: Digest(*random()?),
            answer: output.json.clone(),
            csv: output.csv.clone(),
            report_en: output.page(Language::En, notices),
            report_zh: output.page(Language::Zh, notices),
            check: format!("{check:#}\n"),
        };
        let (sealed, answered) = parcel.seal(self.id, self.job.reader)?;
        if sealed.len() > MAX_MESSAGE {
            return Ok(None);
        }
        write(&self.folder.answer(answered.message), &sealed)?;
        Ok(Some((parcel, answered)))
    }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Makes this hospital's share of the present round. `kept` has the records of the last one.
    pub(super) fn share(
        &self,
        part: &Part,
        kept: &mut Option<(u32, Hospital)>,
    ) -> Result<Action, Stop> {
        let (attempt, round) = (part.job.attempt, part.job.round);
        let (terms, query) = self.terms_of(part)?;
        let (roster, secrets) = (part.roster(), self.secrets(part)?);
        let combiner = part.job.combiner.ok_or(Stop::Later)?;
        let call = match part.job.call {
            None => self.new_combiner(part, &roster)?.call(),
            Some(message) => {
                let sealed = self.message(part, combiner, message)?;
                let call = part.place(CALL, round).open(&sealed, &secrets.reader());
                call.ok_or(Stop::Needs(combiner))?.to_vec()
            }
        };
        let mut hospital = match kept.take() {
            Some((of, hospital)) if of == attempt => hospital,
            _ => self.hospital(part, terms, query, &secrets.mask)?,
        };
        // INVARIANT: the memory is on the disk before the reply can leave. It keeps masks and noise
        // from being used for two different replies.
        let path = part.folder.attempt(attempt).join("memory");
        let mut memory = read(&path)?.unwrap_or_default();
        let reply = hospital.reply(&roster, &call, &mut memory).map_err(|it| part.leave(&it))?;
        write(&path, &memory)?;
        if hospital.has_repeated() {
            self.note_repetition(part)?;
        } else if round == 1 && hospital.is_recalling() {
            self.note_loss(part)?;
        }
        if hospital.was_below_minimum() {
            self.note_small(part.id, part.grant.request.organisation, secrets.joined.cohort_at)?;
        }
        *kept = Some((attempt, hospital));

        let sealed = part.place(SHARE, round).seal(&reply, [part.job.joined[&combiner].seal])?;
        let message = part.write_message(round, &sealed)?.ok_or(Stop::Leave(JobFault::TooLarge))?;
        remove(&part.folder.round(attempt, round - 1))?;
        self.interrupt.at(Point::Made)?;
        Ok(JobShare { job: part.id, attempt, round, message }.into())
    }

    /// Adds the shares of the present round, or calls it again if a hospital has left.
    pub(super) fn combine(&self, part: &Part) -> Result<Action, Stop> {
        let (attempt, round) = (part.job.attempt, part.job.round);
        let (terms, query) = self.terms_of(part)?;
        let mut combiner = match part.job.call {
            None => self.new_combiner(part, &part.first_roster())?,
            Some(call) => {
                let state = read(&part.state(round, call))?.ok_or(Stop::Leave(JobFault::Source))?;
                Combiner::resume(terms.clone(), query, &state)
                    .map_err(|error| part.leave(&error))?
            }
        };
        let (roster, mut gone) = (part.roster(), combiner.roster().to_vec());
        gone.retain(|member| !roster.contains(member));
        let progress = match gone.is_empty() {
            true => combiner.combine(&self.replies(part)?),
            // The masks of this round would not cancel, so it is called again.
            false => {
                gone.iter().try_for_each(|of| combiner.leave(&of.name)).map(|()| Progress::Next)
            }
        };
        let outcome = match progress {
            Err(error) => Combined::NoAnswer(match part.fault(&error) {
                // The query was valid until the sums came, as with extreme weights.
                JobFault::Question => JobFault::NoSolution,
                fault => fault,
            }),
            Ok(Progress::Done(answer)) => part.answer(&terms, *answer, self.to_keep(part)?)?,
            Ok(Progress::Repeated(output)) => part.repeat(&terms, &output)?,
            Ok(Progress::Lied(names)) => {
                tracing::warn!(
                    job = %part.id,
                    hospitals = ?names,
                    "shares do not fit the call; if a hospital runs an earlier version of Medveil, \
                     upgrade it and submit the query again"
                );
                let mut all = part.job.hospitals.keys();
                match all.find(|hospital| names.iter().any(|name| name == hospital.as_str())) {
                    Some(liar) => return Err(Stop::Blame(*liar)),
                    None => Combined::NoAnswer(JobFault::BadMessage),
                }
            }
            Ok(Progress::Next) => part.call(&combiner)?,
        };
        self.interrupt.at(Point::Made)?;
        Ok(JobCombine { job: part.id, attempt, round, outcome }.into())
    }

    /// The combiner before the first round. Every hospital derives the first call from it.
    fn new_combiner(&self, part: &Part, roster: &[Member]) -> Result<Combiner, Stop> {
        let (terms, query) = self.terms_of(part)?;
        let combiner =
            Combiner::for_query(terms, query, roster).map_err(|error| part.leave(&error))?;
        let combiner = if self.can_hold()? { combiner.holding() } else { combiner };
        Ok(if self.keeps_accounts(part)? { combiner.recalling() } else { combiner })
    }

    /// The opened shares of the present round, by their senders.
    fn replies(&self, part: &Part) -> Result<BTreeMap<String, Vec<u8>>, Stop> {
        let (reader, mut replies) = (self.secrets(part)?.reader(), BTreeMap::new());
        for (sender, message) in &part.job.shares {
            let sealed = self.message(part, *sender, *message)?;
            let reply = part.place(SHARE, part.job.round).open(&sealed, &reader);
            replies.insert(sender.to_string(), reply.ok_or(Stop::Blame(*sender))?.to_vec());
        }
        Ok(replies)
    }

    /// The hospital's side of the rounds, with all that the recipient has been given so far.
    fn hospital(
        &self,
        part: &Part,
        terms: Terms,
        query: Query,
        seed: &[u8; 32],
    ) -> Result<Hospital, Stop> {
        let records = self.query_records(part, &query)?;
        let (name, recipient) = (self.ledger.organisation(), part.grant.request.organisation);
        let (key, told) = (self.fingerprint_key()?, self.history(recipient));
        let mut hospital =
            Hospital::for_query(terms, query, name.as_str(), seed, records, key, Some(told));
        if self.keeps_accounts(part)? {
            // The same hospitals may answer from other datasets.
            let sources =
                part.job.hospitals.iter().map(|(name, dataset)| format!("{name} {dataset}"));
            hospital = hospital.and_then(|own| own.recalling(&Vec::from_iter(sources), &[]));
        }
        let dataset = self.dataset_of(part);
        let given = self.store.received(dataset, recipient, ReleaseId::derive(part.id, dataset))?;
        let released = given.iter().flat_map(Cohorts::patients).map(String::as_str);
        Ok(hospital.map_err(|error| part.leave(&error))?.with_released(released))
    }

    /// A message that the ledger names, from this hospital's folder or from its sender.
    pub(super) fn message(
        &self,
        part: &Part,
        sender: OrganisationId,
        message: Digest,
    ) -> Result<Vec<u8>, Stop> {
        if sender == self.ledger.organisation() {
            let path = message_file(&self.settings.folder, part.id, &part.job, message);
            let found = path.map(|path| read(&path)).transpose()?.flatten();
            return Ok(found.ok_or(Stop::Leave(JobFault::Source))?.to_vec());
        }
        match self.vault.message(sender, part.id, message) {
            Ok(sealed) if message_digest(&sealed) == message => Ok(sealed),
            Ok(_) => Err(Stop::Needs(sender)),
            Err(error) => {
                tracing::debug!(job = %part.id, %sender, %error, "a message has not arrived");
                Err(Stop::Needs(sender))
            }
        }
    }
}
