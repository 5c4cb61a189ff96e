//! A variable within a column is protected like a column of its own.

use medveil_custodian::audit::Fault;
use medveil_custodian::credential_records::{Columns, Found};
use medveil_custodian::source_check::check_numbers;
use medveil_decisions::Decision;
use medveil_deid_core::plan::builtin;
use medveil_facts::{Day, Record};
use medveil_jobs::{Query, SCHEMA_FILE};
use medveil_ledger::vocabulary::DataClass::{self, *};
use medveil_schema::Schema;
use serde_json::json;

use crate::challenge::audited;
use crate::cheat::cheated;
use crate::dictionaries::{Export, PLAN, file, job, listed_classes, released};
use crate::world::World;

const PATIENT: &str = "name = 'patient_id', type = 'code', kind = 'patient-id', key = 'patient'";

/// A confirmed table of observations, whose `entries` semicolons separate.
fn export(table: (String, String), entries: &str) -> Export {
    let lines = [PATIENT].into_iter().chain(entries.trim().split(';')).map(|entry| {
        let classes = if entry.contains("data-class") { "" } else { ", data-class = []" };
        let is_known = entry.contains("kind") && !entry.contains("event-date");
        let known_as = if is_known { "" } else { ", known-as = 'chart'" };
        format!("{{ {}{classes}{known_as}, confirmed-by = 'Li' }},\n", entry.replace('\n', " "))
    });
    let text = format!(
        "version = 3\n[[table]]\nfile = '{}'\npatient = 'patient_id'\nconfirmed-by = 'Li'
         data-class = ['observations']\ncolumns = [{}]",
        table.0,
        String::from_iter(lines)
    );
    Export { files: vec![table], dictionary: Schema::from_toml(&text).unwrap() }
}

/// A long table, in which `T7` is a restricted test, `T8` is removed, and `T9` is the birth date.
pub fn long(more: &str) -> Export {
    let table = file("facts.csv", "patient_id,day,item,value,extra", |n| {
        let start = format!("@,2025-08-{n:02}");
        let extra = r#""{""arm"":""left"",""q"":""carrier""}""#;
        let more = more.replace('@', &start);
        format!(
            "{start},T1,7.{n:02},{extra}\n{start},T7,reactive,\n{start},T8,trace,\n\
             {start},T9,19{}-03-{n:02},\n{more}",
            50 + n
        )
    });
    let entries = "
        name = 'day', type = 'date', kind = 'event-date', clinical-role = ['date'];
        name = 'item', type = 'code', notation = 'items(value)', clinical-role = ['item-code'];
        name = 'value', kind = 'laboratory-value', of = 'item', clinical-role = ['value'];
        name = 'extra', type = 'category';
        name = 'tests', type = 'number', place = 'item(value, item, T1)';
        name = 'screen', type = 'category', place = 'item(value, item, T7)',
            data-class = ['restricted'];
        name = 'drugs', type = 'category', place = 'item(value, item, T8)', remove = true;
        name = 'born', type = 'date', kind = 'birth-date', place = 'item(value, item, T9)',
            data-class = ['demographics'];
        name = 'arm', type = 'category', place = 'json(extra, arm)';
        name = 'q', type = 'category', place = 'json(extra, q)', data-class = ['genomics']";
    export(table, entries)
}

fn births_in_parts() -> Export {
    let table = file("people.csv", "patient_id,y,m,d,score", |n| {
        format!("@,{},{},{n},{}\n", 1950 + n, 1 + n % 12, n % 3)
    });
    let entries = "
        name = 'y', type = 'year', kind = 'birth-date';
        name = 'm', type = 'date-part', kind = 'birth-date';
        name = 'd', type = 'date-part', kind = 'birth-date';
        name = 'score', type = 'number';
        name = 'born', type = 'date', kind = 'birth-date', place = 'date(y, m, d)'";
    export(table, entries)
}

#[track_caller]
fn assert_shows(text: &str, shown: &[&str], hidden: &[&str]) {
    assert!(shown.iter().all(|part| text.contains(part)), "{text}");
    assert!(!hidden.iter().any(|part| text.contains(part)), "{text}");
}

fn release_text(export: &Export, plan: &str, granted: &[DataClass]) -> String {
    let world = World { has_steward: false, ..export.hospital_under(plan) };
    json!(released(&world, export, granted)).to_string()
}

/// The values that a query at the hospital reads for a variable, or why it reads none.
fn queried(export: &Export, variable: &str) -> String {
    let (folder, table) = (export.folder(), &export.files[0].0);
    std::fs::write(folder.path().join(SCHEMA_FILE), export.dictionary.to_toml()).unwrap();
    let text = format!(
        "title = 't'\nkind = 'table'\nfrom = '{table}'\nby = [{{ column = '{variable}' }}]"
    );
    match Query::parse(&text).unwrap().read(&[folder.path().into()], &job()) {
        Ok(records) => records.tables[0].column(variable).unwrap().labels.join("|"),
        Err(error) => error.to_string(),
    }
}

