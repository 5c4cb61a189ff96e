//! `medveil dataset add`: checks a source, and hands it to the running node.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use clap::Args;
use medveil_custodian::common_model::mapping_file;
use medveil_custodian::persons::{Declaration, Roster, Survey};
use medveil_custodian::source_check::{Contents, check_numbers, latest_copy, registration};
use medveil_custodian::{Place, PlanStore, Reason, Settings};
use medveil_deid_core::input::{MAX_TEXT_BYTES, read_text};
use medveil_ledger::state::dataset::{HashSuite, Level};
use medveil_ledger::vocabulary::DataClass;
use medveil_ledger::{ChainId, DatasetId, OrganisationId, Slug};
use medveil_node::Folder;
use medveil_node::control::{self, Request};
use medveil_omop::{BUILT_IN, Mapping, PERSON_ID, describes_mapped_tables};
use medveil_steward::command::plan_file::{load_plan, load_schema};
use medveil_steward::command::{key, read_key, write_new};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde::Serialize;
use serde_json::json;

use super::catalogue::{DescriptionArgs, Publication, read_source, redraft};
use super::dataset::{HashesArg, parse_level};
use super::dataset_numbers::{self, DeclarationArgs};
use super::output;
use super::register::failed;
use super::register::import::Report;
use super::register::with_dataset::FormsArgs;
use crate::command::omop;
use crate::node_args::NodeArgs;
use crate::node_failure::refused;

