//! `medveil drill`: plays an emergency with the code of `medveil emergency`, times it, scores it,
//! and signs the score on the ledger.
//!
//! `scene` makes a consortium on this machine, and `local` plays on it. `marked` plays on a real
//! one.

mod local;
mod marked;
mod scene;

use std::path::{Path, PathBuf};
use std::time::Instant;

use clap::{Args, Subcommand};
use medveil_commands::command::consortium::arguments::vocabulary;
use medveil_commands::command::consortium::emergency::follow_up::Findings;
use medveil_commands::command::consortium::emergency::papers::{Papers, read_text};
use medveil_commands::command::consortium::emergency::{new_case, print_affected};
use medveil_commands::command::consortium::output;
use medveil_commands::node_args::NodeArgs;
use medveil_commands::node_failure::IntoFailure as _;
use medveil_commands::signer::Signer;
use medveil_incidents::{Case, Check, Criterion, DRILL, Dossier, Drill, Emergency, Score, sha256};
use medveil_ledger::{Digest, Genesis, ObjectRef, OrganisationId};
use medveil_response::drill_note;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_words::{Text, words};
use serde_json::json;

/// `medveil drill`.
#[derive(Args, Debug)]
pub struct DrillArgs {
    /// The command.
    #[command(subcommand)]
    pub command: DrillCommand,
}

/// The commands of `medveil drill`.
#[derive(Subcommand, Debug)]
pub enum DrillCommand {
    /// Run a drill on a temporary local consortium, or as a marked drill on a real one
    #[command(after_help = "Examples:\n  medveil drill run stolen-key\
                            \n  medveil drill run ours.toml --on hospital-3 --account \
                            administrator.key\n\n\
                            With --on, nothing is frozen, replaced or reported: the only \
                            transactions are notes in the drill's own trail. Exit code 1 below 100 \
                            points.")]
    Run(Box<RunArgs>),
    /// Print a built-in drill
    #[command(after_help = "Example:\n  medveil drill show breached-member > ours.toml")]
    Show {
        /// stolen-key, breached-member, leaked-release or faulty-contract
        #[arg(value_name = "KIND", value_parser = vocabulary(Emergency::ALL, Emergency::name))]
        emergency: Emergency,
    },
}

/// `medveil drill run`.
#[derive(Args, Debug)]
pub struct RunArgs {
    /// A drill file, or a built-in drill: stolen-key, breached-member, leaked-release or
    /// faulty-contract
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// Run on the real consortium, with this account, member, release or contract
    #[arg(long, value_name = "OBJECT")]
    pub on: Option<String>,
    /// With --on: the folder of your member's node, to count the patients that its custodian can
    /// name
    #[arg(long, value_name = "DIR", requires = "on")]
    pub dir: Option<PathBuf>,
    /// A new folder for notices, report and score [default: DRILL-KIND-TIME]
    #[arg(long, value_name = "DIR")]
    pub out: Option<PathBuf>,
    /// The node and the signing account.
    #[command(flatten)]
    pub node: NodeArgs,
    /// Sign only for the chain with this genesis
    #[arg(long, value_name = "FILE", requires = "on")]
    pub genesis: Option<PathBuf>,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// Runs the command.
pub fn run(args: &DrillArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        DrillCommand::Show { emergency } => console.print(Drill::ready_made(*emergency).trim_end()),
        DrillCommand::Run(args) => play(args, console),
    }
}

fn play(args: &RunArgs, console: &Console) -> Result<(), Failure> {
    if args.on.is_none() && (args.node.node.is_some() || args.node.account.is_some()) {
        return Err(Failure::unusable(console.text(
            "a drill on a real consortium needs --on OBJECT; without it, it has its own nodes and \
             accounts",
            "在真实联盟上演练须用 --on 指定对象；否则演练使用自己的节点和账户",
        )));
    }
    let ready_made = Emergency::ALL.iter().find(|kind| args.file == Path::new(kind.name()));
    let text = match ready_made {
        Some(emergency) => Drill::ready_made(*emergency).to_owned(),
        None => read_text(&args.file, Drill::MAX_BYTES, console)?,
    };
    let drill = Drill::parse(&text).map_err(|fault| {
        let fault = fault.words();
        Failure::unusable(format!(
            "{}: {}",
            args.file.display(),
            fault.in_language(console.language())
        ))
    })?;
    let folder = args.out.clone().unwrap_or_else(|| {
        format!("DRILL-{}-{}", drill.emergency.name(), chrono::Utc::now().format("%Y%m%d-%H%M%S"))
            .into()
    });
    if folder.symlink_metadata().is_ok() {
        let exists =
            console.text("exists; a drill needs a new folder", "已存在；演练须使用新文件夹");
        return Err(Failure::unusable(format!("{}: {exists}", folder.display())));
    }
    console.note(DRILL.in_language(console.language()));
    let start = Instant::now();
    let mut play = Play {
        drill,
        file: sha256(text.as_bytes()),
        papers: Papers::new(folder),
        start,
        alarm: start,
        checks: Vec::new(),
        as_json: args.json,
        console,
    };
    match &args.on {
        Some(object) => marked::play(&mut play, object, args),
        None => local::play(&mut play),
    }
}

