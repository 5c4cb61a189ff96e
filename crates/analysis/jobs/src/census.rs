//! The counts behind a model, by which it is refused, doubted or given noise.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::utility::Lifetime;
use medveil_errors::{Message, phrase};

use crate::cell_key::{Meaning, Seed, flatten};
use crate::doubt::{Doubt, Review};
use crate::error::JobError;
use crate::implied::codes::Codes;
use crate::implied::{Entries, Implied, Source};
use crate::influence;
use crate::nearness::noisy_model;
use crate::observations::{Names, Observations};
use crate::people::{People, UNRELEASED};
use crate::query::Query;
use crate::question::{Kind, Question};
use crate::rules::Rules;
use crate::told::Told;

/// The highest share of coefficients among the patients (DataSHIELD, `nfilter.glm`).
const MOST_COEFFICIENTS: f64 = 0.33;

pub(crate) fn too_few_patients() -> Message {
    phrase!("too few patients have all these values", "这些变量均有取值的患者过少")
}

pub(crate) fn small_group() -> Message {
    phrase!(
        "a group has too few patients: join it with others by `bands` or `first`, or leave it \
         out by a condition",
        "某个分组的患者过少：请用 `bands` 或 `first` 合并分组，或用条件将其排除",
    )
}

pub(crate) fn small_predictor() -> Message {
    phrase!(
        "a group of a predictor has too few patients: join it with others by `bands` or `first`, \
         or leave it out by a condition",
        "某个自变量的一个分组患者过少：请用 `bands` 或 `first` 合并分组，或用条件将其排除",
    )
}

/// The counts of some observations.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct Census {
    pub(crate) patients: u64,
    pub(crate) records: u64,
    /// The patients with an outcome of 1.
    pub(crate) with_outcome: u64,
    /// The patients of each group, by column: that of `by`, then the predictors.
    pub(crate) groups: Vec<Vec<u64>>,
    /// The predictors that are amounts.
    pub(crate) amounts: Vec<Spread>,
    /// The outcome among all patients, then in each group: the table that the model implies.
    pub(crate) outcomes: Vec<OutcomeCell>,
    /// The source of cell-key noise, if the rules ask for it.
    pub(crate) seed: Option<Seed>,
    /// The order statistics by which the columns were flattened.
    pub(crate) extremes: Vec<f64>,
    pub(crate) review: Review,
}

/// The outcomes of a group.
#[derive(Clone, Copy, Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct OutcomeCell {
    /// The patients with an outcome other than 0, and those with one other than 1.
    pub(crate) other_than: [u64; 2],
    /// The sum of the patients' absolute totals.
    pub(crate) whole: f64,
    /// The sum of their fourth powers, whose fourth root is at least the largest total.
    pub(crate) fourth: f64,
}

impl OutcomeCell {
    /// The cells of `count` groups, given the group of each observation.
    pub(crate) fn tabulate(
        data: &Observations,
        count: usize,
        groups: impl Iterator<Item = usize>,
    ) -> Vec<OutcomeCell> {
        let (mut cells, mut own) = (vec![OutcomeCell::default(); count], Vec::new());
        let mut observations = groups.zip(data.outcomes.iter().copied());
        for records in data.selection.by_patient() {
            own.clear();
            own.extend(observations.by_ref().take(records.len()));
            own.sort_by_key(|(group, _)| *group);
            for part in own.chunk_by(|a, b| a.0 == b.0) {
                let (cell, outcomes) = (&mut cells[part[0].0], part.iter().map(|record| record.1));
                for (patients, usual) in cell.other_than.iter_mut().zip([0.0, 1.0]) {
                    *patients += u64::from(outcomes.clone().any(|outcome| outcome != usual));
                }
                let total = outcomes.sum::<f64>().abs();
                cell.whole += total;
                cell.fourth += total.powi(4);
            }
        }
        cells
    }
}

/// The mean of some amounts, and the sum of their squared distances from it.
#[derive(Clone, Copy, Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct Spread {
    pub(crate) mean: f64,
    pub(crate) squares: f64,
}

impl Spread {
    pub(crate) fn of(amounts: impl ExactSizeIterator<Item = f64> + Clone) -> Spread {
        let count = amounts.len().max(1) as f64;
        let rough = amounts.clone().sum::<f64>() / count;
        let around =
            |(sum, squares): (f64, f64), x: f64| (sum + (x - rough), squares + (x - rough).powi(2));
        let (sum, squares) = amounts.fold((0.0, 0.0), around);
        Spread { mean: rough + sum / count, squares: (squares - sum * sum / count).max(0.0) }
    }
}

impl Census {
    /// The checked census of one hospital, and its figures. Under cell-key rules the data are
    /// flattened first.
    pub(crate) fn pooled(
        query: &Query,
        data: &mut Observations,
        names: &Names,
        rules: Rules,
        told: &Told,
    ) -> Result<(Census, Entries), JobError> {
        let mut extremes = Vec::new();
        if rules.is_noisy() {
            let lists = data.extremes();
            let ranks = flatten::model_ranks(&query.question, &data.amounts);
            extremes.extend(ranks.iter().map(|(list, rank)| lists[*list as usize].value(*rank)));
            data.flatten(&extremes);
        }
        let mut census = Census { review: told.review.clone(), extremes, ..data.census(names) };
        let mut entries = data.figures(names);
        let people: Vec<&People> = entries.iter().map(|(_, people)| people).collect();
        census.check(query, &people, rules)?;
        if let Some(seed) = census.seed {
            census.screen_tail(&query.question, Spread::of(data.outcomes.iter().copied()))?;
            entries = vec![noisy_model(query, people[0], seed.id())];
        }
        Ok((census, entries))
    }

