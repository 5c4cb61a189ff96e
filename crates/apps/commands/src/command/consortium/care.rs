//! `medveil care`: referral codes, and the records that they open.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::{Args, Subcommand};
use medveil_ledger::vocabulary::Purpose;
use medveil_ledger::{AccountId, OrganisationId};
use medveil_protocol::care::{
    CareEntry, CareSection, CareStanding, CareTable, CareView, Referral, ReferralCode,
    ReferralRequest, ReferralSlip,
};
use medveil_protocol::{build, paths};
use medveil_steward::command::write_new;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_words::Language;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::json;

use super::evidence::time;
use super::output::join;
use crate::node_args::NodeArgs;
use crate::node_failure::IntoFailure as _;

/// A cell of more characters stands below its row.
const LONGEST_CELL: usize = 60;

/// `medveil care`.
#[derive(Args, Debug)]
pub struct CareArgs {
    #[command(subcommand)]
    command: CareCommand,
}

#[derive(Subcommand, Debug)]
enum CareCommand {
    /// Issue a referral code for a patient who has consented
    #[command(after_help = "Examples:\
                            \n  medveil care refer --to hospital-2 --account patient.key\
                            \n  medveil care refer --to hospital-2 --record MZ73001 --account \
                            clerk.key\n\n\
                            The code works for one doctor of that hospital.")]
    Refer(ReferArgs),
    /// Show a referred patient's current records on the screen
    #[command(after_help = "Example:\
                            \n  medveil care open 7KQ2-M9XD-4TVA-H3RC --account doctor.key\n\n\
                            Each opening is recorded on the ledger.")]
    Open {
        /// The referral code
        code: String,
        #[command(flatten)]
        node: NodeArgs,
        /// Print one JSON object about the opening, without the records
        #[arg(long)]
        json: bool,
    },
    /// Save a referred patient's records as a FHIR summary, if the contract allows it
    #[command(after_help = "Example:\
                            \n  medveil care summary 7KQ2-M9XD-4TVA-H3RC --out summary.json \
                            --account emr.key")]
    Summary {
        /// The referral code
        code: String,
        /// A new file for the FHIR document
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
        #[command(flatten)]
        node: NodeArgs,
    },
}

