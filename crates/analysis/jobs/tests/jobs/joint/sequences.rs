//! Do random sequences of ordinary queries pin down a small cell that a table has hidden?
//!
//! The patients are of 30 types. Every figure in `answer.json` becomes an equation in the numbers
//! of these types, and a linear program bounds each hidden cell. It shares no code with the checks
//! that it tests. `MEDVEIL_RUNS=20` gives the figures in the manual.

use std::collections::BTreeSet;

use super::simplex::Program;
use super::*;

const TYPES: usize = 30;
const QUERIES: u64 = 8;
/// The first seed. Its hospitals have tiny cells, which are the hardest case.
const FIRST: u64 = 3;
const COLUMNS: [&str; 6] = ["sex", "ward", "status", "days", "dead", "grade"];

/// The weight of each type in a sum.
type Weights = [u64; TYPES];

/// Nobody is censored before the last death, so a curve gives exact counts.
fn value(kind: usize, column: &str) -> &'static str {
    let (sex, ward, fate) = (kind % 2, kind / 2 % 3, kind / 6);
    match column {
        "sex" => ["F", "M"][sex],
        "ward" => ["A", "B", "C"][ward],
        "status" => ["died", "died", "died", "alive", "transplanted"][fate],
        "days" => ["100", "200", "300", "400", "400"][fate],
        "dead" => ["1", "1", "1", "0", "0"][fate],
        _ => ["3", "3", "3", "1", "2"][fate],
    }
}

fn number(kind: usize, column: &str) -> u64 {
    value(kind, column).parse().unwrap()
}

fn times(weights: Weights, factor: impl Fn(usize) -> u64) -> Weights {
    std::array::from_fn(|kind| weights[kind] * factor(kind))
}

/// The part of a sum that has a value in a column. `None` stands for all values.
fn within(weights: Weights, column: &str, wanted: Option<&str>) -> Weights {
    times(weights, |kind| wanted.is_none_or(|wanted| value(kind, column) == wanted).into())
}

/// A sum, and its part in each group of a column.
fn split(weights: Weights, column: &str) -> BTreeSet<Weights> {
    (0..TYPES)
        .map(|kind| within(weights, column, Some(value(kind, column))))
        .chain([weights])
        .collect()
}

fn ordinary_query(seed: u64) -> Question {
    let pick = |choice: u64, among: usize| (random(seed, 100 + choice) * among as f64) as usize;
    let (group, other) = [("sex", "ward"), ("ward", "sex")][pick(0, 2)];
    let subgroup =
        format!("where = [{{ column = '{other}', is = '{}' }}]", value(pick(1, 6), other));
    let subgroup = if pick(2, 3) == 0 { &subgroup } else { "" };
    let list = |key: &str, columns: &[&str]| {
        format!(
            "{key} = [{}]",
            String::from_iter(columns.iter().map(|name| format!("{{ column = '{name}' }},")))
        )
    };
    let (by, predictors) = (list("by", &[group]), list("predictors", &[group]));
    let (fate, code) = (["status", "days"][pick(3, 2)], ["dead", "grade"][pick(4, 2)]);
    match pick(5, 9) {
        0..=2 => question("table", &[subgroup, &list("by", &[group, fate])]),
        3 => question("table", &[&list("by", &[group, other, fate])]),
        4 => question("table", &[subgroup, &by, &list("measure", &[code])]),
        5 => question("table", &[subgroup, &list("by", &[group, fate]), &list("measure", &[code])]),
        6 => question("regression", &[subgroup, DIED, &predictors]),
        7 => {
            question("regression", &[subgroup, &format!("outcome.column = '{code}'"), &predictors])
        }
        _ => question("survival", &[subgroup, DIED, "time.column = 'days'", &by]),
    }
}

/// The sums whose values an answer about the `selected` patients gives.
fn published(question: &Question, answer: &Value, selected: Weights) -> Vec<Weights> {
    let (mut sums, list) =
        (Vec::new(), |value: &Value| value.as_array().cloned().unwrap_or_default());
    for cell in list(&answer["cells"]).iter().filter(|cell| cell["patients"].is_u64()) {
        let groups = question.by.iter().zip(list(&cell["by"]));
        let own = groups.fold(selected, |own, (by, name)| within(own, &by.column, name.as_str()));
        sums.push(own);
        for column in COLUMNS.iter().filter(|column| cell["measures"][column]["mean"].is_f64()) {
            sums.extend([1, 2].map(|power| times(own, |kind| number(kind, column).pow(power))));
        }
    }
    for curve in list(&answer["curves"]) {
        let own = within(selected, &question.by[0].column, curve["group"].as_str());
        let dead = within(own, "dead", Some("1"));
        sums.extend([own, dead]);
        for time in list(&curve["points"]).iter().map(|point| point["time"].as_f64().unwrap()) {
            sums.push(times(dead, |kind| (number(kind, "days") as f64 <= time).into()));
        }
    }
    // The standard errors give the sizes of the groups, and the residual variance.
    for (predictor, outcome) in question.predictors.iter().zip(&question.outcome) {
        let outcome = if outcome.is.is_empty() { &outcome.column } else { "dead" };
        sums.push(times(selected, |kind| number(kind, outcome).pow(2)));
        for group in split(selected, &predictor.column) {
            sums.extend([group, times(group, |kind| number(kind, outcome))]);
        }
    }
    sums
}

