//! Feasibility counts: about how many consenting patients meet a selection.
//!
//! A count is a request whose selection has `count-only`. So the ledger checks the applicant
//! against the contract, and keeps a record. The owner answers on the audit log, without a vote.
//!
//! Each count has fresh Laplace noise, and counts are rationed. Noise keyed by the set of patients
//! would not do: free criteria could test whether one person changes the set.
//!
//! A count waits for whatever a release would wait for, such as a hold, while its request is open.

use std::collections::BTreeSet;

use borsh::{BorshDeserialize, BorshSerialize};
use chacha20::ChaCha20Rng;
use medveil_ledger::action::AuditNotarise;
use medveil_ledger::state::dataset::Dataset;
use medveil_ledger::state::parameters::Parameters;
use medveil_ledger::state::request::Request;
use medveil_ledger::state::trail::{Reason as Why, Step, TrailEntry};
use medveil_ledger::{Canonical as _, DatasetId, Digest, ObjectRef, Outcome, ReleaseId, RequestId};
use medveil_privacy::{DiscreteLaplace, Scale};
use rand_core::SeedableRng as _;
use rusqlite::params;

use super::Selection;
use super::members::Draft;
use super::refusal::{INVALID, NEEDS, QUOTA, Stop, refused};
use crate::custodian::{Custodian, reason_digest};
use crate::delivery::Obstacle;
use crate::error::{CustodianError, JobError};
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, LedgerError, Reader, latest, version};
use crate::preview::{PreviewError, assumed_grant};
use crate::reason::Reason;
use crate::store::{Store, StoreError, integer, number};
use crate::vault::Vault;

/// The scale of the noise, which makes epsilon 0.2 for each count.
const NOISE_SCALE: u64 = 5;
const ROUNDING: u64 = 10;
/// The counts that an organisation gets of a dataset within the window.
pub(crate) const MAX_COUNTS: u64 = 10;
pub(crate) const WINDOW_MS: u64 = 30 * 24 * 60 * 60 * 1000;

pub(crate) const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS feasibility (
        request BLOB NOT NULL, dataset BLOB NOT NULL, recipient TEXT NOT NULL,
        counted_ms INTEGER, done INTEGER NOT NULL DEFAULT 0, PRIMARY KEY (request, dataset)
    ) WITHOUT ROWID;";

/// An owner's answer to a request for a count.
#[derive(Clone, Debug)]
pub enum Feasibility {
    /// The number of patients, with noise and rounded.
    About(u64),
    /// The noisy number is below this minimum.
    Below(u64),
    /// There is no count, or none yet if the obstacle is not final. The text is the offending name
    /// in the selection, if there is one.
    Refused(Obstacle, Option<String>),
}

/// The content of an audit log entry.
#[derive(BorshSerialize, BorshDeserialize)]
enum Note {
    About(u64),
    Below(u64),
    /// The bytes of the selection that the following refusal is about.
    Place(u32, u32),
}

/// What the owner adds to the audit log in one turn.
enum Reply {
    Final(Vec<Digest>),
    /// The count is tried again. The entry tells why, unless the log says so already.
    Waits(Option<Digest>),
}

impl Feasibility {
    /// Whether the owner will say nothing more.
    pub fn is_final(&self) -> bool {
        !matches!(self, Self::Refused(obstacle, _) if !obstacle.is_final)
    }

    /// Reads the answer for a dataset; `None` until its owner has given one.
    ///
    /// # Errors
    /// The ledger does not answer.
    pub fn read(
        ledger: &dyn Reader,
        request: RequestId,
        dataset: DatasetId,
        selection: &Selection,
    ) -> Result<Option<Feasibility>, LedgerError> {
        let (object, id) = (ObjectRef::request(request), ReleaseId::derive(request, dataset));
        let Some(last) = latest::<TrailEntry>(ledger, &object)? else { return Ok(None) };
        let owner = latest::<Dataset>(ledger, &dataset)?.map(|found| found.value.organisation);
        let (mut name, mut waiting) = (None, None);
        for at in 1..=last.version {
            let entry = version::<TrailEntry>(ledger, &object, at)?.map(|entry| entry.value);
            // Any member can write to an audit log.
            let Some(entry) = entry.filter(|entry| Some(entry.organisation) == owner) else {
                continue;
            };
            if let Some(obstacle) = Obstacle::decode(entry.details, id, COUNT_VERSION) {
                if obstacle.is_final {
                    return Ok(Some(Feasibility::Refused(obstacle, name)));
                }
                waiting = Some(Feasibility::Refused(obstacle, name.take()));
                continue;
            }
            match Note::open(entry.details, selection, id) {
                Some(Note::About(count)) => return Ok(Some(Feasibility::About(count))),
                Some(Note::Below(least)) => return Ok(Some(Feasibility::Below(least))),
                Some(Note::Place(start, end)) => {
                    let bytes = selection.document.content().get(start as usize..end as usize);
                    name = bytes.map(|bytes| String::from_utf8_lossy(bytes).into_owned());
                }
                None => {}
            }
        }
        Ok(waiting)
    }
}

