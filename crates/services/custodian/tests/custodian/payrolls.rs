//! Tests that patients get what their releases have earned, once, wherever the custodian stops.

use std::cell::Cell;
use std::rc::Rc;

use medveil_custodian::payroll::{Payroll, earnings};
use medveil_ledger::action::*;
use medveil_ledger::state::settlement::Settlement;
use medveil_ledger::state::tariff::Reward;
use medveil_ledger::terms::Price;
use medveil_ledger::*;

use crate::common::{Chain, key, organisation};
use crate::world::{HOSPITAL, Hook, LABEL, RESEARCHER, World, patient};
use crate::world::{ask, research};

/// A hospital of 40 patients, of whom 30 consent. A release is used, patient 1 withdraws, the next
/// version is used, and the period is closed. Returns the settlement.
fn settled() -> (World, Digest) {
    let mut world = World::new(40);
    *world.chain() = Chain::newest();
    let (chain, label) = (world.chain().id, Slug::new(LABEL).unwrap());
    world.dataset = DatasetId::derive(chain, organisation("hospital-1"), label);
    let world = world.consenting(1..=30);
    world.keeper().turn().unwrap();
    let mut chain = world.chain();
    let mut terms = research(&chain, [world.dataset]);
    (terms.plan, terms.max_risk_ppm) = (Digest(world.plan.digest()), 200_000);
    let clearer = organisation("hospital-1");
    terms.price = Price { fen: 5_000, organisations: [(clearer, 3_000)].into(), patients: 7_000 };
    let contract = chain.publish(HOSPITAL, "research", terms);
    let (access_fen, credit_fen, reward) = (1_000, 7_000, Reward::Payment);
    let tariff = TariffSet { contract, clearer, access_fen, credit_fen, reward, period_ms: 0 };
    chain.apply_action(&key(HOSPITAL), tariff);
    let release = world.release_id(chain.request(RESEARCHER, ask(contract, [world.dataset])));
    drop(chain);
    world.keeper().turn().unwrap();
    world.chain().access(RESEARCHER, release, 1);
    world.withdraw(1);
    world.keeper().turn().unwrap();
    world.chain().access(RESEARCHER, release, 2);
    world.chain().apply_action(&key(HOSPITAL), SettlementClose { contract, period: 1 });
    (world, Settlement::id(contract, 1))
}

/// The payroll in the private file, after a check against the ledger.
fn posted(world: &World, id: Digest) -> Payroll {
    let payroll = world.keeper().store().payroll(id).unwrap().unwrap();
    let settlement = world.chain().latest::<Settlement>(&id).unwrap().value;
    assert_eq!(settlement.payrolls[&organisation("hospital-1")], payroll.digest());
    assert_eq!(payroll.fen(), 4_900);
    let acts = world.book.acts.borrow();
    assert_eq!(acts.iter().filter(|(name, _)| *name == "settlement.distribute").count(), 1);
    payroll
}

#[test]
fn those_who_were_in_a_version_share_what_it_earned() {
    let (world, id) = settled();
    world.keeper().turn().unwrap();
    let payroll = posted(&world, id);
    assert!(payroll.lines.keys().cloned().eq((1..=30).map(patient)));
    // 4,200 fen among 30, then 700 among 29.
    assert_eq!(payroll.lines[&patient(1)].fen, 140);
    assert!((2..=30).all(|number| matches!(payroll.lines[&patient(number)].fen, 164 | 165)));
    let seen = earnings(&world.settings().folder, world.handles[&2]).unwrap();
    assert!(seen.unwrap() == [(id, payroll.lines[&patient(2)])]);
    assert!(earnings(&world.settings().folder, AccountId([0; 32])).unwrap().is_none());
}

#[test]
fn a_custodian_that_stops_at_any_point_pays_everybody_once() {
    let (world, id) = settled();
    world.keeper().turn().unwrap();
    let undisturbed = posted(&world, id);
    for stop in 1.. {
        let (world, id) = settled();
        let passed = Rc::new(Cell::new(0));
        let hook = Hook(Some(Rc::new(move |_| passed.replace(passed.get() + 1) + 1 == stop)));
        if world.keeper_with(hook, world.book.clone()).turn().is_ok() {
            // After the events, after the payroll, and before and after the action.
            assert!(stop > 4, "{stop}");
            break;
        }
        for _ in 0..2 {
            world.keeper().turn().unwrap();
        }
        assert_eq!(posted(&world, id), undisturbed, "stopped at point {stop}");
    }
}
