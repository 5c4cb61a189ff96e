//! Dates in parts, units, offsets, keys, parts of cells, JSON and file names.

use medveil_run::sheet::Patient;

use super::{COHORT, Export, HARBOR, LIMITED, day, distinct, patient};
use crate::pinned::corpus::Table;

/// The first patient's onset is on 31 February.
fn cases() -> Table {
    Table::new("cases", 40)
        .with("patient_id", patient)
        .with("onset_year", |n| 2018 + n % 3)
        .with("onset_month", |n| 1 + (n + 1) % 12)
        .with("onset_day", |n| if n == 0 { 31 } else { 1 + n * 5 % 28 })
        .with("review_date", review_date)
}

fn review_date(n: usize) -> String {
    format!("2022-{:02}-{:02}", 1 + n * 7 % 11, 1 + n * 3 % 26)
}

#[test]
fn a_date_in_three_columns_moves_as_one_and_an_impossible_one_is_named() {
    for file in ["cases.csv", "cases.parquet"] {
        let mut export = Export::new(LIMITED);
        let write = if file.ends_with("csv") { Table::write_csv } else { Table::write_parquet };
        write(&cases(), &export.path("in"));
        export.confirm(&[]);
        let warnings = export.release();
        assert!(
            warnings.contains("onset_date: 1 of 40") && warnings.contains("not a valid date"),
            "{warnings}"
        );
        let rows = export.rows(file);
        let onset = |n: usize| {
            ["year", "month", "day"].map(|it| &*rows[n][&format!("onset_{it}")]).join("-")
        };
        assert_eq!(onset(0), "--");
        for (n, row) in rows.iter().enumerate().skip(1) {
            let true_onset = format!("{}-{}-{}", 2018 + n % 3, 1 + (n + 1) % 12, 1 + n * 5 % 28);
            assert_eq!(
                day(&row["review_date"]) - day(&onset(n)),
                day(&review_date(n)) - day(&true_onset)
            );
        }
        assert!(rows[1].len() == 5 && rows[1]["review_date"] != review_date(1));
    }
}

#[test]
fn a_date_in_parts_keeps_only_its_year_under_safe_harbor() {
    let mut export = Export::new(HARBOR);
    cases().write_csv(&export.path("in"));
    export.confirm(&[]);
    export.release();
    let rows = export.rows("cases.csv");
    assert_eq!(rows[1]["onset_year"], "2019");
    assert_eq!(&distinct(&rows, "onset_month") | &distinct(&rows, "onset_day"), [""].into());
}

#[test]
fn a_proposed_place_can_be_withdrawn_and_a_wrong_one_is_refused() {
    let mut export = Export::new(LIMITED);
    cases().write_csv(&export.path("in"));
    let sheet = export.sheet();
    assert!(sheet.entry("cases.onset_date").is_some());
    for (id, place) in [
        ("cases.when", "date(onset_year, moon)"),
        ("cases.onset_day", "file()"),
        ("cases.when", "somewhere"),
        ("visits.when", "file()"),
    ] {
        assert!(sheet.edit("Lin").unwrap().locate(id, place).is_err(), "{id}={place}");
    }
    export.answer(|edit| edit.locate("cases.onset_year", "plain"));
    assert!(export.sheet().entry("cases.onset_date").is_none());
}

#[test]
fn infants_with_a_coded_unit_never_become_adults() {
    for (plan, first) in [(COHORT, ["0", "1"]), (HARBOR, ["70", "3"])] {
        let mut export = Export::new(plan);
        let rows = (0..120)
            .map(|n| format!("{},{},{}", patient(n), 70 + n % 25, if n < 60 { 3 } else { 1 }));
        export.write("people", "patient_id,age,coding", rows);
        export.answer(|edit| edit.locate("people.age", "unit(coding, 1=years, 3=days)"));
        export.confirm(&[]);
        export.release();
        let rows = export.rows("people.csv");
        assert_eq!([&rows[0]["age"], &rows[0]["coding"]], first);
        assert!(!distinct(&rows[..60], "age").contains("90+"));
        assert!(!distinct(&rows[60..], "age").contains("94"));
    }
}

