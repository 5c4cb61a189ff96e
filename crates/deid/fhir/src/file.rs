//! FHIR files: NDJSON is streamed line by line on all cores; a resource or Bundle file is one
//! record.

use std::io::Read;
use std::ops::Range;
use std::sync::Mutex;

use medveil_decisions::{FileAccount, Visited, Visitor, Withheld};
use medveil_deid_core::assess::{Assessor, Part, Spec};
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::merkle::{Builder, Hash};
use medveil_deid_core::order::{Order, Outgoing};
use medveil_deid_core::study::{Prf, Record, Suite};
use medveil_deid_core::{merkle, pipeline};
use medveil_errors::Coded;
use memchr::memmem;

use crate::extremes::{Dated, Extremes};
use crate::facts::may_hold_patient;
use crate::opening::Openings;
use crate::prefetch::PREFETCHED;
use crate::records::{WITHHELD_NOTICE, json_of};
use crate::relabel::Edit;
use crate::scan::FaultKind;
use crate::{
    Diagnostics, FhirExecutor, FhirFields, RecordError, RecordFault, Scratch, demographics, recode,
};

/// The faults of a FHIR file, with their places. They contain no values.
#[derive(Debug, thiserror::Error, Coded)]
pub enum FhirFileError {
    /// Reading failed.
    #[error("cannot read: {0}")]
    #[coded(_0, "无法读取：{_0}")]
    Read(std::io::Error),
    /// Writing failed.
    #[error("cannot write its output or a temporary file: {0}")]
    #[coded(_0, "无法写入其输出或临时文件：{_0}")]
    Write(std::io::Error),
    /// The run was interrupted.
    #[error("interrupted")]
    #[coded("run.interrupted", "已中断")]
    Interrupted,
    /// There is no record.
    #[error("the file is empty")]
    #[coded("input.empty", "文件为空")]
    Empty,
    /// A line of NDJSON that is longer than the limit.
    #[error("line {line}: longer than {limit} bytes; raise `--max-record` if this is expected")]
    #[coded(
        "input.record_too_long",
        "第 {line} 行超过 {limit} 字节；如确有需要，请调大 `--max-record`"
    )]
    TooLong {
        /// From 1.
        line: u64,
        /// The limit in bytes.
        limit: usize,
    },
    /// A resource or Bundle that is larger than the memory it may use.
    #[error(
        "larger than the memory limit of {limit} bytes; raise `--memory`, or convert the data to \
         NDJSON, which is streamed"
    )]
    #[coded(
        "run.memory",
        "文件超过 {limit} 字节的内存上限；请调大 `--memory`，或改用可流式读取的 NDJSON"
    )]
    TooLarge {
        /// The limit in bytes.
        limit: usize,
    },
    /// The files have more different conditional references than can be resolved.
    #[error(
        "the FHIR files refer to more than {limit} different identifiers; split the export by \
         patient, and release the parts with the same key and study"
    )]
    #[coded(
        "input.too_large",
        "FHIR 文件引用的标识符超过 {limit} 个；请按患者拆分导出数据，并用相同的密钥和研究分批发布"
    )]
    TooManyReferences {
        /// The number that is resolved.
        limit: usize,
    },
    /// A record that cannot be processed.
    #[error("line {line}, {error}")]
    #[coded(error, "第 {line} 行，{error}")]
    Record {
        /// From 1; 1 for files of one record.
        line: u64,
        /// The fault, with the byte in the record and the FHIR path.
        error: RecordError,
    },
}

impl FhirFileError {
    /// Whether the run was stopped from outside.
    pub fn is_interrupt(&self) -> bool {
        matches!(self, FhirFileError::Interrupted)
    }
}

/// The outcome of de-identifying one FHIR file.
#[derive(Debug)]
pub struct FhirOutcome {
    /// The format, for reports.
    pub format: &'static str,
    /// The records that were read.
    pub input: Side,
    /// The records that were written.
    pub output: Side,
    /// Records that were dropped.
    pub dropped: u64,
    /// The numbers of the dropped records, counted from 0, if the file is a part of another;
    /// otherwise empty.
    pub dropped_records: Vec<u64>,
    pub diagnostics: Diagnostics,
}

