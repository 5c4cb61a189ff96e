//! The shape of the crate: short functions, and stages that depend on each other in one direction.

use std::fs;
use std::path::{Path, PathBuf};

const MAX_FUNCTION_LINES: usize = 80;
const STAGES: [&str; 8] =
    ["inputs", "profile", "schema", "bound_plan", "recoding", "release", "check", "receipt"];

fn source_folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src")
}

fn files(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    paths.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

/// The first line and the length of each function. It relies on the indentation of rustfmt.
fn functions(text: &str) -> Vec<(&str, usize)> {
    let lines: Vec<&str> = text.lines().collect();
    let function = |at: usize| {
        let head = lines[at].trim_start();
        let mut words = head.split(' ').skip_while(|word| word.starts_with("pub"));
        words.next().filter(|word| *word == "fn")?;
        let opening = lines[at..].iter().find(|line| line.ends_with(['{', '}', ';']))?;
        let end = format!("{}}}", &lines[at][..lines[at].len() - head.len()]);
        let length = lines[at..].iter().position(|line| *line == end)? + 1;
        opening.ends_with('{').then_some((head, length))
    };
    (0..lines.len()).filter_map(function).collect()
}

#[test]
fn no_function_exceeds_eighty_lines() {
    let mut count = 0;
    for path in files(&source_folder()) {
        for (head, length) in functions(&fs::read_to_string(&path).unwrap_or_default()) {
            assert!(length <= MAX_FUNCTION_LINES, "{}: `{head}`, {length} lines", path.display());
            count += 1;
        }
    }
    assert!(count > 300, "only {count} functions were found");
}

#[test]
fn stages_import_only_earlier_stages() {
    let folder = source_folder().join("pipeline");
    assert_eq!(files(&folder).len(), STAGES.len() + 1, "a file for each stage, and mod.rs");
    for (at, stage) in STAGES.iter().enumerate() {
        let text = fs::read_to_string(folder.join(format!("{stage}.rs"))).unwrap();
        assert!(!text.contains("pipeline::"), "{stage} imports stages through `super` alone");
        for import in text.split("super::").skip(1) {
            let is_earlier = STAGES[..at].iter().any(|earlier| import.starts_with(earlier));
            assert!(is_earlier, "{stage} imports {:?}", import.lines().next());
        }
    }
}
