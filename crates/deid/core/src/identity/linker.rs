//! Groups identifiers into patients: by equal values, by merges and by lists.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use super::matching::{Evidence, Node};
use super::mention::{Identifier, Mention, Origin, is_placeholder};
use super::{Crosswalk, PatientIndex, Precedent, Roster, canonical};
use crate::cell::is_missing;

/// Collects the mentions of a run. Memory grows with the identifiers, not with the records.
#[derive(Default)]
pub struct Linker {
    numbers: BTreeMap<Identifier, usize>,
    evidence: Vec<Evidence>,
    /// Each secondary identifier with a primary one that lists it.
    lists: BTreeSet<(usize, usize)>,
    merges: BTreeSet<(usize, usize)>,
    pins: BTreeMap<Arc<str>, Vec<usize>>,
    /// The count of the roster's identifiers, which have the first numbers.
    pinned: usize,
    precedent: Precedent,
}

/// What the steward should know about the identities of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Findings {
    /// Patients outside the roster whose records are filed under several numbers or issuers.
    pub linked: u64,
    /// Numbers under which several patients are filed, who were kept apart.
    pub separated: u64,
    /// Numbers under which several people are filed, who cannot be kept apart.
    pub mixed: u64,
    /// Secondary identifiers that link nobody, because strangers share them.
    pub shared: u64,
    /// Links that were not made, because the roster has two patients.
    pub overruled: u64,
}

impl Linker {
    /// Starts with the patients of the steward's roster.
    pub fn new(roster: Option<&Roster>) -> Linker {
        let mut linker = Linker::default();
        for (identifier, patient) in roster.iter().flat_map(|roster| &roster.rows) {
            let number = linker.number(identifier);
            linker.pins.entry(Arc::clone(patient)).or_default().push(number);
        }
        linker.pinned = linker.count();
        linker
    }

    /// Chooses canonical ids as the study's earlier releases did.
    #[must_use]
    pub fn following(self, precedent: Precedent) -> Linker {
        Linker { precedent, ..self }
    }

    /// Adds the patient of a record.
    pub fn add(&mut self, mention: &Mention) {
        let primary = self.number(&mention.primary);
        self.evidence[primary].is_primary = true;
        self.evidence[primary].add(mention.demographics);
        for other in &mention.others {
            let other = self.number(other);
            self.evidence[other].is_secondary = true;
            self.evidence[other].add(mention.demographics);
            self.lists.insert((other, primary));
        }
    }

    /// Adds two patients whom the source has declared to be one.
    pub fn merge(&mut self, survivor: &Mention, retired: &Mention) {
        self.add(survivor);
        if !is_placeholder(&retired.primary.value) {
            self.add(retired);
            let pair = (self.number(&survivor.primary), self.number(&retired.primary));
            self.evidence[pair.1].is_retired |= survivor.find(&retired.primary.value).is_none();
            self.merges.insert(pair);
        }
    }

    /// The number of identifiers so far.
    pub fn count(&self) -> usize {
        self.numbers.len()
    }

    /// Whether a value occurs in the roster or in a format other than tables.
    pub fn knows(&self, value: &str) -> bool {
        let first = Identifier::new(Origin::Table, value, ["", ""], "");
        let mut equal = self.numbers.range(&first..).take_while(|(id, _)| id.value == first.value);
        self.pins.contains_key(&*first.value)
            || equal.any(|(id, number)| id.origin != Origin::Table || *number < self.pinned)
    }

