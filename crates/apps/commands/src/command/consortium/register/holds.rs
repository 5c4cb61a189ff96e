//! `medveil consent holds` and `medveil consent resolve`.

use std::path::PathBuf;

use clap::{ArgGroup, Args};
use medveil_custodian::register::{Hold, HoldCause};
use medveil_custodian::store::Store;
use medveil_deid_core::cell::identity;
use medveil_errors::message;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::Hospital;
use crate::command::consortium::output;
use crate::node_args::NodeArgs;

/// `medveil consent holds`.
#[derive(Args, Debug)]
pub struct HoldsArgs {
    /// The member's folder
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    #[command(flatten)]
    node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

/// `medveil consent resolve`.
#[derive(Args, Debug)]
#[command(group(
    ArgGroup::new("which").required(true).args(["holds", "all_unknown", "all_conflicting"])
))]
#[command(group(ArgGroup::new("how").required(true).args(["record", "dismiss"])))]
pub struct ResolveArgs {
    /// The holds, as `consent holds` lists them
    #[arg(value_name = "HOLD")]
    holds: Vec<String>,
    /// Every refusal whose patient is in no dataset
    #[arg(long, conflicts_with = "record")]
    all_unknown: bool,
    /// Every id whose records disagree
    #[arg(long, conflicts_with = "record")]
    all_conflicting: bool,
    /// Apply the refusal to the patient with this id in the hospital's datasets
    #[arg(long, value_name = "ID")]
    record: Option<String>,
    /// Let releases go on: you have checked that no patient of the datasets is left to exclude
    #[arg(long)]
    dismiss: bool,
    #[command(flatten)]
    common: HoldsArgs,
}

/// Lists the holds.
pub fn list(args: &HoldsArgs, console: &Console) -> Result<(), Failure> {
    let hospital = Hospital::open(&args.dir, &args.node.client()?, console)?;
    let holds = hospital.store()?.holds().map_err(Failure::unusable)?;
    if args.json {
        return console.json(&json!({ "holds": holds }));
    }
    if holds.is_empty() {
        return console.print(console.text("no refusal holds releases", "没有导致发布暂停的记录"));
    }
    let columns =
        console.say(["hold", "patient", "cause", "source"], ["编号", "患者", "原因", "来源"]);
    let rows = holds.iter().map(|hold| {
        let ids = Vec::from_iter(hold.patient.iter().chain(&hold.possible_ids));
        let patient = if ids.is_empty() { "-".to_owned() } else { console.list(&ids, 3) };
        vec![hold.id.clone(), patient, cause(hold, console), source(hold)]
    });
    output::table(&columns, console, rows)?;
    for advice in holds.iter().filter_map(|hold| advice_on_loss(hold, console)) {
        console.print(format_args!("\n{advice}"))?;
    }
    advise_on_numbers(&holds, console)?;
    if holds.iter().any(|hold| hold.refuser.is_some()) {
        console.print(console.text(
            "\nIf two numbers are one person's, resolve their hold with `--record` and its\n\
             patient. If they are two people's, use `--dismiss`, or correct the source.",
            "\n两个编号确为同一人的，请用 `--record` 加所列患者编号处理；\n\
             确为两人的，请用 `--dismiss`，或更正源数据。",
        ))?;
    }
    if holds.iter().all(|hold| !hold.datasets.is_empty()) {
        return Ok(());
    }
    console.print(console.text(
        "\nCorrect a faulty file and import it again. For an unknown patient, run\n\
         `medveil consent resolve HOLD --record ID`. If nobody is left to exclude, run\n\
         `medveil consent resolve HOLD --dismiss`.",
        "\n文件有误的，请更正后重新导入。患者编号有误的，请运行\n\
         `medveil consent resolve HOLD --record ID`。确认无需再排除任何患者的，请运行\n\
         `medveil consent resolve HOLD --dismiss`。",
    ))
}

/// When the changes that a restore has lost were made, and how to settle their hold.
pub(super) fn advice_on_loss(hold: &Hold, console: &Console) -> Option<String> {
    let (first, last) = hold.lost_changes.first().zip(hold.lost_changes.last())?;
    let (id, count) = (&hold.id, hold.lost_changes.len());
    Some(console.say(
        format!(
            "This folder is older than the ledger. It lacks changes of holds ({count}), made\n\
             from {first} to {last}. Releases, statistics and referrals wait.\n\
             Repeat the imports and records of that time, also those that failed, and repeat\n\
             `consent resolve` and `patient link`. Then confirm with\n\
             `medveil consent resolve {id} --dismiss`."
        ),
        format!(
            "此文件夹落后于账本，缺少 {first} 至 {last} 之间对暂停记录的 {count} 次变更。\n\
             发布、统计和转诊调阅已暂停。请重做这段时间的导入和登记（包括当时失败的），\n\
             以及 `consent resolve` 和 `patient link`，然后运行\n\
             `medveil consent resolve {id} --dismiss` 确认。"
        ),
    ))
}

