//! The terms of a model, and their values for the observations.
//!
//! Every term but the constant is centred and scaled, so that units make no difference. Centres and
//! spreads are round numbers, because other hospitals get to see them.

use std::borrow::Cow;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_errors::phrase;

use crate::census::Census;
use crate::error::JobError;
use crate::observations::Names;
use crate::prepared::places;
use crate::question::Question;
use crate::variables::{Formula, Variables};

/// The observations whose products are added at a time.
const BLOCK: usize = 256;

/// The most terms that the interactions of a model may expand to. Each is held in memory.
const MOST_PRODUCTS: usize = 128;

/// The terms of a model: the constant, the amounts, the groups, then the interactions.
#[derive(Clone, PartialEq, BorshSerialize, BorshDeserialize)]
pub(crate) struct Design {
    pub(crate) terms: Vec<Term>,
}

#[derive(Clone, PartialEq, BorshSerialize, BorshDeserialize)]
pub(crate) struct Term {
    pub(crate) source: Source,
    /// Its place among the predictors of the question.
    pub(crate) predictor: u32,
    pub(crate) center: f64,
    pub(crate) spread: f64,
}

/// The source of a term's value.
#[derive(Clone, PartialEq, BorshSerialize, BorshDeserialize)]
pub(crate) enum Source {
    Constant,
    /// The amount in this place among the amounts.
    Amount {
        at: u32,
    },
    /// Whether an observation is in a group of the column in this place among the [`Names`].
    Group {
        at: u32,
        name: String,
        reference: String,
    },
    /// The product of the centred and scaled terms with these indices.
    Product(Vec<u32>),
}

impl Design {
    /// The design of a formula. The default reference level is the largest group.
    pub(crate) fn new(
        variables: &Variables,
        formula: &Formula,
        amounts: &[bool],
        names: &Names,
        census: &Census,
    ) -> Result<Design, JobError> {
        let mut terms = Vec::new();
        if formula.has_constant {
            terms.push(Term { source: Source::Constant, predictor: 0, center: 0.0, spread: 1.0 });
        }
        let mut add = |source, predictor: usize, mean: f64, variance: f64| {
            // The variance of a constant column is only rounding error.
            if !variance.is_finite() || variance.sqrt() <= 1e-10 * mean.abs().max(0.1) {
                return Err(JobError::Singular);
            }
            let spread = 2_f64.powi((variance.log2() / 2.0).round() as i32);
            let center = (mean / spread * 4.0).round() * spread / 4.0;
            terms.push(Term { source, predictor: predictor as u32, center, spread });
            Ok(())
        };
        let predictors = |numeric: bool| {
            let chosen = formula.predictors.iter().filter(move |at| amounts[**at] == numeric);
            chosen.map(|at| (*at, variables.position(amounts, *at)))
        };
        for (predictor, at) in predictors(true) {
            let spread = census.amounts[at];
            let variance = spread.squares / census.records as f64;
            add(Source::Amount { at: at as u32 }, predictor, spread.mean, variance)?;
        }
        for (predictor, at) in predictors(false) {
            let counts = &census.groups[at];
            let name = |group: usize| names[at][group].clone().unwrap_or_default();
            let column = &variables.question.predictors[predictor].column;
            let largest = (0..counts.len()).max_by_key(|at| (counts[*at], std::cmp::Reverse(*at)));
            let reference = match variables.options.reference.get(column) {
                None => largest.unwrap_or(0),
                Some(level) => places(std::slice::from_ref(level), &names[at])[0]
                    .filter(|group| counts[*group] > 0)
                    .ok_or_else(|| {
                        let problem = phrase!(
                            "the reference level of `{column}` does not occur",
                            "数据中没有 `{column}` 的参照水平"
                        );
                        JobError::question("model.reference", problem)
                    })?,
            };
            let all = counts.iter().sum::<u64>() as f64;
            for group in (0..counts.len()).filter(|at| counts[*at] > 0 && *at != reference) {
                let share = counts[group] as f64 / all;
                let source =
                    Source::Group { at: at as u32, name: name(group), reference: name(reference) };
                add(source, predictor, share, share * (1.0 - share))?;
            }
        }
        let mut design = Design { terms };
        design.add_products(&variables.question, formula, amounts)?;
        Ok(design)
    }

