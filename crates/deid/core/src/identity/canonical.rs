//! Chooses each patient's canonical id, so that as few pseudonyms as possible depend on links.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::index::Entry;
use super::matching::Node;
use super::{Findings, Precedent};

/// Gives each node the id of its patient. No two patients get the same id.
pub(super) fn assign(
    nodes: Vec<Node>,
    roots: &[usize],
    pins: &BTreeMap<usize, Arc<str>>,
    precedent: Precedent,
    findings: &mut Findings,
) -> Vec<Entry> {
    let order = by_patient(&nodes, roots, precedent);
    let mut ids: Vec<Option<Arc<str>>> = vec![None; nodes.len()];
    let (mut best, mut duplicates) = (Vec::new(), BTreeSet::<usize>::new());
    for members in order.chunk_by(|a, b| roots[*a] == roots[*b]) {
        let (root, first) = (roots[members[0]], &nodes[members[0]].id);
        ids[root] = pins.get(&root).cloned();
        let id = ids[root].as_deref().unwrap_or(&first.value);
        let resources = members.iter().filter(|at| nodes[**at].id.is_resource());
        let lead = resources.clone().min_by_key(|at| &*nodes[**at].id.value != id);
        duplicates.extend(resources.filter(|at| Some(*at) != lead));
        if ids[root].is_none() {
            best.push(members[0]);
            findings.linked += u64::from(members.iter().map(|at| &nodes[*at]).any(|node| {
                node.evidence.is_primary
                    && (node.id.value != first.value || node.id.has_issuer_of(first) == Some(false))
            }));
        }
    }
    best.sort_unstable();
    let mut taken: BTreeSet<Arc<str>> = pins.values().cloned().collect();
    for claimants in best.chunk_by(|a, b| nodes[*a].id.value == nodes[*b].id.value) {
        let owner = owner(&nodes, claimants);
        for at in claimants {
            let node = &nodes[*at];
            let is_free = owner == Some(*at)
                && !is_retired_elsewhere(&nodes, roots, *at)
                && !taken.contains(&*node.id.value);
            let id = if is_free { (*node.id.value).into() } else { qualified(node, &mut taken) };
            ids[roots[*at]] = Some(id);
        }
    }
    let entry = |(at, node): (usize, Node)| Entry {
        patient: ids[roots[at]].clone().expect("every root is pinned or has a best member"),
        is_primary: node.evidence.is_primary,
        is_duplicate: duplicates.contains(&at),
        id: node.id,
    };
    nodes.into_iter().enumerate().map(entry).collect()
}

/// The nodes of each patient in turn, the best id first.
fn by_patient(nodes: &[Node], roots: &[usize], precedent: Precedent) -> Vec<usize> {
    let key = |at: usize| (roots[at], &*nodes[at].id.value);
    let retired: BTreeSet<_> =
        (0..nodes.len()).filter(|at| nodes[*at].evidence.is_retired).map(key).collect();
    let mut order: Vec<usize> = (0..nodes.len()).collect();
    order.sort_by_cached_key(|at| {
        let Node { id, evidence } = &nodes[*at];
        let flaws = (evidence.is_placeholder, !evidence.is_primary, retired.contains(&key(*at)));
        let format = precedent.rank(id.origin);
        (roots[*at], flaws, format, evidence.is_secondary, &id.value, !id.issuer.contains('&'))
    });
    order
}

/// The patient whose id is the plain value. None of two issuers gets it, since an earlier release
/// may have given its pseudonym to the other.
fn owner(nodes: &[Node], claimants: &[usize]) -> Option<usize> {
    let mut claimants = claimants.to_vec();
    claimants.retain(|at| !nodes[*at].evidence.is_placeholder);
    if claimants.len() > 1 {
        claimants.retain(|at| nodes[*at].evidence.is_primary);
    }
    if claimants.len() > 1 {
        claimants.retain(|at| nodes[*at].id.issuer.is_empty());
    }
    claimants.into_iter().min_by_key(|at| nodes[*at].id.origin)
}

/// Whether another issuer's patient had this value before a merge, and so perhaps its pseudonym.
fn is_retired_elsewhere(nodes: &[Node], roots: &[usize], at: usize) -> bool {
    let id = &nodes[at].id;
    let is_equal = |other: &usize| nodes[*other].id.value == id.value;
    let mut equal =
        (0..at).rev().take_while(is_equal).chain((at..nodes.len()).take_while(is_equal));
    equal.any(|other| {
        roots[other] != roots[at]
            && nodes[other].evidence.is_retired
            && nodes[other].id.has_issuer_of(id) == Some(false)
    })
}

fn qualified(Node { id, evidence }: &Node, taken: &mut BTreeSet<Arc<str>>) -> Arc<str> {
    let is_by_scheme = evidence.is_placeholder || id.issuer.is_empty();
    let mut text = format!("{}@{}", id.value, if is_by_scheme { &id.scheme } else { &id.issuer });
    while taken.contains(&*text) {
        text.push('+');
    }
    let text: Arc<str> = text.into();
    taken.insert(Arc::clone(&text));
    text
}