    /// Adds the implied cells to the `entries` of a [pooled](Census::pooled) census, and compares
    /// all with the history. `lives` are those whose curves are published.
    pub(crate) fn compare(
        &mut self,
        question: &Question,
        (data, names, lives): (&Observations, &Names, &[Lifetime]),
        entries: &mut Entries,
        rules: Rules,
        told: &Told,
    ) -> Result<Implied, JobError> {
        let (mut implied, mut cells) = (Implied::default(), Entries::new());
        if !rules.is_noisy() {
            let codes = data.marks().iter().map(Codes::new).collect();
            implied = Implied::of_model(question, names, codes, lives, rules);
            cells = implied.plan.model_cells(question, names, data);
            implied.count(cells.iter().map(|(_, people)| people), rules);
            implied.plan.mark_reserved(&mut cells);
            self.screen_cells(question, &implied)?;
        }

        let printed = entries.len();
        loop {
            let published = implied.published(|_| true);
            entries.truncate(printed);
            entries.extend(published.iter().map(|cell| cells[*cell].clone()));
            let mut verdicts = told.forbids(entries, rules);
            let forbidden =
                implied.forbidden(published.into_iter().zip(verdicts.split_off(printed)));
            self.review.raise(Doubt::Earlier, verdicts.contains(&true))?;
            if implied.passes(&forbidden, &mut self.review)? {
                return Ok(implied);
            }
        }
    }

    /// Doubts a model that implies a small cell. A survival curve with one is refused instead.
    pub(crate) fn screen_cells(
        &mut self,
        question: &Question,
        implied: &Implied,
    ) -> Result<(), JobError> {
        let has_small = implied.small().any(|source| source != Source::Crossing);
        self.review.raise(Doubt::SmallCell, has_small && question.kind != Kind::Survival)?;
        self.review.raise(Doubt::Leverage, implied.small().any(|source| source == Source::Crossing))
    }

    /// Applies the rules that need neither the history nor the fit, and seeds the noise. `figures`
    /// are those of [`Observations::figures`].
    pub(crate) fn check(
        &mut self,
        query: &Query,
        figures: &[&People],
        rules: Rules,
    ) -> Result<(), JobError> {
        let question = &query.question;
        if rules.is_noisy() {
            let values = figures.iter().flat_map(|people| people.keys()).fold(0, u64::wrapping_add);
            let seed = Seed::new([figures[0].keys()[0], values], &Meaning::whole(query));
            seed.patients(self.patients, rules)
                .ok_or_else(|| JobError::Disclosure(too_few_patients()))?;
            self.seed = Some(seed);
        }
        self.check_minimums(question, rules)?;
        let (few, review) = (1..rules.fewest, &mut self.review);
        review.raise(Doubt::Unperturbed, rules.is_noisy() && question.kind == Kind::Learning)?;
        let nearly_released = figures.iter().any(|people| few.contains(&people.apart[UNRELEASED]));
        review.raise(Doubt::Earlier, nearly_released && !rules.is_noisy())?;
        for cell in self.outcomes.iter().filter(|cell| cell.other_than != [0, 0]) {
            // A hazard ratio depends on the events, and does not give the number of the censored.
            let counts = &cell.other_than[..if question.kind == Kind::Survival { 1 } else { 2 }];
            review.raise(Doubt::SmallCell, counts.iter().any(|count| few.contains(count)))?;
            review.raise(Doubt::Uniform, counts.contains(&0))?;
            let is_dominated = cell.fourth > (rules.largest_share * cell.whole).powi(4);
            review.raise(Doubt::Dominated, is_dominated && !question.is_yes_or_no())?;
        }
        Ok(())
    }

    /// Doubts a fit on which a few patients have too much leverage. `sums` are those of
    /// [`influence::Influence`] for this `inverse` of the information.
    pub(crate) fn screen(
        &mut self,
        sums: &[f64],
        inverse: &[f64],
        rules: Rules,
    ) -> Result<(), JobError> {
        self.review.raise(Doubt::Leverage, influence::isolates(sums, inverse.len().isqrt(), rules))
    }

    /// Refuses a model about too few patients. No review can release it.
    fn check_minimums(&self, question: &Question, rules: Rules) -> Result<(), JobError> {
        let few = |patients: u64| patients < rules.fewest;
        let refuse = |reason| Err(JobError::Disclosure(reason));
        if few(self.patients) {
            return refuse(too_few_patients());
        }
        let has_few = |groups: &Vec<u64>| groups.iter().any(|of| *of > 0 && few(*of));
        if let Some(at) = self.groups.iter().position(has_few) {
            return refuse(if at < question.by.len() { small_group() } else { small_predictor() });
        }
        let is_survival = question.kind == Kind::Survival;
        // In survival everybody may have had the event.
        let without = self.patients.saturating_sub(self.with_outcome);
        let few_without = few(without) && !(is_survival && without == 0);
        if question.is_yes_or_no() && (few(self.with_outcome) || few_without) {
            return refuse(phrase!(
                "too few patients have the outcome, or too few do not have it",
                "发生或未发生结局的患者过少",
            ));
        }
        let terms = |groups: &Vec<u64>| groups.iter().filter(|of| **of > 0).skip(1).count();
        let of_groups: usize = self.groups.iter().skip(question.by.len()).map(terms).sum();
        self.check_width(usize::from(!is_survival) + self.amounts.len() + of_groups)
    }

    /// Refuses so many coefficients that they would stand for single patients.
    pub(crate) fn check_width(&self, coefficients: usize) -> Result<(), JobError> {
        match coefficients as f64 > MOST_COEFFICIENTS * self.patients as f64 {
            true => Err(JobError::Disclosure(phrase!(
                "there are more coefficients than a third of the patients",
                "系数个数超过患者数的三分之一",
            ))),
            false => Ok(()),
        }
    }
}
