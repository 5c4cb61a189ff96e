//! `medveil bench release`: measures the time from a request to the first decrypted byte of its
//! release, on seven node processes.
//!
//! One member owns the visits of many synthetic patients, and none of them objects. Another member
//! requests them under a contract without a committee. Nodes and custodians do the rest by
//! themselves.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use clap::Args;
use medveil_commands::command::consortium::output;
use medveil_commands::command::consortium::release_files::take;
use medveil_commands::node_failure::IntoFailure as _;
use medveil_commands::signer::Signer;
use medveil_ledger::action::{ContractPublish, RequestSubmit};
use medveil_ledger::bounded::BoundedSet;
use medveil_ledger::state::dataset::Dataset;
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::{Ask, Request, RequestStatus, Subject};
use medveil_ledger::template::{Particulars, Template};
use medveil_ledger::terms::{Approvals, ConsentMode, Epsilon};
use medveil_ledger::vocabulary::{DataClass, Purpose};
use medveil_ledger::{
    AccountId, ContractId, DatasetId, Digest, OrganisationId, ReleaseId, RequestId, Slug,
};
use medveil_protocol::{Committee, Record};
use medveil_steward::command::plan_file::load_plan;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_words::{Text, words};
use serde_json::{Value, json};

use super::ledger::members::{Network, Plan};

/// `medveil bench release`.
#[derive(Args, Debug)]
pub struct ReleaseBenchArgs {
    /// Patients of the release
    #[arg(
        long, value_name = "N", default_value_t = 10_000,
        value_parser = clap::value_parser!(u64).range(100..=1_000_000)
    )]
    pub patients: u64,
    /// A folder for the network, which is removed afterwards [default: the system's]
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// The number of members.
const COUNT: usize = 7;

/// The time limit for the whole way, in seconds.
const CLAIM: f64 = 15.0;

/// The plan of the contract.
const PLAN: &str = "diabetes-research";

/// The label of the dataset and of the contract.
const LABEL: &str = "visits";

/// The time limit for each step.
const TIMEOUT: Duration = Duration::from_secs(300);

/// The section of `node.toml` for the dataset.
const SETTINGS: &str = "\n[releases]\n\n[[releases.dataset]]\nlabel = \"visits\"\n\
                        path = \"extract/visits.csv\"\nkey = \"keys/data.key\"\n\
                        patient = \"patient_id\"\n";

/// Gives the node in `home` a confirmed dataset of synthetic visits, from its next start on.
pub fn add_visits(home: &Path, patients: u64) -> Result<(), Failure> {
    medveil_synth::csv::write_all(&home.join("extract"), patients, 1, &mut |_| {})
        .map_err(Failure::unusable)?;
    medveil_steward::command::key::write(&home.join("keys/data.key"), false)?;
    crate::consortium::add_dictionaries(home).map_err(Failure::unusable)?;

    let settings = home.join(medveil_node::Settings::FILE);
    let before = std::fs::read_to_string(&settings).map_err(Failure::unusable)?;
    std::fs::write(&settings, before + SETTINGS).map_err(Failure::unusable)
}

/// Runs the benchmark.
pub fn run(args: &ReleaseBenchArgs, console: &Console) -> Result<(), Failure> {
    let folder = match &args.dir {
        Some(dir) => tempfile::tempdir_in(dir),
        None => tempfile::tempdir(),
    }
    .map_err(Failure::unusable)?;
    console.note(console.text("Starting seven nodes ...", "七个节点正在启动……"));
    let plan = Plan { count: COUNT, epoch_length: 1000, threads: 2, ..Plan::default() };
    let (mut network, _) = Network::start(folder.path(), &plan)?;
    let ran = measure(&mut network, folder.path(), args, console);
    ran.inspect_err(|_| network.save_logs(console))
}

