//! Runs a plan over CSV files.

use std::io::{Read, Write};
use std::path::Path;

use medveil_deid_core::action::Refusal;
use medveil_deid_core::assess::{Assessment, Assessor, Followed, Part, Spec};
use medveil_deid_core::csv::block::Block;
use medveil_deid_core::csv::blocks::RawBlock;
use medveil_deid_core::csv::dialect::Dialect;
use medveil_deid_core::csv::write::write_field;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::job::{Counts, Job, Side};
use medveil_deid_core::merkle::{Builder, Hash, leaf};
use medveil_deid_core::order::{Order, Outgoing};
use medveil_deid_core::persons::Persons;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::{Prf, Study};
use medveil_deid_core::{merkle, pipeline};

use super::formulas;
use super::look::detect_columns;
use super::open::{Opened, open};
use super::reader::CsvReader;
use super::records::RecordWriter;
use crate::alike::{Beside, Look, Terms, left_out};
use crate::bind::Binding;
use crate::contributions::Contributions;
use crate::execute::transform;
use crate::generalise::Generalisation;
use crate::linkage::{Follow, patient_columns};
use crate::outcome::{Protection, TableOutcome};
use crate::survey::{Survey, SurveyPart};
use crate::trial::sample_block;
use crate::{contributions, execute, generalise, local};

/// The number of rows that feed the utility figures of a large table.
const UTILITY_ROWS: u64 = 50_000;

/// Makes the first pass over a CSV file whose plan asks for a search. The result says how to
/// generalise the file after its rules. It is `None` if the plan asks for no search. `folder` has
/// the plan's hierarchy files.
///
/// # Errors
/// The first fault in source order, with its place; a hierarchy that does not fit.
pub fn search(
    input: impl Read + Send,
    plan: &Plan,
    study: &Study,
    keys: &FileKeys,
    folder: Option<&Path>,
    job: &Job<'_>,
) -> Result<Option<Generalisation>, TableError> {
    search_in(input, &Terms { plan, study, keys, beside: Beside::default() }, folder, job)
}

/// Like [`search`], for a table of a run that knows facts from the other tables.
///
/// # Errors
/// Those of [`search`].
pub(super) fn search_in(
    input: impl Read + Send,
    terms: &Terms<'_>,
    folder: Option<&Path>,
    job: &Job<'_>,
) -> Result<Option<Generalisation>, TableError> {
    let Terms { plan, keys, .. } = *terms;
    if plan.recodes_locally() {
        return local::search::<CsvReader<_>>(input, terms, folder, job);
    }
    let job = &Job { hints: job.hints.with(plan), ..*job };
    let mut opened = open(input, job)?;
    let dialect = opened.dialect;
    let binding = bind(&mut opened, terms)?;
    let Some(focus) = generalise::focus(plan, &binding) else { return Ok(None) };
    let columns = opened.names.len();
    let header_rows = u64::from(dialect.header);
    let mut survey = Survey::new(&focus, &binding);
    pipeline::run(
        job.width(),
        || opened.next_block(job),
        |raw: RawBlock| {
            let size = raw.bytes.len() as u64;
            let block = Block::parse(&raw, &dialect, Some(columns))
                .map_err(|error| name_column(error, &binding))?;
            let leaves = leaves_of(&block, &keys.input_leaves);
            let first = block.first_record - header_rows;
            let records = keys.noise.records(first, &leaves);
            let mut done =
                transform(&binding, plan.head.invalid, &block, &records, block.first_record + 1)
                    .map_err(|error| block.locate(error))?;
            done.drop_empty();
            if let Some(alike) = terms.beside.alike {
                alike.apply(terms, &binding, &block, first, &mut done);
            }
            Ok((SurveyPart::new(&focus, &binding, &block, &done, block.first_row()), size))
        },
        |(part, size)| {
            (job.progress)(size);
            survey.absorb(part)
        },
    )?;
    Generalisation::search(terms, &binding, &focus, &survey.finish(), folder, job)
}

