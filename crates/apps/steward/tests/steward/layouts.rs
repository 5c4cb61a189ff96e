//! Layouts and names that the dictionary states, and what a workbook hides.

use std::fmt::Write as _;
use std::ops::Range;
use std::process::Stdio;

use rust_xlsxwriter::{Workbook, Worksheet};

use crate::{Home, Said, names};

const REVIEW: &str = "review in --schema d.toml --by Lin --plan hipaa-limited-data-set";
const DEID: &str = "deid in --key key --study s --plan hipaa-limited-data-set";

fn home() -> Home {
    let home = Home::new();
    home.write_key("key");
    std::fs::create_dir(home.path("in")).unwrap();
    home
}

fn run(home: &Home, line: &str) -> Said {
    home.run(&Vec::from_iter(line.split(' ')))
}

/// What a successful command says, in one line.
fn ok(home: &Home, line: &str) -> String {
    flat(&home.ok(&Vec::from_iter(line.split(' '))))
}

fn flat(said: &Said) -> String {
    Vec::from_iter(said.all().split_whitespace()).join(" ")
}

fn confirm(home: &Home, more: &str) -> String {
    ok(home, format!("{REVIEW} --set unanswered=keep --confirm all {more}").trim())
}

/// Releases into `out`, and checks that the raw data give the same release without the dictionary.
fn release(home: &Home, out: &str) -> String {
    let said = ok(home, &format!("{DEID} --schema d.toml --out {out}"));
    ok(home, &format!("verify {out}/receipt.json --raw in --key key"));
    said
}

fn tables(home: &Home, out: &str) -> Vec<String> {
    let is_table = |name: &String| name.ends_with(".csv") || name.ends_with(".xlsx");
    names(&home.path(out)).into_iter().filter(is_table).collect()
}

fn text(home: &Home, file: &str) -> String {
    std::io::read_to_string(medveil_run::open_content(&home.path(file)).unwrap()).unwrap()
}

fn visits(patients: Range<u32>) -> String {
    let mut text = String::from("patient_id,sex,glucose\n");
    for n in patients {
        writeln!(text, "H{},{},{}.5", 1000 + n, ["F", "M"][n as usize % 2], 4 + n % 5).unwrap();
    }
    text
}

fn fill(sheet: &mut Worksheet, left: u16, text: &str) {
    for (row, line) in (0..).zip(text.lines()) {
        sheet.write_row(row, left, line.split(',')).unwrap();
    }
}

/// Writes forty patients into `in/cohort.xlsx`, and lets `change` work on the workbook.
fn cohort(home: &Home, change: impl FnOnce(&mut Workbook)) {
    let mut book = Workbook::new();
    fill(book.add_worksheet().set_name("Visits").unwrap(), 0, &visits(0..40));
    change(&mut book);
    book.save(home.path("in/cohort.xlsx")).unwrap();
}

fn first(book: &mut Workbook) -> &mut Worksheet {
    book.worksheet_from_index(0).unwrap()
}

fn hide_ten_rows(book: &mut Workbook) {
    (1..=10).for_each(|row| _ = first(book).set_row_hidden(row * 3).unwrap());
}

#[test]
fn hidden_rows_stay_behind_until_a_person_answers() {
    let home = home();
    cohort(&home, hide_ten_rows);
    for said in [confirm(&home, ""), release(&home, "a")] {
        assert!(said.contains("10 rows are hidden") && said.contains("hidden-rows=read"), "{said}");
    }
    assert_eq!(text(&home, "a/cohort.xlsx").lines().count(), 1 + 30);

    confirm(&home, "--layout cohort.hidden-rows=read");
    assert!(!release(&home, "b").contains("are hidden"));
    assert_eq!(text(&home, "b/cohort.xlsx").lines().count(), 1 + 40);
}

#[test]
fn review_ends_by_saying_that_hidden_parts_stay_behind() {
    let home = home();
    cohort(&home, hide_ten_rows);
    let said = confirm(&home, "");
    assert!(said.contains("stay behind until you answer"), "{said}");

    let said = confirm(&home, "--layout cohort.hidden-rows=skip");
    assert!(said.contains("Everything is confirmed"), "{said}");
}

