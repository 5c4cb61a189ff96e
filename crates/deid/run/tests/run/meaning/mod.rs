//! What the dictionary says of rows, states, derived columns and groups decides the release.

mod bands;
mod derived;
mod groups;
mod partitions;
mod rows;
mod states;

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::detect::Language;
use medveil_deid_core::plan::Knowledge;
use medveil_run::{Run, RunOutcome, deidentify_and_approve};
use medveil_schema::Schema;

use crate::common::runs;
use crate::study_record::{Hospital, Input, plan};

const COHORT: &str = "research-cohort";
const LIMITED: &str = "hipaa-limited-data-set";
const SAFE_HARBOR: &str = "hipaa-safe-harbor";

/// A number below `limit` that looks random, and is fixed for a patient and a `topic`.
fn draw(patient: u32, topic: u32, limit: u32) -> u32 {
    let mut state = u64::from(patient) << 32 | u64::from(topic + 1);
    for _ in 0..3 {
        state = (state ^ state >> 29).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    }
    (state >> 32) as u32 % limit
}

fn id(patient: u32) -> String {
    format!("P{}", 730_000 + 7 * patient)
}

fn sex(patient: u32) -> &'static str {
    ["F", "M"][draw(patient, 0, 2) as usize]
}

fn age(patient: u32) -> u32 {
    25 + draw(patient, 1, 60)
}

/// So many days after 1 January 2020.
fn day(days: u32) -> String {
    Date::from_day_number(18_262 + days as i32).unwrap().to_iso()
}

fn table(
    name: &'static str,
    header: &str,
    patients: Range<u32>,
    cells: impl Fn(u32) -> String,
) -> Input {
    let rows: Vec<_> = patients.map(|at| format!("{},{}\n", id(at), cells(at))).collect();
    (name, format!("patient_id,{header}\n{}", rows.concat()))
}

fn adults(patients: Range<u32>) -> Input {
    table("patients.csv", "sex,age", patients, |at| format!("{},{}", sex(at), age(at)))
}

fn stated(outcome: &RunOutcome) -> f64 {
    outcome.measurement.grade(Knowledge::Demographics).unwrap().guess
}

/// The share of patients whom a best guess finds by these views.
fn found<T: Ord>(views: impl ExactSizeIterator<Item = T>) -> f64 {
    let patients = views.len();
    BTreeSet::from_iter(views).len() as f64 / patients as f64
}

impl Hospital {
    /// `entry` is the dictionary's table for the last file, if it is not empty.
    fn describe_and_release(
        &self,
        name: &str,
        files: &[Input],
        under: &str,
        entry: &str,
    ) -> Result<RunOutcome, String> {
        let mut options = self.options();
        let text =
            format!("version = 3\n[[table]]\nfile = {:?}\n{entry}", files[files.len() - 1].0);
        options.schema = (!entry.is_empty()).then(|| Schema::from_toml(&text).unwrap());
        let inputs = self.write(name, files);
        let run = Run::new(plan(under), options).unwrap();
        let request = run.request(&inputs, Language::En).unwrap();
        let cancelled = AtomicBool::new(false);
        let job = runs::job(&cancelled);
        deidentify_and_approve(&request, &self.path(name), false, &job, &mut |_, _| Ok(()))
            .map_err(|error| error.to_string())
    }

    fn draft(&self, name: &str, files: &[Input], under: &str) -> RunOutcome {
        self.describe_and_release(name, files, under, "").unwrap()
    }
}
