//! Finds lines that each hold values of one patient, under any header and from any tables.
//!
//! The first pass over the data finds the columns that have a field's values. The second notes who
//! has them. A listing's lines then mostly fit one patient each, and those of a frequency table
//! fit several.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use foldhash::{HashMap, HashSet};

use super::{Block, Checked, words};
use crate::Table;

/// From so many fields, a line is a record. Fewer are left to the reviewers.
const RECORD_FIELDS: usize = 3;
/// So many lines fit their patients by no chance, however short their values are.
const MANY_LINES: usize = 10;
const MIN_LETTERS: usize = 12;
/// The most columns that are tried for one field.
const CANDIDATES: usize = 8;
/// Bounds the work on a listing. Values that so many patients share single nobody out.
const MOST_HOLDERS: usize = 20_000_000;

/// A table and one of its columns.
type Place = (usize, usize);

pub(super) struct Listings {
    listings: Vec<Listing>,
    fields: Vec<Field>,
    /// The fields that have each value.
    wanted: HashMap<u64, Vec<usize>>,
    /// Who has each of those values in a column. The patients come in the second pass.
    holders: HashMap<(Place, u64), Vec<u64>>,
    /// The columns for that pass, by table.
    candidates: BTreeMap<usize, Vec<usize>>,
}

/// Neighbouring lines with equally many fields.
struct Listing {
    output: usize,
    fields: Vec<usize>,
    /// Whether each field is a line. A table of means by group looks the same.
    is_transposed: bool,
}

struct Field {
    header: String,
    /// The fingerprint on each line, unless the value is missing.
    values: Vec<Option<u64>>,
    distinct: usize,
    /// The mean length of its values.
    letters: usize,
    /// The columns that have most of them, each with whether the header names it.
    columns: Vec<(Place, bool)>,
}

impl Listings {
    pub(super) fn new(outputs: &[Checked], tables: &[Table]) -> Self {
        let columns = tables.iter().flat_map(|table| &table.columns);
        let names: HashSet<_> = columns.map(|column| letters(&column.name)).collect();
        let (mut listings, mut fields) = (Vec::new(), Vec::new());
        for (output, checked) in outputs.iter().enumerate() {
            let (lines, mut above) = (lines(checked), &[][..]);
            for block in lines.chunk_by(|one, other| one.len() == other.len()) {
                let is_header = |line: &[String]| {
                    line.iter().any(|it| names.contains(&letters(it)))
                        || !line.iter().any(|it| it.contains(|own: char| own.is_ascii_digit()))
                };
                let (header, rows) = match block {
                    [first, rest @ ..] if !rest.is_empty() && is_header(first) => {
                        (&first[..], rest)
                    }
                    _ => (above, block),
                };
                above = &block[block.len() - 1];

                // R prints row names on the left, so a header counts from the right.
                let start = fields.len();
                for (from_right, at) in (0..block[0].len()).rev().enumerate() {
                    let name = header.iter().rev().nth(from_right).map(|name| letters(name));
                    let name = name.filter(|name| names.contains(name)).unwrap_or_default();
                    fields.extend(Field::new(name, rows.iter().map(|row| row[at].trim())));
                }
                listings.push(Listing {
                    output,
                    fields: (start..fields.len()).collect(),
                    is_transposed: false,
                });
            }

            // `str` in R, or a transposed table, prints a line for each column.
            let variables =
                Vec::from_iter(checked.text().lines().map(|line| variable(line, &names)));
            for block in variables.split(Option::is_none) {
                let patients = block.iter().flatten().map(|(_, values)| values.len()).min();
                let (start, patients) = (fields.len(), patients.unwrap_or(0));
                for (name, values) in block.iter().flatten().filter(|_| block.len() > 1) {
                    fields.extend(Field::new(name.clone(), values[..patients].iter().copied()));
                }
                listings.push(Listing {
                    output,
                    fields: (start..fields.len()).collect(),
                    is_transposed: true,
                });
            }
        }

        let mut wanted = HashMap::<u64, Vec<usize>>::default();
        for (at, field) in fields.iter().enumerate() {
            for value in HashSet::from_iter(field.values.iter().flatten()) {
                wanted.entry(*value).or_default().push(at);
            }
        }
        Self { listings, fields, wanted, holders: HashMap::default(), candidates: BTreeMap::new() }
    }

