//! The variables of a model, and their roles.
//!
//! Confounders, weights and offsets are appended to the question's predictors. So they are read,
//! agreed between hospitals and checked for disclosure like any predictor.

use std::collections::BTreeSet;

use crate::counts::check_size;
use crate::error::JobError;
use crate::model_options::{Family, ModelOptions, StandardErrors};
use crate::observations::Names;
use crate::query::Query;
use crate::question::{Baseline, Group, Kind, Question};

/// The variables of a query. Each index refers to `question.predictors`.
#[derive(Clone)]
pub(crate) struct Variables {
    /// The question, with every variable as a predictor.
    pub(crate) question: Question,
    pub(crate) options: ModelOptions,
    pub(crate) family: Family,
    pub(crate) outcome: Formula,
    /// The treatment and its model.
    pub(crate) propensity: Option<(usize, Formula)>,
    pub(crate) weights: Option<usize>,
    pub(crate) offset: Option<usize>,
    /// The hospitals that fit an intercept of their own, in place of the constant.
    pub(crate) intercepts: usize,
    /// Whether each has a numeric type, by the analysis set or `[columns]`.
    types: Vec<Option<bool>>,
}

/// The right-hand side of a model.
#[derive(Clone)]
pub(crate) struct Formula {
    pub(crate) has_constant: bool,
    pub(crate) predictors: Vec<usize>,
    /// The sorted factors of each product, including all implied lower-order products.
    pub(crate) interactions: Vec<Vec<usize>>,
}

impl Variables {
    /// The variables of a valid query.
    pub(crate) fn new(query: &Query) -> Variables {
        let (mut question, mut options) =
            (query.question.clone(), query.model.clone().unwrap_or_default());
        if question.has_hospital_intercepts() {
            options.standard_errors.get_or_insert(StandardErrors::Clustered);
        }
        let family = options.family(&question);
        let all = &mut question.predictors;
        let mut outcome = Formula::new(all, (0..all.len()).collect(), &options.interactions);
        outcome.has_constant = family != Family::Cox;
        let propensity = options.propensity.as_ref().and_then(|model| {
            let treatment = all.iter().position(|group| group.column == model.treatment)?;
            let own = model.predictors.iter().map(|group| intern(all, group.clone())).collect();
            Some((treatment, Formula::new(all, own, &model.interactions)))
        });
        let [weights, offset] = [options.weights.as_ref(), options.offset_column()]
            .map(|column| Some(intern(all, Group { column: column?.clone(), ..Group::default() })));
        let types = all.iter().map(|group| query.is_numeric(&group.column)).collect();
        Variables {
            question,
            options,
            family,
            outcome,
            propensity,
            weights,
            offset,
            intercepts: 0,
            types,
        }
    }

    /// The variables of a job over so many hospitals. A single one keeps the constant.
    pub(crate) fn over(query: &Query, hospitals: usize) -> Variables {
        let mut variables = Variables::new(query);
        if query.question.has_hospital_intercepts() && hospitals > 1 {
            (variables.intercepts, variables.outcome.has_constant) = (hospitals, false);
        }
        variables
    }

    /// Whether each variable is numeric, where the query decides that.
    pub(crate) fn declared_numeric(&self) -> Vec<Option<bool>> {
        let declared = |(index, group): (usize, &Group)| {
            if [self.weights, self.offset].contains(&Some(index)) {
                return Some(true);
            }
            let has_reference = self.options.reference.contains_key(&group.column);
            group.is_amount().or(has_reference.then_some(false)).or(self.types[index])
        };
        self.question.predictors.iter().enumerate().map(declared).collect()
    }

    /// The index of a variable among the numeric ones, or else among the [`Names`].
    pub(crate) fn position(&self, amounts: &[bool], variable: usize) -> usize {
        let before = amounts[..variable].iter().filter(|other| **other == amounts[variable]);
        before.count() + if amounts[variable] { 0 } else { self.question.by.len() }
    }

    /// The categorical columns that interactions cross, by their index among the [`Names`]. The
    /// model reveals each cell of a crossing, so the cells are checked like a predictor's levels.
    pub(crate) fn crossings(&self, amounts: &[bool]) -> Vec<Vec<usize>> {
        let columns = |factors: &Vec<usize>| {
            let categorical = factors.iter().filter(|factor| !amounts[**factor]);
            categorical.map(|factor| self.position(amounts, *factor)).collect::<Vec<_>>()
        };
        let all = self.outcome.interactions.iter().map(columns);
        BTreeSet::from_iter(all.filter(|columns| columns.len() > 1)).into_iter().collect()
    }

    /// Appends a column of unnamed cells for each crossing.
    pub(crate) fn add_crossings(
        &self,
        amounts: &[bool],
        names: &mut Names,
    ) -> Result<(), JobError> {
        for columns in self.crossings(amounts) {
            let sizes = Vec::from_iter(columns.iter().map(|column| names[*column].len()));
            check_size(sizes.iter().copied())?;
            names.push(vec![None; sizes.iter().product()]);
        }
        Ok(())
    }
}

impl Question {
    /// Whether it is a regression that compares patients within hospitals.
    pub(crate) fn has_hospital_intercepts(&self) -> bool {
        self.kind == Kind::Regression && self.baseline == Some(Baseline::Hospital)
    }
}

impl Formula {
    fn new(all: &[Group], predictors: Vec<usize>, named: &[Vec<String>]) -> Formula {
        let mut interactions = Vec::new();
        for columns in named {
            let find = |name: &String| predictors.iter().find(|at| all[**at].column == *name);
            let mut factors: Vec<usize> = columns.iter().filter_map(find).copied().collect();
            factors.sort_unstable();
            let pairs = match factors[..] {
                [a, b, c] => vec![vec![a, b], vec![a, c], vec![b, c]],
                _ => Vec::new(),
            };
            for product in pairs.into_iter().chain([factors]) {
                intern(&mut interactions, product);
            }
        }
        Formula { has_constant: true, predictors, interactions }
    }
}

/// The index of an item in a list, to which it is appended if it is new.
fn intern<T: PartialEq>(list: &mut Vec<T>, item: T) -> usize {
    list.iter().position(|known| *known == item).unwrap_or_else(|| {
        list.push(item);
        list.len() - 1
    })
}
