//! The archive of `hosted.sh`: a study that one hospital hosts without a ledger.

use super::archive::unpack;
use crate::{Home, Said};

#[test]
fn a_stored_hosted_study_keeps_its_runs_and_its_reviewers() {
    let home = stored_study();
    let status = ok(&home, "enclave status heart --json").json();
    let host = status["study"]["host_key"].as_str().unwrap();
    ok(&home, &format!("enclave verify results --host {host}"));
    assert_has_stored_output(&home, 1);

    // The second run has waited for this approval.
    assert_eq!(run(&home, "enclave fetch heart 2 --out early").code, Some(1));
    ok(&home, "enclave review heart 2 --code cy.code --approve patients.txt");
    assert_has_stored_output(&home, 2);
    ok(&home, &format!("enclave verify run-2 --host {host}"));
}

#[test]
#[ignore = "needs a sandbox"]
fn a_stored_hosted_study_runs_scripts_and_remembers_its_withdrawal() {
    let home = stored_study();
    release_script(&home, 3);
    assert_has_stored_output(&home, 3);

    // The export still has both patients who withdrew. Each load has pseudonyms of its own.
    home.write("list.txt", "p00000008");
    assert!(ok(&home, "enclave withdraw heart list.txt").stderr.contains("removed: 1"));
    ok(&home, "enclave load heart visits.csv --schema dictionary.toml");
    release_script(&home, 4);
    assert!(output(&home, 4).starts_with("118 patients"));
}

fn stored_study() -> Home {
    let home = Home::new();
    unpack(&home, "steward", "hosted-f0dc6228.tar.xz");
    home
}

fn release_script(home: &Home, run: u32) {
    ok(home, "enclave submit heart main.py --title Again --code ada.code");
    ok(home, "enclave run heart");
    for code in ["bo.code", "cy.code"] {
        ok(home, &format!("enclave review heart {run} --code {code} --approve patients.txt"));
    }
}

#[track_caller]
fn assert_has_stored_output(home: &Home, run: u32) {
    assert_eq!(output(home, run), home.text("results/output/patients.txt"));
}

/// The script counts the patients, and digests their pseudonyms.
fn output(home: &Home, run: u32) -> String {
    ok(home, &format!("enclave fetch heart {run} --out run-{run}"));
    home.text(&format!("run-{run}/output/patients.txt"))
}

fn run(home: &Home, line: &str) -> Said {
    home.run(&Vec::from_iter(line.split(' ')))
}

#[track_caller]
fn ok(home: &Home, line: &str) -> Said {
    home.ok(&Vec::from_iter(line.split(' ')))
}
