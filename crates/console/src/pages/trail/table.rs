//! The trail as a file for spreadsheets.

use axum::response::Response;
use chrono::{DateTime, SecondsFormat};
use medveil_protocol::Event;

use super::{filters::Filters, part_of};
use crate::{
    pages::evidence::file,
    parts::text,
    visit::{Fault, Visit},
    words,
};

/// The greatest number of entries in a file, the newest first. The page says so.
pub(super) const MOST: usize = 10_000;

pub(super) async fn download(visit: Visit) -> Result<Response, Fault> {
    let filters = Filters::read(&visit);
    let (mut cursor, mut lines, mut rest) = (None, head(&visit), MOST);
    while rest > 0 {
        let part = part_of(&visit, &filters, cursor.as_deref(), rest.min(500)).await?;
        rest -= part.events.len().min(rest);
        for event in &part.events {
            lines.push_str(&line(&cells(&visit, event)));
        }
        cursor = part.next;
        if cursor.is_none() {
            break;
        }
    }
    Ok(file(lines.into_bytes(), "text/csv; charset=utf-8", "trail.csv"))
}

/// The names of the columns. Spreadsheets take the mark before them for that of UTF-8.
fn head(visit: &Visit) -> String {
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
    ];
    format!("\u{feff}{}", line(&names.map(str::to_owned)))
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
        words::event(visit, kind).to_owned(),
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
