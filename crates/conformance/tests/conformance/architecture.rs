//! Checks that the crates depend on each other only downwards. `docs/architecture.md` has the
//! rules, and `cargo metadata` lists the real dependencies.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

/// The crates, lowest first. Each may depend on those before it.
const ORDER: &[&str] = &[
    "medveil-words",
    "medveil-errors-macros",
    "medveil-errors",
    "medveil-tls",
    "medveil-lanes",
    "medveil-privacy",
    "medveil-masks",
    "medveil-identifiers",
    "medveil-detect",
    "medveil-anonymity",
    "medveil-encoder",
    "medveil-textspot",
    "medveil-notes",
    "medveil-documents",
    "medveil-schema",
    "medveil-sheets",
    "medveil-deid-core",
    "medveil-table",
    "medveil-report",
    "medveil-deid",
    "medveil-fhir",
    "medveil-databases",
    "medveil-hl7",
    "medveil-dicom",
    "medveil-dicomweb",
    "medveil-dimse",
    "medveil-run",
    "medveil-clinical",
    "medveil-python",
    "medveil-cohort",
    "medveil-jobs",
    "medveil-linkage",
    "medveil-genomics",
    "medveil-outbreaks",
    "medveil-syndromes",
    "medveil-synth",
    "medveil-web",
    "medveil-desk",
    "medveil-quorum",
    "medveil-facts",
    "medveil-policy",
    "medveil-ledger",
    "medveil-alerts",
    "medveil-chain",
    "medveil-evidence",
    "medveil-incidents",
    "medveil-vitals",
    "medveil-vault",
    "medveil-protocol",
    "medveil-response",
    "medveil-custodian",
    "medveil-engine",
    "medveil-simulation",
    "medveil-node",
    "medveil-client",
    "medveil-console",
    "medveil-api",
    "medveil-bulk-export",
    "medveil-commands",
    "medveil-demo",
    "medveil",
    "medveil-conformance",
];

const README: &str = include_str!("../../../README.md");

/// The crates that do not forbid `unsafe`: one asks for vector instructions, the other takes
/// pointers from Python. Each stands with the number of its calls.
const WITH_UNSAFE: &[(&str, usize)] = &[("lanes", 2), ("python", 1)];

#[test]
fn dependencies_point_down_only() {
    let metadata = metadata();
    for package in metadata["packages"].as_array().unwrap() {
        let name = package["name"].as_str().unwrap();
        let place = place(name).unwrap_or_else(|| {
            panic!("{name} has no place in ORDER: say which crates it may depend on")
        });
        for dependency in package["dependencies"].as_array().unwrap() {
            let lower = dependency["name"].as_str().unwrap();
            let Some(found) = self::place(lower) else { continue };
            assert!(
                found < place,
                "{name} depends on {lower}, which stands above it: {}",
                ORDER.join(" < ")
            );
        }
    }
}

#[test]
fn de_identification_never_reaches_the_ledger() {
    let metadata = metadata();
    assert!(reachable(&metadata, "medveil-api").contains("medveil-policy"));
    let groups = ["Foundations", "De-identification", "Formats", "Sources", "Analysis"];
    for name in groups.into_iter().flat_map(group) {
        assert!(!reachable(&metadata, &name).contains("medveil-ledger"), "{name} reaches it");
    }
}

#[test]
fn no_format_reaches_another() {
    let (metadata, formats) = (metadata(), group("Formats"));
    for name in &formats {
        let reached = reachable(&metadata, name);
        assert!(reached.contains("medveil-deid-core"), "{name} does not use the core");
        assert_eq!(formats.iter().find(|other| reached.contains(*other)), None, "from {name}");
    }
}

#[test]
fn the_readme_lists_every_crate() {
    for name in ORDER {
        let folder = name.strip_prefix("medveil-").unwrap_or("cli");
        assert!(README.contains(&format!("| [`{folder}`]")), "add {folder} to crates/README.md");
    }
}

#[test]
fn every_crate_takes_the_lints_and_the_licence_of_the_workspace() {
    for package in metadata()["packages"].as_array().unwrap() {
        assert_eq!(package["license"], "Apache-2.0", "{}", package["name"]);
        let manifest = std::fs::read_to_string(package["manifest_path"].as_str().unwrap()).unwrap();
        // A crate that forbids `unsafe` cannot make an exception for a single call.
        let denies =
            WITH_UNSAFE.iter().any(|(name, _)| package["name"] == format!("medveil-{name}"))
                && manifest.contains("unsafe_code = \"deny\"");
        let shared = manifest.contains("[lints]\nworkspace = true");
        assert!(shared || denies, "{} sets its own lints", package["name"]);
    }
}