#[test]
fn the_advice_of_clean_text_on_hidden_text_works_as_typed() {
    let home = home();
    let page = "<p>The patient was seen with a cough.</p><p hidden>The wound is healing.</p>";
    home.write("in/letter.html", page);
    let said = ok(&home, "clean-text in --out a");
    assert!(said.contains("invisible text is left out") && !said.contains("images"), "{said}");

    let (_, advice) = said.split_once("`medveil ").unwrap();
    let (advice, _) = advice.split_once('`').unwrap();
    ok(&home, &advice.replace("INPUT", "in").replace("DICTIONARY", "d.toml"));
    assert!(!ok(&home, "clean-text in --schema d.toml --out b").contains("invisible"));
    assert!(home.text("b/letter.html").contains("healing"));
}

#[test]
fn hidden_text_stays_behind_until_a_person_answers_for_that_document() {
    let home = home();
    home.write("in/visits.csv", visits(0..40));
    let page = "<p>The patient was seen with a cough.</p><p hidden>The wound is healing.</p>";
    home.write("in/letter.html", page);
    for said in [confirm(&home, ""), release(&home, "a")] {
        assert!(said.contains("letter.html.hidden-text=read"), "{said}");
    }
    assert!(!home.text("a/letter.html.txt").contains("healing"));

    confirm(&home, "--layout letter.html.hidden-text=read");
    assert!(!release(&home, "b").contains("invisible text"));
    assert!(home.text("b/letter.html.txt").contains("healing"));

    home.write("in/letter-2024.html", page);
    assert!(confirm(&home, "").contains("letter-2024.html.hidden-text=read"));
}

#[test]
fn hidden_text_in_an_attachment_stays_behind_until_a_person_answers_for_its_file() {
    // `<p>Seen with a cough.</p><p hidden>The wound is healing.</p>`, and its visible text.
    let page = "PHA+U2VlbiB3aXRoIGEgY291Z2guPC9wPjxwIGhpZGRlbj5UaGUgd291bmQgaXMgaGVhbGluZy48L3A+";
    let visible = "\"U2VlbiB3aXRoIGEgY291Z2guCg==\"";
    let resource = serde_json::json!({
        "resourceType": "DocumentReference",
        "id": "n1",
        "status": "current",
        "subject": { "reference": "Patient/p1" },
        "content": [{ "attachment": { "contentType": "text/html", "data": page } }],
    });
    let document = format!(
        "<ClinicalDocument xmlns='urn:hl7-org:v3'><component><nonXMLBody>\
         <text mediaType='text/html' representation='B64'>{page}</text>\
         </nonXMLBody></component></ClinicalDocument>"
    );
    let home = home();
    home.write("in/visits.csv", visits(0..40));
    home.write("in/notes.ndjson", format!("{resource}\n"));
    home.write("in/summary.xml", document);

    let asked = confirm(&home, "");
    assert!(asked.contains("notes.ndjson.hidden-text=read"), "{asked}");
    assert!(release(&home, "a").contains("hidden-text=read"));
    assert!(home.text("a/notes.ndjson").contains(visible));
    assert!(!home.text("a/summary.xml").contains("healing"));

    confirm(&home, "--layout notes.ndjson.hidden-text=read --layout summary.xml.hidden-text=read");
    assert!(!release(&home, "b").contains("invisible text"));
    let notes = home.text("b/notes.ndjson");
    assert!(notes.contains("\"data\"") && !notes.contains(visible));
    assert!(home.text("b/summary.xml").contains("healing"));
}

#[test]
fn a_table_whose_patient_numbers_are_rounded_leaves_once_a_person_gives_them_up() {
    let (home, mut table) = (home(), String::from("patient_id,sex,glucose\n"));
    for n in 0..40 {
        writeln!(table, "2.024{:02}E+13,{},{}.5", n / 2, ["F", "M"][n % 2], 4 + n % 5).unwrap();
    }
    home.write("in/visits.csv", table);
    let refusal = flat(&run(&home, &format!("{DEID} --out a")));
    assert!(refusal.contains("--patient TABLE=each-row --set TABLE.COLUMN=remove"), "{refusal}");

    confirm(&home, "--patient visits=each-row --set visits.patient_id=remove");
    release(&home, "b");
    let released = text(&home, "b/visits.csv");
    assert!(released.lines().count() == 1 + 40 && !released.contains("E+13"));
}

