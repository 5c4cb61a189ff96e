//! `medveil sandbox`: a regulator opens a sandbox, enrols organisations, watches and ends it.

mod report;

use std::path::PathBuf;

use clap::{Args, Subcommand};
use medveil_ledger::OrganisationId;
use medveil_ledger::action::{SandboxEnd, SandboxEnrol, SandboxOpen};
use medveil_ledger::state::sandbox::{Finding, Supervision};
use medveil_protocol::{Record, SandboxRecord, paths};
use medveil_steward::command::write_new;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use self::report::Report;
use super::arguments::{ListArgs, ReadOnlyArgs, TransactionArgs, digest_of, vocabulary};
use super::labels::Label as _;
use super::output::{self, decode, get, text};
use super::references::IdOrLabel;
use crate::signer::Signer;

/// `medveil sandbox`.
#[derive(Args, Debug)]
pub struct SandboxArgs {
    /// The command.
    #[command(subcommand)]
    pub command: SandboxCommand,
}

/// The commands of `medveil sandbox`.
#[derive(Subcommand, Debug)]
pub enum SandboxCommand {
    /// Open a sandbox for a contract that has sandbox limits
    #[command(after_help = "Example:\
                            \n  medveil sandbox open hospital-1/trial --plan-of trial.pdf \
                            --account administrator.key\n\n\
                            From then on only enrolled organisations take part.")]
    Open {
        /// The contract: OWNER/LABEL or its id
        contract: IdOrLabel,
        /// The plan of the trial; its SHA-256 goes on the ledger
        #[arg(long, value_name = "FILE")]
        plan_of: PathBuf,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Enrol an organisation in a sandbox, or remove it
    #[command(after_help = "Example:\
                            \n  medveil sandbox enrol hospital-1/trial institute-1 --account \
                            administrator.key")]
    Enrol {
        /// The contract: OWNER/LABEL or its id
        contract: IdOrLabel,
        /// The organisation
        organisation: OrganisationId,
        /// Remove it: its next request and access are refused
        #[arg(long)]
        remove: bool,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// List sandboxes, the newest first
    #[command(after_help = "Example:\n  medveil sandbox list")]
    List(ListArgs),
    /// Show a sandbox's limits and each participant's activity
    #[command(after_help = "Example:\n  medveil sandbox show hospital-1/trial")]
    Show {
        /// The contract: OWNER/LABEL or its id
        contract: IdOrLabel,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
    /// Write a sandbox report: usage, refusals, audits and incidents
    #[command(after_help = "Example:\
                            \n  medveil sandbox report hospital-1/trial --out report.md --account \
                            administrator.key")]
    Report {
        /// The contract: OWNER/LABEL or its id
        contract: IdOrLabel,
        /// The report in Markdown; it must not exist
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
    /// End a sandbox with a finding, which blocks further use in it
    #[command(after_help = "Example:\
                            \n  medveil sandbox end hospital-1/trial --finding passed --report-of \
                            report.md --account administrator.key")]
    End {
        /// The contract: OWNER/LABEL or its id
        contract: IdOrLabel,
        /// passed (the contract may continue without sandbox limits) or failed
        #[arg(long, value_name = "FINDING", value_parser = vocabulary(Finding::ALL, Finding::name))]
        finding: Finding,
        /// The report; its SHA-256 goes on the ledger
        #[arg(long, value_name = "FILE")]
        report_of: PathBuf,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
}

/// Runs the command.
pub fn run(args: &SandboxArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        SandboxCommand::Open { contract, plan_of, common } => {
            let (plan, signer) = (digest_of(plan_of)?, Signer::new(&common.sign, console)?);
            let action = SandboxOpen { contract: contract.contract(signer.chain()), plan };
            signer.tell(
                action,
                console.text("the sandbox is open", "沙盒已开启"),
                common.json,
                console,
            )
        }
        SandboxCommand::Enrol { contract, organisation, remove, common } => {
            let signer = Signer::new(&common.sign, console)?;
            let contract = contract.contract(signer.chain());
            let action = SandboxEnrol { contract, organisation: *organisation, enrolled: !remove };
            let said = match remove {
                true => console.text("is removed", "已移出沙盒"),
                false => console.text("is enrolled", "已加入沙盒"),
            };
            signer.tell(action, &format!("{organisation} {said}"), common.json, console)
        }
        SandboxCommand::List(args) => output::list(
            &paths::sandboxes(),
            args,
            &console.say(["contract", "regulator", "finding"], ["合同", "监管机构", "结论"]),
            console,
            |item: &Record<Supervision>| {
                let value = &item.value;
                let finding = text(value.end.as_ref().map(|end| end.finding.label(console)));
                vec![item.id.clone(), value.regulator.to_string(), finding]
            },
        ),
        SandboxCommand::Show { contract, read } => {
            let client = read.node.client()?;
            let contract = contract.contract(output::chain(&client, console)?);
            let found = get(&client, &paths::sandbox(contract), console)?;
            if read.json {
                return console.json(&found);
            }
            output::show(&found, console)?;
            let released = console.text("records released:", "已发布记录：");
            let records = decode::<SandboxRecord>(&found, console)?.extra.records;
            console.print(format_args!("  {released} {records}"))
        }
        SandboxCommand::Report { contract, out, read } => {
            let client = read.node.client()?;
            let contract = contract.contract(output::chain(&client, console)?);
            let report = Report::gather(&client, contract, console)?;
            write_new(out, report.markdown(console).as_bytes(), false, false)?;
            if read.json { console.json(&report) } else { console.print(out.display()) }
        }
        SandboxCommand::End { contract, finding, report_of, common } => {
            let (report, signer) = (digest_of(report_of)?, Signer::new(&common.sign, console)?);
            let action = SandboxEnd {
                contract: contract.contract(signer.chain()),
                finding: *finding,
                report,
            };
            signer.tell(
                action,
                console.text("the sandbox has ended", "沙盒已结束"),
                common.json,
                console,
            )
        }
    }
}
