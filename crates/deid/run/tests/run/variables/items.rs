//! The items of long tables.

use medveil_run::sheet::Status;
use medveil_schema::Schema;

use super::{COHORT, Export, HARBOR, LIMITED, distinct, patient};
use crate::pinned::corpus::Table;

const PATIENTS: usize = 40;

fn value(item: &str, n: usize) -> String {
    match item {
        "DEM:birth" => format!("{}{:02}{:02}.000", 1950 + n, 1 + n % 12, 1 + n % 28),
        "remark" if n == 3 => "call 13812345678".to_owned(),
        _ => format!("{}.5", 60 + (n * 7 + item.len()) % 23),
    }
}

/// A dictionary of version 2, which confirms the table as a whole.
const WITHOUT_ITEMS: &str = r#"version = 2

[[table]]
file = "facts.csv"
patient = "patient_id"
confirmed-by = "Lin"
columns = [
    { name = "patient_id", kind = "patient-id", key = "patient", confirmed-by = "Lin" },
    { name = "concept", type = "category", known-as = "chart", confirmed-by = "Lin" },
    { name = "nval", type = "number", known-as = "chart", confirmed-by = "Lin" },
    { name = "flag", type = "category", known-as = "chart", confirmed-by = "Lin" },
]
"#;

fn write(export: &Export, items: &[&str]) {
    let rows = (0..PATIENTS).flat_map(|n| {
        items.iter().map(move |item| {
            format!("{},{item},{},{}", patient(n), value(item, n), ["H", "L"][n % 2])
        })
    });
    export.write("facts", "patient_id,concept,nval,flag", rows);
}

fn confirmed(plan: &str, items: &[&str]) -> Export {
    let mut export = Export::new(plan);
    write(&export, items);
    export.confirm(&[]);
    export
}

fn released(export: &Export, item: &str) -> Vec<String> {
    let rows = export.rows("facts.csv").into_iter().filter(|row| row["concept"] == item);
    rows.map(|row| row["nval"].clone()).filter(|value| !value.is_empty()).collect()
}

fn source(item: &str) -> Vec<String> {
    (0..PATIENTS).map(|n| value(item, n)).collect()
}

#[test]
fn an_item_that_is_a_birth_date_keeps_only_its_year() {
    let export = confirmed(HARBOR, &["DEM:birth", "pulse"]);
    export.release();
    assert_eq!(
        released(&export, "DEM:birth"),
        Vec::from_iter((1950..1990).map(|it| it.to_string()))
    );
    assert_eq!(released(&export, "pulse"), source("pulse"));
}

#[test]
fn an_identifying_item_is_withheld_from_drafts_and_under_dictionaries_without_items() {
    for dictionary in [WITHOUT_ITEMS, "version = 2"] {
        let mut export = Export::new(HARBOR);
        write(&export, &["DEM:birth", "pulse"]);
        export.dictionary = Schema::from_toml(dictionary).unwrap();
        assert!(export.release().contains("facts.nval[DEM:birth]"));
        assert!(released(&export, "DEM:birth").is_empty());
        assert_eq!(released(&export, "pulse"), source("pulse"));
    }
}

#[test]
fn a_new_item_is_withheld_until_it_is_confirmed() {
    let mut export = confirmed(LIMITED, &["pulse", "weight"]);
    export.release();
    write(&export, &["pulse", "weight", "Q7"]);

    // The study's record remembers the items, too.
    for dictionary in [Schema::default(), export.dictionary.clone()] {
        export.dictionary = dictionary;
        assert!(export.release().contains("facts.nval[Q7]"));
        assert!(released(&export, "Q7").is_empty() && released(&export, "").is_empty());
        assert_eq!(released(&export, "weight"), source("weight"));
    }

    assert_eq!(export.sheet().entry("facts.nval[Q7]").unwrap().status, Status::New);
    export.confirm(&[]);
    export.release();
    assert_eq!(released(&export, "Q7"), source("Q7"));
}

