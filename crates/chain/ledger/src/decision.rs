//! Decides whether requests are granted, in the same way on every node.
//!
//! A decision depends only on the request and the state: the contract as it is now, freezes, terms,
//! patients' consents and the contract's policies. It is made when a request is submitted, and
//! again after its committee has approved, when something is released, and at every access. So
//! nothing continues after its conditions have ended. A grant is recorded with its [`Obligations`],
//! and a refusal with its reason.
//!
//! The amounts that a grant *spends* (budgets, rates, the single open request for a dataset) are
//! handled separately in `spend`. They are checked and taken once.

use crate::border::Crossing;
use crate::call::Halt;
use crate::charge::check_funds;
use crate::execute::BlockContext;
use crate::id::{AccountId, ContractId, DatasetId, Digest, ObjectRef, OrganisationId, RequestId};
use crate::policy::{Step, ask_policies};
use crate::refusal::{Refusal, refusals};
use crate::role::Role;
use crate::state::budget::Budget;
use crate::state::care::CARE_RULES;
use crate::state::consent::{Answer, Consent, LASTING_RULES, answer, without_lapsed_denials};
use crate::state::contract::{Contract, ContractRefusal, Standing};
use crate::state::coverage;
use crate::state::dataset::Dataset;
use crate::state::export::Regime;
use crate::state::exposure::{self, Exposure};
use crate::state::freeze::Freeze;
use crate::state::key::Key;
use crate::state::parameters::Parameters;
use crate::state::patient::Patient;
use crate::state::rate::rate_key;
use crate::state::register::signatures_key;
use crate::state::request::{Ask, Obligations, Request, Subject};
use crate::state::{Missing, Record, Snapshot, State, Versioned};
use crate::terms::{ConsentMode, ExportRule, Terms};
use crate::vocabulary::provision::study_tag;
use crate::vocabulary::{Condition, DataClass, Purpose, Use};