#[test]
fn anonymize_tells_of_hidden_rows_once() {
    let home = home();
    cohort(&home, hide_ten_rows);
    let roles = "--quasi-identifiers sex --drop patient_id";
    let said = ok(&home, &format!("anonymize in/cohort.xlsx {roles} --model k=2 --out a.xlsx"));
    assert!(said.contains("10 rows are hidden") && !said.contains("hidden rows"), "{said}");
}

#[test]
fn a_hidden_column_and_a_hidden_sheet_stay_behind_although_all_is_confirmed() {
    let home = home();
    cohort(&home, |book| {
        first(book).set_column_hidden(2).unwrap();
        fill(book.add_worksheet().set_name("Earlier").unwrap().set_hidden(true), 0, &visits(0..30));
    });
    confirm(&home, "");
    assert!(release(&home, "a").contains("are keys: C"));
    assert!(!text(&home, "a/cohort.xlsx").contains(".5") && !home.path("a/cohort").exists());

    confirm(&home, "--layout cohort.hidden-columns=read --layout Earlier.sheet=read");
    release(&home, "b");
    assert!(text(&home, "b/cohort.xlsx").contains("4.5"));
    assert_eq!(text(&home, "b/cohort/Earlier.xlsx").lines().count(), 1 + 30);
}

#[test]
fn a_filter_alone_puts_nobody_on_the_deletion_list() {
    let home = home();
    cohort(&home, |_| ());
    confirm(&home, "");
    ok(&home, &format!("{DEID} --schema d.toml --exports complete --out a"));

    cohort(&home, hide_ten_rows);
    let said = run(&home, &format!("{DEID} --schema d.toml --out b"));
    assert!(flat(&said).contains("cohort.hidden-rows=read"), "{}", said.all());
    assert!(said.code != Some(0) && !home.path("b").exists());

    confirm(&home, "--layout cohort.hidden-rows=skip");
    release(&home, "b");
    assert!(ok(&home, "deliveries --key key --study s --json").contains("\"gone\": 10"));
}

#[test]
fn a_name_in_a_hidden_row_is_still_known() {
    let home = home();
    cohort(&home, |book| {
        let names = String::from_iter((0..40).map(|n| ["Mary Smith\n", "John Miller\n"][n % 2]));
        fill(first(book), 3, &format!("patient_name\n{names}"));
        first(book).write(3, 3, "Qoltrane Vexby").unwrap().set_row_hidden(3).unwrap();
    });
    let note = |n| format!("H{},seen today and qoltrane vexby is feeling better\n", 1000 + n);
    home.write("in/notes.csv", format!("patient_id,note\n{}", String::from_iter((2..3).map(note))));
    ok(&home, "review in --schema d.toml --by Lin --set notes.note=free-text --confirm all");
    ok(&home, "deid in --schema d.toml --plan gbt-37964-enclave --out a");
    let released = home.text("a/notes.csv");
    assert!(released.contains("better") && !released.contains("vexby"), "{released}");
}

#[test]
fn blank_columns_within_a_table_change_nothing() {
    let home = home();
    let births = String::from_iter((0..40).map(|n| format!("{},{}\n", 36 + n % 5, n % 3)));
    cohort(&home, |book| fill(first(book), 5, &format!("weeks,parity\n{births}")));
    confirm(&home, "");
    release(&home, "a");
    assert!(text(&home, "a/cohort.xlsx").starts_with("patient_id,sex,glucose,weeks,parity\n"));
}

#[test]
fn a_range_settles_a_sheet_with_two_tables() {
    let home = home();
    cohort(&home, |book| fill(first(book), 5, "ward,beds\nICU,12\nSurgery,30\n"));
    let said = run(&home, REVIEW);
    assert!(said.code != Some(0) && flat(&said).contains("--layout"), "{}", said.all());

    confirm(&home, "--layout cohort.range=A:C");
    assert!(release(&home, "a").contains("outside the stated range, left out: 6"));
    assert!(text(&home, "a/cohort.xlsx").starts_with("patient_id,sex,glucose\n"));
}

