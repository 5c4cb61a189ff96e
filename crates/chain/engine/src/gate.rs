//! Decides when to propose, and when not to vote.

use std::{sync::Arc, time::Duration};

use commonware_actor::Feedback;
use commonware_consensus::{
    Automaton, CertifiableAutomaton, Handoff, Relay, Reporter,
    marshal::{
        core::{DigestFallback, Mailbox},
        standard::Standard,
    },
    simplex::{Plan, types::Activity, types::Attributable, types::Context},
    types::Round,
};
use commonware_utils::channel::{fallible::OneshotExt as _, oneshot};
use medveil_chain::{Block, Digest, Header, PublicKey, VoteScheme};
use tracing::warn;

use crate::{application::Core, backoff::Outcome, node::Runtime};

/// Wraps the application that consensus drives. It proposes when a block is due, and does not vote
/// for a proposal whose time is far from this node's clock.
///
/// A proposal waits here and not where it is built, because no block becomes final while another is
/// being built.
///
/// The limit on time is not a rule of validity, since clocks differ. A block for which a quorum
/// voted is valid on every node, so certification is passed on unchanged. More than a third of any
/// quorum is honest. So the time of each block is within the limit of at least one honest clock.
/// Slow validators see proposals late, so the limit for old ones grows with the timeouts.
pub(crate) struct Gate<E: Send + Sync + 'static, A> {
    context: Arc<E>,
    inner: A,
    marshal: Mailbox<VoteScheme, Standard<Block>>,
    core: Arc<Core>,
    drift: Duration,
}

impl<E: Send + Sync + 'static, A: Clone> Clone for Gate<E, A> {
    fn clone(&self) -> Self {
        Self {
            context: self.context.clone(),
            inner: self.inner.clone(),
            marshal: self.marshal.clone(),
            core: self.core.clone(),
            drift: self.drift,
        }
    }
}

impl<E: Runtime, A> Gate<E, A> {
    pub(crate) fn new(
        context: E,
        inner: A,
        marshal: Mailbox<VoteScheme, Standard<Block>>,
        core: Arc<Core>,
        drift: Duration,
    ) -> Self {
        Self { context: context.into(), inner, marshal, core, drift }
    }

    fn count(&self, round: Round, vote: &impl Attributable) {
        let mut turnout = self.core.activity.turnout.lock();
        turnout.record_vote(round.epoch().get(), round.view().get(), usize::from(vote.signer()));
    }

    /// Adapts the timeouts to the end of a view, and logs why they grow.
    fn record(&self, round: Round, outcome: Outcome) {
        let now = self.core.now(&*self.context);
        let Some(extension) = self.core.backoff.record(round, outcome, now) else { return };
        let is_far = |offset: &i64| Duration::from_millis(offset.unsigned_abs()) > self.drift;
        if self.core.clocks.lock().values().any(is_far) {
            warn!(%round, "no block becomes final, and the validators' clocks differ");
        } else {
            warn!(
                %round,
                ?extension,
                "no block becomes final in time: validators are overloaded or their network is \
                 slow; extending the timeouts"
            );
        }
    }
}

