//! `medveil audit check`: applies the contract's plan again to the rows that the owner opened, and
//! compares the result. The verdict is posted on the ledger.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use clap::Args;
use medveil_client::{Client, HttpLedger};
use medveil_custodian::audit::{AuditError, Fault, Finding, Judgement, judge};
use medveil_custodian::ledger::latest;
use medveil_custodian::{LedgerError, Reader as _};
use medveil_ledger::action::AuditVerdict;
use medveil_ledger::state::challenge::{Challenge, Verdict};
use medveil_ledger::{ChallengeId, Digest};
use medveil_protocol::{Included, paths};
use medveil_run::temporary::PrivateFolder;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::{Value, json};

use super::arguments::TransactionArgs;
use super::audit_challenge::{erase, read_challenge_secret, secret_of};
use super::output;
use crate::node_failure::IntoFailure as _;
use crate::signer::{Receipt, Signer};

/// `medveil audit check`.
#[derive(Args, Debug)]
pub struct CheckArgs {
    /// The challenge's id
    pub challenge: ChallengeId,
    /// The one-time secret of the challenge [default: challenge-ID.secret]
    #[arg(long, value_name = "FILE")]
    pub secret: Option<PathBuf>,
    /// The owner's node, which supplies the disclosed rows [default: --node]
    #[arg(long, value_name = "URL")]
    pub owner_node: Option<String>,
    /// Read the disclosed rows from this file instead
    #[arg(long, value_name = "FILE", conflicts_with = "owner_node")]
    pub openings: Option<PathBuf>,
    /// Seconds to wait for the owner's response
    #[arg(long, value_name = "SECONDS", default_value_t = 60)]
    pub timeout: u64,
    /// The report [default: challenge-ID.json]
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
    /// Check without posting a verdict or deleting the secret
    #[arg(long)]
    pub dry_run: bool,
    /// The account that signs.
    #[command(flatten)]
    pub common: TransactionArgs,
}

/// The source of the sealed openings.
pub enum Openings {
    /// The node that provides them.
    Node(Client),
    File(PathBuf),
}

/// The settings for checking a challenge.
pub struct Check {
    /// The one-time secret's file.
    pub secret: PathBuf,
    /// The source of the sealed openings.
    pub openings: Openings,
    /// The time to wait for the answer.
    pub timeout: Duration,
    /// The file for the report.
    pub out: PathBuf,
    /// Whether the verdict is posted and the secret erased.
    pub posts: bool,
}

/// The result of a check.
pub struct Checked {
    /// The organisation that had to answer.
    pub owner: String,
    /// The verdict on the challenge.
    pub verdict: Verdict,
    /// The findings; `None` if nothing was opened in time.
    pub judgement: Option<Judgement>,
    /// The outcome of the verdict's transaction; null if none was posted now.
    pub posted: Option<Receipt>,
}

