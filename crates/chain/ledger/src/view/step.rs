//! The steps that people take on contracts, requests and releases, and what each would cause.

use serde::{Deserialize, Serialize};

use crate::action::{
    AccessRequest, Action, ContractCountersign, ContractSetStanding, DeliveryAttest, ProjectOrder,
    ProjectRefuseRenewal, ProjectRenew, RequestCancel, RequestVote,
};
use crate::call::Halt;
use crate::decision::decide;
use crate::execute::{BlockOutcome, ExecuteError, Inadmissible, Outcome, try_action};
use crate::extension::Extension;
use crate::id::{AccountId, ContractId, ObjectKind, ObjectRef, ReleaseId, RequestId};
use crate::policy;
use crate::refusal::Refusal;
use crate::role::vocabulary;
use crate::state::budget::Budget;
use crate::state::contract::Standing;
use crate::state::custody::OneTimeKeys;
use crate::state::key::Key;
use crate::state::parameters::Parameters;
use crate::state::project::Deliveries;
use crate::state::request::RequestStatus;
use crate::state::{Record as _, Snapshot, State};

vocabulary! {
    /// Something that an account can do about a contract, a request or a release.
    #[cfg_attr(feature = "schema", schemars(rename = "ViewStep"))]
    Step {
        /// Agrees to a contract as an owner of its data.
        Countersign = 0, "countersign", "会签";
        /// Freezes a contract as an owner.
        Freeze = 1, "freeze", "冻结合同";
        /// Lifts that freeze.
        Reopen = 2, "reopen", "解除冻结";
        /// Closes a contract forever.
        Close = 3, "close", "终止合同";
        /// Votes for a request.
        Approve = 4, "approve", "批准";
        /// Votes against a request.
        Refuse = 5, "refuse", "驳回";
        /// Takes a request back, which ends its project.
        Withdraw = 6, "withdraw", "撤回申请";
        /// Orders a project's next delivery.
        Order = 7, "order", "获取最新数据";
        /// Asks for a new term.
        Renew = 8, "renew", "续期";
        /// Votes for a new term.
        ApproveRenewal = 9, "approve-renewal", "批准续期";
        /// Votes against a new term.
        RefuseRenewal = 10, "refuse-renewal", "驳回续期";
        /// Uses the latest delivery of a release.
        Fetch = 11, "fetch", "获取数据";
        /// Attests the deletions of the deliveries that the recipient has fetched.
        AttestFetched = 12, "attest-fetched", "确认已删除";
        /// Attests all deletions from the owner's list, while no delivery can be fetched.
        AttestListed = 13, "attest-listed", "按名单确认已删除";
    }
}

/// The account for which steps are tried.
#[derive(Clone, Copy, Debug)]
pub struct Visitor {
    /// The account.
    pub account: AccountId,
    /// The last delivery of a release that its recipient has fetched, which only events record.
    pub fetched: u64,
}

/// A step, with the result of its trial.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Offer {
    /// The step.
    pub step: Step,
    /// The action that takes it.
    pub action: Action,
    /// What it would cause, or the rule that would refuse it.
    pub result: Result<Consequences, Refusal>,
}

/// What a person must know before taking a step.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct Consequences {
    /// Recipients must destroy every copy, by about this time.
    pub destroy_by_ms: Option<u64>,
    /// Whether the privacy budget comes back, if any was spent.
    pub returns_budget: Option<bool>,
    /// The end of the new term, if it began now.
    pub until_ms: Option<u64>,
    /// The last delivery that an attestation covers.
    pub delivery: Option<u64>,
}

/// Tries every step on an object. The missing keys of all trials are returned together.
pub(super) fn offers(
    state: &State<'_>,
    snapshot: &dyn Snapshot,
    object: ObjectRef,
    visitor: Visitor,
) -> Result<Vec<Offer>, Vec<Key>> {
    let wanted = |halt| match halt {
        Halt::Missing(missing) => state.wanted_with(missing),
        Halt::Refused(_) => unreachable!("an object with a stage exists, as do those it names"),
    };
    let rules = Parameters::edition(state).map_err(|missing| wanted(Halt::from(missing)))?;

    let (mut offers, mut missing) = (Vec::<Offer>::new(), Vec::new());
    for (step, action) in actions(state, object, visitor).map_err(wanted)? {
        let needed = action.spec().edition();
        let result = match try_action(state.block(), snapshot, visitor.account, action.clone()) {
            Err(ExecuteError::Missing(keys)) => {
                missing.extend(keys);
                continue;
            }
            // Older rules would refuse the envelope with a misleading reason.
            _ if needed > rules => Err(Refusal::of(&Inadmissible::LaterRules { needed, rules })),
            Ok(outcome) => match &outcome.receipts[0].outcome {
                Outcome::Applied => {
                    Ok(consequences(state, object, (step, &action), &outcome).map_err(wanted)?)
                }
                Outcome::Refused(refusal) => Err(refusal.clone()),
            },
            Err(ExecuteError::Inadmissible { fault, .. }) => Err(Refusal::of(&fault)),
            Err(ExecuteError::Context { .. } | ExecuteError::TooLarge { .. }) => continue,
        };
        offers.push(Offer { step, action, result });
    }
    if !missing.is_empty() {
        return Err(missing);
    }

    // Who can fetch a delivery must apply that. The list is for those who cannot.
    if offers.iter().any(|offer| offer.step == Step::Fetch && offer.result.is_ok()) {
        offers.retain(|offer| offer.step != Step::AttestListed);
    }
    Ok(offers)
}

