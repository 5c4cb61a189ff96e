//! `medveil bench vitals`: the time from a device's message to the doctor, and from a withdrawal to
//! the end of the viewing.
//!
//! Four nodes, the gateway and the doctor's command run as processes of their own. All devices are
//! one patient's, so one viewing carries the whole load. A reading's time is the moment at which it
//! was due, so a sender that falls behind counts against the figure.

use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use clap::Args;
use medveil_client::Client;
use medveil_commands::command::consortium::output::{get, text};
use medveil_commands::command::consortium::request::whole_query;
use medveil_commands::node_failure::IntoFailure as _;
use medveil_commands::signer::Signer;
use medveil_ledger::action::{
    ConsentGrant, ConsentWithdraw, ContractPublish, PatientEnrol, RequestSubmit,
};
use medveil_ledger::state::request::{Ask, Subject};
use medveil_ledger::template::{Particulars, Template};
use medveil_ledger::vocabulary::{
    Commerce, DataClass, Effect, Provision, Provisions, Purpose, Recipients,
};
use medveil_ledger::{
    AccountId, ConsentId, ContractId, DatasetId, Digest, OrganisationId, ReleaseId, RequestId,
    SigningKey, Slug,
};
use medveil_node::clock::now_ms;
use medveil_protocol::enrolment::Code;
use medveil_protocol::{Committee, Event, List};
use medveil_steward::command::plan_file::load_plan;
use medveil_steward::command::random;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_vitals::message::Reading;
use medveil_vitals::sealing;
use medveil_vitals::sign::SIGNS;
use medveil_words::words;
use serde_json::{Value, json};

use super::ledger::members::{Network, Plan};
use super::release::{add_visits, set, signer, wait_until};

/// `medveil bench vitals`.
#[derive(Args, Debug)]
pub struct BenchArgs {
    /// Messages a second
    #[arg(
        long, value_name = "N", default_value_t = 200,
        value_parser = clap::value_parser!(u64).range(8..=8000)
    )]
    pub rate: u64,
    /// Seconds until the patient withdraws
    #[arg(
        long, value_name = "N", default_value_t = 30,
        value_parser = clap::value_parser!(u64).range(1..=3600)
    )]
    pub seconds: u64,
    /// A folder for the network, which is removed afterwards [default: the system's]
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// The members that own the patient and that look.
const HOSPITAL: usize = 0;
const DOCTOR: usize = 1;

/// The number of devices, each with a connection.
const DEVICES: u64 = 8;

/// The time limit for a message, and for the doctor to get the last reading.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A patient who has permitted the doctor's granted request.
struct Scene {
    patient: Signer,
    consent: ConsentId,
    request: RequestId,
    dataset: DatasetId,
}

/// The observations of the viewing. Times are in milliseconds since 1970.
struct Seen {
    /// The number of readings that were acknowledged.
    sent: u64,
    /// The time of each reading, and when it reached the doctor.
    shown: Vec<(u64, u64)>,
    /// When the measured load ended, and when the withdrawal was final.
    until_ms: u64,
    withdrawn_ms: u64,
    /// The reason of the end, and its time.
    end: (String, u64),
}

/// A process that ends when this is dropped.
struct Process(Child, BufReader<ChildStdout>);

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

/// Runs the benchmark.
pub fn run(args: &BenchArgs, console: &Console) -> Result<(), Failure> {
    let folder = match &args.dir {
        Some(dir) => tempfile::tempdir_in(dir),
        None => tempfile::tempdir(),
    };
    let folder = folder.map_err(Failure::unusable)?;
    console.note(console.text("four nodes start ...", "四个节点正在启动……"));
    let plan = Plan { count: 4, epoch_length: 1000, threads: 2, ..Plan::default() };
    let (mut network, _) = Network::start(folder.path(), &plan)?;
    measure(&mut network, args, console).inspect_err(|_| network.save_logs(console))
}

