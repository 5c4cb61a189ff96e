//! `medveil vitals watch`: requests access on the ledger, and opens the gateway's stream.

use std::io::{BufRead as _, BufReader, Read as _};
use std::net::IpAddr;
use std::sync::mpsc::sync_channel;
use std::time::{Duration, Instant};

use clap::Args;
use medveil_client::Client;
use medveil_ledger::action::AccessRequest;
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::{Request, Subject};
use medveil_ledger::vocabulary::DataClass;
use medveil_ledger::{AccessId, DatasetId, ReleaseId, RequestId};
use medveil_node::clock;
use medveil_protocol::{Record, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_vitals::permit::ViewingRefusal;
use medveil_vitals::ticket::Ticket;
use serde_json::{Value, json};

use super::super::output::{get, text};
use super::refused;
use crate::command::consortium::labels;
use crate::node_failure::{IntoFailure as _, unusable};
use crate::signer::{SignArgs, Signer};

/// `medveil vitals watch`.
#[derive(Args, Debug)]
pub struct WatchArgs {
    /// A granted request about one patient, with the class `vital-signs`
    pub request: RequestId,
    /// The gateway of the patient's hospital
    #[arg(long, value_name = "URL")]
    pub gateway: String,
    /// Print the readings as they come, one JSON object a line, instead of the page's address
    #[arg(long, conflicts_with = "json")]
    pub stream: bool,
    /// The account that made the request.
    #[command(flatten)]
    pub sign: SignArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// The time within which a viewing must begin, in milliseconds.
const TICKET_MS: u64 = 300_000;

/// How long the hospital's release is waited for, and the next line of a viewing.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The longest line of a viewing.
const LINE: u64 = 4096;

pub(super) fn run(args: &WatchArgs, console: &Console) -> Result<(), Failure> {
    let gateway = Client::new(&args.gateway).map_err(Failure::unusable)?;
    if args.gateway.strip_prefix("http://").is_some_and(|place| !is_here(place)) {
        return Err(Failure::unusable(
            console.text("a remote gateway needs https://", "其他机器上的网关须使用 https://"),
        ));
    }
    let signer = Signer::new(&SignArgs { no_wait: false, ..args.sign.clone() }, console)?;
    // All possible checks come before the access, since the patient sees each one as a viewing.
    let about = get::<Value>(&gateway, "/about", console)?;
    let dataset = about["dataset"].as_str().and_then(|dataset| dataset.parse().ok());
    let dataset = dataset.filter(|_| about["chain"] == json!(signer.chain())).ok_or_else(|| {
        refused(console, "this gateway does not belong to the consortium", "这不是本联盟的网关")
    })?;
    let (release, version) = release(&signer, args.request, dataset, console)?;
    let granted =
        signer.act(AccessRequest { release, version, keys: Default::default() }, console)?;
    let access = AccessId(granted.id.0);
    let until_ms = clock::now_ms() + TICKET_MS;
    let signature = signer.sign_digest(Ticket::digest(signer.chain(), access, until_ms));
    let signature = signature.map_err(|refusal| unusable(&refusal, console))?;
    let ticket = Ticket { access, until_ms, key: signer.public_key(), signature }.to_string();
    if args.stream {
        return stream(gateway, ticket, console);
    }
    let page = format!("{}/#{ticket}", args.gateway.trim_end_matches('/'));
    if args.json {
        return console.json(&json!({ "access": access, "page": page, "ticket": ticket }));
    }
    console.note(console.text(
        "Open this address in a browser within five minutes. It works once; give it to nobody.",
        "请在五分钟内用浏览器打开以下地址。该地址仅可使用一次，请勿交给他人。",
    ));
    console.print(page)
}

/// Whether `HOST:PORT` is this machine.
fn is_here(place: &str) -> bool {
    let place = place.trim_end_matches('/');
    let host = place.rsplit_once(':').map_or(place, |(host, _)| host).trim_matches(['[', ']']);
    host == "localhost" || host.parse().is_ok_and(|address: IpAddr| address.is_loopback())
}

/// The release of the dataset for a request, with its version, once the hospital has posted it.
fn release(
    signer: &Signer,
    id: RequestId,
    dataset: DatasetId,
    console: &Console,
) -> Result<(ReleaseId, u64), Failure> {
    let (release, start) = (ReleaseId::derive(id, dataset), Instant::now());
    loop {
        let found = get::<Record<Request>>(signer.client(), &paths::request(id), console)?;
        let (ask, status) = (&found.value.ask, found.value.status.name());
        let is_of_one = matches!(ask.subject, Subject::Patient { .. });
        if !(is_of_one
            && ask.classes.contains(&DataClass::VitalSigns)
            && ask.datasets.contains(&dataset))
        {
            let words = ViewingRefusal::Scope {}.words();
            return Err(refused(console, &words.en, &words.zh));
        }
        match signer.client().get_as::<Record<Release>>(&paths::release(release)) {
            Ok(found) => return Ok((release, found.version)),
            Err(error) if !error.is_not_found() => return Err(error.failure(console)),
            Err(_) if status == "granted" && start.elapsed() < TIMEOUT => {
                std::thread::sleep(Duration::from_millis(200));
            }
            Err(_) => {
                let none = console.text(
                    "the hospital has released nothing for it; the dataset must have a record of \
                     the patient",
                    "医院尚未就此发布数据；数据集中须有该患者的记录",
                );
                let status = labels::REQUEST.label(status, console);
                return Err(Failure::Refused(format!("request/{id} ({status}): {none}")));
            }
        }
    }
}

/// Prints the lines of a viewing. Its end is a refusal, whatever the reason.
fn stream(gateway: Client, ticket: String, console: &Console) -> Result<(), Failure> {
    let (sender, lines) = sync_channel(64);
    // On a thread of its own, so that a connection that has died in silence is noticed.
    std::thread::spawn(move || {
        let mut reader = BufReader::new(gateway.follow("/viewings", &ticket).ok()?);
        loop {
            let mut line = String::new();
            reader.by_ref().take(LINE).read_line(&mut line).ok()?;
            if sender.send(serde_json::from_str::<Value>(&line).ok()?).is_err() {
                return Some(());
            }
        }
    });
    while let Ok(line) = lines.recv_timeout(TIMEOUT) {
        // Not `Console::print`: when nobody reads any more, the viewing must end.
        if std::io::Write::write_all(&mut std::io::stdout(), format!("{line}\n").as_bytes())
            .is_err()
        {
            return Ok(());
        }
        if line["type"] == "end" {
            let said = |field: &str| text(line[field].as_str()).replace(char::is_control, " ");
            return Err(Failure::Refused(format!(
                "{} ({})",
                said(console.text("en", "zh")),
                said("name")
            )));
        }
    }
    Err(Failure::unusable(
        console.text("the connection to the gateway is lost", "与网关的连接已断开"),
    ))
}
