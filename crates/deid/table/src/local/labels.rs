//! The second pass: writes the labels into the records.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::assess::SUPPRESSED;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_schema::ValueType;
use medveil_treatment::labels::NO_DATE;

use super::dates;
use super::runs::{RunTexts, runs};
use super::spill::StoredCodes;
use super::stay::StayColumns;
use super::timeline::Timelines;
use crate::bind::Binding;
use crate::block::ColumnBlock;
use crate::transformed::TransformedBlock;

/// The code of a cell that leaves as the rules released it.
pub(super) const UNCHANGED: u32 = u32::MAX;

/// The recoded cells of one table.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct TableLabels {
    /// The first record that has labels here.
    pub(super) first: u64,
    /// The columns that form the table's classes: one for each attribute.
    pub(super) quasi_identifiers: Vec<usize>,
    pub(super) columns: Vec<ColumnLabels>,
    /// The columns that are emptied.
    pub(super) left_out: Vec<usize>,
    /// The recoded stays with which the shifted dates move, if the table has such dates.
    pub(super) timelines: Option<Timelines>,
    /// The columns that repeat a recoded stay.
    pub(super) echoes: Vec<usize>,
    /// The omitted records, in ascending order.
    pub(super) omitted: Vec<u32>,
    /// The codes of the columns, if they are too many for memory. A cluster never needs this.
    #[borsh(skip)]
    pub(super) stored: Option<StoredCodes>,
}

#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(super) struct ColumnLabels {
    pub(super) at: usize,
    /// Whether the labels are lengths of stay, from which discharge dates follow.
    pub(super) is_stay: bool,
    pub(super) keeps_type: bool,
    pub(super) texts: Vec<String>,
    /// The text of each record.
    pub(super) codes: Vec<u32>,
    /// For the text of a later age: the first age, which is the label of the class.
    pub(super) first_ages: BTreeMap<u32, String>,
}

/// Shows no labels, because they are patient data.
impl fmt::Debug for TableLabels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Labels").finish_non_exhaustive()
    }
}

impl TableLabels {
    /// No labels yet, for a partition that starts at this record.
    pub(crate) fn starting_at(first: u64) -> TableLabels {
        TableLabels { first, ..TableLabels::default() }
    }

    /// Tells the binding which columns change, and which form the classes.
    pub(crate) fn mark(&self, binding: &mut Binding) {
        for column in &self.columns {
            let stay = StayColumns::find(binding).filter(|_| column.is_stay);
            for at in stay.iter().flat_map(StayColumns::columns).chain([column.at]) {
                binding.columns[at].level = 1;
                binding.typed.extend(column.keeps_type.then_some(at));
            }
        }
        let moved = dates::columns(binding).filter(|_| self.timelines.is_some());
        for at in moved.chain(self.left_out.iter().chain(&self.echoes).copied()).collect::<Vec<_>>()
        {
            binding.columns[at].level = 1;
            binding.typed.push(at);
        }
        let dropped = |at: &usize| !binding.treatment.columns[*at].released();
        binding.quasi_identifiers.retain(dropped);
        binding.quasi_identifiers.extend(&self.quasi_identifiers);
        binding.quasi_identifiers.sort_unstable();
        if self.quasi_identifiers.is_empty() {
            binding.quasi_identifiers.clear();
        }
    }

    /// The labels of one partition of the table.
    pub(crate) fn slice(&self, records: Range<u64>) -> TableLabels {
        let column = |all: &ColumnLabels| {
            let codes = all.codes.get(records.start as usize..records.end as usize);
            let texts = if records.is_empty() { Vec::new() } else { all.texts.clone() };
            ColumnLabels {
                texts,
                first_ages: all.first_ages.clone(),
                codes: codes.unwrap_or_default().to_vec(),
                ..*all
            }
        };
        let timelines =
            |all: &Timelines| if records.is_empty() { Timelines::default() } else { all.clone() };
        let omitted = self.omitted.iter().filter(|record| records.contains(&u64::from(**record)));
        TableLabels {
            first: records.start,
            quasi_identifiers: self.quasi_identifiers.clone(),
            columns: self.columns.iter().map(column).collect(),
            left_out: self.left_out.clone(),
            timelines: self.timelines.as_ref().map(timelines),
            echoes: self.echoes.clone(),
            omitted: omitted.copied().collect(),
            stored: None,
        }
    }

    pub(crate) fn leaves_out(&self, column: usize) -> bool {
        self.left_out.contains(&column)
    }

    /// The labels of a column; `None` if all of it is unchanged.
    pub(super) fn column(&self, column: usize) -> Option<&ColumnLabels> {
        self.columns.iter().find(|labels| labels.at == column)
    }

    /// The new text of a cell; `None` if it is unchanged.
    pub(crate) fn get(&self, record: usize, column: usize) -> Option<&str> {
        self.column(column)?.get(record)
    }

