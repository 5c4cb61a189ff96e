//! The counts that models imply, and what a survival chart claims.

use medveil_deid_core::detect::Language;
use medveil_jobs::{Doubt, Found};

use super::*;

/// Two wards of 300. The first has 60 transplants, and the second as many as given.
fn wards(count: usize, transplants: u64, first_risk: f64) -> Hospitals {
    let row = |n: u64| {
        let (ward, transplants, risk) =
            if n < 300 { ("A", 60, first_risk) } else { ("B", transplants, 0.3) };
        let status = match n % 300 {
            place if place < transplants => "transplanted",
            _ if random(n, 0) < risk => "died",
            _ => "alive",
        };
        (n as usize % count, format!("P{n:07},{ward},{status},{:.0}", 900.0 * random(n, 1)))
    };
    Hospitals::new("patient_id,ward,status,days", (0..600).map(row)).remembering()
}

pub(super) fn ask(hospitals: &Hospitals, question: &Question) -> Result<Answer, JobError> {
    if hospitals.count == 1 { hospitals.ask_alone(0, question) } else { hospitals.ask(question) }
}

fn table() -> Question {
    question("table", &["by = [{ column = 'ward' }, { column = 'status' }]"])
}

fn models() -> [Question; 2] {
    [
        question("survival", &[DIED, "time = { column = 'days' }", "by = [{ column = 'ward' }]"]),
        question("regression", &[DIED, "predictors = [{ column = 'ward' }]"]),
    ]
}

fn shows_the_living_of_the_second_ward(table: &Answer) -> bool {
    let cells = json(table)["cells"].take();
    let by = serde_json::json!(["B", "alive"]);
    cells.as_array().unwrap().iter().any(|cell| cell["by"] == by && cell["patients"].is_u64())
}

#[test]
fn a_table_and_a_model_do_not_reveal_a_hidden_cell_in_either_order() {
    for (count, rules) in [(1, cms()), (3, cms()), (3, Rules::named("datashield").unwrap())] {
        for model in models() {
            let hospitals = Hospitals { rules, ..wards(count, 1, 0.3) };
            assert!(shows_the_living_of_the_second_ward(&ask(&hospitals, &table()).unwrap()));
            let error = ask(&hospitals, &model).err().unwrap();
            assert_eq!(Doubt::from_error(&error), Some(Doubt::Earlier));

            let hospitals = Hospitals { rules, ..wards(count, 1, 0.3) };
            ask(&hospitals, &model).unwrap();
            assert!(!shows_the_living_of_the_second_ward(&ask(&hospitals, &table()).unwrap()));
        }
    }
}

#[test]
fn a_table_without_small_cells_and_its_models_are_all_answered_twice() {
    // With 15 transplants, each of three hospitals has too few of its own.
    for (count, transplants) in [(1, 15), (3, 15), (3, 60)] {
        let hospitals = wards(count, transplants, 0.6);
        let [survival, regression] = models();
        for question in [table(), survival, regression].iter().cycle().take(6) {
            assert_eq!(ask(&hospitals, question).unwrap().count_figures().1, 0);
        }
    }
}

/// Every whole number in an answer, unless its field is known to hold no exact count.
fn counts(value: &Value) -> Vec<u64> {
    const OTHER: [&str; 4] = ["rules", "read", "at-risk", "degrees"];
    match value {
        Value::Array(items) => items.iter().flat_map(counts).collect(),
        Value::Object(fields) => {
            let fields = fields.iter().filter(|(name, _)| !OTHER.contains(&name.as_str()));
            fields.flat_map(|(_, field)| counts(field)).collect()
        }
        _ => value.as_u64().into_iter().filter(|count| *count > 0).collect(),
    }
}

#[test]
fn every_count_that_an_answer_prints_is_in_the_history() {
    for question in models().into_iter().chain([table()]) {
        let hospitals = wards(1, 40, 0.6);
        let answer = ask(&hospitals, &question).unwrap();
        let path = hospitals.path("told", 0).join(format!("{}.told", answer.digest()));
        let entry = std::fs::read(path).unwrap();
        let head = entry.split(|byte| *byte == b'\n').next().unwrap();
        let recorded = counts(&serde_json::from_slice(head).unwrap());
        for count in counts(&json(&answer)) {
            assert!(recorded.contains(&count), "{count} in {}", answer.to_json());
        }
    }
}

#[test]
fn a_survival_chart_has_only_points_at_times_that_all_groups_share() {
    let answer = ask(&wards(3, 40, 0.6), &models()[0]).unwrap();
    let Found::Survival(found) = &answer.found else { panic!("not a survival analysis") };
    let [many, few] =
        [0, 1].map(|at| Vec::from_iter(found.curves[at].points.iter().map(|point| point.time)));
    assert!(few.len() >= 4 && few.iter().all(|time| many.contains(time)), "{few:?} {many:?}");

    // The legend has one more marker for each group.
    let page = answer.to_html(&models()[0], Language::En);
    assert_eq!(page.matches("class=\"marker\"").count(), 2 * (few.len() + 1));
    assert!(!page.contains("stroke-width=\"2\""), "no line joins the points");
}

/// 300 patients. 100 die on day 100, one on day 200 and 99 on day 300.
fn deaths(count: usize) -> Hospitals {
    let row = |n: usize| {
        let days = match n {
            0..100 => 100,
            100 => 200,
            101..200 => 300,
            _ => 400,
        };
        let status = if n < 200 { "died" } else { "alive" };
        (
            n % count,
            format!("P{n:07},{n},{status},{days},{},{}", u8::from(n < 100), 1 + u8::from(n < 100)),
        )
    };
    Hospitals::new("patient_id,dose,status,days,early,grade", (0..300).map(row)).remembering()
}

