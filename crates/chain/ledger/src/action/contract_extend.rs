//! `contract.extend`: gives a contract a later end, and keeps its projects.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ContractId, ObjectRef};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Versioned;
use crate::state::contract::{Contract, ContractRefusal, Standing};
use crate::state::term_extension::{ExtensionRefusal, TermExtension};

/// Offers a later end as the publisher, or agrees to it as another owner.
///
/// # Rules
/// > CTR-11: the end changes once the publisher and all other owners have signed the same one. The
/// > revision stays, and so do its requests and grants.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ContractExtend {
    /// The contract.
    pub contract: ContractId,
    /// The revision of its terms.
    pub revision: u64,
    /// The new end, in milliseconds since 1970.
    pub until_ms: u64,
}

impl Execute for ContractExtend {
    const SPEC: ActionSpec = ActionSpec {
        number: 530,
        name: "contract.extend",
        doc: Text {
            en: "offers a later end of a contract, or agrees to it",
            zh: "提出或同意合同延期",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff],
            roles: Role::ALL,
            key: KeyUse::Master,
            while_frozen: false,
        },
        rules: &["CTR-11"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let Self { contract: id, revision, until_ms } = *self;
        let caller = call.caller.account.organisation;
        let Versioned { version, value: mut contract, .. } = call.state.contract(&id)?;
        if !contract.owners.contains(&caller) {
            return Err(ContractRefusal::NotYours { contract: id }.into());
        }
        self.check_follows(&contract)?;
        contract.terms.term.until_ms = until_ms;
        contract.terms.check_as(call.hosting(&id)?.is_some(), call.now_ms())?;

        // Another end or revision is a new offer, for which earlier signatures do not count.
        let stored = call.state.latest::<TermExtension>(&id)?;
        let stored_version = stored.as_ref().map_or(0, |found| found.version);
        let mut awaiting = match stored.map(|found| found.value) {
            Some(offer) if (offer.revision, offer.until_ms) == (revision, until_ms) => {
                offer.awaiting
            }
            _ if caller == contract.organisation => contract.owners.clone(),
            _ => return Err(ExtensionRefusal::NotOffered { asked_ms: until_ms }.into()),
        };
        if !awaiting.remove(&caller) {
            return Err(ContractRefusal::NothingToSign { contract: id }.into());
        }

        let facts = vec![fact("until_ms", until_ms), fact("awaiting", awaiting.len())];
        if awaiting.is_empty() {
            call.state.append_version(&id, version, contract);
            call.emit("contract.extended", ObjectRef::contract(id), facts);
        } else {
            call.emit("contract.extension-pending", ObjectRef::contract(id), facts);
        }
        let offer = TermExtension { revision, until_ms, awaiting };
        call.state.append_version(&id, stored_version, offer);
        Ok(())
    }
}

impl ContractExtend {
    fn check_follows(&self, contract: &Contract) -> Result<(), Halt> {
        if contract.standing == Standing::Closed {
            return Err(ContractRefusal::Closed { since: contract.set_by.1 }.into());
        }
        let (expected, got) = (contract.revision, self.revision);
        if expected != got {
            return Err(ContractRefusal::Revision { expected, got }.into());
        }
        let (until_ms, asked_ms) = (contract.terms.term.until_ms, self.until_ms);
        if asked_ms <= until_ms {
            return Err(ExtensionRefusal::NotLater { until_ms, asked_ms }.into());
        }
        Ok(())
    }
}
