//! `medveil bench settlement`: charges uses by the ledger's rules, settles them, divides the
//! patients' part, and writes the files. It runs on one thread, with the state in memory.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use clap::Args;
use medveil_commands::command::consortium::settlement::files;
use medveil_commands::command::consortium::settlement::files::Form;
use medveil_custodian::ledger::latest;
use medveil_custodian::payroll::{Payroll, pools};
use medveil_custodian::store::{Given, Store};
use medveil_custodian::{LedgerError, Reader, Tip};
use medveil_ledger::action::*;
use medveil_ledger::bounded::BoundedSet;
use medveil_ledger::fen::yuan;
use medveil_ledger::state::book::Direction;
use medveil_ledger::state::settlement::Settlement;
use medveil_ledger::state::tariff::Reward;
use medveil_ledger::template::{Particulars, Template};
use medveil_ledger::terms::{ConsentMode, Price};
use medveil_ledger::{
    AccountId, Action, BlockContext, Body, ChainId, ContractId, DatasetId, Digest, Genesis, Key,
    OrganisationId, Outcome, ReleaseId, RequestId, SigningKey, Slug, Transaction, execute_block,
    verify_signatures,
};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::{Value, json};

/// `medveil bench settlement`.
#[derive(Args, Debug)]
pub struct SettlementBenchArgs {
    /// The number of uses
    #[arg(
        long, value_name = "N", default_value_t = 1_000_000,
        value_parser = clap::value_parser!(u64).range(100..=5_000_000)
    )]
    pub uses: u64,
    /// The patients of each release
    #[arg(
        long, value_name = "N", default_value_t = 100_000,
        value_parser = clap::value_parser!(u64).range(100..=1_000_000)
    )]
    pub patients: u64,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// The members: the hospital, the platform, and ten institutes.
const MEMBERS: usize = 12;
const HOSPITAL: usize = 0;
const PLATFORM: usize = 1;
/// Prices in fen and shares that leave remainders.
const GRANT: u64 = 1_000_003;
const ACCESS: u64 = 37;
const SHARES: [u16; 3] = [2_333, 1_001, 6_666];
/// The transactions of a block, whose signatures are checked together.
const BLOCK: usize = 500;
const BEGIN_MS: u64 = 1_767_225_600_000;

/// A chain that executes each block at once.
struct Chain {
    genesis: Genesis,
    id: ChainId,
    keys: Vec<SigningKey>,
    nonces: [u64; MEMBERS],
    state: BTreeMap<Key, Vec<u8>>,
    height: u64,
    /// The time spent on signatures and on the rules. Signing is the senders' work.
    checking: Duration,
    executing: Duration,
}

/// Runs the benchmark.
pub fn run(args: &SettlementBenchArgs, console: &Console) -> Result<(), Failure> {
    let folder = tempfile::tempdir().map_err(Failure::unusable)?;
    let mut chain = Chain::new()?;
    let mut store = Store::open(&folder.path().join("private"), chain.id, member(HOSPITAL))
        .map_err(Failure::unusable)?;
    console.note(console.text("generating data ...", "正在生成数据……"));
    let (contract, releases) = prepare(&mut chain, &mut store, args)?;
    console.note(console.text("measuring ...", "正在测量……"));
    (chain.checking, chain.executing) = Default::default();
    let mut uses = releases.iter().cycle().take(args.uses as usize).peekable();
    while uses.peek().is_some() {
        chain.block(uses.by_ref().take(BLOCK).map(|(by, release)| {
            (*by, AccessRequest { release: *release, version: 1, keys: BTreeMap::new() }.into())
        }))?;
    }
    let (checking, charging, start) = (chain.checking, chain.executing, Instant::now());
    let fen = settle(&mut chain, &mut store, contract, folder.path())?;
    let settling = start.elapsed();
    let expected = releases.len() as u64 * GRANT + args.uses * ACCESS;
    if fen != [expected, expected * u64::from(SHARES[2]) / 10_000] {
        return Err(Failure::Refused(format!("{fen:?} fen were paid for uses of {expected}")));
    }
    let [all, checking, charging, settling] =
        [checking + charging + settling, checking, charging, settling].map(|it| it.as_secs_f64());
    if args.json {
        return console.json(&json!({
            "benchmark": "settlement", "uses": args.uses, "patients": args.patients, "fen": fen[0],
            "patients_fen": fen[1], "seconds": all, "signatures_seconds": checking,
            "charging_seconds": charging, "settling_seconds": settling,
        }));
    }
    let (uses, sum) = (args.uses, yuan(expected));
    console.print(console.text(
        &format!(
            "{uses} uses, ¥ {sum}, exact to the fen, in {all:.1} s: signatures {checking:.1} s, \
             deciding and charging {charging:.1} s, settlement, payroll and files {settling:.1} s"
        ),
        &format!(
            "{uses} 次使用，¥ {sum}，分文不差，用时 {all:.1} 秒：验签 {checking:.1} 秒，\
             裁决与计费 {charging:.1} 秒，结算、发放清单与文件 {settling:.1} 秒"
        ),
    ))
}

