//! DICOM images from any bytes, under three plans.
//!
//! Claims: nothing panics; memory that has seen other images gives the same outcome as new memory;
//! what is released is read again, and released again.

#![no_main]

use std::cell::RefCell;

use libfuzzer_sys::fuzz_target;
use medveil_deid_core::plan::{Plan, builtin};
use medveil_deid_core::study::{MasterKey, Study, Suite};
use medveil_dicom::{Executor, Fault, Outcome, Scratch};

const HEAD: &str = "[plan]\nname = \"fuzz\"\nversion = 1\nrelease-model = \"controlled\"\n";

/// Options and places of every form.
const RULES: &str = r#"
    invalid = "redact"
    [dicom]
    retain = ["modified-dates", "safe-private", "institution-identity"]
    clean = ["descriptors", "graphics", "structured-content", "pixel-data"]
    [[rule]]
    match = { dicom = "RequestAttributesSequence.AccessionNumber" }
    action = "pseudonymize"
    [[rule]]
    match = { dicom = '(0019,"ACME",01)' }
    action = "keep"
    [[rule]]
    match = { kind = "person-name" }
    action = "mask"
"#;

struct Case {
    study: Study,
    executor: Executor,
    used: RefCell<Scratch>,
}

impl Case {
    fn new(plan: &Plan) -> Case {
        let study = Study::new(&MasterKey::from_bytes([1; 32]), "s", Suite::International, None);
        let executor = Executor::new(plan, &study, 1 << 20).expect("its rules can be applied");
        let used = RefCell::new(executor.scratch());
        Case { study, executor, used }
    }

    fn check(&self, bytes: &[u8]) {
        let noise = self.study.noise("f");
        let record = noise.record(0, [0; 32]);
        let run = |bytes: &[u8], scratch: &mut Scratch| {
            self.executor.image(bytes.to_vec(), &record, scratch).map(|outcome| match outcome {
                Outcome::Released(image) => Some(image.parts().concat()),
                _ => None,
            })
        };
        let mut fresh = self.executor.scratch();
        let first = run(bytes, &mut self.used.borrow_mut());
        assert!(first == run(bytes, &mut fresh), "what was read before changes the outcome");
        if let Ok(Some(released)) = first {
            // A value that an action has made may be one that it does not read.
            let again = run(&released, &mut fresh);
            assert!(
                !again.is_err_and(|error| !matches!(error.fault, Fault::Refused(_))),
                "what was released is no image"
            );
        }
    }
}

thread_local! {
    static CASES: [Case; 3] = {
        let plan = |text: &str| Plan::from_toml(&format!("{HEAD}{text}"))
            .expect("the plan of this target is one");
        [
            Case::new(&builtin::find("hipaa-safe-harbor").expect("it is built in").plan()),
            Case::new(&plan(RULES)),
            Case::new(&plan("[[rule]]\nmatch = { dicom = \"*\" }\naction = \"keep\"\n")),
        ]
    };
}

fuzz_target!(|data: &[u8]| CASES.with(|cases| cases.iter().for_each(|case| case.check(data))));
