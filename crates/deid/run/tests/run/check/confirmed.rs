//! The check against a confirmed dictionary: it passes or stops, and changes nothing.

use super::*;

/// Confirms the table of [`Extract::of_patients`]. `entry` is the rest of the entry of `zq`.
fn confirm(mut extract: Extract, entry: &str) -> Extract {
    let columns = [
        "name = 'patient_id', type = 'code', kind = 'patient-id', key = 'patient'",
        "name = 'age', type = 'number', kind = 'age'",
        "name = 'sex', type = 'category', kind = 'sex'",
        "name = 'visit_date', type = 'date', kind = 'event-date'",
        "name = 'phone', type = 'text', kind = 'phone'",
        "name = 'score', type = 'number'",
        &format!("name = 'zq', {entry}"),
    ]
    .map(|entry| format!("{{ {entry}, known-as = 'chart', confirmed-by = 'steward' }}"));
    let text = format!(
        "version = 2\n[[table]]\nfile = 't.csv'\npatient = 'patient_id'\n\
         confirmed-by = 'steward'\ncolumns = [{}]",
        columns.join(",")
    );
    extract.schema = Schema::from_toml(&text).expect("a valid dictionary");
    extract
}

fn refusal(extract: &Extract) -> String {
    let error = extract.run(SAFE_HARBOR).err().expect("a refusal");
    assert!(matches!(error, DatasetError::Refused { .. }), "{error}");
    assert!(!extract.path("out").exists());
    error.to_string()
}

/// The number of a patient's record, from 1.
fn record(patient: &Patient) -> usize {
    (patient.id - 4_000) / 7 + 1
}

const ONE_TELEPHONE: Derive =
    |p| if record(p) == 150 { "call 212-555-0123" } else { "negative" }.to_owned();

#[test]
fn a_confirmed_copy_of_a_protected_column_stops_the_release() {
    let local_number: Derive = |p| format!("555{}", p.phone);
    for derive in [0, 2, 6, 7, 9, 10].map(|at| DERIVED[at]).into_iter().chain([local_number]) {
        let error = refusal(&confirm(Extract::with_column(derive), "type = 'code'"));
        assert!(error.contains("t.zq is confirmed, but") && !error.contains("t.score"), "{error}");
    }
}

#[test]
fn a_copy_that_no_sample_shows_is_found_in_the_written_rows() {
    let late: Derive = |p| if record(p) > 2080 { p.id } else { p.score % 9 }.to_string();
    let extract = Extract::of_patients(&patients(&mut Random(2), 2100), &[("zq".into(), late)]);
    let error = refusal(&confirm(extract, "type = 'number'"));
    assert!(error.contains("`patient_id`, first in record 2081"), "{error}");
}

#[test]
fn one_identifier_stops_the_release_until_its_column_is_cleaned() {
    let extract = confirm(Extract::with_column(ONE_TELEPHONE), "type = 'category'");
    let error = refusal(&extract);
    assert!(error.contains("`phone`, first in record 150") && !error.contains("555"), "{error}");
    let extract = confirm(extract, "type = 'narrative'");
    extract.run(SAFE_HARBOR).unwrap();
    assert_eq!(extract.cells("out", "t.zq").concat(), "negative".repeat(199));
}

#[test]
fn an_overruled_column_leaves_unchanged_and_on_the_record() {
    for derive in [ONE_TELEPHONE, DERIVED[0]] {
        let extract = confirm(Extract::with_column(derive), "type = 'code', overruled = ' '");
        refusal(&extract);
        let extract = confirm(extract, "type = 'code', overruled = 'board decision'");
        let released = extract.run(SAFE_HARBOR).unwrap();
        assert!(extract.is_kept("t.zq") && extract.verifies());
        assert!(warnings(&released, Warning::SUSPECT_CELLS).contains("zq is released, but"));
        for file in ["out/receipt.json", "out/report.json", "out/report.html"] {
            let text = fs::read_to_string(extract.path(file)).unwrap();
            assert!(text.contains("board decision") && !text.contains("first in record"), "{file}");
        }
    }
}

#[test]
fn no_confirmed_cell_is_lost_to_a_resemblance() {
    let terms: Derive =
        |p| ["none seen", "no growth after five days of incubation so far"][p.score % 2].to_owned();
    let extract = confirm(Extract::with_column(terms), "type = 'mixed'");
    let released = extract.run(SAFE_HARBOR).unwrap();
    assert!(extract.is_kept("t.zq"));
    assert!(warnings(&released, Warning::SUSPECT_CELLS).contains("resemble"));
    assert_eq!(released.receipt.open_questions(), Some(0));
}

#[test]
fn a_confirmed_answer_that_only_one_sex_gives_is_no_copy() {
    let pregnant: Derive = |p| [if p.phone % 40 == 0 { "1" } else { "2" }, "97"][p.sex].to_owned();
    let extract = confirm(Extract::with_column(pregnant), "type = 'code'");
    extract.run(COHORT).unwrap();
    assert!(extract.is_kept("t.zq"));
}

#[test]
fn a_plan_that_breaks_a_confirmed_join_is_refused() {
    let ids = || (0..30).map(|n| format!("P{}", 70_001 + n));
    let extract = Extract::new().table("a", "x", ids()).table("b", "y", ids());
    let table = |file: &str, name: &str| {
        format!(
            "[[table]]\nfile = '{file}.csv'\npatient = '{name}'\nconfirmed-by = 'steward'\n\
             columns = [{{ name = '{name}', kind = 'patient-id', key = 'p', primary = {}, \
             confirmed-by = 'steward' }}]\n",
            file == "a"
        )
    };
    let dictionary = format!("version = 2\n{}{}", table("a", "x"), table("b", "y"));
    let rule = "\n[[rule]]\nmatch = { column = 'y' }\naction = 'hash'\n\n[[rule]]";
    let plan = builtin::text(LIMITED).unwrap().replacen("\n[[rule]]", rule, 1);
    let options = RunOptions {
        schema: Some(Schema::from_toml(&dictionary).unwrap()),
        ..RunOptions::default()
    };
    let run = Run::new(Plan::from_toml(&plan).unwrap(), options).unwrap();
    let (inputs, never) = ([extract.path("in")], AtomicBool::new(false));
    let request = run.request(&inputs, Language::En).unwrap();
    let result = dataset::deidentify(&request, &extract.path("out"), true, &job(&never));
    let error = result.err().unwrap().to_string();
    assert!(error.contains("b.y is confirmed, but would no longer join a.x"), "{error}");
}
