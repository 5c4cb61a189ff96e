//! The settings of a run that a worker needs. They have no key: a worker reads its own file.

use std::io;
use std::path::{Path, PathBuf};

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::hierarchy::HierarchySpec;
use medveil_deid_core::known_list::KnownList;
use medveil_deid_core::merkle::Hash;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::{FIRST_DAY, MasterKey, Study};
use medveil_run::key_file;
use serde::{Deserialize, Serialize};
use tempfile::TempDir;

use crate::fault::Fault;

#[derive(Serialize, Deserialize)]
pub struct Brief {
    /// The plan, as JSON.
    plan: String,
    /// The commitment to the driver's key.
    commitment: Hash,
    study: String,
    seed: Option<[u8; 32]>,
    /// The number of the day for which all machines compute ages.
    day: i32,
    known: Option<String>,
    /// The plan's hierarchy files by path, if it has a folder.
    hierarchies: Option<Vec<(PathBuf, Vec<u8>)>>,
    output_leaf_key: Hash,
}

/// A [`Brief`] under this machine's key.
pub(super) struct Opened {
    pub(super) plan: Plan,
    pub(super) key: MasterKey,
    pub(super) study: Study,
    pub(super) folder: Option<TempDir>,
    pub(super) output_leaf_key: Hash,
}

impl Brief {
    /// `folder` is that of the plan.
    pub fn new(
        plan: &Plan,
        key: &MasterKey,
        study: &Study,
        seed: Option<[u8; 32]>,
        folder: Option<&Path>,
        output_leaf_key: Hash,
    ) -> Result<Brief, Fault> {
        Brief::check(plan)?;
        Ok(Brief {
            plan: plan.to_json().to_string(),
            commitment: key.commitment(),
            study: study.id().to_owned(),
            seed,
            day: study.day().day_number(),
            known: study.known().map(|list| list.text().to_owned()),
            hierarchies: folder.map(|folder| read_hierarchies(plan, folder)),
            output_leaf_key,
        })
    }

    /// Refuses a plan that tasks cannot apply independently.
    pub fn check(plan: &Plan) -> Result<(), Fault> {
        if plan.draws_codes() {
            return Err(Fault::data(
                "the plan draws random codes, and two workers would draw two for one patient; use \
                 keyed codes, or a single machine",
            ));
        }
        Ok(())
    }

    pub(super) fn open(self, key_path: &Path) -> Result<Opened, Fault> {
        let plan = Plan::from_json(&self.plan).map_err(Fault::coded)?;
        let mut key = key_file::read(key_path).map_err(|error| {
            Fault::coded(error).map(|cause| format!("this worker lacks the key: {cause}"))
        })?;
        if key.commitment() != self.commitment {
            let path = key_path.display();
            return Err(Fault::data(format!(
                "{path}: this worker's key differs from the driver's"
            )));
        }
        if let Some(known) = &self.known {
            key = key.with_known(KnownList::of_text(known));
        }
        let day = Date::from_day_number(self.day).unwrap_or(FIRST_DAY);
        let study = Study::new(&key, &self.study, plan.head.suite, self.seed).at(day);
        let folder = self.hierarchies.map(write_hierarchies).transpose().map_err(Fault::coded)?;
        Ok(Opened { plan, key, study, folder, output_leaf_key: self.output_leaf_key })
    }
}

/// A missing file is reported by the search, if that needs it.
fn read_hierarchies(plan: &Plan, folder: &Path) -> Vec<(PathBuf, Vec<u8>)> {
    let read = |spec: &HierarchySpec| {
        let HierarchySpec::File(file) = spec else { return None };
        Some((PathBuf::from(&file.path), std::fs::read(folder.join(&file.path)).ok()?))
    };
    plan.privacy.iter().flat_map(|privacy| privacy.hierarchies.values()).filter_map(read).collect()
}

/// The paths stay inside the folder, because a plan with others cannot be parsed.
fn write_hierarchies(files: Vec<(PathBuf, Vec<u8>)>) -> io::Result<TempDir> {
    let folder = tempfile::tempdir()?;
    for (path, content) in files {
        let path = folder.path().join(path);
        std::fs::create_dir_all(path.parent().unwrap_or(folder.path()))?;
        std::fs::write(path, content)?;
    }
    Ok(folder)
}