/// In the digest of a reason, this tells a count from the versions of a release.
const COUNT_VERSION: u64 = 0;

impl Note {
    fn seal(&self, selection: &Selection, id: ReleaseId) -> Digest {
        mask(&self.encode(), selection, id)
    }

    fn open(details: Digest, selection: &Selection, id: ReleaseId) -> Option<Note> {
        let mut rest = &mask(&details.0, selection, id).0[..];
        Note::deserialize(&mut rest).ok().filter(|_| rest.iter().all(|byte| *byte == 0))
    }
}

/// Hides a note from those who cannot read the salted selection.
fn mask(bytes: &[u8], selection: &Selection, id: ReleaseId) -> Digest {
    let mut pad = Digest::of("medveil/feasibility/1", &[&id.0, selection.document.as_bytes()]);
    pad.0.iter_mut().zip(bytes).for_each(|(pad, byte)| *pad ^= byte);
    pad
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Notes a new request that may ask for a count.
    pub(crate) fn note_count(&self, id: RequestId) -> Result<(), CustodianError> {
        let request = latest::<Request>(&self.ledger, &id)?.map(|found| found.value);
        if let Some(request) = request.filter(|request| Selection::is_bound_to(&request.ask)) {
            for dataset in request.ask.datasets.iter().filter(|id| self.datasets.contains_key(id)) {
                self.store.add_count(id, *dataset, &request)?;
            }
        }
        Ok(())
    }

    pub(crate) fn answer_counts(&mut self) -> Result<(), CustodianError> {
        for (id, dataset) in self.store.open_counts()? {
            let now_ms = self.ledger.tip()?.time_ms;
            let request = latest::<Request>(&self.ledger, &id)?.map(|found| found.value);
            if let Some(request) = request.filter(|request| request.is_open(now_ms)) {
                let reply = match self.selection(id, &request.ask) {
                    Ok(Some(selection)) if selection.is_count() => {
                        self.review_for_selection()?;
                        self.count_reply(id, dataset, &request, &selection)?
                    }
                    Ok(_) => Reply::Final(Vec::new()),
                    Err(JobError::Reason(reason)) if reason.may_pass() => continue,
                    Err(JobError::Reason(reason)) => {
                        Reply::Final(vec![refusal(reason.code(), id, dataset)])
                    }
                    Err(JobError::Error(error)) => return Err(error),
                };
                let (entries, mut waits) = match reply {
                    Reply::Final(entries) => (entries, false),
                    Reply::Waits(entry) => (Vec::from_iter(entry), true),
                };
                for details in entries {
                    let (object, reason) = (ObjectRef::request(id), Why::Operations);
                    let note = AuditNotarise { object, step: Step::Result, reason, details };
                    // Repeating a refused note would cost a block in every turn.
                    waits &= self.act(note)? == Outcome::Applied;
                }
                if waits {
                    continue;
                }
            }
            self.store.end_count(id, dataset)?;
        }
        Ok(())
    }

    /// The audit log entries that answer a request, unless they were posted before.
    fn count_reply(
        &self,
        id: RequestId,
        dataset: DatasetId,
        request: &Request,
        selection: &Selection,
    ) -> Result<Reply, CustodianError> {
        let told = match Feasibility::read(&self.ledger, id, dataset, selection)? {
            Some(Feasibility::Refused(obstacle, _)) if !obstacle.is_final => Some(obstacle.name),
            Some(_) => return Ok(Reply::Final(Vec::new())),
            None => None,
        };
        let seal = |note: Note| note.seal(selection, ReleaseId::derive(id, dataset));
        let located = |code: &str, name: &str| {
            let text = String::from_utf8_lossy(selection.document.content());
            let start = text.find(name).filter(|_| !name.is_empty());
            let place = start.map(|at| seal(Note::Place(at as u32, (at + name.len()) as u32)));
            place.into_iter().chain([refusal(code, id, dataset)]).collect()
        };
        let entries = match self.count(id, dataset, request, selection) {
            Ok(note) => vec![seal(note)],
            Err(Stop::Refused((code, ..), name)) => located(code, &name),
            Err(Stop::Unmet(name, _)) => located(NEEDS.0, &name),
            Err(Stop::Other(JobError::Reason(reason))) if told == Some(reason.code()) => {
                return Ok(Reply::Waits(None));
            }
            Err(Stop::Other(JobError::Reason(reason))) => {
                tracing::warn!(request = %id, %reason, "no feasibility count");
                let entry = refusal(reason.code(), id, dataset);
                if Obstacle::may_pass(reason.code()) {
                    return Ok(Reply::Waits(Some(entry)));
                }
                vec![entry]
            }
            Err(Stop::Other(JobError::Error(error))) => return Err(error),
        };
        Ok(Reply::Final(entries))
    }

    fn count(
        &self,
        id: RequestId,
        dataset: DatasetId,
        request: &Request,
        selection: &Selection,
    ) -> Result<Note, Stop> {
        // No committee approves a count, so the members must have voted for the rules that have it.
        let parameters = latest::<Parameters>(&self.ledger, &())?;
        if parameters.is_none_or(|found| found.value.rules < Selection::RULES) {
            return Err(refused(INVALID, "count-only"));
        }
        let tip = self.ledger.tip()?;
        let since_ms = tip.time_ms.saturating_sub(WINDOW_MS);
        if self.store.other_counts(id, dataset, request, since_ms)? >= MAX_COUNTS {
            return Err(refused(QUOTA, ""));
        }
        let grant =
            &match assumed_grant(&self.ledger, request.ask.clone(), request.organisation, tip) {
                Ok(grant) => grant,
                Err(PreviewError::Ledger(error)) => return Err(error.into()),
                Err(_) => return Err(Reason::NotGranted { status: "outside the contract" }.into()),
            };
        self.check_standing(grant)?;
        // A count that waits should not read the source in every turn.
        self.check_holds(dataset, grant, tip, &BTreeSet::new())?;
        let ((dataset_version, mut source), selection) = (self.current(dataset)?, Some(selection));
        self.amend_for_selection(
            (id, 1),
            (dataset, dataset_version),
            &mut source,
            grant,
            selection,
        )?;
        let source = &source;
        let draft = Draft { request: id, dataset, version: 1, source, grant, selection, tip };
        let exact = self.unheld(draft.dataset, grant, tip, self.members(&draft)?.selected)?.len();
        // Only this check of a release may precede approval: the others depend on patients' data.
        let release = ReleaseId::derive(id, dataset);
        self.check_columns(&draft, &self.store.received(dataset, request.organisation, release)?)?;
        self.store.charge_count(id, dataset, tip.time_ms)?;
        let seed = self.dataset(dataset)?.1.subkey(&["feasibility", &id.to_string()]);
        Ok(match blurred(exact as u64, grant.obligations.min_cohort, &seed) {
            Ok(count) => Note::About(count),
            Err(least) => Note::Below(least),
        })
    }
}

