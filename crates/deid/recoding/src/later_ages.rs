//! Makes a patient's later ages follow from the label of the first.
//!
//! In a dated table, a later age adds the whole years between the released dates. Adding the true
//! difference would show between which two visits the birthday lies.

use foldhash::HashMap;
use medveil_deid_core::kind::Kind;

use crate::attributes::Attribute;
use crate::bands::banding::Banding;
use crate::bands::cover::Mark;
use crate::entries::ColumnRef;
use crate::labels::ColumnLabels;
use crate::observe::NO_DAY;
use crate::problem::{Origin, RecodingProblem, frozen_origin};
use crate::solved_tables::SolvedTables;

struct Ages<'a> {
    problem: &'a RecodingProblem<'a>,
    attribute: &'a Attribute,
    banding: &'a Banding,
}

/// Rewrites the later ages of the tables, and notes the first ones for later deliveries.
pub(crate) fn follow(problem: &RecodingProblem<'_>, solved: &mut SolvedTables) {
    for attribute in &problem.attributes {
        let is_age = attribute.of_patient && attribute.kind == Some(Kind::Age);
        let Some(banding) = attribute.banding.as_ref().filter(|own| is_age && own.is_bounded)
        else {
            continue;
        };
        let ages = Ages { problem, attribute, banding };
        let origins = ages.origins();
        for &place in &attribute.columns {
            ages.rewrite(place, &origins, solved);
        }
        if let Some((labelling, position)) =
            solved.labelling.as_mut().zip(attribute.positions.first())
        {
            let known = problem.cohort.keys.iter().zip(origins);
            let known = known.filter_map(|(key, origin)| Some(((*key, *position), origin?)));
            labelling.labels.to_mut().age_origins.append(&mut known.collect());
        }
    }
}