#[test]
fn a_stated_layout_holds_for_later_exports_and_without_the_dictionary() {
    let home = home();
    let export = |patients| {
        let table = visits(patients).replace("glucose", "2345").replace(',', "$");
        let mut bytes = Vec::new();
        let text = format!("a$b$c\nx$y$z\n{}", table.replace('\n', "$noise\n"));
        text.encode_utf16().for_each(|unit| bytes.extend(unit.to_le_bytes()));
        bytes
    };
    home.write("in/visits_2024-01-31.csv", export(0..40));
    let settings = ["delimiter=$", "encoding=utf-16le", "range=A3:C", "header=yes"];
    confirm(&home, &settings.map(|it| format!("--layout visits_2024-01-31.{it}")).join(" "));
    release(&home, "a");
    assert!(home.text("a/visits.csv").starts_with("patient_id$sex$2345\n"));

    std::fs::remove_file(home.path("in/visits_2024-01-31.csv")).unwrap();
    home.write("in/VISITS_2024-02-29.csv", export(0..50));
    ok(&home, &format!("{DEID} --out b"));
    ok(&home, "verify b/receipt.json --raw in --key key");
    assert_eq!(home.text("b/visits.csv").lines().count(), 1 + 50);
    assert!(!home.text("b/receipt.json").contains("2024-02-29"));
}

#[test]
fn yearly_tables_keep_their_years_and_a_new_year_gets_its_own() {
    let home = home();
    for year in [2008, 2009] {
        home.write(&format!("in/DE1_0_{year}_claims_1.csv"), visits(0..40));
    }
    confirm(&home, "");
    home.write("in/DE1_0_2010_claims_1.csv", visits(0..40));
    release(&home, "a");
    assert_eq!(tables(&home, "a"), ["claims_2008.csv", "claims_2009.csv", "claims_2010.csv"]);
}

#[test]
fn a_running_study_keeps_the_name_that_its_recipient_has() {
    let home = home();
    home.write("in/export_000417.csv", visits(0..40));
    confirm(&home, "--layout export_000417.name=visits");
    release(&home, "a");

    std::fs::remove_file(home.path("in/export_000417.csv")).unwrap();
    home.write("in/export_000452.csv", visits(0..50));
    confirm(&home, "--layout export_000452.name=stays");
    release(&home, "b");
    ok(&home, "deid in --schema d.toml --plan hipaa-limited-data-set --key key --study t --out c");
    assert_eq!(
        ["a", "b", "c"].map(|out| tables(&home, out).concat()),
        ["visits.csv", "visits.csv", "stays.csv"]
    );
}

#[test]
fn a_study_that_began_with_a_pseudonym_keeps_it() {
    let home = home();
    home.write("in/visits_20240131.csv", visits(0..40));
    confirm(&home, "");
    let named = home.text("d.toml");
    home.write("d.toml", named.replace("name = \"visits\"\n", "").replace("= 4\n", "= 3\n"));
    release(&home, "a");

    std::fs::remove_file(home.path("in/visits_20240131.csv")).unwrap();
    home.write("in/visits_20240229.csv", visits(0..50));
    home.write("d.toml", named);
    release(&home, "b");
    assert!(tables(&home, "a")[0].starts_with("visits-"));
    assert_eq!(tables(&home, "a"), tables(&home, "b"));
}

#[test]
fn simultaneous_reviews_lose_no_answer() {
    let home = home();
    home.write("in/visits.csv", visits(0..40));
    confirm(&home, "");
    let reviews = ["sex", "glucose"].map(|column| {
        let line = format!("{REVIEW} --set visits.{column}=remove");
        let mut command = home.command(&Vec::from_iter(line.split(' ')));
        command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap()
    });
    assert!(reviews.map(|mut review| review.wait().unwrap().success()) == [true; 2]);
    assert_eq!(home.text("d.toml").matches("remove = true").count(), 2);
}

#[test]
fn a_statement_that_cannot_hold_names_its_fault_and_changes_nothing() {
    let home = home();
    home.write("in/visits.csv", visits(0..40));
    for (statement, cause) in [
        ("stays.header=yes", "visits.csv"),
        ("visits.range=7", "A3:F"),
        ("visits.encoding=klingon", "gb18030"),
        ("visits.hidden-rows=read", "does not apply"),
        ("visits.name=../visits", "name of a file"),
    ] {
        let said = run(&home, &format!("{REVIEW} --layout {statement}"));
        assert!(said.code != Some(0) && flat(&said).contains(cause), "{}", said.all());
        assert!(!home.path("d.toml").exists());
    }
}
