//! `medveil dataset`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, Subcommand, ValueEnum};
use medveil_custodian::{DatasetSettings, Place, source_check};
use medveil_deid_core::study::{MasterKey, Study, Suite};
use medveil_ledger::action::DatasetRegister;
use medveil_ledger::state::dataset::{Dataset, Fingerprint as OnLedger, HashSuite, Level};
use medveil_ledger::{DatasetId, Digest, OrganisationId, Slug};
use medveil_protocol::{Event, List, Record, paths};
use medveil_run::temporary::PrivateFolder;
use medveil_run::{self as dataset, Converted, DatasetError, Fingerprint};
use medveil_steward::args::RunArgs;
use medveil_steward::command::{job, read_key, total_size};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_steward::signals::interruptible;
use medveil_table::Job;
use serde_json::json;

use super::arguments::ListArgs;
use super::labels::Label as _;
use super::references::IdOrLabel;
use super::{catalogue, dataset_accept, dataset_add, dataset_numbers, output};
use crate::node_args::NodeArgs;
use crate::node_failure::IntoFailure as _;
use crate::signer::{Receipt, SignArgs, Signer, done};

/// `medveil dataset`.
#[derive(Args, Debug)]
pub struct DatasetArgs {
    /// The command.
    #[command(subcommand)]
    pub command: DatasetCommand,
}

/// The commands of `medveil dataset`.
#[derive(Subcommand, Debug)]
pub enum DatasetCommand {
    /// Check a source and add it to a running node, which registers it and makes its releases
    #[command(after_help = "Example:\
                            \n  medveil dataset add extract/ --label visits --dir hospital-1\n\n\
                            Run it as the node's user. It makes the dataset's key, so back up the \
                            node afterwards.")]
    Add(Box<dataset_add::AddArgs>),
    /// Show why a node has not registered a source's latest export, and let it do so
    #[command(after_help = "Example:\n  medveil dataset accept visits --dir hospital-1\n\n\
                            An export waits if it is cut off or much smaller, or has a new column \
                            without a data class. Meanwhile, releases use the last good version.")]
    Accept(dataset_accept::AcceptArgs),
    /// Show or state whose numbers a dataset has, and which decisions find its patients
    #[command(after_help = "Examples:\n  medveil dataset numbers visits --dir hospital-1\
                            \n  medveil dataset numbers omop --numbers \
                            person_source_value=hospital --dir hospital-1")]
    Numbers(Box<dataset_numbers::NumbersArgs>),
    /// Put the fingerprint of a dataset, or of its next version, on the ledger
    #[command(after_help = "Example:\
                            \n  medveil dataset register extract/ --label visits-2025 --key \
                            hospital.key --account administrator.key\n\n\
                            The data are read and stay where they are. The ledger gets the root of \
                            a tree over keyed leaves, the number of records, the digest of the \
                            schema and the level.\n\
                            The key is needed to prove later that a record was in the dataset: \
                            keep it.")]
    Register(Box<RegisterArgs>),
    /// Show or change a dataset's title, description, period and variables
    #[command(after_help = "Examples:\n  medveil dataset describe hospital-1/visits\
                            \n  medveil dataset describe hospital-1/visits --title Outpatients \
                            --dir hospital-1")]
    Describe(Box<catalogue::DescribeArgs>),
    /// Search the datasets of all members
    #[command(after_help = "Example:\n  medveil dataset search diabetes medication --year 2020")]
    Search(catalogue::SearchArgs),
    /// List datasets, the newest first
    #[command(after_help = "Example:\n  medveil dataset list --organisation hospital-1")]
    List(ListArgs),
    /// Show a dataset's owner and version
    #[command(
        after_help = "Examples:\n  medveil dataset show visits-2025 --organisation hospital-1\
                      \n  medveil dataset show \
                      9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 --at 1200"
    )]
    Show(ShowArgs),
    /// List the data classes of a registered dataset's columns
    #[command(after_help = "Example:\n  medveil dataset classes visits-2025 --dir hospital-1\n\n\
                            An unmapped column is released only if every class is granted. Correct \
                            classes in plans/classes/LABEL.toml.")]
    Classes {
        /// The dataset's label
        label: Slug,
        /// The member's folder
        #[arg(long, value_name = "DIR")]
        dir: PathBuf,
        /// Print one JSON object
        #[arg(long)]
        json: bool,
    },
}

