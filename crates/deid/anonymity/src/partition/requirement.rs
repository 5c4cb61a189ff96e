//! The privacy models that every class must meet.

use std::collections::BTreeMap;

use super::{NONE, Units};
use crate::model::{Histogram, Model, ModelKind, SensitiveCriterion, TableCriterion};
use crate::search::{ProblemError, Sensitive, prepare_criterion};
use crate::threshold::cell_size;

/// A least number of persons, and limits on the sensitive values of a class.
pub struct Requirement {
    k: usize,
    sensitive: Vec<Protected>,
}

struct Protected {
    criteria: Vec<Box<dyn SensitiveCriterion>>,
    /// The number of persons with each code.
    table: Vec<u64>,
    persons: u64,
    /// The code for "not known".
    unknown: Option<u32>,
}

impl Requirement {
    /// Classes of at least `k` persons.
    pub fn new(k: usize) -> Requirement {
        Requirement { k: k.max(1), sensitive: Vec::new() }
    }

    /// The class size that guarantees all of `models` that concern sizes.
    pub fn class_size(models: &[Model]) -> usize {
        let size = |model: &Model| match &model.kind {
            ModelKind::K(k) => *k,
            ModelKind::MaxRisk(risk) => cell_size(*risk),
            ModelKind::AverageRisk(risk) => cell_size(risk.limit()),
            ModelKind::PopulationUniques(_) => 2,
            _ => 1,
        };
        models.iter().map(size).max().unwrap_or(1).min(u32::MAX.into()) as usize
    }

    /// Adds a sensitive attribute under those of `models` that concern it. `table` has the number
    /// of persons with each code, and `unknown` is the code for "not known".
    ///
    /// # Errors
    /// A model needs a hierarchy that the attribute lacks.
    pub fn protect(
        &mut self,
        models: &[Model],
        attribute: &Sensitive,
        table: Vec<u64>,
        unknown: Option<u32>,
    ) -> Result<(), ProblemError> {
        let concerns = |model: &&Model| {
            model.is_sensitive() && model.attribute.as_ref().is_none_or(|a| *a == attribute.name)
        };
        let criteria = models.iter().filter(concerns).map(|m| prepare_criterion(m, attribute));
        let criteria = criteria.collect::<Result<_, _>>()?;
        self.sensitive.push(Protected { criteria, persons: table.iter().sum(), table, unknown });
        Ok(())
    }

    /// The least number of persons in a class.
    pub fn k(&self) -> usize {
        self.k
    }

    /// Whether a class may be released. Its units must be ascending.
    pub fn accepts(&self, units: &Units<'_>, class: &[u32]) -> bool {
        let mut sensitive = self.sensitive.iter().zip(&units.sensitive);
        self.missing_persons(units, class) == 0
            && sensitive.all(|(protected, codes)| protected.holds(units, codes, class))
    }

    /// The number of persons that a class lacks.
    pub(super) fn missing_persons(&self, units: &Units<'_>, class: &[u32]) -> usize {
        let counts = |own: &&[u32]| units.persons[own[0] as usize] != NONE;
        self.k - by_person(units, class).filter(counts).take(self.k).count()
    }
}

impl Protected {
    /// A person with several values counts once, by the rarest.
    fn holds(&self, units: &Units<'_>, codes: &[u32], class: &[u32]) -> bool {
        let mut counts: BTreeMap<u32, u32> = BTreeMap::new();
        for own in by_person(units, class) {
            let own = own.iter().map(|unit| codes[*unit as usize]).filter(|code| *code != NONE);
            if let Some(code) = own.min_by_key(|code| (self.table[*code as usize], *code)) {
                *counts.entry(code).or_default() += 1;
            }
        }
        counts.is_empty()
            || self.criteria.iter().all(|criterion| {
                let skip = self.unknown.filter(|_| criterion.counts_values() && counts.len() > 1);
                let counts = counts.iter().map(|(code, count)| (*code, *count));
                let class: Vec<_> = counts.filter(|(code, _)| Some(*code) != skip).collect();
                criterion.holds(&Histogram {
                    records: class.iter().map(|(_, count)| u64::from(*count)).sum(),
                    class: &class,
                    table: &self.table,
                    table_records: self.persons,
                })
            })
    }
}

pub(super) fn by_person<'a>(
    units: &'a Units<'_>,
    class: &'a [u32],
) -> impl Iterator<Item = &'a [u32]> {
    class.chunk_by(|a, b| units.persons[*a as usize] == units.persons[*b as usize])
}
