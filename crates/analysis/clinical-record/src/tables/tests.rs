//! Rows of confirmed tables, as the steward's preview words them.

use medveil_schema::clinical::{ClinicalRole, EntryType, RowStatus};
use medveil_schema::{Column, KnownAs, Schema, Table};

use super::{PatientPreview, set_codes, set_parent};
use crate::State;

/// A confirmed table whose headers are their own roles.
fn table(name: &str, entries: &str, headers: &str) -> Table {
    let mut table = Table::default();
    (table.file, table.entries) = (format!("{name}.csv"), EntryType::from_name(entries));
    table.confirmed_by = Some("Lin".into());
    for header in headers.split(' ') {
        let mut column = Column::default();
        (column.name, column.confirmed_by) = (header.into(), Some("Lin".into()));
        column.clinical_role = Some(ClinicalRole::from_name(header).into_iter().collect());
        column.known_as = Some(KnownAs::Chart);
        table.columns.push(column);
    }
    table
}

/// Each line after the title of its section. Rows are in the order of the tables' names.
fn page(dictionary: &Schema, rows: &[&str]) -> String {
    let tables = dictionary.tables().iter().zip(rows).map(|(model, rows)| {
        let rows = rows.split(' ').map(|row| row.split(',').map(str::to_owned).collect());
        (model.clone(), rows.collect())
    });
    let mut text = String::new();
    for section in PatientPreview::new(&Vec::from_iter(tables)).sections {
        for line in section.lines {
            text.extend([section.title.en.as_str(), ": ", &line.en, "\n"]);
        }
    }
    text
}

#[track_caller]
fn assert_has(page: &str, lines: &[&str]) {
    for line in lines {
        assert!(page.contains(line), "no `{line}` in\n{page}");
    }
}

fn laboratory(reports: &str) -> Schema {
    let dictionary = Schema::new(vec![
        table("reports", reports, "no date specimen zt"),
        table("results", "result", "no item-name value unit"),
    ]);
    let dictionary = set_parent(&dictionary, "results.no", Some("reports.no")).unwrap();
    set_codes(&dictionary, "reports.zt", &[("1", "final"), ("0", "cancelled")]).unwrap()
}

#[test]
fn a_result_has_the_state_time_and_specimen_of_its_report() {
    let reports =
        "a,2025-01-01,serum,1 b,2025-01-02,serum,1 c,2025-01-03,serum,0 d,2025-01-04,urine,1";
    let page =
        page(&laboratory("report"), &[reports, "a,Ca,2.9,mM b,Ca,3.4,mM c,Ca,2.2,mM d,Ca,7,mM"]);
    assert_has(
        &page,
        &[
            "Results: 2025-01-04 Ca 7 mM; latest; final; specimen urine",
            "Results: 2025-01-02 Ca 3.4 mM; latest",
            "Results: 2025-01-01 Ca 2.9 mM; final",
            "not facts: 2025-01-03 Ca 2.2 mM; cancelled",
        ],
    );
}

#[test]
fn a_new_status_or_a_missing_or_doubled_report_is_never_a_fact() {
    let reports =
        "a,2025-01-01,serum,5 b,2025-01-02,serum, c,2025-01-03,serum,0 c,2025-01-03,serum,1";
    let page = page(&laboratory("report"), &[reports, "a,Ca,1, b,Ca,2, c,Ca,3, d,Ca,4, ,Ca,5,"]);
    assert_has(&page, &["“5” is not understood", "status is empty", "Several", "was not found"]);
    assert!((1..=5).all(|value| page.contains(&format!("Ca {value}; unclear"))), "{page}");
}

#[test]
fn a_table_stays_plain_while_anything_that_could_void_a_row_is_unknown() {
    let faults: [fn(&mut Table); 5] = [
        |reports| reports.entries = None,
        |reports| reports.confirmed_by = None,
        |reports| reports.columns[2].confirmed_by = None,
        |reports| reports.columns[3].name = "state".into(),
        |reports| reports.belongs_to = [("no".into(), "results.no".into())].into(),
    ];
    for fault in faults {
        let mut tables = laboratory("report").tables().to_vec();
        fault(&mut tables[0]);
        let page = page(&Schema::new(tables), &["a,2025-01-01,serum,1", "a,Ca,2.9,mM"]);
        assert!(
            page.contains("results: it belongs to `reports`") && !page.contains("Ca"),
            "{page}"
        );
    }
}

#[test]
fn a_code_tells_drugs_from_allergies_and_a_new_one_stays_in_the_table() {
    let dictionary = Schema::new(vec![table("list", "mixed", "lb item-name")]);
    let codes = [("1", "allergy"), ("2", "medication")];
    let page =
        page(&set_codes(&dictionary, "list.lb", &codes).unwrap(), &["1,latex 2,heparin 3,stent"]);
    assert_has(&page, &["Allergies: latex", "Medication: heparin", "another section: 1"]);
}

#[test]
fn a_skin_test_stands_with_the_allergies_unless_it_is_negative() {
    let dictionary = Schema::new(vec![table("orders", "medication", "item-name skin-test status")]);
    let rows = "A,阳性(++),已停止 B,(-),active C,±,active D,+,cancelled PPD,+,done F,,active";
    let page = page(&dictionary, &[rows]);
    assert_has(
        &page,
        &["Allergies: A; positive", "Allergies: C; unclear", "Allergies: D; unclear"],
    );
    assert_eq!(page.matches("Allergies").count(), 3, "{page}");
}

#[test]
fn no_isolate_replaces_another() {
    let dictionary = Schema::new(vec![table("ast", "result", "date organism item-name value")]);
    let page = page(&dictionary, &["2025-01-01,E.coli,AMK,64 2025-01-05,E.coli,AMK,2"]);
    assert_eq!(page.matches("latest").count(), 2, "{page}");
}

#[test]
fn codes_and_parents_survive_the_file_and_wrong_ones_are_refused() {
    let dictionary = laboratory("context");
    assert_eq!(Schema::from_toml(&dictionary.to_toml()).unwrap(), dictionary);
    assert!(set_codes(&dictionary, "reports.zt", &[("1", "fine")]).is_err());
    assert!(set_codes(&dictionary, "reports.zt", &[("1", "final"), ("1", "cancelled")]).is_err());
    assert!(set_parent(&dictionary, "results.no", Some("orders.no")).is_err());
    for status in RowStatus::ALL {
        assert_eq!(State::from_code(status.name()).is_none(), *status == RowStatus::Valid);
    }
}
