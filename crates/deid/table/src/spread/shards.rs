//! Local recoding of demographics, with a task for each shard of patients.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::error::TableError;
use medveil_recoding::generalisation::ChosenRecoding;
use medveil_recoding::labels::TableLabels;
use medveil_recoding::observe::Observations;
use medveil_recoding::outcome::LocalRecoding;
use medveil_recoding::settings::Tightening;

use super::exchange::{MessageTopic, Step, Tasks};
use super::partition::{PartitionTask, TaskCommand};
use super::{Spread, encode};
use crate::shared_facts::Terms;

/// Where the records of a message between a partition and a shard are in the partition.
#[derive(BorshSerialize, BorshDeserialize)]
struct RowPositions {
    partition: usize,
    rows: Vec<u32>,
    /// The number of all records of the partition.
    records: usize,
}

impl Spread {
    /// Each partition gets its labels from every shard, and the driver only their outline.
    pub(super) fn recode_shards(
        &self,
        files: Vec<String>,
        tightening: &Tightening,
    ) -> Result<LocalRecoding, TableError> {
        let command = TaskCommand::RecodeShard(files.clone(), Tightening::of_one_shard(tightening));
        let step = Step::new(Tasks::Merge(tightening.shards()), &command)?;
        let step = step.reading(files.iter().map(|file| MessageTopic::ShardObserved(file)));
        let (mut all, mut number) = (LocalRecoding::default(), 0);
        self.each(&step, |shard| {
            all.add_shard(number, shard, &BTreeMap::new());
            number += 1;
        })?;
        Ok(all)
    }
}

/// Sends the observations of a partition to so many shards.
pub(super) fn distribute(
    task: &PartitionTask<'_>,
    file: &str,
    observed: &Observations,
    shards: usize,
) -> Result<(), TableError> {
    let partition = task.executor()?.task();
    let records = observed.records(file).unwrap_or(0) as usize;
    for (shard, (rows, part)) in observed.split(task.first, shards).into_iter().enumerate() {
        let message = (RowPositions { partition, rows, records }, part);
        task.send(MessageTopic::ShardObserved(file), Some(shard), &message)?;
    }
    Ok(())
}

pub(super) fn recode(
    files: &[String],
    tightening: &Tightening,
    task: &PartitionTask<'_>,
) -> Result<Vec<u8>, TableError> {
    let Terms { plan, study, .. } = task.terms()?;
    let (mut observed, mut origins) = (Vec::new(), Vec::new());
    for file in files {
        let (mut all, mut own) = (Observations::empty(file), Vec::new());
        task.each(
            MessageTopic::ShardObserved(file),
            |(rows, part): (RowPositions, Observations)| {
                all.absorb(part);
                own.push(rows);
            },
        )?;
        observed.push(all.checked()?);
        origins.push(own);
    }
    let (shard, plan) = (task.executor()?.task(), (plan, task.executor()?.folder()));
    let categories = tightening.categories_to_compare(&observed)?;
    let mut recoding = LocalRecoding::new(observed, plan, study, tightening, task.job)?;
    recoding.categories = categories;
    for (file, origins) in files.iter().zip(origins) {
        let Some(found) = recoding.get_mut(file) else { continue };
        let ChosenRecoding::Local(labels) = &found.chosen else { continue };
        let mut first = 0;
        for rows in origins {
            let (partition, end) = (rows.partition, first + rows.rows.len() as u64);
            let message = (shard, rows, labels.slice(first..end));
            task.send(MessageTopic::ShardLabels(file), Some(partition), &message)?;
            first = end;
        }
        found.chosen = found.chosen.outline();
    }
    encode(&recoding)
}

/// The labels of a partition, from the last message of each shard; `None` without shards.
pub(super) fn collect(
    task: &PartitionTask<'_>,
    file: &str,
) -> Result<Option<ChosenRecoding>, TableError> {
    let mut shards = BTreeMap::new();
    task.each(
        MessageTopic::ShardLabels(file),
        |(shard, rows, labels): (usize, RowPositions, TableLabels)| {
            shards.insert(shard, (rows, labels));
        },
    )?;
    let mut all = (!shards.is_empty()).then(|| TableLabels::starting_at(task.first));
    for (RowPositions { rows, records, .. }, labels) in shards.into_values() {
        all.get_or_insert_default().add_shard(labels, &rows, records);
    }
    Ok(all.map(ChosenRecoding::Local))
}
