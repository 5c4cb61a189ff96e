//! The cells that a model or a survival curve implies.

use medveil_deid_core::utility::Lifetime;

use super::codes::{self, Codes, Marks, SOLVED};
use super::{Entries, Implied, Plan, Source};
use crate::observations::{Names, Observations};
use crate::people::{People, Share};
use crate::question::{Kind, Question};
use crate::rules::Rules;
use crate::survival;

/// A division of the observations into groups, and what the model tells about each.
struct Margin {
    by: Grouping,
    /// A second division within each group, and the number of its groups.
    within: Option<(Grouping, usize)>,
    groups: usize,
    tells: Figure,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Grouping {
    All,
    /// The column with this index among the [`Names`].
    Column(usize),
    /// The numeric predictor with this index, which has two values.
    Indicator(usize),
}

#[derive(Clone, Copy)]
enum Figure {
    /// The patients with each of this many outcomes. With one, it is the size of the group.
    Counts(usize),
    /// The sum of the outcome.
    Sum,
}

impl Implied {
    /// The cells of a model, still uncounted. `codes` follow from [`Observations::marks`].
    pub(crate) fn of_model(
        question: &Question,
        names: &Names,
        codes: Vec<Codes>,
        lives: &[Lifetime],
        rules: Rules,
    ) -> Implied {
        let points = survival::points(lives, rules);
        let steps = points.iter().enumerate().filter_map(|(at, (_, step))| Some((at, (*step)?)));
        let plan = Plan {
            codes,
            points: points.iter().map(|(point, _)| *point).collect(),
            steps: steps.collect(),
            ..Plan::default()
        };

        let (mut sources, mut scores) = (Vec::new(), Vec::new());
        for margin in plan.margins(question, names) {
            let cells = Vec::from_iter(sources.len()..sources.len() + margin.length());
            let source = if margin.within.is_some() { Source::Crossing } else { Source::Model };
            sources.extend(cells.iter().map(|_| source));
            if let Figure::Counts(outcomes) = margin.tells
                && outcomes > SOLVED
            {
                scores.push(cells.chunks(outcomes).map(<[usize]>::to_vec).collect());
            }
        }
        sources.extend((0..plan.points.len()).map(Source::Point));
        sources.extend(plan.steps.iter().map(|(point, _)| Source::Point(*point)));
        Implied { plan, sources, scores, ..Implied::default() }
    }
}

impl Plan {
    pub(crate) fn model_length(&self, question: &Question, names: &Names) -> usize {
        let margins: usize = self.margins(question, names).iter().map(Margin::length).sum();
        margins + self.points.len() + self.steps.len()
    }

    /// One hospital's patients in each cell of a model.
    pub(crate) fn model_cells(
        &self,
        question: &Question,
        names: &Names,
        data: &Observations,
    ) -> Entries {
        let mut entries = Entries::new();
        for margin in self.margins(question, names) {
            let mut groups = self.groups(margin.by, names, data);
            if let Some((by, parts)) = margin.within {
                for (group, part) in groups.iter_mut().zip(self.groups(by, names, data)) {
                    *group = *group * parts + part;
                }
            }
            let observations = groups.into_iter().zip(&data.outcomes);
            let (name, cells) = match margin.tells {
                Figure::Counts(outcomes) => {
                    let places = observations.map(|(group, outcome)| {
                        let index = self.outcome_index(question, *outcome).min(outcomes - 1);
                        (group * outcomes + index, Share::RECORD)
                    });
                    ("", fill(data, vec![data.empty_cell(); margin.length()], places))
                }
                Figure::Sum => {
                    let (name, key) = (data.outcome_name(), &data.selection.share_key);
                    let places =
                        observations.map(|(group, outcome)| (group, key.amount(*outcome, None)));
                    (name, fill(data, vec![People::of_amounts(name); margin.length()], places))
                }
            };
            entries.extend(cells.into_iter().map(|people| (name.to_owned(), people)));
        }
        let curves = self.events(names, data).into_iter().chain(self.at_risk(names, data));
        entries.extend(curves.map(|people| (String::new(), people)));
        entries
    }