#[test]
fn a_point_or_a_mean_and_a_count_that_differ_by_one_are_not_both_shown() {
    let counts =
        (question("table", &["by = [{ column = 'days', bands = [250] }]"]), "/cells/1/patients");
    for other in [
        (question("survival", &[DIED, "time.column = 'days'"]), "/curves/0/points/1/time"),
        (question("table", &["measure = [{ column = 'early' }]"]), "/cells/0/measures/early/mean"),
        (question("table", &["measure = [{ column = 'grade' }]"]), "/cells/0/measures/grade/mean"),
    ] {
        for count in [1, 3] {
            for order in [[&counts, &other], [&other, &counts]] {
                let hospitals = deaths(count);
                let shown = order.map(|(question, pointer)| {
                    figure(&ask(&hospitals, question).unwrap(), pointer).is_some()
                });
                assert_eq!(shown, [true, false], "{}", other.1);
            }
        }
    }
}

#[test]
fn the_group_means_of_a_model_are_compared_with_those_of_a_table() {
    // The range cuts one dose, and the table has no total over all patients.
    let table = question(
        "table",
        &[
            "where = [{ column = 'status', is = 'alive' }]",
            "measure = [{ column = 'dose', range = [0, 298] }]",
        ],
    );
    let model = question(
        "regression",
        &["outcome.column = 'dose'", "predictors = [{ column = 'status' }]"],
    );
    for hospitals in [deaths(1), deaths(3)] {
        ask(&hospitals, &table).unwrap();
        assert_eq!(
            Doubt::from_error(&ask(&hospitals, &model).err().unwrap()),
            Some(Doubt::Earlier)
        );
    }
}

/// So many patients with each of these rows.
fn cohort(count: usize, columns: &str, rows: &[(usize, &str)]) -> Hospitals {
    let rows = rows.iter().flat_map(|(patients, row)| std::iter::repeat_n(row, *patients));
    let rows = rows.enumerate().map(|(n, row)| (n % count, format!("P{n:07},{},{row}", n % 61)));
    Hospitals::new(&format!("patient_id,age,{columns}"), rows).remembering()
}

#[test]
fn a_mean_is_the_same_whether_one_value_is_missing_or_three() {
    let mean = question("table", &["measure = [{ column = 'dose' }]"]);
    for (count, missing) in [(1, 1), (1, 3), (3, 2)] {
        let rows = [(missing, ""), (50 - missing, "5"), (25, "1"), (25, "8.9")];
        let answer = ask(&cohort(count, "dose", &rows), &mean).unwrap();
        let expected = serde_json::json!({ "mean": 5.0, "sd": 2.8, "sum": 500.0 });
        assert_eq!(json(&answer)["cells"][0]["measures"]["dose"], expected);
        assert_eq!(notes(&answer), "rounded");
    }
}

#[test]
fn the_mean_of_a_score_with_a_rare_value_and_its_counts_are_not_both_shown() {
    let counts = question("table", &["by = [{ column = 'score' }]"]);
    let mean = question("table", &["measure = [{ column = 'score' }]"]);
    let model =
        question("regression", &["outcome.column = 'score'", "predictors = [{ column = 'age' }]"]);
    for (count, rarest) in [(1, 2), (3, 2), (3, 15)] {
        let rows = [(90, "0"), (60, "1"), (50, "2"), (40, "3"), (rarest, "4")];
        for (other, pointer) in [(&mean, "/cells/0/measures/score/mean"), (&model, "/patients")] {
            let is_shown = |hospitals: &Hospitals| {
                ask(hospitals, other).is_ok_and(|answer| figure(&answer, pointer).is_some())
            };
            let hospitals = cohort(count, "score", &rows);
            assert!(is_shown(&hospitals));
            let (shown, _) = ask(&hospitals, &counts).unwrap().count_figures();
            assert_eq!(shown, if rarest == 2 { 1 } else { 6 });
            assert!(is_shown(&hospitals), "it can be repeated");

            let hospitals = cohort(count, "score", &rows);
            ask(&hospitals, &counts).unwrap();
            assert_eq!(is_shown(&hospitals), rarest == 15);
        }
    }
}

#[test]
fn standard_errors_do_not_give_a_small_cell_of_two_predictors() {
    let model = question(
        "regression",
        &["outcome.column = 'age'", "predictors = [{ column = 'sex' }, { column = 'ward' }]"],
    );
    for (count, rarest, doubt) in
        [(1, 2, Some(Doubt::Leverage)), (3, 2, Some(Doubt::Leverage)), (3, 20, None)]
    {
        let rows = [(60, "F,A"), (60, "F,B"), (60, "M,A"), (rarest, "M,B")];
        let error = ask(&cohort(count, "sex,ward", &rows), &model).err();
        assert_eq!(error.map(|error| Doubt::from_error(&error).unwrap()), doubt);
    }
}

#[test]
fn a_curve_and_its_test_do_not_count_a_few_who_left() {
    for (count, left) in [(1, 1), (3, 3)] {
        let rows = [
            (left, "A,alive,50"),
            (40, "A,died,100"),
            (40, "A,died,200"),
            (90 - left, "A,alive,400"),
            (40, "B,died,100"),
            (90, "B,alive,400"),
        ];
        let answer = ask(&cohort(count, "ward,status,days", &rows), &models()[0]).unwrap();
        assert_eq!(figure(&answer, "/curves/0/points/0/time"), Some(200.0));
        assert_eq!(figure(&answer, "/curves/0/points/0/at-risk"), Some(88.0));
        assert_eq!(notes(&answer), "rounded");
        let steps = figure(&answer, "/log-rank/chi-square").unwrap().sqrt() / 0.14;
        assert!((steps - steps.round()).abs() < 1e-9);
    }
}
