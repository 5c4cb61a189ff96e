//! Table 1: the baseline characteristics of a study's groups, in one query.
//!
//! It is a sequence of ordinary tables: the question itself, then one for each categorical
//! variable. Each passes disclosure control as if it had been asked alone, and this module only
//! lays out their checked cells.

use medveil_errors::{Message, phrase};
use medveil_words::{Words, words};
use serde::{Deserialize, Serialize};

use crate::answer::{Answer, Found, line};
use crate::cell_key::SD;
use crate::error::JobError;
use crate::model_output::number;
use crate::precision::{self, CellPrecision, Interval};
use crate::quantiles::Quantile;
use crate::query::Query;
use crate::question::{Group, Kind, Measure, Question};
use crate::report::{reason_words, short};
use crate::sheet::{Sheet, plain};
use crate::table::{Figures, Hidden, Measured, Shown, Table};

/// The most categorical variables. Each takes several of a job's rounds.
const MOST_CATEGORIES: usize = 24;

/// The `[table-one]` section of a query.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct TableOneOptions {
    pub(crate) categories: Vec<Group>,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct TableOne {
    /// The group of each column. `None` stands for all patients.
    groups: Vec<Option<String>>,
    rows: Vec<Row>,
}

#[derive(Clone, Debug, Serialize)]
struct Row {
    /// Empty for the number of patients.
    variable: String,
    /// A category, which is empty for missing values, or the name of a quantile.
    #[serde(skip_serializing_if = "Option::is_none")]
    level: Option<String>,
    cells: Vec<Entry>,
    /// The standardized mean difference of the second group from the first, if there are two.
    #[serde(skip_serializing_if = "Option::is_none")]
    smd: Option<f64>,
}

#[derive(Clone, Copy, Debug, Serialize)]
#[serde(untagged)]
enum Entry {
    Count {
        patients: u64,
        percent: Option<f64>,
        #[serde(skip_serializing_if = "Option::is_none")]
        interval: Option<Interval>,
    },
    Mean {
        mean: f64,
        sd: f64,
        #[serde(skip_serializing_if = "Option::is_none")]
        interval: Option<Interval>,
    },
    Quantile {
        quantile: f64,
    },
    Hidden {
        hidden: Hidden,
    },
}

/// Takes one entry from a cell and its noise.
type EntryOfCell<'a> = dyn Fn(&Shown, Option<&CellPrecision>) -> Result<Entry, Hidden> + 'a;

impl TableOneOptions {
    pub(crate) fn check(&self, question: &Question) -> Result<(), JobError> {
        let invalid = |problem: Message| JobError::question("table-one", problem);
        if question.kind != Kind::Table || question.by.len() > 1 || question.privacy.is_some() {
            return Err(invalid(phrase!(
                "it needs a table with at most one `by` column and no `privacy`",
                "仅适用于 `by` 最多一列且未设置 `privacy` 的统计表"
            )));
        }
        if self.categories.len() > MOST_CATEGORIES {
            return Err(invalid(phrase!(
                "it has at most {MOST_CATEGORIES} `categories`",
                "`categories` 最多 {MOST_CATEGORIES} 项"
            )));
        }
        for (at, group) in self.categories.iter().enumerate() {
            group.check().map_err(invalid)?;
            if group.range.is_some() {
                return Err(invalid(phrase!(
                    "a category has no `range`; use `bands`",
                    "分类变量不能设置 `range`；请使用 `bands`"
                )));
            }
            let mut before = question.by.iter().chain(&self.categories[..at]);
            if before.any(|other| other.column.eq_ignore_ascii_case(&group.column)) {
                return Err(invalid(phrase!(
                    "`{}` is grouped twice",
                    "`{}` 被重复分组",
                    group.column
                )));
            }
        }
        Ok(())
    }

    pub(crate) fn in_words(&self) -> Words {
        let columns = Vec::from_iter(self.categories.iter().map(|group| group.column.as_str()));
        if columns.is_empty() {
            return words("As Table 1.", "输出基线特征表。");
        }
        words(
            format!("As Table 1, with the categories of {}.", columns.join(", ")),
            format!("输出基线特征表，含 {} 的各类别。", columns.join("、")),
        )
    }
}

