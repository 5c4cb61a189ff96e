//! Finds the kinds of identifiers in messages by field, as the scan of a table does by column.
//!
//! The standard determines the kind of most fields. The values decide for the others, such as those
//! in a system's own segments.

use std::collections::BTreeMap;
use std::io::Read;

use medveil_deid_core::detect::{ColumnFinding, Options, TableScanner, Thoroughness};
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;
use medveil_errors::message;

use crate::escape;
use crate::fault::FileError;
use crate::file::FORMAT;
use crate::letters::Letters;
use crate::message::{Line, Message, is_header};
use crate::model::{Meaning, Model, kind_of_number};
use crate::people::pieces;
use crate::place::Place;
use crate::records::Records;

/// The number of first messages that are all read. After them only every `STRIDE`-th message is
/// read.
const HEAD: u64 = 10_000;
const STRIDE: u64 = 64;

/// The findings for one place.
struct PlaceFindings {
    values: TableScanner,
    /// The kind according to the standard.
    kind: Option<Kind>,
}

/// Finds the kind of each field of a file. Parts of the messages' structure are left out.
///
/// # Errors
/// A file that cannot be read or split. A message that cannot be read is skipped; `deid` reports it
/// with its place.
pub fn scan(
    input: impl Read + Send,
    letters: Option<Letters>,
    options: Options,
    job: &Job<'_>,
) -> Result<(String, Vec<ColumnFinding>), FileError> {
    let mut source = Records::new(input, job);
    let mut places: BTreeMap<Place, PlaceFindings> = BTreeMap::new();
    let mut lines = Vec::new();
    while let Some(block) = source.next_block()? {
        if job.check().is_err() {
            return Err(FileError::Interrupted);
        }
        for (number, record) in (block.first..).zip(block.records()) {
            if options.thoroughness == Thoroughness::Sample
                && number >= HEAD
                && number % STRIDE != 0
            {
                continue;
            }
            let Ok(message) = Message::open(record, letters, &mut lines) else { continue };
            lines.iter().for_each(|line| segment(&message, line, &mut places, options));
        }
        (job.progress)(block.bytes.len() as u64);
    }
    if source.is_empty() {
        return Err(FileError::Empty);
    }
    let finding = |(place, seen): (Place, PlaceFindings)| {
        let found = seen.values.finish().pop()?;
        // The standard is more reliable than the values, which may be invented.
        let (kind, confidence) = match seen.kind {
            Some(kind) => (Some(kind), 100),
            None => (found.kind, found.confidence),
        };
        Some(ColumnFinding { name: place.to_string(), kind, confidence, ..found })
    };
    Ok((FORMAT.to_owned(), places.into_iter().filter_map(finding).collect()))
}

/// The fault of the first message that cannot be opened, with its line.
///
/// # Errors
/// A file that cannot be read or split.
pub fn first_damage(
    input: impl Read + Send,
    letters: Option<Letters>,
    job: &Job<'_>,
) -> Result<Option<medveil_errors::Message>, FileError> {
    let mut source = Records::new(input, job);
    let mut lines = Vec::new();
    while let Some(block) = source.next_block()? {
        job.check().map_err(|_| FileError::Interrupted)?;
        for (at, record) in block.records().enumerate() {
            if let Err((_, fault)) = Message::open(record, letters, &mut lines) {
                let line = block.line(at);
                return Ok(Some(message!(fault, "line {line}: {fault}", "第 {line} 行：{fault}")));
            }
        }
    }
    if source.is_empty() { Err(FileError::Empty) } else { Ok(None) }
}

fn segment(
    message: &Message<'_>,
    line: &Line,
    places: &mut BTreeMap<Place, PlaceFindings>,
    options: Options,
) {
    let Some(segment) = message.name(line) else { return };
    let Ok(separators) = message.separators_of(&segment, line) else { return };
    let from = if is_header(&segment) { 1 } else { 0 };
    let whole = line.start..line.end;
    let mut value_type = "";
    for (number, field) in pieces(message, whole, separators.field).enumerate().skip(1 + from) {
        let number = number + from;
        let mut found = Model::get().field(&segment, number).copied();
        if segment == *b"OBX" && number == 2 {
            value_type = std::str::from_utf8(&message.bytes[field.clone()]).unwrap_or_default();
        }
        if found.is_some_and(|field| field.meaning == Meaning::Told) {
            found = Model::get().value(value_type);
        }
        for repetition in pieces(message, field, separators.repetition) {
            let ty = pieces(message, repetition.clone(), separators.component).nth(4);
            let told = ty.and_then(|ty| kind_of_number(&message.bytes[ty]));
            let parts = found.map(|field| match (field.ty, field.meaning, told) {
                ("CX", Meaning::Kind(Kind::PatientId | Kind::UniqueId), Some(kind)) => {
                    field.parts(Meaning::Kind(kind))
                }
                _ => field.parts(field.meaning),
            });
            let parts = parts.unwrap_or_default();
            for (component, piece) in (1..).zip(pieces(message, repetition, separators.component)) {
                let part = parts.get(component - 1).and_then(|subs| subs.first());
                let meaning = part.map_or(Meaning::Unknown, |part| part.meaning);
                let kind = match meaning {
                    Meaning::Structure => continue,
                    Meaning::Kind(kind) => Some(kind),
                    Meaning::Unknown | Meaning::Told => None,
                };
                // A part that describes another value has no row of its own.
                if piece.is_empty() || part.is_some_and(|part| part.beside) {
                    continue;
                }
                let Some(text) = escape::read(&message.bytes[piece], &separators, message.letters)
                else {
                    continue;
                };
                let place = Place { segment, field: number, component, subcomponent: 0 };
                let seen = places.entry(place).or_insert_with(|| PlaceFindings {
                    values: TableScanner::new(&[""], options),
                    kind,
                });
                seen.values.cell(0, text.as_bytes());
            }
        }
    }
}
