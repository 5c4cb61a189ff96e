//! Recodes the demographics of a large cohort in shards of patients.
//!
//! A shard is so large that its classes are nearly as fine as those of the whole cohort.
//! The memory of the search is then that of one shard, and a cluster can solve them side by side.
//! Their number depends only on the input, so every machine makes the same release.

use std::collections::BTreeMap;

use medveil_anonymity::fingerprint::spread;
use medveil_deid_core::assess::Joined;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_deid_core::model::{Model, ModelKind};
use medveil_deid_core::search::{SearchResult, Searched};
use medveil_scratch::StoredBytes;

use super::generalisation::{ChosenRecoding, Generalisation};
use super::labels::{ColumnLabels, TableLabels, UNCHANGED};
use super::observe::Observations;
use super::outcome::LocalRecoding;
use super::spill::{SpillFile, StoredCodes};
use crate::bounds;
use crate::frozen::Labelling;
use crate::settings::RecodingSettings;

/// The number of records with demographics that a shard has at most, on average.
pub(super) const RECORDS: u64 = 1 << 18;

/// By file: the numbers of a shard's records in the table, and the number of all records.
type ShardRecords = BTreeMap<String, (Vec<u32>, usize)>;

/// A table whose records wait in a file, sorted into shards.
struct SplitTable {
    file: String,
    records: u64,
    /// By shard: the places of its pieces in the file.
    pieces: Vec<Vec<StoredBytes>>,
    /// Where its labels go, if it is too large for memory.
    codes: Option<StoredCodes>,
}

pub(super) fn solve(
    tables: Vec<Observations>,
    settings: &RecodingSettings<'_>,
    job: &Job<'_>,
) -> Result<LocalRecoding, TableError> {
    let (count, spill) = (settings.tightening.shards, SpillFile::new());
    let tables = tables.into_iter().map(|table| SplitTable::new(table, count, &spill));
    let tables: Vec<SplitTable> = tables.collect::<Result<_, _>>()?;
    let mut all = LocalRecoding::default();
    for number in 0..count {
        let (mut places, mut observed) = (ShardRecords::new(), Vec::new());
        for table in &tables {
            let (rows, own) = table.load(number, &spill)?;
            places.insert(table.file.clone(), (rows, table.records as usize));
            observed.push(own);
        }
        let shard = LocalRecoding::solve(observed, settings, job)?;
        for table in &tables {
            let Some(codes) = &table.codes else { continue };
            let (rows, _) = places.remove(&table.file).unwrap_or_default();
            if let Some(labels) = shard.labels(&table.file) {
                codes.write(&rows, &labels.codes_after(all.labels(&table.file)))?;
            }
        }
        all.add_shard(number, shard, &places);
    }
    for table in tables {
        if let Some(ChosenRecoding::Local(labels)) =
            all.get_mut(&table.file).map(|own| &mut own.chosen)
        {
            labels.stored = table.codes;
        }
    }
    Ok(all)
}

impl SplitTable {
    fn new(table: Observations, shards: usize, spill: &SpillFile) -> Result<Self, TableError> {
        let (file, records) = (table.file.clone(), table.len());
        let codes = table.spilled.as_ref().map(|_| StoredCodes::new());
        let (mut pieces, mut first) = (vec![Vec::new(); shards], 0);
        table.each_piece(|piece| {
            for (own, part) in pieces.iter_mut().zip(piece.split(first.into(), shards)) {
                own.push(spill.append(&(first, part))?);
            }
            first += piece.len() as u32;
            Ok(())
        })?;
        Ok(SplitTable { file, records, pieces, codes })
    }

    /// The records of a shard, with their numbers in the table.
    fn load(
        &self,
        shard: usize,
        spill: &SpillFile,
    ) -> Result<(Vec<u32>, Observations), TableError> {
        let (mut numbers, mut all) = (Vec::new(), Observations::empty(&self.file));
        for piece in &self.pieces[shard] {
            let (first, (rows, part)): (u32, (Vec<u32>, Observations)) = spill.load(piece)?;
            numbers.extend(rows.iter().map(|row| first + row));
            all.absorb(part);
        }
        Ok((numbers, all))
    }
}

