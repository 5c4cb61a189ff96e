//! Local recoding: each record is generalised only as far as its own class requires.
//!
//! This serves `anonymize --local`, which refines the best global recoding by the user's metric,
//! under every model. Releases use [`partition`](crate::partition) instead: it weighs what analyses
//! lose, and knows neither metrics nor a population.
//!
//! # Method
//! The table is divided into regions, and each region is refined greedily. A region is a set of
//! tuples with one level for each attribute.
//!
//! To refine a region, one of its attributes is lowered by a level. This divides the region by the
//! labels at that level. Parts that satisfy the models become regions of their own. The other
//! tuples stay together at the old level. If these no longer satisfy the models, parts are returned
//! to them, those with the lowest savings first.
//!
//! The attribute that saves most is lowered. If none saves anything, the region is finished.
//! (Mondrian, LeFevre, DeWitt and Ramakrishnan 2006, divides numbers at their median and leaves no
//! remainder. Here, the divisions follow the hierarchies, so that every label is one that people
//! know.)
//!
//! # Result
//! The method runs twice, and the better result is kept. The first run starts from the whole table
//! at the top of the hierarchies. The second starts from the classes of the best global recoding,
//! with its suppressed records at the top. So **the result costs at most as much as the best global
//! recoding**, provided that the records which the latter suppresses satisfy the models together.
//! The result is no optimum: finding one is NP-hard (Meyerson and Williams 2004).
//!
//! Every class of the release satisfies every model for classes. Records are suppressed only in two
//! cases: if a model for the whole table requires it, or if a hierarchy has no root and the records
//! under one of its last labels don't satisfy the models.

use std::collections::BTreeMap;

use super::check::Checker;
use super::criteria::{Class, HistogramScratch, Verdict};
use super::key::Key;
use super::lattice::Node;
use super::people::People;
use super::tuples::Entries;
use crate::hierarchy::Hierarchy;

/// A set of tuples with the same labels at the region's node. It is a class of the release.
#[derive(Clone, Debug)]
pub(crate) struct Region {
    pub(crate) node: Node,
    /// The indices of the tuples in the table.
    pub(crate) entries: Vec<u32>,
    /// The number of persons behind them. It is set when the region is judged.
    pub(crate) people: u64,
}

/// The tuples of a region that share a label one level lower.
struct RegionPart {
    entries: Vec<u32>,
    saved: f64,
}

/// Refines regions.
pub(crate) struct Partition<'a, K> {
    checker: &'a Checker<'a>,
    hierarchies: &'a [&'a Hierarchy],
    table: &'a Entries<K>,
    /// For each attribute, the weight of one unit of cost in the score.
    weights: Vec<f64>,
    histograms: HistogramScratch,
    members: Vec<(u32, u32)>,
    roamers: Roamers,
}

/// Patients with records in several tuples, and their state while a class is examined.
#[derive(Default)]
struct Roamers {
    /// For each tuple, the start of its patients in `of_entry`.
    starts: Vec<u32>,
    of_entry: Vec<u32>,
    /// For each patient, the last class with his records, and the tuple by which he counts there.
    last: Vec<(u32, u32)>,
    class: u32,
    seen: Vec<u32>,
}

impl Roamers {
    fn new(people: &People) -> Roamers {
        let (starts, of_entry) = people.by_entry();
        Roamers {
            starts,
            of_entry,
            last: vec![(0, 0); people.roamers().count()],
            ..Roamers::default()
        }
    }

    /// The tuples by which these patients count in a class, one for each patient who has records in
    /// several tuples. It is the rarest tuple that he has in the class.
    fn of(
        &mut self,
        entries: &[u32],
        rarity: impl Fn(u32) -> (u64, u32),
    ) -> impl Iterator<Item = u32> {
        self.class += 1;
        self.seen.clear();
        for entry in entries {
            let Some(end) = self.starts.get(*entry as usize + 1) else { break };
            for patient in &self.of_entry[self.starts[*entry as usize] as usize..*end as usize] {
                let (class, best) = &mut self.last[*patient as usize];
                if *class != self.class {
                    (*class, *best) = (self.class, *entry);
                    self.seen.push(*patient);
                } else if rarity(*entry) < rarity(*best) {
                    *best = *entry;
                }
            }
        }
        self.seen.iter().map(|patient| self.last[*patient as usize].1)
    }
}