    /// Adds a term for each combination of the levels in an interaction.
    fn add_products(
        &mut self,
        question: &Question,
        formula: &Formula,
        amounts: &[bool],
    ) -> Result<(), JobError> {
        let (mut all, first) = (Vec::new(), usize::from(formula.has_constant));
        for factors in &formula.interactions {
            let mut products = vec![Vec::new()];
            for (index, factor) in factors.iter().enumerate() {
                if !amounts[*factor] && factors[..index].contains(factor) {
                    let column = &question.predictors[*factor].column;
                    let problem = phrase!(
                        "`{column}` is categorical, so it has no square",
                        "`{column}` 是分类变量，不能取平方"
                    );
                    return Err(JobError::question("interactions", problem));
                }
                let own = (first..self.terms.len())
                    .filter(|term| self.terms[*term].predictor as usize == *factor);
                let extended = products.iter().flat_map(|product: &Vec<u32>| {
                    own.clone().map(move |term| [&product[..], &[term as u32]].concat())
                });
                products = extended.collect();
                if all.len() + products.len() > MOST_PRODUCTS {
                    let problem = phrase!(
                        "they expand to more than {MOST_PRODUCTS} terms",
                        "展开后超过 {MOST_PRODUCTS} 项"
                    );
                    return Err(JobError::question("interactions", problem));
                }
            }
            all.extend(products);
        }
        let term = |source| Term { source, predictor: 0, center: 0.0, spread: 1.0 };
        self.terms.extend(all.into_iter().map(Source::Product).map(term));
        Ok(())
    }

    pub(crate) fn has_constant(&self) -> bool {
        self.terms.first().is_some_and(|term| term.source == Source::Constant)
    }

    /// Whether a received design refers only to the question's predictors and to earlier terms.
    pub(crate) fn is_valid(&self, question: &Question) -> bool {
        self.terms.iter().enumerate().all(|(at, term)| {
            (term.predictor as usize) < question.predictors.len()
                && self.factors(at).iter().all(|factor| *factor as usize <= at)
        })
    }

    /// The main effects whose product a term is.
    pub(crate) fn factors(&self, term: usize) -> Vec<u32> {
        match &self.terms[term].source {
            Source::Constant => Vec::new(),
            Source::Product(factors) => factors.clone(),
            Source::Amount { .. } | Source::Group { .. } => vec![term as u32],
        }
    }

    /// Each coefficient in the units of the data, as a linear combination of the fitted ones.
    ///
    /// A term is a product of factors `(x - center) / spread`. Multiplied out, it contributes to
    /// the coefficient of every subset of its factors.
    pub(crate) fn contrasts(&self) -> Vec<Vec<f64>> {
        let width = self.terms.len();
        let all: Vec<Vec<u32>> = (0..width).map(|term| self.factors(term)).collect();
        let mut contrasts = vec![vec![0.0; width]; width];
        for (term, factors) in all.iter().enumerate() {
            for subset in 0..1_u32 << factors.len() {
                let (mut kept, mut weight) = (Vec::new(), 1.0);
                for (bit, factor) in factors.iter().enumerate() {
                    let Term { center, spread, .. } = self.terms[*factor as usize];
                    weight /= spread;
                    if subset >> bit & 1 == 1 {
                        kept.push(*factor);
                    } else {
                        weight *= -center;
                    }
                }
                // A baseline hazard, or the hospitals' intercepts, absorb the constant.
                if let Some(target) = all.iter().position(|other| *other == kept) {
                    contrasts[target][term] += weight;
                }
            }
        }
        contrasts
    }

