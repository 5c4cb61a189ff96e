//! Finds the sheet's examples in a shuffled release, by the cells that recoding leaves alone.

use std::{collections::BTreeMap, sync::atomic::AtomicBool};

use medveil_run::sheet::Sheet;

use super::Files;
use crate::tools::Failed;

/// The search for one cell among the rows of its patient.
struct Search<'a> {
    id: String,
    column: usize,
    /// The row before recoding.
    row: &'a [String],
    /// The number of cells in which the closest rows agree with it.
    best: Option<usize>,
    /// Their value, unless they differ in it.
    value: Option<String>,
}

pub(super) fn find(
    files: &Files,
    sheet: &Sheet,
    cancelled: &AtomicBool,
) -> Result<BTreeMap<String, Option<String>>, Failed> {
    let mut outputs = BTreeMap::new();
    for (line, model) in sheet.tables.iter().zip(sheet.models()) {
        let (mut searches, mut stable) = (Vec::new(), Vec::new());
        for (column, header) in line.columns.iter().enumerate() {
            let id = line.id(header);
            if !files.output.figures.is_recoded(&model.file, header) {
                stable.push(column);
            } else if let Some(example) = sheet.entry(&id).and_then(|it| it.examples.first()) {
                searches.push(Search { id, column, row: &example.row, best: None, value: None });
            }
        }
        if !searches.is_empty()
            && let Some(rows) = files.released(model)
            && let Some(link) = rows.link()
        {
            rows.each(cancelled, |cells| {
                searches.iter_mut().for_each(|search| search.compare(cells, link, &stable));
            })?;
        }
        outputs.extend(searches.into_iter().map(|search| (search.id, search.value)));
    }
    Ok(outputs)
}

impl Search<'_> {
    fn compare(&mut self, cells: &[&str], link: usize, stable: &[usize]) {
        if self.row.get(link).is_none_or(|own| own.is_empty() || own != cells[link]) {
            return;
        }
        let agreement = Some(stable.iter().filter(|at| self.row[**at] == cells[**at]).count());
        if agreement > self.best {
            (self.best, self.value) = (agreement, Some(cells[self.column].to_owned()));
        } else if agreement == self.best {
            self.value.take_if(|value| value != cells[self.column]);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_shown_only_if_its_row_can_be_told() {
        let row = ["P1", "visit 2", "54"].map(String::from);
        let mut search =
            Search { id: String::new(), column: 2, row: &row, best: None, value: None };
        for cells in [["P1", "visit 1", "50"], ["P1", "visit 2", "52"], ["P2", "visit 2", "9"]] {
            search.compare(&cells, 0, &[0, 1]);
        }
        assert_eq!(search.value.as_deref(), Some("52"));
        search.compare(&["P1", "visit 2", "57"], 0, &[0, 1]);
        assert_eq!(search.value, None);
    }
}
