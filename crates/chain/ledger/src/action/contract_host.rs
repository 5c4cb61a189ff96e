//! `contract.host`: names the runner and the reviewers of a hosted contract.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::bounded::BoundedSet;
use crate::call::{Call, Halt};
use crate::id::{AccountId, ChainId, ContractId, ObjectRef, Slug};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record as _;
use crate::state::account::Account;
use crate::state::contract::Contract;
use crate::state::hosting::{Hosting, HostingRefusal};

/// Makes the caller's hospital the host of a contract that it is about to publish, or changes the
/// staff of one that it hosts.
///
/// # Rules
/// > HST-1: hosting precedes the contract's first revision, and holds for all of them. The runner
/// > is a staff account of the host, and no reviewer.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ContractHost {
    /// The contract's label.
    pub label: Slug,
    /// The account of the program that runs the scripts.
    pub runner: AccountId,
    /// The people who review outputs, from any member.
    pub reviewers: BoundedSet<AccountId, 2, 32>,
}

impl Execute for ContractHost {
    const SPEC: ActionSpec = ActionSpec {
        number: 520,
        name: "contract.host",
        doc: Text {
            en: "names the runner and the reviewers of a hosted contract",
            zh: "指定托管合同的运行账户和审核人",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator],
            roles: &[Role::Hospital],
            key: KeyUse::Master,
            while_frozen: false,
        },
        rules: &["HST-1"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let (host, runner) = (call.caller.account.organisation, self.runner);
        let contract = ContractId::derive(call.state.block().chain, host, self.label);
        let version = call.state.latest::<Hosting>(&contract)?.map_or(0, |found| found.version);
        if version == 0 && call.state.has(&Contract::head_key(&contract))? {
            return Err(HostingRefusal::NotHosted { contract }.into());
        }

        call.state.request_keys(self.reviewers.iter().chain([&runner]).map(Account::head_key))?;
        let place = call.active_person(runner)?.map(|found| (found.organisation, found.capacity));
        if place != Some((host, Capacity::Staff)) {
            return Err(HostingRefusal::Staff { account: runner }.into());
        }
        for account in self.reviewers.iter().copied() {
            if account == runner || call.active_person(account)?.is_none() {
                return Err(HostingRefusal::Staff { account }.into());
            }
        }

        let reviewers = self.reviewers.iter().copied().collect();
        call.state.append_version(&contract, version, Hosting { host, runner, reviewers });
        let facts = vec![fact("runner", runner), fact("reviewers", self.reviewers.len())];
        call.emit("contract.hosted", ObjectRef::contract(contract), facts);
        Ok(())
    }
}
