//! `medveil vitals serve`: the gateway of a hospital, beside its node.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use medveil_api::Tls;
use medveil_client::{Client, HttpLedger};
use medveil_custodian::Reader as _;
use medveil_custodian::bundle::Contents;
use medveil_ledger::state::dataset::Dataset;
use medveil_ledger::{ChainId, CustodyId, Digest, Key, Slug};
use medveil_node::clock;
use medveil_node::custodian::deposit_folder;
use medveil_protocol::{Record, paths};
use medveil_steward::command::plan_file::load_plan;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_steward::signals;
use medveil_vitals::gateway::{Gateway, Settings};
use medveil_vitals::mqtt::Broker;
use medveil_vitals::permit::Ledger;
use medveil_vitals::sealing::Vault;

use super::super::custody::custody_client;
use super::super::output;
use super::super::references::IdOrLabel;
use super::refused;
use crate::signer::{SignArgs, Signer};

/// `medveil vitals serve`.
#[derive(Args, Debug)]
pub struct ServeArgs {
    /// The gateway's folder
    #[arg(long, value_name = "DIR")]
    pub dir: PathBuf,
    /// The dataset that the readings belong to; only requests for it can see them
    #[arg(long, value_name = "OWNER/LABEL")]
    pub dataset: IdOrLabel,
    /// The listen address for devices and doctors; any other than loopback needs a certificate
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:8090")]
    pub listen: SocketAddr,
    /// The gateway's TLS certificate, in PEM
    #[arg(long, value_name = "FILE", requires = "certificate_key")]
    pub certificate: Option<PathBuf>,
    /// The certificate's private key, in PEM
    #[arg(long, value_name = "FILE", requires = "certificate")]
    pub certificate_key: Option<PathBuf>,
    /// A broker at which devices publish: `mqtts://USER@HOST:PORT/TOPIC`, with the password in
    /// MEDVEIL_MQTT_PASSWORD
    #[arg(long, value_name = "URL")]
    pub mqtt: Option<String>,
    /// The plan of a contract, if it is not built in; may be repeated
    #[arg(long, value_name = "FILE")]
    pub plan: Vec<String>,
    /// The maximum time before readings are encrypted and stored, in minutes
    #[arg(
        long, value_name = "MINUTES", default_value_t = 60,
        value_parser = clap::value_parser!(u64).range(1..=1440)
    )]
    pub seal_every: u64,
    /// The hospital's node, and the account that puts readings into custody.
    #[command(flatten)]
    pub sign: SignArgs,
}

/// The time in which the node must say that it follows the chain.
const READY: Duration = Duration::from_secs(3);

/// Serves until the program is stopped.
pub(super) fn run(args: &ServeArgs, console: &Console) -> Result<(), Failure> {
    let tls = args.certificate.clone().zip(args.certificate_key.clone());
    let tls =
        tls.map(|(chain, key)| Tls::open(chain, key)).transpose().map_err(Failure::unusable)?;
    if tls.is_none() && !args.listen.ip().is_loopback() {
        return Err(Failure::unusable(console.text(
            "readings must not cross the network in the clear: name a --certificate, or listen at \
             127.0.0.1 behind a proxy with TLS",
            "读数不得明文传输：请用 --certificate 指定证书，或监听 127.0.0.1 并置于 TLS 代理之后",
        )));
    }
    let password = std::env::var("MEDVEIL_MQTT_PASSWORD").ok();
    let broker =
        args.mqtt.as_deref().map(|address| Broker::new(address, password, medveil_tls::client));
    let settings = settings(args, broker.transpose().map_err(Failure::unusable)?, console)?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .max_blocking_threads(16)
        .enable_all()
        .build()
        .map_err(Failure::unusable)?;
    let _entered = runtime.enter();
    let fail = |error| Failure::unusable(format!("{}: {error}", args.listen));
    let listener = runtime.block_on(tokio::net::TcpListener::bind(args.listen)).map_err(fail)?;
    let address = listener.local_addr().map_err(fail)?;
    signals::service();
    let custody =
        Custody { sign: args.sign.clone(), work: args.dir.join("custody"), console: *console };
    let gateway = Gateway::start(settings, Box::new(custody)).map_err(Failure::unusable)?;
    // For programs that asked for any free port.
    console.print(format_args!("{}://{address}", if tls.is_some() { "https" } else { "http" }))?;
    console.note(console.text(
        "Devices send to /fhir/Observation. Ctrl-C seals the readings and ends the program.",
        "设备请发送至 /fhir/Observation。按 Ctrl-C 封存读数并结束程序。",
    ));
    let (close, closing) = tokio::sync::watch::channel(false);
    let serving =
        runtime.spawn(medveil_api::serve_routes(gateway.router(), listener, tls, closing));
    runtime.block_on(signals::stopped());
    let _ = close.send(true);
    let sealed = gateway.stop();
    // Doctors get the line that says why it ends.
    let _ = runtime.block_on(tokio::time::timeout(READY, serving));
    sealed.map_err(|error| {
        let wait = console.text("the readings wait for the next start", "读数留待下次启动时托管");
        Failure::Refused(format!("{wait}: {error}"))
    })
}

fn settings(
    args: &ServeArgs,
    broker: Option<Broker>,
    console: &Console,
) -> Result<Settings, Failure> {
    let signer = Signer::new(&args.sign, console)?;
    let (client, chain) = (signer.client().clone(), signer.chain());
    let dataset = args.dataset.dataset(chain);
    let found = output::get::<Record<Dataset>>(&client, &paths::dataset(dataset), console)?;
    if found.value.organisation != signer.state(console)?.organisation {
        return Err(refused(
            console,
            "the dataset is another organisation's",
            "该数据集属于其他机构",
        ));
    }
    let console = *console;
    Ok(Settings {
        folder: args.dir.clone(),
        dataset,
        plans: args.plan.iter().map(|plan| load_plan(plan)).collect::<Result<_, _>>()?,
        seal_every: Duration::from_secs(60 * args.seal_every),
        broker,
        ledger: Arc::new(Node { state: HttpLedger::new(client.clone(), chain), client }),
        now: Box::new(clock::now_ms),
        report: Box::new(move |words| console.note(console.text(&words.en, &words.zh))),
    })
}

/// The hospital's node.
struct Node {
    client: Client,
    state: HttpLedger,
}

impl Ledger for Node {
    fn chain(&self) -> ChainId {
        self.state.chain()
    }

    fn tip(&self) -> Result<(u64, u64), String> {
        // A node that is cut off would go on saying that the patient permits it.
        let ready = self.client.send(
            "GET",
            &paths::readiness(),
            ("accept", "application/json"),
            &[],
            READY,
        );
        ready.map_err(|error| error.to_string())?;
        let tip = self.state.tip().map_err(|error| error.0)?;
        Ok((tip.height, tip.time_ms))
    }

    fn get_all(&self, keys: &[Key]) -> Result<Vec<Option<Vec<u8>>>, String> {
        self.state.get_all(keys).map_err(|error| error.0)
    }
}

/// Custody, through the hospital's node.
struct Custody {
    sign: SignArgs,
    /// The folder of a batch while it is on its way.
    work: PathBuf,
    console: Console,
}

impl Vault for Custody {
    fn deposit(&self, folder: &Path, label: Slug) -> Result<CustodyId, String> {
        let client = custody_client(&self.sign, &self.console).map_err(|it| it.to_string())?;
        let policy = Digest::of("medveil/vitals-policy/1", &[]);
        let contents = Contents { folder, private: None };
        deposit_folder(&client, &self.work, contents, label, 1, policy).map_err(|error| error.0)
    }
}
