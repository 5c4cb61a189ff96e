//! Each hospital's own estimates, for a meta-analysis.
//!
//! A hospital fits the model alone, under the disclosure control of a query to it alone, and writes
//! the result into its own part of one masked sum. If one hospital cannot, there is no answer: the
//! joint estimate and those of the others would reveal its estimate.

use medveil_errors::phrase;

use super::Member;
use crate::census::Census;
use crate::design::{Design, Source};
use crate::doubt::{Doubt, Review};
use crate::error::JobError;
use crate::fit::{Estimation, coefficient};
use crate::observations::{Names, Observations};
use crate::query::Query;
use crate::regression::Coefficient;
use crate::rules::Rules;
use crate::told::Told;
use crate::variables::Variables;

/// The first number of a hospital's part.
const FITTED: u8 = 0;
const DISCLOSIVE: u8 = 1;
const SINGULAR: u8 = 2;
const UNSUITABLE: u8 = 3;

/// Each hospital's name and coefficients. A level that it has no patients of is left out.
pub(crate) type Estimates = Vec<(String, Vec<Coefficient>)>;

/// The length of one hospital's part: its status, its doubts as bits, then each estimate and
/// standard error.
pub(super) fn length(design: &Design) -> usize {
    2 + 2 * design.terms.len()
}

/// A hospital's part. `design` is that of the joint model.
pub(super) fn write(
    query: &Query,
    mut data: Observations,
    (design, names): (&Design, &Names),
    rules: Rules,
    mut told: Told,
) -> Result<Vec<f64>, JobError> {
    let mut variables = Variables::new(query);
    for term in &design.terms {
        if let Source::Group { reference, .. } = &term.source {
            let column = variables.question.predictors[term.predictor as usize].column.clone();
            variables.options.reference.insert(column, reference.clone());
        }
    }
    // The combiner decides what becomes of a doubt.
    told.review.holds = true;
    let mut doubts = 0_u32;
    let mut fit = || {
        let (mut census, mut entries) = Census::pooled(query, &mut data, names, rules, &told)?;
        census.compare(&variables.question, (&data, names, &[]), &mut entries, rules, &told)?;
        let fitted = Estimation::local(&variables, &data, names, &mut census, rules);
        doubts = census.review.raised.iter().map(|doubt| 1 << *doubt as u32).sum();
        fitted
    };
    let (status, own) = match fit() {
        Ok(fitted) => (FITTED, fitted.coefficients(&variables)),
        Err(JobError::Disclosure(_) | JobError::Doubted(_)) => (DISCLOSIVE, Vec::new()),
        Err(JobError::Singular) => (SINGULAR, Vec::new()),
        Err(JobError::Question { .. }) => (UNSUITABLE, Vec::new()),
        Err(error) => return Err(error),
    };
    let figures = design.labels(&variables.question).into_iter().flat_map(|(column, group)| {
        let same = own.iter().find(|own| own.column == column && own.group == group);
        same.map_or([0.0; 2], |own| [own.estimate, own.standard_error])
    });
    Ok([status.into(), doubts.into()].into_iter().chain(figures).collect())
}

/// Reads the parts of all hospitals.
pub(super) fn read(
    variables: &Variables,
    design: &Design,
    roster: &[Member],
    parts: &[f64],
) -> Result<Estimates, JobError> {
    let read = |(member, part): (&Member, &[f64])| {
        let error = match part[0] as u8 {
            FITTED => {
                let figures = part[2..].chunks(2).map(|pair| (pair[0], pair[1]));
                let all = design.labels(&variables.question).into_iter().zip(figures);
                let present = all.map(coefficient).filter(|one| one.standard_error > 0.0);
                return Ok((member.name.clone(), present.collect()));
            }
            DISCLOSIVE => JobError::Disclosure(phrase!(
                "its own estimates would reveal too few patients; simplify the model, or leave \
                 out this hospital or `per-hospital`",
                "该医院单独的估计值涉及患者过少；请简化模型，或去掉该医院或 `per-hospital`",
            )),
            SINGULAR => JobError::Singular,
            _ => JobError::question(
                "model.per-hospital",
                phrase!(
                    "it lacks a reference level, or its own weights are extreme or do not converge",
                    "该医院缺少参照水平，或其权重过于极端、不收敛",
                ),
            ),
        };
        Err(JobError::At { hospital: member.name.clone(), error: Box::new(error) })
    };
    roster.iter().zip(parts.chunks(length(design))).map(read).collect()
}

/// Raises the doubts about each hospital's estimates.
pub(super) fn raise_doubts(
    design: &Design,
    roster: &[Member],
    parts: &[f64],
    review: &mut Review,
) -> Result<(), JobError> {
    for (member, part) in roster.iter().zip(parts.chunks(length(design))) {
        let named = |error| JobError::At { hospital: member.name.clone(), error: Box::new(error) };
        for doubt in Doubt::ALL {
            review.raise(*doubt, (part[1] as u32 >> *doubt as u32) & 1 == 1).map_err(named)?;
        }
    }
    Ok(())
}

/// Refuses estimates per hospital unless there are several hospitals.
pub(crate) fn check_count(variables: &Variables, hospitals: usize) -> Result<(), JobError> {
    if variables.options.per_hospital && hospitals < 2 {
        return Err(JobError::question(
            "model.per-hospital",
            phrase!("it needs at least two hospitals", "至少需要两家医院"),
        ));
    }
    Ok(())
}
