//! The operations as command lines, for callers who supply their own [`Tools`].

use std::ffi::OsString;
use std::path::Path;

use medveil_run::Discovery;
use medveil_schema::Schema;
use medveil_words::Language;
use serde_json::Value;

use super::{Deid, Input, REFUSED_REPORT, STEWARD_REPORT, TRIAL_CHOICES, library::spawn};
use crate::tools::{Failed, Tools};
use crate::{run::Output, sample::words, scan::Scan, work::json};

pub(super) async fn scan(tools: &dyn Tools, input: Input, schema: &Schema) -> Result<Scan, Failed> {
    let mut arguments = words(&["scan", "--json"]);
    if !schema.tables().is_empty() {
        let path = input.owner.aside().join("schema.toml");
        tokio::fs::write(&path, schema.to_toml()).await?;
        arguments.extend(["--schema".into(), path.into()]);
    }
    let paths = input.resolved();
    let mut scan = Scan::from_json(&run(tools, arguments, input).await?);
    // Here the sources only serve sample rows, which the pages can do without.
    let sources = |found: Discovery| found.ignore_skipped("the scan lists them");
    let found = spawn(move |_| Ok(Discovery::new(&paths).map(sources).unwrap_or_default())).await?;
    let tables = scan.tables.iter();
    scan.sources =
        tables.map_while(|table| found.iter().find(|it| it.name == table.path).cloned()).collect();
    Ok(scan)
}

pub(super) async fn deidentify(
    tools: &dyn Tools,
    input: Input,
    deid: Deid,
) -> Result<Output, Failed> {
    let language = if deid.language == Language::Zh { "zh" } else { "en" };
    let mut arguments = words(&["deid", "--json", "--overwrite", "--lang", language]);
    let mut paths = vec![
        ("--steward-report", deid.path(STEWARD_REPORT)),
        ("--refused-report", deid.path(REFUSED_REPORT)),
        ("--trial", deid.path(TRIAL_CHOICES)),
        ("--out", deid.path("release")),
        ("--key", deid.key.clone()),
    ];
    paths.extend(Deid::FILES.into_iter().filter_map(|file| Some((file.0, deid.setting(file)?))));
    paths.extend(deid.earlier.iter().map(|folder| ("--earlier", folder.clone())));
    for (name, path) in paths {
        arguments.extend([name.into(), path.into()]);
    }
    arguments.push(format!("--study={}", deid.study).into());
    arguments.extend(deid.exports.map(|it| OsString::from(format!("--exports={}", it.name()))));
    for (flag, value) in [("--recipient-name", &deid.recipient), ("--purpose", &deid.purpose)] {
        arguments.extend(value.iter().map(|value| OsString::from(format!("{flag}={value}"))));
    }
    let figures = serde_json::from_value(run(tools, arguments, input).await?);
    Ok(Output { figures: figures.map_err(Failed::new)?, ..Output::default() })
}

pub(super) async fn verify(tools: &dyn Tools, folder: &Path) -> Result<Value, Failed> {
    json(&tools.run(folder, words(&["verify", "release/receipt.json", "--json"])).await?)
}

pub(super) async fn check_plan(tools: &dyn Tools, folder: &Path) -> Result<(), Failed> {
    tools.run(folder, words(&["plan", "check", "plan.toml", "--json"])).await.map(drop)
}

pub(super) async fn new_key(tools: &dyn Tools, folder: &Path, key: &Path) -> Result<(), Failed> {
    let mut arguments = words(&["key", "new", "--out"]);
    arguments.push(key.into());
    tools.run(folder, arguments).await.map(drop)
}

async fn run(
    tools: &dyn Tools,
    mut arguments: Vec<OsString>,
    input: Input,
) -> Result<Value, Failed> {
    arguments.extend(input.arguments());
    json(&tools.run(&input.base, arguments).await?)
}
