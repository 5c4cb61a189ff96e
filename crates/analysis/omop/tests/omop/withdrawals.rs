//! A linked person whom one hospital has withdrawn is not pooled in part.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::codes::CodeTable;
use medveil_deid_core::detect::Language;
use medveil_deid_core::extract::Extract;
use medveil_deid_core::linked_codes::{KnownBy, LinkedCode};
use medveil_deid_core::plan::{Plan, builtin};
use medveil_deid_core::study::{MasterKey, Study};
use medveil_omop::{PoolOptions, Site};
use medveil_run::Request;

use crate::{Hospital, job};

const LINK: &str = "[[rule]]
match = { column = 'person_id' }
action = { pseudonymize = { linkage = 'consortium' } }

[[rule]]";

/// A hospital whose `release` has these patients, each with one diagnosis.
fn released(people: &[u8], secret: u8) -> Hospital {
    let rows = people.iter().map(|it| format!("A{it},F,1960-02-03,2024-01-02,E11.{it}\n"));
    let table = format!("id,sex,born,day,code\n{}", String::from_iter(rows));
    let hospital = Hospital::empty().file("data/people.csv", &table);
    let rule = "[[condition]]\nfrom = 'people'\nperson = 'id'\ndate = 'day'\ncode = 'code'\n\
                system = 'ICD10'";
    hospital.map(rule).unwrap();

    let text = builtin::text("hipaa-limited-data-set").unwrap().replacen("[[rule]]", LINK, 1);
    let plan = &Plan::from_toml(&text).unwrap();
    let key = MasterKey::from_bytes([secret; 32]);
    let unlinked = Study::new(&key, "study", plan.head.suite, None);
    let codes = people.iter().map(|it| {
        let digest = LinkedCode::digest(&unlinked, &format!("A{it}"));
        (digest, LinkedCode::new(&[*it; 32], KnownBy::Id))
    });
    let key = &key.with_codes(CodeTable::of_linked(codes));
    let study = Study::new(key, "study", plan.head.suite, None);
    let request = Request {
        inputs: &[hospital.path("out")],
        plan,
        key,
        study: &study.with_extract(Extract::declared(Default::default())),
        folder: None,
        output_leaf_key: [secret; 32],
        earlier: &[],
        time: "",
        language: Language::En,
        settled: &BTreeMap::new(),
        trial: None,
    };
    medveil_run::deidentify(&request, &hospital.path("release"), false, &job()).unwrap();
    hospital
}

fn pseudonyms(hospital: &Hospital) -> BTreeSet<String> {
    hospital.columns("release/person.csv", "person_id").into_iter().collect()
}

#[test]
fn a_person_whom_one_site_has_withdrawn_is_left_out_at_all_sites() {
    let north = released(&[1, 2], 3);
    let (before, south) = (released(&[2, 3], 4), released(&[3], 4));
    let withdrawn = &pseudonyms(&before) - &pseudonyms(&south);
    assert!(withdrawn.len() == 1 && withdrawn.is_subset(&pseudonyms(&north)));

    let open = |name, site: &Hospital| Site::open(name, &site.path("release"), &job()).unwrap();
    let sites = vec![open("north", &north), open("south", &south).with_withdrawn(withdrawn)];
    std::fs::create_dir(north.path("pooled")).unwrap();
    let options = PoolOptions::default();
    let summary = medveil_omop::pool(sites, &options, &north.path("pooled"), &job()).unwrap();

    let mut codes = north.columns("pooled/condition_occurrence.csv", "condition_source_value");
    codes.sort();
    assert_eq!(codes, ["E11.1", "E11.3"]);
    assert_eq!(north.columns("pooled/person.csv", "person_id").len(), 2);
    assert!(summary.lines().iter().any(|line| line.to_string().ends_with("withdrawn them: 1")));
}
