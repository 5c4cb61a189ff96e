//! The coarse forms of values, by which a run notices that a confirmed column has changed.

use std::collections::{BTreeMap, BTreeSet};

use medveil_detect::hidden_identifier;
use serde::{Deserialize, Serialize};

use crate::{dates, text};

/// What a value looks like. It tells nothing about a patient.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Form {
    /// The column has no values.
    Empty,
    Number,
    /// Six digits or more.
    LongNumber,
    Date,
    /// Letters with digits.
    Code,
    Term,
    Prose,
    Name,
    /// It contains a telephone number, an e-mail address or the like.
    Identifier,
}

impl Form {
    fn new(value: &str) -> Form {
        match value {
            _ if dates::day(value).is_some() => Form::Date,
            _ if hidden_identifier(value).is_some() => Form::Identifier,
            _ if text::integer(value).is_some_and(|digits| digits.len() >= 6) => Form::LongNumber,
            _ if text::is_measurement(value) => Form::Number,
            _ if text::is_prose(value) => Form::Prose,
            _ if text::is_name(value) => Form::Name,
            _ if text::count_digits(value) > 0 && value.bytes().all(|b| b.is_ascii_graphic()) => {
                Form::Code
            }
            _ => Form::Term,
        }
    }
}

/// The number of a column's sampled cells of each form.
pub struct FormCounts(BTreeMap<Form, usize>);

impl FormCounts {
    /// Counts the first of `cells`, which are filled and in random order.
    pub fn new<'a>(cells: impl Iterator<Item = &'a str>) -> FormCounts {
        let (mut counts, mut known) = (BTreeMap::new(), BTreeMap::new());
        for cell in cells.take(CELLS) {
            let form = *known.entry(cell).or_insert_with(|| Form::new(cell));
            *counts.entry(form).or_default() += 1;
        }
        FormCounts(counts)
    }

    /// The forms of more than a few stray cells.
    pub fn usual(&self) -> BTreeSet<Form> {
        let usual = self.0.iter().filter(|(_, cells)| **cells * 100 >= self.total() * USUAL);
        usual.map(|(form, _)| *form).chain(self.0.is_empty().then_some(Form::Empty)).collect()
    }

    /// Whether many cells have none of the `confirmed` forms.
    pub fn departs_from(&self, confirmed: &BTreeSet<Form>) -> bool {
        let others = self.0.iter().filter(|(form, _)| !confirmed.contains(form));
        let others: usize = others.map(|(_, cells)| cells).sum();
        others >= self.total().clamp(1, 3) && others * 100 >= self.total() * CHANGED
    }

    fn total(&self) -> usize {
        self.0.values().sum()
    }
}

const CELLS: usize = 100;

// In percent of the cells. INVARIANT: all unusual forms together stay below `CHANGED`, so the
// values that were confirmed never count as changed.
const USUAL: usize = 4;
const CHANGED: usize = 30;
