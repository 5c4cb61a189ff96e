//! `medveil demo`: runs a whole consortium on this machine.

use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use clap::Args;
use medveil_commands::command::consortium::seat_claim::CryptoSuiteArg;
use medveil_commands::node_args::NodeArgs;
use medveil_commands::node_failure::{IntoFailure as _, refused};
use medveil_commands::signer::{SignArgs, Signer};
use medveil_ledger::action::AuditNotarise;
use medveil_ledger::state::trail::{Reason, Step};
use medveil_ledger::{Digest, ObjectRef, OrganisationId};
use medveil_node::folder::read_genesis;
use medveil_node::{Folder, Members, clock};
use medveil_protocol::{Block, Included, Transaction};
use medveil_run::Stage;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_synth::{Hospital, csv, fhir};
use medveil_words::words;
use serde_json::{Value, json};

use crate::cluster::{Cluster, ClusterError, free_ports};
use crate::layout::{CUSTODIAN, DATA_KEY, GENOTYPES, PATIENTS, TABLE, VISITS};
use crate::showcase::{Lobby, MIN_PATIENTS, Showcase};
use crate::{first_release, tour};

/// `medveil demo`.
#[derive(Args, Clone, Debug)]
pub struct DemoArgs {
    /// The folder of the consortium; made on the first start
    #[arg(long, value_name = "DIR", default_value = DEFAULT_DIR)]
    pub dir: PathBuf,
    /// Synthetic patients of each hospital, made on the first start [default: 300, with --tour
    /// 2000]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(0..=10_000_000))]
    pub patients: Option<u64>,
    /// The first of seven consecutive HTTP ports on 127.0.0.1
    #[arg(long, default_value_t = 8080, value_parser = clap::value_parser!(u16).range(1..=65_529))]
    pub port: u16,
    /// De-identify a hospital's tables, then follow a dataset through the consortium step by step.
    /// Without --dir, a repeated tour uses a new numbered folder
    #[arg(long)]
    pub tour: bool,
    /// Stop when everything has been shown
    #[arg(long)]
    pub exit: bool,
    /// Print one JSON object instead of tables
    #[arg(long)]
    pub json: bool,
}

impl DemoArgs {
    /// The number of synthetic patients in each hospital.
    fn patients(&self) -> u64 {
        self.patients.unwrap_or(if self.tour { 2000 } else { 300 })
    }
}

/// `medveil demo`, with the flags that came after [`DemoArgs`] was released.
#[derive(Args, Clone, Debug)]
pub struct DemoCommand {
    #[command(flatten)]
    args: DemoArgs,
    /// Follow one study on a screen or two: consent, application, delivery and withdrawal
    #[arg(long, conflicts_with_all = ["tour", "json"])]
    study: bool,
    /// The consortium's algorithms, chosen on the first start [default: international]
    #[arg(long, value_enum, value_name = "SUITE")]
    crypto_suite: Option<CryptoSuiteArg>,
}

impl DemoCommand {
    /// Runs the demo.
    pub fn run(&self, console: &Console) -> Result<(), Failure> {
        start(self.args.clone(), self.study, self.crypto_suite, console)
    }
}

const DEFAULT_DIR: &str = "medveil-demo";

/// The members: name on the ledger, display name and role.
pub(crate) const MEMBERS: [(&str, &str, &str); 7] = [
    ("hospital-1", "临海市第一人民医院 Linhai First People's Hospital", "hospital"),
    ("hospital-2", "临海市中医院 Linhai Hospital of Chinese Medicine", "hospital"),
    ("hospital-3", "海滨大学附属医院 Haibin University Hospital", "hospital"),
    ("hospital-4", "临海市妇幼保健院 Linhai Maternity and Child Hospital", "hospital"),
    ("hospital-5", "临海市肿瘤医院 Linhai Cancer Hospital", "hospital"),
    ("regulator-1", "临海市卫生健康委员会 Linhai Health Commission", "regulator"),
    ("regulator-2", "临海市数据管理局 Linhai Data Administration", "regulator"),
];