/// Opens a table's plan: the decision for every column.
pub(super) fn bind<R: Read>(
    opened: &mut Opened<R>,
    terms: &Terms<'_>,
) -> Result<Binding, TableError> {
    let findings = detect_first(opened, terms.keys)?;
    let mut binding = Binding::in_run(terms, findings)?;
    opened.reading()?.wrap_actions(&mut binding, terms)?;
    Ok(binding)
}

/// Describes a table by its first records.
pub(super) fn look(input: impl Read, terms: &Terms<'_>, job: &Job<'_>) -> Result<Look, TableError> {
    let job = &Job { hints: job.hints.with(terms.plan), ..*job };
    let mut opened = open(input, job)?;
    let binding = bind(&mut opened, terms)?;
    let Some(raw) = &opened.first else { return Ok(Look::default()) };
    Ok(Look::new(&binding, &Block::parse(raw, &opened.dialect, Some(opened.names.len()))?))
}

/// De-identifies one CSV file, and generalises it by the result of its [search]. A release that
/// changes the order of its records is held in memory.
/// [`TableFormat::deidentify`](crate::TableFormat::deidentify) bounds that memory.
///
/// # Errors
/// The first fault in source order, with its place. The output is incomplete then, and the caller
/// must throw it away.
#[expect(clippy::too_many_arguments, reason = "the arguments are unrelated")]
pub fn deidentify(
    input: impl Read + Send,
    size: Option<u64>,
    output: &mut dyn Write,
    plan: &Plan,
    study: &Study,
    keys: &FileKeys,
    protection: Protection<'_>,
    job: &Job<'_>,
) -> Result<TableOutcome, TableError> {
    let terms = Terms { plan, study, keys, beside: Beside::default() };
    deidentify_in(input, size, output, &terms, protection, job)
}

/// Like [`deidentify`], for a table of a run. It knows facts from the other tables, and has
/// temporary files for data that does not fit into memory.
///
/// # Errors
/// Those of [`deidentify`].
pub(super) fn deidentify_in(
    input: impl Read + Send,
    size: Option<u64>,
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
    if beside.alike.is_some_and(|alike| alike.is_plain(beside.file)) {
        opened.trust();
    }
    let mut binding = bind(&mut opened, terms)?;
    if let Some(generalisation) = &generalisation {
        generalisation.chosen.mark(&mut binding);
    }
    let binding = binding;
    let follow = ties.and_then(|ties| Follow::new(&binding, ties));
    let mut persons = follow.as_ref().map(Follow::persons);
    let mut contributions = (beside.counted && binding.patient.is_some()).then(Contributions::new);
    let spec = binding.spec(utility_stride(&opened, size));
    let columns = opened.names.len();

    let mut tree = Builder::new(study.suite());
    let mut outgoing = Outgoing::new(output, study.suite());
    let order = plan.shuffles().then(|| Order::new(&keys.noise, size.unwrap_or(0)));
    if order.is_some() {
        // The output is about as long as the input.
        outgoing = outgoing.shuffled(size.unwrap_or(u64::MAX >> 1), job.memory, beside.scratch);
    }
    let mut records_in = 0;
    let mut bytes_in = dialect.mark_len() as u64;
    outgoing.head(&b"\xef\xbb\xbf"[..dialect.mark_len()], None).map_err(write_error)?;
    if let Some(header) = &opened.header {
        let new = new_header(header, &opened, &binding, terms)?;
        tree.push(leaf(&keys.input_leaves, header));
        outgoing.head(&new, Some(leaf(&keys.output_leaves, &new))).map_err(write_error)?;
        bytes_in += header.len() as u64;
    }

    let mut assessor = Assessor::new(spec.clone());
    let run = Run {
        terms,
        binding: &binding,
        generalisation: generalisation.as_ref(),
        follow: follow.as_ref(),
        spec: &spec,
        followed: assessor.followed(),
        dialect: &dialect,
        order: order.as_ref(),
        line_end: line_end(&opened)?,
    };
    let mut counts = vec![Counts::default(); columns];
    let mut refused = vec![None; columns];
    let mut dropped_records = Vec::new();
    let (mut follows, mut left_out) = (0, Vec::new());
    pipeline::run(
        job.width(),
        || opened.next_block(job),
        |raw| {
            let block = Block::parse(&raw, &dialect, Some(columns))
                .map_err(|error| name_column(error, &binding))?;
            run.process(&block).map_err(|error| block.locate(error))
        },
        |done: BlockResult| {
            tree.extend(&done.leaves_in);
            dropped_records.extend(done.dropped);
            follows += done.followed;
            left_out.extend(done.left_out);
            records_in += done.leaves_in.len() as u64;
            bytes_in += done.bytes_in;
            counts.iter_mut().zip(&done.counts).for_each(|(total, part)| *total += *part);
            refused.iter_mut().zip(done.refused).for_each(|(first, next)| *first = first.or(next));
            assessor.absorb(done.part);
            if let Some(contributions) = &mut contributions {
                contributions.extend(done.patients);
            }
            if let (Some(persons), Some(part)) = (&mut persons, done.persons) {
                persons.absorb(part)?;
            }
            (job.progress)(done.bytes_in);
            outgoing
                .records(&done.out, &done.ends, &done.leaves_out, &done.ranks)
                .map_err(write_error)
        },
    )?;
    let written = outgoing.finish().map_err(write_error)?;
    let patients = patient_columns(&binding);
    Ok(TableOutcome {
        format: opened.describe(),
        columns: binding.columns.into_iter().zip(counts).collect(),
        refused,
        input: Side::new(&tree, records_in, bytes_in),
        dropped: records_in - written.records,
        output: written,
        dropped_records,
        assessment: Assessment { followed: follows, ..assessor.finish() },
        left_out,
        search: generalisation.map(Generalisation::into_result),
        patients,
        most_records: contributions.map(|contributions| contributions.most()),
        persons: persons.map(Persons::complete),
    })
}