/// Runs the command.
pub fn run(args: &CheckArgs, console: &Console) -> Result<(), Failure> {
    let signer = Signer::new(&args.common.sign, console)?;
    let (id, here) = (args.challenge, Path::new(""));
    let openings = match (&args.openings, &args.owner_node) {
        (Some(file), _) => Openings::File(file.clone()),
        (None, Some(url)) => Openings::Node(signer.client().at(url).map_err(Failure::unusable)?),
        (None, None) => Openings::Node(signer.client().clone()),
    };
    let plan = Check {
        secret: args.secret.clone().unwrap_or_else(|| secret_of(here, id)),
        openings,
        timeout: Duration::from_secs(args.timeout),
        out: args.out.clone().unwrap_or_else(|| format!("challenge-{id}.json").into()),
        posts: !args.dry_run,
    };
    let checked = check(&signer, id, &plan, console)?;
    let posted = checked.posted.as_ref();
    if args.common.json {
        let judgement: Value = checked.judgement.as_ref().map_or(Value::Null, |found| json!(found));
        console.json(&json!({
            "challenge": id, "owner": checked.owner, "verdict": checked.verdict, "report": plan.out,
            "judgement": judgement, "soundness": checked.judgement.as_ref().map(soundness),
            "transaction": posted.map(|posted| posted.id),
            "height": posted.and_then(Receipt::height),
        }))?;
    } else {
        for line in report_lines(id, &checked, console) {
            console.print(line)?;
        }
        if let Some(judgement) =
            checked.judgement.as_ref().filter(|found| !found.findings.is_empty())
        {
            print(&judgement.findings, console)?;
        }
        console.print(format_args!(
            "  {}: {}",
            console.text("report", "报告"),
            plan.out.display()
        ))?;
        if let Some(Receipt { id, included: Some(Included { height, .. }), .. }) = posted {
            console.print(console.say(
                format!("  verdict: final at height {height}, transaction {id}"),
                format!("  结论：已于高度 {height} 最终确认，交易 {id}"),
            ))?;
        }
    }
    if checked.verdict == Verdict::Passed {
        return Ok(());
    }
    Err(Failure::Refused(console.say(
        format!("the release of {} does not pass: {}", checked.owner, checked.verdict),
        format!("{} 的发布未通过质询：{}", checked.owner, checked.verdict.chinese()),
    )))
}

/// Waits for the answer, judges it, writes the report and posts the verdict. A missing answer also
/// leads to a verdict.
///
/// # Errors
/// There is nothing to judge yet, the secret or the openings belong to something else, or the
/// ledger refuses the verdict.
pub fn check(
    signer: &Signer,
    id: ChallengeId,
    plan: &Check,
    console: &Console,
) -> Result<Checked, Failure> {
    let ledger = HttpLedger::new(signer.client().clone(), signer.chain());
    let secret = read_challenge_secret(&plan.secret)?;
    let (challenge, late) = answered(&ledger, id, plan.timeout, console)?;
    let (report, action, judgement) = if late {
        let text = json!({ "challenge": id, "verdict": Verdict::NoAnswer, "due": challenge.due })
            .to_string();
        let report = Digest::of("medveil/audit-report/1", &[text.as_bytes()]);
        (text, AuditVerdict { challenge: id, verdict: Verdict::NoAnswer, report }, None)
    } else {
        let sealed = fetch(plan, id, console)?;
        // Raw records are processed in this folder. Only this user can read it, and it is removed
        // afterwards.
        let scratch = PrivateFolder::new().map_err(Failure::unusable)?;
        let found = judge(&ledger, id, &sealed, &secret, scratch.path());
        let found = found.map_err(|error| failure(&error, console))?;
        (found.report(), found.action(), Some(found))
    };
    medveil_steward::command::write_new(&plan.out, report.as_bytes(), true, false)?;
    let mut posted = None;
    if plan.posts {
        // The program may have been interrupted between verdict and erasure.
        if challenge.verdict.is_none() {
            posted = Some(signer.act(action.clone(), console)?);
        }
        erase(&plan.secret)?;
    }
    let verdict = challenge.verdict.unwrap_or(action.verdict);
    Ok(Checked { owner: challenge.owner.to_string(), verdict, judgement, posted })
}

/// Waits until the challenge is answered or the answer is too late. Returns the challenge, and
/// whether it is too late.
fn answered(
    ledger: &HttpLedger,
    id: ChallengeId,
    timeout: Duration,
    console: &Console,
) -> Result<(Challenge, bool), Failure> {
    let start = Instant::now();
    let failed = |error: LedgerError| failure(&AuditError::from(error), console);
    loop {
        // The height is read before the challenge. Otherwise an answer in the last block could
        // count as late.
        let height = ledger.tip().map_err(failed)?.height;
        let found = latest::<Challenge>(ledger, &id).map_err(failed)?;
        let challenge = found.ok_or_else(|| failure(&AuditError::Unknown(id), console))?.value;
        if challenge.answer.is_some() {
            return Ok((challenge, false));
        }
        if height > challenge.due {
            return Ok((challenge, true));
        }
        if start.elapsed() >= timeout {
            return Err(failure(&AuditError::Unanswered { due: challenge.due }, console));
        }
        std::thread::sleep(Duration::from_millis(200));
    }
}

