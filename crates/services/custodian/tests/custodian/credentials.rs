//! A credential signs only what the hospital's tables state as a fact.

use medveil_custodian::credential_records::{Columns, Found};
use medveil_schema::clinical::{CodeMeaning, RowStatus};
use medveil_schema::{Schema, Table};

use crate::dictionaries::job;

/// The patients with a record, and the number of rows that were left out.
fn signed(table: &str, dictionary: &Schema) -> (String, usize) {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("rows.csv"), table).unwrap();
    let mut named = Columns { subject: Some("id".into()), ..Columns::default() };
    named.code = vec!["icd".into()];
    if table.contains("hba1c") {
        named.measure = vec![("hba1c".into(), "%".into())];
    }
    let inputs = [folder.path().into()];
    let found = Found::read_described(&inputs, dictionary, &named, &|_| true, &job()).unwrap();
    let patients = found.records.iter().filter(|(_, records)| !records.is_empty());
    (patients.map(|(patient, _)| patient.as_str()).collect(), found.doubted)
}

#[test]
fn suspected_and_retracted_diagnoses_are_not_signed() {
    for table in [
        "id,icd,verification_status\na,E11,confirmed\nb,E11,Ruled out\nc,E11,provisional\nd,I10,\n",
        "id,icd,诊断状态,出院状态\na,E11,确诊,好转\nb,E11,疑似,好转\nc,E11,已作废,\nd,I10,,治愈\n",
        "id,icd,诊断名称\na,E11,2型糖尿病\nb,E11,2型糖尿病？\nc,E11,糖尿病待排\nd,I10,高血压\n",
        "id,icd,是否疑诊\na,E11,0\nb,E11,1\nc,E11,是\nd,I10,否\n",
        "id,icd\na,E11\nb,E11.9?\nc,E11 (suspected)\nd,I10\n",
    ] {
        assert_eq!(signed(table, &Schema::default()), ("ad".into(), 2), "{table}");
    }
}

#[test]
fn a_result_outlasts_a_suspicion_but_not_a_cancellation() {
    let table = "id,icd,hba1c,status\na,E11?,7.1,final\nb,E11,7.2,entered in error\n";
    assert_eq!(signed(table, &Schema::default()), ("a".into(), 2));
}

#[test]
fn a_status_code_counts_as_the_dictionary_explains_it() {
    let codes = [("1", RowStatus::Valid), ("9", RowStatus::Cancelled)];
    let codes = codes.map(|(code, status)| (code.to_owned(), CodeMeaning::Status(status)));
    let mut table = Table { file: "rows.csv".into(), ..Table::default() };
    table.codes.insert("zt".into(), codes.into());
    let dictionary = Schema::new(vec![table]);
    assert_eq!(signed("id,icd,zt\na,E11,1\nb,E11,9\nc,E11,5\n", &dictionary), ("a".into(), 2));
}
