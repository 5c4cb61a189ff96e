//! Notes the current keys of the organisation's administrators in `data`, where a backup finds them
//! even if the node is stopped. A key that the ledger has retired opens no later backup.

use std::{
    error::Error,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use medveil_ledger::{
    ObjectKind, OrganisationId, PublicKey,
    role::{Capacity, KeyUse},
    state::account::Account,
};
use tokio::sync::broadcast::{Receiver, error::RecvError};

use crate::{Node, Refusal, index::BlockEvents, json_file};

const FILE: &str = "administrators.json";
const FORMAT: u64 = 1;

/// The longest time between two looks. Not every change of an account has it as its event's object.
const INTERVAL: Duration = Duration::from_secs(60);
const RETRY: Duration = Duration::from_secs(1);

/// The noted keys; none if the node has not run yet.
pub(super) fn read(data: &Path) -> Result<Vec<PublicKey>, Refusal> {
    Ok(json_file::read(&data.join(FILE), FORMAT)?.unwrap_or_default())
}

/// Keeps the note up to date until the task is cancelled.
pub(crate) async fn follow(node: Node, organisation: OrganisationId, data: PathBuf) {
    let mut blocks = node.index().events();
    loop {
        match note(&node, organisation, &data).await {
            Ok(()) => drop(tokio::time::timeout(INTERVAL, account_changed(&mut blocks)).await),
            // The chain has not begun, or the engine is stopping.
            Err(error) => tracing::debug!(%error, "cannot note the administrators' keys"),
        }

        // A node that catches up sees many changes, and looks once for all of them.
        tokio::time::sleep(RETRY).await;
        blocks = blocks.resubscribe();
    }
}

async fn note(
    node: &Node,
    organisation: OrganisationId,
    data: &Path,
) -> Result<(), Box<dyn Error + Send + Sync>> {
    let index = node.index().clone();
    let staff = tokio::task::spawn_blocking(move || index.staff_accounts(organisation.as_str()));
    let staff = staff.await??;

    let mut keys = Vec::new();
    for account in node.latest_of::<Account>(&staff).await?.into_iter().flatten() {
        let Account { capacity, keys: own, closed, frozen, .. } = account.value;
        if capacity == Capacity::Administrator && closed.is_none() && frozen.is_none() {
            keys.extend(
                own.iter().filter(|(_, used)| *used == KeyUse::Master).map(|(key, _)| *key),
            );
        }
    }
    keys.sort();

    if read(data).ok().as_ref() != Some(&keys) {
        json_file::write(&data.join(FILE), FORMAT, keys)?;
    }
    Ok(())
}

/// Waits for a block that may have changed an administrator's account.
async fn account_changed(blocks: &mut Receiver<Arc<BlockEvents>>) {
    loop {
        let block = match blocks.recv().await {
            Ok(block) => block,
            Err(RecvError::Lagged(_) | RecvError::Closed) => return,
        };
        let mut events = block.events.iter().filter(|event| !event.kind.starts_with("patient."));
        if events.any(|event| event.object.kind == ObjectKind::Account) {
            return;
        }
    }
}
