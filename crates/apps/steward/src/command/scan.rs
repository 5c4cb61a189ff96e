//! `medveil scan`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Instant;

use medveil_deid_core::detect::{Options, Thoroughness, draft_extract_plan};
use medveil_deid_core::hierarchy::{self, Hierarchy};
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::plan::ReleaseModel;
use medveil_errors::{Coded, message};
use medveil_run::{self as dataset, Scanned};
use serde::Serialize;
use serde_json::{Value, json};

use super::{age_day, job, total_size, write_new};
use crate::args::ScanArgs;
use crate::console::Console;
use crate::failure::Failure;
use crate::resources::Resources;
use crate::signals::interruptible;

const STAGES: [(&str, &str); 3] = [
    ("opening the files", "打开文件"),
    ("reading the columns", "读取各列"),
    ("checking the joins", "核对关联"),
];

/// Describes the data.
pub fn run(args: &ScanArgs, console: &Console) -> Result<(), Failure> {
    let start = Instant::now();
    let cancelled = interruptible();
    let drafts = args.write_plan.is_some() || args.write_hierarchies.is_some();
    // Hierarchies need a second pass, over all values of the columns that the first pass found to
    // be quasi-identifiers.
    let bar = console.stages(total_size(&args.inputs) * if drafts { 2 } else { 1 }, STAGES);
    let progress = |bytes| bar.inc(bytes);
    let thoroughness = if args.full { Thoroughness::Full } else { Thoroughness::Sample };
    let options = Options { thoroughness, ..Options::default() };
    let job = job(&args.run, &cancelled, &progress);
    let declared = super::plan_file::load_schema(args.schema.as_deref())?;
    let extract = dataset::scan_extract(&args.inputs, &declared, options, &job)?;
    bar.suspend(|| super::left_out::print_unscanned(&extract.inputs, console));
    let scanned = &extract.files;
    let kinds = kinds(scanned);
    let mut written = Vec::new();
    if drafts {
        let columns = match args.quasi_identifiers.is_empty() {
            true => found_quasi_identifiers(&kinds),
            false => named(&args.quasi_identifiers, &kinds)?,
        };
        let values =
            dataset::distinct_values_in(&extract.inputs.sources, &columns, MOST_VALUES, &job)?;
        bar.finish_and_clear();
        // Hierarchies come first. If one cannot be made, nothing is written.
        if let Some(folder) = &args.write_hierarchies {
            written = write_hierarchies(folder, &values, &kinds, args)?;
            for hierarchy in &written {
                console.warn(format_args!("{}", hierarchy.describe(folder, console)));
            }
            console.warn(console.text(
                "hierarchies contain data values: protect them like the raw data, and review \
                 them before use",
                "泛化层次文件含有数据中的值：请与数据同等保管，使用前请审阅",
            ));
        }
        if let Some(path) = &args.write_plan {
            write_plan(path, &extract, values, args.overwrite, console)?;
        }
    }
    bar.finish_and_clear();
    if let Some(path) = &args.write_schema {
        write_new(path, extract.schema.to_toml().as_bytes(), args.overwrite, false)?;
        let done = console
            .text("written: correct it, and pass it to --schema", "已写入：核对后可交给 --schema");
        console.warn(format_args!("{} {done}", path.display()));
    }
    if args.json {
        let mut found = json!({ "files": scanned, "resources": Resources::since(start) });
        found["skipped"] = json!(extract.inputs.skipped);
        let unreadable = extract.inputs.unreadable.iter();
        found["unreadable"] = unreadable.map(|loss| (&loss.file, loss.cause.to_string())).collect();
        found["schema"] = json!(extract.schema.tables());
        if args.write_hierarchies.is_some() {
            found["hierarchies"] = json!(written);
        }
        return console.json(&found);
    }
    for file in scanned {
        let notes = [dataset::notes_on_format(&file.format), file.hidden.notes()];
        for note in notes.concat() {
            console.warn(format_args!("{}: {}", file.path, console.text(&note.en, &note.zh)));
        }
    }
    super::scan_summary::print(&extract, args.evidence, console)
}

/// The most distinct values of a hierarchy, since it is held in memory. No attribute of people that
/// is generalised has more.
const MOST_VALUES: usize = 1_000_000;

/// The kinds of all columns of tables. If several tables have a column of the same name, the first
/// known kind counts.
fn kinds(scanned: &[Scanned]) -> BTreeMap<String, Option<Kind>> {
    let mut kinds: BTreeMap<String, Option<Kind>> = BTreeMap::new();
    for column in scanned.iter().filter(|file| file.is_table).flat_map(|file| &file.columns) {
        let kind = kinds.entry(column.name.clone()).or_default();
        *kind = kind.or(column.kind);
    }
    kinds
}

fn found_quasi_identifiers(kinds: &BTreeMap<String, Option<Kind>>) -> BTreeSet<String> {
    let quasi =
        |kind: &Option<Kind>| kind.is_some_and(|kind| kind.class() == Class::QuasiIdentifier);
    kinds.iter().filter(|(_, kind)| quasi(kind)).map(|(name, _)| name.clone()).collect()
}