/// Applies a plan's FHIR rules to one file: NDJSON with `lines`, else one resource or Bundle. The
/// demographics of its patients are added to `patients`, whose spec is [`demographics::spec`]. The
/// records go to `outgoing`, in the given order if there is one, and to the `account`.
///
/// # Errors
/// The first fault in source order, with its place. The output is then incomplete, and the caller
/// must throw it away.
#[expect(
    clippy::too_many_arguments,
    reason = "each is one thing that a run needs; a struct would only rename them"
)]
pub fn deidentify_to(
    mut outgoing: Outgoing<'_>,
    order: Option<&Order>,
    input: impl Read + Send,
    lines: bool,
    reads_hidden: bool,
    executor: &FhirExecutor,
    suite: Suite,
    keys: &FileKeys,
    patients: &mut Assessor,
    account: &mut FileAccount<'_>,
    job: &Job<'_>,
) -> Result<FhirOutcome, FhirFileError> {
    let spec = demographics::spec();
    let workers: ReusedValues<Worker<'_>> = ReusedValues::default();
    let new_visitor = account.visitors();
    let buffers = ReusedValues::default();
    let mut tree = Builder::new(suite);
    let (mut leaves, mut bytes_in) = (Vec::new(), 0);
    let mut source = Lines::new(input, lines, job);
    let mut dropped_records = Vec::new();
    pipeline::run(
        job.width(),
        || {
            if job.check().is_err() {
                return Err(FhirFileError::Interrupted);
            }
            source.next_block_in(buffers.take())
        },
        |block: Block| {
            let mut worker = workers.take().unwrap_or_else(|| {
                let fields = FhirFields::new(executor.rules(), reads_hidden);
                Worker::new(executor, reads_hidden, keys, Some(new_visitor(Box::new(fields))))
            });
            let out = buffers.take().unwrap_or_default();
            let done = process(&block, executor, &mut worker, keys, order, &spec, out);
            workers.give(worker);
            buffers.give(block.bytes);
            done
        },
        |done: BlockResult| {
            let first = tree.count() + leaves.len() as u64;
            dropped_records.extend(done.dropped.iter().map(|record| first + record));
            leaves.extend(&done.leaves_in);
            if leaves.len() >= LEAVES {
                tree.extend(&leaves);
                leaves.clear();
            }
            bytes_in += done.bytes_in;
            patients.absorb(done.part);
            account.add(done.visited);
            (job.progress)(done.bytes_in);
            let written = outgoing.records(&done.out, &done.ends, &done.leaves_out, &done.ranks);
            written.map_err(FhirFileError::Write)?;
            buffers.give(done.out);
            Ok(())
        },
    )?;
    tree.extend(&leaves);
    let output = outgoing.finish_on(job.threads).map_err(FhirFileError::Write)?;
    let mut diagnostics = Diagnostics::default();
    while let Some(Worker { scratch, .. }) = workers.take() {
        diagnostics.add(&executor.diagnostics(&scratch));
        executor.add_content(&scratch);
    }
    let records_in = tree.count();
    if records_in == 0 {
        return Err(FhirFileError::Empty);
    }
    Ok(FhirOutcome {
        format: format_name(lines),
        input: Side::new(&tree, records_in, bytes_in),
        dropped: records_in - output.records,
        output,
        dropped_records,
        diagnostics,
    })
}

