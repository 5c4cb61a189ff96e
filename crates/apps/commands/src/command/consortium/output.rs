//! Prints objects and lists of a node.

use std::fmt::Display;

use medveil_client::{Client, ClientError};
use medveil_protocol::{List, Record, WithStatus, paths::ApiPath};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::arguments::{ListArgs, ReadOnlyArgs};
use super::evidence;
use super::labels;
use crate::node_failure::IntoFailure as _;

/// Reads the object of a node at a path.
pub fn get<T: DeserializeOwned>(
    client: &Client,
    path: &str,
    console: &Console,
) -> Result<T, Failure> {
    client.get_as(path).map_err(|error| error.failure(console))
}

/// Like [`get`], but returns `None` if the object does not exist.
pub fn find<T: DeserializeOwned>(
    client: &Client,
    path: &str,
    console: &Console,
) -> Result<Option<T>, Failure> {
    match client.get_as(path) {
        Err(error) if error.is_not_found() => Ok(None),
        found => found.map(Some).map_err(|error| error.failure(console)),
    }
}

/// Parses an answer that was kept as JSON, so that `--json` can print it as the node sent it.
pub fn decode<T: DeserializeOwned>(answer: &Value, console: &Console) -> Result<T, Failure> {
    T::deserialize(answer).map_err(|error| ClientError::Answer(error.to_string()).failure(console))
}

/// The chain of a node.
pub fn chain(client: &Client, console: &Console) -> Result<medveil_ledger::ChainId, Failure> {
    Ok(client.status().map_err(|error| error.failure(console))?.chain)
}

/// Prints a list of a node, page by page.
pub fn list<T: DeserializeOwned>(
    path: &ApiPath,
    args: &ListArgs,
    columns: &[&str],
    console: &Console,
    row: impl Fn(&T) -> Vec<String>,
) -> Result<(), Failure> {
    let client = args.node.client()?;
    let (mut items, mut cursor): (Vec<Value>, Option<String>) = (Vec::new(), None);
    while items.len() < args.limit {
        let limit = (args.limit - items.len()).min(100);
        let path = path
            .clone()
            .with("limit", limit)
            .with_optional("organisation", args.organisation)
            .with_optional("cursor", cursor);
        let page: List<Value> = get(&client, &path, console)?;
        items.extend(page.items);
        cursor = page.next;
        if cursor.is_none() {
            break;
        }
    }
    print_items(&items, args.json, columns, console, row)
}

/// Prints the items of a list, as JSON or as a table.
pub fn print_items<T: DeserializeOwned>(
    items: &[Value],
    as_json: bool,
    columns: &[&str],
    console: &Console,
    row: impl Fn(&T) -> Vec<String>,
) -> Result<(), Failure> {
    if as_json {
        return console.json(&serde_json::json!({ "items": items }));
    }
    if items.is_empty() {
        return console.print(console.text("none", "无"));
    }
    let items = items.iter().map(|item| decode(item, console)).collect::<Result<Vec<T>, _>>()?;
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

/// The text of a value, or an empty string.
pub fn text(value: Option<impl Display>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

/// The texts of several values, with a separator between them.
pub fn join(values: impl IntoIterator<Item: Display>, separator: &str) -> String {
    values.into_iter().map(|value| value.to_string()).collect::<Vec<_>>().join(separator)
}

/// Reads an object of a node, and prints it as JSON or with [`show`].
pub fn fetch_and_show(path: &str, args: &ReadOnlyArgs, console: &Console) -> Result<(), Failure> {
    let object: Value = get(&args.node.client()?, path, console)?;
    if args.json { console.json(&object) } else { show(&object, console) }
}

/// Prints an object of a node: its id and version, the time since which it is in force, and its
/// value line by line.
pub fn show(object: &Value, console: &Console) -> Result<(), Failure> {
    let Record::<Value> { id, version, versions, height, time_ms, value, .. } =
        decode(object, console)?;
    let since = text(time_ms.map(evidence::time));
    console.print(console.say(
        format!("{id}: version {version} of {versions}, from height {height} ({since}) on"),
        format!("{id}：第 {version} 版（共 {versions} 版），自高度 {height}（{since}）起"),
    ))?;
    if let Ok(WithStatus { status, until_ms, .. }) = decode(object, console) {
        let status = labels::PROPOSAL.label(&status, console);
        console.print(format_args!("  {}{status}", console.text("status: ", "状态：")))?;
        if let Some(until) = until_ms.map(evidence::time) {
            console.print(format_args!("  {}{until}", console.text("until: ", "截止：")))?;
        }
    }
    for line in serde_json::to_string_pretty(&value).unwrap_or_default().lines() {
        console.print(format_args!("  {line}"))?;
    }
    Ok(())
}
