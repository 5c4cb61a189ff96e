//! Counts distinct patients in every cell of a table, and sums their amounts.
//!
//! SQLite sums the amounts of each patient in each cell. It gets only the records that count, with
//! numbers in place of values. Its file is temporary and has no name; it is gone when the counting
//! ends. A question without amounts has nothing to sum, and goes without it.
//!
//! One pass over the patients then adds each to its cells and their totals.

use std::collections::BTreeMap;

use medveil_deid_core::utility::Column;
use medveil_errors::phrase;
use medveil_run::TableColumns;
use rusqlite::Connection;

use crate::cell_key::flatten::Contributions;
use crate::cell_key::table::RankNoise;
use crate::error::JobError;
use crate::implied::codes::{self, Marks};
use crate::people::{People, Share};
use crate::precision::MeanPrecision;
use crate::prepared::{Groups, check_distinct, groups, numbers, within};
use crate::quantiles::{self, Ranked};
use crate::question::{Group, Measure, Question};
use crate::selection::{Seen, Selection};
use crate::totals::{self, Key};
use crate::version::CellVersions;

/// The highest number of cells, totals included.
const MOST_CELLS: usize = 4096;

/// From this size on, a sum of amounts loses whole units.
const LARGEST: f64 = 1e15;

/// A column, with a number for each label.
pub(crate) type Numbered<'a> = (&'a Column, Vec<Option<f64>>);

/// A column, its groups, and the selected patients of each.
pub(crate) type Grouped<'a> = (&'a Column, Groups, Vec<u64>);

/// Refuses a table with these numbers of groups, if it has too many cells.
pub(crate) fn check_size(groups: impl Iterator<Item = usize>) -> Result<(), JobError> {
    match groups.map(|groups| groups + 1).fold(1, usize::saturating_mul) {
        cells if cells > MOST_CELLS => Err(JobError::TooManyCells { cells, most: MOST_CELLS }),
        _ => Ok(()),
    }
}

/// The columns by which a question groups.
pub(crate) fn grouped<'a>(
    question: &'a Question,
    tables: &'a [TableColumns],
    selection: &Selection,
) -> Result<Vec<Grouped<'a>>, JobError> {
    let seen = Seen::new(tables, &question.from)?;
    let of_column = |by: &Group| {
        let column = seen.column(&by.column)?;
        let groups = groups(by, column);
        let of_record = selection.labels(column).map(|label| groups.of_label[label]);
        let patients = selection.patients(groups.names.len(), of_record);
        Ok((column, groups, patients))
    };
    question.by.iter().map(of_column).collect()
}

/// The columns that a question measures.
pub(crate) fn measured<'a>(
    question: &'a Question,
    tables: &'a [TableColumns],
) -> Result<Vec<Numbered<'a>>, JobError> {
    let seen = Seen::new(tables, &question.from)?;
    let of_column = |measure: &Measure| {
        let column = seen.column(&measure.column)?;
        Ok((column, within(numbers(column), measure.range)))
    };
    question.measure.iter().map(of_column).collect()
}

/// The counts behind an answer. They have figures about single patients and must not leave.
#[derive(Default)]
pub(crate) struct Counts {
    /// The columns by which records are grouped, with the names of the groups.
    pub(crate) groups: Vec<(String, Vec<String>)>,
    /// For each column, the number of small groups that were joined to make its last one.
    pub(crate) joined: Vec<usize>,
    /// The columns that are measured.
    pub(crate) measures: Vec<Measure>,
    /// Their names in the data, under which they are compared with earlier answers.
    pub(crate) headers: Vec<String>,
    pub(crate) cells: BTreeMap<Key, Tally>,
    /// Records without a patient. They are left out.
    pub(crate) nobody: u64,
    /// The cells of the records. The combiner does not have them.
    pub(crate) places: Places,
    /// The marks of each measure. The combiner does not have them either.
    pub(crate) marks: Vec<Marks>,
    /// The combiner has these only within the cell keys.
    pub(crate) versions: CellVersions,
}

/// The counts of a cell, or the measure in this place of it.
pub(crate) type Figure = (Key, Option<usize>);

/// The figures of one cell.
#[derive(Clone, Default)]
pub(crate) struct Tally {
    pub(crate) people: People,
    pub(crate) records: u64,
    /// With cell-key noise: that of `records`.
    pub(crate) records_noise_sd: f64,
    pub(crate) measures: Vec<Amounts>,
}

