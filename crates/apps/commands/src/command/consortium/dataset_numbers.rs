//! `medveil dataset numbers`: whose numbers a dataset has, and which decisions find its patients.

use std::path::{Path, PathBuf};

use clap::Args;
use medveil_custodian::persons::{
    Declaration, Issuer, Numbering, SharedNumbers, Survey, earlier_dataset, may_have_issuer,
};
use medveil_custodian::source_check::check_numbers;
use medveil_custodian::{Reader as _, Settings};
use medveil_errors::{message, phrase};
use medveil_ledger::{ChainId, OrganisationId, Slug};
use medveil_node::Folder;
use medveil_steward::command::write_new;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use super::dataset_add::{require_owner, source_refusal};
use super::register::{Hospital, failed};
use crate::node_args::NodeArgs;

/// `medveil dataset numbers`.
#[derive(Args, Debug)]
pub struct NumbersArgs {
    /// The dataset's label
    label: Slug,
    /// The folder of the running node
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    #[command(flatten)]
    declaration: DeclarationArgs,
    #[command(flatten)]
    node: NodeArgs,
    /// Show the effect, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

#[derive(Args, Debug)]
pub(super) struct DeclarationArgs {
    /// Who issues the patient numbers: `hospital`, or a name. Needed from the second dataset on
    #[arg(long, value_name = "NAME")]
    issuer: Option<Issuer>,
    /// A further column with patients' numbers, such as person_source_value=hospital; repeatable
    #[arg(long, value_name = "COLUMN=ISSUER", value_parser = parse_column)]
    numbers: Vec<(String, Issuer)>,
}

impl DeclarationArgs {
    /// A declaration with these changes.
    pub(super) fn change(&self, mut declaration: Declaration) -> Declaration {
        declaration.issuer = self.issuer.or(declaration.issuer);
        if !self.numbers.is_empty() {
            declaration.columns = self.numbers.iter().cloned().collect();
        }
        declaration
    }
}

pub(super) fn run(args: &NumbersArgs, console: &Console) -> Result<(), Failure> {
    let Hospital { id: owner, settings, ledger } =
        Hospital::open(&args.dir, &args.node.client()?, console)?;
    let label = args.label;
    let Some(dataset) = settings.datasets.iter().find(|dataset| dataset.label == label) else {
        let text = console.text("this node has no such dataset", "本节点没有该数据集");
        return Err(Failure::unusable(format!("`{label}`: {text}")));
    };
    let before = Declaration::read(&settings.plans, label).map_err(source_refusal)?;
    let declaration = args.declaration.change(before.clone());
    let (_, roster) = check_numbers(&settings, dataset, &declaration).map_err(source_refusal)?;
    let survey = Survey::new(&settings, (ledger.chain(), owner), (label, &declaration, roster));
    let survey = survey.map_err(failed)?;

    if declaration != before {
        if !may_have_issuer(settings.clone(), &ledger, (owner, label), survey.issuer)
            .map_err(Failure::unusable)?
        {
            return Err(Failure::refusal(message!(
                "dataset.numbers",
                "the releases of `{label}` rest on its present issuer; order their destruction \
                 first, with `medveil destruction order release/ID --cause owner`",
                "`{label}` 的发布依据的是现有编号机构；请先用 \
                 `medveil destruction order release/ID --cause owner` 下令销毁这些发布"
            )));
        }
        if !args.dry_run {
            require_owner(&Folder::new(&args.dir), console)?;
            save(&declaration, &settings.plans, label)?;
        }
    }
    if args.json {
        return console.json(&survey);
    }
    describe(&survey, label, console).iter().try_for_each(|line| console.paragraph(line, 0))
}

/// Puts a declaration where the custodian reads it.
pub(super) fn save(declaration: &Declaration, plans: &Path, label: Slug) -> Result<(), Failure> {
    let file = Declaration::file(plans, label);
    file.parent().map(std::fs::create_dir_all).transpose().map_err(Failure::unusable)?;
    write_new(&file, declaration.to_toml().as_bytes(), true, false)
}

/// Refuses a dataset without an issuer, unless it is the hospital's first.
pub(super) fn require_first(
    settings: &Settings,
    hospital: (ChainId, OrganisationId),
    label: Slug,
) -> Result<(), Failure> {
    let Some(first) = earlier_dataset(settings, hospital, label).map_err(Failure::unusable)? else {
        return Ok(());
    };
    let declaration = Declaration::read(&settings.plans, first).unwrap_or_default();
    let question = match declaration.issuer.filter(|issuer| !issuer.is_hospital()) {
        None => phrase!(
            "if they are the hospital's, like those of `{first}`",
            "若与 `{first}` 一样使用本院编号"
        ),
        Some(_) => phrase!("if they are the hospital's", "若使用本院编号"),
    };
    Err(Failure::refusal(message!(
        "dataset.issuer",
        "say who issues the patient numbers of `{label}`, since the same numbers may be other \
         people's elsewhere. Add `--issuer hospital` {question}. If its system counts patients by \
         itself, add a name such as `--issuer {label}`, also when you record its consents",
        "相同的编号在别处可能属于他人，请注明 `{label}` 的患者编号由谁编制。{question}，\
         请加 `--issuer hospital`；若该系统自行为患者编号，请为其命名，如 `--issuer {label}`，\
         登记其知情同意时也须注明"
    )))
}

/// The findings of a survey, a paragraph each.
pub(super) fn describe(survey: &Survey, label: Slug, console: &Console) -> Vec<String> {
    let Survey { issuer, consents, refusals, .. } = survey;
    let numbers = if survey.is_stated {
        console.say(
            format!("Its numbers are issued by `{issuer}`."),
            format!("其患者编号由 `{issuer}` 编制。"),
        )
    } else if survey.needs_issuer {
        let text = console.text(
            "No issuer is stated, so releases that need consent wait. State it with `--issuer \
             hospital`, or a name for another system.",
            "未注明编号机构，需要同意的发布暂停。请用 `--issuer hospital` 注明，或为其他系统命名。",
        );
        text.to_owned()
    } else {
        let en = "No issuer is stated, so its numbers count as the hospital's.";
        console.text(en, "未注明编号机构，其患者编号视为本院编号。").to_owned()
    };
    let mut lines = vec![console.say(
        format!(
            "{numbers} It has a patient for {} of {} numbers with a consent, and for {} of {} with \
             a refusal.",
            consents.found, consents.total, refusals.found, refusals.total
        ),
        format!(
            "{numbers}有同意记录的 {} 个编号中，{} 个在此找到患者；\
             有拒绝或撤回记录的 {} 个编号中，{} 个在此找到患者。",
            consents.total, consents.found, refusals.total, refusals.found
        ),
    )];
    lines.extend(survey.unknown_issuers.iter().map(|issuer| {
        console.say(
            format!("No other dataset has numbers of `{issuer}`. Check its spelling."),
            format!("其他数据集均未使用 `{issuer}` 的编号，请检查拼写。"),
        )
    }));
    lines.extend(survey.shared.iter().map(|shared| describe_shared(shared, label, console)));
    lines.extend((survey.unsearchable > 0).then(|| describe_unsearchable(survey, console)));
    lines.extend(survey.candidates.iter().map(|column| {
        let column = column.escape_debug();
        console.say(
            format!(
                "If `{column}` holds the hospital's numbers, say so with `--numbers \
                 {column}=hospital`, and their consents count here."
            ),
            format!(
                "若 `{column}` 是本院的患者编号，请用 `--numbers {column}=hospital` 注明，\
                 这些编号下的同意即对此数据集生效。"
            ),
        )
    }));
    lines
}

fn describe_shared(shared: &SharedNumbers, label: Slug, console: &Console) -> String {
    let SharedNumbers { dataset, count, differing, .. } = shared;
    let opening = if dataset == label.as_str() {
        console.say(
            format!("Numbers that two of its columns give to different patients: {count}."),
            format!("其两列中分属不同患者的相同编号：{count} 个。"),
        )
    } else {
        console.say(
            format!("Numbers that it shares with `{dataset}`: {count}."),
            format!("与 `{dataset}` 相同的编号：{count} 个。"),
        )
    };
    let examples = some_ids(&shared.examples, console);
    let finding = match shared.numbering {
        _ if *differing > 0 => console.say(
            format!(
                " Names, births or identity numbers disagree for {differing}: {examples}. Their \
                 releases wait: see `medveil consent holds`."
            ),
            format!(
                "其中 {differing} 个的姓名、出生日期或身份证号不一致：{examples}。\
                 涉及这些患者的发布暂停：请运行 `medveil consent holds`。"
            ),
        ),
        Numbering::Same => console.text(" Their records agree.", "两处记录一致。").to_owned(),
        Numbering::Stated => console
            .text(
                " Nothing can be compared, so they count as the same people, as you have stated.",
                "没有可比对的信息，按您注明的编号机构视为同一批人。",
            )
            .to_owned(),
        Numbering::Unverified | Numbering::Contradicted => console
            .text(
                " Nothing shows that they mean the same people, so their releases wait. State the \
                 issuer of each dataset: `medveil dataset numbers LABEL --issuer hospital`, or a \
                 name for another system.",
                "没有信息表明它们是同一批人，涉及这些患者的发布暂停。请注明各数据集的编号机构：\
                 `medveil dataset numbers LABEL --issuer hospital`，或为其他系统命名。",
            )
            .to_owned(),
    };
    opening + &finding
}

/// What follows from the refusals that cannot be looked up.
fn describe_unsearchable(survey: &Survey, console: &Console) -> String {
    let count = survey.unsearchable;
    let mut text = console.say(
        format!("Refusals that cannot be looked up in it: {count}."),
        format!("无法在其中查找的拒绝或撤回：{count} 条。"),
    );
    if !survey.incomparable.is_empty() {
        let patients = some_ids(&survey.incomparable, console);
        text += &console.say(
            format!(" Only some patients have nothing to compare; check their rows: {patients}."),
            format!("只有部分患者缺少可比对的信息，请核对其源数据：{patients}。"),
        );
    }
    text + match survey.is_held {
        false => console.text(
            " You have dismissed that hold, so record each refusal under its numbers too.",
            "您已解除该暂停，每条拒绝或撤回须同时按此数据集的编号登记。",
        ),
        true => console.text(
            " Its releases wait until you settle that: see `medveil consent holds`.",
            "处理之前，其发布暂停：请运行 `medveil consent holds`。",
        ),
    }
}

/// The first of some examples, which may themselves be the first of many.
fn some_ids<'a>(ids: impl IntoIterator<Item = &'a String>, console: &Console) -> String {
    let mut ids = ids.into_iter().map(|id| id.escape_debug().to_string());
    let mut shown = Vec::from_iter(ids.by_ref().take(5));
    shown.extend(ids.next().map(|_| "…".to_owned()));
    shown.join(console.text(", ", "、"))
}

fn parse_column(text: &str) -> Result<(String, Issuer), String> {
    let (column, issuer) = text.rsplit_once('=').ok_or("expected COLUMN=ISSUER")?;
    Ok((column.to_owned(), issuer.parse().map_err(|error| format!("{error}"))?))
}
