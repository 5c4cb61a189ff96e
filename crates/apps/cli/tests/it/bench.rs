//! The benchmarks of privacy and utility.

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
