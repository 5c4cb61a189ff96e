//! Applies a [`Binding`] to one block of records of any format.

use std::borrow::Cow;

use medveil_columns::EncodedColumn;
use medveil_decisions::Emptied;
use medveil_deid_core::action::Reads;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::plan::Invalid;
use medveil_deid_core::study::LazyRecords;
use medveil_treatment::{BoundColumn, Fate};

use crate::bind::Binding;
use crate::block::{ColumnBlock, NewValue, TextRows};
use crate::implied_ages::telling_ages;
use crate::kernel::{ActionInput, BlockPatients};
use crate::transformed::{CellDecision, TransformedBlock};
use crate::watch::{is_watched, rows_with_identifiers};

/// Whether a record has no value. Spreadsheets write only delimiters for rows that were cleared. In
/// a table of one column, an empty cell is an ordinary missing value.
pub(super) fn is_empty(rows: &impl TextRows, row: usize, columns: usize) -> bool {
    columns > 1 && (0..columns).all(|c| is_blank(rows.text(row, c)))
}

/// Whether each row is skipped or [empty](is_empty).
fn empty_rows(rows: &ColumnBlock, columns: usize, skipped: &[bool]) -> Vec<bool> {
    // A single column without blank cells settles it for the whole block.
    let mut candidates = Vec::from_iter(rows.columns.iter().take(columns));
    candidates.sort_by_key(|column| column.value_count());
    let filled = candidates.iter().find(|it| it.value_count() > 1 && it.empty_cells() == 0);
    if filled.is_some_and(|column| column.rows_where(&mut is_blank).is_empty()) {
        return skipped.to_vec();
    }
    (0..rows.rows()).map(|row| skipped[row] || is_empty(rows, row, columns)).collect()
}

#[inline]
fn is_blank(cell: &str) -> bool {
    // Most cells begin with a letter or digit. `trim` is slow, so it only sees the others.
    !cell.starts_with(|c: char| c.is_ascii_graphic()) && cell.trim().is_empty()
}

/// The part of a block on which a pass runs the actions. The rest stays raw, so only the result for
/// [all](BlockSelection::ALL) may be written.
#[derive(Clone, Copy)]
pub(super) struct BlockSelection<'a> {
    pub(super) columns: &'a dyn Fn(usize) -> bool,
    /// The rows that count as empty. It may be shorter than the block.
    pub(super) skipped: &'a [bool],
}

impl BlockSelection<'_> {
    pub(super) const ALL: BlockSelection<'static> =
        BlockSelection { columns: &|_| true, skipped: &[] };
}

/// A result for fewer rows is computed again rather than cached, unless it is a cleaned text.
const FEWEST_CACHED_ROWS: usize = 256;

