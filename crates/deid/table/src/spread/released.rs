//! Reads a released table on a cluster, each of its files as a partition.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::as_json;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Side;
use medveil_deid_core::merkle::{Builder, Cutter, Hash, Stretch, leaf};
use medveil_deid_core::persons::{PatientColumns, Persons};
use medveil_deid_core::study::{Prf, Suite};

use super::exchange::{MessageTopic, ONE, READ, Step, Tasks};
use super::partition::{PartitionTask, TaskCommand};
use super::{Round, Spread, decode, encode, incomplete};
use crate::input::Codec;
use crate::parquet::file::ParquetSource;
use crate::parquet::parts;
use crate::parquet::record::header;
use crate::shared_facts::Terms;
use crate::{ParquetDescription, ParquetPart, ParquetTable, linkage};

#[derive(BorshSerialize, BorshDeserialize)]
pub(super) struct ReleasedCommand {
    by_value: bool,
    wanted: ReleaseQuery,
}

#[derive(BorshSerialize, BorshDeserialize)]
enum ReleaseQuery {
    /// The leaves under the key of a receipt, or else under that of the run.
    Leaves(
        #[borsh(serialize_with = "as_json::write", deserialize_with = "as_json::read")]
        Option<(Hash, Suite)>,
    ),
    Patients(
        #[borsh(serialize_with = "as_json::write", deserialize_with = "as_json::read")]
        PatientColumns,
    ),
}

/// The header of a file, its leaves and its size.
type HashedFile = (Vec<u8>, (Stretch, u64));

impl Spread {
    /// The root of a released table. `format` and `key` are those of its receipt.
    pub fn hash_release(&self, format: &str, key: &Hash, suite: Suite) -> Result<Side, TableError> {
        let step = read_step(format, ReleaseQuery::Leaves(Some((*key, suite))))?;
        self.root(&step, None, self.0.records(), &Prf::new(suite, key), suite)
    }

    /// Reads the patients of a released table, and keeps them on the cluster under `name`.
    pub fn read_patients(
        &self,
        name: &str,
        format: &str,
        columns: &PatientColumns,
    ) -> Result<(), TableError> {
        let step = read_step(format, ReleaseQuery::Patients(columns.clone()))?;
        self.send(&step.answering(MessageTopic::Patients(name)))
    }

    /// Has an executor answer a question about the patients of some tables. Those that the driver
    /// gives are joined by those that the cluster keeps under the same name.
    pub fn compare_patients(
        &self,
        question: Vec<u8>,
        tables: Vec<(String, Persons)>,
    ) -> Result<Vec<u8>, TableError> {
        let reads = tables.iter().map(|(name, _)| MessageTopic::Patients(name).name()).collect();
        self.one(&Step {
            reads,
            ..Step::new(ONE, &TaskCommand::ComparePatients { question, tables })?
        })
    }

    /// The root of the files that this run has written.
    pub(super) fn hash_written(
        &self,
        header: &[u8],
        records: u64,
        terms: &Terms<'_>,
    ) -> Result<Side, TableError> {
        let command = ReleasedCommand { by_value: true, wanted: ReleaseQuery::Leaves(None) };
        let step = Step::new(Tasks::Partitions(Round::Check), &TaskCommand::Released(command))?;
        let (step, key) = (step.of(terms.keys.noise.file()), &terms.keys.output_leaves);
        self.root(&step, Some(header), records, key, terms.study.suite())
    }

    /// Without a `header`, all files must have that of the first.
    fn root(
        &self,
        step: &Step<'_>,
        header: Option<&[u8]>,
        records: u64,
        key: &Prf,
        suite: Suite,
    ) -> Result<Side, TableError> {
        let start =
            |header: &[u8]| (header.to_vec(), TreeAssembler::new(header, records, key, suite));
        let mut table = header.map(start);
        self.run(step, &mut |answer| {
            let (own, leaves): HashedFile = decode(answer)?;
            let (header, tree) = table.get_or_insert_with(|| start(&own));
            if own == *header { tree.add(leaves) } else { Err(parts::other_columns()) }
        })?;
        table.ok_or_else(incomplete)?.1.finish()
    }
}

fn read_step(format: &str, wanted: ReleaseQuery) -> Result<Step<'static>, TableError> {
    let by_value = ParquetDescription::parse(format).by_value;
    Step::new(READ, &TaskCommand::Released(ReleasedCommand { by_value, wanted }))
}

impl ReleasedCommand {
    pub(super) fn serve(self, task: &PartitionTask<'_>) -> Result<Vec<u8>, TableError> {
        let table = ParquetTable::of_release(vec![ParquetPart::of_file(task.file.try_clone()?)])?;
        let file = if self.by_value { table.open()? } else { task.file.try_clone()? };
        let (key, suite) = match self.wanted {
            ReleaseQuery::Patients(columns) => {
                return encode(&linkage::read_patients(
                    Codec::Parquet.input(file),
                    &columns,
                    task.job,
                )?);
            }
            ReleaseQuery::Leaves(Some((key, suite))) => (Prf::new(suite, &key), suite),
            ReleaseQuery::Leaves(None) => {
                let Terms { study, keys, .. } = task.terms()?;
                (keys.output_leaves.clone(), study.suite())
            }
        };
        let source = ParquetSource::open(file)?;
        let mut cutter = cutter(task, source.rows, suite);
        parts::leaves(&source, &key, task.job, &mut |leaves| cutter.extend(leaves))?;
        encode::<HashedFile>(&(header(source.schema()), (cutter.finish(), source.size)))
    }
}

pub(super) fn compare_patients(
    question: &[u8],
    tables: Vec<(String, Persons)>,
    task: &PartitionTask<'_>,
) -> Result<Vec<u8>, TableError> {
    let mut all = Vec::new();
    for (name, mut persons) in tables {
        task.try_each(MessageTopic::Patients(&name), |part| persons.absorb(part))?;
        all.push(persons.complete());
    }
    encode(&task.executor()?.compare(question, &all)?)
}

/// Cuts the leaves of a partition. The header is the first leaf of a tree.
pub(super) fn cutter(task: &PartitionTask<'_>, records: u64, suite: Suite) -> Cutter {
    Cutter::new(suite, task.first + 1..task.first + 1 + records, task.total + 1)
}

/// The tree of a table while the stretches of its partitions arrive.
pub(super) struct TreeAssembler {
    tree: Builder,
    records: u64,
    bytes: u64,
}

impl TreeAssembler {
    pub(super) fn new(header: &[u8], records: u64, key: &Prf, suite: Suite) -> TreeAssembler {
        let mut tree = Builder::of_stretches(suite, records + 1);
        tree.push(leaf(key, header));
        TreeAssembler { tree, records, bytes: 0 }
    }

    pub(super) fn add(&mut self, (stretch, bytes): (Stretch, u64)) -> Result<(), TableError> {
        self.bytes += bytes;
        self.tree.join(stretch).then_some(()).ok_or_else(incomplete)
    }

    /// Fails unless every record is there once.
    pub(super) fn finish(self) -> Result<Side, TableError> {
        let side = Side::new(&self.tree, self.records, self.bytes);
        (self.tree.count() == self.records + 1).then_some(side).ok_or_else(incomplete)
    }
}
