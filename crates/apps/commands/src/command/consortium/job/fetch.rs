//! `medveil job fetch`.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use clap::Args;
use medveil_client::Client;
use medveil_custodian::joint::{Parcel, ParcelError};
use medveil_ledger::RequestId;
use medveil_ledger::state::job::{Answered, Job, JobEnd};
use medveil_ledger::state::organisation::Organisation;
use medveil_ledger::state::request::Request;
use medveil_protocol::{Record, paths};
use medveil_run::Stage;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::super::arguments::parse_span;
use super::super::output::get;
use super::super::request::reason;
use super::super::secret_file;
use super::submit::secret_of;
use super::{SECRET, in_words, in_words_with_pauses, names, stage};
use crate::command::consortium::labels;
use crate::command::omop::shares::Statement;
use crate::node_args::NodeArgs;
use crate::node_failure::IntoFailure as _;

/// `medveil job fetch`.
#[derive(Args, Debug)]
pub struct FetchJobArgs {
    /// The job's id
    pub job: RequestId,
    /// The folder for the answer
    #[arg(long)]
    pub out: PathBuf,
    /// The file that `job submit` wrote [default: job-ID.secret]
    #[arg(long, value_name = "FILE")]
    pub secret: Option<PathBuf>,
    /// Wait this long for the job to end, such as 10m
    #[arg(long, value_name = "SPAN", value_parser = parse_span)]
    pub wait: Option<u64>,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// The node to connect to.
    #[command(flatten)]
    pub node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// The pause between two looks at a job.
const INTERVAL: Duration = Duration::from_millis(250);

pub(super) fn run(args: &FetchJobArgs, console: &Console) -> Result<(), Failure> {
    let (client, id) = (args.node.client()?, args.job);
    let secret = args.secret.clone().unwrap_or_else(|| secret_of(Path::new(""), id));
    // A missing secret is told before the waiting.
    secret_file::read(&secret, SECRET)?;
    let within = Duration::from_millis(args.wait.unwrap_or(0));
    let found = answered(&client, id, within, console)?;
    fetch(&client, &found, &secret, &args.out, args.overwrite, console)?;
    let job = &found.value;
    if args.json {
        return console.json(&json!({
            "job": id, "out": args.out, "height": found.height, "rounds": job.round,
            "hospitals": names(&job.hospitals), "dropped": job.dropped,
            "output": recorded(job, console)?.output,
        }));
    }
    console.print(format_args!("{}: {}", args.out.display(), in_words(job, console)))
}

/// The ledger's record of a job's answer.
fn recorded<'a>(job: &'a Job, console: &Console) -> Result<&'a Answered, Failure> {
    match &job.end {
        Some(JobEnd::Answered(answered)) => Ok(answered),
        _ => Err(Failure::unusable(in_words(job, console))),
    }
}

/// Waits for the answer of a job. Returns its record as the node shows it.
///
/// # Errors
/// The job has no answer, or none within the time.
pub fn answered(
    client: &Client,
    id: RequestId,
    within: Duration,
    console: &Console,
) -> Result<Record<Job>, Failure> {
    let (start, mut was_held) = (Instant::now(), false);
    loop {
        // The request is read first, since it ends with the answer.
        let request = get::<Record<Request>>(client, &paths::request(id), console)?;
        let found = get::<Record<Job>>(client, &paths::job(id), console)?;
        let (decision, job) = (&request.value.status, &found.value);
        let why = match (stage(job), decision.name()) {
            ("answered", _) => return Ok(found),
            ("failed", _) => in_words(job, console),
            (_, "pending" | "granted") if start.elapsed() < within => {
                if job.is_held() && !was_held {
                    console.note(format_args!("job/{id}: {}", in_words(job, console)));
                }
                was_held = job.is_held();
                std::thread::sleep(INTERVAL);
                continue;
            }
            (_, "granted") => {
                format!("{} (--wait)", in_words_with_pauses(client, (id, job), console)?)
            }
            (_, other) => {
                let why = reason(decision).map(|why| format!(" ({why})")).unwrap_or_default();
                let state = labels::REQUEST.label(other, console);
                format!("{} {state}{why}", console.text("its request is", "申请状态为"))
            }
        };
        return Err(Failure::Refused(format!("job/{id}: {why}")));
    }
}

/// Opens the answer of an answered job, and writes it as a whole or not at all.
///
/// # Errors
/// The combiner does not hand it out, it is not the recorded one, or the folder cannot be written.
pub fn fetch(
    client: &Client,
    found: &Record<Job>,
    secret: &Path,
    out: &Path,
    overwrite: bool,
    console: &Console,
) -> Result<Parcel, Failure> {
    let id: RequestId = found.id.parse().map_err(Failure::unusable)?;
    let recorded = recorded(&found.value, console)?;
    let sealed = client.get_bytes(&paths::job_answer(id));
    let sealed = sealed.map_err(|error| error.failure(console))?;
    let parcel = Parcel::open(&sealed, id, recorded, &secret_file::read(secret, SECRET)?);
    let parcel = parcel.map_err(|error| {
        let zh = match error {
            ParcelError::NotRecorded => "结果与账本的记录不符",
            ParcelError::Sealed => "此密钥文件无法打开该结果",
        };
        Failure::Refused(console.text(&error.to_string(), zh).to_owned())
    })?;
    let evidence = client.get_evidence(&paths::job(id));
    let evidence = evidence.map_err(|error| error.failure(console))?;
    let mut hospitals = Vec::new();
    for member in found.value.hospitals.keys().chain(found.value.dropped.keys()) {
        let path = paths::member(member);
        let record = get::<Record<Organisation>>(client, &path, console)?;
        hospitals.push((*member, record.value.name.to_string()));
    }
    let files = parcel.files(id, found.height, &found.value, &hospitals, console.language());
    let files = files.into_iter().map(|(name, text)| (name, text.into_bytes()));
    let stage = Stage::new(out, &[secret.to_owned()], overwrite).map_err(Failure::unusable)?;
    for (name, bytes) in files.chain([("job.evidence", evidence)]) {
        std::fs::write(stage.path().join(name), bytes).map_err(Failure::unusable)?;
    }
    let shares = Statement::of_job(client, &found.value, console)?;
    shares.note(console);
    shares.add_to_answer(stage.path())?;
    stage.publish().map_err(Failure::unusable)?;
    Ok(parcel)
}
