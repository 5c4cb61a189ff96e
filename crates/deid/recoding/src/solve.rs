//! Partitions the patients, then their events, then the further values of each event.

use std::collections::BTreeMap;

use foldhash::HashSet;
use medveil_anonymity::fingerprint::both;
use medveil_anonymity::partition::{Domain, NONE, Partitioner, Requirement, Units};
use medveil_deid_core::kind::Kind;

use super::attributes::Attribute;
use super::{births, need, parallel};
use crate::grouping::{Grouper, Grouping, Windows};
use crate::problem::RecodingProblem;
use crate::solution::{RecodedAttribute, RecodingSolution};
use crate::traits::shown_label;

/// The weight of an event's second value, relative to its main value.
const SECOND: f64 = 0.1;

impl RecodingProblem<'_> {
    /// Recodes all attributes but the one that is given up; `None` if even a single class fails.
    pub(super) fn solve(
        &self,
        requirement: &Requirement,
        given_up: Option<usize>,
    ) -> Option<RecodingSolution> {
        let solution = self.solve_with(requirement, given_up, Windows::OfAllAges)?;
        let has_unneeded_age = self.attributes.iter().any(|own| own.is_bounded() && !own.is_needed);
        if !has_unneeded_age || need::are_met(self, &solution, given_up) {
            return Some(solution);
        }
        // An age that nobody has asked for must not cost a needed column.
        let other = self.solve_with(requirement, given_up, Windows::OfNeededAges);
        Some(other.filter(|other| need::are_met(self, other, given_up)).unwrap_or(solution))
    }

    fn solve_with(
        &self,
        requirement: &Requirement,
        given_up: Option<usize>,
        windows: Windows,
    ) -> Option<RecodingSolution> {
        let cohort = &self.cohort;
        let wanted = || self.attributes.iter().enumerate().filter(|(at, _)| Some(*at) != given_up);
        let (persons, strata) = self.strata(requirement)?;
        let [(patients, of_patients), (events, of_events)] = self.units(persons.clone(), wanted());
        let mut solution = RecodingSolution::suppressed(self);
        let mut by_patient =
            Partitioner::new(&patients, requirement).with_dependents(&events, &cohort.starts);
        let least = self.settings.least_class();
        let grouper = Grouper {
            problem: self,
            requirement,
            units: &patients,
            persons: &persons,
            attributes: &of_patients,
            windows,
        };
        let mut grouping = grouper.group(strata, &by_patient);
        let mut joining = solution.admit(self, &grouping);
        grouping.classes.extend(self.returning.classes(|group| by_patient.classes(group)));
        let mut of_classes = Vec::new();
        for class in grouping.classes {
            let mut own: Vec<u32> = class.iter().flat_map(|p| cohort.events_of(*p)).collect();
            for (number, at) in of_patients.iter().enumerate() {
                let nodes = class.iter().map(|patient| patients.values(number)[*patient as usize]);
                self.label_class(
                    &self.attributes[*at],
                    nodes,
                    (&class, &own),
                    &mut solution.recoded[*at],
                );
            }
            let earlier = self.returning.class(class[0] as usize);
            own.extend(earlier.and_then(|class| joining.remove(&class.group)).unwrap_or_default());
            of_classes.push((own, earlier.map_or(0, |_| least)));
        }
        let mut classes =
            self.main_values(requirement, (&events, &of_events), of_classes, &mut solution);
        joining.values().for_each(|events| solution.add_class(cohort, events, least));
        for (at, attribute) in wanted().filter(|(_, attribute)| !attribute.of_patient) {
            if self.is_listed(attribute) {
                let emptied = &mut solution.recoded[at].emptied;
                classes = classes
                    .iter()
                    .flat_map(|class| self.split_empty(requirement.k(), attribute, class, emptied))
                    .collect();
            }
            classes =
                self.further_values(requirement, attribute, classes, &mut solution.recoded[at]);
        }
        solution.refine(&classes);
        Some(solution)
    }

    /// The patients and the events, each with the indices of their `wanted` attributes.
    fn units<'b>(
        &'b self,
        persons: Vec<u32>,
        wanted: impl Iterator<Item = (usize, &'b Attribute)>,
    ) -> [(Units<'b>, Vec<usize>); 2] {
        let cohort = &self.cohort;
        let mut patients = Units::new(persons, self.sensitive_by_patient());
        let all_events = 0..cohort.patients.len() as u32;
        let sensitive = self.protected.iter().map(|column| {
            column.by_owner(cohort.events[column.table].iter().copied(), all_events.len())
        });
        let owners = cohort.patients.iter().map(|patient| cohort.persons[*patient as usize]);
        let mut events = Units::new(owners.collect(), sensitive.collect());
        let (mut of_patients, mut of_events) = (Vec::new(), Vec::new());
        for (at, attribute) in wanted {
            let Attribute { scale, weight, .. } = attribute;
            if let Some(mut values) = attribute.by_patient(cohort) {
                attribute.level_stated_bands(&mut values);
                for (patient, node) in (0..).zip(&mut values) {
                    if self.returning.has_label(attribute, patient) {
                        *node = Domain::ABSENT;
                    }
                }
                patients.add(&scale.domain, *weight, values);
                of_patients.push(at);
            } else {
                let values = all_events.clone().map(|event| attribute.main(event)).collect();
                events.add(&scale.domain, *weight, values);
                of_events.push(at);
            }
        }

        // Second values are labelled later, but lesser attributes must leave room for them.
        for attribute in of_events.iter().map(|at| &self.attributes[*at]) {
            let values: Vec<u32> =
                all_events.clone().map(|event| attribute.nth(event, 1)).collect();
            if values.iter().any(|node| *node != Domain::ABSENT) {
                events.add(&attribute.scale.domain, SECOND * attribute.weight, values);
            }
        }

        [(patients, of_patients), (events, of_events)]
    }

    /// Recodes the main values of the `attributes` of events, and returns their classes.
    /// `of_patients` has the events of each class of patients, and its least number of persons.
    fn main_values(
        &self,
        requirement: &Requirement,
        (events, attributes): (&Units<'_>, &[usize]),
        of_patients: Vec<(Vec<u32>, usize)>,
        solution: &mut RecodingSolution,
    ) -> Vec<Vec<u32>> {
        // Events of different sorts, such as visits and deaths, do not hide each other.
        let relaxed = self.relaxed(requirement);
        let of_rarest = relaxed.as_ref().unwrap_or(requirement);
        let (mut groups, mut outlines) = (Vec::new(), Vec::new());
        for (own, _) in &of_patients {
            let mut sorts = vec![Vec::new(); attributes.len() + 1];
            for &event in own {
                let has = |number: &usize| events.values(*number)[event as usize] != Domain::ABSENT;
                sorts[(0..attributes.len()).find(has).unwrap_or(attributes.len())].push(event);
            }
            let without_values = sorts.pop().filter(|sort| !sort.is_empty());
            sorts.retain(|sort| of_rarest.accepts(events, sort));
            outlines.push((without_values, sorts.len()));
            groups.extend(sorts);
        }

        let partitioner = Partitioner::new(events, requirement);
        let mut found = parallel::classes(&partitioner, &groups, self.settings.threads).into_iter();
        let mut classes = Vec::new();
        for ((own, least), (without_values, sorts)) in of_patients.into_iter().zip(outlines) {
            solution.add_class(&self.cohort, &own, least);
            classes.extend(without_values);
            for class in found.by_ref().take(sorts).flatten() {
                for (number, at) in attributes.iter().enumerate() {
                    let nodes = class.iter().map(|event| events.values(number)[*event as usize]);
                    solution.recoded[*at].label(&self.attributes[*at], nodes, &class, 0, None);
                }
                solution.add_class(&self.cohort, &class, 0);
                classes.push(class);
            }
        }
        classes
    }

    /// Labels one attribute for a class of patients, who have these `events`.
    fn label_class(
        &self,
        attribute: &Attribute,
        nodes: impl Iterator<Item = u32> + Clone,
        (class, events): (&[u32], &[u32]),
        recoded: &mut RecodedAttribute,
    ) {
        let earlier = self.returning.class(class[0] as usize);
        let is_frozen = attribute.of_patient && nodes.clone().all(|node| node == Domain::ABSENT);
        match earlier {
            // Only the loss counts. The tables get the frozen text.
            Some(earlier) if is_frozen => {
                let label = shown_label(earlier, attribute).unwrap_or_default();
                class.iter().for_each(|patient| recoded.adopt(attribute, *patient, &label));
            }
            Some(_) if class.len() < self.settings.least_class() => {}
            _ => {
                let owners = if attribute.of_patient { class } else { events };
                recoded.label(attribute, nodes, owners, 0, self.latest_birth(attribute, class));
            }
        }
    }

    /// The upper limit for the label of these patients, if the attribute is their birth date.
    fn latest_birth(&self, attribute: &Attribute, patients: &[u32]) -> Option<f64> {
        if !attribute.of_patient || attribute.kind != Some(Kind::BirthDate) {
            return None;
        }
        let latest = |patient: &u32| {
            let day = (*self.first_days.get(*patient as usize)?)?;
            births::latest(&attribute.scale, attribute.main(*patient), day)
        };
        patients.iter().filter_map(latest).reduce(f64::min)
    }

    /// Parts the events with a list from those without. If either kind is rare, lists are emptied.
    fn split_empty(
        &self,
        k: usize,
        attribute: &Attribute,
        class: &[u32],
        emptied: &mut HashSet<u32>,
    ) -> [Vec<u32>; 2] {
        let (mut with, mut without) = self.split_by_length(k, attribute, class, 0);
        if !without.is_empty() && self.persons_up_to(k, &with).len() < k {
            (with, without) = (Vec::new(), class.to_vec());
        }
        emptied.extend(without.iter().filter(|event| !attribute.items_of(**event).is_empty()));
        [with, without]
    }

    /// Recodes the second value of each event within its class, then the third within the classes
    /// that result, and so on. So k patients show the same list, and no more. Returns the refined
    /// classes.
    fn further_values(
        &self,
        requirement: &Requirement,
        attribute: &Attribute,
        mut open: Vec<Vec<u32>>,
        recoded: &mut RecodedAttribute,
    ) -> Vec<Vec<u32>> {
        let (mut done, mut rank) = (Vec::new(), 0);
        while !open.is_empty() {
            rank += 1;
            let (mut events, mut groups) = (Vec::new(), Vec::new());
            for class in open.drain(..) {
                let (with, without) =
                    self.split_by_length(requirement.k(), attribute, &class, rank);
                groups.push((events.len() as u32..(events.len() + with.len()) as u32, without));
                events.extend(with);
            }
            let node = |event: &u32| attribute.nth(*event, rank);
            let persons = events.iter().map(|event| self.cohort.person_of_event(*event));
            let mut units = Units::new(persons.collect(), Vec::new());
            units.add(&attribute.scale.domain, 1.0, events.iter().map(node).collect());
            let mut partitioner = Partitioner::new(&units, requirement);
            for (group, mut rest) in groups {
                let group: Vec<u32> = group.collect();
                if requirement.accepts(&units, &group) {
                    for class in partitioner.classes(group) {
                        let class: Vec<u32> = class.iter().map(|at| events[*at as usize]).collect();
                        recoded.label(attribute, class.iter().map(node), &class, rank, None);
                        open.push(class);
                    }
                } else {
                    rest.extend(group.iter().map(|at| events[*at as usize]));
                    rest.sort_unstable();
                }
                done.push(rest);
            }
        }
        done
    }

    /// The events that show a value of this rank, and those that end before it. If fewer than `k`
    /// persons have the latter, events with the rarest next values are cut short to hide them.
    fn split_by_length(
        &self,
        k: usize,
        attribute: &Attribute,
        class: &[u32],
        rank: usize,
    ) -> (Vec<u32>, Vec<u32>) {
        let (mut with, mut without): (Vec<u32>, Vec<u32>) =
            class.iter().partition(|event| attribute.items_of(**event).len() > rank);
        if with.is_empty() || without.is_empty() {
            return (with, without);
        }
        let person = |event: &u32| self.cohort.person_of_event(*event);
        let mut persons = self.persons_up_to(k, &without);
        if persons.len() < k {
            let share = |event: &u32| attribute.scale.domain.share(attribute.nth(*event, rank));
            // Shares are not negative, so their bits have the same order.
            with.sort_by_cached_key(|event| share(event).to_bits());
            without.extend(
                with.extract_if(.., |event| persons.len() < k && persons.insert(person(event))),
            );
        }
        with.sort_unstable();
        without.sort_unstable();
        (with, without)
    }

    fn persons_up_to(&self, k: usize, events: &[u32]) -> HashSet<u32> {
        let mut persons = HashSet::default();
        for event in events {
            if persons.insert(self.cohort.person_of_event(*event)) && persons.len() == k {
                break;
            }
        }
        persons
    }

    fn is_new(&self, patient: u32) -> bool {
        self.returning.class(patient as usize).is_none() && !self.held.contains(&patient)
    }

    /// Groups the new patients by the tables that show their attributes, and by whether they have
    /// events: only those can hide each other. Groups that are too small join the largest without
    /// counting towards its k. Returns the person that each patient counts as, and the groups.
    fn strata(&self, requirement: &Requirement) -> Option<(Vec<u32>, Vec<Vec<u32>>)> {
        let mut persons = self.cohort.persons.clone();
        if self.lets_join {
            // The tables that a newcomer is in are facts of a visit, like the month of joining.
            let mut all = Vec::from_iter((0..persons.len() as u32).filter(|own| self.is_new(*own)));
            all.retain(|patient| self.cohort.is_named(*patient as usize));
            all.retain(|patient| {
                self.attributes.iter().any(|own| own.main(*patient) != Domain::ABSENT)
            });
            return Some((persons, Vec::from_iter((!all.is_empty()).then_some(all))));
        }
        // The last table seen, a fingerprint of all of them, and whether there are events.
        let mut seen = vec![(usize::MAX, 0, false); persons.len()];
        for (at, table) in self.tables.iter().enumerate() {
            let has = |of_patient: bool| {
                let mut all = self.attributes.iter().filter(|a| a.of_patient == of_patient);
                all.any(|attribute| attribute.columns.iter().any(|(table, _)| *table == at))
            };
            let (has_patients, has_events) = (has(true), has(false));
            for row in table.rows() {
                let (last, tables, events) = &mut seen[self.cohort.patient(at, row)];
                if has_patients && std::mem::replace(last, at) != at {
                    *tables = both(*tables, at as u64 + 1);
                }
                *events |= has_events;
            }
        }
        let mut groups: BTreeMap<(u64, bool), Vec<u32>> = BTreeMap::new();
        for (patient, (_, tables, events)) in (0..).zip(seen) {
            if self.is_new(patient) {
                groups.entry((tables, events)).or_default().push(patient);
            }
        }
        let units = Units::new(persons.clone(), self.sensitive_by_patient());
        let (mut strata, small): (Vec<_>, Vec<_>) =
            groups.into_values().partition(|group| requirement.accepts(&units, group));
        let mut small = small.concat();
        let Some(largest) = strata.iter_mut().max_by_key(|stratum| stratum.len()) else {
            small.sort_unstable();
            let stratum = requirement.accepts(&units, &small).then_some(small);
            // A later delivery may have only a few records without a patient, which get no labels.
            let is_solved = stratum.is_some() || self.settings.frozen().is_some();
            return is_solved.then(|| (persons, Vec::from_iter(stratum)));
        };
        // Person 0 may stand for many patients, which must stay adjacent.
        for patient in small.iter().filter(|patient| self.cohort.persons[**patient as usize] > 0) {
            persons[*patient as usize] = NONE;
        }
        largest.extend(small);
        largest.sort_unstable();
        Some((persons, strata))
    }
}

impl RecodingSolution {
    /// Gives newcomers the labels of the classes that they join. Returns their events by group.
    fn admit(
        &mut self,
        problem: &RecodingProblem<'_>,
        grouping: &Grouping,
    ) -> BTreeMap<u64, Vec<u32>> {
        let mut events = BTreeMap::<u64, Vec<u32>>::new();
        for (patient, class) in &grouping.joining {
            for (at, label) in class.labels.iter().enumerate() {
                self.recoded[at].adopt(
                    &problem.attributes[at],
                    *patient,
                    label.as_deref().unwrap_or_default(),
                );
            }
            self.joining.insert(*patient, class.group);
            events.entry(class.group).or_default().extend(problem.cohort.events_of(*patient));
        }
        self.waiting.extend(&grouping.waiting);
        events
    }
}
