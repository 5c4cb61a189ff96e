//! Tests with files as people write them. Every command reads them in the same way, and releases
//! can still be verified.

use super::Home;

const TIDY: &str = "patient_id,sex,visit_date,glucose\nP1,F,2024-01-25,5\nP2,M,2024-02-05,7\n\
                    P1,F,2024-03-09,6\nP3,M,2024-04-11,8\n";

/// The same table as a spreadsheet may export it: with another encoding and delimiter, a title,
/// blank rows and a total.
fn untidy() -> Vec<u8> {
    let text = "Besuche Köln;;;\n\npatient_id;sex;visit_date;glucose\nP1;F;25.01.2024;5\n;;;\n\
                P2;M;05.02.2024;7\nP1;F;09.03.2024;6\nP3;M;11.04.2024;8\nSumme;;;26\n";
    encoding_rs::WINDOWS_1252.encode(text).0.into_owned()
}

#[test]
fn an_untidy_file_is_released_clean_and_proven() {
    let home = Home::new();
    home.write("t.csv", untidy());
    let said = home.deid(&["t.csv"], "s", "out");
    for part in [
        "4 -> 4 records",
        "rows above the header, passed over: 2",
        "rows without any value, left out: 1",
        "totals",
    ] {
        assert!(said.stderr.contains(part), "{part}: {}", said.stderr);
    }
    let released = home.text("out/t.csv");
    assert_eq!(released.lines().count(), 5);
    assert!(released.starts_with("patient_id;sex;visit_date;glucose\n"), "{released}");
    home.ok(&["verify", "out/receipt.json"]);
    home.ok(&["verify", "out/receipt.json", "--key", "k.key", "--raw", "t.csv"]);
    // The patients have the same pseudonyms as with the tidy table in the same study.
    home.write("t.csv", TIDY);
    home.deid(&["t.csv"], "s", "tidy");
    let patients = |file: &str, delimiter: char| -> Vec<String> {
        home.text(file)
            .lines()
            .skip(1)
            .map(|line| line.split(delimiter).next().unwrap().to_owned())
            .collect()
    };
    assert_eq!(patients("out/t.csv", ';'), patients("tidy/t.csv", ','));
}

#[test]
fn what_was_said_of_a_file_need_not_be_said_again_to_verify() {
    let home = Home::new();
    // No shift writes 1 December and 12 January alike, whatever the key.
    let text = "x;y;z;q\npatient_id;sex;visit_date;glucose\nP1;Ж;01/12/2024;5\nP2;М;01/12/2024;7\n";
    home.write("t.csv", encoding_rs::KOI8_R.encode(text).0);
    let run =
        ["deid", "t.csv", "--plan", "plan.toml", "--key", "k.key", "--study", "s", "--out", "out"];
    let refused = home.run(&run);
    assert!(refused.code == Some(2) && refused.stderr.contains("--encoding"), "{}", refused.all());
    let said = ["--encoding", "koi8-r", "--skip-rows", "1"];
    let refused = home.run(&[&run[..], &said].concat());
    assert!(
        refused.stderr.contains("row 3, column 3 `visit_date`")
            && refused.stderr.contains("--date-order"),
        "{}",
        refused.all()
    );
    home.ok(&[&run[..], &said, &["--date-order", "day-first"]].concat());
    assert!(home.text("out/t.csv").contains(";Ж;"));
    home.ok(&["verify", "out/receipt.json", "--key", "k.key", "--raw", "t.csv"]);
}

#[test]
fn a_plan_that_says_the_order_of_dates_is_verified_as_it_was_run() {
    let home = Home::new();
    home.write(
        "t.csv",
        "patient_id;sex;visit_date;glucose\nP1;F;04/05/2024;5\nP2;M;05/06/2024;7\n",
    );
    let plan = home.text("plan.toml");
    home.write("dated.toml", plan.replacen("[plan]\n", "[plan]\ndate-order = \"day-first\"\n", 1));
    home.ok(&[
        "deid",
        "t.csv",
        "--plan",
        "dated.toml",
        "--key",
        "k.key",
        "--study",
        "s",
        "--out",
        "out",
    ]);
    home.ok(&["verify", "out/receipt.json", "--key", "k.key", "--raw", "t.csv"]);
}

#[test]
fn numbers_that_a_spreadsheet_rounded_stop_every_command_that_counts_patients() {
    let home = Home::new();
    home.write(
        "t.csv",
        "patient_id,sex,visit_date,glucose\n2.02401E+13,F,2024-01-25,5\n\
         2.02401E+13,M,2024-02-05,7\n",
    );
    let deid =
        ["deid", "t.csv", "--plan", "plan.toml", "--key", "k.key", "--study", "s", "--out", "out"];
    let anonymize = [
        "anonymize",
        "t.csv",
        "--quasi-identifiers",
        "sex",
        "--drop",
        "patient_id",
        "--model",
        "k=2",
        "--out",
        "a.csv",
    ];
    for command in [deid, anonymize] {
        let refused = home.run(&command);
        assert!(
            refused.code == Some(2) && refused.stderr.contains("a spreadsheet has rounded"),
            "{}",
            refused.all()
        );
    }
}

#[test]
fn all_commands_read_a_file_alike() {
    let home = Home::new();
    home.write("t.csv", untidy());
    let scanned = home.ok(&["scan", "t.csv", "--json"]).json();
    let names: Vec<&str> = scanned["files"][0]["columns"]
        .as_array()
        .unwrap()
        .iter()
        .map(|c| c["name"].as_str().unwrap())
        .collect();
    assert_eq!(names, ["patient_id", "sex", "visit_date", "glucose"]);
    assert_eq!(scanned["files"][0]["columns"][0]["statistics"]["rows"], 4);
    let assessed = home.ok(&["assess", "t.csv", "--quasi-identifiers", "sex", "--json"]).json();
    assert_eq!(assessed["assessment"]["records"], 4);
    let args = [
        "anonymize",
        "t.csv",
        "--quasi-identifiers",
        "sex",
        "--drop",
        "patient_id",
        "--model",
        "k=2",
        "--out",
        "a.csv",
    ];
    home.ok(&args);
    assert_eq!(home.text("a.csv").lines().count(), 5);
}

#[test]
fn no_unknown_column_is_anonymized_unseen() {
    let home = Home::new();
    let rows: String = (1..=40)
        .map(|row| format!("{},Kuusikatu {row},{}\n", ["F", "M"][row % 2], ["aa", "bb"][row / 21]))
        .collect();
    home.write("t.csv", format!("sex,osoite,q17\n{rows}"));
    let args: Vec<&str> =
        "anonymize t.csv --quasi-identifiers sex --model k=2 --out a.csv".split(' ').collect();
    let refused = home.run(&args);
    assert!(refused.code == Some(2) && refused.stderr.contains("`osoite`"), "{}", refused.all());
    let done = home.ok(&[&args[..], &["--drop", "osoite"]].concat());
    assert!(done.stderr.contains("identify people: q17;"), "{}", done.all());
}