/// Assigns refusals to a patient, or dismisses their holds.
pub fn resolve(args: &ResolveArgs, console: &Console) -> Result<(), Failure> {
    let hospital = Hospital::open(&args.common.dir, &args.common.node.client()?, console)?;
    let store = hospital.store()?;
    let open = store.holds().map_err(Failure::unusable)?;
    let chosen = choose(args, &open)?;
    match args.record.as_deref().map(identity) {
        None => store.dismiss_holds(&chosen).map_err(Failure::unusable)?,
        Some(record) if chosen.iter().any(|hold| hold.refuser.is_some()) => {
            confirm_duplicates(&store, &chosen, &record)?;
        }
        Some(record) => {
            if chosen.iter().any(|hold| hold.cause != HoldCause::UnknownPatient) {
                return Err(Failure::invalid(message!(
                    "consent.hold",
                    "`--record` resolves only an unknown patient; `medveil consent holds` says \
                     what to do about the others",
                    "`--record` 只用于查无此患者的记录；其他记录请参见 `medveil consent holds`"
                )));
            }
            let spellings = hospital.spellings([&*record])?;
            let patient = spellings.patient(&record);
            if patient.is_empty() {
                return Err(Failure::invalid(message!(
                    "consent.hold",
                    "no dataset has the id that `--record` names",
                    "各数据集中均无 `--record` 指定的编号"
                )));
            }
            for typed in chosen.iter().filter_map(|hold| hold.patient.as_deref()) {
                let assign = |id: &&str| store.assign_refusals(typed, id);
                patient.iter().try_for_each(assign).map_err(Failure::unusable)?;
            }
        }
    }
    let (resolved, left) = (chosen.len(), open.len() - chosen.len());
    if args.common.json {
        return console.json(&json!({ "resolved": resolved, "left": left }));
    }
    let en = format!("{resolved} resolved, {left} left");
    console.print(console.text(&en, &format!("已处理 {resolved} 条，剩余 {left} 条")))
}

/// Applies refusals to the record that their holds name as a possible duplicate.
fn confirm_duplicates(store: &Store, holds: &[&Hold], record: &str) -> Result<(), Failure> {
    let pairs = holds.iter().map(|hold| {
        let pair = hold.patient.as_deref().zip(hold.refuser.as_deref());
        pair.filter(|(patient, refuser)| [*patient, *refuser].contains(&record))
    });
    let Some(pairs) = pairs.collect::<Option<Vec<_>>>() else {
        return Err(Failure::invalid(message!(
            "consent.hold",
            "to confirm a duplicate, `--record` must name the patient of each hold",
            "确认为同一人时，`--record` 须为各条记录所列的患者编号"
        )));
    };
    let confirm = |(patient, refuser)| store.confirm_duplicate(patient, refuser);
    pairs.into_iter().try_for_each(confirm).map_err(Failure::unusable)
}

/// The open holds that the arguments name, each once.
fn choose<'a>(args: &ResolveArgs, open: &'a [Hold]) -> Result<Vec<&'a Hold>, Failure> {
    // The name is not repeated, since a patient's id may have been typed in its place.
    if let Some(index) = args.holds.iter().position(|id| open.iter().all(|hold| hold.id != *id)) {
        let number = index + 1;
        return Err(Failure::invalid(message!(
            "consent.hold",
            "argument {number} is not an open hold; see `medveil consent holds`",
            "第 {number} 个参数不是待处理记录的编号；请运行 `medveil consent holds`"
        )));
    }
    let is_chosen = |hold: &&Hold| {
        args.holds.contains(&hold.id)
            || args.all_unknown && hold.cause == HoldCause::UnknownPatient
            || args.all_conflicting && hold.cause == HoldCause::ConflictingRecords
    };
    Ok(open.iter().filter(is_chosen).collect())
}

