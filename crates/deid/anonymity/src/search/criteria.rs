//! The models of a search, prepared for its table.

use super::problem::{Problem, ProblemError, Sensitive};
use super::tuples::{Entries, Store};
use crate::model::{
    DeltaPresence, Histogram, Model, ModelKind, SensitiveCriterion, TableCriterion,
};
use crate::threshold::cell_size;

/// The requirements for the classes of a table.
#[derive(Debug)]
pub(crate) struct Criteria {
    /// The lowest number of persons in a class.
    pub(crate) k: u64,
    /// The lowest number of persons of the population in a class.
    pub(crate) k_map: u64,
    /// The limits for the share of a class's population that is in the table.
    pub(crate) presence: Vec<DeltaPresence>,
    /// The models for sensitive attributes.
    pub(crate) sensitive: Vec<SensitiveModel>,
    /// The criteria for all kept classes together.
    pub(crate) table: Vec<Box<dyn TableCriterion>>,
    /// For each sensitive attribute, the number of persons with each value.
    pub(crate) distributions: Vec<Vec<u64>>,
    /// For each sensitive attribute, the code for "not known".
    unknown: Vec<Option<u32>>,
    /// The number of persons in the table.
    persons: u64,
    /// For each combination of sensitive values, its number of records. It is empty if each record
    /// counts as a person.
    rarity: Vec<u64>,
    /// The number of records that may be suppressed.
    pub(crate) allowed: u64,
}

/// Replaces the number of suppressed records if even suppressing all of them does not help.
pub(crate) const SUPPRESSION_FAILS: u64 = u64::MAX;

/// A model for one sensitive attribute.
#[derive(Debug)]
pub(crate) struct SensitiveModel {
    pub(crate) model: Model,
    pub(crate) attribute: usize,
    pub(crate) criterion: Box<dyn SensitiveCriterion>,
}

/// The verdict on a class.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// The class may be released.
    Kept,
    /// The class violates a row-monotone model. Its records are suppressed here and at every finer
    /// node.
    Small,
    /// The class violates another model.
    Revealing,
}

/// The data of a class that criteria need.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Class<'a> {
    pub(crate) records: u64,
    /// The number of patients, or of records if each counts as a person.
    pub(crate) people: u64,
    /// The number of persons in the population.
    pub(crate) persons: u64,
    /// The number of people for each sensitive combination, as pairs.
    pub(crate) members: &'a [(u32, u32)],
    pub(crate) combinations: &'a [Box<[u32]>],
}

/// The buffers for histograms, which are reused for each class.
#[derive(Debug, Default)]
pub(crate) struct HistogramScratch {
    places: Vec<u32>,
    histogram: Vec<(u32, u32)>,
}

impl Criteria {
    pub(crate) fn new(problem: &Problem, suppression: f64) -> Result<Criteria, ProblemError> {
        let records = problem.tuples.rows();
        let rarity = rarity(problem);
        let mut criteria = Criteria {
            k: 1,
            k_map: 0,
            presence: Vec::new(),
            sensitive: Vec::new(),
            table: Vec::new(),
            distributions: distributions(problem, &rarity),
            persons: problem.tuples.persons(),
            rarity,
            unknown: problem.tuples.unknown.clone(),
            allowed: allowed(suppression, records)?,
        };
        if problem.models.is_empty() {
            return Err(ProblemError::NoModels);
        }
        for model in &problem.models {
            criteria.add(model, problem)?;
        }
        Ok(criteria)
    }

    fn add(&mut self, model: &Model, problem: &Problem) -> Result<(), ProblemError> {
        if model.needs_population_table() && !problem.tuples.has_population {
            return Err(ProblemError::NoPopulation { model: model.to_string() });
        }
        match &model.kind {
            ModelKind::K(k) => self.require_k(*k, model)?,
            ModelKind::MaxRisk(risk) => self.require_k(cell_size(*risk), model)?,
            ModelKind::KMap(k) => self.k_map = self.k_map.max(*k),
            ModelKind::DeltaPresence(presence) => self.presence.push(*presence),
            ModelKind::AverageRisk(model) => self.table.push(Box::new(*model)),
            ModelKind::PopulationUniques(model) => self.table.push(Box::new(*model)),
            _ => {
                for (attribute, sensitive) in targets(model, problem)? {
                    let criterion = prepare(model, sensitive)?;
                    self.sensitive.push(SensitiveModel {
                        model: model.clone(),
                        attribute,
                        criterion,
                    });
                }
            }
        }
        Ok(())
    }

    fn require_k(&mut self, k: u64, model: &Model) -> Result<(), ProblemError> {
        if k > self.persons {
            return Err(ProblemError::ClassLargerThanTable {
                model: model.to_string(),
                k,
                records: self.persons,
            });
        }
        self.k = self.k.max(k);
        Ok(())
    }

