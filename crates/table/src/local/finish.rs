//! Labels the cells of one table, and checks the classes that the table shows by itself.
//!
//! A table may hold only a few patients of a class: five have a diagnosis, and two got a drug for
//! it. Such cells are suppressed in that table, so that each file also meets the models alone.

use foldhash::{HashMap, HashSet};
use medveil_anonymity::fingerprint::both;
use medveil_anonymity::partition::{NONE, Requirement, Units};
use medveil_deid_core::assess::SUPPRESSED;
use medveil_deid_core::cell::is_missing;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::model::ModelKind;
use medveil_deid_core::plan::LOCAL;
use medveil_deid_core::search::{Comparison, Searched, SearchedColumn, SearchedModel};

use super::attributes::Attribute;
use super::companions::family;
use super::labels::{ColumnLabels, Labels, UNCHANGED};
use super::lists::is_list;
use super::observe::{Observations, Observed, Role};
use super::scale::Form;
use super::solve::{Problem, Recoded, Solution};

/// The released cells of a column.
struct Column<'a> {
    observed: &'a Observed,
    /// `None` for a column that repeats another.
    attribute: Option<&'a Attribute>,
    /// Whether the table's classes are formed by it.
    is_key: bool,
    /// The observed values, then the other labels.
    texts: Vec<&'a str>,
    index: HashMap<&'a str, u32>,
    /// The text and the loss of each record.
    cells: Vec<(u32, f32)>,
    /// The records whose value must not even be counted, in ascending order.
    omitted: Vec<u32>,
}

struct Table<'a> {
    problem: &'a Problem<'a>,
    requirement: &'a Requirement,
    at: usize,
    observed: &'a Observations,
    /// The released records, sorted by person.
    rows: Vec<u32>,
}

/// The result for one table.
pub(super) struct Finished {
    pub(super) labels: Labels,
    pub(super) figures: Searched,
    /// The factor by which classes should grow to hide the table's dates.
    pub(super) growth: f64,
}

/// Finishes table number `at`.
pub(super) fn table(
    problem: &Problem<'_>,
    requirement: &Requirement,
    solution: &Solution,
    at: usize,
) -> Finished {
    let observed = &problem.tables[at];
    let mut rows: Vec<u32> = observed.rows().map(|row| row as u32).collect();
    rows.sort_by_key(|row| problem.cohort.events[at][*row as usize]);
    let mut table = Table { problem, requirement, at, observed, rows };
    let mut columns = Vec::new();
    for (attribute, recoded) in problem.attributes.iter().zip(&solution.recoded) {
        let own = attribute.columns.iter().filter(|(table, _)| *table == at);
        for (rank, (_, column)) in own.enumerate() {
            let mut column = table.labelled(&observed.columns[*column], attribute, recoded);
            if rank > 0 {
                column.clear_omitted();
            }
            let is_key = rank == 0 && column.observed.role != Role::Stay;
            columns.push(Column { is_key, ..column });
        }
    }
    let omitted = table.omit_rows(&columns);
    let classes = table.enforce(&mut columns);
    let same_person = |a: &u32, b: &u32| {
        table.person(table.rows[*a as usize]) == table.person(table.rows[*b as usize])
    };
    let sizes: Vec<usize> =
        classes.iter().map(|class| class.chunk_by(same_person).count()).collect();
    let growth = table.growth(&classes);
    for (column, leader) in observed.columns.iter().zip(&problem.leaders[at]) {
        let leader = leader.map(|leader| observed.columns[leader].at);
        if let Some(leader) = columns.iter().find(|other| Some(other.observed.at) == leader) {
            columns.push(table.companion(column, leader, solution));
        }
    }
    columns.sort_by_key(|column| column.observed.at);

    let mut figures: Vec<_> = columns.iter().map(|column| column.figures(observed)).collect();
    for header in observed.headers.iter().filter(|header| header.is_date && growth.is_none()) {
        let (column, hierarchy) = (header.name.clone(), "dates-removed".to_owned());
        figures.retain(|figure| figure.column != column);
        figures.push(SearchedColumn {
            column,
            hierarchy,
            level: 1,
            highest: 1,
            values: 0,
            labels: 0,
            loss: 1.0,
        });
    }
    let models =
        problem.settings.texts.iter().zip(&problem.settings.models).map(|(text, model)| {
            let achieved = sizes.iter().min().and_then(|smallest| match model.kind {
                ModelKind::K(_) => Some(*smallest as f64),
                ModelKind::MaxRisk(_) => Some(1.0 / *smallest as f64),
                _ => None,
            });
            SearchedModel { model: text.clone(), achieved, violating: 0 }
        });
    let searched = Searched {
        metric: LOCAL.to_owned(),
        score: figures.iter().map(|column| column.loss).sum::<f64>() / figures.len().max(1) as f64,
        suppressed: omitted.len() as u64,
        allowed: omitted.len() as u64,
        classes: sizes.len() as u64,
        columns: figures,
        models: models.collect(),
        without_attribute: Vec::new(),
        comparison: Comparison::default(),
    };
    let keys = columns.iter().filter(|column| column.is_key).map(|column| column.observed.at);
    let labels = Labels {
        quasi_identifiers: keys.collect(),
        removes_dates: growth.is_none(),
        omitted,
        columns: columns.into_iter().filter_map(Column::into_labels).collect(),
    };
    Finished { labels, figures: searched, growth: growth.unwrap_or(1.0) }
}

