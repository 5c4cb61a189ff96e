//! The pass that releases the records, and the merging of its counts.

use std::fs::File;

use arrow_array::RecordBatch;
use borsh::{BorshDeserialize, BorshSerialize};
use medveil_decisions::{RecordDecisions, Recorder};
use medveil_deid_core::action::{Given, Merged, Refusal};
use medveil_deid_core::assess::{self, Assessment, Assessor};
use medveil_deid_core::error::TableError;
use medveil_deid_core::extract::Notice;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::merkle::Stretch;
use medveil_deid_core::persons::Persons;
use medveil_deid_core::text_issues::TextIssues;
use medveil_deid_core::{as_json, pipeline};
use medveil_recoding::generalisation::{ChosenRecoding, Generalisation};
use medveil_risk::{Linker, TableSample};

use super::exchange::{MessageTopic, ONE, READ, Step, Tasks};
use super::partition::{PartitionTask, TaskCommand, TaskOutput};
use super::plan::ClusterPass;
use super::released::{TreeAssembler, cutter};
use super::{PartitionAnswers, Round, Spread, decode, encode, incomplete, shards};
use crate::account::ColumnAccount;
use crate::bind::Binding;
use crate::contributions::RecordCounter;
use crate::copied_columns::CopiedStretches;
use crate::input::needs_one_machine;
use crate::linkage::{Tie, TieRecipe, patient_columns};
use crate::outcome::{Protection, TableOutcome};
use crate::parquet::batch::{self, next, width};
use crate::parquet::coded_rows::RowEncoder;
use crate::parquet::description::receipt_format;
use crate::parquet::encode::TypedBlock;
use crate::parquet::file::{ParquetSink, ParquetSource};
use crate::parquet::look::ParquetHead;
use crate::parquet::order::lost;
use crate::parquet::record::header;
use crate::parquet::writer::{order, released_schema};
use crate::recoding::apply;
use crate::release::executor::{BlockExecutor, BlockFigures, spec};
use crate::shared_facts::{SharedFacts, Terms};
use crate::{IN_PARTS, ParquetTable};

/// A [`Protection`] on its way to the partitions.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(super) struct ReleaseCommand {
    /// With an exchange, only the outline.
    pub(super) chosen: Option<ChosenRecoding>,
    ties: Option<Vec<TieRecipe>>,
}

/// What is added up in the same way over blocks and over partitions.
#[derive(Default, BorshSerialize, BorshDeserialize)]
struct ReleaseSums {
    released: u64,
    followed: u64,
    accounts: Vec<ColumnAccount>,
    /// With an exchange they travel apart, since they grow with the records.
    decisions: Vec<RecordDecisions>,
    refused: Vec<Option<(Refusal, u64)>>,
    copies: CopiedStretches,
    persons: Option<Persons>,
    /// The records for the measure of risk, of a bounded size.
    sample: TableSample,
}

/// What actions have noted on the side: short pseudonyms by column, and notices.
#[derive(BorshSerialize, BorshDeserialize)]
struct ActionNotes {
    texts: Option<TextIssues>,
    given: Vec<Option<Given>>,
    #[borsh(serialize_with = "as_json::write", deserialize_with = "as_json::read")]
    notices: Vec<(String, Notice, u64)>,
}

/// A partition's contribution to the receipt and the report.
#[derive(BorshSerialize, BorshDeserialize)]
struct PartitionResult {
    input: (Stretch, u64),
    assessed: assess::Share,
    patients: Vec<(u64, u32)>,
    sums: ReleaseSums,
    noted: ActionNotes,
}

/// The shares of all partitions.
#[derive(BorshSerialize, BorshDeserialize)]
pub(super) struct MergedResults {
    #[borsh(serialize_with = "as_json::write", deserialize_with = "as_json::read")]
    input: Side,
    assessment: Assessment,
    most_records: Option<u64>,
    sums: ReleaseSums,
    noted: ActionNotes,
}