/// Shows the patients of a file to the executor's recoder, and its rows to the sink. It writes
/// nothing, and returns whether the file may have more than patients.
pub fn dry_run(
    input: impl Read + Send,
    lines: bool,
    reads_hidden: bool,
    executor: &FhirExecutor,
    keys: &FileKeys,
    job: &Job<'_>,
) -> Result<bool, FhirFileError> {
    let (spec, mut source) = (demographics::spec(), Lines::new(input, lines, job));
    let (mut has_events, mut extremes, mut worker) = (false, Extremes::default(), None);
    pipeline::run(
        job.width(),
        || job.check().map_err(|_| FhirFileError::Interrupted).and_then(|()| source.next_block()),
        |block: Block| {
            let has_patients = may_hold_patient(&block.bytes);
            let is_sifted = executor.wants_only_extremes && lines && !has_patients;
            if has_patients || executor.sink.is_some() && !is_sifted {
                let mut worker = Worker::new(executor, reads_hidden, keys, None);
                process(&block, executor, &mut worker, keys, None, &spec, Vec::new())?;
            }
            let has = |key: &&str| memmem::find(&block.bytes, key.as_bytes()).is_some();
            Ok((["\"subject\"", "\"patient\""].iter().any(has), is_sifted.then_some(block)))
        },
        |(found, sifted): (bool, Option<Block>)| {
            has_events |= found;
            // In order, so that the choice does not depend on the threads.
            for (first_line, record) in sifted.iter().flat_map(Block::records) {
                let dated = Dated::read(record);
                if dated.as_ref().is_some_and(|dated| extremes.cover(dated)) {
                    continue;
                }
                let block = Block { bytes: record.to_vec(), first_line, lines };
                let worker =
                    worker.get_or_insert_with(|| Worker::new(executor, reads_hidden, keys, None));
                let done = process(&block, executor, worker, keys, None, &spec, Vec::new())?;
                if let Some(dated) = dated.filter(|_| !done.out.is_empty()) {
                    extremes.add(dated);
                }
            }
            Ok(())
        },
    )?;
    Ok(has_events)
}

/// Values that are used again, so that the system need not allocate and clear memory for each
/// block.
pub(super) struct ReusedValues<T>(Mutex<Vec<T>>);

impl<T> Default for ReusedValues<T> {
    fn default() -> Self {
        ReusedValues(Mutex::new(Vec::new()))
    }
}

impl<T> ReusedValues<T> {
    // A panicking thread ends the whole run, so the lock is never poisoned here.
    pub(super) fn take(&self) -> Option<T> {
        self.0.lock().ok().and_then(|mut spare| spare.pop())
    }

    pub(super) fn give(&self, spare: T) {
        if let Ok(mut all) = self.0.lock() {
            all.push(spare);
        }
    }
}

/// The Merkle root of a FHIR file over its records, with leaves under `key`.
pub fn hash_under(
    key: &Prf,
    input: impl Read + Send,
    lines: bool,
    suite: Suite,
    job: &Job<'_>,
) -> Result<Side, FhirFileError> {
    let mut source = Lines::new(input, lines, job);
    let mut tree = Builder::new(suite);
    let mut bytes = 0;
    while let Some(block) = source.next_block()? {
        if job.check().is_err() {
            return Err(FhirFileError::Interrupted);
        }
        bytes += block.bytes.len() as u64;
        tree.extend(&merkle::leaves(key, block.records().map(|(_, record)| record)));
    }
    Ok(Side::new(&tree, tree.count(), bytes))
}

fn format_name(lines: bool) -> &'static str {
    if lines { "fhir r4 (ndjson)" } else { "fhir r4 (json)" }
}

/// Visits the records in which `finder` finds something. Most records are not even told apart.
pub(super) fn for_each_record(
    input: impl Read,
    lines: bool,
    job: &Job<'_>,
    finder: &memmem::Finder<'_>,
    mut visit: impl FnMut(&[u8]),
) -> Result<(), FhirFileError> {
    let (mut source, mut spare) = (Lines::new(input, lines, job), None);
    while let Some(Block { bytes, .. }) = source.next_block_in(spare)? {
        job.check().map_err(|_| FhirFileError::Interrupted)?;
        let mut rest = &bytes[..];
        while let Some(at) = finder.find(rest) {
            let start = memchr::memrchr(b'\n', &rest[..at]).filter(|_| lines).map_or(0, |n| n + 1);
            let end = memchr::memchr(b'\n', &rest[at..]).filter(|_| lines);
            let end = end.map_or(rest.len(), |n| at + n + 1);
            visit(&rest[start..end]);
            rest = &rest[end..];
        }
        spare = Some(bytes);
    }
    Ok(())
}

