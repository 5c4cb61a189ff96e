//! Finds the sheet's examples in a shuffled release, by the cells that recoding leaves alone.

use std::{collections::BTreeMap, sync::atomic::AtomicBool};

use medveil_run::sheet::Sheet;

use super::Files;
use crate::{needs::Offer, tools::Failed};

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

/// A released value for each column of the long tables that keep only some items. The sheet's own
/// examples may be those of other items.
pub(super) fn samples(
    files: &Files,
    offer: &Offer<'_>,
    cancelled: &AtomicBool,
) -> Result<BTreeMap<String, String>, Failed> {
    let mut samples = BTreeMap::new();
    for (line, model) in offer.sheet.tables.iter().zip(offer.sheet.models()) {
        if !offer.listed_items(model).is_empty()
            && let Some(rows) = files.released(model)
        {
            let mut first = vec![String::new(); model.columns.len()];
            rows.each(cancelled, |cells| {
                for (value, cell) in first.iter_mut().zip(cells).filter(|it| it.0.is_empty()) {
                    value.push_str(cell);
                }
            })?;
            samples.extend(model.columns.iter().map(|it| line.id(&it.name)).zip(first));
        }
    }
    samples.retain(|_, value| !value.is_empty());
    Ok(samples)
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
