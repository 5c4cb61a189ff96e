//! Checks one node. It groups the table at the node's levels, judges the classes, and sums their
//! costs.
//!
//! The table need not be grouped from the start. Any finer table that is available is [rolled
//! up](Checker::roll_up) to the node, class by class.

use super::criteria::{Class, Criteria, HistogramScratch, SUPPRESSION_FAILS, Verdict};
use super::index::Index;
use super::key::{Key, Layout};
use super::lattice::{Lattice, Node};
use super::people::People;
use super::tuples::Entries;
use crate::hierarchy::Hierarchy;
use crate::metric::Costs;

/// The data about the search that every check needs. All threads share them.
pub(crate) struct Checker<'a> {
    pub(crate) lattice: &'a Lattice,
    pub(crate) layout: &'a Layout,
    pub(crate) criteria: &'a Criteria,
    pub(crate) costs: &'a Costs,
    pub(crate) combinations: &'a [Box<[u32]>],
    /// Maps codes between levels: for each attribute and level, the code at each higher level. The
    /// index of a higher level is the difference of the levels, minus one.
    steps: Vec<Vec<Vec<Vec<u32>>>>,
    pub(crate) sums_cells: bool,
}

/// The buffers of one thread, which are reused for each node.
#[derive(Debug, Default)]
pub(crate) struct Scratch {
    index: Index,
    class_index: Index,
    class_of: Vec<u32>,
    starts: Vec<u32>,
    members: Vec<(u32, u32)>,
    /// The first entry of each class.
    firsts: Vec<u32>,
    records: Vec<u64>,
    /// The number of patients in each class. It is empty if each record counts as a person.
    people: Vec<u64>,
    persons: Vec<u64>,
    /// The index of each entry among `members`.
    member_of: Vec<u32>,
    pub(crate) histograms: HistogramScratch,
    verdicts: Vec<Verdict>,
}

/// The results for a checked node.
#[derive(Clone, Debug)]
pub(crate) struct Checked {
    pub(crate) node: Node,
    /// The number of suppressed records, or [`SUPPRESSION_FAILS`] if suppression cannot help. Then
    /// no other field is valid.
    pub(crate) suppressed: u64,
    /// The number of records that violate row-monotone models. They are suppressed at every finer
    /// node, too.
    pub(crate) small: u64,
    /// For each attribute, the cost of suppressing these records, beyond that of generalising them.
    pub(crate) extra: Vec<u64>,
    /// For each attribute, the cost of the transformation.
    pub(crate) costs: Vec<u64>,
    /// The score; `None` if more records would be suppressed than allowed.
    pub(crate) score: Option<f64>,
    /// The number of kept classes. The next two fields are the numbers of persons in the smallest
    /// and the largest of them.
    pub(crate) classes: u64,
    pub(crate) min_class: u64,
    pub(crate) max_class: u64,
    /// The sum of the squared sizes of all classes. With the number of all classes, it limits the
    /// scores of coarser nodes.
    pub(crate) squares_of_all: u128,
    pub(crate) all_classes: u64,
}