    /// The name of each term. Colons join the parts of an interaction.
    pub(crate) fn labels(&self, question: &Question) -> Vec<Label> {
        let label = |term: usize| {
            let (mut columns, mut levels, mut references) = (Vec::new(), Vec::new(), Vec::new());
            for factor in self.factors(term) {
                let factor = &self.terms[factor as usize];
                columns.push(question.predictors[factor.predictor as usize].column.as_str());
                if let Source::Group { name, reference, .. } = &factor.source {
                    levels.push(name.as_str());
                    references.push(reference.as_str());
                }
            }
            let group = (!levels.is_empty()).then(|| (levels.join(":"), references.join(":")));
            (columns.join(":"), group)
        };
        (0..self.terms.len()).map(label).collect()
    }
}

/// A term's column, and its level with the reference level.
pub(crate) type Label = (String, Option<(String, String)>);

/// The values of the terms. They are looked up when they are needed, and not stored.
pub(crate) struct Matrix<'a> {
    /// For each term, the value of each code, and the code of each observation. The constant has
    /// none.
    pub(crate) columns: Vec<(Vec<f64>, Cow<'a, [u32]>)>,
    pub(crate) length: usize,
}

impl Matrix<'_> {
    /// The values of one observation.
    pub(crate) fn row(&self, at: usize) -> impl Iterator<Item = f64> {
        self.columns
            .iter()
            .map(move |(values, codes)| codes.get(at).map_or(1.0, |code| values[*code as usize]))
    }

    /// For each observation, the sum of its values times these coefficients.
    pub(crate) fn scores(&self, beta: &[f64]) -> Vec<f64> {
        let mut scores = vec![0.0; self.length];
        for ((values, codes), beta) in self.columns.iter().zip(beta).filter(|(_, b)| **b != 0.0) {
            if codes.is_empty() {
                scores.iter_mut().for_each(|score| *score += beta);
            }
            for (score, code) in scores.iter_mut().zip(codes.iter()) {
                *score += beta * values[*code as usize];
            }
        }
        scores
    }

    /// The sums of each term times `first`, and of the products of each two terms times `second`:
    /// the lower triangle, row by row. Both have a factor for each observation.
    pub(crate) fn sums(&self, first: &[f64], second: &[f64]) -> (Vec<f64>, Vec<f64>) {
        let width = self.columns.len();
        let (mut sums, mut products) = (vec![0.0; width], vec![0.0; width * (width + 1) / 2]);
        let (mut block, mut weighted) = (vec![[1.0; BLOCK]; width], [0.0; BLOCK]);
        for (at, (first, second)) in first.chunks(BLOCK).zip(second.chunks(BLOCK)).enumerate() {
            self.load(at, &mut block);
            let mut products = products.iter_mut();
            for (term, column) in block.iter().enumerate() {
                sums[term] += dot(first, column);
                weighted.iter_mut().zip(column).zip(second).for_each(|((to, x), w)| *to = x * w);
                for (other, product) in block[..=term].iter().zip(&mut products) {
                    *product += dot(&weighted[..second.len()], other);
                }
            }
        }
        (sums, products)
    }

    /// Looks up the values of the block with this index. Those of the constant stay as they are.
    fn load(&self, at: usize, block: &mut [[f64; BLOCK]]) {
        for (column, (values, codes)) in block.iter_mut().zip(&self.columns) {
            let codes = codes.get(at * BLOCK..).unwrap_or_default();
            column.iter_mut().zip(codes).for_each(|(x, code)| *x = values[*code as usize]);
        }
    }
}

/// The sum of products, as far as the shorter list goes. Eight sums side by side fill the vector
/// registers.
pub(crate) fn dot(one: &[f64], other: &[f64]) -> f64 {
    let length = one.len().min(other.len());
    let (one, other) = (one[..length].as_chunks::<8>(), other[..length].as_chunks::<8>());
    let mut sums = [0.0; 8];
    for (one, other) in one.0.iter().zip(other.0) {
        sums.iter_mut().zip(one).zip(other).for_each(|((sum, a), b)| *sum += a * b);
    }
    sums.iter().sum::<f64>() + one.1.iter().zip(other.1).map(|(a, b)| a * b).sum::<f64>()
}
