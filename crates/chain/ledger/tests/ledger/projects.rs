//! Projects with their teams, deliveries and renewals, and the assumptions of contracts.

use medveil_ledger::action::*;
use medveil_ledger::role::Capacity;
use medveil_ledger::state::assumptions::{Assumptions, Controls, Knowledge};
use medveil_ledger::state::contract::{Contract, Standing};
use medveil_ledger::state::destruction::{Destruction, DestructionCause};
use medveil_ledger::state::incident::IncidentCause;
use medveil_ledger::state::project::{Deliveries, PatientChanges, Project};
use medveil_ledger::state::request::RequestStatus;
use medveil_ledger::terms::{Approvals, ReleaseModel, Terms};
use medveil_ledger::vocabulary::{Condition, Purpose, Recipients};
use medveil_ledger::*;

use crate::common::*;
use crate::scene::*;

fn project_with(change: impl FnOnce(&mut Terms)) -> Granted {
    let mut scene = granted_with(change);
    if scene.chain.decided(scene.request).status == RequestStatus::Pending {
        scene.chain.apply_action(&key(6), RequestVote { request: scene.request, approve: true });
    }
    scene.chain.adopt_newest_rules();
    scene.released()
}

fn committee() -> Approvals {
    Approvals { committee: set([organisation("regulator-1")]), needed: 1 }
}

/// Gives a member a staff account with the key of this number.
fn staff(chain: &mut Chain, member: u8, number: u8) -> AccountId {
    let create = AccountCreate { key: key(number).public(), capacity: Capacity::Staff };
    chain.apply_action(&key(member), create);
    chain.account(&key(number))
}

#[test]
fn a_colleague_has_access_only_while_in_the_team() {
    let mut scene = project_with(|_| {});
    let (project, access) = (scene.request, scene.access(1));
    let chain = &mut scene.chain;
    let (colleague, stranger) = (staff(chain, RESEARCHER, 30), staff(chain, 4, 40));
    let team = |team: &[AccountId]| ProjectSetTeam { project, team: set(team.iter().copied()) };
    assert_eq!(chain.refused(&key(30), access.clone()).name, "access.not_yours");
    assert_eq!(chain.refused(&key(30), team(&[colleague])).name, "project.not_in_team");
    assert_eq!(chain.refused(&key(4), team(&[])).name, "project.not_in_team");
    assert_eq!(chain.refused(&key(RESEARCHER), team(&[stranger])).name, "project.outsider");
    chain.apply_action(&key(RESEARCHER), team(&[colleague]));
    chain.apply_action(&key(30), access.clone());
    // An administrator needs no place in the team, so a project outlives its applicant.
    chain.apply_action(&key(RESEARCHER), team(&[]));
    chain.apply_action(&key(RESEARCHER), access.clone());
    assert_eq!(chain.refused(&key(30), access).name, "access.not_yours");
    let cancel = RequestCancel { request: project };
    assert_eq!(chain.refused(&key(30), cancel).name, "request.not_yours");
}

#[test]
fn a_user_whom_the_committee_approved_in_person_has_no_team() {
    let mut scene = project_with(|terms| {
        terms.conditions = set([Condition::EthicsApproval, Condition::ApprovedUser]);
        terms.approvals = committee();
    });
    let team = ProjectSetTeam { project: scene.request, team: set([]) };
    assert_eq!(scene.chain.refused(&key(RESEARCHER), team).name, "project.approved_user");
}

