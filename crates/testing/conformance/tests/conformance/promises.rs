//! Checks that the tests named in `docs/dev/promises.md` exist, and that each guarantee of the
//! READMEs has some.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

#[test]
fn every_promise_names_a_test_that_is_not_ignored() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
    let mut tests = BTreeSet::new();
    collect_tests(&root.join("crates"), &mut tests);
    let page = fs::read_to_string(root.join("docs/dev/promises.md")).unwrap();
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

#[test]
fn every_guarantee_of_both_readmes_has_a_row() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
    let read = |name: &str| fs::read_to_string(root.join(name)).unwrap();
    let number = |line: &str| line.split_once(". ")?.0.parse::<u8>().ok();
    let page = read("docs/dev/promises.md");
    let rows = page.lines().filter_map(|line| number(line.strip_prefix("| ")?));
    let tested: BTreeSet<u8> = rows.collect();
    for (name, heading) in [("README.md", "## Guarantees\n"), ("README.zh-CN.md", "## 保证\n")] {
        let readme = read(name);
        let section = readme.split_once(heading).unwrap().1.split_once("\n## ").unwrap().0;
        assert!(!section.contains("\n- "), "{name} has a guarantee without a number");
        assert_eq!(section.lines().filter_map(number).collect::<BTreeSet<_>>(), tested, "{name}");
    }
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
