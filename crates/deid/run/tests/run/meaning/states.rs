//! Fixed traits and changing states in later deliveries.

use medveil_report::Warning;

use super::{COHORT, age, draw, found, sex, stated, table};
use crate::study_record::{Hospital, Input, warnings};

fn registry(dead_percent: u32) -> [Input; 1] {
    [table("patients.csv", "sex,age,vital_status,score", 0..200, |at| {
        let status = if draw(at, 2, 100) < dead_percent { "dead" } else { "alive" };
        format!("{},{},{status},{}.5", sex(at), age(at), draw(at, 3, 9000))
    })]
}

fn entry(stability: &str) -> String {
    format!(
        "columns = [{{ name = 'vital_status', type = 'category', known-as = 'demographic', \
         stability = '{stability}' }}]"
    )
}

#[test]
fn later_deaths_arrive_and_count_in_the_risk() {
    let hospital = Hospital::new();
    hospital.describe_and_release("a", &registry(5), COHORT, &entry("changing")).unwrap();
    let second =
        hospital.describe_and_release("b", &registry(50), COHORT, &entry("changing")).unwrap();
    assert_eq!(
        hospital.rows("b/patients.csv", &[3, 4]),
        hospital.rows("b.in/patients.csv", &[3, 4])
    );
    assert_eq!(
        hospital.rows("a/patients.csv", &[0, 1, 2]),
        hospital.rows("b/patients.csv", &[0, 1, 2])
    );
    let rows = hospital.rows("b/patients.csv", &[0, 1, 2, 3]);
    assert!((stated(&second) - found(rows.iter().map(|row| &row[1..]))).abs() < 1e-9);
    hospital.prove_with_record("b");
}

#[test]
fn steward_and_recipient_learn_that_a_fixed_trait_is_not_updated() {
    let hospital = Hospital::new();
    hospital.describe_and_release("a", &registry(5), COHORT, &entry("fixed")).unwrap();
    let second =
        hospital.describe_and_release("b", &registry(50), COHORT, &entry("fixed")).unwrap();
    assert!(warnings(&second.released, Warning::STUDY_RECORD).contains("vital_status"));
    let text = std::fs::read_to_string(hospital.path("b/data-dictionary.md")).unwrap();
    assert!(
        text.lines().any(|line| line.starts_with("| vital_status") && line.contains("not updated"))
    );
}

#[test]
fn birthdays_are_no_renumbering_but_other_children_are() {
    let children = |later: u32, others: u32| {
        [table("children.csv", "sex,age,age_months", 0..120, |at| {
            let months = 24 + draw(at + others, 1, 150) + later;
            format!("{},{},{months}", sex(at + others), months / 12)
        })]
    };
    let hospital = Hospital::new();
    hospital.draft("a", &children(0, 0), COHORT);
    hospital.draft("b", &children(9, 0), COHORT);
    let refusal = hospital.describe_and_release("c", &children(9, 500), COHORT, "");
    assert!(refusal.err().unwrap().contains("renumbered"));
}
