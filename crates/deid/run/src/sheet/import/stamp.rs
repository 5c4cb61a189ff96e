//! Records in each row what it said when it was written.
//!
//! A stamp has a short digest of each cell, so it follows its row through sorting and copying. It
//! guards against accidents, and is no signature. Of the examples it has only their length.

use std::collections::BTreeMap;

use medveil_errors::message;
use sha2::{Digest, Sha256};

use super::answers::canonical;
use super::rows::ImportedRow;
use crate::sheet::export::{ExportedRow, FIELDS, RowSubject, SheetField};
use crate::sheet::model::SheetError;

/// The mark of each cell of a row.
pub(super) struct RowStamp<'a> {
    subject: RowSubject<'a>,
    marks: BTreeMap<SheetField, String>,
}

/// The text of a row's stamp.
pub(in crate::sheet) fn stamp(subject: RowSubject<'_>, row: &ExportedRow) -> String {
    let marks = FIELDS.into_iter().zip(row).map(|(field, cell)| mark(subject, field, cell));
    let marks = Vec::from_iter(marks).join(SEPARATOR);
    format!("{VERSION}{}{marks}", digest(&marks))
}

impl<'a> RowStamp<'a> {
    /// `None` for a row without one, as earlier versions wrote them.
    pub(super) fn read(
        subject: RowSubject<'a>,
        row: &ImportedRow,
    ) -> Result<Option<Self>, SheetError> {
        let text = super::remarks::letters(row.get(SheetField::Stamp));
        if text.is_empty() {
            return Ok(None);
        }
        let parts = text.strip_prefix(VERSION).and_then(|rest| rest.split_at_checked(DIGITS));
        let stamp = parts.filter(|(sum, marks)| *sum == digest(marks)).map(|(_, marks)| {
            let marks = marks.split(SEPARATOR).map(str::to_owned);
            RowStamp { subject, marks: FIELDS.into_iter().zip(marks).collect() }
        });
        let own = stamp.filter(|stamp| stamp.had(SheetField::Name, row.get(SheetField::Name)));
        own.map(Some).ok_or_else(|| {
            message!(
                "sheet.invalid",
                "its cell under `As sent` is damaged, or belongs to another row; sort and copy \
                 whole rows only",
                "该行的“校验码”已损坏，或属于另一行；排序和复制时请选中整行"
            )
        })
    }

    /// Whether the cell said this when it was written.
    pub(super) fn had(&self, field: SheetField, cell: &str) -> bool {
        let sent = self.marks.get(&field).map_or("", String::as_str);
        match is_measured(field) {
            // A spreadsheet rewrites `1-2` as `2-Jan`.
            true => sent.parse().is_ok_and(|sent: usize| length(cell) <= sent + "Jan".len()),
            false => sent == mark(self.subject, field, cell),
        }
    }
}

fn mark(subject: RowSubject<'_>, field: SheetField, cell: &str) -> String {
    match canonical(subject, field, cell) {
        _ if is_measured(field) => length(cell).to_string(),
        answer if answer.is_empty() => answer,
        answer => digest(&answer),
    }
}

fn is_measured(field: SheetField) -> bool {
    matches!(field, SheetField::Line | SheetField::Input | SheetField::Output)
}

/// The bytes of a cell's letters, apart from those of dates.
fn length(cell: &str) -> usize {
    let cell = super::remarks::letters(cell);
    cell.chars().filter(|c| c.is_alphabetic() && !"年月日".contains(*c)).map(char::len_utf8).sum()
}

fn digest(text: &str) -> String {
    let hash = Sha256::digest(text);
    format!("{:02x}{:02x}{:02x}", hash[0], hash[1], hash[2])
}

const VERSION: &str = "s1";
const SEPARATOR: &str = "x";
const DIGITS: usize = 6;
