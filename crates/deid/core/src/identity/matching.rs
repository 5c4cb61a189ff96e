//! The evidence for and against two identifiers belonging to one patient.

use std::num::NonZeroU64;

use super::mention::{Demographics, Identifier, Origin};

/// What the records say about an identifier.
#[derive(Default)]
pub(super) struct Evidence {
    people: Vec<Demographics>,
    /// Whether a record is filed under it.
    pub is_primary: bool,
    /// Whether a record lists it beside its primary identifier.
    pub is_secondary: bool,
    /// Whether it was merged into another identifier.
    pub is_retired: bool,
    /// Whether it stands for a missing number.
    pub is_placeholder: bool,
}

impl Evidence {
    pub fn add(&mut self, person: Demographics) {
        const MAX_PEOPLE: usize = 16;
        let is_new = person != Demographics::default() && !self.people.contains(&person);
        if is_new && self.people.len() < MAX_PEOPLE {
            self.people.reserve_exact(1);
            self.people.push(person);
        }
    }

    /// Whether its records differ in both name and birth date. One difference is a correction.
    pub fn has_several_people(&self) -> bool {
        self.pairs(self).any(|(a, b)| {
            equal(a.name, b.name) == Some(false) && equal(a.birth, b.birth) == Some(false)
        })
    }

    /// Whether both have a birth date in common; `None` if one has none.
    pub fn shares_birth(&self, other: &Evidence) -> Option<bool> {
        self.pairs(other).filter_map(|(a, b)| equal(a.birth, b.birth)).max()
    }

    pub fn shares_name(&self, other: &Evidence) -> Option<bool> {
        self.pairs(other).filter_map(|(a, b)| equal(a.name, b.name)).max()
    }

    /// Whether all records of both have the same birth date.
    pub fn has_birth_of(&self, other: &Evidence) -> bool {
        self.pairs(other).filter_map(|(a, b)| equal(a.birth, b.birth)).min() == Some(true)
    }

    /// Whether it has a birth date that `other` contradicts.
    pub fn has_other_birth(&self, other: &Evidence) -> bool {
        self.people.iter().any(|a| {
            other.people.iter().filter_map(|b| equal(a.birth, b.birth)).max() == Some(false)
        })
    }

    pub fn is_same_person(&self, other: &Evidence) -> bool {
        self.has_birth_of(other) && self.shares_name(other) == Some(true)
    }

    fn pairs(&self, other: &Evidence) -> impl Iterator<Item = (Demographics, Demographics)> {
        self.people.iter().flat_map(|a| other.people.iter().map(|b| (*a, *b)))
    }
}

/// An identifier with its evidence.
pub(super) struct Node {
    pub id: Identifier,
    pub evidence: Evidence,
}

impl Node {
    /// Whether two equal values come from one numbering of one issuer.
    pub fn has_issuer_of(&self, other: &Node) -> bool {
        self.id.has_issuer_of(&other.id) == Some(true) && !self.rivals(other)
    }

    pub fn has_birth_of(&self, other: &Node) -> bool {
        self.evidence.has_birth_of(&other.evidence)
    }

    /// Whether anything suggests that two people are filed under a placeholder.
    pub fn differs(&self, other: &Node) -> bool {
        let (a, b) = (&self.id, &other.id);
        let is_described = |id: &Identifier| id.scheme.bytes().any(|byte| byte != b'0');
        self.contradicts(other)
            || a.origin == b.origin && a.scheme != b.scheme && is_described(a) && is_described(b)
    }

    /// Whether two equal values may be equal by chance.
    pub fn rivals(&self, other: &Node) -> bool {
        if self.id.has_issuer_of(&other.id) != Some(false) {
            return self.rivals_within_issuer(other);
        }
        // A FHIR system is a URL, so it seldom equals the issuer's name in other formats.
        let has_system = [self.id.origin, other.id.origin].contains(&Origin::Fhir);
        self.is_comparable(other)
            || !self.evidence.shares_birth(&other.evidence).unwrap_or(has_system)
    }

    /// Whether both spell issuers and schemes in the same way.
    fn is_comparable(&self, other: &Node) -> bool {
        self.id.origin == other.id.origin
            || [self.id.origin, other.id.origin].contains(&Origin::Any)
    }

    /// Whether two equal values may come from different numberings of one issuer.
    pub fn rivals_within_issuer(&self, other: &Node) -> bool {
        let (a, b) = (&self.id, &other.id);
        let birth = self.evidence.shares_birth(&other.evidence);
        let are_primary = self.evidence.is_primary && other.evidence.is_primary;
        if a.is_resource() || b.is_resource() {
            a.origin == b.origin && a.scheme != b.scheme || birth == Some(false)
        } else if self.is_comparable(other)
            && a.scheme != b.scheme
            && !a.scheme.is_empty()
            && !b.scheme.is_empty()
        {
            !birth.unwrap_or(are_primary)
        } else {
            !are_primary && birth == Some(false)
        }
    }

    /// Whether two primary identifiers are strangers although they list the same further one,
    /// such as the number of a family or a study.
    pub fn is_stranger_to(&self, other: &Node) -> bool {
        let (a, b) = (&self.id, &other.id);
        if a.issuer == b.issuer && a.scheme == b.scheme {
            // Twins share a birth date.
            return !self.evidence.is_same_person(&other.evidence);
        }
        self.contradicts(other)
    }

    /// Whether the birth dates differ or, without them, the names.
    pub fn contradicts(&self, other: &Node) -> bool {
        let (a, b) = (&self.evidence, &other.evidence);
        let name = || a.shares_name(b).filter(|_| self.id.origin == other.id.origin);
        a.shares_birth(b).or_else(name) == Some(false)
    }
}

fn equal(a: Option<NonZeroU64>, b: Option<NonZeroU64>) -> Option<bool> {
    Some(a? == b?)
}
