//! Columns of a table in memory, for analyses that need records side by side. They hold every n-th
//! record, or the records that pass some tests.

use foldhash::fast::RandomState;
use indexmap::IndexSet;
use medveil_anonymity::fingerprint::{SEED, push};
use medveil_anonymity::sketch::Sketch;
use medveil_columns::{ColumnEncoder, EncodedColumn};
use medveil_deid_core::cell;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::Job;
use medveil_deid_core::utility::Column;

use crate::block::TextRows;
use crate::input::TableInput;
use crate::reader::TableReader;

pub(crate) type NamedColumns = Vec<(String, Column)>;

/// What [`select`] has read.
#[derive(Debug, Default)]
pub struct Selected {
    pub columns: NamedColumns,
    /// The number of records that the filter saw.
    pub records: u64,
    /// For each column, the patients with their values in all those records, held or not. It is
    /// empty unless the filter names the [`patient`](Filter::patient).
    pub sketches: Vec<Sketch>,
}

/// A test of a value. It is asked once for each distinct value.
pub type Test<'a> = Box<dyn Fn(&str) -> bool + 'a>;

/// The records that are held in memory. By default they all are.
#[derive(Default)]
pub struct Filter<'a> {
    /// Tests for wanted columns, by their names. A record is held if it passes all.
    pub tests: Vec<(String, Test<'a>)>,
    /// A column without a test that gets the labels of the held records only. The other columns get
    /// those of all records, so the tests don't change how their values are read.
    pub narrow: Option<String>,
    /// The column by whose values the records are [sketched](Selected::sketches). If it is not
    /// read, the first column stands in.
    pub patient: Option<String>,
    /// The maximum number of bytes of the columns.
    pub most: Option<usize>,
}

/// Reads every `stride`-th record that `filter` lets pass, in the columns whose names `wanted`
/// accepts.
///
/// # Errors
/// The first fault in the order of the file.
pub fn select(
    input: TableInput<'_>,
    wanted: &dyn Fn(&str) -> bool,
    (stride, filter): (u64, &Filter<'_>),
    job: &Job<'_>,
) -> Result<Selected, TableError> {
    let mut selected = Selected::default();
    let mut table = TableReader::open(input, job)?;
    let (mut growing, numbers) = GrowingColumns::new(table.names(), wanted, filter);
    let patient = filter.patient.as_ref().filter(|_| !numbers.is_empty()).map(|name| {
        growing.columns.iter().position(|column| column.name == *name).unwrap_or_default()
    });
    table.read(
        &numbers,
        job,
        |rows| {
            let part = sampled(rows, rows.first, &numbers, stride);
            let sketches = patient.map(|at| sketches(&part[at], &part)).unwrap_or_default();
            Ok((part, sketches))
        },
        |(part, sketches), bytes| {
            selected.records += part.first().map_or(0, |column| column.codes().len()) as u64;
            selected.sketches.resize(sketches.len(), Sketch::default());
            for (all, more) in selected.sketches.iter_mut().zip(&sketches) {
                all.add_records(more);
            }
            growing.absorb(&part).map(|()| (job.progress)(bytes))
        },
    )?;
    Ok(Selected { columns: growing.finish(), ..selected })
}

/// The sketch of each column of a block. Neither the order of the rows nor padding changes it.
fn sketches(patients: &EncodedColumn, part: &[EncodedColumn]) -> Vec<Sketch> {
    let fingerprints =
        |column: &EncodedColumn| column.map(|text| push(SEED, &cell::identity(text)));
    let persons = fingerprints(patients);
    let sketch = |column: &EncodedColumn| {
        let mut sketch = Sketch::default();
        for (person, value) in persons.iter().zip(fingerprints(column)) {
            sketch.add_record(*person, value);
        }
        sketch
    };
    part.iter().map(sketch).collect()
}

/// The values of the sampled records of a block, column by column.
fn sampled(rows: &impl TextRows, first: u64, columns: &[usize], stride: u64) -> Vec<EncodedColumn> {
    let chosen = (0..rows.rows()).filter(|row| (first + *row as u64).is_multiple_of(stride));
    let cells = |column: usize| match stride {
        0 | 1 => Vec::from_iter(rows.column(column)),
        _ => chosen.clone().map(|row| rows.text(row, column)).collect(),
    };
    let mut encoder = ColumnEncoder::default();
    columns.iter().map(|column| encoder.encode(&cells(*column))).collect()
}

/// Columns that grow with each block.
struct GrowingColumns<'a> {
    columns: Vec<ColumnBuilder>,
    filter: &'a Filter<'a>,
}

struct ColumnBuilder {
    name: String,
    labels: IndexSet<String, RandomState>,
    /// About the bytes that the labels take.
    labels_size: usize,
    codes: Vec<u32>,
    /// For each label, whether it passes the tests. `None` for a column without any.
    passes: Option<Vec<bool>>,
    is_narrow: bool,
}