#[test]
fn years_with_an_offset_are_kept_but_for_the_oldest() {
    let mut export = Export::new(HARBOR);
    export.write(
        "people",
        "patient_id,yob",
        (0..40).map(|n| format!("{},{}", patient(n), 110 + 2 * n)),
    );
    export.answer(|edit| edit.locate("people.yob", "offset(1800)"));
    export.confirm(&[("people.yob", "birth-year")]);
    export.release();
    let rows = export.rows("people.csv");
    assert_eq!(rows[39]["yob"], "188");
    assert!(rows[0]["yob"].starts_with("<=1") && rows[0]["yob"] == rows[1]["yob"]);
}

#[test]
fn one_number_at_two_sites_is_two_patients() {
    let mut export = Export::new(LIMITED);
    let rows = (0..80).map(|n| format!("{},{},{n}.5", ["east", "west"][n % 2], patient(n / 4)));
    export.write("scores", "arm,patient_id,score", rows);
    export.answer(|edit| edit.locate("scores.patient_id", "within(arm)"));
    export.confirm(&[]);
    export.release();
    assert_eq!(distinct(&export.rows("scores.csv"), "patient_id").len(), 40);
}

#[test]
fn a_part_of_a_cell_is_protected_in_its_place() {
    let mut export = Export::new(HARBOR);
    let rows = (0..40).map(|n| format!("{},{}/{}", patient(n), ["left", "right"][n % 2], 95 - n));
    export.write("people", "patient_id,summary", rows);
    export.answer(|edit| edit.locate("people.age", "part(summary, /, 2)"));
    export.confirm(&[("people.summary", "category")]);
    export.release();
    let rows = export.rows("people.csv");
    assert_eq!([&rows[0]["summary"], &rows[39]["summary"]], ["left/90+", "right/56"]);
}

#[test]
fn a_patient_within_a_longer_key_gets_one_shift_and_a_column() {
    let mut export = Export::new(LIMITED);
    let rows = (0..40).map(|n| format!("{}_{},{}", patient(n / 2), n % 2, review_date(n)));
    export.write("stays", "visit_id,admit_date", rows);
    export.answer(|edit| edit.locate("stays.person", "part(visit_id, _, 1)"));
    export.answer(|edit| edit.set_patient("stays", &Patient::from_name("person")));
    export.confirm(&[]);
    export.release();
    let rows = export.rows("stays.csv");
    assert_eq!([distinct(&rows, "person").len(), distinct(&rows, "visit_id").len()], [20, 40]);
    assert!(rows[0].values().all(|cell| !cell.contains(&patient(0))));
    assert_eq!(
        day(&rows[1]["admit_date"]) - day(&rows[0]["admit_date"]),
        day(&review_date(1)) - day(&review_date(0))
    );
}