    /// Whether no finer node can be a solution. `suppressed` records violate a model at the checked
    /// node, and `small` of them a row-monotone one.
    ///
    /// If nothing may be suppressed, a violation passes on to finer nodes, provided that classes
    /// which satisfy the models also satisfy them together. A violation that [no suppression helps
    /// against](SUPPRESSION_FAILS) always passes on. It comes from a class without records in the
    /// table, and one of its parts still has none.
    pub(crate) fn excludes_finer(&self, suppressed: u64, small: u64) -> bool {
        // A patient counts by one of his records. In a larger class, that may be another record.
        let holds_for_unions =
            |m: &SensitiveModel| self.rarity.is_empty() && m.criterion.holds_for_unions();
        let inherited = || self.table.is_empty() && self.sensitive.iter().all(holds_for_unions);
        small > self.allowed
            || suppressed == SUPPRESSION_FAILS
            || (self.allowed == 0 && suppressed > 0 && inherited())
    }

    /// The number of smallest kept classes to suppress so that every model for the whole table
    /// holds. `sizes` must be in ascending order.
    ///
    /// As in ARX, this is a bisection. If a model is not monotone in the number of suppressed
    /// classes, it finds some number that satisfies the model.
    pub(crate) fn smallest_to_suppress(&self, sizes: &[u64]) -> usize {
        let holds = |from: usize| {
            let grouped: Vec<(u64, u64)> = sizes[from..]
                .chunk_by(|a, b| a == b)
                .map(|same| (same[0], same.len() as u64))
                .collect();
            self.table.iter().all(|criterion| criterion.holds(&grouped))
        };
        if holds(0) {
            return 0;
        }
        let (mut violates, mut satisfies) = (0, sizes.len());
        while satisfies - violates > 1 {
            let middle = violates + (satisfies - violates) / 2;
            if holds(middle) { satisfies = middle } else { violates = middle }
        }
        satisfies
    }

    /// The key for choosing the sensitive combination by which a patient counts. The one that is
    /// rarer in the table has the lower key.
    pub(crate) fn rarity(&self, combination: u32) -> (u64, u32) {
        (self.rarity.get(combination as usize).copied().unwrap_or(0), combination)
    }

    /// The verdict on a class.
    pub(crate) fn judge(&self, class: &Class<'_>, scratch: &mut HistogramScratch) -> Verdict {
        if class.people < self.k || class.persons < self.k_map {
            return Verdict::Small;
        }
        let mut verdict = Verdict::Kept;
        for model in &self.sensitive {
            if model.criterion.holds(&self.histogram(
                model.attribute,
                &*model.criterion,
                class,
                scratch,
            )) {
                continue;
            }
            if model.criterion.row_monotone() && self.rarity.is_empty() {
                return Verdict::Small;
            }
            verdict = Verdict::Revealing;
        }
        if !self.presence.iter().all(|presence| presence.holds(class.people, class.persons)) {
            verdict = Verdict::Revealing;
        }
        verdict
    }

    /// The number of occurrences of each value of a sensitive attribute in a class, as a criterion
    /// counts them.
    pub(crate) fn histogram<'a>(
        &'a self,
        attribute: usize,
        criterion: &dyn SensitiveCriterion,
        class: &Class<'_>,
        scratch: &'a mut HistogramScratch,
    ) -> Histogram<'a> {
        let table = &self.distributions[attribute];
        let unknown =
            self.unknown.get(attribute).copied().flatten().filter(|_| criterion.counts_values());
        scratch.count(attribute, class, table.len());
        let without = unknown.map_or(0, |code| scratch.forget(code));
        Histogram {
            class: &scratch.histogram,
            records: class.people - without,
            table,
            table_records: self.persons,
        }
    }
}

impl HistogramScratch {
    fn count(&mut self, attribute: usize, class: &Class<'_>, values: usize) {
        if self.places.len() < values {
            self.places.resize(values, 0);
        }
        self.histogram.clear();
        for (combination, n) in class.members.iter().filter(|(_, n)| *n > 0) {
            let code = class.combinations[*combination as usize][attribute];
            // INVARIANT: between calls, every place is 0. During a call, it is the code's position
            // in the histogram + 1.
            match self.places[code as usize] {
                0 => {
                    self.histogram.push((code, *n));
                    self.places[code as usize] = self.histogram.len() as u32;
                }
                place => self.histogram[place as usize - 1].1 += n,
            }
        }
        for (code, _) in &self.histogram {
            self.places[*code as usize] = 0;
        }
        self.histogram.sort_unstable();
    }

    /// Removes a value, unless it is the only one. Returns its number of records.
    fn forget(&mut self, code: u32) -> u64 {
        match self.histogram.binary_search_by_key(&code, |(code, _)| *code) {
            Ok(at) if self.histogram.len() > 1 => u64::from(self.histogram.remove(at).1),
            _ => 0,
        }
    }
}