/// The bytes that a label takes besides its text: on the heap and in the set.
const LABEL_OVERHEAD: usize = 100;

impl ColumnBuilder {
    fn append(&mut self, block: &EncodedColumn, rows: impl Iterator<Item = usize>) {
        self.codes.extend(block.translate(rows, |value, _| {
            self.labels.get_index_of(value).unwrap_or_else(|| {
                self.labels_size += LABEL_OVERHEAD + 2 * value.len();
                self.labels.insert_full(value.to_owned()).0
            }) as u32
        }));
    }
}

impl<'a> GrowingColumns<'a> {
    /// The empty columns, and their places in the table.
    fn new(
        names: &[String],
        wanted: &dyn Fn(&str) -> bool,
        filter: &'a Filter<'a>,
    ) -> (GrowingColumns<'a>, Vec<usize>) {
        let numbers: Vec<usize> = (0..names.len()).filter(|at| wanted(&names[*at])).collect();
        let column = |at: &usize| {
            let name = names[*at].clone();
            // Of two columns with one name, the first is meant.
            let is_tested =
                filter.tests.iter().any(|(of, _)| *of == name) && !names[..*at].contains(&name);
            ColumnBuilder {
                labels: IndexSet::default(),
                labels_size: 0,
                codes: Vec::new(),
                passes: is_tested.then(Vec::new),
                is_narrow: !is_tested && filter.narrow.as_ref() == Some(&name),
                name,
            }
        };
        (GrowingColumns { columns: numbers.iter().map(column).collect(), filter }, numbers)
    }

    fn absorb(&mut self, part: &[EncodedColumn]) -> Result<(), TableError> {
        let rows = part.first().map_or(0, |column| column.codes().len());
        let before = self.columns.first().map_or(0, |column| column.codes.len());
        let mut passing: Vec<usize> = (0..rows).collect();
        for (column, values) in self.columns.iter_mut().zip(part).filter(|(of, _)| !of.is_narrow) {
            column.append(values, 0..rows);
            let ColumnBuilder { name, labels, codes, passes: Some(passes), .. } = column else {
                continue;
            };
            let tests = self.filter.tests.iter().filter(|(of, _)| of == name);
            let new = &labels[passes.len()..];
            passes.extend(new.iter().map(|label| tests.clone().all(|(_, test)| test(label))));
            passing.retain(|row| passes[codes[before + row] as usize]);
        }
        for (column, values) in self.columns.iter_mut().zip(part) {
            if column.is_narrow {
                column.append(values, passing.iter().copied());
            } else if passing.len() < rows {
                let new = &mut column.codes[before..];
                passing.iter().enumerate().for_each(|(to, from)| new[to] = new[*from]);
                column.codes.truncate(before + passing.len());
            }
        }
        let size = |column: &ColumnBuilder| 4 * column.codes.len() + column.labels_size;
        match self.filter.most {
            Some(limit) if self.columns.iter().map(size).sum::<usize>() > limit => {
                Err(TableError::new(Trouble::TooMuchToHold { limit }))
            }
            _ => Ok(()),
        }
    }

    fn finish(self) -> Vec<(String, Column)> {
        let whole = |ColumnBuilder { name, labels, codes, .. }| {
            (name, Column { codes, labels: labels.into_iter().collect() })
        };
        self.columns.into_iter().map(whole).collect()
    }
}

#[cfg(test)]
mod tests {
    use medveil_deid_core::csv::dialect::Hints;

    use super::*;

    #[test]
    fn every_nth_record_is_taken_whatever_the_blocks() {
        let text: String = std::iter::once("a,b,c\n".to_owned())
            .chain((0..50_000).map(|i| format!("{i},{},x\n", i % 7)))
            .collect();
        let cancelled = Default::default();
        for (threads, memory) in [(1, 1 << 20), (4, 64 << 20)] {
            let job = Job {
                threads: std::num::NonZeroUsize::new(threads).unwrap(),
                memory,
                max_record: 1 << 20,
                hints: Hints::default(),
                cancelled: &cancelled,
                progress: &|_| (),
            };
            let rows = (1000, &Filter::default());
            let Selected { columns, .. } =
                select(TableInput::of_csv(&text), &|name| name != "c", rows, &job).unwrap();
            let names: Vec<&str> = columns.iter().map(|(name, _)| name.as_str()).collect();
            assert_eq!(names, ["a", "b"]);
            let expected: Vec<String> = (0..50).map(|i| (i * 1000).to_string()).collect();
            let column = &columns[0].1;
            let values: Vec<&String> =
                column.codes.iter().map(|code| &column.labels[*code as usize]).collect();
            assert_eq!(values, expected.iter().collect::<Vec<_>>());
        }
    }
}