/// The amounts of one cell.
#[derive(Clone, Default)]
pub(crate) struct Amounts {
    /// The patients with an amount.
    pub(crate) people: People,
    pub(crate) values: u64,
    pub(crate) mean: f64,
    /// The sum of squared distances from the mean.
    pub(crate) squares: f64,
    /// The largest sum of one patient, and the sum over all, without signs.
    pub(crate) largest: f64,
    pub(crate) whole: f64,
    /// The sum of the fourth powers of the patients' sums. Its fourth root is at least `largest`.
    pub(crate) fourth: f64,
    /// The patients' amounts, if quantiles are asked for. The combiner does not have them.
    pub(crate) ranked: Ranked,
    /// With cell-key noise: the mean, standard deviation and sum as they are published.
    pub(crate) noisy: Option<[f64; 3]>,
    pub(crate) rank_noise: Option<RankNoise>,
    pub(crate) precision: Option<MeanPrecision>,
    /// With cell-key noise: that of `values`, and whether the mean is sensitive to capping.
    pub(crate) values_noise_sd: f64,
    pub(crate) is_distorted: bool,
    /// Whether the figures would give the count of a value that too few patients have.
    pub(crate) has_rare_value: bool,
    /// The mean, standard deviation and sum, if they are rounded so that no count follows.
    pub(crate) rounded: Option<[f64; 3]>,
}

impl Amounts {
    /// Adds the amounts of one patient: their number, and the sums of values and squares, both
    /// around `center`.
    fn add(&mut self, (values, sum, squares): Moments, center: f64) {
        if values == 0 {
            return;
        }
        let n = values as f64;
        let (mean, own) = (center + sum / n, (squares - sum * sum / n).max(0.0));
        let (before, all) = (self.values as f64, self.values as f64 + n);
        // Chan, Golub and LeVeque, Updating formulae for computing sample variances, 1979.
        let distance = mean - self.mean;
        self.mean += distance * n / all;
        self.squares += own + distance * distance * before * n / all;
        self.values += values;
        self.largest = self.largest.max((mean * n).abs());
        self.whole += (mean * n).abs();
        self.fourth += (mean * n).powi(4);
    }
}

impl Counts {
    /// Counts the cells of a question. `names` has the groups of each column, if they are agreed
    /// with other hospitals; the one without a name takes all others.
    pub(crate) fn of(
        question: &Question,
        tables: &[TableColumns],
        selection: &Selection,
        names: Option<&[Vec<Option<String>>]>,
    ) -> Result<Counts, JobError> {
        let mut by = Vec::new();
        for (at, (column, groups, patients)) in
            grouped(question, tables, selection)?.into_iter().enumerate()
        {
            // An empty group is not named, so hiding its cells would protect nothing.
            let present = groups.names.iter().zip(patients).filter(|(_, patients)| *patients > 0);
            let present: Vec<_> = present.map(|(name, _)| Some(name.clone())).collect();
            by.push((column, groups.renamed(names.map_or(&present, |names| &names[at]))));
        }
        let sizes: Vec<usize> = by.iter().map(|(_, groups)| groups.names.len()).collect();
        check_size(sizes.iter().copied())?;
        if sizes.contains(&0) && !selection.records.is_empty() {
            return Err(JobError::Protocol(phrase!(
                "some records belong to none of the agreed groups",
                "部分记录不属于任何已商定的分组",
            )));
        }
        let (measures, places) = (measured(question, tables)?, Places::new(selection, &by));
        let keys = totals::cells(&sizes);
        let seen = Seen::new(tables, &question.from)?;
        let headers = question.measure.iter().map(|of| Ok(seen.header(&of.column)?.to_owned()));
        let headers = headers.collect::<Result<Vec<String>, JobError>>()?;
        check_distinct("measure", headers.iter())?;
        let amounts =
            |header: &String| Amounts { people: People::of_amounts(header), ..Amounts::default() };
        let empty = Tally {
            people: People::of_records(seen.file()),
            measures: headers.iter().map(amounts).collect(),
            ..Tally::default()
        };
        let mut tallies = vec![empty; keys.len()];
        let count = |place: usize, patient, share: Share| {
            tallies[place].records += share.sum;
            selection.add(&mut tallies[place].people, patient, share);
        };
        places.each_patient(selection, |_| Some(Share::RECORD), count);
        if !measures.is_empty() {
            places.sum(selection, &measures, &mut tallies)?;
        }
        for (at, measure) in question.measure.iter().enumerate() {
            let (column, amounts) = &measures[at];
            let share = |amount| selection.share_key.amount(amount, measure.range);
            let shares: Vec<_> = amounts.iter().map(|amount| amount.map(share)).collect();
            let count = |place: usize, patient, share| {
                selection.add(&mut tallies[place].measures[at].people, patient, share);
            };
            places.each_patient(selection, |row| shares[column.codes[row] as usize], count);
            if !measure.quantiles.is_empty() {
                let ranked = quantiles::rank(selection, &places, &measures[at], keys.len())?;
                tallies.iter_mut().zip(ranked).for_each(|(of, all)| of.measures[at].ranked = all);
            }
        }
        let versions = CellVersions::new(question, &seen, selection.version);
        keys.iter().zip(&mut tallies).for_each(|(key, tally)| versions.mark(key, tally));
        let cells = keys.into_iter().zip(tallies).filter(|(_, tally)| tally.records > 0).collect();
        let marks = measures.iter().map(|(column, amounts)| {
            codes::marks(selection.labels(column).filter_map(|label| amounts[label]))
        });
        let names = question.by.iter().zip(by);
        Ok(Counts {
            cells,
            joined: vec![0; question.by.len()],
            groups: names.map(|(by, (_, groups))| (by.column.clone(), groups.names)).collect(),
            measures: question.measure.clone(),
            headers,
            nobody: selection.nobody,
            marks: marks.collect(),
            versions,
            places,
        })
    }

