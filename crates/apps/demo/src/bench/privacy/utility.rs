//! `medveil bench utility`: measures what a release of the five tables keeps, by plan and size.

use std::collections::BTreeSet;

use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde::Serialize;
use serde_json::json;

use super::answers::{female, number};
use super::hospital::{self, Hospital, Release};
use super::regression::{self, Interval};
use super::tables::{FILES, Table, Tables};
use super::{label, percent};
use crate::bench::args::BenchArgs;

/// The numbers of patients without `--patients`.
const SIZES: [u64; 2] = [1_000, 33_000];

#[derive(Serialize)]
struct Line {
    name: String,
    patients: u64,
    refused: Option<String>,
    #[serde(flatten)]
    utility: Option<Utility>,
}

/// Shares are of the raw data, so a dropped row counts as lost.
#[derive(Serialize)]
struct Utility {
    patients_kept: f64,
    visits_kept: f64,
    diagnosis_codes_kept: f64,
    /// The median width in years of the released age bands.
    median_age_band: Option<i32>,
    ages_within_5_years: f64,
    ages_within_10_years: f64,
    /// The quasi-identifiers of which more than half the values are suppressed or removed.
    lost_columns: Vec<String>,
    /// The mean overlap of the confidence intervals of [`glucose_model`].
    interval_overlap: f64,
}

/// Releases hospitals with each built-in plan, or with the named ones.
pub(in crate::bench) fn run(args: &BenchArgs, console: &Console) -> Result<(), Failure> {
    let mut lines = Vec::new();
    for patients in args.patients.map_or(SIZES.to_vec(), |patients| vec![patients]) {
        let hospital = Hospital::generate(args, patients)?;
        for plan in hospital::plans(args) {
            console.note(plan);
            let outcome = hospital.deidentify(plan, &FILES)?;
            let utility = outcome
                .release
                .as_ref()
                .ok()
                .map(|release| Utility::new(&hospital.tables, release));
            lines.push(Line {
                name: outcome.name,
                patients,
                refused: outcome.release.err(),
                utility,
            });
        }
    }
    if args.json {
        return console.json(&json!({ "benchmark": "utility", "releases": lines }));
    }
    for line in lines {
        console.print(format!(
            "{}, {} {}",
            line.name,
            line.patients,
            console.text("patients", "名患者")
        ))?;
        if let Some(reason) = line.refused {
            console.print(format!("  {}: {reason}", console.text("refused", "拒绝发布")))?;
        }
        if let Some(utility) = line.utility {
            utility.print(console)?;
        }
    }
    Ok(())
}

impl Utility {
    fn new(raw: &Tables, release: &Release) -> Utility {
        let (before, after) = (&raw.visits, &release.tables.visits);
        let share = |visits: usize| visits as f64 / before.rows() as f64;
        let original =
            |name: &'static str| release.origins.iter().map(move |row| before.cell(name, *row));
        let patients: BTreeSet<&str> = original("patient_id").collect();
        let codes = original("diagnosis_code").zip(after.column("diagnosis_code"));
        let mut bands: Vec<i32> =
            after.column("age").filter_map(label::ages).map(|(from, to)| to - from + 1).collect();
        bands.sort_unstable();
        let overlaps: Vec<f64> = glucose_model(before)
            .into_iter()
            .zip(glucose_model(after))
            .map(|(a, b)| a.zip(b).map_or(0.0, |(a, b)| regression::overlap(a, b)))
            .collect();
        Utility {
            patients_kept: patients.len() as f64 / before.group_by("patient_id").len() as f64,
            visits_kept: share(after.rows()),
            diagnosis_codes_kept: share(codes.filter(|(a, b)| a == b).count()),
            median_age_band: bands.get(bands.len() / 2).copied(),
            ages_within_5_years: share(bands.partition_point(|width| *width <= 5)),
            ages_within_10_years: share(bands.partition_point(|width| *width <= 10)),
            lost_columns: lost_columns(raw, release),
            interval_overlap: overlaps.iter().sum::<f64>() / overlaps.len() as f64,
        }
    }

    fn print(&self, console: &Console) -> Result<(), Failure> {
        let lost = if self.lost_columns.is_empty() {
            "-".to_owned()
        } else {
            self.lost_columns.join(", ")
        };
        for (label, value) in [
            (console.text("patients kept", "保留的患者"), percent(self.patients_kept)),
            (console.text("visits kept", "保留的就诊"), percent(self.visits_kept)),
            (
                console.text("diagnosis codes kept", "保留的诊断编码"),
                percent(self.diagnosis_codes_kept),
            ),
            (
                console.text("age bands up to 5 years", "年龄段不超过 5 岁"),
                percent(self.ages_within_5_years),
            ),
            (
                console.text("age bands up to 10 years", "年龄段不超过 10 岁"),
                percent(self.ages_within_10_years),
            ),
            (
                console.text("confidence interval overlap", "置信区间重叠度"),
                percent(self.interval_overlap),
            ),
            (console.text("lost columns", "丢失的列"), lost),
        ] {
            console.print(format!("  {label}: {value}"))?;
        }
        Ok(())
    }
}

fn lost_columns(raw: &Tables, release: &Release) -> Vec<String> {
    let mut lost = Vec::new();
    for ((file, before), after) in FILES.into_iter().zip(raw.all()).zip(release.tables.all()) {
        for name in release.quasi_identifiers.get(file).into_iter().flatten() {
            let filled =
                |table: &Table| table.column(name).filter(|cell| !label::is_blank(cell)).count();
            if 2 * filled(after) < filled(before) {
                lost.push(format!("{}.{name}", file.trim_end_matches(".csv")));
            }
        }
    }
    lost
}

/// Regresses glucose on age, sex and a main diagnosis of type 2 diabetes, over complete cases.
fn glucose_model(visits: &Table) -> Vec<Option<Interval>> {
    let case = |row| {
        let cell = |name| visits.cell(name, row);
        let diabetes = match cell("diagnosis_code") {
            code if code.starts_with("E11") => 1.0,
            code if label::covers(code, "E11") => f64::NAN,
            _ => 0.0,
        };
        let case =
            [1.0, number(cell("age")), female(cell("sex")), diabetes, number(cell("glucose"))];
        case.iter().all(|value| value.is_finite()).then_some(case)
    };
    let cases: Vec<_> = (0..visits.rows()).filter_map(case).collect();
    regression::intervals(&cases).split_off(1)
}