impl<'a> Checker<'a> {
    pub(crate) fn new(
        lattice: &'a Lattice,
        layout: &'a Layout,
        criteria: &'a Criteria,
        costs: &'a Costs,
        combinations: &'a [Box<[u32]>],
        hierarchies: &[&Hierarchy],
        sums_cells: bool,
    ) -> Checker<'a> {
        let steps = hierarchies.iter().map(|hierarchy| steps(hierarchy)).collect();
        Checker { lattice, layout, criteria, costs, combinations, steps, sums_cells }
    }

    /// Groups the classes of a finer node into those of `to`.
    pub(crate) fn roll_up<K: Key>(
        &self,
        from: Node,
        source: &Entries<K>,
        to: Node,
        scratch: &mut Scratch,
    ) -> Entries<K> {
        let mut keys = source.keys.clone();
        for (attribute, field) in self.layout.fields.iter().enumerate() {
            let (low, high) =
                (self.lattice.level(from, attribute), self.lattice.level(to, attribute));
            if let Some(map) = self.step(attribute, low, high) {
                let lift =
                    |key: K| key.without(*field).with(map[key.code(*field) as usize], field.shift);
                keys.iter_mut().for_each(|key| *key = lift(*key));
            }
        }
        match is_plain(source) {
            true => group_plain(source, keys, scratch),
            false => group(source, keys, scratch),
        }
    }

    fn step(&self, attribute: usize, low: u8, high: u8) -> Option<&[u32]> {
        (low < high).then(|| &*self.steps[attribute][usize::from(low)][usize::from(high - low) - 1])
    }

    /// Judges the classes of a node. Costs are not computed if the small classes alone show that it
    /// is no solution.
    pub(crate) fn check<K: Key>(
        &self,
        node: Node,
        entries: &Entries<K>,
        scratch: &mut Scratch,
    ) -> Checked {
        let columns = self.costs.columns();
        let mut checked = Checked {
            node,
            suppressed: 0,
            small: 0,
            extra: vec![0; columns],
            costs: vec![0; columns],
            score: None,
            classes: 0,
            min_class: 0,
            max_class: 0,
            squares_of_all: 0,
            all_classes: 0,
        };
        if is_plain(entries) {
            self.judge_sizes(entries, &mut checked, scratch);
        } else {
            self.judge_members(entries, &mut checked, scratch);
        }
        if checked.small > self.criteria.allowed || checked.suppressed == SUPPRESSION_FAILS {
            return checked;
        }
        if !self.criteria.table.is_empty() {
            self.satisfy_table_criteria(&mut checked, scratch);
        }
        self.add_costs(entries, &mut checked, scratch);
        if checked.suppressed <= self.criteria.allowed {
            checked.score = Some(match self.sums_cells {
                true => self.costs.score_of(&checked.costs),
                false => {
                    let kept = |(records, verdict): (&u64, &Verdict)| {
                        if *verdict == Verdict::Kept { u128::from(*records).pow(2) } else { 0 }
                    };
                    let squares = scratch.records.iter().zip(&scratch.verdicts).map(kept).sum();
                    self.costs.score_of_classes(squares, checked.classes, checked.suppressed)
                }
            });
        }
        checked
    }

    /// Calls `visit` for each class of a node that was just [checked](Checker::check) with
    /// `scratch`. It passes the labels, the members and the verdict.
    pub(crate) fn for_each_class<K: Key>(
        &self,
        entries: &Entries<K>,
        scratch: &Scratch,
        mut visit: impl FnMut(K, &Class<'_>, Verdict),
    ) {
        let plain = is_plain(entries);
        for (class, verdict) in scratch.verdicts.iter().enumerate() {
            let (entry, members) = match plain {
                true => (class, 0..0),
                false => {
                    let members =
                        scratch.starts[class] as usize..scratch.starts[class + 1] as usize;
                    (scratch.firsts[class] as usize, members)
                }
            };
            visit(entries.keys[entry], &self.class(class, members, scratch), *verdict);
        }
    }

    fn class<'s>(
        &'s self,
        class: usize,
        members: std::ops::Range<usize>,
        scratch: &'s Scratch,
    ) -> Class<'s> {
        Class {
            records: scratch.records[class],
            people: scratch.size(class),
            persons: scratch.persons.get(class).copied().unwrap_or(0),
            members: &scratch.members[members],
            combinations: self.combinations,
        }
    }

    /// Judges the classes if each entry is a class of its own.
    fn judge_sizes<K>(&self, entries: &Entries<K>, checked: &mut Checked, scratch: &mut Scratch) {
        scratch.records.clear();
        scratch.persons.clear();
        scratch.records.extend(entries.counts.iter().map(|n| u64::from(*n)));
        scratch.people.clear();
        if let Some(people) = &entries.people {
            scratch.people.extend((0..entries.len()).map(|entry| u64::from(people.settled(entry))));
            people.roamers().flatten().for_each(|entry| scratch.people[*entry as usize] += 1);
        }
        scratch.verdicts.clear();
        let k = self.criteria.k;
        let verdict = |persons: &u64| if *persons < k { Verdict::Small } else { Verdict::Kept };
        let sizes = if scratch.people.is_empty() { &scratch.records } else { &scratch.people };
        scratch.verdicts.extend(sizes.iter().map(verdict));
        count(checked, scratch);
    }

    /// Judges the classes if entries with the same key form a class.
    fn judge_members<K: Key>(
        &self,
        entries: &Entries<K>,
        checked: &mut Checked,
        scratch: &mut Scratch,
    ) {
        class_members(entries, scratch);
        if let Some(people) = &entries.people {
            self.count_people(people, entries, scratch);
        }
        scratch.verdicts.clear();
        let mut histograms = std::mem::take(&mut scratch.histograms);
        for class in 0..scratch.records.len() {
            let members = scratch.starts[class] as usize..scratch.starts[class + 1] as usize;
            let view = self.class(class, members, scratch);
            let verdict = if view.records > 0 {
                self.criteria.judge(&view, &mut histograms)
            } else if self.criteria.presence.iter().all(|presence| presence.holds(0, view.persons))
            {
                Verdict::Kept
            } else {
                // The table has no record in this class, so suppression cannot help.
                checked.suppressed = SUPPRESSION_FAILS;
                break;
            };
            scratch.verdicts.push(verdict);
        }
        scratch.histograms = histograms;
        if checked.suppressed != SUPPRESSION_FAILS {
            count(checked, scratch);
        }
    }

    /// Counts patients instead of records in each class. A patient with several records in a class
    /// counts by the one with the rarest sensitive values.
    fn count_people<K>(&self, people: &People, entries: &Entries<K>, scratch: &mut Scratch) {
        let Scratch { class_of, member_of, members, people: sizes, records, .. } = scratch;
        sizes.clear();
        sizes.resize(records.len(), 0);
        for (entry, at) in member_of.iter().enumerate() {
            members[*at as usize].1 = people.settled(entry);
            sizes[class_of[entry] as usize] += u64::from(people.settled(entry));
        }
        let mut seen: Vec<(u32, (u64, u32), u32)> = Vec::new();
        for roamer in people.roamers() {
            seen.clear();
            seen.extend(roamer.iter().map(|entry| {
                let said = entries.sensitive.get(*entry as usize).copied().unwrap_or(0);
                (class_of[*entry as usize], self.criteria.rarity(said), *entry)
            }));
            seen.sort_unstable();
            seen.dedup_by_key(|(class, ..)| *class);
            for (class, _, entry) in &seen {
                sizes[*class as usize] += 1;
                members[member_of[*entry as usize] as usize].1 += 1;
            }
        }
    }

    /// Suppresses the smallest classes until every criterion for the whole table holds.
    fn satisfy_table_criteria(&self, checked: &mut Checked, scratch: &mut Scratch) {
        let mut kept: Vec<usize> = (0..scratch.verdicts.len())
            .filter(|class| {
                scratch.verdicts[*class] == Verdict::Kept && scratch.records[*class] > 0
            })
            .collect();
        // Of equally large classes, the first in the order of the table is suppressed first. So the
        // result does not depend on how the table was grouped.
        kept.sort_by_key(|class| scratch.size(*class));
        let sizes: Vec<u64> = kept.iter().map(|class| scratch.size(*class)).collect();
        let going = self.criteria.smallest_to_suppress(&sizes);
        if going == 0 {
            return;
        }
        for class in &kept[..going] {
            scratch.verdicts[*class] = Verdict::Revealing;
        }
        count(checked, scratch);
    }

    /// Sums the costs of kept classes and suppressed records for each attribute.
    fn add_costs<K: Key>(&self, entries: &Entries<K>, checked: &mut Checked, scratch: &Scratch) {
        let mixed = checked.small != checked.suppressed;
        let by_class = !is_plain(entries);
        let verdict = |entry: usize| match by_class {
            true => scratch.verdicts[scratch.class_of[entry] as usize],
            false => scratch.verdicts[entry],
        };
        for (column, field) in self.layout.fields.iter().enumerate() {
            let level = self.lattice.level(checked.node, column);
            let (cells, suppressed) =
                (self.costs.cells(column, level), self.costs.suppressed(column));
            let (mut kept_costs, mut extra) = (0, 0);
            for (entry, (key, n)) in entries.keys.iter().zip(&entries.counts).enumerate() {
                match verdict(entry) {
                    Verdict::Kept => kept_costs += u64::from(*n) * cells[key.code(*field) as usize],
                    Verdict::Small if mixed => {
                        extra += u64::from(*n) * (suppressed - cells[key.code(*field) as usize]);
                    }
                    Verdict::Small | Verdict::Revealing => {}
                }
            }
            checked.costs[column] = kept_costs + checked.suppressed * suppressed;
            let base = self.costs.base(column, level);
            checked.extra[column] = if mixed { extra } else { checked.costs[column] - base };
        }
    }
}

