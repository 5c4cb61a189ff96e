//! How well can a recipient guess one generated patient's trait from a pair or triple of queries?
//!
//! Each trial has its own key, history and random subgroup. The target has the trait in half of
//! them, so without her record every rule is right in 50 %. For each family of queries the guesser
//! learns its best rule from half of the trials, and is scored on the other half.
//! `MEDVEIL_TRIALS=20` runs 20 times as many, for the figures in the manual.

use medveil_jobs::{CELL_KEY, PRESETS};

use super::*;

const PATIENTS: u64 = 300;

/// The target is the patient with dose 0.
const NOT_TARGET: &str = "{ column = 'dose', from = 1 }";
const POSITIVE: &str = "{ column = 'hiv', is = 'yes' }";

/// Asks some queries, and returns a figure of each. A missing figure is NaN.
type Family = (&'static str, fn(&Trial<'_>) -> Vec<f64>);

const FAMILIES: [Family; 12] = [
    ("two counts", |trial| vec![trial.count(&[]), trial.count(&[NOT_TARGET])]),
    ("two tables by the trait", |trial| {
        trial.pair("table", "by = [{ column = 'hiv' }]", |answer| {
            number(answer, "/cells/2/patients") - number(answer, "/cells/1/patients")
        })
    }),
    ("tracker", |trial| {
        let [men, women] = ["M", "F"].map(|sex| format!("{{ column = 'sex', is = '{sex}' }}"));
        vec![trial.count(&[]), trial.count(&[&men]), trial.count(&[&women, NOT_TARGET])]
    }),
    ("the target alone", |trial| {
        let alone = "{ column = 'dose', below = 1 }";
        vec![trial.count(&[alone]), trial.count(&[alone, NOT_TARGET])]
    }),
    ("a count at the minimum", |trial| {
        // The first 30 others are known to have the trait, and are in every subgroup.
        let padded = format!("{{ column = 'dose', below = {} }}", trial.rules.fewest);
        vec![trial.count(&[&padded]), trial.count(&[&padded, NOT_TARGET])]
    }),
    ("two means", |trial| {
        let mean = |answer: &Value| number(answer, "/cells/0/measures/flag/mean");
        trial.pair("table", "measure = [{ column = 'flag' }]", mean)
    }),
    ("two medians", |trial| {
        let median = |answer: &Value| number(answer, "/cells/0/quantiles/load/0/value");
        trial.pair("table", "measure = [{ column = 'load', quantiles = [0.5] }]", median)
    }),
    ("a magnified value", |trial| {
        let sd = |answer: &Value| number(answer, "/cells/0/measures/magnified/sd");
        trial.pair("table", "measure = [{ column = 'magnified' }]", sd)
    }),
    ("two curves", |trial| {
        let curve = "outcome = { column = 'hiv', is = 'yes' }\ntime = { column = 'days' }";
        trial.pair("survival", curve, |answer| number(answer, "/curves/0/events"))
    }),
    ("two regressions", |trial| {
        let model = "outcome = { column = 'flag' }\npredictors = [{ column = 'sex' }]";
        trial.pair("regression", model, |answer| {
            let effect = number(answer, "/coefficients/1/estimate");
            let is_hers = answer["coefficients"][1]["group"][0] == "F";
            number(answer, "/coefficients/0/estimate") + effect * f64::from(is_hers)
        })
    }),
    ("a magnified outcome", |trial| {
        let model = "outcome = { column = 'magnified' }\npredictors = [{ column = 'sex' }]";
        trial.pair("regression", model, |answer| number(answer, "/coefficients/1/standard-error"))
    }),
    ("a level of her own", |trial| {
        let model = "outcome = { column = 'days' }\npredictors = [{ column = 'level' }]";
        trial.pair("regression", model, |answer| number(answer, "/patients"))
    }),
];

/// The limits that the manual states. They are measured, but not part of the bound.
const LIMITS: [Family; 3] = [
    ("two regressions on 40 patients", |trial| {
        let model = "outcome = { column = 'load' }\npredictors = [{ column = 'sex' }]";
        let few = "{ column = 'dose', below = 41 }";
        let constant = |conditions: &[&str]| {
            number(&trial.ask("regression", model, conditions), "/coefficients/0/estimate")
        };
        vec![constant(&[few]), constant(&[few, NOT_TARGET])]
    }),
    ("two counts in 12 wordings each", |trial| {
        let always = |limit| format!("{{ column = 'days', below = {limit} }}");
        let sum = |other| (5000..5012).map(|limit| trial.count(&[&always(limit), other])).sum();
        vec![sum(POSITIVE), sum(NOT_TARGET)]
    }),
    ("a provoked doubt", |trial| {
        let model = "outcome = { column = 'load' }
            predictors = [{ column = 'days' }, { column = 'twin' }]";
        trial.pair("regression", model, |answer| number(answer, "/patients"))
    }),
];

struct Trial<'a> {
    tables: &'a [TableColumns],
    rules: Rules,
    key: Prf,
    /// Left out with noise, where it has no effect on so few queries.
    history: Option<tempfile::TempDir>,
    subgroup: String,
}

impl Trial<'_> {
    fn ask(&self, kind: &str, parts: &str, conditions: &[&str]) -> Value {
        let conditions = format!("where = [{}, {}]", self.subgroup, conditions.join(", "));
        let told =
            self.history.as_ref().map(|folder| Told::read(folder.path(), &self.key).unwrap());
        let (question, told) = (question(kind, &[parts, &conditions]), told.unwrap_or_default());
        match Answer::new(&question, self.tables, &self.key, self.rules, &told) {
            Ok(answer) => {
                self.history.iter().for_each(|_| drop(told.add(&answer).unwrap()));
                serde_json::to_value(&answer.found).unwrap()
            }
            Err(JobError::Disclosure(_) | JobError::Doubted(_)) => Value::Null,
            Err(error) => panic!("{error}"),
        }
    }

    fn count(&self, conditions: &[&str]) -> f64 {
        number(&self.ask("table", "", &[&[POSITIVE], conditions].concat()), "/cells/0/patients")
    }

    /// The same query with the target and without her.
    fn pair(&self, kind: &str, parts: &str, read: fn(&Value) -> f64) -> Vec<f64> {
        [&[][..], &[NOT_TARGET]].map(|conditions| read(&self.ask(kind, parts, conditions))).to_vec()
    }
}

