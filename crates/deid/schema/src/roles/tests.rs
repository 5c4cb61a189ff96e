use super::*;
use crate::{Schema, SchemaError};

fn by_header(name: &str) -> ColumnRoles {
    ColumnRoles::for_header(name, None, true)
}

fn parse(columns: &str) -> Result<Schema, SchemaError> {
    Schema::from_toml(&format!("version = 2\n[[table]]\nfile = 'stays.csv'\ncolumns = [{columns}]"))
}

fn roles(columns: &str) -> Vec<ColumnRoles> {
    ColumnRoles::for_table(&parse(columns).unwrap().with_proposed_roles().tables()[0], true)
}

#[test]
fn code_versions_and_names_are_no_series() {
    let are_siblings = |a, b| by_header(a).is_sibling(&by_header(b));
    assert!(are_siblings("ICD10_2", "ICD10_3") && are_siblings("C06x01C", "C06x02C"));
    assert!(!are_siblings("icd9_code", "icd10_code") && !are_siblings("C06x01C", "C07x01N"));
}

#[test]
fn counts_are_told_from_codes() {
    let is_count = |name| by_header(name).has(Role::DiagnosisCount);
    assert!(["number_diagnoses", "NDX", "dx_count", "诊断个数"].into_iter().all(is_count));
    assert!(!["dx", "diagnosis_code", "num_medications"].into_iter().any(is_count));
}

#[test]
fn header_of_a_confirmed_column_means_nothing() {
    let entry = |name| format!("{{ name = '{name}', known-as = 'chart', confirmed-by = 'S' }}");
    assert_eq!(roles(&entry("los")), roles(&entry("score")));
    assert_eq!(roles("{ name = 'los' }")[0].known_as, KnownAs::Visit);
}

#[test]
fn corrected_kind_outweighs_the_proposal_beside_it() {
    let found = roles("{ name = 'q7', kind = 'sex', known-as = 'chart' }");
    assert_eq!(found[0].known_as, KnownAs::Demographic);
}

#[test]
fn two_dates_that_a_visitor_knows_form_a_stay() {
    let date = |name| format!("{{ name = '{name}', kind = 'event-date', known-as = 'visit' }},");
    let found = roles(&["d1", "d2"].map(date).concat());
    assert!(found[0].has(Role::StayStart) && found[1].has(Role::StayEnd));
}

#[test]
fn confirmed_content_must_say_who_could_know_it() {
    let error = parse("{ name = 'nights', type = 'number', confirmed-by = 'S' }").unwrap_err();
    assert!(error.to_string().contains("`stays.nights` is confirmed"), "{error}");
    assert!(parse("{ name = 'q7', kind = 'sex', confirmed-by = 'S' }").is_ok());
}

#[test]
fn written_draft_gives_the_same_roles() {
    let columns = "{ name = 'los' }, { name = 'adm_dx_1', kind = 'diagnosis-code' }";
    let draft = parse(columns).unwrap().with_proposed_roles();
    assert_eq!(Schema::from_toml(&draft.to_toml()).unwrap().with_proposed_roles(), draft);
}