/// `medveil dataset add`.
#[derive(Args, Debug)]
pub struct AddArgs {
    /// A folder or file, a database (odbc:..), a FHIR server (fhir:..) or a PACS (dicomweb:..)
    source: String,
    /// The dataset's public name: a-z, 0-9 and hyphens
    #[arg(long)]
    label: Slug,
    /// The folder of the running node
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// The column with the patient ids that consents use [default: inferred]
    #[arg(long, value_name = "COLUMN")]
    patient: Option<String>,
    #[command(flatten)]
    declaration: DeclarationArgs,
    /// Data classes of columns; the file replaces plans/classes/LABEL.toml
    #[arg(long, value_name = "FILE")]
    classes: Option<PathBuf>,
    /// The source dictionary, as for `deid --schema`; the file replaces plans/schemas/LABEL.toml
    #[arg(long, value_name = "FILE")]
    schema: Option<PathBuf>,
    /// Register the source in the common model: a mapping file, or a built-in mapping
    #[arg(long, conflicts_with = "patient")]
    mapping: Option<String>,
    /// The plan that new contracts on this dataset begin with: a file, or a built-in plan
    #[arg(long, value_name = "PLAN")]
    plan: Option<String>,
    /// For a database: an SQL file, or a folder of them
    #[arg(long, value_name = "PATH")]
    queries: Option<PathBuf>,
    /// The key file, if `dataset register` has registered the label [default: a new key]
    #[arg(long, value_name = "FILE")]
    key: Option<PathBuf>,
    /// Its sensitivity, 1 to 5 [default: 4 with direct identifiers, 3 without]
    #[arg(long, value_name = "1..5", value_parser = parse_level)]
    level: Option<Level>,
    /// The hash suite of the Merkle tree
    #[arg(long, value_enum, default_value = "international")]
    hashes: HashesArg,
    #[command(flatten)]
    forms: FormsArgs,
    #[command(flatten)]
    texts: DescriptionArgs,
    #[command(flatten)]
    node: NodeArgs,
    /// Check the source, and add nothing
    #[arg(long)]
    dry_run: bool,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

/// The settings file of a dataset.
#[derive(Serialize)]
struct Entry {
    label: Slug,
    key: PathBuf,
    patient: String,
    level: Option<Level>,
    hashes: HashSuite,
    path: Source,
}

#[derive(Serialize)]
#[serde(untagged)]
enum Source {
    Path(PathBuf),
    Address(String),
    Database { database: String, queries: PathBuf },
}

pub(super) fn run(args: &AddArgs, console: &Console) -> Result<(), Failure> {
    let refuse = |refusal| refused(&refusal, console);
    let (folder, label) = (Folder::new(&args.dir), args.label);
    let node = folder.settings().map_err(refuse)?;
    let (chain, owner) = (folder.genesis().map_err(refuse)?.chain_id(), node.organisation);
    control::ask(&folder, &Request::Status, Duration::from_secs(10)).map_err(refuse)?;
    require_owner(&folder, console)?;
    if node.custodian.is_none() {
        let text = console.text("node.toml names no custodian", "node.toml 未指定托管账户");
        return Err(Failure::unusable(text));
    }
    let settings = node.releases.unwrap_or_default();
    if settings.datasets.iter().any(|dataset| dataset.label == label) {
        let text = console.text("the node has this dataset already", "节点已有该数据集");
        return Err(Failure::Refused(format!("`{label}`: {text}")));
    }
    let registered = settings.clone().within(&args.dir);
    let prepare = |description| Publication::new(description, owner, &args.node, console);
    let publication = args.texts.to_description().map(prepare).transpose()?;
    let mut entry = Entry::new(args, console)?;
    let settings = with_only(&entry, settings, &args.dir, console)?;
    let dataset = &settings.datasets[0];
    // The desk hands over a copy that is sealed under the dataset's key.
    medveil_run::copies::load_key(&dataset.key);
    let plan = args.plan.as_deref().map(load_plan).transpose()?;
    // A mapping reads more formats, and reports for itself.
    if let (Source::Path(path), None) = (&entry.path, &args.mapping) {
        medveil_steward::command::left_out::report_unregistered(std::slice::from_ref(path));
    }
    let declaration = declare(args, &settings.plans)?;
    let forms = args.forms.check(&args.dir, &args.node, &declaration, console)?;
    if declaration.issuer.is_none() {
        dataset_numbers::require_first(&registered, (chain, owner), label)?;
    }
    let (mut contents, roster) = check_source(args, &settings, &declaration)?;
    if let Some(mapped) = &contents.mapped {
        mapped.balance.check_accepted().map_err(Failure::refusal)?;
    }
    let survey = Survey::new(&registered, (chain, owner), (label, &declaration, roster));
    let survey = survey.map_err(failed)?;
    let id = DatasetId::derive(chain, owner, label);
    if !args.dry_run {
        entry.patient.clone_from(&contents.patient);
        if args.key.is_none() && !dataset.key.exists() {
            key::write(&dataset.key, false)?;
        }
        read_key(&dataset.key)?;
        copy_corrections(args, &settings.plans)?;
        if declaration != Declaration::default() {
            dataset_numbers::save(&declaration, &settings.plans, label)?;
        }
        if let Some(plan) = &plan {
            PlanStore::new(&settings).settle(id, plan).map_err(Failure::unusable)?;
        }
        let file = folder.dataset_file(label);
        file.parent().map(std::fs::create_dir_all).transpose().map_err(Failure::unusable)?;
        write_new(&file, entry.to_toml()?.as_bytes(), false, true)?;
        await_registration(&settings, (chain, owner, label), &file, console)
            .inspect_err(|_| args.forms.note_unrecorded(console))?;
    }
    let consents = forms.map(|forms| forms.import(console));
    // A profile must know the refusals among these forms.
    let described = describe(args, (id, owner), publication, &mut contents, console);
    if !contents.confirmed {
        note_unconfirmed(&contents, &entry, &settings, console);
    }
    if args.json {
        let dataset = (!args.dry_run).then_some(id);
        let consents = consents.transpose()?;
        return print_json(dataset, &contents, &survey, consents.as_ref(), console).and(described);
    }
    // A first dataset with plain numbers has nothing to be compared with.
    let is_plain = registered.datasets.is_empty() && declaration == Declaration::default();
    if !is_plain || !survey.shared.is_empty() {
        dataset_numbers::describe(&survey, label, console)
            .iter()
            .for_each(|it| console.wrapped(it));
    }
    print_outcome(args, owner, &contents, console)?;
    consents.map_or(Ok(()), |report| report?.print(false, console)).and(described)
}

/// The node's settings, with this dataset in place of all others.
fn with_only(
    entry: &Entry,
    mut settings: Settings,
    dir: &Path,
    console: &Console,
) -> Result<Settings, Failure> {
    // The whole error would quote the address, which may have a password.
    let parsed = toml::from_str(&entry.to_toml()?);
    settings.datasets = vec![parsed.map_err(|error| Failure::unusable(error.message()))?];
    let settings = settings.within(dir);
    let dataset = &settings.datasets[0];
    if matches!(dataset.path, Place::Bucket(_)) {
        return Err(Failure::unusable(console.text(
            "a bucket needs access keys: list it in node.toml, under [s3] and [releases]",
            "存储桶需要访问密钥：请在 node.toml 的 [s3] 和 [releases] 中配置",
        )));
    }
    Ok(settings)
}

/// Who issues the dataset's numbers, by the options and any earlier declaration.
fn declare(args: &AddArgs, plans: &Path) -> Result<Declaration, Failure> {
    let before = Declaration::read(plans, args.label).map_err(source_refusal)?;
    let mut declaration = args.declaration.change(before);
    // A column with the hospital's numbers shows that the patient column has others.
    if declaration.columns.values().any(|issuer| issuer.is_hospital()) {
        declaration.issuer.get_or_insert(args.label.as_str().parse().map_err(Failure::unusable)?);
    }
    Ok(declaration)
}

/// Notes the columns without a class, and publishes any description of a registered dataset.
fn describe(
    args: &AddArgs,
    (dataset, owner): (DatasetId, OrganisationId),
    publication: Option<Publication>,
    contents: &mut Contents,
    console: &Console,
) -> Result<(), Failure> {
    if args.dry_run {
        return Ok(());
    }
    note_unmapped(contents.unclassified.values().map(Vec::len).sum(), console);
    let Some(mut publication) = publication else { return Ok(()) };
    let advice = console.text(
        "registered without a description; use `dataset describe`",
        "已登记，但说明未发布；请使用 `dataset describe`",
    );
    if args.texts.profile {
        let profiled = read_source(&args.dir, (owner, args.label), Some(&args.node), console);
        *contents = profiled.inspect_err(|_| console.note(advice))?;
    }
    redraft(&mut publication.description, contents, console);
    publication.publish(dataset, console).inspect_err(|_| console.note(advice))
}

fn print_json(
    dataset: Option<DatasetId>,
    contents: &Contents,
    survey: &Survey,
    consents: Option<&Report<'_>>,
    console: &Console,
) -> Result<(), Failure> {
    let classes: Vec<_> = DataClass::ALL.iter().map(|it| [it.name(), it.chinese()]).collect();
    console.json(&json!({
        "dataset": dataset, "contents": contents, "classes": classes, "numbers": survey,
        "consents": consents,
    }))?;
    consents.map_or(Ok(()), Report::outcome)
}

fn print_outcome(
    args: &AddArgs,
    owner: OrganisationId,
    contents: &Contents,
    console: &Console,
) -> Result<(), Failure> {
    let label = args.label;
    match &contents.mapped {
        Some(mapped) => omop::report(mapped, console),
        None => print(contents, console)?,
    }
    let patients = console.count(contents.patients, ["patient", "patients", "名患者"]);
    let outcome = if args.dry_run { ("checked", "已检查") } else { ("registered", "已登记") };
    console.print(format!("{owner}/{label} {}: {patients}", console.text(outcome.0, outcome.1)))
}

/// Says how the dataset gets a confirmed source dictionary.
fn note_unconfirmed(contents: &Contents, entry: &Entry, settings: &Settings, console: &Console) {
    let described = contents.mapped.as_ref().filter(|it| !it.dictionary.tables().is_empty());
    let obstacles = Vec::from_iter(described.iter().flat_map(|it| it.confirmation.obstacles()));
    if !obstacles.is_empty() {
        let names = console.list(&obstacles, 12);
        console.wrapped(console.say(
            format!(
                "The mapping reads what is not confirmed for that use: {names}. Correct the \
                 source's dictionary or the rules, or else review the mapped tables."
            ),
            format!(
                "映射读取的以下内容尚未按该用途确认：{names}。\
                 请更正源数据字典或映射规则，否则须另行确认映射后的各表。"
            ),
        ));
    }

    // An address may have a password, and a mapping makes other tables.
    let export = match &entry.path {
        Source::Path(path) if contents.mapped.is_none() => Some(path.clone()),
        _ => latest_copy(settings, entry.label),
    };
    let Some(export) = export else {
        return console.wrapped(console.text(
            "Its source dictionary is not confirmed, so its releases wait.",
            "其源数据字典尚未确认，发布将一直等待。",
        ));
    };
    let dictionary = settings.plans.join(format!("schemas/{}.toml", entry.label));
    console.wrapped(console.text(
        "Its source dictionary is not confirmed, so its releases wait. To confirm it, run:",
        "其源数据字典尚未确认，发布将一直等待。请运行以下命令确认：",
    ));
    let (export, dictionary) = (export.display(), dictionary.display());
    console.note(format!("  medveil review {export} --plan research-cohort --schema {dictionary}"));
}

/// Checks the only dataset in `settings`. Corrections are tried in a temporary folder.
fn check_source(
    args: &AddArgs,
    settings: &Settings,
    declaration: &Declaration,
) -> Result<(Contents, Roster), Failure> {
    let mut settings = settings.clone();
    let has_files = args.classes.is_some() || args.schema.is_some() || args.mapping.is_some();
    let trial = has_files.then(tempfile::tempdir);
    let trial = trial.transpose().map_err(Failure::unusable)?;
    if let Some(trial) = &trial {
        settings.plans = trial.path().into();
        copy_corrections(args, &settings.plans)?;
    }
    check_numbers(&settings, &settings.datasets[0], declaration).map_err(source_refusal)
}

pub(super) fn source_refusal(reason: Reason) -> Failure {
    Failure::Refused(format!("{reason} ({})", reason.name()))
}

/// Puts `--classes`, `--schema` and `--mapping` where the custodian reads them for every version.
fn copy_corrections(args: &AddArgs, plans: &Path) -> Result<(), Failure> {
    let is_of_source =
        args.mapping.is_some() && !describes_mapped_tables(&load_schema(args.schema.as_deref())?);
    let schema = args.schema.as_ref().filter(|_| !is_of_source);
    for (path, folder) in [(args.classes.as_ref(), "classes"), (schema, "schemas")] {
        // `medveil review` may write there later.
        let folder = plans.join(folder);
        std::fs::create_dir_all(&folder).map_err(Failure::unusable)?;
        let Some(path) = path else { continue };
        let text = read_text(path, MAX_TEXT_BYTES)
            .map_err(|error| Failure::unusable(format!("{}: {error}", path.display())))?;
        write_new(&folder.join(format!("{}.toml", args.label)), text.as_bytes(), true, false)?;
    }
    let Some(name) = &args.mapping else { return Ok(()) };
    Mapping::load(name).map_err(Failure::invalid)?;
    // The node follows the steward's own file, as it follows the source.
    let is_built_in = BUILT_IN.iter().any(|(known, _)| known == name);
    let base = if is_built_in { name.into() } else { absolute(name.as_ref())? };
    let file = mapping_file(plans, args.label);
    file.parent().map(std::fs::create_dir_all).transpose().map_err(Failure::unusable)?;
    let mut text = Mapping::reference(&base.to_string_lossy());
    if let Some(path) = args.schema.as_ref().filter(|_| is_of_source) {
        let path = toml::Value::from(absolute(path)?.display().to_string());
        text.extend(["dictionary = ", &path.to_string(), "\n"]);
    }
    write_new(&file, text.as_bytes(), true, false)
}

fn absolute(path: &Path) -> Result<PathBuf, Failure> {
    std::path::absolute(path).map_err(Failure::unusable)
}

/// The place of a source that is no local file; `None` if it is one.
pub(super) fn remote_place(
    source: &Path,
    queries: Option<&Path>,
    console: &Console,
) -> Result<Option<Place>, Failure> {
    let source = Source::new(&source.to_string_lossy(), queries, console)?;
    if matches!(source, Source::Path(_)) {
        return Ok(None);
    }
    let value = serde_json::to_value(source).map_err(Failure::unusable)?;
    serde_json::from_value(value).map(Some).map_err(Failure::unusable)
}

impl Source {
    fn new(source: &str, queries: Option<&Path>, console: &Console) -> Result<Self, Failure> {
        Ok(match queries {
            Some(queries) => {
                Source::Database { database: source.into(), queries: absolute(queries)? }
            }
            None if source.starts_with(medveil_databases::Address::SCHEME) => {
                let text = console.text("a database needs --queries", "数据库需要 --queries");
                return Err(Failure::unusable(text));
            }
            None if source.contains("://") => Source::Address(source.into()),
            None => Source::Path(absolute(source.as_ref())?),
        })
    }
}

impl Entry {
    fn new(args: &AddArgs, console: &Console) -> Result<Self, Failure> {
        let path = Source::new(&args.source, args.queries.as_deref(), console)?;
        let key = args.key.as_deref().map(absolute).transpose()?;
        let mapped = args.mapping.as_ref().map(|_| PERSON_ID);
        Ok(Self {
            label: args.label,
            key: key.unwrap_or_else(|| format!("keys/dataset-{}.key", args.label).into()),
            patient: mapped.or(args.patient.as_deref()).unwrap_or_default().to_owned(),
            level: args.level,
            hashes: match args.hashes {
                HashesArg::International => HashSuite::International,
                HashesArg::National => HashSuite::National,
            },
            path,
        })
    }

