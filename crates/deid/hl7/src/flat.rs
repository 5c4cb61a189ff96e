//! Flattens released messages into the tables whose risk is measured.

use std::borrow::Cow;
use std::io::Read;
use std::ops::Range;

use medveil_deid_core::flat::{Rows, Table};
use medveil_deid_core::job::Job;
use medveil_deid_core::relabel::Fact;

use crate::fault::FileError;
use crate::message::{Line, Message, find};
use crate::model::Name;
use crate::people::{self, Seen};
use crate::records::Records;
use crate::{escape, recode};

/// One thread's rows, and what the current message will add to them.
#[derive(Default)]
pub(crate) struct Flattener {
    pub rows: Rows,
    pub segments: Vec<Segment>,
    /// The patient and the visit of each PID segment.
    pub visits: Vec<[String; 2]>,
}

/// A segment that becomes a row.
pub(crate) struct Segment {
    table: Table,
    /// The number of PID segments before it.
    patients: usize,
    /// The fields for the cells of its table, and then that of the visit number; 0 for none.
    fields: [u8; 5],
    /// Their ranges in the message and in the output.
    ranges: [[Range<usize>; 2]; 5],
}

impl Segment {
    #[inline]
    pub fn new(name: &Name, patients: usize) -> Option<Segment> {
        let (table, fields) = match name {
            b"PV1" => (Table::Visits, [44, 2, 45, 10, 19]),
            b"DG1" => (Table::Diagnoses, [5, 3, 1, 4, 0]),
            b"PRB" => (Table::Diagnoses, [2, 3, 0, 0, 0]),
            b"PR1" => (Table::Procedures, [5, 3, 1, 4, 0]),
            b"RXA" => (Table::Drugs, [3, 5, 0, 0, 0]),
            b"RXD" => (Table::Drugs, [3, 2, 0, 0, 0]),
            b"RXE" => (Table::Drugs, [0, 2, 0, 0, 0]),
            b"RXG" => (Table::Drugs, [0, 4, 0, 0, 0]),
            b"RXO" => (Table::Drugs, [0, 1, 0, 0, 0]),
            b"OBX" => (Table::Results, [14, 3, 5, 0, 0]),
            b"NTE" => (Table::Texts, [0, 3, 0, 0, 0]),
            b"AIS" => (Table::Others, [4, 3, 0, 0, 0]),
            b"AL1" | b"IAM" => (Table::Others, [0, 3, 0, 0, 0]),
            b"EVN" => (Table::Others, [2, 0, 0, 0, 0]),
            b"FT1" => (Table::Others, [4, 7, 0, 0, 0]),
            b"OBR" => (Table::Others, [7, 4, 0, 0, 0]),
            b"ORC" => (Table::Others, [9, 0, 0, 0, 0]),
            b"TXA" => (Table::Others, [4, 2, 0, 0, 0]),
            b"PID" => (Table::Patients, [DEATH, 0, 0, 0, 0]),
            _ => return None,
        };
        let patients = patients + usize::from(table == Table::Patients);
        Some(Segment { table, patients, fields, ranges: Default::default() })
    }

    /// The field that says what a segment of this name is about.
    pub fn main_field(name: &Name) -> Option<(usize, Fact)> {
        let Segment { table, fields: [_, main, ..], .. } = Segment::new(name, 0)?;
        Some((main.into(), table.fact(1).filter(|fact| main > 0 && *fact != Fact::Text)?))
    }

    /// Notes a cleaned field.
    #[inline]
    pub fn add_field(&mut self, number: usize, ranges: [Range<usize>; 2]) {
        if let Some(at) = self.cell(number) {
            self.ranges[at] = ranges;
        }
    }

    /// The cell that a field fills.
    #[inline]
    pub fn cell(&self, number: usize) -> Option<usize> {
        // Without a service, the ward stands for the department.
        let number = if (self.table, number) == (Table::Visits, 3) { 10 } else { number };
        self.fields.iter().position(|field| usize::from(*field) == number)
    }

    /// Makes a result the line of a report.
    pub fn set_text(&mut self) {
        if self.table == Table::Results {
            (self.table, self.ranges[1]) = (Table::Texts, std::mem::take(&mut self.ranges[2]));
        }
    }
}