/// The evidence of the demo's own transaction, in the folder of the consortium.
const EVIDENCE: &str = "note.evidence";

/// The time for all nodes to reach the tip of the chain, also on a busy machine.
const READY: Duration = Duration::from_secs(300);

/// Runs the demo.
pub fn run(args: &DemoArgs, console: &Console) -> Result<(), Failure> {
    start(args.clone(), false, None, console)
}

fn start(
    mut args: DemoArgs,
    study: bool,
    suite: Option<CryptoSuiteArg>,
    console: &Console,
) -> Result<(), Failure> {
    let interrupted = medveil_steward::signals::service();
    if study && args.patients() < MIN_PATIENTS as u64 {
        let label = console.text("--study needs at least", "--study 至少需要");
        return Err(Failure::unusable(format!("{label} --patients {MIN_PATIENTS}")));
    }
    if (args.tour || study) && args.dir == Path::new(DEFAULT_DIR) {
        args.dir = untoured(&args.dir);
    }
    let args = &args;
    let continued = prepare(args, suite, console)?;
    for port in args.port..args.port + MEMBERS.len() as u16 {
        std::net::TcpListener::bind(("127.0.0.1", port)).map_err(|error| {
            Failure::unusable(
                words!(
                    "port {port} of 127.0.0.1: {error}; choose another with --port",
                    "127.0.0.1 的端口 {port}：{error}；请用 --port 另选端口"
                )
                .into_language(console.language()),
            )
        })?;
    }
    let report = (args.tour && !args.json && !tour::has_run(&args.dir))
        .then(|| first_release::run(&args.dir.join(MEMBERS[0].0), console))
        .transpose()?;
    let lang = console.text("en", "zh");
    let mut cluster = Cluster::open(&args.dir, Some(args.port), &["--lang", lang])
        .map_err(|error| failed(&error, console))?;
    let is_browsed = !args.exit && !args.json;
    let lobby = if is_browsed { lobby(args, &cluster, console)? } else { None };
    let link = format!(
        "{}\n  {}\n",
        console.text("Open in a browser:", "请在浏览器中打开："),
        lobby.as_ref().map_or_else(|| pages(&cluster), Lobby::url)
    );
    if is_browsed {
        console.print(&link)?;
    }
    if !args.json {
        console.note(console.text("Starting seven nodes ...", "七个节点正在启动……"));
    }
    cluster.start_all().map_err(|error| failed(&error, console))?;
    let ready = cluster.wait_ready(READY, |_| !interrupted.load(Ordering::SeqCst));
    if interrupted.load(Ordering::SeqCst) {
        return stopped(cluster, args, console);
    }
    ready.map_err(|error| failed(&error, console))?;
    let note = notarise(args, &cluster, console)?;
    if study {
        tour::study::run(&args.dir, args.patients(), &cluster, &interrupted, console)?;
    } else if !args.json {
        show(args, &cluster, &note, continued, console)?;
    }
    let tour = match args.tour {
        true => tour::run(&args.dir, args.patients(), &cluster, &interrupted, args.json, console)?,
        false => Value::Null,
    };
    if args.json {
        let mut summary = summary(args, &cluster, &note, continued);
        if args.tour {
            summary["tour"] = tour;
        }
        console.json(&summary)?;
    }
    if let Some(report) = report {
        let label = console.text("The de-identification report: ", "去标识化报告：");
        console.print(format_args!("{label}{}", report.display()))?;
    }
    if !args.exit {
        if let Some(Err(failure)) = lobby.as_ref().map(|lobby| lobby.populate(&interrupted)) {
            let label = console.text("the sample content is incomplete: ", "示例内容不完整：");
            console.note(format!("{label}{failure}"));
        }
        // The first link has scrolled away.
        if is_browsed && (args.tour || study) {
            console.print(format_args!("\n{link}"))?;
        }
        wait(&mut cluster, &interrupted, console)?;
    }
    stopped(cluster, args, console)
}

