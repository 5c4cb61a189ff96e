//! Collects the identifiers in a record's elements, so that they can be found in its free texts.

use std::borrow::Cow;
use std::cell::LazyCell;

use medveil_deid_core::kind::Kind;

use crate::criteria::{items, members};
use crate::node::Node;
use crate::scan;

type Found = Vec<(Kind, String)>;

/// The names, numbers and addresses in a resource or Bundle. Of a Bundle's many numbers, only those
/// of people, their visits and their insurance are collected.
pub(super) fn named(record: &str) -> Found {
    let (bytes, mut found) = (record.as_bytes(), Vec::new());
    Node::resources(bytes, &mut |ty, resource| {
        let is_entry = resource.at > scan::space(bytes, 0);
        let skipped = (is_entry && !NUMBERED.contains(&ty)).then_some("identifier");
        look_at_members(resource, ("", skipped), 0, &mut found);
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
pub fn patients(record: &[u8], mentions: impl Iterator<Item = usize>) -> Vec<(String, Found)> {
    let starts = mentions.filter_map(|at| {
        let member = record[..at].trim_ascii_end().strip_suffix(b":")?.trim_ascii_end();
        let before = member.strip_suffix(b"\"resourceType\"")?.trim_ascii_end();
        before.strip_suffix(b"{").map(<[u8]>::len).or_else(|| memchr::memchr(b'{', record))
    });
    let starts: std::collections::BTreeSet<usize> = starts.collect();
    let mut pending: Vec<(usize, u32)> = starts.into_iter().map(|at| (at, 0)).collect();
    let mut found = Vec::new();
    while let Some((at, depth)) = pending.pop() {
        let node = Node { bytes: record, at };
        if node.member_text("resourceType").is_some_and(|ty| ty == "Patient") {
            let mut identifiers = Vec::new();
            // A resource that is cut off names nobody.
            if look(node, "", 0, &mut identifiers).is_some() {
                surroundings(node, &mut identifiers);
                found.push((node.member_text("id").unwrap_or_default().into(), identifiers));
            }
        } else if depth < scan::MAX_DEPTH && record.get(at) == Some(&b'[') {
            pending.extend(items(record, at).map(|at| (at, depth + 1)));
        } else if depth < scan::MAX_DEPTH {
            pending.extend(members(record, at).map(|(_, at)| (at, depth + 1)));
        }
    }
    found
}

/// The id of a RelatedPerson's patient, and the identifiers of that person.
pub fn relative(bytes: &[u8]) -> Option<(String, Found)> {
    let (node, mut found) = (Node { bytes, at: scan::space(bytes, 0) }, Vec::new());
    look(node, "", 0, &mut found)?;
    node.member_text("resourceType").filter(|ty| ty == "RelatedPerson")?;
    let reference = node.child("patient")?.member_text("reference")?;
    Some((reference.rsplit_once("Patient/")?.1.split('/').next()?.to_owned(), found))
}

/// The towns and the employers of a Patient.
fn surroundings(patient: Node<'_>, found: &mut Found) {
    let [addresses, contacts] = patient.members(["address", "contact"]);
    for address in addresses.into_iter().flat_map(Node::all) {
        for part in ["city", "district"] {
            say(Kind::Geography, &address.member_text(part).unwrap_or_default(), found);
        }
    }
    let contacts = contacts.into_iter().flat_map(Node::all);
    for employer in contacts.flat_map(|contact| contact.children("organization")) {
        say(Kind::Employer, &employer.member_text("display").unwrap_or_default(), found);
    }
}

/// Looks at an element and all in it, and returns its end; `None` if it is malformed. `property` is
/// its name.
fn look(node: Node<'_>, property: &str, depth: u32, found: &mut Found) -> Option<usize> {
    let Node { bytes, at } = node;
    match bytes.get(at)? {
        _ if depth > scan::MAX_DEPTH => None,
        b'[' => each_part(node, b']', |at| look(Node { bytes, at }, property, depth + 1, found)),
        b'{' => {
            let text = |name: &str| node.member_text(name).unwrap_or_default();
            match property {
                // Organisations are called by a string, people by parts.
                "name" => name(node, found),
                "telecom" => {
                    let kind = if text("system") == "email" { Kind::Email } else { Kind::Phone };
                    say(kind, &text("value"), found);
                }
                "identifier" => say(Kind::PatientId, &text("value"), found),
                "address" => {
                    say(Kind::Address, &text("text"), found);
                    texts(node, "line").for_each(|line| say(Kind::Address, &line, found));
                }
                _ => {}
            }
            look_at_members(node, (property, None), depth, found)
        }
        _ => scan::pass(bytes, at),
    }
}

/// Looks at the members of the object `property`, except the one that is `skipped`.
fn look_at_members(
    object: Node<'_>,
    (property, skipped): (&str, Option<&str>),
    depth: u32,
    found: &mut Found,
) -> Option<usize> {
    let bytes = object.bytes;
    let is_person = LazyCell::new(|| {
        refers_to_person(property, &object.member_text("reference").unwrap_or_default())
    });
    each_part(object, b'}', |at| {
        let (key, at) = scan::key(bytes, at).ok()?;
        if bytes.get(at) == Some(&b'"')
            && depth < scan::MAX_DEPTH
            && !NAMING.iter().any(|name| key.is(bytes, name))
        {
            return scan::pass(bytes, at);
        }
        let (key, value) = (key.text(bytes), Node { bytes, at });
        let kind = match &*key {
            key if Some(key) == skipped => return scan::pass(bytes, at),
            "display" if *is_person => Kind::PersonName,
            "authorString" => Kind::PersonName,
            "birthDate" => Kind::BirthDate,
            _ => return look(value, &key, depth + 1, found),
        };
        say(kind, &value.text().unwrap_or_default(), found);
        look(value, &key, depth + 1, found)
    })
}

/// The strings that may name somebody by themselves.
const NAMING: [&str; 3] = ["display", "authorString", "birthDate"];

/// Reads the items of a list or the members of an object once, and returns its end. `read` gets the
/// start of each, and returns its end.
fn each_part(
    Node { bytes, at }: Node<'_>,
    close: u8,
    mut read: impl FnMut(usize) -> Option<usize>,
) -> Option<usize> {
    let mut at = scan::space(bytes, at + 1);
    while *bytes.get(at)? != close {
        at = scan::space(bytes, read(at)?);
        match *bytes.get(at)? {
            b',' => at = scan::space(bytes, at + 1),
            end if end == close => {}
            _ => return None,
        }
    }
    Some(at + 1)
}

fn refers_to_person(property: &str, reference: &str) -> bool {
    let names = |types: [&str; 4]| types.iter().any(|ty| reference.contains(ty));
    names(["Patient/", "Practitioner/", "RelatedPerson/", "Person/"])
        || WHO.contains(&property) && !names(["Organization", "Location", "Device", "Group"])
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
fn name(name: Node<'_>, found: &mut Found) {
    say(Kind::PersonName, &name.member_text("text").unwrap_or_default(), found);
    let family = name.member_text("family").unwrap_or_default();
    let given: Vec<_> = texts(name, "given").collect();
    let whole = match [&family].into_iter().chain(&given).any(|part| part.contains(is_ideograph)) {
        true => format!("{family}{}", given.concat()),
        false => format!("{} {family}", given.join(" ")),
    };
    say(Kind::PersonName, whole.trim(), found);
}

fn is_ideograph(c: char) -> bool {
    matches!(c, '\u{3400}'..='\u{9fff}' | '\u{20000}'..='\u{323af}')
}

fn texts<'a>(object: Node<'a>, list: &str) -> impl Iterator<Item = Cow<'a, str>> {
    object.children(list).into_iter().filter_map(Node::text)
}

fn say(kind: Kind, text: &str, found: &mut Found) {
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

    #[test]
    fn patients_are_found_wherever_their_type_stands_and_malformed_ones_are_not() {
        let ids = |record: &str| {
            let mentions = record.match_indices("\"Patient\"").map(|(at, _)| at);
            Vec::from_iter(patients(record.as_bytes(), mentions).into_iter().map(|(id, _)| id))
        };
        let late = r#"{"entry":[{"resource":{ "id":"a" , "name":[], "resourceType":"Patient"}}]}"#;
        assert_eq!(ids(late), ["a"]);
        let whole = r#"{"resourceType":"Patient","id":"b","name":[{"given":["Ann"]}]}"#;
        assert_eq!(ids(whole), ["b"]);
        assert!((0..whole.len()).all(|length| ids(&whole[..length]).is_empty()));
        assert!(ids(&format!("{}{}", &whole[..42], "[".repeat(100_000))).is_empty());
    }
}