fn cause(hold: &Hold, console: &Console) -> String {
    if let Some(refuser) = hold.refuser.as_deref().map(str::escape_debug) {
        return console.say(
            format!("may be the same person as {refuser}, who refused"),
            format!("可能与已拒绝的患者 {refuser} 为同一人"),
        );
    }
    let text = match hold.cause {
        HoldCause::UnknownPatient => console.text("fits no single patient", "无法确定是哪位患者"),
        HoldCause::UnknownStudy => console.text("unknown", "查无此"),
        HoldCause::UnreadableRow => console.text("invalid", "字段无效："),
        HoldCause::NotImported => console.text("its import failed", "所在的导入未成功"),
        HoldCause::SkippedRow => console.text("skipped for its", "因该字段被跳过："),
        HoldCause::MissingPages => console.text("pages are missing", "缺少其余各页"),
        HoldCause::SharedNumbers => {
            console.text("may be other people's numbers", "编号可能属于不同的人")
        }
        HoldCause::ConflictingRecords => console.text("records disagree", "记录不一致"),
        HoldCause::UnsearchableDataset => {
            console.text("refusals cannot be looked up", "无法查找拒绝记录")
        }
        HoldCause::SkippedPart => console.text("skipped part", "有内容被跳过"),
        HoldCause::LostChanges => console.text("lost in a restore", "恢复备份时有记录丢失"),
        _ => console.text("unreadable file", "文件无法读取"),
    };
    hold.field
        .as_ref()
        .map_or_else(|| text.to_owned(), |field| format!("{text} `{}`", field.escape_debug()))
}

/// What to do about the holds on numbers.
fn advise_on_numbers(holds: &[Hold], console: &Console) -> Result<(), Failure> {
    let has = |cause| holds.iter().any(|hold| hold.cause == cause);
    if has(HoldCause::SharedNumbers) {
        console.print(console.text(
            "\nSay whose numbers each of these datasets has. If they are the hospital's, run\n\
             `medveil dataset numbers LABEL --issuer hospital`; its releases stay. If it numbers\n\
             its patients by itself, give `--issuer` a name for its system. If the hold remains,\n\
             and the numbers mean the same people, run `medveil consent resolve HOLD --dismiss`.",
            "\n请注明上列各数据集的编号机构。使用本院编号的，请运行\n\
             `medveil dataset numbers LABEL --issuer hospital`，已有的发布不受影响；\n\
             自行为患者编号的，请用 `--issuer` 为其系统命名。注明后仍然暂停、而编号确指\n\
             同一批人的，请运行 `medveil consent resolve HOLD --dismiss`。",
        ))?;
    }
    if has(HoldCause::ConflictingRecords) {
        console.print(console.text(
            "\nWhere records disagree, correct the source. If a consent under that id is another\n\
             person's, run `medveil consent retract --record ID`. Then run\n\
             `medveil consent resolve HOLD --dismiss`.",
            "\n记录不一致的，请更正源数据。该编号下的同意属于他人的，请运行\n\
             `medveil consent retract --record ID`，然后运行\n\
             `medveil consent resolve HOLD --dismiss`。",
        ))?;
    }
    if has(HoldCause::UnsearchableDataset) {
        console.print(console.text(
            "\nWhere refusals cannot be looked up, run `medveil dataset numbers LABEL`. Correct\n\
             the rows that it names, or say whose numbers each dataset has. Use\n\
             `medveil consent resolve HOLD --dismiss` only if you record every refusal under\n\
             that dataset's numbers too, now and in future. If the hold names a patient, look\n\
             for them in that dataset, then use `medveil consent merge` or `--dismiss`.",
            "\n无法查找拒绝记录的，请运行 `medveil dataset numbers LABEL`，更正它列出的记录，\n\
             或注明各数据集的编号机构。只有当每条拒绝或撤回今后都会同时按该数据集的编号登记时，\n\
             才可用 `medveil consent resolve HOLD --dismiss`。若该记录列出了患者，\n\
             请在该数据集中查找此人，再用 `medveil consent merge` 或 `--dismiss`。",
        ))?;
    }
    Ok(())
}

/// The datasets, or the file's name and the row.
fn source(hold: &Hold) -> String {
    if !hold.datasets.is_empty() {
        return hold.datasets.join(", ");
    }
    let name = hold.file.as_deref().and_then(|file| std::path::Path::new(file).file_name());
    let name = name.map_or_else(|| "-".into(), |name| name.to_string_lossy());
    hold.row.map_or_else(|| name.to_string(), |row| format!("{name}:{row}"))
}
