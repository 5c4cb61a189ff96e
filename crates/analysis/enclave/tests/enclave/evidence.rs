//! Evidence verifies offline, and only unchanged.

use medveil_enclave::evidence::{Approval, RunRecord, Statement, seal, verify};
use medveil_enclave::{EnclaveError, Files, HostKey, Outcome, Runtime};
use medveil_words::Language;

use crate::hospital::{code, write};

#[test]
fn any_change_to_released_results_is_noticed() {
    let (files, host) = (sealed(["Bo", "Cy"]).unwrap(), HostKey::from_bytes([1; 32]).public());
    assert_eq!(verified(&files, &host), "ok");
    assert_eq!(verified(&files, &HostKey::from_bytes([2; 32]).public()), "enclave.evidence");

    for path in files.keys().map(String::as_str).chain(["output/added.csv"]) {
        let mut changed = files.clone();
        let text = changed.remove(path).unwrap_or_default();
        assert_eq!(verified(&changed, &host) == "ok", text.is_empty());
        changed.insert(path.into(), text.replace("Ada", "Eve"));
        assert_eq!(verified(&changed, &host), "enclave.evidence", "{path}");
    }
}

#[test]
fn evidence_needs_two_people_other_than_the_author() {
    for reviewers in [["Bo", "Bo"], ["Ada", "Bo"]] {
        assert!(matches!(sealed(reviewers), Err(EnclaveError::Unapproved)));
    }
}

fn sealed(reviewers: [&str; 2]) -> Result<Files, EnclaveError> {
    let approvals = reviewers.map(|name| Approval {
        reviewer: name.into(),
        day: "2026-01-02".into(),
        files: ["a.txt".into()].into(),
    });
    let run = Some(RunRecord {
        checked: [].into(),
        number: 1,
        title: "Costs".into(),
        author: "Ada".into(),
        runtime: Runtime { version: "R 4.2.2".into(), packages: [].into() },
        outcome: Outcome::Completed,
        approvals: approvals.into(),
    });
    let [study, purpose, destroyed] = ["Gout", "Its costs", "2026-01-01"].map(String::from);
    let statement = Statement { study, purpose, deliveries: Vec::new(), run, destroyed };
    let files = ["output/a.txt", "script/main.R"].map(|path| (path.into(), "# Ada".into()));
    seal(statement, files.into(), &HostKey::from_bytes([1; 32]), Language::En)
}

fn verified(files: &Files, host: &str) -> &'static str {
    let folder = tempfile::tempdir().unwrap();
    write(folder.path(), files);
    code(verify(folder.path(), host))
}
