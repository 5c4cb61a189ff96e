//! The schema stage on a cluster: profiles, the index, and the join from visits to patients.

use std::collections::BTreeSet;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_classifier::Profile;
use medveil_classifier::locator::Survey;
use medveil_deid_core::as_json;
use medveil_deid_core::error::TableError;
use medveil_persons::register::Wanted;
use medveil_schema::parts::{IdentifierShard, Owners};
use medveil_schema::variables::{AgeReading, Shape};
use medveil_schema::{Cells, Identifiers, Index, Indexer, Schema, Table};

use super::exchange::{Exchange, MessageTopic, ONE, READ, Step, Tasks};
use super::partition::{PartitionTask, TaskCommand};
use super::{Spread, encode, incomplete};
use crate::{FoundRow, LinkedTable, PatientRows};

#[derive(BorshSerialize, BorshDeserialize)]
pub(super) enum SchemaCommand {
    Profile,
    /// The same for the variables of a table.
    ProfileVariables(
        #[borsh(serialize_with = "as_json::write", deserialize_with = "as_json::read")] Table,
    ),
    Survey(Survey),
    Links(ShardedTable),
    Join {
        file: String,
        key: String,
        is_final: bool,
    },
    Index(ShardedTable, Vec<bool>),
    MergeIdentifiers,
    FindIdentifiers(Vec<String>),
    SearchPatients(
        #[borsh(serialize_with = "as_json::write", deserialize_with = "as_json::read")] Table,
        PatientRows,
        Wanted,
    ),
}

/// A table of a schema, and the number of shards that its partitions send to.
#[derive(BorshSerialize, BorshDeserialize)]
pub(super) struct ShardedTable {
    schema: String,
    file: String,
    shards: usize,
    finds_implied_ages: bool,
    collects_records: bool,
}

impl Spread {
    /// Adds all records to a new profile.
    pub fn profile(&self, profile: &mut Profile) -> Result<(), TableError> {
        self.each(&step(READ, SchemaCommand::Profile)?, |part| profile.absorb(part))
    }

    /// Adds all records to a new profile of a table's variables.
    pub fn profile_variables(
        &self,
        table: &Table,
        profile: &mut Profile,
    ) -> Result<(), TableError> {
        let command = SchemaCommand::ProfileVariables(table.clone());
        self.each(&step(READ, command)?, |part| profile.absorb(part))
    }

    /// Adds all records to a new survey.
    pub fn survey_items(&self, survey: &mut Survey) -> Result<(), TableError> {
        self.each(&step(READ, SchemaCommand::Survey(survey.clone()))?, |part| survey.absorb(part))
    }

    /// Does what [`Indexer::add`] does, for all records.
    pub fn index(
        &self,
        schema: &Schema,
        table: &Table,
        kept: Vec<bool>,
        indexer: &mut Indexer,
    ) -> Result<(), TableError> {
        let (shards, finds_implied_ages) = (self.shards(), indexer.finds_implied_ages());
        let collects_records = indexer.identifiers().records.is_some();
        let file = || table.file.clone();
        let target = || ShardedTable {
            schema: schema.to_toml(),
            file: file(),
            shards,
            finds_implied_ages,
            collects_records,
        };
        if table.through.is_some() {
            self.send(&step(READ, SchemaCommand::Links(target()))?)?;
            self.join(table, false)?;
        }
        let step = step(READ, SchemaCommand::Index(target(), kept))?;
        self.each(&step.reading([MessageTopic::EarlyOwners(&table.file)]), |part| {
            indexer.absorb(part)
        })
    }

    /// Finds the patients of a table that names only visits, once all tables are indexed.
    pub fn find_patients(&self, table: &Table) -> Result<(), TableError> {
        self.join(table, true)
    }

    /// Hands the identifiers of all tables to the later passes.
    pub fn share_identifiers(&self) -> Result<(), TableError> {
        let step = step(Tasks::Merge(self.shards()), SchemaCommand::MergeIdentifiers)?;
        self.send(&step.reading([MessageTopic::FoundIdentifiers]))
    }

    /// Those of the shared identifiers that occur in some texts.
    pub fn identifiers_in(&self, texts: Vec<String>) -> Result<Identifiers, TableError> {
        let step =
            step(ONE, SchemaCommand::FindIdentifiers(texts))?.reading([MessageTopic::Identifiers]);
        let mut found = Identifiers::default();
        found.absorb(&self.one(&step)?);
        Ok(found)
    }

    /// Does what [`PatientRows::search`] does, for all records that name their patient directly.
    pub fn search_patients(
        &self,
        table: &Table,
        rows: &PatientRows,
        wanted: &Wanted,
        found: &mut BTreeSet<FoundRow>,
    ) -> Result<(), TableError> {
        if table.through.is_some() {
            return Ok(());
        }
        let command = SchemaCommand::SearchPatients(table.clone(), rows.clone(), wanted.clone());
        self.each(&step(READ, command)?, |part: BTreeSet<FoundRow>| found.extend(part))
    }

    fn join(&self, table: &Table, is_final: bool) -> Result<(), TableError> {
        let key = table.through.as_ref().and_then(|_| table.link()?.key.clone());
        let Some(key) = key else { return Ok(()) };
        let command = SchemaCommand::Join { file: table.file.clone(), key, is_final };
        let step = step(Tasks::Merge(self.shards()), command)?;
        self.send(&step.reading([MessageTopic::FoundOwners, MessageTopic::Links(&table.file)]))
    }

    fn shards(&self) -> usize {
        self.0.exchange().map_or(1, Exchange::shards)
    }
}