impl Flattener {
    /// Adds the segments of a message, which was written to `out` from `start` on.
    pub fn add_events(&mut self, message: &Message<'_>, out: &[u8], start: usize, people: &[Seen]) {
        let released = message.with_bytes(&out[start..]);
        let (before, after) = (Side::new(message, 0), Side::new(&released, start));
        let cell = |[raw, new]: &[Range<usize>; 2]| [before.value(raw), after.value(new)];
        self.visits.clear();
        for own in self.segments.chunk_by(|a, b| a.patients.max(1) == b.patients.max(1)) {
            let patient = people.get(own[0].patients.max(1) - 1).map_or("", |seen| &seen.id);
            // Segments without a date get that of the visit, or else of the order or the event.
            let dated = own.iter().filter(|it| it.table != Table::Patients);
            let dated = dated.filter(|it| !it.ranges[0][1].is_empty());
            let first =
                dated.min_by_key(|it| (it.table != Table::Visits, it.table != Table::Others));
            let date = first.map(|it| cell(&it.ranges[0])).unwrap_or_default();
            let stay = own.iter().find(|it| it.table == Table::Visits);
            let number = stay.map(|it| before.value(&it.ranges[4][0]));
            let visit = match number.as_deref() {
                Some("") => date[0].get(..8).unwrap_or_default(),
                number => number.unwrap_or_default(),
            };
            self.visits.push([patient, visit].map(str::to_owned));
            for Segment { table, ranges, .. } in own {
                let mut cells =
                    [cell(&ranges[0]), cell(&ranges[1]), cell(&ranges[2]), cell(&ranges[3])];
                if table.is_list() {
                    // The description stands for a missing code.
                    let description = std::mem::take(&mut cells[3]);
                    cells[3][1] = String::from_utf8_lossy(&out[ranges[1][1].clone()])
                        + description[1].clone();
                    if cells[1][1].is_empty() && !description[1].is_empty() {
                        cells[1] = description;
                    }
                }
                match (table, cells[0][0].is_empty()) {
                    (Table::Patients, true) => {}
                    (Table::Patients, false) => {
                        self.rows.push(Table::Others, [patient, ""], &cells)
                    }
                    (Table::Texts, _) if cells[1][1].is_empty() => {}
                    (_, is_undated) => {
                        if is_undated {
                            cells[0].clone_from(&date);
                        }
                        self.rows.push(*table, [patient, visit], &cells);
                    }
                }
            }
        }
    }

    /// Adds a patient, whose PID segment is released like this.
    pub fn add_patient(&mut self, seen: &Seen, released: &Message<'_>) {
        let cells = Vec::from_iter(seen.raw.iter().zip(&seen.released).map(<[&String; 2]>::from));
        self.rows.push(Table::Patients, [&seen.id, &number(released)], &cells);
    }
}

/// Shows the number and the [attributes](crate::recoded_attributes) of each patient in a file.
pub fn read_patients(
    input: impl Read,
    job: &Job<'_>,
    each: &mut dyn FnMut(&str, &[String]),
) -> Result<(), FileError> {
    let (mut source, mut lines) = (Records::new(input, job), Vec::new());
    while let Some(block) = source.next_block()? {
        job.check().map_err(|_| FileError::Interrupted)?;
        for record in block.records() {
            let Ok(message) = Message::open(record, None, &mut lines) else { continue };
            for line in lines.iter().filter(|line| message.name(line) == Some(*b"PID")) {
                let segment = message.with_bytes(line.of(record));
                each(&number(&segment), &recode::attributes(&segment));
            }
        }
    }
    Ok(())
}

fn number(segment: &Message<'_>) -> String {
    people::identity(segment, &segment.fields(&Line { start: 0, end: segment.bytes.len() }))
}

/// A message in the input or in the output.
struct Side<'a> {
    message: &'a Message<'a>,
    /// The whole of it, if it is UTF-8.
    text: Option<&'a str>,
    start: usize,
}

impl<'a> Side<'a> {
    fn new(message: &'a Message<'a>, start: usize) -> Self {
        Side { message, text: simdutf8::basic::from_utf8(message.bytes).ok(), start }
    }

    /// The first component of a field that is not empty.
    #[inline(always)]
    fn value(&self, field: &Range<usize>) -> Cow<'a, str> {
        if field.is_empty() { Cow::Borrowed("") } else { self.first_component(field) }
    }

    fn first_component(&self, field: &Range<usize>) -> Cow<'a, str> {
        let Message { bytes, shape, separators, letters } = self.message;
        let (mut start, end) = (field.start - self.start, field.end - self.start);
        while start < end && shape[start] == separators.component {
            start += 1;
        }
        let part = start..find(shape, start..end, separators.component);
        match self.text.and_then(|text| text.get(part.clone())) {
            Some(text) => Cow::Borrowed(text),
            None => escape::read(&bytes[part], separators, *letters).unwrap_or_default(),
        }
    }
}

/// The field of PID with the date of death.
const DEATH: u8 = 29;
