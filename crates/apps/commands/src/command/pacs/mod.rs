//! `medveil pacs`: images over the DICOM network protocol.

use clap::{Args, Subcommand};
use medveil_dimse::{Address, Counts, DimseError, Pacs};
use medveil_errors::Coded;
use medveil_steward::console::Console;
use medveil_steward::failure::{Failure, JsonError};
use medveil_steward::signals::interruptible;
use serde::Serialize;

pub(crate) mod fetch;
mod receive;
mod send;

/// The subcommands of `medveil pacs`.
#[derive(Debug, Subcommand)]
pub enum PacsCommand {
    /// Test the connection to a PACS (C-ECHO)
    #[command(after_help = "Example:\n  medveil pacs echo dimse:PACS@pacs.example:104")]
    Echo(PeerArgs),
    /// Look up a list of accession numbers (C-FIND)
    #[command(after_help = "Example:\n  medveil pacs find \
                            'dimse:PACS@pacs.example:104;AccessionNumber=file:list.txt'")]
    Find(PeerArgs),
    /// Retrieve the studies of a list of accession numbers (C-GET or C-MOVE)
    #[command(after_help = "Example:\n  medveil pacs fetch \
                            'dimse:PACS@pacs.example:104;AccessionNumber=file:list.txt' --out raw")]
    Fetch(fetch::FetchArgs),
    /// Receive images until Ctrl-C (C-STORE)
    #[command(after_help = "Example:\n  medveil pacs receive --out raw")]
    Receive(receive::ReceiveArgs),
    /// Verify a release and send its images (C-STORE)
    #[command(after_help = "Example:\n  medveil pacs send release --to dimse:LAB@lab.example:104")]
    Send(send::SendArgs),
}

/// The arguments of a command that asks a PACS.
#[derive(Debug, Args)]
pub struct PeerArgs {
    /// dimse:AE_TITLE@HOST:PORT, with options after `;`: AccessionNumber=file:PATH,
    /// calling=AE_TITLE, move=IP:PORT, allow=IP, timeout=SECONDS
    // Parsed later, since clap would repeat an accession number in its error.
    #[arg(value_name = "ADDRESS")]
    pacs: String,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

/// Runs a subcommand.
pub fn run(command: &PacsCommand, console: &Console) -> Result<(), Failure> {
    match command {
        PacsCommand::Echo(args) => echo(args, console),
        PacsCommand::Find(args) => fetch::run(args, None, console),
        PacsCommand::Fetch(args) => fetch::run(&args.peer, Some(&args.out), console),
        PacsCommand::Receive(args) => receive::run(args, console),
        PacsCommand::Send(args) => send::run(args, console),
    }
}

fn echo(args: &PeerArgs, console: &Console) -> Result<(), Failure> {
    let address: Address = args.pacs.parse().map_err(Failure::invalid)?;
    Pacs::new(&address, &interruptible()).echo().map_err(|error| failure(&error, &address))?;
    if args.json {
        return console.json(&serde_json::json!({ "reachable": true }));
    }
    console.print(format_args!("{address}: {}", console.text("reachable", "连接正常")))
}

fn failure(error: &DimseError, address: &Address) -> Failure {
    Failure::invalid(error.located(address))
}

fn note(message: &impl Coded, console: &Console) {
    console.note(message.to_message().in_language(console.language()));
}

/// Prints what succeeded, together with the error if not everything did.
fn print_json(
    result: &impl Serialize,
    outcome: &Result<(), Failure>,
    console: &Console,
) -> Result<(), Failure> {
    #[derive(Serialize)]
    struct Output<T> {
        #[serde(flatten)]
        result: T,
        #[serde(skip_serializing_if = "Option::is_none")]
        error: Option<JsonError>,
    }
    let error = outcome.as_ref().err().map(|failure| failure.to_json(console.language()));
    console.json(&Output { result, error })
}

fn describe(counts: Counts, console: &Console) -> String {
    let mut parts = vec![console.count(counts.images, IMAGES)];
    if counts.duplicates > 0 {
        let noun = ["identical copy dropped", "identical copies dropped", "个相同副本已略去"];
        parts.push(console.count(counts.duplicates, noun));
    }
    if counts.conflicts > 0 {
        let noun = ["differing copy kept", "differing copies kept", "个内容不同的副本已保留"];
        parts.push(console.count(counts.conflicts, noun));
    }
    parts.join(console.text(", ", "，"))
}

const IMAGES: [&str; 3] = ["image", "images", "幅图像"];
