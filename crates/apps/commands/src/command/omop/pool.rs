//! `medveil omop pool`, and the pooling that ends `medveil release fetch`.

use std::io::ErrorKind;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use clap::Args;
use medveil_custodian::project::WITHDRAWN;
use medveil_errors::{Coded as _, message};
use medveil_omop::{PoolOptions, Shares, Site, Summary};
use medveil_run::Stage;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_steward::signals::interruptible;
use medveil_table::{Hints, Job};

use super::note_all;

/// The pooled tables, in the folder of a fetch. No member has such a name.
const POOLED: &str = "omop-5.4";
/// The datasets that the last fetch did not get, as `OWNER/LABEL`, one on each line.
const MISSING: &str = "missing.lst";

/// `medveil omop pool`.
#[derive(Args, Debug)]
pub struct PoolArgs {
    /// The folder that `release fetch` has filled, or the folder of each release
    #[arg(required = true, value_name = "DIR")]
    inputs: Vec<PathBuf>,
    /// The folder for the pooled tables
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// Write Parquet instead of CSV
    #[arg(long)]
    parquet: bool,
    /// A folder of OHDSI vocabularies, which gives the codes their concept ids
    #[arg(long, value_name = "DIR")]
    vocabulary: Option<PathBuf>,
    /// Pool although some hospitals have not delivered; the summary names them
    #[arg(long)]
    partial: bool,
    /// Replace existing output
    #[arg(long)]
    overwrite: bool,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

pub(super) fn run(args: &PoolArgs, console: &Console) -> Result<(), Failure> {
    let mut options = PoolOptions::default();
    (options.parquet, options.vocabulary) = (args.parquet, args.vocabulary.as_deref());
    let mut releases = Vec::new();
    for input in &args.inputs {
        let listed = std::fs::read_to_string(input.join(MISSING)).unwrap_or_default();
        let mut found = releases_in(input)?;
        // An earlier delivery of such a dataset may have patients who have withdrawn since.
        found.retain(|(name, _)| !listed.lines().any(|missing| missing == name));
        releases.extend(found);
        options.missing.extend(listed.lines().map(str::to_owned));
    }
    if !options.missing.is_empty() && !args.partial {
        let missing = options.missing.join(", ");
        return Err(Failure::refusal(message!(
            "pool.incomplete",
            "not delivered: {missing}; fetch again, or pool the others with --partial",
            "未交付：{missing}；请重新获取，或加 --partial 只合并其余部分"
        )));
    }
    let summary = pool(&releases, &options, (&args.out, args.overwrite))?;
    if args.json { console.json(&summary) } else { print(&summary, &args.out, console) }
}

/// Refuses a fetch whose pooled tables cannot be replaced, since other files are among them.
pub(in crate::command) fn before_fetch(out: &Path) -> Result<(), Failure> {
    let folder = out.join(POOLED);
    if folder.exists() {
        Stage::new(&folder, &[], true).map_err(Failure::invalid)?;
    }
    Ok(())
}

/// Warns of pooled tables that a fetch has left as they were.
pub(in crate::command) fn warn_if_outdated(out: &Path, console: &Console) {
    let folder = out.join(POOLED);
    if folder.exists() {
        let text = console.text(
            "not updated, so it may hold patients who have withdrawn. Fetch again, or delete them \
             from it, before you attest a deletion",
            "未更新，其中可能仍有已撤回的患者。确认删除之前，请重新获取，或自行从中删除这些患者",
        );
        console.warn(format!("{}: {text}", folder.display()));
    }
}

/// Pools the releases of a fetch, if all have arrived and are in the common model. The earlier
/// pooled tables stay until the new ones are complete.
pub(in crate::command) fn after_fetch(
    out: &Path,
    (names, missing): (&[String], &[String]),
    is_json: bool,
    console: &Console,
) -> Result<Option<Summary>, Failure> {
    let releases = Vec::from_iter(names.iter().map(|name| (name.clone(), out.join(name))));
    let (mapped, unmapped): (Vec<_>, Vec<_>) =
        releases.iter().partition(|(_, folder)| Shares::read(folder).is_some());
    let list = out.join(MISSING);
    if mapped.is_empty() {
        return Ok(None);
    }
    if !missing.is_empty() {
        return std::fs::write(&list, missing.join("\n") + "\n").map(|()| None).map_err(at(&list));
    }
    std::fs::remove_file(&list)
        .or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(()) } else { Err(error) })
        .map_err(at(&list))?;
    if !unmapped.is_empty() {
        let names = Vec::from_iter(unmapped.iter().map(|(name, _)| name.as_str())).join(", ");
        let text = console.text(
            "not pooled, since these datasets are not in the common model",
            "以下数据集不是通用数据模型，因此未合并",
        );
        console.note(format_args!("{text}: {names}"));
        return Ok(None);
    }
    let folder = out.join(POOLED);
    let summary = pool(&releases, &PoolOptions::default(), (&folder, true))?;
    if !is_json {
        print(&summary, &folder, console)?;
    }
    Ok(Some(summary))
}

