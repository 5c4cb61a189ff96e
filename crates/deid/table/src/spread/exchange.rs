//! Messages between the tasks of a cluster, which bypass the driver.
//!
//! A run is a sequence of [steps](Step). A task sends messages under a topic, and the tasks of
//! later steps read them. All tables of a run share the topics.

use std::path::Path;

use medveil_deid_core::error::TableError;
use medveil_deid_core::persons::Persons;
use medveil_deid_core::study::MasterKey;

use super::partition::TaskCommand;
use super::{Answers, Round, encode};

/// The driver's view of a cluster that carries messages.
pub trait Exchange {
    /// The number of records of each partition, by task.
    fn partitions(&self) -> &[u64];

    /// The number of tasks that share a join. It is the same for all tables of a run.
    fn shards(&self) -> usize;

    /// Has each task [serve](crate::Partition::serve_on) the step's command.
    fn run(&self, step: &Step<'_>, each: Answers<'_>) -> Result<(), TableError>;
}

/// A task's view of the cluster.
pub trait Executor {
    /// The number of the task in its step.
    fn task(&self) -> usize;

    /// Passes on the task's messages, by step and sender. The step must list the topic.
    fn read(&self, topic: &str, each: Answers<'_>) -> Result<(), TableError>;

    /// Sends a message to the later tasks with the number `to`, or to all.
    fn send(&self, topic: &str, to: Option<usize>, body: &[u8]) -> Result<(), TableError>;

    /// This machine's copy of the key.
    fn key(&self) -> Option<&MasterKey>;

    /// This machine's copy of the plan's hierarchy files.
    fn folder(&self) -> Option<&Path>;

    /// Answers the question of [`Spread::compare_patients`](crate::Spread::compare_patients).
    fn compare(&self, question: &[u8], patients: &[Persons]) -> Result<Vec<u8>, TableError>;
}

/// One command for a set of tasks.
pub struct Step<'a> {
    pub tasks: Tasks<'a>,
    /// The table's name in the release, from which its keys follow.
    pub file: &'a str,
    pub command: Vec<u8>,
    /// The topics that the tasks read.
    pub reads: Vec<String>,
    /// The topic under which task 0 of a later step gets the answers, instead of the driver.
    pub answers: Option<String>,
}

/// The tasks of a step.
#[derive(Clone, Copy)]
pub enum Tasks<'a> {
    /// One for each partition.
    Partitions(Round<'a>),
    /// This number of tasks, each with the table's first records in place of a partition.
    Merge(usize),
}

pub(super) const READ: Tasks<'static> = Tasks::Partitions(Round::Read);
pub(super) const ONE: Tasks<'static> = Tasks::Merge(1);

impl<'a> Step<'a> {
    /// A step without topics.
    pub fn plain(tasks: Tasks<'a>, command: Vec<u8>) -> Self {
        Step { tasks, file: "", command, reads: Vec::new(), answers: None }
    }

    pub(super) fn new(tasks: Tasks<'a>, command: &TaskCommand) -> Result<Self, TableError> {
        Ok(Step::plain(tasks, encode(command)?))
    }

    pub(super) fn of(self, file: &'a str) -> Self {
        Step { file, ..self }
    }

    pub(super) fn reading<'t>(
        mut self,
        topics: impl IntoIterator<Item = MessageTopic<'t>>,
    ) -> Self {
        self.reads.extend(topics.into_iter().map(MessageTopic::name));
        self
    }

    pub(super) fn answering(self, topic: MessageTopic<'_>) -> Self {
        Step { answers: Some(topic.name()), ..self }
    }
}

/// The kinds of messages. Some belong to one table, which they name.
#[derive(Clone, Copy)]
pub(super) enum MessageTopic<'a> {
    /// From partitions to shards.
    FoundIdentifiers,
    /// From shards to all, without duplicates.
    Identifiers,
    /// From partitions to shards: the patient of each visit.
    FoundOwners,
    /// From partitions to shards: the visits whose patients they need.
    Links(&'a str),
    /// From shards to partitions: those patients, by the tables that were indexed before.
    EarlyOwners(&'a str),
    /// The same by all tables.
    Owners(&'a str),
    /// From partitions to one task: the oldest patients, noisy records and changed numbers.
    FoundFacts,
    /// From that task to all.
    Facts,
    /// From partitions to all: the patients and visits that later tables must omit.
    LeftOut,
    /// From partitions to one task: the input of a search or of local recoding.
    Observed(&'a str),
    /// From that task to partitions: levels or labels.
    Chosen(&'a str),
    /// The same two, between partitions and the shards of local recoding.
    ShardObserved(&'a str),
    ShardLabels(&'a str),
    /// From partitions to one task: their shares of the receipt.
    Shares(&'a str),
    /// From each partition to the task with its number, which answers the driver with them.
    Decisions(&'a str),
    /// From partitions to one task: the released quasi-identifiers of each patient.
    Patients(&'a str),
}

impl MessageTopic<'_> {
    pub(super) fn name(self) -> String {
        match self {
            MessageTopic::FoundIdentifiers => "found identifiers".into(),
            MessageTopic::Identifiers => "identifiers".into(),
            MessageTopic::FoundOwners => "found owners".into(),
            MessageTopic::FoundFacts => "found facts".into(),
            MessageTopic::Facts => "facts".into(),
            MessageTopic::LeftOut => "left out".into(),
            MessageTopic::Links(table) => format!("links {table}"),
            MessageTopic::EarlyOwners(table) => format!("early owners {table}"),
            MessageTopic::Owners(table) => format!("owners {table}"),
            MessageTopic::Observed(table) => format!("observed {table}"),
            MessageTopic::Chosen(table) => format!("chosen {table}"),
            MessageTopic::ShardObserved(table) => format!("shard observed {table}"),
            MessageTopic::ShardLabels(table) => format!("shard labels {table}"),
            MessageTopic::Shares(table) => format!("shares {table}"),
            MessageTopic::Decisions(table) => format!("decisions {table}"),
            MessageTopic::Patients(table) => format!("patients {table}"),
        }
    }
}