impl Query {
    /// One of the queries that are answered in turn. Only Table 1 has more than one.
    pub(crate) fn part(&self, index: usize) -> Option<Query> {
        let mut part = Query { table_one: None, ..self.clone() };
        if let Some(category) = index.checked_sub(1) {
            part.question.by.push(self.table_one.as_ref()?.categories.get(category)?.clone());
            part.question.measure.clear();
        }
        Some(part)
    }
}

/// Combines the answers to the [parts](Query::part) of Table 1.
pub(crate) fn combine(query: &Query, mut first: Answer, rest: Vec<Answer>) -> Answer {
    let Found::Table(base) = &first.found else { return first };
    let mut table = TableOne::new(base, &first.precision, &query.question.measure);
    for part in rest {
        if let Found::Table(crossed) = &part.found {
            table.add_categories(base, (crossed, &part.precision));
        }
        first.people.extend(part.people);
        first.doubts.extend(part.doubts);
    }
    first.doubts.sort_unstable();
    first.doubts.dedup();
    if first.rules.is_noisy() {
        table.omit_noisy_differences();
    }
    Answer { question: hex::encode(query.digest()), table_one: Some(table), ..first }
}

impl TableOne {
    /// The rows of the patients and of the numeric variables.
    fn new(base: &Table, precision: &[Option<CellPrecision>], measures: &[Measure]) -> TableOne {
        let groups = base.cells.iter().map(|cell| cell.by.first().cloned().flatten()).collect();
        let mut table = TableOne { groups, rows: Vec::new() };
        let row = |entry: &EntryOfCell<'_>| {
            let cells = base.cells.iter().map(|cell| &cell.by);
            Vec::from_iter(cells.map(|by| entry(shown(base, by)?, noise(base, precision, by))))
        };
        let count = |cell: &Shown, own: Option<&CellPrecision>| {
            let interval = own.map(|own| own.patients_interval);
            Ok(Entry::Count { patients: cell.patients, percent: None, interval })
        };
        table.add("", None, row(&count));
        for Measure { column, quantiles, .. } in measures {
            let mean = |cell: &Shown, own: Option<&CellPrecision>| {
                let interval = own.and_then(|own| own.of_mean(column));
                match *cell.measures.get(column).ok_or(Hidden::Few)? {
                    Measured::Shown { mean, sd, .. } => Ok(Entry::Mean { mean, sd, interval }),
                    Measured::Hidden { hidden } => Err(hidden),
                }
            };
            table.add(column, None, row(&mean));
            for (at, share) in quantiles.iter().enumerate() {
                let quantile = |cell: &Shown, own: Option<&CellPrecision>| {
                    mean(cell, own)?;
                    let found = cell.quantiles.get(column).ok_or(Hidden::Few)?[at];
                    let quantile = found.value.ok_or(found.hidden.unwrap_or(Hidden::Few))?;
                    Ok(Entry::Quantile { quantile })
                };
                table.add(column, Some(Quantile::name(*share)), row(&quantile));
            }
        }
        table
    }

    /// Between small groups, the noise alone would look like imbalance.
    fn omit_noisy_differences(&mut self) {
        const MIN_PATIENTS: u64 = 250;
        let is_large = |cell: &Entry| matches!(cell, Entry::Count { patients: MIN_PATIENTS.., .. });
        if !self.rows[0].cells.iter().all(is_large) {
            self.rows.iter_mut().for_each(|row| row.smd = None);
        }
    }

    /// Adds the rows of the last column of `crossed`, whose margins are the cells of `base`.
    fn add_categories(
        &mut self,
        base: &Table,
        (crossed, precision): (&Table, &[Option<CellPrecision>]),
    ) {
        let variable = crossed.groups.last().map_or("", String::as_str);
        let find = |group: &[Option<String>], level: Option<&String>| {
            shown(crossed, &[group, &[level.cloned()]].concat())
        };
        // Either table may rely on hiding a margin that the other one shows.
        let groups = || base.cells.iter().map(|cell| &cell.by[..]);
        let margins_agree = groups().all(|by| find(by, None).is_ok() == shown(base, by).is_ok());
        let overall = crossed.cells.iter().filter_map(|cell| match &cell.by[..] {
            [None, Some(level)] | [Some(level)] => Some(level),
            _ => None,
        });
        let levels: Vec<&String> = overall.collect();
        if levels.is_empty() || !margins_agree {
            let reason = if levels.is_empty() { Hidden::Few } else { Hidden::Total };
            return self.add(variable, None, vec![Err(reason); base.cells.len()]);
        }
        let whole = |by: &[Option<String>]| {
            let total = shown(base, by).ok()?.patients;
            let parts = levels.iter().map(|level| Some(find(by, Some(level)).ok()?.patients));
            // Percentages of a total with noise of its own would not add up to 100.
            let tolerance = 3.0 * SD * (1.0 + levels.len() as f64).sqrt();
            let is_total =
                |sum: &u64| !precision.is_empty() && sum.abs_diff(total) <= tolerance as u64;
            Some(parts.sum::<Option<u64>>().filter(is_total).unwrap_or(total))
        };
        for level in levels.iter().copied() {
            let count = |by: &[Option<String>]| {
                let patients = find(by, Some(level))?.patients;
                let total = whole(by).map(|all| all.max(patients).max(1));
                let percent =
                    total.map(|total| (1e3 * patients as f64 / total as f64).round() / 10.0);
                let own = noise(crossed, precision, &[by, &[Some(level.clone())]].concat());
                Ok(Entry::Count {
                    patients,
                    percent,
                    interval: own.map(|own| own.patients_interval),
                })
            };
            self.add(variable, Some(level.clone()), groups().map(count).collect());
        }
    }

    fn add(&mut self, variable: &str, level: Option<String>, cells: Vec<Result<Entry, Hidden>>) {
        let cells =
            cells.into_iter().map(|cell| cell.unwrap_or_else(|hidden| Entry::Hidden { hidden }));
        let cells: Vec<Entry> = cells.collect();
        let smd = match cells[..] {
            [_, first, second] => first.moments().zip(second.moments()).map(|(first, second)| {
                (100.0 * (second.0 - first.0) / f64::midpoint(first.1, second.1).sqrt()).round()
                    / 100.0
            }),
            _ => None,
        };
        let smd = smd.filter(|smd| smd.is_finite());
        self.rows.push(Row { variable: variable.to_owned(), level, cells, smd });
    }

    /// For each cell, the reason why it is hidden, if it is.
    pub(crate) fn reasons(&self) -> impl Iterator<Item = Option<Hidden>> {
        self.rows.iter().flat_map(|row| &row.cells).map(|cell| cell.hidden())
    }

    pub(crate) fn sheet(&self) -> Sheet {
        let name = |group: &Option<String>| match group.as_deref() {
            None => words("all", "全部"),
            Some("") => words("missing", "缺失"),
            Some(group) => plain(group),
        };
        let has_smd = self.rows.iter().any(|row| row.smd.is_some());
        let mut header = vec![words("Characteristic", "特征")];
        header.extend(self.groups.iter().map(name).chain(has_smd.then(|| plain("SMD"))));
        let mut sheet = Sheet::new(words("Baseline characteristics", "基线特征"), header);
        for Row { variable, level, cells, smd } in &self.rows {
            let Words { en, zh } = name(level);
            let mut row = vec![match level {
                None if variable.is_empty() => words("Patients", "患者"),
                None => plain(variable),
                Some(_) => words(format!("{variable}: {en}"), format!("{variable}：{zh}")),
            }];
            row.extend(cells.iter().map(|cell| cell.in_words()));
            row.extend(
                has_smd.then(|| plain(smd.map_or(String::new(), |smd| format!("{smd:.2}")))),
            );
            sheet.rows.push(row);
        }
        sheet.notes.push(words(
            "Mean ± SD, or patients (%); p50 is the median. Rare categories are not listed.",
            "均值 ± 标准差，或患者数（%）；p50 为中位数。患者过少的类别不列出。",
        ));
        sheet.notes.extend(self.has_intervals().then(precision::legend));
        sheet
    }

    fn has_intervals(&self) -> bool {
        self.rows.iter().flat_map(|row| &row.cells).any(|cell| cell.interval().is_some())
    }

    /// One row for each cell.
    pub(crate) fn to_csv(&self) -> String {
        let mut csv =
            String::from("variable,level,group,patients,percent,mean,sd,quantile,smd,hidden");
        let has_intervals = self.has_intervals();
        csv += if has_intervals { ",lower,upper\n" } else { "\n" };
        let name = |name: &Option<String>, absent: &str| match name.as_deref() {
            Some("") => "(missing)".to_owned(),
            name => name.unwrap_or(absent).to_owned(),
        };
        for row in &self.rows {
            let variable = if row.variable.is_empty() { "(patients)" } else { &row.variable };
            for (group, cell) in self.groups.iter().zip(&row.cells) {
                let figures = match *cell {
                    Entry::Count { patients, percent, .. } => {
                        [Some(patients as f64), percent, None, None, None]
                    }
                    Entry::Mean { mean, sd, .. } => [None, None, Some(mean), Some(sd), None],
                    Entry::Quantile { quantile } => [None, None, None, None, Some(quantile)],
                    Entry::Hidden { .. } => [None; 5],
                };
                let mut cells =
                    vec![variable.to_owned(), name(&row.level, ""), name(group, "(all)")];
                cells.extend(figures.into_iter().chain([row.smd]).map(number));
                cells.push(cell.hidden().map_or("", Hidden::name).to_owned());
                if has_intervals {
                    cells.extend(precision::fields(cell.interval()));
                }
                csv += &line(&cells);
            }
        }
        csv
    }
}

