//! Checks the dependencies of the product: all come from crates.io, under licences that `deny.toml`
//! allows.
//!
//! `cargo deny check` tests this and more (advisories, duplicates) if it is installed. This test
//! needs no tool and no network.

use std::{collections::BTreeSet, process::Command};

use serde_json::Value;

#[test]
fn every_dependency_has_an_allowed_licence() {
    let allowed = allowed();
    for package in packages() {
        let name = &package["name"];
        let Some(expression) = package["license"].as_str() else {
            panic!("{name} states no licence")
        };
        assert!(
            Expression::new(expression).holds(&allowed),
            "{name} is under `{expression}`, which `deny.toml` does not allow"
        );
    }
}

#[test]
fn every_dependency_comes_from_crates_io() {
    for package in packages() {
        let source = package["source"].as_str().unwrap_or("this repository");
        let known = ["this repository", "registry+https://github.com/rust-lang/crates.io-index"];
        assert!(known.contains(&source), "{} comes from {source}", package["name"]);
    }
}

/// Cargo combines the features of everything that it builds together. If the demo used fewer
/// features of a dependency, all crates above it would be compiled twice. For the engine alone,
/// this takes minutes.
#[test]
fn the_demo_has_the_features_of_the_tests() {
    let tests = tree(&["--workspace", "-e", "normal,build,dev"]);
    let only: Vec<String> =
        tree(&["-p", "medveil", "-e", "normal,build"]).difference(&tests).cloned().collect();
    assert!(only.is_empty(), "compiled a second time, without what the tests add: {only:#?}");
}

#[test]
fn the_steward_and_the_wheel_share_the_build_of_medveil() {
    let build = |selection: &[&str]| tree(&[selection, &["-e", "normal,build"]].concat());
    let whole = build(&["-p", "medveil", "-p", "medveil-python", "--all-features"]);
    for selection in [
        &["-p", "medveil"][..],
        &["-p", "medveil-steward"],
        &["-p", "medveil-python", "--all-features"],
    ] {
        let part = build(selection);
        assert!(part.iter().any(|line| line.starts_with("target medveil-table ")));
        assert!(part.iter().any(|line| line.starts_with("host syn ")));
        let twice: Vec<_> = part.difference(&whole).collect();
        assert!(twice.is_empty(), "add their features to base/workspace-features: {twice:#?}");
    }
}

#[test]
fn the_quick_tests_cover_the_steward_and_reuse_its_build() {
    let config: toml::Table = include_str!("../../../../../.cargo/config.toml").parse().unwrap();
    let alias = config["alias"]["test-quick"].as_array().unwrap();
    let mut selection: Vec<&str> = alias[1..].iter().map(|word| word.as_str().unwrap()).collect();
    let steward = tree(&["-p", "medveil-steward", "-e", "normal,build"]);

    let tested: BTreeSet<&str> = selection.iter().map(|word| &word["-p=".len()..]).collect();
    let names = steward.iter().filter_map(|line| line.split(' ').nth(1));
    let built: BTreeSet<&str> = names.filter(|name| name.starts_with("medveil")).collect();
    assert_eq!(tested, built);

    selection.extend(["-e", "normal,build,dev"]);
    let tests = tree(&selection);
    let twice: Vec<_> = steward.difference(&tests).collect();
    assert!(twice.is_empty(), "compiled a second time: {twice:#?}");
}

#[test]
fn the_steward_builds_without_the_ledger() {
    for line in tree(&["-p", "medveil-steward"]) {
        for name in [" medveil-ledger ", " cedar-policy", " commonware", " aws-lc"] {
            assert!(!line.contains(name), "the steward depends on {line}");
        }
    }
}

#[test]
fn licence_expressions_are_understood() {
    let allowed = ["MIT".to_owned(), "Zlib".to_owned()];
    for (expression, holds) in [
        ("MIT", true),
        ("GPL-3.0", false),
        ("MIT/Apache-2.0", true),
        ("GPL-3.0 OR Zlib", true),
        ("MIT AND GPL-3.0", false),
        ("(MIT OR GPL-3.0) AND Zlib", true),
        ("MIT AND Zlib OR GPL-3.0", true),
        ("GPL-3.0 AND (MIT OR Zlib)", false),
        ("Apache-2.0 WITH LLVM-exception OR MIT", true),
        ("MIT WITH LLVM-exception", false),
    ] {
        assert_eq!(Expression::new(expression).holds(&allowed), holds, "{expression}");
    }
}