#[test]
fn deliveries_are_ordered_only_for_free_cohorts_and_after_the_vote() {
    let mut scene = granted().released();
    let (project, chain) = (scene.request, &mut scene.chain);
    chain.enact(measure::ChangeParameters {
        changes: [(state::parameters::Parameter::Rules, 3)].into(),
    });
    assert_eq!(chain.refused(&key(RESEARCHER), ProjectOrder { project }).name, "custody.round");
    chain.adopt_newest_rules();
    chain.apply_action(&key(RESEARCHER), ProjectOrder { project });
    assert_eq!(chain.latest::<Project>(&project).unwrap().value.ordered_at, chain.height);
    let every = |every_ms| ProjectSchedule { project, every_ms: Some(every_ms) };
    assert_eq!(chain.refused(&key(RESEARCHER), every(1000)).name, "project.interval");
    chain.apply_action(&key(RESEARCHER), every(DAY_MS));
    let schedule = chain.latest::<Project>(&project).unwrap().value.schedule.unwrap();
    assert_eq!(schedule.next_after(0), schedule.from_ms + DAY_MS);
    assert_eq!(schedule.next_after(schedule.from_ms + DAY_MS), schedule.from_ms + 2 * DAY_MS);

    let patient = scene.patients[0];
    chain.consent(patient, 1, permit(chain, Purpose::TeleConsultation));
    let contract = chain.publish(1, "care", consultation(chain, [scene.dataset]));
    let project = chain.request(RESEARCHER, ask_about(contract, scene.dataset, patient));
    assert_eq!(chain.refused(&key(RESEARCHER), ProjectOrder { project }).name, "project.none");

    let mut priced = project_with(|terms| (terms.price.fen, terms.price.patients) = (100, 10_000));
    let order = ProjectOrder { project: priced.request };
    assert_eq!(priced.chain.refused(&key(RESEARCHER), order).name, "project.priced");
}

#[test]
fn a_renewal_needs_the_committee_and_a_new_selection_of_patients() {
    let mut scene = project_with(|terms| terms.approvals = committee());
    let project = scene.request;
    let renew = |approve| ProjectRenew { project, approve };
    scene.chain.wait_ms(170 * DAY_MS);
    assert_eq!(scene.chain.refused(&key(6), renew(true)).name, "request.status");
    scene.chain.apply_action(&key(RESEARCHER), renew(false));
    assert_eq!(scene.chain.refused(&key(RESEARCHER), renew(true)).name, "request.not_in_committee");
    scene.chain.apply_action(&key(6), renew(true));
    scene.chain.wait_ms(170 * DAY_MS);
    assert_eq!(scene.chain.refused(&key(RESEARCHER), scene.access(1)).name, "release.stale");
    scene.chain.apply_action(&key(1), scene.post(2));
    scene.chain.apply_action(&key(RESEARCHER), scene.access(2));

    let mut whole = project_with(|terms| terms.term.access_ms = 2 * 365 * DAY_MS);
    let renew = ProjectRenew { project: whole.request, approve: false };
    assert_eq!(whole.chain.refused(&key(RESEARCHER), renew).name, "project.no_extension");
}

#[test]
fn a_withdrawal_orders_a_deletion_that_stays_open_until_it_is_attested() {
    let mut scene = project_with(|_| {});
    let release = scene.release;
    let patients = PatientChanges::new(0, 0, 1);
    let describe = |number| DeliveryDescribe { release, number, patients, risk_ppm: 0 };
    // These deliveries read the first version of the dataset, although there is a second.
    scene.chain.dataset(1);
    for number in [2, 3] {
        assert_eq!(scene.chain.refused(&key(1), describe(number)).name, "project.number");
        scene.chain.apply_action(&key(1), scene.post(number));
        assert_eq!(scene.chain.refused(&key(2), describe(number)).name, "release.not_owner");
        scene.chain.apply_action(&key(1), describe(number));
        assert_eq!(scene.chain.refused(&key(1), describe(number)).name, "project.number");
    }
    let (chain, attest) = (&mut scene.chain, |number| DeliveryAttest { release, number });
    assert_eq!(chain.refused(&key(1), attest(2)).name, "project.not_in_team");
    assert_eq!(chain.refused(&key(RESEARCHER), attest(4)).name, "project.number");
    chain.apply_action(&key(RESEARCHER), attest(2));
    assert_eq!(chain.refused(&key(RESEARCHER), attest(2)).name, "project.nothing_to_attest");
    assert!(chain.latest::<Deliveries>(&release).unwrap().value.deletions.keys().eq(&[3]));
    chain.wait_ms(200 * DAY_MS);
    chain.apply_action(&key(RESEARCHER), attest(3));
    assert_eq!(chain.events.last().unwrap().fact("in_time"), Some(&false.into()));
}

