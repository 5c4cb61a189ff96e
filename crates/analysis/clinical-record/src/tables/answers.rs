//! Writes what a steward says about codes and parents into a dictionary.

use medveil_errors::{Message, message};
use medveil_schema::clinical::{ClinicalCodes, CodeMeaning};
use medveil_schema::{Schema, Table};

use super::meaning::find_column;

/// Replaces the codes of `table.column`. Each comes with the name or title of its meaning.
///
/// # Errors
/// The column or a meaning is unknown, or a code has two meanings.
pub fn set_codes(dictionary: &Schema, id: &str, codes: &[(&str, &str)]) -> Result<Schema, Message> {
    let mut meanings = ClinicalCodes::new();
    for (code, name) in codes {
        let meaning = parse_meaning(id, name.trim())?;
        if meanings.insert(code.trim().to_owned(), meaning).is_some_and(|other| other != meaning) {
            return Err(message!(
                "sheet.contradiction",
                "a code of `{id}` has two meanings",
                "`{id}` 的某个代码有两种含义"
            ));
        }
    }
    change(dictionary, id, |table, header| {
        table.codes.insert(header, meanings);
        table.codes.retain(|_, codes| !codes.is_empty());
    })
}

/// Says in which `table.column` a column finds its row's report, order or code, if in any.
///
/// # Errors
/// A column is unknown, or both are in one table.
pub fn set_parent(dictionary: &Schema, id: &str, parent: Option<&str>) -> Result<Schema, Message> {
    if let Some(parent) = parent
        && find(dictionary, parent)?.0 == find(dictionary, id)?.0
    {
        return Err(message!(
            "sheet.contradiction",
            "`{id}` must belong to a column of another table",
            "`{id}` 只能指向其他表中的列"
        ));
    }
    change(dictionary, id, |table, header| {
        table.belongs_to.remove(&header);
        table.belongs_to.extend(parent.map(|parent| (header, parent.to_owned())));
    })
}

fn parse_meaning(id: &str, name: &str) -> Result<CodeMeaning, Message> {
    CodeMeaning::all().find(|it| it.name() == name || it.title().zh == name).ok_or_else(|| {
        let names = Vec::from_iter(CodeMeaning::all().map(CodeMeaning::name)).join(", ");
        message!(
            "sheet.invalid",
            "write each code of `{id}` as CODE:MEANING; the meanings are {names}",
            "`{id}` 的每个代码应写作 代码:含义；可选的含义：{names}"
        )
    })
}

fn change(
    dictionary: &Schema,
    id: &str,
    edit: impl FnOnce(&mut Table, String),
) -> Result<Schema, Message> {
    let (table, column) = find(dictionary, id)?;
    let mut tables = dictionary.tables().to_vec();
    let header = tables[table].columns[column].name.clone();
    edit(&mut tables[table], header);
    Ok(dictionary.with_tables(tables))
}

fn find(dictionary: &Schema, id: &str) -> Result<(usize, usize), Message> {
    find_column(&Vec::from_iter(dictionary.tables()), id).ok_or_else(|| {
        let id = id.escape_debug().to_string();
        message!(
            "schema.no_column",
            "the dictionary has no column `{id}`; confirm its table, and write TABLE.COLUMN",
            "源数据字典中没有列 `{id}`；请先确认所在的表，并写作 表.列"
        )
    })
}