#[derive(Args, Debug)]
struct ReferArgs {
    /// The receiving hospital
    #[arg(long, value_name = "HOSPITAL")]
    to: OrganisationId,
    /// The patient's record number, for the hospital's staff
    #[arg(long, value_name = "ID", conflicts_with = "patient")]
    record: Option<String>,
    /// The patient's handle, for a guardian
    #[arg(long, value_name = "HEX")]
    patient: Option<AccountId>,
    /// For a tele-consultation, which hides the patient's identity
    #[arg(long)]
    consultation: bool,
    #[command(flatten)]
    node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

/// Runs the command.
pub fn run(args: &CareArgs, console: &Console) -> Result<(), Failure> {
    let typed = |code: &String| build!(ReferralCode { code: code.clone().into() });
    match &args.command {
        CareCommand::Refer(args) => refer(args, console),
        CareCommand::Open { code, node, json } => {
            let client = node.client()?;
            let referral: Referral = post(&client, &paths::care_claims(), &typed(code), console)?;
            let view: CareView = post(&client, &paths::care_views(), &referral, console)?;
            if !json {
                return show(&view, console);
            }
            console.json(&json!({
                "referral": view.referral, "transaction": view.transaction,
                "until_ms": view.until_ms, "data_ms": view.data_ms, "outdated": view.outdated,
            }))
        }
        CareCommand::Summary { code, out, node } => {
            // Parsing it would drop the trailing zeros that state a decimal's precision.
            let summary =
                node.client()?.post_for_file(&paths::care_summaries(), &json!(typed(code)));
            write_new(out, &summary.map_err(|error| error.failure(console))?, false, true)?;
            console.print(out.display())
        }
    }
}

fn post<T: DeserializeOwned>(
    client: &medveil_client::Client,
    path: &str,
    body: &impl Serialize,
    console: &Console,
) -> Result<T, Failure> {
    client.post_as(path, body).map_err(|error| error.failure(console))
}

fn refer(args: &ReferArgs, console: &Console) -> Result<(), Failure> {
    let request = build!(ReferralRequest {
        record: args.record.clone(),
        patient: args.patient,
        recipient: args.to,
        purpose: if args.consultation { Purpose::TeleConsultation } else { Purpose::Referral }
    });
    let slip: ReferralSlip =
        post(&args.node.client()?, &paths::care_referrals(), &request, console)?;
    if args.json {
        return console.json(&slip);
    }
    let (hospital, until) = (slip.recipient, time(slip.until_ms));
    console.note(console.say(
        format!("for one doctor of {hospital}, until {until}"),
        format!("仅限 {hospital} 的一位医生使用，有效期至 {until}"),
    ));
    if slip.summary {
        console.note(console.text(
            "that hospital may also copy a summary into its own records",
            "该医院还可将病历摘要导入本院系统",
        ));
    }
    console.print(slip.code.expose_secret())
}

/// Another hospital wrote the text, and it goes to a terminal.
pub(super) fn printable(text: &str) -> String {
    text.replace(|letter: char| letter.is_control() && !matches!(letter, '\n' | '\t'), " ")
}

fn show(view: &CareView, console: &Console) -> Result<(), Failure> {
    let (say, patient) = (|en, zh| console.text(en, zh), &view.patient);
    let age = patient.age.map(|age| format!("{age}{}", say(" years", " 岁")));
    let about = [&patient.name, &patient.sex, &age, &patient.birth_date, &patient.identity_number];
    let viewer = view.viewer.as_deref().unwrap_or_default();
    let mut lines = vec![
        format!("{} {viewer} {}", say("VIEW ONLY", "仅供查看"), time(view.opened_ms)),
        join(about.into_iter().flatten(), " · "),
        format!("{}{}{}", view.referral.source, say(", as of ", "，数据截至 "), time(view.data_ms)),
    ];
    if view.outdated {
        lines.push(
            say("WARNING: newer records may be missing", "注意：可能缺少最新记录").to_owned(),
        );
    }
    let classes = view.withheld.iter().map(|class| say(class.name(), class.chinese()));
    let withheld = join(classes.chain(view.unclassified.iter().map(String::as_str)), ", ");
    if !withheld.is_empty() {
        let label = say("withheld, whether or not any exist: ", "未共享（不代表没有）：");
        lines.push(format!("{label}{withheld}"));
    }
    let language = console.language();
    lines.extend(view.notices_in(language));
    let alerts = view.entries.iter().filter(|entry| entry.alert).map(|it| line(it, language));
    let alerts = Vec::from_iter(alerts);
    if !alerts.is_empty() {
        lines.push(format!("\n{}", say("Alerts", "警示")));
        lines.extend(caveat(view, language));
        lines.extend(alerts);
    }
    for section in CareSection::ALL {
        lines.extend(section_lines(view, section, language));
    }
    for (number, table) in view.tables.iter().enumerate() {
        lines.extend(table_lines(table, &Vec::from_iter(view.rows(number)), language));
    }
    console.print(printable(&lines.join("\n")))
}

/// What applies comes first. Everything else stands apart, under a heading of its own.
fn section_lines(view: &CareView, section: CareSection, language: Language) -> Vec<String> {
    let is_list = section < CareSection::Results;
    let mut groups = BTreeMap::<CareStanding, Vec<String>>::new();
    for entry in view.facts().filter(|entry| entry.section == section && !entry.alert) {
        // An event is a fact, whether or not it is over.
        let is_event =
            !is_list && matches!(entry.standing, CareStanding::Unstated | CareStanding::Past);
        let standing = if is_event { CareStanding::Current } else { entry.standing };
        groups.entry(standing).or_default().push(line(entry, language));
    }
    let (title, mut lines) = (section.title().in_language(language), Vec::new());
    let first = groups.keys().next();
    if first.is_some_and(|first| *first <= CareStanding::Unconfirmed) {
        lines.push(format!("\n{title}"));
        lines.extend(caveat(view, language));
    } else if section <= CareSection::Results {
        let note = language
            .say("no current entry was shared; ask the patient", "没有共享的现行记录，请询问患者");
        lines.push(format!("\n{title}"));
        lines.push(caveat(view, language).unwrap_or_else(|| format!("  {note}")));
    }
    for (standing, entries) in groups {
        let heading = standing.title(section).in_language(language);
        if standing > CareStanding::Unconfirmed {
            lines.push(format!("\n{title} · {heading}"));
        } else if is_list || standing == CareStanding::Unconfirmed {
            lines.push(format!(" [{heading}]"));
        }
        lines.extend(entries);
    }
    lines
}

fn caveat(view: &CareView, language: Language) -> Option<String> {
    view.caveat().map(|caveat| format!("  {}", caveat.in_language(language)))
}

/// A table in aligned columns, with one line for each row. Long cells follow their row.
fn table_lines(table: &CareTable, rows: &[&CareEntry], language: Language) -> Vec<String> {
    let title = one_line(&table.title(rows.len()).into_language(language));
    let mut lines = vec![format!("\n{} · {title}", CareTable::HEADING.in_language(language))];
    let notes = table.notes.iter().map(|note| one_line(note.value_in(language)));
    lines.extend(notes.map(|note| format!(" [{note}]")));

    let mut grid = comfy_table::Table::new();
    grid.load_style(comfy_table::presets::NOTHING);
    grid.add_row(Vec::from_iter(table.columns.iter().map(|header| one_line(header))));
    let mut texts = vec![Vec::new()];
    for row in rows {
        let (mut cells, mut long) = (Vec::new(), Vec::new());
        for cell in &row.details {
            let (header, text) = (one_line(&cell.label), cell.value_in(language));
            if text.chars().count() > LONGEST_CELL || text.contains('\n') {
                let text = text.replace('\n', "\n        ");
                long.push(format!("      ↳ {header}{}{text}", language.say(": ", "：")));
                cells.push("↓".to_owned());
            } else {
                cells.push(one_line(text));
            }
        }
        grid.add_row(cells);
        texts.push(long);
    }

    for (line, long) in grid.to_string().lines().zip(texts) {
        lines.push(format!(" {}", line.trim_end()));
        lines.extend(long);
    }
    lines
}

fn one_line(text: &str) -> String {
    text.replace(char::is_control, " ")
}

/// The further lines of a note are indented, so that none can pass for a heading or an entry.
fn line(entry: &CareEntry, language: Language) -> String {
    format!("  {}", entry.describe(language).replace('\n', "\n              "))
}