#[test]
fn a_removed_test_leaves_neither_its_name_nor_its_flag() {
    let mut export = confirmed(LIMITED, &["pulse", "viral load"]);
    export.confirm(&[("facts.nval[viral load]", "remove")]);
    export.release();
    let mut rows = export.rows("facts.csv");
    rows.retain(|row| row["concept"] != "pulse");
    assert_eq!(rows.len(), PATIENTS);
    assert!(["concept", "nval", "flag"].iter().all(|it| distinct(&rows, it) == [""].into()));
}

#[test]
fn no_item_leaves_in_a_column_that_the_steward_or_the_plan_removes() {
    let mut removed = confirmed(LIMITED, &["DEM:birth", "pulse"]);
    removed.confirm(&[("facts.nval", "remove")]);
    let mut ruled = confirmed(LIMITED, &["DEM:birth", "pulse"]);
    let rule = "[[rule]]\nmatch = { column = \"nval\" }\naction = \"redact\"\n\n[[rule]]";
    ruled.plan = ruled.plan.replacen("[[rule]]", rule, 1);
    for export in [removed, ruled] {
        export.release();
        assert_eq!(distinct(&export.rows("facts.csv"), "nval"), [""].into());
    }
}

#[test]
fn values_are_withheld_when_the_column_of_their_items_is_gone() {
    let export = confirmed(LIMITED, &["DEM:birth", "pulse"]);
    let rows = (0..PATIENTS).map(|n| format!("{},{},H", patient(n), value("DEM:birth", n)));
    export.write("facts", "patient_id,nval,flag", rows);
    assert!(export.release().contains("facts.nval"));
    assert_eq!(distinct(&export.rows("facts.csv"), "nval"), [""].into());
}

#[test]
fn an_item_with_mixed_values_loses_only_those_that_identify() {
    let export = confirmed(HARBOR, &["pulse", "remark"]);
    export.release();
    let mut expected = source("remark");
    expected.remove(3);
    assert_eq!(released(&export, "remark"), expected);
}

#[test]
fn codes_that_state_an_age_are_recoded_and_diagnoses_stay() {
    let mut export = Export::new(COHORT);
    let rows = (0..60).flat_map(|n| {
        [format!("AGE:{}", 20 + n), format!("ICD10:J4{}", n % 3)]
            .map(|code| format!("{},{code}", patient(n)))
    });
    export.write("facts", "patient_id,concept", rows);
    export.confirm(&[("facts.concept", "code,chart")]);
    export.release();
    let rows = export.rows("facts.csv");
    let count = |code: &str| rows.iter().filter(|row| row["concept"] == code).count();
    let ages =
        Vec::from_iter(distinct(&rows, "concept").into_iter().filter(|it| it.starts_with("AGE:")));
    assert!(ages.len() > 3 && ages.into_iter().all(|age| count(age) >= 5));
    assert_eq!(count("ICD10:J40"), 20);
}

#[test]
fn thousands_of_items_are_confirmed_in_a_few_groups() {
    let mut export = Export::new(LIMITED);
    let row = |n: usize| {
        format!("{},{}:{},{}.5", patient(n % 50), ["LAB", "OBS"][n % 2], n % 2000, n % 97)
    };
    export.write("facts", "patient_id,concept,nval", (0..4000).map(row));
    assert_eq!(export.sheet().entries().count(), 5);
    export.confirm(&[]);
    let new = format!("{},LAB:9999,4.5", patient(1));
    export.write("facts", "patient_id,concept,nval", (0..4000).map(row).chain([new]));
    assert!(export.release().contains("facts.nval[LAB:9999]"));
    assert_eq!(export.rows("facts.csv").iter().filter(|row| row["nval"].is_empty()).count(), 1);
}