/// `medveil dataset register`.
#[derive(Args, Debug)]
pub struct RegisterArgs {
    /// Files or folders; or a database (odbc:..), a FHIR server (fhir:..) or a PACS (dicomweb:..)
    #[arg(required = true)]
    pub inputs: Vec<PathBuf>,
    /// For a database: an SQL file, or a folder of them
    #[arg(long, value_name = "PATH")]
    pub queries: Option<PathBuf>,
    /// The dataset's public label: a-z, 0-9 and hyphens. It must not identify a patient
    #[arg(long)]
    pub label: Slug,
    /// The key file that salts the fingerprint, so that records cannot be guessed from it
    #[arg(long, value_name = "FILE")]
    pub key: PathBuf,
    /// Its sensitivity, 1 to 5 (GB/T 39725-2020) [default: 4 with direct identifiers, 3
    /// without]
    #[arg(long, value_name = "1..5", value_parser = parse_level)]
    pub level: Option<Level>,
    /// The hash suite of the Merkle tree
    #[arg(long, value_enum, default_value = "international")]
    pub hashes: HashesArg,
    /// Print the fingerprint without contacting a node
    #[arg(long)]
    pub dry_run: bool,
    /// Write the schema whose digest goes on the ledger
    #[arg(long, value_name = "FILE")]
    pub schema: Option<PathBuf>,
    /// The account that signs.
    #[command(flatten)]
    pub sign: SignArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
    /// The settings of the run.
    #[command(flatten)]
    pub run: RunArgs,
}

/// Hash functions on the command line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum HashesArg {
    /// SHA-256.
    International,
    /// SM3.
    National,
}

/// `medveil dataset show`.
#[derive(Args, Debug)]
pub struct ShowArgs {
    /// The dataset: OWNER/LABEL or its id
    pub dataset: String,
    /// The owner, if DATASET is a label
    #[arg(long, value_name = "NAME")]
    pub organisation: Option<OrganisationId>,
    /// Show this version [default: the latest]
    #[arg(long, value_name = "N", conflicts_with = "at")]
    pub version: Option<u64>,
    /// The version that was in force at this height
    #[arg(long, value_name = "HEIGHT")]
    pub at: Option<u64>,
    /// The node to connect to.
    #[command(flatten)]
    pub node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

pub(super) fn parse_level(text: &str) -> Result<Level, String> {
    text.parse()
        .ok()
        .and_then(Level::new)
        .ok_or_else(|| "a level is a number from 1 to 5".to_owned())
}

/// Runs the command.
pub fn run(args: &DatasetArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        DatasetCommand::Add(args) => dataset_add::run(args, console),
        DatasetCommand::Accept(args) => dataset_accept::run(args, console),
        DatasetCommand::Numbers(args) => dataset_numbers::run(args, console),
        DatasetCommand::Register(args) => register(args, console),
        DatasetCommand::Describe(args) => catalogue::describe(args, console),
        DatasetCommand::Search(args) => catalogue::search(args, console),
        DatasetCommand::List(args) => output::list(
            &paths::datasets(),
            args,
            &console.say(
                ["owner", "label", "version", "records", "level", "id"],
                ["数据方", "标签", "版本", "记录数", "数据级别", "标识"],
            ),
            console,
            |item: &Record<Dataset>| {
                let value = &item.value;
                let print = &value.fingerprint;
                vec![
                    value.organisation.to_string(),
                    value.label.to_string(),
                    item.version.to_string(),
                    print.count.to_string(),
                    print.level.to_string(),
                    item.id.clone(),
                ]
            },
        ),
        DatasetCommand::Show(args) => show(args, console),
        DatasetCommand::Classes { label, dir, json } => classes(*label, dir, *json, console),
    }
}

fn classes(label: Slug, dir: &Path, json: bool, console: &Console) -> Result<(), Failure> {
    let folder = medveil_node::Folder::new(dir);
    let settings = folder.settings().map_err(Failure::unusable)?;
    let chain = folder.genesis().map_err(Failure::unusable)?.chain_id();
    let releases = settings.releases.unwrap_or_default().within(dir);
    let columns = medveil_custodian::classes::list(&releases, chain, settings.organisation, label);
    let columns = columns.map_err(Failure::unusable)?.ok_or_else(|| {
        let unknown =
            console.text("this node has registered no such dataset", "本节点未登记该数据集");
        Failure::unusable(format!("`{label}`: {unknown}"))
    })?;
    if json {
        return console.json(&json!({ "items": columns }));
    }
    let rows = columns.into_iter().map(|column| {
        let classes = match column.classes {
            None => console.text("unmapped", "未归类").to_owned(),
            Some(classes) => output::join(classes.iter().map(|class| class.label(console)), ", "),
        };
        vec![column.file, column.column, classes]
    });
    output::table(
        &console.say(["file", "column", "classes"], ["文件", "列", "数据类别"]),
        console,
        rows,
    )
}

