//! Queries with a `[model]` or a `[table-one]` section.

use medveil_deid_core::detect::Language;
use medveil_jobs::{Doubt, Query};

use super::*;

const EXPECTED: &str = include_str!("../../reference/expected.json");

const TABLE_ONE: &str = "kind = 'table'
    by = [{ column = 'drug' }]
    measure = [{ column = 'bmi', quantiles = [0.5] }]
    table-one = { categories = [{ column = 'ward' }, { column = 'age', bands = [26, 60] }] }";

impl Hospitals {
    pub(super) fn sides(&self, query: &Query, terms: &Terms) -> Vec<Hospital> {
        let side = |at: usize| {
            let (name, records) = (format!("h{at}"), self.records_for(at, query).unwrap());
            let (seed, told) = ([at as u8; 32], self.remember.then(|| self.path("told", at)));
            Hospital::for_query(terms.clone(), query.clone(), &name, &seed, records, key(at), told)
        };
        (0..self.count).map(|at| side(at).unwrap()).collect()
    }

    /// Answers in rounds, or directly if there is one hospital.
    pub(super) fn analyse(&self, text: &str, preset: &str) -> Result<Answer, JobError> {
        let (query, rules) = (parse(text)?, Rules::named(preset).unwrap());
        if self.count == 1 {
            let records = self.records_for(0, &query)?;
            return Answer::for_query(&query, records, &key(0), rules, &Told::default());
        }
        let terms = Terms { rules, ..self.terms(&query.question) };
        joint::run(terms.clone(), &mut self.sides(&query, &terms))
    }
}

pub(super) fn parse(text: &str) -> Result<Query, JobError> {
    Query::parse(&format!("title = 't'\nfrom = 'patients'\n{text}"))
}

/// The query of a reference case.
fn case(name: &str) -> String {
    serde_json::from_str::<Value>(EXPECTED).unwrap()[name]["question"].as_str().unwrap().to_owned()
}

/// The reference records, at hospitals in the alphabetical order of their sites.
fn sites() -> Hospitals {
    Hospitals::reference(|_, site| (site + 1) % 3)
}

/// 600 patients with `y`, `x`, `arm` and a column `z`, at three hospitals and at one.
fn with_z(z: impl Fn(usize) -> String) -> [Hospitals; 2] {
    let row = |n: usize| format!("P{n:07},{},{},{},{}", n % 37, n % 41, n % 2, z(n));
    [3, 1].map(|all| {
        Hospitals::new("patient_id,y,x,arm,z", (0..600).map(|n| (n % all, row(n)))).remembering()
    })
}

fn regression(predictors: &[&str], model: &str) -> String {
    let all = Vec::from_iter(predictors.iter().map(|name| format!("{{ column = '{name}' }}")));
    let head = "kind = 'regression'\noutcome = { column = 'y' }";
    format!("{head}\npredictors = [{}]\n[model]\n{model}", all.join(", "))
}

#[track_caller]
fn assert_refused(all: &[Hospitals], query: &str, expected: &str) {
    for hospitals in all {
        let error = hospitals.analyse(query, "cms").err().expect(expected).to_string();
        assert!(error.contains(expected), "{expected}: {error}");
    }
}

#[test]
fn figures_equal_those_of_statsmodels_lifelines_and_scikit_learn() {
    let (three, pooled) = (sites(), Hospitals::reference(|_, _| 0));
    let all: Value = serde_json::from_str(EXPECTED).unwrap();
    assert_eq!(all.as_object().unwrap().len(), 17);
    for (name, expected) in all.as_object().unwrap() {
        let query = expected["question"].as_str().unwrap();
        let needs_rounds = query.contains("hospital") || name == "learning";
        for hospitals in std::iter::once(&three).chain((!needs_rounds).then_some(&pooled)) {
            let answer = hospitals.analyse(query, "cms");
            let answer = json(&answer.unwrap_or_else(|error| panic!("{name}: {error}")));
            for (pointer, expected) in expected["figures"].as_object().unwrap() {
                let found = answer.pointer(pointer);
                assert_alike(found.unwrap_or_else(|| panic!("{name}: no {pointer}")), expected);
            }
        }
    }
}

