//! The work on one partition of a [spread](crate::Spread) table.
//!
//! Errands and answers are Borsh. They pass between processes of one version during one run, and
//! are no format. They hold values of quasi-identifiers and fingerprints of patients, so whoever
//! carries them must protect them like the raw data.

use std::fs::File;
use std::io::Write;
use std::sync::Arc;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::action::{Given, Merged, Refusal};
use medveil_deid_core::assess::{Assessor, Share};
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::extract::Extract;
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::hierarchy::Hierarchy;
use medveil_deid_core::job::{Counts, Job};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::merkle::{Cutter, Stretch};
use medveil_deid_core::persons::Persons;
use medveil_deid_core::pipeline;
use medveil_deid_core::search::Recoding;
use medveil_schema::Schema;
use parquet::basic::Compression;

use super::file::{Sink, Source};
use super::reader::ParquetReader;
use super::record::header;
use super::run::{self, BatchResult, Run, bind, next, released_schema, spec, width};
use super::{parts, recode};
use crate::alike::{Alike, Beside, Facts, Terms, Wanted};
use crate::bind::{BoundColumn, Fate};
use crate::generalise::Chosen;
use crate::linkage::Follow;
use crate::recode::Roles;
use crate::survey::{Column, Sought, SurveyPart};
use crate::{alike, local};

/// Consecutive records of a table, as a file of Parquet.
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

