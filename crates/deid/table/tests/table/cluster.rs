//! A cluster that implements only `Cluster::ask`. Spark's own tests are in the Python package.

use std::ops::Range;
use std::sync::{Arc, Mutex};

use arrow_array::{ArrayRef, StringArray};
use medveil_deid_core::assess::Assessment;
use medveil_deid_core::identity::Precedent;
use medveil_deid_core::merkle::Hash;
use medveil_schema::Cells;
use medveil_table::{
    Answers, Cluster, Codec, Job, ParquetTable, Partition, Protection, Round, Spread, TableContext,
    TableError, Terms,
};

use crate::one_table::{file, keys};
use crate::parquet::{parquet, plan, rule, study, with_job};

/// Two partitions of 50 records, and their released files.
#[derive(Debug, Default)]
struct Halves(Mutex<[Vec<u8>; 2]>);

impl Cluster for Halves {
    fn records(&self) -> u64 {
        100
    }

    fn ask(&self, round: Round<'_>, command: &[u8], each: Answers<'_>) -> Result<(), TableError> {
        for (written, first) in self.0.lock().unwrap().iter_mut().zip([0_u64, 50]) {
            let is_check = matches!(round, Round::Check);
            let input = if is_check { written.clone() } else { patients(first..first + 50) };
            let answer = with_terms(Precedent::default(), |terms, job| {
                let partition =
                    Partition { file: file(&input), first, total: 100, terms: Some(*terms) };
                partition.serve(command, &mut *written, &mut Vec::new(), job)
            })?;
            each(&answer)?;
        }
        Ok(())
    }
}

fn patients(numbers: Range<u64>) -> Vec<u8> {
    let ids = StringArray::from_iter_values(numbers.clone().map(|number| format!("P{number:06}")));
    let results = StringArray::from_iter_values(numbers.map(|number| (100 + number).to_string()));
    parquet(vec![("patient_id", Arc::new(ids) as ArrayRef), ("glucose", Arc::new(results))])
}

fn with_terms<T>(precedent: Precedent, run: impl FnOnce(&Terms<'_>, &Job<'_>) -> T) -> T {
    let noise = "{ laplace = { epsilon = 20.0, lower = 0.0, upper = 1000.0 } }";
    let rules = rule("patient_id", "\"pseudonymize\"") + &rule("glucose", noise);
    let plan = plan("order = \"source\"", &rules);
    let study = study().following(precedent);
    let terms =
        Terms { plan: &plan, study: &study, keys: &keys(&study), beside: TableContext::default() };
    with_job(1, 64 << 20, |job| run(&terms, job))
}

/// The roots of input and output, and the assessment. Only the driver is told the precedent.
fn release(cluster: Option<&Spread>, precedent: Precedent) -> (Hash, Hash, Assessment) {
    let table = ParquetTable::of_file(file(patients(0..100))).unwrap();
    let (input, mut output) = (Codec::Parquet.input(table.open().unwrap()), Vec::<u8>::new());
    let outcome = with_terms(precedent, |terms, job| {
        let protection = Protection::default();
        match cluster {
            Some(cluster) => cluster.release(input, terms, protection, job).unwrap(),
            None => {
                medveil_table::release(input, 0, Some(&mut output), terms, protection, job).unwrap()
            }
        }
    });
    (outcome.input.root, outcome.output.root, outcome.assessment)
}

#[test]
fn a_cluster_without_an_exchange_gives_the_roots_of_one_file() {
    let cluster = Spread(Arc::new(Halves::default()));
    assert_eq!(release(Some(&cluster), Precedent::default()), release(None, Precedent::default()));
}

#[test]
fn a_study_keeps_its_noise_on_a_cluster() {
    let by_header = Precedent { noise_by_header: true, ..Precedent::default() };
    let (_, root, _) = release(Some(&Spread(Arc::new(Halves::default()))), by_header);
    assert_eq!(root, release(None, by_header).1);
    assert_ne!(root, release(None, Precedent::default()).1);
}

#[test]
fn the_driver_reads_the_cells_of_all_partitions_in_order() {
    let cluster = Spread(Arc::new(Halves::default()));
    let mut ids = Vec::new();
    let mut read = |block: &dyn Cells| {
        ids.extend((0..block.rows()).map(|row| block.text(row, 0).to_owned()));
    };
    with_job(1, 64 << 20, |job| cluster.cells(&mut read, job).unwrap());
    assert_eq!(ids, Vec::from_iter((0..100).map(|number| format!("P{number:06}"))));
}

#[test]
fn a_pass_on_one_machine_refuses_the_head_of_a_cluster() {
    let head = || Codec::Parquet.input(file(patients(0..50))).head_of_cluster();
    with_job(1, 64 << 20, |job| {
        assert_eq!(medveil_table::names(head(), job).unwrap(), ["patient_id", "glucose"]);
        let error = medveil_table::distinct(head(), &|_| true, 100, job).unwrap_err();
        assert!(error.to_string().contains("needs the table on a single machine"), "{error}");
    });
}
