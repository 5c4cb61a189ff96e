//! The data at rest: encrypted, withdrawn and destroyed.

use std::fs;

use medveil_enclave::{Notation, Source, Table, TypedTables};
use medveil_enclave::{Role, evidence};
use medveil_words::Language;
use sha2::{Digest, Sha256};

use crate::hospital::{Hospital, Host, code, pseudonym, tables, write};

#[test]
fn a_study_s_folder_holds_no_plain_data() {
    let host = Host::new();
    for entry in walkdir::WalkDir::new(host.path("")) {
        let bytes = fs::read(entry.unwrap().path()).unwrap_or_default();
        let text = String::from_utf8_lossy(&bytes);
        assert!(["glucose", "MRN100", &pseudonym(0)].iter().all(|value| !text.contains(value)));
    }
}

#[test]
fn a_withdrawal_reaches_every_table_and_later_loads() {
    let host = Host::new();
    let done = host.study.withdraw(&["MRN20".into(), "mistyped".into()]).unwrap();
    assert!(done.removed == 1 && done.hold.unwrap().to_string().contains("line 2:"));
    let corrected = host.study.withdraw(&["mrn20".into()]).unwrap();
    assert!(corrected.removed == 0 && corrected.hold.is_none());

    let (stored, keys) = (host.load(), [20, 1020, 2020].map(pseudonym));
    let hospital = Hospital::new();
    let typed = TypedTables::new(tables().into(), &hospital, &Notation::default(), &[]).unwrap();
    for Table { file, .. } in tables() {
        let text = std::io::read_to_string(typed.open(&file).unwrap()).unwrap();
        let lines = text.split_inclusive('\n');
        let rest: String = lines.filter(|it| keys.iter().all(|key| !it.contains(key))).collect();
        assert_eq!(stored[&file], hex::encode(Sha256::digest(rest)));
    }
    assert_eq!(fs::read_dir(host.path("study/private")).unwrap().count(), 5);
    assert_eq!(host.study.overview().unwrap().epsilon_spent, 10);
}

#[test]
fn a_table_that_is_cut_between_two_chunks_does_not_open() {
    let host = Host::new();
    let files = fs::read_dir(host.path("study/private")).unwrap().map(Result::unwrap);
    let largest = files.max_by_key(|file| file.metadata().unwrap().len()).unwrap().path();
    fs::write(&largest, &fs::read(&largest).unwrap()[..32 + (64 << 10) + 16]).unwrap();
    assert_eq!(code(host.study.withdraw(&["MRN1".into()])), "enclave.study");
}

#[test]
fn destruction_leaves_a_certificate_and_no_data() {
    let host = Host::new();
    write(&host.path("end"), &host.study.destroy(Language::Zh).unwrap());
    let key = host.study.overview().unwrap().host_key;
    assert_eq!(evidence::verify(&host.path("end"), &key).unwrap().deliveries.len(), 1);
    assert_eq!(fs::read_dir(host.path("study/private")).unwrap().count(), 0);
    assert_eq!(code(host.study.kit()), "enclave.state");
}

#[test]
fn a_person_has_one_role_and_one_code() {
    let Host { study, .. } = &Host::new();
    let [old, new] = [(); 2].map(|()| study.invite("Ada", Role::Researcher).unwrap());
    assert_eq!([&old, &new].map(|it| code(study.sign_in(it))), ["enclave.access", "ok"]);
    study.revoke("Ada").unwrap();
    assert_eq!([&new, ""].map(|it| code(study.sign_in(it))), ["enclave.access"; 2]);
    assert_eq!(code(study.invite(" ada", Role::Reviewer)), "enclave.member");
}

#[test]
fn a_study_among_the_visible_software_runs_nothing() {
    let host = Host::new();
    let settings = format!("software = ['{}']", host.path("").display());
    fs::write(host.path("study/sandbox.toml"), settings).unwrap();
    assert!(matches!(host.study.runtimes(), Err(medveil_enclave::EnclaveError::Exposed(_))));
}
