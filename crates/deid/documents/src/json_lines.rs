//! Notes as JSON lines: one object a line, in UTF-8.

use std::collections::BTreeMap;
use std::io::{self, BufRead, Read, Seek, Write};

use medveil_detect::header_kind;
use medveil_identifiers::kind::Kind;
use serde_json::{Map, Value};

use crate::{DocumentError, MAX_SIZE};

/// A line.
pub type Object = Map<String, Value>;

/// Whether a file with this name and these first bytes has JSON lines.
pub fn detect(name: &str, head: &[u8]) -> bool {
    let name = name.to_ascii_lowercase();
    let is_object = |line| matches!(without_mark(line).trim_ascii(), [] | [b'{', ..]);
    name.ends_with(".jsonl")
        || name.ends_with(".ndjson")
        || head.split(|byte| *byte == b'\n').all(is_object)
            && objects(head).next().is_some_and(|first| first.is_ok())
}

/// Whether the first lines hold notes, and are not FHIR, an export's log or an explanation.
pub fn has_notes(head: &[u8]) -> bool {
    let is_note = |(path, value): &(String, String)| {
        value.len() >= 80 && value.contains([' ', '，']) || kind(path) == Some(Kind::FreeText)
    };
    let has = |key: &str| memchr::memmem::find(head, key.as_bytes()).is_some();
    // The first note may be longer than `head`.
    let is_cut = head.len() >= 32 << 10 && head.starts_with(b"{") && !head.contains(&b'\n');
    let mut lines = objects(head).map_while(Result::ok);
    !["\"resourceType\"", "\"exportId\"", "\"eventId\"", "\"layer\":"].into_iter().any(has)
        && (is_cut || lines.any(|line| members(&line).is_ok_and(|all| all.iter().any(is_note))))
}

/// The objects of a file. Blank lines are skipped.
pub fn objects(mut input: impl BufRead) -> impl Iterator<Item = io::Result<Object>> {
    let (mut bytes, mut line) = (Vec::new(), 0);
    std::iter::from_fn(move || {
        loop {
            bytes.clear();
            line += 1;
            let invalid = DocumentError::Syntax { format: "JSON object", line };
            return match input.by_ref().take(MAX_LINE as u64 + 1).read_until(b'\n', &mut bytes) {
                Err(error) => Some(Err(error)),
                Ok(0) => None,
                Ok(length) if length > MAX_LINE => {
                    Some(Err(DocumentError::TooMany(MAX_LINE >> 20, "MiB in a line").into()))
                }
                Ok(_) if without_mark(&bytes).trim_ascii().is_empty() => continue,
                Ok(_) => Some(parse(without_mark(&bytes)).map_err(|_| invalid.into())),
            };
        }
    })
}

/// Parses a line. Python writes a missing number as `NaN`, which is not JSON; it is read as null,
/// and so is an infinity.
fn parse(line: &[u8]) -> serde_json::Result<Object> {
    serde_json::from_slice(line).or_else(|_| {
        let (mut repaired, mut rest, mut is_in_string) = (Vec::new(), line, false);
        while let Some(&byte) = rest.first() {
            let mut words = [&b"NaN"[..], b"Infinity", b"-Infinity"].into_iter();
            if let Some(word) = words.find(|word| !is_in_string && rest.starts_with(word)) {
                repaired.extend(b"null");
                rest = &rest[word.len()..];
                continue;
            }
            let length = if is_in_string && byte == b'\\' { rest.len().min(2) } else { 1 };
            is_in_string ^= byte == b'"';
            repaired.extend(&rest[..length]);
            rest = &rest[length..];
        }
        serde_json::from_slice(&repaired)
    })
}

/// The kind of the member at a path such as `patient.name`, if its name is clear.
pub fn kind(path: &str) -> Option<Kind> {
    if path.eq_ignore_ascii_case("name") {
        return Some(Kind::PersonName);
    }
    header_kind(path).or_else(|| header_kind(path.rsplit('.').next()?))
}

