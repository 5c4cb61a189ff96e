//! Observation periods that no rule states.

use crate::Hospital;

const RULES: &str = "
    visit = [{ from = 'visits', person = 'id', date = 'day' }]
    condition = [{ from = 'dx', person = 'id', date = 'day', code = 'code', system = 'ICD10' }]
    drug = [{ from = 'rx', person = 'id', date = 'day', code = 'code', system = 'ATC' }]
    death = [{ from = 'deaths', person = 'id', date = 'day' }]";

#[test]
fn history_begins_no_period_and_a_death_ends_it() {
    let hospital = Hospital::new()
        .file("data/visits.csv", "id,day\nA1,2024-03-05\nA2,2015-01-10\nA2,2019-06-01\n")
        .file("data/dx.csv", "id,day,code\nA1,2018-02-01,I10\n")
        .file("data/rx.csv", "id,day,code\nA1,1999-05-01,C09AA02\nA2,2023-01-01,C09AA02\n")
        .file("data/deaths.csv", "id,day\nA2,2020-03-01\n");
    hospital.map(RULES).unwrap();
    let expected = ["A1,2024-03-05,2024-03-05,32817", "A2,2015-01-10,2020-04-30,32817"];
    assert_eq!(hospital.rows("observation_period"), expected);

    hospital.map(&format!("records-begin = '2016-01-01'{RULES}")).unwrap();
    assert_eq!(hospital.rows("observation_period")[1], "A2,2019-06-01,2020-04-30,32817");
    let refusal = hospital.map(&format!("records-begin = 'long ago'{RULES}")).unwrap_err();
    assert!(refusal.contains("as a day"), "{refusal}");
}
