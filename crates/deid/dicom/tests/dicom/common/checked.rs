//! Releases one image as a run does, and hands it to the checker.

use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use medveil_checker::{Checker, Proof, RecordFile, Recount, Scope};
use medveil_decisions::fields::RecordPair;
use medveil_decisions::{Decision, Decisions, FileAccount, Recorder, RuleCounts, RunDecisions};
use medveil_deid_core::assess::Assessor;
use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::job::Job;
use medveil_deid_core::plan::{Invalid, Plan};
use medveil_deid_core::study::Study;
use medveil_dicom::fields::{ImagePair, ImageReading};
use medveil_dicom::{Executor, Image, Terms, deidentify, spec};
use medveil_scratch::SpillStore;
use tempfile::TempDir;

const FOLDER: &str = "images";

/// A plan, bound both for runs and for checks.
pub struct Bench<'a> {
    plan: &'a Plan,
    study: Study,
    job: Job<'static>,
    executor: Executor,
    reading: ImageReading,
}

/// The release of one image.
pub struct Checked<'a> {
    bench: &'a Bench<'a>,
    home: TempDir,
    source: Image,
    decisions: Decisions,
    counts: RuleCounts,
    /// `None` if the image is withheld.
    pub released: Option<Vec<u8>>,
}

impl<'a> Bench<'a> {
    pub fn new(plan: &'a Plan, memory: usize) -> Bench<'a> {
        let study = super::study();
        let executor = Executor::new(plan, &study, memory).unwrap();
        let reading = ImageReading::new(plan, &study, memory).unwrap();
        Bench { plan, study, job: job(1, memory), executor, reading }
    }

    /// Releases an image, and asserts that the checker proves and recounts the result.
    pub fn release(&self, file: &[u8]) -> Checked<'_> {
        let (home, keys) = (TempDir::new().unwrap(), keys());
        let (source, out) = (written(&home.path().join("source"), file), home.path().join("out"));
        let recorder = Recorder::new(&self.study, SpillStore::temporary(1 << 20));
        let mut account = FileAccount::new(&recorder, FOLDER);
        let (suite, invalid) = (self.study.suite(), Invalid::Redact);
        let terms = Terms { executor: &self.executor, suite, keys: &keys, invalid, selected: None };
        let (images, patients) = (std::slice::from_ref(&source), &mut Assessor::new(spec()));
        deidentify(images, &out, &terms, patients, &mut account, &self.job).unwrap();
        let counts = account.finish();

        let (recorded, mut sealed) =
            (recorder.finish(RunDecisions::default()).unwrap(), Vec::new());
        recorded.write(&self.study, &mut sealed).unwrap();
        let decisions = Decisions::open(&sealed[..], &self.study, &recorded.root).unwrap();
        let released = decisions_of(&decisions).into_iter().find_map(|decision| match decision {
            Decision::ReleasedAs(name) => Some(std::fs::read(out.join(name)).unwrap()),
            _ => None,
        });

        let checked = Checked { bench: self, home, source, decisions, counts, released };
        let proof = checked.proof(checked.released.as_deref());
        assert!(proof.contradictions.is_empty(), "{:?}", proof.contradictions);
        let Recount::Rules(recounted) = &proof.recounts[FOLDER] else { panic!("no recount") };
        assert_eq!(recounted.to_list(), checked.counts.to_list());
        checked
    }
}

impl Checked<'_> {
    /// Checks any bytes as the release of the image, with the decisions of its run.
    pub fn proof(&self, released: Option<&[u8]>) -> Proof {
        let Bench { plan, study, job, reading, .. } = self.bench;
        let released = released.map(|bytes| written(&self.home.path().join("released"), bytes));
        let (keys, decisions) = (keys(), decisions_of(&self.decisions));
        let leaf = reading.leaf_if_needed(&self.source, &keys.input_leaves, job).unwrap();
        let record = keys.noise.record(0, leaf);
        let pair = ImagePair {
            source: &self.source,
            released: released.as_ref(),
            decisions: Some(&decisions[..]),
        };
        let outlines = reading.outlines(pair, &record, job).unwrap();

        let checker = Checker::new(medveil_checker::Terms {
            plan,
            study,
            decisions: Some(&self.decisions),
            scope: Scope::Sample,
            knows_withdrawals: true,
            folder: None,
        });
        let file = RecordFile::new(&checker, FOLDER, "DICOM");
        let released = released.map(|_| outlines.released());
        let pair = RecordPair { source: outlines.source(), released };
        file.begin(Box::new(reading.fields())).check(&record, pair, &decisions);
        file.finish();
        drop(file);
        checker.finish()
    }
}

pub fn job(threads: usize, memory: usize) -> Job<'static> {
    static CANCELLED: AtomicBool = AtomicBool::new(false);
    Job {
        threads: NonZeroUsize::new(threads).unwrap(),
        memory,
        max_record: memory,
        hints: Hints::default(),
        cancelled: &CANCELLED,
        progress: &|_| {},
    }
}

pub fn keys() -> FileKeys {
    let study = super::study();
    FileKeys {
        input_leaves: study.prf(&["in"]),
        output_leaves: study.prf(&["out"]),
        noise: study.noise(FOLDER),
        kinds: None,
    }
}

fn written(path: &Path, bytes: &[u8]) -> Image {
    std::fs::write(path, bytes).unwrap();
    Image { path: path.to_owned(), name: "image".to_owned(), size: bytes.len() as u64 }
}

fn decisions_of(all: &Decisions) -> Vec<Decision> {
    all.records(FOLDER).unwrap().take_through(0).unwrap().remove(0).decisions
}
