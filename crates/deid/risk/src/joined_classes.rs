//! Uniqueness of patients across joined tables or releases, under the plan's attacker model.
//!
//! A *view* of a patient is the data that somebody knows about him in the release: one of his
//! released records in each table. If the plan says that a recipient may know every visit, the view
//! has all of his records, as a multiset. A patient hides among the patients with the same possible
//! view. In a single table, these are the persons in his class. So a table that satisfies k by
//! itself satisfies it here, too.
//!
//! An earlier release to the same recipient is joined in the same way. If the patient has the same
//! record there, the known record is that one. Otherwise it may be any of his records.
//!
//! Patients who are in only one of the releases have other views than those in both, because the
//! recipient sees who came and who left. Releasing the same table once more reveals nothing new.
//!
//! Patients are distinguished by 64-bit fingerprints. With ten million patients, chance makes a
//! class seem too large with a probability below 10^-5.

use medveil_anonymity::fingerprint::{SEED, both, push, spread};
use medveil_deid_core::assess::Joined;
use medveil_deid_core::persons::Persons;
use medveil_deid_core::plan::Knows;

/// The views of patients, both as fingerprints.
#[derive(Clone, Debug, Default)]
pub struct Views {
    every_visit: bool,
    parts: Vec<String>,
    /// Pairs of a patient and a view, sorted by patient.
    views: Vec<(u64, u64)>,
}

/// The highest number of views that are held for a patient. A patient with more views counts as
/// known by all his records, and hides among those with the same ones.
const MOST_VIEWS: usize = 64;

impl Views {
    /// An empty collection for a recipient with this knowledge.
    pub fn of(knows: Option<Knows>) -> Views {
        Views { every_visit: knows == Some(Knows::EveryVisit), ..Views::default() }
    }

    /// Adds a table of the same patients. `patient` converts the fingerprint of a patient to the
    /// one that all tables share. Tables of several releases are compared if their
    /// quasi-identifiers have the same names.
    pub fn add_table(
        &mut self,
        name: &str,
        quasi_identifiers: &[String],
        persons: &Persons,
        patient: impl Fn(u64) -> u64,
    ) {
        self.parts.push(name.to_owned());
        let table = quasi_identifiers.iter().fold(SEED, |state, column| push(state, column));
        let seen = |(who, record)| (patient(who), both(record, table));
        let mut records: Vec<(u64, u64)> = match self.every_visit {
            true => persons.signatures().map(seen).collect(),
            false => persons.records().map(seen).collect(),
        };
        records.sort_unstable();
        records.dedup();
        self.views = merge(&self.views, &records, |known, new, out| {
            let each = known.iter().flat_map(|view| new.iter().map(|record| both(*view, *record)));
            out.extend(each);
        });
    }

    /// The patients, each once.
    pub fn patients(&self) -> impl Iterator<Item = u64> {
        self.views.chunk_by(|a, b| a.0 == b.0).map(|views| views[0].0)
    }

    /// The joined classes of these views and those of earlier releases. Each earlier release has
    /// its name.
    pub fn with_earlier(&self, earlier: &[(String, Views)], required: Option<u64>) -> Joined {
        // Each patient with pairs of views: the view over all releases so far, and the record in
        // the latest release that has him.
        let mut joined: Vec<(u64, (u64, u64))> =
            self.views.iter().map(|(patient, view)| (*patient, (*view, *view))).collect();
        for (number, (_, release)) in (1..).zip(earlier) {
            let of = |view: u64| both(view, spread(number));
            joined = join(&joined, &release.views, |known, there, out| match known {
                [] => out.extend(there.iter().map(|view| (of(*view), *view))),
                // The recipient knows that a patient who came later is new.
                _ if there.is_empty() => out.extend_from_slice(known),
                _ => {
                    for (seen, view) in known {
                        match there.binary_search(view) {
                            Ok(_) => out.push((both(*seen, of(*view)), *view)),
                            Err(_) => out
                                .extend(there.iter().map(|other| (both(*seen, of(*other)), *view))),
                        }
                    }
                }
            });
        }
        let views = joined.into_iter().map(|(patient, (seen, _))| (patient, seen)).collect();
        let parts =
            earlier.iter().map(|(name, _)| name.clone()).chain(["this".to_owned()]).collect();
        Views { parts, views, every_visit: self.every_visit }.finish(required)
    }

    /// The figures. `required` is the class size that the plan requires.
    pub fn finish(&self, required: Option<u64>) -> Joined {
        let patients = self.patients().count() as u64;
        let mut by_view: Vec<(u64, u64)> =
            self.views.iter().map(|(patient, view)| (*view, *patient)).collect();
        by_view.sort_unstable();
        by_view.dedup();
        let (mut classes, mut min_class, mut below) = (0, u64::MAX, Vec::new());
        for class in by_view.chunk_by(|a, b| a.0 == b.0) {
            classes += 1;
            min_class = min_class.min(class.len() as u64);
            if required.is_some_and(|k| (class.len() as u64) < k) {
                below.extend(class.iter().map(|(_, patient)| *patient));
            }
        }
        below.sort_unstable();
        below.dedup();
        Joined {
            parts: self.parts.clone(),
            patients,
            classes,
            min_class: if classes == 0 { 0 } else { min_class },
            below: below.len() as u64,
            required,
        }
    }
}

/// Merges two lists of views. `both_sides` makes the views of a patient who is in both lists.
fn merge(
    known: &[(u64, u64)],
    new: &[(u64, u64)],
    both_sides: impl Fn(&[u64], &[u64], &mut Vec<u64>),
) -> Vec<(u64, u64)> {
    join(known, new, |known, new, out| match (known, new) {
        ([], only) | (only, []) => out.extend_from_slice(only),
        _ => both_sides(known, new, out),
    })
}

