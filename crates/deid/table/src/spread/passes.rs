//! The passes over a table that a cluster runs in place of this machine.
//!
//! Each takes the same arguments as the function of its name, and gives the same result.

use std::path::Path;

use medveil_deid_core::error::TableError;
use medveil_deid_core::hierarchy::Hierarchy;
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::search::Recoding;
use medveil_recoding::{Generalisation, Observations};
use medveil_schema::Cells;
use medveil_scratch::Spooled;

use super::exchange::{MessageTopic, READ, Step, Tasks};
use super::partition::{NamedHierarchy, PartitionSurvey, TaskCommand};
use super::plan::ClusterPass;
use super::{Round, Spread, decode, incomplete};
use crate::parquet::file::ParquetSource;
use crate::parquet::recode;
use crate::repeated::SampledVisits;
use crate::{
    Codec, Column, ColumnSamples, Hidden, ParquetTable, Protection, Recoded, Roles, SharedFacts,
    Sought, Survey, TableContext, TableInput, TableOutcome, Terms, WantedFacts,
};

#[expect(clippy::missing_errors_doc, reason = "as on one machine, or a partition gave no answer")]
impl Spread {
    pub fn sample(
        &self,
        TableInput { file: head, .. }: TableInput<'_>,
        columns: &[usize],
        job: &Job<'_>,
    ) -> Result<ColumnSamples, TableError> {
        if ParquetSource::open(head.try_clone()?)?.rows == self.0.records() {
            return crate::sample(Codec::Parquet.input(head), columns, 0, job);
        }
        let mut all = ColumnSamples::default();
        self.each(&Step::new(READ, &TaskCommand::Sample(columns.to_vec()))?, |part| {
            all.merge(part)
        })?;
        Ok(all)
    }

    /// Every record passes through the driver, one partition at a time.
    pub fn cells(
        &self,
        each: &mut (dyn FnMut(&dyn Cells) + Send),
        job: &Job<'_>,
    ) -> Result<(), TableError> {
        self.run(&Step::new(READ, &TaskCommand::Records)?, &mut |answer| {
            let partition = Spooled::in_memory(answer);
            let table = ParquetTable::of_file(partition.handle()?)?;
            crate::cells(Codec::Parquet.input(table.open()?), each, job)
        })
    }

    pub fn gather(
        &self,
        TableInput { file: head, .. }: TableInput<'_>,
        terms: &Terms<'_>,
        wanted: WantedFacts,
        into: &mut SharedFacts,
        job: &Job<'_>,
    ) -> Result<(), TableError> {
        let step =
            ClusterPass::Gather(wanted).step(READ, &ParquetSource::open(head)?, terms, job)?;
        self.each(&step.answering(MessageTopic::FoundFacts), |facts| into.learn(facts))
    }

    pub fn compare(
        &self,
        TableInput { file: head, .. }: TableInput<'_>,
        terms: &Terms<'_>,
        changed: &[(String, String)],
        alike: &mut SharedFacts,
        job: &Job<'_>,
    ) -> Result<(), TableError> {
        let knowing = Terms {
            plan: terms.plan,
            study: terms.study,
            keys: terms.keys,
            beside: TableContext { alike: Some(&*alike), ..TableContext::default() },
        };
        let step = ClusterPass::Compare.step(READ, &ParquetSource::open(head)?, &knowing, job)?;
        let mut seen = SampledVisits::default();
        self.each(&step, |part| seen.absorb(part))?;
        alike.changed.conclude(terms.beside.file, changed, seen);
        Ok(())
    }

    /// With an exchange the result is empty, and `recode_locally` reads the observations.
    pub fn observe(
        &self,
        TableInput { file: head, .. }: TableInput<'_>,
        terms: &Terms<'_>,
        job: &Job<'_>,
    ) -> Result<Observations, TableError> {
        let mut all = Observations::empty(terms.beside.file);
        let step = ClusterPass::Observe.step(READ, &ParquetSource::open(head)?, terms, job)?;
        self.each(&step.answering(MessageTopic::Observed(terms.beside.file)), |part| {
            all.absorb(part)
        })?;
        all.checked()
    }