fn measure(
    network: &mut Network,
    folder: &Path,
    args: &ReleaseBenchArgs,
    console: &Console,
) -> Result<(), Failure> {
    for index in 0..COUNT {
        wait_until(network, "the committee", |network| {
            let committee = network.client(index)?.get_as::<Committee>("/api/v1/committee");
            Ok(committee.is_ok_and(|committee| committee.has_share).then_some(()))
        })?;
    }
    console.note(console.text("a dataset is made and registered ...", "生成并登记数据集……"));
    let home = network.members()[0].folder.clone();
    add_visits(&home, args.patients)?;
    network.kill(0)?;
    network.run(0)?;

    let chain = network.genesis.chain_id();
    let [owner, reader] = [0, 1].map(|index| network.members()[index].organisation.clone());
    let owner: OrganisationId = owner.parse().map_err(Failure::unusable)?;
    let label = Slug::new(LABEL).expect("a slug");
    let dataset = DatasetId::derive(chain, owner, label);
    wait_until(network, "the dataset", |network| {
        Ok(network
            .client(1)?
            .get_as::<Record<Dataset>>(&format!("/api/v1/datasets/{dataset}"))
            .ok())
    })?;
    let [publisher, researcher] = [signer(network, 0)?, signer(network, 1)?];
    let ask = contract(&publisher, owner, LABEL, dataset, console)?;

    console.note(console.text("a request is made ...", "提交申请……"));
    let start = Instant::now();
    let submitted = researcher.act(RequestSubmit { ask }, console)?;
    let granted = start.elapsed();
    let request = RequestId(submitted.id.0);
    let record = output::get::<Record<Request>>(
        researcher.client(),
        &format!("/api/v1/requests/{request}"),
        console,
    )?;
    if !matches!(record.value.status, RequestStatus::Granted(_)) {
        return Err(Failure::Refused(format!(
            "the request was not granted: {}",
            json!(record.value.status)
        )));
    }
    let release = ReleaseId::derive(request, dataset);
    let path = format!("/api/v1/releases/{release}");
    let found = wait_until(network, "the release", |network| {
        Ok(network.client(1)?.get_as::<Record<Release>>(&path).ok())
    })?;
    let posted = start.elapsed();
    let client = medveil_commands::custody_client::connect(researcher, console)?;
    let out = folder.join("release");
    let taking = Instant::now();
    let taken = take(&client, release, &out, console)?;
    let whole = taking.elapsed();
    let fetched = &taken.fetched;
    let steps = [
        (Text::new("request granted", "批准申请"), granted),
        (
            Text::new("release made, kept and posted", "生成、托管并登记发布"),
            posted.saturating_sub(granted),
        ),
        (Text::new("access granted", "批准访问"), fetched.asked),
        (Text::new("key opened by a quorum", "法定数量成员开启密钥"), fetched.key_after),
        (Text::new("first bytes decrypted", "解密首批字节"), fetched.first_bytes),
    ];
    report(args, &reader, &found, &steps, posted + whole, fetched.length, console)
}

