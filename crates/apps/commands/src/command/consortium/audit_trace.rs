//! `medveil audit trace`: finds the release that leaked rows come from.

use std::path::{Path, PathBuf};

use clap::Args;
use medveil_custodian::trace::{Confidence, Finding, Leak, Trace, trace};
use medveil_deid_core::job::Job;
use medveil_ledger::{Genesis, ReleaseId};
use medveil_node::Folder;
use medveil_table::Hints;
use medveil_words::Text;

use super::{output, trace_evidence};
use crate::command::{cores, write_new};
use crate::console::{Console, interruptible};
use crate::failure::Failure;
use crate::node_args::NodeArgs;
use crate::node_failure::refused;

/// `medveil audit trace`.
#[derive(Args, Debug)]
pub struct TraceArgs {
    /// The leaked rows: a table of any format, a folder, or any text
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

pub(super) fn run(args: &TraceArgs, console: &Console) -> Result<(), Failure> {
    let (found, genesis) = search(&args.file, &args.dir, console)?;
    // The findings come first, since the evidence needs a node, which may be down.
    match args.json {
        true => console.json(&found)?,
        false => found.findings.iter().try_for_each(|finding| print(finding, console))?,
    }
    if found.findings.is_empty() {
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
    let evidence = trace_evidence::gather(&found.findings, &args.node, &genesis, console)?;
    write_new(out, &evidence, args.overwrite, true)?;
    let written = console.text("evidence written", "已写入证据");
    console.note(format_args!("{written}: {}", out.display()));
    Ok(())
}

/// The release that leaked rows come from. If their recipient got them more than once, it is one of
/// those releases, and the user is told of the others.
pub(super) fn release_of(file: &Path, dir: &Path, console: &Console) -> Result<ReleaseId, Failure> {
    let (found, _) = search(file, dir, console)?;
    let is_certain = |recipient| {
        let mut all = found.findings.iter();
        all.all(|one| one.confidence == Confidence::Certain && one.recipient == recipient)
    };
    match found.findings.as_slice() {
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

fn search(file: &Path, dir: &Path, console: &Console) -> Result<(Trace, Genesis), Failure> {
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
    let found = trace(&settings.folder, &leak).map_err(Failure::unusable)?;
    Ok((found, folder.genesis().map_err(refuse)?))
}

fn cannot_tell(found: &Trace, console: &Console) -> Failure {
    let searched = found.searched;
    Failure::Refused(console.say(
        format!(
            "cannot tell: the file has none of this hospital's pseudonyms (deliveries searched: \
             {searched}). They were stripped or replaced, or the rows come from elsewhere. This \
             clears no recipient"
        ),
        format!(
            "无法判断：文件中没有本院的任何假名（已查找 {searched} 次交付）。假名可能已被删除或\
             替换，记录也可能来自别处。此结果不能排除任何接收方"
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
    ))
}