fn measure(network: &mut Network, args: &BenchArgs, console: &Console) -> Result<(), Failure> {
    let scene = scene(network, console)?;
    let (patient, dataset) = (scene.patient.account(), scene.dataset);
    let pair = |number| {
        let line = format!("vitals pair device-{number} --patient {patient} --dir vitals");
        start(network, HOSPITAL, &line)?.line()
    };
    let tokens: Vec<String> = (0..DEVICES).map(pair).collect::<Result<_, _>>()?;
    let serve = format!("vitals serve --dir vitals --dataset {dataset} --listen 127.0.0.1:0");
    let mut gateway = start(network, HOSPITAL, &serve)?;
    let address = gateway.line()?;
    let watch = format!("vitals watch {} --gateway {address} --stream", scene.request);
    let mut doctor = start(network, DOCTOR, &watch)?;
    doctor.line()?;
    console.note(console.text("devices send ...", "设备正在发送……"));
    let seen = watched(doctor, &address, &tokens, &scene, args, console)?;
    let pid = rustix::process::Pid::from_child(&gateway.0);
    rustix::process::kill_process(pid, rustix::process::Signal::TERM).map_err(Failure::unusable)?;
    gateway.0.wait().map_err(Failure::unusable)?;
    let sealed = in_custody(network)?;
    let events = format!("/api/v1/events?about=account/{patient}&limit=500");
    let events = get::<List<Event>>(scene.patient.client(), &events, console)?;
    let is_use = |event: &&Event| event.kind == "access.granted";
    let uses = events.items.iter().filter(is_use).count();
    report(args, &seen, sealed, uses, console)
}

/// Lets the devices send and the doctor look, until the patient has withdrawn.
fn watched(
    mut doctor: Process,
    address: &str,
    tokens: &[String],
    scene: &Scene,
    args: &BenchArgs,
    console: &Console,
) -> Result<Seen, Failure> {
    let (stop, caught_up) = (&AtomicBool::new(false), &AtomicBool::new(false));
    let (from_ms, rate) = (now_ms(), args.rate);
    let until_ms = from_ms + 1000 * args.seconds;
    let pid = rustix::process::Pid::from_child(&doctor.0);
    let look = move || -> Result<_, Failure> {
        let (mut shown, mut measured) = (Vec::new(), 0);
        loop {
            let line: Value = serde_json::from_str(&doctor.line()?).map_err(Failure::unusable)?;
            match (line["type"].as_str(), line["time_ms"].as_u64()) {
                (Some("reading"), Some(time_ms)) => {
                    shown.push((time_ms, now_ms()));
                    measured += u64::from(time_ms < until_ms);
                    caught_up.store(measured >= rate * args.seconds, SeqCst);
                }
                (Some("end"), _) => return Ok((shown, (text(line["name"].as_str()), now_ms()))),
                _ => {}
            }
        }
    };
    let send = move |device: u64, token: &str| -> Result<u64, Failure> {
        let (client, bearer, mut sent) =
            (Client::new(address).map_err(Failure::unusable)?, format!("Bearer {token}"), 0);
        while !stop.load(SeqCst) {
            let due_ms = from_ms + (sent * DEVICES + device) * 1000 / rate;
            std::thread::sleep(Duration::from_millis(due_ms.saturating_sub(now_ms())));
            let hundredths = 6_000 + 100 * (sent % 30) as i64;
            let reading = Reading { sign: &SIGNS[0], hundredths, time_ms: due_ms as i64 };
            let (body, header) = (reading.observation().to_string(), ("authorization", &*bearer));
            let taken = client.send("POST", "/fhir/Observation", header, body.as_bytes(), TIMEOUT);
            taken.map_err(|error| error.failure(console))?;
            sent += 1;
        }
        Ok(sent)
    };
    std::thread::scope(|scope| {
        let doctor = scope.spawn(look);
        let each =
            (0..).zip(tokens).map(|(device, token)| scope.spawn(move || send(device, token)));
        let devices: Vec<_> = each.collect();
        let wait = |is_done: &dyn Fn() -> bool, limit_ms: u64| {
            while !is_done() && !doctor.is_finished() && now_ms() < limit_ms {
                std::thread::sleep(Duration::from_millis(10));
            }
        };
        wait(&|| caught_up.load(SeqCst), until_ms + TIMEOUT.as_millis() as u64);
        // The devices go on sending until the viewing has ended.
        let withdrawn = scene.patient.act(ConsentWithdraw { consent: scene.consent }, console);
        let withdrawn_ms = now_ms();
        wait(&|| false, withdrawn_ms + TIMEOUT.as_millis() as u64);
        stop.store(true, SeqCst);
        let panicked = "no thread of the benchmark panics";
        let sent = devices.into_iter().map(|device| device.join().expect(panicked));
        let sent = sent.sum::<Result<u64, _>>();
        if !doctor.is_finished() {
            // The doctor's process must end, or its thread does not.
            let _ = rustix::process::kill_process(pid, rustix::process::Signal::KILL);
        }
        withdrawn?;
        let (shown, end) = doctor.join().expect(panicked)?;
        Ok(Seen { sent: sent?, shown, until_ms, withdrawn_ms, end })
    })
}

