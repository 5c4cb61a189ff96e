//! One file describes a study: it selects, is tried, and delivers again.

use std::collections::BTreeSet;
use std::ops::Range;

use crate::Home;

const STUDY: &str = r#"study = "heart"
recipient = "Example University"
sources = ["january"]
dictionary = "dictionary.toml"
key = "k.key"
exports = "complete"
period = { from = 2022-01-01, to = 2023-12-31 }

[release.visits]
date = "admit_date"
where = { diagnosis_code = ["I2*"] }
required = true

[variables]
sex = "exact"
age = "10 years"
admit_date = "default"
diagnosis_code = "default"
weight = "default"
"#;

fn id(patient: usize) -> String {
    format!("P{}", 500_100 + 37 * patient)
}

/// Two in three patients have a heart disease. Each has a visit in 2021, and two in the period.
fn export(home: &Home, folder: &str, patients: Range<usize>) {
    std::fs::create_dir(home.path(folder)).unwrap();
    let mut people = vec!["patient_id,sex,age,ethnicity".to_owned()];
    let mut visits = vec!["patient_id,admit_date,diagnosis_code,weight".to_owned()];
    for n in patients {
        let ethnicity = if n.is_multiple_of(41) { "Hui" } else { "Han" };
        people.push(format!("{},{},{},{ethnicity}", id(n), ["F", "M"][n % 2], 40 + n * 7 % 30));
        let heart = ["I21.0", "I25.1", "E11.9"][n % 3];
        for (year, code) in [(2021, "I21.0"), (2022, heart), (2023, "J18.9")] {
            let day = format!("{year}-{:02}-{:02}", n % 12 + 1, n * 11 % 28 + 1);
            visits.push(format!("{},{day},{code},{}.5", id(n), 50 + n % 40));
        }
    }
    home.write(&format!("{folder}/patients.csv"), people.join("\n") + "\n");
    home.write(&format!("{folder}/visits.csv"), visits.join("\n") + "\n");
}

/// A confirmed study of 240 patients, of whom it selects 160.
fn study() -> Home {
    let home = Home::new();
    export(&home, "january", 0..240);
    home.write("heart.toml", STUDY);
    home.ok(&["review", "heart.toml", "--by", "Lin", "--confirm", "all"]);
    home
}

fn edit(home: &Home, old: &str, new: &str) {
    let text = home.text("heart.toml");
    assert!(text.contains(old), "{old}");
    home.write("heart.toml", text.replacen(old, new, 1));
}

