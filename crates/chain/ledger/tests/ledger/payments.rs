//! Tests of tariffs, charges and settlements.

use std::collections::BTreeMap;

use medveil_ledger::action::*;
use medveil_ledger::fen::MAX_FEN;
use medveil_ledger::state::book::{Book, Direction, Pool};
use medveil_ledger::state::settlement::Settlement;
use medveil_ledger::state::tariff::Reward;
use medveil_ledger::terms::{ConsentMode, Price, Terms};
use medveil_ledger::*;
use proptest::prelude::*;

use crate::common::{Chain, MEMBERS, key, organisation};
use crate::scene::{DAY_MS, RESEARCHER, ask, figures, research};

/// The member that runs the platform and clears.
const CLEARER: u8 = 5;

/// Hospital 1 has a dataset, and a contract for it that needs no consents.
pub struct Market {
    pub chain: Chain,
    pub dataset: DatasetId,
    pub contract: ContractId,
    pub terms: Terms,
}

pub fn member(number: u8) -> OrganisationId {
    organisation(MEMBERS[usize::from(number) - 1])
}

fn price(fen: u64, owner: u16, platform: u16) -> Price {
    let organisations = [(member(1), owner), (member(CLEARER), platform)].into();
    Price { fen, organisations, patients: 10_000 - owner - platform }
}

impl Market {
    pub fn with(change: impl FnOnce(&mut Terms)) -> Self {
        let mut chain = Chain::under_rules_2();
        let dataset = chain.dataset(1);
        let mut terms = research(&chain, [dataset]);
        terms.consent = ConsentMode::OptOut;
        change(&mut terms);
        let contract = chain.publish(1, "research", terms.clone());
        Market { chain, dataset, contract, terms }
    }

    /// A grant costs 1,000 fen, of which the patients get half, and an access 100.
    fn priced(credit_fen: u64) -> Self {
        let mut market = Market::with(|terms| terms.price = price(1_000, 4_000, 1_000));
        market.apply(1, TariffSet { credit_fen, ..market.tariff() });
        market
    }

    fn tariff(&self) -> TariffSet {
        TariffSet {
            contract: self.contract,
            clearer: member(CLEARER),
            access_fen: 100,
            credit_fen: 0,
            reward: Reward::Payment,
            period_ms: 0,
        }
    }

    pub fn apply(&mut self, by: u8, action: impl Into<Action>) {
        self.chain.apply_action(&key(by), action);
    }

    pub fn refused(&mut self, by: u8, action: impl Into<Action>) -> String {
        self.chain.refused(&key(by), action).name.into_owned()
    }

    /// Grants a request, and posts its release.
    pub fn release(&mut self, by: u8) -> ReleaseId {
        let request = self.chain.request(by, ask(self.contract, [self.dataset]));
        let (dataset, figures) = (self.dataset, figures(&self.chain));
        self.apply(1, ReleasePost { request, dataset, version: 1, figures });
        ReleaseId::derive(request, dataset)
    }

    fn transfer(&self, direction: Direction, fen: u64, reference: u8) -> PaymentRecord {
        let (payer, reference) = (member(RESEARCHER), Digest([reference; 32]));
        PaymentRecord { contract: self.contract, payer, direction, fen, reference }
    }

    fn close(&self, period: u64) -> SettlementClose {
        SettlementClose { contract: self.contract, period }
    }

    fn pay(&self, period: u64, reference: u8) -> SettlementPay {
        SettlementPay { contract: self.contract, period, reference: Digest([reference; 32]) }
    }

    fn book(&self) -> Book {
        Book::decode(&self.chain.state[&Book::key(&self.contract)]).unwrap()
    }

    fn settlement(&self, period: u64) -> Settlement {
        self.chain.latest(&Settlement::id(self.contract, period)).unwrap().value
    }
}

pub fn access(release: ReleaseId, version: u64) -> AccessRequest {
    AccessRequest { release, version, keys: Default::default() }
}

