//! Histograms, contingency tables, joins and dominance.

use std::collections::BTreeSet;

use super::*;

/// The patient, ward, sex and cost of some visits. Patients change their wards.
fn visits() -> impl Iterator<Item = (usize, &'static str, &'static str, f64)> {
    (0..2000_usize).map(|n| {
        let patient = n * n % 701;
        (patient, ["A", "B", "C"][n % 7 % 3], ["F", "M"][patient % 2], (n * 13 % 100) as f64)
    })
}

fn hospitals(count: usize) -> Hospitals {
    let row = |(patient, ward, sex, cost): (usize, &str, &str, f64)| {
        (patient % count, format!("P{patient:07},{ward},{sex},{cost}"))
    };
    Hospitals::new("patient_id,ward,sex,cost", visits().map(row))
}

#[test]
fn every_cell_and_total_of_a_contingency_table_is_what_plain_counting_gives() {
    let by = r#"by = [{ column = "ward" }, { column = "sex" }, { column = "cost", bands = [50] }]"#;
    let question = question("table", &[by, r#"measure = [{ column = "cost" }]"#]);
    let answer = json(&hospitals(1).ask_alone(0, &question).unwrap());
    assert_alike(&json(&hospitals(3).ask(&question).unwrap()), &answer);
    let cells = answer["cells"].as_array().unwrap();
    assert_eq!(cells.len(), 4 * 3 * 3);
    for cell in cells {
        let is = |at: usize, name: &str| cell["by"][at].as_str().is_none_or(|of| of == name);
        let band = |cost: f64| if cost < 50.0 { "<50" } else { ">=50" };
        let own: Vec<_> =
            visits().filter(|of| is(0, of.1) && is(1, of.2) && is(2, band(of.3))).collect();
        let patients = own.iter().map(|of| of.0).collect::<BTreeSet<_>>().len();
        assert!(cell["patients"] == patients && cell["records"] == own.len(), "{cell}");
        let mean = own.iter().map(|of| of.3).sum::<f64>() / own.len() as f64;
        let squares: f64 = own.iter().map(|of| (of.3 - mean).powi(2)).sum();
        let sd = (squares / (own.len() - 1) as f64).sqrt();
        assert_alike(&cell["measures"]["cost"]["mean"], &mean.into());
        assert_alike(&cell["measures"]["cost"]["sd"], &sd.into());
    }
}

#[test]
fn a_table_may_be_joined_with_itself_under_other_conditions() {
    let parts = [
        r#"where = [{ column = "ward", is = "A" }]"#,
        r#"patients-without = [{ table = "patients", where = [{ column = "cost", from = 80 }] }]"#,
    ];
    let of = |ward| visits().filter(|of| of.1 == ward).map(|of| of.0).collect::<BTreeSet<_>>();
    let costly = visits().filter(|visit| visit.3 >= 80.0).map(|visit| visit.0).collect();
    let expected = of("A").difference(&costly).count() as f64;
    let answer = hospitals(3).ask(&question("table", &parts)).unwrap();
    assert_eq!(figure(&answer, "/cells/0/patients"), Some(expected));
}

#[test]
fn a_sum_that_one_patient_dominates_is_hidden_with_its_quantiles() {
    let hospitals = |count: usize| {
        let others =
            (0..90_usize).map(|n| (n % count, format!("P{n:07},{},10", ["A", "B", "C"][n / 30])));
        // No single record of his is large.
        let his = (0..40).map(|_| (0, "P9999999,A,10".to_owned()));
        Hospitals::new("patient_id,ward,cost", others.chain(his))
    };
    let measure = r#"measure = [{ column = "cost", quantiles = [0.5] }]"#;
    let question = question("table", &[r#"by = [{ column = "ward" }]"#, measure]);
    for answer in [hospitals(1).ask_alone(0, &question), hospitals(3).ask(&question)] {
        let cells = json(&answer.unwrap())["cells"].take();
        let hidden = [0, 1, 2, 3].map(|at| cells[at]["measures"]["cost"]["hidden"].as_str());
        assert_eq!(hidden, [None, Some("dominated"), Some("total"), None]);
        assert!(cells[1]["patients"] == 31 && cells[1]["quantiles"].is_null());
    }
}

#[test]
fn records_without_a_patient_are_counted_only_in_powers_of_ten() {
    for (nameless, printed) in [(3, None), (14, Some(10.0)), (15, Some(10.0)), (230, Some(100.0))] {
        let named = (0..90).map(|patient| format!("P{patient:07},A"));
        let rows = named.chain((0..nameless).map(|_| ",A".to_owned()));
        let hospitals =
            Hospitals::new("patient_id,ward", rows.enumerate().map(|(at, row)| (at % 3, row)));
        let answer = hospitals.analyse("kind = 'table'\nby = [{ column = 'ward' }]", "cms");
        assert_eq!(figure(&answer.unwrap(), "/nobody"), printed);
    }
}
