//! Files of messages. They are split, cleaned on all cores, written in order and bound by Merkle
//! leaves.

use std::io::Read;
use std::sync::Mutex;
use std::sync::atomic::Ordering;

use medveil_decisions::{ContentTally, FileAccount, Visited, Visitor};
use medveil_deid_core::assess::{Assessor, Part, Spec};
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::job::{Counts, Job, Side};
use medveil_deid_core::merkle::{Builder, Hash};
use medveil_deid_core::order::{Order, Outgoing};
use medveil_deid_core::study::{Prf, Suite};
use medveil_deid_core::{merkle, pipeline};

use crate::batch::{self, Batch, Event};
use crate::clean::{Executor, PREFETCHED, Scratch};
use crate::fault::{Fault, FileError, MessageError};
use crate::notices::Notices;
use crate::people::{self, spec};
use crate::records::{Block, Records};

/// The format, for receipts and reports.
pub const FORMAT: &str = "hl7 v2";

/// The results for one file.
#[derive(Debug)]
pub struct Outcome {
    /// The messages that were read.
    pub input: Side,
    /// The messages that were written.
    pub output: Side,
    /// Messages that were dropped.
    pub dropped: u64,
    /// The numbers of the dropped messages, counted from 0, if the file is a part of another;
    /// otherwise empty.
    pub dropped_records: Vec<u64>,
    /// The values by the index of their rule; `None` stands for those that no rule matched. It is
    /// empty without an account.
    pub rules: Vec<(Option<usize>, Counts)>,
    /// It is empty without an account.
    pub content: ContentTally,
    pub notices: Notices,
}

/// The settings for one file.
pub struct Terms<'a> {
    /// The plan, bound to the study.
    pub executor: &'a Executor,
    /// The cryptographic suite.
    pub suite: Suite,
    /// The keys of the file.
    pub keys: &'a FileKeys,
    /// The order in which messages are written, if it is not the order of the input.
    pub order: Option<&'a Order>,
}

/// Applies a plan to one file. The demographics of its patients are added to
/// `patients`, whose spec is [`spec`]. `account` gets every message, unless this is a dry run.
///
/// # Errors
/// The first fault in source order, with its place. The output is then incomplete, and the caller
/// must throw it away.
pub fn deidentify(
    input: impl Read + Send,
    mut outgoing: Outgoing<'_>,
    terms: &Terms<'_>,
    patients: &mut Assessor,
    mut account: Option<FileAccount<'_>>,
    job: &Job<'_>,
) -> Result<Outcome, FileError> {
    let executor = terms.executor;
    let workers: Mutex<Vec<Worker<'_>>> = Mutex::default();
    let visitors = account.as_ref().map(|account| account.visitors());
    let spec = spec();
    let mut tree = Builder::new(terms.suite);
    let (mut bytes_in, mut dropped_records) = (0, Vec::new());
    let mut source = Records::new(input, job);
    let mut batch = Batch::default();
    pipeline::run(
        job.width(),
        || if job.check().is_err() { Err(FileError::Interrupted) } else { source.next_block() },
        |block: Block| {
            // A panicking thread ends the whole run, so the lock is never poisoned here.
            let spare = workers.lock().ok().and_then(|mut all| all.pop());
            let mut worker = spare.unwrap_or_else(|| Worker {
                scratch: executor.scratch(),
                visitor: visitors.as_ref().map(|visitor| visitor(Box::new(executor.fields()))),
            });
            let done = process(&block, terms, &mut worker, &spec);
            if let Ok(mut all) = workers.lock() {
                all.push(worker);
            }
            done
        },
        |done: BlockResult| {
            let first = tree.count();
            batch.check(&done.batch)?;
            dropped_records.extend(done.dropped.iter().map(|record| first + record));
            tree.extend(&done.leaves_in);
            bytes_in += done.bytes_in;
            patients.absorb(done.part);
            if let Some(account) = &mut account {
                account.add(done.visited);
            }
            (job.progress)(done.bytes_in);
            outgoing
                .records(&done.out, &done.ends, &done.leaves_out, &done.ranks)
                .map_err(FileError::Write)
        },
    )?;
    let output = outgoing.finish_on(job.threads).map_err(FileError::Write)?;
    let mut notices = Notices::default();
    for Worker { scratch, .. } in workers.into_inner().unwrap_or_default() {
        notices.add(&scratch.notices);
    }
    let records_in = tree.count();
    if records_in == 0 {
        return Err(FileError::Empty);
    }
    let dropped = records_in - output.records;
    Ok(Outcome {
        input: Side::new(&tree, records_in, bytes_in),
        output,
        dropped,
        dropped_records,
        content: account.as_ref().map(|account| *account.content()).unwrap_or_default(),
        rules: account.map(|account| rule_counts(account, &notices)).unwrap_or_default(),
        notices,
    })
}

