//! A rule that selects rows decides nothing about a column, and neither does a patient's kind.

use std::collections::BTreeSet;

use crate::{Home, Said};

const PATIENTS: usize = 90;

fn birth(n: usize) -> String {
    format!("{}-{:02}-{:02}", 1950 + n % 40, n % 12 + 1, n * 11 % 27 + 2)
}

/// The patients, and then two test patients.
fn export() -> Home {
    let home = Home::new();
    std::fs::create_dir(home.path("raw")).unwrap();
    let mut lines = vec!["patient_id,birth_date,tester,hba1c".to_owned()];
    lines
        .extend((0..PATIENTS).map(|n| format!("P{},{},no,6.{}", 50_100 + 37 * n, birth(n), n % 9)));
    lines.extend([1, 2].map(|n| format!("P9900{n},1911-11-11,yes,5.0")));
    home.write("raw/patients.csv", lines.join("\n") + "\n");
    home
}

fn filter(column: &str, value: &str) -> String {
    format!("[[rule]]\nmatch.column = '{column}'\naction.drop-row.values = ['{value}']\n")
}

fn confirm_and_release(home: &Home, plan: &str, answers: &str) -> Said {
    let run = |line: String| home.ok(&Vec::from_iter(line.split_whitespace()));
    run(format!("review raw --plan {plan} --schema d.toml --by Lin {answers} --confirm all"));
    run(format!("deid raw --plan {plan} --schema d.toml --key k.key --study s --out out"))
}

#[test]
fn a_filtered_column_is_treated_as_without_the_filter() {
    let home = export();
    let plan = home.ok(&["plan", "show", "hipaa-safe-harbor"]).stdout;
    let first = filter("birth_date", "1911-11-11") + "[[rule]]";
    home.write("own.toml", plan.replacen("[[rule]]", &first, 1));
    let said = confirm_and_release(&home, "own.toml", "");

    let mut years = home.column("out/patients.csv", "birth_date");
    let mut expected = Vec::from_iter((0..PATIENTS).map(|n| birth(n)[..4].to_owned()));
    years.sort();
    expected.sort();
    assert_eq!(years, expected);
    assert!(!said.all().contains("Removed: birth_date"), "{}", said.all());
    home.ok(&["verify", "out/receipt.json", "--raw", "raw", "--key", "k.key"]);
}

#[test]
fn a_removed_column_selects_rows_from_anywhere_in_the_plan() {
    let home = export();
    let plan = home.ok(&["plan", "show", "hipaa-safe-harbor"]).stdout;
    let keep = "[[rule]]\nmatch.column = 'tester'\naction = 'keep'\n[[rule]]";
    home.write("own.toml", plan.replacen("[[rule]]", keep, 1) + &filter("tester", "yes"));
    confirm_and_release(&home, "own.toml", "--set patients.tester=remove");
    assert_eq!(home.column("out/patients.csv", "tester"), vec![""; PATIENTS]);
}

#[test]
fn a_filter_that_matches_no_row_must_be_checked_before_signing() {
    for (value, is_idle) in [("positive", true), ("yes", false)] {
        let home = export();
        let plan = home.ok(&["plan", "show", "hipaa-safe-harbor"]).stdout;
        home.write("own.toml", plan + &filter("tester", value));
        let said = confirm_and_release(&home, "own.toml", "--set patients.tester=remove").all();
        let said = Vec::from_iter(said.split_whitespace()).join(" ");
        let report = std::fs::read_to_string(home.path("out.steward.html")).unwrap();

        assert_eq!(said.contains("`drop-row` matched nothing"), is_idle, "{said}");
        assert_eq!(report.contains("kept no record back"), is_idle);
    }
}

#[test]
fn patients_known_by_their_email_get_pseudonyms() {
    let home = Home::new();
    std::fs::create_dir(home.path("raw")).unwrap();
    let row = |n: usize| format!("member{}@example.org,6.{}\n", n / 3, n % 7);
    let rows = String::from_iter((0..3 * PATIENTS).map(row));
    home.write("raw/tests.csv", format!("email,hba1c\n{rows}"));
    confirm_and_release(&home, "hipaa-safe-harbor", "--patient tests=email");

    let pseudonyms = BTreeSet::from_iter(home.column("out/tests.csv", "email"));
    assert_eq!(pseudonyms.len(), PATIENTS);
    assert!(pseudonyms.iter().all(|pseudonym| !pseudonym.contains('@')));
}

/// Releases the patients with two results each, under a plan that drops the test patients.
fn release_without_testers(home: &Home) {
    let results = |patient: String| format!("{patient},5.5\n{patient},6.5\n");
    let ids = (0..PATIENTS).map(|n| format!("P{}", 50_100 + 37 * n)).chain(["P99001".to_owned()]);
    home.write(
        "raw/labs.csv",
        format!("patient_id,glucose\n{}", String::from_iter(ids.map(results))),
    );

    let plan = home.ok(&["plan", "show", "hipaa-limited-data-set"]).stdout;
    home.write("own.toml", plan.replacen("[[rule]]", &(filter("tester", "yes") + "[[rule]]"), 1));
    home.ok(&["deid", "raw", "--plan", "own.toml", "--key", "k.key", "--out", "out"]);
}

#[test]
fn a_dropped_patient_takes_all_rows_along_although_somebody_is_entered_twice() {
    let home = export();
    let patients = home.text("raw/patients.csv") + "P99001,1911-11-11,no,5.0\n";
    home.write("raw/patients.csv", patients);
    release_without_testers(&home);

    assert_eq!(home.column("out/patients.csv", "patient_id").len(), PATIENTS);
    assert_eq!(home.column("out/labs.csv", "patient_id").len(), 2 * PATIENTS);
    home.ok(&["verify", "out/receipt.json", "--raw", "raw", "--key", "k.key"]);
}

#[test]
fn a_dropped_patient_takes_the_records_of_other_formats_along() {
    let home = export();
    std::fs::create_dir(home.path("raw/notes")).unwrap();
    let mut resources = String::new();
    for (patient, complaint) in [("P50100", "cough"), ("P99001", "fever")] {
        home.write(&format!("raw/notes/{patient}.txt"), format!("The patient has a {complaint}."));
        let resource = serde_json::json!({
            "resourceType": "Patient", "id": patient, "identifier": [{ "value": patient }],
        });
        resources += &format!("{resource}\n");
    }
    home.write("raw/Patient.ndjson", resources);
    release_without_testers(&home);

    assert_eq!(home.text("out/Patient.ndjson").lines().count(), 1);
    let receipt: serde_json::Value = serde_json::from_str(&home.text("out/receipt.json")).unwrap();
    let paths = receipt["files"].as_array().unwrap().iter().filter_map(|it| it["path"].as_str());
    let notes = paths.filter(|path| path.contains("notes/"));
    let notes = Vec::from_iter(notes.map(|path| home.text(&format!("out/{path}"))));
    assert!(matches!(&notes[..], [only] if only.contains("cough")), "{notes:?}");
    home.ok(&["verify", "out/receipt.json", "--raw", "raw", "--key", "k.key"]);
}