/// Gives the recipient a node's account with the key of this number.
fn node(chain: &mut Chain, number: u8) -> AccountId {
    let create = AccountCreate { key: key(number).public(), capacity: Capacity::Custodian };
    chain.apply_action(&key(RESEARCHER), create);
    chain.account(&key(number))
}

#[test]
fn a_deletion_is_ordered_ahead_of_its_delivery_and_attested_by_a_person() {
    let mut scene = project_with(|_| {});
    let (release, project) = (scene.release, scene.request);
    let order = |number| DeletionOrder { release, number, patients: 1 };
    let attest = |number| DeliveryAttest { release, number };
    let open = |chain: &Chain| chain.latest::<Deliveries>(&release).unwrap().value.deletions;
    let chain = &mut scene.chain;
    assert_eq!(chain.refused(&key(RESEARCHER), order(2)).name, "release.not_owner");
    assert_eq!(chain.refused(&key(1), order(1)).name, "project.number");
    chain.apply_action(&key(1), order(2));
    let first = open(chain);
    chain.apply_action(&key(1), order(2));
    assert_eq!(open(chain), first, "a second order keeps the deadline");

    let team = set([node(chain, 30)]);
    chain.apply_action(&key(RESEARCHER), ProjectSetTeam { project, team });
    assert_eq!(chain.refused(&key(30), attest(2)).name, "authority.capacity");
    assert_eq!(chain.refused(&key(RESEARCHER), attest(1)).name, "project.nothing_to_attest");
    assert_eq!(chain.refused(&key(RESEARCHER), attest(3)).name, "project.number");
    chain.apply_action(&key(RESEARCHER), attest(2));
    assert!(open(chain).is_empty());
}

#[test]
fn a_recipient_s_node_attests_only_its_own_copy() {
    let mut scene = project_with(|_| {});
    let (object, chain) = (ObjectRef::release(scene.release), &mut scene.chain);
    let attest = DestructionAttest { object };
    node(chain, 30);
    chain.apply_action(&key(1), DestructionOrder { object, cause: DestructionCause::Owner });
    chain.apply_action(&key(30), attest.clone());
    assert_eq!(chain.last_kinds(1), ["destruction.node-attested"]);
    assert_eq!(chain.refused(&key(30), attest.clone()).name, "destruction.attested");
    assert!(chain.latest::<Destruction>(&object).unwrap().value.attested.is_empty());

    chain.wait_ms(8 * DAY_MS);
    let overdue =
        IncidentReport { cause: IncidentCause::NotDestroyed, object, details: Digest([1; 32]) };
    chain.apply_action(&key(6), overdue.clone());
    chain.apply_action(&key(RESEARCHER), attest.clone());
    assert_eq!(chain.refused(&key(RESEARCHER), attest).name, "destruction.attested");
    assert_eq!(chain.refused(&key(6), overdue).name, "incident.unfounded");
}

#[test]
fn after_the_vote_a_person_attests_what_a_node_attested_under_earlier_rules() {
    let mut scene = granted().released();
    let (object, chain) = (ObjectRef::release(scene.release), &mut scene.chain);
    let attest = DestructionAttest { object };
    node(chain, 30);
    chain.apply_action(&key(1), DestructionOrder { object, cause: DestructionCause::Owner });
    chain.apply_action(&key(30), attest.clone());
    assert_eq!(chain.refused(&key(RESEARCHER), attest.clone()).name, "destruction.attested");

    chain.adopt_newest_rules();
    chain.apply_action(&key(RESEARCHER), attest);
    let order = chain.latest::<Destruction>(&object).unwrap().value;
    assert!(order.attested.values().eq([&chain.height]));
}

