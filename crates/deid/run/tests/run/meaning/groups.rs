//! Households, and mothers with their babies.

use std::collections::BTreeMap;
use std::sync::Arc;

use medveil_deid_core::action::{Cell, Secret, Site};
use medveil_deid_core::extract::Extract;
use medveil_deid_core::kind::Kind;
use medveil_schema::meaning::{GroupShifts, ShiftOwners};
use medveil_schema::{Identifiers, Index};

use super::{COHORT, LIMITED, age, day, draw, found, id, sex, stated, table};
use crate::common::runs;
use crate::study_record::{Hospital, Input, plan, warnings};

/// All members of a household are seen on one day.
fn members(patients: u32, household: fn(u32) -> u32) -> [Input; 1] {
    [table("members.csv", "household_id,sex,age,visit_date", 0..patients, |at| {
        let visit = day(draw(at / 3, 2, 900));
        format!("H{},{},{},{visit}", 50_000 + 13 * household(at), sex(at), age(at) / 20 * 20)
    })]
}

const HOUSEHOLD: &str = "columns = [{ name = 'household_id', type = 'code', kind = 'unique-id' }]";

#[test]
fn a_baby_has_the_shift_that_its_mother_already_had() {
    let export = |patients| {
        [table("stays.csv", "mother_id,admit_date", 0..patients, |at| {
            let mother = at.checked_sub(60).map(id).unwrap_or_default();
            format!("{mother},{}", day(draw(at % 60, 2, 900)))
        })]
    };
    let hospital = Hospital::new();
    hospital.draft("a", &export(100), LIMITED);
    hospital.draft("b", &export(120), LIMITED);
    let own = hospital.rows("b/stays.csv", &[0, 2]);
    assert!(hospital.rows("a/stays.csv", &[0, 2]).is_subset(&own));
    assert_eq!(hospital.rows("b/stays.csv", &[1, 2]).intersection(&own).count(), 60);
    hospital.forget();
    hospital.prove("b");
}

#[test]
fn a_household_shares_its_shift_and_counts_in_the_risk() {
    let hospital = Hospital::new();
    let files = members(240, |at| at / 3);
    let outcome = hospital.describe_and_release("a", &files, LIMITED, HOUSEHOLD).unwrap();
    assert_eq!(hospital.rows("a/members.csv", &[1, 4]).len(), 80);

    let rows = hospital.rows("a/members.csv", &[1, 2, 3, 0]);
    let mut households = BTreeMap::<_, Vec<_>>::new();
    rows.iter().for_each(|row| households.entry(&row[0]).or_default().push(&row[1..3]));
    let expected = found(rows.iter().map(|row| (&row[1..3], &households[&row[0]])));
    assert!((stated(&outcome) - expected).abs() < 1e-9, "{} and {expected}", stated(&outcome));
}

#[test]
fn a_household_number_goes_before_all_ages_do() {
    let hospital = Hospital::new();
    hospital.describe_and_release("a", &members(240, |at| at / 4), COHORT, HOUSEHOLD).unwrap();
    assert_eq!(hospital.rows("a/members.csv", &[1]).len(), 1);
    assert!(hospital.rows("a/members.csv", &[2, 3]).len() >= 6);
}

#[test]
fn a_link_between_patients_is_named_beside_the_columns_that_it_costs() {
    let files = [table("cases.csv", "mother_id,sex,age,wt_kg,ht_cm", 0..400, |at| {
        let mother = if at % 4 == 0 { String::new() } else { id(at / 4 * 4) };
        let (weight, height) = (50 + draw(at, 2, 50), 150 + draw(at, 3, 40));
        format!("{mother},{},{},{weight},{height}", sex(at), age(at))
    })];
    let outcome = Hospital::new().draft("a", &files, COHORT);
    let warning = warnings(&outcome.released, "patient-groups");
    assert!(warning.contains("cases.mother_id: links patients"), "{warning}");
    assert!(warning.contains("cases.wt_kg"), "{warning}");
}

#[test]
fn a_delivered_patient_keeps_the_shift_after_moving_to_another_household() {
    let hospital = Hospital::new();
    hospital.describe_and_release("a", &members(400, |at| at / 2), COHORT, HOUSEHOLD).unwrap();
    let moved = members(430, |at| at.div_ceil(2));
    let second = hospital.describe_and_release("b", &moved, COHORT, HOUSEHOLD).unwrap();
    assert!(
        hospital.rows("a/members.csv", &[0, 4]).is_subset(&hospital.rows("b/members.csv", &[0, 4]))
    );
    assert!(warnings(&second.released, "patient-groups").contains("delivered before"));
    hospital.prove_with_record("b");
}

#[test]
fn a_group_of_everybody_is_named_and_shares_no_shift() {
    let hospital = Hospital::new();
    let outcome = hospital.describe_and_release("a", &members(90, |_| 0), COHORT, HOUSEHOLD);
    let warning = warnings(&outcome.unwrap().released, "patient-groups");
    assert!(warning.contains("members.household_id") && warning.contains("more than 25"));
    assert!(hospital.rows("a/members.csv", &[4]).len() > 60);
}

#[test]
fn an_auditor_checks_a_shared_shift_without_learning_the_relative() {
    let mut owners = ShiftOwners::default();
    owners.settle("baby", "mother");
    let custodian = Arc::new(Identifiers::default().for_selected_records());
    let released = shifted("baby", owners, &custodian);
    assert_eq!(released, shifted("mother", ShiftOwners::default(), &Arc::default()));

    let noted = custodian.group_shifts.take();
    let keys = plan(COHORT).group_shift_keys("baby");
    assert!(noted.len() == 1 && noted.keys().all(|key| keys.contains(key)));
    let auditor = Arc::new(Identifiers::of_group_shifts(GroupShifts::new(noted)));
    assert_eq!(shifted("baby", ShiftOwners::default(), &auditor), released);
}

fn shifted(patient: &str, owners: ShiftOwners, identifiers: &Arc<Identifiers>) -> String {
    let index = Index::default().with_identifiers(Some(Arc::clone(identifiers)));
    index.share_shifts(owners);
    let plan = plan(COHORT);
    let study = &runs::study(&plan, "s").with_extract(Extract::default().with_index(index));
    let kind = Some(Kind::EventDate);
    let action = &plan.rules[plan.rule_for_column("", kind).unwrap()].action;
    let noise = study.noise("file");
    let record = &noise.record(0, [0; 32]);
    let cell =
        Cell { value: Secret("2024-01-05"), subject: Some(Secret(patient)), record, occurrence: 0 };
    let mut out = String::new();
    action.prepare(&Site { study, kind, label: "date" }).unwrap().apply(&cell, &mut out).unwrap();
    out
}