fn report(
    args: &ReleaseBenchArgs,
    reader: &str,
    release: &Record<Release>,
    steps: &[(Text, Duration)],
    whole: Duration,
    bytes: u64,
    console: &Console,
) -> Result<(), Failure> {
    let total: f64 = steps.iter().map(|(_, took)| took.as_secs_f64()).sum();
    let share = |took: Duration| 100.0 * took.as_secs_f64() / total.max(f64::MIN_POSITIVE);
    let figures = &release.value.figures;
    if args.json {
        let steps: Vec<Value> = steps
            .iter()
            .map(|(name, took)| {
                json!(
                    { "step": name.en, "seconds": took.as_secs_f64(), "percent": share(*took) }
                )
            })
            .collect();
        return console.json(&json!({
            "patients": figures.patients, "records": figures.records, "bytes": bytes,
            "reader": reader,
            "first_byte_seconds": total, "whole_seconds": whole.as_secs_f64(), "steps": steps,
            "claim_seconds": CLAIM,
        }));
    }
    let (patients, records) = (figures.patients, figures.records);
    console.print(
        words!(
            "request submitted -> first decrypted byte: {total:.2} s (asked: {CLAIM:.0} s); \
             {patients} patients, {records} records, {bytes} bytes, all there after {:.2} s",
            "提交申请 -> 首个解密字节：{total:.2} 秒（要求 {CLAIM:.0} 秒）；{patients} 名患者，\
             {records} 条记录，{bytes} 字节，{:.2} 秒后全部取得",
            whole.as_secs_f64()
        )
        .into_language(console.language()),
    )?;
    let columns = Text::new(["step", "seconds", "share"], ["步骤", "秒", "占比"])
        .into_language(console.language());
    let rows = steps.iter().map(|(step, took)| {
        let name = step.in_language(console.language()).to_owned();
        vec![name, format!("{:.2}", took.as_secs_f64()), format!("{:.0} %", share(*took))]
    });
    output::table(&columns, console, rows)
}

/// Repeats `look` until it finds something.
pub(super) fn wait_until<T>(
    network: &mut Network,
    what: &str,
    look: impl Fn(&Network) -> Result<Option<T>, Failure>,
) -> Result<T, Failure> {
    let start = Instant::now();
    loop {
        if let Some(found) = look(network)? {
            return Ok(found);
        }
        network.check()?;
        if start.elapsed() > TIMEOUT {
            return Err(Failure::Refused(format!("{what}: not within {} s", TIMEOUT.as_secs())));
        }
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// The signer of a member's administrator, which uses the member's node.
pub(super) fn signer(network: &Network, index: usize) -> Result<Signer, Failure> {
    let (key, chain) = (network.administrator(index)?, network.genesis.chain_id());
    let account = AccountId::derive(chain, &key.public());
    Ok(Signer::of(network.client(index)?, chain, key, account))
}

/// Publishes the contract, and returns a request under it.
pub fn contract(
    publisher: &Signer,
    owner: OrganisationId,
    label: &str,
    dataset: DatasetId,
    console: &Console,
) -> Result<Ask, Failure> {
    let now_ms = publisher.client().status().map_err(|error| error.failure(console))?.time_ms;
    let approval = Digest::of("medveil/bench-approval/1", &[b"approved"]);
    let mut terms = Template::ClinicalResearch.terms(&Particulars {
        owner,
        datasets: set([dataset])?,
        plan: Digest(load_plan(PLAN)?.digest()),
        ethics: approval,
        now_ms,
        committee: set([])?,
    });
    terms.consent = ConsentMode::OptOut;
    terms.approvals = Approvals { committee: set([])?, needed: 0 };
    terms.max_risk_ppm = 200_000;
    terms.epsilon =
        Epsilon { per_request: 10_000_000, total: 40_000_000, per_recipient: 40_000_000 };
    let label = Slug::new(label).map_err(Failure::unusable)?;
    publisher.act(ContractPublish { label, revision: 1, terms }, console)?;
    Ok(Ask {
        contract: ContractId::derive(publisher.chain(), owner, label),
        revision: 1,
        datasets: set([dataset])?,
        purposes: set([Purpose::HealthResearch])?,
        classes: set([
            DataClass::Demographics,
            DataClass::Encounters,
            DataClass::Conditions,
            DataClass::Observations,
        ])?,
        commercial: false,
        undertakings: set([])?,
        ethics: Some(approval),
        abroad: None,
        subject: Subject::Cohort,
        query: medveil_commands::command::consortium::request::whole_query(),
        epsilon: 8_000_000,
    })
}

pub(super) fn set<T: Ord, const MIN: usize, const MAX: usize>(
    values: impl IntoIterator<Item = T>,
) -> Result<BoundedSet<T, MIN, MAX>, Failure> {
    BoundedSet::new(values).map_err(Failure::unusable)
}