    /// The first pass.
    pub(super) fn observe(&mut self, (number, table): (usize, &Table), row: &[String]) {
        for (at, (column, cell)) in table.columns.iter().zip(row).enumerate() {
            if !column.values.is_pseudonym()
                && let Some(value) = words::of_cell(cell).filter(|it| self.wanted.contains_key(it))
            {
                self.holders.entry(((number, at), value)).or_default();
            }
        }
    }

    /// Chooses the columns of each field. Returns whether a second pass is needed.
    pub(super) fn choose_columns(&mut self, tables: &[Table]) -> bool {
        let mut found = HashMap::<(usize, Place), usize>::default();
        for (place, value) in self.holders.keys() {
            for field in &self.wanted[value] {
                *found.entry((*field, *place)).or_default() += 1;
            }
        }
        let is_named = |field: &Field, (table, at): Place| {
            !field.header.is_empty() && field.header == letters(&tables[table].columns[at].name)
        };
        let mut fitting = Vec::from_iter(found.into_iter().filter_map(|((at, place), count)| {
            let field = &self.fields[at];
            is_most(count, field.distinct)
                .then(|| (Reverse((is_named(field, place), count)), place, at))
        }));
        fitting.sort_unstable();

        let mut chosen = HashSet::default();
        for (Reverse((is_named, _)), place, at) in fitting {
            let columns = &mut self.fields[at].columns;
            if columns.len() < CANDIDATES {
                columns.push((place, is_named));
                if chosen.insert(place) {
                    self.candidates.entry(place.0).or_default().push(place.1);
                }
            }
        }
        !chosen.is_empty()
    }

    /// The second pass.
    pub(super) fn observe_patient(&mut self, table: usize, row: &[String], patient: u64) {
        for at in self.candidates.get(&table).into_iter().flatten() {
            let value = words::of_cell(&row[*at]);
            if let Some(holders) = value.and_then(|it| self.holders.get_mut(&((table, *at), it))) {
                // A long table names a patient many times.
                if holders.len() == holders.capacity() {
                    tidy(holders);
                    holders.reserve(holders.len());
                }
                holders.push(patient);
            }
        }
    }

    pub(super) fn judge(mut self, outputs: &mut [Checked]) {
        self.holders.values_mut().for_each(tidy);
        for Listing { output, fields, is_transposed } in &self.listings {
            let fields = Vec::from_iter(fields.iter().map(|at| &self.fields[*at]));

            // The rarest values lead to the patients. A numbering of the lines may be rare by
            // chance.
            let starts = fields.iter().flat_map(|it| it.columns.iter().map(move |own| (*it, *own)));
            let size =
                |field: &Field, place| self.sets(field, place).map(<[u64]>::len).sum::<usize>();
            let mut starts =
                Vec::from_iter(starts.map(|(field, own)| (size(field, own.0), field, own)));
            starts.retain(|start| start.0 <= MOST_HOLDERS);
            starts.sort_by_key(|start| start.0);
            for (_, field, column) in starts.into_iter().take(CANDIDATES) {
                let fit = self.follow(field, column, &fields);
                if !is_transposed || fit.fields > 1 && fit.single > 1 {
                    fit.apply(&mut outputs[*output]);
                }
            }
        }
    }

