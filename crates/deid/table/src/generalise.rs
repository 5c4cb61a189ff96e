//! The search within a run. It generalises the columns that the rules release, until the table
//! satisfies the plan's models.
//!
//! ```text
//!   pass 1: rules -> survey (distinct values and tuples) -> hierarchies -> search
//!   pass 2: rules -> levels that were found -> output; records of suppressed classes are dropped
//! ```
//!
//! The result depends only on the table, the plan and the study. The optimum is unique, because the
//! levels break ties. A column at level 0 leaves exactly as the rules released it.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use medveil_deid_core::assess::measured_in_one_pass;
use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::hierarchy::{BuildError, Hierarchy, HierarchySpec, draft_at};
use medveil_deid_core::job::Job;
use medveil_deid_core::metric::Metric;
use medveil_deid_core::model::{Distance, Model, ModelKind};
use medveil_deid_core::plan::{Plan, Privacy};
use medveil_deid_core::search::{
    Attribute, Comparison, Counter, Effort, Outcome, Problem, ProblemError, Recoding, SearchResult,
    Searched, SearchedColumn, SearchedModel, Sensitive, Solution, Step, neighbours_of, solve,
};
use medveil_errors::{Coded, message};
use medveil_recoding::generalisation::{ChosenRecoding, Generalisation, GlobalLevels};
use medveil_recoding::models::{RequiredModels, asked};
use medveil_recoding::sensitive::ranks;

use crate::bind::Binding;
use crate::shared_facts::Terms;
use crate::survey::{SearchColumns, Survey};

/// The highest number of transformations that are searched. A plan with a larger lattice names too
/// many columns with too many levels.
const MOST_NODES: u64 = 100_000_000;

/// The columns that the search must look at; `None` if there is nothing to search or to measure.
pub(super) fn focus(plan: &Plan, binding: &Binding) -> Option<SearchColumns> {
    let privacy = plan.privacy.as_ref().filter(|privacy| privacy.asks())?;
    let models = asked(privacy)?;
    if !privacy.searches() && models.iter().all(|(_, model)| measured_in_one_pass(model)) {
        return None;
    }
    let released = |c: &&usize| binding.columns[**c].released();
    let quasi_identifiers: Vec<usize> =
        binding.quasi_identifiers.iter().filter(released).copied().collect();
    let sensitive = protected(privacy, binding);
    (!quasi_identifiers.is_empty()).then_some(SearchColumns {
        quasi_identifiers,
        sensitive,
        spelt: Vec::new(),
    })
}

/// The released columns that a model for sensitive attributes is about.
pub(super) fn protected(privacy: &Privacy, binding: &Binding) -> Vec<usize> {
    let models = asked(privacy).unwrap_or_default();
    let about = |c: &&usize| {
        let name = &binding.columns[**c].finding.name;
        models.iter().any(|(_, model)| {
            model.is_sensitive() && model.attribute.as_ref().is_none_or(|a| a == name)
        })
    };
    binding
        .sensitive
        .iter()
        .filter(|c| binding.columns[**c].released())
        .filter(about)
        .copied()
        .collect()
}

/// Searches for the best generalisation of a surveyed table.
///
/// # Errors
/// A hierarchy cannot be made (with the place of the value), or the run was interrupted. It is
/// no error if nothing satisfies the models.
pub(super) fn search(
    terms: &Terms<'_>,
    binding: &Binding,
    focus: &SearchColumns,
    survey: &Survey,
    folder: Option<&Path>,
    job: &Job<'_>,
) -> Result<Option<Generalisation>, TableError> {
    let Some(privacy) = terms.plan.privacy.as_ref().filter(|_| survey.kept > 0) else {
        return Ok(None);
    };
    let Some(mut models) = asked(privacy) else { return Ok(None) };
    if let Some(k) = terms.beside.least_class {
        models.push((format!("k={k}"), Model::new(ModelKind::K(k))));
    }
    let table =
        SurveyedTable::new(privacy, models, binding, focus, survey, folder, terms.study.day())?;
    let (result, levels, recoding) = match table.decide(job)? {
        Ok((searched, levels, recoding)) => {
            (SearchResult::Found(Box::new(searched)), levels, recoding)
        }
        Err(result) => (result, vec![0; focus.quasi_identifiers.len()], None),
    };
    let chosen = ChosenRecoding::Global(GlobalLevels {
        columns: focus.quasi_identifiers.clone(),
        levels,
        recoding,
    });
    Ok(Some(Generalisation { chosen, result }))
}

