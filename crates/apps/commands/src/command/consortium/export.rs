//! `medveil export`: the rule, the papers and the counts of data that leave the country.

use std::collections::BTreeSet;
use std::path::PathBuf;

use chrono::{FixedOffset, NaiveDate};
use clap::{Args, Subcommand};
use medveil_ledger::action::{ExportFile, ExportReview, ExportSetRule};
use medveil_ledger::bounded::BoundedSet;
use medveil_ledger::state::export::{Filing, Regime, Route, Thresholds};
use medveil_ledger::state::organisation::Organisation;
use medveil_ledger::{Digest, OrganisationId};
use medveil_protocol::{OutflowRecord, Record, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::{Value, json};

use super::arguments::{ListArgs, ReadOnlyArgs, TransactionArgs, bounded, digest_of, vocabulary};
use super::evidence::time;
use super::labels::Label as _;
use super::output::{self, find, get};
use super::references::IdOrLabel;
use crate::signer::Signer;

/// `medveil export`.
#[derive(Args, Debug)]
pub struct ExportArgs {
    /// The command.
    #[command(subcommand)]
    pub command: ExportCommand,
}

/// The commands of `medveil export`.
#[derive(Subcommand, Debug)]
pub enum ExportCommand {
    /// Enact or amend the cross-border transfer rule (regulator)
    #[command(after_help = "Example:\
                            \n  medveil export rule --abroad university-1 --critical hospital-2 \
                            --account administrator.key\n\n\
                            Thresholds may be lower than the law's, never higher.")]
    Rule {
        /// Members located abroad, who must declare every request as a cross-border transfer
        #[arg(long, value_name = "NAME", value_delimiter = ',')]
        abroad: Vec<OrganisationId>,
        /// Operators of critical information infrastructure
        #[arg(long, value_name = "NAME", value_delimiter = ',')]
        critical: Vec<OrganisationId>,
        /// Datasets of important data, as OWNER/LABEL or by id
        #[arg(long, value_name = "DATASET", value_delimiter = ',')]
        important: Vec<IdOrLabel>,
        /// Remove the named entries from the lists instead
        #[arg(long)]
        remove: bool,
        /// The number of people at which a standard contract or certification is required
        /// [initially: 100000]
        #[arg(long, value_name = "N")]
        contract_from: Option<u64>,
        /// The number of people at which a security assessment is required [initially: 1000000]
        #[arg(long, value_name = "N")]
        assessment_from: Option<u64>,
        /// The same threshold for sensitive personal information [initially: 10000]
        #[arg(long, value_name = "N")]
        sensitive_from: Option<u64>,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// File the documents that permit a transfer to a recipient abroad
    #[command(after_help = "Example:\
                            \n  medveil export file university-1 --route standard-contract \
                            --document-of contract.pdf --impact-of impact.pdf --until 2027-12-31 \
                            --account administrator.key\n\n\
                            The filing replaces any earlier one for the recipient, and takes \
                            effect when a regulator confirms it.")]
    File {
        /// The recipient abroad
        recipient: OrganisationId,
        /// exempt, standard-contract, certification or security-assessment
        #[arg(long, value_name = "ROUTE", value_parser = vocabulary(Route::ALL, Route::name))]
        route: Route,
        /// The document for the chosen route; its SHA-256 goes on the ledger
        #[arg(long = "document-of", value_name = "FILE")]
        paper_of: PathBuf,
        /// The impact assessment; its SHA-256 goes on the ledger
        #[arg(long, value_name = "FILE")]
        impact_of: PathBuf,
        /// The last valid day, in Beijing time
        #[arg(long, value_name = "DATE", value_parser = parse_last_day)]
        until: u64,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Confirm a filing after reading its documents (regulator)
    #[command(after_help = "Example:\
                            \n  medveil export confirm hospital-1 university-1 --document-of \
                            contract.pdf --impact-of impact.pdf --account administrator.key")]
    Confirm {
        /// The owner of the data
        exporter: OrganisationId,
        /// The recipient abroad
        recipient: OrganisationId,
        /// Your copy of the document, which must match the filing
        #[arg(long = "document-of", value_name = "FILE")]
        paper_of: PathBuf,
        /// Your copy of the impact assessment
        #[arg(long, value_name = "FILE")]
        impact_of: PathBuf,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Revoke a filing, which blocks further access (regulator)
    #[command(after_help = "Example:\
                            \n  medveil export revoke hospital-1 university-1 --account \
                            administrator.key")]
    Revoke {
        /// The owner of the data
        exporter: OrganisationId,
        /// The recipient abroad
        recipient: OrganisationId,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// List filings
    #[command(after_help = "Example:\n  medveil export list")]
    List(ListArgs),
    /// Show an owner's total for this year and the thresholds
    #[command(after_help = "Example:\n  medveil export show hospital-1")]
    Show {
        /// The owner of the data
        exporter: OrganisationId,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
}

/// Runs the command.
pub fn run(args: &ExportArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        ExportCommand::Rule {
            abroad,
            critical,
            important,
            remove,
            contract_from,
            assessment_from,
            sensitive_from,
            common,
        } => {
            let signer = Signer::new(&common.sign, console)?;
            let found = find::<Record<Regime>>(signer.client(), &paths::export_rule(), console)?;
            let version = found.as_ref().map_or(1, |found| found.version.saturating_add(1));
            let before = match found {
                Some(found) => found.value,
                None => Regime {
                    thresholds: Thresholds::LAW,
                    abroad: bounded("abroad", [])?,
                    critical: bounded("critical", [])?,
                    important: bounded("important", [])?,
                },
            };
            let important: Vec<_> = important.iter().map(|it| it.dataset(signer.chain())).collect();
            let regime = Regime {
                thresholds: Thresholds {
                    contract: contract_from.unwrap_or(before.thresholds.contract),
                    assessment: assessment_from.unwrap_or(before.thresholds.assessment),
                    sensitive: sensitive_from.unwrap_or(before.thresholds.sensitive),
                },
                abroad: changed("abroad", &before.abroad, abroad, *remove)?,
                critical: changed("critical", &before.critical, critical, *remove)?,
                important: changed("important", &before.important, &important, *remove)?,
            };
            let said =
                console.text("the cross-border transfer rule is in force", "数据出境规则已生效");
            signer.tell(ExportSetRule { version, regime }, said, common.json, console)
        }
        ExportCommand::File { recipient, route, paper_of, impact_of, until, common } => {
            let (paper, impact) = (digest_of(paper_of)?, digest_of(impact_of)?);
            let action = ExportFile {
                recipient: *recipient,
                route: *route,
                impact,
                paper,
                until_ms: *until,
            };
            let said = console
                .text("the filing awaits a regulator's review", "材料已提交，待监管机构确认");
            Signer::new(&common.sign, console)?.tell(action, said, common.json, console)
        }
        ExportCommand::Confirm { exporter, recipient, paper_of, impact_of, common } => {
            let read = [digest_of(paper_of)?, digest_of(impact_of)?];
            review(*exporter, *recipient, Some(read), common, console)
        }
        ExportCommand::Revoke { exporter, recipient, common } => {
            review(*exporter, *recipient, None, common, console)
        }
        ExportCommand::List(args) => {
            let columns = console.say(
                ["exporter", "recipient", "route", "review", "until"],
                ["出境方", "接收方", "出境途径", "审核状态", "有效期至"],
            );
            output::list(&paths::exports(), args, &columns, console, |item: &Record<Filing>| {
                let value = &item.value;
                vec![
                    value.exporter.to_string(),
                    value.recipient.to_string(),
                    value.route.label(console),
                    value.review.label(console),
                    time(value.until_ms),
                ]
            })
        }
        ExportCommand::Show { exporter, read } => {
            let client = read.node.client()?;
            get::<Record<Organisation>>(&client, &paths::member(exporter), console)?;
            let rule = find::<Value>(&client, &paths::export_rule(), console)?;
            let count = find::<OutflowRecord>(&client, &paths::member_outflow(exporter), console)?;
            let year = count.map(|count| count.extra.this_year);
            let (sensitive, ordinary) = year.map_or((0, 0), |year| (year.sensitive, year.ordinary));
            if read.json {
                return console
                    .json(&json!({ "sensitive": sensitive, "ordinary": ordinary, "rule": rule }));
            }
            let Some(rule) = rule else {
                return console.print(console.text(
                    "no cross-border transfer rule is in force, so transfers are not counted",
                    "尚未设定数据出境规则：不累计人数",
                ));
            };
            console.print(console.text(
                &format!(
                    "{exporter} since 1 January: {sensitive} persons with sensitive information, \
                     {ordinary} others"
                ),
                &format!(
                    "{exporter} 本年累计出境：敏感个人信息 {sensitive} 人，\
                     其他个人信息 {ordinary} 人"
                ),
            ))?;
            output::show(&rule, console)
        }
    }
}

/// Confirms the papers with the digests in `read`, or revokes whatever is filed.
fn review(
    exporter: OrganisationId,
    recipient: OrganisationId,
    read: Option<[Digest; 2]>,
    common: &TransactionArgs,
    console: &Console,
) -> Result<(), Failure> {
    let signer = Signer::new(&common.sign, console)?;
    let found = get::<Record<Filing>>(
        signer.client(),
        &paths::export(Filing::id(exporter, recipient)),
        console,
    )?;
    let filed = [found.value.paper, found.value.impact];
    let said = match &read {
        Some(read) if *read != filed => {
            let said = console
                .text("these files are not the ones that were filed", "这些文件与提交的材料不符");
            return Err(Failure::Refused(said.to_owned()));
        }
        Some(_) => console.text("the filing is confirmed", "材料已确认"),
        None => console.text("the filing is revoked", "材料已撤销"),
    };
    let (version, confirm) = (found.version, read.is_some());
    signer.tell(ExportReview { exporter, recipient, version, confirm }, said, common.json, console)
}

/// A list with or without the values that an option names.
fn changed<T: Ord + Copy, const MAX: usize>(
    option: &str,
    before: &BoundedSet<T, 0, MAX>,
    named: &[T],
    remove: bool,
) -> Result<BoundedSet<T, 0, MAX>, Failure> {
    let named: BTreeSet<T> = named.iter().copied().collect();
    bounded(option, if remove { &**before - &named } else { &**before | &named })
}

/// Parses a date to the end of that day in Beijing.
fn parse_last_day(text: &str) -> Result<u64, String> {
    let end = || {
        let next = text.parse::<NaiveDate>().ok()?.succ_opt()?.and_hms_opt(0, 0, 0)?;
        let next = next.and_local_timezone(FixedOffset::east_opt(8 * 3600)?).single()?;
        u64::try_from(next.timestamp_millis()).ok()
    };
    end().ok_or_else(|| "expected a date such as 2027-12-31".to_owned())
}
