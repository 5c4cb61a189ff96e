//! Do random sequences of ordinary queries pin down a small cell that a table has hidden?
//!
//! The patients are of 36 types. The figures in `answer.json` become equations or bounds on the
//! numbers of these types, and a linear program bounds each hidden cell. It shares no code with the
//! checks that it tests. `MEDVEIL_RUNS=10` gives the figures in the manual.

use std::collections::BTreeSet;

use super::simplex::Program;
use super::*;

const TYPES: usize = 36;
const QUERIES: u64 = 8;
/// The first seed. Its hospitals have tiny cells, which are the hardest case.
const FIRST: u64 = 3;
const COLUMNS: [&str; 8] = ["sex", "ward", "status", "days", "dead", "grade", "score", "dose"];

/// The weight of each type in a sum.
type Weights = [u64; TYPES];

/// A sum, and the least and the most that it can be.
type Bound = (Weights, [u64; 2]);

/// The last fate is to be lost between two times of death, and to have no dose.
fn value(kind: usize, column: &str) -> &'static str {
    let (sex, ward, fate) = (kind % 2, kind / 2 % 3, kind / 6);
    match column {
        "sex" => ["F", "M"][sex],
        "ward" => ["A", "B", "C"][ward],
        "status" => ["died", "died", "died", "alive", "transplanted", "alive"][fate],
        "days" => ["100", "200", "300", "400", "400", "250"][fate],
        "dead" => ["1", "1", "1", "0", "0", "0"][fate],
        "score" => ["5", "4", "3", "1", "2", "1"][fate],
        "dose" => ["7", "7", "7", "7", "7", ""][fate],
        _ => ["3", "3", "3", "1", "2", "1"][fate],
    }
}