/// A surveyed table, with the models that it must satisfy.
struct SurveyedTable<'a> {
    privacy: &'a Privacy,
    models: RequiredModels,
    without_attribute: Vec<String>,
    binding: &'a Binding,
    focus: &'a SearchColumns,
    survey: &'a Survey,
    folder: Option<&'a Path>,
    /// The day for which ages are computed.
    day: Date,
    sensitive: Vec<Sensitive>,
    /// For each sensitive attribute: the problem's code for each code of the survey.
    sensitive_codes: Vec<Vec<u32>>,
    /// The number of records that may be suppressed.
    allowed: u64,
}

/// The hierarchies of the quasi-identifiers.
struct QuasiHierarchies {
    attributes: Vec<Attribute>,
    /// The names of the builders that made them.
    makers: Vec<&'static str>,
    /// For each attribute: the hierarchy's code for each code of the survey.
    codes: Vec<Vec<u32>>,
}

/// The best transformation with its levels and its recoding, or the reason why there is none.
type SearchDecision = Result<(Searched, Vec<u8>, Option<Recoding>), SearchResult>;

impl<'a> SurveyedTable<'a> {
    fn new(
        privacy: &'a Privacy,
        models: RequiredModels,
        binding: &'a Binding,
        focus: &'a SearchColumns,
        survey: &'a Survey,
        folder: Option<&'a Path>,
        day: Date,
    ) -> Result<SurveyedTable<'a>, TableError> {
        let name = |c: &usize| &binding.columns[*c].finding.name;
        // A column that is not released cannot be learnt.
        let (models, without): (RequiredModels, RequiredModels) =
            models.into_iter().partition(|(_, model)| {
                let about = |c: &usize| {
                    model.attribute.as_ref().is_none_or(|attribute| attribute == name(c))
                };
                !model.is_sensitive() || focus.sensitive.iter().any(about)
            });
        let limit = (privacy.suppression.unwrap_or(0.0) * survey.records as f64).floor() as u64;
        let mut table = SurveyedTable {
            privacy,
            models,
            without_attribute: without.into_iter().map(|(text, _)| text).collect(),
            binding,
            focus,
            survey,
            folder,
            day,
            sensitive: Vec::new(),
            sensitive_codes: Vec::new(),
            allowed: limit.saturating_sub(survey.records - survey.kept),
        };
        for (i, c) in focus.sensitive.iter().enumerate() {
            let (sensitive, codes) =
                table.sensitive_attribute(focus.quasi_identifiers.len() + i, *c)?;
            table.sensitive.push(sensitive);
            table.sensitive_codes.push(codes);
        }
        Ok(table)
    }

    /// A sensitive attribute with its values in order, and their codes.
    fn sensitive_attribute(
        &self,
        at: usize,
        column: usize,
    ) -> Result<(Sensitive, Vec<u32>), TableError> {
        let values = self.survey.values[at].values();
        let finding = &self.binding.columns[column].finding;
        let order = ranks(
            values.iter().zip(0..).map(|(value, code)| ((*value).to_owned(), code)).collect(),
        );
        let by_tree = |(_, model): &(String, Model)| match &model.kind {
            ModelKind::TCloseness(closeness) => {
                closeness.distance() == Distance::Hierarchical
                    && model.attribute.as_ref().is_none_or(|attribute| *attribute == finding.name)
            }
            _ => false,
        };
        let drafted =
            || self.models.iter().any(by_tree).then(|| draft_at(finding.kind, &values, self.day));
        let Some(spec) = self.given(finding).or_else(drafted) else {
            let sensitive =
                Sensitive { name: finding.name.clone(), values: values.len(), hierarchy: None };
            return Ok((sensitive, order));
        };
        // The rows of a hierarchy follow the order of the values.
        let mut ordered = vec![""; values.len()];
        for (code, rank) in order.iter().enumerate() {
            ordered[*rank as usize] = values[code];
        }
        let place = |error: BuildError| {
            let row = value_of(&error).and_then(|number| {
                order
                    .iter()
                    .position(|rank| *rank as usize == number - 1)
                    .map(|code| self.survey.values[at].rows[code])
            });
            self.hierarchy_error(column, row, error)
        };
        let hierarchy = spec.build(&ordered, self.folder).map_err(place)?;
        let codes = codes_of(&hierarchy, &values);
        let sensitive = Sensitive {
            name: finding.name.clone(),
            values: hierarchy.values(),
            hierarchy: Some(Arc::new(hierarchy)),
        };
        Ok((sensitive, codes))
    }

    /// The hierarchy that the plan gives a column.
    fn given(&self, column: &ColumnFinding) -> Option<HierarchySpec> {
        Some(self.privacy.hierarchies.get(&column.name)?.clone().at(self.day))
    }

    fn hierarchy_error(&self, column: usize, row: Option<u64>, error: BuildError) -> TableError {
        let (name, trouble) =
            (&self.binding.columns[column].finding.name, Trouble::Hierarchy(Box::new(error)));
        match row {
            Some(row) => TableError::at_cell(row, column + 1, name, trouble),
            None => TableError::at_column(column + 1, name, trouble),
        }
    }

    fn decide(&self, job: &Job<'_>) -> Result<SearchDecision, TableError> {
        if self.models.is_empty() {
            // The plan has models only for attributes that are not released.
            return Ok(Ok((self.untouched(), vec![0; self.focus.quasi_identifiers.len()], None)));
        }
        // By every metric, an unchanged table loses least. So the first step checks whether that is
        // enough, and needs no hierarchy.
        let as_ruled = self.as_ruled();
        let impossible = |error: ProblemError| match error {
            ProblemError::ClassLargerThanTable { .. } => self.nothing(Vec::new(), None),
            other => SearchResult::Impossible { reason: other.to_message().into() },
        };
        let plain = match self.problem(&as_ruled, 0.0).and_then(|problem| self.solve(&problem, job))
        {
            Ok(outcome) => outcome,
            Err(error) => return Ok(Err(impossible(error))),
        };
        job.check()?;
        if let Some(solution) = plain.solution {
            let searched = self.figures(&as_ruled, &solution, Comparison::default());
            return Ok(Ok((searched, vec![0; self.focus.quasi_identifiers.len()], None)));
        }
        if !self.privacy.searches() {
            return Ok(Err(self.nothing(self.violations(&as_ruled, job), None)));
        }
        let hierarchies = self.hierarchies()?;
        let sizes =
            hierarchies.attributes.iter().map(|attribute| attribute.hierarchy.levels() as u64);
        let nodes = sizes.fold(1_u64, u64::saturating_mul);
        if nodes > MOST_NODES {
            let reason = message!(
                "privacy.too_complex",
                "{nodes} transformations exceed the search limit ({MOST_NODES}); use hierarchies \
                 with fewer levels, or fewer quasi-identifiers",
                "共有 {nodes} 种泛化组合，超过搜索上限（{MOST_NODES}）；请减少泛化层级或准标识符"
            )
            .into();
            return Ok(Err(SearchResult::Impossible { reason }));
        }
        let problem = match self.problem(&hierarchies, self.share()) {
            Ok(problem) => problem,
            Err(error) => return Ok(Err(impossible(error))),
        };
        let outcome = match self.solve(&problem, job) {
            Ok(outcome) => outcome,
            Err(error) => return Ok(Err(impossible(error))),
        };
        job.check()?;
        let Some(solution) = outcome.solution else {
            let best = self.least_suppression(&hierarchies, job);
            job.check()?;
            return Ok(Err(self.nothing(self.violations(&as_ruled, job), best)));
        };
        let levels = solution.candidate.levels.clone();
        let steps = self.steps(&problem, &levels);
        let comparison = Comparison { lattice_size: outcome.lattice_size, steps };
        let searched = self.figures(&hierarchies, &solution, comparison);
        Ok(Ok((searched, levels, Some(solution.recoding))))
    }

    /// Hierarchies with a single level, which leave every value as it is.
    fn as_ruled(&self) -> QuasiHierarchies {
        let mut made =
            QuasiHierarchies { attributes: Vec::new(), makers: Vec::new(), codes: Vec::new() };
        for (i, c) in self.focus.quasi_identifiers.iter().enumerate() {
            let values = self.survey.values[i].values();
            let rows = values.iter().map(|value| vec![(*value).to_owned()]).collect();
            let hierarchy =
                Hierarchy::from_rows(rows).expect("values are distinct, and a kept record has one");
            made.push(self.attribute(*c, hierarchy), "", &values);
        }
        made
    }

    fn hierarchies(&self) -> Result<QuasiHierarchies, TableError> {
        let mut made =
            QuasiHierarchies { attributes: Vec::new(), makers: Vec::new(), codes: Vec::new() };
        for (i, c) in self.focus.quasi_identifiers.iter().enumerate() {
            let dictionary = &self.survey.values[i];
            let values = dictionary.values();
            let finding = &self.binding.columns[*c].finding;
            let drafted = || draft_at(finding.kind, &values, self.day);
            let spec = self.given(finding).unwrap_or_else(drafted);
            let hierarchy = spec.build(&values, self.folder).map_err(|error| {
                let row =
                    value_of(&error).and_then(|number| dictionary.rows.get(number - 1).copied());
                self.hierarchy_error(*c, row, error)
            })?;
            made.push(self.attribute(*c, hierarchy), spec.method().name, &values);
        }
        Ok(made)
    }

    fn attribute(&self, column: usize, hierarchy: Hierarchy) -> Attribute {
        let ColumnFinding { name, kind, .. } = &self.binding.columns[column].finding;
        let weight = self.privacy.weight(name, *kind);
        Attribute { name: name.clone(), hierarchy: Arc::new(hierarchy), weight }
    }

    fn problem(
        &self,
        hierarchies: &QuasiHierarchies,
        suppression: f64,
    ) -> Result<Problem, ProblemError> {
        let domains: Vec<usize> =
            hierarchies.attributes.iter().map(|a| a.hierarchy.values()).collect();
        let mut counter = Counter::new(&domains, self.sensitive.len())?;
        let (q, mut entry_of) = (domains.len(), Vec::new());
        let (mut codes, mut sensitive) =
            (Vec::with_capacity(q), Vec::with_capacity(self.sensitive.len()));
        for (tuple, records) in self.survey.tuples.iter() {
            codes.clear();
            codes.extend(
                tuple[..q]
                    .iter()
                    .zip(&hierarchies.codes)
                    .map(|(code, codes)| codes[*code as usize]),
            );
            sensitive.clear();
            let pairs = tuple[q..].iter().zip(&self.sensitive_codes);
            sensitive.extend(pairs.map(|(code, codes)| codes[*code as usize]));
            let entry = counter
                .add_records(&codes, &sensitive, records)
                .expect("the survey holds no more records than are counted");
            entry_of.push(entry);
        }
        let mut tuples = counter.finish();
        if let Some(people) = self.survey.people(&entry_of, tuples.distinct()) {
            tuples.tell_people(people);
        }
        for (i, codes) in self.sensitive_codes.iter().enumerate() {
            tuples.tell_unknown(
                i,
                self.survey.values[q + i].unknown().map(|code| codes[code as usize]),
            );
        }
        Ok(Problem {
            attributes: hierarchies.attributes.clone(),
            sensitive: self.sensitive.clone(),
            tuples,
            models: self.models.iter().map(|(_, model)| model.clone()).collect(),
            suppression,
            metric: self.metric(),
        })
    }

    fn metric(&self) -> Metric {
        let named = self.privacy.metric.as_deref().and_then(|name| name.parse().ok());
        named.unwrap_or_default()
    }

    /// The suppression limit as a share of the kept records, chosen so that rounding down gives the
    /// limit again.
    fn share(&self) -> f64 {
        ((self.allowed as f64 + 0.5) / self.survey.kept as f64).min(1.0)
    }

    fn solve(&self, problem: &Problem, job: &Job<'_>) -> Result<Outcome, ProblemError> {
        let effort = Effort {
            threads: job.threads,
            memory: job.memory,
            stop: &|| job.cancelled.load(Ordering::Relaxed),
            progress: &|_| {},
        };
        solve(problem, &effort)
    }

    /// The models that the table violates after the rules, with the number of violating records.
    fn violations(&self, as_ruled: &QuasiHierarchies, job: &Job<'_>) -> Vec<(String, u64)> {
        let outcome = self.problem(as_ruled, 1.0).and_then(|problem| self.solve(&problem, job));
        let Some(solution) = outcome.ok().and_then(|outcome| outcome.solution) else {
            return Vec::new();
        };
        let violating = self.models.iter().zip(&solution.models);
        violating
            .filter(|(_, achieved)| achieved.violating_rows > 0)
            .map(|((text, _), achieved)| (text.clone(), achieved.violating_rows))
            .collect()
    }

    /// The number of records that the best transformation suppresses if there is no limit.
    fn least_suppression(&self, hierarchies: &QuasiHierarchies, job: &Job<'_>) -> Option<u64> {
        let problem = self.problem(hierarchies, 1.0).ok()?;
        let solution = self.solve(&problem, job).ok()?.solution?;
        Some(solution.candidate.suppressed_rows)
    }

    /// The results of one level less and one level more for each column, the finer one first.
    fn steps(&self, problem: &Problem, levels: &[u8]) -> Vec<Step> {
        let Ok((finer, coarser)) = neighbours_of(problem, levels) else { return Vec::new() };
        let columns = problem.attributes.iter().zip(finer.into_iter().zip(coarser));
        columns
            .flat_map(|(attribute, (finer, coarser))| {
                finer.into_iter().chain(coarser).map(|step| Step {
                    column: attribute.name.clone(),
                    level: step.level,
                    score: step.score,
                    suppressed: step.suppressed_rows,
                })
            })
            .collect()
    }

    fn nothing(&self, violations: Vec<(String, u64)>, best: Option<u64>) -> SearchResult {
        SearchResult::Nothing { violations, allowed: self.allowed, records: self.survey.kept, best }
    }

    /// The figures of a table that needs no generalisation.
    fn untouched(&self) -> Searched {
        Searched {
            metric: self.metric().name().to_owned(),
            score: 0.0,
            suppressed: 0,
            allowed: self.allowed,
            classes: 0,
            columns: Vec::new(),
            models: Vec::new(),
            without_attribute: self.without_attribute.clone(),
            comparison: Comparison::default(),
        }
    }

    fn figures(
        &self,
        hierarchies: &QuasiHierarchies,
        solution: &Solution,
        comparison: Comparison,
    ) -> Searched {
        let columns = hierarchies.attributes.iter().enumerate().map(|(i, attribute)| {
            let level = solution.candidate.levels[i];
            let labels = attribute.hierarchy.codes(usize::from(level));
            let mut released: Vec<u32> =
                hierarchies.codes[i].iter().map(|code| labels[*code as usize]).collect();
            let values = released.len() as u64;
            released.sort_unstable();
            released.dedup();
            SearchedColumn {
                column: attribute.name.clone(),
                hierarchy: hierarchies.makers[i].to_owned(),
                level,
                highest: (attribute.hierarchy.levels() - 1) as u8,
                values,
                labels: released.len() as u64,
                loss: solution.losses[i],
            }
        });
        let models =
            self.models.iter().zip(&solution.models).map(|((text, _), achieved)| SearchedModel {
                model: text.clone(),
                achieved: achieved.achieved,
                violating: achieved.violating_rows,
            });
        Searched {
            score: solution.candidate.score,
            suppressed: solution.candidate.suppressed_rows,
            classes: solution.candidate.classes,
            columns: columns.collect(),
            models: models.collect(),
            comparison,
            ..self.untouched()
        }
    }
}

impl QuasiHierarchies {
    fn push(&mut self, attribute: Attribute, maker: &'static str, values: &[&str]) {
        self.codes.push(codes_of(&attribute.hierarchy, values));
        self.makers.push(maker);
        self.attributes.push(attribute);
    }
}

/// The hierarchy's code for each value.
fn codes_of(hierarchy: &Hierarchy, values: &[&str]) -> Vec<u32> {
    let code = |value: &&str| {
        hierarchy.code(value).expect("a hierarchy is built for all values of its column")
    };
    values.iter().map(code).collect()
}

/// The number of the value in the error, from 1.
fn value_of(error: &BuildError) -> Option<usize> {
    match error {
        BuildError::Value { number, .. } | BuildError::Missing { number } => Some(*number),
        _ => None,
    }
}