    /// Decides who is who.
    pub fn finish(mut self, crosswalk: Option<Arc<Crosswalk>>) -> (PatientIndex, Findings) {
        // Sorted positions replace the numbers, so that the order of the records does not matter.
        let mut positions = vec![0; self.numbers.len()];
        let mut graph = Graph { parents: (0..positions.len()).collect(), ..Graph::default() };
        graph.nodes.reserve_exact(positions.len());
        for (id, number) in self.numbers {
            positions[number] = graph.nodes.len();
            graph.nodes.push(Node { id, evidence: std::mem::take(&mut self.evidence[number]) });
        }
        drop(self.evidence);
        let sorted = |pairs: BTreeSet<(usize, usize)>| {
            let mut pairs: Vec<_> =
                pairs.into_iter().map(|(a, b)| (positions[a], positions[b])).collect();
            pairs.sort_unstable();
            pairs
        };
        for (patient, members) in self.pins {
            let root = positions[members[0]];
            members.iter().for_each(|member| graph.parents[positions[*member]] = root);
            graph.pins.insert(root, patient);
        }
        let groups = graph.equal_values();
        groups.iter().for_each(|group| graph.match_roster(group.clone()));
        groups.iter().for_each(|group| graph.match_values(group.clone(), false));
        sorted(self.merges).into_iter().for_each(|(a, b)| graph.join(a, b));
        for list in sorted(self.lists).chunk_by(|a, b| a.0 == b.0) {
            graph.follow_list(list[0].0, &list.iter().map(|pair| pair.1).collect::<Vec<_>>());
        }
        // A list may have shown that two rivals are one patient.
        groups.iter().for_each(|group| graph.match_values(group.clone(), true));
        let roots: Vec<usize> = (0..positions.len()).map(|node| graph.root(node)).collect();
        let Graph { nodes, pins, mut findings, .. } = graph;
        for group in groups {
            let filed = group.filter(|at| nodes[*at].evidence.is_primary);
            let is_mixed = filed.clone().any(|at| nodes[at].evidence.has_several_people());
            let patients: BTreeSet<_> = filed.map(|at| roots[at]).collect();
            let is_new = patients.iter().any(|root| !pins.contains_key(root));
            findings.mixed += u64::from(is_mixed);
            findings.separated += u64::from(patients.len() > 1 && is_new);
        }
        let entries = canonical::assign(nodes, &roots, &pins, self.precedent, &mut findings);
        (PatientIndex::new(entries, crosswalk, self.precedent), findings)
    }

    fn number(&mut self, identifier: &Identifier) -> usize {
        self.numbers.get(identifier).copied().unwrap_or_else(|| {
            self.numbers.insert(identifier.clone(), self.evidence.len());
            self.evidence.push(Evidence::default());
            self.evidence.len() - 1
        })
    }
}

/// Disjoint sets of identifiers.
#[derive(Default)]
struct Graph {
    nodes: Vec<Node>,
    parents: Vec<usize>,
    /// The canonical ids from the roster. INVARIANT: these nodes stay roots.
    pins: BTreeMap<usize, Arc<str>>,
    findings: Findings,
}

impl Graph {
    fn root(&mut self, mut node: usize) -> usize {
        while self.parents[node] != node {
            self.parents[node] = self.parents[self.parents[node]];
            node = self.parents[node];
        }
        node
    }

    fn join(&mut self, a: usize, b: usize) {
        let (a, b) = (self.root(a), self.root(b));
        match (self.pins.contains_key(&a), self.pins.contains_key(&b)) {
            (true, true) => self.findings.overruled += u64::from(a != b),
            (false, true) => self.parents[a] = b,
            (_, false) => self.parents[b] = a,
        }
    }

    fn equal_values(&self) -> Vec<Range<usize>> {
        let groups = self.nodes.chunk_by(|a, b| a.id.value == b.id.value);
        let range = |end: &mut usize, group: &[Node]| {
            *end += group.len();
            Some(*end - group.len()..*end)
        };
        groups.scan(0, range).collect()
    }

    /// Whether the test holds for two of these nodes that are not yet one patient.
    fn any_pair(&mut self, nodes: &[usize], test: impl Fn(&Node, &Node) -> bool) -> bool {
        pairs(nodes)
            .any(|(a, b)| test(&self.nodes[a], &self.nodes[b]) && self.root(a) != self.root(b))
    }

    fn follow_list(&mut self, listed: usize, holders: &[usize]) {
        let is_mixed = |node: &usize| self.nodes[*node].evidence.has_several_people();
        let own = &self.nodes[listed].evidence;
        if is_mixed(&listed)
            || own.is_primary
                && holders.iter().any(|at| own.has_other_birth(&self.nodes[*at].evidence))
            || holders.iter().any(is_mixed)
            || holders.len() > MAX_COMPARED
            || self.any_pair(holders, Node::is_stranger_to)
        {
            self.findings.shared += 1;
        } else {
            holders.iter().for_each(|holder| self.join(*holder, listed));
        }
    }

