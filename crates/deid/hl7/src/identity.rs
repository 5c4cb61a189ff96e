//! Reads patients' identifiers with their issuers, and merges, for the run's patient index.

use std::borrow::Cow;
use std::io::Read;
use std::ops::Range;

use medveil_deid_core::identity::{
    Demographics, Identifier, Linker, Mention, Origin, PatientIndex,
};
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;

use crate::escape;
use crate::letters::Letters;
use crate::message::{Line, Message};
use crate::model::kind_of_number;
use crate::people::{Fields, identity, number, pieces};
use crate::recent::RecentSegments;
use crate::records::Records;

/// Adds the patients of a file. Malformed messages are left to the release, which reports them.
pub fn link(input: impl Read, letters: Option<Letters>, job: &Job<'_>, linker: &mut Linker) {
    link_new(input, letters, job, &mut RecentSegments::default(), linker);
}

/// As [`link`], without the segments that earlier files have added.
pub fn link_new(
    input: impl Read,
    letters: Option<Letters>,
    job: &Job<'_>,
    recent: &mut RecentSegments,
    linker: &mut Linker,
) {
    let (mut source, mut lines) = (Records::new(input, job), Vec::new());
    while job.check().is_ok()
        && let Ok(Some(block)) = source.next_block()
    {
        for record in block.records() {
            let Ok(message) = Message::open(record, letters, &mut lines) else { continue };
            let patient = |line: &Line| mention(&message, &message.fields(line));
            let mut current = None;
            for line in &lines {
                match message.name(line).as_ref() {
                    Some(b"PID") => {
                        current = Some(line);
                        if recent.insert(&message, &[*line]) {
                            patient(line).iter().for_each(|patient| linker.add(patient));
                        }
                    }
                    Some(b"MRG") if is_merge(&message, &lines) => {
                        let pair = current.and_then(patient).zip(prior(&message, line));
                        pair.iter().for_each(|(new, old)| linker.merge(new, old));
                    }
                    _ => {}
                }
            }
        }
    }
}

/// The patient of a PID segment.
pub(crate) fn mention(message: &Message<'_>, fields: &Fields) -> Option<Mention> {
    Mention::new(own_identifiers(message, fields), demographics(message, fields))
}

/// The canonical id of the patient in a PID segment, with all identifiers if there is an index.
pub(crate) fn look_up(
    message: &Message<'_>,
    line: &Line,
    index: Option<&PatientIndex>,
) -> (String, Option<Mention>) {
    let fields = message.fields(line);
    let mention = index.and_then(|_| {
        Mention::for_lookup(own_identifiers(message, &fields), || demographics(message, &fields))
    });
    let id = match index.zip(mention.as_ref()) {
        Some((index, mention)) => index.subject(mention).to_owned(),
        None => identity(message, &fields),
    };
    (id, mention)
}

fn demographics(message: &Message<'_>, fields: &Fields) -> Demographics {
    let [family, given] = components(message, fields[5].clone());
    let [birth] = components(message, fields[7].clone());
    let [[family], [given], [birth]] =
        [family, given, birth].map(|part| subcomponents(message, part));
    Demographics::new(&family, &given, &birth)
}

fn own_identifiers(message: &Message<'_>, fields: &Fields) -> Vec<Identifier> {
    let mut all = identifiers(message, [3, 2, 4].map(|field| fields[field].clone()));
    if all.is_empty() {
        all.extend(number(message, fields[18].clone()).map(|at| identifier(message, at, "AN")));
    }
    all
}

/// The identifier of type CX that begins at this offset.
pub(crate) fn identifier_at(message: &Message<'_>, start: usize) -> Identifier {
    let rest = &message.shape[start..];
    let length = memchr::memchr3(message.separators.field, b'\r', b'\n', rest);
    identifier(message, start..start + length.unwrap_or(rest.len()), "")
}

/// Whether the event merges patients or changes an identifier. In other events, MRG names the
/// patient from whom an account or a visit is moved.
fn is_merge(message: &Message<'_>, lines: &[Line]) -> bool {
    const EVENTS: &str = "A18 A30 A34 A36 A39 A40 A46 A47 A48";
    let event = lines.iter().find_map(|line| {
        let fields = message.fields::<9>(line);
        let event = match &message.name(line)? {
            b"MSH" => components::<2>(message, fields[8].clone())[1].clone(),
            b"EVN" => fields[1].clone(),
            _ => return None,
        };
        Some(&message.bytes[event]).filter(|event| !event.is_empty())
    });
    EVENTS.split(' ').any(|merge| Some(merge.as_bytes()) == event)
}

fn prior(message: &Message<'_>, line: &Line) -> Option<Mention> {
    let [_, list, alternate, _, external] = message.fields(line);
    Mention::new(identifiers(message, [list, external, alternate]), Demographics::default())
}

/// The identifiers in fields like PID-3, PID-2 and PID-4, the primary one first.
fn identifiers(message: &Message<'_>, fields: [Range<usize>; 3]) -> Vec<Identifier> {
    let primary = fields.iter().find_map(|field| number(message, field.clone()));
    let mut all = Vec::new();
    for (field, scheme) in fields.into_iter().zip(["", "PID-2", "PID-4"]) {
        for repetition in pieces(message, field, message.separators.repetition) {
            let [value, .., code] = components::<5>(message, repetition.clone());
            // Families share accounts and insurance numbers.
            let is_personal = matches!(
                kind_of_number(&message.bytes[code]),
                None | Some(Kind::PatientId | Kind::MedicalRecordNumber | Kind::CnResidentId)
            );
            if primary.as_ref() == Some(&repetition) {
                all.insert(0, identifier(message, repetition, scheme));
            } else if is_personal && !matches!(&message.bytes[value], b"" | b"\"\"") {
                all.push(identifier(message, repetition, scheme));
            }
        }
    }
    all
}

fn identifier(message: &Message<'_>, range: Range<usize>, untyped: &str) -> Identifier {
    let [value, _, _, issuer, code] = components(message, range);
    let ([name, universal], [code]) =
        (subcomponents(message, issuer), subcomponents(message, code));
    let scheme = if code.is_empty() { untyped } else { &code };
    let value = read(message, value).unwrap_or_default();
    Identifier::new(Origin::Hl7, &value, [&name, &universal], scheme)
}

/// The components of a field's first repetition.
fn components<const N: usize>(message: &Message<'_>, field: Range<usize>) -> [Range<usize>; N] {
    let first = pieces(message, field, message.separators.repetition).next().unwrap_or_default();
    let mut parts = pieces(message, first, message.separators.component);
    std::array::from_fn(|_| parts.next().unwrap_or_default())
}

fn subcomponents<'a, const N: usize>(
    message: &Message<'a>,
    component: Range<usize>,
) -> [Cow<'a, str>; N] {
    let mut parts = pieces(message, component, message.separators.subcomponent);
    std::array::from_fn(|_| {
        let text = parts.next().and_then(|part| read(message, part));
        text.filter(|text| text != "\"\"").unwrap_or_default()
    })
}

fn read<'a>(message: &Message<'a>, value: Range<usize>) -> Option<Cow<'a, str>> {
    escape::read(&message.bytes[value], &message.separators, message.letters)
}