impl Spread {
    pub(super) fn rehearse_release(
        &self,
        head: File,
        terms: &Terms<'_>,
        chosen: Option<ChosenRecoding>,
        job: &Job<'_>,
    ) -> Result<(), TableError> {
        let Some(linker) = terms.beside.alike.and_then(SharedFacts::linker) else { return Ok(()) };
        let pass = ClusterPass::Rehearse(ReleaseCommand { chosen, ties: None });
        let step = pass.step(READ, &ParquetSource::open(head)?, terms, job)?;
        let step = step.reading(labels(terms.keys.noise.file()));
        self.each(&step, |part| linker.add_table(part))
    }

    pub(super) fn release_partitions(
        &self,
        head: File,
        terms: &Terms<'_>,
        Protection { generalisation, ties }: Protection<'_>,
        job: &Job<'_>,
    ) -> Result<TableOutcome, TableError> {
        if terms.plan.draws_codes() {
            return Err(needs_one_machine());
        }
        // Partitions are read by value, even if the caller's head is a plain file.
        let table = ParquetTable::behind(&head)?.map_or_else(|| ParquetTable::of_file(head), Ok)?;
        let (head, file, records) =
            (ParquetSource::open(table.open()?)?, terms.keys.noise.file(), self.0.records());
        let (chosen, search) = generalisation.map(Generalisation::into_parts).unzip();
        let recipes = ties.map(|ties| ties.iter().map(|tie| tie.recipe.clone()).collect());
        let release = ReleaseCommand { chosen, ties: recipes };
        let binding = release.bind(&head, terms, job)?;
        let schema = released_schema(head.schema(), &binding)?;

        let round = Round::Write { schema: &schema, shuffled: terms.plan.shuffles() };
        let step = ClusterPass::Release(release.clone()).step(
            Tasks::Partitions(round),
            &head,
            terms,
            job,
        )?;
        let step = step.reading(labels(file)).answering(MessageTopic::Shares(file));
        let MergedResults { input, assessment, most_records, sums, noted } =
            if self.0.exchange().is_some() {
                self.send(&step)?;
                let merge = ClusterPass::Total(release).step(ONE, &head, terms, job)?;
                self.one(&merge.reading([MessageTopic::Shares(file)]))?
            } else {
                release.total(&head, records, terms, &|each| self.run(&step, each), job)?
            };
        noted.restore(&binding, terms);
        sums.copies.report(&binding);
        if let Some(recorder) = terms.beside.recorder {
            self.record(file, &sums.decisions, recorder)?;
        }
        if let Some(linker) = terms.beside.alike.and_then(SharedFacts::linker) {
            linker.add_table(sums.sample);
        }
        let patients = patient_columns(&binding);
        let is_followed = ties.is_some() && patients.is_some();
        // The partitions tell how many records they dropped, but not by which rule.
        let filters = binding.filters.iter().filter(|_| sums.released < records);
        Ok(TableOutcome {
            selecting_rules: filters.map(|filter| filter.rule).collect(),
            format: receipt_format(IN_PARTS, &head),
            outcomes: sums.accounts.iter().map(|account| account.outcomes).collect(),
            screened: sums.accounts.iter().map(|account| account.screened).collect(),
            columns: binding.into_counted(&sums.accounts),
            refused: sums.refused,
            input,
            output: self.hash_written(&header(&schema), sums.released, terms)?,
            dropped: records - sums.released,
            dropped_records: Vec::new(),
            assessment: Assessment { followed: sums.followed, ..assessment },
            left_out: Vec::new(),
            search,
            patients,
            most_records,
            persons: is_followed.then(|| sums.persons.unwrap_or_default().complete()),
        })
    }

    /// Records the decisions about a table. `merged` are those that have come with its sums.
    fn record(
        &self,
        file: &str,
        merged: &[RecordDecisions],
        recorder: &Recorder,
    ) -> Result<(), TableError> {
        recorder.add(file, merged);
        let Some(exchange) = self.0.exchange() else { return Ok(()) };

        let tasks = Tasks::Merge(exchange.partitions().len());
        let step = Step::new(tasks, &TaskCommand::Decisions(file.to_owned()))?;
        self.each(&step.reading([MessageTopic::Decisions(file)]), |part: Vec<RecordDecisions>| {
            recorder.add(file, &part);
        })
    }
}

