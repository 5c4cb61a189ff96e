//! Tests workload figures on UCI Adult. The table is generalised and suppressed like a release.

#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "a test stops where something is missing, and shows its figures"
)]

use std::collections::HashMap;
use std::time::Instant;

use medveil_deid_core::utility::{Classifier, Column, Table, Workload, WorkloadReport, workload};

use crate::adult::{folder, lines};

/// The Adult table with each named column generalised to a level of its hierarchy.
fn generalised(folder: &std::path::Path, levels: &[(&str, usize)]) -> Table {
    let rows = lines(folder, "adult.csv");
    let columns = rows[0]
        .iter()
        .enumerate()
        .map(|(c, name)| {
            let level =
                levels.iter().find(|(column, _)| column == name).map_or(0, |(_, level)| *level);
            let hierarchy: HashMap<String, String> =
                lines(folder, &format!("adult_hierarchy_{name}.csv"))
                    .into_iter()
                    .map(|line| (line[0].clone(), line[level].clone()))
                    .collect();
            let values =
                rows[1..].iter().map(|row| if level == 0 { &row[c] } else { &hierarchy[&row[c]] });
            (name.clone(), Column::of(values.map(String::as_str)))
        })
        .collect();
    Table::new(columns).unwrap()
}

fn measure(raw: &Table, released: &Table, tasks: &[&str]) -> WorkloadReport {
    let tasks = tasks.iter().map(|task| task.parse().unwrap()).collect();
    workload(raw, released, &Workload { tasks, ..Workload::default() }).unwrap()
}

#[test]
#[ignore = "needs test data"]
fn generalised_adult_keeps_most_of_its_workload_and_suppressed_adult_nothing() {
    let folder = folder();
    let raw = generalised(&folder, &[]);
    let moderate = generalised(
        &folder,
        &[("age", 2), ("education", 1), ("native-country", 1), ("occupation", 1)],
    );
    let coarse = generalised(
        &folder,
        &[
            ("age", 3),
            ("education", 2),
            ("native-country", 2),
            ("occupation", 2),
            ("marital-status", 1),
            ("workclass", 1),
        ],
    );
    let tasks = ["target=salary-class", "associations", "regression=salary-class~age+sex"];
    let mut kept = Vec::new();
    for (name, released) in [("moderate", &moderate), ("coarse", &coarse)] {
        let start = Instant::now();
        let report = measure(&raw, released, &tasks);
        let predicted = &report.classification[0];
        println!("{name}: {:?} for all tasks; baseline {:.4}", start.elapsed(), predicted.baseline);
        for method in &predicted.methods {
            println!("  {method:?}");
        }
        let lost = &report.associations[0];
        println!(
            "  associations: mean loss {:.4}, largest {:.4}",
            lost.mean_absolute_loss, lost.largest_loss
        );
        println!("  regression: {:?}", report.regression[0].coefficients);
        // 22654 of the 30162 people earn at most 50K.
        assert!((predicted.baseline - 0.751_078).abs() < 1e-6);
        let logistic =
            predicted.methods.iter().find(|m| m.method == Classifier::LogisticRegression).unwrap();
        let bayes = predicted.methods.iter().find(|m| m.method == Classifier::NaiveBayes).unwrap();
        // Without hours and capital gains, linear models of these columns reach an accuracy of 0.82
        // to 0.83.
        assert!((0.815..0.84).contains(&logistic.raw), "{logistic:?}");
        assert!((0.77..0.83).contains(&bayes.raw), "{bayes:?}");
        assert!(logistic.released <= logistic.raw + 3.0 * logistic.standard_error);
        kept.push((
            logistic.relative.unwrap(),
            lost.mean_absolute_loss,
            report.regression[0].mean_overlap,
        ));
    }
    assert!(
        kept[0].0 > kept[1].0 && kept[0].1 < kept[1].1,
        "the coarser release is worth less: {kept:?}"
    );
    assert!(kept[0].0 > 0.75 && kept[1].0 > 0.3, "{kept:?}");
}

#[test]
#[ignore = "needs test data"]
fn suppressed_adult_predicts_no_better_than_the_baseline() {
    let folder = folder();
    let raw = generalised(&folder, &[]);
    let names: Vec<String> = raw.names().map(str::to_owned).collect();
    let columns = names
        .iter()
        .map(|name| match name.as_str() {
            "salary-class" => (name.clone(), raw.column(name).unwrap().clone()),
            _ => (name.clone(), Column::of(std::iter::repeat_n("*", raw.rows()))),
        })
        .collect();
    let report =
        measure(&raw, &Table::new(columns).unwrap(), &["target=salary-class", "associations"]);
    for method in &report.classification[0].methods {
        assert!(method.relative.unwrap().abs() < 0.01, "{method:?}");
    }
    assert!(report.associations[0].pairs.iter().all(|pair| pair.released.is_none()));
}