/// The number of records that may be suppressed: the share of all records, rounded down.
fn allowed(share: f64, records: u64) -> Result<u64, ProblemError> {
    if !(0.0..=1.0).contains(&share) {
        return Err(ProblemError::Suppression);
    }
    Ok((share * records as f64).floor() as u64)
}

/// The sensitive attributes to which a model applies.
fn targets<'a>(
    model: &Model,
    problem: &'a Problem,
) -> Result<Vec<(usize, &'a Sensitive)>, ProblemError> {
    let all: Vec<(usize, &Sensitive)> = problem.sensitive.iter().enumerate().collect();
    match &model.attribute {
        None if all.is_empty() => Err(ProblemError::NoSensitive { model: model.to_string() }),
        None => Ok(all),
        Some(name) => {
            let named: Vec<_> =
                all.into_iter().filter(|(_, sensitive)| sensitive.name == *name).collect();
            match named.is_empty() {
                true => Err(ProblemError::UnknownSensitive {
                    model: model.to_string(),
                    attribute: name.clone(),
                }),
                false => Ok(named),
            }
        }
    }
}

pub(crate) fn prepare(
    model: &Model,
    sensitive: &Sensitive,
) -> Result<Box<dyn SensitiveCriterion>, ProblemError> {
    Ok(match &model.kind {
        ModelKind::DistinctL(model) => Box::new(*model),
        ModelKind::EntropyL(model) => Box::new(*model),
        ModelKind::RecursiveCl(model) => Box::new(*model),
        ModelKind::BetaLikeness(model) => Box::new(*model),
        ModelKind::DeltaDisclosure(model) => Box::new(*model),
        ModelKind::TCloseness(closeness) => match (closeness.distance(), &sensitive.hierarchy) {
            (crate::model::Distance::Hierarchical, None) => {
                return Err(ProblemError::NoHierarchy {
                    model: model.to_string(),
                    attribute: sensitive.name.clone(),
                });
            }
            (crate::model::Distance::Hierarchical, Some(hierarchy)) => {
                Box::new(closeness.clone().with_hierarchy(hierarchy))
            }
            _ => Box::new(closeness.clone()),
        },
        _ => unreachable!("models of class sizes are no models of a sensitive attribute"),
    })
}

/// The number of records of each combination of sensitive values. It is only needed if patients may
/// have several records.
fn rarity(problem: &Problem) -> Vec<u64> {
    fn count<K>(entries: &Entries<K>, combinations: usize) -> Vec<u64> {
        let mut records = vec![0; combinations];
        for (combination, n) in
            entries.sensitive.iter().zip(&entries.counts).filter(|(_, n)| **n > 0)
        {
            records[*combination as usize] += u64::from(*n);
        }
        records
    }
    let combinations = problem.tuples.combinations.len();
    match &problem.tuples.store {
        _ if problem.tuples.people().is_none() => Vec::new(),
        Store::Narrow(entries) => count(entries, combinations),
        Store::Wide(entries) => count(entries, combinations),
    }
}

/// The number of persons with each value. A patient with several values counts by the rarest, as in
/// a class.
fn distributions(problem: &Problem, rarity: &[u64]) -> Vec<Vec<u64>> {
    fn count<K>(entries: &Entries<K>, problem: &Problem, rarity: &[u64]) -> Vec<Vec<u64>> {
        let mut counts: Vec<Vec<u64>> =
            problem.sensitive.iter().map(|sensitive| vec![0; sensitive.values]).collect();
        let mut add = |combination: u32, persons: u32| {
            for (counts, code) in
                counts.iter_mut().zip(&*problem.tuples.combinations[combination as usize])
            {
                counts[*code as usize] += u64::from(persons);
            }
        };
        // Persons of the population have no combination.
        let said =
            entries.sensitive.iter().zip(&entries.counts).enumerate().filter(|(_, (_, n))| **n > 0);
        match &entries.people {
            None => said.for_each(|(_, (combination, n))| add(*combination, *n)),
            Some(people) => {
                said.for_each(|(entry, (combination, _))| add(*combination, people.settled(entry)));
                let said = |entry: &u32| entries.sensitive.get(*entry as usize).copied();
                let rarest = |roamer: &[u32]| {
                    roamer
                        .iter()
                        .filter_map(said)
                        .min_by_key(|said| (rarity[*said as usize], *said))
                };
                people.roamers().filter_map(rarest).for_each(|combination| add(combination, 1));
            }
        }
        counts
    }
    match &problem.tuples.store {
        Store::Narrow(entries) => count(entries, problem, rarity),
        Store::Wide(entries) => count(entries, problem, rarity),
    }
}