/// Applies the actions to a block. Errors count the table's records from 1.
pub(super) fn transform(
    binding: &Binding,
    invalid: Invalid,
    rows: &ColumnBlock,
    records: &LazyRecords<'_>,
    BlockSelection { columns: is_selected, skipped }: BlockSelection<'_>,
) -> Result<TransformedBlock, TableError> {
    let width = binding.columns.len();
    let is_skipped = |row: usize| skipped.get(row) == Some(&true);
    let mut all_skipped = skipped.to_vec();
    all_skipped.resize(rows.rows(), false);
    let mut done = TransformedBlock {
        columns: std::iter::repeat_with(|| None).take(width).collect(),
        dropped: binding.excluded_rows(&rows.columns),
        empty: empty_rows(rows, width, &all_skipped),
        skipped: all_skipped,
        invalid: vec![0; width],
        decisions: Vec::new(),
        refused: vec![None; width],
        followed: 0,
        first_ages: Vec::new(),
    };
    // Rows are selected by the source's values, before any action and in every pass.
    let unselected = binding.unselected_rows(&rows.columns).into_iter();
    let unselected = unselected.chain(rows.unselected.iter().copied());
    unselected.filter(|row| !is_skipped(*row)).for_each(|row| done.dropped[row] = true);

    // Each distinct patient is looked up once: first by the tables' joins, then in all formats.
    let link = binding.subject.map(|column| &rows.columns[column]);
    let links = link.into_iter().flat_map(EncodedColumn::values);
    let numbers: Vec<Cow<'_, str>> = links.map(|cell| binding.number_of(cell)).collect();
    let ids = numbers.iter().map(|number| match &**number {
        "" => None,
        number => Some(binding.canonical(number).unwrap_or(number)),
    });
    let subjects = link.map(|link| BlockPatients { codes: link.codes(), ids: ids.collect() });
    let codes = link.map_or(&[][..], EncodedColumn::codes);
    let patients: Vec<&str> = codes.iter().map(|code| &*numbers[*code as usize]).collect();

    let record_number = |row: usize| rows.origin.first + row as u64 + 1;
    let mut failures = Vec::new();
    for (at, column) in binding.columns.iter().enumerate().filter(|(at, _)| is_selected(*at)) {
        let Fate::Apply { action, transform, .. } = &column.fate else {
            keep_or_drop(binding, rows, at, &patients, records, &mut done);
            continue;
        };
        let reads_context = transform.reads() > Reads::Value;
        let apply = |skipped| {
            if transform.asks_who() {
                tell(binding, rows, records);
            }
            let model = binding.model.as_ref();
            let input = ActionInput {
                column: &rows.columns[at],
                substitutes: model
                    .and_then(|model| model.inputs(at, column.change(), &rows.columns)),
                patients: subjects.as_ref().filter(|_| reads_context),
                records,
                skipped,
            };
            input.apply(&**transform, invalid)
        };
        // Pseudonyms are never cached: their actions count those that they give.
        let is_cached = reads_context
            && !column.change().is_token()
            && (rows.rows() >= FEWEST_CACHED_ROWS || transform.asks_who());
        let result = match &rows.cache {
            Some(cache) if is_cached => cache.get_or_compute(at, || apply(&[]))?,
            _ => apply(skipped),
        };
        if let Some((refusal, row)) = result.failure {
            let trouble = match refusal.stops() {
                true => Trouble::Undecided(refusal),
                false => Trouble::Value { action, refusal },
            };
            let name = &column.finding.name;
            failures.push(TableError::at_cell(record_number(row), at + 1, name, trouble));
            continue;
        }
        let mut telling = match &binding.model {
            Some(model) => telling_ages(model, at, rows, &patients, records),
            None => Vec::new(),
        };
        telling.retain(|row| {
            !is_skipped(*row) && !matches!(result.column.get(*row), NewValue::Removed)
        });
        result.dropped.into_iter().for_each(|row| done.dropped[row] = true);
        done.refused[at] = result.refused.map(|(refusal, row)| (refusal, record_number(row)));
        done.invalid[at] = result.invalid;
        done.columns[at] = Some(result.column);
        let cleaned = result.cleaned.into_iter();
        done.decisions
            .extend(cleaned.map(|(row, passes)| (row, at, CellDecision::Cleaned(passes))));
        done.empty_cells(at, telling, Emptied::Action);
    }
    failures.into_iter().min_by_key(|error| error.place.row).map_or(Ok(done), Err)
}

/// Handles a column without an action. One that is kept loses the cells that do not belong there.
fn keep_or_drop(
    binding: &Binding,
    rows: &ColumnBlock,
    at: usize,
    patients: &[&str],
    records: &LazyRecords<'_>,
    done: &mut TransformedBlock,
) {
    if !is_watched(&binding.columns[at]) {
        return;
    }
    let Some((screen, model)) = binding.screen.as_ref().zip(binding.model.as_ref()) else {
        let found = rows_with_identifiers(rows, at, binding.watched[at]);
        return done.empty_cells(at, found, Emptied::Screened);
    };
    let canonical = |number: &str| binding.canonical(number);
    for (row, text, decision) in screen.column(&canonical, model, at, rows, patients, records) {
        done.decide((row, at), &text, decision);
    }
}

/// Tells each record whom it names, for texts that may name them again.
fn tell(binding: &Binding, rows: &ColumnBlock, records: &LazyRecords<'_>) {
    let names = |column: &BoundColumn| {
        let kind = column.finding.kind?;
        (kind.class() == Class::DirectIdentifier
            || kind == Kind::BirthDate
            || kind == Kind::Employer)
            .then_some(kind)
    };
    let columns: Vec<(usize, Kind)> = binding
        .columns
        .iter()
        .enumerate()
        .filter_map(|(at, column)| Some((at, names(column)?)))
        .collect();
    for (row, record) in records.iter().enumerate() {
        let said = columns.iter().map(|(column, kind)| (*kind, rows.text(row, *column)));
        record.tell(|| {
            said.filter(|(_, text)| !text.is_empty())
                .map(|(kind, text)| (kind, text.to_owned()))
                .collect()
        });
    }
}