fn fetch(plan: &Check, id: ChallengeId, console: &Console) -> Result<Vec<u8>, Failure> {
    match &plan.openings {
        Openings::File(path) => std::fs::read(path)
            .map_err(|error| Failure::unusable(format!("{}: {error}", path.display()))),
        Openings::Node(client) => {
            client.get_bytes(&paths::challenge_openings(id)).map_err(|error| match error {
                error if error.is_not_found() => Failure::Refused(
                    console
                        .text(
                            "that node has not opened anything for the challenge: name the owner's \
                             node with --owner-node",
                            "该节点没有为此质询开启的记录：请用 --owner-node 指定数据方的节点",
                        )
                        .to_owned(),
                ),
                error => error.failure(console),
            })
        }
    }
}

/// The reason why there is no verdict, in the user's language.
fn failure(error: &AuditError, console: &Console) -> Failure {
    let chinese = match error {
        AuditError::Ledger(_) => "无法读取账本",
        AuditError::Unknown(_) => "没有该质询",
        AuditError::Unanswered { .. } => "质询尚未答复",
        AuditError::NotTheAnswer => "所开启的内容与账本上的答复摘要不符",
        AuditError::OtherSecret => "密钥不属于此质询",
        AuditError::OtherRules { .. } => {
            "该发布没有记录处理决定；其授权与各项证明均无误，但本版本无法判定其余部分，\
             请质询它的下一个版本"
        }
        AuditError::NotInstalled { .. } => "本机缺少方案所需的语言模型，无法核对",
        AuditError::File { .. } => "文件无法读写",
    };
    let text = console.say(error.to_string(), format!("{chinese}：{error}"));
    match error {
        AuditError::Ledger(_) | AuditError::OtherSecret | AuditError::File { .. } => {
            Failure::Unusable(text)
        }
        AuditError::NotInstalled { .. } => Failure::Unusable(text),
        AuditError::OtherRules { .. } => Failure::OtherVersion(text),
        _ => Failure::Refused(text),
    }
}

/// The share of wrong rows that the sample finds with a probability of 95 %, and its probability of
/// finding 1 % of wrong rows.
pub fn soundness(judgement: &Judgement) -> Value {
    let sample = judgement.soundness;
    json!({
        "rows": sample.rows, "detectable_with_95_percent": sample.detectable(0.95),
        "confidence_for_1_percent": sample.confidence(0.01),
    })
}