impl Observations {
    /// The records of each shard, with their row numbers. Row 0 is record `first` of its table.
    pub fn split(&self, first: u64, shards: usize) -> Vec<(Vec<u32>, Observations)> {
        let mut rows = vec![Vec::new(); shards];
        for row in 0..self.released.len() {
            let owner = self.patients.get(row).copied().unwrap_or(first + row as u64);
            rows[(spread(owner) % shards as u64) as usize].push(row as u32);
        }
        let part = |rows: Vec<u32>| {
            let selected = self.select(&rows);
            (rows, selected)
        };
        rows.into_iter().map(part).collect()
    }
}

impl LocalRecoding {
    fn labels(&self, file: &str) -> Option<&TableLabels> {
        self.get(file)?.chosen.labels()
    }

    /// Adds the shard with this number, after all before it. A table without `places` gets only an
    /// outline of its labels.
    pub fn add_shard(&mut self, number: usize, shard: LocalRecoding, places: &ShardRecords) {
        for (file, part) in shard.tables {
            let (ChosenRecoding::Local(labels), SearchResult::Found(figures)) = part.into_parts()
            else {
                continue;
            };
            let (mut all, figures) = match self.tables.remove(&file).map(Generalisation::into_parts)
            {
                Some((ChosenRecoding::Local(all), SearchResult::Found(mut sum))) => {
                    add_figures(&mut sum, *figures, number);
                    (all, sum)
                }
                _ => (TableLabels::default(), figures),
            };
            let (rows, records) =
                places.get(&file).map_or((&[][..], 0), |(rows, all)| (rows, *all));
            all.add_shard(labels, rows, records);
            self.tables.insert(file, Generalisation::local(all, SearchResult::Found(figures)));
        }
        self.joined = self.joined.take().into_iter().chain(shard.joined).reduce(add_classes);
        let labellings = self.labelling.take().into_iter().chain(shard.labelling);
        self.labelling = labellings.reduce(Labelling::absorb);
        // A refusal has figures of its shard, so one is enough.
        if self.refusals.is_empty() {
            (self.refusals, self.conflicts) = (shard.refusals, shard.conflicts);
        }
        bounds::merge(&mut self.traits, shard.traits);
        self.least_class = shard.least_class;
        self.patients =
            if number == 0 { shard.patients } else { self.patients.min(shard.patients) };
        self.has_dates |= shard.has_dates;
        if number == 0 {
            self.categories = shard.categories;
        }
    }
}

impl TableLabels {
    /// The codes of each column of a shard, when its texts follow those of the `earlier` shards.
    fn codes_after(&self, earlier: Option<&TableLabels>) -> Vec<(usize, Vec<u32>)> {
        let column = |own: &ColumnLabels| {
            let mut before = earlier.into_iter().flat_map(|labels| &labels.columns);
            let texts = before.find(|other| other.at == own.at).map_or(0, |all| all.texts.len());
            (own.at, own.codes.iter().map(|code| code.saturating_add(texts as u32)).collect())
        };
        self.columns.iter().map(column).collect()
    }

    /// Adds the labels that a shard gives to `rows`, of so many `records`.
    pub fn add_shard(&mut self, shard: TableLabels, rows: &[u32], records: usize) {
        for (all, more) in [
            (&mut self.quasi_identifiers, shard.quasi_identifiers),
            (&mut self.left_out, shard.left_out),
        ] {
            all.extend(more);
            all.sort_unstable();
            all.dedup();
        }
        for column in shard.columns {
            let at = self.columns.partition_point(|other| other.at < column.at);
            if self.columns.get(at).is_none_or(|other| other.at != column.at) {
                let (texts, codes) = (Vec::new(), vec![UNCHANGED; records]);
                self.columns.insert(
                    at,
                    ColumnLabels { texts, codes, first_ages: BTreeMap::new(), ..column },
                );
            }
            let all = &mut self.columns[at];
            let labelled = rows.iter().zip(&column.codes).filter(|(_, code)| **code != UNCHANGED);
            for (row, code) in labelled {
                all.codes[*row as usize] = all.texts.len() as u32 + code;
            }
            let first = all.texts.len() as u32;
            all.first_ages.extend(column.first_ages.into_iter().map(|(at, age)| (first + at, age)));
            all.texts.extend(column.texts);
            all.keeps_type &= column.keeps_type;
        }
    }
}