/// Publishes a contract with a tariff, and gives each institute a balance and a release.
fn prepare(
    chain: &mut Chain,
    store: &mut Store,
    args: &SettlementBenchArgs,
) -> Result<(ContractId, Vec<(usize, ReleaseId)>), Failure> {
    let (owner, clearer, zero) = (member(HOSPITAL), member(PLATFORM), Digest([0; 32]));
    let label = Slug::new("visits").expect("a slug");
    let (dataset, contract) =
        (DatasetId::derive(chain.id, owner, label), ContractId::derive(chain.id, owner, label));
    let fingerprint = read(json!({
        "root": zero, "count": args.patients, "schema": zero, "level": 3, "suite": "international",
    }))?;
    chain.act(HOSPITAL, DatasetRegister { label, version: 1, fingerprint })?;
    let datasets = BoundedSet::new([dataset]).map_err(Failure::unusable)?;
    let committee = BoundedSet::new([]).map_err(Failure::unusable)?;
    let particulars =
        Particulars { owner, datasets, plan: zero, ethics: zero, now_ms: BEGIN_MS, committee };
    let mut terms = Template::ClinicalResearch.terms(&particulars);
    terms.consent = ConsentMode::OptOut;
    let organisations = [(owner, SHARES[0]), (clearer, SHARES[1])].into();
    terms.price = Price { fen: GRANT, organisations, patients: SHARES[2] };
    chain.act(HOSPITAL, ContractPublish { label, revision: 1, terms })?;
    let (access_fen, reward) = (ACCESS, Reward::Payment);
    chain.act(
        HOSPITAL,
        TariffSet { contract, clearer, access_fen, credit_fen: 0, reward, period_ms: 0 },
    )?;
    let mut releases = Vec::new();
    for by in PLATFORM + 1..MEMBERS {
        let (payer, reference) = (member(by), Digest([by as u8; 32]));
        let (direction, fen) = (Direction::In, GRANT + args.uses * ACCESS);
        chain.act(PLATFORM, PaymentRecord { contract, payer, direction, fen, reference })?;
        let ask = read(json!({
            "contract": contract, "revision": 1, "datasets": [dataset], "ethics": zero,
            "purposes": ["disease-research"], "classes": ["observations"], "commercial": false,
            "undertakings": [], "subject": "cohort", "query": zero, "epsilon": 0,
        }))?;
        let request = RequestId(chain.act(by, RequestSubmit { ask })?.0);
        let figures = read(json!({
            "dataset-version": 1, "cohort-at": chain.height, "root": zero, "seed": zero,
            "patients": args.patients, "records": args.patients, "suppressed": 0, "plan": zero,
            "engine": "bench", "risk-ppm": 0, "utility-ppm": 0, "epsilon": 0, "added": 0,
            "removed": 0,
        }))?;
        chain.act(HOSPITAL, ReleasePost { request, dataset, version: 1, figures })?;
        let release = ReleaseId::derive(request, dataset);
        let patients = (0..args.patients).map(|number| format!("P{number:07}")).collect();
        let given = Given { release, version: 1, patients };
        store.set_members(&given, dataset.0, payer).map_err(Failure::unusable)?;
        releases.push((by, release));
    }
    Ok((contract, releases))
}

/// Closes and pays the period. Returns the sums of the bank's file and of the payroll.
fn settle(
    chain: &mut Chain,
    store: &mut Store,
    contract: ContractId,
    folder: &std::path::Path,
) -> Result<[u64; 2], Failure> {
    let (id, period) = (Settlement::id(contract, 1), 1);
    chain.act(PLATFORM, SettlementClose { contract, period })?;
    let settlement = latest::<Settlement>(chain, &id).map_err(Failure::unusable)?;
    let settlement = settlement.expect("the period was closed").value;
    let pools = pools(chain, &settlement, member(HOSPITAL)).map_err(Failure::unusable)?;
    let payroll = Payroll::divide(store, id, &pools, &[7; 32]).map_err(Failure::unusable)?;
    let payroll = payroll.expect("every release has its list");
    store.set_payroll(&payroll).map_err(Failure::unusable)?;
    chain.act(
        HOSPITAL,
        SettlementDistribute { contract, period, fen: payroll.fen(), payroll: payroll.digest() },
    )?;
    let bank = files::bank(id, &settlement, |payee| Ok(payee.to_owned()))?;
    let patients = files::patients(&payroll, Form::Payroll, settlement.reward);
    for (name, file) in [("bank.csv", &bank), ("payroll.csv", &patients)] {
        std::fs::write(folder.join(name), &file.text).map_err(Failure::unusable)?;
    }
    chain.act(PLATFORM, SettlementPay { contract, period, reference: id })?;
    Ok([bank.fen, patients.fen])
}