refusals! {
    /// The reasons why a request is refused, or its grant can no longer be used.
    pub enum DecisionRefusal in "decision" {
        /// DEC-2: other terms hold by now.
        Revision { asked: u64, current: u64 } = "revision",
            "the request is for contract revision {asked}, but the current one is {current}",
            "合同已有新版条款";
        /// DEC-2: an owner has not countersigned.
        Awaiting { contract: ContractId, organisation: OrganisationId } = "awaiting",
            "the contract `{contract}` needs the signature of `{organisation}`", "合同尚待会签";
        /// DEC-2: the contract is frozen or closed.
        Standing { contract: ContractId, standing: Standing, since: u64 } = "standing",
            "the contract `{contract}` has been `{standing}` since height {since}",
            "合同已冻结或终止";
        /// DEC-2: contract or dataset was frozen by a vote.
        Frozen { object: ObjectRef, since: u64 } = "frozen",
            "`{object}` has been frozen since height {since}", "对象已被表决冻结";
        /// DEC-2: not yet.
        NotBegun { from_ms: u64, now_ms: u64 } = "not_begun",
            "the contract begins at {from_ms} (now {now_ms})", "合同尚未生效";
        /// DEC-2: no longer.
        Ended { until_ms: u64, now_ms: u64 } = "ended",
            "the contract or its sandbox ended at {until_ms} (now {now_ms})", "合同或沙盒已到期";
        /// DEC-3: the organisation is no recipient.
        Recipient { organisation: OrganisationId, role: Role } = "recipient",
            "`{organisation}` (`{role}`) is not a recipient under the contract",
            "该机构不是合同约定的接收方";
        /// DEC-3: the purpose is outside of the contract.
        Purpose { purpose: Purpose } = "purpose",
            "the contract does not allow the purpose `{purpose}`", "用途超出合同范围";
        /// DEC-3: the class of data is outside of the contract.
        Class { class: DataClass } = "class",
            "the contract does not cover the class `{class}`", "数据类别超出合同范围";
        /// DEC-3: the dataset is outside of the contract.
        Dataset { dataset: DatasetId } = "dataset",
            "the contract does not cover the dataset `{dataset}`", "数据集超出合同范围";
        /// DEC-3: commercial use.
        Commercial {} = "commercial",
            "commercial uses are not allowed", "不允许商业用途";
        /// DEC-3: a condition is not kept or not undertaken.
        Condition { condition: Condition } = "condition",
            "the condition `{condition}` is not met", "未满足附加条件";
        /// DEC-3: data may not leave the country, or not without an assessment.
        Export { rule: ExportRule } = "export",
            "the use is abroad, and the contract's export rule is `{rule}`", "出境不符合合同规定";
        /// DEC-4: a contract for one patient at a time asked for many, or the other way round.
        Subject { one_patient: bool } = "subject",
            "the contract is for one patient at a time: {one_patient}", "申请对象与合同类型不符";
        /// DEC-4: the patient is another hospital's.
        OtherHospital { patient: AccountId, organisation: OrganisationId } = "other_hospital",
            "the patient `{patient}` does not belong to `{organisation}`, the dataset's owner",
            "患者与数据集不属于同一医院";
        /// DEC-4: the patient has not permitted it.
        NoConsent { patient: AccountId } = "no_consent",
            "no active consent of the patient `{patient}` covers the use", "患者未授权该用途";
        /// DEC-4: the patient has denied it.
        Denied { patient: AccountId } = "denied",
            "the patient `{patient}` denies the use", "患者已拒绝该用途";
        /// DEC-5: too few consents for a cohort.
        Coverage { organisation: OrganisationId, permits: u64, least: u64 } = "coverage",
            "at most {permits} consents of `{organisation}` can permit it, {least} are needed",
            "授权人数不足";
        /// DEC-6: more privacy loss than a request may have.
        Epsilon { asked: u64, allowed: u64 } = "epsilon",
            "{asked} millionths of epsilon, {allowed} are allowed for a request",
            "隐私预算超出单次上限";
        /// DEC-6: a budget is exhausted.
        Budget { of: ObjectRef, spent: u64, asked: u64, total: u64 } = "budget",
            "{spent} of {total} millionths of epsilon of `{of}` are spent, {asked} are asked for",
            "隐私预算不足";
        /// DEC-7: asked too often.
        Rate { of: ObjectRef, limit: u32, window_ms: u64 } = "rate",
            "`{of}` has reached the limit of {limit} requests in {window_ms} ms",
            "申请过于频繁";
        /// DEC-8: another request for the dataset is under way.
        Overlap { dataset: DatasetId, request: RequestId } = "overlap",
            "the organisation's request `{request}` for the dataset `{dataset}` is still open",
            "该机构对同一数据集已有未结申请";
        /// DEC-9: the sandbox has its participants.
        Participants { limit: u32 } = "participants",
            "{limit} organisations take part in the sandbox, no more are allowed",
            "监管沙盒参与机构已满";
        /// REQ-3: the committee is against it.
        Committee { against: u64, members: u64 } = "committee",
            "{against} of {members} committee members voted against it",
            "审批委员会已否决";
        /// DEC-10: policies of the contract forbid it.
        Policy { dataset: DatasetId, policies: String, because: String } = "policy",
            "the contract's policies forbid it for the dataset `{dataset}`: `{policies}` \
             ({because})",
            "合同策略禁止";
        /// DEC-10: the contract has policies that permit, and none of them applies.
        PolicyPermits { dataset: DatasetId, policies: String } = "policy_permits",
            "no permit policy applies to the dataset `{dataset}`: `{policies}`",
            "合同策略均未许可";
        /// DEC-10: policies of the contract cannot be evaluated.
        PolicyFailed { dataset: DatasetId, policies: String } = "policy_failed",
            "the contract's policies cannot be evaluated for the dataset `{dataset}`: `{policies}`",
            "合同策略无法求值";
    }
}

/// The account that makes a request, with its organisation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Requester {
    pub(crate) account: AccountId,
    pub(crate) organisation: OrganisationId,
    pub(crate) role: Role,
}