    /// The records behind these counts. The arguments must be those from which they were made.
    pub(crate) fn contributions<'a>(
        &'a self,
        question: &'a Question,
        tables: &'a [TableColumns],
        selection: &'a Selection,
    ) -> Result<Contributions<'a>, JobError> {
        let (file, measures) =
            (Seen::new(tables, &question.from)?.file(), measured(question, tables)?);
        Ok(Contributions { selection, places: &self.places, measures, file })
    }

    /// All figures of the table, in rising order.
    pub(crate) fn figures(&self) -> Vec<Figure> {
        let of_cell = |key: Key| {
            let measures = std::iter::once(None).chain((0..self.measures.len()).map(Some));
            measures.map(move |measure| (key.clone(), measure))
        };
        totals::cells(&self.sizes()).into_iter().flat_map(of_cell).collect()
    }

    /// The number of groups in each column.
    pub(crate) fn sizes(&self) -> Vec<usize> {
        self.groups.iter().map(|(_, names)| names.len()).collect()
    }

    /// The patients' amounts in a figure, if it has any.
    pub(crate) fn ranked(&self, (key, measure): &Figure) -> Option<&Ranked> {
        Some(&self.cells.get(key)?.measures[(*measure)?].ranked)
    }

    /// The name of what a figure measures, or nothing for counts, and its patients.
    pub(crate) fn people(&self, (key, measure): &Figure) -> (&str, Option<&People>) {
        let tally = self.cells.get(key);
        match *measure {
            None => ("", tally.map(|tally| &tally.people)),
            Some(at) => (&self.headers[at], tally.map(|tally| &tally.measures[at].people)),
        }
    }
}

/// The cells of the selected records, by their places among [all cells](totals::cells).
#[derive(Default)]
pub(crate) struct Places {
    /// The cell of each record.
    pub(crate) of_record: Vec<u16>,
    /// For each cell, its totals and itself.
    totals: Vec<Vec<u16>>,
}

/// The number of some amounts, their sum, and the sum of their squares.
type Moments = (u64, f64, f64);

impl Places {
    /// INVARIANT: the size of the table has been checked, so places fit into 16 bits.
    fn new(selection: &Selection, by: &[(&Column, Groups)]) -> Places {
        let (mut of_record, mut totals) = (vec![0; selection.records.len()], vec![vec![0]]);
        for (column, groups) in by {
            // The total of a column comes before its groups.
            let width = groups.names.len() as u16 + 1;
            for (place, label) in of_record.iter_mut().zip(selection.labels(column)) {
                *place = *place * width + groups.of_label[label] as u16 + 1;
            }
            let longer = |totals: &Vec<u16>, group: u16| -> Vec<u16> {
                let own = totals.iter().filter(|_| group > 0).map(|place| place * width + group);
                totals.iter().map(|place| place * width).chain(own).collect()
            };
            let each = totals.iter().flat_map(|of| (0..width).map(move |group| longer(of, group)));
            totals = each.collect();
        }
        Places { of_record, totals }
    }

    /// The number of cells, totals included.
    pub(crate) fn cells(&self) -> usize {
        self.totals.len()
    }

    /// A cell and its totals.
    pub(crate) fn with_totals(&self, cell: u16) -> impl Iterator<Item = usize> {
        self.totals[usize::from(cell)].iter().map(|place| usize::from(*place))
    }

