//! Collects the identifiers in a record's elements, so that they can be found in its free texts.

use medveil_deid_core::kind::Kind;
use serde_json::Value;

use crate::node::Node;
use crate::scan;

/// The names, numbers and addresses in a resource or Bundle.
pub(super) fn named(record: &str) -> Vec<(Kind, String)> {
    let mut found = Vec::new();
    // The record was read before, so it is JSON.
    if let Ok(value) = serde_json::from_str(record) {
        look(&value, "", &mut found);
    }
    found.sort_unstable();
    found.dedup();
    found
}

/// Like [`named`], but holds one resource in memory at a time. Of a Bundle's many numbers, only
/// those of people, their visits and their insurance are collected.
pub(super) fn named_by_resource(record: &str) -> Vec<(Kind, String)> {
    let (bytes, mut found) = (record.as_bytes(), Vec::new());
    Node::resources(bytes, &mut |ty, resource| {
        let end = scan::pass(bytes, resource.at).unwrap_or(bytes.len());
        let Ok(mut value) = serde_json::from_slice::<Value>(&bytes[resource.at..end]) else {
            return;
        };
        let is_entry = resource.at > scan::space(bytes, 0);
        if is_entry && !NUMBERED.contains(&ty) {
            value["identifier"] = Value::Null;
        }
        look(&value, "", &mut found);
    });
    found.sort_unstable();
    found.dedup();
    found
}

/// The resources whose identifiers the texts of other resources may repeat.
const NUMBERED: [&str; 7] =
    ["Account", "Coverage", "Encounter", "Patient", "Person", "Practitioner", "RelatedPerson"];

/// The id and the identifiers of each Patient in a record. `mentions` are the offsets of the string
/// `"Patient"`. Where `resourceType` comes first, as it mostly does, only that resource is parsed.
#[doc(hidden)]
pub fn patients(
    record: &[u8],
    mentions: impl Iterator<Item = usize>,
) -> Vec<(String, Vec<(Kind, String)>)> {
    let starts = mentions.filter_map(|at| {
        let member = record[..at].trim_ascii_end().strip_suffix(b":")?.trim_ascii_end();
        let before = member.strip_suffix(b"\"resourceType\"")?.trim_ascii_end();
        before.strip_suffix(b"{").map(<[u8]>::len).or_else(|| memchr::memchr(b'{', record))
    });
    let parse = |start: usize| {
        serde_json::Deserializer::from_slice(&record[start..]).into_iter().next()?.ok()
    };
    let starts: std::collections::BTreeSet<usize> = starts.collect();
    let (mut pending, mut found): (Vec<Value>, _) =
        (starts.into_iter().filter_map(parse).collect(), Vec::new());
    while let Some(value) = pending.pop() {
        match value {
            _ if value["resourceType"] == "Patient" => {
                let mut identifiers = Vec::new();
                look(&value, "", &mut identifiers);
                found.push((value["id"].as_str().unwrap_or_default().to_owned(), identifiers));
            }
            Value::Array(items) => pending.extend(items),
            Value::Object(members) => pending.extend(members.into_values()),
            _ => {}
        }
    }
    found
}

/// Looks at an element and all in it. `property` is its name.
fn look(value: &Value, property: &str, found: &mut Vec<(Kind, String)>) {
    match value {
        Value::Array(items) => items.iter().for_each(|item| look(item, property, found)),
        Value::Object(members) => {
            let text = |name: &str| value[name].as_str().unwrap_or_default();
            match property {
                // Organisations are called by a string, people by parts.
                "name" => name(value, found),
                "telecom" => {
                    let kind = if text("system") == "email" { Kind::Email } else { Kind::Phone };
                    say(kind, text("value"), found);
                }
                "identifier" => say(Kind::PatientId, text("value"), found),
                "address" => {
                    say(Kind::Address, text("text"), found);
                    texts(&value["line"]).for_each(|line| say(Kind::Address, line, found));
                }
                _ => {}
            }
            let people = ["Patient/", "Practitioner/", "RelatedPerson/", "Person/"];
            let things = ["Organization", "Location", "Device", "Group"];
            let is_thing = || things.iter().any(|thing| text("reference").contains(thing));
            if people.iter().any(|who| text("reference").contains(who))
                || WHO.contains(&property) && !is_thing()
            {
                say(Kind::PersonName, text("display"), found);
            }
            say(Kind::PersonName, text("authorString"), found);
            say(Kind::BirthDate, text("birthDate"), found);
            members.iter().for_each(|(property, value)| look(value, property, found));
        }
        _ => {}
    }
}

/// Elements that refer to people, also by a URN or by a display alone.
const WHO: [&str; 11] = [
    "subject",
    "patient",
    "performer",
    "author",
    "authorReference",
    "recorder",
    "asserter",
    "requester",
    "individual",
    "actor",
    "generalPractitioner",
];

/// A `HumanName`: as it is written, and from its parts.
fn name(value: &Value, found: &mut Vec<(Kind, String)>) {
    say(Kind::PersonName, value["text"].as_str().unwrap_or_default(), found);
    let family = value["family"].as_str().unwrap_or_default();
    let given: Vec<&str> = texts(&value["given"]).collect();
    let whole = match [family].iter().chain(&given).any(|part| part.contains(is_ideograph)) {
        true => [family, &given.concat()].concat(),
        false => format!("{} {family}", given.join(" ")),
    };
    say(Kind::PersonName, whole.trim(), found);
}

fn is_ideograph(c: char) -> bool {
    matches!(c, '\u{3400}'..='\u{9fff}' | '\u{20000}'..='\u{323af}')
}

fn texts(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str)
}

fn say(kind: Kind, text: &str, found: &mut Vec<(Kind, String)>) {
    if !text.is_empty() {
        found.push((kind, text.to_owned()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn people_are_named_in_patients_and_behind_references() {
        let found = named(
            r#"{"resourceType":"Bundle","entry":[{"resource":{"resourceType":"Patient",
            "name":[{"family":"张","given":["建国"]},{"family":"Novak","given":["Ann","M"]}],
            "identifier":[{"value":"K77-31"}],"birthDate":"1980-03-04",
            "telecom":[{"system":"phone","value":"13812345678"}],"address":[{"line":["文三路138号"]}]}},
            {"resource":{"resourceType":"Observation","performer":[{"reference":"Practitioner/1","display":"李明"},{"display":"冷清秋"},
            {"reference":"Organization/1","display":"一院"}],
            "code":{"coding":[{"display":"Glucose"}]}}}]}"#,
        );
        let has = |kind, value: &str| assert!(found.contains(&(kind, value.to_owned())), "{value}");
        has(Kind::PersonName, "张建国");
        has(Kind::PersonName, "Ann M Novak");
        has(Kind::PersonName, "李明");
        has(Kind::PersonName, "冷清秋");
        has(Kind::PatientId, "K77-31");
        has(Kind::BirthDate, "1980-03-04");
        has(Kind::Phone, "13812345678");
        has(Kind::Address, "文三路138号");
        assert_eq!(found.len(), 8);
    }
}
