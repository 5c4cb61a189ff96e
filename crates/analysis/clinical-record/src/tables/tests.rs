//! Rows of confirmed tables, as the steward's preview words them.

use medveil_schema::clinical::{ClinicalRole, EntryType, RowStatus};
use medveil_schema::{Column, KnownAs, Schema, Table};

use super::{PatientPreview, set_codes, set_parent};
use crate::State;

/// A confirmed table whose headers are their own roles, apart from a closing digit.
fn table(name: &str, entries: &str, headers: &str) -> Table {
    let mut table = Table::default();
    (table.file, table.entries) = (format!("{name}.csv"), EntryType::from_name(entries));
    table.confirmed_by = Some("Lin".into());
    for header in headers.split(' ') {
        let mut column = Column::default();
        (column.name, column.confirmed_by) = (header.into(), Some("Lin".into()));
        let role = ClinicalRole::from_name(header.trim_end_matches(char::is_numeric));
        column.clinical_role = Some(role.into_iter().collect());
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

#[test]
fn a_wide_row_has_an_entry_for_each_filled_column() {
    let mut vitals = table("vitals", "result", "date value1 value2");
    vitals.columns[1].unit = Some("kg".into());
    let dictionary = Schema::new(vec![table("dx", "diagnosis", "item-name1 item-name2"), vitals]);
    let page = page(&dictionary, &["gout,asthma", "2025-01-01,70,88 2025-01-02,72,"]);
    assert_has(&page, &["Diagnoses: gout; type item-name1\n", "Diagnoses: asthma"]);
    assert_has(&page, &["value1 72 kg; latest\n", "value1 70 kg\n", "value2 88; latest\n"]);
    assert!(!page.contains("plain"), "{page}");
}

#[test]
fn a_dose_or_a_flag_is_never_shared_among_the_items_of_a_row() {
    let dictionary = Schema::new(vec![
        table("drugs", "medication", "item-name1 item-name2 dose"),
        table("labs", "result", "value1 value2 flag"),
    ]);
    let page = page(&dictionary, &["A,,1 ,B,2 C,D,3", "5,6,H"]);
    assert_has(
        &page,
        &["Medication: A; 1", "Medication: B; 2", "section: 1", "both have the role"],
    );
    assert_eq!(page.lines().count(), 4, "{page}");
}

#[test]
fn a_code_survives_a_spreadsheet_and_a_raised_flag_outweighs_a_normal_one() {
    let dictionary = Schema::new(vec![table("labs", "result", "item-name value flag1 flag2")]);
    let dictionary = set_codes(&dictionary, "labs.flag1", &[("0", "normal")]).unwrap();
    let page = page(&dictionary, &["A,9,0.0,H B,9,0E+00,normal C,9,０, D,9,00,"]);
    assert_has(&page, &["A 9 H;", "B 9 normal;", "C 9 normal;", "D 9 00;"]);
}

#[test]
fn an_isolate_is_named_by_its_report_and_an_undated_row_names_its_visit() {
    for (parent, line) in
        [("report", "2025-01-01 Bile E.coli; latest"), ("visit", "visit Bile, 2025-01-01")]
    {
        let tables =
            vec![table("a", parent, "no date item-name"), table("b", "result", "no organism")];
        let dictionary = set_parent(&Schema::new(tables), "b.no", Some("a.no")).unwrap();
        assert_has(&page(&dictionary, &["x,2025-01-01,Bile", "x,E.coli"]), &[line]);
    }
}