#[test]
fn cell_key_noise_changes_every_estimate_and_repeats() {
    let (hospitals, all) = (sites(), serde_json::from_str::<Value>(EXPECTED).unwrap());
    for name in ["interactions", "ate", "meta-analysis", "clustered cox", "cox"] {
        let [noisy, again] =
            [0, 1].map(|_| json(&hospitals.analyse(&case(name), "cell-key").unwrap()));
        assert_eq!(noisy, again);
        let figures = all[name]["figures"].as_object().unwrap().iter();
        for (pointer, exact) in figures.filter(|(pointer, _)| !pointer.contains("median")) {
            let exact = exact.as_f64().unwrap();
            let noisy = noisy.pointer(pointer).and_then(Value::as_f64);
            let differs = |noisy: f64| exact == 0.0 || (noisy / exact - 1.0).abs() > 1e-7;
            assert!(noisy.map_or(pointer.contains("points"), differs), "{name}: {pointer}");
        }
    }
}

#[test]
fn table_one_has_the_cells_of_the_ordinary_tables() {
    let ordinary = "kind = 'table'\nby = [{ column = 'drug' }, { column = 'ward' }]";
    for hospitals in [sites().remembering(), Hospitals::reference(|_, _| 0)] {
        for preset in ["cms", "cell-key"] {
            let answer = hospitals.analyse(TABLE_ONE, preset).unwrap();
            let (whole, table) =
                (json(&answer), json(&hospitals.analyse(ordinary, preset).unwrap()));
            let rows = &whole["table-one"]["rows"];
            for group in 0..3 {
                let mean = &whole["cells"][group]["measures"]["bmi"]["mean"];
                assert!(mean.is_number() && rows[1]["cells"][group]["mean"] == *mean);
                for ward in 0..3 {
                    let count = &table["cells"][4 * group + 1 + ward]["patients"];
                    assert!(
                        count.is_number() && rows[3 + ward]["cells"][group]["patients"] == *count
                    );
                }
            }
            assert!(!answer.to_csv().contains("age,<26"), "a rare category is not named");
            assert_eq!(answer.to_csv().contains(",total\n"), preset == "cms");
        }
    }
}

#[test]
fn rows_of_table_one_that_differ_by_one_patient_are_not_both_shown() {
    let query = "kind = 'table'\ntable-one.categories = [{ column = 'arm' }, { column = 'z' }]";
    for hospitals in with_z(|n| (n.max(1) % 2).to_string()) {
        let csv = hospitals.analyse(query, "cms").unwrap().to_csv();
        assert!(csv.contains("arm,0,(all),300") && csv.contains("earlier"), "{csv}");
        assert!(!csv.contains("299") && !csv.contains("301"), "{csv}");
    }
}

#[test]
fn an_analysis_survives_restarts_and_a_hospital_that_leaves() {
    let four = Hospitals::reference(|row, site| if row % 10 == 0 { 3 } else { site });
    for (text, section) in [(TABLE_ONE.to_owned(), "table-one"), (case("ipw cox"), "inference")] {
        let query = parse(&text).unwrap();
        let terms = four.terms(&query.question);
        let expected = joint::run(terms.clone(), &mut four.sides(&query, &terms)[..3]).unwrap();
        let hospitals = four.sides(&query, &terms);
        let roster: Vec<Member> = hospitals.iter().map(Hospital::member).collect();
        let combiner = Combiner::for_query(terms.clone(), query.clone(), &roster).unwrap();
        let mut play = Play { terms, combiner, hospitals, memories: vec![Vec::new(); 4] };
        let answer = loop {
            if play.combiner.round() == 11 {
                play.hospitals = four.sides(&query, &play.terms);
            } else if play.combiner.round() == 13 {
                play.combiner.leave("h3").unwrap();
            }
            let state = play.combiner.to_bytes();
            play.combiner = Combiner::resume(play.terms.clone(), query.clone(), &state).unwrap();
            if let Some(answer) = play.round() {
                break answer;
            }
        };
        assert_alike(&json(&answer)[section], &json(&expected)[section]);
    }
}

