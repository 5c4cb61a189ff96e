//! The work on one partition of a [spread](crate::Spread) table.
//!
//! Commands and answers are Borsh. They pass between processes of one version during one run, and
//! are not kept. They hold values of quasi-identifiers and fingerprints of patients, so whoever
//! carries them must protect them like the raw data.

use std::fs::File;
use std::io::{Read as _, Write};
use std::sync::Arc;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::error::TableError;
use medveil_deid_core::hierarchy::Hierarchy;
use medveil_deid_core::job::Job;
use medveil_deid_core::persons::Persons;
use medveil_deid_core::search::Recoding;
use medveil_recoding::settings::Tightening;
use medveil_scratch::Spooled;

use super::exchange::{Executor, MessageTopic};
use super::plan::{self, PlanCommand};
use super::released::{self, ReleasedCommand};
use super::schema::SchemaCommand;
use super::{Answers, decode, encode, incomplete};
use crate::input::{Codec, TableInput, needs_one_machine};
use crate::recode::Roles;
use crate::sample::sample;
use crate::shared_facts::Terms;
use crate::survey::{Column, Sought, SurveyPart};
use crate::{ParquetTable, anonymize};

/// Consecutive records of a table, as a Parquet file.
pub struct Partition<'a> {
    /// The records.
    pub file: File,
    /// The number of records of the table before them.
    pub first: u64,
    /// The number of records of the table.
    pub total: u64,
    /// The plan and the keys; `None` if the table is generalised without a plan.
    pub terms: Option<Terms<'a>>,
}

/// What the tasks of a step do.
#[derive(BorshSerialize, BorshDeserialize)]
#[expect(clippy::large_enum_variant, reason = "a step has only one")]
pub(super) enum TaskCommand {
    Sample(Vec<usize>),
    /// The answer is the partition's file.
    Records,
    Schema(SchemaCommand),
    Plan(PlanCommand),
    ShareFacts,
    RecodeLocally(Vec<(String, Vec<u64>)>, Tightening),
    RecodeShard(Vec<String>, Tightening),
    /// The answer has the decisions about one partition of the table with this name.
    Decisions(String),
    Released(ReleasedCommand),
    ComparePatients {
        question: Vec<u8>,
        tables: Vec<(String, Persons)>,
    },
    /// Surveys the records as they stand. The answer is [`PartitionSurvey`].
    Survey {
        known: Vec<NamedHierarchy>,
        sensitive: Vec<NamedHierarchy>,
        subject: Option<String>,
        watched: Vec<String>,
    },
    /// Writes generalised records. The answer is their number, and that of the suppressed ones.
    Recode {
        known: Vec<(String, Hierarchy)>,
        sensitive: Vec<String>,
        dropped: Vec<String>,
        subject: Option<String>,
        recoding: Recoding,
    },
}

/// A column with its hierarchy, if it has one.
pub(super) type NamedHierarchy = (String, Option<Hierarchy>);

/// The counts of a partition, and the identifiers in its watched columns: name, kind and cells.
pub(super) type PartitionSurvey = (SurveyPart, Vec<(String, String, u64)>);

/// The place of released records, and that of their ranks.
pub(super) type TaskOutput<'a> = (&'a mut (dyn Write + Send), &'a mut Vec<u128>);

/// A partition while it serves a command.
pub(super) struct PartitionTask<'a> {
    pub(super) file: File,
    table: ParquetTable,
    pub(super) first: u64,
    pub(super) total: u64,
    terms: Option<Terms<'a>>,
    pub(super) executor: Option<&'a dyn Executor>,
    pub(super) job: &'a Job<'a>,
}

