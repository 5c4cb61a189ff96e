//! Finds a copy of some columns, in any order: a header that names them, above lines that each fit
//! one patient. The lines of a frequency table mostly fit several.

use std::collections::BTreeMap;

use foldhash::HashMap;

use super::{Block, Checked, Holders, words};
use crate::Table;

pub(super) struct Listings {
    listings: Vec<Listing>,
    /// For each choice of columns: who has the values that are listed for them.
    holders: BTreeMap<Vec<usize>, HashMap<u64, Holders>>,
}

struct Listing {
    output: usize,
    columns: Vec<usize>,
    /// The field of each column, counted from the right, because R prints row names on the left.
    fields: Vec<usize>,
    lines: Vec<u64>,
}

impl Listings {
    pub(super) fn new(table: &Table, outputs: &[Checked]) -> Self {
        let names = table.columns.iter().enumerate();
        let names: HashMap<_, _> = names.map(|(at, it)| (letters(&it.name), at)).collect();

        let mut listings: Vec<Listing> = Vec::new();
        for (output, checked) in outputs.iter().enumerate() {
            for line in lines(checked) {
                let named = line.iter().rev().enumerate().filter(|(_, name)| !name.is_empty());
                let named: BTreeMap<usize, usize> = named
                    .filter_map(|(field, name)| Some((*names.get(&letters(name))?, field)))
                    .collect();
                let open = listings.last_mut().filter(|listing| listing.output == output);
                match open {
                    // A value may be spelt like one column's name.
                    Some(open) if named.len() < open.columns.len().min(2) => open.add(&line),
                    _ if named.is_empty() => {}
                    _ => {
                        let (columns, fields) = named.into_iter().unzip();
                        listings.push(Listing { output, columns, fields, lines: Vec::new() });
                    }
                }
            }
        }

        let mut holders = BTreeMap::<_, HashMap<_, _>>::new();
        for listing in listings.iter().filter(|listing| !listing.lines.is_empty()) {
            let lines = listing.lines.iter().map(|line| (*line, Holders::Nobody));
            holders.entry(listing.columns.clone()).or_default().extend(lines);
        }
        Self { listings, holders }
    }

    pub(super) fn observe(&mut self, row: &[String], patient: u64) {
        for (columns, lines) in &mut self.holders {
            let line = words::of_cells(columns.iter().map(|at| row[*at].as_str()));
            if let Some(holders) = lines.get_mut(&line) {
                holders.add(patient);
            }
        }
    }

    pub(super) fn judge(&self, outputs: &mut [Checked]) {
        for Listing { output, columns, lines, .. } in &self.listings {
            let holders = lines.iter().map(|line| self.holders[columns][line]);
            let single = holders.clone().filter(|holders| holders.is_one()).count();
            let shared = holders.filter(|holders| *holders == Holders::Several).count();
            outputs[*output].lists_values |= single > 0;
            if columns.len() >= RECORD_COLUMNS
                && single > shared
                && outputs[*output].content.is_ok()
            {
                outputs[*output].content = Err(Block::CopiedRow);
            }
        }
    }
}

impl Listing {
    fn add(&mut self, line: &[String]) {
        if self.fields.iter().all(|field| *field < line.len()) {
            let cells = self.fields.iter().map(|field| line[line.len() - 1 - field].as_str());
            self.lines.push(words::of_cells(cells));
        }
    }
}

/// The fields of each line of a table, or of printed text.
fn lines(output: &Checked) -> Vec<Vec<String>> {
    let table = super::rows(&output.name, output.text());
    let table = table.filter(|rows| rows.first().is_some_and(|header| header.len() > 1));
    table.unwrap_or_else(|| output.text().lines().map(fields).collect())
}

fn fields(line: &str) -> Vec<String> {
    match ['\t', '|', ';', ','].into_iter().find(|delimiter| line.contains(*delimiter)) {
        Some(delimiter) => line.split(delimiter).map(str::to_owned).collect(),
        None => line.split_whitespace().map(str::to_owned).collect(),
    }
}

/// R turns the header `admit date` into `admit.date`.
fn letters(name: &str) -> String {
    name.to_lowercase().replace(|letter: char| !letter.is_alphanumeric(), "")
}

/// From so many columns, a line is a record. Fewer are left to the reviewers.
const RECORD_COLUMNS: usize = 3;
