//! Data access committee membership.
//!
//! The ledger has the committee of each contract in its terms, but no list by organisation. So this
//! follows the contracts that are published. A node that began with a snapshot knows those that
//! were published or changed since.

use std::collections::HashMap;

use medveil_ledger::{
    ContractId, ObjectKind, OrganisationId, bounded::BoundedSet, state::contract::Contract,
};
use medveil_node::index::{EventFilter, Place};
use tokio::sync::Mutex;

use crate::{node_reads::NodeReads, problem::Problem};

/// The number of contracts that are read at once.
const PAGE: u32 = 256;

/// The committees of all contracts.
#[derive(Default)]
pub(crate) struct Committees(Mutex<Known>);

struct Known {
    /// The last event that was read.
    after: Place,
    of_contract: HashMap<ContractId, BoundedSet<OrganisationId, 0, 16>>,
}

impl Default for Known {
    fn default() -> Self {
        Self { after: Place { height: 0, index: 0 }, of_contract: HashMap::new() }
    }
}

impl Committees {
    /// Whether an organisation sits on a committee.
    pub(crate) async fn have(
        &self,
        reads: &NodeReads,
        organisation: OrganisationId,
    ) -> Result<bool, Problem> {
        let mut known = self.0.lock().await;
        loop {
            let (after, kind) = (known.after, Some("contract.published".to_owned()));
            let filter = EventFilter { kind, ..Default::default() };
            let rows = reads.index(move |index| index.events_after(&filter, after, PAGE)).await?;
            let contracts = rows.iter().map(|row| row.event.object);
            let contracts = contracts.filter(|object| object.kind == ObjectKind::Contract);
            let ids: Vec<ContractId> = contracts.map(|object| ContractId(object.id)).collect();
            if !ids.is_empty() {
                let found = reads.node().latest_of::<Contract>(&ids).await;
                let found = found.map_err(|_| Problem::of("node.not_ready"))?;
                let found = ids.into_iter().zip(found).filter_map(|(id, found)| Some((id, found?)));
                let committees =
                    found.map(|(id, found)| (id, found.value.terms.approvals.committee));
                known.of_contract.extend(committees);
            }
            known.after = rows.last().map_or(after, |row| row.place);
            if rows.len() < PAGE as usize {
                break;
            }
        }
        Ok(known.of_contract.values().any(|committee| committee.contains(&organisation)))
    }
}
