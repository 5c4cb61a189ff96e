//! Collects the identifiers in a message's fields, so that they can be found in its free texts.

use std::io::Read;
use std::ops::Range;

use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;

use crate::message::{Line, Message};
use crate::people::{pieces, read};
use crate::recent::RecentSegments;
use crate::records::Records;

/// The kind of identifier in a field.
#[derive(Clone, Copy)]
enum Holds {
    /// Numbers: the first component.
    Number(Kind),
    /// A name (XPN): family, given.
    Name,
    /// A name behind a number (XCN).
    Staff,
    /// An address (XAD): the street first.
    Address,
}

/// Fields that name the patient, the family and the physicians.
const FIELDS: [(&[u8; 3], usize, Holds); 25] = [
    (b"PID", 2, Holds::Number(Kind::PatientId)),
    (b"PID", 3, Holds::Number(Kind::PatientId)),
    (b"PID", 4, Holds::Number(Kind::PatientId)),
    (b"PID", 5, Holds::Name),
    (b"PID", 6, Holds::Name),
    (b"PID", 7, Holds::Number(Kind::BirthDate)),
    (b"PID", 9, Holds::Name),
    (b"PID", 11, Holds::Address),
    (b"PID", 13, Holds::Number(Kind::Phone)),
    (b"PID", 14, Holds::Number(Kind::Phone)),
    (b"PID", 18, Holds::Number(Kind::VisitNumber)),
    (b"PID", 19, Holds::Number(Kind::SocialSecurityNumber)),
    (b"NK1", 2, Holds::Name),
    (b"NK1", 4, Holds::Address),
    (b"NK1", 5, Holds::Number(Kind::Phone)),
    (b"PV1", 7, Holds::Staff),
    (b"PV1", 8, Holds::Staff),
    (b"PV1", 9, Holds::Staff),
    (b"PV1", 17, Holds::Staff),
    (b"PV1", 19, Holds::Number(Kind::VisitNumber)),
    (b"ORC", 12, Holds::Staff),
    (b"OBR", 16, Holds::Staff),
    (b"OBX", 16, Holds::Staff),
    (b"GT1", 3, Holds::Name),
    (b"IN1", 16, Holds::Name),
];

/// Passes on the patient of each message in a file, with the names, numbers and addresses of the
/// patient and the family. Malformed messages are skipped.
pub fn people(
    input: impl Read + Send,
    job: &Job<'_>,
    each: &mut impl FnMut(&str, &[(Kind, String)]),
) {
    new_people(input, job, &mut RecentSegments::default(), each);
}

/// As [`people`], without those whom earlier files have named in the same words.
pub fn new_people(
    input: impl Read,
    job: &Job<'_>,
    recent: &mut RecentSegments,
    each: &mut impl FnMut(&str, &[(Kind, String)]),
) {
    let (mut source, mut lines) = (Records::new(input, job), Vec::new());
    while let Ok(Some(block)) = source.next_block() {
        for record in block.records() {
            let Ok(message) = Message::open(record, None, &mut lines) else { continue };
            lines.retain(|line| message.is(line, b"PID") || message.is(line, b"NK1"));
            if let Some(first) = lines.iter().find(|line| message.name(line) == Some(*b"PID"))
                && recent.insert(&message, &lines)
            {
                let mut values = named(&message, &lines);
                values.extend(surroundings(&message, &lines));
                each(&crate::people::identity(&message, &message.fields(first)), &values);
            }
        }
    }
}

/// The names, numbers and addresses of a message.
pub(crate) fn named(message: &Message<'_>, lines: &[Line]) -> Vec<(Kind, String)> {
    let mut found = Vec::new();
    for line in lines {
        let Some(name) = message.name(line) else { continue };
        let mut asked = FIELDS.iter().filter(|(segment, ..)| **segment == name).peekable();
        if asked.peek().is_none() {
            continue;
        }
        let fields: [Range<usize>; 20] = message.fields(line);
        for (_, field, holds) in asked.filter(|(_, field, _)| !fields[*field].is_empty()) {
            for repetition in pieces(message, fields[*field].clone(), message.separators.repetition)
            {
                let mut parts = pieces(message, repetition, message.separators.component);
                let mut next = |skipped| {
                    parts.nth(skipped).and_then(|part| read(message, part)).unwrap_or_default()
                };
                let said = match holds {
                    Holds::Number(kind) => (*kind, next(0)),
                    Holds::Name => (Kind::PersonName, full(&next(0), &next(0))),
                    Holds::Staff => (Kind::PersonName, full(&next(1), &next(0))),
                    Holds::Address => (Kind::Address, next(0)),
                };
                if !said.1.is_empty() && said.1 != "\"\"" {
                    found.push(said);
                }
            }
        }
    }
    found
}

/// The patient's towns and employer.
fn surroundings(message: &Message<'_>, lines: &[Line]) -> Vec<(Kind, String)> {
    let mut found = Vec::new();
    for line in lines {
        let (kind, field, components): (_, _, &[usize]) = match message.name(line).as_ref() {
            Some(b"PID") => (Kind::Geography, 11, &[2, 3, 8, 9]),
            Some(b"NK1") => (Kind::Employer, 13, &[1]),
            _ => continue,
        };
        let field = message.fields::<14>(line)[field].clone();
        for repetition in pieces(message, field, message.separators.repetition) {
            let parts = (1..).zip(pieces(message, repetition, message.separators.component));
            let parts = parts.filter(|(at, part)| components.contains(at) && !part.is_empty());
            found.extend(parts.filter_map(|(_, part)| Some((kind, read(message, part)?))));
        }
    }
    found
}

/// The placer and filler numbers of a message's orders.
pub(crate) fn order_numbers(message: &Message<'_>, lines: &[Line]) -> Vec<(Kind, String)> {
    (lines.iter().filter(|line| matches!(message.name(line).as_ref(), Some(b"ORC" | b"OBR"))))
        .flat_map(|line| message.fields::<4>(line).into_iter().skip(2))
        .filter_map(|field| pieces(message, field, message.separators.component).next())
        .filter_map(|number| Some((Kind::UniqueId, read(message, number)?)))
        .collect()
}

/// A name in one piece: 张建国, Ann Novak.
fn full(family: &str, given: &str) -> String {
    // Chinese, Japanese and Korean names have no blank, and the family comes first.
    let eastern = family.chars().chain(given.chars()).any(|c| c >= '\u{2e80}');
    match eastern || family.is_empty() || given.is_empty() {
        true => [family, given].concat(),
        false => [given, " ", family].concat(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patients_families_and_physicians_are_named() {
        let text = "MSH|^~\\&|||||||ADT^A01|1|P|2.5\rPID|1||P7^^^H~9901^^^H||张^建国||19800304|||||\
                    ||\rNK1|1|Novak^Ann\rPV1|1|I|||||77^李^明";
        let mut lines = Vec::new();
        let message =
            Message::open(text.as_bytes(), None, &mut lines).map_err(|_| "no message").unwrap();
        let found = named(&message, &lines);
        let has = |kind, value: &str| found.contains(&(kind, value.to_owned()));
        assert!(
            has(Kind::PersonName, "张建国")
                && has(Kind::PersonName, "Ann Novak")
                && has(Kind::PersonName, "李明")
                && full("Müller", "Jörg") == "Jörg Müller"
        );
        assert!(has(Kind::PatientId, "9901") && has(Kind::BirthDate, "19800304"));
    }
}