/// The result of a challenge, line by line.
pub fn report_lines(id: ChallengeId, checked: &Checked, console: &Console) -> Vec<String> {
    let Checked { owner, verdict, judgement, .. } = checked;
    let Some(found) = judgement else {
        return vec![console.say(
            format!("challenge/{id}: {owner} has not answered in time: {verdict}"),
            format!("challenge/{id}：{owner} 逾期未答复：{}", verdict.chinese()),
        )];
    };
    let (release, version) = (found.release, found.version);
    let mut lines = vec![console.say(
        format!("challenge/{id}: version {version} of release/{release} by {owner}: {verdict}"),
        format!(
            "challenge/{id}：{owner} 的 release/{release} 第 {version} 版：{}",
            verdict.chinese()
        ),
    )];
    let of = found.checked;
    lines.push(console.say(
        format!(
            "  {} different rows drawn: {} checked against the plan, {} excluded by \
             consents or the request, {} dropped by the plan, {} suppressed",
            of.rows, of.run_again, of.outside, of.dropped, of.suppressed
        ),
        format!(
            "  抽取 {} 条不同记录：{} 条已对照方案核验，{} 条不在授权范围内，{} 条被方案删除，\
             {} 条被抑制",
            of.rows, of.run_again, of.outside, of.dropped, of.suppressed
        ),
    ));
    if of.outside > 0 {
        let limit = console.text(
            "rows of patients who refuse stay at the hospital; whose they are is not proven",
            "未授权患者的记录不出医院，其归属未经证明",
        );
        lines.push(format!("  {limit}"));
    }
    let sample = found.soundness;
    let (least, one) = (100.0 * sample.detectable(0.95), 100.0 * sample.confidence(0.01));
    lines.push(console.say(
        format!(
            "  soundness: n = {} drawn on each side; {least:.2} % of wrong rows or more are found \
             with 95 %, 1 % with {one:.1} %",
            sample.rows
        ),
        format!(
            "  可靠度：两侧各抽取 n = {} 条；若错误记录占 {least:.2} % 以上，有 95 % 的概率发现；\
             占 1 % 时概率为 {one:.1} %",
            sample.rows
        ),
    ));
    if !found.unproven.is_empty() {
        let columns: Vec<String> =
            found.unproven.iter().map(|of| format!("{}:{}", of.file, of.column)).collect();
        lines.push(format!(
            "  {}: {}",
            console.text(
                "not checked row by row, because they depend on other rows or deliveries, or the \
                 patient has withdrawn",
                "抽样无法证明（因取决于其他记录或此前的交付，或患者已撤回授权）"
            ),
            columns.join(", ")
        ));
    }
    lines
}

/// The number of findings that are printed. The report contains all.
const SHOWN: usize = 12;

fn print(findings: &[Finding], console: &Console) -> Result<(), Failure> {
    let columns = console.say(
        ["verdict", "what is wrong", "file", "row", "column"],
        ["结论", "问题", "文件", "行", "列"],
    );
    let rows = findings.iter().take(SHOWN).map(|finding| {
        let Finding { verdict, fault, file, row, column } = finding;
        vec![
            console.say(verdict.to_string(), verdict.chinese().to_owned()),
            console.text(json!(fault).as_str().unwrap_or_default(), chinese(*fault)).to_owned(),
            file.clone().unwrap_or_default(),
            row.map(|row| row.to_string()).unwrap_or_default(),
            column.clone().unwrap_or_default(),
        ]
    });
    output::table(&columns, console, rows)?;
    match findings.len().saturating_sub(SHOWN) {
        0 => Ok(()),
        more => {
            console.print(console.say(
                format!("  and {more} more in the report"),
                format!("  另有 {more} 项，见报告"),
            ))
        }
    }
}

/// A fault in Chinese.
fn chinese(fault: Fault) -> &'static str {
    match fault {
        Fault::Unreadable => "封装内容无法解读",
        Fault::Plan => "方案不是合同所定",
        Fault::PlanFails => "方案无法在这些记录上执行",
        Fault::Commitment => "密钥、种子或处理决定不符合承诺",
        Fault::Decisions => "处理决定缺失或不符合承诺",
        Fault::Source => "来源与登记不符",
        Fault::Output => "发布与登记不符",
        Fault::Header => "列与方案不符",
        Fault::Unopened => "抽中的记录未开启",
        Fault::Raw => "原始记录不在登记的来源中",
        Fault::Place => "记录不在所称位置",
        Fault::LeftOut => "应发布的记录缺失",
        Fault::Suppressed => "抑制超出方案许可",
        Fault::NoSource => "记录没有来源",
        Fault::NotDropped => "应删除的记录被发布",
        Fault::Consent => "患者未授权",
        Fault::Tie => "患者与账号不一致",
        Fault::Value => "数值不是方案的结果",
        Fault::Loss => "噪声的隐私损失高于登记值",
        Fault::Label => "标签与原值不符",
        Fault::Form => "记录形式不符",
        Fault::Strength => "保护强度不符合本次情形",
        Fault::Link => "联盟假名未获成员的证明",
    }
}
