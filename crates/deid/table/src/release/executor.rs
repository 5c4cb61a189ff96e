//! Transforms and measures the blocks of a released table, and adds up their figures.
//!
//! Spark's partitions use the same [`BlockExecutor`], and add up its figures in a form that can be
//! merged.

use std::io;
use std::num::NonZeroUsize;
use std::sync::Arc;

use medveil_decisions::{RecordDecisions, Recorder, Withheld};
use medveil_deid_core::action::Refusal;
use medveil_deid_core::assess::{Assessment, Assessor, Followed, Part, Spec, WaitingClasses};
use medveil_deid_core::csv::dialect::Around;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::merkle::{Builder, Hash};
use medveil_deid_core::order::{Order, Scratch};
use medveil_deid_core::persons::Persons;
use medveil_deid_core::pipeline;
use medveil_deid_core::study::LazyRecords;
use medveil_recoding::generalisation::{ChosenRecoding, Generalisation};
use medveil_scratch::SpillStore;

use crate::account::{ColumnAccount, FinalBlock, Reasons, count_rewritten};
use crate::bind::Binding;
use crate::block::{BlockOrigin, ColumnBlock, StoredTable};
use crate::contributions::{self, RecordCounter};
use crate::copied_columns::{CopiedStretches, CopyTest};
use crate::execute::{BlockSelection, transform};
use crate::linkage::{PatientFollower, Tie, patient_columns};
use crate::linking::RiskFeed;
use crate::observer::ReleasedBlock;
use crate::outcome::TableOutcome;
use crate::reader::TableReader;
use crate::recoding::apply;
use crate::recoding::roll_call::call_roll;
use crate::shared_facts::{SharedFacts, TableContext, Terms, left_out};
use crate::transformed::TransformedBlock;
use crate::trial::sample_block;
use crate::{assess, fingerprints, pass};

/// The number of rows that feed the utility figures of a large table.
const UTILITY_ROWS: u64 = 50_000;

/// Specifies the measurements for a table with about this number of records.
pub(crate) fn spec(binding: &Binding, records: u64) -> Spec {
    binding.spec((records / UTILITY_ROWS).max(1))
}

/// Applies a bound plan to blocks of records, on any thread.
pub(crate) struct BlockExecutor<'a> {
    pub(crate) terms: &'a Terms<'a>,
    pub(crate) binding: &'a Binding,
    chosen: Option<&'a ChosenRecoding>,
    follow: Option<PatientFollower<'a>>,
    linking: Option<RiskFeed<'a>>,
    copies: CopyTest,
    spec: Spec,
    followed: Followed,
    /// `None` if the records keep their order.
    order: Option<Order>,
}

/// What the release of one block adds to the receipt and the report.
pub(crate) struct BlockFigures {
    pub(crate) leaves: Arc<[Hash]>,
    bytes: u64,
    /// The number of records that leave.
    released: u64,
    /// The ranks of the released records, if they change their order.
    pub(crate) ranks: Vec<u128>,
    pub(crate) accounts: Vec<ColumnAccount>,
    pub(crate) decisions: Vec<RecordDecisions>,
    pub(crate) refused: Vec<Option<(Refusal, u64)>>,
    pub(crate) copies: CopiedStretches,
    pub(crate) part: Part,
    pub(crate) persons: Option<Persons>,
    /// The patients of the released records, if they are counted.
    pub(crate) patients: Vec<(u64, u32)>,
    /// The numbers of the dropped records, if the caller needs them.
    dropped: Vec<u64>,
    /// The number of records that were dropped because another table left out their person or
    /// visit.
    pub(crate) followed: u64,
    /// The persons or visits that this table leaves out by its own rules.
    pub(crate) left_out: Vec<u64>,
}

