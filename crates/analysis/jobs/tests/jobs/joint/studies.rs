//! Several analyses in one job.

use medveil_deid_core::detect::Language;
use medveil_jobs::Doubt;

use super::analyses::parse;
use super::*;

const FIRST: &str = "kind = 'table'\nby = [{ column = 'drug' }]\n";
const TABLE_ONE: &str = "kind = 'table'\ntable-one.categories = [{ column = 'ward' }]\n";
const MODEL: &str = "kind = 'regression'\noutcome.column = 'glucose'\n";
const BY_AGE: &str = "predictors = [{ column = 'age' }]\n";
const NOBODY: &str = "where = [{ column = 'age', from = 500 }]\n";

fn study(analyses: &[&str]) -> String {
    analyses.join("[[analysis]]\ntitle = 't'\n")
}

fn sites(count: usize) -> Hospitals {
    Hospitals::reference(|_, site| site % count)
}

#[test]
fn each_analysis_gets_the_answer_that_it_would_get_alone() {
    let (model, by_ward) = (MODEL.to_owned() + BY_AGE, "predictors = [{ column = 'ward' }]\n");
    let text = study(&[FIRST, TABLE_ONE, &model, NOBODY, by_ward]);
    let query = parse(&text).unwrap();
    assert_eq!(Query::parse(&query.to_json()).unwrap(), query);
    assert!(query.in_words().en.contains("Analysis 5: Regression of glucose on ward"));
    for hospitals in [sites(1), sites(3)] {
        let answer = hospitals.analyse(&text, "cms").unwrap();
        let analyses = json(&answer)["analyses"].take();
        for (at, alone) in [(0, TABLE_ONE), (1, &model), (3, &(MODEL.to_owned() + by_ward))] {
            let alone = json(&hospitals.analyse(alone, "cms").unwrap());
            for part in ["question", "table-one", "inference"] {
                assert_eq!(analyses[at][part], alone[part]);
            }
        }
        assert!(analyses[2]["refused"]["zh"].as_str().unwrap().contains("患者过少"));
        for text in [
            answer.to_csv(),
            answer.to_text(Language::En),
            answer.to_html(&query.question, Language::En),
        ] {
            assert!(text.contains("too few patients have all these values"));
        }
    }
}

#[test]
fn the_25th_model_of_a_study_is_answered_and_a_table_keeps_its_total() {
    let models = (35..61)
        .map(|age| format!("{MODEL}predictors = [{{ column = 'age', bands = [{age}] }}]\n"));
    let all = Vec::from_iter(models.chain([FIRST.to_owned()]));
    let text = study(&Vec::from_iter(all.iter().map(String::as_str)));
    assert_eq!(sites(1).analyse(&text, "cell-key").unwrap().count_figures(), (26 * 2 + 3, 0));
}

#[test]
fn a_study_outlasts_restarts_and_is_held_and_released_as_a_whole() {
    let age = |n: usize| if n == 0 { 0 } else { 20 + n % 61 };
    let rows = (0..400).map(|n| (n % 4, format!("P{n:07},{},{},{}", n / 4 % 2, age(n), n % 17)));
    let hospitals = Hospitals::new("patient_id,drug,age,glucose", rows).remembering();
    let all_but_one = format!("{MODEL}{BY_AGE}where = [{{ column = 'age', from = 1 }}]\n");
    let query = parse(&study(&[FIRST, NOBODY, &all_but_one, NOBODY])).unwrap();
    let terms = hospitals.terms(&query.question);
    let sides = hospitals.sides(&query, &terms);
    let roster = Vec::from_iter(sides.iter().map(Hospital::member));
    let combiner = Combiner::for_query(terms.clone(), query.clone(), &roster).unwrap().holding();
    let mut play = Play { terms, combiner, hospitals: sides, memories: vec![Vec::new(); 4] };
    let answer = loop {
        play.combiner =
            Combiner::resume(play.terms.clone(), query.clone(), &play.combiner.to_bytes()).unwrap();
        if play.combiner.round().is_multiple_of(4) {
            play.hospitals = hospitals.sides(&query, &play.terms);
        }
        if let Some(answer) = play.round() {
            break answer;
        }
    };
    assert_eq!(answer.doubts(), [Doubt::Earlier, Doubt::Partial]);
    assert!(answer.explain(Doubt::Earlier).en.starts_with("analysis 3: "));
    assert!(hospitals.analyse(&all_but_one, "cms").is_err());
    (0..4).for_each(|at| Told::release(&hospitals.path("told", at), &play.terms.job).unwrap());
    assert!(hospitals.analyse(&all_but_one, "cms").is_ok());
}

#[test]
fn an_invalid_analysis_is_named_by_its_number() {
    let cox = format!("kind = 'survival'\n{DIED}\ntime.column = 'days'\n{BY_AGE}");
    for (analysis, expected) in [
        ("having = 1", "unknown field"),
        ("by = []\nprivacy.epsilon = 1", "a query of their own"),
        ("analysis = []", "cannot have"),
        (&cox, "needs baseline"),
    ] {
        let error = parse(&study(&[FIRST, analysis])).unwrap_err().to_string();
        assert!(error.starts_with("analysis 2") && error.contains(expected), "{error}");
    }
    assert!(parse(&study(&[FIRST; 65])).unwrap_err().to_string().contains("at most 64"));
}

#[test]
fn a_study_is_one_of_24_versions_however_many_models_it_has() {
    let rows = (0..90).map(|n| (0, format!("P{n:07},{},{}", 20 + n % 61, n % 17)));
    let (hospitals, key) = (Hospitals::new("patient_id,age,glucose", rows), key(0));
    let ask = |number: usize| {
        let models = Vec::from_iter((0..6).map(|model| {
            let limit = 100 + 6 * number + model;
            format!("{MODEL}{BY_AGE}where = [{{ column = 'age', below = {limit} }}]\n")
        }));
        let query = parse(&study(&Vec::from_iter(models.iter().map(String::as_str))))?;
        let (told, records) =
            (Told::read(&hospitals.path("told", 0), &key)?, hospitals.records_for(0, &query)?);
        let answer = Answer::for_query(&query, records, &key, medveil_jobs::CELL_KEY, &told)?;
        told.add(&answer).map(|_| answer.count_figures())
    };
    assert!((0..24).chain([0]).all(|number| ask(number).unwrap() == (12, 0)));
    assert_eq!(Doubt::from_error(&ask(24).unwrap_err()), Some(Doubt::Earlier));
}

#[test]
fn a_query_that_joins_a_study_keeps_its_own_patients() {
    let [first, second] =
        [FIRST.to_owned() + NOBODY, MODEL.to_owned() + BY_AGE].map(|text| parse(&text).unwrap());
    let alone = second.in_words().en;
    let study = first.followed_by(&[second]).unwrap();
    assert!(Query::parse(&study.to_json()).unwrap().in_words().en.ends_with(&alone));
}
