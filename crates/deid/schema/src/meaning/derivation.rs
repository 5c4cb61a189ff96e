//! Finds the columns that give back a patient's age or date of birth. This is a heuristic.
//!
//! Clinical formulas are products of powers, often with a kink and a factor for sex: eGFR has two
//! results and the age, FIB-4 four. So the age is regressed on the logarithms of small sets of
//! columns. A beam search finds promising sets. Each is then fitted with hinges, as in MARS
//! (Friedman, 1991), and judged on patients whom that fit has not seen. A second test, by least
//! trimmed squares, finds a formula that only a majority of the patients follow.

use std::collections::{BTreeMap, BTreeSet};

use medveil_identifiers::kind::Kind;
use medveil_math::PortableMath;

use super::first_values::{PatientValues, Variable};
use super::hinges::Hinges;
use super::regression::{LinearFit, is_seen, middle_and_spread, percentile, trimmed_fit};
use crate::dates::DAYS_PER_YEAR;

/// Those of the `variables` that are derived, each with its trait.
pub(super) fn find(
    patients: &[&PatientValues],
    variables: &[Variable],
) -> BTreeMap<Variable, Kind> {
    let mut found = BTreeMap::new();
    let mut predictors = Vec::new();
    for &variable in variables {
        match variable {
            Variable::Date(_) | Variable::Number(_) if follows_birth(patients, variable) => {
                found.insert(variable, Kind::BirthDate);
            }
            Variable::Number(_) | Variable::Item(..) if predictors.len() < MOST_PREDICTORS => {
                predictors.extend(Predictor::new(patients, variable));
            }
            _ => {}
        }
    }

    // Each formula loses its result, so that the search goes on to the next one.
    let sexes = || patients.iter().map(|patient| patient.value(Variable::Sex));
    let usual = percentile(sexes().flatten(), 50);
    let sexes = sexes().map(|sex| f64::from(sex == Some(usual))).collect();
    let mut search = FormulaSearch { predictors, sexes };
    for _ in 0..MOST_FORMULAS {
        let Some(at) = search.next_result() else { break };
        found.insert(search.predictors.remove(at).variable, Kind::Age);
    }
    found
}

/// Whether a date lies a fixed time after many births, or a number counts the days from birth to
/// one closing day.
fn follows_birth(patients: &[&PatientValues], variable: Variable) -> bool {
    let is_date = matches!(variable, Variable::Date(_));
    let mut births_by_gap = Vec::new();
    for patient in patients {
        if let Some(value) = patient.value(variable)
            && let Some(birth) = patient.value(Variable::Birth)
        {
            let gap = if is_date { value - birth } else { value + birth };
            births_by_gap.push((gap as i64, birth as i64));
        }
    }
    births_by_gap.sort_unstable();
    births_by_gap.dedup();
    let all = births_by_gap.len();
    births_by_gap.chunk_by(|a, b| a.0 == b.0).any(|births| match births[0].0 {
        0 if is_date => births.len() >= (all / 100).max(5),
        _ => births.len() >= (all / 5).max(10),
    })
}

/// A column of numbers.
struct Predictor {
    variable: Variable,
    /// By patient.
    readings: Vec<Option<Reading>>,
    /// A bit for each patient: whether there is a reading, and whether it is above the median.
    halves: Vec<(u64, u64)>,
}

#[derive(Clone, Copy)]
struct Reading {
    value: f64,
    /// The value itself, in a column with many that have no logarithm.
    log: f64,
    /// The patient's age then, up to a constant.
    age: f64,
}

impl Predictor {
    /// `None` if it has too few values to tell ages apart.
    fn new(patients: &[&PatientValues], variable: Variable) -> Option<Predictor> {
        let values = Vec::from_iter(patients.iter().filter_map(|patient| patient.value(variable)));
        let mut distinct = BTreeSet::new();
        values.iter().filter(|value| distinct.insert(value.to_bits())).nth(FEWEST_VALUES - 1)?;
        let is_positive = percentile(values.iter().copied(), 10) > 0.0;
        let reading = |patient: &&PatientValues| {
            let seen = patient.get(variable).filter(|seen| !is_positive || seen.value > 0.0)?;
            let birth = patient.value(Variable::Birth);
            let on = |day: f64| Some((day - birth?) / DAYS_PER_YEAR);
            let age = seen.day().and_then(on).or(patient.value(Variable::Age)).or(on(0.0))?;
            let log = if is_positive { seen.value.portable_ln() } else { seen.value };
            Some(Reading { value: seen.value, log, age })
        };
        let readings: Vec<_> = patients.iter().map(reading).collect();
        let is_enough = readings.iter().flatten().count() >= FEWEST_CASES;
        let median = percentile(values.iter().copied(), 50);
        let mut halves = vec![(0, 0); readings.len().div_ceil(64)];
        for (at, reading) in readings.iter().enumerate() {
            halves[at / 64].0 |= u64::from(reading.is_some()) << (at % 64);
            halves[at / 64].1 |=
                u64::from(reading.is_some_and(|it| it.value > median)) << (at % 64);
        }
        is_enough.then_some(Predictor { variable, readings, halves })
    }

