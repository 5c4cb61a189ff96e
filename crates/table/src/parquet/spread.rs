//! A table whose records lie in partitions on several machines.
//!
//! A pass over a file gives each block of records to a thread, and adds up the results in order.
//! [`Spread`] does the same with [partitions](crate::Partition). Whatever concerns the whole
//! table is decided once, by the code that decides it for a file:
//!
//! | decision | made from |
//! |---|---|
//! | kinds of columns | the first records of the table |
//! | noise, samples, order | each record's number in the table |
//! | who is among the oldest, whose records keep their noise | the facts of all partitions |
//! | levels, suppressed classes | the distinct tuples of all partitions, with their patients |
//! | local recoding | the quasi-identifiers of every record |
//! | risk, utility, counts, roots | the shares of all partitions |
//!
//! So the release has the records and the figures of a single file with the same records.

use std::fmt::Debug;
use std::fs::File;
use std::io::Write;
use std::path::Path;
use std::sync::Arc;

use arrow_schema::SchemaRef;
use borsh::BorshDeserialize;
use medveil_deid_core::assess::{Assessment, Assessor};
use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::hierarchy::Hierarchy;
use medveil_deid_core::job::{Counts, Job, Side};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::merkle::{Builder, Stretch, leaf};
use medveil_deid_core::persons::{PatientColumns, Persons};
use medveil_deid_core::plan::Knows;
use medveil_deid_core::search::Recoding;
use medveil_deid_core::study::{Prf, Suite};
use medveil_deid_core::{detect, utility};
use medveil_schema::{Cells, Schema};

use super::file::Source;
use super::partition::{
    Errand, Hashed, Named, Pass, Released, Surveyed, cannot, decode, encode, given,
};
use super::recode;
use super::record::header;
use super::run::{self, bind, detect_first, released_schema, spec};
use crate::alike::{Alike, Look, Terms, Wanted};
use crate::columns::Filter;
use crate::contributions::Contributions;
use crate::distinct::Distinct;
use crate::execute::Attributes;
use crate::format::{TableFormat, Written};
use crate::generalise::Generalisation;
use crate::linkage::{Follow, patient_columns};
use crate::local::Observations;
use crate::outcome::{Protection, TableOutcome};
use crate::recode::{Counted, Recoded, Roles};
use crate::survey::{Column, Sought, Survey, SurveyPart};
use crate::watch::Hidden;
use crate::{IN_PARTS, Parquet};

/// The machines that hold a table.
pub trait Cluster: Debug + Send + Sync {
    /// The number of records of the table.
    fn records(&self) -> u64;

    /// Has every partition [serve](crate::Partition::serve) an errand, and passes each
    /// answer to `each` once, in the order of the table.
    ///
    /// # Errors
    /// A partition gave no answer, or `each` failed.
    fn ask(&self, round: Round<'_>, errand: &[u8], each: Answers<'_>) -> Result<(), TableError>;
}

/// Takes the answers of partitions.
pub type Answers<'a> = &'a mut dyn FnMut(&[u8]) -> Result<(), TableError>;

/// The cluster's reading and writing around an errand.
#[derive(Clone, Copy, Debug)]
pub enum Round<'a> {
    /// It reads the table.
    Read,
    /// It reads the table, and writes the released records of all partitions into files of Parquet.
    Write {
        /// Their columns.
        schema: &'a SchemaRef,
        /// Whether they are sorted by rank. Otherwise they keep their order.
        shuffled: bool,
    },
    /// It reads those files, as the partitions of the released table.
    Check,
}

/// A table on a cluster. The file that each operation gets holds its first 4,096 records or more,
/// as Parquet. The cluster writes the release, so nothing goes to an operation's output.
///
/// It must be the only table of its run. Operations that no release needs are refused.
#[derive(Debug)]
pub struct Spread(pub Arc<dyn Cluster>);