/// Adds the figures of the shard with this number to those of the shards before it.
fn add_figures(all: &mut Searched, shard: Searched, number: usize) {
    let mean = |all: f64, own: f64| (all * number as f64 + own) / (number + 1) as f64;
    all.score = mean(all.score, shard.score);
    all.classes += shard.classes;
    for column in shard.columns {
        let Some(sum) = all.columns.iter_mut().find(|other| other.column == column.column) else {
            all.columns.push(column);
            continue;
        };
        sum.loss = (100.0 * mean(sum.loss, column.loss)).round() / 100.0;
        (sum.values, sum.labels) = (sum.values.max(column.values), sum.labels.max(column.labels));
        if column.level > sum.level {
            (sum.level, sum.hierarchy) = (column.level, column.hierarchy);
        }
    }
    for (sum, own) in all.models.iter_mut().zip(shard.models) {
        let is_size = |model: Model| matches!(model.kind, ModelKind::K(_));
        let worse = if sum.model.parse().is_ok_and(is_size) { f64::min } else { f64::max };
        sum.achieved = sum.achieved.into_iter().chain(own.achieved).reduce(worse);
    }
}

fn add_classes(all: Joined, shard: Joined) -> Joined {
    Joined {
        patients: all.patients + shard.patients,
        classes: all.classes + shard.classes,
        min_class: all.min_class.min(shard.min_class),
        below: all.below + shard.below,
        ..all
    }
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroUsize;
    use std::sync::atomic::AtomicBool;

    use medveil_deid_core::kind::Kind;
    use medveil_deid_core::plan::{Plan, builtin};
    use medveil_deid_core::study::{MasterKey, Study};

    use super::*;
    use crate::settings::Tightening;

    const ROWS: u32 = 900;

    /// The label of each age, if the observations are spilled after every so many rows.
    fn ages(shards: usize, spill_every: u32) -> Vec<Option<String>> {
        let columns = [("sex", Kind::Sex), ("age", Kind::Age)];
        let mut table = Observations::for_patients("visits.csv", &columns);
        for row in 0..ROWS {
            let patient = row / 2 % 300;
            let age = (20 + patient * patient % 59).to_string();
            table.push(&patient.to_string(), &[["F", "M"][patient as usize % 2], &age]);
            if (row + 1) % spill_every == 0 {
                table.spill().unwrap();
            }
        }
        let plan = Plan::from_toml(builtin::text("research-cohort").unwrap()).unwrap();
        let study = Study::new(&MasterKey::from_bytes([1; 32]), "test", plan.head.suite, None);
        let job = Job {
            threads: NonZeroUsize::MIN,
            memory: 1 << 20,
            max_record: 1 << 20,
            hints: medveil_deid_core::csv::dialect::Hints::default(),
            cancelled: &AtomicBool::new(false),
            progress: &|_| (),
        };
        let tightening = Tightening { shards, ..Tightening::default() };
        let found = LocalRecoding::new(vec![table], (&plan, None), &study, &tightening, &job);
        let found = found.unwrap();
        let labels = found.labels("visits.csv").unwrap();
        assert_eq!(labels.stored.is_some(), shards > 1 && spill_every <= ROWS);
        let column = labels.columns.iter().find(|column| column.at == 1).unwrap();
        let stored = labels.stored.as_ref().map(|all| all.read(1, 0..ROWS.into()).unwrap());
        let codes = stored.unwrap_or_else(|| column.codes.clone());
        codes.iter().map(|code| column.texts.get(*code as usize).cloned()).collect()
    }

    #[test]
    fn labels_are_the_same_in_memory_and_in_files() {
        for shards in [1, 3] {
            let in_memory = ages(shards, u32::MAX);
            assert!(in_memory.contains(&None) && in_memory.iter().any(Option::is_some));
            assert_eq!([ages(shards, 77), ages(shards, ROWS)], [in_memory.clone(), in_memory]);
        }
    }
}
