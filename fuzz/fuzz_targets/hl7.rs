//! HL7 v2 messages from any bytes, under three plans.
//!
//! Claims: nothing panics; what is refused leaves no output; memory that has seen other messages
//! gives the same bytes as new memory; what is released is a message again; a plan that keeps
//! everything gives the input, but for blank lines before it and identifiers that stand where none
//! belongs, which are counted.

#![no_main]

use std::cell::RefCell;

use libfuzzer_sys::fuzz_target;
use medveil_deid_core::plan::{Plan, builtin};
use medveil_deid_core::study::{MasterKey, Study, Suite};
use medveil_hl7::{Executor, Fault, Scratch};

const HEAD: &str = "[plan]\nname = \"fuzz\"\nversion = 1\nrelease-model = \"controlled\"\n";

/// Places of every depth.
const RULES: &str = r#"
    [[rule]]
    match = { hl7 = "PID-3" }
    action = { pseudonymize = { alphabet = "preserve" } }
    [[rule]]
    match = { hl7 = "PID-5.1.2" }
    action = "redact"
    [[rule]]
    match = { hl7 = "PID-5" }
    action = "mask"
    [[rule]]
    match = { kind = "birth-date" }
    action = "shift-date"
    [[rule]]
    match = { hl7 = "ZZZ-2" }
    action = "keep"
"#;

struct Case {
    study: Study,
    executor: Executor,
    used: RefCell<Scratch>,
    keeps_all: bool,
}

impl Case {
    fn new(plan: &Plan, keeps_all: bool) -> Case {
        let study = Study::new(&MasterKey::from_bytes([1; 32]), "s", Suite::International, None);
        let executor = Executor::new(plan, &study, None).expect("its rules can be applied");
        let used = RefCell::new(executor.scratch());
        Case { study, executor, used, keeps_all }
    }

    fn check(&self, bytes: &[u8]) {
        let noise = self.study.noise("f");
        let record = noise.record(0, [0; 32]);
        let (mut out, mut again) = (Vec::new(), Vec::new());
        let first = self.executor.message(bytes, &record, &mut self.used.borrow_mut(), &mut out);
        let mut fresh = self.executor.scratch();
        let second = self.executor.message(bytes, &record, &mut fresh, &mut again);
        assert!(first == second && out == again, "what was read before changes the outcome");
        if first != Ok(None) {
            assert!(out.is_empty(), "only what is written has output");
            return;
        }
        let mut next = Vec::new();
        let released = self.executor.message(&out, &record, &mut fresh, &mut next);
        let unread = |error: &medveil_hl7::MessageError| {
            !matches!(error.fault, Fault::Refused(_) | Fault::Untold)
        };
        assert!(!released.is_err_and(|error| unread(&error)), "what was released is no message");
        assert!(
            !self.keeps_all || bytes.ends_with(&out) || !fresh.notices().misplaced.is_empty(),
            "what is kept leaves byte for byte"
        );
    }
}

thread_local! {
    static CASES: [Case; 3] = {
        let plan = |text: &str| Plan::from_toml(&format!("{HEAD}{text}"))
            .expect("the plan of this target is one");
        [
            Case::new(
                &builtin::find("gbt-37964-controlled").expect("it is built in").plan(), false
            ),
            Case::new(&plan(&format!("invalid = \"redact\"\n{RULES}")), false),
            Case::new(&plan("unmatched = \"keep\"\n"), true),
        ]
    };
}

fuzz_target!(|data: &[u8]| CASES.with(|cases| cases.iter().for_each(|case| case.check(data))));