fn actions(
    state: &State<'_>,
    object: ObjectRef,
    visitor: Visitor,
) -> Result<Vec<(Step, Action)>, Halt> {
    Ok(match object.kind {
        ObjectKind::Contract => {
            let contract = ContractId(object.id);
            let revision = state.contract(&contract)?.value.revision;
            let stand = |standing| ContractSetStanding { contract, standing }.into();
            vec![
                (Step::Countersign, ContractCountersign { contract, revision }.into()),
                (Step::Freeze, stand(Standing::Frozen)),
                (Step::Reopen, stand(Standing::Open)),
                (Step::Close, stand(Standing::Closed)),
            ]
        }
        ObjectKind::Request => {
            let (request, project) = (RequestId(object.id), RequestId(object.id));
            vec![
                (Step::Approve, RequestVote { request, approve: true }.into()),
                (Step::Refuse, RequestVote { request, approve: false }.into()),
                (Step::Withdraw, RequestCancel { request }.into()),
                (Step::Order, ProjectOrder { project }.into()),
                (Step::Renew, ProjectRenew { project, approve: false }.into()),
                (Step::ApproveRenewal, ProjectRenew { project, approve: true }.into()),
                (Step::RefuseRenewal, ProjectRefuseRenewal { project }.into()),
            ]
        }
        _ => {
            let release = ReleaseId(object.id);
            let (version, keys) = (state.release(&release)?.version, OneTimeKeys::default());
            let deliveries = state.latest::<Deliveries>(&release)?;
            let listed = deliveries.and_then(|found| found.value.deletions.into_keys().next_back());
            let attest = |number| DeliveryAttest { release, number }.into();
            let mut actions = vec![
                (Step::Fetch, AccessRequest { release, version, keys }.into()),
                (Step::AttestFetched, attest(visitor.fetched)),
            ];
            let unfetched = listed.filter(|number| *number > visitor.fetched);
            actions.extend(unfetched.map(|number| (Step::AttestListed, attest(number))));
            actions
        }
    })
}

fn consequences(
    state: &State<'_>,
    object: ObjectRef,
    (step, action): (Step, &Action),
    outcome: &BlockOutcome,
) -> Result<Consequences, Halt> {
    // DES-1: the owners' nodes order a destruction as soon as the term is over.
    let destroy_by = |contract| -> Result<u64, Halt> {
        let destroy_ms = state.contract(&contract)?.value.terms.term.destroy_ms;
        Ok(state.block().time_ms.saturating_add(destroy_ms))
    };
    let mut found = Consequences::default();
    match step {
        Step::Close => found.destroy_by_ms = Some(destroy_by(ContractId(object.id))?),
        Step::Withdraw => {
            let request = state.request(&RequestId(object.id))?.value;
            if !request.released.is_empty() {
                found.destroy_by_ms = Some(destroy_by(request.ask.contract)?);
            }
            let budget = Budget::head_key(&ObjectRef::contract(request.ask.contract));
            let has_spent = request.ask.epsilon > 0 && request.status != RequestStatus::Pending;
            found.returns_budget = has_spent.then(|| outcome.writes.contains_key(&budget));
        }
        Step::Renew | Step::ApproveRenewal => {
            let request = state.request(&RequestId(object.id))?.value;
            let decided = decide(state, &request.ask, request.by(), policy::Step::Request, None)?;
            found.until_ms = Some(decided.obligations.until_ms);
        }
        _ => {
            if let Some(Extension::DeliveryAttest(attest)) = action.extension() {
                found.delivery = Some(attest.number);
            }
        }
    }
    Ok(found)
}