impl Request {
    pub(crate) fn by(&self) -> Requester {
        Requester { account: self.requester, organisation: self.organisation, role: self.role }
    }
}

/// The records on which a decision is based, read once.
pub(crate) struct DecisionBasis {
    pub(crate) contract: Versioned<Contract>,
    /// The requested datasets, with their latest versions.
    pub(crate) datasets: Vec<(DatasetId, Versioned<Dataset>)>,
    pub(crate) obligations: Obligations,
}

/// Decides a request. `until_ms` is the end of an existing grant. For a new grant it follows from
/// the contract.
pub(crate) fn decide(
    state: &State<'_>,
    ask: &Ask,
    by: Requester,
    step: Step,
    until_ms: Option<u64>,
) -> Result<DecisionBasis, Halt> {
    decide_by(state, ask, by, step, until_ms, Occasion::Request)
}

/// Decides a care view, which lasts for this moment only (CARE-3).
pub(crate) fn decide_view(
    state: &State<'_>,
    ask: &Ask,
    by: Requester,
    on_paper: bool,
) -> Result<DecisionBasis, Halt> {
    let until_ms = state.block().time_ms.saturating_add(1);
    decide_by(state, ask, by, Step::Request, Some(until_ms), Occasion::View { on_paper })
}

/// What is decided: a request, or a view for which the hospital may hold a consent on paper.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Occasion {
    Request,
    View { on_paper: bool },
}

fn decide_by(
    state: &State<'_>,
    ask: &Ask,
    by: Requester,
    step: Step,
    until_ms: Option<u64>,
    occasion: Occasion,
) -> Result<DecisionBasis, Halt> {
    let contract_object = ObjectRef::contract(ask.contract);
    // All keys that the request determines are requested at once.
    let datasets = ask.datasets.iter();
    state.request_keys(
        [
            Contract::head_key(&ask.contract),
            Freeze::head_key(&contract_object),
            Regime::head_key(&()),
        ]
        .into_iter()
        .chain(
            datasets
                .flat_map(|id| [Dataset::head_key(id), Freeze::head_key(&ObjectRef::dataset(*id))]),
        )
        .chain(match &ask.subject {
            Subject::Cohort => None,
            Subject::Patient { patient, .. } => Some(Patient::head_key(patient)),
        }),
    )?;
    let contract = state.contract(&ask.contract)?;
    let now_ms = state.block().time_ms;
    let asked = (ask.contract, ask.revision);
    if let Some(obstacle) = obstacle(state, asked, &contract.value, ask.datasets.iter())? {
        return Err(obstacle.into());
    }
    let terms = &contract.value.terms;
    check_scope(ask, by, terms)?;
    state.check_sandbox(&ask.contract, terms, by.organisation)?;
    let mut found = Vec::with_capacity(ask.datasets.len());
    for dataset in ask.datasets.iter() {
        let record = state.latest::<Dataset>(dataset)?;
        found
            .push((*dataset, record.ok_or(ContractRefusal::UnknownDataset { dataset: *dataset })?));
    }
    // An existing grant meets both again at each access, with its real figures.
    if until_ms.is_none() {
        if let Some(crossing) = Crossing::of(state, ask, by.organisation, terms, &found)? {
            crossing.check_request(state)?;
        }
        check_funds(state, ask, by.organisation, terms)?;
    }
    let is_new = until_ms.is_none();
    let until_ms = until_ms.unwrap_or_else(|| {
        let sandbox = terms.sandbox.map_or(u64::MAX, |sandbox| sandbox.until_ms);
        now_ms.saturating_add(terms.term.access_ms).min(terms.term.until_ms).min(sandbox)
    });
    let term = GrantTerm { until_ms, is_new };
    let until_ms = check_consent(state, ask, by, terms, &found, term, occasion)?;
    ask_policies(state, &contract.value, ask, by, step, &found, until_ms)?;
    let obligations = Obligations {
        plan: terms.plan,
        release: terms.release,
        max_risk_ppm: terms.max_risk_ppm,
        min_cohort: terms.min_cohort,
        epsilon: ask.epsilon,
        fen: terms.price.fen,
        until_ms,
        destroy_ms: terms.term.destroy_ms,
        on_withdrawal: terms.on_withdrawal,
        decided_at: state.block().height,
    };
    Ok(DecisionBasis { contract, datasets: found, obligations })
}