impl<'a, K: Key> Partition<'a, K> {
    pub(crate) fn new(
        checker: &'a Checker<'a>,
        hierarchies: &'a [&'a Hierarchy],
        table: &'a Entries<K>,
    ) -> Partition<'a, K> {
        let weights = (0..hierarchies.len()).map(|column| checker.costs.unit(column)).collect();
        let (histograms, members) = (HistogramScratch::default(), Vec::new());
        let roamers = table.people.as_ref().map(Roamers::new).unwrap_or_default();
        Partition { checker, hierarchies, table, weights, histograms, members, roamers }
    }

    /// Refines regions as far as the models allow. The second list has the regions that violate the
    /// models from the start.
    pub(crate) fn specialise(
        &mut self,
        start: Vec<Region>,
        stop: &dyn Fn() -> bool,
    ) -> (Vec<Region>, Vec<Region>) {
        let (mut done, mut violating, mut waiting) = (Vec::new(), Vec::new(), Vec::new());
        for region in start {
            if self.satisfies(&region.entries) {
                waiting.push(region)
            } else {
                violating.push(region)
            }
        }
        while let Some(region) = waiting.pop() {
            if stop() {
                done.push(region);
                continue;
            }
            match self.split(&region) {
                Some(regions) => waiting.extend(regions),
                None => done.push(region),
            }
        }
        for region in done.iter_mut().chain(&mut violating) {
            region.people = self.with_class(&region.entries, |class| class.people);
        }
        (done, violating)
    }

    /// Divides a region by the best attribute.
    fn split(&mut self, region: &Region) -> Option<Vec<Region>> {
        let lattice = self.checker.lattice;
        let mut best: Option<(f64, usize)> = None;
        for attribute in 0..lattice.attributes() {
            if lattice.level(region.node, attribute) == 0 {
                continue;
            }
            let (parts, _) = self.parts(region, attribute);
            let saved: f64 = parts.iter().map(|part| part.saved).sum();
            if saved > best.map_or(0.0, |(most, _)| most) {
                best = Some((saved, attribute));
            }
        }
        let (_, attribute) = best?;
        let (parts, remainder) = self.parts(region, attribute);
        let node = lattice.lower(region.node, attribute)?;
        let mut regions: Vec<Region> = parts
            .into_iter()
            .map(|part| Region { node, entries: part.entries, people: 0 })
            .collect();
        if !remainder.is_empty() {
            regions.push(Region { node: region.node, entries: remainder, people: 0 });
        }
        Some(regions)
    }

    /// The parts of a region that can go one level lower in an attribute, and the entries that must
    /// stay.
    fn parts(&mut self, region: &Region, attribute: usize) -> (Vec<RegionPart>, Vec<u32>) {
        let lattice = self.checker.lattice;
        let (high, field) =
            (lattice.level(region.node, attribute), self.checker.layout.fields[attribute]);
        let low = high - 1;
        let hierarchy = self.hierarchies[attribute];
        let (codes, parents) =
            (hierarchy.codes(usize::from(low)), hierarchy.parents(usize::from(low)));
        let costs =
            (self.checker.costs.cells(attribute, low), self.checker.costs.cells(attribute, high));
        let mut by_label: Vec<(u32, u32)> = region
            .entries
            .iter()
            .map(|entry| (codes[self.table.keys[*entry as usize].code(field) as usize], *entry))
            .collect();
        by_label.sort_unstable();
        let (mut parts, mut remainder): (Vec<RegionPart>, Vec<u32>) = (Vec::new(), Vec::new());
        for part in by_label.chunk_by(|a, b| a.0 == b.0) {
            let label = part[0].0;
            let entries: Vec<u32> = part.iter().map(|(_, entry)| *entry).collect();
            if !self.satisfies(&entries) {
                remainder.extend(entries);
                continue;
            }
            let records: u64 =
                entries.iter().map(|entry| u64::from(self.table.counts[*entry as usize])).sum();
            let parent = parents[label as usize];
            let unit = costs.1[parent as usize].saturating_sub(costs.0[label as usize]);
            parts.push(RegionPart {
                entries,
                saved: (records * unit) as f64 * self.weights[attribute],
            });
        }
        // The parts with the lowest savings are last, so that they are returned first.
        parts.sort_by(|a, b| b.saved.total_cmp(&a.saved).then_with(|| a.entries.cmp(&b.entries)));
        while !remainder.is_empty() && !self.satisfies(&remainder) {
            match parts.pop() {
                Some(part) => remainder.extend(part.entries),
                None => return (Vec::new(), region.entries.clone()),
            }
        }
        (parts, remainder)
    }

    fn satisfies(&mut self, entries: &[u32]) -> bool {
        let criteria = self.checker.criteria;
        let mut histograms = std::mem::take(&mut self.histograms);
        let satisfies = self.with_class(entries, |class| match class.records {
            0 => criteria.presence.iter().all(|presence| presence.holds(0, class.persons)),
            _ => criteria.judge(class, &mut histograms) == Verdict::Kept,
        });
        self.histograms = histograms;
        satisfies
    }

    /// Calls `show` with the class that consists of these entries.
    pub(crate) fn with_class<T>(
        &mut self,
        entries: &[u32],
        show: impl FnOnce(&Class<'_>) -> T,
    ) -> T {
        let of = |list: &[u32], entry: u32| list.get(entry as usize).copied().unwrap_or(0);
        let (table, mut records, mut people, mut persons) = (self.table, 0, 0, 0);
        self.members.clear();
        for entry in entries {
            let n = table.counts[*entry as usize];
            records += u64::from(n);
            persons += u64::from(of(&table.population, *entry));
            let n = table.people.as_ref().map_or(n, |people| people.settled(*entry as usize));
            people += u64::from(n);
            if !table.sensitive.is_empty() && n > 0 {
                self.members.push((table.sensitive[*entry as usize], n));
            }
        }
        if table.people.is_some() {
            let said = |entry| of(&table.sensitive, entry);
            for entry in self.roamers.of(entries, |entry| self.checker.criteria.rarity(said(entry)))
            {
                people += 1;
                if !table.sensitive.is_empty() {
                    self.members.push((said(entry), 1));
                }
            }
        }
        let combinations = self.checker.combinations;
        show(&Class { records, people, persons, members: &self.members, combinations })
    }
}

