//! `medveil audit trace`: finds the release that leaked rows come from.

use std::path::{Path, PathBuf};

use clap::Args;
use medveil_custodian::trace::{Confidence, Finding, Leak, Trace, trace};
use medveil_deid_core::job::Job;
use medveil_ledger::{Genesis, ReleaseId};
use medveil_node::Folder;
use medveil_steward::command::{cores, write_new};
use medveil_steward::console::{Console, printable};
use medveil_steward::failure::Failure;
use medveil_steward::signals::interruptible;
use medveil_table::Hints;
use medveil_words::Text;
use serde::Serialize;

use super::{output, trace_evidence, trace_study};
use crate::node_args::NodeArgs;
use crate::node_failure::refused;

/// `medveil audit trace`.
#[derive(Args, Debug)]
pub struct TraceArgs {
    /// The leaked rows: any file, archive or folder
    file: PathBuf,
    /// The folder of the hospital's node
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// Write evidence that `medveil verify` checks offline
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Replace existing output
    #[arg(long)]
    overwrite: bool,
    #[command(flatten)]
    node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

#[derive(Serialize)]
struct Report {
    #[serde(flatten)]
    trace: Trace,
    unsearched: Vec<Unsearched>,
}

/// A file that could not be searched, or only in part.
#[derive(Serialize)]
struct Unsearched {
    file: String,
    reason: String,
}

pub(super) fn run(args: &TraceArgs, console: &Console) -> Result<(), Failure> {
    let (found, genesis) = search(&args.file, &args.dir, &args.node, console)?;
    // The findings come first, since the evidence needs a node, which may be down.
    match args.json {
        true => console.json(&found)?,
        false => found.trace.findings.iter().try_for_each(|finding| print(finding, console))?,
    }
    if found.trace.findings.is_empty() {
        return Err(cannot_tell(&found, console));
    }
    if !args.json {
        console.print(console.text(
            "This shows for whom the rows were made, not whose copy leaked: the hospital had one \
             too. `medveil audit trail release/ID` lists who fetched it.",
            "以上结果表明这些记录是为谁生成的，不表明泄露的是谁的副本：医院也曾持有一份。\
             `medveil audit trail release/ID` 可列出获取过该发布的账户。",
        ))?;
    }
    let Some(out) = &args.out else { return Ok(()) };
    let evidence = trace_evidence::gather(&found.trace.findings, &args.node, &genesis, console)?;
    write_new(out, &evidence, args.overwrite, true)?;
    let written = console.text("evidence written", "已写入证据");
    console.note(format_args!("{written}: {}", out.display()));
    Ok(())
}

/// The release that leaked rows come from. If their recipient got them more than once, it is one of
/// those releases, and the user is told of the others.
pub(super) fn release_of(
    file: &Path,
    dir: &Path,
    node: &NodeArgs,
    console: &Console,
) -> Result<ReleaseId, Failure> {
    let (found, _) = search(file, dir, node, console)?;
    let is_certain = |recipient| {
        let mut all = found.trace.findings.iter();
        all.all(|one| one.confidence == Confidence::Certain && one.recipient == recipient)
    };
    match found.trace.findings.as_slice() {
        [] => Err(cannot_tell(&found, console)),
        [first, others @ ..] if is_certain(first.recipient) => {
            let advice = console.text(
                "warning: the recipient got these patients in another release too; run this \
                 command for it as well",
                "警告：该接收方还在另一个发布中获得了这些患者的数据，请对其再次运行本命令",
            );
            for other in others {
                console.note(format_args!("{advice}: release/{}", other.release));
            }
            let advice = console.text(
                "warning: the recipient got another release under the same request, and may have \
                 pooled them; its owner should trace the file too",
                "警告：该接收方凭同一申请还获得了另一个发布，可能已将两者合并；\
                 其数据方也应对该文件溯源",
            );
            for (release, owner) in trace_study::companions(first, node, console)? {
                console.note(format_args!("{advice}: release/{release} ({owner})"));
            }
            Ok(first.release)
        }
        _ => Err(Failure::Refused(
            console
                .text(
                    "the rows do not lead to one recipient for certain: see `medveil audit trace`, \
                     and name the release",
                    "无法确定这些记录属于哪一个接收方：请查看 `medveil audit trace`，再指明发布",
                )
                .to_owned(),
        )),
    }
}

fn search(
    file: &Path,
    dir: &Path,
    node: &NodeArgs,
    console: &Console,
) -> Result<(Report, Genesis), Failure> {
    let (folder, refuse) = (Folder::new(dir), |refusal| refused(&refusal, console));
    let settings = folder.settings().map_err(refuse)?.releases.unwrap_or_default().within(dir);
    let cancelled = interruptible();
    let job = Job {
        threads: cores(),
        memory: 1 << 30,
        max_record: 16 << 20,
        hints: Hints::default(),
        cancelled: &cancelled,
        progress: &|_| (),
    };
    let leak = Leak::read(file, &job)?;
    let unsearched = Vec::from_iter(leak.unsearched().iter().map(|part| Unsearched {
        file: part.file.display().to_string(),
        reason: part.reason.in_language(console.language()).to_owned(),
    }));
    let label = console.text("not fully searched: ", "未能完整查找：");
    for Unsearched { file, reason } in &unsearched {
        console.warn(format_args!("{}: {label}{reason}", printable(file)));
    }
    let mut trace = trace(&settings.folder, &leak).map_err(Failure::unusable)?;
    if trace_study::settle(&mut trace.findings, node, console).is_err() {
        console.warn(console.text(
            "cannot ask the node who else received this linked study; check --node and --account",
            "无法向节点查询该关联研究的其他接收方；请检查 --node 和 --account",
        ));
    }
    Ok((Report { trace, unsearched }, folder.genesis().map_err(refuse)?))
}

fn cannot_tell(found: &Report, console: &Console) -> Failure {
    let (searched, unsearched) = (found.trace.searched, found.unsearched.len());
    if unsearched > 0 {
        return Failure::Refused(console.say(
            format!(
                "cannot tell: the files named above ({unsearched}) could not be searched in full, \
                 and may have pseudonyms. The rest leads to no release (deliveries searched: \
                 {searched}). This clears no recipient"
            ),
            format!(
                "无法判断：上列 {unsearched} 个文件未能完整查找，其中可能含有假名；\
                 其余内容未指向任何发布（已查找 {searched} 次交付）。此结果不能排除任何接收方"
            ),
        ));
    }
    Failure::Refused(console.say(
        format!(
            "cannot tell: the text matches no release of this hospital better than chance \
             (deliveries searched: {searched}). Its pseudonyms are too few, or were stripped, \
             replaced or encoded, or the rows come from elsewhere. This clears no recipient"
        ),
        format!(
            "无法判断：文本与本院各次发布的吻合程度均未超出偶然（已查找 {searched} 次交付）。\
             假名可能过少，或已被删除、替换、编码，记录也可能来自别处。此结果不能排除任何接收方"
        ),
    ))
}

fn print(finding: &Finding, console: &Console) -> Result<(), Failure> {
    let Finding { release, request, contract, recipient, pseudonyms, .. } = finding;
    let (deliveries, within) =
        (output::join(&finding.deliveries, ", "), finding.pseudonyms_in_delivery);
    let Text { en, zh } = match finding.confidence {
        Confidence::Certain => Text::new("certain", "确定"),
        Confidence::Likely => {
            Text::new("likely; more rows would settle it", "很可能；更多记录可进一步确认")
        }
        Confidence::Shared => Text::new(
            "possible: other releases of a linked study, also at other hospitals, may have the \
             same pseudonyms",
            "有可能：关联研究的其他发布（包括其他医院的）可能含有相同的假名",
        ),
    };
    // The bound is rounded up to a power of ten.
    let chance = format!("1e{}", finding.chance.log10().ceil());
    console.print(console.say(
        format!(
            "release/{release}\n  recipient   {recipient}\n  project     request/{request} under \
             {contract}\n  delivery    {deliveries} (with {within} of the {pseudonyms} pseudonyms \
             found)\n  confidence  {en} (a match by chance: at most {chance})"
        ),
        format!(
            "release/{release}\n  接收方  {recipient}\n  项目    request/{request}，合同 {contract}\
             \n  交付    第 {deliveries} 次（找到 {pseudonyms} 个假名，其中 {within} 个在此交付中）\
             \n  可信度  {zh}（偶然吻合的概率至多为 {chance}）"
        ),
    ))?;
    if finding.study_recipients.is_empty() {
        return Ok(());
    }
    let recipients = output::join(&finding.study_recipients, ", ");
    console.print(console.say(
        format!("  study       linked; its recipients on the ledger: {recipients}"),
        format!("  研究    关联研究；账本上的全部接收方：{recipients}"),
    ))
}