/// Serves the start page, if the consortium can have sample content.
fn lobby(args: &DemoArgs, cluster: &Cluster, console: &Console) -> Result<Option<Lobby>, Failure> {
    let showcase = Showcase::new(&args.dir, cluster, *console);
    // `--dir` may name any consortium, but only the demo's keys may reach a browser.
    let genesis = read_genesis(&args.dir.join(Folder::GENESIS));
    if !genesis.is_ok_and(|genesis| genesis.chain.as_str() == "demo") {
        return Ok(None);
    }
    if showcase.patients().len() < MIN_PATIENTS {
        let label = console.text("sample content needs at least", "生成示例内容至少需要");
        console.note(format!("{label} --patients {MIN_PATIENTS}"));
        return Ok(None);
    }
    Lobby::start(showcase, args.port.wrapping_add(MEMBERS.len() as u16)).map(Some)
}

/// The first of `DIR`, `DIR-2`, `DIR-3` and so on without a tour or sample content.
fn untoured(dir: &Path) -> PathBuf {
    let (mut folder, mut number) = (dir.to_owned(), 1);
    while tour::has_run(&folder) || Showcase::exists(&folder) {
        number += 1;
        folder = format!("{}-{number}", dir.display()).into();
    }
    folder
}

/// Makes the consortium at the first start, and returns whether there already was one.
fn prepare(
    args: &DemoArgs,
    suite: Option<CryptoSuiteArg>,
    console: &Console,
) -> Result<bool, Failure> {
    let continued = args.dir.join(Folder::GENESIS).is_file();
    let genesis = read_genesis(&args.dir.join(Folder::GENESIS)).ok();
    let suite = CryptoSuiteArg::resolve(suite, genesis.as_ref(), console)?;
    if !continued {
        // An empty folder may exist and is removed. A folder with content stays.
        let _ = std::fs::remove_dir(&args.dir);
        let ports = free_ports(MEMBERS.len()).map_err(|error| failed(&error, console))?;
        let list = suite.setting().to_owned() + &members(args.port, &ports);
        let members = Members::parse(&list).map_err(|refusal| refused(&refusal, console))?;
        members.create(&args.dir, clock::now_ms()).map_err(|refusal| refused(&refusal, console))?;
        // Its pages are those that visitors of the demo see, also as regulators.
        let section = "\n# For visitors of the demo; otherwise only regulators' nodes watch. \
                       供演示访客查看；其他情况下仅监管机构的节点默认开启。\n[alerts]\n\
                       watch = true\n";
        add_settings(&args.dir.join(MEMBERS[0].0), section)?;
    }
    for (organisation, ..) in MEMBERS {
        trust_loopback(&Folder::new(args.dir.join(organisation)), console)?;
    }
    let hospitals = MEMBERS.iter().filter(|(_, _, role)| *role == "hospital");
    for ((organisation, ..), seed) in hospitals.zip(1..) {
        let out = args.dir.join(organisation).join(PATIENTS);
        if args.patients() > 0 && !out.exists() {
            synthesise(&out, args.patients(), seed, console).map_err(Failure::unusable)?;
        }
        name_dataset(&args.dir.join(organisation), console)?;
    }
    Ok(continued)
}

/// Lets a local browser see the synthetic data without signing in, unless the user has set that.
fn trust_loopback(folder: &Folder, console: &Console) -> Result<(), Failure> {
    let settings = folder.settings().map_err(|refusal| refused(&refusal, console))?;
    if settings.api.trust_loopback.is_some() {
        return Ok(());
    }
    let path = folder.settings_file();
    let section = "\n[api]\ntrust-loopback = true  # for the demo only 仅供演示\n";
    std::fs::read_to_string(&path)
        .and_then(|text| std::fs::write(&path, text.replacen("\n[api]\n", section, 1)))
        .map_err(|error| Failure::unusable(format!("{}: {error}", path.display())))
}

