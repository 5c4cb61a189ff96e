//! `medveil release`: lists and downloads releases.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use clap::{Args, Subcommand};
use medveil_custodian::project::{DeletionScope, Note, Updated, WITHDRAWN, delivery_in};
use medveil_errors::Coded as _;
use medveil_ledger::action::AccessRequest;
use medveil_ledger::state::access::Access;
use medveil_ledger::state::dataset::Dataset;
use medveil_ledger::state::project::PatientChanges;
use medveil_ledger::state::release::Release;
use medveil_ledger::{DatasetId, ObjectRef, ReleaseId, RequestId};
use medveil_protocol::care::{ViewedFile, ViewedRelease};
use medveil_protocol::{Record, paths};
use medveil_steward::command::extract_summary::lost_columns_line;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::{Value, json};

use super::arguments::{ListArgs, ReadOnlyArgs, TransactionArgs, parse_span};
use super::custody::custody_client;
use super::evidence;
use super::output::{self, get};
use super::project_deletions::note_duties;
use super::release_deletions;
use super::release_files::{Taken, take, view};
use super::release_serve::{self, ServeArgs};
use super::request_lookup::{IdOrContract, Releases, await_release};
use super::view;
use crate::command::omop::pool;
use crate::custody_client::HttpCustodyClient;
use crate::signer::{Signer, done};

/// `medveil release`.
#[derive(Args, Debug)]
pub struct ReleaseArgs {
    /// The command.
    #[command(subcommand)]
    pub command: ReleaseCommand,
}

