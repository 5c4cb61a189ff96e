//! Budgets: the privacy loss of each contract, dataset and recipient in the whole consortium.

use std::collections::BTreeSet;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::key::Domain;
use super::{Missing, Record, State};
use crate::id::{ObjectRef, OrganisationId};

/// The budget of a contract, a dataset or an organisation, and the amount spent.
#[derive(
    Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Budget {
    /// Privacy loss granted so far, in millionths of epsilon.
    pub spent: u64,
    /// The ceiling that the owner of a dataset has set. Contracts have theirs in their terms.
    pub ceiling: Option<u64>,
    /// For a contract in a sandbox: the organisations that have received a grant.
    pub participants: BTreeSet<OrganisationId>,
    /// For a contract in a sandbox: the number of released records.
    pub records: u64,
}

impl Record for Budget {
    const DOMAIN: Domain = Domain::Budget;
    type Id = ObjectRef;
}

impl State<'_> {
    /// The budget of an object.
    pub(crate) fn budget(&self, of: &ObjectRef) -> Result<Budget, Missing> {
        Ok(self.latest(of)?.map(|budget| budget.value).unwrap_or_default())
    }

    /// Writes the budget of an object.
    pub(crate) fn set_budget(&mut self, of: &ObjectRef, budget: Budget) -> Result<(), Missing> {
        let before = self.latest::<Budget>(of)?.map_or(0, |budget| budget.version);
        self.append_version(of, before, budget);
        Ok(())
    }
}