/// The fingerprint of files under a label and a key, with the default level.
///
/// # Errors
/// A file cannot be read.
pub fn fingerprint(inputs: &[PathBuf], label: Slug, key: &MasterKey) -> Result<OnLedger, Failure> {
    let study = Study::new(key, label.as_str(), Suite::International, None);
    let never = std::sync::atomic::AtomicBool::new(false);
    let args = RunArgs {
        threads: None,
        memory: 128 << 20,
        max_record: 4 << 20,
        encoding: None,
        delimiter: None,
        header: false,
        no_header: false,
        skip_rows: None,
        date_order: None,
    };
    let job = job(&args, &never, &|_| {});
    let (found, schema) = read(inputs, label, &study, &job)?;
    Ok(on_ledger(&found, &schema, default_level(&found), HashSuite::International))
}

/// The fingerprint and the schema of the inputs, converted as a node converts them.
fn read(
    inputs: &[PathBuf],
    label: Slug,
    study: &Study,
    job: &Job<'_>,
) -> Result<(Fingerprint, String), DatasetError> {
    let converted = Converted::new(
        inputs,
        (label.as_str(), &Default::default()),
        &BTreeSet::new(),
        Some(study),
        &std::env::temp_dir(),
    )?;
    let folder = converted.as_ref().map(|converted| [converted.path().to_owned()]);
    read_unconverted(folder.as_ref().map_or(inputs, |folder| folder), study, job)
}

fn read_unconverted(
    inputs: &[PathBuf],
    study: &Study,
    job: &Job<'_>,
) -> Result<(Fingerprint, String), DatasetError> {
    let found = dataset::fingerprint(inputs, &Default::default(), study, job)?;
    let schema = found.schema(inputs, None, job)?;
    Ok((found, schema))
}

/// Reads a database or a server among the inputs into a temporary folder, as a node would.
fn extract_remote(
    args: &RegisterArgs,
    console: &Console,
) -> Result<Option<PrivateFolder>, Failure> {
    let mut places = Vec::new();
    for input in &args.inputs {
        places.extend(dataset_add::remote_place(input, args.queries.as_deref(), console)?);
    }
    let Some(path) = places.pop() else { return Ok(None) };
    if args.inputs.len() > 1 || matches!(path, Place::Bucket(_)) {
        return Err(Failure::unusable(console.text(
            "give files and folders, or one database, FHIR server or PACS",
            "请指定文件和文件夹，或者单独指定一个数据库、FHIR 服务器或 PACS",
        )));
    }
    let dataset = DatasetSettings {
        label: args.label,
        path,
        key: args.key.clone(),
        patient: String::new(),
        level: None,
        hashes: HashSuite::International,
        watch: false,
    };
    let folder = PrivateFolder::new().map_err(Failure::unusable)?;
    source_check::extract(&dataset, folder.path())
        .map_err(|reason| Failure::Refused(format!("{reason} ({})", reason.name())))?;
    Ok(Some(folder))
}

fn default_level(found: &Fingerprint) -> Level {
    let level = if found.has_direct_identifiers() { 4 } else { 3 };
    Level::new(level).expect("3 and 4 are levels")
}