#[test]
fn a_typed_column_gets_the_labels_of_its_items() {
    let mut export = Export::new(HARBOR);
    Table::new("facts", 80)
        .with("patient_id", |row| patient(row / 2))
        .with("item", |row| ["age", "pulse"][row % 2])
        .with("value", |row| 95 - row / 2)
        .write_parquet(&export.path("in"));
    export.confirm(&[]);
    export.release();
    let rows = export.rows("facts.parquet");
    assert_eq!([0, 1, 78].map(|row| &*rows[row]["value"]), ["90+", "95", "56"]);
}

#[test]
fn labels_in_items_are_compared_with_an_earlier_release() {
    let mut export = confirmed(COHORT, &["DEM:birth", "pulse"]);
    export.release_once();
    let first = released(&export, "DEM:birth");
    std::fs::rename(export.path("out"), export.path("first")).unwrap();
    export.earlier = vec![export.path("first")];
    let compared = export.release_once().released.receipt.earlier.unwrap();
    assert_eq!((compared.releases[0].tied, compared.joined.below), (PATIENTS as u64, 0));
    assert_eq!(released(&export, "DEM:birth"), first);
}

#[test]
fn the_supplemental_qualifiers_of_a_trial_are_items() {
    let mut export = Export::new(HARBOR);
    let rows = (0..PATIENTS).flat_map(|n| {
        [format!("RANDDT,Randomised,{}", value("DEM:birth", n)), "SAFETY,Safety set,Y".to_owned()]
            .map(|item| format!("S1,DM,{},,,{item},CRF,", patient(n)))
    });
    export.write(
        "suppdm",
        "STUDYID,RDOMAIN,USUBJID,IDVAR,IDVARVAL,QNAM,QLABEL,QVAL,QORIG,QEVAL",
        rows,
    );
    export.confirm(&[]);
    export.release();
    let rows = export.rows("suppdm.csv");
    assert_eq!([&rows[0]["QVAL"], &rows[1]["QVAL"]], ["1950", "Y"]);
}

#[test]
fn without_a_list_an_item_that_the_first_delivery_lacked_is_withheld() {
    let older = Schema::from_toml(WITHOUT_ITEMS).unwrap();
    let mut export = Export::new(HARBOR);
    export.dictionary = older.clone();
    write(&export, &["weight", "pulse"]);
    assert!(export.sheet().is_confirmed() && !export.release().contains("withheld"));

    write(&export, &["weight", "pulse", "Q7"]);
    for dictionary in [Schema::default(), older] {
        export.dictionary = dictionary;
        assert!(export.release().contains("--where 'facts.concept=items(nval)'"));
        assert!(released(&export, "Q7").is_empty());
        assert_eq!(released(&export, "pulse"), source("pulse"));
    }
    export.confirm(&[]);
    export.release();
    assert_eq!(released(&export, "Q7"), source("Q7"));
}

#[test]
fn a_new_unmapped_item_of_omop_is_withheld_until_it_is_confirmed() {
    fn deliver(export: &Export, items: usize) -> usize {
        let rows = (0..items * PATIENTS).map(|row| {
            let (concept, code) = [(3_025_315, "wt"), (0, "q1"), (0, "q2")][row / PATIENTS];
            format!("{},{},{concept},{},{code}", 5000 + row, 700 + row % PATIENTS, value(code, row))
        });
        let header = "observation_id,person_id,observation_concept_id,value_as_number,\
                      observation_source_value";
        export.write("observation", header, rows);
        export.release();
        let rows = export.rows("observation.csv");
        assert!(!distinct(&rows, "observation_concept_id").contains(""));
        rows.iter().filter(|row| !row["value_as_number"].is_empty()).count() / PATIENTS
    }
    let mut export = Export::new(LIMITED);
    assert_eq!([deliver(&export, 2), deliver(&export, 3)], [2, 2]);
    export.confirm(&[("observation.value_as_number[q2]", "keep")]);
    assert_eq!(deliver(&export, 3), 3);
}
