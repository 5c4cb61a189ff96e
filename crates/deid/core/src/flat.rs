//! The tables into which FHIR, HL7 v2, CDA and DICOM are flattened, so that they are recoded and
//! measured like any other table. Events are flattened before they are [labelled](crate::relabel).

use std::sync::Arc;

use crate::relabel::Fact;

/// Receives the rows of released records, from any thread and in any order.
pub type Sink = Arc<dyn Fn(&Rows) + Send + Sync>;

/// A value in the input and in the release.
pub type Cell<'a> = [&'a str; 2];

/// A row starts with its patient's canonical id and its visit's number. These cells follow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Table {
    /// The format's attributes. The patient's pseudonym takes the place of the visit.
    Patients,
    /// Start, type, end, department, and the modality of images, which no label can hide.
    Visits,
    /// Date, code, the id or rank of the entry, and the code with all its names and translations.
    Diagnoses,
    /// As for diagnoses.
    Procedures,
    /// Date and code.
    Drugs,
    /// Date, test and value.
    Results,
    /// Date and free text.
    Texts,
    /// Date and code of any other event.
    Others,
}

impl Table {
    pub const ALL: [Table; 8] = [
        Table::Patients,
        Table::Visits,
        Table::Diagnoses,
        Table::Procedures,
        Table::Drugs,
        Table::Results,
        Table::Texts,
        Table::Others,
    ];

    /// Its columns of dates. An event may have its released onset as a fifth cell, unmeasured.
    pub fn dates(self) -> &'static [usize] {
        match self {
            Table::Patients => &[],
            Table::Visits => &[0, 2],
            _ => &[0, 4],
        }
    }

    /// What a column says, if it gets labels.
    pub fn fact(self, column: usize) -> Option<Fact> {
        Some(match (self, column) {
            (Table::Patients, _) => return None,
            (_, 0) => Fact::Date,
            (Table::Visits, 1) => Fact::VisitType,
            (Table::Visits, 2) => Fact::Discharge,
            (Table::Visits, 3) => Fact::Department,
            (Table::Diagnoses, 1) => Fact::Diagnosis,
            (Table::Procedures, 1) => Fact::Procedure,
            (Table::Drugs, 1) => Fact::Drug,
            (Table::Results, 1 | 2) => Fact::Test,
            (Table::Texts, 1) => Fact::Text,
            (Table::Others, 1) => Fact::Event,
            _ => return None,
        })
    }

    /// Whether its rows are the entries of a visit's list, some of which may be omitted.
    pub fn is_list(self) -> bool {
        matches!(self, Table::Diagnoses | Table::Procedures)
    }
}

/// Some rows of each table. They hold patient data.
///
/// A table is one string, in which a character gives the number of each row's cells and the length
/// of each text. So it can wait in a file as it is.
#[derive(Clone, Default)]
pub struct Rows([String; Table::ALL.len()]);

/// A row that was read back.
#[derive(Clone, Copy)]
pub struct Row<'a, 'r> {
    pub patient: &'a str,
    pub visit: &'a str,
    /// Empty cells at the end may be missing.
    pub cells: &'r [Cell<'a>],
}

impl Rows {
    pub fn push<T: AsRef<str>>(&mut self, table: Table, [patient, visit]: Cell, cells: &[[T; 2]]) {
        let filled = cells.iter().rposition(|cell| cell.iter().any(|it| !it.as_ref().is_empty()));
        let (out, cells) = (&mut self.0[table as usize], &cells[..filled.map_or(0, |at| at + 1)]);
        push_number(cells.len(), out);
        push_text(patient, out);
        push_text(visit, out);
        cells.as_flattened().iter().for_each(|text| push_text(text.as_ref(), out));
    }

    pub fn encoded(&self, table: Table) -> &str {
        &self.0[table as usize]
    }

    /// Passes the rows on, and forgets them.
    pub fn flush(&mut self, sink: &Sink) {
        sink(self);
        self.0.iter_mut().for_each(String::clear);
    }

    /// Shows the rows of one or more [encoded](Self::encoded) tables.
    pub fn decode<'a>(mut encoded: &'a str, mut each: impl FnMut(Row<'a, '_>)) {
        let (rest, mut cells) = (&mut encoded, Vec::new());
        while !rest.is_empty() {
            let (count, patient, visit) = (take_number(rest), take_text(rest), take_text(rest));
            cells.clear();
            cells.extend((0..count).map(|_| [take_text(rest), take_text(rest)]));
            each(Row { patient, visit, cells: &cells });
        }
    }
}

#[inline]
fn push_number(number: usize, out: &mut String) {
    match u8::try_from(number) {
        Ok(byte @ ..0x80) => out.push(char::from(byte)),
        _ => out.push(char::from_u32(number as u32).expect("it is below the surrogates")),
    }
}

#[inline]
fn push_text(text: &str, out: &mut String) {
    let text =
        if text.len() > MAX_TEXT { &text[..text.floor_char_boundary(MAX_TEXT)] } else { text };
    push_number(text.len(), out);
    out.push_str(text);
}

#[inline]
fn take_number(rest: &mut &str) -> usize {
    let mut chars = rest.chars();
    let number = chars.next().map_or(0, |number| number as usize);
    *rest = chars.as_str();
    number
}

#[inline]
fn take_text<'a>(rest: &mut &'a str) -> &'a str {
    let length = take_number(rest);
    let (text, after) = rest.split_at(length);
    *rest = after;
    text
}

/// In bytes. The measure reads only the opening of a longer text.
const MAX_TEXT: usize = 48 << 10;
