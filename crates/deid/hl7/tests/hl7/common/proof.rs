//! Checks the release of one file against its source.

use medveil_checker::{Checker, Proof, RecordFile, Scope, Terms};
use medveil_decisions::fields::RecordPair;
use medveil_decisions::{Decision, Decisions, Recorder, RunDecisions};
use medveil_deid_core::merkle;
use medveil_deid_core::order::Order;
use medveil_deid_core::plan::Plan;
use medveil_hl7::{Executor, FORMAT, split};

use super::{keys, study};

/// The decisions of a run, as a checker gets them.
pub fn decisions(recorder: Recorder) -> Decisions {
    let (recorded, mut file) = (recorder.finish(RunDecisions::default()).unwrap(), Vec::new());
    recorded.write(&study(), &mut file).unwrap();
    Decisions::open(&file[..], &study(), &recorded.root).unwrap()
}

pub fn prove(
    executor: &Executor,
    plan: &Plan,
    [input, released]: [&[u8]; 2],
    decisions: &Decisions,
) -> Proof {
    let study = &study();
    let checker = Checker::new(Terms {
        plan,
        study,
        decisions: Some(decisions),
        scope: Scope::Whole,
        knows_withdrawals: true,
        folder: None,
    });

    let keys = keys(study);
    let mut sources = Vec::from_iter((0_u64..).zip(split(input)));
    if plan.shuffles() {
        let order = Order::new(&keys.noise, input.len() as u64);
        sources.sort_by_key(|(number, _)| order.rank(*number));
    }
    let decided = decisions.records("file").unwrap().take_through(u64::MAX).unwrap();
    let mut messages = split(released).into_iter().map(|range| &released[range]);

    let file = RecordFile::new(&checker, "file", FORMAT);
    let mut check = file.begin(Box::new(executor.fields()));
    for (number, range) in sources {
        let own = decided.binary_search_by_key(&number, |own| own.record);
        let own = own.map_or(&[][..], |at| &decided[at].decisions);
        let released = if Decision::withheld(own).is_some() { None } else { messages.next() };
        let pair = RecordPair { source: &input[range], released };
        let record = keys.noise.record(number, merkle::leaf(&keys.input_leaves, pair.source));
        check.check(&record, pair, own);
    }
    drop(check);
    file.finish();
    checker.finish()
}
