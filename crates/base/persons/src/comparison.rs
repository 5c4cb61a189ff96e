//! Compares all datasets of a hospital: where one id may stand for two people, and where a refusal
//! cannot be looked up.
//!
//! Numbers that are known to have one issuer form a *series*. A refuser can be looked for in a
//! dataset if each of its patients shares a *clue* with them: a number of the same series, an
//! identity number, or a name and a birth date.

use std::collections::{BTreeMap, BTreeSet};

use crate::demographics::{Demographics, Trust};
use crate::directory::Directory;
use crate::issuer::Issuer;
use crate::overlap::{Numbering, Overlap};
use crate::roster::Roster;

/// The most ids that stand as examples of a finding.
pub const EXAMPLES: usize = 10;

/// A dataset in a comparison.
pub struct Side {
    pub label: String,
    /// The issuer of its patient column, if the steward has stated it.
    pub issuer: Option<Issuer>,
    /// The issuers of its declared further columns.
    pub columns: BTreeMap<String, Issuer>,
    /// Whether it is the hospital's first dataset, whose numbers `hospital` stands for.
    pub is_first: bool,
    pub roster: Roster,
}

/// The ids that two datasets share, in their patient columns or through a further one.
pub struct Pair {
    /// If they are equal, two columns of one dataset give an id to different patients.
    pub labels: [String; 2],
    pub numbering: Numbering,
    pub overlap: Overlap,
}

#[derive(Default)]
pub struct Comparison {
    pub pairs: Vec<Pair>,
    /// The labels of the further datasets whose issuer neither the steward nor the records show.
    /// A consent under one of their numbers may be a stranger's.
    pub unstated: BTreeSet<String>,
    series: Series,
    /// For each dataset, the sets of clues that its patients have, each with its first patients.
    clues: BTreeMap<String, BTreeMap<BTreeSet<Clue>, Vec<String>>>,
}

/// A dataset in which a refuser is not found, and may be.
pub struct Gap<'a> {
    pub label: &'a str,
    /// Whether the dataset says who all its patients are, and only the refuser's records do not.
    pub lies_with_refuser: bool,
    /// The first patients who cannot be compared with the refuser. Empty if none can.
    pub examples: Vec<&'a String>,
}

/// Something by which two records can be told to be one person's, or two people's.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Clue {
    /// A number of the series that this source represents.
    Number(Source),
    ResidentId,
    OtherIdentity,
    NameAndBirth,
}

/// Where numbers come from.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    Issuer(Issuer),
    /// The patient column of the dataset with this label.
    Patients(String),
    /// A label, and one of its further columns.
    Column(String, String),
}

/// Disjoint sets of sources. Each source leads to another of its series.
#[derive(Default)]
struct Series(BTreeMap<Source, Source>);

impl Pair {
    /// The ids that must wait until the steward has vouched for the pair.
    pub fn unconfirmed(&self) -> BTreeSet<String> {
        match self.numbering {
            Numbering::Same | Numbering::Stated => BTreeSet::new(),
            Numbering::Unverified | Numbering::Contradicted => {
                self.overlap.differing().chain(&self.overlap.unknown).cloned().collect()
            }
        }
    }

    /// The ids that the steward must look at one by one. If most differ only in part, the datasets
    /// just write names or dates in two ways.
    pub fn conflicting(&self) -> Vec<&String> {
        match self.numbering {
            Numbering::Same => self.overlap.differing().collect(),
            _ => self.overlap.strangers.iter().collect(),
        }
    }
}