/// DEC-2: why these datasets cannot be used under a revision of a contract, whoever asks.
pub(crate) fn obstacle<'a>(
    state: &State<'_>,
    (id, revision): (ContractId, u64),
    contract: &Contract,
    datasets: impl IntoIterator<Item = &'a DatasetId>,
) -> Result<Option<DecisionRefusal>, Missing> {
    if let Err(obstacle) = check_standing((id, revision), contract, state.block().time_ms) {
        return Ok(Some(obstacle));
    }
    let datasets = datasets.into_iter().copied().map(ObjectRef::dataset);
    for object in std::iter::once(ObjectRef::contract(id)).chain(datasets) {
        if let Some(since) = state.frozen_since(&object)? {
            return Ok(Some(DecisionRefusal::Frozen { object, since }));
        }
    }
    Ok(None)
}

fn check_standing(
    (id, revision): (ContractId, u64),
    contract: &Contract,
    now_ms: u64,
) -> Result<(), DecisionRefusal> {
    if contract.standing != Standing::Open {
        let (standing, (_, since)) = (contract.standing, contract.set_by);
        return Err(DecisionRefusal::Standing { contract: id, standing, since });
    }
    if contract.revision != revision {
        return Err(DecisionRefusal::Revision { asked: revision, current: contract.revision });
    }
    if let Some(organisation) = contract.awaiting.first() {
        return Err(DecisionRefusal::Awaiting { contract: id, organisation: *organisation });
    }
    let term = contract.terms.term;
    if now_ms < term.from_ms {
        return Err(DecisionRefusal::NotBegun { from_ms: term.from_ms, now_ms });
    }
    let sandbox = contract.terms.sandbox.map_or(u64::MAX, |sandbox| sandbox.until_ms);
    let until_ms = term.until_ms.min(sandbox);
    if now_ms >= until_ms { Err(DecisionRefusal::Ended { until_ms, now_ms }) } else { Ok(()) }
}

/// DEC-3, DEC-6: checks that the request is within the terms.
fn check_scope(ask: &Ask, by: Requester, terms: &Terms) -> Result<(), DecisionRefusal> {
    let Requester { organisation, role, .. } = by;
    if !terms.recipients.include(organisation, role) {
        return Err(DecisionRefusal::Recipient { organisation, role });
    }
    if let Some(dataset) = ask.datasets.iter().find(|dataset| !terms.datasets.contains(dataset)) {
        return Err(DecisionRefusal::Dataset { dataset: *dataset });
    }
    let allowed =
        |purpose: &Purpose| terms.purposes.iter().any(|broader| purpose.is_within(*broader));
    if let Some(purpose) = ask.purposes.iter().find(|purpose| !allowed(purpose)) {
        return Err(DecisionRefusal::Purpose { purpose: *purpose });
    }
    if let Some(class) = ask.classes.iter().find(|class| !terms.classes.contains(class)) {
        return Err(DecisionRefusal::Class { class: *class });
    }
    if (ask.commercial || ask.purposes.iter().any(|purpose| purpose.is_commercial()))
        && !terms.commercial
    {
        return Err(DecisionRefusal::Commercial {});
    }
    if let Some(condition) =
        terms.conditions.iter().find(|condition| !is_met(**condition, ask, role))
    {
        return Err(DecisionRefusal::Condition { condition: *condition });
    }
    if ask.abroad.is_some() && terms.export == ExportRule::Forbidden {
        return Err(DecisionRefusal::Export { rule: terms.export });
    }
    let (asked, allowed) = (ask.epsilon, terms.epsilon.per_request);
    if asked > allowed {
        return Err(DecisionRefusal::Epsilon { asked, allowed });
    }
    Ok(())
}