/// Adds a hospital's dataset to the settings of its node, so that the custodian makes releases of
/// it. Does so only once.
fn name_dataset(folder: &Path, console: &Console) -> Result<(), Failure> {
    let known = Folder::new(folder).settings().map_err(|refusal| refused(&refusal, console))?;
    if known.releases.is_some() || !folder.join(PATIENTS).join(TABLE).is_file() {
        return Ok(());
    }
    let key = folder.join(DATA_KEY);
    if !key.exists() {
        medveil_steward::command::key::write(&key, false)?;
    }
    add_dictionaries(folder).map_err(Failure::unusable)?;
    let section = format!(
        "\n# The demo's dataset, of which the custodian of this node makes releases. 演示数据集，\
         由本节点的托管程序生成发布。\n[releases]\nfolder = \"{CUSTODIAN}\"\nplans = \"plans\"\n\n\
         [[releases.dataset]]\nlabel = \"{VISITS}\"\npath = \"{PATIENTS}/{TABLE}\"\n\
         key = \"{DATA_KEY}\"\npatient = \"patient_id\"\n\n[[releases.genotypes]]\n\
         dataset = \"{VISITS}\"\npath = \"{PATIENTS}/{GENOTYPES}\"\n"
    );
    add_settings(folder, &section)
}

/// Confirms the tables that the demo registers, since a node releases nothing else.
pub(crate) fn add_dictionaries(folder: &Path) -> std::io::Result<()> {
    let folder = folder.join("plans/schemas");
    std::fs::create_dir_all(&folder)?;
    let write = |label| {
        std::fs::write(folder.join(format!("{label}.toml")), include_str!("dictionary.toml"))
    };
    [VISITS, "labs", "medications"].into_iter().try_for_each(write)
}

/// Adds a section to the settings of a node.
fn add_settings(folder: &Path, section: &str) -> Result<(), Failure> {
    use std::io::Write as _;
    let settings = folder.join(medveil_node::Settings::FILE);
    let append =
        || std::fs::File::options().append(true).open(&settings)?.write_all(section.as_bytes());
    append().map_err(|error: std::io::Error| {
        Failure::unusable(format!("{}: {error}", settings.display()))
    })
}

/// The list of members from which the consortium is made.
fn members(http: u16, ports: &[u16]) -> String {
    let origins: Vec<String> =
        (http..http + 7).map(|port| format!("\"http://localhost:{port}\"")).collect();
    let mut list = format!(
        "chain = \"demo\"\nepoch-length = 100\n\
         relying-party = {{ id = \"localhost\", origins = [{}] }}\n",
        origins.join(", ")
    );
    for (((organisation, name, role), port), http) in MEMBERS.iter().zip(ports).zip(http..) {
        list.push_str(&format!(
            "\n[[member]]\norganisation = \"{organisation}\"\nname = \"{name}\"\n\
             role = \"{role}\"\naddress = \"127.0.0.1:{port}\"\nhttp = \"127.0.0.1:{http}\"\n"
        ));
    }
    list
}

fn synthesise(out: &Path, patients: u64, seed: u64, console: &Console) -> Result<(), String> {
    let hospital = Hospital::new(seed).with_english_values(console.say(true, false));
    let stage = Stage::new(out, &[], false).map_err(|error| error.to_string())?;
    csv::write(stage.path(), patients, &hospital, &mut |_| {})
        .map_err(|error| error.to_string())?;
    crate::genotypes::write(stage.path(), seed).map_err(|error| error.to_string())?;
    fhir::write(stage.path(), patients, &hospital, fhir::Layout::Ndjson, &mut |_| {})
        .map_err(|error| error.to_string())?;
    stage.publish_raw_data().map_err(|error| error.to_string())
}

/// A final transaction.
struct Note {
    id: String,
    height: u64,
    index: u64,
    /// The digests of its block, as each node has it.
    digests: Vec<String>,
    latency: Duration,
}