/// Detects the kinds of the columns from the first records, unless they are known.
fn detect_first<R: Read>(
    opened: &Opened<R>,
    keys: &FileKeys,
) -> Result<Vec<ColumnFinding>, TableError> {
    let mut findings = detect_columns(opened, &|_| true)?;
    keys.use_known_kinds(&mut findings);
    Ok(findings)
}

/// The stride of the rows that feed the utility figures: 1 for small tables.
fn utility_stride<R: Read>(opened: &Opened<R>, size: Option<u64>) -> u64 {
    let Some(first) = &opened.first else { return 1 };
    let records = memchr::memchr_iter(b'\n', &first.bytes).count().max(1) as u64;
    match size {
        Some(size) => (size / (first.bytes.len() as u64 / records).max(1) / UTILITY_ROWS).max(1),
        // A stream of unknown length. One row in 16 is enough for any long one.
        None => 16,
    }
}

fn new_header<R: Read>(
    header: &[u8],
    opened: &Opened<R>,
    binding: &Binding,
    terms: &Terms<'_>,
) -> Result<Vec<u8>, TableError> {
    let raw = RawBlock::of_record(header);
    let block = Block::parse(&raw, &opened.dialect, Some(opened.names.len()))?;
    let mut out = Vec::with_capacity(header.len());
    let released = (0..binding.columns.len()).filter(|c| binding.columns[*c].released());
    for (i, c) in released.enumerate() {
        if i > 0 {
            out.push(opened.dialect.delimiter);
        }
        match formulas::header(terms, block.text(0, c)) {
            Some(name) => write_field(&name, &opened.dialect, false, &mut out),
            None => out.extend_from_slice(block.raw_field(0, c)),
        }
    }
    out.extend_from_slice(block.line_end(0));
    Ok(out)
}