/// The task that every partition is given.
#[derive(BorshSerialize, BorshDeserialize)]
pub(super) enum Errand {
    /// A pass of a plan, with the names of the kinds that the table's first records show.
    Plan { kinds: Vec<(String, Option<String>)>, facts: Facts, schema: String, pass: Pass },
    /// Gives the leaves of a written file that has these columns. The answer is [`Hashed`].
    Hash { header: Vec<u8> },
    /// Surveys the records as they stand. The answer is [`Surveyed`].
    Survey {
        known: Vec<Named>,
        sensitive: Vec<Named>,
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
pub(super) type Named = (String, Option<Hierarchy>);

/// The passes of a plan over a table.
#[derive(BorshSerialize, BorshDeserialize)]
pub(super) enum Pass {
    /// The answer is [`Facts`].
    Gather { ages: bool, noise: bool },
    /// The answer is a [`SurveyPart`], if there is something to search.
    Survey,
    /// The answer is [`Observations`](local::Observations).
    Observe,
    /// Writes the released records. The answer is [`Released`].
    Release { chosen: Option<Chosen>, follows: bool, counted: bool },
}

/// The counts of a partition, and the identifiers in its watched columns: name, kind and cells.
pub(super) type Surveyed = (SurveyPart, Vec<(String, String, u64)>);

/// The leaves of a written file, and its size.
pub(super) type Hashed = (Stretch, u64);

/// A partition's contribution to the receipt and the report.
#[derive(BorshSerialize, BorshDeserialize)]
pub(super) struct Released {
    pub(super) input: Stretch,
    pub(super) bytes_in: u64,
    pub(super) records_out: u64,
    pub(super) counts: Vec<Counts>,
    pub(super) refused: Vec<Option<(Refusal, u64)>>,
    pub(super) assessed: Share,
    pub(super) patients: Vec<(u64, u32)>,
    pub(super) persons: Option<Persons>,
    /// The short pseudonyms of each column.
    pub(super) given: Vec<Option<Given>>,
}

impl Partition<'_> {
    /// Does an errand, and returns the answer. If the errand releases records, they go to `output`
    /// as Parquet, and `ranks` gets the rank of each if they change their order.
    ///
    /// # Errors
    /// The first fault in the partition, with its place in the table.
    pub fn serve(
        mut self,
        errand: &[u8],
        output: &mut (dyn Write + Send),
        ranks: &mut Vec<u128>,
        job: &Job<'_>,
    ) -> Result<Vec<u8>, TableError> {
        let table = crate::ParquetTable::of_file(self.file)?;
        self.file = table.open()?;
        let first = self.first;
        let in_table = |mut error: TableError| {
            error.place.row = error.place.row.map(|row| row + first);
            error
        };
        match decode(errand)? {
            Errand::Plan { kinds, facts, schema, pass } => {
                let schema = Schema::from_toml(&schema).map_err(|_| cannot("invalid schema"))?;
                self.pass(kinds, facts, schema, pass, (output, ranks), job)
            }
            Errand::Hash { header } => self.hash(&header, job),
            Errand::Survey { known, sensitive, subject, watched } => {
                let shared = |columns: Vec<Named>| -> Vec<Column> {
                    columns.into_iter().map(|(name, it)| (name, it.map(Arc::new))).collect()
                };
                let sought = Sought {
                    quasi_identifiers: &shared(known),
                    sensitive: &shared(sensitive),
                    subject: subject.as_deref(),
                    watched: &|name| watched.iter().any(|other| other == name),
                };
                let (survey, hidden) = recode::survey(self.file, &sought, job).map_err(in_table)?;
                let hidden =
                    hidden.into_iter().map(|it| (it.name, it.kind.name().into(), it.cells));
                encode::<Surveyed>(&(survey.into_part(first), hidden.collect()))
            }
            Errand::Recode { known, sensitive, dropped, subject, recoding } => {
                let known = known.into_iter().map(|(name, it)| (name, Arc::new(it)));
                let sensitive = sensitive.into_iter().map(|name| (name, None)).collect();
                let roles =
                    Roles { quasi_identifiers: known.collect(), sensitive, dropped, subject };
                let done = recode::recode(self.file, output, &roles, &recoding, job);
                let done = done.map_err(in_table)?;
                encode(&(done.rows, done.suppressed_rows))
            }
        }
    }

    fn hash(self, columns: &[u8], job: &Job<'_>) -> Result<Vec<u8>, TableError> {
        let terms = self.terms.ok_or_else(no_plan)?;
        let source = Source::open(self.file)?;
        if header(source.schema()) != columns {
            return Err(parts::other_columns());
        }
        let mut cutter = cutter(&terms, self.first, source.rows, self.total);
        parts::leaves(&source, &terms.keys.output_leaves, job, &mut |it| cutter.extend(it))?;
        encode::<Hashed>(&(cutter.finish(), source.size))
    }

    fn pass(
        self,
        kinds: Vec<(String, Option<String>)>,
        facts: Facts,
        schema: Schema,
        pass: Pass,
        output: Output<'_>,
        job: &Job<'_>,
    ) -> Result<Vec<u8>, TableError> {
        let Terms { plan, study, keys, .. } = self.terms.ok_or_else(no_plan)?;
        let kinds =
            kinds.into_iter().map(|(name, kind)| (name, kind.as_deref().and_then(Kind::from_name)));
        let keys = FileKeys {
            input_leaves: keys.input_leaves.clone(),
            output_leaves: keys.output_leaves.clone(),
            noise: keys.noise.clone(),
            kinds: Some(Arc::new(kinds.collect())),
        };
        let study = &study.clone().with_extract(Extract::fixed(schema));
        let mut alike = Alike::default();
        alike.learn(facts);
        let beside = Beside { first: self.first, alike: Some(&alike), ..Beside::default() };
        let terms = Terms { plan, study, keys: &keys, beside };
        match pass {
            Pass::Gather { ages, noise } => {
                let mut found = Alike::new(plan.privacy.as_ref().and_then(|it| it.contributions));
                let wanted = Wanted { ages, noise, changed: false };
                alike::gather::<ParquetReader>(self.file, &terms, wanted, &mut found, job)?;
                encode(&found.facts())
            }
            Pass::Observe => encode(&local::observe::<ParquetReader>(self.file, &terms, job)?),
            Pass::Survey => {
                let surveyed = run::survey(self.file, &terms, job)?;
                encode(&surveyed.map(|(_, _, survey)| survey.into_part(0)))
            }
            Pass::Release { chosen, follows, counted } => {
                let terms = Terms { beside: Beside { counted, ..beside }, ..terms };
                encode(&self.release(&terms, chosen.as_ref(), follows, output, job)?)
            }
        }
    }

    fn release(
        self,
        terms: &Terms<'_>,
        chosen: Option<&Chosen>,
        follows: bool,
        (output, ranks): Output<'_>,
        job: &Job<'_>,
    ) -> Result<Released, TableError> {
        let source = Source::open(self.file)?;
        let (mut binding, cut) = bind(&source, terms, job)?;
        if let Some(chosen) = chosen {
            chosen.mark(&mut binding);
        }
        let follow = Follow::new(&binding, &[]).filter(|_| follows);
        let (spec, released) =
            (spec(&binding, self.total), released_schema(source.schema(), &binding)?);
        let mut assessor = Assessor::new(spec.clone());
        let order =
            terms.plan.shuffles().then(|| run::order(terms.keys, source.schema(), self.total));
        let run = Run {
            terms,
            order: order.as_ref(),
            binding: &binding,
            chosen,
            follow: follow.as_ref(),
            spec: &spec,
            followed: assessor.followed(),
            released: &released,
            max_record: job.max_record,
            hashes_output: false,
        };
        let mut input = cutter(terms, self.first, source.rows, self.total);
        let mut counts = vec![Counts::default(); binding.columns.len()];
        let mut refused = vec![None; binding.columns.len()];
        let (mut records_out, mut patients) = (0, Vec::new());
        let mut persons = follow.as_ref().map(Follow::persons);
        let mut sink =
            Sink::new(output, released.clone(), Compression::UNCOMPRESSED, cut.group_rows)?;
        let mut batches = source.batches(cut.batch_rows)?.counted_from(self.first);
        pipeline::run(
            width(job, cut),
            || next(&mut batches, job),
            |batch| run.process(batch),
            |done: BatchResult| {
                input.extend(&done.leaves_in);
                records_out += done.records.num_rows() as u64;
                counts.iter_mut().zip(&done.counts).for_each(|(total, part)| *total += *part);
                refused
                    .iter_mut()
                    .zip(done.refused)
                    .for_each(|(first, next)| *first = first.or(next));
                assessor.absorb(done.part);
                patients.extend(done.patients);
                if let (Some(persons), Some(part)) = (&mut persons, done.persons) {
                    persons.absorb(part)?;
                }
                ranks.extend(done.ranks);
                sink.write(&done.records)
            },
        )?;
        sink.finish()?;
        Ok(Released {
            input: input.finish(),
            bytes_in: source.size,
            records_out,
            counts,
            refused,
            assessed: assessor.into_share(),
            patients,
            persons: persons.map(Persons::complete),
            given: binding.columns.iter().map(|column| given(column).map(Merged::take)).collect(),
        })
    }
}

/// The place of released records, and that of their ranks.
type Output<'a> = (&'a mut (dyn Write + Send), &'a mut Vec<u128>);

/// For the leaves of `records` records from `first` on. The header is the first leaf of a tree.
fn cutter(terms: &Terms<'_>, first: u64, records: u64, total: u64) -> Cutter {
    Cutter::new(terms.study.suite(), first + 1..first + 1 + records, total + 1)
}

/// The short pseudonyms of a column.
pub(super) fn given(column: &BoundColumn) -> Option<&Merged> {
    match &column.fate {
        Fate::Apply { transform, .. } => transform.given(),
        Fate::Keep | Fate::Drop => None,
    }
}

pub(super) fn encode<T: BorshSerialize>(message: &T) -> Result<Vec<u8>, TableError> {
    borsh::to_vec(message).map_err(|error| TableError::new(Trouble::Write(error)))
}

pub(super) fn decode<T: BorshDeserialize>(bytes: &[u8]) -> Result<T, TableError> {
    borsh::from_slice(bytes).map_err(|_| cannot("a message between its machines is damaged"))
}

pub(super) fn cannot(reason: &'static str) -> TableError {
    TableError::new(Trouble::Read(std::io::Error::other(reason)))
}

fn no_plan() -> TableError {
    cannot("a partition was not told the plan")
}