impl ReleaseCommand {
    /// With an exchange, replaces the outline by the last labels sent to the partition.
    pub(super) fn receive_labels(
        &mut self,
        task: &PartitionTask<'_>,
        file: &str,
    ) -> Result<(), TableError> {
        if task.executor.is_some() && self.chosen.take().is_some() {
            self.chosen = shards::collect(task, file)?;
            task.each(MessageTopic::Chosen(file), |own| self.chosen = Some(own))?;
            self.chosen.as_ref().ok_or_else(incomplete)?;
        }
        Ok(())
    }

    /// Releases a partition, and answers with its [`PartitionResult`].
    pub(super) fn serve(
        mut self,
        task: &PartitionTask<'_>,
        terms: &Terms<'_>,
        output: TaskOutput<'_>,
    ) -> Result<Vec<u8>, TableError> {
        let file = terms.beside.file;
        self.receive_labels(task, file)?;
        let tie = |recipe: &TieRecipe| recipe.tie(task.executor?.key()?);
        let ties: Option<Vec<Tie>> = self.ties.iter().flatten().map(tie).collect();
        let mut share = self.write(task, terms, &ties.ok_or_else(needs_one_machine)?, output)?;
        if let Some(persons) = share.sums.persons.take_if(|_| task.executor.is_some()) {
            task.send(MessageTopic::Patients(file), Some(0), &persons.complete())?;
        }
        if let Some(executor) = task.executor {
            let decisions = std::mem::take(&mut share.sums.decisions);
            task.send(MessageTopic::Decisions(file), Some(executor.task()), &decisions)?;
        }
        encode(&share)
    }

    /// Merges the shares of a table with this number of records.
    pub(super) fn total(
        &self,
        head: &ParquetSource,
        records: u64,
        terms: &Terms<'_>,
        parts: PartitionAnswers<'_>,
        job: &Job<'_>,
    ) -> Result<MergedResults, TableError> {
        let binding = self.bind(head, terms, job)?;
        let (leaves, suite) = (&terms.keys.input_leaves, terms.study.suite());
        let mut input = TreeAssembler::new(&header(head.schema()), records, leaves, suite);
        let (mut assessor, mut sums) =
            (Assessor::new(spec(&binding, records)), ReleaseSums::new(&binding));
        let mut contributions = RecordCounter::new();
        parts(&mut |share| {
            let share: PartitionResult = decode(share)?;
            input.add(share.input)?;
            assessor.join(share.assessed);
            contributions.extend(share.patients);
            share.noted.restore(&binding, terms);
            sums.add(share.sums)
        })?;
        sums.sample.settle();
        let is_counted = terms.beside.counted && binding.patient.is_some();
        Ok(MergedResults {
            input: input.finish()?,
            assessment: assessor.finish(),
            most_records: is_counted.then(|| contributions.most()),
            sums,
            noted: ActionNotes::take(&binding, terms),
        })
    }

    fn bind(
        &self,
        source: &ParquetSource,
        terms: &Terms<'_>,
        job: &Job<'_>,
    ) -> Result<Binding, TableError> {
        let mut binding = super::plan::bind(source, terms, job)?;
        if let Some(chosen) = &self.chosen {
            apply::mark(chosen, &mut binding);
        }
        Ok(binding)
    }