#[test]
fn json_keeps_its_confirmed_fields_and_loses_new_ones() {
    let mut export = Export::new(HARBOR);
    let row = |n: usize, more: &str| {
        let json = format!(
            r#"{{"score": {}.5, "who": {{"phone": "138123456{n:02}", "age": {}}}{more}}}"#,
            n * 7 % 11,
            95 - n
        );
        format!("{},\"{}\"", patient(n), json.replace('"', "\"\""))
    };
    export.write("forms", "patient_id,data", (0..40).map(|n| row(n, "")));
    export.confirm(&[]);
    export.write("forms", "patient_id,data", (0..40).map(|n| row(n, r#", "bed": 12"#)));
    assert!(export.release().contains("forms.data[bed]"));
    let rows = export.rows("forms.csv");
    assert_eq!(rows[0]["data"], r#"{"score":0.5,"who":{"age":"90+"}}"#);
    assert_eq!(rows[11]["data"], r#"{"score":0.5,"who":{"age":84}}"#);
}

#[test]
fn files_named_after_patients_lead_to_them_and_a_stranger_is_named() {
    let mut export = Export::new(LIMITED);
    export.write(
        "patients",
        "patient_id,sex",
        (0..20).map(|n| format!("K{n},{}", ["F", "M"][n % 2])),
    );
    let record = |export: &Export, n: usize| {
        let rows = (0..4).map(|hour| format!("{} 1{hour}:00:00,{}.1", review_date(n), 4 + hour));
        export.write(&format!("cgm/K{n}"), "time,glucose", rows);
    };
    (0..4).for_each(|n| record(&export, n));
    export.confirm(&[]);

    // The next export has a further patient's file, and one that is nobody's.
    [4, 77].into_iter().for_each(|n| record(&export, n));
    let warnings = export.release();
    assert!(warnings.contains("4 of 4 rows have no match"), "{warnings}");
    let readings = export.rows("cgm");
    let patients = export.rows("patients.csv");
    assert_eq!((&distinct(&readings, "patient_id") & &distinct(&patients, "patient_id")).len(), 5);
    assert_eq!(distinct(&readings, "time").len(), 24);
    assert!(!std::fs::read_to_string(export.path("out/receipt.json")).unwrap().contains("K4"));
}

#[test]
fn the_order_of_day_and_month_does_not_depend_on_the_first_rows() {
    let mut export = Export::new(LIMITED);
    let rows = (0..6000).map(|n| {
        format!(
            "{},{:02}/{:02}/2021",
            patient(n / 12),
            if n < 5900 { 1 + n % 12 } else { 25 },
            1 + n / 12 % 12
        )
    });
    export.write("visits", "patient_id,visit_date", rows);
    export.confirm(&[]);
    assert!(export.dictionary.to_toml().contains("order(day-first)"));
    export.release_once();
    assert!(!distinct(&export.rows("visits.csv"), "visit_date").contains(""));
}

#[test]
fn ages_in_a_file_for_each_patient_form_classes_over_all_files() {
    let mut export = Export::new(COHORT);
    export.write(
        "outcomes",
        "record_id,score",
        (0..30).map(|n| format!("{},{}.5", patient(n), n % 2)),
    );
    for n in 0..30 {
        let pulses = (0..6).map(|hour| format!("pulse,{}.5", 60 + hour));
        export.write(
            &format!("icu/{}", patient(n)),
            "parameter,value",
            pulses.chain([format!("age,{}", 30 + n)]),
        );
    }
    export.confirm(&[]);
    assert_eq!(export.release_once().released.report.verdict, medveil_report::Verdict::Met);
    let mut rows = export.rows("icu");
    rows.retain(|row| row["parameter"] == "age");
    let ages = distinct(&rows, "value");
    assert!(ages.len() > 1 && !ages.contains(""));
    assert!(ages.iter().all(|age| rows.iter().filter(|row| row["value"] == *age).count() >= 5));
}

#[test]
fn a_patient_with_several_ages_and_no_dates_is_in_one_class() {
    let mut export = Export::new(COHORT);
    export.write(
        "stays",
        "patient_id,age",
        (0..120).map(|n| format!("{},{}", patient(n / 2), 20 + n / 2 + n % 2)),
    );
    export.confirm(&[]);
    export.release();
    let rows = export.rows("stays.csv");
    let ages = Vec::from_iter(rows.iter().map(|row| row["age"].parse::<u32>().unwrap()));
    assert!(ages.chunks(2).all(|own| own[1] == own[0] + 1) && distinct(&rows, "age").len() > 3);
    let firsts = || ages.iter().step_by(2);
    assert!(firsts().all(|own| firsts().filter(|other| *other == own).count() >= 5));
}