/// Notes on the ledger, in the name of the first hospital, that its extract was captured. Waits
/// until every node has the transaction.
fn notarise(args: &DemoArgs, cluster: &Cluster, console: &Console) -> Result<Note, Failure> {
    let (organisation, ..) = MEMBERS[0];
    let first = &cluster.members[0];
    let sign = SignArgs {
        node: NodeArgs {
            node: Some(first.url()),
            account: Some(Folder::new(&first.folder).administrator_key_file()),
            ..NodeArgs::default()
        },
        genesis: Some(args.dir.join(Folder::GENESIS)),
        no_wait: false,
    };
    let signer = Signer::new(&sign, console)?;
    let extract = first.folder.join(PATIENTS).join("visits.csv");
    let content = std::fs::read(&extract).unwrap_or_default();
    let organisation = OrganisationId::new(organisation).expect("the members' names are slugs");
    let action = AuditNotarise {
        object: ObjectRef::organisation(organisation),
        step: Step::Capture,
        reason: Reason::Operations,
        details: Digest::of("medveil/demo/1", &[&content]),
    };
    let start = Instant::now();
    let answer = signer.act(action, console)?;
    let latency = start.elapsed();
    let missing =
        || Failure::unusable(console.text("invalid response from the node", "节点的回答无法解读"));
    let Included { id, height, index, .. } = answer.included.ok_or_else(missing)?;
    let mut digests = Vec::new();
    for member in &cluster.members {
        let fail = |error: medveil_client::ClientError| error.failure(console);
        let client = member.client()?;
        client.saw(height);
        let found =
            client.get_as::<Transaction>(&format!("/api/v1/transactions/{id}")).map_err(fail)?;
        if found.height != height {
            return Err(missing());
        }
        let block = client.get_as::<Block>(&format!("/api/v1/blocks/{height}")).map_err(fail)?;
        digests.push(block.digest.to_string());
    }
    if digests.iter().any(|digest| *digest != digests[0]) {
        return Err(Failure::Refused(format!("the nodes differ at height {height}: {digests:?}")));
    }
    let second = cluster.members[1].client()?;
    let evidence = second.get_evidence(&format!("/api/v1/transactions/{id}"));
    let evidence = evidence.map_err(|error| error.failure(console))?;
    medveil_steward::command::write_new(&args.dir.join(EVIDENCE), &evidence, true, false)?;
    Ok(Note { id: id.to_string(), height, index: index.into(), digests, latency })
}

/// The address of the pages. Passkeys need a host name, not an IP address.
fn pages(cluster: &Cluster) -> String {
    format!("{}/", cluster.members[0].url().replace("127.0.0.1", "localhost"))
}

fn summary(args: &DemoArgs, cluster: &Cluster, note: &Note, continued: bool) -> Value {
    let members: Vec<Value> = cluster
        .members
        .iter()
        .zip(&note.digests)
        .map(|(member, digest)| {
            json!({
                "organisation": member.organisation, "folder": member.folder, "http": member.url(),
                "pid": member.pid(),
                "height": note.height, "digest": digest,
            })
        })
        .collect();
    json!({
        "dir": args.dir, "genesis": args.dir.join(Folder::GENESIS), "continued": continued,
        "members": members,
        "transaction": {
            "id": note.id, "height": note.height, "index": note.index,
            "latency_ms": note.latency.as_millis() as u64
        },
    })
}

/// Prints the members, and commands to try.
fn show(
    args: &DemoArgs,
    cluster: &Cluster,
    note: &Note,
    continued: bool,
    console: &Console,
) -> Result<(), Failure> {
    console.print(match continued {
        true => console.text("The consortium continues:", "联盟继续运行："),
        false => console.text("A new consortium is running:", "新联盟已运行："),
    })?;
    for member in &cluster.members {
        let name = MEMBERS.iter().find(|(organisation, ..)| *organisation == member.organisation);
        // A name consists of the Chinese name, a space and the English name.
        let (zh, en) = name.and_then(|(_, name, _)| name.split_once(' ')).unwrap_or_default();
        let (id, name) = (&member.organisation, console.text(en, zh));
        console.print(format_args!("  {id:<12} {}  {name}", member.url()))?;
    }
    let (dir, height) = (args.dir.display(), note.height);
    let text = words!(
        "All seven nodes agree on block {height}. Each member's settings, keys, log and \
         synthetic patients are in {dir}. Try:",
        "七个节点对区块 {height} 达成一致。各成员的设置、密钥、日志和虚构的患者数据都在 \
         {dir} 中。可以尝试："
    )
    .into_language(console.language());
    console.print("")?;
    console.paragraph(text, 0)?;
    let (url, evidence) = (cluster.members[0].url(), args.dir.join(EVIDENCE));
    console.print(format_args!(
        "  medveil verify {} --genesis {}\n  medveil node status --node {url}\
         \n  medveil audit trail organisation/hospital-1 --node {url}",
        evidence.display(),
        args.dir.join(Folder::GENESIS).display(),
    ))
}