fn report(
    args: &BenchArgs,
    seen: &Seen,
    sealed: u64,
    uses: usize,
    console: &Console,
) -> Result<(), Failure> {
    let measured = seen.shown.iter().filter(|(time_ms, _)| *time_ms < seen.until_ms);
    let mut delays: Vec<u64> = measured.map(|(time, came)| came.saturating_sub(*time)).collect();
    delays.sort_unstable();
    let at = |percent: usize| delays.get(delays.len().saturating_sub(1) * percent / 100).copied();
    let [p50, p99, max] = [50, 99, 100].map(|percent| at(percent).unwrap_or(0));
    let (messages, shown, sent) = (args.rate * args.seconds, delays.len() as u64, seen.sent);
    let after = seen.shown.iter().filter(|(time_ms, _)| *time_ms > seen.withdrawn_ms).count();
    let (end, end_ms) = (&seen.end.0, seen.end.1.saturating_sub(seen.withdrawn_ms));
    match args.json {
        true => console.json(&json!({
            "messages": messages, "a_second": args.rate, "shown": shown,
            "chart_ms": { "p50": p50, "p99": p99, "max": max },
            "end": end, "end_ms": end_ms, "shown_after_withdrawal": after,
            "sent": sent, "sealed": sealed, "uses": uses,
        })),
        false => console.print(
            words!(
                "{shown} of {messages} readings shown, {} a second\nmessage to the doctor: p50 \
                 {p50} ms, p99 {p99} ms, max {max} ms (asked: p99 under 5000 ms)\nwithdrawal to \
                 the end ({end}): {end_ms} ms; later readings shown: {after}\nuses on the \
                 patient's trail: {uses}; taken out of custody again: {sealed} of {sent} readings",
                "{messages} 条读数中显示 {shown} 条，每秒 {} 条\n\
                 从消息到医生：p50 {p50} ms，p99 {p99} ms，最长 {max} ms（要求 p99 低于 5000 ms）\n\
                 从撤回到结束（{end}）：{end_ms} ms；其后显示的读数：{after}\n\
                 患者轨迹中的使用记录：{uses}；{sent} 条读数中有 {sealed} 条可从托管取回",
                args.rate
            )
            .in_language(console.language()),
        ),
    }?;
    match (shown, end.as_str(), after, sealed, uses) == (messages, "vitals.withdrawn", 0, sent, 1) {
        true => Ok(()),
        false => Err(medveil_commands::command::consortium::vitals::refused(
            console,
            "the viewing was not as it must be",
            "查看过程不符合要求",
        )),
    }
}

/// Takes all batches out of custody again, and counts their readings.
fn in_custody(network: &Network) -> Result<u64, Failure> {
    let home = &network.members()[HOSPITAL].folder;
    let sealed =
        medveil_vitals::store::Store::open(&home.join("vitals")).and_then(|it| it.sealed());
    let mut readings = 0;
    for sealing::Batch { label, .. } in sealed.map_err(Failure::unusable)?.0 {
        start(network, HOSPITAL, &format!("vault get {label} --out {label}.tar"))?.line()?;
        let (bundle, folder) = (home.join(format!("{label}.tar")), home.join(label.as_str()));
        medveil_custodian::bundle::unpack(&bundle, &folder).map_err(Failure::unusable)?;
        let file = std::fs::File::open(folder.join(sealing::FILE)).map_err(Failure::unusable)?;
        readings += BufReader::new(file).split(b'\n').count() as u64;
    }
    Ok(readings)
}

/// Starts a command of a member's administrator, in the member's folder.
fn start(network: &Network, member: usize, line: &str) -> Result<Process, Failure> {
    let member = &network.members()[member];
    let mut child = Command::new(std::env::current_exe().map_err(Failure::unusable)?)
        .args(line.split(' '))
        .args(["--account", "keys/administrator.key", "--node", &member.url()])
        .current_dir(&member.folder)
        .stdout(Stdio::piped())
        .spawn()
        .map_err(Failure::unusable)?;
    let lines = BufReader::new(child.stdout.take().expect("it was piped"));
    Ok(Process(child, lines))
}

impl Process {
    /// The next line that it prints.
    fn line(&mut self) -> Result<String, Failure> {
        let mut line = String::new();
        match self.1.read_line(&mut line).map_err(Failure::unusable)? {
            0 => Err(Failure::unusable("a command of the benchmark has ended early")),
            _ => Ok(line.trim_end().to_owned()),
        }
    }
}

