//! Repeats every recorded run of ARX 3.9.2 on UCI Adult. Compares the score, the suppressed records
//! and the classes. If both chose the same levels, the output must be identical except for the line
//! ends.

#![expect(clippy::unwrap_used, reason = "helpers of tests, outside the test functions")]

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::model::Model;
use medveil_deid_core::search::{Effort, Outcome, solve, solve_locally};
use medveil_deid_core::study::FIRST_DAY;
use medveil_run::{Anonymization, Table, count_at};
use medveil_table::{Hints, Job};
use serde_json::Value;
use sha2::{Digest, Sha256};

use crate::test_data;

/// The model for one of ARX's criteria.
fn model(criterion: &str) -> Model {
    let digits = criterion.find(|c: char| c.is_ascii_digit()).unwrap();
    let (name, parameter) = criterion.split_at(digits);
    let name = match name {
        "k" => "k",
        "dl" => "distinct-l",
        "el" => "entropy-l",
        "rl" => "recursive-cl",
        "te" => "t",
        "to" => "ordered-t",
        "th" => "hierarchical-t",
        other => panic!("no criterion `{other}`"),
    };
    format!("{name}={}", parameter.replace('_', ",")).parse().unwrap()
}

fn metric(name: &str) -> &str {
    match name {
        "loss-arith" => "loss",
        "loss-default" => "loss-geometric",
        other => other,
    }
}

fn with_job<T>(run: impl FnOnce(&Job<'_>) -> T) -> T {
    let (cancelled, progress) = (AtomicBool::new(false), |_| ());
    run(&Job {
        threads: NonZeroUsize::new(2).unwrap(),
        memory: 64 << 20,
        max_record: 1 << 20,
        hints: Hints::default(),
        cancelled: &cancelled,
        progress: &progress,
    })
}

/// The counted table of a run.
fn table(folder: &Path, run: &Value) -> Table {
    let text = |key: &str| run[key].as_str().unwrap();
    let quasi_identifiers: Vec<String> = serde_json::from_value(run["qis"].clone()).unwrap();
    let sensitive: Vec<String> = run["sensitive"].as_str().map(str::to_owned).into_iter().collect();
    let input = folder.join("adult").join(text("data"));

    // ARX releases all other columns as they are.
    let content = std::fs::read_to_string(&input).unwrap();
    let mut kept = Vec::from_iter(content.lines().next().unwrap().split(';').map(str::to_owned));
    kept.retain(|name| !quasi_identifiers.contains(name) && !sensitive.contains(name));
    let request = Anonymization {
        input: &input,
        population: None,
        hierarchies: Some(&folder.join("adult")),
        quasi_identifiers: &quasi_identifiers,
        sensitive: &sensitive,
        dropped: &[],
        kept: &kept,
        weights: BTreeMap::new(),
        models: text("criteria").split('+').map(model).collect(),
        suppression: run["suppression_limit"].as_f64().unwrap(),
        metric: metric(text("metric")).parse().unwrap(),
    };
    with_job(|job| count_at(&request, None, FIRST_DAY, job)).unwrap()
}

fn effort<T>(run: impl FnOnce(&Effort<'_>) -> T) -> T {
    let threads = NonZeroUsize::new(2).unwrap();
    run(&Effort { threads, memory: 256 << 20, stop: &|| false, progress: &|_| () })
}

/// The SHA-256 of the output with ARX's line ends.
fn digest(table: &Table, outcome: &Outcome) -> String {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().join("out.csv");
    let recoding = &outcome.solution.as_ref().unwrap().recoding;
    let (_, file) = with_job(|job| table.write(recoding, &out, false, job)).unwrap();
    medveil_run::SideFile::publish(&[file]).unwrap();
    let text = std::fs::read_to_string(&out).unwrap().replace("\r\n", "\n");
    hex::encode(Sha256::digest(text))
}

#[test]
#[ignore = "needs test data"]
fn every_recorded_run_of_arx_is_reproduced() {
    let folder = test_data::path("tabular");
    let text = std::fs::read_to_string(folder.join("arx_reference_open.json")).unwrap();
    let reference: Value = serde_json::from_str(&text).unwrap();
    let (mut runs, mut same_node) = (0, 0);
    for run in reference["runs"].as_array().unwrap() {
        let name = run["name"].as_str().unwrap();
        let table = table(&folder, run);
        assert_eq!(table.problem.tuples.rows(), run["rows"].as_u64().unwrap(), "{name}");
        let outcome = effort(|effort| solve(&table.problem, effort)).unwrap();
        assert_eq!(outcome.lattice_size, run["lattice_size"].as_u64().unwrap(), "{name}");
        assert!(outcome.proven, "{name}");
        assert_eq!(outcome.solution.is_some(), run["solution"].as_bool().unwrap(), "{name}");
        runs += 1;
        let Some(solution) = &outcome.solution else { continue };
        let found = &solution.candidate;
        let expected: f64 = run["score"].as_str().unwrap().parse().unwrap();
        let named = table.problem.attributes.iter().zip(&found.levels);
        let same = named.clone().all(|(a, level)| run["levels"][&a.name] == u64::from(*level));
        println!(
            "{name:<32} {:>14.12} of {:>5} nodes checked {:>4}{}",
            found.score,
            outcome.lattice_size,
            outcome.nodes_checked,
            if same { "" } else { "  (another node)" }
        );
        assert!(
            (found.score - expected).abs() <= 1e-9,
            "{name}: {} against {expected}",
            found.score
        );
        assert_eq!(found.suppressed_rows, run["suppressed_rows"].as_u64().unwrap(), "{name}");
        // Nodes may differ if they are equally good. Everything that depends on the node is
        // compared only if they are equal.
        if same {
            same_node += 1;
            let figures = [found.classes, found.min_class, found.max_class];
            let expected =
                ["classes", "min_class", "max_class"].map(|key| run[key].as_u64().unwrap());
            assert_eq!(figures, expected, "{name}");
            assert_eq!(digest(&table, &outcome), run["output_sha256"].as_str().unwrap(), "{name}");
        }
    }
    assert!(runs > 0 && same_node > 0);
    println!("{runs} runs, {same_node} with the same node and so the same output");
}

/// On this table at k = 5, the published optimum of global recoding has a granularity (1 - loss) of
/// 0.7296. ARX without a limit on suppression reaches 0.7723.
#[test]
#[ignore = "needs test data"]
fn local_recoding_of_adult_keeps_more_than_the_global_optimum() {
    let folder = test_data::path("tabular");
    let text = std::fs::read_to_string(folder.join("arx_reference_open.json")).unwrap();
    let reference: Value = serde_json::from_str(&text).unwrap();
    let runs = reference["runs"].as_array().unwrap();
    let run = runs.iter().find(|run| run["name"] == "adult9-k5-s1.0-loss-arith").unwrap();
    let table = table(&folder, run);
    let local = effort(|effort| solve_locally(&table.problem, effort)).unwrap().unwrap();
    let global: f64 = run["score"].as_str().unwrap().parse().unwrap();
    assert!((local.global_score.unwrap() - global).abs() <= 1e-9);
    println!("granularity {:.4}, of the global optimum {:.4}", 1.0 - local.score, 1.0 - global);
    assert!(local.score < global && 1.0 - local.score > 0.9);
    assert_eq!(local.suppressed_rows, 0);
    assert!(local.class_sizes[0].0 >= 5);
}