    /// How significantly the two are high or low together, by Blomqvist's quadrant test. Unlike a
    /// fit, it is cheap enough for all pairs of a wide table.
    fn association(&self, other: &Predictor) -> u32 {
        let mut shared = 0;
        let mut apart = 0;
        for (own, others) in self.halves.iter().zip(&other.halves) {
            shared += (own.0 & others.0).count_ones();
            apart += (own.0 & others.0 & (own.1 ^ others.1)).count_ones();
        }
        shared.abs_diff(2 * apart).pow(2) / shared.max(1)
    }
}

/// A regression of the age on the sex, and on two terms of each predictor.
#[derive(Clone)]
struct SmoothFit {
    fit: LinearFit,
    cases: Vec<usize>,
    predictors: usize,
    /// The squared error with the sex alone.
    total: f64,
}

impl SmoothFit {
    fn explained(&self) -> f64 {
        let penalty = self.cases.len() as f64 / (self.cases.len() - 2 * self.predictors) as f64;
        if self.total > 1e-6 { 1.0 - penalty * self.fit.squared_error() / self.total } else { 0.0 }
    }
}

struct FormulaSearch {
    predictors: Vec<Predictor>,
    /// By patient: 0 or 1.
    sexes: Vec<f64>,
}

impl FormulaSearch {
    /// The predictor that is the result of a formula, if there is one.
    fn next_result(&self) -> Option<usize> {
        let all = 0..self.predictors.len();
        let mut sets = BTreeMap::from_iter(all.clone().map(|at| (vec![at], self.explained(&[at]))));
        // In kidney patients eGFR alone says little of the age, but it follows creatinine.
        let pairs =
            BTreeSet::from_iter(all.clone().filter_map(|at| Some(with(&[at], self.partner(at)?))));
        let mut tried = Vec::from_iter(pairs.iter().cloned());
        // The best of many unrelated columns explains about this share of a small cohort's ages.
        let chance = 2.0 * (all.len().max(1) as f64).portable_ln() / self.sexes.len().max(1) as f64;
        for size in 1..=LARGEST_FORMULA {
            let mut rated = Vec::from_iter(sets.iter().map(|(set, explained)| (*explained, set)));
            rated.retain(|(explained, _)| *explained > 0.04 * size as f64);
            rated.sort_by(|a, b| b.0.total_cmp(&a.0));
            rated.truncate(BEAM);
            let least = (chance * size as f64).clamp(0.35, 0.7);
            let mut promising = rated.iter().take(3).filter(|(explained, _)| *explained > least);
            if let Some((_, set)) = promising.find(|(_, set)| self.gives_age(set)) {
                return self.result_among(set);
            }

            let mut larger = BTreeMap::new();
            for (_, set) in rated {
                tried.push(set.clone());
                if size < LARGEST_FORMULA {
                    larger.extend(self.extensions(set));
                }
            }
            if size == 1 {
                larger.extend(pairs.iter().map(|pair| (pair.clone(), self.explained(pair))));
            }
            sets = larger;
        }
        tried.sort_by_key(Vec::len);
        self.result_among(tried.iter().find(|set| self.holds_for_most(set))?)
    }