    /// Calls `add` for each patient in each cell and total, with the patient's whole share there.
    /// `of_row` gives the share of a record, if it has one.
    pub(crate) fn each_patient(
        &self,
        selection: &Selection,
        of_row: impl Fn(usize) -> Option<Share>,
        mut add: impl FnMut(usize, u32, Share),
    ) {
        let (mut shares, mut places) = (vec![None::<Share>; self.totals.len()], Vec::new());
        let mut cells = self.of_record.iter();
        for records in selection.by_patient() {
            for ((_, row), cell) in records.iter().zip(cells.by_ref()) {
                let Some(share) = of_row(*row as usize) else { continue };
                for place in self.with_totals(*cell) {
                    if shares[place].is_none() {
                        places.push(place);
                    }
                    shares[place] = Some(shares[place].unwrap_or_default().and(share));
                }
            }
            for place in places.drain(..) {
                add(place, records[0].0, shares[place].take().unwrap_or_default());
            }
        }
    }

    /// Adds up the amounts.
    fn sum(
        &self,
        selection: &Selection,
        measures: &[Numbered<'_>],
        tallies: &mut [Tally],
    ) -> Result<(), JobError> {
        // Values around 0 keep their digits when they are squared.
        let centers = measures.iter().map(|of| center(selection, of));
        let centers = centers.collect::<Result<Vec<f64>, JobError>>()?;
        let database = self.database(selection, measures, &centers)?;
        let sums = list(measures.len(), "count(v{}), total(v{}), total(v{} * v{})");
        let mut select = database
            .prepare(&format!("SELECT part, {sums} FROM records GROUP BY part ORDER BY part"))?;
        let mut rows = select.query([])?;
        // The sums of one patient, by cell and measure.
        let (mut patient, mut own) = (0, BTreeMap::<(usize, usize), Moments>::new());
        loop {
            let row = rows.next()?;
            let part = row.map(|row| row.get::<_, i64>(0)).transpose()?;
            if part.is_none_or(|part| part >> 16 != patient) {
                for ((place, at), moments) in std::mem::take(&mut own) {
                    tallies[place].measures[at].add(moments, centers[at]);
                }
            }
            let Some((row, part)) = row.zip(part) else { return Ok(()) };
            patient = part >> 16;
            for at in 0..measures.len() {
                let values = row.get::<_, i64>(1 + 3 * at)? as u64;
                let (sum, squares): (f64, f64) = (row.get(2 + 3 * at)?, row.get(3 + 3 * at)?);
                for place in self.with_totals(part as u16) {
                    let of = own.entry((place, at)).or_default();
                    *of = (of.0 + values, of.1 + sum, of.2 + squares);
                }
            }
        }
    }

    /// The table `records` has a row for each: in `part` its patient and, in the low 16 bits, its
    /// cell; then its amounts `v0`, `v1` and so on.
    fn database(
        &self,
        selection: &Selection,
        measures: &[Numbered<'_>],
        centers: &[f64],
    ) -> rusqlite::Result<Connection> {
        // Its file is only written if the cache is full.
        let mut database = medveil_scratch_sql::open()?;
        database.execute_batch(&format!(
            "PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -65536;
            PRAGMA temp_store = FILE; CREATE TABLE records (part INTEGER NOT NULL, {})",
            list(measures.len(), "v{} REAL")
        ))?;
        let change = database.transaction()?;
        let values = list(1 + measures.len(), "?");
        let mut insert = change.prepare(&format!("INSERT INTO records VALUES ({values})"))?;
        for ((patient, row), cell) in selection.records.iter().zip(&self.of_record) {
            insert.raw_bind_parameter(1, i64::from(*patient) << 16 | i64::from(*cell))?;
            for (at, ((column, amounts), center)) in measures.iter().zip(centers).enumerate() {
                let amount = amounts[column.codes[*row as usize] as usize];
                insert.raw_bind_parameter(2 + at, amount.map(|amount| amount - center))?;
            }
            insert.raw_execute()?;
        }
        drop(insert);
        change.commit()?;
        Ok(database)
    }
}

/// A usual one of the selected amounts. It is no mean, since one wild amount would then take the
/// digits of all others.
fn center(selection: &Selection, (column, amounts): &Numbered<'_>) -> Result<f64, JobError> {
    let known = || selection.labels(column).filter_map(|label| amounts[label]);
    if known().any(|amount| amount.abs() >= LARGEST) {
        return Err(JobError::Overflow);
    }
    let mut first: Vec<f64> = known().take(101).collect();
    first.sort_by(f64::total_cmp);
    Ok(first.get(first.len() / 2).copied().unwrap_or_default())
}

/// Repeats a text for each column, with its number in place of `{}`.
fn list(columns: usize, text: &str) -> String {
    (0..columns).map(|at| text.replace("{}", &at.to_string())).collect::<Vec<_>>().join(", ")
}