/// Gives the hospital a dataset with a patient, who permits the doctor's request.
fn scene(network: &mut Network, console: &Console) -> Result<Scene, Failure> {
    for index in 0..network.count {
        wait_until(network, "the committee", |network| {
            let committee = network.client(index)?.get_as::<Committee>("/api/v1/committee");
            Ok(committee.is_ok_and(|committee| committee.has_share).then_some(()))
        })?;
    }
    let name = |index: usize| network.members()[index].organisation.parse::<OrganisationId>();
    let (owner, recipient) = (name(HOSPITAL), name(DOCTOR));
    let (owner, recipient) =
        (owner.map_err(Failure::unusable)?, recipient.map_err(Failure::unusable)?);
    let (chain, home) = (network.genesis.chain_id(), network.members()[HOSPITAL].folder.clone());
    let id = records(&home)?;
    network.kill(HOSPITAL)?;
    network.run(HOSPITAL)?;
    let label = Slug::new("visits").expect("a slug");
    let dataset = DatasetId::derive(chain, owner, label);
    let posted = |network: &mut Network, path: String| {
        wait_until(network, &path, |network| Ok(network.client(HOSPITAL)?.get(&path).ok()))
    };
    posted(network, format!("/api/v1/datasets/{dataset}"))?;

    let (hospital, now_ms) = (signer(network, HOSPITAL)?, network.genesis.time_ms);
    let until_ms = now_ms + 86_400_000;
    let invite = format!("patient invite --record {id} --dir . --code-out code.txt");
    start(network, HOSPITAL, &invite)?.line()?;
    let code = std::fs::read_to_string(home.join("code.txt")).map_err(Failure::unusable)?;
    let code: Code = code.trim().parse().map_err(Failure::unusable)?;
    let (handle, wallet) =
        (AccountId::derive(chain, &code.key().public()), SigningKey::ed25519(*random()?));
    let invited = Signer::of(network.client(HOSPITAL)?, chain, code.key(), handle);
    invited.act(PatientEnrol { wallet: wallet.public() }, console)?;
    let patient = Signer::of(network.client(HOSPITAL)?, chain, wallet, handle);
    let provision = Provision {
        effect: Effect::Permit,
        purposes: set([Purpose::TeleConsultation])?,
        recipients: Recipients::new([], [recipient]).map_err(Failure::unusable)?,
        classes: set([DataClass::Encounters, DataClass::VitalSigns])?,
        commerce: Commerce::Excluded,
        study: None,
        from_ms: now_ms,
        until_ms,
    };
    let paper = Digest::of("medveil/bench-approval/1", &[b"approved"]);
    let provisions = Provisions::new(vec![provision]).map_err(Failure::unusable)?;
    patient.act(ConsentGrant { patient: handle, number: 1, provisions, form: paper }, console)?;
    let terms = Template::TeleConsultation.terms(&Particulars {
        owner,
        datasets: set([dataset])?,
        plan: Digest(load_plan("tele-consultation")?.digest()),
        ethics: paper,
        now_ms,
        committee: set([])?,
    });
    hospital.act(ContractPublish { label, revision: 1, terms }, console)?;
    let ask = Ask {
        contract: ContractId::derive(chain, owner, label),
        revision: 1,
        datasets: set([dataset])?,
        purposes: set([Purpose::TeleConsultation])?,
        classes: set([DataClass::Encounters, DataClass::VitalSigns])?,
        commercial: false,
        undertakings: set([])?,
        ethics: None,
        abroad: None,
        subject: Subject::Patient { patient: handle, salt: None },
        query: whole_query(),
        epsilon: 0,
    };
    let submitted = signer(network, DOCTOR)?.act(RequestSubmit { ask }, console)?;
    let request = RequestId(submitted.id.0);
    posted(network, format!("/api/v1/releases/{}", ReleaseId::derive(request, dataset)))?;
    Ok(Scene { patient, consent: ConsentId::derive(chain, handle, 1), request, dataset })
}

/// Makes the hospital's visits and their settings. Returns the id of a patient who has one.
fn records(home: &Path) -> Result<String, Failure> {
    add_visits(home, 20)?;
    let visits = std::fs::read_to_string(home.join("extract/visits.csv"));
    let visits = visits.map_err(Failure::unusable)?;
    let id = visits.lines().nth(1).and_then(|visit| visit.split(',').nth(1));
    id.map(str::to_owned).ok_or_else(|| Failure::unusable("the hospital has no visits"))
}
