//! Tests that a table written as a workbook gives the same text when it is read.

use std::fs::File;
use std::io::Read;

use medveil_sheets::{SheetError, Workbook, write};
use proptest::prelude::*;

/// The workbook of a text, as bytes.
fn book(text: &str) -> Result<Vec<u8>, SheetError> {
    let scratch = tempfile::tempdir().unwrap();
    let mut out = tempfile::tempfile().unwrap();
    write(text.as_bytes(), scratch.path(), &mut out)?;
    let mut bytes = Vec::new();
    out.read_to_end(&mut bytes).unwrap();
    Ok(bytes)
}

/// The text of a workbook's only sheet.
fn text(book: &[u8]) -> String {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), book).unwrap();
    let mut book = Workbook::open(&|| File::open(file.path())).unwrap();
    let sheet = book.sheets()[0].clone();
    let mut text = String::new();
    if let Some(table) = book.spooled_table(&sheet).unwrap() {
        table.text.open().read_to_string(&mut text).unwrap();
    }
    text
}

/// A cell as it is written in the text.
fn field(cell: &str, alone: bool) -> String {
    match cell.contains([',', '"', '\n', '\r']) || alone && cell.is_empty() {
        true => format!("\"{}\"", cell.replace('"', "\"\"")),
        false => cell.to_owned(),
    }
}

proptest! {
    #![
        proptest_config(
            ProptestConfig { cases: 64, failure_persistence: None, ..ProptestConfig::default() }
        )
    ]

    #[test]
    fn any_table_comes_back(
        rows in (1usize..5).prop_flat_map(|columns| {
            let cell = prop_oneof![
                Just(String::new()),
                "[=+@-][A-Z0-9(),]{0,6}",
                "[0-9]{1,20}",
                "[ a-z\u{4e00}-\u{4e20}<>&'\",;\r\n\t_x0-9]{0,12}[a-z]",
                Just("_x0041_".to_owned()),
            ];
            prop::collection::vec(prop::collection::vec(cell, columns), 0..8)
        }),
    ) {
        let width = rows.first().map_or(2, Vec::len);
        let mut table: String =
            (0..width).map(|n| format!("c{n}")).collect::<Vec<_>>().join(",") + "\n";
        for row in &rows {
            table += &row.iter().map(|cell| field(cell, width == 1)).collect::<Vec<_>>().join(",");
            table += "\n";
        }
        let book = book(&table).unwrap();
        prop_assert_eq!(text(&book), table.clone());
        prop_assert_eq!(book, self::book(&table).unwrap(), "other bytes the second time");
    }
}

#[test]
fn a_table_that_no_sheet_can_hold_is_refused() {
    let error = book(&format!("note\n{}\n", "x".repeat(32_768))).unwrap_err().to_string();
    assert_eq!(
        error,
        "cell A2: the table has more characters in a cell than a sheet can hold; write it as CSV"
    );
}