impl Entry {
    fn hidden(self) -> Option<Hidden> {
        if let Entry::Hidden { hidden } = self { Some(hidden) } else { None }
    }

    /// The mean and the variance of the variable, or of the category's indicator.
    fn moments(self) -> Option<(f64, f64)> {
        match self {
            Entry::Mean { mean, sd, .. } => Some((mean, sd * sd)),
            Entry::Count { percent, .. } => percent.map(|share| (share, share * (100.0 - share))),
            Entry::Quantile { .. } | Entry::Hidden { .. } => None,
        }
    }

    fn interval(self) -> Option<Interval> {
        match self {
            Entry::Count { interval, .. } | Entry::Mean { interval, .. } => interval,
            Entry::Quantile { .. } | Entry::Hidden { .. } => None,
        }
    }

    fn in_words(self) -> Words {
        match self {
            Entry::Count { patients, percent, interval } => {
                let share = percent.map(|share| format!(" ({share:.1} %)")).unwrap_or_default();
                let interval = interval.map(Interval::beside_count).unwrap_or_default();
                plain(format!("{patients}{share}{interval}"))
            }
            Entry::Mean { mean, sd, interval } => {
                let interval = interval.map(Interval::beside_mean).unwrap_or_default();
                plain(format!("{} ± {}{interval}", short(mean), short(sd)))
            }
            Entry::Quantile { quantile } => plain(quantile),
            Entry::Hidden { hidden } => reason_words(hidden),
        }
    }
}

/// The noise in a table's cell, if it has any.
fn noise<'a>(
    table: &Table,
    precision: &'a [Option<CellPrecision>],
    by: &[Option<String>],
) -> Option<&'a CellPrecision> {
    precision.get(table.cells.iter().position(|cell| cell.by == by)?)?.as_ref()
}

/// The figures of a table's cell, or the reason why it has none.
fn shown<'a>(table: &'a Table, by: &[Option<String>]) -> Result<&'a Shown, Hidden> {
    match &table.cells.iter().find(|cell| cell.by == by).ok_or(Hidden::Few)?.figures {
        Figures::Shown(shown) => Ok(shown),
        Figures::Hidden { hidden } => Err(*hidden),
    }
}