/// The records of the first patient, for a credential.
fn signed(export: &Export, measure: &str) -> Vec<Record> {
    let (folder, mut named) = (export.folder(), Columns::default());
    named.measure.push((measure.into(), "g".into()));
    let inputs = [folder.path().into()];
    let found = Found::read_described(&inputs, &export.dictionary, &named, &|_| true, &job());
    Vec::from_iter(found.unwrap().records.pop_first().unwrap().1)
}

#[test]
fn a_variable_that_is_removed_or_not_granted_does_not_leave_in_its_column() {
    let export = long("");
    assert!(listed_classes(&export.hospital()).contains(&Some([Observations, Genomics].into())));
    let hidden = ["trace", "T8", "1951", "reactive", "T7", "carrier"];
    assert_shows(&release_text(&export, PLAN, &[Observations]), &["T1,7.01", "left"], &hidden);
    assert_shows(&release_text(&export, PLAN, DataClass::ALL), &hidden[3..], &hidden[..3]);
}

#[test]
fn an_item_that_nobody_has_confirmed_is_withheld() {
    let text = release_text(&long("@,T5,44.4,\n"), PLAN, DataClass::ALL);
    assert_shows(&text, &["7.01"], &["44.4"]);
}

#[test]
fn a_new_item_or_family_is_in_no_referral_query_or_mapping() {
    let export = long("@,T5,44.4,\n@,ZIP:02139,,\n@,SEEN,,\n");
    let view = export.referral();
    assert_shows(&json!(view.entries).to_string(), &["7.01", "SEEN"], &["44.4", "T5", "02139"]);
    assert_eq!(view.unshown, 2);
    assert_shows(&export.mapped().unwrap()["measurement"], &["7.01"], &["44.4", "T5", "02139"]);
    assert_eq!(queried(&export, "item"), "T1|T7|T9|SEEN");
    assert_shows(&queried(&export, "value"), &["7.01"], &["44.4", "trace"]);
}

#[test]
fn a_new_column_is_in_no_referral_and_no_query() {
    let table = file("labs.csv", "patient_id,glucose,urea", |n| format!("@,5.{n:02},44.{n}\n"));
    let export = export(table, "name = 'glucose', type = 'number'");
    assert_shows(&json!(export.referral()).to_string(), &["5.01", "labs.urea"], &["44.1"]);
    assert_shows(&queried(&export, "urea"), &["medveil review"], &["44.1"]);
}

#[test]
fn a_query_names_a_variable_like_a_column() {
    assert_shows(&queried(&long(""), "tests"), &["7.01", "7.20"], &["reactive", "1951"]);
    assert_eq!(queried(&long(""), "arm"), "left|");
    assert_shows(&queried(&births_in_parts(), "born"), &["1951-02-01"], &[]);
    assert_shows(&queried(&long(""), "drugs"), &["`drugs`"], &["trace"]);
    assert_shows(&queried(&long(""), "extra"), &["single field"], &["left"]);

    let years = file("people.csv", "patient_id,y", |n| format!("@,{}\n", 150 + n).repeat(300));
    let entry = "name = 'y', type = 'year', kind = 'birth-date', notation = 'offset(1800)'";
    assert_shows(&queried(&export(years, entry), "y"), &["1951|1952", "1969|1970"], &[]);
}

#[test]
fn a_query_stops_if_the_column_that_names_the_items_is_lost() {
    let mut export = long("");
    export.files[0].1 = export.files[0].1.replacen("item", "concept", 1);
    assert_shows(&queried(&export, "value"), &["`item`"], &["trace"]);
}

#[test]
fn a_credential_reads_a_part_of_a_cell_and_a_date_in_parts() {
    let table = file("vitals.csv", "patient_id,y,m,d,bp", |n| format!("@,2024,3,{n},120/80\n"));
    let entries = "
        name = 'y', type = 'year', kind = 'event-date';
        name = 'm', type = 'date-part', kind = 'event-date';
        name = 'd', type = 'date-part', kind = 'event-date';
        name = 'bp', type = 'code';
        name = 'seen', type = 'date', kind = 'event-date', place = 'date(y, m, d)';
        name = 'low', type = 'number', place = 'part(bp, /, 2)'";
    let expected = Record::result("low", "g", "80", Day::new(2024, 3, 1).unwrap());
    assert!(signed(&export(table, entries), "low") == [expected.unwrap()]);
}

