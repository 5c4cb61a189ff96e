//! Checks that the tests named in `docs/promises.md` exist.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

#[test]
fn every_promise_names_a_test_that_is_not_ignored() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
    let mut tests = BTreeSet::new();
    collect_tests(&root.join("crates"), &mut tests);
    let page = fs::read_to_string(root.join("docs/promises.md")).unwrap();
    let rows = page.lines().filter(|line| line.starts_with("| ") && !line.ends_with("| tests |"));
    let mut named = Vec::new();
    for row in rows {
        let cell = row.split('|').nth(2).unwrap();
        named.extend(cell.split(',').map(|name| name.trim_matches([' ', '`'])));
    }
    assert!(!named.is_empty());
    named.retain(|name| !tests.contains(*name));
    assert!(named.is_empty(), "missing or ignored: {named:?}");
}

fn collect_tests(path: &Path, tests: &mut BTreeSet<String>) {
    if path.is_dir() {
        for entry in fs::read_dir(path).unwrap() {
            collect_tests(&entry.unwrap().path(), tests);
        }
    } else if path.extension().is_some_and(|extension| extension == "rs") {
        let source = fs::read_to_string(path).unwrap().replace("#[tokio::test", "#[test");
        // The gate provides what such tests need.
        let source = source.replace("#[ignore = \"needs", "");
        let functions = source.split("#[test").skip(1).filter_map(|rest| rest.split_once("fn "));
        let active = functions.filter(|(attributes, _)| !attributes.contains("#[ignore"));
        tests.extend(active.filter_map(|(_, rest)| Some(rest.split_once('(')?.0.to_owned())));
    }
}
