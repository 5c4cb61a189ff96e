//! What a contract allows: who reports counts under it, and who reads them.

use std::collections::BTreeMap;

use medveil_ledger::{
    AccountId, BlockContext, Digest, Key, Missing, ObjectRef, OrganisationId, Snapshot,
    answer_rules::AnswerPlan,
    bounded::BoundedSet,
    decision::{PreviewError, preview},
    role::Role,
    state::{
        contract::{Contract, Standing},
        dataset::Dataset,
        freeze::Freeze,
        hosting::Hosting,
        organisation::Organisation,
        request::{Ask, Subject},
    },
    terms::{ConsentMode, ReleaseModel, Terms},
    vocabulary::Purpose,
};

use super::{DAY_MS, Result, SurveillanceError, failed, report::Feed};
use crate::{Node, clock, read::ReadError};

/// Whether terms allow health surveillance without consent. A stream counts everybody, since it
/// does not know the handles of patients.
pub fn is_for_surveillance(terms: &Terms) -> bool {
    terms.purposes.iter().any(|purpose| Purpose::HealthSurveillance.is_within(*purpose))
        && matches!(terms.consent, ConsentMode::Waiver { .. })
}

/// Whether the terms have rules for answers in place of a plan, without which no records leave.
pub fn gives_no_records(terms: &Terms) -> bool {
    AnswerPlan::parse(terms.plan).is_some()
}

/// Whether the terms demand differential privacy for every result, and so for counts.
pub fn demands_noise(terms: &Terms) -> bool {
    AnswerPlan::parse(terms.plan).is_some_and(|plan| plan.rules().noise)
}

/// Whether the budgets hold even for a patient who comes on every day of the term. A day is taken
/// for one request.
pub fn is_within_budget(terms: &Terms, epsilon: u64) -> bool {
    // The term may begin and end within a day.
    let days = terms.term.until_ms.saturating_sub(terms.term.from_ms).div_ceil(DAY_MS) + 1;
    let budget = terms.epsilon;
    epsilon <= budget.per_request
        && epsilon.saturating_mul(days) <= budget.total.min(budget.per_recipient)
}

/// The contract of a feed, if its hospital may report under it now.
pub(super) async fn check_reporter(node: &Node, feed: Feed) -> Result<Contract> {
    let contract = node.latest::<Contract>(&feed.contract).await?;
    let contract = contract.ok_or_else(|| not_allowed("contract.unknown"))?.value;
    let terms = &contract.terms;
    require(contract.owners.contains(&feed.hospital), "contract.not_yours")?;

    // Counts flow without an application, so nobody would vote on them, pay for them or host them.
    let is_direct = terms.approvals.needed == 0
        && terms.price.fen == 0
        && terms.sandbox.is_none()
        && (gives_no_records(terms)
            || matches!(terms.release, ReleaseModel::Public | ReleaseModel::Controlled))
        && node.latest::<Hosting>(&feed.contract).await?.is_none();
    require(is_for_surveillance(terms) && is_direct, "surveillance.terms")?;

    let freeze = node.latest::<Freeze>(&ObjectRef::contract(feed.contract)).await?;
    let now_ms = next_block(node).await?.time_ms;
    require(contract.standing == Standing::Open, "decision.standing")?;
    require(contract.awaiting.is_empty(), "decision.awaiting")?;
    require(freeze.is_none_or(|freeze| freeze.value.since.is_none()), "decision.frozen")?;
    require(terms.term.from_ms <= now_ms, "decision.not_begun")?;
    require(now_ms < terms.term.until_ms, "decision.ended")?;
    Ok(contract)
}

/// Checks that the ledger would grant an account's request for the counts now. So recipients,
/// conditions, policies and the cross-border rule mean what they mean for any other data.
pub(super) async fn check_reader(
    node: &Node,
    feed: Feed,
    account: AccountId,
    organisation: OrganisationId,
) -> Result<()> {
    let ask = request_for_counts(node, feed).await?;
    let (block, role) = (next_block(node).await?, role_of(node, organisation).await?);
    let mut state = LoadedState::default();
    loop {
        let keys = match preview(block, &state, &ask, account, organisation, role) {
            Ok(_) => return Ok(()),
            Err(PreviewError::Refused(refusal)) => return Err(not_allowed(&refusal.name)),
            Err(PreviewError::Missing(keys)) => keys,
        };
        let wanted = keys.iter().map(|key| key.as_ref().to_vec()).collect();
        let (_, values) = node.engine().get(wanted).await.map_err(ReadError::from)?;
        state.0.extend(keys.into_iter().zip(values));
    }
}

pub(super) async fn role_of(node: &Node, organisation: OrganisationId) -> Result<Role> {
    let found = node.latest::<Organisation>(&organisation).await?;
    Ok(found.ok_or(SurveillanceError::NotReady)?.value.role)
}

/// The time of the last final block. It lags, but one machine's clock cannot move it.
pub(super) async fn ledger_time_ms(node: &Node) -> Result<u64> {
    Ok(node.engine().get(Vec::new()).await.map_err(ReadError::from)?.0.time)
}

pub(super) fn require(holds: bool, code: &str) -> Result<()> {
    if holds { Ok(()) } else { Err(not_allowed(code)) }
}

fn not_allowed(code: &str) -> SurveillanceError {
    SurveillanceError::NotAllowed(code.to_owned())
}

/// A block made now. A clock that was set back does not revive an ended contract.
async fn next_block(node: &Node) -> Result<BlockContext> {
    let (tip, _) = node.engine().get(Vec::new()).await.map_err(ReadError::from)?;
    Ok(BlockContext {
        chain: node.rules().chain(),
        height: tip.height + 1,
        epoch: tip.epoch,
        time_ms: tip.time.max(clock::now_ms()),
        epoch_end: false,
    })
}

/// It names only this hospital's datasets, so that freezing one stops no other hospital.
async fn request_for_counts(node: &Node, feed: Feed) -> Result<Ask> {
    let contract = check_reporter(node, feed).await?;
    let ids: Vec<_> = contract.terms.datasets.iter().copied().collect();
    let datasets = node.latest_of::<Dataset>(&ids).await?;
    let own = ids
        .into_iter()
        .zip(datasets)
        .filter_map(|(id, dataset)| (dataset?.value.organisation == feed.hospital).then_some(id));
    Ok(Ask {
        contract: feed.contract,
        revision: contract.revision,
        datasets: BoundedSet::new(own).map_err(failed)?,
        purposes: BoundedSet::new([Purpose::HealthSurveillance]).map_err(failed)?,
        classes: contract.terms.classes,
        commercial: false,
        undertakings: BoundedSet::new([]).map_err(failed)?,
        ethics: None,
        abroad: None,
        subject: Subject::Cohort,
        query: Digest([0; 32]),
        epsilon: 0,
    })
}

/// The part of the state that a decision has asked for so far.
#[derive(Default)]
struct LoadedState(BTreeMap<Key, Option<medveil_chain::Bytes>>);

impl Snapshot for LoadedState {
    fn get(&self, key: &[u8]) -> std::result::Result<Option<&[u8]>, Missing> {
        let value = self.0.get(key).map(Option::as_deref);
        value.ok_or_else(|| Missing(Key::from_slice(key).expect("rules ask for keys that fit")))
    }
}
