//! A hospital has its own key, so it can give any release a receipt and decisions that fit. The
//! checker must still find what is false.

mod bad_input;
mod dicom;
mod fhir;
mod hl7;
mod notes;
mod tables;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use medveil_checker::{Fault, Proof, Scope};
use medveil_decisions::{
    Decision, Decisions, FILE_NAME, FileDecisions, RecordDecisions, Recorder, RunDecisions,
};
use medveil_deid_core::detect::Language;
use medveil_deid_core::extract::Extract;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::Receipt;
use medveil_deid_core::study::{MasterKey, Study};
use medveil_run::{Request, check_release};
use medveil_scratch::SpillStore;
use tempfile::TempDir;

use crate::common::runs;

/// An honest release, with its raw data.
pub(crate) struct Case {
    home: TempDir,
    plan: Plan,
    study: Study,
    receipt: Receipt,
}

/// A copy of a release and of its decisions, both open to change.
pub(crate) struct Forgery<'a> {
    case: &'a Case,
    folder: TempDir,
    pub(crate) run: RunDecisions,
    pub(crate) files: BTreeMap<String, ForgedFile>,
}

/// The decisions about one file.
#[derive(Default)]
pub(crate) struct ForgedFile {
    pub(crate) whole: FileDecisions,
    pub(crate) records: BTreeMap<u64, Vec<Decision>>,
}

impl Case {
    /// Releases files, each given by its path and its content.
    pub(crate) fn new(plan: Plan, files: &[(impl AsRef<Path>, impl AsRef<[u8]>)]) -> Case {
        let home = TempDir::new().unwrap();
        let inputs = [home.path().join("raw")];
        for (name, content) in files {
            let path = inputs[0].join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, content).unwrap();
        }

        let answers = Extract::declared(runs::answering_open(&plan, &inputs));
        let study = runs::study(&plan, "cheats").with_extract(answers);
        let (out, cancelled) = (home.path().join("release"), AtomicBool::new(false));
        let released =
            runs::release_for(&plan, &study, [0; 32], &inputs, &out, &runs::job(&cancelled));

        let case = Case { home, plan, study, receipt: released.receipt };
        assert_eq!(case.forge().faults(), BTreeSet::new(), "the honest release is accused");
        case
    }

    pub(crate) fn forge(&self) -> Forgery<'_> {
        let folder = TempDir::new().unwrap();
        copy_folder(&self.home.path().join("release"), folder.path());

        let sealed = fs::File::open(folder.path().join(FILE_NAME)).unwrap();
        let root = self.receipt.decisions_root.unwrap().0;
        let decisions = Decisions::open(sealed, &self.study, &root).unwrap();
        let files = self.receipt.files.iter().map(|file| {
            let all = decisions.records(&file.path).unwrap().take_through(u64::MAX).unwrap();
            let records = all.into_iter().map(|entry| (entry.record, entry.decisions)).collect();
            (file.path.clone(), ForgedFile { whole: decisions.file(&file.path), records })
        });
        Forgery { case: self, files: files.collect(), run: decisions.run().clone(), folder }
    }

    pub(crate) fn raw(&self) -> PathBuf {
        self.home.path().join("raw")
    }
}

impl Forgery<'_> {
    pub(crate) fn path(&self, file: &str) -> PathBuf {
        self.folder.path().join(file)
    }

    pub(crate) fn text(&self, file: &str) -> String {
        fs::read_to_string(self.path(file)).unwrap()
    }

    /// Changes a released text file.
    pub(crate) fn edit(&self, file: &str, change: impl FnOnce(&str) -> String) {
        let before = self.text(file);
        let after = change(&before);
        assert_ne!(before, after, "the cheat changes nothing");
        fs::write(self.path(file), after).unwrap();
    }

    /// The decisions about one record of the source.
    pub(crate) fn decisions(&mut self, file: &str, record: u64) -> &mut Vec<Decision> {
        self.files.get_mut(file).unwrap().records.entry(record).or_default()
    }

    pub(crate) fn faults(&self) -> BTreeSet<Fault> {
        self.proof().contradictions.into_iter().map(|found| found.fault).collect()
    }

    pub(crate) fn proof(&self) -> Proof {
        let request = Request {
            inputs: &[self.case.raw()],
            plan: &self.case.plan,
            key: &MasterKey::from_bytes(runs::KEY),
            study: &self.case.study,
            folder: None,
            earlier: &[],
            output_leaf_key: [0; 32],
            time: "",
            language: Language::En,
            settled: &BTreeMap::new(),
            trial: None,
        };
        let (folder, cancelled) = (self.folder.path(), AtomicBool::new(false));
        let decisions = self.sealed();
        check_release(&request, folder, Some(&decisions), Scope::Whole, &runs::job(&cancelled))
            .unwrap()
    }

    /// Records the forged decisions as a run would.
    fn sealed(&self) -> Decisions {
        let study = &self.case.study;
        let store = SpillStore::new(1 << 20, self.case.home.path()).unwrap();
        let recorder = Recorder::new(study, store);
        for (path, file) in &self.files {
            let decided = file.records.iter().filter(|(_, decisions)| !decisions.is_empty());
            let records = decided.map(|(record, decisions)| RecordDecisions {
                record: *record,
                decisions: decisions.clone(),
            });
            recorder.add(path, &Vec::from_iter(records));
            recorder.end_file(path, &file.whole);
        }

        let (recorded, mut bytes) = (recorder.finish(self.run.clone()).unwrap(), Vec::new());
        recorded.write(study, &mut bytes).unwrap();
        Decisions::open(&bytes[..], study, &recorded.root).unwrap()
    }
}

fn copy_folder(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in from.read_dir().unwrap().map(Result::unwrap) {
        let target = to.join(entry.file_name());
        match entry.path().is_dir() {
            true => copy_folder(&entry.path(), &target),
            false => _ = fs::copy(entry.path(), target).unwrap(),
        }
    }
}