fn member(number: usize) -> OrganisationId {
    OrganisationId::new(&format!("member-{number}")).expect("a slug")
}

fn read<T: serde::de::DeserializeOwned>(value: Value) -> Result<T, Failure> {
    serde_json::from_value(value).map_err(Failure::unusable)
}

impl Chain {
    fn new() -> Result<Self, Failure> {
        let keys: Vec<_> =
            (1..=MEMBERS as u8).map(|seed| SigningKey::ed25519([seed; 32])).collect();
        let mut text = format!(
            "chain = 'bench'\ntime-ms = {BEGIN_MS}\n[relying-party]\nid = 'localhost'\n\
             origins = ['https://localhost']\n[parameters]\nmin-validators = 1\nrules = 2\n"
        );
        for (number, key) in keys.iter().enumerate() {
            let role = ["hospital", "operator"].get(number).unwrap_or(&"research");
            text += &format!(
                "[[member]]\norganisation = '{0}'\nname = '{0}'\nrole = '{role}'\n\
                 accounts = {{ '{1}' = 'administrator' }}\n",
                member(number),
                key.public()
            );
            if number == HOSPITAL {
                let seat = hex::encode(SigningKey::ed25519([99; 32]).public().bytes());
                text += &format!("seat = {{ key = '{seat}', address = '127.0.0.1:7001' }}\n");
            }
        }
        let genesis = Genesis::from_toml(&text).map_err(Failure::unusable)?;
        let (id, state) = (genesis.chain_id(), genesis.writes());
        let (checking, executing) = (Duration::ZERO, Duration::ZERO);
        Ok(Chain { genesis, id, keys, nonces: [0; MEMBERS], state, height: 0, checking, executing })
    }

    /// Carries out one action. Returns its transaction.
    fn act(&mut self, by: usize, action: impl Into<Action>) -> Result<Digest, Failure> {
        Ok(self.block([(by, action.into())])?[0])
    }

    /// Signs actions, checks the signatures and executes the block. Each must be applied.
    fn block(
        &mut self,
        actions: impl IntoIterator<Item = (usize, Action)>,
    ) -> Result<Vec<Digest>, Failure> {
        self.height += 1;
        let (chain, height) = (self.id, self.height);
        let sign = |(by, action): (usize, Action)| {
            let (signer, nonce) = (self.keys[by].public(), self.nonces[by]);
            self.nonces[by] += 1;
            let account = AccountId::derive(chain, &signer);
            Body { chain, account, signer, nonce, expires: height, action }.sign(&self.keys[by])
        };
        let signed: Vec<Transaction> = actions.into_iter().map(sign).collect();
        let start = Instant::now();
        for checked in verify_signatures(&self.genesis.relying_party, &signed) {
            checked.map_err(Failure::unusable)?;
        }
        self.checking += start.elapsed();
        let start = Instant::now();
        let verified: Vec<_> =
            signed.into_iter().map(Transaction::assume_signature_verified).collect();
        let block =
            BlockContext { chain, height, epoch: 0, time_ms: BEGIN_MS + height, epoch_end: false };
        let outcome = execute_block(&block, &verified, &self.state).map_err(Failure::unusable)?;
        self.state
            .extend(outcome.writes.into_iter().filter_map(|(key, value)| Some((key, value?))));
        self.executing += start.elapsed();
        let ids = outcome.receipts.into_iter().map(|receipt| match receipt.outcome {
            Outcome::Applied => Ok(receipt.transaction),
            Outcome::Refused(reason) => Err(Failure::Refused(reason.to_string())),
        });
        ids.collect()
    }
}

impl Reader for Chain {
    fn chain(&self) -> ChainId {
        self.id
    }

    fn tip(&self) -> Result<Tip, LedgerError> {
        Ok(Tip { height: self.height, time_ms: self.time_ms(self.height)? })
    }

    fn time_ms(&self, height: u64) -> Result<u64, LedgerError> {
        Ok(BEGIN_MS + height)
    }

    fn get(&self, key: &Key) -> Result<Option<Vec<u8>>, LedgerError> {
        Ok(self.state.get(key).cloned())
    }
}