#[test]
fn the_grant_is_paid_once_and_each_access_again() {
    let mut market = Market::priced(0);
    market.apply(CLEARER, market.transfer(Direction::In, 1_300, 1));
    let release = market.release(RESEARCHER);
    assert_eq!(market.book().charged(), 0, "nothing is used yet");
    for charged in [1_100, 1_200, 1_300] {
        market.chain.access(RESEARCHER, release, 1);
        assert_eq!(market.book().charged(), charged);
    }
    assert_eq!(market.chain.last_kinds(2), ["access.granted", "use.charged"]);
    assert_eq!(market.refused(RESEARCHER, access(release, 1)), "payment.funds");
    market.apply(1, market.close(1));
    let settlement = market.settlement(1);
    assert_eq!((settlement.uses, settlement.fen), (3, 1_300));
    assert_eq!(settlement.organisations, [(member(1), 520), (member(CLEARER), 130)].into());
    assert_eq!(settlement.patients[&member(1)].fen, 650);
}

#[test]
fn a_grant_of_several_datasets_costs_its_price_in_all() {
    let mut market = Market::priced(10_000);
    let datasets = [market.dataset, market.chain.dataset(2)];
    let mut terms = market.terms.clone();
    (terms.datasets, terms.price.fen) = (crate::scene::set(datasets), 1_001);
    let contract = market.chain.publish(1, "research", terms);
    market.apply(2, ContractCountersign { contract, revision: 2 });
    let ask = state::request::Ask { revision: 2, ..ask(contract, datasets) };
    let request = market.chain.request(RESEARCHER, ask);
    for (owner, dataset) in (1..).zip(datasets) {
        let figures = figures(&market.chain);
        market.apply(owner, ReleasePost { request, dataset, version: 1, figures });
        market.chain.access(RESEARCHER, ReleaseId::derive(request, dataset), 1);
    }
    let book = market.book();
    assert_eq!(book.charged(), 1_001 + 2 * 100);
    assert!(book.period.patients.values().map(|part| part.fen).eq([300, 300]));
}

#[test]
fn nobody_owes_more_than_the_credit_of_the_contract() {
    let mut market = Market::priced(0);
    let ask = ask(market.contract, [market.dataset]);
    assert_eq!(market.refused(RESEARCHER, RequestSubmit { ask }), "payment.funds");
    market.apply(1, TariffSet { credit_fen: 1_100, ..market.tariff() });
    let release = market.release(RESEARCHER);
    market.chain.access(RESEARCHER, release, 1);
    assert_eq!(market.refused(RESEARCHER, access(release, 1)), "payment.funds");
    // The clearer pays nothing out that has not come in, and credit is never returned as money.
    market.apply(CLEARER, market.close(1));
    assert_eq!(market.refused(CLEARER, market.pay(1, 9)), "settlement.unfunded");
    market.apply(CLEARER, market.transfer(Direction::In, 1_500, 1));
    assert_eq!(market.refused(CLEARER, market.transfer(Direction::Back, 401, 2)), "payment.funds");
    market.apply(CLEARER, market.transfer(Direction::Back, 400, 2));
    assert_eq!(market.refused(1, market.pay(1, 9)), "payment.not_clearer");
    market.apply(CLEARER, market.pay(1, 9));
    assert_eq!(market.refused(CLEARER, market.pay(1, 10)), "settlement.paid");
}

#[test]
fn what_was_granted_before_the_tariff_is_not_charged() {
    let mut market = Market::with(|terms| terms.price = price(1_000, 4_000, 1_000));
    let release = market.release(RESEARCHER);
    market.apply(1, market.tariff());
    market.chain.access(RESEARCHER, release, 1);
    assert_eq!(market.book().charged(), 0);
}

#[test]
fn tariffs_and_transfers_are_refused_by_name() {
    let mut free = Market::with(|_| {});
    assert_eq!(free.refused(1, free.tariff()), "tariff.free");
    assert_eq!(free.refused(CLEARER, free.transfer(Direction::In, 1, 1)), "tariff.unknown");
    let mut market = Market::with(|terms| terms.price = price(1_000, 4_000, 1_000));
    let tariff = market.tariff();
    assert_eq!(market.refused(2, tariff.clone()), "contract.not_yours");
    let discount = TariffSet { reward: Reward::PremiumDiscount, ..tariff };
    assert_eq!(market.refused(1, discount), "tariff.discount");
    let nobody = TariffSet { clearer: organisation("nobody"), ..tariff };
    assert_eq!(market.refused(1, nobody), "contract.unknown_organisation");
    market.apply(1, tariff.clone());
    assert_eq!(market.refused(1, TariffSet { access_fen: 1, ..tariff }), "tariff.fixed");
    assert_eq!(market.refused(CLEARER, market.transfer(Direction::In, 0, 1)), "payment.zero");
    let transfer = market.transfer(Direction::In, 5, 1);
    assert_eq!(market.refused(RESEARCHER, transfer.clone()), "payment.not_clearer");
    market.apply(CLEARER, transfer.clone());
    assert_eq!(market.refused(CLEARER, transfer), "payment.twice");
}