impl<'a> Table<'a> {
    fn event(&self, row: usize) -> u32 {
        self.problem.cohort.events[self.at][row]
    }

    fn person(&self, row: u32) -> u32 {
        self.problem.cohort.person_of_event(self.event(row as usize))
    }

    fn labelled(
        &self,
        observed: &'a Observed,
        attribute: &'a Attribute,
        recoded: &'a Recoded,
    ) -> Column<'a> {
        let (mut column, nodes) =
            (Column::new(observed, Some(attribute)), attribute.scale.nodes(observed));
        let mut texts = vec![NONE; recoded.labels.len()];
        for row in self.observed.rows() {
            let node = nodes[observed.codes[row] as usize];
            let item = if attribute.of_patient {
                Some(self.problem.cohort.patient(self.at, row))
            } else {
                attribute.items_of(self.event(row)).find(|item| attribute.items[*item] == node)
            };
            let label = item.map_or(0, |item| recoded.items[item] as usize);
            if label == 0 && attribute.scale.is_missing(node) {
                continue;
            }
            if label == 0 && !attribute.of_patient && node != attribute.main(self.event(row)) {
                column.omitted.push(row as u32);
            }
            let (text, loss) = &recoded.labels[label];
            if texts[label] == NONE {
                texts[label] = column.code(text);
            }
            column.cells[row] = (texts[label], *loss as f32);
        }
        column
    }

    /// Takes the omitted entries out of a list of diagnoses or procedures, and returns their rows.
    fn omit_rows(&mut self, columns: &[Column<'_>]) -> Vec<u32> {
        let mut coded = columns.iter().filter(|column| {
            matches!(family(column.observed), Some(Kind::Diagnosis | Kind::Procedure))
        });
        let (Some(column), None) = (coded.next(), coded.next()) else { return Vec::new() };
        let visits = self.rows.chunk_by(|a, b| self.event(*a as usize) == self.event(*b as usize));
        if !self.observed.may_omit
            || column.omitted.len() == self.rows.len()
            || !is_list(column.observed, visits)
        {
            return Vec::new();
        }
        self.rows.retain(|row| column.omitted.binary_search(row).is_err());
        column.omitted.clone()
    }

    /// Suppresses cells until every class of the table is acceptable: first those of events, then
    /// those of patients. Returns the classes.
    fn enforce(&self, columns: &mut [Column<'_>]) -> Vec<Vec<u32>> {
        let sensitive = self.problem.protected.iter().map(|column| {
            let is_here = column.table == self.at;
            let code = |row: &u32| if is_here { column.codes[*row as usize] } else { NONE };
            self.rows.iter().map(code).collect()
        });
        let persons: Vec<u32> = self.rows.iter().map(|row| self.person(*row)).collect();
        let units = Units::new(persons, sensitive.collect());
        let accepts = |class: &Vec<u32>| self.requirement.accepts(&units, class);
        let mut classes = self.classes(columns);
        for with_patients in [false, true] {
            if classes.iter().all(accepts) {
                break;
            }
            let (mut good, bad): (Vec<_>, Vec<_>) = classes.into_iter().partition(accepts);
            let mut hidden = bad.concat();
            hidden.sort_unstable();
            good.sort_by_key(|class| std::cmp::Reverse(class.len()));
            while with_patients && !accepts(&hidden) {
                let Some(smallest) = good.pop() else { break };
                hidden.extend(smallest);
                hidden.sort_unstable();
            }
            let is_blank = with_patients && !accepts(&hidden);
            for column in columns.iter_mut().filter(|column| column.is_key) {
                let attribute = column.attribute.filter(|a| with_patients || !a.of_patient);
                let rows = hidden.iter().map(|at| self.rows[*at as usize] as usize);
                if let Some(attribute) = attribute {
                    let has_gap = rows.clone().any(|row| column.observed.text(row).is_empty());
                    let code = column.code(if has_gap { "" } else { attribute.scale.suppressed() });
                    rows.for_each(|row| column.cells[row] = (code, 1.0));
                }
                // A table of too few patients now shows nothing that a recipient could match.
                column.is_key = !is_blank;
            }
            classes = self.classes(columns);
        }
        classes
    }

    /// The factor by which classes should grow to hide the dates; `None` if no size would.
    fn growth(&self, classes: &[Vec<u32>]) -> Option<f64> {
        let dates = &self.observed.dates;
        let Some(limit) = self.problem.settings.privacy.max_risk.filter(|_| !dates.days.is_empty())
        else {
            return Some(1.0);
        };
        let record = |row: u32, class: u64| (row, self.person(row), class);
        let records = (0..).zip(classes).flat_map(|(number, class)| {
            class.iter().map(move |at| record(self.rows[*at as usize], number))
        });
        let excess = dates.excess(records, limit);
        if !classes.is_empty() && excess.guess.max(excess.certain) <= 1.0 {
            return Some(1.0);
        }
        let least = dates.excess(self.rows.iter().map(|row| record(*row, 0)), limit);
        // Certain finds fall much faster than classes grow. Outliers in time remain in any class.
        let certain = (excess.certain / (4.0 * least.certain).max(1.0)).sqrt().sqrt();
        (least.guess <= 1.0).then_some(excess.guess.max(certain))
    }

    /// The records with equal labels, as indices of `rows`.
    fn classes(&self, columns: &[Column<'_>]) -> Vec<Vec<u32>> {
        let keys: Vec<&Column<'_>> = columns.iter().filter(|column| column.is_key).collect();
        let (mut numbers, mut classes) = (HashMap::default(), Vec::<Vec<u32>>::new());
        for (at, row) in (0..).zip(&self.rows).filter(|_| !keys.is_empty()) {
            let codes = keys.iter().map(|column| u64::from(column.cells[*row as usize].0) + 1);
            let number = *numbers.entry(codes.fold(1, both)).or_insert(classes.len());
            classes.resize_with(classes.len().max(number + 1), Vec::new);
            classes[number].push(at);
        }
        classes
    }

    /// A name is shown only where its code is. If the code has several names, k persons of the
    /// class must share this one.
    fn companion(
        &self,
        observed: &'a Observed,
        leader: &Column<'a>,
        solution: &Solution,
    ) -> Column<'a> {
        let mut column = Column::new(observed, None);
        let pair = |row: usize| (leader.observed.codes[row], observed.codes[row]);
        let mut names = vec![0_u32; leader.observed.values.len()];
        let pairs: HashSet<(u32, u32)> = self.observed.rows().map(pair).collect();
        pairs.iter().for_each(|(code, _)| names[*code as usize] += 1);
        let key = |row: usize| (solution.classes[self.event(row) as usize], pair(row));
        let is_shown = |row: usize| leader.cells[row].0 == pair(row).0;
        let mut persons = HashMap::default();
        for row in self.rows.iter().filter(|row| is_shown(**row as usize)) {
            let (last, count) = persons.entry(key(*row as usize)).or_insert((NONE, 0));
            *count += usize::from(std::mem::replace(last, self.person(*row)) != *last);
        }
        let missing: Vec<bool> = observed.values.iter().map(|value| is_missing(value)).collect();
        for row in self.observed.rows().filter(|row| !missing[pair(*row).1 as usize]) {
            let (label, loss) = leader.cells[row];
            // A value such as `E11` may also be the label of its class.
            let is_safe = is_shown(row)
                && loss == 0.0
                && (names[label as usize] == 1 || persons[&key(row)].1 >= self.requirement.k());
            if !is_safe {
                let text = leader.texts[label as usize];
                let text = if observed.filler.is_some() { SUPPRESSED } else { text };
                column.cells[row] = (column.code(text), loss);
            }
        }
        column
    }
}

impl<'a> Column<'a> {
    fn new(observed: &'a Observed, attribute: Option<&'a Attribute>) -> Column<'a> {
        let texts: Vec<&str> = observed.values.iter().map(String::as_str).collect();
        let index = texts.iter().copied().zip(0..).collect();
        let cells = observed.codes.iter().map(|code| (*code, 0.0)).collect();
        Column { observed, attribute, is_key: false, texts, index, cells, omitted: Vec::new() }
    }

    fn code(&mut self, text: &'a str) -> u32 {
        let is_hidden = text.is_empty() || text == SUPPRESSED;
        let text = self.observed.filler.as_deref().filter(|_| is_hidden).unwrap_or(text);
        *self.index.entry(text).or_insert_with(|| {
            self.texts.push(text);
            self.texts.len() as u32 - 1
        })
    }

    fn clear_omitted(&mut self) {
        for row in std::mem::take(&mut self.omitted) {
            self.cells[row as usize].0 = self.code("");
        }
    }

    fn is_changed(&self) -> bool {
        self.cells.iter().zip(&self.observed.codes).any(|(cell, code)| cell.0 != *code)
    }

    fn method(&self) -> &'static str {
        let Some(attribute) = self.attribute else { return "follows" };
        let is_first =
            attribute.of_patient && attribute.varies && attribute.kind == Some(Kind::Age);
        match attribute.scale.form {
            _ if self.observed.role == Role::Stay => "stay",
            Form::Band if is_first => "first-age-range",
            Form::Band => "range",
            Form::Category(hierarchy) => hierarchy,
            _ if is_first => "first-age-mean",
            _ => "mean",
        }
    }

    fn figures(&self, table: &Observations) -> SearchedColumn {
        let filled = table.rows().filter(|row| !self.observed.text(*row).is_empty());
        let loss: f64 = filled.clone().map(|row| f64::from(self.cells[row].1)).sum();
        let mut used = vec![false; self.texts.len()];
        table.rows().for_each(|row| used[self.cells[row].0 as usize] = true);
        SearchedColumn {
            column: self.observed.name.clone(),
            hierarchy: self.method().to_owned(),
            level: self.is_changed().into(),
            highest: 1,
            values: self.observed.values.len() as u64,
            labels: used.iter().filter(|used| **used).count() as u64,
            // An exact figure would tell about the hidden values.
            loss: (100.0 * loss / filled.count().max(1) as f64).round() / 100.0,
        }
    }

    fn into_labels(self) -> Option<ColumnLabels> {
        let is_stay = self.observed.role == Role::Stay;
        let cells = self.cells.iter().zip(&self.observed.codes);
        let label = |(cell, code): (&(u32, f32), &u32)| {
            if cell.0 == *code && !(is_stay && cell.1 > 0.0) { UNCHANGED } else { cell.0 }
        };
        let labels = &self.texts[self.observed.values.len()..];
        self.is_changed().then(|| ColumnLabels {
            at: self.observed.at,
            is_stay,
            keeps_type: self.attribute.is_some_and(|attribute| attribute.scale.keeps_type())
                || labels.iter().all(|label| Some(*label) == self.observed.filler.as_deref()),
            texts: self.texts.iter().map(|text| (*text).to_owned()).collect(),
            codes: cells.map(label).collect(),
        })
    }
}