/// The small cells of one sequence's tables, those that are pinned down, and the published sums.
fn play(seed: u64, count: usize, rules: Rules, remember: bool) -> [usize; 3] {
    let sizes: Weights = std::array::from_fn(|kind| {
        let (least, spread) =
            [(1.0, 2.0), (0.0, 1.5), (0.5, 1.0), (2.0, 2.0), (0.0, 1.2)][kind / 6];
        ((least + spread * random(seed, kind as u64)) * rules.fewest as f64) as u64
    });
    let total = |weights: &Weights| times(*weights, |kind| sizes[kind]).iter().sum::<u64>();
    let kinds = (0..TYPES).flat_map(|kind| std::iter::repeat_n(kind, sizes[kind] as usize));
    let rows = (0..).zip(kinds).map(|(id, kind)| {
        let site = (random(seed, 1000 + id) * count as f64) as usize;
        (site, format!("P{id:07},{}", COLUMNS.map(|column| value(kind, column)).join(",")))
    });
    let hospitals = Hospitals {
        rules,
        remember,
        ..Hospitals::new(&format!("patient_id,{}", COLUMNS.join(",")), rows)
    };

    let (mut known, mut hidden) = (BTreeSet::new(), BTreeSet::new());
    for question in (0..QUERIES).map(|step| ordinary_query(seed * QUERIES + step)) {
        let conditions = question.conditions.iter();
        let selected =
            conditions.fold([1; TYPES], |all, test| within(all, &test.column, Some(&test.is[0])));
        match if count == 1 { hospitals.ask_alone(0, &question) } else { hospitals.ask(&question) }
        {
            Ok(answer) => known.extend(published(&question, &json(&answer), selected)),
            Err(JobError::Disclosure(_)) => continue,
            Err(error) => panic!("{error}"),
        }
        let mut cells = vec![selected];
        for by in &question.by {
            cells = cells.into_iter().flat_map(|cell| split(cell, &by.column)).collect();
        }
        hidden.extend(cells.into_iter().filter(|cell| (1..rules.fewest).contains(&total(cell))));
    }

    let equations =
        known.iter().map(|sum| sum.iter().chain([&total(sum)]).map(|cell| *cell as f64).collect());
    let mut program = Program::new(equations.collect(), TYPES);
    let pinned = hidden.iter().filter(|cell| {
        let [lowest, highest] = program.range(&cell.map(|weight| weight as f64));
        (lowest - 1e-4).ceil() >= (highest + 1e-4).floor()
    });
    let pinned = pinned.inspect(|cell| {
        if remember {
            eprintln!("seed {seed} pins down {cell:?} of {sizes:?}");
        }
    });
    [hidden.len(), pinned.count(), known.len()]
}

/// The cells that are pinned down in some sequences.
fn pinned(seeds: std::ops::Range<u64>, count: usize, preset: &str, remember: bool) -> usize {
    let mut sums = [0; 3];
    for seed in seeds {
        let found = play(seed, count, Rules::named(preset).unwrap(), remember);
        sums.iter_mut().zip(found).for_each(|(sum, more)| *sum += more);
    }
    let [hidden, pinned, known] = sums;
    eprintln!("{preset}, {count} hospitals, history {remember}: {known} sums published");
    eprintln!("  {pinned} of {hidden} hidden cells pinned down");
    assert!(known > hidden && hidden > 0);
    pinned
}

#[test]
fn ordinary_queries_pin_down_no_hidden_cell() {
    let found = ["cms", "datashield"]
        .map(|preset| [1, 3].map(|count| pinned(FIRST..FIRST + runs(1), count, preset, true)));
    assert_eq!(found, [[0; 2]; 2]);
}

#[test]
fn without_a_history_they_do() {
    assert!(pinned(FIRST..FIRST + runs(2), 1, "cms", false) > 0);
}
