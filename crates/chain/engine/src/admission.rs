//! Decides which transactions may wait at this node: those that verify, and that the state after
//! the tip does not rule out.
//!
//! Without the check of the state, any member could fill an account's queue with old transactions.
//! Those that wait behind them would never be proposed.

use std::sync::Arc;

use commonware_glue::stateful::Mailbox;
use medveil_chain::Bytes;

use crate::{
    Refusal, TransactionInfo,
    application::{Application, Core},
    execution::{LoadedState, with_state},
    node::Runtime,
};

/// The verdict on one transaction.
pub(crate) enum Admission {
    /// It may wait.
    Admitted(TransactionInfo),
    /// It fails on every node and forever, so whoever passed it on did not verify it.
    Forged(Refusal),
    /// The state of this node rules it out.
    Refused(Refusal),
}

/// Judges transactions by the state after the tip. Before there is a tip, they are only verified.
/// This happens only to transactions that were judged before, when they were acknowledged.
pub(crate) async fn admit<E: Runtime>(
    context: &E,
    core: &Arc<Core>,
    state: &Mailbox<E, Application>,
    transactions: &[Bytes],
) -> Vec<Admission> {
    let verified = core.verify(context, transactions).await;
    let Some(next) = core.next_context(core.now(context)) else {
        return verified
            .into_iter()
            .map(|verified| verified.map_or_else(Admission::Forged, Admission::Admitted))
            .collect();
    };
    let databases = state.subscribe_databases().await;
    let state = databases.read().await;
    let mut loaded = LoadedState::default();
    let mut verdicts = Vec::with_capacity(transactions.len());
    for (bytes, verified) in transactions.iter().zip(verified) {
        verdicts.push(match verified {
            Err(refusal) => Admission::Forged(refusal),
            Ok(info) => {
                let check = |loaded: &LoadedState| core.machine.check(bytes, &next, loaded);
                match with_state(&mut loaded, &*state, check).await {
                    Ok(()) => Admission::Admitted(info),
                    Err(refusal) => Admission::Refused(refusal),
                }
            }
        });
    }
    verdicts
}
