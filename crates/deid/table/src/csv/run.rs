//! Runs a plan over CSV files.

use std::io::{Read, Write};
use std::path::Path;

use medveil_deid_core::csv::block::Block;
use medveil_deid_core::csv::blocks::RawBlock;
use medveil_deid_core::csv::dialect::Dialect;
use medveil_deid_core::csv::write::write_field;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::Job;
use medveil_deid_core::merkle;
use medveil_deid_core::merkle::{Hash, leaf};
use medveil_deid_core::order::{Order, Outgoing};
use medveil_deid_core::study::Prf;

use super::cached::CsvContent;
use super::formulas;
use super::open::{OpenCsv, open};
use super::reader::CsvReader;
use super::records::RecordWriter;
use crate::bind::Binding;
use crate::block::BlockOrigin;
use crate::checked::TreatedTable;
use crate::generalise::Generalisation;
use crate::outcome::{Protection, TableOutcome};
use crate::parquet::values::ColumnTypes;
use crate::pass::BoundTable;
use crate::release::{BlockExecutor, UTILITY_ROWS};
use crate::shared_facts::Terms;
use crate::summary::TableSummary;
use crate::survey::survey_release;
use crate::{column_kinds, generalise, local};

/// Makes the first pass over a CSV file whose plan asks for a search. The result says how to
/// generalise the file after its rules. It is `None` if the plan asks for no search. `folder` has
/// the plan's hierarchy files.
///
/// # Errors
/// The first fault in source order, with its place; a hierarchy that does not fit.
pub(super) fn search(
    input: impl CsvContent<Bytes: Send>,
    terms: &Terms<'_>,
    folder: Option<&Path>,
    job: &Job<'_>,
) -> Result<Option<Generalisation>, TableError> {
    if terms.plan.recodes_locally() {
        return local::search::<CsvReader<_>>(input, terms, folder, job);
    }
    let job = &Job { hints: job.hints.with(terms.plan), ..*job };
    let mut table = BoundTable::<CsvReader<_>>::open(input, terms, job)?;
    let Some(focus) = generalise::focus(terms.plan, &table.binding) else { return Ok(None) };
    let survey = survey_release(&mut table, terms, &focus, true, job)?;
    Generalisation::search(terms, &table.binding, &focus, &survey, folder, job)
}

/// Opens a table's plan: the decision for every column.
pub(super) fn bind<R: Read>(
    opened: &mut OpenCsv<R>,
    terms: &Terms<'_>,
) -> Result<Binding, TableError> {
    let mut binding = column_kinds::bind(&*opened, terms)?;
    let delimiter = opened.dialect.delimiter;
    opened.reading()?.following(&binding, delimiter).wrap_actions(&mut binding, terms.study)?;
    Ok(binding)
}

/// What the plan requires of a CSV file of `size` bytes.
pub(super) fn treat(
    input: impl CsvContent,
    size: u64,
    terms: &Terms<'_>,
    job: &Job<'_>,
) -> Result<TreatedTable, TableError> {
    let mut opened = open(input, &Job { hints: job.hints.with(terms.plan), ..*job })?;
    let mut treatment = column_kinds::treat(&opened, terms)?;
    let delimiter = opened.dialect.delimiter;
    opened.reading()?.following(&treatment, delimiter).wrap_actions(&mut treatment, terms.study)?;
    Ok(TreatedTable { treatment, order: order(terms, size), types: ColumnTypes::default() })
}

fn order(terms: &Terms<'_>, size: u64) -> Option<Order> {
    terms.plan.shuffles().then(|| Order::new(&terms.keys.noise, size))
}

/// Describes a table by its first records.
pub(super) fn look(
    input: impl CsvContent,
    terms: &Terms<'_>,
    job: &Job<'_>,
) -> Result<TableSummary, TableError> {
    let job = &Job { hints: job.hints.with(terms.plan), ..*job };
    let mut opened = open(input, job)?;
    let binding = bind(&mut opened, terms)?;
    let Some(raw) = &opened.first else { return Ok(TableSummary::default()) };
    let block = Block::parse(raw, &opened.dialect, Some(opened.names.len()))?;
    Ok(TableSummary::new(&binding, &block))
}