/// The sum of the figures of all blocks.
pub(crate) struct TableTotals<'a> {
    tree: Builder,
    /// It has the tree from an earlier pass, or else gets it.
    stored: Option<&'a StoredTable>,
    has_whole_tree: bool,
    records: u64,
    pub(crate) released: u64,
    /// The size of the records in the input.
    pub(crate) bytes: u64,
    accounts: Vec<ColumnAccount>,
    /// It takes the decisions about the file with this name.
    recorder: Option<(&'a Recorder, &'a str)>,
    refused: Vec<Option<(Refusal, u64)>>,
    copies: CopiedStretches,
    /// `None` once it has finished.
    assessor: Option<Assessor>,
    /// The assessor's classes, once a table is too large for a run that saves memory.
    waiting: Option<WaitingClasses>,
    scratch: Option<&'a Scratch<'a>>,
    persons: Option<Persons>,
    contributions: Option<RecordCounter>,
    dropped: Vec<u64>,
    followed: u64,
    left_out: Vec<u64>,
}

impl<'a> BlockExecutor<'a> {
    /// The executor, and the assessor that takes the [parts](BlockFigures::part) of its blocks.
    /// `ties` is `None` if patients are not followed. The table has about so many `records`.
    pub(crate) fn new(
        terms: &'a Terms<'a>,
        binding: &'a Binding,
        (chosen, ties): (Option<&'a ChosenRecoding>, Option<&'a [Tie]>),
        records: u64,
        order: Option<Order>,
    ) -> (Self, Assessor) {
        let spec = spec(binding, records);
        let assessor = Assessor::new(spec.clone());
        let follow = ties.and_then(|ties| PatientFollower::new(binding, ties));
        let followed = assessor.followed();
        let linking = RiskFeed::new(terms, binding, chosen);
        let copies = CopyTest::new(binding);
        let executor = BlockExecutor {
            terms,
            binding,
            chosen,
            follow,
            linking,
            copies,
            spec,
            followed,
            order,
        };
        (executor, assessor)
    }