/// A value for each record of a patient that can be summed over all of them.
trait Summed: Copy + Ord {
    fn sum(all: &[Self]) -> Self;
}

impl Summed for u64 {
    fn sum(all: &[u64]) -> u64 {
        all.iter().fold(0, |sum: u64, view| sum.wrapping_add(spread(*view)))
    }
}

impl Summed for (u64, u64) {
    fn sum(all: &[(u64, u64)]) -> (u64, u64) {
        let seen: Vec<u64> = all.iter().map(|(seen, _)| *seen).collect();
        (u64::sum(&seen), 0)
    }
}

/// Joins two sorted lists patient by patient. `views` makes the new views of each.
fn join<T: Summed>(
    known: &[(u64, T)],
    new: &[(u64, u64)],
    views: impl Fn(&[T], &[u64], &mut Vec<T>),
) -> Vec<(u64, T)> {
    let mut joined = Vec::with_capacity(known.len().max(new.len()));
    let (mut known, mut new) = (known, new);
    let (mut ours, mut theirs, mut out) = (Vec::new(), Vec::new(), Vec::new());
    while let Some(patient) =
        [known.first().map(|v| v.0), new.first().map(|v| v.0)].into_iter().flatten().min()
    {
        [&mut ours, &mut out].into_iter().for_each(Vec::clear);
        theirs.clear();
        let end = known.iter().take_while(|(who, _)| *who == patient).count();
        ours.extend(known[..end].iter().map(|(_, view)| *view));
        known = &known[end..];
        let end = new.iter().take_while(|(who, _)| *who == patient).count();
        theirs.extend(new[..end].iter().map(|(_, view)| *view));
        new = &new[end..];
        views(&ours, &theirs, &mut out);
        out.sort_unstable();
        out.dedup();
        if out.len() > MOST_VIEWS {
            out = vec![T::sum(&out)];
        }
        joined.extend(out.iter().map(|view| (patient, *view)));
    }
    joined
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(records: &[(&str, &str)]) -> Persons {
        let mut persons = Persons::default();
        for (patient, record) in records {
            persons.add(patient, std::iter::once(*record));
        }
        persons.complete()
    }

    fn views(tables: &[&[(&str, &str)]]) -> Views {
        let mut views = Views::default();
        for (number, records) in tables.iter().enumerate() {
            views.add_table("t", &[number.to_string()], &table(records), |patient| patient);
        }
        views
    }

    #[test]
    fn who_hides_in_each_table_may_stand_out_in_both() {
        let patients: &[_] = &[("1", "F"), ("2", "F"), ("3", "M"), ("4", "M")];
        let visits: &[_] = &[("1", "30"), ("2", "40"), ("3", "30"), ("4", "40")];
        let min = |tables| views(tables).finish(Some(2)).min_class;
        assert_eq!((min(&[patients]), min(&[visits])), (2, 2));
        let both = views(&[patients, visits]).finish(Some(2));
        assert_eq!((both.min_class, both.below, both.classes), (1, 4, 4));
    }

    #[test]
    fn one_record_is_known_and_not_how_many_there_are() {
        let visits: &[_] =
            &[("1", "a"), ("1", "a"), ("1", "b"), ("2", "a"), ("3", "b"), ("3", "a")];
        let found = views(&[visits]).finish(Some(2));
        assert_eq!((found.min_class, found.below, found.patients), (2, 0, 3));
    }

    #[test]
    fn who_knows_every_visit_knows_how_many_there_were() {
        let known = |records: &[(&str, &str)]| {
            let mut views = Views::of(Some(Knows::EveryVisit));
            views.add_table("t", &[], &table(records), |patient| patient);
            views.finish(Some(2)).min_class
        };
        assert_eq!(known(&[("1", "a"), ("1", "b"), ("2", "b"), ("2", "a")]), 2);
        assert_eq!(known(&[("1", "a"), ("1", "a"), ("2", "a")]), 1);
    }

    #[test]
    fn the_same_release_again_shows_nothing_new_and_a_change_does() {
        let first: &[_] = &[("1", "a"), ("1", "b"), ("2", "a"), ("2", "c"), ("3", "b"), ("3", "c")];
        let earlier = |records: &[(&str, &str)]| [("e".to_owned(), views(&[records]))];
        let again = views(&[first]).with_earlier(&earlier(first), Some(2));
        assert_eq!((again.min_class, again.below, again.parts.len()), (2, 0, 2));
        // Patient 3 has left. Whoever knows that finds him, and the others are one fewer.
        let left = views(&[&first[..4]]).with_earlier(&earlier(first), Some(2));
        assert_eq!((left.min_class, left.below, left.patients), (1, 3, 3));
        // The same holds for a patient who came later.
        let come = views(&[first]).with_earlier(&earlier(&first[..4]), Some(2));
        assert_eq!((come.min_class, come.below, come.patients), (1, 3, 3));
        // In the first release, all patients looked alike.
        let alike: Vec<(&str, &str)> = first.iter().map(|(patient, _)| (*patient, "*")).collect();
        assert_eq!(views(&[first]).with_earlier(&earlier(&alike), Some(2)).below, 0);
    }

    #[test]
    fn a_patient_of_very_many_records_is_known_by_all_of_them() {
        let records: Vec<(String, String)> =
            (0..200).map(|i| ((i % 2).to_string(), (i / 2).to_string())).collect();
        let records: Vec<(&str, &str)> =
            records.iter().map(|(a, b)| (a.as_str(), b.as_str())).collect();
        assert_eq!(views(&[&records]).finish(Some(2)).min_class, 2, "both have the same");
        assert_eq!(views(&[&records[..199]]).finish(Some(2)).min_class, 1);
    }
}