/// Whole records, in source order.
pub(super) struct Block {
    pub(super) bytes: Vec<u8>,
    /// The line of the first record, from 1.
    first_line: u64,
    lines: bool,
}

impl Block {
    /// The records with their line numbers, without blank lines.
    pub(super) fn records(&self) -> impl Iterator<Item = (u64, &[u8])> {
        self.places().map(|(line, place)| (line, &self.bytes[place]))
    }

    /// The line and the byte range of each record.
    fn places(&self) -> impl Iterator<Item = (u64, Range<usize>)> {
        let numbered = (self.first_line..).zip(self.all_places());
        numbered.filter(|(_, place)| !self.bytes[place.clone()].trim_ascii_start().is_empty())
    }

    /// The byte range of each line, even if it is blank.
    pub(super) fn all_places(&self) -> impl Iterator<Item = Range<usize>> {
        let mut start = 0;
        std::iter::from_fn(move || {
            let rest = &self.bytes[start..];
            let end = match memchr::memchr(b'\n', rest).filter(|_| self.lines) {
                Some(at) => start + at + 1,
                None if rest.is_empty() => return None,
                None => self.bytes.len(),
            };
            Some(std::mem::replace(&mut start, end)..end)
        })
    }
}

/// Cuts NDJSON into blocks at line ends, or takes a file as one block.
pub(super) struct Lines<R> {
    input: R,
    lines: bool,
    block_size: usize,
    limit: usize,
    carry: Vec<u8>,
    next_line: u64,
    done: bool,
}

impl<R: Read> Lines<R> {
    pub(super) fn new(input: R, lines: bool, job: &Job<'_>) -> Self {
        let limit = if lines { job.max_record } else { job.memory };
        Lines {
            input,
            lines,
            block_size: job.block_size(),
            limit,
            carry: Vec::new(),
            next_line: 1,
            done: false,
        }
    }

    pub(super) fn next_block(&mut self) -> Result<Option<Block>, FhirFileError> {
        self.next_block_in(None)
    }

    /// Reads the next block, into the memory of one that is no longer needed.
    pub(super) fn next_block_in(
        &mut self,
        spare: Option<Vec<u8>>,
    ) -> Result<Option<Block>, FhirFileError> {
        if self.done {
            return Ok(None);
        }
        let mut buffer = spare.unwrap_or_default();
        let mut filled = self.carry.len();
        buffer.splice(..filled.min(buffer.len()), self.carry.drain(..));
        let mut wanted = if self.lines { self.block_size } else { self.limit.saturating_add(1) };
        while !self.done {
            self.fill(&mut buffer, filled, wanted).map_err(FhirFileError::Read)?;
            filled = buffer.len();
            self.done = filled < wanted;
            if self.done {
                break;
            }
            if !self.lines {
                return Err(FhirFileError::TooLarge { limit: self.limit });
            }
            if let Some(end) = memchr::memrchr(b'\n', &buffer) {
                self.carry.extend_from_slice(&buffer[end + 1..]);
                buffer.truncate(end + 1);
                break;
            }
            if buffer.len() > self.limit {
                return Err(FhirFileError::TooLong { line: self.next_line, limit: self.limit });
            }
            wanted = buffer.len() * 2;
        }
        if buffer.is_empty() {
            return Ok(None);
        }
        let block = Block { first_line: self.next_line, lines: self.lines, bytes: buffer };
        self.next_line += memchr::memchr_iter(b'\n', &block.bytes).count() as u64;
        Ok(Some(block))
    }