impl Scratch {
    /// The number of persons in a class.
    fn size(&self, class: usize) -> u64 {
        self.people.get(class).copied().unwrap_or_else(|| self.records[class])
    }
}

/// Whether each entry is a class, because entries differ only by their keys.
fn is_plain<K>(entries: &Entries<K>) -> bool {
    entries.sensitive.is_empty() && entries.population.is_empty()
}

/// Counts records and classes by their verdicts.
fn count(checked: &mut Checked, scratch: &Scratch) {
    (checked.suppressed, checked.small, checked.classes) = (0, 0, 0);
    (checked.min_class, checked.max_class) = (u64::MAX, 0);
    (checked.squares_of_all, checked.all_classes) = (0, 0);
    for (class, (records, verdict)) in scratch
        .records
        .iter()
        .zip(&scratch.verdicts)
        .enumerate()
        .filter(|(_, (records, _))| **records > 0)
    {
        checked.squares_of_all += u128::from(*records).pow(2);
        checked.all_classes += 1;
        match verdict {
            Verdict::Kept => {
                checked.classes += 1;
                checked.min_class = checked.min_class.min(scratch.size(class));
                checked.max_class = checked.max_class.max(scratch.size(class));
            }
            Verdict::Small => {
                checked.suppressed += records;
                checked.small += records;
            }
            Verdict::Revealing => checked.suppressed += records,
        }
    }
    if checked.classes == 0 {
        checked.min_class = 0;
    }
}