    /// Recodes a block after its actions. `first` is the number of its first record, from 0.
    pub(crate) fn apply(
        &self,
        binding: &Binding,
        rows: &ColumnBlock,
        done: &mut TransformedBlock,
        first: u64,
    ) -> Result<(), TableError> {
        let start = (first - self.first) as usize;
        let wanted = Vec::from_iter((0..rows.rows()).filter(|row| !done.skipped[*row]));
        for column in &self.columns {
            let read = |all: &StoredCodes| all.read(column.at, first..first + rows.rows() as u64);
            let stored = self.stored.as_ref().map(read).transpose()?;
            let codes = stored.as_deref().or_else(|| column.codes.get(start..start + rows.rows()));
            let codes = codes.ok_or_else(|| TableError::new(Trouble::Changed))?;
            if !column.first_ages.is_empty() {
                let ages = codes.iter().map(|code| column.first_ages.get(code).cloned());
                done.first_ages.push((column.at, ages.collect()));
            }
            if let Some(stay) = StayColumns::find(binding).filter(|_| column.is_stay) {
                let stays =
                    self.recoded_stays(&stay, (codes, &column.texts), (binding, rows, done));
                self.write_stays(&stay, &stays, binding, rows, done);
                continue;
            }
            let labelled = wanted.iter().filter(|row| codes[**row] != UNCHANGED);
            let cells = labelled.map(|row| (*row, codes[*row] as usize));
            done.overwrite_by_code(rows, column.at, cells, |code| &column.texts[code]);
        }
        let from = self.omitted.partition_point(|record| u64::from(*record) < first);
        let omitted = self.omitted[from..].iter().map(|record| *record as usize - first as usize);
        omitted.take_while(|row| *row < rows.rows()).for_each(|row| done.dropped[row] = true);
        if let Some(timelines) = &self.timelines {
            timelines.apply(binding, rows, done, &self.echoes);
        }
        for &at in &self.left_out {
            let is_filled = |row: &usize| {
                !done.dropped[*row] && !done.released(binding, rows, *row, at).is_empty()
            };
            let filled = Vec::from_iter(wanted.iter().copied().filter(is_filled));
            empty(filled.into_iter(), at, binding, rows, done);
        }
        Ok(())
    }

    /// The runs of records that have the same dates and the same label for their stay.
    fn recoded_stays(
        &self,
        stay: &StayColumns,
        (codes, texts): (&[u32], &[String]),
        (binding, rows, done): (&Binding, &ColumnBlock, &TransformedBlock),
    ) -> Vec<StayRun> {
        let mut columns = Vec::from_iter(dates::columns(binding).chain(stay.columns()));
        columns.extend(&self.echoes);
        columns.sort_unstable();
        columns.dedup();
        let is_labelled = |row: usize| codes[row] != UNCHANGED && !done.skipped[row];
        let mut stays = Vec::new();
        for run in runs((binding, rows, done), &columns, is_labelled) {
            let mut start = run.start;
            for alike in codes[run].chunk_by(u32::eq) {
                let days = texts[alike[0] as usize].parse().ok();
                stays.push(StayRun { rows: start..start + alike.len(), days });
                start += alike.len();
            }
        }
        stays
    }

    /// Writes the new lengths into all columns that tell them.
    fn write_stays(
        &self,
        stay: &StayColumns,
        stays: &[StayRun],
        binding: &Binding,
        rows: &ColumnBlock,
        done: &mut TransformedBlock,
    ) {
        if self.timelines.is_some() {
            let hidden = stays.iter().filter(|run| run.days.is_none());
            self.empty_within(stay, hidden, binding, rows, done);
        }
        for &at in &self.echoes {
            let mut texts = RunTexts::default();
            for run in stays {
                let released = |at| done.released(binding, rows, run.rows.start, at);
                let echo = stay.echo(at, run.days, released);
                texts.push(&run.rows, |text| echo.map(|echo| text.push_str(&echo)));
            }
            texts.overwrite(rows, at, done);
        }
        for at in stay.columns() {
            let mut texts = RunTexts::default();
            for run in stays {
                let released = |at| done.released(binding, rows, run.rows.start, at);
                texts.push(&run.rows, |text| {
                    text.push_str(&stay.write(at, run.days, released));
                    Some(())
                });
            }
            texts.overwrite(rows, at, done);
        }
    }

    /// Empties the dates that these records have within their stays.
    fn empty_within<'a>(
        &self,
        stay: &StayColumns,
        hidden: impl Iterator<Item = &'a StayRun>,
        binding: &Binding,
        rows: &ColumnBlock,
        done: &mut TransformedBlock,
    ) {
        let mut by_column: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for run in hidden {
            let released = |at| done.released(binding, rows, run.rows.start, at);
            for at in stay.dates_within(binding, released) {
                by_column.entry(at).or_default().extend(run.rows.clone());
            }
        }
        for (at, own) in by_column.into_iter().filter(|(at, _)| !self.echoes.contains(at)) {
            empty(own.into_iter(), at, binding, rows, done);
        }
    }
}

impl ColumnLabels {
    /// The new text of a record; `None` if it is unchanged.
    pub(super) fn get(&self, record: usize) -> Option<&str> {
        self.texts.get(*self.codes.get(record)? as usize).map(String::as_str)
    }
}

/// Neighbouring records with one recoded stay.
struct StayRun {
    rows: Range<usize>,
    /// The new length; `None` if it is hidden.
    days: Option<i32>,
}

/// Empties the cells of these records in one column.
fn empty(
    records: impl Iterator<Item = usize>,
    at: usize,
    binding: &Binding,
    rows: &ColumnBlock,
    done: &mut TransformedBlock,
) {
    let text = filler(binding, at);
    done.overwrite_by_code(rows, at, records.map(|row| (row, 0)), |_| text);
}

/// What an emptied cell holds. A column that the source's types require cannot be empty.
pub(super) fn filler(binding: &Binding, at: usize) -> &'static str {
    let table = binding.model.as_ref().map(|model| &model.table).filter(|table| table.keep_types);
    match table.map(|table| &table.columns[at]).filter(|column| column.required) {
        None => "",
        Some(_) if dates::columns(binding).any(|date| date == at) => NO_DATE,
        Some(column) if matches!(column.value_type, ValueType::Text | ValueType::Category) => {
            SUPPRESSED
        }
        Some(_) => "0",
    }
}