#[test]
fn a_score_is_numeric_unless_it_has_a_reference_level() {
    for hospitals in with_z(|n| if n < 30 { String::new() } else { (6 + n % 5).to_string() }) {
        for (model, terms) in [("", 1), ("reference = { z = 8 }", 4)] {
            let csv = hospitals.analyse(&regression(&["z"], model), "cms").unwrap().to_csv();
            assert_eq!(csv.matches("\nz,").count(), terms, "{csv}");
        }
    }
}

#[test]
fn copies_of_a_record_do_not_shrink_errors_clustered_by_patient() {
    let [once, four_times] = [1, 4].map(|copies| {
        let rows = (0..200).cycle().take(200 * copies);
        let rows = rows.map(|n| (n % 3, format!("P{n:07},{},{}", n % 37, n % 41)));
        let query = regression(&["x"], "standard-errors = 'clustered'");
        let answer = Hospitals::new("patient_id,y,x", rows).analyse(&query, "cms").unwrap();
        figure(&answer, "/coefficients/1/standard-error").unwrap()
    });
    assert!((four_times / once - 1.0).abs() < 0.01);
}

#[test]
fn one_patient_with_many_records_does_not_show_in_a_noisy_count() {
    let patients = (0..600).chain(0..600).chain([0; 90]).enumerate();
    let rows = patients.map(|(row, n)| (n % 3, format!("P{n:07},{},{}", row % 37, row % 41)));
    let answer =
        Hospitals::new("patient_id,y,x", rows).analyse(&regression(&["x"], ""), "cell-key");
    assert!((figure(&answer.unwrap(), "/records").unwrap() - 1200.0).abs() < 25.0);
}

#[test]
fn invalid_and_extreme_values_get_named_errors() {
    let first = |value: &'static str| {
        with_z(move |n| if n == 0 { value.to_owned() } else { (2 + n % 5).to_string() })
    };
    let weights = regression(&["x"], "weights = 'z'");
    assert_refused(&first("900"), &weights, "extreme weights");
    assert_refused(&first("-1"), &weights, "weights must be positive");
    let rates = regression(&["x"], "family = 'poisson'\nexposure = 'z'");
    assert_refused(&first("0"), &rates, "exposure must be positive");
    let counts = regression(&["x"], "family = 'poisson'").replace("'y'", "'z'");
    assert_refused(&first("-1"), &counts, "cannot be negative");

    let model =
        "reference.arm = 0\npropensity = { treatment = 'arm', predictors = [{ column = 'z' }] }";
    let separated = with_z(|n| (n % 2 * 10 + n % 7).to_string());
    assert_refused(&separated, &regression(&["arm"], model), "does not converge");
    let one_overlaps = with_z(|n| if n == 0 { 16 } else { n % 2 * 10 + n % 7 }.to_string());
    assert_refused(&one_overlaps, &regression(&["arm"], model), "extreme weights");
}

#[test]
fn invalid_options_are_named() {
    let hospitals = with_z(|n| (n % 5).to_string());
    for (model, expected) in [
        ("reference.arm = 7", "does not occur"),
        ("reference.z = 1", "not a categorical predictor"),
        ("interactions = [['x']]", "two or three"),
        ("interactions = [['x', 'z']]", "must be in `predictors`"),
        ("interactions = [['arm', 'arm']]", "has no square"),
        ("offset = 'z'", "need family"),
        ("family = 'logistic'", "needs outcome"),
        ("cluster = 'arm'", "too few clusters"),
        ("propensity = { treatment = 'arm', predictors = [{ column = 'z' }] }", "control level"),
    ] {
        assert_refused(&hospitals, &regression(&["x", "arm"], model), expected);
    }
    assert_refused(&hospitals[1..], &regression(&["x"], "per-hospital = true"), "two hospitals");
}

