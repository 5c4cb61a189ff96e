//! Quantiles at one hospital, over several, and with noise.

use medveil_deid_core::detect::Language;

use super::*;

const BY_WARD: &str = r#"by = [{ column = "ward" }]"#;

/// The quantiles of a column in a cell.
fn quantiles(answer: &Answer, cell: usize, column: &str) -> Vec<Option<f64>> {
    let all = json(answer)["cells"][cell]["quantiles"][column].as_array().cloned();
    all.unwrap_or_default().iter().map(|of| of["value"].as_f64()).collect()
}

#[test]
fn joint_quantiles_are_those_of_the_sorted_pooled_records() {
    let measure = r#"measure = [{ column = "glucose" },
        { column = "bmi", quantiles = [0.01, 0.05, 0.25, 0.5, 0.975] }]"#;
    let question = question("table", &[BY_WARD, measure]);
    let pooled = Hospitals::reference(|_, _| 0).ask_alone(0, &question).unwrap();
    let joint = Hospitals::reference(|_, site| site).ask(&question).unwrap();
    assert_alike(&json(&joint), &json(&pooled));
    assert_eq!(joint.joint.as_ref().unwrap().rounds, 8);
    for (cell, ward) in [",", ",A,", ",B,", ",C,"].into_iter().enumerate() {
        let rows = REFERENCE.lines().skip(1).filter(|row| row.contains(ward));
        let mut all: Vec<f64> =
            rows.map(|row| row.split(',').nth(3).unwrap().parse().unwrap()).collect();
        all.sort_by(f64::total_cmp);
        let expected = [10, 50, 250, 500, 975].map(|thousandths: usize| {
            let rank = (all.len() * thousandths).div_ceil(1000);
            (rank >= 11 && all.len() - rank >= 11).then_some(all[rank - 1])
        });
        assert_eq!(quantiles(&joint, cell, "bmi"), expected);
    }
    let csv = joint.to_csv();
    assert!(csv.contains(",bmi p50,bmi p97.5,hidden\n") && csv.contains(",bmi p1: few\n"), "{csv}");
    assert!(joint.to_html(&question, Language::En).contains("p97.5"));
}

#[test]
fn a_patient_with_many_records_counts_once_in_a_quantile() {
    let others = (0..40_usize).map(|n| (n % 3, format!("P{n:07},A,{}", n as f64 - 30.0)));
    let his = (0..500).map(|n| (0, format!("P9999999,A,{}", [-1.0, 0.5][n % 2])));
    let hospitals = Hospitals::new("patient_id,ward,change", others.chain(his));
    let measure = r#"measure = [{ column = "change", quantiles = [0.5, 0.7, 0.75] }]"#;
    let answer = hospitals.ask(&question("table", &[measure])).unwrap();
    assert_eq!(quantiles(&answer, 0, "change"), [Some(-10.0), Some(-2.0), None]);
}

#[test]
fn a_median_without_a_few_patients_is_not_told_after_that_of_all() {
    let hospitals = Hospitals::reference(|_, site| site).remembering();
    let measure = r#"measure = [{ column = "bmi", quantiles = [0.5] }]"#;
    let all = hospitals.ask(&question("table", &[measure])).unwrap();
    assert!(quantiles(&all, 0, "bmi")[0].is_some());
    let without = question("table", &[measure, r#"where = [{ column = "bmi", below = 36 }]"#]);
    let answer = hospitals.ask(&without).unwrap();
    assert_eq!(json(&answer)["cells"][0]["hidden"], "earlier");
    assert_eq!(answer.joint.as_ref().unwrap().rounds, 4, "no hospital was asked for its place");
    assert!(answer.to_html(&without, Language::En).contains("earlier answers: 1."));
}

#[test]
fn a_hospital_may_leave_during_the_search_and_is_in_no_quantile() {
    let hospitals = Hospitals::reference(|row, site| if row % 4 == 0 { 3 } else { site });
    let measure = r#"measure = [{ column = "bmi", quantiles = [0.25, 0.5] }]"#;
    let question = question("table", &[BY_WARD, measure]);
    let mut play = hospitals.play(&question);
    assert!((0..6).all(|_| play.round().is_none()));
    play.combiner = Combiner::from_bytes(play.terms.clone(), &play.combiner.to_bytes()).unwrap();
    play.combiner.leave("h3").unwrap();
    assert_alike(&json(&play.finish()), &json(&hospitals.ask_first(3, &question).unwrap()));
}

#[test]
fn quantiles_with_noise_are_near_the_true_ones_and_take_their_share_of_epsilon() {
    let rows = (0..3000_usize).map(|n| (n % 3, format!("P{n:07},{}", 5.0 + n as f64 / 500.0)));
    let hospitals = Hospitals::new("patient_id,hba1c", rows);
    let ask = |quantiles: &str| {
        let measure = format!("measure = [{{ column = \"hba1c\", range = [4, 14]{quantiles} }}]");
        hospitals.ask(&question("table", &[&measure, "privacy = { epsilon = 1 }"])).unwrap()
    };
    let answer = ask(", quantiles = [0.25, 0.5, 0.75]");
    let found = quantiles(&answer, 0, "hba1c");
    for (at, expected) in [6.5, 8.0, 9.5].into_iter().enumerate() {
        assert!((found[at].unwrap() - expected).abs() < 0.3, "{found:?}");
    }
    // Five kinds of figures share the epsilon in place of four.
    let more = answer.noise.unwrap().count_sd / ask("").noise.unwrap().count_sd;
    assert!((more - 1.25).abs() < 0.01, "{more}");
}
