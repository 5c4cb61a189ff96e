//! The second pass: writes the labels of a local recoding into the records.

use std::collections::BTreeMap;
use std::ops::Range;

use medveil_deid_core::assess::SUPPRESSED;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_recoding::labels::{TableLabels, UNCHANGED};
use medveil_recoding::spill::StoredCodes;
use medveil_schema::ValueType;
use medveil_treatment::labels::NO_DATE;

use super::dates;
use super::runs::{RunTexts, runs};
use super::stay::StayColumns;
use crate::bind::Binding;
use crate::block::ColumnBlock;
use crate::recoding::timeline::move_dates;
use crate::transformed::TransformedBlock;

/// Tells the binding which columns change, and which form the classes.
pub(super) fn mark(labels: &TableLabels, binding: &mut Binding) {
    for column in &labels.columns {
        let stay = StayColumns::find(binding).filter(|_| column.is_stay);
        for at in stay.iter().flat_map(StayColumns::columns).chain([column.at]) {
            binding.columns[at].level = 1;
            binding.typed.extend(column.keeps_type.then_some(at));
        }
    }
    let moved = dates::columns(binding).filter(|_| labels.timelines.is_some());
    for at in moved.chain(labels.left_out.iter().chain(&labels.echoes).copied()).collect::<Vec<_>>()
    {
        binding.columns[at].level = 1;
        binding.typed.push(at);
    }
    let dropped = |at: &usize| !binding.treatment.columns[*at].released();
    binding.quasi_identifiers.retain(dropped);
    binding.quasi_identifiers.extend(&labels.quasi_identifiers);
    binding.quasi_identifiers.sort_unstable();
    if labels.quasi_identifiers.is_empty() {
        binding.quasi_identifiers.clear();
    }
}

/// Recodes a block after its actions. `first` is the number of its first record, from 0.
pub(super) fn apply(
    labels: &TableLabels,
    binding: &Binding,
    rows: &ColumnBlock,
    done: &mut TransformedBlock,
    first: u64,
) -> Result<(), TableError> {
    let start = (first - labels.first) as usize;
    let wanted = Vec::from_iter((0..rows.rows()).filter(|row| !done.skipped[*row]));
    for column in &labels.columns {
        let read = |all: &StoredCodes| all.read(column.at, first..first + rows.rows() as u64);
        let stored = labels.stored.as_ref().map(read).transpose()?;
        let codes = stored.as_deref().or_else(|| column.codes.get(start..start + rows.rows()));
        let codes = codes.ok_or_else(|| TableError::new(Trouble::Changed))?;
        if !column.first_ages.is_empty() {
            let ages = codes.iter().map(|code| column.first_ages.get(code).cloned());
            done.first_ages.push((column.at, ages.collect()));
        }
        if let Some(stay) = StayColumns::find(binding).filter(|_| column.is_stay) {
            let stays = recoded_stays(labels, &stay, (codes, &column.texts), (binding, rows, done));
            write_stays(labels, &stay, &stays, binding, rows, done);
            continue;
        }
        let labelled = wanted.iter().filter(|row| codes[**row] != UNCHANGED);
        let cells = labelled.map(|row| (*row, codes[*row] as usize));
        done.overwrite_by_code(rows, column.at, cells, |code| &column.texts[code]);
    }
    let from = labels.omitted.partition_point(|record| u64::from(*record) < first);
    let omitted = labels.omitted[from..].iter().map(|record| *record as usize - first as usize);
    omitted.take_while(|row| *row < rows.rows()).for_each(|row| done.dropped[row] = true);
    if let Some(timelines) = &labels.timelines {
        move_dates(timelines, binding, rows, done, &labels.echoes);
    }
    for &at in &labels.left_out {
        let is_filled =
            |row: &usize| !done.dropped[*row] && !done.released(binding, rows, *row, at).is_empty();
        let filled = Vec::from_iter(wanted.iter().copied().filter(is_filled));
        empty(filled.into_iter(), at, binding, rows, done);
    }
    Ok(())
}

/// The runs of records that have the same dates and the same label for their stay.
fn recoded_stays(
    labels: &TableLabels,
    stay: &StayColumns,
    (codes, texts): (&[u32], &[String]),
    (binding, rows, done): (&Binding, &ColumnBlock, &TransformedBlock),
) -> Vec<StayRun> {
    let mut columns = Vec::from_iter(dates::columns(binding).chain(stay.columns()));
    columns.extend(&labels.echoes);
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
    labels: &TableLabels,
    stay: &StayColumns,
    stays: &[StayRun],
    binding: &Binding,
    rows: &ColumnBlock,
    done: &mut TransformedBlock,
) {
    if labels.timelines.is_some() {
        let hidden = stays.iter().filter(|run| run.days.is_none());
        empty_within(labels, stay, hidden, binding, rows, done);
    }
    for &at in &labels.echoes {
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
    labels: &TableLabels,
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
    for (at, own) in by_column.into_iter().filter(|(at, _)| !labels.echoes.contains(at)) {
        empty(own.into_iter(), at, binding, rows, done);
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