fn unwrapped(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

/// The message of a run that stops, and leaves nothing behind.
fn stop(home: &Home, inputs: &[&str]) -> String {
    let before = home.names();
    let said = home.run(&[&["deid", "heart.toml"], inputs].concat());
    assert!(matches!(said.code, Some(1 | 2)), "{}", said.all());
    let new = Vec::from_iter(home.names().into_iter().filter(|name| !before.contains(name)));
    assert!(new.iter().all(|name| name == "k.key.studies"), "{new:?}");
    unwrapped(&said.all())
}

#[test]
fn only_the_selected_patients_and_rows_leave() {
    let home = study();
    let flow = home.ok(&["deid", "heart.toml", "--json"]).json()["flow"].to_string();
    assert_eq!(home.column("heart-1/patients.csv", "patient_id").len(), 160);
    let codes = home.column("heart-1/visits.csv", "diagnosis_code");
    assert_eq!(codes.len(), 160);
    assert!(codes.iter().all(|code| code.starts_with("I2")));
    assert!(flow.contains("240") && flow.contains("160"), "{flow}");
    home.ok(&["verify", "heart-1/receipt.json", "--raw", "january", "--key", "k.key"]);
}

#[test]
fn a_period_reads_dates_in_the_order_of_their_column() {
    let home = Home::new();
    export(&home, "january", 0..240);
    let respell = |line: &str| match Vec::from_iter(line.split([',', '-']))[..] {
        [id, year, month, day, code, weight] => {
            format!("{id},{day}/{month}/{year},{code},{weight}")
        }
        _ => line.to_owned(),
    };
    let visits = Vec::from_iter(home.text("january/visits.csv").lines().map(respell));
    home.write("january/visits.csv", visits.join("\n"));
    home.write("heart.toml", STUDY.replace("2022-01-01", "2022-07-01"));
    home.ok(&["review", "heart.toml", "--by", "Lin", "--confirm", "all"]);
    home.ok(&["deid", "heart.toml"]);
    assert_eq!(home.column("heart-1/patients.csv", "patient_id").len(), 80);
}

#[test]
fn a_code_that_no_row_has_is_named() {
    let home = study();
    edit(&home, "\"I2*\"", "'I21.0', 'l25.1'");
    let said = home.ok(&["deid", "heart.toml"]).stderr;
    assert!(said.contains("mistyped: visits.diagnosis_code = l25.1"), "{said}");
    assert!(!home.text("heart-1/report.json").contains("mistyped"));
}

#[test]
fn next_month_is_one_command_and_keeps_the_pseudonyms() {
    let home = study();
    home.ok(&["deid", "heart.toml"]);
    assert!(stop(&home, &[]).contains("nothing has changed"));

    export(&home, "february", 0..300);
    home.ok(&["deid", "heart.toml", "february"]);
    let [first, second] = ["heart-1", "heart-2"]
        .map(|out| BTreeSet::from_iter(home.column(&format!("{out}/patients.csv"), "patient_id")));
    assert!(first.is_subset(&second));
    assert_eq!(second.len(), 200);
}

#[test]
fn lists_select_patients_and_exclude_them() {
    let home = study();
    let cohort = Vec::from_iter((0..180).map(|n| format!("{},ward {}", id(n), n % 3)));
    home.write("cohort.txt", format!("Patient ID,Ward\n{}", cohort.join("\n")));
    home.write("opted-out.txt", format!("{} Smith\npatient_id: {}\n{}", id(0), id(1), id(2)));
    let lists = "only-patients = 'cohort.txt'\nexcept-patients = 'opted-out.txt'\nexports";
    edit(&home, "exports", lists);
    home.ok(&["deid", "heart.toml"]);
    assert_eq!(home.column("heart-1/patients.csv", "patient_id").len(), 118);

    // A later delivery cannot forget who has opted out.
    edit(&home, "except-patients = 'opted-out.txt'\n", "");
    assert!(stop(&home, &[]).contains("except-patients"));
}

#[test]
fn a_trial_compares_alternatives_and_is_no_delivery() {
    let home = study();
    let before = home.names();
    let said = home.ok(&["deid", "heart.toml", "--dry-run", "--compare", "age=20y"]);
    assert!(["20 years", "share of the risk"].iter().all(|part| said.all().contains(part)));
    assert_eq!(home.names(), before);
    assert_eq!(home.ok(&["deid", "heart.toml", "--json"]).json()["delivery"]["number"], 1);
}

#[test]
fn every_offered_way_out_gives_a_release() {
    let home = study();
    edit(&home, "age = \"10 years\"", "age = \"exact\"\nethnicity = \"exact\"");
    home.ok(&["review", "heart.toml", "--by", "Lin", "--confirm", "all"]);
    let said = stop(&home, &[]);
    assert!(said.contains("heart.toml, line 16") && said.contains("medveil enclave"), "{said}");

    let ways = said.split_once("Ways out").unwrap().1.split(" - ").skip(1);
    let ways = Vec::from_iter(ways.filter(|way| !way.contains("enclave")));
    assert!(!ways.is_empty(), "{said}");
    for (number, way) in ways.into_iter().enumerate() {
        let quoted = way.split('`').nth(1).unwrap();
        let changes =
            if way.starts_with("take") { format!("{quoted}=omit") } else { quoted.into() };
        let changes = changes.replace(" = ", "=").replace(", ", ",").replace('"', "");
        let name = format!("way-{number}");
        home.ok(&[
            "deid",
            "heart.toml",
            "--study",
            &name,
            "--recipient-name",
            &name,
            "--need",
            &changes,
        ]);
    }
}

#[test]
fn a_study_file_amends_a_built_in_plan() {
    let home = study();
    let rule = "[[rule]]\nmatch = { column = 'weight' }\naction = { set = { value = '0' } }";
    let amendment = format!("[privacy]\nmodels = ['k=40']\n\n{rule}");
    edit(&home, "age = \"10 years\"\n", "");
    edit(&home, "weight = \"default\"\n", &format!("weight = 'optional'\n{amendment}\n"));
    let figures = home.ok(&["deid", "heart.toml", "--json"]).json();
    assert_eq!(figures["plan"], "research-cohort-adapted");
    assert!(home.column("heart-1/visits.csv", "weight").iter().all(|weight| weight == "0"));
    assert!(home.text("heart-1/report.json").contains("k=40"));
}

#[test]
fn mistakes_name_their_line_and_cause() {
    let cases = [
        ("I2*", "Z99*", "line 9", "no row of visits passes"),
        ("weight =", "wieght =", "line 19", "weight"),
        ("diagnosis_code = [", "diagnosis_kode = [", "line 11", "diagnosis_kode"),
        ("\"january\"", "\"moved\"", "line 3", "does not exist"),
        ("exports =", "exprots =", "line 6", "exports"),
        ("weight =", "plan = 'hipaa-safe-harbor'\nweight =", "line 19", "below `[variables]`"),
    ];
    let home = study();
    for (old, new, line, cause) in cases {
        home.write("heart.toml", STUDY.replacen(old, new, 1));
        let said = stop(&home, &[]);
        assert!(said.contains(line) && said.contains(cause), "{new}: {said}");
    }
}

#[test]
fn a_file_that_changes_after_a_delivery_stops_the_next() {
    let home = study();
    home.ok(&["deid", "heart.toml"]);
    export(&home, "february", 0..300);
    let cases = [
        ("I2*", "I21*", "line 9"),
        ("2022-01-01", "2022-06-01", "line 7"),
        ("10 years", "5 years", "line 16"),
        ("Example University", "Another College", "line 2"),
    ];
    for (old, new, line) in cases {
        home.write("heart.toml", STUDY.replacen(old, new, 1));
        let said = stop(&home, &["february"]);
        assert!(said.contains(line), "{new}: {said}");
    }
}

#[test]
fn a_period_ends_later_only_where_the_shifts_need_not_be_secret() {
    let knows_a_visit = "[privacy]\nmax-risk = 1.0\nknows = 'one-visit'\n";
    for amendment in ["", knows_a_visit] {
        let home = study();
        home.write("heart.toml", format!("{STUDY}{amendment}").replace("2023-12-31", "2023-06-01"));
        home.ok(&["deid", "heart.toml"]);
        edit(&home, "2023-06-01", "2023-06-02");
        match amendment {
            "" => drop(home.ok(&["deid", "heart.toml"])),
            _ => assert!(stop(&home, &[]).contains("line 7: earlier deliveries end on another")),
        }
    }
}

#[test]
fn a_file_from_a_windows_editor_gives_the_same_release() {
    let (plain, windows) = (study(), study());
    let text = format!("\u{feff}# 心脏病研究\n{STUDY}").replace('\n', "\r\n");
    windows.write("heart.toml", Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes)));
    let [first, second] = [plain, windows].map(|home| {
        home.ok(&["deid", "heart.toml"]);
        home.text("heart-1/visits.csv")
    });
    assert_eq!(first, second);
}