    /// Empty totals. `header` is the first leaf of the input, if it has a header.
    pub(crate) fn totals<'s>(
        &self,
        assessor: Assessor,
        header: Option<Hash>,
        terms: &Terms<'s>,
        job: &Job<'_>,
    ) -> TableTotals<'s> {
        let TableContext { scratch, recorder, file, .. } = terms.beside;
        let stored = terms.stored().filter(|stored| stored.serves(job) && stored.is_complete());
        let whole_tree = stored.and_then(|stored| stored.tree.get());
        let mut tree = Builder::new(terms.study.suite());
        tree.extend(header.as_slice());
        let columns = self.binding.columns.len();
        let is_counted = self.terms.beside.counted && self.binding.patient.is_some();
        TableTotals {
            tree: whole_tree.cloned().unwrap_or(tree),
            stored,
            has_whole_tree: whole_tree.is_some(),
            records: 0,
            released: 0,
            bytes: 0,
            accounts: vec![ColumnAccount::default(); columns],
            recorder: recorder.map(|recorder| (recorder, file)),
            refused: vec![None; columns],
            copies: CopiedStretches::default(),
            assessor: Some(assessor),
            waiting: None,
            scratch,
            persons: self.follow.as_ref().map(PatientFollower::persons),
            contributions: is_counted.then(RecordCounter::new),
            dropped: Vec::new(),
            followed: 0,
            left_out: Vec::new(),
        }
    }

    /// Transforms and measures a block. `drops_empty` says whether records without any value are
    /// dropped. `amend` makes the changes that only the format needs.
    pub(crate) fn apply(
        &self,
        source: &ColumnBlock,
        drops_empty: bool,
        amend: impl FnOnce(&ColumnBlock, &mut TransformedBlock),
    ) -> Result<(TransformedBlock, BlockFigures), TableError> {
        let (Terms { plan, keys, beside, .. }, binding) = (*self.terms, self.binding);
        let variables = binding.read_variables(source);
        let rows = variables.as_ref().unwrap_or(source);
        let first = rows.origin.first;
        let records = keys.noise.lazy_records(first, &rows.leaves);
        let mut done = transform(binding, plan.head.invalid, rows, &records, BlockSelection::ALL)
            .map_err(|error| rows.origin.locate(error))?;
        if drops_empty {
            done.drop_empty();
        }
        let mut reasons = Reasons::new(binding, rows, &done);

        let people = fingerprints::people(binding, rows);
        if let Some(shared) = beside.alike {
            shared.apply(self.terms, binding, rows, first, &mut done);
            reasons.add(&done, |row| match people.get(row) {
                Some(patient) if shared.is_waiting(*patient) => Withheld::Waiting,
                _ => Withheld::Followed,
            });
        }
        if let Some(chosen) = self.chosen {
            apply::apply(chosen, binding, rows, &mut done)
                .map_err(|error| rows.origin.locate(error))?;
            reasons.add(&done, |_| match chosen {
                ChosenRecoding::Global(_) => Withheld::Suppressed,
                ChosenRecoding::Local(_) => Withheld::Omitted,
            });
        }
        amend(rows, &mut done);
        for (_, row) in done.refused.iter_mut().flatten() {
            *row = rows.origin.row_in_file(*row);
        }

        let hidden = binding.hidden_entries(&source.columns);
        let block = FinalBlock { binding, rows, done: &done, hidden: &hidden };
        let mut figures = self.measure(&block, &people, &records, reasons);
        binding.write_variables(source, rows, &mut done);
        count_rewritten(binding, source, &done, &mut figures.accounts);
        Ok((done, figures))
    }

    fn measure(
        &self,
        block: &FinalBlock<'_>,
        people: &[u64],
        records: &LazyRecords<'_>,
        reasons: Reasons,
    ) -> BlockFigures {
        let Terms { study, keys, beside, .. } = *self.terms;
        let FinalBlock { binding, rows, done, hidden } = *block;
        let BlockOrigin { first, bytes, .. } = rows.origin;
        let known = (people, done);
        let columns = done.coded_columns(binding, rows, hidden, |_| true);
        let accounts = block.accounts(&columns);
        let part = assess::assess(&self.spec, &self.followed, (binding, rows), known, &columns);
        if let Some((observer, model)) = beside.observer.zip(binding.model.as_ref()) {
            observer.add(&ReleasedBlock {
                table: &model.table,
                first,
                columns: &columns,
                is_recoded: binding.columns.iter().map(|column| column.level > 0).collect(),
                dropped: &done.dropped,
                patients: people,
            });
        }
        if let Some(linking) = &self.linking {
            linking.add(binding, rows, known, columns);
        }
        if let Some(roll_call) = beside.alike.and_then(SharedFacts::roll_call) {
            call_roll(roll_call, binding, rows, known);
        }
        if let Some(trial) = study.workload() {
            sample_block(trial, binding, rows, done, first);
        }
        let numbers = |is_dropped: bool| {
            let numbered = (first..).zip(&done.dropped);
            numbered.filter(move |(_, dropped)| **dropped == is_dropped).map(|(number, _)| number)
        };
        let ranks = self
            .order
            .as_ref()
            .map(|order| order.ranks(numbers(false).map(|number| keys.noise.place(number))));
        let is_corrected = |row: usize| {
            beside
                .alike
                .zip(people.get(row))
                .is_some_and(|(all, patient)| all.is_corrected(*patient))
        };
        BlockFigures {
            leaves: Arc::clone(&rows.leaves),
            bytes,
            released: numbers(false).count() as u64,
            ranks: ranks.unwrap_or_default(),
            accounts,
            decisions: block.decisions(reasons, &is_corrected, &keys.noise),
            refused: done.refused.clone(),
            copies: self.copies.block(binding, rows, done, first),
            part,
            persons: self.follow.as_ref().map(|follow| follow.block(binding, rows, records, done)),
            patients: match beside.counted {
                true => contributions::released(people, done),
                false => Vec::new(),
            },
            dropped: if keys.kinds.is_some() { numbers(true).collect() } else { Vec::new() },
            followed: done.followed,
            left_out: left_out(self.terms, binding, rows, done),
        }
    }
}

