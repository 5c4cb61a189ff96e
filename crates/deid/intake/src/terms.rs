//! The keys and settings with which one file of a run is read.

use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::job::Job;
use medveil_deid_core::merkle::Hash;
use medveil_deid_core::study::{Prf, Study};
use medveil_table::{TableContext, Terms};

use crate::request::Request;
use crate::source::Source;

/// The keys of the file with this name in a release.
pub fn file_keys(study: &Study, name: &str, output_leaf_key: &Hash) -> FileKeys {
    FileKeys {
        input_leaves: study.prf(&["input-leaves", name]),
        output_leaves: Prf::new(study.suite(), output_leaf_key),
        noise: study.noise(name),
        kinds: None,
    }
}

/// The function that masks the checkpoints of a file's input in the receipt of one release.
pub fn checkpoint_mask(study: &Study, output_leaf_key: &Hash, name: &str) -> Prf {
    let release: String = output_leaf_key.iter().map(|byte| format!("{byte:02x}")).collect();
    study.prf(&["input-checkpoints", &release, name])
}

/// The keys of a file, and the way in which it is read.
pub struct FileTerms<'a> {
    pub keys: FileKeys,
    hints: Hints,
    patient: Option<&'a str>,
}

impl<'a> FileTerms<'a> {
    pub fn new(request: &Request<'a>, source: &Source, job: &Job<'_>) -> FileTerms<'a> {
        let mut keys = file_keys(request.study, &source.name, &request.output_leaf_key);
        let Some(settled) = request.settled.get(&source.name) else {
            return FileTerms { keys, hints: source.hints(job.hints), patient: None };
        };
        if settled.positions.is_empty() {
            return FileTerms { keys, hints: settled.hints, patient: None };
        }
        let first = source.format.facts().first_record;
        let selected = request.study.extract().and_then(|all| all.selected().get(&source.name));
        // The noise of an image follows from its bytes alone, and not from its number.
        keys.noise = match selected.filter(|_| !source.format.is_folder()) {
            Some(records) => keys.noise.of_selected(first, records.clone()),
            None => keys.noise.at(first, settled.positions.clone()),
        };
        keys.kinds = Some(settled.kinds.clone());
        FileTerms { keys, hints: settled.hints, patient: settled.patient.as_deref() }
    }

    pub fn terms<'b>(&'b self, request: &Request<'b>, beside: TableContext<'b>) -> Terms<'b> {
        let beside = TableContext { patient: self.patient, ..beside };
        Terms { plan: request.plan, study: request.study, keys: &self.keys, beside }
    }

    pub fn job<'b>(&self, job: &Job<'b>) -> Job<'b> {
        Job { hints: self.hints, ..*job }
    }
}
