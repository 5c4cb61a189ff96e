//! Cells that a spreadsheet would run as formulas (CWE-1236).

use medveil_deid_core::csv::write::neutralised;
use medveil_deid_core::extract::Notice;

use crate::bind::Binding;
use crate::block::ColumnBlock;
use crate::shared_facts::Terms;
use crate::transformed::TransformedBlock;

/// Reports the formulas of a block, and puts an apostrophe before each.
pub(crate) fn check(
    terms: &Terms<'_>,
    binding: &Binding,
    rows: &ColumnBlock,
    done: &mut TransformedBlock,
) {
    let file = terms.beside.file;
    let Some(extract) = terms.study.extract().filter(|extract| !extract.is_workbook(file)) else {
        return;
    };
    // No action makes a formula of a cell that does not begin like one.
    for (at, column) in binding.columns.iter().enumerate().filter(|(_, it)| it.released()) {
        let signed = rows.columns[at].rows_where(&mut has_sign).into_iter();
        let formulas: Vec<(usize, String)> = signed
            .filter_map(|row| Some((row, neutralised(done.released(binding, rows, row, at))?)))
            .collect();
        let Some((row, _)) = formulas.first() else { continue };
        extract.notice(
            file,
            &column.finding.name,
            Notice::Formula,
            rows.origin.first + *row as u64,
        );
        done.overwrite(rows, at, formulas.into_iter().map(|(row, text)| (row, text.into())));
    }
}

/// The safe spelling of a column name, if it needs one.
pub(super) fn header(terms: &Terms<'_>, name: &str) -> Option<String> {
    let extract = terms.study.extract()?;
    neutralised(name).filter(|_| !extract.is_workbook(terms.beside.file))
}

#[inline]
pub(super) fn has_sign(text: &str) -> bool {
    text.bytes().next().is_some_and(is_sign)
}

#[inline]
fn is_sign(byte: u8) -> bool {
    matches!(byte, b'=' | b'+' | b'-' | b'@' | b'\t' | b'\r' | b' ')
}
