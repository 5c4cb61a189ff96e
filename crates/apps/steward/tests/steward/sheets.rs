//! Tests of workbooks, compressed files and pipes with every command that reads a table.

use std::io::Write as _;
use std::process::Stdio;

use rust_xlsxwriter::Workbook;

use super::Home;

const CSV: &str = "patient_id,sex,visit_date,glucose\nP1,F,2024-01-25,5\nP2,M,2024-02-05,7\n\
                   P1,F,2024-03-09,6\nP3,M,2024-04-11,8\n";

/// Writes the table as a sheet of a workbook, beside a sheet that only explains it.
fn workbook(home: &Home, name: &str) {
    let mut book = Workbook::new();
    let sheet = book.add_worksheet();
    for (row, line) in (0..).zip(CSV.lines()) {
        for (column, cell) in (0..).zip(line.split(',')) {
            match cell.parse::<f64>() {
                Ok(number) => sheet.write_number(row, column, number).unwrap(),
                Err(_) => sheet.write_string(row, column, cell).unwrap(),
            };
        }
    }
    book.add_worksheet().write_string(0, 0, "glucose in mmol/L").unwrap();
    let bytes = book.save_to_buffer().unwrap();
    home.write(name, bytes);
}

#[test]
fn a_workbook_goes_through_every_command() {
    let home = Home::new();
    workbook(&home, "t.xlsx");
    assert!(home.ok(&["scan", "t.xlsx"]).stdout.contains("visit_date"));
    home.ok(&["assess", "t.xlsx", "--quasi-identifiers", "sex"]);
    home.deid(&["t.xlsx"], "s", "out");
    home.ok(&["verify", "out/receipt.json"]);
    home.ok(&["verify", "out/receipt.json", "--key", "k.key", "--raw", "t.xlsx"]);
    let anonymize = [
        "anonymize",
        "t.xlsx",
        "--quasi-identifiers",
        "sex",
        "--drop",
        "patient_id",
        "--model",
        "k=2",
    ];
    home.ok(&[&anonymize[..], &["--out", "k.xlsx"]].concat());
    home.ok(&[&anonymize[..], &["--out", "k.csv.gz"]].concat());
    for made in ["k.xlsx", "k.csv.gz"] {
        assert!(home.ok(&["scan", made]).stdout.contains("glucose"));
    }
}

#[test]
fn a_pipe_is_read_as_a_file_is() {
    let home = Home::new();
    let run = |arguments: &[&str]| {
        let mut child =
            home.command(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        child.stdin.take().unwrap().write_all(CSV.as_bytes()).unwrap();
        let output = child.wait_with_output().unwrap();
        assert!(output.status.success());
        String::from_utf8(output.stdout).unwrap()
    };
    assert!(run(&["scan", "-"]).contains("stdin.csv"));
    assert!(run(&["scan", "--stdin", "--write-plan", "draft.toml"]).contains("visit_date"));
    assert!(home.text("draft.toml").contains("visit_date"));
}

#[test]
fn a_pipe_gets_the_released_table_and_nothing_else() {
    let home = Home::new();
    home.write("t.csv", CSV);

    // Rules for all columns that leave confirm the table.
    let plan = home.text("plan.toml").replace("unmatched = \"keep\"", "");
    home.write("own.toml", plan.replace("*_date", "visit_date"));
    let release = ["deid", "t.csv", "--plan", "own.toml", "--key", "k.key", "--out"];
    let said = home.run(&[&release[..], &["one", "--stdout"]].concat());
    assert_eq!((said.code, said.stdout), (Some(0), home.text("one/t.csv")));
    home.write("u.csv", CSV);
    let said = home.run(&[&release[..], &["two", "--stdout", "u.csv"]].concat());
    assert!(
        said.stderr.contains("--stdout is for one file, and the release has 2"),
        "{}",
        said.stderr
    );
    assert!(said.stdout.is_empty() && !home.path("two").exists());

    let best = [
        "anonymize",
        "t.csv",
        "--quasi-identifiers",
        "sex",
        "--drop",
        "patient_id",
        "--model",
        "k=1",
        "--out",
    ];
    let said = home.run(&[&best[..], &["-"]].concat());
    home.ok(&[&best[..], &["best.csv"]].concat());
    assert_eq!((said.code, said.stdout), (Some(0), home.text("best.csv")));
}