    fn write(
        &self,
        task: &PartitionTask<'_>,
        terms: &Terms<'_>,
        ties: &[Tie],
        (output, ranks): TaskOutput<'_>,
    ) -> Result<PartitionResult, TableError> {
        let (source, job) = (ParquetSource::open(task.open()?)?, task.job);
        let binding = self.bind(&source, terms, job)?;
        let cut = ParquetHead::new(&source, job).batch_sizes()?;
        let schema = released_schema(source.schema(), &binding)?;
        let order = terms.plan.shuffles().then(|| order(terms.keys, source.schema(), task.total));
        let protection = (self.chosen.as_ref(), self.ties.is_some().then_some(ties));
        let (executor, mut assessor) =
            BlockExecutor::new(terms, &binding, protection, task.total, order);
        let encoder = RowEncoder::without_dictionaries(&schema);
        let decoder = encoder.decoder();
        let mut input = cutter(task, source.rows, terms.study.suite());
        let (mut sums, mut patients, mut left_out) =
            (ReleaseSums::new(&binding), Vec::new(), Vec::new());
        let mut sink = ParquetSink::temporary(output, &schema, cut.group_rows)?;
        let mut batches = source.batches(cut.batch_rows)?.counted_from(task.first);
        pipeline::run(
            width(job, cut),
            || next(&mut batches, job),
            |records| {
                let source =
                    batch::encode(&records, Some(&terms.keys.input_leaves), job.max_record)?;
                let (done, figures) = executor.apply(&source, false, |_, _| ())?;
                let rows = TypedBlock::new(&binding, &schema, &source, &done)?.rows(&encoder);
                Ok((decoder.decode(rows.iter().collect()).map_err(lost)?, figures))
            },
            |(records, done): (RecordBatch, BlockFigures)| {
                input.extend(&done.leaves);
                assessor.absorb(done.part);
                patients.extend(done.patients);
                left_out.extend(done.left_out);
                ranks.extend(done.ranks);
                let BlockFigures {
                    followed, accounts, decisions, refused, copies, persons, ..
                } = done;
                let released = records.num_rows() as u64;
                let sample = TableSample::default();
                sums.add(ReleaseSums {
                    released,
                    followed,
                    accounts,
                    decisions,
                    refused,
                    copies,
                    persons,
                    sample,
                })?;
                sink.write(&records)
            },
        )?;
        sink.finish()?;
        task.leave_out(&left_out)?;
        let linker = terms.beside.alike.and_then(SharedFacts::linker);
        sums.sample = linker.map(Linker::take_table).unwrap_or_default();
        let (input, noted) = ((input.finish(), source.size), ActionNotes::take(&binding, terms));
        Ok(PartitionResult { input, assessed: assessor.into_share(), patients, sums, noted })
    }
}

impl ReleaseSums {
    fn new(binding: &Binding) -> ReleaseSums {
        let columns = binding.columns.len();
        let (accounts, refused) = (vec![ColumnAccount::default(); columns], vec![None; columns]);
        ReleaseSums { accounts, refused, ..ReleaseSums::default() }
    }

    fn add(&mut self, later: ReleaseSums) -> Result<(), TableError> {
        self.released += later.released;
        self.followed += later.followed;
        self.copies.append(later.copies);
        self.sample.merge(later.sample);
        self.decisions.extend(later.decisions);
        self.accounts.iter_mut().zip(later.accounts).for_each(|(total, part)| *total += part);
        self.refused
            .iter_mut()
            .zip(later.refused)
            .for_each(|(first, next)| *first = first.or(next));
        later.persons.map_or(Ok(()), |part| self.persons.get_or_insert_default().absorb(part))
    }
}

impl ActionNotes {
    fn take(binding: &Binding, terms: &Terms<'_>) -> ActionNotes {
        let given = binding.columns.iter().map(|column| column.given().map(Merged::take));
        let notices = terms.study.extract().map(|all| all.notices(terms.keys.noise.file()));
        let texts = terms.study.extract().map(|all| std::mem::take(&mut *all.text_issues()));
        ActionNotes { texts, given: given.collect(), notices: notices.unwrap_or_default() }
    }

    fn restore(self, binding: &Binding, terms: &Terms<'_>) {
        for (column, theirs) in binding.columns.iter().zip(self.given) {
            if let Some((all, theirs)) = column.given().zip(theirs) {
                all.join(theirs);
            }
        }
        let Some(extract) = terms.study.extract() else { return };
        extract.text_issues().absorb(self.texts.unwrap_or_default());
        for (column, notice, row) in self.notices {
            extract.notice(terms.keys.noise.file(), &column, notice, row - 1);
        }
    }
}

/// The decisions of the partition with the task's number. An empty partition has sent none.
pub(super) fn decisions(file: &str, task: &PartitionTask<'_>) -> Result<Vec<u8>, TableError> {
    let mut decisions: Vec<RecordDecisions> = Vec::new();
    task.each(MessageTopic::Decisions(file), |sent| decisions = sent)?;
    encode(&decisions)
}

/// The topics in which a partition gets its levels or labels.
fn labels(file: &str) -> [MessageTopic<'_>; 2] {
    [MessageTopic::Chosen(file), MessageTopic::ShardLabels(file)]
}
