//! Tables with noise, and learning.

use std::sync::Arc;

use medveil_deid_core::detect::Language;
use medveil_jobs::{Found, Network, Step};

use super::*;

/// The outcome is whether `a` and `b` have the same sign, which no line can tell.
fn crossed(patients: usize) -> Hospitals {
    let rows = (0..patients).map(|n| {
        let (a, b) = ((n * 37 % 101) as f64 / 50.0 - 1.0, (n * 53 % 103) as f64 / 51.0 - 1.0);
        (n % 4, format!("P{n:07},{a:.3},{b:.3},{}", if a * b > 0.0 { "died" } else { "left" }))
    });
    Hospitals::new("patient_id,a,b,status", rows)
}

fn learning(settings: &str, privacy: &str) -> Question {
    let inputs =
        r#"predictors = [{ column = "a", range = [-1, 1] }, { column = "b", range = [-1, 1] }]"#;
    question("learning", &[DIED, inputs, &format!("learning = {{ {settings} }}"), privacy])
}

#[test]
fn a_patient_counts_with_few_records_and_amounts_in_their_range() {
    let others = (0..90_usize).map(|n| (n % 3, format!("P{n:07},{},10", ["A", "B", "X"][n / 30])));
    let his = (0..500_usize).map(|n| (0, format!("P9999999,{},100000", ["A", "B"][n % 2])));
    let hospitals = Hospitals::new("patient_id,ward,cost", others.chain(his));
    let parts = [
        r#"by = [{ column = "ward", values = ["A", "B", "never"] }]"#,
        r#"measure = [{ column = "cost", range = [0, 20] }]"#,
        // So large an epsilon leaves the bounds to be seen.
        "privacy = { epsilon = 1000000, records = 2 }",
    ];
    let question = question("table", &parts);
    let answer = hospitals.ask(&question).unwrap();
    let cells = &json(&answer)["cells"];
    let counts = |at: usize| [&cells[at]["patients"], &cells[at]["records"]].map(Value::as_u64);
    assert_eq!([0, 4].map(counts), [[91, 92], [30, 30]].map(|of| of.map(Some)));
    // His two records are chosen at random, so each may be in either ward.
    assert_eq!(counts(1)[1].unwrap() + counts(2)[1].unwrap(), 62);
    assert!((cells[0]["measures"]["cost"]["mean"].as_f64().unwrap() - 940.0 / 92.0).abs() < 1e-3);
    assert_eq!((&cells[3]["by"][0], &cells[3]["hidden"]), (&"never".into(), &"few".into()));
    assert!(answer.to_html(&question, Language::En).contains("discrete Laplace"));
}

#[test]
fn the_noise_of_a_table_is_as_large_as_the_answer_says() {
    let hospitals =
        Hospitals::new("patient_id,age", (0..6000).map(|n| (n % 3, format!("P{n:07},{}", n / 60))));
    let bands: Vec<usize> = (1..100).collect();
    for delta in ["", ", delta = 1e-6"] {
        let by = format!("by = [{{ column = \"age\", bands = {bands:?} }}]");
        let question = question("table", &[&by, &format!("privacy = {{ epsilon = 1{delta} }}")]);
        let answer = hospitals.ask(&question).unwrap();
        let cells = json(&answer)["cells"].as_array().unwrap().clone();
        let error = |cell: &Value| (cell["patients"].as_f64().unwrap() - 60.0).powi(2);
        let spread = (cells[1..=100].iter().map(error).sum::<f64>() / 100.0).sqrt();
        let said = answer.noise.unwrap().count_sd;
        assert!((0.75..1.3).contains(&(spread / said)), "{spread} and {said}");
    }
}

#[test]
fn with_noise_a_hospital_gives_no_exact_sum_and_no_second_look() {
    let hospitals = crossed(400);
    let private = "privacy = { epsilon = 1, delta = 1e-6 }";
    let refusal = |play: &mut Play, call: &[u8]| {
        let reply = play.hospitals[0].reply(play.combiner.roster(), call, &mut play.memories[0]);
        reply.unwrap_err().to_string()
    };
    let exact = hospitals.play(&question("table", &[])).combiner.call();
    let mut play = hospitals.play(&question("table", &[private]));
    assert!(refusal(&mut play, &exact).contains("does not belong"));

    // The first step again in a later round, at other weights.
    let mut play = hospitals.play(&learning("rounds = 2", private));
    let mut call = play.combiner.call();
    play.replies();
    call[0] = 2;
    // The last weight ends before an empty annex of 25 bytes.
    *call.iter_mut().nth_back(25).unwrap() = 0x40;
    assert!(refusal(&mut play, &call).contains("noise of this round has been used"));
}

#[test]
fn a_network_learns_with_noise_and_a_hospital_that_leaves_costs_one_round() {
    let settings = r#"model = "network", hidden = [8], rounds = 80"#;
    let question = learning(settings, "privacy = { epsilon = 4, delta = 1e-6 }");
    let mut play = crossed(4000).play(&question);
    assert!((0..40).all(|_| play.round().is_none()));
    play.replies();
    play.combiner.leave("h3").unwrap();
    let answer = play.finish();
    assert_eq!(answer.joint.as_ref().unwrap().rounds, 81);
    let Found::Learning(model) = &answer.found else { panic!("no model") };
    let is_right = |n: &i32| {
        let (a, b) = (f64::from(n % 20) / 10.0 - 0.95, f64::from(n / 20) / 10.0 - 0.95);
        (Network { hidden: vec![8] }.predict(&model.weights, &[a, b]) > 0.5) == (a * b > 0.0)
    };
    let right = (0..400).filter(is_right).count();
    assert!(right > 340, "{right} of 400");
    let spent: Vec<f64> = model.rounds.iter().map(|round| round.epsilon.unwrap()).collect();
    assert!(spent.is_sorted() && spent[79] <= 4.0 && spent[79] > 3.99);
    assert!(answer.to_html(&question, Language::Zh).contains("差分隐私"));
}