#[test]
fn a_credential_takes_the_decimal_mark_from_the_dictionary_unless_the_export_contradicts_it() {
    let cases =
        [("comma", "2", Some("1.25")), ("point", "2", Some("1250")), ("point", "2,5", None)];
    for (mark, others, expected) in cases {
        let cell = |n| format!("@,\"{}\"\n", if n == 1 { "1,250" } else { others });
        let entry = format!("name = 'mass', type = 'number', notation = 'decimal({mark})'");
        let export = export(file("labs.csv", "patient_id,mass", cell), &entry);
        let expected = expected.and_then(|it| Record::result("mass", "g", it, Day::UNKNOWN));
        assert!(signed(&export, "mass") == Vec::from_iter(expected), "{mark} {others}");
    }
}

#[test]
fn recoded_variables_pass_their_audit() {
    let years = file("people.csv", "patient_id,y,score", |n| format!("@,{},{}\n", 150 + n, n % 3));
    let with_offset = "
        name = 'y', type = 'year', kind = 'birth-date', notation = 'offset(1800)';
        name = 'score', type = 'number'";
    let codes = file("facts.csv", "patient_id,code", |n| format!("@,AGE:{}\n@,LAB:1\n", 40 + n));
    let in_codes = "
        name = 'code', type = 'code';
        name = 'age', type = 'number', kind = 'age', place = 'suffix(code, AGE:)'";
    for (export, label, exact) in [
        (long(""), "T9,19", "1951"),
        (births_in_parts(), "1953,,,", "1951"),
        (export(years, with_offset), "153,", "151"),
        (export(codes, in_codes), "AGE:", "AGE:41\""),
    ] {
        let plan = builtin::text("research-cohort").unwrap();
        let text = release_text(&export, plan, &[Demographics, Observations]);
        assert_shows(&text, &[label], &[exact]);
    }
}

#[test]
fn a_false_label_or_a_day_beside_a_label_fails_the_audit() {
    for (old, new, fault) in [(",19", ",soon", Fault::Label), (",,,", ",,27,", Fault::Value)] {
        let world = births_in_parts().hospital_under(builtin::text("research-cohort").unwrap());
        let (world, request) = cheated(world.consenting(1..=20), "people.csv", move |output, _| {
            output.lines.iter_mut().for_each(|line| *line = line.replace(old, new));

            // The label of a variable is also a decision, which the custodian changes alike.
            for decision in output.decisions.as_mut().unwrap().records.values_mut().flatten() {
                if let Decision::Labelled { label, .. } = decision {
                    *label = format!(",{label}").replace(old, new).split_off(1);
                }
            }
        });
        let findings = audited(&world, request, 20).findings;
        assert!(findings.iter().any(|finding| finding.fault == fault), "{findings:?}");
    }
}

#[test]
fn a_household_shares_its_shift_and_passes_its_audit() {
    let table = file("visits.csv", "patient_id,home,day", |n| {
        format!("@,H{0:04},2025-{0:02}-11\n", n.div_ceil(2))
    });
    let entries = "
        name = 'home', type = 'code', kind = 'unique-id', roles = ['group'];
        name = 'day', type = 'date', kind = 'event-date'";
    let export = export(table, entries);
    let world = export.hospital_under(builtin::text("research-cohort").unwrap());
    assert_eq!(released(&world, &export, DataClass::ALL)[0].len(), 10);
}

#[test]
fn a_referral_withholds_variables_and_knows_the_patient_by_them() {
    let view = long("").referral();
    assert_eq!(view.patient.birth_date.as_deref(), Some("1951-03-01"));
    let hidden = ["trace", "T8", "1951", "reactive", "T7", "carrier"];
    assert_shows(&json!(view.entries).to_string(), &["7.01", "left"], &hidden);
}

#[test]
fn a_mapping_reads_a_variable_by_its_name_and_not_as_a_result() {
    let tables = long("").mapped().unwrap();
    assert_shows(&tables["person"], &["1951"], &[]);
    assert_shows(&tables["measurement"], &["7.01"], &["1951", "trace", "T8"]);
}

#[test]
fn a_patient_who_is_not_one_cell_is_refused_with_the_cause() {
    for (setting, cause) in [
        ("place = 'file()'", "file's name"),
        ("place = 'part(key, _, 1)'", "not one whole cell"),
        ("notation = 'within(key)'", "not one whole cell"),
    ] {
        let table = file("facts.csv", "patient_id,key", |n| format!("@,S{n}_1\n"));
        let text = format!(
            "version = 3\n[[table]]\nfile = 'facts.csv'\npatient = 'patient_id'
             columns = [{{ name = 'key', type = 'code' }}, {{ {PATIENT}, {setting} }}]"
        );
        let export = Export { files: vec![table], dictionary: Schema::from_toml(&text).unwrap() };
        let world = World { has_steward: false, ..export.hospital() };
        assert_eq!(world.keeper().turn().unwrap().faulty.len(), 1);
        let settings = world.settings();
        let checked = check_numbers(&settings, &settings.datasets[0], &Default::default());
        assert_shows(&checked.err().unwrap().to_string(), &[cause], &[]);
    }
}