/// An SPDX licence expression (SPDX 2.3, annex D). Old manifests write `/` for `OR`.
struct Expression {
    words: std::vec::IntoIter<String>,
    next: Option<String>,
}

impl Expression {
    fn new(text: &str) -> Self {
        let spaced = text.replace('/', " OR ").replace('(', " ( ").replace(')', " ) ");
        let mut words =
            spaced.split_whitespace().map(str::to_owned).collect::<Vec<_>>().into_iter();
        let next = words.next();
        Expression { words, next }
    }

    /// Whether the allowed licences are sufficient. `AND` has precedence over `OR`.
    fn holds(mut self, allowed: &[String]) -> bool {
        self.any(allowed)
    }

    fn any(&mut self, allowed: &[String]) -> bool {
        let mut holds = self.all(allowed);
        while self.take("OR") {
            holds |= self.all(allowed);
        }
        holds
    }

    fn all(&mut self, allowed: &[String]) -> bool {
        let mut holds = self.one(allowed);
        while self.take("AND") {
            holds &= self.one(allowed);
        }
        holds
    }

    fn one(&mut self, allowed: &[String]) -> bool {
        if self.take("(") {
            let holds = self.any(allowed);
            assert!(self.take(")"), "a bracket is not closed");
            return holds;
        }
        let licence = self.advance().expect("a licence stands here");
        if self.take("WITH") {
            let exception = self.advance().expect("an exception stands here");
            return allowed.contains(&format!("{licence} WITH {exception}"));
        }
        allowed.contains(&licence)
    }

    fn take(&mut self, word: &str) -> bool {
        let found = self.next.as_deref() == Some(word);
        if found {
            self.advance();
        }
        found
    }

    fn advance(&mut self) -> Option<String> {
        std::mem::replace(&mut self.next, self.words.next())
    }
}

fn allowed() -> Vec<String> {
    let text = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../../deny.toml"));
    let deny: toml::Table = text.expect("deny.toml is there").parse().expect("deny.toml is TOML");
    let allow = deny["licenses"]["allow"].as_array().expect("a list of licences");
    allow.iter().filter_map(|licence| licence.as_str()).map(str::to_owned).collect()
}

/// The packages for all platforms. If those of the others are not downloaded, only the packages for
/// this platform.
fn packages() -> Vec<Value> {
    let metadata = metadata(&[]).or_else(|_| metadata(&["--filter-platform", &host()]));
    let metadata = metadata.unwrap_or_else(|message| panic!("{message}"));
    metadata["packages"].as_array().expect("a list of packages").clone()
}

fn metadata(more: &[&str]) -> Result<Value, String> {
    let output = Command::new(env!("CARGO"))
        .args(["metadata", "--format-version", "1", "--locked", "--offline"])
        .args(more)
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output()
        .expect("cargo runs");
    match output.status.success() {
        true => Ok(serde_json::from_slice(&output.stdout).expect("cargo writes JSON")),
        false => Err(String::from_utf8_lossy(&output.stderr).into_owned()),
    }
}

/// The packages, with the features with which they are compiled. Macros and build scripts have
/// their own copies, so each line begins with `host` or `target`.
fn tree(selection: &[&str]) -> BTreeSet<String> {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--locked", "--offline", "--charset", "ascii", "--format", "{p} {f}"])
        .args(["--color", "never"])
        // Without an explicit target, the copy of a package that macros use may hide the program's.
        .args(["--target", &host()])
        .args(selection)
        .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../.."))
        .output()
        .expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).expect("cargo writes UTF-8");
    let mut packages = BTreeSet::new();
    // The indentation of the macro or the heading below which everything is built for the host.
    let mut host_indent = None;
    for line in text.lines().filter(|line| !line.is_empty()) {
        let entry = line.trim_start_matches([' ', '|', '`', '-']);
        let indent = line.len() - entry.len();
        let is_heading = entry.starts_with('[');
        host_indent = host_indent.filter(|outer| indent > *outer);
        if entry == "[build-dependencies]" || entry.contains("(proc-macro)") {
            host_indent.get_or_insert(indent);
        }
        if !is_heading {
            let platform = if host_indent.is_some() { "host" } else { "target" };
            packages.insert(format!("{platform} {}", entry.trim_end_matches(" (*)")));
        }
    }
    packages
}

fn host() -> String {
    let output = Command::new("rustc").arg("-vV").output().expect("rustc runs");
    let text = String::from_utf8(output.stdout).expect("rustc writes UTF-8");
    text.lines()
        .find_map(|line| line.strip_prefix("host: "))
        .expect("rustc names its host")
        .to_owned()
}
