//! `medveil release`: lists and downloads releases.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use medveil_ledger::ReleaseId;
use medveil_ledger::action::AccessRequest;
use medveil_ledger::state::access::Access;
use medveil_ledger::state::release::Release;
use medveil_protocol::Record;
use serde_json::json;

use super::arguments::{ListArgs, TransactionArgs};
use super::custody::custody_client;
use super::evidence;
use super::output::{self, get};
use super::release_files::{Taken, take};
use super::release_serve::{self, ServeArgs};
use super::request_lookup::IdOrContract;
use crate::command::extract_summary::lost_columns_line;
use crate::console::{Console, Lang};
use crate::failure::Failure;
use crate::node_args::NodeArgs;
use crate::signer::{Signer, done};

/// `medveil release`.
#[derive(Args, Debug)]
pub struct ReleaseArgs {
    /// The command.
    #[command(subcommand)]
    pub command: ReleaseCommand,
}

/// The commands of `medveil release`.
#[derive(Subcommand, Debug)]
pub enum ReleaseCommand {
    /// List releases, the newest first
    #[command(after_help = "Example:\n  medveil release list --organisation hospital-1")]
    List(ListArgs),
    /// Show a release: its figures, roots, plan, and whether it failed a challenge
    #[command(after_help = "Example:\
                            \n  medveil release show \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08")]
    Show {
        /// The release's id
        #[arg(value_parser = super::references::release_id)]
        release: ReleaseId,
        /// The node to connect to.
        #[command(flatten)]
        node: NodeArgs,
        /// Print one JSON object
        #[arg(long)]
        json: bool,
    },
    /// Request access to a release; each access is checked and logged
    #[command(after_help = "Example:\
                            \n  medveil release access \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --account researcher.key\n\n\
                            For a release that is delivered outside the consortium's storage. \
                            Each use needs a new access.")]
    Access {
        /// The release's id
        #[arg(value_parser = super::references::release_id)]
        release: ReleaseId,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Download, decrypt and unpack a release
    #[command(after_help = "Example:\
                            \n  medveil release fetch \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --out release --account researcher.key\n\n\
                            Each access is checked and logged. Repeat the command to resume \
                            after an interruption.")]
    Fetch {
        /// The release's id, or the contract (OWNER/LABEL) of your only granted request
        #[arg(value_parser = IdOrContract::parse_release)]
        release: IdOrContract<ReleaseId>,
        /// The folder, which must not exist
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Serve releases to local programs as FHIR Bulk Data
    #[command(after_help = "Example:\
                            \n  medveil release serve --account researcher.key\n\n\
                            For releases with FHIR resources. The address that is printed has a \
                            secret: give it to the program that reads. Each export is checked \
                            and logged as an access.")]
    Serve(ServeArgs),
}

/// Runs the command.
pub fn run(args: &ReleaseArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        ReleaseCommand::List(args) => {
            let columns =
                ["owner", "version", "patients", "records", "risk", "failed", "request", "id"];
            output::list("releases", args, &columns, console, |item: &Record<Release>| {
                let value = &item.value;
                let figures = &value.figures;
                let risk = percent(figures.risk_ppm.into());
                vec![
                    value.organisation.to_string(),
                    item.version.to_string(),
                    figures.patients.to_string(),
                    figures.records.to_string(),
                    risk,
                    output::text(value.failed),
                    value.request.to_string(),
                    item.id.clone(),
                ]
            })
        }
        ReleaseCommand::Show { release, node, json } => {
            let found = get(&node.client()?, &format!("/api/v1/releases/{release}"), console)?;
            if *json { console.json(&found) } else { output::show(&found, console) }
        }
        ReleaseCommand::Access { release, common } => access(*release, common, console),
        ReleaseCommand::Fetch { release, out, common } => fetch(*release, out, common, console),
        ReleaseCommand::Serve(args) => release_serve::run(args, console),
    }
}

/// Parts per million as a percentage.
pub fn percent(ppm: u64) -> String {
    format!("{}.{:02} %", ppm / 10_000, ppm % 10_000 / 100)
}

fn access(release: ReleaseId, common: &TransactionArgs, console: &Console) -> Result<(), Failure> {
    let signer = Signer::new(&common.sign, console)?;
    let found =
        get::<Record<Release>>(signer.client(), &format!("/api/v1/releases/{release}"), console)?;
    let version = found.version;
    let action = AccessRequest { release, version, keys: Default::default() };
    let answer = signer.act(action, console)?;
    let id = answer.id;
    let access = signer.client().get_as::<Record<Access>>(&format!("/api/v1/accesses/{id}")).ok();
    let until_ms = access.map(|access| access.value.until_ms);
    let until = until_ms.map(evidence::time).unwrap_or_default();
    let said = match console.lang() {
        Lang::En => format!("access/{id} to version {version} of release/{release} until {until}"),
        Lang::Zh => format!("access/{id}：可访问 release/{release} 第 {version} 版，至 {until}"),
    };
    let extra =
        json!({ "access": id, "release": release, "version": version, "until_ms": until_ms });
    done(&answer, extra, &said, common.json, console)
}

fn fetch(
    release: IdOrContract<ReleaseId>,
    out: &Path,
    common: &TransactionArgs,
    console: &Console,
) -> Result<(), Failure> {
    let client = custody_client(&common.sign, console)?;
    let release = release.released(client.signer(), console)?;
    let Taken { version, object, fetched } = take(&client, release, out, console)?;
    // A release that was posted by another program may have no report.
    let lost = medveil_custodian::bundle::lost_columns(out).ok();
    let omitted = medveil_custodian::bundle::omitted_tables(out).unwrap_or_default();
    let omitted: Vec<_> = omitted.iter().map(|line| line.in_language(console.language())).collect();
    if common.json {
        return console.json(&json!({
            "release": release, "version": version, "object": object, "access": fetched.request,
            "out": out, "lost_columns": lost, "omissions": omitted,
            "bytes": fetched.length, "asked_ms": fetched.asked.as_millis() as u64,
            "key_ms": fetched.key_after.as_millis() as u64,
            "first_bytes_ms": fetched.first_bytes.as_millis() as u64,
        }));
    }
    for line in omitted {
        console.note(line);
    }
    if let Some(line) = lost.and_then(|lost| lost_columns_line(&lost, console)) {
        console.note(format_args!("{line}"));
    }
    console.print(match console.lang() {
        Lang::En => {
            format!(
                "{}: version {version} of release/{release}; access/{}",
                out.display(),
                fetched.request
            )
        }
        Lang::Zh => {
            format!(
                "{}：release/{release} 第 {version} 版；access/{}",
                out.display(),
                fetched.request
            )
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_per_million_are_a_percentage() {
        assert_eq!(
            (percent(90_910), percent(0), percent(1_000_000)),
            ("9.09 %".into(), "0.00 %".into(), "100.00 %".into())
        );
    }
}
