//! Prints objects and lists of a node.

use medveil_client::Client;
use serde_json::Value;

use super::arguments::ListArgs;
use super::evidence;
use crate::console::{Console, Lang};
use crate::failure::Failure;
use crate::node_failure::IntoFailure as _;

/// Reads the object of a node at a path.
pub fn get(client: &Client, path: &str, console: &Console) -> Result<Value, Failure> {
    client.get(path).map_err(|error| error.failure(console))
}

/// The chain of a node.
pub fn chain(client: &Client, console: &Console) -> Result<medveil_ledger::ChainId, Failure> {
    Ok(client.status().map_err(|error| error.failure(console))?.chain)
}

/// Prints a list of a node, page by page.
pub fn list(
    resource: &str,
    args: &ListArgs,
    columns: &[&str],
    console: &Console,
    row: impl Fn(&Value) -> Vec<String>,
) -> Result<(), Failure> {
    let client = args.node.client()?;
    let organisation =
        args.organisation.map(|name| format!("&organisation={name}")).unwrap_or_default();
    let (mut items, mut cursor): (Vec<Value>, String) = (Vec::new(), String::new());
    while items.len() < args.limit {
        let limit = (args.limit - items.len()).min(100);
        let page = client
            .get(&format!("/api/v1/{resource}?limit={limit}{organisation}{cursor}"))
            .map_err(|error| error.failure(console))?;
        items.extend(page["items"].as_array().cloned().unwrap_or_default());
        match page["next"].as_str() {
            Some(next) => cursor = format!("&cursor={next}"),
            None => break,
        }
    }
    if args.json {
        return console.json(&serde_json::json!({ "items": items }));
    }
    if items.is_empty() {
        return console.print(console.text("none", "无"));
    }
    table(columns, console, items.iter().map(row))
}

/// Prints a table.
pub fn table(
    columns: &[&str],
    console: &Console,
    rows: impl Iterator<Item = Vec<String>>,
) -> Result<(), Failure> {
    let mut table = comfy_table::Table::new();
    table.load_style(comfy_table::presets::NOTHING).set_header(columns.to_vec());
    rows.for_each(|row| {
        table.add_row(row);
    });
    console.print(table)
}

/// The text of a JSON value in a table.
pub fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Null => String::new(),
        other => other.to_string(),
    }
}

/// Prints an object of a node: its id and version, the time since which it is in force, and its
/// value line by line.
pub fn show(object: &Value, console: &Console) -> Result<(), Failure> {
    let since = object["time_ms"].as_u64().map(evidence::time).unwrap_or_default();
    let (id, version, versions) =
        (text(&object["id"]), text(&object["version"]), text(&object["versions"]));
    let height = text(&object["height"]);
    console.print(match console.lang() {
        Lang::En => {
            format!("{id}: version {version} of {versions}, from height {height} ({since}) on")
        }
        Lang::Zh => {
            format!("{id}：第 {version} 版（共 {versions} 版），自高度 {height}（{since}）起")
        }
    })?;
    if let Some(status) = object["status"].as_str() {
        console.print(format_args!("  status: {status}"))?;
    }
    for line in serde_json::to_string_pretty(&object["value"]).unwrap_or_default().lines() {
        console.print(format_args!("  {line}"))?;
    }
    Ok(())
}
