//! Pooled tables follow OMOP's conventions. The vocabulary is invented.

use std::collections::BTreeMap;

use medveil_deid_core::detect::Language;
use medveil_deid_core::extract::Extract;
use medveil_deid_core::plan::{Plan, builtin};
use medveil_deid_core::study::{MasterKey, Study};
use medveil_omop::{PoolOptions, Site};
use medveil_run::Request;

use crate::{Hospital, job};

const CONCEPTS: &str = "\
concept_id,concept_name,domain_id,vocabulary_id,concept_class_id,standard_concept,concept_code
101,a,Condition,ICD10,Code,,E11.2
102,b,Condition,SNOMED,Finding,S,s2
103,c,Condition,SNOMED,Finding,S,s3
201,d,Observation,ICD10,Code,,Z83.3
202,e,Observation,SNOMED,Finding,S,s4
301,f,Drug,RxNorm,Clinical Drug,S,7001
302,g,Drug,RxNorm,Ingredient,S,7002
401,h,Condition,LOINC,Test,S,718-7
501,i,Unit,UCUM,Unit,S,[U]/L
";
const LINKS: &str = "concept_id_1,concept_id_2,relationship_id,invalid_reason\n\
                     101,102,Maps to,\n101,103,Maps to,\n\
                     201,202,Maps to,\n201,102,Maps to value,\n";

/// Maps a table `facts` by a rule for `table`, releases it, and pools it in `pooled`.
fn pooled(table: &str, lines: &str, facts: &str) -> Hospital {
    let hospital = Hospital::new()
        .file("data/facts.csv", facts)
        .file("athena/CONCEPT.csv", CONCEPTS)
        .file("athena/CONCEPT_RELATIONSHIP.csv", LINKS)
        .file(
            "athena/CONCEPT_ANCESTOR.csv",
            "ancestor_concept_id,descendant_concept_id\n302.0,301\n",
        );
    let rule = format!("[[{table}]]\nfrom = 'facts'\nperson = 'id'\ndate = 'day'\ncode = 'code'\n");
    hospital.map(&(rule + lines)).unwrap();
    let plan = &Plan::from_toml(builtin::text("hipaa-limited-data-set").unwrap()).unwrap();
    let key = &MasterKey::from_bytes([3; 32]);
    let study = Study::new(key, "study", plan.head.suite, None);
    let request = Request {
        inputs: &[hospital.path("out")],
        plan,
        key,
        study: &study.with_extract(Extract::declared(Default::default())),
        folder: None,
        output_leaf_key: [0; 32],
        earlier: &[],
        time: "",
        language: Language::En,
        settled: &BTreeMap::new(),
        trial: None,
    };
    let [release, athena, out] = ["release", "athena", "pooled"].map(|name| hospital.path(name));
    medveil_run::deidentify(&request, &release, false, &job()).unwrap();
    let options = PoolOptions { vocabulary: Some(&athena), ..PoolOptions::default() };
    std::fs::create_dir(&out).unwrap();
    let site = Site::open("north", &release, &job()).unwrap();
    medveil_omop::pool(vec![site], &options, &out, &job()).unwrap();
    hospital
}

fn sorted(hospital: &Hospital, table: &str, columns: &str) -> Vec<String> {
    let mut rows = hospital.columns(&format!("pooled/{table}.csv"), columns);
    rows.sort();
    rows
}

/// The concept and the length of each era. The plan has shifted their dates.
fn eras(hospital: &Hospital, domain: &str) -> Vec<String> {
    let columns = format!("{domain}_concept_id {domain}_era_start_date {domain}_era_end_date");
    let describe = |row: &String| {
        let cells = Vec::from_iter(row.split(','));
        let day = |at: usize| medveil_identifiers::value::date(cells[at]).unwrap().day_number();
        format!("{}: {} days", cells[0], day(2) - day(1))
    };
    sorted(hospital, &format!("{domain}_era"), &columns).iter().map(describe).collect()
}

#[test]
fn a_code_gives_a_row_in_the_table_of_each_of_its_concepts() {
    let facts = "id,day,code\nA1,2024-01-02,E11.2\nA2,2024-01-03,Z83.3\n";
    let hospital = pooled("condition", "system = 'ICD10'", facts);
    let rows = |table, columns| sorted(&hospital, table, columns);
    assert_eq!(rows("condition_occurrence", "condition_concept_id"), ["102", "103"]);
    assert_eq!(eras(&hospital, "condition"), ["102: 1 days", "103: 1 days"]);
    assert_eq!(rows("observation", "observation_concept_id value_as_concept_id"), ["202,102"]);
    assert_eq!(rows("cdm_source", "cdm_version"), ["5.4"]);
}

#[test]
fn exposures_up_to_thirty_days_apart_are_one_era_of_their_ingredient() {
    let facts = "id,day,code,days\nA1,2024-01-02,7001,10\nA1,2024-02-10,7001,5\n\
                 A1,2024-03-16,7002,2\n";
    let hospital = pooled("drug", "system = 'RxNorm'\ndays = 'days'", facts);
    assert_eq!(sorted(&hospital, "drug_exposure", "days_supply"), ["10", "2", "5"]);
    assert_eq!(eras(&hospital, "drug"), ["302: 43 days", "302: 1 days"]);
    assert_eq!(sorted(&hospital, "drug_era", "drug_exposure_count gap_days"), ["1,0", "2,30"]);
}

#[test]
fn a_result_keeps_its_sign_and_never_becomes_a_diagnosis() {
    let facts = "id,day,code,result,unit\nA1,2024-01-02,718-7,negative,\n\
                 A2,2024-01-03,1742-6,<5,u/l\n";
    let hospital =
        pooled("measurement", "system = 'LOINC'\nvalue = 'result'\nunit = 'unit'", facts);
    let columns = "operator_concept_id value_as_number value_as_concept_id unit_concept_id";
    assert_eq!(sorted(&hospital, "measurement", columns), [",,9189,", "4171756,5,,501"]);
    let original = sorted(&hospital, "measurement", "unit_source_concept_id").remove(1);
    assert!(sorted(&hospital, "concept", "concept_id concept_name").contains(&(original + ",u/l")));
    assert!(sorted(&hospital, "condition_occurrence", "person_id").is_empty());
}