fn step(tasks: Tasks<'_>, command: SchemaCommand) -> Result<Step<'_>, TableError> {
    Step::new(tasks, &TaskCommand::Schema(command))
}

impl SchemaCommand {
    pub(super) fn serve(self, task: &PartitionTask<'_>) -> Result<Vec<u8>, TableError> {
        match self {
            SchemaCommand::Profile => {
                let findings = crate::kinds(task.input()?, task.job)?;
                let mut profile = Profile::new("", findings).starting_at(task.first, task.total);
                cells(task, &mut |block| profile.add(block))?;
                encode(&profile.into_part())
            }
            SchemaCommand::ProfileVariables(table) => {
                let mut profile =
                    Profile::of_variables("", &table).starting_at(task.first, task.total);
                variables(task, &table, AgeReading::AsWritten, &mut |block| profile.add(block))?;
                encode(&profile.into_part())
            }
            SchemaCommand::Survey(mut survey) => {
                cells(task, &mut |block| survey.add(block))?;
                encode(&survey)
            }
            SchemaCommand::Links(target) => target.send_links(task).map(|()| Vec::new()),
            SchemaCommand::Join { file, key, is_final } => {
                let to = if is_final {
                    MessageTopic::Owners(&file)
                } else {
                    MessageTopic::EarlyOwners(&file)
                };
                let mut owners = Owners::default();
                task.each(MessageTopic::FoundOwners, |part| owners.absorb(part))?;
                task.try_each(
                    MessageTopic::Links(&file),
                    |(sender, values): (usize, Vec<u64>)| {
                        task.send(to, Some(sender), &owners.select(&key, &values))
                    },
                )?;
                Ok(Vec::new())
            }
            SchemaCommand::Index(target, kept) => encode(&target.index(&kept, task)?.into_part()),
            SchemaCommand::MergeIdentifiers => {
                let mut all = Identifiers::default();
                task.each(MessageTopic::FoundIdentifiers, |part: IdentifierShard| {
                    all.absorb(&part)
                })?;
                task.send(MessageTopic::Identifiers, None, &all.to_shard()).map(|()| Vec::new())
            }
            SchemaCommand::FindIdentifiers(texts) => {
                encode(&identifiers(task)?.occurring_in(&texts))
            }
            SchemaCommand::SearchPatients(table, rows, wanted) => {
                let (index, mut found) = (Index::default(), BTreeSet::new());
                let linked = LinkedTable { table: &table, index: &index, canonical: &|_| None };
                variables(task, &table, AgeReading::AsWritten, &mut |block| {
                    rows.search(linked, block, &wanted, &mut found);
                })?;
                encode(&found)
            }
        }
    }
}

impl ShardedTable {
    fn send_links(&self, task: &PartitionTask<'_>) -> Result<(), TableError> {
        let schema = parse(&self.schema)?;
        let table = schema.table(&self.file).ok_or_else(incomplete)?;
        let mut shards = vec![Vec::new(); self.shards];
        variables(task, table, AgeReading::Exact, &mut |block| {
            Owners::collect_links(table, block, &mut shards)
        })?;
        for (shard, mut values) in shards.into_iter().enumerate() {
            values.sort_unstable();
            values.dedup();
            task.send(
                MessageTopic::Links(&self.file),
                Some(shard),
                &(task.executor()?.task(), values),
            )?;
        }
        Ok(())
    }

    fn index(&self, kept: &[bool], task: &PartitionTask<'_>) -> Result<Indexer, TableError> {
        let schema = parse(&self.schema)?;
        let table = schema.table(&self.file).ok_or_else(incomplete)?;
        let mut indexer = Indexer::new(&schema)
            .with_implied_ages(self.finds_implied_ages)
            .with_survey(&schema)
            .with_records(self.collects_records);
        task.each(MessageTopic::EarlyOwners(&self.file), |owners| indexer.add_owners(owners))?;
        variables(task, table, AgeReading::Exact, &mut |block| indexer.add(table, kept, block))?;
        if task.executor.is_some() {
            let owners = indexer.take_owners(table, self.shards);
            for (shard, part) in owners.iter().enumerate().filter(|(_, part)| !part.is_empty()) {
                task.send(MessageTopic::FoundOwners, Some(shard), part)?;
            }
            let found = std::mem::take(indexer.identifiers()).split(self.shards);
            for (shard, part) in found.iter().enumerate().filter(|(_, part)| !part.is_empty()) {
                task.send(MessageTopic::FoundIdentifiers, Some(shard), part)?;
            }
        }
        Ok(indexer)
    }
}

/// The identifiers of all tables.
pub(super) fn identifiers(task: &PartitionTask<'_>) -> Result<Identifiers, TableError> {
    let mut all = Identifiers::default();
    task.each(MessageTopic::Identifiers, |shard: IdentifierShard| all.append(&shard))?;
    Ok(all)
}

pub(super) fn parse(schema: &str) -> Result<Schema, TableError> {
    Schema::from_toml(schema).map_err(|_| incomplete())
}

fn variables(
    task: &PartitionTask<'_>,
    table: &Table,
    ages: AgeReading,
    each: &mut (dyn FnMut(&dyn Cells) + Send),
) -> Result<(), TableError> {
    match Shape::new(table, &table.file, ages) {
        Some(shape) => cells(task, &mut |block| each(&shape.read(block))),
        None => cells(task, each),
    }
}

fn cells(
    task: &PartitionTask<'_>,
    each: &mut (dyn FnMut(&dyn Cells) + Send),
) -> Result<(), TableError> {
    crate::cells(task.input()?, each, task.job).map_err(|error| task.in_table(error))
}