#[test]
fn three_calls_in_two_crates_are_unsafe() {
    for (name, calls) in WITH_UNSAFE {
        let folder = format!("{}/../{name}/src", env!("CARGO_MANIFEST_DIR"));
        let files = std::fs::read_dir(folder)
            .unwrap()
            .map(|entry| entry.unwrap().path())
            .filter(|path| path.is_file());
        let allowed = files
            .map(|file| std::fs::read_to_string(file).unwrap().matches("(unsafe_code").count());
        assert_eq!(allowed.sum::<usize>(), *calls, "{name}");
    }
}

#[test]
fn the_desk_builds_without_the_ledger() {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--offline", "--package", "medveil", "--edges", "normal,build"])
        .args(["--no-default-features", "--features", "desk", "--prefix", "none"])
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output()
        .expect("cargo runs");
    let tree = String::from_utf8_lossy(&output.stdout);
    assert!(tree.contains("medveil-desk"), "{}", String::from_utf8_lossy(&output.stderr));
    for name in ["medveil-ledger", "cedar-policy", "commonware"] {
        assert!(!tree.contains(name), "the desk depends on {name}");
    }
}

#[test]
fn the_client_never_reaches_the_node() {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--offline", "--package", "medveil-client", "--edges", "normal,build"])
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output()
        .expect("cargo runs");
    let tree = String::from_utf8_lossy(&output.stdout);
    assert!(tree.contains("medveil-protocol"), "{}", String::from_utf8_lossy(&output.stderr));
    for name in ["medveil-node", "medveil-deid", "commonware-consensus", "object_store"] {
        assert!(!tree.contains(name), "the client depends on {name}");
    }
}

/// `rustfmt` leaves long strings, comments and macros alone. Raw strings hold samples byte for
/// byte, and may be longer.
#[test]
fn lines_end_at_100_columns() {
    let is_wide =
        |it: &char| matches!(it, '\u{3000}'..='\u{303e}' | '一'..='\u{9fff}' | '！'..='～');
    for (path, text) in sources("") {
        for line in without_raw_strings(&text).lines() {
            let columns = line.chars().count() + line.chars().filter(is_wide).count();
            assert!(columns <= 100, "{} has a line of {columns} columns: {line}", path.display());
        }
    }
}

/// The text, with a line break for each raw string that is marked with hashes.
fn without_raw_strings(text: &str) -> String {
    let (mut kept, mut rest) = (String::new(), text);
    while let Some((before, after)) = rest.split_once("r#") {
        let hashes = 1 + after.len() - after.trim_start_matches('#').len();
        let end = format!("\"{}", "#".repeat(hashes));
        let inside = after.trim_start_matches('#').strip_prefix('"');
        rest = inside.and_then(|it| it.split_once(&end)).map_or(after, |(_, rest)| rest);
        kept.extend([before, "\n"]);
    }
    kept + rest
}

/// The Rust files below a folder of `crates`, with their texts.
pub(crate) fn sources(folder: &str) -> Vec<(PathBuf, String)> {
    let mut paths = vec![Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(folder)];
    let mut found = Vec::new();
    while let Some(path) = paths.pop() {
        if path.is_dir() && !path.ends_with("target") {
            let entries = std::fs::read_dir(path).expect("the folder can be read");
            paths.extend(entries.map(|entry| entry.expect("the folder can be read").path()));
        } else if path.extension().is_some_and(|ending| ending == "rs") {
            let text = std::fs::read_to_string(&path).expect("the source is UTF-8");
            found.push((path, text));
        }
    }
    found
}

/// The packages under a heading of `crates/README.md`.
fn group(heading: &str) -> Vec<String> {
    let section = README.split("\n## ").find(|section| section.starts_with(heading));
    let rows = section.expect("the heading exists").lines();
    let folders = rows.filter_map(|row| row.strip_prefix("| [`")?.split('`').next());
    folders.map(|folder| format!("medveil-{folder}")).collect()
}

/// What a package and its tests depend on, directly or through other packages of the workspace.
fn reachable(metadata: &Value, start: &str) -> BTreeSet<String> {
    let packages = metadata["packages"].as_array().expect("cargo lists packages");
    let (mut reached, mut pending) = (BTreeSet::new(), vec![start]);
    while let Some(name) = pending.pop() {
        let Some(package) = packages.iter().find(|package| package["name"] == name) else {
            continue;
        };
        for dependency in package["dependencies"].as_array().expect("cargo lists dependencies") {
            let lower = dependency["name"].as_str().expect("a dependency has a name");
            if (name == start || dependency["kind"] != "dev") && reached.insert(lower.to_owned()) {
                pending.push(lower);
            }
        }
    }
    reached
}

fn place(name: &str) -> Option<usize> {
    ORDER.iter().position(|crate_name| *crate_name == name)
}

fn metadata() -> Value {
    let output = Command::new(env!("CARGO"))
        .args(["metadata", "--format-version", "1", "--no-deps", "--offline"])
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output()
        .expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).expect("cargo writes JSON")
}
