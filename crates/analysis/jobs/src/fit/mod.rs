//! Fits a model from sums over observations.
//!
//! An [`Estimation`] issues a [`Request`], takes in its sums, and repeats. The sums come from one
//! hospital, or from several under masks, so pooled and joint answers share every step:
//!
//! 1. fit the propensity model, if there is one;
//! 2. check weights and offsets, if there are any;
//! 3. fit the outcome model;
//! 4. add up the patients' scores for the standard errors, and apply disclosure control.

mod cox;
mod intercept;
mod newton;
mod records;
mod request;
mod sample;
mod sandwich;
mod weights;

use borsh::{BorshDeserialize, BorshSerialize};
use cox::Baseline;
pub(crate) use cox::RiskSets;
use medveil_errors::phrase;
use newton::{Likelihood, Newton, Solved};
use request::Pass;
pub(crate) use request::Request;
use sample::Target;
pub(crate) use weights::Diagnostics;
use weights::{Totals, Treatment, Weighting};

use crate::census::Census;
use crate::design::{Design, Label, dot};
use crate::error::JobError;
use crate::influence;
use crate::model_options::{Family, StandardErrors};
use crate::observations::{Names, Observations};
use crate::regression::Coefficient;
use crate::rules::Rules;
use crate::variables::Variables;

fn invalid_request() -> JobError {
    JobError::Protocol(phrase!("the call does not belong to the query", "该请求不属于此查询"))
}

/// The progress of fitting a query's model.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(crate) struct Estimation {
    /// The design of the outcome model.
    pub(crate) design: Design,
    /// The event times of all hospitals, if they share a baseline hazard.
    pub(crate) common_times: Option<Vec<f64>>,
    pub(crate) diagnostics: Option<Diagnostics>,
    /// The published number of records, once the model is fitted.
    pub(crate) records: u64,
    stage: Stage,
}

#[derive(Clone, BorshSerialize, BorshDeserialize)]
enum Stage {
    Propensity(Treatment, Newton),
    Totals(Weighting),
    Balance(Weighting, Totals),
    /// With a common baseline, it holds the first half of a step between that step's two rounds.
    Outcome(Weighting, Newton, Option<(Baseline, Likelihood)>),
    Scores(Weighting, Newton, Solved, Option<Baseline>),
    /// Each estimate with its standard error, after disclosure control.
    Done(Vec<(f64, f64)>),
}

impl Estimation {
    pub(crate) fn new(
        variables: &Variables,
        amounts: &[bool],
        names: &Names,
        census: &Census,
    ) -> Result<Estimation, JobError> {
        let checked = |formula| {
            let design = Design::new(variables, formula, amounts, names, census)?;
            census.check_width(design.terms.len() + variables.intercepts).map(|()| design)
        };
        let design = checked(&variables.outcome)?;
        let stage = if let Some((treatment, formula)) = &variables.propensity {
            Stage::Propensity(Treatment::new(&design, *treatment)?, Newton::new(checked(formula)?))
        } else if variables.weights.is_some() || variables.family == Family::Poisson {
            Stage::Totals(Weighting::new(None))
        } else {
            Stage::Outcome(Weighting::new(None), Newton::new(design.clone()), None)
        };
        Ok(Estimation { design, common_times: None, diagnostics: None, records: 0, stage })
    }

    /// Fits the model to the observations of one hospital.
    pub(crate) fn local(
        variables: &Variables,
        data: &Observations,
        names: &Names,
        census: &mut Census,
        rules: Rules,
    ) -> Result<Estimation, JobError> {
        let mut estimation = Estimation::new(variables, &data.amounts, names, census)?;
        while let Some(request) = estimation.request() {
            estimation.advance(variables, census, rules, &request.sums(variables, data, rules)?)?;
        }
        Ok(estimation)
    }

