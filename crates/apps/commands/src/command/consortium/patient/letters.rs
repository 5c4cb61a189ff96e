//! `medveil patient letters`: invitations in bulk, as pages to print.
//!
//! Codes are derived, so a repeated run prints the same letters and invites nobody twice.

use std::collections::HashSet;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use clap::Args;
use maud::{DOCTYPE, Html, html};
use medveil_custodian::Reader as _;
use medveil_custodian::ledger::latest;
use medveil_custodian::patients::{CodeKey, EnrolmentCode, tie};
use medveil_custodian::register::patient_ids;
use medveil_errors::message;
use medveil_ledger::action::PatientInvite;
use medveil_ledger::state::organisation::Organisation;
use medveil_ledger::state::patient::{Enrolment, Patient};
use medveil_ledger::{AccountId, Body, Transaction};
use medveil_protocol::enrolment::Code;
use medveil_protocol::{Record, paths};
use medveil_steward::args::RunArgs;
use medveil_steward::command::write_new;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use qrcode::QrCode;
use qrcode::render::svg;
use serde_json::json;

use crate::command::consortium::arguments::{TransactionArgs, bounded, parse_span};
use crate::command::consortium::register::{Hospital, failed, some_rows};
use crate::command::consortium::{evidence, output};
use crate::node_failure::{IntoFailure as _, problem_text, unusable};
use crate::signer::{Receipt, Signer, refusal};

/// The most letters in one file, which a browser must be able to print.
const MAX_LETTERS: usize = 10_000;
/// The number of invitations in one request, and the blocks and time for which it may wait.
const CHUNK: usize = 500;
const EXPIRES: u64 = 100;
const TIMEOUT: Duration = Duration::from_secs(30);

/// `medveil patient letters`.
#[derive(Args, Debug)]
pub struct LettersArgs {
    /// A table with a `patient` column, of at most 10,000 patients
    file: PathBuf,
    /// The URL of the patients' My data page, for the QR codes
    #[arg(long, value_name = "URL", conflicts_with = "no_wait")]
    wallet: String,
    /// The member's folder
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// The HTML file to print, with a page for each patient
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    /// Replace existing output
    #[arg(long)]
    overwrite: bool,
    /// The validity period of the codes, at most 90d
    #[arg(long = "for", value_name = "SPAN", default_value = "30d", value_parser = parse_span)]
    lasting: u64,
    #[command(flatten)]
    common: TransactionArgs,
    #[command(flatten)]
    run: RunArgs,
}

struct Letter {
    patient: String,
    code: EnrolmentCode,
    until_ms: u64,
    /// Whether the ledger lacks the invitation.
    is_new: bool,
}

pub(super) fn run(args: &LettersArgs, console: &Console) -> Result<(), Failure> {
    let never = AtomicBool::new(false);
    let mut ids =
        patient_ids(&args.file, &medveil_steward::command::job(&args.run, &never, &|_| ()))
            .map_err(failed)?;
    let mut unknown: HashSet<String> = ids.iter().cloned().collect();
    if unknown.len() > MAX_LETTERS {
        return Err(Failure::invalid(message!(
            "patient.letters",
            "more than 10,000 patients; split the table",
            "患者超过 10,000 名，请拆分表格"
        )));
    }
    let signer = Signer::new(&args.common.sign, console)?;
    let hospital = Hospital::for_signer(&args.dir, &signer, console)?;
    if !hospital.visit_patients(console, |patient| {
        unknown.remove(patient);
    })? {
        unknown.retain(String::is_empty);
    }
    let unknown_rows: Vec<usize> =
        (1..).zip(&ids).filter_map(|(row, id)| unknown.contains(id).then_some(row)).collect();
    let mut seen = unknown;
    ids.retain(|id| seen.insert(id.clone()));

    let member: Record<Organisation> =
        output::get(signer.client(), &paths::member(hospital.id), console)?;
    let letters = prepare(&ids, args.lasting, &hospital)?;
    let document = render(&letters, &member.value.name.to_string(), &args.wallet, console)?;
    for chunk in letters.chunks(CHUNK) {
        invite(chunk, &signer, console)?;
        let codes: Vec<_> =
            chunk.iter().map(|letter| (letter.patient.clone(), letter.code.clone())).collect();
        tie(&hospital.settings.folder, signer.chain(), hospital.id, &codes)
            .map_err(Failure::unusable)?;
    }
    write_new(&args.out, document.into_string().as_bytes(), args.overwrite, true)?;

    if !unknown_rows.is_empty() {
        let text = console.text(
            "skipped rows whose patient is in no dataset",
            "患者不在任何数据集中，已跳过的行",
        );
        console.note(format_args!("{text}: {}", some_rows(&unknown_rows)));
    }
    let (count, enrolled, out) = (letters.len(), ids.len() - letters.len(), args.out.display());
    if args.common.json {
        return console.json(&json!({
            "out": args.out, "letters": count, "enrolled": enrolled, "unknown_rows": unknown_rows,
        }));
    }
    console.print(console.say(
        format!("{out} written; letters: {count}, already enrolled: {enrolled}"),
        format!("已写入 {out}：{count} 封邀请函；另有 {enrolled} 人已绑定密钥"),
    ))
}