/// The path and text of every scalar. The elements of an array share its path.
///
/// # Errors
/// The paths would fill more than [`MAX_SIZE`].
pub fn members(object: &Object) -> Result<Vec<(String, String)>, DocumentError> {
    let (mut all, mut size) = (Vec::new(), 0);
    let mut open = vec![(String::new(), children(object))];
    while let Some((outer, values)) = open.last_mut() {
        let Some((key, value)) = values.pop() else {
            open.pop();
            continue;
        };
        let path = format!("{outer}.{key}").trim_matches('.').to_owned();
        size += path.len();
        match value {
            _ if size > MAX_SIZE => return Err(DocumentError::TooLarge),
            Value::Object(inner) => open.push((path, children(inner))),
            Value::Array(inner) => open.push((path, inner.iter().rev().map(|v| ("", v)).collect())),
            Value::String(text) => all.push((path, text.clone())),
            Value::Null => all.push((path, String::new())),
            other => all.push((path, other.to_string())),
        }
    }
    Ok(all)
}

/// Replaces escapes such as `\u5f20`, which leaves JSON valid; `None` if there is none.
pub(crate) fn unescape(text: &str) -> Option<String> {
    let mut parts = text.split("\\u");
    let mut out = parts.next()?.to_owned();
    for part in parts {
        let code = part.get(..4).and_then(|hex| u32::from_str_radix(hex, 16).ok());
        match code.and_then(char::from_u32).filter(|c| c.is_alphanumeric() || *c >= '\u{a0}') {
            Some(c) => {
                // In JSON within JSON, the backslash is escaped too.
                if (out.len() - out.trim_end_matches('\\').len()) % 2 == 1 {
                    out.pop();
                }
                out.push(c);
                out.push_str(&part[4..]);
            }
            None => out.extend(["\\u", part]),
        }
    }
    (out.len() < text.len()).then_some(out)
}

fn children(object: &Object) -> Vec<(&str, &Value)> {
    object.iter().rev().map(|(key, value)| (key.as_str(), value)).collect()
}

/// Writes the lines as CSV, with a column for each path. Semicolons join the elements of arrays.
///
/// # Errors
/// A failure to read or write, or a [`DocumentError`].
pub fn write_csv(mut input: impl BufRead + Seek, mut output: impl Write) -> io::Result<()> {
    let (mut names, mut columns) = (Vec::new(), BTreeMap::new());
    for object in objects(&mut input) {
        for (path, _) in members(&object?)? {
            if path.len() > MAX_PATH {
                return Err(DocumentError::TooMany(MAX_PATH, "bytes in a member's name").into());
            }
            columns.entry(path).or_insert_with_key(|path| {
                names.push(path.clone());
                names.len() - 1
            });
        }
        if names.len() > MAX_COLUMNS {
            return Err(DocumentError::TooMany(MAX_COLUMNS, "different members").into());
        }
    }
    input.rewind()?;
    write_row(&names, &mut output)?;
    for object in objects(input) {
        let mut row = vec![String::new(); names.len()];
        for (path, text) in members(&object?)? {
            let cell = &mut row[*columns.get(&path).ok_or(DocumentError::Damaged("JSON"))?];
            cell.extend([if cell.is_empty() { "" } else { "; " }, &text]);
        }
        write_row(&row, &mut output)?;
    }
    output.flush()
}

fn write_row(cells: &[String], output: &mut impl Write) -> io::Result<()> {
    let quote = |cell: &String| {
        let is_plain = cells.len() > 1 && !cell.contains([',', '"', '\n', '\r']);
        if is_plain { cell.clone() } else { format!("\"{}\"", cell.replace('"', "\"\"")) }
    };
    writeln!(output, "{}", cells.iter().map(quote).collect::<Vec<_>>().join(","))
}

fn without_mark(bytes: &[u8]) -> &[u8] {
    bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes)
}

const MAX_LINE: usize = 8 << 20;
const MAX_PATH: usize = 1_000;
const MAX_COLUMNS: usize = 2_000;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_that_python_wrote_as_nan_is_missing() {
        let line = parse(br#"{"text": "a \"NaN\" result", "score": NaN, "low": -Infinity}"#);
        let expected =
            serde_json::json!({ "text": "a \"NaN\" result", "score": null, "low": null });
        assert_eq!(Value::Object(line.unwrap()), expected);
        assert!(parse(br#"{"score": NaNa}"#).is_err());
    }
}