/// Ends an account. It shows that a value is gone, but not that its action could not read it.
fn rule_counts(account: FileAccount<'_>, notices: &Notices) -> Vec<(Option<usize>, Counts)> {
    let mut rules = account.finish().to_list();
    for (rule, counts) in &mut rules {
        let unreadable = match rule {
            Some(rule) => notices.unreadable.get(rule).copied().unwrap_or_default(),
            None => notices.stray_lines,
        };
        counts.invalid = unreadable.min(counts.removed);
        counts.removed -= counts.invalid;
    }
    rules
}

/// The Merkle root of a file over its messages, with leaves under `key`.
///
/// # Errors
/// A file that cannot be read or split.
pub fn hash(
    key: &Prf,
    input: impl Read + Send,
    suite: Suite,
    job: &Job<'_>,
) -> Result<Side, FileError> {
    let mut source = Records::new(input, job);
    let (mut tree, mut bytes) = (Builder::new(suite), 0);
    while let Some(block) = source.next_block()? {
        if job.check().is_err() {
            return Err(FileError::Interrupted);
        }
        bytes += block.bytes.len() as u64;
        tree.extend(&merkle::leaves(key, block.records()));
    }
    Ok(Side::new(&tree, tree.count(), bytes))
}

/// The memory of one thread.
struct Worker<'a> {
    scratch: Scratch,
    visitor: Option<Visitor<'a>>,
}

/// The results for one block.
struct BlockResult {
    out: Vec<u8>,
    /// The end of each message and its rank, if the messages are written in another order.
    ends: Vec<usize>,
    ranks: Vec<u128>,
    leaves_in: Vec<Hash>,
    leaves_out: Vec<Hash>,
    /// The numbers of the dropped messages in the block, counted from 0.
    dropped: Vec<u64>,
    batch: Vec<Event>,
    part: Part,
    visited: Visited,
    bytes_in: u64,
}

fn process(
    block: &Block,
    terms: &Terms<'_>,
    Worker { scratch, visitor }: &mut Worker<'_>,
    spec: &Spec,
) -> Result<BlockResult, FileError> {
    let Terms { executor, keys, order, .. } = terms;
    let mut done = BlockResult {
        out: Vec::with_capacity(block.bytes.len() + block.bytes.len() / 8),
        ends: Vec::new(),
        ranks: Vec::new(),
        leaves_in: merkle::leaves(&keys.input_leaves, block.records()),
        leaves_out: Vec::new(),
        dropped: Vec::new(),
        // A part of a file has only parts of its batches.
        batch: if keys.kinds.is_some() { Vec::new() } else { batch::events(block) },
        part: Part::new(spec),
        visited: Visited::default(),
        bytes_in: block.bytes.len() as u64,
    };
    let records = Vec::from_iter(block.records());
    for (n, bytes) in records.iter().enumerate() {
        if n % PREFETCHED == 0 {
            executor.prefetch(&records[n..records.len().min(n + PREFETCHED)]);
        }
        // The number is part of the record's identity, so that equal messages get different noise.
        let number = block.first + n as u64;
        let record = keys.noise.record(number, done.leaves_in[n]);
        let fail =
            |error: MessageError| FileError::Message { line: block.line(n) + error.line, error };
        let start = done.out.len();
        let withheld = executor.message(bytes, &record, scratch, &mut done.out).map_err(fail)?;
        let written = withheld.is_none();
        for (at, seen) in scratch.people.iter().enumerate() {
            let index = number.wrapping_mul(1 << 20).wrapping_add(at as u64);
            people::observe(seen, written, index, &mut done.part);
            if written && seen.kept != 0 {
                executor.kept.fetch_or(seen.kept, Ordering::Relaxed);
            }
        }
        if let Some(reason) = withheld {
            if keys.kinds.is_some() {
                done.dropped.push(n as u64);
            }
            if let Some(visitor) = visitor {
                visitor.withheld(&record, bytes, reason);
            }
            continue;
        }

        // Without a line end, a message would run into the next one.
        let is_last = order.is_none() && block.is_last && n + 1 == records.len();
        if !is_last && !matches!(done.out.last(), Some(b'\r' | b'\n')) {
            done.out.push(b'\r');
        }
        done.ranks.extend(order.map(|order| order.rank(keys.noise.place(number))));
        done.ends.push(done.out.len());
        if let Some(visitor) = visitor {
            visitor.released(&record, [bytes, &done.out[start..]], Vec::new()).map_err(|_| {
                fail(MessageError { line: 0, place: String::new(), fault: Fault::Distorted })
            })?;
        }
    }
    done.visited = visitor.as_mut().map(Visitor::take).unwrap_or_default();
    if let Some(sink) = &executor.sink {
        scratch.flat.rows.flush(sink);
    }
    done.leaves_out = merkle::leaves(&keys.output_leaves, merkle::records(&done.out, &done.ends));
    Ok(done)
}
