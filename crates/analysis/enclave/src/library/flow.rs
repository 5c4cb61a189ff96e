//! Counts the patients at each step of a flow chart.
//!
//! The difference between two steps is a count too. So a step that excludes a few patients is shown
//! together with the next.

use std::ops::Range;

use medveil_deid_core::utility::Column;
use medveil_errors::phrase;
use medveil_jobs::{Answer, JobError, Told, csv_line};

use super::History;
use super::analysis::{self, RULES};
use super::record::{Kind, Record, Role, Variable, malformed};

pub(super) fn make(
    record: Record,
    history: &History,
    told: Told,
) -> Result<(String, Answer, Told), JobError> {
    let passed = steps_passed(&record)?;
    let remaining = |step: usize| passed.iter().filter(|own| **own > step).count() as u64;
    let remaining = Vec::from_iter((0..record.steps.len()).map(remaining));
    let stages = stages(&remaining);

    // The patients who leave after each stage are compared with the history like a table's cells.
    let reached = |own: &usize| stages.iter().filter(|stage| stage.end <= *own).count();
    let shown = Vec::from_iter(
        record.patients.labels.iter().zip(passed.iter().map(reached)).filter(|it| it.1 > 0),
    );
    let numbers = Vec::from_iter(shown.iter().map(|(_, stages)| stages.to_string()));
    let values = Column::of(numbers.iter().map(String::as_str));
    let variables = vec![Variable {
        name: "stage".into(),
        role: Role::Group,
        reference: String::new(),
        values,
    }];
    let patients = Column::of(shown.iter().map(|(patient, _)| patient.as_str()));
    let table = Record { kind: Kind::Table, steps: Vec::new(), patients, variables };
    let (answer, _, told) = analysis::answer(table, history, told)?;
    if answer.count_figures().1 > 0 || remaining.last().is_none_or(|last| *last < RULES.fewest) {
        return Err(JobError::Disclosure(phrase!(
            "too few patients remain, or a step differs by too few from another table",
            "剩余患者过少，或某一步与其他表仅相差少数患者"
        )));
    }

    let (mut text, mut before) = (String::from("step,patients,excluded\n"), None);
    for stage in stages {
        let patients = remaining[stage.end - 1];
        let excluded = before.replace(patients).map(|before| (before - patients).to_string());
        text += &csv_line(&[
            record.steps[stage].join("; "),
            patients.to_string(),
            excluded.unwrap_or_default(),
        ]);
    }
    Ok((text, answer, told))
}

/// How many steps each patient has passed.
fn steps_passed(record: &Record) -> Result<Vec<usize>, JobError> {
    let invalid = JobError::Syntax;
    let steps = &record.with_role(Role::Step).next().ok_or_else(|| invalid(malformed()))?.values;
    let mut sets = vec![0_u64; record.patients.labels.len()];
    for (patient, step) in record.patients.codes.iter().zip(&steps.codes) {
        let number = steps.labels[*step as usize].parse().ok().map(|number: f64| number as usize);
        let number: usize = number
            .filter(|it| (1..=record.steps.len()).contains(it))
            .ok_or_else(|| invalid(malformed()))?;
        sets[*patient as usize] |= 1 << (number - 1);
    }
    if sets.iter().any(|set| set.trailing_ones() != set.count_ones()) {
        return Err(invalid(phrase!(
            "each step of a flow chart must have only patients of the one before",
            "流程图每一步的患者须全部来自上一步"
        )));
    }
    Ok(sets.iter().map(|set| set.count_ones() as usize).collect())
}

/// The steps that are shown as one, each with the patients who remain after its last.
fn stages(remaining: &[u64]) -> Vec<Range<usize>> {
    let mut stages: Vec<Range<usize>> = Vec::new();
    for (step, patients) in remaining.iter().enumerate().rev() {
        // From the end, so that the last number is that of the analysis.
        match stages.last_mut() {
            Some(later) if (1..RULES.fewest).contains(&(patients - remaining[later.end - 1])) => {
                later.start = step;
            }
            _ => stages.push(step..step + 1),
        }
    }
    stages.reverse();
    stages
}