impl Ages<'_> {
    /// Each record with an age: its row, its patient, the age in years, and its day.
    fn records(
        &self,
        (at, column): ColumnRef,
    ) -> impl Iterator<Item = (usize, usize, i32, Option<i32>)> {
        let (table, ruler) = (&self.problem.tables[at], &self.banding.ruler);
        let column = &table.columns[column];
        let ages = Vec::from_iter(
            column.values.iter().map(|text| Some(ruler.year(ruler.read(text)?) as i32)),
        );
        table.rows().filter_map(move |row| {
            let age = ages[column.codes[row] as usize]?;
            Some((row, self.problem.cohort.patient(at, row), age, table.dates.earliest(row)))
        })
    }

    /// By patient.
    fn origins(&self) -> Vec<Option<Origin>> {
        let mut firsts = vec![None; self.problem.cohort.keys.len()];
        for (_, patient, age, day) in self.attribute.columns.iter().flat_map(|at| self.records(*at))
        {
            firsts[patient] = firsts[patient].into_iter().chain([(age, day.is_none(), day)]).min();
        }
        let firsts =
            firsts.into_iter().map(|first| first.map(|(age, _, day)| [age, day.unwrap_or(NO_DAY)]));
        firsts
            .enumerate()
            .map(|(patient, first)| frozen_origin(self.problem, self.attribute, patient).or(first))
            .collect()
    }

    /// Whether undated ages tell the course of time. If they change for only a few patients, or
    /// only between exports, they mainly tell who has had a birthday.
    fn is_timeline(&self, place: ColumnRef, origins: &[Option<Origin>]) -> bool {
        let mut has_aged = vec![false; origins.len()];
        for (_, patient, age, _) in self.records(place) {
            has_aged[patient] |= origins[patient].is_some_and(|[first, _]| first != age);
        }
        let are_many = 5 * has_aged.iter().filter(|own| **own).count() >= origins.len();
        self.attribute.varies && (are_many || self.attribute.is_needed)
    }

    /// The number of rows that still have the first age a year later. Many show that the dates are
    /// coarse, such as years alone, and adding to the other rows would then tell the birthdays.
    fn stalled_rows(&self, place: ColumnRef, origins: &[Option<Origin>]) -> usize {
        let top = self.problem.settings.top_age.unwrap_or(i64::MAX);
        self.records(place)
            .filter(|(_, patient, age, day)| {
                let (Some([first_age, first_day]), Some(day)) = (origins[*patient], day) else {
                    return false;
                };
                *age == first_age
                    && i64::from(*age) < top
                    && first_day != NO_DAY
                    && day - first_day >= 365
            })
            .count()
    }

    /// The rows with another age than the first, each with the years to add if its date tells them.
    fn later_rows(
        &self,
        place: ColumnRef,
        origins: &[Option<Origin>],
    ) -> Vec<(usize, Option<i32>)> {
        let adds_difference = !self.problem.has_dates && self.is_timeline(place, origins);
        let top = self.banding.top.as_ref().map(|(top, _)| self.banding.ruler.year(*top) as i32);
        let mut rows = Vec::new();
        for (row, patient, age, day) in self.records(place) {
            // The oldest must age like the others of their class, or they would stand out.
            let is_later =
                |first: &Origin| first[0] != age || Some(age) == top && self.attribute.varies;
            let Some([first_age, first_day]) = origins[patient].filter(is_later) else {
                continue;
            };
            let days = day.filter(|_| first_day != NO_DAY).map(|day| day - first_day);
            let years = days.map(|days| (4 * days + 3).div_euclid(DAYS_IN_FOUR_YEARS));
            let years =
                years.filter(|years| Some(age) == top || years.abs_diff(age - first_age) <= 1);
            rows.push((row, if adds_difference { Some(age - first_age) } else { years }));
        }
        rows
    }

    fn rewrite(&self, place: ColumnRef, origins: &[Option<Origin>], solved: &mut SolvedTables) {
        let file = &self.problem.tables[place.0].file;
        let Some(table) = solved.tables.get_mut(file) else { return };
        let column = &self.problem.tables[place.0].columns[place.1];
        let rows = self.later_rows(place, origins);
        let labels = table.labels.columns.iter_mut().find(|labels| labels.at == column.at);
        let figures = table.figures.columns.iter_mut().find(|own| own.column == column.name);
        let Some((labels, figures)) = labels.zip(figures).filter(|_| !rows.is_empty()) else {
            return;
        };

        // If the dates are not those of the ages, all rows keep the first age.
        let undated = rows.iter().filter(|(_, years)| years.is_none()).count();
        let follows = self.problem.settings.has_one_class()
            && 10 * (undated + self.stalled_rows(place, origins)) <= rows.len();
        figures.hierarchy = if follows { "age-band-then-years" } else { "first-age-band" }.into();
        let mut codes = HashMap::default();
        for (row, years) in rows.into_iter().filter(|_| follows) {
            let first =
                labels.texts.get(labels.codes[row] as usize).map_or(column.text(row), |own| own);
            let Some(step) =
                self.banding.ruler.read(first).filter(|_| column.filler.as_deref() != Some(first))
            else {
                continue;
            };

            let code = *codes.entry((first.to_owned(), years)).or_insert_with_key(|(first, _)| {
                let later = years.and_then(|years| self.later(step, years));
                labels.add_later_age(
                    first,
                    later.or_else(|| column.filler.clone()).unwrap_or_default(),
                )
            });
            labels.codes[row] = code;
        }

        let first = solved.traits.iter().find(|own| own.file == *file && own.column == column.name);
        if let Some(first) = first.filter(|_| follows) {
            let ages = codes.iter().filter_map(|((first, years), code)| {
                Some((first.as_str(), (*years)?, labels.texts[*code as usize].as_str()))
            });
            let later = first.of_later_ages(ages, &self.banding.ruler);
            solved.traits.push(later);
        }
        if let Some(labelling) = &mut solved.labelling
            && codes.keys().any(|(_, years)| *years > Some(0))
        {
            labelling.outdated.remove(&column.name);
        }
    }

    fn later(&self, first: Mark, years: i32) -> Option<String> {
        // Nobody ages into the class of the oldest, which may be false of them.
        let ruler = &self.banding.ruler;
        let top = self.problem.settings.top_age;
        let highest = top.map_or(Mark::MAX, |top| first.max(ruler.start(top) - 1));
        self.banding.write((first + ruler.start(years.into())).min(highest).max(0))
    }
}

impl ColumnLabels {
    fn add_later_age(&mut self, first: &str, later: String) -> u32 {
        let code = self.texts.len() as u32;
        self.texts.push(later);
        self.first_ages.insert(code, first.to_owned());
        code
    }
}

const DAYS_IN_FOUR_YEARS: i32 = 1461;