impl Partition<'_> {
    /// Does a command, and returns the answer. If the command releases records, they go to `output`
    /// as Parquet, and `ranks` gets the rank of each if they change their order.
    ///
    /// # Errors
    /// The first fault in the partition, with its place in the table.
    pub fn serve(
        self,
        command: &[u8],
        output: &mut (dyn Write + Send),
        ranks: &mut Vec<u128>,
        job: &Job<'_>,
    ) -> Result<Vec<u8>, TableError> {
        self.serve_on(None, command, output, ranks, job)
    }

    /// Like [`serve`](Self::serve), on a cluster with an exchange.
    pub fn serve_on(
        self,
        executor: Option<&dyn Executor>,
        command: &[u8],
        output: &mut (dyn Write + Send),
        ranks: &mut Vec<u128>,
        job: &Job<'_>,
    ) -> Result<Vec<u8>, TableError> {
        let Partition { file, first, total, terms } = self;
        let table = ParquetTable::of_file(file.try_clone()?)?;
        let task = &PartitionTask { file, table, first, total, terms, executor, job };
        let in_table = |error| task.in_table(error);
        match decode(command)? {
            TaskCommand::Sample(columns) => {
                let samples = sample(task.input()?, &columns, first, job);
                encode(&samples.map_err(in_table)?)
            }
            TaskCommand::Records => task.content(),
            TaskCommand::Schema(command) => command.serve(task),
            TaskCommand::Plan(command) => command.serve(task, (output, ranks)),
            TaskCommand::ShareFacts => plan::share_facts(task),
            TaskCommand::RecodeLocally(tables, tightening) => {
                plan::recode_locally(&tables, &tightening, task)
            }
            TaskCommand::RecodeShard(files, tightening) => {
                super::shards::recode(&files, &tightening, task)
            }
            TaskCommand::Decisions(file) => super::release::decisions(&file, task),
            TaskCommand::Released(command) => command.serve(task),
            TaskCommand::ComparePatients { question, tables } => {
                released::compare_patients(&question, tables, task)
            }
            TaskCommand::Survey { known, sensitive, subject, watched } => {
                let shared = |columns: Vec<NamedHierarchy>| -> Vec<Column> {
                    columns.into_iter().map(|(name, it)| (name, it.map(Arc::new))).collect()
                };
                let sought = Sought {
                    quasi_identifiers: &shared(known),
                    sensitive: &shared(sensitive),
                    subject: subject.as_deref(),
                    watched: &|name| watched.iter().any(|other| other == name),
                };
                let (survey, hidden) =
                    anonymize::survey(task.input()?, &sought, job).map_err(in_table)?;
                let hidden =
                    hidden.into_iter().map(|it| (it.name, it.kind.name().into(), it.cells));
                encode::<PartitionSurvey>(&(survey.into_part(first), hidden.collect()))
            }
            TaskCommand::Recode { known, sensitive, dropped, subject, recoding } => {
                let known = known.into_iter().map(|(name, it)| (name, Arc::new(it)));
                let sensitive = sensitive.into_iter().map(|name| (name, None)).collect();
                let roles =
                    Roles { quasi_identifiers: known.collect(), sensitive, dropped, subject };
                let done = anonymize::recode(task.input()?, output, &roles, &recoding, job);
                let done = done.map_err(in_table)?;
                encode(&(done.rows, done.suppressed_rows))
            }
        }
    }
}

impl<'a> PartitionTask<'a> {
    /// The records, read by value.
    pub(super) fn open(&self) -> Result<File, TableError> {
        Ok(self.table.open()?)
    }

    pub(super) fn input(&self) -> Result<TableInput<'static>, TableError> {
        Ok(Codec::Parquet.input(self.open()?))
    }

    fn content(&self) -> Result<Vec<u8>, TableError> {
        let mut content = Vec::new();
        Spooled::of_file(self.file.try_clone()?).open().read_to_end(&mut content)?;
        Ok(content)
    }

    pub(super) fn terms(&self) -> Result<Terms<'a>, TableError> {
        self.terms.ok_or_else(incomplete)
    }

    pub(super) fn executor(&self) -> Result<&'a dyn Executor, TableError> {
        self.executor.ok_or_else(needs_one_machine)
    }

    /// Turns an error's row in the partition into its row in the table.
    pub(super) fn in_table(&self, mut error: TableError) -> TableError {
        error.place.row = error.place.row.map(|row| row + self.first);
        error
    }

    /// Without an exchange there are no messages: the command has all that the task needs.
    pub(super) fn read(
        &self,
        topic: MessageTopic<'_>,
        each: Answers<'_>,
    ) -> Result<(), TableError> {
        self.executor.map_or(Ok(()), |executor| executor.read(&topic.name(), each))
    }

    pub(super) fn each<T: BorshDeserialize>(
        &self,
        topic: MessageTopic<'_>,
        mut each: impl FnMut(T),
    ) -> Result<(), TableError> {
        self.read(topic, &mut |message| decode(message).map(&mut each))
    }

    pub(super) fn try_each<T: BorshDeserialize>(
        &self,
        topic: MessageTopic<'_>,
        mut each: impl FnMut(T) -> Result<(), TableError>,
    ) -> Result<(), TableError> {
        self.read(topic, &mut |message| each(decode(message)?))
    }

    pub(super) fn send(
        &self,
        topic: MessageTopic<'_>,
        to: Option<usize>,
        message: &impl BorshSerialize,
    ) -> Result<(), TableError> {
        self.executor()?.send(&topic.name(), to, &encode(message)?)
    }

    /// Tells the later tables, if there can be any, which patients and visits this one omits.
    pub(super) fn leave_out(&self, gone: &[u64]) -> Result<(), TableError> {
        if gone.is_empty() || self.executor.is_none() {
            return Ok(());
        }
        self.send(MessageTopic::LeftOut, None, &gone)
    }
}