    pub fn rehearse(
        &self,
        TableInput { file: head, .. }: TableInput<'_>,
        terms: &Terms<'_>,
        generalisation: Option<&Generalisation>,
        job: &Job<'_>,
    ) -> Result<(), TableError> {
        self.rehearse_release(head, terms, generalisation.map(|found| found.chosen.clone()), job)
    }

    pub fn search(
        &self,
        TableInput { file: head, .. }: TableInput<'_>,
        terms: &Terms<'_>,
        folder: Option<&Path>,
        job: &Job<'_>,
    ) -> Result<Option<Generalisation>, TableError> {
        self.search_levels(head, terms, folder, job)
    }

    pub fn release(
        &self,
        TableInput { file: head, .. }: TableInput<'_>,
        terms: &Terms<'_>,
        protection: Protection<'_>,
        job: &Job<'_>,
    ) -> Result<TableOutcome, TableError> {
        self.release_partitions(head, terms, protection, job)
    }

    pub fn survey(
        &self,
        TableInput { file: head, .. }: TableInput<'_>,
        sought: &Sought<'_>,
        job: &Job<'_>,
    ) -> Result<(Survey, Vec<Hidden>), TableError> {
        let mut watched = ParquetSource::open(head.try_clone()?)?.names()?;
        watched.retain(|name| (sought.watched)(name));
        let mut survey = crate::survey(Codec::Parquet.input(head), sought, job)?.0.cleared();
        let named = |columns: &[Column]| -> Vec<NamedHierarchy> {
            columns.iter().map(|(name, it)| (name.clone(), it.as_deref().cloned())).collect()
        };
        let command = TaskCommand::Survey {
            known: named(sought.quasi_identifiers),
            sensitive: named(sought.sensitive),
            subject: sought.subject.map(str::to_owned),
            watched: watched.clone(),
        };
        let mut hidden: Vec<Hidden> = Vec::new();
        self.run(&Step::new(READ, &command)?, &mut |answer| {
            let (part, found): PartitionSurvey = decode(answer)?;
            for (name, kind, cells) in found {
                let kind = Kind::from_name(&kind).ok_or_else(incomplete)?;
                match hidden.iter_mut().find(|known| known.name == name) {
                    Some(known) => known.cells += cells,
                    None => hidden.push(Hidden { name, kind, cells }),
                }
            }
            survey.absorb(part)
        })?;
        hidden.sort_by_key(|found| watched.iter().position(|name| *name == found.name));
        Ok((survey.finish(), hidden))
    }

    /// The digest in the result is zero, because only the cluster sees the files.
    pub fn recode(
        &self,
        TableInput { file: head, .. }: TableInput<'_>,
        roles: &Roles,
        recoding: &Recoding,
    ) -> Result<Recoded, TableError> {
        let head = ParquetSource::open(head)?;
        let schema = recode::released_schema(head.schema(), &roles.places(&head.names()?)?);
        let known = roles.quasi_identifiers.iter();
        let command = TaskCommand::Recode {
            known: known.map(|(name, it)| (name.clone(), Hierarchy::clone(it))).collect(),
            sensitive: roles.sensitive.iter().map(|(name, _)| name.clone()).collect(),
            dropped: roles.dropped.clone(),
            subject: roles.subject.clone(),
            recoding: recoding.clone(),
        };
        let (mut rows, mut suppressed_rows) = (0, 0);
        let round = Round::Write { schema: &schema, shuffled: false };
        self.each(
            &Step::new(Tasks::Partitions(round), &command)?,
            |(all, suppressed): (u64, u64)| {
                rows += all;
                suppressed_rows += suppressed;
            },
        )?;
        let format = String::new();
        Ok(Recoded { rows, suppressed_rows, empty_rows: 0, output_sha256: [0; 32], format })
    }
}