fn register(args: &RegisterArgs, console: &Console) -> Result<(), Failure> {
    // The signer is opened before the data is read, which may take long. So a missing key is
    // reported at once.
    let signer = if args.dry_run { None } else { Some(Signer::new(&args.sign, console)?) };
    let owner = signer.as_ref().map(|signer| signer.state(console)).transpose()?;
    let key = read_key(&args.key)?;
    let suite = match args.hashes {
        HashesArg::International => (Suite::International, HashSuite::International),
        HashesArg::National => (Suite::National, HashSuite::National),
    };
    // The label is the study of the leaves. So a receipt of that study contains the same input
    // root.
    let study = Study::new(&key, args.label.as_str(), suite.0, None);
    let cancelled = interruptible();
    let extract = extract_remote(args, console)?;
    // The kinds and the leaves need one pass each.
    let bar = console.progress(2 * total_size(&args.inputs));
    let progress = |bytes| bar.inc(bytes);
    let job = job(&args.run, &cancelled, &progress);
    let (found, schema) = match &extract {
        Some(folder) => read_unconverted(&[folder.path().to_owned()], &study, &job)?,
        None => {
            medveil_steward::command::left_out::report_unregistered(&args.inputs);
            read(&args.inputs, args.label, &study, &job)?
        }
    };
    bar.finish_and_clear();
    if let Err(error) = dataset::note_registration(&args.key, args.label.as_str(), &schema) {
        let problem = console.text(
            "cannot note the label beside the key, so receipts of Parquet will have another root",
            "无法在密钥旁记录该标签，因此 Parquet 回执的根哈希将与此不同",
        );
        console.note(format_args!("{problem}: {error}"));
    }
    let level = args.level.unwrap_or(default_level(&found));
    let fingerprint = on_ledger(&found, &schema, level, suite.1);
    if let Some(file) = &args.schema {
        medveil_steward::command::write_new(file, schema.as_bytes(), false, false)?;
    }
    let files: Vec<_> = found
        .files
        .iter()
        .map(
            |file| json!({ "path": file.path, "format": file.format, "records": file.side.records })
        )
        .collect();
    let (Some(signer), Some(owner)) = (signer, owner) else {
        return match args.json {
            true => console
                .json(&json!({ "label": args.label, "fingerprint": fingerprint, "files": files })),
            false => console.print(describe(&fingerprint, console)),
        };
    };
    let id = DatasetId::derive(signer.chain(), owner.organisation, args.label);
    let path = paths::dataset(id);
    let latest = output::find::<Record<Dataset>>(signer.client(), &path, console)?;
    let count = latest.as_ref().map_or(0, |latest| latest.versions);
    let registered = latest.map(|latest| latest.value.fingerprint);
    let earlier = registered
        .filter(|registered| count > 1 && has_same_data(registered, &fingerprint))
        .and_then(|registered| Some((registered, registration_by_another(&signer, id, console)?)));
    let (version, fingerprint, answer) = match earlier {
        Some((registered, answer)) => (count, registered, answer),
        None => {
            let version = count + 1;
            let action =
                DatasetRegister { label: args.label, version, fingerprint: fingerprint.clone() };
            (version, fingerprint, signer.act(action, console)?)
        }
    };
    let text = describe(&fingerprint, console);
    let extra = json!({
        "dataset": id, "organisation": owner.organisation, "label": args.label, "version": version,
        "fingerprint": fingerprint, "files": files,
    });
    let said = console.say(
        format!("dataset/{id}, version {version} of `{}`: {text}", args.label),
        format!("dataset/{id}，`{}` 第 {version} 版：{text}", args.label),
    );
    done(&answer, extra, &said, args.json, console)
}

/// The schema is left out, since another version of Medveil may infer another for the same data.
fn has_same_data(registered: &OnLedger, found: &OnLedger) -> bool {
    *registered == OnLedger { schema: registered.schema, ..found.clone() }
}

/// The transaction that registered a dataset's latest version, if another account signed it. A node
/// registers exports by itself, and a script that does the same must not fail for coming second.
fn registration_by_another(signer: &Signer, id: DatasetId, console: &Console) -> Option<Receipt> {
    let path = paths::events()
        .with("kind", "dataset.registered")
        .with("object", medveil_ledger::ObjectRef::dataset(id))
        .with("limit", 1);
    let event = signer.client().get_as::<List<Event>>(&path).ok()?.items.pop()?;
    let transaction = event.transaction.filter(|_| event.actor != Some(signer.account()))?;
    let answer = signer.client().transaction(&transaction.to_string(), Duration::ZERO).ok()?;
    Receipt::new(answer, console).ok()
}

fn on_ledger(found: &Fingerprint, schema: &str, level: Level, suite: HashSuite) -> OnLedger {
    OnLedger {
        root: Digest(found.root),
        count: found.records,
        schema: Digest::of("medveil/schema/1", &[schema.as_bytes()]),
        level,
        suite,
    }
}

fn describe(fingerprint: &OnLedger, console: &Console) -> String {
    let OnLedger { root, count, level, .. } = fingerprint;
    console.say(
        format!("{count} records, level {level}, root {root}"),
        format!("{count} 条记录，{level} 级，根 {root}"),
    )
}

fn show(args: &ShowArgs, console: &Console) -> Result<(), Failure> {
    let client = args.node.client()?;
    let id = match (args.dataset.parse::<DatasetId>(), args.organisation) {
        (Ok(id), _) => id,
        (Err(_), Some(owner)) => {
            let label = Slug::new(&args.dataset)
                .map_err(|error| Failure::unusable(format!("`{}`: {error}", args.dataset)))?;
            DatasetId::derive(
                client.status().map_err(|error| error.failure(console))?.chain,
                owner,
                label,
            )
        }
        (Err(_), None) => {
            let Ok(name) = args.dataset.parse::<IdOrLabel>() else {
                return Err(Failure::unusable(console.text(
                    "a dataset is named by OWNER/LABEL, its id, or its label with --organisation",
                    "请用“机构/标签”、数据集标识，或标签加 --organisation 指明数据集",
                )));
            };
            name.dataset(client.status().map_err(|error| error.failure(console))?.chain)
        }
    };
    let path = match args.version {
        Some(version) => paths::dataset(id).with("version", version),
        None => paths::dataset(id).with_optional("at", args.at),
    };
    let dataset = client.get(&path).map_err(|error| error.failure(console))?;
    if args.json {
        return console.json(&dataset);
    }
    output::show(&dataset, console)
}
