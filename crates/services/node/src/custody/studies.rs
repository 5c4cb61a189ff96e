//! Takes part in the distributed generation of study keys, and erases obsolete shares.
//!
//! The ledger holds the state of each ceremony. So this service keeps nothing but one secret for
//! each: after a crash it reads what is awaited of its member, and goes on.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use medveil_ledger::{
    Action, Canonical as _, Digest, OrganisationId,
    action::{StudyPost, StudyReshare},
    bounded::OpaqueBytes,
    state::{
        key,
        study::{Agenda, Study, StudyCeremony, ceremony_id, member},
        validators::ValidatorSet,
    },
};
use medveil_quorum::{
    Member, Share,
    ceremony::{Phase, Player},
};

use super::{Custody, random};
use crate::{Refusal, agent::ActError, read::ReadError};

/// The least time between two looks at the agenda.
const MIN_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The ledger's time after which all studies are looked at although none has changed, since seats
/// may have.
const VISIT_MS: u64 = 30_000;

/// Where one member's word is enough, each waits so much longer than the one before it.
const TURN_MS: u64 = 3_000;

/// The pause after a ceremony that has failed.
const RETRY_MS: u64 = 600_000;

/// The reason why a node cannot do its part in a study.
#[derive(Debug, thiserror::Error)]
pub enum StudyError {
    /// The state cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The ledger did not take a message.
    #[error(transparent)]
    Act(#[from] ActError),
    /// A secret cannot be read or written.
    #[error(transparent)]
    Secrets(#[from] Refusal),
    /// The work was given up, since the node stops.
    #[error("the node stops")]
    Stopped,
}

/// Looks after the studies until the services end.
pub(super) async fn run(custody: Custody) {
    let agent = custody.agent().clone();
    let mut progress = agent.node().index().progress();
    let mut holder = Holder { custody, seen: None, said: BTreeMap::new(), wishes: BTreeMap::new() };
    loop {
        progress.borrow_and_update();
        match holder.look().await {
            Ok(()) => {}
            Err(_) if agent.is_closing() => return,
            Err(StudyError::Read(fault)) if fault.is_too_early() => {}
            Err(fault) => tracing::warn!(%fault, "failed to process studies"),
        }
        let next = async {
            tokio::time::sleep(MIN_POLL_INTERVAL).await;
            progress.changed().await
        };
        tokio::select! {
            changed = next => if changed.is_err() { return },
            () = agent.closed() => return,
        }
    }
}

/// A member as the holder of shares.
struct Holder {
    custody: Custody,
    /// The changes of the agenda and the ledger's time at the last visit that left nothing to do.
    seen: Option<(u64, u64)>,
    /// For each study, the last step that was asked of the ledger. A refused one is not repeated.
    said: BTreeMap<Digest, Step>,
    /// For each study, the ceremony after which another is needed, and since when.
    wishes: BTreeMap<Digest, (u64, u64)>,
}

/// A ceremony's number and phase, and whether the step is a message in it.
type Step = (u64, Phase, bool);

impl Holder {
    async fn look(&mut self) -> Result<(), StudyError> {
        let node = self.custody.agent().node().clone();
        let asked = vec![key::agenda().as_ref().to_vec()];
        let (header, values) = node.engine().get(asked).await.map_err(ReadError::from)?;
        let Some(bytes) = values.into_iter().next().flatten() else { return Ok(()) };
        let (agenda, now_ms) = (Agenda::decode(&bytes).map_err(ReadError::from)?, header.time);
        if self.seen.is_some_and(|(it, at)| it == agenda.changes && now_ms < at + VISIT_MS) {
            return Ok(());
        }
        let set = node.latest::<ValidatorSet>(&()).await?;
        let validators = set.map(|set| set.value.validators).unwrap_or_default();
        let seats: BTreeSet<OrganisationId> = validators.iter().map(|it| it.organisation).collect();
        let mut studies = agenda.open;
        studies.extend(self.custody.0.secrets.studies()?);
        let mut is_settled = true;
        for id in studies {
            // One study's fault must not hold up the others.
            is_settled &= match self.visit(id, &seats, now_ms).await {
                Ok(is_settled) => is_settled,
                Err(fault) if self.custody.agent().is_closing() => return Err(fault),
                Err(fault) => {
                    tracing::warn!(study = %id, %fault, "a step in a study has failed");
                    true
                }
            };
        }
        if !is_settled {
            // The deadlines of a ceremony go by the ledger's time.
            node.engine().wake();
        }
        self.seen = is_settled.then_some((agenda.changes, now_ms));
        Ok(())
    }

    /// Does what is due in a study. Returns whether nothing more will be due soon.
    async fn visit(
        &mut self,
        id: Digest,
        seats: &BTreeSet<OrganisationId>,
        now_ms: u64,
    ) -> Result<bool, StudyError> {
        let custody = self.custody.clone();
        let (me, secrets) = (custody.organisation(), &custody.0.secrets);
        // A node that catches up has secrets of studies and ceremonies that it does not know yet.
        let Some(study) = custody.agent().node().latest::<Study>(&id).await? else {
            return Ok(true);
        };
        let (study, number) = (&study.value, study.value.ceremonies);
        if study.closed.is_some() {
            secrets.erase_study(id, |_| true)?;
            self.said.remove(&id);
            self.wishes.remove(&id);
            return Ok(true);
        }
        let Some(StudyCeremony { ceremony, until_ms }) = custody.ceremony(id, number).await? else {
            return Ok(true);
        };
        let (phase, present) = (ceremony.phase(), study.key.as_ref().map(|(of, _)| *of));
        let has_failed = phase == Phase::Failed;
        secrets.erase_study(id, |of| {
            Some(of) != present && (of < number || of == number && has_failed)
        })?;
        let Some(turn) = seats.iter().position(|seat| *seat == me) else { return Ok(true) };
        let turn_ms = turn as u64 * TURN_MS;

        if ceremony.is_running() {
            let post = |message| StudyPost { study: id, ceremony: number, message };
            if ceremony.awaited().contains(&member(me))
                && let Some(player) = custody.player(id, number, phase == Phase::Joining).await?
            {
                let share = custody.study_share(id, study).await?;
                if let Some(message) = player.message(&ceremony, share.as_ref(), &*random()?) {
                    let message = OpaqueBytes::new(message).expect("a message among 64 seats fits");
                    self.say(id, (number, phase, true), post(Some(message))).await?;
                }
            }
            if now_ms >= until_ms.saturating_add(turn_ms) && ceremony.seats().contains(&member(me))
            {
                self.say(id, (number, phase, false), post(None)).await?;
            }
            return Ok(false);
        }
        // The study was read before its ceremony, which may have ended in between.
        if phase == Phase::Done && present != Some(number) {
            return Ok(false);
        }
        let seated: BTreeSet<Member> = seats.iter().copied().map(member).collect();
        let is_in_order = study.key.as_ref().is_some_and(|(of, key)| {
            key.holders.keys().all(|holder| seated.contains(holder))
                && key.holders.contains_key(&member(me))
                && secrets.has_study_secret(id, *of)
        });
        // Each ceremony adds to the state. After the term, a failed one waits for new terms.
        let is_over = study.granted.as_ref().is_some_and(|terms| terms.until_ms <= now_ms);
        if is_in_order || has_failed && is_over {
            return Ok(true);
        }
        let wish = self.wishes.entry(id).or_insert((number, now_ms));
        if wish.0 != number {
            *wish = (number, now_ms);
        }
        if now_ms >= wish.1 + turn_ms + if has_failed { RETRY_MS } else { 0 } {
            let reshare = StudyReshare { study: id, ceremony: number + 1 };
            self.say(id, (number, phase, false), reshare).await?;
        }
        Ok(has_failed)
    }

    async fn say(
        &mut self,
        study: Digest,
        step: Step,
        action: impl Into<Action>,
    ) -> Result<(), StudyError> {
        if self.said.get(&study) == Some(&step) {
            return Ok(());
        }
        match self.custody.agent().act(action).await {
            Ok(_) => {}
            // Another member was quicker.
            Err(ActError::Refused { name, .. }) => {
                tracing::info!(%study, refusal = name, "a key generation step was refused");
            }
            Err(fault) => return Err(fault.into()),
        }
        self.said.insert(study, step);
        Ok(())
    }
}

impl Custody {
    /// This member's present share of a study's key.
    pub(super) async fn study_share(
        &self,
        id: Digest,
        study: &Study,
    ) -> Result<Option<Share>, StudyError> {
        let Some((number, _)) = study.key else { return Ok(None) };
        let (ceremony, player) =
            (self.ceremony(id, number).await?, self.player(id, number, false).await?);
        Ok(ceremony.zip(player).and_then(|(it, player)| player.share(&it.ceremony)))
    }

    async fn ceremony(&self, id: Digest, number: u64) -> Result<Option<StudyCeremony>, ReadError> {
        self.agent().node().study_ceremony(&ceremony_id(id, number)).await
    }

    /// This member's side of a ceremony. With `joins`, its secret is made if there is none.
    async fn player(
        &self,
        id: Digest,
        number: u64,
        joins: bool,
    ) -> Result<Option<Player>, StudyError> {
        let custody = self.clone();
        // Unlocking a secret takes a while.
        let read = move || custody.0.secrets.study_secret(id, number, joins);
        let secret = tokio::task::spawn_blocking(read).await.map_err(|_| StudyError::Stopped)??;
        Ok(secret.map(|secret| Player::new(member(self.organisation()), &secret)))
    }
}