    /// Gives each row of the roster the records of its issuer. This comes first, so that the row
    /// holds whatever else shares its number or its patient.
    fn match_roster(&mut self, group: Range<usize>) {
        if !(2..=MAX_COMPARED).contains(&group.len())
            || is_placeholder(&self.nodes[group.start].id.value)
        {
            return;
        }
        let all = Vec::from_iter(group);
        for node in &all {
            let root = self.root(*node);
            if self.pins.contains_key(&root) {
                let peers = self.peers(*node, &all, Node::has_issuer_of);
                self.join_all(&peers, &peers);
            }
        }
    }

    /// The candidates that are related to a node, directly or through another. A peer that also
    /// fits a rival must not go to whichever comes first.
    fn peers(
        &self,
        node: usize,
        candidates: &[usize],
        related: fn(&Node, &Node) -> bool,
    ) -> Vec<usize> {
        let direct = |node: usize| {
            candidates
                .iter()
                .copied()
                .filter(move |peer| related(&self.nodes[node], &self.nodes[*peer]))
        };
        Vec::from_iter(direct(node).flat_map(direct).collect::<BTreeSet<_>>())
    }

    /// With `is_last`, a number that stays ambiguous goes to the patient who is filed under it.
    fn match_values(&mut self, group: Range<usize>, is_last: bool) {
        let all: Vec<usize> = group.clone().collect();
        let value = &self.nodes[group.start].id.value;
        let is_placeholder = self.nodes[group.start].evidence.is_placeholder
            || is_placeholder(value) && (is_missing(value) || self.any_pair(&all, Node::differs));
        self.nodes[group].iter_mut().for_each(|node| node.evidence.is_placeholder = is_placeholder);
        for (a, b) in pairs(&all) {
            if self.nodes[a].evidence.is_same_person(&self.nodes[b].evidence) {
                self.join(a, b);
            }
        }
        if is_placeholder
            || all.len() == 1
            || all.len() <= MAX_COMPARED && self.join_all(&all, &all)
        {
            return;
        }
        // Several patients have this value. An identifier joins one only on further evidence.
        for related in [Node::has_issuer_of, Node::has_birth_of] {
            for (at, node) in all.iter().enumerate() {
                let reach = MAX_COMPARED / 2;
                let near = &all[at.saturating_sub(reach)..all.len().min(at + reach)];
                let peers = self.peers(*node, near, related);
                if peers.len() > 1 {
                    self.join_all(&peers, near);
                }
            }
        }
        if is_last && all.len() <= MAX_COMPARED {
            let mut filed = all.clone();
            filed.retain(|node| self.nodes[*node].evidence.is_primary);
            self.join_all(&filed, &all);
        }
    }

    /// Joins the patients of `nodes`, unless they have rival identifiers in `group`.
    fn join_all(&mut self, nodes: &[usize], group: &[usize]) -> bool {
        let roots: BTreeSet<usize> = nodes.iter().map(|node| self.root(*node)).collect();
        let mut members = group.to_vec();
        members.retain(|node| roots.contains(&self.root(*node)));
        let pinned = roots.iter().filter(|root| self.pins.contains_key(root)).count();
        // `NAME&ID` shows that `NAME` and `ID` are one issuer.
        let ids = members.iter().map(|node| &self.nodes[*node].id);
        let is_one_issuer = ids.clone().any(|full| {
            full.issuer.contains('&') && ids.clone().all(|id| id.has_issuer_of(full) != Some(false))
        });
        let rivals = if is_one_issuer { Node::rivals_within_issuer } else { Node::rivals };
        let is_clear = pinned < 2 && !self.any_pair(&members, rivals);
        if is_clear {
            nodes.windows(2).for_each(|pair| self.join(pair[0], pair[1]));
        }
        is_clear
    }
}

fn pairs(nodes: &[usize]) -> impl Iterator<Item = (usize, usize)> {
    let after =
        |(at, a): (usize, usize)| nodes[at + 1..].iter().take(MAX_COMPARED).map(move |b| (a, *b));
    nodes.iter().copied().enumerate().flat_map(after)
}

/// Bounds the pairwise comparisons. A value with more holders or issuers is no evidence.
const MAX_COMPARED: usize = 64;