/// The letters of the patients without a wallet. An invitation that is still valid is reused.
fn prepare(ids: &[String], lasting: u64, hospital: &Hospital) -> Result<Vec<Letter>, Failure> {
    let (ledger, store) = (&hospital.ledger, hospital.store()?);
    let key = CodeKey::read(&hospital.settings, ledger.chain(), hospital.id);
    let Some(key) = key.map_err(Failure::unusable)? else { return Ok(Vec::new()) };
    let now_ms = ledger.tip().map_err(Failure::unusable)?.time_ms;
    let enrolment = |handle| {
        let found = latest::<Patient>(ledger, &handle).map_err(Failure::unusable)?;
        Ok::<_, Failure>(found.map(|found| found.value.enrolment))
    };
    let mut letters = Vec::new();
    'patients: for patient in ids {
        if let Some((known, _)) = store.tie(patient).map_err(Failure::unusable)?
            && enrolment(known.handle)? == Some(Enrolment::Enrolled)
        {
            continue;
        }
        let mut letter = None;
        for code in (0..u32::MAX).map(|number| key.code(patient, number)) {
            let patient = patient.clone();
            match enrolment(AccountId::derive(ledger.chain(), &code.key().public()))? {
                Some(Enrolment::Enrolled) => continue 'patients,
                Some(Enrolment::Invited { until_ms }) => {
                    letter = (until_ms > now_ms).then_some(Letter {
                        patient,
                        code,
                        until_ms,
                        is_new: false,
                    });
                }
                None => {
                    let until_ms = now_ms.saturating_add(lasting);
                    letters.push(letter.unwrap_or(Letter {
                        patient,
                        code,
                        until_ms,
                        is_new: true,
                    }));
                    break;
                }
            }
        }
    }
    Ok(letters)
}

/// Submits the new invitations together. They have the same signer and term, so the outcome of
/// the last one stands for all.
fn invite(letters: &[Letter], signer: &Signer, console: &Console) -> Result<(), Failure> {
    let (client, chain, account) = (signer.client(), signer.chain(), signer.account());
    let expires = client.status().map_err(|error| error.failure(console))?.height + EXPIRES;
    let mut signed = Vec::new();
    for (nonce, letter) in
        (signer.state(console)?.nonce..).zip(letters.iter().filter(|letter| letter.is_new))
    {
        let (code, guardians) = (letter.code.key().public(), bounded("guardian", [])?);
        let action = PatientInvite { code, until_ms: letter.until_ms, guardians }.into();
        let body = Body { chain, account, signer: signer.public_key(), nonce, expires, action };
        let signature =
            signer.sign_digest(body.digest()).map_err(|error| unusable(&error, console))?;
        signed.push(Transaction::new(body, signature).map_err(Failure::unusable)?);
    }
    let Some(last) = signed.last() else { return Ok(()) };
    let encoded: Vec<_> = signed.iter().map(Transaction::encode).collect();
    let problems = client.submit_all(&encoded).map_err(|error| error.failure(console))?;
    if let Some(problem) = problems.iter().flatten().next() {
        return Err(Failure::Refused(problem_text(problem, console)));
    }
    let answer = client.transaction(&last.digest().to_string(), TIMEOUT);
    let receipt = Receipt::new(answer.map_err(|error| error.failure(console))?, console)?;
    refusal(&receipt, console).map_or(Ok(()), Err)?;
    if receipt.height().is_none() {
        return Err(Failure::refusal(message!(
            "patient.timeout",
            "timed out waiting for a block; run the command again to resume",
            "等待出块超时；重新运行即可继续"
        )));
    }
    Ok(())
}

fn render(
    letters: &[Letter],
    hospital: &str,
    wallet: &str,
    console: &Console,
) -> Result<Html, Failure> {
    let title = console.text("Manage your health data online", "在线管理您的健康数据");
    let steps = console.text(
        "Scan the QR code, or open this address and type the code below:",
        "请扫描二维码，或打开以下地址并输入下方的登记码：",
    );
    let warning = console.text(
        "Keep this letter private: anyone who has the code can act in your name. Use it before",
        "请妥善保管：持有登记码即可代您操作。有效期至",
    );
    Ok(html! {
        (DOCTYPE)
        html lang=(console.text("en", "zh-CN")) {
            meta charset="utf-8";
            title { (title) }
            style { "section{break-after:page;font:12pt sans-serif}svg{width:6cm;height:6cm}" }
            @for letter in letters {
                @let code = Code::from_seed((*letter.code.seed()).into()).text();
                // Browsers do not send the fragment, so no server logs the code.
                @let qr = QrCode::new(format!("{wallet}#{}", *code)).map_err(Failure::unusable)?;
                @let picture = qr.render::<svg::Color<'_>>().module_dimensions(1, 1).build();
                section {
                    p { (hospital) " · " (letter.patient) }
                    h1 { (title) }
                    p { (steps) " " (wallet) }
                    (Html::from_already_escaped(picture))
                    p { code { (*code) } }
                    p { (warning) " " (format!("{:.10}", evidence::time(letter.until_ms))) }
                }
            }
        }
    })
}