    /// The inputs of a formula depend less on the age than its result does.
    fn result_among(&self, set: &[usize]) -> Option<usize> {
        let alone = set.iter().map(|at| (self.explained(&[*at]), *at));
        alone.max_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, at)| at)
    }

    /// Whether most patients follow one formula that can be solved for the age. Laboratories mix
    /// formulas, and the others would ruin a regression of the age.
    fn holds_for_most(&self, set: &[usize]) -> bool {
        let Some(cases) = self.cases(set, MOST_CASES) else { return false };
        let ages = self.term(set[0], &cases, |own| own.age);
        let (middle, spread) = middle_and_spread(&ages);
        // Near the middle, a step of either term is a year.
        let logs = Vec::from_iter(ages.iter().map(|age| middle * age.max(1.0).portable_ln()));
        let target = self.term(set[0], &cases, |own| own.log);
        let mut terms =
            Vec::from_iter(set[1..].iter().map(|at| self.term(*at, &cases, |own| own.log)));
        terms.push(self.sex_term(&cases));
        [ages, logs].iter().any(|ages| {
            let (slope, error) = trimmed_fit(&target, &terms, ages);
            // Copies of a column have neither slope nor error.
            slope * spread > 1e-3 && error / slope < LARGEST_ERROR.min(spread / LEAST_GAIN)
        })
    }

    /// The predictor that follows this one most closely, if any does.
    fn partner(&self, at: usize) -> Option<usize> {
        let others = (0..self.predictors.len()).filter(|other| *other != at);
        let rated =
            others.map(|other| (self.predictors[at].association(&self.predictors[other]), other));
        let likely: BTreeSet<_> = rated.filter(|(chi_squared, _)| *chi_squared >= 4).collect();
        let shares = likely.into_iter().rev().take(BEAM).filter_map(|(_, other)| {
            let cases = self.cases(&[at, other], FEWEST_CASES)?;
            let fit = LinearFit::new(&self.term(at, &cases, |own| own.log), |_| true);
            Some((fit.gain(&self.term(other, &cases, |own| own.log)) / fit.squared_error(), other))
        });
        let close = shares.filter(|(share, _)| *share > 0.4);
        close.max_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, other)| other)
    }

    /// The adjusted share of the age's variance that a quick, smooth fit explains.
    fn explained(&self, set: &[usize]) -> f64 {
        self.smooth_fit(set).map_or(0.0, |fit| fit.explained())
    }

    /// The sets that have one predictor more, with what they explain. Most share the fit of `set`.
    fn extensions(&self, set: &[usize]) -> Vec<(Vec<usize>, f64)> {
        let Some(base) = self.smooth_fit(set) else { return Vec::new() };
        let ages = self.term(set[0], &base.cases, |own| own.age);
        let mut all = Vec::new();
        for at in (0..self.predictors.len()).filter(|at| !set.contains(at)) {
            let larger = with(set, at);
            let explained = match self.term(at, &base.cases, |own| own.age) == ages {
                true => self.extend(base.clone(), at).explained(),
                false => self.explained(&larger),
            };
            all.push((larger, explained));
        }
        all
    }

    fn smooth_fit(&self, set: &[usize]) -> Option<SmoothFit> {
        let cases = self.cases(set, MOST_CASES / 2)?;
        let mut fit = LinearFit::new(&self.term(set[0], &cases, |own| own.age), |_| true);
        fit.add(&self.sex_term(&cases));
        let empty = SmoothFit { total: fit.squared_error(), fit, cases, predictors: 0 };
        Some(set.iter().fold(empty, |fit, at| self.extend(fit, *at)))
    }

    fn extend(&self, mut smooth: SmoothFit, at: usize) -> SmoothFit {
        smooth.fit.add(&self.term(at, &smooth.cases, |own| own.log));
        smooth.fit.add(&self.term(at, &smooth.cases, |own| own.log * own.log));
        smooth.predictors += 1;
        smooth
    }

    fn gives_age(&self, set: &[usize]) -> bool {
        let Some(cases) = self.cases(set, MOST_CASES) else { return false };
        let ages = self.term(set[0], &cases, |own| own.age);
        let (middle, spread) = middle_and_spread(&ages);
        let tolerance = LARGEST_ERROR.min(spread / LEAST_GAIN);
        let hinges = Vec::from_iter(set.iter().flat_map(|at| self.hinges(*at, &cases)));
        if self.unseen_error(set, &cases, &hinges, &ages) < tolerance {
            return true;
        }

        // Other formulas have a power of the age.
        let logs = Vec::from_iter(ages.iter().map(|age| age.max(1.0).portable_ln()));
        middle - spread > 1.0 && middle * self.unseen_error(set, &cases, &hinges, &logs) < tolerance
    }

    /// The median error for every third case, of a fit to the others.
    fn unseen_error(
        &self,
        set: &[usize],
        cases: &[usize],
        hinges: &[Hinges],
        target: &[f64],
    ) -> f64 {
        let mut terms = Vec::from_iter(set.iter().map(|at| self.term(*at, cases, |own| own.log)));
        terms.push(self.sex_term(cases));
        let values = Vec::from_iter(set.iter().map(|at| self.term(*at, cases, |own| own.value)));

        let mut errors = vec![0.0; cases.len()];
        let last_round = 2 * (cases.len() / 12).min(MOST_BENDS) + 1;
        for round in 0..=last_round {
            // Capped results, and pairs from different days, must not bend the fit.
            let seen = (0..errors.len()).filter(|at| is_seen(*at));
            let usual = percentile(seen.map(|at| errors[at]), 50);
            let mut fit = LinearFit::new(target, |at| is_seen(at) && errors[at] <= 4.0 * usual);
            terms.iter().for_each(|term| fit.add(term));
            errors = fit.residuals.iter().map(|error| error.abs()).collect();
            if round % 2 == 1 && round < last_round {
                terms.push(best_bend(&fit, &values, hinges));
            }
        }
        percentile(errors.into_iter().step_by(3), 50)
    }

    /// The kinks that a formula may have in one predictor: for each sex, upwards and downwards.
    fn hinges(&self, at: usize, cases: &[usize]) -> [Hinges; 4] {
        let logs = self.term(at, cases, |own| own.log);
        let sexes = self.sex_term(cases);
        let mut sorted = logs.clone();
        sorted.sort_unstable_by(f64::total_cmp);
        let knots = Vec::from_iter((0..100).step_by(5).map(|it| sorted[sorted.len() * it / 100]));
        [(0.0, 1.0), (0.0, -1.0), (1.0, 1.0), (1.0, -1.0)].map(|(sex, side): (f64, f64)| {
            let points = logs.iter().map(|log| side * log).enumerate();
            let points = points.filter(|(case, _)| sexes[*case] == sex);
            Hinges::new(points, knots.iter().map(|knot| side * knot).collect())
        })
    }

    /// The first patients who have all of these values; `None` if they are too few.
    fn cases(&self, set: &[usize], most: usize) -> Option<Vec<usize>> {
        let mut cases = Vec::with_capacity(most);
        let present = |at: usize, word: usize| self.predictors[at].halves[word].0;
        for word in 0..self.sexes.len().div_ceil(64) {
            let mut complete = set.iter().fold(u64::MAX, |all, at| all & present(*at, word));
            while complete != 0 && cases.len() < most {
                cases.push(64 * word + complete.trailing_zeros() as usize);
                complete &= complete - 1;
            }
        }
        (cases.len() >= FEWEST_CASES).then_some(cases)
    }

    /// NaN for a case without a reading.
    fn term(&self, at: usize, cases: &[usize], read: impl Fn(Reading) -> f64) -> Vec<f64> {
        let readings = &self.predictors[at].readings;
        cases.iter().map(|case| readings[*case].map_or(f64::NAN, &read)).collect()
    }

    fn sex_term(&self, cases: &[usize]) -> Vec<f64> {
        cases.iter().map(|case| self.sexes[*case]).collect()
    }
}