#[test]
fn interactions_and_weights_cannot_isolate_patients() {
    let crossed = regression(&["arm", "z"], "interactions = [['arm', 'z']]");
    let small_cell = with_z(|n| u8::from(n < 6 || n % 4 == 1).to_string());
    assert_refused(&small_cell, &crossed, "too few patients");

    // In one arm, a single patient determines the slope, or has nearly all the weight.
    let slope = with_z(|n| if n == 0 { 9 } else { 5 + n % 2 * (n % 7) }.to_string());
    let weight = with_z(|n| if n == 0 || n % 2 == 1 { "2" } else { "0.0001" }.to_owned());
    for (all, query) in [(slope, crossed), (weight, regression(&["arm"], "weights = 'z'"))] {
        for hospitals in all {
            let error = hospitals.analyse(&query, "cms").err().unwrap();
            assert_eq!(Doubt::from_error(&error), Some(Doubt::Leverage), "{error}");
        }
    }
}

#[test]
fn estimates_per_hospital_pass_each_hospitals_own_checks() {
    let rare_at_one = with_z(|n| u8::from(n < 9 || n % 3 > 0 && n < 300).to_string());
    assert!(rare_at_one[0].analyse(&regression(&["z"], ""), "cms").is_ok());
    assert_refused(&rare_at_one[..1], &regression(&["z"], "per-hospital = true"), "h0: no answer");

    // The filter drops one patient of the first hospital, and many of the others.
    let [three, _] = with_z(|n| u8::from(n == 0 || n % 3 > 0 && n < 300).to_string());
    let query = regression(&["x"], "per-hospital = true");
    three.analyse(&query, "cms").unwrap();
    let filtered = three.analyse(&format!("where = [{{ column = 'z', is = 0 }}]\n{query}"), "cms");
    assert_eq!(Doubt::from_error(&filtered.err().unwrap()), Some(Doubt::Earlier));
}

#[test]
fn a_curve_ends_while_enough_patients_are_at_risk() {
    let rows = (1..=45).map(|n| (0, format!("P{n:07},died,{}", if n < 45 { n } else { 70 })));
    let query = format!("kind = 'survival'\n{DIED}\ntime = {{ column = 'days' }}");
    let answer = Hospitals::new("patient_id,status,days", rows).analyse(&query, "cms").unwrap();
    let answer = json(&answer);
    let last = answer["curves"][0]["points"].as_array().unwrap().last().unwrap();
    assert!(last["survival"].as_f64().unwrap() >= 11.0 / 45.0);
    assert_eq!(answer["inference"]["curves"][0]["median"], 23.0);
}

#[test]
fn learning_says_when_it_has_not_converged() {
    let hospitals = sites();
    for (rounds, expected) in [("3", "not-converged"), ("60", "converged")] {
        let answer = hospitals.analyse(&case("learning").replace("120", rounds), "cms").unwrap();
        assert_eq!(json(&answer)["convergence"], expected);
        assert_eq!(answer.to_text(Language::En).contains("Warning"), rounds == "3");
        assert_eq!(answer.to_csv().ends_with(",no\n"), rounds == "3");
    }
}

#[test]
fn every_format_has_the_results() {
    let hospitals = sites();
    for (query, csv, english, chinese) in [
        (case("meta-analysis"), ",hospital,h1,", "random effects", "随机效应"),
        (case("cox"), "median upper", "Log-rank test", "对数秩检验"),
        (case("ipw cox"), "\ndrug,1,0,", "are unweighted", "有效样本量"),
        (TABLE_ONE.to_owned(), "\nbmi,p50,(all),", "ward: A", "基线特征"),
    ] {
        let answer = hospitals.analyse(&query, "cms").unwrap();
        let page = answer.to_html(&parse(&query).unwrap().question, Language::En);
        for (language, text) in [(Language::En, english), (Language::Zh, chinese)] {
            assert!(page.contains(text) && answer.to_text(language).contains(text), "{text}");
        }
        let table = answer.to_csv();
        let widths = Vec::from_iter(table.lines().map(|line| line.matches(',').count()));
        assert!(table.contains(csv) && widths.iter().all(|width| *width == widths[0]), "{table}");
    }
}
