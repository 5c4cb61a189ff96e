//! Implements [`TableFormat`] for a table on a cluster.

use std::fs::File;
use std::io::Write;
use std::path::Path;

use medveil_deid_core::assess::Assessment;
use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::error::TableError;
use medveil_deid_core::hierarchy::Hierarchy;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::persons::{PatientColumns, Persons};
use medveil_deid_core::search::Recoding;
use medveil_deid_core::study::{Prf, Suite};
use medveil_deid_core::{detect, utility};
use medveil_schema::Cells;
use medveil_scratch::Spooled;

use super::exchange::{MessageTopic, READ, Step, Tasks};
use super::partition::{NamedHierarchy, PartitionSurvey, TaskCommand};
use super::plan::ClusterPass;
use super::{Round, Spread, decode, incomplete, unsupported};
use crate::parquet::file::ParquetSource;
use crate::parquet::recode;
use crate::repeated::SampledVisits;
use crate::{
    Attributes, Column, ColumnSamples, Counted, Distinct, Filter, Generalisation, Hidden,
    Observations, Parquet, ParquetTable, Protection, Recoded, Roles, SharedFacts, Sought, Survey,
    TableContext, TableFormat, TableOutcome, TableSummary, Terms, WantedFacts, Written,
};

impl TableFormat for Spread {
    fn name(&self) -> &'static str {
        Parquet.name()
    }

    fn kinds(
        &self,
        head: File,
        wanted: &dyn Fn(&str) -> bool,
        job: &Job<'_>,
    ) -> Result<Vec<ColumnFinding>, TableError> {
        Parquet.kinds(head, wanted, job)
    }

    fn sample(
        &self,
        head: File,
        columns: &[usize],
        job: &Job<'_>,
    ) -> Result<ColumnSamples, TableError> {
        if ParquetSource::open(head.try_clone()?)?.rows == self.0.records() {
            return Parquet.sample(head, columns, job);
        }
        let mut all = ColumnSamples::default();
        self.each(&Step::new(READ, &TaskCommand::Sample(columns.to_vec()))?, |part| {
            all.merge(part)
        })?;
        Ok(all)
    }

    /// Every record passes through the driver, one partition at a time.
    fn cells(
        &self,
        _: File,
        each: &mut (dyn FnMut(&dyn Cells) + Send),
        job: &Job<'_>,
    ) -> Result<(), TableError> {
        self.run(&Step::new(READ, &TaskCommand::Records)?, &mut |answer| {
            let partition = Spooled::in_memory(answer);
            let table = ParquetTable::of_file(partition.handle()?)?;
            Parquet.cells(table.open()?, each, job)
        })
    }

    fn release_hints(&self, head: File, job: &Job<'_>) -> Result<Hints, TableError> {
        Parquet.release_hints(head, job)
    }

    fn refuse_rounded(&self, head: File, subject: &str, job: &Job<'_>) -> Result<(), TableError> {
        Parquet.refuse_rounded(head, subject, job)
    }

    fn look(
        &self,
        head: File,
        terms: &Terms<'_>,
        job: &Job<'_>,
    ) -> Result<TableSummary, TableError> {
        Parquet.look(head, terms, job)
    }

    fn gather(
        &self,
        head: File,
        terms: &Terms<'_>,
        wanted: WantedFacts,
        into: &mut SharedFacts,
        job: &Job<'_>,
    ) -> Result<(), TableError> {
        let step =
            ClusterPass::Gather(wanted).step(READ, &ParquetSource::open(head)?, terms, job)?;
        self.each(&step.answering(MessageTopic::FoundFacts), |facts| into.learn(facts))
    }

    fn compare(
        &self,
        head: File,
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
    fn observe(
        &self,
        head: File,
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

    fn rehearse(
        &self,
        head: File,
        terms: &Terms<'_>,
        generalisation: Option<&Generalisation>,
        job: &Job<'_>,
    ) -> Result<(), TableError> {
        self.rehearse_release(head, terms, generalisation.map(|found| found.chosen.clone()), job)
    }

    fn search(
        &self,
        head: File,
        terms: &Terms<'_>,
        folder: Option<&Path>,
        job: &Job<'_>,
    ) -> Result<Option<Generalisation>, TableError> {
        self.search_levels(head, terms, folder, job)
    }

    fn deidentify(
        &self,
        head: File,
        _: u64,
        _: &mut (dyn Write + Send),
        terms: &Terms<'_>,
        protection: Protection<'_>,
        job: &Job<'_>,
    ) -> Result<TableOutcome, TableError> {
        self.release(head, terms, protection, job)
    }

    fn survey(
        &self,
        head: File,
        sought: &Sought<'_>,
        job: &Job<'_>,
    ) -> Result<(Survey, Vec<Hidden>), TableError> {
        let mut watched = ParquetSource::open(head.try_clone()?)?.names()?;
        watched.retain(|name| (sought.watched)(name));
        let mut survey = recode::survey(head, sought, job)?.0.cleared();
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

    fn count(
        &self,
        survey: &Survey,
        population: Option<File>,
        roles: &Roles,
        job: &Job<'_>,
    ) -> Result<Counted, TableError> {
        Parquet.count(survey, population, roles, job)
    }

    /// The digest in the result is zero, because only the cluster sees the files.
    fn recode(
        &self,
        head: File,
        _: &mut (dyn Write + Send),
        roles: &Roles,
        recoding: &Recoding,
        _: &Job<'_>,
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

    fn scan(
        &self,
        _: File,
        _: detect::Options,
        _: &Job<'_>,
    ) -> Result<(String, Vec<ColumnFinding>), TableError> {
        Err(unsupported())
    }

    fn distinct(
        &self,
        _: File,
        _: &dyn Fn(&str) -> bool,
        _: usize,
        _: &Job<'_>,
    ) -> Result<Vec<Distinct>, TableError> {
        Err(unsupported())
    }

    fn columns(
        &self,
        _: File,
        _: &dyn Fn(&str) -> bool,
        _: u64,
        _: &Job<'_>,
    ) -> Result<Vec<(String, utility::Column)>, TableError> {
        Err(unsupported())
    }

    fn select(
        &self,
        _: File,
        _: &dyn Fn(&str) -> bool,
        _: &Filter<'_>,
        _: &Job<'_>,
    ) -> Result<Vec<(String, utility::Column)>, TableError> {
        Err(unsupported())
    }

    fn measure(
        &self,
        _: File,
        _: &Attributes<'_>,
        _: &Job<'_>,
    ) -> Result<(String, Assessment), TableError> {
        Err(unsupported())
    }

    fn count_in(&self, _: File, _: &Assessment, _: &Job<'_>) -> Result<Assessment, TableError> {
        Err(unsupported())
    }

    fn hash(
        &self,
        _: File,
        _: Written<'_>,
        _: &Prf,
        _: Suite,
        _: &Job<'_>,
    ) -> Result<Option<Side>, TableError> {
        Err(unsupported())
    }

    fn patients(
        &self,
        _: File,
        _: &str,
        _: &PatientColumns,
        _: &Job<'_>,
    ) -> Result<Option<Persons>, TableError> {
        Err(unsupported())
    }
}
