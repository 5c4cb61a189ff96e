//! Payments while machines fail: cashiers who pay in, close periods and pay out, and an accountant.
//!
//! The accountant works out from the transactions alone what each recipient owes, and compares the
//! ledger's books with that. The judge compares every member's state with the same blocks.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use medveil_ledger::{
    AccountId, Action, ContractId, Digest, OrganisationId, ReleaseId, RequestId, Versioned,
    action::{PaymentRecord, SettlementClose, SettlementPay, TariffSet},
    encoding::Canonical as _,
    state::{
        Record as _,
        book::{Book, Direction},
        settlement::Settlement,
        tariff::Reward,
    },
    terms::Price,
};

use super::{
    chance::Chance,
    claims::Claims,
    consortium::{Consortium, custodian_key},
    people::Known,
    run::Cluster,
    watch::Failure,
};

/// The organisation that clears.
pub const CLEARER: usize = 2;

/// Prices and shares that never divide evenly.
const GRANT_FEN: u64 = 1_001;
const ACCESS_FEN: u64 = 37;
const PATIENTS_SHARE: u16 = 5_003;

const CREDIT_FEN: u64 = 2_500;

pub fn price(consortium: &Consortium, owner: usize) -> Price {
    let [owner, clearer] = [owner, CLEARER].map(|member| consortium.organisations[member].id);
    let organisations = [(owner, 4_330), (clearer, 667)].into();
    Price { fen: GRANT_FEN, organisations, patients: PATIENTS_SHARE }
}

pub fn tariff(consortium: &Consortium, contract: ContractId) -> TariffSet {
    TariffSet {
        contract,
        clearer: consortium.organisations[CLEARER].id,
        access_fen: ACCESS_FEN,
        credit_fen: CREDIT_FEN,
        reward: Reward::Payment,
        period_ms: 0,
    }
}

/// The expected state of payments, worked out from the transactions that were applied.
#[derive(Default)]
pub struct Accounts {
    /// The amounts that each recipient owes and has paid in, under each contract with a tariff.
    balances: BTreeMap<ContractId, BTreeMap<OrganisationId, (u64, u64)>>,
    /// The requests that were made under a tariff.
    priced: BTreeSet<RequestId>,
    used: BTreeSet<ReleaseId>,
}

impl Accounts {
    pub fn applied(&mut self, action: &Action, id: Digest, claims: &Claims) {
        match action {
            Action::TariffSet(set) => {
                self.balances.entry(set.contract).or_default();
            }
            Action::RequestSubmit(submit) if self.balances.contains_key(&submit.ask.contract) => {
                self.priced.insert(RequestId(id.0));
            }
            Action::PaymentRecord(paid) => self.of(paid.contract, paid.payer).1 += paid.fen,
            Action::AccessRequest(access) => {
                let request = claims.releases[&access.release].request;
                if self.priced.contains(&request) {
                    let once = if self.used.insert(access.release) { GRANT_FEN } else { 0 };
                    let asked = &claims.requests[&request];
                    self.of(asked.ask.contract, asked.organisation).0 += once + ACCESS_FEN;
                }
            }
            _ => {}
        }
    }

    fn of(&mut self, contract: ContractId, payer: OrganisationId) -> &mut (u64, u64) {
        self.balances.entry(contract).or_default().entry(payer).or_default()
    }
}

fn book(known: &Known, contract: &ContractId) -> Book {
    Book::decode(&known.state[&Book::key(contract)]).unwrap()
}

fn settlement(known: &Known, contract: ContractId, period: u64) -> Settlement {
    let bytes = &known.state[&Settlement::head_key(&Settlement::id(contract, period))];
    Versioned::<Settlement>::decode(bytes).unwrap().value
}

/// The first sum of a contract that is off by a fen.
fn wrong_sum(known: &Known, contract: ContractId) -> Option<&'static str> {
    let (expected, book) = (&known.accounts.balances[&contract], book(known, &contract));
    let balances = book.balances.iter().map(|(payer, it)| (*payer, (it.charged, it.paid_in)));
    let closed: Vec<_> =
        (1..book.period.number).map(|period| settlement(known, contract, period)).collect();
    let patients = |it: &Settlement| it.patients.values().map(|part| part.fen).sum::<u64>();
    let is_split =
        |it: &Settlement| it.organisations.values().sum::<u64>() + patients(it) == it.fen;
    let owed: u64 = expected.values().map(|(owed, _)| owed).sum();
    let settled: u64 = closed.iter().map(|it| it.fen).sum();
    let paid: u64 = closed.iter().filter(|it| it.paid.is_some()).map(|it| it.fen).sum();
    let earned = closed.iter().map(patients).sum::<u64>()
        + book.period.patients.values().map(|part| part.fen).sum::<u64>();
    let checks = [
        ("a balance", balances.eq(expected.clone())),
        ("a debt", expected.values().all(|(owed, paid_in)| *owed <= paid_in + CREDIT_FEN)),
        ("the sum of all periods", settled + book.period.fen == owed),
        ("the shares of a period", closed.iter().all(is_split)),
        ("the patients' part", earned == owed * u64::from(PATIENTS_SHARE) / 10_000),
        ("what was paid out", paid == book.paid_out),
    ];
    checks.into_iter().find(|(_, holds)| !holds).map(|(what, _)| what)
}

impl Cluster {
    /// A cashier who acts on what it knows, which may be late. So it does some things twice.
    pub async fn cashier(self: Arc<Self>, organisation: usize, pause: u64) {
        let mut chance = Chance::new(self.scenario.seed ^ ((organisation as u64 + 1) << 32));
        let (signer, mut nonce) = (custodian_key(organisation), 0);
        let account = AccountId::derive(self.consortium.chain, &signer.public());
        while self.goes_on() {
            self.world.sleep(chance.between(pause, 3 * pause)).await;
            let next = self.transfer(organisation, &self.learn(), &mut chance);
            if let Some(action) = next {
                let transaction = self.next_of(account, &signer, nonce, action);
                self.hand_in(organisation, &transaction, &mut chance).await;
                nonce += 1;
            }
        }
    }

    fn transfer(&self, organisation: usize, known: &Known, chance: &mut Chance) -> Option<Action> {
        let contracts: Vec<_> = known.accounts.balances.keys().copied().collect();
        let contract = (!contracts.is_empty()).then(|| contracts[chance.index(contracts.len())])?;
        let open = book(known, &contract).period.number;
        let period = chance.between(1, open + 1);
        let reference = Digest([chance.between(0, 200) as u8; 32]);
        Some(match chance.index(3) {
            0 if organisation == CLEARER => {
                let members = &self.consortium.organisations;
                let payer = members[chance.one_of(&[CLEARER, members.len() - 1])].id;
                let (direction, fen) = (Direction::In, chance.between(1, 2_000));
                PaymentRecord { contract, payer, direction, fen, reference }.into()
            }
            1 if organisation == CLEARER => SettlementPay { contract, period, reference }.into(),
            _ => SettlementClose { contract, period: chance.one_of(&[period, open, open]) }.into(),
        })
    }

    /// Checks the books of every contract with a tariff.
    pub fn judge_books(&self) {
        let known = self.learn();
        for contract in known.accounts.balances.keys() {
            if let Some(what) = wrong_sum(&known, *contract) {
                let what = format!("{what} of contract {contract} is wrong");
                self.watch.fail(Failure::Claim { height: known.height, what });
            }
        }
    }
}