/// The commands of `medveil release`.
#[derive(Subcommand, Debug)]
pub enum ReleaseCommand {
    /// List releases, the newest first
    #[command(after_help = "Example:\n  medveil release list --organisation hospital-1")]
    List(ListArgs),
    /// Show a release: its figures, roots, plan, and whether it failed a challenge
    #[command(after_help = "Example:\
                            \n  medveil release show \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08")]
    Show {
        /// The release's id
        #[arg(value_parser = super::references::release_id)]
        release: ReleaseId,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
    /// Request access to a release; each access is checked and logged
    #[command(after_help = "Example:\
                            \n  medveil release access \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --account researcher.key\n\n\
                            For a release that is delivered outside the consortium's storage. \
                            Each use needs a new access.")]
    Access {
        /// The release's id
        #[arg(value_parser = super::references::release_id)]
        release: ReleaseId,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Download, decrypt and unpack a release
    #[command(after_help = "Example:\
                            \n  medveil release fetch \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --out release --account researcher.key\n\n\
                            Each access is checked and logged. Repeat the command to resume \
                            after an interruption. If your request under the contract has \
                            several datasets, each goes into DIR/OWNER/LABEL. Datasets in the \
                            common model are also pooled in DIR/omop-5.4. A view-only release is \
                            shown instead, and no file is written.")]
    Fetch {
        /// A release's or request's id, or the contract (OWNER/LABEL) of your only granted request
        #[arg(value_parser = IdOrContract::parse_release)]
        release: IdOrContract<ReleaseId>,
        /// A new folder, or one with an earlier delivery, whose files are replaced
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
        /// Wait this long for a request's releases, also through temporary obstacles, such as 10m
        #[arg(long, value_name = "SPAN", value_parser = parse_span)]
        wait: Option<u64>,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Serve releases to local programs as FHIR Bulk Data
    #[command(after_help = "Example:\
                            \n  medveil release serve --account researcher.key\n\n\
                            For releases with FHIR resources. The address that is printed has a \
                            secret: give it to the program that reads. Each export is checked \
                            and logged as an access.")]
    Serve(ServeArgs),
}

/// Says what the risks of the ledger mean, beside a table of them.
pub(super) fn note_assumed_knowledge(console: &Console) {
    console.wrapped(console.text(
        "A risk holds for a recipient who knows only what the plan assumes. For one who knows \
         more, see the release's report or its page in the console.",
        "所列风险假定接收方仅掌握方案假定的信息。掌握更多信息时的风险见发布包的报告或控制台页面。",
    ));
}

/// Runs the command.
pub fn run(args: &ReleaseArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        ReleaseCommand::List(args) => {
            let columns = console.say(
                ["owner", "version", "patients", "records", "risk", "failed", "request", "id"],
                ["数据方", "版本", "患者数", "记录数", "风险", "未通过的质询", "申请", "标识"],
            );
            if !args.json {
                note_assumed_knowledge(console);
            }
            output::list(&paths::releases(), args, &columns, console, |item: &Record<Release>| {
                let value = &item.value;
                let figures = &value.figures;
                let risk = percent(figures.risk_ppm.into());
                vec![
                    value.organisation.to_string(),
                    item.version.to_string(),
                    figures.patients.to_string(),
                    figures.records.to_string(),
                    risk,
                    output::text(value.failed),
                    value.request.to_string(),
                    item.id.clone(),
                ]
            })
        }
        ReleaseCommand::Show { release, read } => {
            let client = read.node.client()?;
            let found = get(&client, &paths::release(release), console)?;
            let view =
                view::for_reader((&client, &read.node), ObjectRef::release(*release), console);
            view::print_with((found, view?), read.json, console, output::show)
        }
        ReleaseCommand::Access { release, common } => access(*release, common, console),
        ReleaseCommand::Fetch { release, out, wait, common } => {
            fetch(*release, out, wait.map(Duration::from_millis), common, console)
        }
        ReleaseCommand::Serve(args) => release_serve::run(args, console),
    }
}

/// Parts per million as a percentage.
pub fn percent(ppm: u64) -> String {
    format!("{}.{:02} %", ppm / 10_000, ppm % 10_000 / 100)
}

fn access(release: ReleaseId, common: &TransactionArgs, console: &Console) -> Result<(), Failure> {
    let signer = Signer::new(&common.sign, console)?;
    let found = get::<Record<Release>>(signer.client(), &paths::release(release), console)?;
    let version = found.version;
    let action = AccessRequest { release, version, keys: Default::default() };
    let answer = signer.act(action, console)?;
    let id = answer.id;
    let access = signer.client().get_as::<Record<Access>>(&paths::access(id)).ok();
    let until_ms = access.map(|access| access.value.until_ms);
    let until = until_ms.map(evidence::time).unwrap_or_default();
    let said = console.say(
        format!("access/{id} to version {version} of release/{release} until {until}"),
        format!("access/{id}：可访问 release/{release} 第 {version} 版，至 {until}"),
    );
    let extra =
        json!({ "access": id, "release": release, "version": version, "until_ms": until_ms });
    done(&answer, extra, &said, common.json, console)
}

fn fetch(
    release: IdOrContract<ReleaseId>,
    out: &Path,
    wait: Option<Duration>,
    common: &TransactionArgs,
    console: &Console,
) -> Result<(), Failure> {
    let client = custody_client(&common.sign, console)?;
    let answer = match release.releases(wait, client.signer(), console)? {
        Releases::One(release) => fetch_one(&client, release, out, common.json, console)?,
        Releases::Several(request, datasets) => {
            fetch_all(&client, request, &datasets, out, wait, common.json, console)?
        }
    };
    if common.json { console.json(&answer) } else { Ok(()) }
}

/// Fetches each dataset of a request into `OWNER/LABEL`, and pools those in the common model. One
/// that fails does not stop the others.
fn fetch_all(
    client: &HttpCustodyClient<'_>,
    request: RequestId,
    datasets: &[DatasetId],
    out: &Path,
    wait: Option<Duration>,
    is_json: bool,
    console: &Console,
) -> Result<Value, Failure> {
    let (node, mut fetched, mut faults) = (client.signer().client(), Vec::new(), Vec::new());
    let (mut names, mut missing) = (Vec::new(), Vec::new());
    pool::before_fetch(out)?;
    let start = Instant::now();
    for &id in datasets {
        let dataset = get::<Record<Dataset>>(node, &paths::dataset(id), console)?;
        let name = format!("{}/{}", dataset.value.organisation, dataset.value.label);
        let (owner, folder) = (out.join(dataset.value.organisation.as_str()), out.join(&name));
        let left = wait.map(|wait| wait.saturating_sub(start.elapsed()));
        let release = await_release(request, id, left, client.signer(), console);
        let result = release.and_then(|release| {
            let path = paths::release(release);
            let latest = get::<Record<Release>>(node, &path, console)?.version;
            if delivery_in(&folder).is_some_and(|present| present >= latest) {
                let text = console.text("no later delivery", "没有更新的交付");
                console.note(format_args!("{}: {text}", folder.display()));
                return Ok(None);
            }
            std::fs::create_dir_all(&owner)
                .map_err(|error| Failure::unusable(format!("{}: {error}", owner.display())))?;
            fetch_one(client, release, &folder, is_json, console).map(Some)
        });
        match result {
            Ok(answer) => fetched.extend(answer),
            Err(fault) => {
                let fault = fault.to_message().in_language(console.language()).to_string();
                faults.push(format!("{}: {fault}", folder.display()));
                missing.push(name.clone());
            }
        }
        names.push(name);
    }
    let pooled = pool::after_fetch(out, (&names, &missing), is_json, console);
    if !matches!(pooled, Ok(Some(_))) {
        pool::warn_if_outdated(out, console);
    }
    // The duty to delete does not depend on the pooling.
    let deletions = release_deletions::write(out, &names)?;
    if !is_json {
        deletions.explain(out, console);
    }
    let pooled = pooled?;
    if faults.is_empty() {
        return Ok(json!({
            "request": request, "out": out, "releases": fetched, "pooled": pooled,
            "deletions": deletions,
        }));
    }
    Err(Failure::Refused(faults.join("\n")))
}

/// Fetches a release, and returns the answer for `--json`. Without that flag it prints the result.
fn fetch_one(
    client: &HttpCustodyClient<'_>,
    release: ReleaseId,
    out: &Path,
    is_json: bool,
    console: &Console,
) -> Result<Value, Failure> {
    if let Some((taken, files)) = view(client, release, console)? {
        console.note(console.text("view only: no file is written", "仅供查看：不会写入任何文件"));
        if !is_json {
            show(&files, console)?;
        }
        return Ok(json!({
            "release": release, "version": taken.version, "object": taken.object,
            "access": taken.fetched.request, "out": null, "view_only": true,
        }));
    }
    let taken = take(client, release, out, console);
    let Taken { version, object, fetched, updated } =
        taken.inspect_err(|_| note_duties(client.signer().client(), release, console))?;
    let note = Note::read(out);
    let open =
        super::project::deliveries(client.signer().client(), release, console).ok().flatten();
    let delete_by_ms =
        open.and_then(|open| open.deletions.range(..=version).map(|due| *due.1).min());
    // A release that was posted by another program may have no report.
    let lost = medveil_custodian::bundle::lost_columns(out).ok();
    let mut omitted = medveil_custodian::bundle::omitted_tables(out).unwrap_or_default();
    if out.join(medveil_custodian::project::LOSSES).exists() {
        omitted.push(medveil_errors::phrase!(
            "parts of the hospital's source were unreadable; see delivery-losses.lst",
            "医院的源数据有部分无法读取，详见 delivery-losses.lst"
        ));
    }
    let omitted: Vec<_> = omitted.iter().map(|line| line.in_language(console.language())).collect();
    if is_json {
        return Ok(json!({
            "release": release, "version": version, "object": object, "access": fetched.request,
            "out": out, "lost_columns": lost, "omissions": omitted,
            "delivery": note, "updated": updated, "delete_by_ms": delete_by_ms,
            "bytes": fetched.length, "asked_ms": fetched.asked.as_millis() as u64,
            "key_ms": fetched.key_after.as_millis() as u64,
            "first_bytes_ms": fetched.first_bytes.as_millis() as u64,
        }));
    }
    if let Some(note) = &note {
        tell_changes(note, updated, delete_by_ms, console);
    }
    for line in omitted {
        console.note(line);
    }
    if let Some(line) = lost.and_then(|lost| lost_columns_line(&lost, console)) {
        console.note(format_args!("{line}"));
    }
    console.print(console.say(
        format!(
            "{}: version {version} of release/{release}; access/{}",
            out.display(),
            fetched.request
        ),
        format!("{}：release/{release} 第 {version} 版；access/{}", out.display(), fetched.request),
    ))?;
    Ok(Value::Null)
}

/// Prints a view-only release. Each file comes with the warning about its dates.
fn show(files: &[ViewedFile], console: &Console) -> Result<(), Failure> {
    let warning = console.text(ViewedRelease::WARNING.en, ViewedRelease::WARNING.zh);
    for file in files {
        let text = file.text.as_deref().unwrap_or(console.text("cannot be shown", "无法显示"));
        console.print(super::care::printable(&format!("== {}\n{warning}\n\n{text}", file.name)))?;
    }
    console.print(warning)
}

/// Says what a delivery has changed, and what its recipient still has to do.
fn tell_changes(note: &Note, updated: Option<Updated>, due_ms: Option<u64>, console: &Console) {
    let say = |en: String, zh: String| console.note(console.say(en, zh));
    let Note { release, number, .. } = *note;
    let PatientChanges { added, changed, withdrawn, .. } = note.patients;
    say(
        format!(
            "patients in delivery {number}: {added} added, {changed} changed, {withdrawn} withdrawn"
        ),
        format!("第 {number} 次交付：新增 {added} 人，变更 {changed} 人，撤回 {withdrawn} 人"),
    );
    if let Some(code) = &note.held_back {
        // Another member wrote the text, and it goes to a terminal.
        let code = code.escape_debug();
        say(
            format!("warning: the owner had to hold back the new data ({code})"),
            format!("提醒：数据方未能交付新数据（{code}）"),
        );
    }
    if let Some(Updated { deleted, other_files, .. }) = updated {
        say(
            format!(
                "replaced the earlier delivery; patients deleted: {deleted}; your own files, which \
                 are unchanged: {other_files}"
            ),
            format!("已替换此前的交付，删除 {deleted} 名患者；另有 {other_files} 个自有文件未改动"),
        );
    }
    if due_ms.is_some() || withdrawn > 0 {
        if note.deletion_scope == Some(DeletionScope::Site) {
            console.note(console.text(
                "this deletion concerns only the rows from this hospital, not those from others",
                "本次删除仅涉及来自该医院的记录，不涉及其他医院的记录",
            ));
        }
        let command = format!("medveil project attest {release} --delivery {number}");
        let due = due_ms.map(|due_ms| format!(" ({})", evidence::time(due_ms))).unwrap_or_default();
        say(
            format!(
                "delete the patients of {WITHDRAWN} from all other copies, and attest it before \
                 the deadline{due}:\n  {command}"
            ),
            format!(
                "请从其他所有副本中删除 {WITHDRAWN} 所列患者，并在期限{due}前确认：\n  {command}"
            ),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_per_million_are_a_percentage() {
        assert_eq!(
            (percent(90_910), percent(0), percent(1_000_000)),
            ("9.09 %".into(), "0.00 %".into(), "100.00 %".into())
        );
    }
}