/// Merges entries whose new `keys` are equal, if they have only keys and counts.
fn group_plain<K: Key>(source: &Entries<K>, mut keys: Vec<K>, scratch: &mut Scratch) -> Entries<K> {
    let (mut counts, mut to) = (vec![0; keys.len()], Vec::new());
    let classes = scratch.index.group(&mut keys, K::spread, |entry, class| {
        counts[class] += source.counts[entry];
        if source.people.is_some() {
            to.push(class as u32);
        }
    });
    let (keys, counts) = (keys[..classes].to_vec(), counts[..classes].to_vec());
    let people = source.people.as_ref().map(|people| people.roll_up(&to, keys.len()));
    Entries { keys, counts, sensitive: Vec::new(), population: Vec::new(), people }
}

/// Merges entries whose new `keys` are equal, and that have the same sensitive combination.
fn group<K: Key>(source: &Entries<K>, keys: Vec<K>, scratch: &mut Scratch) -> Entries<K> {
    scratch.index.reset(source.len());
    let mut grouped = Entries::<K>::default();
    let mut to = Vec::new();
    for (entry, (key, n)) in keys.into_iter().zip(&source.counts).enumerate() {
        let combination = source.sensitive.get(entry).copied();
        let persons = source.population.get(entry).copied();
        let hash = key.spread() ^ u64::from(combination.unwrap_or(0)).wrapping_mul(SPREAD);
        let (keys, sensitive) = (&grouped.keys, &grouped.sensitive);
        let at = scratch.index.find_or_insert(hash, keys.len(), |at| {
            keys[at] == key && combination.is_none_or(|combination| sensitive[at] == combination)
        });
        if at == grouped.keys.len() {
            grouped.keys.push(key);
            grouped.counts.push(0);
            grouped.sensitive.extend(combination);
            grouped.population.extend(persons.map(|_| 0));
        }
        if source.people.is_some() {
            to.push(at as u32);
        }
        grouped.counts[at] += n;
        if let Some(persons) = persons {
            grouped.population[at] += persons;
        }
    }
    grouped.people = source.people.as_ref().map(|people| people.roll_up(&to, grouped.keys.len()));
    grouped
}

/// Sorts the entries by class: class `c` has `members[starts[c]..starts[c + 1]]`.
fn class_members<K: Key>(entries: &Entries<K>, scratch: &mut Scratch) {
    let Scratch {
        class_index,
        class_of,
        starts,
        members,
        firsts,
        records,
        persons,
        people,
        member_of,
        ..
    } = scratch;
    class_index.reset(entries.len());
    [&mut *class_of, &mut *starts, &mut *firsts, &mut *member_of].into_iter().for_each(Vec::clear);
    [&mut *records, &mut *persons, &mut *people].into_iter().for_each(Vec::clear);
    for (entry, key) in entries.keys.iter().enumerate() {
        let class = class_index.find_or_insert(key.spread(), firsts.len(), |at| {
            entries.keys[firsts[at] as usize] == *key
        });
        if class == firsts.len() {
            firsts.push(entry as u32);
            starts.push(0);
            records.push(0);
            persons.push(0);
        }
        class_of.push(class as u32);
        records[class] += u64::from(entries.counts[entry]);
        persons[class] += u64::from(entries.population.get(entry).copied().unwrap_or(0));
        starts[class] += 1;
    }
    let mut end = 0;
    for start in starts.iter_mut() {
        (end, *start) = (end + *start, end);
    }
    starts.push(end);
    members.clear();
    members.resize(entries.len(), (0, 0));
    let mut next = starts.clone();
    for (entry, class) in class_of.iter().enumerate() {
        let at = &mut next[*class as usize];
        members[*at as usize] =
            (entries.sensitive.get(entry).copied().unwrap_or(0), entries.counts[entry]);
        member_of.push(*at);
        *at += 1;
    }
}

/// For each level and each higher one, the higher code for each code.
fn steps(hierarchy: &Hierarchy) -> Vec<Vec<Vec<u32>>> {
    let levels = hierarchy.levels();
    (0..levels)
        .map(|low| {
            let mut map: Vec<u32> = (0..hierarchy.labels(low).len() as u32).collect();
            let lift = |level| {
                let parents = hierarchy.parents(level);
                map.iter_mut().for_each(|code| *code = parents[*code as usize]);
                map.clone()
            };
            (low..levels - 1).map(lift).collect()
        })
        .collect()
}

const SPREAD: u64 = 0x9e37_79b9_7f4a_7c15;