/// The columns that the user names. All of them must exist.
fn named(
    wanted: &[String],
    kinds: &BTreeMap<String, Option<Kind>>,
) -> Result<BTreeSet<String>, Failure> {
    match wanted.iter().find(|name| !kinds.contains_key(*name)) {
        Some(name) => Err(Failure::invalid(message!(
            "table.no_column",
            "no column is called `{name}`",
            "没有名为 `{name}` 的列"
        ))),
        None => Ok(wanted.iter().cloned().collect()),
    }
}

/// The distinct values of columns; `None` for a column with too many.
type Values = BTreeMap<String, Option<Vec<String>>>;

/// A hierarchy that was written.
#[derive(Serialize)]
struct WrittenHierarchy {
    column: String,
    file: String,
    hierarchy: Value,
    values: usize,
    levels: usize,
}

impl WrittenHierarchy {
    fn describe(&self, folder: &Path, console: &Console) -> String {
        let WrittenHierarchy { column, values, levels, .. } = self;
        let (path, column) = (folder.join(&self.file), column.escape_debug());
        console.say(
            format!("{}: column {column}, {values} values, {levels} levels", path.display()),
            format!("{}：列 {column}，{values} 个取值，{levels} 级", path.display()),
        )
    }
}

/// Drafts and writes one hierarchy for each column. All are built before the first is written.
fn write_hierarchies(
    folder: &Path,
    values: &Values,
    kinds: &BTreeMap<String, Option<Kind>>,
    args: &ScanArgs,
) -> Result<Vec<WrittenHierarchy>, Failure> {
    let fail = |error: &dyn Coded| Failure::invalid(error.to_message().located(folder.display()));
    if values.is_empty() {
        return Err(Failure::invalid(message!(
            "privacy.roles",
            "no column is a quasi-identifier; name them with --quasi-identifiers",
            "未发现准标识符；请用 --quasi-identifiers 指定"
        )));
    }
    let holds_files =
        || std::fs::read_dir(folder).is_ok_and(|mut entries| entries.next().is_some());
    if folder.exists() && !args.overwrite && holds_files() {
        return Err(fail(&message!(
            "output.exists",
            "the folder is not empty; choose another name, or use --overwrite",
            "文件夹不为空；请另选名称，或加 --overwrite"
        )));
    }
    let mut built: Vec<(WrittenHierarchy, Hierarchy)> = Vec::with_capacity(values.len());
    for (column, values) in values {
        let shown = column.escape_debug();
        let Some(values) = values else {
            return Err(Failure::invalid(message!(
                "table.too_many_values",
                "column `{shown}` has more than {MOST_VALUES} distinct values, too many for a \
                 hierarchy; name the other columns with --quasi-identifiers, or make the column \
                 coarser first",
                "列 `{shown}` 的不同取值超过 {MOST_VALUES} 个，无法生成泛化层次；\
                 请用 --quasi-identifiers 指定其他列，或先泛化该列"
            )));
        };
        let Some(file) = hierarchy::file::file_name(column) else {
            return Err(Failure::invalid(message!(
                "table.column_name",
                "column `{shown}`: no file can have this name",
                "列 `{shown}`：该列名不能用作文件名"
            )));
        };
        if values.is_empty() {
            continue;
        }
        let unordered: Vec<&str> = values.iter().map(String::as_str).collect();
        let kind = kinds.get(column).copied().flatten();
        let spec = hierarchy::draft_in_order(kind, &unordered, age_day(), args.run.hints().dates);
        let mut values = values.clone();
        spec.arrange(&mut values);
        let values: Vec<&str> = values.iter().map(String::as_str).collect();
        let hierarchy = spec.build(&values, None).map_err(|error| {
            Failure::invalid(message!(error, "column `{shown}`: {error}", "列 `{shown}`：{error}"))
        })?;
        let written = WrittenHierarchy {
            column: column.clone(),
            file,
            hierarchy: spec.to_json(),
            values: hierarchy.values(),
            levels: hierarchy.levels(),
        };
        built.push((written, hierarchy));
    }
    std::fs::create_dir_all(folder).map_err(|error| fail(&error))?;
    for (written, hierarchy) in &built {
        let mut bytes = Vec::new();
        hierarchy::file::write_for_review(hierarchy, &mut bytes).map_err(|error| fail(&error))?;
        write_new(&folder.join(&written.file), &bytes, args.overwrite, false)?;
    }
    Ok(built.into_iter().map(|(written, _)| written).collect())
}

fn write_plan(
    path: &Path,
    extract: &dataset::ExtractScan,
    values: Values,
    overwrite: bool,
    console: &Console,
) -> Result<(), Failure> {
    let values = values.into_iter().filter_map(|(name, values)| Some((name, values?))).collect();
    let plan = draft_extract_plan(&extract.tables(), ReleaseModel::Controlled, &values);
    write_new(path, plan.as_bytes(), overwrite, false)?;
    console.warn(format_args!(
        "{} {}",
        path.display(),
        console.text("written: review this draft before use", "已写入：这是草案，请审阅后定稿")
    ));
    if extract.files.iter().any(|file| !file.is_table) {
        console.warn(console.text(
            "it has rules for tables only; for FHIR and HL7 v2, take those of a built-in plan \
             (medveil plan show NAME)",
            "其中仅有表格规则；FHIR 和 HL7 v2 请采用内置方案的规则（medveil plan show NAME）",
        ));
    }
    Ok(())
}