/// Whether a request meets a condition. Conditions that the terms themselves ensure (time, place,
/// project, purposes) were checked when the contract was published.
fn is_met(condition: Condition, ask: &Ask, role: Role) -> bool {
    match condition {
        Condition::NotForProfitOrganisation => Condition::is_not_for_profit(role),
        Condition::NonCommercial => !ask.commercial,
        Condition::NotForProfitNonCommercial => {
            Condition::is_not_for_profit(role) && !ask.commercial
        }
        Condition::EthicsApproval => ask.ethics.is_some(),
        Condition::Geographical => ask.abroad.is_none(),
        // The purpose of a contract may be broader than these, but that of a request may not.
        Condition::NoMethods => {
            ask.purposes.iter().all(|p| !p.is_comparable(Purpose::MethodDevelopment))
        }
        Condition::NoAncestry => {
            ask.purposes.iter().all(|p| !p.is_comparable(Purpose::AncestryResearch))
        }
        Condition::GeneticStudiesOnly => {
            ask.purposes.iter().all(|p| p.is_within(Purpose::GeneticResearch))
        }
        other if other.is_undertaken() => ask.undertakings.contains(&other),
        _ => true,
    }
}

/// The end of a grant. Only a new one can still be shortened.
#[derive(Clone, Copy)]
struct GrantTerm {
    until_ms: u64,
    is_new: bool,
}

/// DEC-4, DEC-5, CON-6: checks the patients' consents, and returns the end of the grant.
fn check_consent(
    state: &State<'_>,
    ask: &Ask,
    by: Requester,
    terms: &Terms,
    datasets: &[(DatasetId, Versioned<Dataset>)],
    GrantTerm { until_ms, is_new }: GrantTerm,
    occasion: Occasion,
) -> Result<u64, Halt> {
    let one_patient = terms.is_about_one_patient();
    let has_few_datasets = ask.datasets.len() <= 4 || occasion != Occasion::Request;
    let owners = datasets.iter().map(|(_, dataset)| dataset.value.organisation);
    let (patient, salt) = match ask.subject {
        Subject::Patient { patient, salt } if one_patient && has_few_datasets => (patient, salt),
        Subject::Cohort if !one_patient => {
            if terms.consent != ConsentMode::Required {
                return Ok(until_ms);
            }
            state.request_keys(
                owners
                    .clone()
                    .flat_map(|owner| coverage::keys(owner, ask.purposes.iter()))
                    .chain([signatures_key(&ask.contract)]),
            )?;
            for organisation in owners {
                let permits =
                    state.permits_at_most(&ask.contract, organisation, ask.purposes.iter())?;
                let least = u64::from(terms.min_cohort);
                if permits < least {
                    return Err(DecisionRefusal::Coverage { organisation, permits, least }.into());
                }
            }
            return Ok(until_ms);
        }
        _ => return Err(DecisionRefusal::Subject { one_patient }.into()),
    };
    let record = state.patient(&patient)?.value;
    for organisation in owners {
        if organisation != record.organisation {
            return Err(DecisionRefusal::OtherHospital { patient, organisation }.into());
        }
    }
    let study = terms.study.zip(salt).map(|(study, salt)| study_tag(&study, &salt));
    let purposes: Vec<Purpose> = ask.purposes.iter().copied().collect();
    let used = Use {
        purposes: &purposes,
        recipient: by.organisation,
        role: by.role,
        classes: &ask.classes,
        commercial: ask.commercial,
        study,
        from_ms: state.block().time_ms,
        until_ms,
    };
    if matches!(terms.consent, ConsentMode::Waiver { .. }) {
        return Ok(until_ms);
    }
    let mut consents = state.consents(&patient, &record)?;
    if Parameters::edition(state)? < LASTING_RULES {
        consents = without_lapsed_denials(consents, used.from_ms);
    }
    match (answer(&consents, &used), &terms.consent) {
        (Answer::Denied, _) => Err(DecisionRefusal::Denied { patient }.into()),
        (Answer::Silent, _) if occasion == (Occasion::View { on_paper: true }) => Ok(until_ms),
        (Answer::Silent, ConsentMode::Required) => {
            let may_shorten = is_new && Parameters::edition(state)? >= CARE_RULES;
            let end = end_of_consent(&consents, &used).filter(|_| may_shorten);
            Ok(end.ok_or(DecisionRefusal::NoConsent { patient })?)
        }
        _ => Ok(until_ms),
    }
}

