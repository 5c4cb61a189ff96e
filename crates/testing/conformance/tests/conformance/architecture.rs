//! Checks that the crates depend on each other only downwards. `docs/dev/architecture.md` has the
//! rules, and `cargo metadata` lists the real dependencies.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

/// The folders of `crates`, lowest first.
const LAYERS: [&str; 7] = ["base", "deid", "analysis", "chain", "services", "apps", "testing"];

const FORMATS: [&str; 4] = ["medveil-table", "medveil-fhir", "medveil-hl7", "medveil-dicom"];

const README: &str = include_str!("../../../../README.md");

/// The crates that do not forbid `unsafe`, with the number of their exceptions: for vector
/// instructions, for the module that calls Windows, for pointers from Python, and for SQLite's
/// callbacks.
const WITH_UNSAFE: &[(&str, usize)] =
    &[("base/simd", 2), ("base/platform", 1), ("apps/python", 1), ("base/scratch-sql", 1)];

#[test]
fn dependencies_point_down_only() {
    let height = |layer: &str| LAYERS.iter().position(|known| *known == layer).unwrap();
    for (user, used) in dependencies() {
        assert!(height(layer(&used)) <= height(layer(&user)), "{user} depends on {used}");
    }
}

#[test]
fn de_identification_never_reaches_the_ledger() {
    let metadata = metadata();
    assert!(reachable(&metadata, "medveil-api").contains("medveil-policy"));
    for package in metadata["packages"].as_array().unwrap() {
        let name = package["name"].as_str().unwrap();
        if ["base", "deid", "analysis"].contains(&layer(&folder(package))) {
            assert!(!reachable(&metadata, name).contains("medveil-ledger"), "{name} reaches it");
        }
    }
}

#[test]
fn the_blockchain_needs_no_de_identification() {
    for (user, used) in dependencies().iter().filter(|(user, _)| layer(user) == "chain") {
        assert!(["base", "chain"].contains(&layer(used)), "{user} depends on {used}");
    }
}

#[test]
fn every_front_page_says_whom_the_crate_is_for() {
    for package in metadata()["packages"].as_array().unwrap() {
        let mut targets = package["targets"].as_array().unwrap().iter();
        let front = targets.next().unwrap()["src_path"].as_str().unwrap();
        let text = std::fs::read_to_string(front).unwrap();
        assert!(text.contains("//! **For users") || text.contains("//! **Internal"), "{front}");
    }
}

#[test]
fn de_identification_is_not_tested_on_its_own_generator() {
    for (user, used) in dependencies() {
        assert!(used != "deid/synth" || layer(&user) != "deid", "{user} depends on {used}");
    }
}

#[test]
fn no_format_reaches_another() {
    let metadata = metadata();
    for name in FORMATS {
        let reached = reachable(&metadata, name);
        assert!(reached.contains("medveil-deid-core"), "{name} does not use the core");
        assert_eq!(FORMATS.iter().find(|other| reached.contains(**other)), None, "from {name}");
    }
}

/// A fault that the checker shared with a run would verify.
#[test]
fn the_checker_uses_no_detector_search_or_engine() {
    let reached = reachable(&metadata(), "medveil-checker");
    assert!(reached.contains("medveil-decisions"));
    for name in FORMATS.into_iter().chain(["medveil-run", "medveil-risk", "medveil-textspot"]) {
        assert!(!reached.contains(name), "the checker reaches {name}");
    }

    // The core has detectors and searches beside its actions, so the sources must not name them.
    let forbidden =
        ["detect::", "search::", "medveil_detect", "medveil_notes", "medveil_anonymity"];
    let mut lines = 0;
    for (path, text) in sources("deid/checker/src") {
        let used = forbidden.iter().find(|name| text.contains(**name));
        assert_eq!(used, None, "in {}", path.display());
        lines += text.lines().count();
    }
    assert!((1..5_000).contains(&lines), "an assessor cannot read {lines} lines in a day");
}

#[test]
fn the_readme_lists_every_crate() {
    for package in metadata()["packages"].as_array().unwrap() {
        let row = format!("]({}) | `{}` |", folder(package), package["name"].as_str().unwrap());
        assert!(README.contains(&row), "add {} to crates/README.md", folder(package));
    }
}

#[test]
fn every_crate_takes_the_lints_and_the_licence_of_the_workspace() {
    for package in metadata()["packages"].as_array().unwrap() {
        assert_eq!(package["license"], "Apache-2.0", "{}", package["name"]);
        let manifest = std::fs::read_to_string(package["manifest_path"].as_str().unwrap()).unwrap();
        // A crate that forbids `unsafe` cannot make an exception for a single call.
        let denies = WITH_UNSAFE.iter().any(|(name, _)| folder(package) == *name)
            && manifest.contains("unsafe_code = \"deny\"");
        let shared = manifest.contains("[lints]\nworkspace = true");
        // This crate has no code, so none of its dependencies is used.
        let is_empty = folder(package) == "base/workspace-features";
        assert!(shared || denies || is_empty, "{} sets its own lints", package["name"]);
    }
}

#[test]
fn unsafe_code_stays_in_the_listed_places() {
    for (name, calls) in WITH_UNSAFE {
        let folder = format!("{}/../../{name}/src", env!("CARGO_MANIFEST_DIR"));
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
    for name in ["medveil-node", "medveil-deid-core", "commonware-consensus", "object_store"] {
        assert!(!tree.contains(name), "the client depends on {name}");
    }
}

/// The released `discover` lets a caller overlook what was skipped. `Discovery` does not.
#[test]
fn other_crates_list_their_inputs_through_discovery() {
    for (path, text) in ["analysis", "apps", "services"].into_iter().flat_map(sources) {
        let is_test = path.components().rev().take(3).any(|part| part.as_os_str() == "tests");
        let discovers = text.contains("discover(") || text.contains("discover_plain(");
        assert!(is_test || !discovers || !text.contains("medveil_run"), "{}", path.display());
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
    let mut paths = vec![Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(folder)];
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

/// The folder of a package below `crates`, such as `base/simd`.
fn folder(package: &Value) -> String {
    let manifest = Path::new(package["manifest_path"].as_str().expect("a package has a manifest"));
    let names: Vec<_> = manifest.iter().rev().map(|name| name.to_string_lossy()).collect();
    format!("{}/{}", names[2], names[1])
}

fn layer(folder: &str) -> &str {
    folder.split('/').next().unwrap_or_default()
}

/// The folders of each package and of a workspace package that it or its tests depend on.
fn dependencies() -> Vec<(String, String)> {
    let metadata = metadata();
    let packages = metadata["packages"].as_array().expect("cargo lists packages");
    let mut pairs = Vec::new();
    for user in packages {
        for dependency in user["dependencies"].as_array().expect("cargo lists dependencies") {
            let used = packages.iter().find(|package| package["name"] == dependency["name"]);
            pairs.extend(used.map(|used| (folder(user), folder(used))));
        }
    }
    assert!(!pairs.is_empty());
    pairs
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

fn metadata() -> Value {
    let output = Command::new(env!("CARGO"))
        .args(["metadata", "--format-version", "1", "--no-deps", "--offline"])
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output()
        .expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).expect("cargo writes JSON")
}