#[test]
fn a_step_that_is_listed_in_the_build_needs_only_its_name() {
    let row = |n: usize| {
        let (a, b) = ((n * 37 % 101) as f64 / 50.0 - 1.0, (n * 53 % 103) as f64 / 51.0 - 1.0);
        (n % 3, format!("P{n:07},{a:.3},{b:.3},{}", if a - b > 0.5 { "died" } else { "left" }))
    };
    let hospitals = Hospitals::new("patient_id,a,b,status", (0..600).map(row));
    let answer = hospitals.ask(&learning(r#"model = "hinge""#, "")).unwrap();
    let [constant, a, b] = [0, 1, 2].map(|at| figure(&answer, &format!("/weights/{at}")).unwrap());
    assert!((constant / a + 0.5).abs() < 0.05 && (b / a + 1.0).abs() < 0.1, "{constant} {a} {b}");
}

/// A step that tries to get much out about a patient.
struct Loud(f64);

impl Step for Loud {
    fn start(&self, _: usize) -> Vec<f64> {
        vec![0.0; 2]
    }

    fn gradient(&self, _: &[f64], _: &[f64], _: f64, sum: &mut [f64]) -> f64 {
        sum.copy_from_slice(&[3.0 * self.0, 4.0 * self.0]);
        self.0
    }
}

#[test]
fn a_step_of_ones_own_is_clipped_whatever_it_returns() {
    let hospitals = crossed(400);
    let question = learning(r#"model = "loud", rounds = 1, clip = 0.5"#, "");
    assert!(hospitals.ask(&question).err().unwrap().to_string().contains("no model `loud`"));
    for (size, expected) in [(1e100, [-0.3, -0.4]), (0.01, [-0.03, -0.04]), (f64::NAN, [0.0; 2])] {
        let terms = hospitals.terms(&question);
        let loud = |at| hospitals.hospital(at, &terms).with_step("loud", Arc::new(Loud(size)));
        let answer = joint::run(terms.clone(), &mut [0, 1, 2].map(loud)).unwrap();
        assert_alike(&json(&answer)["weights"], &expected.as_slice().into());
    }
}

/// 600 patients with a visit in each of four years, at a cost of 1 to 4.
fn yearly(years: [usize; 4]) -> Hospitals {
    let rows = years
        .into_iter()
        .flat_map(|year| (0..600).map(move |n| (n % 3, format!("P{n:07},Y{year},{year}"))));
    Hospitals::new("patient_id,period,cost", rows)
}

#[test]
fn records_count_in_their_own_cells_and_losing_many_is_held() {
    let by = "by = [{ column = 'period', values = ['Y1', 'Y2', 'Y3', 'Y4'] }]";
    let [all, one] = [4, 1].map(|records| {
        question("table", &[by, &format!("privacy = {{ epsilon = 4, records = {records} }}")])
    });
    let answer = yearly([1, 2, 3, 4]).ask(&all).unwrap();
    for cell in 0..5 {
        assert!(
            (figure(&answer, &format!("/cells/{cell}/patients")).unwrap() - 600.0).abs() < 25.0
        );
    }
    assert_eq!(notes(&answer), "bounded");

    let error = yearly([1, 2, 3, 4]).ask(&one).err().unwrap();
    assert_eq!(Doubt::from_error(&error), Some(Doubt::Distorted));
    let released = Hospitals { released: &[Doubt::Distorted], ..yearly([1, 2, 3, 4]) }.ask(&one);
    assert_eq!(notes(&released.unwrap()), "bounded bounds-reached distorted");
}

#[test]
fn the_records_that_count_depend_on_neither_their_order_nor_their_values() {
    let table = question(
        "table",
        &["measure = [{ column = 'cost', range = [0, 5] }]", "privacy.epsilon = 9"],
    );
    let [rising, falling] =
        [[1, 2, 3, 4], [4, 3, 2, 1]].map(|years| yearly(years).ask(&table).unwrap());
    assert_eq!(rising.to_json(), falling.to_json());
    assert!((figure(&rising, "/cells/0/measures/cost/mean").unwrap() - 2.5).abs() < 0.15);
}

#[test]
fn the_default_clip_keeps_the_risk_and_a_short_one_is_held() {
    let row = |n: usize| {
        let (a, b, status) =
            ([-1, 1][n % 2], [-1, 1][n / 2 % 2], if n < 120 { "died" } else { "left" });
        (n % 3, format!("P{n:07},{a},{b},{status}"))
    };
    let (hospitals, privacy) = (
        Hospitals::new("patient_id,a,b,status", (0..1200).map(row)),
        "privacy = { epsilon = 8, delta = 1e-6 }",
    );
    let answer = hospitals.ask(&learning("", privacy)).unwrap();
    let risk = 1.0 / (1.0 + (-figure(&answer, "/weights/0").unwrap()).exp());
    assert!((risk - 0.1).abs() < 0.015 && notes(&answer).is_empty(), "{risk}");
    let error = hospitals.ask(&learning("clip = 1", privacy)).err().unwrap();
    assert_eq!(Doubt::from_error(&error), Some(Doubt::Distorted));
}