    fn to_toml(&self) -> Result<String, Failure> {
        toml::to_string(self).map_err(Failure::unusable)
    }
}

/// The node could not read private files of another user, such as root.
pub(super) fn require_owner(folder: &Folder, console: &Console) -> Result<(), Failure> {
    let socket = rustix::fs::stat(folder.control_socket()).map_err(Failure::unusable)?;
    if socket.st_uid == rustix::process::geteuid().as_raw() {
        return Ok(());
    }
    Err(Failure::unusable(console.text("run this as the node's user", "请以节点的系统用户运行")))
}

fn await_registration(
    settings: &Settings,
    (chain, owner, label): (ChainId, OrganisationId, Slug),
    file: &Path,
    console: &Console,
) -> Result<(), Failure> {
    let start = Instant::now();
    let fault = loop {
        std::thread::sleep(Duration::from_millis(200));
        match registration(settings, chain, owner, label) {
            Ok(Some(Ok(()))) => return Ok(()),
            Ok(Some(Err(fault))) => break fault,
            // The node may be creating its database right now.
            _ if start.elapsed() < TIMEOUT => {}
            Ok(None) => break console.text("timeout", "超时").to_owned(),
            Err(error) => break error.to_string(),
        }
    };
    let file = file.display();
    Err(Failure::Refused(console.say(
        format!("not registered yet: {fault}. The node keeps trying, with {file}"),
        format!("尚未登记：{fault}。节点将按 {file} 继续尝试"),
    )))
}

fn note_unmapped(count: usize, console: &Console) {
    if count > 0 {
        let text = console.text(
            "columns without a data class, which most contracts leave out (see `dataset classes`)",
            "未归类、多数合同不会发布的列（见 `dataset classes`）",
        );
        console.note(format_args!("{text}: {count}"));
    }
}

fn print(contents: &Contents, console: &Console) -> Result<(), Failure> {
    let columns = console.say(
        ["file", "patient column", "records", "without a patient"],
        ["文件", "患者列", "记录数", "无患者的记录"],
    );
    let rows = contents.files.iter().map(|file| {
        let column = output::text(file.patient_column.as_ref());
        vec![file.path.clone(), column, file.records.to_string(), file.without_patient.to_string()]
    });
    output::table(&columns, console, rows)
}

pub(super) const TIMEOUT: Duration = Duration::from_secs(600);
