//! `medveil syndromes`: counts syndromes in the messages of a hospital.

use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::sync::Arc;

use axum::Router;
use axum::body::Bytes;
use axum::extract::{ConnectInfo, DefaultBodyLimit, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use axum::routing::post;
use chrono::TimeDelta;
use clap::Args;
use medveil_steward::args::RunArgs;
use medveil_steward::command::{job, left_out, random};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_steward::signals::interruptible;
use medveil_syndromes::acknowledgement::Answer;
use medveil_syndromes::counts::{Counts, Named};
use medveil_syndromes::intake::Intake;
use medveil_syndromes::noise::Noise;
use medveil_syndromes::stream::{Report, Settings, Stream, StreamError};
use serde_json::{Value, json};

use super::consortium::references::IdOrLabel;
use super::outbreaks::read_map;
use super::syndromes_sender::Sender;
use super::{syndromes_clock, syndromes_contract};
use crate::node_args::NodeArgs;

/// `medveil syndromes`.
#[derive(Args, Debug)]
pub struct SyndromesArgs {
    /// The address for HL7 v2 messages (MLLP)
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:2575")]
    pub listen: SocketAddr,
    /// The address for FHIR messages (HTTP)
    #[arg(long, value_name = "ADDRESS")]
    pub fhir: Option<SocketAddr>,
    /// The folder for the counts and the page
    #[arg(long, value_name = "DIR")]
    pub out: PathBuf,
    /// Baseline counts from earlier years (date, district, syndrome, cases)
    #[arg(long = "baseline", value_name = "FILE")]
    pub past: Vec<PathBuf>,
    /// The borders of districts, in GeoJSON: the page gets a map for each syndrome
    #[arg(long, value_name = "FILE")]
    pub map: Option<PathBuf>,
    /// Send the counts to the recipients of this public-health contract, while it is in force; it
    /// sets the minimum group size and privacy budget
    #[arg(long, value_name = "OWNER/LABEL")]
    pub contract: Option<IdOrLabel>,
    /// The hospital's node.
    #[command(flatten)]
    pub node: NodeArgs,
    /// The minimum number of patients in a reported group
    #[arg(
        long = "min-patients", value_name = "N", default_value_t = 5,
        value_parser = clap::value_parser!(u64).range(2..=1000)
    )]
    pub fewest: u64,
    /// Report differentially private counts instead of groups, with this epsilon per patient and
    /// day
    #[arg(long, value_name = "E", requires = "districts", conflicts_with = "fewest")]
    pub epsilon: Option<f64>,
    /// With --epsilon: the districts to report, by name or code; all others count as unknown
    #[arg(long, value_name = "NAMES", value_delimiter = ',', requires = "epsilon")]
    pub districts: Vec<String>,
    /// With --epsilon: the reporting period in hours; longer periods give less noisy daily totals
    #[arg(long, value_name = "N", default_value_t = 1, requires = "epsilon")]
    pub hours: u8,
    /// Minutes without a message before a sender is reported as stopped
    #[arg(
        long = "idle-timeout", value_name = "MINUTES", default_value_t = 30,
        value_parser = clap::value_parser!(i64).range(1..=10_080)
    )]
    pub silence: i64,
    /// How tables are read.
    #[command(flatten)]
    pub run: RunArgs,
}

/// Counts until the program is stopped.
pub fn run(args: &SyndromesArgs, console: &Console) -> Result<(), Failure> {
    let stop = medveil_steward::signals::service();
    let paused = Arc::default();
    let noise = args.epsilon.map(|epsilon| Noise::new(epsilon, args.hours, &args.districts));
    let noise = noise.transpose().map_err(Failure::unusable)?;
    let epsilon = noise.as_ref().map(|noise| noise.epsilon().micros());
    let contract = args.contract.map(|id| {
        let paused = Arc::clone(&paused);
        syndromes_contract::follow(id, &args.node, args.fewest, epsilon, paused, *console)
    });
    let contract = contract.transpose()?;
    let fewest = contract.map_or(args.fewest, |(_, fewest)| fewest);
    let stream = Stream::open(Settings {
        folder: args.out.clone(),
        fewest,
        noise,
        silence: TimeDelta::minutes(args.silence),
        language: console.language(),
        random: *random()?,
        now: syndromes_clock::now,
        past: past(args, console)?,
        map: args.map.as_deref().map(read_map).transpose()?,
        held: paused,
    });
    let mut stream = stream.map_err(failed)?;
    if let Some((contract, _)) = contract {
        let (client, outbox) = (args.node.client()?, stream.outbox().map_err(failed)?);
        let (sender, console) = (Sender { client, contract, epsilon, outbox }, *console);
        // It ends with the program.
        std::thread::spawn(move || sender.run(&console));
    }
    let fail = |address: SocketAddr| move |error| Failure::unusable(format!("{address}: {error}"));
    let listener = TcpListener::bind(args.listen).map_err(fail(args.listen))?;
    let address = listener.local_addr().map_err(fail(args.listen))?;
    // It ends with the program.
    let _fhir = args.fhir.map(|address| serve(address, stream.intake(), console)).transpose()?;
    // For programs that asked for any free port.
    console.print(address)?;
    console.note(console.text(
        &format!(
            "Open {} in a browser. Ctrl-C ends the program; nothing that was acknowledged is lost.",
            args.out.join("office").join("index.html").display()
        ),
        &format!(
            "请在浏览器中打开 {}。按 Ctrl-C 结束程序；已确认的消息不会丢失。",
            args.out.join("office").join("index.html").display()
        ),
    ));
    let own = *console;
    let report: Report = Arc::new(move |words| own.note(own.text(&words.en, &words.zh)));
    let counted = stream.run(listener, &stop, &report).map_err(failed)?;
    console.note(format_args!("{counted} {}", console.text("visits counted", "次就诊已计入")));
    Ok(())
}

