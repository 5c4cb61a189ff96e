//! The benchmarks of privacy, utility, images and text.

use crate::Home;

/// Releases everything as it is, except the diagnosis codes.
const PLAN: &str = r#"
[plan]
name = "without-codes"
version = 1
release-model = "enclave"
unmatched = "keep"

[[rule]]
match = { kind = "diagnosis-code" }
action = "redact"
"#;

fn bench(name: &str) -> serde_json::Value {
    let home = Home::new();
    std::fs::write(home.path("plan.toml"), PLAN).unwrap();
    home.ok(&["bench", name, "--patients", "100", "--plan", "plan.toml", "--json"]).json()
}

#[test]
fn exact_dates_and_demographics_reveal_everyone() {
    let result = bench("privacy");
    assert_eq!(result["releases"][0]["found_for_certain"], 1.0, "{result}");
    assert_eq!(result["joined"][0]["found_for_certain"], 1.0, "{result}");
    assert_eq!(result["joined"][0]["unused_clues"], serde_json::json!([]));
}

#[test]
fn utility_tells_removed_codes_from_kept_ages() {
    let release = &bench("utility")["releases"][0];
    assert_eq!(release["patients_kept"], 1.0, "{release}");
    assert_eq!(release["median_age_band"], 1);
    assert_eq!(release["diagnosis_codes_kept"], 0.0);
    assert_eq!(release["interval_overlap"], 0.0);
}

#[test]
fn the_benchmark_catches_every_name_and_flags_no_clean_image() {
    let said = Home::new().ok(&["bench", "dicom", "--size", "2MB", "--json"]).json();
    let expected = serde_json::json!({ "images": 24, "names_caught": 24, "clean_flagged": 0 });
    assert_eq!(said["burnt_in_text"], expected);
}

#[test]
fn generated_notes_are_labelled_and_measured() {
    let home = Home::new();
    home.ok(&["synth", "--patients", "200", "--seed", "3", "--out", "raw", "--formats", "notes"]);
    let said = home.ok(&["bench", "text", "--corpus", "raw/notes.jsonl", "--json"]).json();
    assert!(said["notes"].as_u64().unwrap() >= 200);
    assert!(said["all"]["recall"].as_f64().unwrap() > 0.95, "{said}");
    assert!(said["all"]["precision"].as_f64().unwrap() > 0.9, "{said}");
    assert!(said["own"]["labelled"].as_u64().unwrap() > 200, "{said}");
    assert_eq!(said["own"]["with_record"], said["own"]["labelled"]);
    home.write("wrong.jsonl", "{\"text\":\"a\",\"spans\":[]}\nnonsense\n");
    let wrong = home.run(&["bench", "text", "--corpus", "wrong.jsonl"]);
    assert_eq!(wrong.code, Some(2));
    assert!(wrong.stderr.contains("`wrong.jsonl`: note 2: not JSON"), "{}", wrong.stderr);
}

#[test]
fn a_corpus_without_notes_gets_no_score() {
    let home = Home::new();
    home.write("none.jsonl", "\n");
    let said = home.run(&["bench", "text", "--corpus", "none.jsonl"]);
    assert!(said.code == Some(2) && said.stderr.contains("no note"), "{}", said.all());
}
