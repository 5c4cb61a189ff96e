//! Runs of one file for tests. Each release is checked.

pub mod proof;

use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

use medveil_decisions::{Decisions, FileAccount, Recorder};
use medveil_deid_core::assess::{Assessment, Assessor};
use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::job::Job;
use medveil_deid_core::order::{Order, Outgoing};
use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::{MasterKey, Prf, Study, Suite};
use medveil_hl7::{Executor, FileError, Outcome, Terms, deidentify, spec};
use medveil_scratch::SpillStore;

/// Never set, since nobody interrupts a test.
static STOPPED: AtomicBool = AtomicBool::new(false);

pub fn job(threads: usize, memory: usize) -> Job<'static> {
    Job {
        threads: NonZeroUsize::new(threads).unwrap(),
        memory,
        max_record: 1 << 20,
        hints: Hints::default(),
        cancelled: &STOPPED,
        progress: &|_| {},
    }
}

pub fn study() -> Study {
    Study::new(&MasterKey::from_bytes([7; 32]), "test", Suite::International, None)
}

pub fn keys(study: &Study) -> FileKeys {
    FileKeys {
        input_leaves: study.prf(&["input-leaves", "file"]),
        output_leaves: Prf::new(study.suite(), &[1; 32]),
        noise: study.noise("file"),
        kinds: None,
    }
}

/// A plan of these rules; `head` is added to the name in its head.
pub fn plan(head: &str, rules: &[(&str, &str)]) -> Plan {
    let mut text =
        format!("[plan]\nname = \"t\"\nversion = 1\nrelease-model = \"controlled\"\n{head}\n");
    for (matcher, action) in rules {
        text += &format!("[[rule]]\nmatch = {{ {matcher} }}\naction = {action}\n");
    }
    Plan::from_toml(&text).unwrap()
}

/// The results of a run over one file.
pub struct Done {
    pub out: Vec<u8>,
    pub outcome: Outcome,
    pub decisions: Decisions,
    #[allow(dead_code, reason = "not every test asks for them")]
    pub patients: Assessment,
}

pub fn run(plan: &Plan, input: &[u8], job: &Job<'_>) -> Result<Done, FileError> {
    run_with(&Executor::new(plan, &study(), None).unwrap(), plan, input, job)
}

/// The same with the plan's executor, which is slow to build.
pub fn run_with(
    executor: &Executor,
    plan: &Plan,
    input: &[u8],
    job: &Job<'_>,
) -> Result<Done, FileError> {
    let study = study();
    let keys = keys(&study);
    let order = plan.shuffles().then(|| Order::new(&keys.noise, input.len() as u64));
    let mut out = Vec::new();
    let mut outgoing = Outgoing::new(&mut out, study.suite());
    if order.is_some() {
        outgoing = outgoing.shuffled(input.len() as u64, job.memory, None);
    }
    let terms = Terms { executor, suite: study.suite(), keys: &keys, order: order.as_ref() };
    let mut patients = Assessor::new(spec());
    let recorder = Recorder::new(&study, SpillStore::temporary(1 << 20));
    let account = Some(FileAccount::new(&recorder, "file"));
    let outcome = deidentify(input, outgoing, &terms, &mut patients, account, job)?;

    // Only a whole run adds the labels of local recoding.
    let decisions = proof::decisions(recorder);
    if !plan.recodes_locally() {
        let proof = proof::prove(executor, plan, [input, &out], &decisions);
        assert!(proof.contradicted == 0, "{:?} in {}", proof.contradictions, out.escape_ascii());
    }
    Ok(Done { out, outcome, decisions, patients: patients.finish() })
}

/// The output for a text under a plan.
#[allow(dead_code, reason = "not every test asks for it")]
pub fn text(plan: &Plan, input: &str) -> String {
    String::from_utf8(run(plan, input.as_bytes(), &job(2, 1 << 20)).unwrap().out).unwrap()
}
