//! A model knows its hospitals and its repeated patients, and says what it lacks.

use super::*;

const ARM: &str = "predictors = [{ column = 'arm' }, { column = 'age' }]";
const WITHIN: &str = "baseline = 'hospital'";

/// The hospitals have these risks. The later ones use arm B more, which changes nothing.
fn clinics(risks: [f64; 3], visits: u64, edit: impl Fn(usize, String) -> String) -> Hospitals {
    let row = |row: u64| {
        let (n, site) = (row / visits, (row / visits % 3) as usize);
        let arm = if random(n, 0) < [0.2, 0.5, 0.8][site] { "B" } else { "A" };
        let status = if random(row, 1) < risks[site] { "died" } else { "alive" };
        let (age, falls) = (40.0 + 40.0 * random(n, 2), 20.0 * risks[site] * random(row, 3));
        (site, edit(site, format!("P{n:07},S{site},{arm},{age:.0},{status},{falls:.0}")))
    };
    Hospitals::new("patient_id,ward,arm,age,status,falls", (0..600 * visits).map(row))
}

fn regress(hospitals: &Hospitals, parts: &[&str]) -> Result<Answer, JobError> {
    hospitals.analyse(&format!("kind = 'regression'\n{}", parts.join("\n")), "cms")
}

#[test]
fn hospital_intercepts_equal_an_indicator_for_each_hospital() {
    let hospitals = clinics([0.2, 0.4, 0.6], 2, |_, row| row);
    let indicators = ARM.replace(']', ", { column = 'ward' }]");
    for outcome in
        [DIED, "outcome.column = 'falls'", "outcome.column = 'falls'\nmodel.family = 'poisson'"]
    {
        for errors in ["model.standard-errors = 'model'", "model.standard-errors = 'clustered'"] {
            let within = json(&regress(&hospitals, &[outcome, errors, ARM, WITHIN]).unwrap());
            let expected = json(&regress(&hospitals, &[outcome, errors, &indicators]).unwrap());
            let expected = &expected["inference"]["terms"].as_array().unwrap()[1..3];
            assert_alike(&within["inference"]["terms"], &expected.into());
        }
    }
    let constant_within = regress(&hospitals, &[DIED, &indicators, WITHIN]);
    assert!(matches!(constant_within, Err(JobError::Singular)));
}

#[test]
fn an_answer_warns_of_a_design_that_it_ignores() {
    let (alike, different) =
        (clinics([0.4; 3], 1, |_, row| row), clinics([0.2, 0.4, 0.6], 2, |_, row| row));
    assert_eq!(notes(&regress(&alike, &[DIED, ARM]).unwrap()), "");
    assert_eq!(
        notes(&regress(&different, &[DIED, ARM]).unwrap()),
        "patients-repeat hospitals-differ"
    );
    assert_eq!(notes(&regress(&different, &[DIED, ARM, WITHIN]).unwrap()), "");
}

#[test]
fn curves_warn_that_they_pool_hospitals_although_the_cox_model_does_not() {
    let survival = format!("kind = 'survival'\n{DIED}\ntime.column = 'age'\n{WITHIN}");
    let cox = format!("{survival}\npredictors = [{{ column = 'arm' }}]");
    let curves = format!("{cox}\nby = [{{ column = 'arm' }}]");
    let warns = |risks, text: &str| {
        let answer = clinics(risks, 1, |_, row| row).analyse(text, "cms").unwrap();
        notes(&answer).contains("curves-pool-hospitals")
    };
    assert!(warns([0.2, 0.4, 0.6], &curves));
    assert!(!warns([0.2, 0.4, 0.6], &cox));
    assert!(!warns([0.4; 3], &curves));
}

#[test]
fn a_hospital_with_an_empty_predictor_is_named_and_not_listed() {
    let blank = |site, row: String| if site == 1 { row.replace(['A', 'B'], "") } else { row };
    for baseline in ["", WITHIN] {
        let answer = regress(&clinics([0.4; 3], 1, blank), &[DIED, ARM, baseline]).unwrap();
        assert_eq!(notes(&answer), "sparse-hospitals");
        assert_eq!(answer.joint.unwrap().hospitals, ["h0", "h2"]);
    }
}

#[test]
fn a_hospital_without_events_and_an_empty_group_are_mentioned() {
    let hospitals = clinics([0.0, 0.4, 0.6], 1, |_, row| row);
    let arms = "predictors = [{ column = 'arm', values = ['A', 'B', 'C'] }]";
    let answer = regress(&hospitals, &[DIED, arms, WITHIN]).unwrap();
    assert_eq!(notes(&answer), "empty-groups few-events");
    assert!(figure(&answer, "/inference/terms/0/p").unwrap() > 0.05);

    let one_arm = ["where = [{ column = 'arm', is = 'A' }]", "predictors = [{ column = 'arm' }]"];
    let answer = regress(&hospitals, &["outcome.column = 'falls'", one_arm[0], one_arm[1], WITHIN]);
    assert_eq!(notes(&answer.unwrap()), "single-group");
}
