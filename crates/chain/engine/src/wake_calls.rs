//! Keeps the other members awake while this node needs blocks.
//!
//! Any peer can do so. That costs no more than an idle interval of one second.

use std::sync::Arc;

use commonware_macros::select;
use commonware_p2p::{Receiver, Recipients, Sender};
use medveil_chain::{Bytes, PublicKey};

use crate::{application::Core, node::Runtime, rest::AWAKE_INTERVAL};

/// Wake calls share the channel on which certificates are requested, under a number that no epoch
/// has. Older programs ignore them there, whereas a new channel would end the connection.
pub(crate) const SUBCHANNEL: u64 = u64::MAX;

/// The first byte of a call from a validator that waits for the next epoch to vote.
const ABSTAINS: u8 = 1;

/// The number of calls after a node's first block. It needs some blocks to check its clock, and to
/// see who votes.
const CALLS_AFTER_START: u32 = 10;

pub(crate) fn start<E: Runtime>(
    context: &E,
    core: &Arc<Core>,
    sender: impl Sender<PublicKey = PublicKey>,
    receiver: impl Receiver<PublicKey = PublicKey>,
) {
    let (calling, called) = (core.clone(), core.clone());
    context.child("call").spawn(move |context| call(context, calling, sender));
    context.child("listen").spawn(move |context| listen(context, called, receiver));
}

async fn call<E: Runtime>(
    context: E,
    core: Arc<Core>,
    mut sender: impl Sender<PublicKey = PublicKey>,
) {
    let activity = &core.activity;
    let mut calls_left = CALLS_AFTER_START;
    loop {
        let is_requested = select! {
            _ = activity.requested.notified() => true,
            _ = context.sleep(AWAKE_INTERVAL / 2) => false,
        };
        let now = context.current();
        if is_requested || calls_left > 0 || needs_blocks(&core) || activity.rest.is_overdue(now) {
            activity.rest.wake(now);
            let message = if core.abstains() { ABSTAINS } else { 0 };
            sender.send(Recipients::All, Bytes::from(vec![message]), false);
            calls_left = calls_left.saturating_sub(activity.rest.has_seen_block().into());

            // The limit of the channel is for consensus.
            context.sleep(AWAKE_INTERVAL / 2).await;
        }
    }
}

/// Transactions expire, epochs end and extended timeouts shrink only as blocks are made.
fn needs_blocks(core: &Core) -> bool {
    let has_transactions = core.mempool.lock().status().transactions > 0;
    has_transactions || core.abstains() || !core.backoff.extension().is_zero()
}

async fn listen<E: Runtime>(
    context: E,
    core: Arc<Core>,
    mut receiver: impl Receiver<PublicKey = PublicKey>,
) {
    loop {
        let Ok((from, message)) = receiver.recv().await else { return };
        core.activity.rest.wake(context.current());
        let message: &[u8] = message.as_ref();
        if message.first() == Some(&ABSTAINS) {
            core.activity.turnout.lock().record_abstention(&from);
        }
    }
}