#[test]
fn assuming_little_knowledge_needs_controls_and_is_never_public() {
    let mut chain = Chain::newest();
    let (dataset, label) = (chain.dataset(1), Slug::new("research").unwrap());
    let terms = research(&chain, [dataset]);
    let assume = |revision, controls| {
        let assumptions = Assumptions::new(Knowledge::Demographics, controls);
        ContractAssume { label, revision, assumptions }
    };
    let publish =
        |revision, terms: &Terms| ContractPublish { label, revision, terms: terms.clone() };
    for controls in [Controls::Absent, Controls::Low] {
        chain.apply_action(&key(1), assume(1, controls));
        assert_eq!(chain.refused(&key(1), publish(1, &terms)).name, "contract.controls");
    }
    chain.apply_action(&key(1), assume(1, Controls::Medium));
    let contract = chain.publish(1, "research", terms.clone());
    assert_eq!(chain.refused(&key(1), assume(1, Controls::High)).name, "contract.revision");
    // A revision that states nothing inherits the assumptions.
    let public =
        Terms { release: ReleaseModel::Public, recipients: Recipients::anyone(), ..terms.clone() };
    assert_eq!(chain.refused(&key(1), publish(2, &public)).name, "contract.public_knowledge");
    let controls = |chain: &Chain| chain.latest::<Assumptions>(&contract).unwrap().value.controls;
    chain.apply_action(&key(1), assume(2, Controls::High));
    assert_eq!(controls(&chain), Controls::Medium);
    chain.apply_action(&key(1), publish(2, &terms));
    assert_eq!(controls(&chain), Controls::High);
}

#[test]
fn an_extended_contract_keeps_its_project_and_lets_it_be_renewed() {
    let mut scene = project_with(|terms| terms.term.access_ms = 2 * 365 * DAY_MS);
    let (project, before) = (scene.request, scene.chain.decided(scene.request));
    let until_ms = scene.chain.now_ms() + 1000 * DAY_MS;
    let extend = ContractExtend { contract: before.ask.contract, revision: 1, until_ms };
    scene.chain.apply_action(&key(1), extend.clone());
    assert_eq!(scene.chain.refused(&key(1), extend).name, "contract.not_later");
    assert_eq!(scene.chain.decided(project), before, "only a renewal prolongs a project");
    scene.chain.apply_action(&key(RESEARCHER), scene.access(1));

    scene.chain.wait_ms(100 * DAY_MS);
    scene.chain.apply_action(&key(RESEARCHER), ProjectRenew { project, approve: false });
    assert!(scene.chain.decided(project).is_open(until_ms - 200 * DAY_MS));
}

#[test]
fn an_extension_needs_every_owner_s_signature_under_the_same_end() {
    let mut chain = Chain::newest();
    let datasets = [chain.dataset(1), chain.dataset(2)];
    let terms = research(&chain, datasets);
    let contract = chain.publish(1, "joint", terms.clone());
    chain.apply_action(&key(2), ContractCountersign { contract, revision: 1 });
    let end_ms = terms.term.until_ms;
    let by = |ms: u64| ContractExtend { contract, revision: 1, until_ms: end_ms + ms };
    let read = |chain: &Chain| chain.latest::<Contract>(&contract).unwrap().value;
    let mut expected = read(&chain);

    assert_eq!(chain.refused(&key(2), by(1)).name, "contract.not_offered");
    chain.apply_action(&key(1), by(1));
    chain.apply_action(&key(1), by(2));
    assert_eq!(chain.refused(&key(1), by(2)).name, "contract.nothing_to_sign");
    assert_eq!(chain.refused(&key(2), by(1)).name, "contract.not_offered");
    assert_eq!(chain.refused(&key(RESEARCHER), by(2)).name, "contract.not_yours");
    assert_eq!(read(&chain), expected);
    chain.apply_action(&key(2), by(2));
    expected.terms.term.until_ms += 2;
    assert_eq!(read(&chain), expected);

    // An offer does not carry over to other terms.
    chain.apply_action(&key(1), by(3));
    chain.apply_action(&key(1), ContractPublish { label: expected.label, revision: 2, terms });
    let revised = ContractExtend { revision: 2, ..by(3) };
    assert_eq!(chain.refused(&key(2), by(3)).name, "contract.revision");
    assert_eq!(chain.refused(&key(2), revised.clone()).name, "contract.not_offered");
    chain.apply_action(&key(1), ContractSetStanding { contract, standing: Standing::Closed });
    assert_eq!(chain.refused(&key(1), revised).name, "contract.closed");
}