/// Waits for Ctrl-C. Fails if a node ends by itself.
fn wait(cluster: &mut Cluster, interrupted: &AtomicBool, console: &Console) -> Result<(), Failure> {
    console.note(console.text(
        "\nCtrl-C stops all nodes; the next start continues.",
        "\n按 Ctrl-C 停止全部节点；下次启动将继续同一条链。",
    ));
    while !interrupted.load(Ordering::SeqCst) {
        cluster.check().map_err(|error| failed(&error, console))?;
        std::thread::sleep(Duration::from_millis(100));
    }
    Ok(())
}

/// Stops the nodes and prints a message.
fn stopped(mut cluster: Cluster, args: &DemoArgs, console: &Console) -> Result<(), Failure> {
    cluster.stop_all();
    if !args.json || std::io::stderr().is_terminal() {
        let dir = args.dir.display();
        console.note(
            words!(
                "All nodes have stopped. Delete {dir} to start over.",
                "全部节点已停止。删除 {dir} 即可重新开始。"
            )
            .into_language(console.language()),
        );
    }
    Ok(())
}

fn failed(error: &ClusterError, console: &Console) -> Failure {
    match error {
        ClusterError::Folder(refusal) => refused(refusal, console),
        other => Failure::Refused(other.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use medveil_steward::console::Lang;

    use medveil_custodian::Place;

    use super::*;

    #[test]
    fn a_repeated_tour_gets_a_new_folder() {
        let parent = tempfile::tempdir().unwrap();
        for expected in ["demo", "demo-2", "demo-3"] {
            let folder = untoured(&parent.path().join("demo"));
            assert_eq!(folder, parent.path().join(expected));
            std::fs::create_dir_all(folder.join("institute-1")).unwrap();
        }
    }

    #[test]
    fn the_demos_members_make_a_network() {
        let ports: Vec<u16> = (20_000..20_007).collect();
        let members = Members::parse(&members(8080, &ports)).unwrap();
        let parent = tempfile::tempdir().unwrap();
        let made = members.create(&parent.path().join("demo"), 1_767_225_600_000).unwrap();
        assert_eq!(made.genesis.validators().validators.len(), 7);
        assert_eq!(made.folders.len(), MEMBERS.len());
        assert!(MEMBERS.iter().all(|(_, name, _)| name.contains(' ')));
    }

    #[test]
    fn a_hospital_s_node_is_told_of_its_dataset_once() {
        let ports: Vec<u16> = (20_000..20_007).collect();
        let parent = tempfile::tempdir().unwrap();
        let dir = parent.path().join("demo");
        Members::parse(&members(8080, &ports)).unwrap().create(&dir, 1_767_225_600_000).unwrap();
        let (console, folder) = (Console::new(Some(Lang::En)), dir.join("hospital-1"));
        name_dataset(&folder, &console).unwrap();
        assert_eq!(Folder::new(&folder).settings().unwrap().releases, None, "there are no data");
        std::fs::create_dir(folder.join(PATIENTS)).unwrap();
        std::fs::write(folder.join(PATIENTS).join(TABLE), "visit_id,patient_id\n").unwrap();
        name_dataset(&folder, &console).unwrap();
        let text = std::fs::read_to_string(folder.join("node.toml")).unwrap();
        let releases = Folder::new(&folder).settings().unwrap().releases.unwrap().within(&folder);
        let Place::Folder(table) = &releases.datasets[0].path else {
            panic!("it is not in a bucket")
        };
        assert!(releases.datasets[0].key.is_file() && table.is_file());
        name_dataset(&folder, &console).unwrap();
        assert_eq!(std::fs::read_to_string(folder.join("node.toml")).unwrap(), text);
    }
}