/// The term that improves a fit most, of those by which a formula may depart from powers.
fn best_bend(fit: &LinearFit, values: &[Vec<f64>], hinges: &[Hinges]) -> Vec<f64> {
    let plain = values.iter().map(|term| (fit.gain(term), term.clone()));
    let kinks = hinges.iter().filter_map(|hinges| {
        let gains = fit.hinge_gains(hinges).into_iter().enumerate();
        let (at, gain) = gains.max_by(|a, b| a.1.total_cmp(&b.1))?;
        Some((gain, hinges.term(at, fit.residuals.len())))
    });
    plain.chain(kinks).max_by(|a, b| a.0.total_cmp(&b.0)).expect("no set is empty").1
}

fn with(set: &[usize], more: usize) -> Vec<usize> {
    let mut larger = [set, &[more]].concat();
    larger.sort_unstable();
    larger
}

/// An age counts as given back if the median error is below so many years, and so many times
/// smaller than without the columns. A child's height and weight do not come that close.
const LARGEST_ERROR: f64 = 1.5;
const LEAST_GAIN: f64 = 6.0;

pub(super) const FEWEST_CASES: usize = 40;
const FEWEST_VALUES: usize = 8;
const MOST_CASES: usize = 360;
const MOST_PREDICTORS: usize = 400;
const MOST_FORMULAS: usize = 8;
const LARGEST_FORMULA: usize = 4;
const MOST_BENDS: usize = 6;
/// The number of sets that grow by a further column.
const BEAM: usize = 6;