    /// Adds each field that agrees with the patients whom the `first` has found.
    fn follow(&self, first: &Field, (place, is_named): (Place, bool), all: &[&Field]) -> Fit {
        let mut patients = Vec::from_iter(self.sets(first, place).map(<[u64]>::to_vec));
        let mut fit =
            Fit { fields: 1, named: is_named.into(), letters: first.letters, ..Fit::default() };
        let found = |sets: &[Vec<u64>]| sets.iter().filter(|set| !set.is_empty()).count();
        let lines = found(&patients);
        for field in all.iter().filter(|field| !std::ptr::eq(**field, first)) {
            let narrow = |(place, is_named): &(Place, bool)| {
                let sets = patients.iter().zip(&field.values).zip(self.sets(field, *place));
                let sets = sets.map(|((patients, value), holders)| {
                    let has_value =
                        |it: &&u64| value.is_none() || holders.binary_search(it).is_ok();
                    Vec::from_iter(patients.iter().filter(has_value).copied())
                });
                (Vec::from_iter(sets), *is_named)
            };
            if let Some((narrowed, is_named)) =
                field.columns.iter().map(narrow).find(|(sets, _)| is_most(found(sets), lines))
            {
                patients = narrowed;
                fit.fields += 1;
                fit.named += usize::from(is_named);
                fit.letters += field.letters;
            }
        }
        fit.single = patients.iter().filter(|set| set.len() == 1).count();
        fit.shared = found(&patients) - fit.single;
        fit
    }

    /// For each line, the patients who have the field's value in a column.
    fn sets<'a>(&'a self, field: &'a Field, place: Place) -> impl Iterator<Item = &'a [u64]> {
        let holders = move |value: &Option<u64>| self.holders.get(&(place, (*value)?));
        field.values.iter().map(move |value| holders(value).map_or(&[][..], Vec::as_slice))
    }
}

/// How well some fields of a listing fit patients.
#[derive(Default)]
struct Fit {
    fields: usize,
    /// Those under the name of their column.
    named: usize,
    letters: usize,
    /// The lines that fit one patient, and those that fit several.
    single: usize,
    shared: usize,
}

impl Fit {
    fn apply(&self, output: &mut Checked) {
        let is_wide = self.fields >= RECORD_FIELDS;
        let is_no_chance = self.single >= MANY_LINES
            || self.named >= RECORD_FIELDS
            || self.fields > 1 && self.letters >= MIN_LETTERS;
        let is_listing = self.single > self.shared && is_no_chance;
        output.lists_values |= is_listing || self.single > 0 && self.named == self.fields;
        if is_listing && is_wide && output.content.is_ok() {
            output.content = Err(Block::CopiedRow);
        }
    }
}

impl Field {
    /// `None` for a few short numbers without a column's name, which would fit many columns.
    fn new<'a>(header: String, cells: impl Iterator<Item = &'a str> + Clone) -> Option<Self> {
        let values = Vec::from_iter(cells.clone().map(words::of_cell));
        let distinct = HashSet::from_iter(values.iter().flatten()).len();
        let letters = cells.clone().map(str::len).sum::<usize>() / values.len().max(1);
        let is_short =
            letters < 4 && cells.clone().all(|it| it.is_empty() || it.parse::<f64>().is_ok());
        let is_telling = !header.is_empty() || distinct >= 3 || !is_short;
        (distinct > 0 && is_telling).then_some(Self {
            header,
            values,
            distinct,
            letters,
            columns: Vec::new(),
        })
    }
}

fn is_most(part: usize, whole: usize) -> bool {
    5 * part >= 4 * whole
}

fn tidy(holders: &mut Vec<u64>) {
    holders.sort_unstable();
    holders.dedup();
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

/// The column that begins a line, and the values after it. Words between them name its type.
fn variable<'a>(line: &'a str, names: &HashSet<String>) -> Option<(String, Vec<&'a str>)> {
    let mut words = line.split([' ', '\t', ',', ':', '"', '$']).filter(|word| !word.is_empty());
    let name = Some(letters(words.next()?)).filter(|name| names.contains(name))?;
    let is_value = |word: &&str| {
        word.starts_with(|it: char| it.is_ascii_digit() || it == '-') && !word.ends_with(']')
    };
    let words = Vec::from_iter(words.take_while(|word| *word != "..."));
    let first = words.iter().position(is_value).unwrap_or(1);
    Some((name, words.get(first..)?.to_vec())).filter(|(_, values)| !values.is_empty())
}

/// R turns the header `admit date` into `admit.date`.
fn letters(name: &str) -> String {
    name.to_lowercase().replace(|letter: char| !letter.is_alphanumeric(), "")
}