    /// The sums that are needed next, or `None` when the model is fitted.
    pub(crate) fn request(&self) -> Option<Request> {
        let times = self.common_times.clone();
        Some(match self.stage.clone() {
            Stage::Propensity(treatment, newton) => {
                Request::Fit(Target::Treatment(treatment), newton.guess, Pass::Likelihood)
            }
            Stage::Totals(weighting) => Request::Totals(weighting),
            Stage::Balance(weighting, totals) => Request::Balance(weighting, totals),
            Stage::Outcome(weighting, newton, half) => {
                let pass = match (times, half) {
                    (None, _) => Pass::Likelihood,
                    (Some(times), None) => Pass::Risks(times),
                    (Some(times), Some((baseline, _))) => {
                        Pass::Products(times, baseline.without_means())
                    }
                };
                Request::Fit(Target::Outcome(weighting), newton.guess, pass)
            }
            Stage::Scores(weighting, newton, solved, baseline) => {
                let pass = Pass::Scores { inverse: solved.inverse, common: times.zip(baseline) };
                Request::Fit(Target::Outcome(weighting), newton.guess, pass)
            }
            Stage::Done(_) => return None,
        })
    }

    /// Takes in the sums for the current [request](Estimation::request).
    pub(crate) fn advance(
        &mut self,
        variables: &Variables,
        census: &mut Census,
        rules: Rules,
        sums: &[f64],
    ) -> Result<(), JobError> {
        let (options, width) = (&variables.options, self.design.terms.len());
        self.stage = match self.stage.clone() {
            Stage::Propensity(treatment, mut newton) => {
                let likelihood = Likelihood::zero(newton.guess.beta.len()).with(sums);
                match newton.step(&likelihood).map_err(|_| propensity_diverges())? {
                    None => Stage::Propensity(treatment, newton),
                    Some(_) => Stage::Totals(Weighting::new(Some((treatment, newton.guess)))),
                }
            }
            Stage::Totals(weighting) if options.is_weighted() => {
                Stage::Balance(weighting, Totals::new(sums)?)
            }
            Stage::Totals(weighting) => self.start(weighting, &Totals::new(sums)?),
            Stage::Balance(mut weighting, totals) => {
                self.diagnostics = Some(Diagnostics::new(sums, &totals)?);
                if options.propensity.as_ref().is_some_and(|model| model.stabilized) {
                    weighting.stabilize(&totals);
                }
                self.start(weighting, &totals)
            }
            Stage::Outcome(weighting, newton, None) if self.common_times.is_some() => {
                if Baseline::events(sums, width) > census.records as f64 {
                    return Err(JobError::Protocol(phrase!(
                        "there are more events than records",
                        "事件数多于记录数",
                    )));
                }
                let is_robust = options.standard_errors() != StandardErrors::Model;
                Stage::Outcome(weighting, newton, Some(Baseline::new(sums, width, is_robust)))
            }
            Stage::Outcome(weighting, mut newton, half) => {
                let (baseline, partial) = half.unzip();
                let likelihood = partial.unwrap_or_else(|| Likelihood::zero(width)).with(sums);
                let solved = match variables.family {
                    Family::Linear => newton.solve(
                        &likelihood,
                        census.records.saturating_sub(variables.intercepts as u64),
                    )?,
                    _ => newton.step(&likelihood)?,
                };
                match solved {
                    None => Stage::Outcome(weighting, newton, None),
                    Some(solved) => Stage::Scores(weighting, newton, solved, baseline),
                }
            }
            Stage::Scores(_, newton, solved, _) => {
                let (counts, sums) = sums.split_at(records::LENGTH);
                self.records = records::published(counts, census, rules);
                Stage::Done(self.publish(variables, census, rules, (&newton, &solved), sums)?)
            }
            Stage::Done(_) => return Err(invalid_request()),
        };
        Ok(())
    }

    /// The coefficients as they are published. There are none before the model is fitted.
    pub(crate) fn coefficients(&self, variables: &Variables) -> Vec<Coefficient> {
        let Stage::Done(figures) = &self.stage else { return Vec::new() };
        let labels = self.design.labels(&variables.question);
        labels.into_iter().zip(figures.iter().copied()).map(coefficient).collect()
    }

