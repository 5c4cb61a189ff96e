//! `medveil deliveries`.

use std::path::PathBuf;

use clap::Args;
use medveil_deid_core::delivery::DeliveryCounts;
use medveil_enclave::csv;
use medveil_errors::message;
use medveil_persons::register::{Finding, Patient};
use medveil_run::{Delivery, StudyHistory};
use serde_json::json;

use crate::console::{Console, printable};
use crate::failure::Failure;

/// `medveil deliveries`.
#[derive(Args, Debug)]
pub struct DeliveriesArgs {
    /// The key file, beside which the records of its studies are kept
    #[arg(long, value_name = "FILE")]
    key: PathBuf,
    /// Only this study [default: all studies of the key]
    #[arg(long, value_name = "ID")]
    study: Option<String>,
    /// Print as CSV the pseudonyms that the recipient must delete with this delivery
    #[arg(long, value_name = "NUMBER", requires = "study", conflicts_with = "json")]
    deletions: Option<u32>,
    /// Print as CSV whom each withdrawal has found. It names patients, so it must stay here
    #[arg(long, requires = "study", conflicts_with_all = ["json", "deletions"])]
    withdrawals: bool,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

/// Lists the deliveries of a key's studies, or prints a deletion list.
pub fn run(args: &DeliveriesArgs, console: &Console) -> Result<(), Failure> {
    if let Some(study) = args.study.as_ref().filter(|_| args.withdrawals) {
        return print_withdrawals(&StudyHistory::withdrawals(&args.key, study)?, console);
    }
    let studies = match &args.study {
        None => StudyHistory::list(&args.key)?,
        Some(study) => vec![StudyHistory::read(&args.key, study)?.ok_or_else(|| {
            Failure::invalid(message!(
                "study.unknown",
                "the key has no record of the study `{}`",
                "该密钥下没有研究 `{}` 的记录",
                printable(study)
            ))
        })?],
    };
    if let Some(number) = args.deletions {
        return print_deletions(&studies[0], number, console);
    }
    if args.json {
        return console.json(&json!({ "studies": studies }));
    }
    if studies.is_empty() {
        console
            .note(console.text("the key has no readable record", "该密钥下没有可读取的研究记录"));
    }
    studies.iter().try_for_each(|study| print_study(study, console))
}

fn print_deletions(study: &StudyHistory, number: u32, console: &Console) -> Result<(), Failure> {
    let delivery = study.deliveries.iter().find(|delivery| delivery.number == number);
    let delivery = delivery.ok_or_else(|| {
        Failure::invalid(message!(
            "study.unknown",
            "the study's record has no delivery {number}",
            "研究记录中没有第 {number} 次交付"
        ))
    })?;
    if delivery.counts.is_none_or(|counts| counts.gone > delivery.deletions.len() as u64) {
        console.warn(console.text(
            "the list is incomplete: the recipient must replace the earlier delivery as a whole",
            "清单并不完整：接收方须整体替换此前的交付",
        ));
    }
    console.print(delivery.deletion_list().trim_end())
}

/// A row for each record of the person whom a line has found, and for each doubtful one.
pub(super) fn print_withdrawals(findings: &[Finding], console: &Console) -> Result<(), Failure> {
    let mut text = "line,status,found_by,number,column,name,birth_date,pseudonym\n".to_owned();
    for finding in findings {
        let (status, nobody) = (finding.status.name(), Patient::default());
        let found = finding.patients.iter().map(|patient| (status, patient));
        let doubtful = finding.doubtful.iter().map(|patient| ("doubtful", patient));
        let has_row = !finding.patients.is_empty();
        for (status, patient) in
            (!has_row).then_some((status, &nobody)).into_iter().chain(found).chain(doubtful)
        {
            let Patient { number, column, name, birth, pseudonym } = patient;
            let cells =
                [&*finding.text, status, &finding.found_by, number, column, name, birth, pseudonym];
            csv::write_row(&mut text, &cells.map(as_text));
        }
    }
    console.print(text.trim_end())
}

/// Neither a terminal nor a spreadsheet must run a cell.
fn as_text(cell: &str) -> String {
    let guard = if cell.starts_with(['=', '+', '-', '@']) { "'" } else { "" };
    format!("{guard}{}", printable(cell))
}

fn print_study(study: &StudyHistory, console: &Console) -> Result<(), Failure> {
    console.print(printable(&study.study))?;
    for (label, value) in [
        (console.text("recipient: ", "接收方："), &study.recipient),
        (console.text("purpose: ", "用途："), &study.purpose),
        (console.text("exports: ", "导出范围："), &study.exports.map(|it| it.name().to_owned())),
    ] {
        if let Some(value) = value {
            console.print(format_args!("  {label}{}", printable(value)))?;
        }
    }
    study.deliveries.iter().try_for_each(|delivery| print_delivery(delivery, console))
}

fn print_delivery(delivery: &Delivery, console: &Console) -> Result<(), Failure> {
    let Delivery { number, time, plan, .. } = delivery;
    let draft = if delivery.draft { console.text("  draft", "  草稿") } else { "" };
    console.print(format_args!("  {number:<3}{time}  {}{draft}", printable(plan)))?;
    if let Some(DeliveryCounts { patients, added, waiting, gone, corrected, .. }) = delivery.counts
    {
        console.print(console.say(
            format!(
                "     patients: {patients}, added: {added}, waiting: {waiting}, gone: {gone}, \
                 corrected: {corrected}"
            ),
            format!(
                "     患者 {patients} 名，新增 {added} 名，暂缓 {waiting} 名，退出 {gone} 名，\
                 更正 {corrected} 名"
            ),
        ))?;
    }
    if let Some((risk, knows)) = delivery.risk.zip(delivery.knows) {
        let more = if delivery.draft {
            console.text(" and all unconfirmed columns", "及所有未确认的列")
        } else {
            ""
        };
        let (percent, knows) = (100.0 * risk, medveil_report::knowledge(knows));
        console.print(console.say(
            format!("     found: {percent:.1} %, knowing {}{more}", knows.en),
            format!("     可被找出：{percent:.1}%（已知{}{more}）", knows.zh),
        ))?;
    }
    for (label, columns) in [
        (console.text("new columns: ", "新增列："), &delivery.added_columns),
        (console.text("no longer delivered: ", "不再交付的列："), &delivery.removed_columns),
    ] {
        if !columns.is_empty() {
            console.print(format_args!("     {label}{}", printable(&console.list(columns, 8))))?;
        }
    }
    Ok(())
}
