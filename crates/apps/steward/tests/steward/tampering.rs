//! Tests that changes of a release or its receipt are detected and named.

use super::Home;

const RAW: [&str; 2] = ["raw/patients.csv", "raw/visits.csv"];

/// A release of two tables in `out`.
fn released() -> Home {
    let home = Home::with_hospital();
    home.deid(&RAW, "a", "out");
    home
}

/// Checks that `verify` fails and prints each of `wanted`.
fn refused(home: &Home, wanted: &[&str]) {
    refused_by(home, &["verify", "out/receipt.json"], wanted);
}

fn refused_by(home: &Home, args: &[&str], wanted: &[&str]) {
    let said = home.run(args);
    assert_eq!(said.code, Some(1), "{}", said.all());
    for wanted in wanted {
        assert!(said.stdout.contains(wanted), "`{wanted}` is not in:\n{}", said.stdout);
    }
}

/// Changes the lines of a released file.
fn edit(home: &Home, name: &str, change: impl Fn(&mut Vec<String>)) {
    let mut lines: Vec<String> = home.text(name).lines().map(str::to_owned).collect();
    change(&mut lines);
    home.write(name, lines.join("\n") + "\n");
}

/// Replaces a text in the receipt. The text must exist.
fn forge(home: &Home, from: &str, to: &str) {
    let receipt = home.text("out/receipt.json");
    assert!(receipt.contains(from));
    home.write("out/receipt.json", receipt.replace(from, to));
}

#[test]
fn an_edited_missing_or_added_file_of_the_dictionary_is_named() {
    let home = released();
    home.write("out/data-dictionary.json", "{}");
    edit(&home, "out/data-dictionary.md", |lines| drop(lines.pop()));
    refused(&home, &["data-dictionary.md was changed", "data-dictionary.json is not in the"]);

    std::fs::remove_file(home.path("out/data-dictionary.md")).unwrap();
    refused(&home, &["data-dictionary.md is missing"]);
}

#[test]
fn a_dropped_row_is_named_with_its_place() {
    let home = released();
    edit(&home, "out/visits.csv", |lines| drop(lines.remove(40)));
    refused(&home, &["FAILED  visits.csv", "1 dropped", "the first difference is in records"]);
}

#[test]
fn an_added_row_is_named_with_its_place() {
    let home = released();
    edit(&home, "out/visits.csv", |lines| lines.insert(40, lines[7].clone()));
    refused(&home, &["FAILED  visits.csv", "1 added", "the first difference is in records"]);
}

#[test]
fn an_edited_cell_is_named_to_the_field_for_who_has_key_and_raw_data() {
    let home = released();
    // Changes the last field in line 9 of the file.
    edit(&home, "out/visits.csv", |lines| {
        let (rest, _) = lines[8].rsplit_once(',').unwrap();
        lines[8] = format!("{rest},77.77");
    });
    refused(
        &home,
        &["FAILED  visits.csv", "the file was changed", "the first difference is in records"],
    );
    let args = ["verify", "out/receipt.json", "--key", "k.key", "--raw", RAW[0], RAW[1]];
    refused_by(&home, &args, &["record 8 of the raw data, `cost`: a value does not follow"]);
}

#[test]
fn exchanged_rows_are_noticed() {
    let home = released();
    edit(&home, "out/visits.csv", |lines| lines.swap(3, 30));
    refused(&home, &["FAILED  visits.csv", "the file was changed"]);
}

#[test]
fn bytes_outside_of_the_records_are_noticed() {
    let home = released();
    let before = home.read("out/visits.csv");
    home.write("out/visits.csv", [&before[..], b"\n\n"].concat());
    refused(&home, &["FAILED  visits.csv", "bytes outside of the records were changed"]);
    home.write("out/visits.csv", [b"\xef\xbb\xbf", &before[..]].concat());
    refused(&home, &["FAILED  visits.csv"]);
}

#[test]
fn a_removed_byte_order_mark_is_noticed() {
    let home = Home::new();
    home.write("t.csv", b"\xef\xbb\xbfpatient_id,x\nP1,1\nP2,2\n");
    home.deid(&["t.csv"], "a", "out");
    home.ok(&["verify", "out/receipt.json"]);
    let released = home.read("out/t.csv");
    home.write("out/t.csv", released.strip_prefix(b"\xef\xbb\xbf").unwrap());
    refused(&home, &["FAILED  t.csv"]);
}