impl Spread {
    fn ask<T: BorshDeserialize>(
        &self,
        round: Round<'_>,
        errand: &Errand,
        mut each: impl FnMut(T) -> Result<(), TableError>,
    ) -> Result<(), TableError> {
        self.0.ask(round, &encode(errand)?, &mut |answer| each(decode(answer)?))
    }

    /// The root of the files that were written.
    fn written(
        &self,
        schema: &SchemaRef,
        records: u64,
        terms: &Terms<'_>,
    ) -> Result<Side, TableError> {
        let mut tree = Stretches::new(schema, records, &terms.keys.output_leaves, terms);
        let errand = Errand::Hash { header: header(schema) };
        self.ask(Round::Check, &errand, |(stretch, bytes): Hashed| tree.add(stretch, bytes))?;
        tree.finish()
    }
}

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

    fn cells(
        &self,
        input: File,
        each: &mut (dyn FnMut(&dyn Cells) + Send),
        job: &Job<'_>,
    ) -> Result<(), TableError> {
        Parquet.cells(input, each, job)
    }

    fn release_hints(&self, head: File, job: &Job<'_>) -> Result<Hints, TableError> {
        Parquet.release_hints(head, job)
    }

    fn refuse_rounded(&self, head: File, subject: &str, job: &Job<'_>) -> Result<(), TableError> {
        Parquet.refuse_rounded(head, subject, job)
    }

    fn look(&self, head: File, terms: &Terms<'_>, job: &Job<'_>) -> Result<Look, TableError> {
        Parquet.look(head, terms, job)
    }

    fn gather(
        &self,
        head: File,
        terms: &Terms<'_>,
        wanted: Wanted,
        into: &mut Alike,
        job: &Job<'_>,
    ) -> Result<(), TableError> {
        if wanted.changed {
            return Err(not_here());
        }
        let pass = Pass::Gather { ages: wanted.ages, noise: wanted.noise };
        self.ask(Round::Read, &errand(&Source::open(head)?, terms, pass, job)?, |facts| {
            into.learn(facts);
            Ok(())
        })
    }

    fn observe(
        &self,
        head: File,
        terms: &Terms<'_>,
        job: &Job<'_>,
    ) -> Result<Observations, TableError> {
        let mut all = Observations::empty(terms.beside.file);
        self.ask(Round::Read, &errand(&Source::open(head)?, terms, Pass::Observe, job)?, |part| {
            all.absorb(part);
            Ok(())
        })?;
        Ok(all)
    }

    fn search(
        &self,
        head: File,
        terms: &Terms<'_>,
        folder: Option<&Path>,
        job: &Job<'_>,
    ) -> Result<Option<Generalisation>, TableError> {
        let errand = errand(&Source::open(head.try_clone()?)?, terms, Pass::Survey, job)?;
        let Some((binding, focus, survey)) = run::survey(head, terms, job)? else {
            return Ok(None);
        };
        let mut survey = survey.cleared();
        self.ask(Round::Read, &errand, |part: Option<SurveyPart>| {
            survey.absorb(part.ok_or_else(changed)?)
        })?;
        Generalisation::search(terms, &binding, &focus, &survey.finish(), folder, job)
    }

    fn deidentify(
        &self,
        head: File,
        _: u64,
        _: &mut (dyn Write + Send),
        terms: &Terms<'_>,
        Protection { generalisation, ties }: Protection<'_>,
        job: &Job<'_>,
    ) -> Result<TableOutcome, TableError> {
        if ties.is_some_and(|ties| !ties.is_empty()) || terms.plan.draws_codes() {
            return Err(not_here());
        }
        let (head, records) = (Source::open(head)?, self.0.records());
        let (mut binding, _) = bind(&head, terms, job)?;
        let (chosen, search) = generalisation.map(Generalisation::into_parts).unzip();
        if let Some(chosen) = &chosen {
            chosen.mark(&mut binding);
        }
        // In a single table, only these two need all records of each patient.
        let knows = terms.plan.privacy.as_ref().and_then(|privacy| privacy.knows);
        let follows =
            ties.is_some() && (knows == Some(Knows::EveryVisit) || !binding.noisy.is_empty());
        let counted = terms.beside.counted && binding.patient.is_some();
        let errand = errand(&head, terms, Pass::Release { chosen, follows, counted }, job)?;

        let schema = released_schema(head.schema(), &binding)?;
        let mut input = Stretches::new(head.schema(), records, &terms.keys.input_leaves, terms);
        let mut assessor = Assessor::new(spec(&binding, records));
        let mut persons = Follow::new(&binding, &[]).filter(|_| follows).map(|it| it.persons());
        let mut contributions = counted.then(Contributions::new);
        let mut counts = vec![Counts::default(); binding.columns.len()];
        let mut refused = vec![None; binding.columns.len()];
        let mut released = 0;
        let round = Round::Write { schema: &schema, shuffled: terms.plan.shuffles() };
        self.ask(round, &errand, |done: Released| {
            input.add(done.input, done.bytes_in)?;
            released += done.records_out;
            counts.iter_mut().zip(&done.counts).for_each(|(total, part)| *total += *part);
            refused.iter_mut().zip(done.refused).for_each(|(first, next)| *first = first.or(next));
            assessor.join(done.assessed);
            if let Some(contributions) = &mut contributions {
                contributions.extend(done.patients);
            }
            for (column, theirs) in binding.columns.iter().zip(done.given) {
                if let (Some(all), Some(theirs)) = (given(column), theirs) {
                    all.join(theirs);
                }
            }
            match (&mut persons, done.persons) {
                (Some(persons), Some(part)) => persons.absorb(part),
                _ => Ok(()),
            }
        })?;
        let patients = patient_columns(&binding);
        Ok(TableOutcome {
            format: run::receipt_format(IN_PARTS, &head),
            columns: binding.columns.into_iter().zip(counts).collect(),
            refused,
            input: input.finish()?,
            output: self.written(&schema, released, terms)?,
            dropped: records - released,
            dropped_records: Vec::new(),
            assessment: assessor.finish(),
            left_out: Vec::new(),
            search,
            patients,
            most_records: contributions.map(|contributions| contributions.most()),
            persons: persons.map(Persons::complete),
        })
    }

    fn survey(
        &self,
        head: File,
        sought: &Sought<'_>,
        job: &Job<'_>,
    ) -> Result<(Survey, Vec<Hidden>), TableError> {
        let mut watched = Source::open(head.try_clone()?)?.names()?;
        watched.retain(|name| (sought.watched)(name));
        let mut survey = recode::survey(head, sought, job)?.0.cleared();
        let named = |columns: &[Column]| -> Vec<Named> {
            columns.iter().map(|(name, it)| (name.clone(), it.as_deref().cloned())).collect()
        };
        let errand = Errand::Survey {
            known: named(sought.quasi_identifiers),
            sensitive: named(sought.sensitive),
            subject: sought.subject.map(str::to_owned),
            watched: watched.clone(),
        };
        let mut hidden: Vec<Hidden> = Vec::new();
        self.ask(Round::Read, &errand, |(part, found): Surveyed| {
            for (name, kind, cells) in found {
                let kind = Kind::from_name(&kind).ok_or_else(changed)?;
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
        let head = Source::open(head)?;
        let schema = recode::released_schema(head.schema(), &roles.places(&head.names()?)?);
        let known = roles.quasi_identifiers.iter();
        let errand = Errand::Recode {
            known: known.map(|(name, it)| (name.clone(), Hierarchy::clone(it))).collect(),
            sensitive: roles.sensitive.iter().map(|(name, _)| name.clone()).collect(),
            dropped: roles.dropped.clone(),
            subject: roles.subject.clone(),
            recoding: recoding.clone(),
        };
        let (mut rows, mut suppressed_rows) = (0, 0);
        let round = Round::Write { schema: &schema, shuffled: false };
        self.ask(round, &errand, |(all, suppressed): (u64, u64)| {
            rows += all;
            suppressed_rows += suppressed;
            Ok(())
        })?;
        let format = String::new();
        Ok(Recoded { rows, suppressed_rows, empty_rows: 0, output_sha256: [0; 32], format })
    }

    fn scan(
        &self,
        _: File,
        _: detect::Options,
        _: &Job<'_>,
    ) -> Result<(String, Vec<ColumnFinding>), TableError> {
        Err(not_here())
    }

    fn distinct(
        &self,
        _: File,
        _: &dyn Fn(&str) -> bool,
        _: usize,
        _: &Job<'_>,
    ) -> Result<Vec<Distinct>, TableError> {
        Err(not_here())
    }

    fn columns(
        &self,
        _: File,
        _: &dyn Fn(&str) -> bool,
        _: u64,
        _: &Job<'_>,
    ) -> Result<Vec<(String, utility::Column)>, TableError> {
        Err(not_here())
    }

    fn select(
        &self,
        _: File,
        _: &dyn Fn(&str) -> bool,
        _: &Filter<'_>,
        _: &Job<'_>,
    ) -> Result<Vec<(String, utility::Column)>, TableError> {
        Err(not_here())
    }

    fn measure(
        &self,
        _: File,
        _: &Attributes<'_>,
        _: &Job<'_>,
    ) -> Result<(String, Assessment), TableError> {
        Err(not_here())
    }

    fn count_in(&self, _: File, _: &Assessment, _: &Job<'_>) -> Result<Assessment, TableError> {
        Err(not_here())
    }

    fn compare(
        &self,
        _: File,
        _: &Terms<'_>,
        _: &[(String, String)],
        _: &mut Alike,
        _: &Job<'_>,
    ) -> Result<(), TableError> {
        Err(not_here())
    }

    fn hash(
        &self,
        _: File,
        _: Written<'_>,
        _: &Prf,
        _: Suite,
        _: &Job<'_>,
    ) -> Result<Option<Side>, TableError> {
        Err(not_here())
    }

    fn patients(
        &self,
        _: File,
        _: &str,
        _: &PatientColumns,
        _: &Job<'_>,
    ) -> Result<Option<Persons>, TableError> {
        Err(not_here())
    }
}

/// The tree of a table while the stretches of its partitions arrive.
struct Stretches {
    tree: Builder,
    records: u64,
    bytes: u64,
}

impl Stretches {
    fn new(schema: &SchemaRef, records: u64, key: &Prf, terms: &Terms<'_>) -> Stretches {
        let mut tree = Builder::of_stretches(terms.study.suite(), records + 1);
        tree.push(leaf(key, &header(schema)));
        Stretches { tree, records, bytes: 0 }
    }

    fn add(&mut self, stretch: Stretch, bytes: u64) -> Result<(), TableError> {
        self.bytes += bytes;
        self.tree.join(stretch).then_some(()).ok_or_else(incomplete)
    }

    /// Fails unless every record is there once.
    fn finish(self) -> Result<Side, TableError> {
        let side = Side::new(&self.tree, self.records, self.bytes);
        (self.tree.count() == self.records + 1).then_some(side).ok_or_else(incomplete)
    }
}

/// The errand for a pass of a plan, with what is known of the whole table.
fn errand(
    head: &Source,
    terms: &Terms<'_>,
    pass: Pass,
    job: &Job<'_>,
) -> Result<Errand, TableError> {
    let (findings, _) = detect_first(head, Some(terms.keys), job)?;
    let kinds = findings.into_iter().map(|it| (it.name, it.kind.map(|kind| kind.name().into())));
    let facts = terms.beside.alike.map(Alike::facts).unwrap_or_default();
    let schema = terms.study.extract().map(|extract| extract.schema());
    let schema = schema.unwrap_or(&Schema::default()).to_toml();
    Ok(Errand::Plan { kinds: kinds.collect(), facts, schema, pass })
}

fn changed() -> TableError {
    TableError::new(Trouble::Changed)
}

fn incomplete() -> TableError {
    cannot("its partitions do not add up to the whole table")
}

fn not_here() -> TableError {
    cannot("this needs the table on a single machine")
}
