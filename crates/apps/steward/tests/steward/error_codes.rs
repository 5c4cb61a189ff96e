//! Errors of `scan`, `deid` and `verify` have a stable code, and a text in both languages.

use std::process::Command;

use super::{Home, Said};

const HEAD: &str = "[plan]\nname = 't'\nversion = 1\nrelease-model = 'enclave'\nunmatched = \
    'keep'\n";
const DEID: &str = "deid v.csv --plan p.toml --out o";

fn home() -> Home {
    let home = Home::new();
    home.write("v.csv", "sex,score\nF,1\nM,2\n");
    home.write("p.toml", HEAD);
    home
}

fn run(home: &Home, line: &str) -> Said {
    let mut command = Command::new(crate::PROGRAM);
    command.args(line.split(' ')).current_dir(home.path(".")).output().unwrap().into()
}

/// Whether a text has two English words in a row outside backticks.
fn has_english(text: &str) -> bool {
    let prose: String = text.split('`').step_by(2).collect();
    prose.as_bytes().windows(3).any(|bytes| matches!(bytes, [b'a'..=b'z', b' ', b'a'..=b'z']))
}

fn fails(home: &Home, line: &str, exit: i32, code: &str) {
    for language in ["en", "zh"] {
        let said = run(home, &format!("{line} --json --lang {language}"));
        assert_eq!(said.code, Some(exit), "{line}: {}", said.all());
        let error = &said.json()["error"];
        let message = error["message"].as_str().unwrap();
        assert_eq!(error["code"], code, "{line}: {message}");
        assert!(said.stderr.contains(message), "{}", said.all());
        assert_eq!(message.is_ascii(), language == "en", "{message}");
        assert!(language == "en" || !has_english(message), "{message}");
    }
}

#[test]
fn errors_of_files_have_codes_and_translations() {
    let home = home();
    for (name, content, code) in [
        ("a.csv", "", "input.empty"),
        ("b.csv", "sex,score\nF,1\nM,2,3\nF,4\n", "csv.field_count"),
        ("c.parquet", "PAR1 and no more", "parquet.invalid"),
        ("d.ndjson", "{\"resourceType\":\"Patient\",}\n", "fhir.json"),
        ("e.hl7", "\x0bMSH|^~\\&|A\r", "hl7.truncated"),
        ("g.zip", "PK\x03\x04 and no more", "input.damaged"),
    ] {
        home.write(name, content);
        fails(&home, &format!("deid {name} --plan p.toml --out o"), 2, code);
    }
    fails(&home, "scan missing.csv", 2, "io.not_found");
    fails(&home, "scan d.ndjson", 2, "fhir.json");
}

#[test]
fn a_scan_names_damaged_files_and_fails_if_nothing_is_readable() {
    let home = home();
    home.write("cut.ndjson", "\u{feff}{\"resourceType\":\"Patient\",\"id\":\"1\"}\n{\"res");
    home.write("cut.dcm", "no image");
    let found = run(&home, "scan cut.ndjson cut.dcm --json").json();
    assert_eq!(found["files"][0]["columns"][0]["name"], "Patient.id");
    assert!(found["unreadable"]["cut.ndjson"].as_str().unwrap().starts_with("line 2"));
    assert!(found["unreadable"]["cut.dcm"].is_string());
    assert_eq!(run(&home, "scan cut.dcm").code, Some(2));
}

#[test]
fn errors_of_plans_have_codes_and_translations() {
    let home = home();
    let rule = |action| format!("[[rule]]\nmatch = {{ column = 'sex' }}\naction = {action}");
    for (rest, code) in [
        ("subjet = 'x'".to_owned(), "plan.syntax"),
        ("subject = 1".to_owned(), "plan.syntax"),
        ("subject = “x”".to_owned(), "plan.syntax"),
        ("[[rule".to_owned(), "plan.syntax"),
        (rule("'redcat'"), "plan.action"),
        (rule("{ hash = { length = 1 } }"), "plan.parameter"),
        (rule("{ hash = { lenght = 20 } }"), "plan.parameter"),
        (rule("{ laplace = { epsilon = 0.0, lower = 0.0, upper = 1.0 } }"), "plan.parameter"),
        (rule("{ recode = { cases = [{ when = '$this >', value = '1' }] } }"), "plan.expression"),
        (rule("{ generalize = { bin = 5 } }"), "value.number"),
        ("subject = 'sexx'".to_owned(), "table.no_column"),
        ("[privacy]\nmodels = ['kk=2']".to_owned(), "privacy.model"),
        ("[privacy]\nneed = ['sex']".to_owned(), "privacy.setting"),
        ("[privacy.hierarchies]\nsex = 'intervalz'".to_owned(), "plan.parameter"),
    ] {
        home.write("p.toml", format!("{HEAD}{rest}"));
        fails(&home, DEID, 2, code);
    }
    home.write("p.toml", format!("{HEAD}[privacy]\nquasi-identifiers = ['sex']\nmodels = ['k=5']"));
    fails(&home, DEID, 1, "release.refused");
}

#[test]
fn errors_of_options_have_codes_and_translations() {
    let home = home();
    fails(&home, "deid v.csv --plan none --out o", 2, "plan.not_found");
    fails(&home, "scan v.csv --schema p.toml", 2, "schema.syntax");
    fails(&home, "scan v.csv --write-plan p.toml", 2, "output.exists");
    fails(&home, &format!("{DEID} --key v.csv"), 2, "key.invalid");
    fails(&home, &format!("{DEID} --known none"), 2, "io.not_found");
    for option in ["--seed 1", "--threads 0", "--format x", "--workload x", "--recipient x"] {
        fails(&home, &format!("{DEID} {option}"), 2, "usage.invalid");
    }
}

#[test]
fn a_failed_verification_keeps_its_checks_and_explains_them_in_chinese() {
    let home = home();
    home.ok(&DEID.split(' ').collect::<Vec<_>>());
    home.write("o/v.csv", "sex,score\nF,1\n");
    fails(&home, "verify o/receipt.json", 1, "verify.failed");
    let printed = home.run(&["verify", "o/receipt.json", "--json"]).json();
    assert_eq!(printed["holds"], false);
    assert_eq!(printed["checks"][1]["what"], "v.csv is the file of the receipt");
    assert_eq!(printed["checks"][1]["error"]["code"], "verify.changed");
    let chinese = run(&home, "verify o/receipt.json --lang zh").all();
    assert!(chinese.contains("少了 1 条") && !has_english(&chinese), "{chinese}");
}