#[test]
fn a_swapped_plan_is_named() {
    let home = released();
    forge(&home, "\"epsilon\":1.0", "\"epsilon\":8.0");
    refused(&home, &["the plan does not match its digest"]);
}

#[test]
fn a_rewritten_receipt_is_found_by_the_key_holder() {
    let home = released();
    forge(&home, "\"dropped\":0", "\"dropped\":1");
    let args = ["verify", "out/receipt.json", "--key", "k.key", "--raw", RAW[0], RAW[1]];
    refused_by(&home, &args, &["its authentication code is invalid"]);
}

#[test]
fn another_key_is_named() {
    let home = released();
    home.write_key("other.key");
    let args = ["verify", "out/receipt.json", "--key", "other.key", "--raw", RAW[0], RAW[1]];
    refused_by(&home, &args, &["the key is not the one that the receipt was made with"]);
}

#[test]
fn the_folder_of_a_release_stands_for_its_receipt() {
    released().ok(&["verify", "out", "--key", "k.key", "--raw", RAW[0], RAW[1]]);
}

#[test]
fn another_seed_is_named() {
    let home = released();
    let seed = "5".repeat(64);
    let args =
        ["verify", "out/receipt.json", "--key", "k.key", "--seed", &seed, "--raw", RAW[0], RAW[1]];
    refused_by(&home, &args, &["the seed is not the one that the receipt was made with"]);
}

#[test]
fn other_raw_data_are_named() {
    let home = released();
    home.ok(&["synth", "--patients", "60", "--seed", "8", "--out", "twin", "--formats", "csv"]);
    let args = [
        "verify",
        "out/receipt.json",
        "--key",
        "k.key",
        "--raw",
        "twin/patients.csv",
        "twin/visits.csv",
    ];
    refused_by(
        &home,
        &args,
        &["FAILED  visits.csv: the raw data match the receipt", "the raw file"],
    );
    let args = ["verify", "out/receipt.json", "--key", "k.key", "--raw", "raw"];
    refused_by(&home, &args, &["the raw files differ from those in the receipt: it lacks"]);
}

#[test]
fn a_missing_and_an_extra_file_are_named() {
    let home = released();
    std::fs::rename(home.path("out/visits.csv"), home.path("out/other.csv")).unwrap();
    refused(&home, &["the file is missing", "other.csv is not in the receipt"]);
}

#[test]
fn a_receipt_that_leads_out_of_its_release_is_not_followed() {
    let outside = "MARKER-OUTSIDE";
    for (name, target) in [("relative", "../outside.csv".to_owned()), ("absolute", String::new())] {
        let home = released();
        home.write("outside.csv", format!("a\n{outside}\n"));
        let target =
            if target.is_empty() { home.path("outside.csv").display().to_string() } else { target };
        forge(&home, "\"path\":\"visits.csv\"", &format!("\"path\":\"{target}\""));
        refused(&home, &["the path leads out of the release; the file is not read"]);
        assert!(!home.run(&["verify", "out/receipt.json"]).all().contains(outside), "{name}");
    }
}

#[test]
fn what_is_no_receipt_is_unusable_rather_than_refused() {
    let home = released();
    for text in ["", "{", "[]", "{\"format\":\"medveil-receipt-v1\"}", "\u{0}"] {
        home.write("out/receipt.json", text);
        let said = home.run(&["verify", "out/receipt.json"]);
        assert_eq!(said.code, Some(2), "{text}: {}", said.all());
        assert!(said.stderr.contains("receipt.json"));
    }
}

#[test]
fn an_older_release_is_proved_as_far_as_its_receipt_allows() {
    let home = Home::new();
    home.write("old.key", format!("medveil-key-v1\n{}\n", "05".repeat(32)));
    let old = concat!(env!("CARGO_MANIFEST_DIR"), "/../../deid/run/tests/release-0.1.0");
    let (receipt, raw) = (format!("{old}/release/receipt.json"), format!("{old}/raw"));
    home.ok(&["verify", &receipt]);
    let said = home.ok(&["verify", &receipt, "--raw", &raw, "--key", "old.key"]);
    assert!(said.all().contains("306 of 306"), "{}", said.all());
}
