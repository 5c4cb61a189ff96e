//! Invents single values.

use super::key;
use crate::Values;
use crate::cell::Cell;
use crate::histogram::{Histogram, Random};
use crate::profile::{Question, TableProfile};

/// What a column of pseudonyms names. No real pseudonym appears in a dummy table.
pub(super) enum DrawnKey {
    Missing,
    /// Something that many patients share, by its number.
    Shared(usize),
    Own,
}

impl TableProfile<'_> {
    /// A number, a category or a text. In a long table it fits the row's item.
    pub(super) fn draw_value(&self, column: usize, item: &str, random: &mut Random) -> String {
        // The counts hide a few missing values, which a script must survive all the same.
        if random.below(MISSING_ONE_IN) == 0 && self.table.columns[column].values != Values::Removed
        {
            return String::new();
        }
        // The counts hide most qualifiers, and a script must expect some.
        if self.table.columns[column].values == Values::Qualifier
            && random.below(MISSING_ONE_IN) == 0
        {
            return "<".to_owned();
        }

        let by_item = self.histogram(Question::ValueByItem(column));
        let values = self.histogram(Question::Value(column));
        let cell =
            match by_item.draw(random, |it| matches!(it, Cell::OfItem(own, _) if own == item)) {
                Some(Cell::OfItem(_, cell)) => Some(&**cell),
                _ if self.draws_rare(values, random) => None,
                _ => values.draw(random, |_| true),
            };
        let value = cell.and_then(|cell| cell.value(random));
        value.unwrap_or_else(|| stand_in(self.table.columns[column].values, values, random))
    }

    pub(super) fn draw_key(&self, column: usize, random: &mut Random) -> DrawnKey {
        let known = self.histogram(Question::Value(column));
        let shared = || known.cells.iter().map(|(cell, _)| cell).filter(|cell| is_code(cell));
        if self.draws_rare(known, random) {
            // Beside large sites there are small ones.
            return match shared().count() {
                0 => DrawnKey::Own,
                count => DrawnKey::Shared(count + random.below(STAND_INS)),
            };
        }
        match known.draw(random, |_| true) {
            Some(Cell::Exact(text)) if text.is_empty() => DrawnKey::Missing,
            Some(drawn) => {
                shared().position(|cell| cell == drawn).map_or(DrawnKey::Own, DrawnKey::Shared)
            }
            None => DrawnKey::Own,
        }
    }

    /// The number of rows of a patient who has any.
    pub(super) fn draw_row_count(&self, random: &mut Random) -> usize {
        if self.table.link.column().is_some_and(|at| self.table.columns[at].is_primary) {
            return 1;
        }
        let counts = self.histogram(Question::RowsPerPatient);
        let cell = counts.draw(random, |_| true);
        let usual = cell.and_then(|cell| cell.value(random)?.parse().ok()).unwrap_or(1);
        let more = if self.draws_rare(counts, random) { random.below(4) } else { 0 };
        MAX_ROWS.min(usual + more)
    }

    /// A row of a list of codes.
    pub(super) fn list_row(&self, random: &mut Random) -> Vec<String> {
        let columns = self.table.columns.iter().enumerate();
        columns
            .map(|(at, column)| match column.values {
                values if values.is_pseudonym() => key(column, 0, 0),
                values if values.is_date() => self.write_date(at, self.draw_day(at, random)),
                values => stand_in(values, &Histogram::default(), random),
            })
            .collect()
    }

    /// Whether a value is among those that the histogram hides. A small rest is mostly noise.
    fn draws_rare(&self, histogram: &Histogram, random: &mut Random) -> bool {
        let hidden = self.patients.saturating_sub(histogram.total());
        hidden * 10 > self.patients && random.below(self.patients) < hidden
    }
}

/// A value of the right type in place of one that is too rare to show.
fn stand_in(values: Values, known: &Histogram, random: &mut Random) -> String {
    // A column with one common category, such as sex, mostly has two in all.
    let stand_ins = if codes(known).count() == 1 { 1 } else { STAND_INS };
    match values {
        Values::Removed | Values::Qualifier => String::new(),
        Values::Text => "dummy text".to_owned(),
        Values::Year => (1990 + random.below(30)).to_string(),
        Values::Mixed
            if codes(known).next().is_none() || known.draw(random, Cell::is_number).is_some() =>
        {
            stand_in(Values::Number, known, random)
        }
        Values::Number => match known.draw(random, Cell::is_number) {
            // A flag needs its other value.
            Some(Cell::Digit(digit)) if known.cells.len() == 1 => (digit - 1).abs().to_string(),
            Some(cell) => cell.value(random).unwrap_or_default(),
            None => (1 + random.below(90)).to_string(),
        },
        _ if has_numeric_codes(known) => format!("-99{}", 1 + random.below(stand_ins)),
        _ => format!("dummy-{}", 1 + random.below(stand_ins)),
    }
}

fn is_code(cell: &Cell) -> bool {
    matches!(cell, Cell::Exact(text) if !text.is_empty())
}

fn has_numeric_codes(known: &Histogram) -> bool {
    codes(known).next().is_some() && codes(known).all(|code| code.parse::<f64>().is_ok())
}

fn codes(known: &Histogram) -> impl Iterator<Item = &String> {
    known.cells.iter().filter_map(|(cell, _)| match cell {
        Cell::Exact(code) if !code.is_empty() => Some(code),
        _ => None,
    })
}

const MISSING_ONE_IN: usize = 200;
const MAX_ROWS: usize = 100;
const STAND_INS: usize = 3;
