//! Asks a node for previews of releases, and puts them into words.

use std::time::Duration;

use medveil_client::{Client, ClientError};
use medveil_ledger::state::dataset::Dataset;
use medveil_ledger::terms::Terms;
use medveil_ledger::{ContractId, DatasetId, RequestId};
use medveil_protocol::{
    CONFIRM_DICTIONARY, DraftContract, PreviewVerdict, Previews, RecipientAccount, Record, build,
    paths,
};
use medveil_report::Statement;
use medveil_steward::command::extract_summary::lost_columns_line;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_words::words;

use super::release::percent;
use crate::node_failure::IntoFailure as _;

/// Tries terms on the datasets of the signer's node, and tells the result. With `is_strict`, it
/// refuses terms unless the preview ran and no release would fail.
pub(super) fn before_signing(
    client: &Client,
    (contract, terms): (ContractId, &Terms),
    is_strict: bool,
    console: &Console,
) -> Result<Previews, Failure> {
    let draft = serde_json::json!(build!(DraftContract { contract, terms: terms.clone() }));
    let ask = || {
        let answer = client.post_to_node(&paths::previews(), &draft)?;
        serde_json::from_value(answer).map_err(|error| ClientError::Answer(error.to_string()))
    };
    let previews = match wait(ask, console) {
        Ok(previews) => previews,
        Err(error) if is_strict => return Err(error.failure(console)),
        // Older nodes and those of other members make no preview, and signing needs none.
        Err(error) if error.is_not_found() || error.code() == Some("access.own_node") => {
            return Ok(Previews::default());
        }
        Err(error) => {
            let text = console.text("warning: no preview", "提醒：未能预览");
            console.note(format_args!("{text}: {}", error.failure(console)));
            return Ok(Previews::default());
        }
    };
    for line in lines(client, &previews, true, console) {
        console.note(format_args!("{}{line}", console.text("preview: ", "预览：")));
    }
    let mut verdicts = previews.datasets.iter().map(|preview| preview.verdict);
    if is_strict && verdicts.any(|verdict| verdict == PreviewVerdict::Fails) {
        let text = console.text("not signed: a release would fail", "未签署：发布将失败");
        return Err(Failure::Refused(text.to_owned()));
    }
    Ok(previews)
}

/// The owners' previews of a pending request. There are none for the applicant, or at older nodes.
pub(super) fn before_voting(client: &Client, request: RequestId, console: &Console) -> Previews {
    let path = paths::request_previews(request);
    wait(|| client.get_as(&path), console).unwrap_or_default()
}

/// One line for each dataset, and further ones for its lost columns and for advice.
pub(super) fn lines(
    client: &Client,
    previews: &Previews,
    is_exact: bool,
    console: &Console,
) -> Vec<String> {
    let mut lines = Vec::new();
    for preview in &previews.datasets {
        let name = dataset_name(client, preview.dataset);
        let risk = preview.risk_ppm.map(|risk| {
            let label = match is_exact {
                true => console.text("; risk ", "；风险 "),
                false => console.text("; risk at most ", "；风险不超过 "),
            };
            let basis = console
                .text(" with the knowledge that the plan assumes", "（按方案假定的背景知识）");
            format!("{label}{}{basis}", percent(u64::from(risk)))
        });
        let summary = preview.summary(is_exact);
        let summary = console.text(&summary.en, &summary.zh);
        lines.push(format!("{name}: {summary}{}", risk.unwrap_or_default()));
        if let Ok(statement) = serde_json::from_value(serde_json::json!(preview.statement)) {
            if preview.verdict == PreviewVerdict::Untried {
                lines.push(Statement::UNTRIED.in_language(console.language()).to_owned());
            }
            lines.extend(statement_lines(&statement, console));
        }
        let remedy = CONFIRM_DICTIONARY.in_language(console.language());
        lines.extend(preview.lacks_dictionary().then(|| remedy.to_owned()));
        // Another member may have named the columns.
        let lost = lost_columns_line(&preview.lost_columns, console);
        lines.extend(lost.map(|line| line.replace(char::is_control, " ")));
        lines.extend(preview.advice().map(|advice| {
            format!("{} (`contract publish --answers`)", console.text(advice.en, advice.zh))
        }));
    }
    if !is_exact && !previews.datasets.is_empty() {
        let caveat = console.text(
            "With criteria or row filters, the trial uses random patients; the release may differ.",
            "若设有入组条件或行筛选，试运行使用随机抽取的患者，实际发布的结果可能不同。",
        );
        lines.push(caveat.to_owned());
    }
    for trial in &previews.queries {
        let (name, language) = (dataset_name(client, trial.dataset), console.language());
        lines.push(format!("{name}: {}", trial.summary().into_language(language)));
        lines.extend(trial.advice().map(|advice| advice.into_language(language).to_owned()));
    }
    lines.extend(account_lines(client, &previews.accounts, console));
    let silent = console.text("its node gave no preview", "其节点未提供预览");
    lines.extend(previews.unavailable.iter().map(|owner| format!("{owner}: {silent}")));
    lines
}

/// What an applicant already has: a line for each dataset, and one for each disclosure.
pub(super) fn account_lines(
    client: &Client,
    accounts: &[RecipientAccount],
    console: &Console,
) -> Vec<String> {
    let (mut lines, language) = (Vec::new(), console.language());
    for account in accounts {
        let (name, recipient) = (dataset_name(client, account.dataset), account.recipient);
        let has = words!("what {recipient} has of {name}: ", "{recipient} 已获得的 {name} 数据：");
        lines.push(has.into_language(language) + &account.summary().into_language(language));
        lines.extend(account.disclosures.iter().map(|own| {
            format!("  request/{}: {}", own.request, own.content.in_words().into_language(language))
        }));
    }
    lines
}

fn dataset_name(client: &Client, id: DatasetId) -> String {
    client.get_as::<Record<Dataset>>(&paths::dataset(id)).map_or_else(
        |_| format!("dataset/{id}"),
        |found| format!("{}/{}", found.value.organisation, found.value.label),
    )
}

/// The verdict, the risks, and one line for each table that leaves.
pub(super) fn statement_lines(statement: &Statement, console: &Console) -> Vec<String> {
    let (conclusion, language) = (&statement.conclusion, console.language());
    let sentences = [conclusion.headline()].into_iter().chain(conclusion.risks());
    let tables = statement.manifest.contents.iter().map(|entry| {
        let groups = entry.by_treatment().map(|(treatment, columns)| {
            let names = Vec::from_iter(columns.iter().map(|column| column.name.as_str()));
            format!("{}: {}", treatment.title().in_language(language), names.join(", "))
        });
        format!("{}  {}", console.list(&entry.files, 3), Vec::from_iter(groups).join("; "))
    });
    let lines = sentences.map(|sentence| sentence.into_language(language)).chain(tables);
    // Another member may have named the files and columns.
    lines.map(|line| line.replace(char::is_control, " ")).collect()
}

fn wait(
    ask: impl Fn() -> Result<Previews, ClientError>,
    console: &Console,
) -> Result<Previews, ClientError> {
    let mut previews = ask()?;
    if previews.pending {
        console.note(console.text(
            "trying the plan on the data, which takes as long as a release",
            "正在用数据试运行方案，耗时与一次发布相当",
        ));
    }
    while previews.pending {
        std::thread::sleep(Duration::from_millis(200));
        previews = ask()?;
    }
    Ok(previews)
}
