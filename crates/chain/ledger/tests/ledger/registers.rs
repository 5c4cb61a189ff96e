//! Consent registers, and the envelope in which their actions travel.

use medveil_ledger::action::*;
use medveil_ledger::bounded::OpaqueBytes;
use medveil_ledger::extension::Extension;
use medveil_ledger::vocabulary::Purpose;
use medveil_ledger::*;

use crate::common::*;
use crate::scene::*;

fn batch(batch: u64, denied: &[Purpose]) -> ConsentRecord {
    let (permits, denied) =
        ([(Purpose::HealthResearch, 1000)].into(), denied.iter().copied().collect());
    ConsentRecord { batch, root: Digest([7; 32]), permits, denied, after_loss: false }
}

#[test]
fn an_envelope_is_an_invalid_committee_message_until_the_vote() {
    let mut chain = Chain::under_rules_2();
    assert_eq!(chain.refused(&key(1), batch(1, &[])).name, "custody.round");
    assert_eq!(chain.events.last().unwrap().fact("action"), Some(&"committee.post".into()));
    chain.adopt_newest_rules();
    chain.apply_action(&key(1), batch(1, &[]));
    assert_eq!(chain.refused(&key(1), batch(1, &[])).name, "register.batch");
    assert_eq!(chain.refused(&key(6), batch(1, &[])).name, "authority.role");
    for session in [300, 999] {
        let post =
            CommitteePost { session, round: 255, payload: OpaqueBytes::new(vec![1]).unwrap() };
        assert_eq!(chain.refused(&key(1), post).name, "custody.round");
    }
}

#[test]
fn an_extension_action_has_pinned_bytes_and_its_own_json() {
    let record = batch(1, &[Purpose::GeneticResearch]);
    let action = Action::from(record.clone());
    let pinned = [
        "96002c01000000000000ff37000000",
        "0100000000000000",
        &"07".repeat(32),
        "0100000002e8030000",
        "010000000400",
    ];
    assert_eq!(hex::encode(borsh::to_vec(&action).unwrap()), pinned.concat());
    let json = serde_json::to_string(&action).unwrap();
    assert!(json.starts_with(r#"{"type":"consent.record""#), "{json}");
    let read: Action = serde_json::from_str(&json).unwrap();
    assert_eq!(read.extension(), Some(Extension::ConsentRecord(record)));
}

#[test]
fn a_recorded_refusal_or_a_loss_stops_access_at_once() {
    for stop in
        [batch(2, &[Purpose::GeneralResearch]), ConsentRecord { after_loss: true, ..batch(2, &[]) }]
    {
        let mut scene = granted().released();
        let access = scene.access(1);
        scene.chain.adopt_newest_rules();
        scene.chain.apply_action(&key(1), batch(1, &[Purpose::Insurance]));
        scene.chain.apply_action(&key(3), access.clone());
        scene.chain.apply_action(&key(1), stop);
        assert_eq!(scene.chain.refused(&key(3), access).name, "release.stale");
    }
}

#[test]
fn recorded_consents_do_not_count_for_a_contract_that_requires_signatures() {
    let mut chain = Chain::newest();
    let dataset = chain.dataset(1);
    let require = |label| ContractRequireSignatures { label: Slug::new(label).unwrap() };
    chain.apply_action(&key(1), batch(1, &[]));
    chain.apply_action(&key(1), require("signed"));
    let [signed, any] =
        ["signed", "any"].map(|label| chain.publish(1, label, research(&chain, [dataset])));
    let request = RequestSubmit { ask: ask(signed, [dataset]) };
    assert_eq!(chain.refused(&key(3), request).name, "decision.coverage");
    chain.request(3, ask(any, [dataset]));
    assert_eq!(chain.refused(&key(1), require("any")).name, "register.published");
}
