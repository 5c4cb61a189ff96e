//! Passes transactions on to the other members.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    time::{Duration, SystemTime},
};

use commonware_codec::{Copying, Decode as _, Encode as _, RangeCfg};
use commonware_glue::stateful::Mailbox;
use commonware_macros::select_loop;
use commonware_p2p::{Blocker, Receiver, Recipients, Sender};
use commonware_utils::{channel::mpsc, sync::Mutex};
use medveil_chain::{Bytes, PublicKey};
use tracing::{debug, warn};

use crate::{
    MAX_TRANSACTION_BYTES, NotQueued,
    admission::{Admission, admit},
    application::{Application, Core},
    mempool::Waiting,
    node::Runtime,
};

/// The maximum length of a gossip message, in bytes.
pub(crate) const MAX_GOSSIP_BYTES: usize = 512 * 1024;

// Every transaction must fit into a message.
const _: () = assert!(MAX_TRANSACTION_BYTES + 64 <= MAX_GOSSIP_BYTES);

/// The maximum number of transactions in one message.
const MAX_TRANSACTIONS: usize = 4096;

/// The time for which transactions are collected before they are sent. It is long enough to stay
/// within the channel's limit of messages per second.
const GATHER: Duration = Duration::from_millis(10);

/// The interval at which a node reports its height. It then also sends its own transactions again
/// that still wait, since a peer may have been away.
const REPEAT_INTERVAL: Duration = Duration::from_secs(2);

/// The maximum number of messages that send own transactions again at one time.
const MAX_MESSAGES_AGAIN: usize = 8;

/// The last message of a peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LastMessage {
    pub(crate) height: u64,
    pub(crate) at: SystemTime,
}

/// A message: the sender's height and its transactions.
type Message = (u64, Vec<Bytes>);

fn message_config() -> <Message as commonware_codec::Read>::Cfg {
    ((), (RangeCfg::from(0..=MAX_TRANSACTIONS), RangeCfg::from(0..=MAX_GOSSIP_BYTES)))
}

/// A handle on the task that sends and receives transactions.
#[derive(Clone)]
pub(crate) struct Gossip {
    outgoing: mpsc::UnboundedSender<Arc<Waiting>>,
    heard: Arc<Mutex<BTreeMap<PublicKey, LastMessage>>>,
}

impl Gossip {
    pub(crate) fn start<E, B, S, R>(
        context: E,
        core: Arc<Core>,
        state: Mailbox<E, Application>,
        blocker: B,
        channel: (S, R),
    ) -> Self
    where
        E: Runtime,
        B: Blocker<PublicKey = PublicKey>,
        S: Sender<PublicKey = PublicKey>,
        R: Receiver<PublicKey = PublicKey>,
    {
        let (outgoing, queue) = mpsc::unbounded_channel();
        let heard = Arc::default();
        let gossip = Self { outgoing, heard };
        let (sender, receiver) = channel;
        let incoming = Incoming { core: core.clone(), state, blocker, heard: gossip.heard.clone() };
        context.child("incoming").spawn(move |context| incoming.run(context, receiver));
        context.child("outgoing").spawn(move |context| send(context, core, queue, sender));
        gossip
    }

    /// Sends a transaction that was submitted here, and repeats it while it waits. The limits of
    /// the mempool also limit this queue.
    pub(crate) fn send(&self, waiting: Arc<Waiting>) {
        // The task ends only with the node.
        let _ = self.outgoing.send(waiting);
    }

    /// The last message of each peer.
    pub(crate) fn heard(&self) -> BTreeMap<PublicKey, LastMessage> {
        self.heard.lock().clone()
    }
}

async fn send<E: Runtime>(
    context: E,
    core: Arc<Core>,
    mut queue: mpsc::UnboundedReceiver<Arc<Waiting>>,
    mut sender: impl Sender<PublicKey = PublicKey>,
) {
    // This node's own transactions that still wait, each with the time at which it was last sent.
    let mut own: VecDeque<(SystemTime, Arc<Waiting>)> = VecDeque::new();
    let mut beat = context.current();
    select_loop! {
        context,
        on_stopped => {},
        _ = context.sleep_until(beat) => {
            let now = context.current();
            let again = due(&core, &mut own, now);
            transmit(&core, &mut sender, &again, MAX_MESSAGES_AGAIN);
            own.extend(again.into_iter().map(|waiting| (now, waiting)));
            beat = now + REPEAT_INTERVAL;
        },
        Some(first) = queue.recv() else break => {
            let mut batch = vec![first];
            context.sleep(GATHER).await;
            while batch.len() < MAX_TRANSACTIONS && let Ok(next) = queue.try_recv() {
                batch.push(next);
            }
            let now = context.current();
            transmit(&core, &mut sender, &batch, usize::MAX);
            own.extend(batch.into_iter().map(|waiting| (now, waiting)));
        },
    }
}