/// The line end of the file. A last record without one gets it when records change their order.
fn line_end<R: Read>(opened: &Opened<R>) -> Result<Vec<u8>, TableError> {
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

/// The result for a block.
struct BlockResult {
    out: Vec<u8>,
    /// The end of each record in `out`. `ranks` has their ranks if the records change their order.
    ends: Vec<usize>,
    ranks: Vec<u128>,
    leaves_in: Vec<Hash>,
    leaves_out: Vec<Hash>,
    counts: Vec<Counts>,
    refused: Vec<Option<(Refusal, u64)>>,
    part: Part,
    persons: Option<Persons>,
    /// The patients of the released records, if they are counted.
    patients: Vec<(u64, u32)>,
    /// The numbers of the dropped records, if the caller needs them.
    dropped: Vec<u64>,
    /// The number of records that were dropped because another table left out their person or
    /// visit. `left_out` has the persons or visits that this table leaves out by its own rules.
    followed: u64,
    left_out: Vec<u64>,
    bytes_in: u64,
}

pub(super) fn leaves_of(block: &Block<'_>, key: &Prf) -> Vec<Hash> {
    merkle::leaves(key, (0..block.records()).map(|r| block.record(r)))
}

/// The inputs for every block of a run.
struct Run<'a> {
    terms: &'a Terms<'a>,
    binding: &'a Binding,
    generalisation: Option<&'a Generalisation>,
    follow: Option<&'a Follow<'a>>,
    spec: &'a Spec,
    followed: Followed,
    dialect: &'a Dialect,
    order: Option<&'a Order>,
    line_end: Vec<u8>,
}

impl Run<'_> {
    fn process(&self, block: &Block<'_>) -> Result<BlockResult, TableError> {
        let n = block.records();
        let Terms { plan, keys, beside, .. } = *self.terms;
        let first_record = block.first_record - u64::from(self.dialect.header);
        let leaves_in = leaves_of(block, &keys.input_leaves);
        let records = keys.noise.records(first_record, &leaves_in);
        let first_row = block.first_record + 1;
        let mut done = transform(self.binding, plan.head.invalid, block, &records, first_row)?;
        done.drop_empty();
        if let Some(alike) = beside.alike {
            alike.apply(self.terms, self.binding, block, first_record, &mut done);
        }
        if let Some(generalisation) = self.generalisation {
            generalisation.chosen.apply(self.binding, block, &mut done, first_record, first_row)?;
        }
        formulas::check(self.terms, self.binding, block, first_record, &mut done);
        let people = execute::people(self.binding, block);
        let known = (people.as_slice(), &done);
        let part =
            execute::assess(self.spec, &self.followed, self.binding, block, known, first_record);
        if let Some(trial) = self.terms.study.workload() {
            sample_block(trial, self.binding, block, &done, first_record);
        }
        let persons = self.follow.map(|follow| follow.block(self.binding, block, &records, &done));
        let patients = match beside.counted {
            true => contributions::released(&people, &done),
            false => Vec::new(),
        };

        let bytes_in: usize = (0..n).map(|r| block.record(r).len()).sum();
        let mut out = Vec::with_capacity(bytes_in + bytes_in / 8);
        let (mut ends, mut ranks) = (Vec::with_capacity(n), Vec::new());
        let writer = RecordWriter::new(self.binding, block, &done, self.dialect);
        for r in (0..n).filter(|r| !done.dropped[*r]) {
            writer.write(r, &mut out);
            if let Some(order) = self.order {
                if block.line_end(r).is_empty() {
                    out.extend_from_slice(&self.line_end);
                }
                ranks.push(order.rank(keys.noise.place(first_record + r as u64)));
            }
            ends.push(out.len());
        }
        let leaves_out = merkle::leaves(&keys.output_leaves, merkle::records(&out, &ends));
        let asked = keys.kinds.is_some();
        let dropped = (first_record..).zip(&done.dropped).filter(|(_, dropped)| asked && **dropped);
        let dropped = dropped.map(|(record, _)| record).collect();
        let bytes_in = bytes_in as u64;
        let (followed, left_out) =
            (done.followed, left_out(self.terms, self.binding, block, &done));
        let refused = done.refused.into_iter();
        let refused =
            refused.map(|first| first.map(|(refusal, row)| (refusal, block.row(row)))).collect();
        Ok(BlockResult {
            out,
            ends,
            ranks,
            leaves_in,
            leaves_out,
            counts: done.counts,
            refused,
            part,
            persons,
            patients,
            dropped,
            followed,
            left_out,
            bytes_in,
        })
    }
}

pub(super) fn name_column(mut error: TableError, binding: &Binding) -> TableError {
    if let Some((number, name)) = &mut error.place.column
        && let Some(column) = binding.columns.get(*number - 1)
    {
        name.clone_from(&column.finding.name);
    }
    error
}

pub(super) fn write_error(error: std::io::Error) -> TableError {
    TableError::new(Trouble::Write(error))
}