impl Comparison {
    /// `is_vouched_for` tells whether the steward has dismissed the doubt about two labels.
    pub fn new(sides: &[Side], is_vouched_for: impl Fn(&[String; 2]) -> bool) -> Self {
        let mut comparison = Self::default();
        for (at, side) in sides.iter().enumerate() {
            if let Some(issuer) = side.issuer {
                comparison.series.join(side.patients(), Source::Issuer(issuer));
            }
            for (column, issuer) in &side.columns {
                comparison.series.join(side.column(column), Source::Issuer(*issuer));
            }
            comparison.compare_own_columns(side);
            for earlier in &sides[..at] {
                comparison.compare_patients(side, earlier, &is_vouched_for);
                comparison.compare_columns(side, earlier, &is_vouched_for);
                comparison.compare_columns(earlier, side, &is_vouched_for);
            }
        }

        // Only a statement, or evidence, leads to the series of the hospital.
        let first = sides.iter().filter(|side| side.is_first).map(Side::patients);
        let hospital = first.chain([Source::Issuer(Issuer::default())]);
        let hospital = Vec::from_iter(hospital.map(|source| comparison.series.find(source)));
        for side in sides.iter().filter(|side| side.issuer.is_none()) {
            if !hospital.contains(&comparison.series.find(side.patients())) {
                comparison.unstated.insert(side.label.clone());
            }
        }

        for side in sides {
            let mut clues = BTreeMap::<_, Vec<String>>::new();
            for patient in &side.roster.patients {
                let examples = clues.entry(comparison.clues(patient, side, sides)).or_default();
                examples.extend((examples.len() < EXAMPLES).then(|| patient.0.clone()));
            }
            comparison.clues.insert(side.label.clone(), clues);
        }
        comparison
    }

    /// The datasets in which the person with these ids is not found, and may be.
    pub fn unsearchable<'a, D: Directory>(
        &self,
        directory: &D,
        ids: impl IntoIterator<Item = &'a str>,
    ) -> Result<Vec<Gap<'_>>, D::Error> {
        if self.clues.len() < 2 {
            return Ok(Vec::new());
        }
        let (mut clues, mut found_in) = (BTreeSet::new(), BTreeSet::new());
        for id in ids {
            for (label, records) in directory.demographics(id)? {
                clues.extend(self.own_clues(&label, &records));
                found_in.insert(label);
            }
        }
        // A refuser whom no dataset has is put to the steward anyway.
        if found_in.is_empty() {
            return Ok(Vec::new());
        }
        let names_somebody =
            |clues: &BTreeSet<Clue>| clues.iter().any(|clue| !matches!(clue, Clue::Number(_)));
        let mut gaps = Vec::new();
        for (label, patients) in self.clues.iter().filter(|(it, _)| !found_in.contains(*it)) {
            let (incomparable, comparable): (Vec<_>, Vec<_>) =
                patients.iter().partition(|(theirs, _)| theirs.is_disjoint(&clues));
            if incomparable.is_empty() {
                continue;
            }
            let examples = incomparable.into_iter().flat_map(|(_, examples)| examples);
            gaps.push(Gap {
                label,
                lies_with_refuser: !names_somebody(&clues) && patients.keys().all(names_somebody),
                examples: if comparable.is_empty() { Vec::new() } else { examples.collect() },
            });
        }
        Ok(gaps)
    }

    fn compare_own_columns(&mut self, side: &Side) {
        let mut overlap = Overlap::default();
        let others = side.roster.patients.values().flat_map(|found| &found.others);
        let ambiguous = others.filter(|other| other.trust == Trust::Ambiguous);
        overlap.unknown.extend(ambiguous.map(|other| other.id.clone()));
        if overlap.count() > 0 && side.issuer.is_none() {
            let labels = [side.label.clone(), side.label.clone()];
            self.pairs.push(Pair { labels, numbering: Numbering::Unverified, overlap });
        }
    }

    fn compare_patients(
        &mut self,
        one: &Side,
        other: &Side,
        is_vouched_for: &impl Fn(&[String; 2]) -> bool,
    ) {
        let mut overlap = Overlap::default();
        for (id, own) in &one.roster.patients {
            if let Some(theirs) = other.roster.patients.get(id) {
                overlap.add(id, own, theirs);
            }
        }
        if overlap.count() == 0 {
            return;
        }
        let is_stated = one.is_stated_beside(other) && other.is_stated_beside(one);
        let pair =
            Pair { labels: one.with(other), numbering: overlap.numbering(is_stated), overlap };
        if pair.unconfirmed().is_empty() || is_vouched_for(&pair.labels) {
            self.series.join(one.patients(), other.patients());
        }
        self.pairs.push(pair);
    }

    /// Compares the further numbers of `one` with the patients of `other`.
    fn compare_columns(
        &mut self,
        one: &Side,
        other: &Side,
        is_vouched_for: &impl Fn(&[String; 2]) -> bool,
    ) {
        let mut overlaps = BTreeMap::<(&str, Trust), Overlap>::new();
        for (id, own) in &one.roster.patients {
            for number in own.others.iter().filter(|number| number.trust != Trust::Ambiguous) {
                if let Some(theirs) = other.roster.patients.get(&number.id) {
                    overlaps
                        .entry((&number.column, number.trust))
                        .or_default()
                        .add(id, own, theirs);
                }
            }
        }
        for ((column, trust), overlap) in overlaps {
            let numbering = overlap.numbering(other.issuer.is_some() || other.is_first);
            let pair = Pair { labels: one.with(other), numbering, overlap };
            if pair.unconfirmed().is_empty() || is_vouched_for(&pair.labels) {
                self.series.join(one.column(column), other.patients());
            }
            // Any other column only carries refusals, so a mistake in it releases nobody.
            if trust == Trust::Declared {
                self.pairs.push(pair);
            }
        }
    }

    /// The clues to a patient, with those that other datasets have under one of their ids.
    fn clues(
        &self,
        (id, own): (&String, &Demographics),
        side: &Side,
        all: &[Side],
    ) -> BTreeSet<Clue> {
        let mut clues = BTreeSet::from_iter(self.own_clues(&side.label, own));
        let linked = own.others.iter().filter(|other| other.trust != Trust::Ambiguous);
        for id in linked.map(|other| &other.id).chain([id]) {
            for other in all.iter().filter(|other| other.label != side.label) {
                if let Some(theirs) = other.roster.patients.get(id) {
                    clues.extend(self.own_clues(&other.label, theirs));
                }
            }
        }
        clues
    }

    fn own_clues(&self, label: &str, records: &Demographics) -> Vec<Clue> {
        let linked = records.others.iter().filter(|other| other.trust != Trust::Ambiguous);
        let columns = linked.map(|other| Source::Column(label.to_owned(), other.column.clone()));
        let sources = columns.chain([Source::Patients(label.to_owned())]);
        let mut clues =
            Vec::from_iter(sources.map(|source| Clue::Number(self.series.find(source))));
        for (_, is_resident_id) in &records.identities {
            clues.push(if *is_resident_id { Clue::ResidentId } else { Clue::OtherIdentity });
        }
        clues.extend(records.name.and(records.birth).map(|_| Clue::NameAndBirth));
        clues
    }
}