/// Takes out transactions that still wait and were last sent at least one interval ago, the oldest
/// first. Returns no more than can be sent at once.
fn due(
    core: &Core,
    own: &mut VecDeque<(SystemTime, Arc<Waiting>)>,
    now: SystemTime,
) -> Vec<Arc<Waiting>> {
    let mempool = core.mempool.lock();
    own.retain(|(_, waiting)| mempool.contains(&waiting.info.id));
    let mut bytes = 0;
    let count = own
        .iter()
        .take_while(|(sent, waiting)| {
            bytes += waiting.bytes.len() + 5;
            *sent + REPEAT_INTERVAL <= now && bytes <= (MAX_GOSSIP_BYTES / 2) * MAX_MESSAGES_AGAIN
        })
        .count();
    own.drain(..count).map(|(_, waiting)| waiting).collect()
}

/// Sends transactions to all peers, in at least one message and at most `messages`.
fn transmit(
    core: &Core,
    sender: &mut impl Sender<PublicKey = PublicKey>,
    batch: &[Arc<Waiting>],
    messages: usize,
) {
    let mut rest = batch;
    for _ in 0..messages {
        let mut bytes = 32;
        let count = rest
            .iter()
            .take(MAX_TRANSACTIONS)
            .take_while(|waiting| {
                bytes += waiting.bytes.len() + 5;
                bytes <= MAX_GOSSIP_BYTES
            })
            .count();
        let (now, later) = rest.split_at(count);
        let message: Message =
            (core.height(), now.iter().map(|waiting| waiting.bytes.clone()).collect());
        sender.send(Recipients::All, message.encode(), false);
        rest = later;
        if rest.is_empty() {
            break;
        }
    }
}

struct Incoming<E: Runtime, B> {
    core: Arc<Core>,
    state: Mailbox<E, Application>,
    blocker: B,
    heard: Arc<Mutex<BTreeMap<PublicKey, LastMessage>>>,
}

impl<E: Runtime, B: Blocker<PublicKey = PublicKey>> Incoming<E, B> {
    async fn run(mut self, context: E, mut receiver: impl Receiver<PublicKey = PublicKey>) {
        select_loop! {
            context,
            on_stopped => {},
            message = receiver.recv() => {
                let Ok((from, bytes)) = message else { break };
                match Message::decode_cfg(Copying(bytes.as_ref()), &message_config()) {
                    Ok((height, transactions)) => {
                        self.hear(from.clone(), LastMessage { height, at: context.current() });
                        if !transactions.is_empty() {
                            self.take(&context, from, transactions).await;
                        }
                    }
                    Err(error) => {
                        warn!(peer = %from, %error, "malformed gossip");
                        self.blocker.block(from);
                    }
                }
            },
        }
    }

    /// A node learns of blocks that it has missed from the next one. So it asks for that if it
    /// still lacks a block that a peer had at its previous message.
    fn hear(&self, from: PublicKey, message: LastMessage) {
        let previous = self.heard.lock().insert(from, message);
        if previous.is_some_and(|previous| previous.height > self.core.height()) {
            self.core.activity.requested.notify_one();
        }
    }

    async fn take(&mut self, context: &E, from: PublicKey, mut transactions: Vec<Bytes>) {
        // Without a state, no transaction can be judged. The node that acknowledged it will pass it
        // on again or propose it.
        if self.core.tip.get().is_none() {
            return;
        }
        transactions.retain(|bytes| !self.core.waits(bytes));
        let verdicts = admit(context, &self.core, &self.state, &transactions).await;
        let mut taken = 0;
        for (bytes, verdict) in transactions.into_iter().zip(verdicts) {
            match verdict {
                Admission::Admitted(info) => match self.core.mempool.lock().insert(info, bytes) {
                    Ok(_) => taken += 1,
                    Err(NotQueued::Full | NotQueued::AccountFull) => {
                        debug!(
                            peer = %from, "the mempool is full: transactions of a peer are dropped"
                        );
                    }
                    Err(_) => {}
                },
                // The peer may know another state. If it does not, the refused transaction does no
                // harm.
                Admission::Refused(refusal) => {
                    debug!(peer = %from, %refusal, "gossip was rejected")
                }
                Admission::Forged(refusal) => {
                    // Whoever passes on a transaction must verify it first, and this one fails on
                    // every node.
                    warn!(
                        peer = %from, %refusal,
                        "a peer passed on a transaction that does not verify"
                    );
                    self.blocker.block(from);
                    break;
                }
            }
        }
        if taken > 0 {
            self.core.activity.rest.wake(context.current());
        }
    }
}
