//! The temporary files of a run, and inputs that change under it.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::Path;
use std::sync::Once;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::detect::Language;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::MasterKey;
use medveil_run::{DatasetError, Request, deidentify};
use medveil_table::Job;

use crate::common::runs;

const MARK: &str = "quillfeather-ward";

/// It has several blocks, so that a run reports progress after it has spilled the first.
fn table() -> String {
    format!("ward,beds\n{}", format!("{MARK},12\n").repeat(Job::LARGEST_BLOCK / 8))
}

/// Releases a file into `out` beside it, with so little memory that everything spills.
fn release(input: &Path, progress: &(dyn Fn(u64) + Sync)) -> Result<(), DatasetError> {
    let plan = r#"
        plan = { name = "wards", version = 1, release-model = "controlled" }
        rule = [{ match = { column = "*" }, action = "keep" }]
    "#;
    let plan = Plan::from_toml(plan).unwrap();
    let request = Request {
        inputs: &[input.to_owned()],
        plan: &plan,
        key: &MasterKey::from_bytes(runs::KEY),
        study: &runs::study(&plan, "wards"),
        folder: None,
        earlier: &[],
        output_leaf_key: [1; 32],
        time: "",
        language: Language::En,
        settled: &BTreeMap::new(),
        trial: None,
    };
    let never = AtomicBool::new(false);
    let job = Job { memory: 1 << 16, progress, ..runs::job(&never) };
    deidentify(&request, &input.with_file_name("out"), false, &job).map(drop)
}

#[test]
#[cfg(target_os = "linux")]
fn temporary_files_are_encrypted_and_outside_the_staged_release() {
    let folder = tempfile::tempdir().unwrap();
    let input = folder.path().join("wards.csv.zst");
    fs::write(&input, zstd::encode_all(table().as_bytes(), 1).unwrap()).unwrap();
    let spilled = Once::new();
    let inspect = |_: u64| {
        for open in fs::read_dir("/proc/self/fd").unwrap().flatten().map(|entry| entry.path()) {
            let target = fs::read_link(&open).unwrap_or_default();
            if !target.to_string_lossy().ends_with("(deleted)") || !open.is_file() {
                continue;
            }
            let bytes = fs::read(&open).unwrap_or_default();
            assert!(memchr::memmem::find(&bytes, MARK.as_bytes()).is_none());
            if target.starts_with(folder.path()) {
                assert!(!target.parent().unwrap().ends_with("files"));
                spilled.call_once(|| ());
            }
        }
    };
    release(&input, &inspect).unwrap();
    assert!(spilled.is_completed());
}

#[test]
fn a_file_that_grows_during_the_run_is_not_released() {
    for addition in ["east,3\n", "\"half a rec"] {
        let folder = tempfile::tempdir().unwrap();
        let (input, once) = (folder.path().join("wards.csv"), Once::new());
        fs::write(&input, table().replace(MARK, "west")).unwrap();
        let file = File::options().append(true).open(&input).unwrap();
        let append = |_: u64| once.call_once(|| (&file).write_all(addition.as_bytes()).unwrap());
        let error = release(&input, &append).unwrap_err().to_string();
        assert!(error.contains("changed while it was read"), "{error}");
        assert_eq!(folder.path().read_dir().unwrap().count(), 1);
    }
}