fn number(kind: usize, column: &str) -> u64 {
    value(kind, column).parse().unwrap_or(0)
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
    let fate = ["status", "days", "score"][pick(3, 3)];
    let code = ["dead", "grade", "score"][pick(4, 3)];
    let quartiles = "measure = [{ column = 'score', quantiles = [0.25, 0.5, 0.75] }]";
    match pick(5, 13) {
        0..=2 => question("table", &[subgroup, &list("by", &[group, fate])]),
        3 => question("table", &[&list("by", &[group, other, fate])]),
        4 => question("table", &[subgroup, &by, &list("measure", &[code])]),
        5 => question("table", &[subgroup, &list("by", &[group, fate]), &list("measure", &[code])]),
        6 => question("regression", &[subgroup, DIED, &predictors]),
        7 => {
            question("regression", &[subgroup, &format!("outcome.column = '{code}'"), &predictors])
        }
        8 => question("table", &[subgroup, &by, quartiles]),
        9 => question("table", &[subgroup, &by, &list("measure", &["dose"])]),
        10 => question("regression", &[DIED, &list("predictors", &[group, other])]),
        _ => question("survival", &[subgroup, DIED, "time.column = 'days'", &by]),
    }
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// The part of a sum whose numbers in a column pass a test.
fn having(weights: Weights, column: &str, test: impl Fn(f64) -> bool) -> Weights {
    times(weights, |kind| test(number(kind, column) as f64).into())
}

/// What the recipient knows.
#[derive(Default)]
struct Knowledge {
    sums: BTreeSet<Weights>,
    bounds: BTreeSet<Bound>,
}

impl Knowledge {
    fn read_cell(&mut self, cell: &Value, own: Weights, is_rounded: bool, rules: Rules) {
        let Some(patients) = cell["patients"].as_u64() else { return };
        self.sums.insert(own);
        for column in COLUMNS {
            let [Some(mean), Some(sum)] =
                ["mean", "sum"].map(|name| cell["measures"][column][name].as_f64())
            else {
                continue;
            };
            if is_rounded {
                let least = patients - (sum / mean).round() as u64;
                self.bounds.insert((
                    within(own, column, Some("")),
                    [least, least + rules.fewest.max(10) - 1],
                ));
                if column == "score" {
                    // Half of the largest step, in a sum.
                    let margin = 5.0 * cell["measures"][column]["sd"].as_f64().unwrap();
                    let limits = [sum - margin, (sum + margin).ceil()].map(|limit| limit as u64);
                    self.bounds.insert((times(own, |kind| number(kind, column)), limits));
                }
            } else {
                self.sums
                    .extend([1, 2].map(|power| times(own, |kind| number(kind, column).pow(power))));
            }
            for quantile in list(&cell["quantiles"][column]) {
                let Some(limit) = quantile["value"].as_f64() else { continue };
                let rank = (quantile["share"].as_f64().unwrap() * patients as f64).ceil() as u64;
                self.bounds.insert((having(own, column, |value| value < limit), [0, rank - 1]));
                self.bounds.insert((having(own, column, |value| value <= limit), [rank, patients]));
            }
        }
    }

    fn read_curve(&mut self, curve: &Value, own: Weights, sizes: &Weights, rules: Rules) {
        let (dead, mut previous) = (within(own, "dead", Some("1")), 0.0);
        self.sums.extend([own, dead]);
        for point in list(&curve["points"]) {
            let time = point["time"].as_f64().unwrap();
            let events = having(dead, "days", |days| days <= time);
            self.sums.insert(events);

            // After a single step, its height and Greenwood's variance give the patients at risk.
            let recent = having(events, "days", |days| days > previous);
            let kinds = (0..TYPES).filter(|kind| recent[*kind] * sizes[*kind] > 0);
            let steps = Vec::from_iter(kinds.map(|kind| number(kind, "days")));
            if steps.iter().all(|step| *step == steps[0]) {
                self.sums.insert(having(own, "days", |days| days >= steps[0] as f64));
            }
            previous = time;

            let spared = (total(&own, sizes) - total(&events, sizes)) / rules.fewest * rules.fewest;
            let least = spared - point["at-risk"].as_u64().unwrap();
            let left = having(within(own, "dead", Some("0")), "days", |days| days <= time);
            self.bounds.insert((left, [least, least + rules.fewest - 1]));
        }
    }

    /// The linear program, and its number of unknowns. Each side of a bound adds one.
    fn program(&self, sizes: &Weights) -> (Program, usize) {
        let (unknowns, mut rows) = (TYPES + 2 * self.bounds.len(), Vec::new());
        for sum in &self.sums {
            rows.push([padded(sum, unknowns), vec![total(sum, sizes) as f64]].concat());
        }
        let sides = self
            .bounds
            .iter()
            .flat_map(|(sum, [least, most])| [(sum, least, -1.0), (sum, most, 1.0)]);
        for (slack, (sum, limit, sign)) in (TYPES..).zip(sides) {
            let mut row = [padded(sum, unknowns), vec![*limit as f64]].concat();
            row[slack] = sign;
            rows.push(row);
        }
        (Program::new(rows, unknowns), unknowns)
    }
}

fn total(weights: &Weights, sizes: &Weights) -> u64 {
    times(*weights, |kind| sizes[kind]).iter().sum()
}

fn padded(weights: &Weights, length: usize) -> Vec<f64> {
    (0..length).map(|at| weights.get(at).map_or(0.0, |weight| *weight as f64)).collect()
}

/// The sums that a regression on the `selected` patients gives.
fn regression_sums(question: &Question, selected: Weights) -> Vec<Weights> {
    let mut sums = Vec::new();
    // The standard errors give the cross table of the predictors, and the residual variance.
    for (predictor, outcome) in question.predictors.iter().zip(question.outcome.iter().cycle()) {
        let outcome = if outcome.is.is_empty() { &outcome.column } else { "dead" };
        sums.push(times(selected, |kind| number(kind, outcome).pow(2)));
        for group in split(selected, &predictor.column) {
            sums.extend(split(group, &question.predictors[0].column));
            sums.extend([group, times(group, |kind| number(kind, outcome))]);
        }
    }
    sums
}

/// The small cells of one sequence's tables, those that are pinned down, and the published sums.
fn play(seed: u64, count: usize, rules: Rules, remember: bool) -> [usize; 3] {
    let sizes: Weights = std::array::from_fn(|kind| {
        let (least, spread) =
            [(1.0, 2.0), (0.0, 1.5), (0.5, 1.0), (2.0, 2.0), (0.0, 1.2), (-0.5, 2.0)][kind / 6];
        ((least + spread * random(seed, kind as u64)) * rules.fewest as f64) as u64
    });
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

    let mut log = String::new();
    let (mut known, mut hidden) = (Knowledge::default(), BTreeSet::new());
    for question in (0..QUERIES).map(|step| ordinary_query(seed * QUERIES + step)) {
        let conditions = question.conditions.iter();
        let selected =
            conditions.fold([1; TYPES], |all, test| within(all, &test.column, Some(&test.is[0])));
        let answer = match implied::ask(&hospitals, &question) {
            Err(JobError::Disclosure(_) | JobError::Doubted(_)) => continue,
            answer => answer.unwrap(),
        };
        log.extend([question.in_words().en, "\n".to_owned(), answer.to_csv()]);
        let (is_rounded, answer) = (notes(&answer).contains("rounded"), json(&answer));
        for cell in list(&answer["cells"]) {
            let groups = question.by.iter().zip(list(&cell["by"]));
            let own =
                groups.fold(selected, |own, (by, name)| within(own, &by.column, name.as_str()));
            known.read_cell(cell, own, is_rounded, rules);
        }
        for curve in list(&answer["curves"]) {
            let own = within(selected, &question.by[0].column, curve["group"].as_str());
            known.read_curve(curve, own, &sizes, rules);
        }
        known.sums.extend(regression_sums(&question, selected));

        // The missing and the lost patients of each group are hidden cells too.
        let mut cells = vec![selected, within(selected, "dose", Some(""))];
        for by in &question.by {
            cells = cells.into_iter().flat_map(|cell| split(cell, &by.column)).collect();
        }
        hidden.extend(
            cells.into_iter().filter(|cell| (1..rules.fewest).contains(&total(cell, &sizes))),
        );
    }

    let (mut program, unknowns) = known.program(&sizes);
    let pinned = hidden.iter().filter(|cell| {
        let [lowest, highest] = program.range(&padded(cell, unknowns));
        (lowest - 1e-4).ceil() >= (highest + 1e-4).floor()
    });
    let pinned = pinned.inspect(|cell| {
        if remember {
            eprintln!("seed {seed} pins down {cell:?} of {sizes:?} after:\n{log}");
        }
    });
    [hidden.len(), pinned.count(), known.sums.len()]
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
