//! The audit log as a file for spreadsheets.

use std::collections::{HashMap, HashSet};

use axum::response::Response;
use chrono::{DateTime, SecondsFormat};
use futures::{StreamExt as _, stream};
use medveil_protocol::Event;

use super::{filters::Filters, part_of, subject};
use crate::{
    names::Names,
    pages::evidence::file,
    parts::text,
    titles,
    visit::{Fault, Visit},
    words,
};

/// The maximum number of entries in a file, the newest first. The page says so.
pub(super) const MOST: usize = 10_000;

pub(super) async fn download(visit: Visit) -> Result<Response, Fault> {
    let filters = Filters::read(&visit);
    let (mut cursor, mut events) = (None, Vec::new());
    while events.len() < MOST {
        let part = part_of(&visit, &filters, cursor.as_deref(), 500).await?;
        events.extend(part.events);
        cursor = part.next;
        if cursor.is_none() {
            break;
        }
    }
    events.truncate(MOST);
    let with_names = visit.parameter("names").is_some();
    let titles = if with_names { titles(&visit, &events).await } else { HashMap::new() };
    let (names, mut lines) = (Names::ask(&visit).await?, head(&visit, with_names));
    for event in &events {
        let mut cells = cells(&visit, event).to_vec();
        if with_names {
            cells.push(names.of(&text(event.organisation)).to_owned());
            cells.push(text(subject(event).and_then(|subject| titles.get(&subject))));
        }
        lines.push_str(&line(&cells));
    }
    Ok(file(lines.into_bytes(), "text/csv; charset=utf-8", "trail.csv"))
}

/// The titles of the 200 newest objects that have one. More would exceed the rate limit.
async fn titles(visit: &Visit, events: &[Event]) -> HashMap<String, String> {
    let mut objects = HashSet::new();
    for object in events.iter().filter_map(subject) {
        let titled = ["dataset/", "contract/", "request/", "release/"];
        if objects.len() < 200 && titled.iter().any(|kind| object.starts_with(kind)) {
            objects.insert(object);
        }
    }
    let title = |object: String| async move { (object.clone(), titles::of(visit, &object).await) };
    stream::iter(objects).map(title).buffer_unordered(8).collect().await
}

/// The names of the columns. Spreadsheets take the mark before them for that of UTF-8.
fn head(visit: &Visit, with_names: bool) -> String {
    let names = [
        visit.say("time", "时间"),
        visit.say("event", "事件"),
        visit.say("what", "内容"),
        visit.say("organisation", "机构"),
        visit.say("account", "账户"),
        visit.say("about", "对象"),
        visit.say("reason", "理由"),
        visit.say("details", "详情"),
        visit.say("transaction", "交易"),
        visit.say("place", "位置"),
        visit.say("organisation name", "机构名称"),
        visit.say("title", "对象名称"),
    ];
    format!("\u{feff}{}", line(&names.map(str::to_owned)[..if with_names { 12 } else { 10 }]))
}

fn cells(visit: &Visit, event: &Event) -> [String; 10] {
    let kind = &event.kind;
    let time = i64::try_from(event.time_ms).ok().and_then(DateTime::from_timestamp_millis);
    let reason = event.facts.text("reason").unwrap_or_default();
    let facts = event.facts.iter();
    let facts: Vec<String> = facts.map(|(name, value)| format!("{name}={value}")).collect();
    [
        time.map_or_else(String::new, |time| time.to_rfc3339_opts(SecondsFormat::Millis, true)),
        kind.clone(),
        words::happened(visit, event).to_owned(),
        text(event.organisation),
        text(event.actor),
        event.object.to_string(),
        words::reason(visit, reason).to_owned(),
        facts.join("; "),
        text(event.transaction),
        event.id.clone(),
    ]
}

/// A line of the file (RFC 4180).
fn line(cells: &[String]) -> String {
    let cells: Vec<String> = cells.iter().map(|cell| quoted(cell)).collect();
    format!("{}\r\n", cells.join(","))
}

/// A cell in quotes. Spreadsheets would run one that begins like a formula, so an apostrophe comes
/// before it, which makes it text.
fn quoted(cell: &str) -> String {
    let begins = cell.trim_start().starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']);
    let mark = if begins || cell.starts_with(['\t', '\r', '\n']) { "'" } else { "" };
    format!("\"{mark}{}\"", cell.replace('"', "\"\""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cell_is_never_a_formula() {
        for formula in ["=1+1", "+1", "-1", "@SUM(A1)", " =1", "\t=1", "\r\n=1", "＝1"] {
            assert!(quoted(formula).starts_with("\"'"), "{formula:?}");
        }
        assert_eq!(quoted("a \"b\", =c"), "\"a \"\"b\"\", =c\"");
        assert_eq!(line(&["a".to_owned(), String::new()]), "\"a\",\"\"\r\n");
    }
}