/// A drill that is being played.
struct Play<'a> {
    drill: Drill,
    /// SHA-256 of its file.
    file: Digest,
    papers: Papers,
    start: Instant,
    /// The moment from which on it is timed.
    alarm: Instant,
    checks: Vec<Check>,
    as_json: bool,
    console: &'a Console,
}

impl Play<'_> {
    /// Raises the alarm: starts the clock, and returns the case.
    fn alarm(&mut self, object: ObjectRef, organisation: OrganisationId) -> Result<Case, Failure> {
        self.alarm = Instant::now();
        let drill = self.drill.clone();
        let case = Case {
            drill: true,
            leaked_by: drill.leaked_by,
            description: drill.description,
            contact: drill.contact,
            laws: drill.laws,
            ..new_case(drill.emergency, object, organisation)?
        };
        let language = self.console.language();
        case.check().map_err(|fault| Failure::unusable(fault.words().in_language(language)))?;
        Ok(case)
    }

    /// Notes the result for a criterion, with the present time.
    fn judge(&mut self, criterion: Criterion, met: bool) {
        let limits = self.drill.seconds;
        let limit_seconds = match criterion {
            Criterion::Contained | Criterion::Empowered => Some(limits.contained),
            Criterion::Notices => Some(limits.notices),
            Criterion::Finished | Criterion::Answered => Some(limits.finished),
            _ => None,
        };
        let elapsed_ms = self.alarm.elapsed().as_millis() as u64;
        self.checks.push(Check { criterion, met, elapsed_ms, limit_seconds });
    }

    fn judge_notices(&mut self, findings: &Findings) -> Result<(), Failure> {
        self.judge(Criterion::Notices, findings.drafted > 0 && self.drill.contact.is_some());
        match self.as_json {
            true => Ok(()),
            false => print_affected(&findings.affected, self.console),
        }
    }

    /// Checks the report as `medveil verify` does.
    fn judge_report(&mut self, findings: &Findings, genesis: &Genesis) -> Result<(), Failure> {
        let page =
            findings.report.as_ref().map(|path| read_text(path, Dossier::MAX_BYTES, self.console));
        let holds = page.transpose()?.is_some_and(|page| Dossier::check(&page, genesis).is_ok());
        self.judge(Criterion::Report, holds);
        Ok(())
    }

    /// Signs the score on the ledger, keeps the evidence of that, and prints it.
    fn finish(&self, signer: &Signer, case: &Case, genesis: &Genesis) -> Result<(), Failure> {
        let (console, object) = (self.console, case.drill_object());
        let score =
            Score::of(case.emergency, self.file, signer.chain(), object, self.checks.clone());
        let text = serde_json::to_string_pretty(&score).map_err(Failure::unusable)? + "\n";
        let digest = sha256(text.as_bytes());
        self.papers.write(&case.file("score.json"), text.as_bytes())?;
        let answer = signer.act(drill_note(object, digest), console)?;
        let evidence = signer.client().get_evidence(&format!("/api/v1/audits/{object}"));
        let evidence = evidence.map_err(|error| error.failure(console))?;
        self.papers.write(&case.file("score.evidence"), &evidence)?;
        self.papers.write(&case.file("genesis.toml"), genesis.to_toml().as_bytes())?;
        let (folder, height) = (self.papers.folder(), json!(answer.height()));
        let elapsed = self.start.elapsed();
        if self.as_json {
            console.json(&json!({
                "drill": true, "score": score, "digest": digest, "height": height,
                "transaction": answer.id, "out": folder,
                "elapsed_ms": elapsed.as_millis() as u64,
            }))?;
        } else {
            self.print(&score)?;
            let (points, seconds, folder) = (score.points, elapsed.as_secs_f64(), folder.display());
            console.print(
                words!(
                    "DRILL  {points} of 100 points, {seconds:.1} s in all; signed at height \
                     {height}; the files are in {folder}",
                    "演练  得分 {points}/100，共用时 {seconds:.1} 秒；\
                     成绩已于高度 {height} 签署上链；文件位于 {folder}"
                )
                .into_language(console.language()),
            )?;
        }
        match score.is_passed() {
            true => Ok(()),
            false => Err(Failure::Refused(
                console.text("the drill is not passed", "演练未通过").to_owned(),
            )),
        }
    }

    fn print(&self, score: &Score) -> Result<(), Failure> {
        let console = self.console;
        let columns = Text::new(
            ["criterion", "result", "seconds", "limit", "weight"],
            ["评分项", "结果", "用时（秒）", "时限", "权重"],
        )
        .into_language(console.language());
        let rows = score.checks.iter().map(|check| {
            let result = match (check.met, check.is_late()) {
                (true, false) => console.text("met", "达成"),
                (true, true) => console.text("LATE", "超时"),
                (false, _) => console.text("MISSED", "未达成"),
            };
            vec![
                check.criterion.text().in_language(console.language()).to_owned(),
                result.to_owned(),
                format!("{:.1}", check.elapsed_ms as f64 / 1e3),
                check.limit_seconds.map(|limit| limit.to_string()).unwrap_or_default(),
                check.criterion.weight().to_string(),
            ]
        });
        console.print("")?;
        output::table(&columns, console, rows)
    }
}
