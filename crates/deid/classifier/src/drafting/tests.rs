use medveil_schema::clinical::ClinicalRole::{ItemName, Unit, Value};
use medveil_schema::clinical::VariableClass::{Observations, Restricted};
use medveil_schema::model::Schema;

use super::*;

fn labs(more: &str) -> Schema {
    let text = format!(
        "version = 2\n[[table]]\nfile = 'labs.csv'\npatient = 'mrn'\nconfirmed-by = 'Li'
         columns = [
             {{ name = 'mrn', type = 'code', kind = 'medical-record-number' {more} }},
             {{ name = 'item', type = 'category', known-as = 'chart' {more} }},
             {{ name = 'value', type = 'number', kind = 'laboratory-value' {more} }},
             {{ name = 'unit', type = 'category', known-as = 'chart' {more} }},
             {{ name = 'TPPA', type = 'category', known-as = 'chart' {more} }},
         ]"
    );
    Schema::from_toml(&text).unwrap()
}

#[test]
fn a_proposal_names_the_parts_of_a_result_and_survives_its_file() {
    let proposed = propose_clinical(labs(""));
    let table = &proposed.tables()[0];
    assert_eq!(table.data_class, Some([Observations].into()));
    assert_eq!(table.columns[4].data_class, Some([Restricted].into()));
    for (at, role) in [(1, ItemName), (2, Value), (3, Unit)] {
        assert!(table.columns[at].clinical_role.as_ref().unwrap().contains(&role));
    }
    assert_eq!(Schema::from_toml(&proposed.to_toml()).unwrap(), proposed);
    assert_eq!(propose_clinical(proposed.clone()), proposed);
}

#[test]
fn nothing_is_added_to_what_a_person_has_confirmed() {
    let confirmed = labs(", confirmed-by = 'Li'");
    assert_eq!(propose_clinical(confirmed.clone()), confirmed);
}

#[test]
fn a_stated_role_is_not_drafted_for_another_column() {
    let mut table = labs("").tables()[0].clone();
    table.columns[4].clinical_role = Some([Value].into());
    let roles = clinical_roles(&table, Consumer::Credentials);
    assert_eq!([2, 4].map(|at| roles[at].contains(&Value)), [false, true]);
}
