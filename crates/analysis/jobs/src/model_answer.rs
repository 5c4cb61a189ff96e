//! The answer to a regression or a survival analysis.

use medveil_deid_core::study::Prf;
use medveil_deid_core::utility::Lifetime;
use medveil_run::TableColumns;

use crate::answer::{Answer, Found};
use crate::census::Census;
use crate::error::JobError;
use crate::fit::Estimation;
use crate::inference::{Inference, Weights};
use crate::joint::per_hospital::{self, Estimates};
use crate::model_options::StandardErrors;
use crate::notes::Note;
use crate::observations::{Names, Observations, are_amounts};
use crate::prepared::{OTHER, declared, places};
use crate::query::Query;
use crate::question::Kind;
use crate::regression::Regression;
use crate::rules::Rules;
use crate::survival::{self, Survival};
use crate::told::Told;
use crate::variables::Variables;

/// The results of an analysis, at one hospital or over several.
pub(crate) struct ModelResults<'a> {
    pub(crate) variables: &'a Variables,
    /// Which predictors are numeric.
    pub(crate) amounts: &'a [bool],
    pub(crate) names: &'a Names,
    pub(crate) census: &'a Census,
    /// Empty for a regression.
    pub(crate) lives: Vec<Lifetime>,
    /// The group and the time of each point that the history forbids.
    pub(crate) withheld: Vec<(usize, f64)>,
    /// `None` for curves without a Cox model.
    pub(crate) estimation: Option<&'a Estimation>,
    pub(crate) hospitals: Estimates,
}

/// Answers from the tables of one hospital.
pub(crate) fn local(
    query: &Query,
    tables: &[TableColumns],
    key: &Prf,
    rules: Rules,
    told: &Told,
) -> Result<Answer, JobError> {
    let variables = &Variables::new(query);
    let question = &variables.question;
    per_hospital::check_count(variables, 1)?;
    let mut data = Observations::new(variables, tables, key, &are_amounts(variables, tables)?)?;
    data.selection.released = told.released.clone();
    data.omit_rare_levels(rules);
    let mut names = data.names();
    variables.add_crossings(&data.amounts, &mut names)?;
    let (mut census, mut people) = Census::pooled(query, &mut data, &names, rules, told)?;
    let lives = data.lives(&names);
    survival::check_groups(&lives, rules)?;
    let implied = census.compare(question, (&data, &names, &lives), &mut people, rules, told)?;
    let estimation = (!question.predictors.is_empty())
        .then(|| Estimation::local(variables, &data, &names, &mut census, rules))
        .transpose()?;
    let (names, census, estimation) = (&names, &census, estimation.as_ref());
    let results = ModelResults {
        variables,
        amounts: &data.amounts,
        names,
        census,
        lives,
        withheld: implied.withheld(),
        estimation,
        hospitals: Vec::new(),
    };
    Ok(Answer { people, ..results.answer(query, rules) })
}

impl ModelResults<'_> {
    pub(crate) fn answer(&self, query: &Query, rules: Rules) -> Answer {
        let ModelResults { variables, names, census, estimation, .. } = *self;
        let question = &variables.question;
        let coefficients = estimation.map(|fit| fit.coefficients(variables)).unwrap_or_default();
        let mut is_rounded = false;
        let (found, curves) = if question.kind == Kind::Survival {
            let (mut survival, curves) =
                Survival::new(question, names, &self.lives, &self.withheld, census, rules);
            is_rounded = !rules.is_noisy() && survival.protect_test(&self.lives);
            (Found::Survival(Survival { hazards: coefficients, ..survival }), curves)
        } else {
            let regression = Regression {
                model: variables.family.name().en,
                outcome: question.outcome_column(),
                patients: census.count("patients", census.patients, rules),
                records: estimation.map_or(0, |fit| fit.records),
                coefficients,
            };
            (Found::Regression(regression), Vec::new())
        };
        let weights = estimation
            .and_then(|fit| fit.diagnostics)
            .map(|exact| Weights::new(exact, census, rules));
        let mut inference = Inference::new(variables, &found, curves, weights, &self.hospitals);
        inference.has_model_section = query.model.is_some();
        let (inference, mut notes) = (Some(inference), self.notes(&found, rules));
        notes.extend(is_rounded.then(Note::rounded_test));
        Answer { inference, notes, ..Answer::of(query, rules, found) }.with_doubts(&census.review)
    }

    fn notes(&self, found: &Found, rules: Rules) -> Vec<Note> {
        let (Variables { question, options, .. }, mut notes) = (self.variables, Vec::new());
        let has_repeats =
            matches!(found, Found::Regression(model) if model.records > model.patients);
        if has_repeats && options.standard_errors() != StandardErrors::Clustered {
            notes.push(Note::patients_repeat());
        }
        if !self.withheld.is_empty() {
            notes.push(Note::points_withheld());
        }

        for (group, names) in question.grouped(self.amounts).zip(self.names) {
            let mut empty = declared(group);
            let mut found = places(&empty, names).into_iter();
            empty.retain(|name| found.next().flatten().is_none() && name != OTHER);
            if !empty.is_empty() {
                notes.push(Note::empty_groups(&group.column, &empty));
            } else if names.len() == 1 {
                notes.push(Note::single_group(&group.column));
            }
        }

        if rules.is_noisy() {
            let outcome = question.outcome.iter().filter(|outcome| outcome.is.is_empty());
            let mut columns = Vec::from_iter(outcome.map(|outcome| outcome.column.as_str()));
            let numeric =
                question.predictors.iter().zip(self.amounts).filter(|(_, is_numeric)| **is_numeric);
            columns.extend(numeric.map(|(group, _)| group.column.as_str()));
            notes.extend(Note::capped(&columns));
        }
        notes
    }
}