/// The latest time before the end of a use until which one of the consents permits it.
fn end_of_consent(consents: &[Consent], used: &Use<'_>) -> Option<u64> {
    let ends = consents.iter().flat_map(|consent| consent.provisions.iter());
    ends.map(|provision| provision.until_ms)
        .filter(|end| used.from_ms < *end && *end < used.until_ms)
        .filter(|&until_ms| {
            answer(consents, &Use { until_ms, ..used.clone() }) == Answer::Permitted
        })
        .max()
}

/// Whether a patient is in the cohort of a request. Custodians select patients by this rule, and
/// auditors check the selection (REL-3, REL-4).
///
/// `consents` are all consents of the patient that are in force in the state after the height of
/// the selection. `from_ms` is the time of that block. `tag` is the [`study_tag`] of the contract's
/// study for this patient, if hospital and patient share a salt.
pub fn is_in_cohort(
    request: &Request,
    terms: &Terms,
    obligations: &Obligations,
    consents: &[Consent],
    from_ms: u64,
    tag: Option<Digest>,
) -> bool {
    let purposes: Vec<Purpose> = request.ask.purposes.iter().copied().collect();
    let used = Use {
        purposes: &purposes,
        recipient: request.organisation,
        role: request.role,
        classes: &request.ask.classes,
        commercial: request.ask.commercial,
        study: tag,
        from_ms,
        until_ms: obligations.until_ms,
    };
    match (&terms.consent, answer(consents, &used)) {
        (ConsentMode::Waiver { .. }, _) | (_, Answer::Permitted) => true,
        (ConsentMode::OptOut, Answer::Silent) => true,
        (_, Answer::Silent | Answer::Denied) => false,
    }
}

/// The reasons why a preview returns no obligations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PreviewError {
    /// These keys must be loaded first; then call again.
    Missing(Vec<Key>),
    /// The request would be refused.
    Refused(Refusal),
}

/// The decision on a request in the current block, assuming that its committee approved. This is a
/// dry run, without rates, budgets and overlaps.
///
/// # Errors
/// [`PreviewError`].
pub fn preview(
    block: BlockContext,
    snapshot: &dyn Snapshot,
    ask: &Ask,
    account: AccountId,
    organisation: OrganisationId,
    role: Role,
) -> Result<Obligations, PreviewError> {
    let state = State::new(block, snapshot);
    match decide(&state, ask, Requester { account, organisation, role }, Step::Request, None) {
        Ok(decided) => Ok(decided.obligations),
        Err(Halt::Refused(reason)) => Err(PreviewError::Refused(reason)),
        Err(Halt::Missing(missing)) => Err(PreviewError::Missing(state.wanted_with(missing))),
    }
}

/// DEC-7: counts a request, unless there were too many.
pub(crate) fn count_rate(
    state: &mut State<'_>,
    ask: &Ask,
    by: Requester,
    terms: &Terms,
) -> Result<(), Halt> {
    let limits = [
        (ObjectRef::account(by.account), terms.rate.per_account),
        (ObjectRef::organisation(by.organisation), terms.rate.per_organisation),
    ];
    state.request_keys(limits.iter().map(|(of, _)| rate_key(ask.contract, *of)))?;
    for (of, limit) in limits {
        let window_ms = terms.rate.window_ms;
        let rate = state.rate(ask.contract, of, window_ms)?;
        if rate.count >= limit {
            return Err(DecisionRefusal::Rate { of, limit, window_ms }.into());
        }
        state.count(ask.contract, of, rate);
    }
    Ok(())
}

