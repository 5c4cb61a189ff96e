//! The rounds that compare an answer with the history, and those that check what it implies.
//!
//! Requests that do not depend on each other share a round, so these checks cost a regression no
//! round of their own.

use borsh::{BorshDeserialize, BorshSerialize};

use super::{Combiner, Known};
use crate::doubt::Doubt;
use crate::error::JobError;
use crate::implied::codes::{Codes, SLOTS};
use crate::implied::{Implied, Source};
use crate::joint::call::Ask;
use crate::joint::numbers::{Sums, impossible_sum};
use crate::joint::survey::Survey;
use crate::joint::{guard, lives};
use crate::people::People;
use crate::question::Kind;

/// The intermediate results of the checks.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(super) struct Checks {
    pub(super) survey: Survey,
    /// The codes of the numeric columns, until the implied cells are planned.
    codes: Option<Vec<Codes>>,
    pub(super) implied: Implied,
    /// For each implied cell, a value that stands for its patients.
    ids: Vec<Option<u64>>,
    /// The patients whose gradients were clipped, in each round.
    pub(super) clipped: Vec<f64>,
}

impl Combiner {
    /// The requests of a round, given the first thing that is not known.
    pub(super) fn with_checks(&mut self, mut first: Ask) -> Result<Vec<Ask>, JobError> {
        let is_exact = !self.terms.rules.is_noisy();
        if matches!(first, Ask::Cells | Ask::Census) {
            let survey =
                matches!(first, Ask::Census).then(|| Ask::Survey(self.roster().len() as u8));
            return Ok([Some(first), survey, is_exact.then_some(Ask::Codes)]
                .into_iter()
                .flatten()
                .collect());
        }
        if matches!(first, Ask::Guard(_)) {
            // The points of a curve are compared too, so they must be known by then.
            if let Some(lives) = self.lacking_lives()? {
                return Ok(vec![lives]);
            }
            self.plan_implied()?;
            if !self.state.known.checks.implied.is_counted() {
                first = Ask::Implied;
            }
        }

        let mut asks = match first {
            Ask::Fit(_) => Vec::new(),
            Ask::Guard(_) | Ask::Implied => vec![first],
            _ => return Ok(vec![first]),
        };
        if let Some(estimation) = &self.state.known.estimation {
            asks.extend(estimation.request().map(|request| Ask::Fit(request.into())));
        }
        Ok(asks)
    }

    pub(super) fn learn_survey(&mut self, sum: &[i128]) -> Result<(), JobError> {
        let (question, known, mut sums) = (&self.terms.question, &mut self.state.known, Sums(sum));
        let census = known.census.as_mut().ok_or_else(impossible_sum)?;
        let outcome = sums.spread(census.records);
        known.checks.survey = Survey::read(question.kind, &sums.rest());
        census.screen_tail(question, outcome)
    }

    pub(super) fn learn_codes(&mut self, sum: &[i128]) {
        let columns = sum.as_chunks::<SLOTS>().0.iter();
        let codes = columns.map(|marks| Codes::new(&marks.map(|mark| mark as f64)));
        self.state.known.checks.codes = Some(codes.collect());
    }

    fn plan_implied(&mut self) -> Result<(), JobError> {
        let (question, rules, state) = (&self.terms.question, self.terms.rules, &mut self.state);
        let Some(codes) = state.known.checks.codes.take() else { return Ok(()) };
        state.known.checks.implied = if question.kind == Kind::Table {
            Implied::of_table(&state.tabulation(&self.part, rules)?.counts, codes, rules)
        } else {
            let lives = lives::expand(state.known.lives.as_deref().unwrap_or_default());
            Implied::of_model(question, &state.call.names, codes, &lives, rules)
        };
        Ok(())
    }

    pub(super) fn learn_implied(&mut self, sum: &[i128]) -> Result<(), JobError> {
        let (rules, state, mut sums) = (self.terms.rules, &mut self.state, Sums(sum));
        let checks = &mut state.known.checks;
        // Small cells need an identifier too, since they can be reserved.
        let cells = (0..checks.implied.length()).map(|_| sums.people(1));
        let (people, ids): (Vec<People>, _) = cells.collect::<Result<_, _>>()?;
        checks.implied.count(people.iter(), rules);
        checks.ids = ids;

        if let Some(census) = &mut state.known.census {
            return census.screen_cells(&self.terms.question, &checks.implied);
        }
        let tabulation = state.tabulation(&self.part, rules)?;
        state.known.table.draft(&tabulation);
        state.known.figures = state.known.table.shown();
        Ok(())
    }

    /// Takes in the hospitals' findings. The verdicts stay unknown if the answer has to change.
    pub(super) fn learn_verdicts(
        &mut self,
        ids: &[Option<u64>],
        sum: &[i128],
    ) -> Result<(), JobError> {
        let (rules, state) = (self.terms.rules, &mut self.state);
        let mut verdicts = guard::read(ids, rules, state.roster.len(), sum);
        let (printed, cells) = verdicts.split_at_mut(state.known.figures.len());
        let published = state.known.published().into_iter();
        let implied = &mut state.known.checks.implied;
        let forbidden = implied.forbidden(published.map(|cell| (cell, cells[cell].tells)));

        let passes = if let Some(census) = &mut state.known.census {
            census.review.raise(Doubt::Earlier, printed.iter().any(|verdict| verdict.tells))?;
            implied.passes(&forbidden, &mut census.review)?
        } else {
            for figure in forbidden.into_iter().filter_map(Source::figure) {
                printed[figure].tells = true;
            }
            let tabulation = state.tabulation(&self.part, rules)?;
            let passes = state.known.table.passes(&tabulation, printed, &state.review);
            state.known.figures = state.known.table.shown();
            passes
        };
        state.known.verdicts = passes.then_some(verdicts);
        Ok(())
    }
}

impl Known {
    /// The identifiers of what goes to the history: the printed figures, then the implied cells.
    pub(super) fn ids(&self) -> Vec<Option<u64>> {
        let mut cells = vec![None; self.checks.ids.len()];
        self.published().into_iter().for_each(|cell| cells[cell] = self.checks.ids[cell]);
        [&self.figures[..], &cells].concat()
    }

    fn published(&self) -> Vec<usize> {
        self.checks.implied.published(|figure| self.figures[figure].is_some())
    }
}
