//! What a trial makes of the cells that the pages show. It holds patient data.

use std::{
    collections::{BTreeMap, hash_map::Entry},
    hash::BuildHasher as _,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use foldhash::{HashMap, fast::FixedState};
use medveil_deid_core::assess::NOBODY;
use medveil_run::sheet::excerpt;
use medveil_table::{CodedColumn, ReleaseObserver, ReleasedBlock};

/// Recoded values are collected from so many records at the beginning of a table.
const EXAMPLE_RECORDS: u64 = 4096;

/// One value of a column for each patient.
pub(super) type Values = HashMap<u64, Arc<str>>;

/// Collects the cells while a trial runs.
#[derive(Default)]
pub(crate) struct Observer(Mutex<Observed>);

/// The columns of each table, by file and name.
#[derive(Default)]
pub(crate) struct Observed(BTreeMap<String, BTreeMap<String, ObservedColumn>>);

/// A text, with the number of the first released record that has it.
type First<T> = (u64, T);

#[derive(Default)]
pub(super) struct ObservedColumn {
    /// A value that leaves.
    sample: Option<First<String>>,
    /// Of a recoded column: what became of its first values.
    recoded: Option<BTreeMap<String, First<String>>>,
    /// Of a trait: each patient's lowest value, in the input and in the release.
    pub(super) before: Values,
    pub(super) after: Values,
}

impl Observer {
    pub(crate) fn finish(self) -> Observed {
        self.0.into_inner().unwrap_or_else(PoisonError::into_inner)
    }

    fn lock(&self) -> MutexGuard<'_, Observed> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl ReleaseObserver for Observer {
    fn begin_table(&self, file: &str) {
        self.lock().0.insert(file.to_owned(), BTreeMap::new());
    }

    fn add(&self, block: &ReleasedBlock<'_>) {
        let mut observed = self.lock();
        let table = observed.0.entry(block.table.file.clone()).or_default();
        for (at, (model, cells)) in block.table.columns.iter().zip(block.columns).enumerate() {
            let column = table.entry(model.name.clone()).or_default();
            column.add_sample(block, cells);
            if block.is_recoded[at] {
                column.add_recoded(block, cells);
            }
            if model.is_demographic() && !block.table.reference {
                add_lowest(&mut column.before, block, cells, Side::Input);
                add_lowest(&mut column.after, block, cells, Side::Release);
            }
        }
    }
}

impl Observed {
    pub(super) fn column(&self, file: &str, name: &str) -> Option<&ObservedColumn> {
        self.0.get(file)?.get(name)
    }
}

impl ObservedColumn {
    pub(super) fn sample(&self) -> Option<&str> {
        self.sample.as_ref().map(|(_, text)| text.as_str())
    }

    /// A value of a recoded column before and after, if possible for the `preferred` one.
    pub(super) fn example(&self, preferred: &str) -> Option<[&str; 2]> {
        let all = self.recoded.as_ref()?;
        let first = || all.iter().min_by_key(|(_, (record, _))| *record);
        let (input, (_, output)) = all.get_key_value(preferred).or_else(first)?;
        Some([input, output])
    }

    pub(super) fn is_recoded(&self) -> bool {
        self.recoded.is_some()
    }

    fn add_sample(&mut self, block: &ReleasedBlock<'_>, cells: &CodedColumn<'_>) {
        let is_known = self.sample.as_ref().is_some_and(|(record, _)| *record < block.first);
        if is_known || cells.pairs.iter().all(|[_, released]| released.is_empty()) {
            return;
        }
        let mut filled = shown_rows(block, cells).filter(|row| !cells.cell(*row)[1].is_empty());
        if let Some(row) = filled.next() {
            self.sample = Some((block.first + row as u64, excerpt(cells.cell(row)[1])));
        }
    }

    fn add_recoded(&mut self, block: &ReleasedBlock<'_>, cells: &CodedColumn<'_>) {
        let all = self.recoded.get_or_insert_default();
        let wanted = EXAMPLE_RECORDS.saturating_sub(block.first) as usize;
        let mut is_seen = vec![false; cells.pairs.len()];
        for row in shown_rows(block, cells).take_while(|row| *row < wanted) {
            let [raw, released] = cells.cell(row);
            if !std::mem::replace(&mut is_seen[cells.codes[row] as usize], true) && !raw.is_empty()
            {
                let own = (block.first + row as u64, excerpt(released));
                let known = all.entry(excerpt(raw)).or_insert_with(|| own.clone());
                if own < *known {
                    *known = own;
                }
            }
        }
    }
}

/// The rows in which the cell of a column leaves.
fn shown_rows(block: &ReleasedBlock<'_>, cells: &CodedColumn<'_>) -> impl Iterator<Item = usize> {
    let is_shown =
        |row: &usize| !block.dropped[*row] && cells.hidden_rows.binary_search(row).is_err();
    (0..block.dropped.len()).filter(is_shown)
}

#[derive(Clone, Copy, PartialEq)]
enum Side {
    Input,
    Release,
}

/// Notes each patient's lowest value. The blocks come in any order, so the first would not do.
fn add_lowest(values: &mut Values, block: &ReleasedBlock<'_>, cells: &CodedColumn<'_>, side: Side) {
    // The patients of a block share the memory of equal texts.
    let mut texts: Vec<Option<Arc<str>>> = vec![None; cells.pairs.len()];
    let mut previous = None;
    for row in (0..block.dropped.len()).filter(|row| side == Side::Input || !block.dropped[*row]) {
        // A record without a patient counts as one.
        let named = block.patients.get(row).copied().filter(|patient| *patient != NOBODY);
        let record =
            || FixedState::default().hash_one((&block.table.file, block.first + row as u64));
        let (patient, code) = (named.unwrap_or_else(record), cells.codes[row] as usize);
        if previous.replace((patient, code)) == Some((patient, code)) {
            continue;
        }
        let text = cells.pairs[code][usize::from(side == Side::Release)];
        let mut shared = || Arc::clone(texts[code].get_or_insert_with(|| text.into()));
        match values.entry(patient) {
            Entry::Occupied(mut known) if rank(text) < rank(known.get()) => {
                *known.get_mut() = shared()
            }
            Entry::Occupied(_) => {}
            Entry::Vacant(place) => _ = place.insert(shared()),
        }
    }
}

/// Orders whole numbers by size, and empty cells last.
fn rank(cell: &str) -> (bool, usize, &str) {
    (cell.is_empty(), cell.len(), cell)
}
