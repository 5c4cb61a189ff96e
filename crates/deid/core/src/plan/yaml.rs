//! Converts YAML to JSON.
//!
//! Maps keep their order, because it matters in configurations. Each value keeps its place in the
//! source. Plain words are read by the core schema of YAML 1.2 (10.3). Anchors are not followed: no
//! configuration needs them, and a few lines of them can expand to gigabytes.

use std::fmt::Write as _;

use saphyr_parser::{Event, Parser, ScalarStyle};
use serde_json::Value;

/// The result of the conversion.
pub(super) struct ConvertedYaml {
    pub(super) json: String,
    /// The start of each value: its byte in the JSON, and its line and column in the YAML.
    pub(super) places: Vec<(usize, (usize, usize))>,
}

/// The reason why a text cannot be read as YAML.
pub(super) struct YamlError {
    pub(super) line: usize,
    pub(super) column: usize,
    pub(super) message: String,
}

/// Whether a configuration is in YAML, not in JSON with comments.
pub(super) fn is_yaml(text: &str) -> bool {
    let text = text.trim_start_matches('\u{feff}').trim_start();
    // Valid JSON begins with an object here. A text that is too short to decide is left to the JSON
    // parser.
    text.contains(':') && !text.starts_with(['{', '[', '/', '"'])
}

/// The place in the YAML for a byte of the JSON.
pub(super) fn place(places: &[(usize, (usize, usize))], offset: usize) -> (usize, usize) {
    let after = places.partition_point(|(at, _)| *at <= offset);
    after.checked_sub(1).map_or((1, 1), |at| places[at].1)
}

/// The next part that an open list or map expects.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Open {
    Items { first: bool },
    Key { first: bool },
    Value,
}

/// Converts the first document of the text to JSON.
pub(super) fn to_json(text: &str) -> Result<ConvertedYaml, YamlError> {
    let mut read = ConvertedYaml { json: String::new(), places: Vec::new() };
    let mut open: Vec<Open> = Vec::new();
    for event in Parser::new_from_str(text.trim_start_matches('\u{feff}')) {
        let (event, span) = event.map_err(|error| {
            let at = error.marker();
            YamlError { line: at.line(), column: at.col() + 1, message: error.info().to_owned() }
        })?;
        let at = (span.start.line(), span.start.col() + 1);
        let fail =
            |message: &str| YamlError { line: at.0, column: at.1, message: message.to_owned() };
        match event {
            Event::SequenceEnd | Event::MappingEnd => {
                read.json.push(if event == Event::SequenceEnd { ']' } else { '}' });
                open.pop();
                continue;
            }
            Event::DocumentEnd => return Ok(read),
            Event::Alias(_) => return Err(fail("anchors are not followed: write the value out")),
            Event::Nothing | Event::StreamStart | Event::StreamEnd | Event::DocumentStart(_) => {
                continue;
            }
            Event::Scalar(..) | Event::SequenceStart(..) | Event::MappingStart(..) => {}
        }
        let is_key = matches!(open.last(), Some(Open::Key { .. }));
        if let Some(Open::Items { first } | Open::Key { first }) = open.last_mut()
            && !std::mem::take(first)
        {
            read.json.push(',');
        }
        if let Some(last) = open.last_mut() {
            *last = match *last {
                Open::Key { .. } => Open::Value,
                Open::Value => Open::Key { first: false },
                items => items,
            };
        }
        read.places.push((read.json.len(), at));
        match event {
            Event::Scalar(text, style, ..) => {
                let value = if is_key || style != ScalarStyle::Plain {
                    Value::from(&*text)
                } else {
                    plain(&text)
                };
                // Writing to a string never fails.
                let _ = write!(read.json, "{value}");
                if is_key {
                    read.json.push(':');
                }
            }
            _ if is_key => return Err(fail("a key must be a text")),
            _ if open.len() >= DEEPEST => return Err(fail("nested too deep")),
            Event::SequenceStart(..) => {
                read.json.push('[');
                open.push(Open::Items { first: true });
            }
            _ => {
                read.json.push('{');
                open.push(Open::Key { first: true });
            }
        }
    }
    Ok(read)
}

/// The highest depth of nesting. It is below the limit of the JSON parser.
const DEEPEST: usize = 100;

/// The value of a word without quotes.
fn plain(text: &str) -> Value {
    match text {
        "" | "~" | "null" | "Null" | "NULL" => Value::Null,
        "true" | "True" | "TRUE" => Value::Bool(true),
        "false" | "False" | "FALSE" => Value::Bool(false),
        _ => match serde_json::from_str(text) {
            Ok(number @ Value::Number(_)) => number,
            _ => Value::from(text),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn json(text: &str) -> String {
        to_json(text)
            .map(|read| read.json)
            .unwrap_or_else(|error| panic!("{text}: {}", error.message))
    }

    #[test]
    fn yaml_is_the_json_that_it_stands_for() {
        for (text, expected) in [
            ("a: 1\nb: [x, 'y', \"z\"]", r#"{"a":1,"b":["x","y","z"]}"#),
            ("- a: ~\n  b:\n- true\n- 1.50\n- 007", r#"[{"a":null,"b":null},true,1.5,"007"]"#),
            ("a: |\n  {\"b\": 1}\nz: {}\ny: []", r#"{"a":"{\"b\": 1}\n","z":{},"y":[]}"#),
            ("---\n\"2\": 1 # x\n1: 2\n...\nrest", r#"{"2":1,"1":2}"#),
        ] {
            assert_eq!(json(text), expected, "{text}");
        }
        let read = to_json("a: 1\nb:\n  - c").unwrap_or_else(|error| panic!("{}", error.message));
        assert_eq!(place(&read.places, read.json.find("\"c\"").unwrap()), (3, 5));
    }

    #[test]
    fn faults_have_their_place_and_anchors_are_refused() {
        let fault = |text: &str| to_json(text).err().map(|error| error.line);
        assert_eq!(fault("a: &x 1\nb: *x"), Some(2));
        assert_eq!(fault("[a]: 1"), Some(1));
        assert!(fault(&"[".repeat(500)).is_some());
        assert!(
            is_yaml("---\na: 1") && !is_yaml("{\"a\": 1}") && !is_yaml("// c\n{}") && !is_yaml("")
        );
    }
}