impl TableTotals<'_> {
    /// Releases every block of a table. `process` runs on all threads. `write` gets its results in
    /// source order, with the ranks of their records. Returns the counts of the rows that are no
    /// records.
    pub(crate) fn release<Encoded: Send>(
        &mut self,
        reader: &mut TableReader,
        (terms, job): (&Terms<'_>, &Job<'_>),
        process: impl Fn(ColumnBlock) -> Result<(Encoded, BlockFigures), TableError> + Sync,
        mut write: impl FnMut(Encoded, &[u128]) -> Result<(), TableError>,
    ) -> Result<Around, TableError> {
        pass::for_release(reader, terms, job, &process, &mut |(encoded, mut figures)| {
            let ranks = std::mem::take(&mut figures.ranks);
            (job.progress)(figures.bytes);
            self.put_classes_aside(&mut figures.part, job).map_err(unwritable)?;
            self.add(figures)?;
            write(encoded, &ranks)
        })
    }

    fn put_classes_aside(&mut self, part: &mut Part, job: &Job<'_>) -> io::Result<()> {
        let is_large = job.saves_memory() && self.bytes > job.cache_memory() as u64;
        if let Some(scratch) = self.scratch.take_if(|_| is_large) {
            self.waiting = Some(WaitingClasses::new(SpillStore::in_file(scratch()?)));
        }
        self.waiting.as_mut().map_or(Ok(()), |waiting| waiting.take_from(part))
    }

    fn add(&mut self, block: BlockFigures) -> Result<(), TableError> {
        if !self.has_whole_tree {
            self.tree.extend(&block.leaves);
        }
        self.records += block.leaves.len() as u64;
        self.released += block.released;
        self.bytes += block.bytes;
        self.accounts.iter_mut().zip(block.accounts).for_each(|(total, part)| *total += part);
        if let Some((recorder, file)) = self.recorder {
            recorder.add(file, &block.decisions);
        }
        for (first, next) in self.refused.iter_mut().zip(block.refused) {
            *first = first.or(next);
        }
        self.copies.append(block.copies);
        if let Some(assessor) = &mut self.assessor {
            assessor.absorb(block.part);
        }
        self.dropped.extend(block.dropped);
        self.followed += block.followed;
        self.left_out.extend(block.left_out);
        if let Some(contributions) = &mut self.contributions {
            contributions.extend(block.patients);
        }
        self.persons.as_mut().zip(block.persons).map_or(Ok(()), |(all, part)| all.absorb(part))
    }

    /// Completes the assessment, while `write` writes the records that still wait.
    pub(crate) fn finish(
        &mut self,
        write: impl FnOnce() -> Result<Side, TableError>,
        job: &Job<'_>,
    ) -> Result<(Assessment, Side), TableError> {
        // A large table first frees the assessor's samples, because its sorting needs the room.
        let threads = if self.bytes > job.memory as u64 { NonZeroUsize::MIN } else { job.threads };
        let assessor = self.assessor.take().expect("a table is finished once");
        let waiting = self.waiting.take();
        let assess = || match waiting {
            Some(waiting) => waiting.finish(assessor).map_err(unwritable),
            None => Ok(assessor.finish()),
        };
        let (assessment, output) = pipeline::join(threads, assess, write);
        Ok((assessment?, output?))
    }

    /// `bytes` is the size of the whole input.
    pub(crate) fn into_outcome(
        self,
        (format, bytes): (String, u64),
        (assessment, output): (Assessment, Side),
        (binding, generalisation): (Binding, Option<Generalisation>),
    ) -> TableOutcome {
        self.copies.report(&binding);
        if let Some(stored) = self.stored {
            stored.tree.get_or_init(|| self.tree.clone());
        }
        TableOutcome {
            format,
            patients: patient_columns(&binding),
            selecting_rules: binding.selecting_rules(),
            outcomes: self.accounts.iter().map(|account| account.outcomes).collect(),
            screened: self.accounts.iter().map(|account| account.screened).collect(),
            columns: binding.into_counted(&self.accounts),
            refused: self.refused,
            input: Side::new(&self.tree, self.records, bytes),
            dropped: self.records - output.records,
            output,
            dropped_records: self.dropped,
            assessment: Assessment { followed: self.followed, ..assessment },
            left_out: self.left_out,
            search: generalisation.map(Generalisation::into_result),
            most_records: self.contributions.map(|contributions| contributions.most()),
            persons: self.persons.map(Persons::complete),
        }
    }
}

fn unwritable(error: io::Error) -> TableError {
    TableError::new(Trouble::Write(error))
}
