//! The answer, once no round is lacking.

use super::{Combiner, State};
use crate::answer::{Answer, Found};
use crate::doubt::Doubt;
use crate::error::JobError;
use crate::input::Profile;
use crate::joint::noisy::Layout;
use crate::joint::numbers::impossible_sum;
use crate::joint::training::Training;
use crate::joint::{Joint, Terms, clipping, lives, per_hospital};
use crate::model_answer::ModelResults;
use crate::noise::Privacy;

impl Combiner {
    /// The answer to the current analysis, with all its parts and its attrition.
    pub(super) fn checked_answer(&self) -> Result<Answer, JobError> {
        let sum = self.state.known.profile.as_ref();
        let profile = sum.and_then(|sum| Profile::from_sum(&self.query, sum));
        let mut answer = self.whole_answer()?.with_attrition(&self.query, profile);
        if self.state.review.holds && self.query.needs_review(self.terms.rules) {
            answer.doubts.push(Doubt::Derived);
        }
        Ok(answer)
    }

    /// The answer to the current part.
    pub(super) fn answer(&self) -> Result<Answer, JobError> {
        let (Terms { question, rules, .. }, state) = (&self.terms, &self.state);
        let (known, mut recorded) = (&state.known, Vec::new());
        let mut answer = if let Some(training) = &state.training {
            self.trained(training)?
        } else if let (Some(sum), Some(privacy)) = (&known.cells, &question.privacy) {
            self.private_table(privacy, sum)?
        } else if known.cells.is_some() {
            let tabulation = state.tabulation(&self.part, *rules)?;
            let shown = (0..known.figures.len()).filter(|figure| known.figures[*figure].is_some());
            recorded.extend(shown.map(|figure| tabulation.entry(figure).1.count));
            known.table.table(&tabulation).answer(&self.query, *rules, &state.review)?
        } else {
            self.model()?.answer(&self.query, *rules)
        };

        let hospitals = state.roster.iter().map(|member| member.name.clone()).collect();
        answer.joint = Some(Joint { hospitals, left: state.left.clone(), rounds: self.round() });
        if let Some(census) = &known.census {
            known.checks.survey.annotate(&mut answer, question, &state.roster, census.seed);
            recorded.extend(census.groups.iter().flatten().chain([&census.patients]));
            recorded.extend(known.checks.implied.patients());
        }
        answer.if_recorded(recorded.into_iter())
    }

    fn private_table(&self, privacy: &Privacy, sum: &[i128]) -> Result<Answer, JobError> {
        let (Terms { question, rules, .. }, state) = (&self.terms, &self.state);
        let layout = Layout::new(question, privacy);
        let hospitals = state.roster.len();
        let noise = privacy.noise(layout.samplers()?.cell[0], 1.0, hospitals);
        let table = layout.read(sum, hospitals as f64, *rules)?;
        Ok(Answer { noise: Some(noise), ..table.answer(&self.query, *rules, &state.review)? })
    }

    fn trained(&self, training: &Training) -> Result<Answer, JobError> {
        let (State { known, roster, review, .. }, rules) = (&self.state, self.terms.rules);
        let question = &clipping::with_default(&self.terms.question);
        let patients = known.census.as_ref().map(|census| census.patients);
        let (model, mut noise) = training.model(question, rules, (roster.len(), patients))?;
        let convergence = Some(training.convergence(question, noise.as_ref()));

        let (clipped, noise_sd) =
            (&known.checks.clipped, noise.as_ref().map_or(0.0, |noise| noise.count_sd));
        let (note, is_distorted) =
            clipping::assess(question, clipped, noise_sd, [rules.fewest, model.patients]);
        if let Some(noise) = noise.as_mut().filter(|_| !clipped.is_empty()) {
            // The patients are the sum of the clipped and the others.
            noise.count_sd *= std::f64::consts::SQRT_2;
        }
        let mut review = known.census.as_ref().map_or(review, |census| &census.review).clone();
        review.raise(Doubt::Distorted, is_distorted)?;
        let answer = Answer::of(&self.query, rules, Found::Learning(model));
        Ok(Answer { noise, convergence, notes: Vec::from_iter(note), ..answer }
            .with_doubts(&review))
    }

    fn model(&self) -> Result<ModelResults<'_>, JobError> {
        let (State { known, call, roster, .. }, variables) = (&self.state, &self.variables);
        let hospitals = match (&known.estimation, &known.per_hospital) {
            (Some(fit), Some(parts)) => per_hospital::read(variables, &fit.design, roster, parts)?,
            _ => Vec::new(),
        };
        Ok(ModelResults {
            variables,
            amounts: &call.amounts,
            names: &call.names,
            census: known.census.as_ref().ok_or_else(impossible_sum)?,
            lives: lives::expand(known.lives.as_deref().unwrap_or_default()),
            withheld: known.checks.implied.withheld(),
            estimation: known.estimation.as_ref(),
            hospitals,
        })
    }
}