impl<E, A> Automaton for Gate<E, A>
where
    E: Runtime,
    A: Automaton<Context = Context<Digest, PublicKey>, Digest = Digest>,
{
    type Context = A::Context;
    type Digest = Digest;

    async fn propose(&mut self, context: Self::Context) -> oneshot::Receiver<Digest> {
        let parent = self.marshal.subscribe_by_digest(context.parent.1, DigestFallback::Wait);
        let (core, mut inner) = (self.core.clone(), self.inner.clone());
        let epoch = context.round.epoch().get();
        let (mut answer, receiver) = oneshot::channel();
        self.context.child("pace").spawn(move |clock| async move {
            let due = async {
                // Without the parent there is nothing to wait for, and building the block requests
                // it from peers.
                let idle_timer = clock.sleep(core.pacing().idle);
                let parent = commonware_macros::select! {
                    parent = parent => parent.ok(),
                    _ = idle_timer => None,
                };
                if let Some(parent) = parent {
                    core.pace(&clock, parent.inner().header(), epoch).await;
                }
            };
            commonware_macros::select! {
                _ = answer.closed() => { return; },
                _ = due => {},
            }
            let built = inner.propose(context).await;
            commonware_macros::select! {
                _ = answer.closed() => {},
                digest = built => {
                    if let Ok(digest) = digest {
                        answer.send_lossy(digest);
                    }
                },
            }
        });
        receiver
    }

    async fn verify(&mut self, context: Self::Context, payload: Digest) -> oneshot::Receiver<bool> {
        // The last block of an epoch is proposed again until it is final. Its time was checked the
        // first time.
        let again = payload == context.parent.1;
        let inner = self.inner.verify(context, payload).await;
        if again {
            return inner;
        }
        let block = self.marshal.subscribe_by_digest(payload, DigestFallback::Wait);
        let (core, drift) = (self.core.clone(), self.drift);
        let (mut answer, receiver) = oneshot::channel();
        self.context.child("clock").spawn(move |clock| async move {
            let inner = commonware_macros::select! {
                _ = answer.closed() => { return; },
                result = inner => result,
            };
            // If the channel closes, consensus knows that there is no verdict. Dropping this sender
            // has the same effect.
            let Ok(valid) = inner else { return };
            if !valid {
                answer.send_lossy(false);
                return;
            }
            let Ok(block) = block.await else { return };
            answer.send_lossy(is_timely(&core, block.inner().header(), core.now(&clock), drift));
        });
        receiver
    }
}

/// Whether a proposal's time allows a vote. Also records what it shows about the leader's clock.
fn is_timely(core: &Core, header: &Header, now: u64, drift: Duration) -> bool {
    // A proposal from the future proves that the clocks differ. An old one does so only if it is
    // older than its view, since it may have been delayed.
    let earliest = core.backoff.earliest_proposal().min(now);
    let offset = i128::from(header.time) - i128::from(header.time.clamp(earliest, now));
    core.clocks.lock().insert(header.leader.clone(), i64::try_from(offset).unwrap_or(i64::MAX));

    let distance = Duration::from_millis(header.time.abs_diff(now));
    let limit = if header.time > now { drift } else { drift + core.backoff.extension() };
    if distance > limit {
        let cause = if offset.unsigned_abs() > drift.as_millis() {
            "the leader's clock and this one differ"
        } else {
            "the proposal arrived too late"
        };
        warn!(height = header.height, leader = %header.leader, ?distance, "no vote: {cause}");
    }
    distance <= limit
}

impl<E, A> CertifiableAutomaton for Gate<E, A>
where
    E: Runtime,
    A: CertifiableAutomaton<Context = Context<Digest, PublicKey>, Digest = Digest>,
{
    async fn prepare(&mut self, context: Self::Context) -> oneshot::Receiver<Handoff<Digest>> {
        self.inner.prepare(context).await
    }

    async fn certify(&mut self, round: Round, payload: Digest) -> oneshot::Receiver<bool> {
        self.inner.certify(round, payload).await
    }
}

impl<E, A> Relay for Gate<E, A>
where
    E: Runtime,
    A: Relay<Digest = Digest, PublicKey = PublicKey, Plan = Plan<PublicKey>>,
{
    type Digest = Digest;
    type PublicKey = PublicKey;
    type Plan = Plan<PublicKey>;

    fn broadcast(&mut self, payload: Digest, plan: Self::Plan) -> Feedback {
        self.inner.broadcast(payload, plan)
    }
}

impl<E, A> Reporter for Gate<E, A>
where
    E: Runtime,
    A: Reporter<Activity = Activity<VoteScheme, Digest>>,
{
    type Activity = A::Activity;

    fn report(&mut self, activity: Self::Activity) -> Feedback {
        match &activity {
            Activity::Notarization(votes) => self.record(votes.round(), Outcome::Notarized),
            Activity::Nullification(votes) => self.record(votes.round(), Outcome::Nullified),
            Activity::Finalization(votes) => self.record(votes.round(), Outcome::Finalized),
            Activity::Notarize(vote) => self.count(vote.round(), vote),
            Activity::Finalize(vote) => self.count(vote.round(), vote),
            _ => {}
        }
        self.inner.report(activity)
    }
}
