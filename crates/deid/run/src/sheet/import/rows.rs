//! Finds the rows and cells of a returned file.
//!
//! It may have been sorted, filtered, and saved in another format or encoding. So rows are known by
//! their names, and columns by their titles.

use std::collections::BTreeMap;

use medveil_deid_core::input::List;
use medveil_errors::{Coded, message};
use medveil_intake::comments;
use medveil_schema::header_key;
use medveil_scratch::Spooled;

use super::{remarks, strikes};
use crate::sheet::Aspect;
use crate::sheet::export::{FIELDS, FORMULA, SheetField};
use crate::sheet::model::SheetError;

/// The cells of a row. A column that the file lacks has none.
pub(super) struct ImportedRow {
    pub(super) number: usize,
    pub(super) cells: BTreeMap<SheetField, String>,
}

impl ImportedRow {
    pub(super) fn get(&self, field: SheetField) -> &str {
        self.cells.get(&field).map_or("", String::as_str)
    }

    pub(super) fn locate(&self, error: SheetError) -> SheetError {
        in_row(self.number, error)
    }
}

fn in_row(number: usize, error: SheetError) -> SheetError {
    message!(error, "row {number}: {error}", "第 {number} 行：{error}")
}

/// The rows below the titles. A row that only repeats another is left out.
pub(super) fn read_rows(bytes: &[u8]) -> Result<Vec<ImportedRow>, SheetError> {
    // The hidden sheet with the choices is not reported as skipped.
    let (list, workbooks) = List::collect_workbooks(|| List::from_bytes(bytes, MAX_BYTES));
    let list = list.map_err(|error| error.to_message())?;
    if !workbooks.is_empty() && comments::may_exist(Ok(Spooled::in_memory(bytes).open())) {
        return Err(message!(
            "sheet.invalid",
            "it has comments or text boxes, which may qualify an answer; act on them, and delete \
             them",
            "文件含有批注或文本框，其中可能有对回答的补充；请处理后删除"
        ));
    }
    strikes::refuse(bytes)?;
    let mut lines = list.rows();
    let titles =
        lines.by_ref().take(10).find_map(|(number, cells)| Some((number, fields(&cells)?)));
    let (first, fields) = titles.ok_or_else(|| {
        message!(
            "sheet.invalid",
            "not a confirmation sheet: it needs one column each for `Table or column`, `What it \
             is`, `Whether it leaves`, `Who could know it` and `Confirmed by`",
            "不是确认表：“表或列”“含义”“是否发布”“谁可能知道”“确认人”须各有一列"
        )
    })?;
    let mut above = list.rows().take_while(|(number, _)| *number < first);
    if let Some((number, _)) = above.find(|(_, cells)| remarks::objects(&cells.join(" "))) {
        return Err(in_row(number, remarks::unread(None)));
    }

    let mut rows: BTreeMap<String, ImportedRow> = BTreeMap::new();
    for (number, cells) in lines {
        // An added column may number the rows.
        let mut added =
            cells.iter().enumerate().filter(|(at, _)| fields.values().all(|it| it != at));
        if added.any(|(_, cell)| !cell.chars().all(char::is_numeric)) {
            return Err(in_row(number, remarks::unread(None)));
        }
        let cell = |(field, at): (&SheetField, &usize)| {
            let cell = cells.get(*at).map_or("", String::as_str);
            let guarded = cell.strip_prefix('\'').filter(|rest| rest.starts_with(FORMULA));
            (*field, guarded.unwrap_or(cell).to_owned())
        };
        let row = ImportedRow { number, cells: fields.iter().map(cell).collect() };
        let name = row.get(SheetField::Name).to_owned();
        if let Some(other) = rows.get(&name).filter(|other| other.cells != row.cells) {
            return Err(row.locate(message!(
                "sheet.contradiction",
                "row {} says otherwise about the same table or column; delete one of them",
                "与第 {} 行针对同一表或列，但内容不同；请删除其中一行",
                other.number
            )));
        }
        if row.cells.values().any(|cell| !cell.is_empty()) {
            rows.insert(name, row);
        }
    }
    let mut rows: Vec<ImportedRow> = rows.into_values().collect();
    rows.sort_by_key(|row| row.number);
    Ok(rows)
}

/// The position of each field, if these cells are the titles.
fn fields(cells: &[String]) -> Option<BTreeMap<SheetField, usize>> {
    let mut found = BTreeMap::new();
    for (at, cell) in cells.iter().enumerate() {
        let is_meant = |field: &SheetField| {
            [field.title().en, field.title().zh].map(header_key).contains(&header_key(cell))
        };
        if FIELDS.into_iter().find(is_meant).is_some_and(|it| found.insert(it, at).is_some()) {
            return None;
        }
    }
    let choices = [Aspect::Meaning, Aspect::Leaves, Aspect::KnownAs].map(SheetField::Choice);
    let mut required = [SheetField::Name, SheetField::ConfirmedBy].into_iter().chain(choices);
    required.all(|field| found.contains_key(&field)).then_some(found)
}

const MAX_BYTES: u64 = 64 << 20;
