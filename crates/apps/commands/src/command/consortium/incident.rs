//! `medveil incident`: reports incidents, and records who is liable.

use clap::{Args, Subcommand};
use medveil_ledger::action::IncidentReport;
use medveil_ledger::state::incident::{Incident, IncidentCause};
use medveil_ledger::{IncidentId, ObjectRef};
use medveil_protocol::{Record, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::arguments::{DetailsArgs, ListArgs, ReadOnlyArgs, TransactionArgs, vocabulary};
use super::emergency::report;
use super::labels::Label as _;
use super::output;
use crate::signer::{Signer, done};

/// `medveil incident`.
#[derive(Args, Debug)]
pub struct IncidentArgs {
    /// The command.
    #[command(subcommand)]
    pub command: IncidentCommand,
}

/// The commands of `medveil incident`.
#[derive(Subcommand, Debug)]
pub enum IncidentCommand {
    /// Report an incident; the ledger determines the responsible party
    #[command(after_help = "Example:\
                            \n  medveil incident report \
                            access/\
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --cause recipient-breach --details-of evidence.pdf --account \
                            administrator.key\n\n\
                            Causes: contract-fault (about a contract), release-fault (a \
                            release), recipient-breach (an access), key-fault (an object in \
                            custody, an account), operator-act (an account),\nnot-destroyed (a \
                            release). The liable organisation and its act follow from the ledger \
                            and cannot be claimed.")]
    Report {
        /// The affected object: KIND/ID
        object: ObjectRef,
        /// The kind of incident: contract-fault, release-fault, recipient-breach, key-fault,
        /// operator-act or not-destroyed
        #[arg(
            long = "cause", value_name = "CAUSE",
            value_parser = vocabulary(IncidentCause::ALL, IncidentCause::name)
        )]
        what: IncidentCause,
        /// The evidence.
        #[command(flatten)]
        details: DetailsArgs,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// List incidents, the newest first
    #[command(after_help = "Example:\n  medveil incident list")]
    List(ListArgs),
    /// Show an incident, the liable party and the action that caused it
    #[command(after_help = "Example:\
                            \n  medveil incident show \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08")]
    Show {
        /// The incident's id
        incident: IncidentId,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
    /// Write an incident report with a timeline, signers and embedded evidence
    #[command(after_help = "Example:\
                            \n  medveil incident export \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 --out \
                            report.html\n  medveil verify report.html --genesis genesis.toml")]
    Export(report::ExportArgs),
}

/// Runs the command.
pub fn run(args: &IncidentArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        IncidentCommand::Report { object, what, details, common } => {
            let (object, cause, details) = (*object, *what, details.digest()?);
            let signer = Signer::new(&common.sign, console)?;
            let answer = signer.act(IncidentReport { cause, object, details }, console)?;
            let id = answer.id;
            let found = signer.client().get_as::<Record<Incident>>(&paths::incident(id)).ok();
            let liable = output::text(found.as_ref().map(|found| found.value.liable));
            let act_at = json!(found.map(|found| found.value.act_at));
            let said = console.say(
                format!(
                    "incident/{id}: {cause} with {object}; liable is `{liable}` for its act at \
                         height {act_at}"
                ),
                format!(
                    "incident/{id}：{object} {}；责任机构为 `{liable}`，行为发生于高度 {act_at}",
                    cause.chinese()
                ),
            );
            let extra = json!(
                {
                    "incident": id, "cause": cause, "object": object, "liable": liable,
                    "act_at": act_at
                }
            );
            done(&answer, extra, &said, common.json, console)
        }
        IncidentCommand::List(args) => {
            let columns = console.say(
                ["cause", "object", "liable", "act at", "reported by", "id"],
                ["原因", "对象", "责任机构", "行为所在高度", "报告方", "标识"],
            );
            output::list(&paths::incidents(), args, &columns, console, |item: &Record<Incident>| {
                let value = &item.value;
                vec![
                    value.cause.label(console),
                    value.object.to_string(),
                    value.liable.to_string(),
                    value.act_at.to_string(),
                    value.organisation.to_string(),
                    item.id.clone(),
                ]
            })
        }
        IncidentCommand::Export(args) => report::export(args, console),
        IncidentCommand::Show { incident, read } => {
            output::fetch_and_show(&paths::incident(incident), read, console)
        }
    }
}
