//! Tests of sandboxes that a regulator runs.

use medveil_ledger::action::*;
use medveil_ledger::state::request::Ask;
use medveil_ledger::state::sandbox::{Finding, Participant, Supervision};
use medveil_ledger::terms::{Sandbox, Terms};
use medveil_ledger::*;

use crate::payments::{Market, access, member};
use crate::scene::{RESEARCHER, ask};

const REGULATOR: u8 = 6;

/// A sandbox with one place.
fn opened() -> Market {
    let mut market = Market::with(|terms| {
        let until_ms = terms.term.until_ms;
        terms.sandbox = Some(Sandbox { participants: 1, records: 100, until_ms });
    });
    market.apply(REGULATOR, open(&market));
    market
}

fn open(market: &Market) -> SandboxOpen {
    SandboxOpen { contract: market.contract, plan: Digest([1; 32]) }
}

fn enrol(market: &Market, number: u8, enrolled: bool) -> SandboxEnrol {
    SandboxEnrol { contract: market.contract, organisation: member(number), enrolled }
}

fn end(market: &Market, finding: Finding) -> SandboxEnd {
    SandboxEnd { contract: market.contract, finding, report: Digest([2; 32]) }
}

/// The same contract without its sandbox.
fn leave(market: &Market) -> ContractPublish {
    let terms = Terms { sandbox: None, ..market.terms.clone() };
    ContractPublish { label: Slug::new("research").unwrap(), revision: 2, terms }
}

#[test]
fn only_the_enrolled_take_part_and_what_they_do_is_counted() {
    let mut market = opened();
    let ask = ask(market.contract, [market.dataset]);
    assert_eq!(market.refused(RESEARCHER, RequestSubmit { ask }), "sandbox.not_enrolled");
    market.apply(REGULATOR, enrol(&market, RESEARCHER, true));
    assert_eq!(market.refused(REGULATOR, enrol(&market, RESEARCHER, true)), "sandbox.enrolled");
    let release = market.release(RESEARCHER);
    market.chain.access(RESEARCHER, release, 1);
    market.chain.access(RESEARCHER, release, 1);
    market.apply(REGULATOR, enrol(&market, RESEARCHER, false));
    assert_eq!(market.refused(RESEARCHER, access(release, 1)), "sandbox.not_enrolled");
    assert_eq!(market.refused(REGULATOR, enrol(&market, 4, true)), "sandbox.full");
    let sandbox = market.chain.latest::<Supervision>(&market.contract).unwrap().value;
    let counted = Participant { enrolled: false, grants: 1, releases: 1, accesses: 2 };
    assert_eq!(sandbox.participants, [(member(RESEARCHER), counted)].into());
}

#[test]
fn one_regulator_runs_a_sandbox() {
    let mut plain = Market::with(|_| {});
    assert_eq!(plain.refused(REGULATOR, open(&plain)), "sandbox.unbounded");
    assert_eq!(plain.refused(REGULATOR, end(&plain, Finding::Passed)), "sandbox.unknown");
    let mut market = opened();
    assert_eq!(market.refused(7, open(&market)), "sandbox.opened");
    assert_eq!(market.refused(7, enrol(&market, 4, true)), "sandbox.not_yours");
    assert_eq!(market.refused(1, end(&market, Finding::Passed)), "authority.role");
}

#[test]
fn the_end_stops_every_use_and_only_a_passed_contract_leaves_its_bounds() {
    for finding in [Finding::Passed, Finding::Failed] {
        let mut market = opened();
        market.apply(REGULATOR, enrol(&market, RESEARCHER, true));
        let release = market.release(RESEARCHER);
        assert_eq!(market.refused(1, leave(&market)), "sandbox.bounds");
        market.apply(REGULATOR, end(&market, finding));
        assert_eq!(market.refused(RESEARCHER, access(release, 1)), "sandbox.ended");
        assert_eq!(market.refused(REGULATOR, end(&market, Finding::Passed)), "sandbox.ended");
        if finding == Finding::Failed {
            assert_eq!(market.refused(1, leave(&market)), "sandbox.bounds");
            continue;
        }
        market.apply(1, leave(&market));
        market.chain.request(4, Ask { revision: 2, ..ask(market.contract, [market.dataset]) });
    }
}