/// De-identifies one CSV file of `size` bytes, and generalises it by the result of its [search].
///
/// # Errors
/// The first fault in source order, with its place. The output is incomplete then, and the caller
/// must throw it away.
pub(super) fn deidentify<C: CsvContent<Bytes: Send>>(
    input: C,
    size: u64,
    output: &mut dyn Write,
    terms: &Terms<'_>,
    protection: Protection<'_>,
    job: &Job<'_>,
) -> Result<TableOutcome, TableError> {
    let Terms { plan, study, keys, beside } = *terms;
    let Protection { generalisation, ties } = protection;
    let job = &Job { hints: job.hints.with(plan), ..*job };
    let mut opened = open(input, job)?;
    let dialect = opened.dialect;
    let mut binding = bind(&mut opened, terms)?;
    if let Some(generalisation) = &generalisation {
        generalisation.chosen.mark(&mut binding);
    }
    let spec = binding.spec(utility_stride(&opened, size));
    let order = order(terms, size);
    let mut outgoing = Outgoing::new(output, study.suite());
    if order.is_some() {
        // The output is about as long as the input.
        outgoing = outgoing.shuffled(size, job.memory, beside.scratch);
    }
    outgoing.head(&b"\xef\xbb\xbf"[..dialect.mark_len()], None).map_err(write_error)?;
    if let Some(header) = &opened.header {
        let new = new_header(header, &opened, &binding, terms)?;
        outgoing.head(&new, Some(leaf(&keys.output_leaves, &new))).map_err(write_error)?;
    }

    let chosen = generalisation.as_ref().map(|found| &found.chosen);
    let (executor, assessor) = BlockExecutor::new(terms, &binding, (chosen, ties), spec, order);
    let header_leaf = opened.header.as_ref().map(|header| leaf(&keys.input_leaves, header));
    let mut totals = executor.totals(assessor, header_leaf, beside);
    let missing_end = if executor.order.is_some() { line_end(&opened)? } else { Vec::new() };
    let writer = RecordWriter { binding: &binding, dialect, missing_end: &missing_end };
    let mut reader = CsvReader::<C>(opened);
    let other_rows = totals.release(
        &mut reader,
        (terms, job),
        |source| {
            let escape = |rows: &_, done: &mut _| formulas::check(terms, &binding, rows, done);
            let (done, figures) = executor.apply(&source, true, escape)?;
            let records = writer.write(&source, &done);
            Ok(((records.leaves(&keys.output_leaves), records), figures))
        },
        |(leaves, records), ranks| {
            outgoing.records(&records.bytes, &records.ends, &leaves, ranks).map_err(write_error)
        },
    )?;
    drop(executor);

    let CsvReader(opened) = reader;
    let finish = || outgoing.finish_on(job.threads).map_err(write_error);
    let head = dialect.mark_len() + opened.header.as_ref().map_or(0, Vec::len);
    let input = (opened.describe_with(other_rows), head as u64 + totals.bytes);
    totals.into_outcome(input, finish, (binding, generalisation), job)
}

/// The stride of the rows that feed the utility figures: 1 for small tables.
fn utility_stride<R: Read>(opened: &OpenCsv<R>, size: u64) -> u64 {
    let Some(first) = &opened.first else { return 1 };
    let records = memchr::memchr_iter(b'\n', &first.bytes).count().max(1) as u64;
    (size / (first.bytes.len() as u64 / records).max(1) / UTILITY_ROWS).max(1)
}

fn new_header<R: Read>(
    header: &[u8],
    opened: &OpenCsv<R>,
    binding: &Binding,
    terms: &Terms<'_>,
) -> Result<Vec<u8>, TableError> {
    let raw = RawBlock::of_record(header);
    let block = Block::parse(&raw, &opened.dialect, Some(opened.names.len()))?;
    let mut out = Vec::with_capacity(header.len());
    let released = (0..binding.columns.len()).filter(|c| binding.is_written(*c));
    for (i, c) in released.enumerate() {
        if i > 0 {
            out.push(opened.dialect.delimiter);
        }
        let appended = (c >= opened.names.len()).then(|| binding.columns[c].finding.name.clone());
        let name = appended.as_deref().unwrap_or_else(|| block.text(0, c));
        match formulas::header(terms, name).or(appended) {
            Some(name) => write_field(&name, &opened.dialect, false, &mut out),
            None => out.extend_from_slice(block.raw_field(0, c)),
        }
    }
    out.extend_from_slice(block.line_end(0));
    Ok(out)
}

/// The line end of the file. A last record without one gets it when records change their order.
fn line_end<R: Read>(opened: &OpenCsv<R>) -> Result<Vec<u8>, TableError> {
    let end_of = |bytes: &[u8]| match bytes {
        [.., b'\r', b'\n'] => b"\r\n".to_vec(),
        _ => b"\n".to_vec(),
    };
    let first = opened.first.as_ref().filter(|_| opened.header.is_none());
    let first = first
        .map(|raw| Block::parse(raw, &opened.dialect, Some(opened.names.len())))
        .transpose()?;
    let header = opened.header.as_deref();
    let first = first.as_ref().filter(|block| block.records() > 0).map(|block| block.record(0));
    Ok(end_of(header.or(first).unwrap_or_default()))
}

pub(super) fn leaves_of(block: &Block<'_>, key: &Prf) -> Vec<Hash> {
    merkle::leaves(key, (0..block.records()).map(|r| block.record(r)))
}

/// Splits a block into fields. An error names its column.
pub(super) fn parse<'a>(
    raw: &'a RawBlock,
    dialect: &Dialect,
    names: &[String],
) -> Result<Block<'a>, TableError> {
    Block::parse(raw, dialect, Some(names.len())).map_err(|mut error| {
        if let Some((number, name)) = &mut error.place.column {
            *name = names.get(*number - 1).cloned().unwrap_or_default();
        }
        error
    })
}

pub(super) fn origin(raw: &RawBlock, dialect: &Dialect) -> BlockOrigin {
    let header_rows = u64::from(dialect.header);
    BlockOrigin {
        first: raw.first_record - header_rows,
        other_rows: raw.skipped + header_rows,
        gaps: raw.gaps.clone(),
        bytes: raw.bytes.len() as u64,
    }
}

pub(super) fn write_error(error: std::io::Error) -> TableError {
    TableError::new(Trouble::Write(error))
}