/// The cost of the regions for each attribute.
pub(crate) fn costs<K: Key>(
    checker: &Checker<'_>,
    hierarchies: &[&Hierarchy],
    table: &Entries<K>,
    regions: &[Region],
    suppressed: u64,
) -> Vec<u64> {
    let cost = |attribute: usize| -> u64 {
        let field = checker.layout.fields[attribute];
        let of_region = |region: &Region| -> u64 {
            let level = checker.lattice.level(region.node, attribute);
            let (cells, codes) = (
                checker.costs.cells(attribute, level),
                hierarchies[attribute].codes(usize::from(level)),
            );
            let of_entry = |entry: &u32| {
                let code = table.keys[*entry as usize].code(field);
                u64::from(table.counts[*entry as usize]) * cells[codes[code as usize] as usize]
            };
            region.entries.iter().map(of_entry).sum()
        };
        regions.iter().map(of_region).sum::<u64>()
            + suppressed * checker.costs.suppressed(attribute)
    };
    (0..hierarchies.len()).map(cost).collect()
}

/// The classes of these entries at a node, as regions.
pub(crate) fn classes<K: Key>(
    checker: &Checker<'_>,
    hierarchies: &[&Hierarchy],
    table: &Entries<K>,
    node: Node,
    entries: impl Iterator<Item = u32>,
) -> Vec<Region> {
    let levels = checker.lattice.levels(node);
    let mut classes: BTreeMap<K, Vec<u32>> = BTreeMap::new();
    for entry in entries {
        let fields = checker.layout.fields.iter().zip(hierarchies).zip(&levels);
        let labels = fields.map(|((field, hierarchy), level)| {
            let code = table.keys[entry as usize].code(*field);
            hierarchy.codes(usize::from(*level))[code as usize]
        });
        classes.entry(checker.layout.pack(labels)).or_default().push(entry);
    }
    classes.into_values().map(|entries| Region { node, entries, people: 0 }).collect()
}
