//! Care views, and grants that end with their consent.

use medveil_ledger::action::*;
use medveil_ledger::state::request::RequestStatus;
use medveil_ledger::template::Template;
use medveil_ledger::vocabulary::{DataClass, Effect, Provision, Purpose};
use medveil_ledger::*;

use crate::common::*;
use crate::scene::*;

/// A referral contract of hospital-1, whose custodian opens a view for hospital-2.
struct Referral {
    chain: Chain,
    open: CareOpen,
}

const CUSTODIAN: u8 = 77;

fn referral(prepare: impl FnOnce(&mut Chain, Slug)) -> Referral {
    let mut chain = Chain::newest();
    let (dataset, patient) = (chain.dataset(1), chain.patient(1, 1));
    let capacity = role::Capacity::Custodian;
    chain.apply_action(&key(1), AccountCreate { key: key(CUSTODIAN).public(), capacity });
    prepare(&mut chain, Slug::new("referral").unwrap());
    let terms = Template::ReferralExchange.terms(&particulars(&chain, "hospital-1", [dataset]));
    let open = CareOpen {
        referral: Digest([9; 32]),
        contract: chain.publish(1, "referral", terms),
        datasets: set([dataset]),
        patient,
        viewer: chain.account(&key(2)),
        purpose: Purpose::Referral,
        classes: set([DataClass::Observations]),
        on_paper: false,
        summary: false,
    };
    Referral { chain, open }
}

impl Referral {
    fn refusal(&mut self, change: impl FnOnce(&mut CareOpen)) -> String {
        let mut open = self.open.clone();
        change(&mut open);
        self.chain.refused(&key(CUSTODIAN), open).name.into_owned()
    }

    fn consent(&mut self, effect: Effect, term_ms: u64) -> ConsentId {
        let until_ms = self.chain.now_ms() + term_ms;
        let provision = Provision { effect, until_ms, ..permit(&self.chain, Purpose::Referral) };
        self.chain.consent(self.open.patient, 1, provision)
    }
}

#[test]
fn a_view_is_recorded_and_ends_with_its_consent() {
    let mut scene = referral(|_, _| {});
    assert_eq!(scene.refusal(|_| {}), "decision.no_consent");
    let consent = scene.consent(Effect::Permit, DAY_MS);
    scene.chain.apply_action(&key(CUSTODIAN), scene.open.clone());
    let event = scene.chain.events.last().unwrap();
    assert_eq!(event.kind, "care.opened");
    assert_eq!(event.fact("viewer"), Some(&scene.open.viewer.into()));
    scene.chain.apply_as(scene.open.patient, &wallet(1), ConsentWithdraw { consent });
    assert_eq!(scene.refusal(|_| {}), "decision.no_consent");
    scene.consent(Effect::Permit, DAY_MS);
    scene.chain.wait_ms(DAY_MS);
    assert_eq!(scene.refusal(|_| {}), "decision.no_consent");
}

#[test]
fn a_paper_form_yields_to_a_denial_and_to_a_contract_that_requires_signatures() {
    let mut scene = referral(|_, _| {});
    scene.open.on_paper = true;
    scene.chain.apply_action(&key(CUSTODIAN), scene.open.clone());
    scene.consent(Effect::Deny, DAY_MS);
    assert_eq!(scene.refusal(|_| {}), "decision.denied");
    let mut strict = referral(|chain, label| {
        chain.apply_action(&key(1), ContractRequireSignatures { label });
    });
    assert_eq!(strict.refusal(|open| open.on_paper = true), "decision.no_consent");
}

#[test]
fn only_staff_of_another_hospital_view_under_a_care_contract() {
    let mut scene = referral(|_, _| {});
    scene.open.on_paper = true;
    let [colleague, regulator] = [1, 6].map(|number| scene.chain.account(&key(number)));
    for viewer in [colleague, regulator, scene.open.patient, AccountId([9; 32])] {
        assert_eq!(scene.refusal(|open| open.viewer = viewer), "care.viewer");
    }
    let terms = research(&scene.chain, scene.open.datasets.iter().copied());
    let contract = scene.chain.publish(1, "research", terms);
    assert_eq!(scene.refusal(|open| open.contract = contract), "care.terms");
    assert_eq!(scene.refusal(|open| open.classes = set([DataClass::Genomics])), "decision.class");
    assert_eq!(scene.chain.refused(&key(1), scene.open.clone()).name, "authority.capacity");
}

#[test]
fn a_contract_that_began_as_view_only_never_allows_summaries() {
    let mut scene = referral(|_, _| {});
    (scene.open.on_paper, scene.open.summary) = (true, true);
    assert_eq!(scene.refusal(|_| {}), "care.summary");
    let late = ContractAllowSummaries { label: Slug::new("referral").unwrap() };
    assert_eq!(scene.chain.refused(&key(1), late).name, "register.published");
    let Referral { mut chain, open } = referral(|chain, label| {
        chain.apply_action(&key(1), ContractAllowSummaries { label });
    });
    chain.apply_action(&key(CUSTODIAN), CareOpen { on_paper: true, summary: true, ..open });
}

#[test]
fn a_short_consent_gives_a_short_grant() {
    let mut scene = referral(|_, _| {});
    let end = scene.chain.now_ms() + 14 * DAY_MS;
    scene.consent(Effect::Permit, 14 * DAY_MS);
    let request = scene.chain.request(2, scene.open.ask(1));
    let status = scene.chain.decided(request).status;
    assert!(matches!(status, RequestStatus::Granted(grant) if grant.until_ms == end));
}