    fn margins(&self, question: &Question, names: &Names) -> Vec<Margin> {
        let mut groupings = vec![(Grouping::All, 1)];
        groupings.extend((0..names.len()).map(|at| (Grouping::Column(at), names[at].len())));
        match question.kind {
            // A hazard ratio gives no count.
            Kind::Survival => groupings.truncate(1 + question.by.len()),
            Kind::Regression | Kind::Learning => {
                let predictors = self.codes.iter().skip(1).enumerate();
                let indicators = predictors.filter(|(_, codes)| codes.count() == 2);
                groupings.extend(indicators.map(|(at, _)| (Grouping::Indicator(at), 2)));
            }
            Kind::Table => groupings.clear(),
        }

        let is_amount = !question.is_yes_or_no();
        let outcomes = if is_amount { self.codes.first().map_or(0, Codes::count) } else { 2 };
        let mut margins = Vec::new();
        for &(by, groups) in &groupings {
            // The census has the sizes of the columns' groups, and the sum over all. A group's mean
            // alone does not count three outcomes, but it does once a table has shown one of them.
            let figures = [
                (Figure::Counts(1), matches!(by, Grouping::Indicator(_))),
                (Figure::Counts(outcomes), outcomes > 0),
                (Figure::Sum, is_amount && by != Grouping::All),
            ];
            let told = figures.into_iter().filter(|(_, is_told)| *is_told);
            margins.extend(told.map(|(tells, _)| Margin { by, within: None, groups, tells }));
        }

        // With just two predictors, each standard error is an equation in their cross table.
        if let [_, (by, rows), (other, columns)] = groupings[..]
            && question.kind == Kind::Regression
            && question.predictors.len() == 2
            && !question.has_hospital_intercepts()
            && rows.saturating_sub(1) * columns.saturating_sub(1) < rows + columns
        {
            let within = Some((other, columns));
            margins.push(Margin { by, within, groups: rows * columns, tells: Figure::Counts(1) });
        }
        margins
    }

    /// The group of each observation.
    fn groups(&self, by: Grouping, names: &Names, data: &Observations) -> Vec<usize> {
        match by {
            Grouping::All => vec![0; data.outcomes.len()],
            Grouping::Column(column) => data.places(column, names).collect(),
            Grouping::Indicator(at) => {
                let Some((values, labels)) = data.measured.get(at) else { return Vec::new() };
                labels
                    .iter()
                    .map(|label| self.codes[1 + at].index(values[*label as usize]))
                    .collect()
            }
        }
    }

    fn outcome_index(&self, question: &Question, outcome: f64) -> usize {
        match self.codes.first() {
            Some(codes) if !question.is_yes_or_no() => codes.index(outcome),
            _ => usize::from(outcome == 1.0),
        }
    }

    /// For each single step of a curve, the patients at risk. Its height and variance count them.
    fn at_risk(&self, names: &Names, data: &Observations) -> Vec<People> {
        let (lives, mut cells) = (data.lives(names), Vec::new());
        for (point, time) in &self.steps {
            let group = self.points.get(*point).map(|(group, _)| *group);
            let mut people = People { cuts_own_answer: true, ..data.empty_cell() };
            for (life, (patient, _)) in lives.iter().zip(&data.selection.records) {
                if Some(life.group) == group && life.time >= *time {
                    data.selection.add(&mut people, *patient, Share::RECORD);
                }
            }
            cells.push(people);
        }
        cells
    }

    /// For each point of a curve, the patients of its group who have had the event by then.
    fn events(&self, names: &Names, data: &Observations) -> Vec<People> {
        let (lives, mut cells) = (data.lives(names), Vec::new());
        for curve in self.points.chunk_by(|one, other| one.0 == other.0) {
            let patients = lives.iter().zip(&data.selection.records);
            let mut later =
                Vec::from_iter(patients.filter(|(life, _)| life.event && life.group == curve[0].0));
            later.sort_unstable_by(|one, other| other.0.time.total_cmp(&one.0.time));
            let mut so_far = data.empty_cell();
            for (_, time) in curve {
                while let Some((_, (patient, _))) = later.pop_if(|(life, _)| life.time <= *time) {
                    data.selection.add(&mut so_far, *patient, Share::RECORD);
                }
                cells.push(so_far.clone());
            }
        }
        cells
    }
}

impl Margin {
    fn length(&self) -> usize {
        match self.tells {
            Figure::Counts(outcomes) => self.groups * outcomes,
            Figure::Sum => self.groups,
        }
    }
}

impl Observations {
    /// The marks of the outcome, then of each numeric predictor.
    pub(crate) fn marks(&self) -> Vec<Marks> {
        let mut marks = vec![codes::marks(self.outcomes.iter().copied())];
        for (values, labels) in &self.measured {
            marks.push(codes::marks(labels.iter().map(|label| values[*label as usize])));
        }
        marks
    }
}

/// Adds the patients to empty cells, given the cell and the share of each observation.
fn fill(
    data: &Observations,
    mut cells: Vec<People>,
    mut places: impl Iterator<Item = (usize, Share)>,
) -> Vec<People> {
    let mut own = Vec::new();
    for records in data.selection.by_patient() {
        own.clear();
        own.extend(places.by_ref().take(records.len()));
        own.sort_unstable_by_key(|(cell, _)| *cell);
        for same in own.chunk_by(|one, other| one.0 == other.0) {
            let share = same.iter().fold(Share::default(), |sum, (_, share)| sum.and(*share));
            data.selection.add(&mut cells[same[0].0], records[0].0, share);
        }
    }
    cells
}