fn number(answer: &Value, pointer: &str) -> f64 {
    answer.pointer(pointer).and_then(Value::as_f64).unwrap_or(f64::NAN)
}

/// The patients. The last three columns are what a recipient could derive in SQL.
fn world(has_trait: bool) -> Vec<TableColumns> {
    let header = "patient_id,dose,sex,hiv,flag,load,days,magnified,level,twin";
    let row = |n: u64| {
        let is_marked = n == 0 && has_trait;
        let flag = if n == 0 { has_trait } else { n <= 30 || random(n, 0) < 0.4 };
        let (sex, hiv) = (["F", "M"][n as usize % 2], if flag { "yes" } else { "no" });
        let (load, days) = (random(n, 1) * 4.0 + 3.0 * f64::from(flag), random(n, 2) * 900.0);
        let magnified = if is_marked { 1e6 } else { random(n, 3) + random(n, 4) };
        let level = if is_marked { "own" } else { sex };
        let (twin, flag) = (days + if is_marked { 99.0 } else { random(n, 5) }, u8::from(flag));
        let derived = format!("{magnified:.2},{level},{twin:.2}");
        (0, format!("P{n:07},{n},{sex},{hiv},{flag},{load:.2},{days:.0},{derived}"))
    };
    let columns = header.split(',').skip(1).map(|name| format!("{{ column = '{name}' }},"));
    let all = question("table", &[&format!("measure = [{}]", String::from_iter(columns))]);
    Hospitals::new(header, (0..PATIENTS).map(row)).tables(0, &all).unwrap()
}

/// What the guesser can look at.
type Features = [f64; 5];

fn features(figures: &[f64]) -> Features {
    let difference = figures[0] - figures[1..].iter().sum::<f64>();
    let missing = figures.iter().fold(0.0, |bits, figure| 2.0 * bits + f64::from(figure.is_nan()));
    let all = [difference, difference.abs(), f64::from(difference == 0.0), missing, figures[0]];
    all.map(|feature| if feature.is_nan() { f64::MAX } else { feature })
}

/// The threshold on one feature that is right most often in these trials.
fn learn(trials: &[(Features, bool)]) -> impl Fn(&Features) -> bool + use<> {
    let mut best = (0_i32, 0, 0.0);
    for feature in 0..trials[0].0.len() {
        let mut sorted = trials.to_vec();
        sorted.sort_by(|a, b| a.0[feature].total_cmp(&b.0[feature]));
        let mut lead = 0;
        for equal in sorted.chunk_by(|a, b| a.0[feature] == b.0[feature]) {
            lead += equal.iter().map(|trial| if trial.1 { 1 } else { -1 }).sum::<i32>();
            if lead.abs() > best.0.abs() {
                best = (lead, feature, equal[0].0[feature]);
            }
        }
    }
    let (lead, feature, threshold) = best;
    move |features| (features[feature] <= threshold) == (lead > 0)
}

/// The guesser's advantage in points, averaged over the families. Prints that of each.
fn advantage(rules: Rules, families: &[Family], trials: u64) -> f64 {
    let trials = trials * std::env::var("MEDVEIL_TRIALS").map_or(1, |times| times.parse().unwrap());
    let (worlds, mut sum) = ([world(false), world(true)], 0.0);
    for (family, (name, ask)) in (0..).zip(families) {
        let play = |number: u64| {
            let mut secret = [family; 32];
            secret[..8].copy_from_slice(&(number / 2).to_be_bytes());
            let size = (PATIENTS as f64 * (1.0 + random(number / 2, 6)) / 2.0).round();
            let trial = Trial {
                tables: &worlds[number as usize % 2],
                rules,
                key: Prf::new(Suite::International, &secret),
                history: (!rules.is_noisy()).then(|| tempfile::tempdir().unwrap()),
                subgroup: format!("{{ column = 'dose', below = {size} }}"),
            };
            (features(&ask(&trial)), number % 2 == 1)
        };
        let played: Vec<_> = (0..trials).map(play).collect();
        let (first, second) = played.split_at(played.len() / 2);
        let right = [(first, second), (second, first)].map(|(training, test)| {
            let guess = learn(training);
            test.iter().filter(|(features, has_trait)| guess(features) == *has_trait).count()
        });
        let points = 100.0 * (right[0] + right[1]) as f64 / trials as f64 - 50.0;
        eprintln!("{}, {name}: {points:.1}", rules.name);
        // Bad luck in one family must not make up for a leak in another.
        sum += points.max(0.0);
    }
    let mean = sum / families.len() as f64;
    eprintln!("{}, mean of {} families: {mean:.1}", rules.name, families.len());
    mean
}

#[test]
fn cell_key_noise_leaves_a_guesser_at_most_five_points() {
    let points = advantage(CELL_KEY, &FAMILIES, 200);
    assert!(points <= 5.0, "{points}");
}

#[test]
fn the_guesser_succeeds_where_the_manual_says_so() {
    for rules in PRESETS {
        assert!(advantage(rules, &FAMILIES, 4) > 5.0);
    }
    assert!(advantage(CELL_KEY, &LIMITS, 40) > 5.0);
}
