//! `medveil incident export`, and `medveil verify` for the report of an incident.

use std::io::Read as _;
use std::path::{Path, PathBuf};

use clap::Args;
use medveil_incidents::{Checked, DRILL, Dossier, DossierError};
use medveil_ledger::IncidentId;
use medveil_response::Inquiry;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::{Value, json};

use super::super::evidence;
use super::papers::{Papers, read_text};
use super::responder::Terminal;
use crate::node_args::NodeArgs;

/// `medveil incident export`.
#[derive(Args, Debug)]
pub struct ExportArgs {
    /// The incident's id
    pub incident: IncidentId,
    /// The HTML report file
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// The folder of the case that `medveil emergency` wrote: adds its statement and the deadlines
    #[arg(long, value_name = "DIR")]
    pub case: Option<PathBuf>,
    /// Check the node's evidence against this genesis [default: the node's own]
    #[arg(long, value_name = "FILE")]
    pub genesis: Option<PathBuf>,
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

/// Writes the report of an incident.
pub fn export(args: &ExportArgs, console: &Console) -> Result<(), Failure> {
    let case = args.case.as_ref().map(|folder| {
        Papers::new(folder.clone()).case(console)?.ok_or_else(|| {
            let missing = console.text("has no case.json", "其中没有 case.json");
            Failure::unusable(format!("{}: {missing}", folder.display()))
        })
    });
    let case = case.transpose()?;
    let client = args.node.client()?;
    let genesis = super::genesis_of(&client, args.genesis.as_deref(), console)?;
    let terminal = Terminal { client, console, signing: () };
    let mut inquiry = Inquiry::new(&terminal, &genesis, console.language());
    let (focus, affected) = inquiry.find(Some(args.incident), case.as_ref(), None)?;
    inquiry.tell(focus, &affected)?;
    let checked = inquiry.dossier.prove(&genesis).map_err(|fault| {
        Failure::Refused(fault.words().in_language(console.language()).to_owned())
    })?;
    medveil_steward::command::write_new(
        &args.out,
        checked.page().as_bytes(),
        args.overwrite,
        true,
    )?;
    match args.json {
        true => console.json(&summary(&checked)),
        false => console.print(format_args!("{}: {}", args.out.display(), line(&checked, console))),
    }
}

/// The text of a file that claims to be the report of an incident. `None` for other files.
pub fn report_in(path: &Path, console: &Console) -> Result<Option<String>, Failure> {
    let mut head = [0; 9];
    let read = std::fs::File::open(path).and_then(|mut file| file.read_exact(&mut head));
    if read.is_err() || !head.eq_ignore_ascii_case(b"<!DOCTYPE") {
        return Ok(None);
    }
    Ok(Some(read_text(path, Dossier::MAX_BYTES, console)?).filter(|page| Dossier::is_in(page)))
}

/// Checks a report, and prints what it is about.
pub fn verify(
    page: &str,
    genesis: Option<&Path>,
    as_json: bool,
    console: &Console,
) -> Result<(), Failure> {
    let genesis = evidence::genesis(genesis.ok_or_else(|| {
        Failure::unusable(console.text(
            "a report is checked against the genesis of its chain: use --genesis FILE",
            "核验报告需要其所属链的创世文件：请用 --genesis 指定",
        ))
    })?)?;
    let fault = match Dossier::check(page, &genesis) {
        Ok(checked) if as_json => return console.json(&summary(&checked)),
        Ok(checked) => {
            let holds = console.text("holds ", "成立  ");
            console.print(format_args!("{holds}  {}", line(&checked, console)))?;
            return console.print(console.text(
                "        all exhibits are valid on this chain, and the page matches them",
                "        各项证据在此链上均成立，页面与证据得出的内容完全一致",
            ));
        }
        Err(fault) => fault,
    };
    let (words, is_other) = (fault.words(), matches!(fault, DossierError::OtherVersion { .. }));
    if as_json {
        console.json(&json!({
            "holds": (!is_other).then_some(false), "kind": "incident-report",
            "reason": fault.name(),
            "difference": words.en, "difference_zh": words.zh,
        }))?;
    }
    let message = words.in_language(console.language()).to_owned();
    Err(if is_other { Failure::OtherVersion(message) } else { Failure::Refused(message) })
}

fn summary(checked: &Checked) -> Value {
    let incident = checked.dossier.incident;
    json!({
        "holds": true, "kind": "incident-report", "drill": checked.is_drill(), "incident": incident,
        "liable": incident.and_then(|id| checked.records.incident(id)).map(|found| found.liable),
        "exhibits": checked.readings.len(), "acts": checked.records.acts().count(),
        "left_out": checked.dossier.left_out, "affected": checked.impact(),
    })
}

fn line(checked: &Checked, console: &Console) -> String {
    let (exhibits, acts) = (checked.readings.len(), checked.records.acts().count());
    let mut line = console.say(
        format!("{exhibits} exhibits, {acts} signed acts"),
        format!("{exhibits} 份证据，{acts} 项已签署的行为"),
    );
    let incident = checked.dossier.incident;
    if let Some((id, found)) = incident.and_then(|id| Some((id, checked.records.incident(id)?))) {
        let (cause, liable) = (found.cause, found.liable);
        line = console.say(
            format!("incident/{id}: {cause}, liable is `{liable}`; {line}"),
            format!("incident/{id}：{}，责任机构为 `{liable}`；{line}", cause.chinese()),
        );
    }
    match checked.is_drill() {
        true => format!("{} {line}", DRILL.in_language(console.language())),
        false => line,
    }
}
