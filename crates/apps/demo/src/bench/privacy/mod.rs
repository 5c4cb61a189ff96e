//! `medveil bench privacy`: measures how many persons a recipient finds in releases of a synthetic
//! hospital: of its visits alone, and of its five tables together.
//!
//! The recipient knows a person's demographics, and the dates, department and diagnoses of one
//! visit. The search shares no code with the product's own measurement of risk.
//!
//! - `hospital` makes the releases. `tables`, `records` and `label` read them.
//! - `recipient` compares visits, and `attack` scores the recipient.
//! - `answers`, `regression` and `utility` measure usefulness.

mod answers;
mod attack;
mod hospital;
mod label;
mod recipient;
mod records;
mod regression;
mod tables;
pub(super) mod utility;

use std::collections::{BTreeMap, BTreeSet};

use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde::Serialize;
use serde_json::json;

use self::answers::ReleaseAnswers;
use self::attack::AttackResult;
use self::hospital::{Hospital, Outcome};
use self::tables::{FILES, Tables};
use super::args::BenchArgs;

/// The number of patients in the hospital.
const PATIENTS: u64 = 5_000;

/// The figures of one release.
#[derive(Default, Serialize)]
struct Line {
    name: String,
    refused: Option<String>,
    highest_risk: Option<f64>,
    average_risk: Option<f64>,
    #[serde(flatten)]
    found: AttackResult,
    expected_for_certain: Option<f64>,
    expected_by_best_guess: Option<f64>,
    k: u64,
    persons: usize,
    persons_in_small_classes: usize,
    kept: ReleaseAnswers,
}

/// Makes releases with each built-in plan, or with the named ones, and looks for persons in them.
pub(super) fn run(args: &BenchArgs, console: &Console) -> Result<(), Failure> {
    let patients = args.patients.unwrap_or(PATIENTS);
    let hospital = Hospital::generate(args, patients)?;
    let raw = &hospital.tables;
    let (mut alone, mut joined) = (Vec::new(), Vec::new());
    for plan in hospital::plans(args) {
        console.note(plan);
        alone.push(Line::new(raw, hospital.deidentify(plan, &FILES[..1])?));
        // A plan that was written for the visits may not apply to the other tables.
        joined.push(match hospital.deidentify(plan, &FILES) {
            Ok(outcome) => Line::new(raw, outcome),
            Err(failure) => Line {
                name: plan.to_owned(),
                refused: Some(failure.to_string()),
                ..Line::default()
            },
        });
    }
    if args.plan.is_empty() {
        for local in [false, true] {
            alone.push(Line::new(raw, hospital.anonymize(local)?));
        }
    }
    if args.json {
        let origins: Vec<usize> = (0..raw.visits.rows()).collect();
        return console.json(&json!({
            "patients": patients, "sought": patients.min(attack::SOUGHT as u64),
            "raw": ReleaseAnswers::new(&raw.visits, &raw.visits, &origins),
            "releases": alone, "joined": joined,
        }));
    }
    alone.iter().try_for_each(|line| console.print(line.text(console)))?;
    console.print(console.text("\nfive tables, joined:", "\n五张表关联后："))?;
    joined.iter().try_for_each(|line| console.print(line.text(console)))
}

impl Line {
    fn new(raw: &Tables, Outcome { name, k, release }: Outcome) -> Line {
        let release = match release {
            Ok(release) => release,
            Err(reason) => return Line { name, k, refused: Some(reason), ..Line::default() },
        };
        let visits = &release.tables.visits;
        let mut classes: BTreeMap<Vec<&str>, BTreeSet<&str>> = BTreeMap::new();
        for (row, origin) in release.origins.iter().enumerate() {
            let columns = release.quasi_identifiers.get(FILES[0]).into_iter().flatten();
            let class = columns.map(|name| visits.cell(name, row)).collect();
            classes.entry(class).or_default().insert(raw.visits.cell("patient_id", *origin));
        }
        let persons = classes.values().flatten().collect::<BTreeSet<_>>().len();
        // Suppressed records are in no class.
        classes.retain(|class, _| class.is_empty() || class.iter().any(|label| *label != "*"));
        let small = classes.values().filter(|members| (members.len() as u64) < k);
        let members: usize = classes.values().map(BTreeSet::len).sum();
        Line {
            name,
            refused: None,
            highest_risk: release.highest_risk,
            average_risk: release
                .average_risk
                .or(Some(classes.len() as f64 / members.max(1) as f64)),
            found: attack::look(raw, &release),
            expected_for_certain: release.expected.map(|found| found.certain),
            expected_by_best_guess: release.expected.map(|found| found.guess),
            k,
            persons,
            persons_in_small_classes: small.flatten().collect::<BTreeSet<_>>().len(),
            kept: ReleaseAnswers::new(&raw.visits, visits, &release.origins),
        }
    }

    fn text(&self, console: &Console) -> String {
        let say = |en: &'static str, zh: &'static str| console.text(en, zh);
        if let Some(reason) = &self.refused {
            return format!("{}: {} ({reason})", self.name, say("refused", "拒绝发布"));
        }
        let [highest, average, certain, guess] = [
            self.highest_risk,
            self.average_risk,
            self.expected_for_certain,
            self.expected_by_best_guess,
        ]
        .map(|share| share.map_or_else(|| "-".to_owned(), percent));
        format!(
            "{}: {} {highest} / {average}; {} {} / {} ({} {certain} / {guess}); {} {}; \
             {} {}: {} / {}; {}",
            self.name,
            say("the report says, highest / average:", "报告所述最高/平均风险："),
            say("found for certain / by best guess:", "确定找到/最佳猜测："),
            percent(self.found.found_for_certain),
            percent(self.found.found_by_best_guess),
            say("expected:", "报告预计："),
            say("with the bill and the chart:", "另知费用、用药和检验结果时："),
            percent(self.found.found_with_chart),
            say("persons in classes of fewer than", "所在等价类人数小于该值的人："),
            self.k,
            self.persons_in_small_classes,
            self.persons,
            self.kept.text(console),
        )
    }
}

fn percent(share: f64) -> String {
    format!("{:.1} %", share * 100.0)
}
