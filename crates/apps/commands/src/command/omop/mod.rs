//! `medveil omop`: mappings to the common model, and pooling.

pub(super) mod pool;
pub(super) mod shares;

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use medveil_deid_core::detect;
use medveil_errors::{Message, message, phrase};
use medveil_omop::{BUILT_IN, Mapped, Mapping, Proposals};
use medveil_run::{SideFile, Stage};
use medveil_scratch::Storage;
use medveil_steward::args::RunArgs;
use medveil_steward::command::job;
use medveil_steward::command::plan_file::load_schema;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_steward::signals::interruptible;
use medveil_table::Job;

use self::pool::PoolArgs;

/// The commands of `medveil omop`.
#[derive(Subcommand, Debug)]
pub enum OmopCommand {
    /// List the built-in mappings, or print one
    #[command(after_help = "Example:\n  medveil omop mappings synthea > mapping.toml")]
    Mappings {
        /// The mapping to print
        name: Option<String>,
    },
    /// Draft a mapping from the tables of a source
    #[command(after_help = "Example:\n  medveil omop draft extract/ --out mapping.toml")]
    Draft(DraftArgs),
    /// Propose standard codes for the local ones that a mapping lacks
    #[command(after_help = "Example:\
                            \n  medveil omop propose extract/ --mapping mapping.toml \
                            --out codes\n\n\
                            A proposal applies only after you set its mappingStatus to APPROVED.")]
    Propose(MapArgs),
    /// Apply a mapping, and report what it covers
    #[command(after_help = "Example:\
                            \n  medveil omop map extract/ --mapping mapping.toml --out mapped\n\n\
                            The mapped tables still identify their patients.")]
    Map(MapArgs),
    /// Join the releases of several hospitals into one OMOP data set
    #[command(after_help = "Example:\n  medveil omop pool study --parquet --out pooled")]
    Pool(PoolArgs),
}

/// `medveil omop draft`.
#[derive(Args, Debug)]
pub struct DraftArgs {
    /// The source: tables, or a folder of them
    #[arg(required = true, value_name = "INPUT")]
    inputs: Vec<PathBuf>,
    /// The confirmed schema, as for `deid --schema` [default: inferred]
    #[arg(long, value_name = "FILE")]
    schema: Option<PathBuf>,
    /// The file for the mapping
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    /// Also propose standard codes in this new folder, like `omop propose`
    #[arg(long, value_name = "DIR")]
    codes: Option<PathBuf>,
    /// Replace existing output
    #[arg(long)]
    overwrite: bool,
    #[command(flatten)]
    run: RunArgs,
}

/// `medveil omop map` and `medveil omop propose`.
#[derive(Args, Debug)]
pub struct MapArgs {
    /// The source: tables, FHIR or HL7 files, or a folder of them
    #[arg(required = true, value_name = "INPUT")]
    inputs: Vec<PathBuf>,
    /// A mapping file, or the name of a built-in mapping
    #[arg(long)]
    mapping: String,
    /// The folder for the result
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// Replace existing output
    #[arg(long)]
    overwrite: bool,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    run: RunArgs,
}

/// Runs a command of `medveil omop`.
pub fn run(command: &OmopCommand, console: &Console) -> Result<(), Failure> {
    let cancelled = interruptible();
    let job = |args: &RunArgs| job(args, &cancelled, &|_| ());
    match command {
        OmopCommand::Mappings { name } => mappings(name.as_deref(), console),
        OmopCommand::Draft(args) => draft(args, &job(&args.run), console),
        OmopCommand::Propose(args) => propose(args, &job(&args.run), console),
        OmopCommand::Map(args) => map(args, &job(&args.run), console),
        OmopCommand::Pool(args) => pool::run(args, console),
    }
}

/// Tells what a mapping has covered.
pub(super) fn report(mapped: &Mapped, console: &Console) {
    note_all(mapped.coverage.lines(), console);
    console.note(console.text("the rows of the source:", "数据源各行的去向："));
    let indented = |line: &Message| line.map(|text| format!("  {text}"));
    note_all(mapped.balance.lines().iter().map(indented), console);
    if mapped.coverage.has_unmapped() {
        console.note(console.text(
            "`medveil omop propose` lists the local codes that lack a standard one",
            "可用 `medveil omop propose` 列出缺少标准编码的本地编码",
        ));
    }
}

fn note_all(lines: impl IntoIterator<Item = Message>, console: &Console) {
    lines.into_iter().for_each(|line| console.note(line.in_language(console.language())));
}

fn mappings(name: Option<&str>, console: &Console) -> Result<(), Failure> {
    let Some(name) = name else {
        return BUILT_IN.iter().try_for_each(|(name, _)| console.print(name));
    };
    let (_, text) = BUILT_IN.iter().find(|(known, _)| *known == name).ok_or_else(|| {
        Failure::invalid(message!(
            "mapping.invalid",
            "there is no built-in mapping `{name}`",
            "没有内置映射 `{name}`"
        ))
    })?;
    console.print(text.trim_end())
}

fn draft(args: &DraftArgs, job: &Job<'_>, console: &Console) -> Result<(), Failure> {
    let declared = load_schema(args.schema.as_deref())?;
    let scan = medveil_run::scan_extract(&args.inputs, &declared, detect::Options::default(), job)?;
    let dictionary = args.schema.as_deref().map(std::path::absolute).transpose();
    let text = medveil_omop::draft(&scan.schema, dictionary.map_err(Failure::invalid)?.as_deref());
    let file = SideFile::shared(&args.out, args.overwrite).map_err(Failure::invalid)?;
    match &args.codes {
        Some(folder) => publish_with_proposals(args, (file, &text), folder, job, console)?,
        None => publish_alone(file, &text)?,
    }
    let next = console.text(
        "a draft; check its rules, then run `medveil omop map`",
        "已生成草稿；请核对规则，再运行 `medveil omop map`",
    );
    console.print(format_args!("{}: {next}", args.out.display()))
}

