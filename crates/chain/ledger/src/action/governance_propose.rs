//! `governance.propose`: puts a governance action to the vote.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::encoding::Canonical;
use crate::governance;
use crate::id::{ChainId, ObjectRef};
use crate::measure::Measure;
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::key::{self, Key};
use crate::state::proposal::{Outcome, Proposal};
use crate::state::voting_period::{NO_LAST_HEIGHT, VOTING_PERIOD_RULES};
use crate::transaction::Body;

/// Proposes a measure. This counts as the approval of the caller's organisation.
///
/// # Rules
/// > GOV-1: what changes the consortium is a measure; it takes effect when enough voters approve,
/// > in the same block.
/// >
/// > GOV-3: a proposal has a number; it can be voted on for 14 days, or before rules 5 for
/// > `proposal-lifetime` heights.
/// >
/// > GOV-4: proposing is approving; what cannot be carried out is not proposed.
///
/// See `docs/spec/governance.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct GovernancePropose {
    /// The measure.
    pub measure: Measure,
}

impl Execute for GovernancePropose {
    const SPEC: ActionSpec = ActionSpec {
        number: 10,
        name: "governance.propose",
        doc: Text {
            en: "puts a measure to the vote, and approves it", zh: "提出议案并投赞成票"
        },
        authority: Authority {
            capacities: &[Capacity::Administrator],
            roles: Role::ALL,
            key: KeyUse::Master,
            while_frozen: true,
        },
        rules: &["GOV-1", "GOV-2", "GOV-3", "GOV-4", "GOV-9"],
    };

    fn verify(&self, chain: ChainId) -> Result<(), Halt> {
        self.measure.verify(chain)
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let organisation = call.caller.account.organisation;
        let voters = governance::voters(call.state)?;
        governance::check_voter(organisation, &voters)?;
        self.measure.check(call)?;
        let number = call.state.proposal_count()? + 1;
        let height = call.height();
        let (expires, until_ms) = if call.parameters.rules >= VOTING_PERIOD_RULES {
            (NO_LAST_HEIGHT, Some(call.state.begin_voting_period(number)?))
        } else {
            (height.saturating_add(call.parameters.proposal_lifetime), None)
        };
        let mut proposal = Proposal {
            measure: self.measure.clone(),
            organisation,
            account: call.caller.id,
            opened: height,
            expires,
            votes: Vec::new(),
            outcome: Outcome::Open,
        };
        let mut facts = vec![fact("measure", self.measure.name()), fact("expires", expires)];
        facts.extend(until_ms.map(|until_ms| fact("until_ms", until_ms)));
        call.emit("governance.proposed", ObjectRef::proposal(number), facts);
        governance::cast(call, number, &mut proposal, true, &voters)?;
        call.state.write(key::proposal_count(), number.encode());
        call.state.create(&number, proposal);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(key::proposal_count());
    }
}