/// A count with noise and rounded, or else the minimum that it does not reach.
pub(crate) fn blurred(exact: u64, min_cohort: u32, seed: &[u8; 32]) -> Result<u64, u64> {
    let noise = DiscreteLaplace::new(Scale::new(NOISE_SCALE, 1).expect("a positive scale"));
    let noisy = i128::from(exact) + noise.sample(&mut ChaCha20Rng::from_seed(*seed));
    let (noisy, least) = (u64::try_from(noisy).unwrap_or(0), ROUNDING.max(min_cohort.into()));
    if noisy < least { Err(least) } else { Ok((noisy + ROUNDING / 2) / ROUNDING * ROUNDING) }
}

fn refusal(code: &str, id: RequestId, dataset: DatasetId) -> Digest {
    reason_digest(code, Digest(ReleaseId::derive(id, dataset).0), COUNT_VERSION)
}

impl Store {
    fn add_count(
        &self,
        id: RequestId,
        dataset: DatasetId,
        request: &Request,
    ) -> Result<usize, StoreError> {
        let sql = "INSERT OR IGNORE INTO feasibility VALUES (?1, ?2, ?3, NULL, 0)";
        Ok(self.db.execute(sql, params![id.0, dataset.0, request.organisation.as_str()])?)
    }

    fn open_counts(&self) -> Result<Vec<(RequestId, DatasetId)>, StoreError> {
        let mut open =
            self.db.prepare("SELECT request, dataset FROM feasibility WHERE done = 0")?;
        let rows =
            open.query_map([], |row| Ok((RequestId(row.get(0)?), DatasetId(row.get(1)?))))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    fn other_counts(
        &self,
        id: RequestId,
        dataset: DatasetId,
        request: &Request,
        since_ms: u64,
    ) -> Result<u64, StoreError> {
        let sql = "SELECT count(*) FROM feasibility \
                   WHERE request <> ?1 AND dataset = ?2 AND recipient = ?3 AND counted_ms > ?4";
        let values = params![id.0, dataset.0, request.organisation.as_str(), integer(since_ms)];
        Ok(self.db.query_row(sql, values, |row| number(row, 0))?)
    }

    fn charge_count(
        &self,
        id: RequestId,
        dataset: DatasetId,
        now_ms: u64,
    ) -> Result<usize, StoreError> {
        let sql = "UPDATE feasibility SET counted_ms = ?3 WHERE request = ?1 AND dataset = ?2";
        Ok(self.db.execute(sql, params![id.0, dataset.0, integer(now_ms)])?)
    }

    fn end_count(&self, id: RequestId, dataset: DatasetId) -> Result<usize, StoreError> {
        let sql = "UPDATE feasibility SET done = 1 WHERE request = ?1 AND dataset = ?2";
        Ok(self.db.execute(sql, params![id.0, dataset.0])?)
    }
}