#[test]
fn prices_and_sums_that_overflow_are_refused() {
    let mut dear = Market::with(|terms| terms.price = price(u64::MAX, 4_000, 1_000));
    assert_eq!(dear.refused(1, dear.tariff()), "payment.overflow");
    let mut market = Market::with(|terms| terms.price = price(MAX_FEN - 100, 0, 10_000));
    let endless = TariffSet { credit_fen: u64::MAX, ..market.tariff() };
    assert_eq!(market.refused(1, endless), "payment.overflow");
    market.apply(1, TariffSet { credit_fen: MAX_FEN, ..market.tariff() });
    market.apply(CLEARER, market.transfer(Direction::In, MAX_FEN, 1));
    for fen in [1, u64::MAX] {
        let more = market.transfer(Direction::In, fen, 2);
        assert_eq!(market.refused(CLEARER, more), "payment.overflow");
    }
    let release = market.release(RESEARCHER);
    market.chain.access(RESEARCHER, release, 1);
    assert_eq!(market.refused(RESEARCHER, access(release, 1)), "payment.overflow");
    market.apply(1, market.close(1));
    assert_eq!(market.settlement(1).organisations, [(member(CLEARER), MAX_FEN)].into());
}

#[test]
fn of_two_settlements_in_one_block_the_second_is_refused() {
    let mut market = Market::with(|terms| terms.price = price(1_000, 4_000, 1_000));
    market.apply(1, TariffSet { credit_fen: 5_000, period_ms: DAY_MS, ..market.tariff() });
    let release = market.release(RESEARCHER);
    market.chain.access(RESEARCHER, release, 1);
    assert_eq!(market.refused(1, market.close(1)), "settlement.early");
    market.chain.wait_ms(DAY_MS);
    assert_eq!(market.refused(1, market.close(2)), "settlement.early");
    assert_eq!(market.refused(RESEARCHER, market.close(1)), "settlement.not_party");
    assert_eq!(market.refused(CLEARER, market.pay(1, 9)), "settlement.unknown");
    let both = [1, CLEARER].map(|by| market.chain.transaction(&key(by), market.close(1)));
    let receipts = market.chain.block(&both).receipts;
    assert_eq!(receipts[0].outcome, Outcome::Applied);
    assert!(matches!(&receipts[1].outcome, Outcome::Refused(it) if it.name == "settlement.twice"));
    market.chain.wait_ms(DAY_MS);
    assert_eq!(market.refused(1, market.close(2)), "settlement.empty");

    let (contract, payroll) = (market.contract, Digest([1; 32]));
    let distribute = |fen| SettlementDistribute { contract, period: 1, fen, payroll };
    assert_eq!(market.refused(1, distribute(549)), "settlement.part");
    assert_eq!(market.refused(2, distribute(0)), "settlement.part");
    market.apply(1, distribute(550));
    assert_eq!(market.refused(1, distribute(550)), "settlement.distributed");
}

/// One step that somebody takes.
#[derive(Clone, Debug)]
enum Move {
    Use(usize),
    Transfer(usize, Direction, u64, u8),
    Close(u64),
    Pay(u64, u8),
}

