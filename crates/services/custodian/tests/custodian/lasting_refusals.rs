//! A refusal never ends by itself, and audits judge a release by the rules of its time.

use medveil_custodian::audit::Fault;
use medveil_ledger::RequestId;
use medveil_ledger::measure::ChangeParameters;
use medveil_ledger::state::Record as _;
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::state::consent::{Consent, LASTING_RULES};
use medveil_ledger::state::parameters::Parameter;
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::vocabulary::{Effect, Provision, Provisions, Purpose};
use medveil_ledger::{Canonical as _, ConsentId};
use serde_json::json;

use crate::challenge::{audited, caught};
use crate::latest_refusal::{import, release};
use crate::restores::absent;
use crate::scene::{DAY_MS, permit};
use crate::world::*;

const HEADER: &str = "patient,decision,date,purpose,until\n";

fn hospital_under(rules: u64) -> World {
    let world = World::new(20);
    world.chain().enact(ChangeParameters { changes: [(Parameter::Rules, rules)].into() });
    world.keeper().turn().unwrap();
    world
}

/// The first patient signs a denial that states an end tomorrow.
fn deny_for_a_day(world: &mut World) -> ConsentId {
    let mut keeper = world.keeper();
    world.enrol(&mut keeper, 1);
    let mut chain = world.chain();
    let until_ms = chain.now_ms() + DAY_MS;
    let denial =
        Provision { effect: Effect::Deny, until_ms, ..permit(&chain, Purpose::HealthResearch) };
    chain.consent(world.handles[&1], 1, denial)
}

/// A release by a custodian that does not see an expired denial, as earlier versions did not.
fn release_with_lapsed_denial(rules: u64) -> (World, RequestId) {
    let mut world = hospital_under(rules);
    let id = deny_for_a_day(&mut world);
    world.chain().wait_ms(2 * DAY_MS);
    let (head, signed) = (Consent::head_key(&id), world.chain().latest::<Consent>(&id).unwrap());
    let mut hidden = signed.clone();
    let expired = Provision { effect: Effect::Permit, ..signed.value.provisions[0].clone() };
    hidden.value.provisions = Provisions::new(vec![expired]).unwrap();

    world.chain().state.insert(head, hidden.encode());
    let request = release(&world, ConsentMode::OptOut);
    world.chain().state.insert(head, signed.encode());
    assert!(absent(&world, request, 1).is_empty());
    (world, request)
}

#[test]
fn refusals_outlast_their_stated_end_on_every_channel_and_under_old_rules() {
    for rules in [LASTING_RULES - 1, LASTING_RULES] {
        let mut world = hospital_under(rules);
        deny_for_a_day(&mut world);
        let rows = "P0002,objection,2026-01-01,health-research,2026-01-02\n\
                    P0003,withdrawal,2026-01-01,health-research,2026-01-02\n\
                    P0004,objection,2026-01-01,health-research,next year\n\
                    P0005,objection,2025-12-01,health-research,\n\
                    P0005,consent,2025-12-02,health-research,2026-01-02\n";
        import(&world, "forms.csv", &format!("{HEADER}{rows}")).unwrap();
        let resource = json!({
            "resourceType": "Consent",
            "status": "active",
            "scope": { "coding": [{ "code": "research" }] },
            "patient": { "reference": "Patient/P0006" },
            "dateTime": "2026-01-01",
            "provision": { "type": "deny", "period": { "end": "2026-01-02" } },
        });
        import(&world, "consent.json", &resource.to_string()).unwrap();

        world.chain().wait_ms(30 * DAY_MS);
        let request = release(&world, ConsentMode::OptOut);
        assert_eq!(absent(&world, request, 1), [1, 2, 3, 4, 5, 6]);
        assert_eq!(audited(&world, request, 200).findings, []);
    }
}

#[test]
fn a_release_after_a_lapse_passes_its_audit_only_if_it_was_made_before_rules_6() {
    let (world, request) = release_with_lapsed_denial(LASTING_RULES - 1);
    assert_eq!(audited(&world, request, 200).verdict, Verdict::Passed);

    let (world, request) = release_with_lapsed_denial(LASTING_RULES - 1);
    world.chain().adopt_newest_rules();
    assert_eq!(audited(&world, request, 200).verdict, Verdict::Passed);

    let (world, request) = release_with_lapsed_denial(LASTING_RULES);
    caught(&world, request, 200, Verdict::NoConsent, Fault::Consent);
}
