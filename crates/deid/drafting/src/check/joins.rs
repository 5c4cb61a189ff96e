//! Finds the joins of the input, and the confirmed columns that show a protected key.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::action::Change;
use medveil_deid_core::kind::Class;
use medveil_schema::Column;
use medveil_words::words;

use super::inclusion::{
    CandidateIndex, JoinCandidate, JoinStrength, KeyExposure, ValueInclusion, lookups,
};
use super::outcome::{JoinSide, ObservedJoin};
use super::treatment::{ActionBasis, class, is_clinical};
use super::{ColumnId, Inspection};

/// The number of shared values whose released forms are compared.
const COMPARED_VALUES: usize = 16;

impl<'a> Inspection<'a> {
    /// Returns each referencing column with its parent.
    pub(super) fn check_joins(&mut self) -> BTreeMap<ColumnId, ColumnId> {
        let candidates = self.places().filter_map(|at| self.candidate(at)).collect();
        let candidates = CandidateIndex::new(candidates);
        let (mut primaries, mut referenced) = (BTreeMap::new(), BTreeSet::new());
        for place in self.places() {
            match self.column(place) {
                Column { key: Some(key), primary: true, .. } => {
                    primaries.entry(key.clone()).or_insert(place);
                }
                column => referenced.extend(column.key.clone()),
            }
        }
        let mut joins = BTreeMap::new();
        for (at, child) in candidates.all.iter().enumerate() {
            let column = self.column(child.place);
            let declared = column.key.as_ref().and_then(|key| primaries.get(key));
            let is_anchor = self.is_link(child.place)
                || column.primary && column.key.as_ref().is_some_and(|k| referenced.contains(k));
            let parent = match declared.filter(|_| !column.primary) {
                Some(parent) => Some(*parent),
                None => self.find_parent(&candidates, at, is_anchor),
            };
            let is_new = |parent: &ColumnId| joins.get(parent) != Some(&child.place);
            joins.extend(parent.filter(is_new).map(|parent| (child.place, parent)));
        }
        joins
    }

    fn candidate(&self, place: ColumnId) -> Option<JoinCandidate<'a>> {
        let (column, treatment) = (self.column(place), self.treatment(place));
        let is_secret = class(column) == Some(Class::DirectIdentifier);
        let exposure = if treatment.is_kept() {
            KeyExposure::Kept
        } else if is_secret {
            KeyExposure::Secret
        } else if column.key.is_some() {
            KeyExposure::Other
        } else {
            treatment.action.filter(|action| action.is_heuristic()).map(|_| KeyExposure::Cleaned)?
        };
        let is_key = column.primary || self.is_link(place);
        let sample = self.sample(place);
        (!sample.values.hashes.is_empty() && !column.follows_host())
            .then(|| JoinCandidate::new(place, sample, is_key, exposure))
    }

    /// The parent of a column for which the schema has none. Others depend on the pseudonyms of an
    /// anchor, so it is never changed.
    fn find_parent(
        &mut self,
        all: &CandidateIndex<'_>,
        at: usize,
        is_anchor: bool,
    ) -> Option<ColumnId> {
        let child = all.all[at].place;
        let place = |found: &ValueInclusion| all.all[found.parent].place;
        let mut found = all.including(at);
        let own = self.treatment(child);
        if is_clinical(self.column(child)) {
            found.retain(|found| {
                found.strength == JoinStrength::Distinctive && !found.is_partial
                    || self.treatment(place(found)).is_kept()
            });
        }
        if own.is_kept() && own.basis != ActionBasis::Name && self.is_confirmed(child) {
            let leak = found.iter().find(|found| self.shows_identifiers(place(found), found));
            if let Some(name) = leak.map(|found| self.name(place(found))) {
                let evidence = words!(
                    "has the values of the protected column `{name}`",
                    "含有受保护的列“{name}”的取值"
                );
                self.dispute(child, evidence);
            }
        }
        let agrees = |found: &&ValueInclusion| {
            let other = (&self.treatment(place(found)), self.column(place(found)));
            own.agrees(self.column(child), other)
        };
        let is_join = |found: &&ValueInclusion| match own.change {
            Change::Removed => false,
            Change::Kept => {
                let (table, column) = place(found);
                let is_code =
                    self.tables[table].reference && found.strength <= JoinStrength::SameRange;
                (is_code || found.strength == JoinStrength::Distinctive)
                    && table != child.0
                    && column == 0
            }
            _ => {
                found.strength <= JoinStrength::SameRange
                    || self.column(child).key == self.column(place(found)).key
            }
        };
        if let Some(holding) = found.iter().filter(agrees).find(is_join) {
            return (!self.column(child).primary || is_anchor).then(|| place(holding));
        }
        if self.is_reviewed(child) || own.change == Change::Removed {
            return None;
        }
        found.retain(|found| !agrees(&found));
        self.propose_parent(all, child, found, is_anchor)
    }

    /// Whether an inclusion proves that a column has the identifiers of patients or their records.
    fn shows_identifiers(&self, parent: ColumnId, found: &ValueInclusion) -> bool {
        let is_proof = match found.strength {
            JoinStrength::Distinctive => true,
            // Years and weights lie in blocks of four digits too.
            JoinStrength::SameBlock => {
                self.is_patient(parent)
                    && found.shared >= 5
                    && self.sample(parent).percent(|number| number.len() > 4) == 100
            }
            JoinStrength::SameRange | JoinStrength::Chance => false,
        };
        is_proof
            && class(self.column(parent)) == Some(Class::DirectIdentifier)
            && !self.tables[parent.0].reference
            && !self.treatment(parent).is_kept()
    }

    pub(super) fn is_patient(&self, place: ColumnId) -> bool {
        self.is_link(place) && self.tables[place.0].through.is_none()
    }

    pub(super) fn join(&self, child: ColumnId, parent: ColumnId) -> ObservedJoin {
        let (own, other) = (&self.sample(child).values, &self.sample(parent).values);
        let shared = lookups(own, other).filter_map(|(at, found)| Some((at, found?)));
        let texts = |(a, b)| (own.texts.get(a).to_owned(), other.texts.get(b).to_owned());
        let (ours, theirs) = shared.take(COMPARED_VALUES).map(texts).unzip();
        let side = |place: ColumnId, values| JoinSide::new(&self.tables[place.0], place.1, values);
        let treatment = self.treatment(child);
        let is_planned = treatment.change != Change::Removed
            && treatment.agrees(self.column(child), (&self.treatment(parent), self.column(parent)));
        let leaves = |place: ColumnId| self.treatment(place).change != Change::Removed;
        let key = &self.column(child).key;
        let is_declared = key.is_some() && *key == self.column(parent).key;
        ObservedJoin {
            child: side(child, ours),
            parent: side(parent, theirs),
            is_planned,
            is_required: is_declared && self.is_confirmed(child) && leaves(child) && leaves(parent),
            compared: lookups(own, other).count(),
            missing: lookups(own, other).filter(|(_, found)| found.is_none()).count(),
            is_sampled: own.level > 0 || other.level > 0,
        }
    }
}
