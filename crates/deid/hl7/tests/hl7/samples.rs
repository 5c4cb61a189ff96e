//! Tests with the sample messages of Microsoft's FHIR Converter, which cover every common type.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use medveil_deid_core::plan::builtin;
use medveil_hl7::Executor;

use crate::common::{job, plan, run_with, study};
use crate::test_data;

/// The samples with their names.
fn samples() -> Vec<(String, Vec<u8>)> {
    let folder = test_data::path("hl7v2");
    let entries = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let mut files: Vec<PathBuf> =
        entries.filter(|path| path.extension().is_some_and(|end| end == "hl7")).collect();
    files.sort();
    assert!(!files.is_empty());
    let name = |path: &Path| path.file_name().unwrap().to_string_lossy().into_owned();
    files.iter().map(|path| (name(path), std::fs::read(path).unwrap())).collect()
}

#[test]
#[ignore = "needs test data"]
fn fields_that_no_rule_changes_leave_byte_for_byte() {
    let plan = plan("unmatched = \"keep\"", &[("hl7 = \"PID-5\"", "\"redact\"")]);
    let executor = Executor::new(&plan, &study(), None).unwrap();
    for (name, bytes) in samples() {
        let done = run_with(&executor, &plan, &bytes, &job(1, 1 << 20))
            .unwrap_or_else(|error| panic!("{name}: {error}"));
        let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&bytes);
        let mut expected = Vec::new();
        for line in bytes.split_inclusive(|byte| matches!(byte, b'\r' | b'\n')) {
            let text = line.trim_ascii_end();
            let mut fields: Vec<&[u8]> = text.split(|byte| *byte == b'|').collect();
            if text.starts_with(b"PID|") && fields.len() > 5 && !fields[5].is_empty() {
                // The name is required, so it becomes the explicit null.
                fields[5] = b"\"\"";
            }
            expected.extend(fields.join(&b'|'));
            expected.extend(&line[text.len()..]);
        }
        assert!(done.out == expected && done.outcome.notices.misplaced.is_empty(), "{name}");
    }
}

#[test]
#[ignore = "needs test data"]
fn no_name_of_a_patient_or_relative_is_left() {
    for builtin in builtin::list() {
        let plan = builtin.plan();
        let executor = Executor::new(&plan, &study(), None).unwrap();
        for (name, bytes) in samples() {
            let done = run_with(&executor, &plan, &bytes, &job(1, 1 << 20))
                .unwrap_or_else(|error| panic!("{name}: {error}"));
            let parts = |bytes: &[u8]| -> BTreeSet<String> {
                let text = String::from_utf8_lossy(bytes).into_owned();
                text.split(['|', '^', '~', '&', '\r', '\n']).map(str::to_owned).collect()
            };
            let left = parts(&done.out);
            let text = String::from_utf8(bytes).unwrap();
            for line in text.split(['\r', '\n']) {
                let field = match line.get(..4) {
                    Some("PID|") => 5,
                    Some("NK1|") => 2,
                    _ => continue,
                };
                let person = line.split('|').nth(field).unwrap_or_default();
                let names = person.split('~').flat_map(|name| name.split(['^', '&']).take(3));
                // Some samples use `AAAAAA` for names and also for towns.
                let is_name = |part: &&str| part.len() > 3 && part.bytes().any(|byte| byte != b'A');
                for part in names.filter(is_name) {
                    assert!(
                        !left.contains(part),
                        "{name}, {}: a name of {}-{field} is left",
                        builtin.name,
                        &line[..3]
                    );
                }
            }
        }
    }
}