fn publish_alone(file: SideFile, draft: &str) -> Result<(), Failure> {
    file.with_bytes(draft).and_then(|file| SideFile::publish(&[file])).map_err(Failure::invalid)
}

/// Proposes codes for a draft, and publishes them together with the draft, which names their files.
fn publish_with_proposals(
    args: &DraftArgs,
    (file, draft): (SideFile, &str),
    folder: &Path,
    job: &Job<'_>,
    console: &Console,
) -> Result<(), Failure> {
    let mut stage = Stage::new(folder, &args.inputs, false).map_err(Failure::invalid)?;
    let waiting = file.path().display().to_string();
    std::fs::write(file.path(), draft).map_err(Failure::invalid)?;
    let proposed = Mapping::load(&waiting)
        .and_then(|mapping| medveil_omop::propose(&args.inputs, &mapping, stage.path(), job));

    let files = match proposed {
        Ok(files) => files,
        // Only a person can complete such a draft, so it is the whole result.
        Err(error) if error.code().starts_with("mapping.") => {
            publish_alone(file, draft)?;
            console.note(console.text(
                "the draft is written; correct it, then run `medveil omop propose`",
                "草稿已写入；请更正后运行 `medveil omop propose`",
            ));
            let shown = args.out.display().to_string();
            return Err(Failure::invalid(error.map(|text| text.replace(&waiting, &shown))));
        }
        Err(error) => return Err(Failure::invalid(error)),
    };
    if files.is_empty() {
        console.note(console.text("every code is mapped", "所有编码均已映射"));
        return publish_alone(file, draft);
    }

    let absolute = std::path::absolute(folder).map_err(Failure::invalid)?;
    let lines = code_maps(&files, folder, &absolute, console);
    let file = file.with_bytes(format!("{draft}{lines}\n")).map_err(Failure::invalid)?;
    stage.add(file).map_err(Failure::invalid)?;
    stage.publish_raw_data().map_err(Failure::invalid)?;
    console.note(console.text(
        "Set mappingStatus to APPROVED in each correct row.",
        "请将正确各行的 mappingStatus 改为 APPROVED。",
    ));
    Ok(())
}

fn propose(args: &MapArgs, job: &Job<'_>, console: &Console) -> Result<(), Failure> {
    let (mapping, stage) = prepare(args)?;
    let files = medveil_omop::propose(&args.inputs, &mapping, stage.path(), job);
    let files = files.map_err(Failure::invalid)?;
    // The steward's approvals go into these files, so no later run may replace them.
    stage.publish_raw_data().map_err(Failure::invalid)?;
    if args.json {
        return console.json(&serde_json::json!({ "out": args.out, "tables": files }));
    }
    if files.is_empty() {
        console.note(console.text("every code is mapped", "所有编码均已映射"));
        return Ok(());
    }
    let lines = code_maps(&files, &args.out, &args.out, console);
    console.note(console.text(
        "Set mappingStatus to APPROVED in each correct row. Add standard output to the mapping.",
        "请将正确各行的 mappingStatus 改为 APPROVED。标准输出的内容须加入映射文件。",
    ));
    console.print(lines)
}

/// Lists the proposals in `out`, and returns the lines that make a mapping read them in `folder`.
fn code_maps(files: &[Proposals], out: &Path, folder: &Path, console: &Console) -> String {
    let mut lines = String::from("\n[code-maps]");
    for file in files {
        let name = format!("{}.csv", file.table);
        let path = out.join(&name);
        let (shown, codes, proposed) = (path.display(), file.codes, file.proposed);
        let line = phrase!(
            "{shown}: {codes} local codes, {proposed} with a proposal",
            "{shown}：{codes} 个本地编码，其中 {proposed} 个有建议"
        );
        note_all([line], console);
        let target = toml::Value::from(folder.join(name).display().to_string());
        lines += &format!("\n{} = {target}", file.table);
    }
    lines
}

fn map(args: &MapArgs, job: &Job<'_>, console: &Console) -> Result<(), Failure> {
    let (mapping, stage) = prepare(args)?;
    let mapped = medveil_omop::map(&args.inputs, &mapping, stage.path(), &Storage::Plain, job);
    let mapped = mapped.map_err(Failure::invalid)?;
    stage.publish().map_err(Failure::invalid)?;
    make_private(&args.out)?;
    if args.json {
        return console.json(&mapped);
    }
    report(&mapped, console);
    let losses = mapped.balance.check_accepted().err();
    note_all(losses.map(|losses| phrase!("warning: {losses}", "提醒：{losses}")), console);
    let warning = console
        .text("mapped; these tables still identify their patients", "已映射；这些表仍可识别患者");
    console.print(format_args!("{}: {warning}", args.out.display()))
}

fn prepare(args: &MapArgs) -> Result<(Mapping, Stage), Failure> {
    let mapping = Mapping::load(&args.mapping).map_err(Failure::invalid)?;
    Ok((mapping, Stage::new(&args.out, &args.inputs, args.overwrite).map_err(Failure::invalid)?))
}

fn make_private(folder: &Path) -> Result<(), Failure> {
    let mode = std::os::unix::fs::PermissionsExt::from_mode(0o700);
    std::fs::set_permissions(folder, mode).map_err(Failure::invalid)
}