    /// The first step of the outcome model.
    fn start(&self, weighting: Weighting, totals: &Totals) -> Stage {
        let mut newton = Newton::new(self.design.clone());
        if self.design.has_constant() {
            newton.guess.beta[0] = totals.intercept;
        }
        Stage::Outcome(weighting, newton, None)
    }

    /// Checks the patients' leverage, and returns the estimates and their standard errors in the
    /// units of the data, with the noise and the rounding of the rules.
    fn publish(
        &self,
        variables: &Variables,
        census: &mut Census,
        rules: Rules,
        (newton, solved): (&Newton, &Solved),
        sums: &[f64],
    ) -> Result<Vec<(f64, f64)>, JobError> {
        let (width, contrasts) = (self.design.terms.len(), self.design.contrasts());
        let (influence, scores) = sums.split_at(influence::length(width));
        census.screen(influence, &solved.inverse, rules)?;
        let mut covariance = self.covariance(variables, census, rules, solved, scores)?;
        if variables.family == Family::Linear && !variables.question.is_yes_or_no() {
            // Terms are scaled, so the information on the first is about the sum of the weights.
            let is_known = variables.intercepts > 0 && !variables.options.is_weighted();
            let first = solved.inverse.first().filter(|_| !is_known);
            let weight = first.map_or(census.records as f64, |inverse| inverse.recip());
            census.floor_covariance(&mut covariance, &solved.inverse, solved.dispersion, weight);
        }
        let covariance = sandwich::transform(&contrasts.concat(), &covariance, width);
        let estimates = contrasts.iter().map(|contrast| dot(contrast, &newton.guess.beta));
        let errors = covariance.iter().step_by(width + 1).map(|cell| cell.max(0.0).sqrt());
        let labels = self.design.labels(&variables.question).into_iter();
        let mut all = Vec::from_iter(labels.zip(estimates.zip(errors)).map(coefficient));
        census.perturb("", &mut all, &covariance, influence);
        Ok(all.iter().map(|one| (one.estimate, one.standard_error)).collect())
    }

    /// The covariance of the centred and scaled terms, row by row.
    fn covariance(
        &self,
        variables: &Variables,
        census: &Census,
        rules: Rules,
        solved: &Solved,
        sums: &[f64],
    ) -> Result<Vec<f64>, JobError> {
        let (errors, width) = (variables.options.standard_errors(), self.design.terms.len());
        let scaled = |cells: &[f64], factor| cells.iter().map(|cell| cell * factor).collect();
        if errors == StandardErrors::Model {
            return Ok(scaled(&solved.inverse, solved.dispersion));
        }
        let (clusters, records) = (sums[0], census.records as f64);
        if clusters < rules.fewest.max(2) as f64 {
            return Err(JobError::Disclosure(phrase!("there are too few clusters", "聚类数过少")));
        }
        // As in statsmodels, regressions correct for few clusters. As in lifelines, Cox does not.
        let correction = if errors == StandardErrors::Clustered && variables.family != Family::Cox {
            clusters / (clusters - 1.0) * (records - 1.0)
                / (records - (width + variables.intercepts) as f64)
        } else {
            1.0
        };
        Ok(scaled(&sandwich::covariance(&solved.inverse, sums, width), correction))
    }
}

/// The coefficient with this label, estimate and standard error.
pub(crate) fn coefficient(parts: (Label, (f64, f64))) -> Coefficient {
    let ((column, group), (estimate, standard_error)) = parts;
    Coefficient { column, group, estimate, standard_error }
}

fn propensity_diverges() -> JobError {
    let problem = phrase!(
        "the model does not converge: a predictor follows from the others, or decides the \
         treatment",
        "模型不收敛：自变量共线，或完全决定了处理分组",
    );
    JobError::question("model.propensity", problem)
}
