//! Finds pseudonyms, also within longer words such as the name of a model's coefficient.

use foldhash::{HashMap, HashSet};
use medveil_dummy::MIN_PATIENTS;

use super::{Block, Checked};
use crate::{Link, Table, Values};

/// Everything in the outputs that could be a pseudonym, and whom it leads to in the data.
pub(super) struct Pseudonyms {
    bearers: HashMap<Prefix, Bearers>,
    /// The candidates in each output's text, which another check may have blocked by the end.
    in_texts: Vec<HashSet<Prefix>>,
}

#[derive(Default)]
struct Bearers {
    is_found: bool,
    is_patient: bool,
    /// Up to the number from which it names something that patients share, such as a site.
    patients: HashSet<u64>,
}

/// Twelve letters are 60 bits: enough against chance, and a shortened pseudonym is still found.
type Prefix = [u8; LETTERS];

impl Pseudonyms {
    pub(super) fn new(outputs: &[Checked]) -> Self {
        let texts = outputs.iter().flat_map(|output| [output.name.as_str(), output.text()]);
        let all = texts.flat_map(candidates).map(|prefix| (prefix, Bearers::default()));
        let in_texts = outputs.iter().map(|output| candidates(output.text()).collect());
        Self { bearers: all.collect(), in_texts: in_texts.collect() }
    }

    pub(super) fn observe(&mut self, table: &Table, row: &[String], patient: Option<u64>) {
        for (at, (column, cell)) in table.columns.iter().zip(row).enumerate() {
            if column.values.is_pseudonym()
                && column.values != Values::Serial
                && let Some(bearers) = self.bearers.get_mut(&prefix(cell.as_bytes()))
            {
                bearers.is_found = true;
                bearers.is_patient |= table.link == Link::Patient(at);
                if bearers.patients.len() < MIN_PATIENTS as usize {
                    bearers.patients.extend(patient);
                }
            }
        }
    }

    pub(super) fn judge(&self, outputs: &mut [Checked]) {
        for (output, in_text) in outputs.iter_mut().zip(&self.in_texts) {
            let is_in_name = self.has_any(candidates(&output.name));
            if is_in_name || self.has_any(in_text.iter().copied()) {
                output.content = Err(Block::Pseudonym);
            }
            if is_in_name {
                "*".clone_into(&mut output.name);
            }
        }
    }

    fn has_any(&self, candidates: impl Iterator<Item = Prefix>) -> bool {
        let mut found = candidates.filter_map(|prefix| self.bearers.get(&prefix));
        found.any(|it| it.is_found && (it.is_patient || it.patients.len() < MIN_PATIENTS as usize))
    }
}

fn candidates(text: &str) -> impl Iterator<Item = Prefix> {
    let words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '-');
    let windows = words.flat_map(|word| word.as_bytes().windows(LETTERS));

    // An integer pseudonym may be short. The decimals of an estimate would match it by chance.
    let numbers = text.split(|letter: char| !letter.is_ascii_digit() && letter != '.');
    let integers = numbers.filter_map(|number| number.split('.').find(|part| !part.is_empty()));
    windows.chain(integers.filter(|it| it.len() >= DIGITS).map(str::as_bytes)).map(prefix)
}

fn prefix(text: &[u8]) -> Prefix {
    std::array::from_fn(|at| text.get(at).map_or(0, u8::to_ascii_uppercase))
}

const LETTERS: usize = 12;
const DIGITS: usize = 6;