fn moves() -> impl Strategy<Value = Move> {
    let direction = prop_oneof![3 => Just(Direction::In), 1 => Just(Direction::Back)];
    prop_oneof![
        6 => (0..2usize).prop_map(Move::Use),
        2 => (0..2usize, direction, 1..3_000u64, 0..20u8)
            .prop_map(|(who, direction, fen, number)| Move::Transfer(who, direction, fen, number)),
        2 => (1..4u64).prop_map(Move::Close),
        1 => (1..4u64, 20..30u8).prop_map(|(period, number)| Move::Pay(period, number)),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    /// A crash loses a block that was executed. Afterwards the sender hands its transaction in
    /// twice, since it does not know what became of it.
    #[test]
    fn every_fen_is_settled_exactly_once_whatever_crashes(
        (fen, access_fen) in (1..500u64, 0..300u64),
        (owner, platform) in (0..=5_000u16, 0..=5_000u16),
        script in prop::collection::vec((moves(), any::<bool>()), 1..50),
    ) {
        const CREDIT: u64 = 800;
        let mut market = Market::with(|terms| terms.price = price(fen, owner, platform));
        market.apply(1, TariffSet { access_fen, credit_fen: CREDIT, ..market.tariff() });
        let payers = [3, 4];
        let releases = payers.map(|by| market.release(by));
        // The model: what each payer has paid in and has had to pay.
        let (mut paid_in, mut charged) = ([0; 2], [0; 2]);
        for (step, crashes) in script {
            let (by, action): (u8, Action) = match step {
                Move::Use(who) => (payers[who], access(releases[who], 1).into()),
                Move::Transfer(who, direction, fen, number) => {
                    let transfer = market.transfer(direction, fen, number);
                    (CLEARER, PaymentRecord { payer: member(payers[who]), ..transfer }.into())
                }
                Move::Close(period) => (1, market.close(period).into()),
                Move::Pay(period, number) => (CLEARER, market.pay(period, number).into()),
            };
            let chain = &mut market.chain;
            let sent = vec![chain.transaction(&key(by), action); 2];
            let block = chain.next_block();
            let lost = crashes.then(|| execute_block(&block, &sent[..1], &chain.state).unwrap());
            let (taken, outcome) = propose_block(&block, &sent, &chain.state).unwrap();
            prop_assert!(taken == [0] && lost.is_none_or(|lost| lost == outcome));
            chain.apply(&block, &outcome);
            let applied = outcome.receipts[0].outcome == Outcome::Applied;
            match step {
                Move::Use(who) => {
                    let cost = access_fen + if charged[who] == 0 { fen } else { 0 };
                    prop_assert_eq!(applied, charged[who] + cost <= paid_in[who] + CREDIT);
                    charged[who] += if applied { cost } else { 0 };
                }
                Move::Transfer(who, Direction::In, fen, _) if applied => paid_in[who] += fen,
                Move::Transfer(who, Direction::Back, fen, _) if applied => paid_in[who] -= fen,
                _ => {}
            }
            prop_assert!((0..2).all(|who| charged[who] <= paid_in[who] + CREDIT));
            prop_assert!(market.book().paid_out <= paid_in.iter().sum::<u64>());
        }
        market.chain.submit(&key(1), market.close(market.book().period.number));
        let mut earned: BTreeMap<OrganisationId, u64> = BTreeMap::new();
        let (mut patients, periods) = (0, market.book().period.number - 1);
        for period in 1..=periods {
            let settlement = market.settlement(period);
            let part = settlement.patients.get(&member(1)).copied().unwrap_or_default();
            let pool = |number| Pool::key(&market.contract, period, member(1), number);
            let pools = (1..=part.pools).map(|number| &market.chain.state[&pool(number)]);
            let pooled: u64 = pools.map(|bytes| Pool::decode(bytes).unwrap().fen).sum();
            prop_assert_eq!(pooled, part.fen);
            let organisations: u64 = settlement.organisations.values().sum();
            prop_assert_eq!(organisations + pooled, settlement.fen);
            patients += pooled;
            for (organisation, fen) in settlement.organisations {
                *earned.entry(organisation).or_default() += fen;
            }
        }
        let all: u64 = charged.iter().sum();
        prop_assert_eq!(earned.values().sum::<u64>() + patients, all);
        prop_assert_eq!(patients, all * u64::from(10_000 - owner - platform) / 10_000);
        let owners = earned.get(&member(1)).copied().unwrap_or(0);
        prop_assert!(owners.abs_diff(all * u64::from(owner) / 10_000) <= 2 * periods);
    }
}