    /// Reads on after `filled` bytes, until there are `wanted`. Old bytes are overwritten, because
    /// the standard library would clear new room first.
    fn fill(
        &mut self,
        buffer: &mut Vec<u8>,
        mut filled: usize,
        wanted: usize,
    ) -> std::io::Result<()> {
        if self.lines && filled < wanted {
            buffer.resize(wanted, 0);
            match self.input.read(&mut buffer[filled..]) {
                Err(error) if error.kind() == std::io::ErrorKind::Interrupted => {}
                read => filled += read?,
            }
        }
        buffer.truncate(filled);
        let missing = wanted.saturating_sub(filled) as u64;
        self.input.by_ref().take(missing).read_to_end(buffer).map(drop)
    }
}

/// The number of leaves that go into the tree at once. Fewer leave the lanes of the hash idle.
const LEAVES: usize = 4096;

/// What one thread keeps between blocks.
struct Worker<'a> {
    scratch: Scratch,
    openings: Openings,
    /// `None` in a dry run.
    visitor: Option<Visitor<'a>>,
}

impl<'a> Worker<'a> {
    fn new(
        executor: &FhirExecutor,
        reads_hidden: bool,
        keys: &FileKeys,
        visitor: Option<Visitor<'a>>,
    ) -> Self {
        let scratch = executor.scratch_for_file(reads_hidden);
        Worker { scratch, openings: Openings::new(&keys.output_leaves), visitor }
    }
}

/// The results for one block.
struct BlockResult {
    out: Vec<u8>,
    /// The end of each record and its rank, if the records are written in another order.
    ends: Vec<usize>,
    ranks: Vec<u128>,
    leaves_in: Vec<Hash>,
    leaves_out: Vec<Hash>,
    /// The numbers of the dropped records in the block, counted from 0.
    dropped: Vec<u64>,
    part: Part,
    visited: Visited,
    bytes_in: u64,
}

impl BlockResult {
    /// `out` is memory that is no longer needed.
    fn new(block: &Block, leaves_in: Vec<Hash>, spec: &Spec, mut out: Vec<u8>) -> BlockResult {
        out.clear();
        out.reserve(block.bytes.len() + block.bytes.len() / 8);
        BlockResult {
            out,
            ends: Vec::new(),
            ranks: Vec::new(),
            leaves_in,
            leaves_out: Vec::new(),
            dropped: Vec::new(),
            part: Part::new(spec),
            visited: Visited::default(),
            bytes_in: block.bytes.len() as u64,
        }
    }
}

/// Writes the labels of visits into the record that the rules have written from `start` on.
fn label_visits(scratch: &Scratch, out: &mut Vec<u8>, start: usize) {
    let new = match scratch.relabel(&out[start..]) {
        None | Some(Edit::Keep) => return,
        Some(Edit::Replace(new)) => new.into_bytes(),
        Some(Edit::Remove | Edit::Omit) => Vec::new(),
    };
    out.splice(start.., new);
}

/// Gives that record its labels, and shows its patients to those who measure them.
fn recode_and_observe(
    executor: &FhirExecutor,
    raw: &[u8],
    line: u64,
    scratch: &mut Scratch,
    BlockResult { out, part, .. }: &mut BlockResult,
    start: usize,
) {
    label_visits(scratch, out, start);
    if let Some(recoder) = &executor.recoder
        && let Some(recoded) = recode::record(raw, &out[start..], recoder)
    {
        out.splice(start.., recoded);
    }

    let released = &out[start..];
    if let Some(flat) = scratch.flattener() {
        flat.add_patients(raw, released);
    }
    if scratch.may_hold_patients() {
        executor.kept.observe(raw, released);
        demographics::observe(raw, (!released.is_empty()).then_some(released), line, part);
    }
}

