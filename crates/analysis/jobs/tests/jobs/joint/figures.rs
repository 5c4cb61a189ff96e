//! Joint figures are the pooled ones, and those of other libraries.

use medveil_deid_core::detect::Language;

use super::*;

#[test]
fn joint_equals_pooled() {
    let (three, pooled) = (Hospitals::reference(|_, site| site), Hospitals::reference(|_, _| 0));
    for question in of_each_kind() {
        let answer = three.ask(&question).unwrap();
        assert_alike(&json(&answer), &json(&pooled.ask_alone(0, &question).unwrap()));
        assert_eq!(
            answer.to_html(&question, Language::En).contains("hidden (secondary)"),
            answer.to_csv().contains(",total")
        );
        assert!(answer.to_html(&question, Language::En).contains("The hospitals sent masked sums"));
    }
    let table = three.ask(&of_each_kind()[0]).unwrap().to_json();
    assert!(table.contains("\"few\"") && table.contains("\"total\""), "some cells are hidden");
}

#[test]
fn hospitals_agree_on_groups_and_amounts_that_none_has_alone() {
    // Each hospital has its own spelling, 60 of 180 codes, and 8 of 24 doses.
    let rows = |place: fn(usize) -> usize| {
        (0..2700_usize).map(move |n| {
            let (ward, dose) = ([["Icu", "ICU", "icu "][n % 3], "A"][n / 3 % 2], n % 24);
            let cost = 3.0 * dose as f64 + (n % 7) as f64 / 1e4;
            (place(n), format!("P{n:07},{ward},K{},{dose},{cost}", n % 180))
        })
    };
    let header = "patient_id,ward,unit,dose,cost";
    let (three, pooled) =
        (Hospitals::new(header, rows(|n| n % 3)), Hospitals::new(header, rows(|_| 0)));
    let file = three.path("h", 1).join("patients.csv");
    let text = std::fs::read_to_string(&file).unwrap();
    std::fs::write(file, text.replace(header, &header.to_uppercase())).unwrap();
    let predictors = r#"predictors = [{ column = "dose" }, { column = "ward" }]"#;
    for question in [
        question("table", &[r#"by = [{ column = "ward" }]"#]),
        question("table", &[r#"by = [{ column = "unit" }]"#]),
        question("regression", &[r#"outcome = { column = "cost" }"#, predictors]),
    ] {
        let answer = three.ask(&question).unwrap();
        assert_alike(&json(&answer), &json(&pooled.ask_alone(0, &question).unwrap()));
    }
}

#[test]
fn rules_apply_to_the_joint_table_and_small_groups_reach_no_hospital() {
    // Ward B has 5 patients at each hospital, and one patient makes most of the costs of ward C.
    let rows = (0..300_usize).map(|n| {
        let ward = match n {
            0..2 => "Zebra",
            2..17 => "B",
            17..60 => "C",
            60..74 => "D",
            _ => "A",
        };
        (n % 3, format!("P{n:07},{ward},{}", if n == 20 { 5000 } else { 100 }))
    });
    let hospitals = Hospitals::new("patient_id,ward,cost", rows);
    let parts = [r#"by = [{ column = "ward" }]"#, r#"measure = [{ column = "cost" }]"#];
    let mut play = hospitals.play(&question("table", &parts));
    let answer = loop {
        assert!(!play.combiner.call().windows(5).any(|part| part == b"Zebra"));
        if let Some(answer) = play.round() {
            break json(&answer);
        }
    };
    let cells = &answer["cells"];
    assert_eq!((cells.as_array().unwrap().len(), &answer["unnamed"][0]), (5, &0.into()));
    assert_eq!((&cells[2]["by"][0], &cells[2]["patients"]), (&"B".into(), &15.into()));
    assert_eq!(cells[3]["measures"]["cost"]["hidden"], "dominated");
    assert_eq!(cells[4]["hidden"], "total", "or the small ward would follow");
    assert!(cells[1]["measures"]["cost"]["sd"].as_f64().unwrap() < 1e-9);
}

#[test]
fn what_has_no_answer_is_named() {
    let rows = (0..300_usize).map(|n| {
        let ward = if n < 4 { "C" } else { ["A", "B"][n % 2] };
        let (large, status) = (format!("{}{}", n + 1, "0".repeat(12)), ["died", "left"][n / 150]);
        (n % 3, format!("P{n:07},{ward},{},{},{large},{status}", n % 50, n / 10))
    });
    let hospitals = Hospitals::new("patient_id,ward,age,score,cost,status", rows);
    let refusal =
        |kind, parts: &[&str]| hospitals.ask(&question(kind, parts)).err().unwrap().to_string();
    let (nobody, age) =
        (r#"where = [{ column = "age", from = 200 }]"#, r#"predictors = [{ column = "age" }]"#);
    for (error, expected) in [
        (refusal("table", &[r#"measure = [{ column = "cost" }]"#]), "h0: an amount is too large"),
        (refusal("table", &[r#"measure = [{ column = "ward" }]"#]), "column `ward` has no numbers"),
        (
            refusal(
                "table",
                &[
                    r#"by = [{ column = "cost" }, { column = "age", bands = [1] }]"#,
                    "patient = \"none\"",
                ],
            ),
            "has no column `none`",
        ),
        (refusal("regression", &[DIED, age, nobody]), "too few patients have all these values"),
        (
            refusal("regression", &[DIED, r#"predictors = [{ column = "ward" }]"#]),
            "a group of a predictor",
        ),
        (
            refusal("regression", &[DIED, r#"predictors = [{ column = "score" }]"#]),
            "has no solution",
        ),
        (
            refusal(
                "survival",
                &[
                    DIED,
                    r#"time = { column = "age" }"#,
                    r#"predictors = [{ column = "age" }, { column = "age" }]"#,
                ],
            ),
            "`age` is an amount twice",
        ),
        (
            hospitals.ask_first(2, &question("table", &[])).err().unwrap().to_string(),
            "2 hospitals take part, at least 3",
        ),
    ] {
        assert!(error.contains(expected), "{expected}: {error}");
    }
    let empty = hospitals.ask(&question("table", &[nobody, r#"by = [{ column = "ward" }]"#]));
    assert_eq!(figure(&empty.unwrap(), "/cells/0/patients"), None);
    // A group for each patient: none is named.
    let each =
        json(&hospitals.ask(&question("table", &[r#"by = [{ column = "cost" }]"#])).unwrap());
    assert_eq!((each["cells"].as_array().unwrap().len(), &each["unnamed"][0]), (1, &0.into()));
}