/// DEC-8: opens the datasets for a request about a cohort, unless another request of the
/// organisation is active.
pub(crate) fn open_datasets(
    state: &mut State<'_>,
    ask: &Ask,
    by: Requester,
    request: RequestId,
) -> Result<(), Halt> {
    if ask.subject != Subject::Cohort {
        return Ok(());
    }
    let now_ms = state.block().time_ms;
    state.request_keys(
        ask.datasets.iter().map(|id| Exposure::head_key(&exposure::id(by.organisation, *id))),
    )?;
    for dataset in ask.datasets.iter().copied() {
        let exposure = state.exposure(by.organisation, dataset)?;
        if let Some(open) = exposure.open {
            let other = state.request(&open)?.value;
            if other.is_open(now_ms) && !other.released.contains(&dataset) {
                return Err(DecisionRefusal::Overlap { dataset, request: open }.into());
            }
        }
        state.set_exposure(
            by.organisation,
            dataset,
            Exposure { open: Some(request), ..exposure },
        )?;
    }
    Ok(())
}

/// The budgets for a request, with their totals: those of the contract, of each dataset, and of the
/// recipient in the whole consortium. So splitting a query over contracts, studies or hospitals
/// saves nothing.
fn budgets(
    state: &State<'_>,
    ask: &Ask,
    by: Requester,
    terms: &Terms,
) -> Result<Vec<(ObjectRef, Budget, u64)>, Halt> {
    let contract = ObjectRef::contract(ask.contract);
    let recipient = ObjectRef::organisation(by.organisation);
    let datasets = ask.datasets.iter().copied().map(ObjectRef::dataset);
    let all: Vec<ObjectRef> = [contract, recipient].into_iter().chain(datasets).collect();
    state.request_keys(all.iter().map(Budget::head_key))?;
    let mut budgets = Vec::with_capacity(all.len());
    for of in all {
        let budget = state.budget(&of)?;
        let total = if of == contract {
            terms.epsilon.total
        } else if of == recipient {
            terms.epsilon.per_recipient
        } else {
            budget.ceiling.unwrap_or(u64::MAX)
        };
        budgets.push((of, budget, total));
    }
    Ok(budgets)
}

/// DEC-6, DEC-9: takes the cost of a grant, or names the budget or sandbox that cannot cover it.
pub(crate) fn spend(
    state: &mut State<'_>,
    ask: &Ask,
    by: Requester,
    terms: &Terms,
) -> Result<(), Halt> {
    // Each requested dataset pays the whole loss. The releases belong to the same request, and
    // their losses add up for patients who are in several datasets.
    let asked = ask.epsilon;
    for (of, mut budget, total) in budgets(state, ask, by, terms)? {
        let before = budget.clone();
        let spent = budget.spent;
        if spent.checked_add(asked).is_none_or(|sum| asked > 0 && sum > total) {
            return Err(DecisionRefusal::Budget { of, spent, asked, total }.into());
        }
        budget.spent = spent + asked;
        if let Some(sandbox) = terms.sandbox.filter(|_| of == ObjectRef::contract(ask.contract)) {
            budget.participants.insert(by.organisation);
            if budget.participants.len() as u64 > u64::from(sandbox.participants) {
                return Err(DecisionRefusal::Participants { limit: sandbox.participants }.into());
            }
        }
        if budget != before {
            state.set_budget(&of, budget)?;
        }
    }
    Ok(state.count_in_sandbox(&ask.contract, terms, by.organisation, |one| one.grants += 1)?)
}

/// Returns the cost of a grant without a release to the budgets.
pub(crate) fn refund(
    state: &mut State<'_>,
    ask: &Ask,
    by: Requester,
    terms: &Terms,
) -> Result<(), Halt> {
    for (of, mut budget, _) in budgets(state, ask, by, terms)? {
        if ask.epsilon > 0 {
            budget.spent -= ask.epsilon;
            state.set_budget(&of, budget)?;
        }
    }
    Ok(())
}