/// Reads the counts of earlier years.
fn past(args: &SyndromesArgs, console: &Console) -> Result<Counts, Failure> {
    if args.past.is_empty() {
        return Ok(Counts::default());
    }
    let cancelled = interruptible();
    let job = job(&args.run, &cancelled, &|_| ());
    let mut report = medveil_deid_core::input::ReadReport::default();
    let counts = left_out::naming_skipped(console, || {
        Counts::read(&args.past, &Named::default(), &job, &mut report)
    });
    console.report(&report);
    let counts = counts.map_err(Failure::invalid)?;
    if counts.weekly {
        return Err(Failure::unusable(
            console.text("--baseline needs counts by day", "--baseline 需要按日的计数"),
        ));
    }
    Ok(counts)
}

fn failed(error: StreamError) -> Failure {
    Failure::unusable(error)
}

/// The longest message of FHIR.
const LONGEST: usize = 4 << 20;

/// Takes messages of FHIR over HTTP.
fn serve(
    address: SocketAddr,
    intake: Arc<Intake>,
    console: &Console,
) -> Result<tokio::runtime::Runtime, Failure> {
    let fail = |error: std::io::Error| Failure::unusable(format!("{address}: {error}"));
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .max_blocking_threads(64)
        .enable_all()
        .build()
        .map_err(fail)?;
    let listener = runtime.block_on(tokio::net::TcpListener::bind(address)).map_err(fail)?;
    let bound = listener.local_addr().map_err(fail)?;
    let routes = Router::new()
        .route("/", post(take))
        .route("/$process-message", post(take))
        .layer(DefaultBodyLimit::max(LONGEST))
        .with_state(intake);
    let service = routes.into_make_service_with_connect_info::<SocketAddr>();
    runtime.spawn(async move { axum::serve(listener, service).await });
    console.note(format_args!("FHIR: http://{bound}/$process-message"));
    Ok(runtime)
}

async fn take(
    State(intake): State<Arc<Intake>>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    body: Bytes,
) -> Response {
    let Ok(bundle) = serde_json::from_slice::<Value>(&body) else {
        return outcome(StatusCode::BAD_REQUEST, "the body is not JSON");
    };
    if bundle["resourceType"] != "Bundle" {
        return outcome(StatusCode::BAD_REQUEST, "a message is a Bundle");
    }
    // FHIR messaging allows only a response message or an empty body after success.
    let is_message = bundle["entry"][0]["resource"]["resourceType"] == "MessageHeader";
    // The disk is waited for.
    let taken = move || intake.fhir(&bundle, &peer.ip().to_string()).wait().1;
    match tokio::task::spawn_blocking(taken).await {
        Ok(Answer::Accepted) if is_message => StatusCode::OK.into_response(),
        Ok(Answer::Accepted) => outcome(StatusCode::OK, "accepted"),
        Ok(Answer::Fault(fault)) => outcome(StatusCode::UNPROCESSABLE_ENTITY, fault),
        Ok(Answer::Rejected(fault)) => outcome(StatusCode::SERVICE_UNAVAILABLE, fault),
        Err(_) => outcome(StatusCode::INTERNAL_SERVER_ERROR, "the message cannot be read"),
    }
}

/// An OperationOutcome.
fn outcome(status: StatusCode, text: &str) -> Response {
    let severity = if status.is_success() { "information" } else { "error" };
    let code = match status {
        StatusCode::OK => "informational",
        StatusCode::SERVICE_UNAVAILABLE => "transient",
        _ => "invalid",
    };
    let issue = json!([{ "severity": severity, "code": code, "diagnostics": text }]);
    let outcome = json!({ "resourceType": "OperationOutcome", "issue": issue });
    (status, [(header::CONTENT_TYPE, "application/fhir+json")], outcome.to_string()).into_response()
}
