//! The operations as command lines, for callers who supply their own [`Tools`].

use std::ffi::OsString;
use std::path::Path;

use medveil_words::Language;
use serde_json::Value;

use super::{Deid, Input, REFUSED_REPORT, STEWARD_REPORT};
use crate::sample::words;
use crate::tools::{Failed, Tools};
use crate::work::json;

pub(super) async fn scan(tools: &dyn Tools, input: Input) -> Result<Value, Failed> {
    run(tools, words(&["scan", "--json"]), input).await
}

pub(super) async fn deidentify(
    tools: &dyn Tools,
    input: Input,
    deid: Deid,
) -> Result<Value, Failed> {
    let language = if deid.reports == Some(Language::Zh) { "zh" } else { "en" };
    let mut arguments = words(&["deid", "--json", "--overwrite", "--lang", language]);
    let report = |name| deid.reports.map(|_| deid.out.with_file_name(name));
    let paths = [
        ("--steward-report", report(STEWARD_REPORT)),
        ("--refused-report", report(REFUSED_REPORT)),
        ("--plan", Some(deid.plan)),
        ("--out", Some(deid.out)),
        ("--key", deid.key),
        ("--schema", deid.schema),
    ];
    let earlier = deid.earlier.into_iter().map(|folder| ("--earlier", Some(folder)));
    for (name, path) in paths.into_iter().chain(earlier) {
        if let Some(path) = path {
            arguments.extend([name.into(), path.into()]);
        }
    }
    arguments.extend(deid.study.map(|study| format!("--study={study}").into()));
    run(tools, arguments, input).await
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
    arguments.extend(input.reading.arguments());
    arguments.push("--".into());
    arguments.extend(input.paths.iter().map(Into::into));
    json(&tools.run(&input.base, arguments).await?)
}
