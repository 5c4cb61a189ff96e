//! Variables that are no columns of their file: items, fields, parts of cells, dates in parts.

use medveil_errors::{Message, phrase};
use medveil_schema::variables::{Notation, Place, WithheldItems};
use medveil_schema::{Column, Schema, Table};

use crate::layout::SchemaFile;

/// The rows of a file whose items are hidden, or new since its dictionary was confirmed.
pub(crate) fn withheld_items(
    file: &SchemaFile,
    is_hidden: impl Fn(&Column) -> bool,
) -> WithheldItems {
    file.latest_model().map(|model| WithheldItems::new(model, is_hidden)).unwrap_or_default()
}

/// The text of a row at each position.
pub(crate) fn text_at<'a>(row: &'a [Option<String>]) -> impl Fn(usize) -> &'a str {
    move |at| row.get(at).and_then(Option::as_deref).unwrap_or_default()
}

/// The cells of a row as a shape reads them.
pub(crate) fn texts(row: &[Option<String>]) -> Vec<String> {
    row.iter().map(|cell| cell.clone().unwrap_or_default()).collect()
}

/// Why a custodian cannot serve a table of a dictionary. Consents and audits find the patient of a
/// row by one of its cells, and a release has the registered names of its files.
pub(crate) fn obstacle(table: &Table, dictionary: &Schema) -> Option<Message> {
    let indirect = || dictionary.tables().iter().filter(|table| table.through.is_some());
    for column in table.columns.iter().filter(|it| it.place.is_some() || is_compound(it)) {
        let name = table.qualify(&column.name);
        let leads_to_patient = table.link().is_some_and(|link| link.name == column.name)
            || column.key.is_some()
                && indirect().filter_map(Table::link).any(|it| it.key == column.key);
        let needed = column.needed_columns();
        let fault = if column.place == Some(Place::File) {
            phrase!(
                "`{name}` is read from the file's name, which a node releases unchanged; export it \
                 as a column, and rename the file",
                "`{name}` 取自文件名，而节点发布时不会改动文件名；请将其导出为一列，并更改文件名"
            )
        } else if leads_to_patient {
            phrase!(
                "`{name}` leads to the patient, but is not one whole cell, so consents cannot be \
                 matched; export it as a column of its own",
                "`{name}` 用于确定患者，但不是一个完整的单元格，无法据此核对同意；\
                 请将其单独导出为一列"
            )
        } else if table.placed().any(|(other, _)| needed.contains(&&other.name)) {
            phrase!(
                "`{name}` is read from another variable that is no column; export that as a column",
                "`{name}` 取自另一个不成列的变量；请将后者单独导出为一列"
            )
        } else {
            continue;
        };
        return Some(fault);
    }
    None
}

/// Whether it is a key that is unique only together with other columns.
pub(crate) fn is_compound(column: &Column) -> bool {
    matches!(column.notation, Some(Notation::Within(_)))
}
