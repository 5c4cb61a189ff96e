//! Ages whose unit stands in another column. Later stages see them in years.

use std::borrow::Cow;
use std::collections::BTreeMap;

use medveil_identifiers::cell;
use medveil_identifiers::kind::Kind;

use super::Notation;
use super::shape::Row;
use crate::model::Table;
use crate::text::{self, units_per_year};

/// How a stage needs the ages that have a unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AgeReading {
    /// As the file has them, for a person to see.
    AsWritten,
    /// In years with a fraction. An age that the plan keeps is released with its own unit.
    Exact,
    /// In completed years, and released so. A unit would tell the members of a class apart.
    WholeYears,
}

/// The ages that share one column of units.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct AgesWithUnit {
    unit: usize,
    ages: Vec<usize>,
    codes: Vec<(String, String)>,
    /// How the source writes the unit "years".
    years: String,
    is_whole: bool,
}

impl AgesWithUnit {
    pub(super) fn all(table: &Table, reading: AgeReading) -> Vec<AgesWithUnit> {
        let mut by_unit: BTreeMap<usize, AgesWithUnit> = BTreeMap::new();
        for (at, column) in table.columns.iter().enumerate() {
            if let Some(Notation::Units(codes)) = &column.notation
                && column.kind == Some(Kind::Age)
                && reading != AgeReading::AsWritten
                && let Some(unit) = column.unit.as_ref().and_then(|unit| table.position(unit))
            {
                let years = codes.iter().find(|(_, unit)| units_per_year(unit) == Some(1.0));
                let step = by_unit.entry(unit).or_insert_with(|| AgesWithUnit {
                    unit,
                    ages: Vec::new(),
                    codes: codes.clone(),
                    years: years.map_or(YEARS, |(code, _)| code).to_owned(),
                    // Without their unit, 28 days would pass for 28 years.
                    is_whole: reading == AgeReading::WholeYears || table.columns[unit].remove,
                });
                step.ages.push(at);
            }
        }
        by_unit.into_values().collect()
    }

    pub(super) fn columns(&self) -> Vec<usize> {
        [&[self.unit], &self.ages[..]].concat()
    }

    pub(super) fn read(&self, row: &mut Row<'_>) {
        for at in &self.ages {
            row.set(*at, self.in_years(&row.cells, *at));
        }
        row.set(self.unit, YEARS);
    }

    pub(super) fn write<'a>(&self, source: &[Cow<'a, str>], out: &mut [Cow<'a, str>]) {
        let has_unit = out[self.unit] == YEARS;
        let is_kept = self.ages.iter().all(|at| out[*at] == self.in_years(source, *at));
        if is_kept && has_unit && !self.is_whole {
            for at in self.ages.iter().chain([&self.unit]) {
                out[*at] = source[*at].clone();
            }
        } else if has_unit {
            let has_age = self.ages.iter().any(|at| !out[*at].is_empty());
            out[self.unit] = if has_age { self.years.clone().into() } else { "".into() };
        }
    }

    /// An age without a unit is in years. One with an unknown unit becomes a text that actions on
    /// ages refuse and count.
    fn in_years(&self, cells: &[Cow<'_, str>], at: usize) -> String {
        let code = cell::identity(&cells[self.unit]);
        let age = cell::text(&cells[at]);
        let listed = self.codes.iter().find(|(own, _)| cell::identity(own) == code);
        let per_year = units_per_year(listed.map_or(&code, |(_, unit)| unit));
        if per_year == Some(1.0) || cell::is_missing(&code) || cell::is_missing(&age) {
            return cells[at].to_string();
        }
        match text::number(&age.replace(',', ".")).zip(per_year) {
            Some((age, per_year)) if self.is_whole => (age.abs() / per_year).floor().to_string(),
            Some((age, per_year)) => format!("{:.4}", age.abs() / per_year),
            None if per_year.is_some() && !self.is_whole => cells[at].to_string(),
            None => "unknown unit".to_owned(),
        }
    }
}

const YEARS: &str = "years";