/// The `care_site_id` that the release with this name has in the pooled tables of a fetch.
pub(in crate::command) fn site_number(out: &Path, name: &str) -> Option<usize> {
    // The tables may be those of an earlier delivery, which has the same study.
    let study = |receipt: PathBuf| {
        let receipt: serde_json::Value =
            serde_json::from_slice(&std::fs::read(receipt).ok()?).ok()?;
        receipt.get("study").cloned()
    };
    let own = study(out.join(name).join("receipt.json"))?;
    let path = |number: usize| out.join(POOLED).join(format!("about/receipts/site-{number}.json"));
    (1..).map(path).map_while(study).position(|study| study == own).map(|index| index + 1)
}

/// The releases in a folder, with their names: the folder itself, or those at `OWNER/LABEL`.
fn releases_in(input: &Path) -> Result<Vec<(String, PathBuf)>, Failure> {
    let name = |path: &Path| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    if Site::is_release(input) {
        return Ok(vec![(name(input), input.to_owned())]);
    }
    let mut found = Vec::new();
    for owner in std::fs::read_dir(input).map_err(at(input))?.flatten().map(|entry| entry.path()) {
        let inside = std::fs::read_dir(&owner).into_iter().flatten().flatten();
        let labelled = |path: PathBuf| (format!("{}/{}", name(&owner), name(&path)), path);
        found.extend(
            inside.map(|entry| entry.path()).filter(|path| Site::is_release(path)).map(labelled),
        );
        found.extend(Site::is_release(&owner).then(|| (name(&owner), owner.clone())));
    }
    if found.is_empty() {
        let input = input.display();
        return Err(Failure::invalid(message!(
            "pool.input",
            "{input}: the folder holds no release",
            "{input}：文件夹中没有发布"
        )));
    }
    Ok(found)
}

pub(in crate::command) fn pool(
    releases: &[(String, PathBuf)],
    options: &PoolOptions<'_>,
    (out, overwrite): (&Path, bool),
) -> Result<Summary, Failure> {
    let cancelled = interruptible();
    let job = reading(&cancelled);
    let sites = releases.iter().map(|(name, folder)| open_site(name, folder, &job));
    let sites = sites.collect::<Result<Vec<_>, _>>()?;
    let inputs = Vec::from_iter(releases.iter().map(|(_, folder)| folder.clone()));
    let stage = Stage::new(out, &inputs, overwrite).map_err(Failure::invalid)?;
    let summary =
        medveil_omop::pool(sites, options, stage.path(), &job).map_err(Failure::invalid)?;
    stage.publish().map_err(Failure::invalid)?;
    Ok(summary)
}

/// Opens a release with its list of withdrawn patients. A first delivery has none.
fn open_site(name: &str, folder: &Path, job: &Job<'_>) -> Result<Site, Failure> {
    let site = Site::open(name, folder, job).map_err(Failure::invalid)?;
    let path = folder.join(WITHDRAWN);
    match std::fs::read_to_string(&path) {
        Ok(list) => Ok(site.with_withdrawn(list.lines().map(str::to_owned).collect())),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(site),
        Err(error) => Err(at(&path)(error)),
    }
}

fn reading(cancelled: &AtomicBool) -> Job<'_> {
    let hints = Hints { header: Some(true), clean: true, ..Hints::default() };
    let (memory, max_record) = (64 << 20, 4 << 20);
    Job { threads: NonZeroUsize::MIN, memory, max_record, hints, cancelled, progress: &|_| () }
}

fn print(summary: &Summary, out: &Path, console: &Console) -> Result<(), Failure> {
    note_all(summary.lines(), console);
    let text = console.text("one data set in OMOP CDM 5.4", "已合并为一个 OMOP CDM 5.4 数据集");
    console.print(format_args!("{}: {text}", out.display()))
}

fn at(path: &Path) -> impl FnOnce(std::io::Error) -> Failure {
    move |error| Failure::invalid(error.located(path.display()))
}