impl Side {
    /// Whether one of its columns has this issuer's numbers.
    pub fn names(&self, issuer: Issuer) -> bool {
        self.issuer.unwrap_or_default() == issuer || self.columns.values().any(|own| *own == issuer)
    }

    fn patients(&self) -> Source {
        Source::Patients(self.label.clone())
    }

    fn column(&self, name: &str) -> Source {
        Source::Column(self.label.clone(), name.to_owned())
    }

    /// Whether its issuer is known. The first dataset's is the hospital, unless the `other` looks
    /// more like the hospital's registration, because only that says who its patients are.
    fn is_stated_beside(&self, other: &Self) -> bool {
        self.issuer.is_some() || self.is_first && (self.names_patients() || !other.names_patients())
    }

    fn names_patients(&self) -> bool {
        self.roster.patients.values().any(|it| it.name.is_some() || !it.identities.is_empty())
    }

    /// The labels of both, in an order that does not depend on the settings.
    fn with(&self, other: &Self) -> [String; 2] {
        let mut labels = [self.label.clone(), other.label.clone()];
        labels.sort();
        labels
    }
}

impl Series {
    /// The source that represents the series of another.
    fn find(&self, mut source: Source) -> Source {
        while let Some(next) = self.0.get(&source) {
            source = next.clone();
        }
        source
    }

    fn join(&mut self, one: Source, other: Source) {
        let (one, other) = (self.find(one), self.find(other));
        if one != other {
            self.0.insert(one, other);
        }
    }
}