/// Shows a record to the visitor, as it is released or with the reason why it is not.
fn visit(
    visitor: &mut Visitor<'_>,
    executor: &FhirExecutor,
    record: &Record<'_>,
    source: &[u8],
    released: Result<&[u8], Withheld>,
) -> Result<(), RecordError> {
    match released {
        Ok(released) => {
            let targets = executor.rules().references.decisions(source);
            // What cannot be read again cannot be accounted for, and must not leave.
            let fault = RecordFault::Malformed(FaultKind::Expected("a value"));
            let visited = visitor.released(record, [source, released], targets);
            visited.map_err(|_| RecordError::new(source, 0, fault))
        }
        Err(reason) => {
            visitor.withheld(record, source, reason);
            Ok(())
        }
    }
}

fn process(
    block: &Block,
    executor: &FhirExecutor,
    Worker { scratch, openings, visitor }: &mut Worker<'_>,
    keys: &FileKeys,
    order: Option<&Order>,
    spec: &Spec,
    out: Vec<u8>,
) -> Result<BlockResult, FhirFileError> {
    let places = Vec::from_iter(block.places());
    let records = places.iter().map(|(_, place)| &block.bytes[place.clone()]);
    let mut done = BlockResult::new(block, merkle::leaves(&keys.input_leaves, records), spec, out);

    // Checking the whole block for UTF-8 is quicker. If it fails, each record is checked, so that
    // the error names the right one.
    let text = simdutf8::basic::from_utf8(&block.bytes).ok();
    let mut written = Vec::with_capacity(done.leaves_in.len());
    for (n, (line, place)) in places.iter().cloned().enumerate() {
        if let Some(text) = text.filter(|_| n % PREFETCHED == 0) {
            let next = places[n..].iter().take(PREFETCHED);
            executor.prefetch(next.map(|(_, place)| &text[place.clone()]), scratch);
        }
        let bytes = &block.bytes[place.clone()];
        // The line number is part of the record's identity, so that equal lines get different
        // noise.
        let record = keys.noise.record(line, done.leaves_in[n]);
        let json = json_of(bytes);
        let end = &bytes[bytes.trim_ascii_end().len()..];
        let start = done.out.len();
        let outcome = match text {
            Some(text) => {
                let text = &text[place];
                let text = text.strip_prefix('\u{feff}').unwrap_or(text).trim_ascii();
                executor.text(text, &record, scratch, &mut done.out)
            }
            None => executor.record(json, &record, scratch, &mut done.out),
        };
        let outcome = outcome.map_err(|error| FhirFileError::Record { line, error })?;
        recode_and_observe(executor, json, line, scratch, &mut done, start);
        let released = match &done.out[start..] {
            [] => Err(scratch.withholding(outcome)),
            released => Ok(released),
        };
        if let Some(visitor) = visitor {
            visit(visitor, executor, &record, json, released)
                .map_err(|error| FhirFileError::Record { line, error })?;
        }

        // An empty file is not JSON. A custodian's part of a dataset leaves the record out instead.
        let is_written = released.is_ok();
        let is_withheld = released.is_err_and(|reason| reason != Withheld::Rule);
        let has_notice = is_withheld && !block.lines && keys.kinds.is_none();
        if has_notice {
            done.out.extend_from_slice(WITHHELD_NOTICE.as_bytes());
        }
        if is_written || has_notice {
            done.out.extend_from_slice(end);
            if let Some(order) = order {
                if end.is_empty() {
                    done.out.push(b'\n');
                }
                done.ends.push(done.out.len());
                done.ranks.push(order.rank(keys.noise.place(line)));
            }
            written.push((start..done.out.len(), scratch.opening().min(done.out.len() - start)));
        } else if keys.kinds.is_some() {
            done.dropped.push(n as u64);
        }
    }
    if let Some((flat, sink)) = scratch.flattener().zip(executor.sink.as_ref()) {
        flat.rows.flush(sink);
    }
    let records: Vec<_> =
        written.into_iter().map(|(place, opening)| (&done.out[place], opening)).collect();
    done.visited = visitor.as_mut().map(Visitor::take).unwrap_or_default();
    done.leaves_out = openings.leaves(&records);
    Ok(done)
}
