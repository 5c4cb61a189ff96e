//! A draft is no release: what it leaves out, what it says, and who refuses it.

use std::fmt::Write as _;

use super::{Home, Said};

const PLAN: &str = "--plan hipaa-limited-data-set";

fn run(home: &Home, line: &str) -> Said {
    home.run(&Vec::from_iter(line.split_whitespace()))
}

fn ok(home: &Home, line: &str) -> Said {
    home.ok(&Vec::from_iter(line.split_whitespace()))
}

/// A table in which `x1` has a number for each patient, under a header that says nothing.
fn clinic() -> Home {
    let (home, mut table) = (Home::new(), "patient_id,sex,glucose,x1\n".to_owned());
    for patient in 0..60 {
        let (sex, glucose) = (["F", "M"][patient % 2], 40 + patient * 7 % 50);
        let number = 1_000 + patient * 37 % 400;
        writeln!(table, "P{},{sex},{glucose}.5,{number}", 70_000 + patient * 13).unwrap();
    }
    home.write("visits.csv", table);
    home
}

fn open_columns(home: &Home) -> Vec<String> {
    let sheet = ok(home, &format!("review visits.csv {PLAN} --json")).json();
    let lines = sheet["sheet"]["lines"].as_array().unwrap();
    let entries = lines.iter().flat_map(|line| line["entries"].as_array().unwrap());
    let open = entries.filter(|entry| entry["needs_answer"] == true);
    open.map(|entry| entry["header"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn a_draft_leaves_out_open_columns_and_says_what_it_is() {
    let home = clinic();
    assert_eq!(open_columns(&home), ["x1"]);
    let said = ok(&home, &format!("deid visits.csv {PLAN} --key k.key")).all();
    assert!(home.column("draft/visits.csv", "x1").iter().all(String::is_empty));
    assert!(home.column("draft/visits.csv", "glucose").iter().all(|cell| cell.ends_with(".5")));
    assert!(said.contains("visits.x1") && said.contains("Do not share it."), "{said}");
    assert!(home.path("draft.steward.html").exists() && !home.path("release").exists());

    for text in [said, home.text("draft/report.html"), home.text("draft.steward.html")] {
        for advice in ["Share this", "to share", "hand over", "you sign", "contract must"] {
            assert!(!text.contains(advice), "{advice}");
        }
    }

    let verify = "verify draft/receipt.json";
    for line in [verify, &format!("{verify} --raw visits.csv --key k.key")] {
        assert!(ok(&home, line).stdout.contains("intact, but a draft"));
    }

    // The schema in the receipt tells a draft even without its mark.
    let receipt = home.text("draft/receipt.json");
    assert!(receipt.contains("\"draft\": true,"));
    home.write("draft/receipt.json", receipt.replace("\"draft\": true,", ""));
    assert_eq!(ok(&home, &format!("{verify} --json")).json()["draft"], true);
}

#[test]
fn an_open_column_keeps_a_run_a_draft_and_leaves_once_it_is_answered() {
    let home = clinic();
    let review = format!("review visits.csv {PLAN} --schema d.toml --by Lin");
    let deid = format!("deid visits.csv {PLAN} --schema d.toml --key k.key --study s");
    ok(
        &home,
        &format!("{review} --confirm visits --confirm visits.patient_id --confirm visits.sex"),
    );
    ok(&home, &format!("{review} --confirm visits.glucose"));
    assert_eq!(ok(&home, &format!("{deid} --json")).json()["out"], "draft");

    ok(&home, &format!("{review} --set visits.x1=keep --confirm all"));
    ok(&home, &deid);
    assert!(home.column("release/visits.csv", "x1").iter().all(|cell| cell.len() == 4));
    assert!(!ok(&home, "verify release/receipt.json").stdout.contains("draft"));

    // Each default folder is replaced only on demand, and only by its like.
    assert_eq!(run(&home, &deid).code, Some(2));
    let release = home.read("release/receipt.json");
    ok(&home, &format!("deid visits.csv {PLAN} --overwrite"));
    assert_eq!(home.read("release/receipt.json"), release);
}

#[test]
fn own_rules_confirm_their_columns_but_a_drafted_plan_does_not() {
    let home = clinic();
    let mut plan = "[plan]\nname = 'own'\nversion = 1\nrelease-model = 'controlled'\n".to_owned();
    for (column, action) in [("patient_id", "pseudonymize"), ("x1", "keep")] {
        writeln!(plan, "[[rule]]\nmatch = {{ column = '{column}' }}\naction = '{action}'").unwrap();
    }
    home.write("own.toml", &plan);
    ok(&home, "deid visits.csv --plan own.toml --require-confirmed");
    assert!(home.column("release/visits.csv", "x1").iter().all(|cell| cell.len() == 4));

    home.write("wild.toml", plan.replace("'x1'", "'x*'"));
    ok(&home, "scan visits.csv --write-plan scanned.toml");
    let scanned = home.text("scanned.toml").replace("name = \"draft\"", "name = \"mine\"");
    home.write("renamed.toml", scanned);
    for plan in ["wild", "scanned", "renamed"] {
        let said = ok(&home, &format!("deid visits.csv --plan {plan}.toml --overwrite --json"));
        assert_eq!(said.json()["draft"], true, "{plan}");
    }
}

/// The draft of the results of 60 patients' visits, after patient 7 has withdrawn. Only that
/// patient has a glucose of 19.77. `keys` writes the first cells of a result from its visit and
/// its patient.
fn results(header: &str, keys: fn(usize, usize) -> String, has_visits: bool) -> Vec<String> {
    let home = Home::new();
    let mut patients = "id,sex,birth_date\n".to_owned();
    let mut visits = "visit_id,patient_id,ward\n".to_owned();
    let mut labs = format!("{header},glucose\n");
    for number in 1..=60 {
        let (sex, born) = (["F", "M"][number % 2], 1950 + number * 7 % 40);
        writeln!(patients, "{number},{sex},{born}-0{}-14", 1 + number % 9).unwrap();

        let patient = 1 + number * 23 % 60;
        if has_visits {
            writeln!(visits, "{number},{patient},{}", ["A", "B", "C"][number % 3]).unwrap();
        }
        let glucose = if patient == 7 { 1977 } else { 400 + number * 37 % 500 };
        writeln!(labs, "{},{}.{:02}", keys(number, patient), glucose / 100, glucose % 100).unwrap();
    }
    std::fs::create_dir(home.path("raw")).unwrap();
    for (name, text) in [("patients", patients), ("visits", visits), ("labs", labs)] {
        home.write(&format!("raw/{name}.csv"), text);
    }
    home.write("withdrawn.txt", "id: 7\n");
    ok(&home, &format!("deid raw {PLAN} --key k.key --study s --withdrawn withdrawn.txt"));
    assert_eq!(home.column("draft/patients.csv", "id").len(), 59);
    home.column("draft/labs.csv", "glucose")
}

#[test]
fn no_guessed_link_lets_a_withdrawn_patient_into_a_draft() {
    let visit: fn(usize, usize) -> String = |visit, _| visit.to_string();
    let renumbered: fn(usize, usize) -> String =
        |visit, patient| format!("{},{visit}", 500 + patient);
    for (header, keys, has_visits) in [
        ("visit_id", visit, false),
        ("ref", visit, true),
        ("id", visit, true),
        ("patient_id,visit_id", renumbered, true),
    ] {
        assert!(!results(header, keys, has_visits).contains(&"19.77".to_owned()), "{header}");
    }
}

#[test]
fn a_withdrawal_takes_no_other_row_from_a_draft_whose_headers_name_their_joins() {
    let both = |visit: usize, patient: usize| format!("{patient},{visit}");
    assert_eq!(results("patient_id,visit_id", both, true).len(), 59);
    assert_eq!(results("visit_id", |visit, _| visit.to_string(), true).len(), 59);
}

#[test]
fn a_pipe_takes_no_draft() {
    let home = clinic();
    let said = run(&home, &format!("deid visits.csv {PLAN} --stdout"));
    assert!(said.stderr.contains("nobody has confirmed"), "{}", said.all());
    assert!(said.code != Some(0) && said.stdout.is_empty() && !home.path("draft").exists());
}

#[test]
fn the_refusal_for_a_needed_open_column_says_how_to_answer() {
    let home = clinic();
    home.write("needs.toml", "[variables]\nx1 = 'default'\nglucose = 'default'\n");
    for need in ["--needs needs.toml", "--need x1"] {
        let said = run(&home, &format!("deid visits.csv {need}")).all();
        assert!(said.contains("the column is open") && said.contains("COLUMN=keep"), "{said}");
    }
}

#[test]
fn review_asks_nothing_about_the_columns_that_own_rules_confirm() {
    let home = clinic();
    let mut plan = "[plan]\nname = 'own'\nversion = 1\nrelease-model = 'controlled'\n".to_owned();
    for (column, action) in [("patient_id", "pseudonymize"), ("x1", "keep")] {
        writeln!(plan, "[[rule]]\nmatch = {{ column = '{column}' }}\naction = '{action}'").unwrap();
    }
    home.write("own.toml", &plan);
    home.write("wild.toml", plan.replace("'x1'", "'x*'"));

    for (plan, is_confirmed) in [("own", true), ("wild", false)] {
        let review = format!("review visits.csv --plan {plan}.toml");
        assert_eq!(ok(&home, &format!("{review} --json")).json()["confirmed"], is_confirmed);
        assert_eq!(ok(&home, &review).all().contains("keep or remove?"), !is_confirmed);
    }
}

#[test]
fn a_column_under_a_blank_header_waits_for_an_answer() {
    let (home, mut table) = (Home::new(), "patient_id,sex,,,glucose\n".to_owned());
    for n in 0..60 {
        let (sex, glucose) = (["F", "M"][n % 2], 40 + n * 7 % 50);
        writeln!(table, "P{},{sex},{},{},{glucose}.5", 70_000 + n * 13, n % 3, n % 5).unwrap();
    }
    home.write("visits.csv", table);

    let mut open = open_columns(&home);
    open.sort();
    assert_eq!(open, ["column3", "column4"]);
    ok(&home, &format!("deid visits.csv {PLAN}"));
    assert!(home.column("draft/visits.csv", "column3").iter().all(String::is_empty));

    // An answer that is stored under the neighbour's name still applies.
    let answers = "--by Lin --set unanswered=keep --confirm all";
    ok(&home, &format!("review visits.csv {PLAN} --schema d.toml {answers}"));
    let stored = home.text("d.toml").replace("column3", "sex_2").replace("column4", "sex_3");
    home.write("d.toml", stored);
    ok(&home, &format!("deid visits.csv {PLAN} --schema d.toml --require-confirmed --out out"));
    assert!(home.column("out/visits.csv", "column3").iter().all(|cell| !cell.is_empty()));
}
