//! Simulates a linkage attack on a sample, by a recipient who knows one record of each target.
//!
//! The recipient knows whom he looks for, and the values of some columns in one record of that
//! person. The plan is no secret. So he can compute the released form of each value that depends
//! only on the value itself. He knows a shifted date to within the shift. He also knows that two
//! dates of one record moved together.
//!
//! Everyone in the release with a matching record is a possible match. If there is only one, and it
//! is the right person, he is found for certain. Otherwise the recipient picks one of them.
//!
//! # The sample
//! Persons are drawn by their fingerprints, and one record of each by its number. The records with
//! the same *look*, the released values that the recipient can compute, show the other possible
//! matches. If there are very many records, only a sample of looks is kept, and persons with other
//! looks are not counted. The figures depend on the table alone. For small tables, they cover every
//! person.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_math::PortableMath;
use serde::Serialize;

use super::fingerprint::spread;
use super::tally::{FingerprintMap, under};

/// The columns whose values someone may know about a record.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Known {
    /// The columns whose released values he can compute.
    pub values: Vec<usize>,
    /// The columns of shifted dates, with the highest number of days of the shift. Only the first
    /// two are used.
    pub shifted: Vec<(usize, i32)>,
}

/// The result of the search for persons.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, BorshSerialize, BorshDeserialize)]
pub struct Found {
    /// The number of persons who were looked for.
    pub sought: u64,
    /// The share of persons who are found for certain.
    pub certain: f64,
    /// The share of persons who are found by picking one of the possible matches.
    pub guess: f64,
}

/// The first and last day that a date or a period covers.
pub(crate) type Days = (i32, i32);

/// The known record of a person who is looked for.
#[derive(Clone, Copy, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct Target {
    pub person: u64,
    /// The rank of the record. Of several records of a person, the one with the lowest rank is
    /// known.
    pub rank: u64,
    /// The look of the record in the release; `None` if it is not released.
    pub look: Option<u64>,
    pub known: [Option<i32>; 2],
}

/// A released record, with the data that distinguish it from others with the same look.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub struct Sighting {
    pub look: u64,
    pub person: u64,
    pub shown: [Option<Days>; 2],
}

/// The highest number of persons who are looked for.
const SOUGHT: usize = 1 << 12;
/// The highest number of released records that are held: 48 bytes each.
const SIGHTINGS: usize = 1 << 18;
/// The highest number of pairs of a person and a record that are compared.
const COMPARED: usize = 1 << 28;

/// Gathers records, and searches them for persons.
#[derive(Clone, Debug, BorshSerialize, BorshDeserialize)]
pub struct Search {
    days: [i32; 2],
    targets: FingerprintMap<Target>,
    target_level: u32,
    sightings: Vec<Sighting>,
    look_level: u32,
    most: usize,
}

impl Search {
    pub fn new(known: &Known) -> Search {
        Search::within(known, SIGHTINGS)
    }

    fn within(known: &Known, most: usize) -> Search {
        let days = [0, 1].map(|at| known.shifted.get(at).map_or(0, |(_, days)| *days));
        let targets = FingerprintMap::default();
        Search { days, targets, target_level: 0, sightings: Vec::new(), look_level: 0, most }
    }

    /// The sampling levels of persons and looks. Each is followed with probability `2^-level`.
    pub(crate) fn levels(&self) -> (u32, u32) {
        (self.target_level, self.look_level)
    }

    pub fn absorb(&mut self, targets: Vec<Target>, sightings: Vec<Sighting>) {
        for target in targets.into_iter().filter(|target| under(target.person, self.target_level)) {
            let known = self.targets.entry(target.person).or_insert(target);
            if target.rank < known.rank {
                *known = target;
            }
        }
        while self.targets.len() > SOUGHT {
            self.target_level += 1;
            let level = self.target_level;
            self.targets.retain(|person, _| under(*person, level));
        }
        let level = self.look_level;
        self.sightings.extend(sightings.into_iter().filter(|seen| under(seen.look, level)));
        if self.sightings.len() > 2 * self.most {
            self.sort_and_sample();
        }
    }

    /// Adds what was gathered from another part of the table.
    pub(crate) fn join(&mut self, part: Search) {
        self.target_level = self.target_level.max(part.target_level);
        self.targets.retain(|person, _| under(*person, self.target_level));
        if part.look_level > self.look_level {
            self.look_level = part.look_level;
            self.sightings.retain(|seen| under(seen.look, self.look_level));
        }
        self.absorb(part.targets.into_values().collect(), part.sightings);
    }

    pub(crate) fn sort_and_sample(&mut self) {
        self.sightings.sort();
        self.sightings.dedup();
        while self.sightings.len() > self.most {
            self.look_level += 1;
            let level = self.look_level;
            self.sightings.retain(|seen| under(seen.look, level));
        }
    }

    /// Looks for every target; `None` if there are no targets.
    pub fn finish(mut self) -> Option<Found> {
        self.sort_and_sample();
        let mut targets: Vec<&Target> = self.targets.values().collect();
        targets.sort_unstable_by_key(|target| spread(target.person));
        let (mut sought, mut certain, mut guess, mut compared) = (0_u64, 0.0, 0.0, 0);
        let mut windows: FingerprintMap<Windows> = FingerprintMap::default();
        for target in targets {
            if compared > COMPARED {
                break;
            }
            sought += 1;
            let Some(look) = target.look.filter(|look| under(*look, self.look_level)) else {
                continue;
            };
            let from = self.sightings.partition_point(|seen| seen.look < look);
            let alike =
                &self.sightings[from..self.sightings.partition_point(|seen| seen.look <= look)];
            compared += alike.len();
            let fits = |seen: &Sighting| self.fits(&target.known, &seen.shown);
            let own = alike[alike.partition_point(|seen| seen.person < target.person)..].iter();
            if own.take_while(|seen| seen.person == target.person).any(fits) {
                let meant = match target.known {
                    [Some(day), None] => windows
                        .entry(look)
                        .or_insert_with(|| Windows::new(alike, self.days[0]))
                        .persons_on(day),
                    _ => by_person(alike).filter(|records| records.iter().any(fits)).count(),
                };
                certain += f64::from(u8::from(meant == 1));
                guess += 1.0 / meant as f64;
            }
        }
        // Each followed look also represents those that are not followed.
        let share = |found: f64| {
            (found * 2_f64.portable_powi(self.look_level as i32) / sought as f64).min(1.0)
        };
        (sought > 0).then(|| Found { sought, certain: share(certain), guess: share(guess) })
    }

    /// Whether a single shift within the plan's limit turns the known dates into the shown ones.
    fn fits(&self, known: &[Option<i32>; 2], shown: &[Option<Days>; 2]) -> bool {
        let (mut least, mut most) = (i32::MIN, i32::MAX);
        for (days, (known, shown)) in self.days.iter().zip(known.iter().zip(shown)) {
            if let (Some(known), Some((from, to))) = (known, shown) {
                least = least.max(from.saturating_sub(*known)).max(-days);
                most = most.min(to.saturating_sub(*known)).min(*days);
            }
        }
        least <= most
    }
}

/// The true days that the records of one look may have, as disjoint ranges for each person. With
/// one known date, two binary searches then count the possible matches.
struct Windows {
    starts: Vec<i32>,
    ends: Vec<i32>,
}

impl Windows {
    fn new(sightings: &[Sighting], shift: i32) -> Windows {
        let window = |seen: &Sighting| match seen.shown[0] {
            Some((from, to)) => (from.saturating_sub(shift), to.saturating_add(shift)),
            None => (i32::MIN, i32::MAX),
        };
        let (mut starts, mut ends) = (Vec::new(), Vec::<i32>::new());
        for records in by_person(sightings) {
            let first = ends.len();
            // A person's sightings are sorted by date.
            for (from, to) in records.iter().map(window) {
                match ends[first..].last_mut() {
                    Some(end) if from <= *end => *end = to.max(*end),
                    _ => {
                        starts.push(from);
                        ends.push(to);
                    }
                }
            }
        }
        starts.sort_unstable();
        ends.sort_unstable();
        Windows { starts, ends }
    }

    fn persons_on(&self, day: i32) -> usize {
        self.starts.partition_point(|start| *start <= day)
            - self.ends.partition_point(|end| *end < day)
    }
}

fn by_person(sightings: &[Sighting]) -> impl Iterator<Item = &[Sighting]> {
    sightings.chunk_by(|a, b| a.person == b.person)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Looks for persons with one record each. A record has its person, its look, the real day and
    /// the shown day.
    fn look_for(records: &[(u64, Option<u64>, i32, i32)], shift: i32, most: usize) -> Found {
        let mut search = Search::within(&Known { values: vec![], shifted: vec![(0, shift)] }, most);
        for (index, (person, look, known, shown)) in (0..).zip(records) {
            let (person, look) = (spread(*person), look.map(spread));
            let target = Target { person, rank: spread(index), look, known: [Some(*known), None] };
            let shown = [Some((*shown, *shown)), None];
            search.absorb(
                vec![target],
                look.map(|look| Sighting { look, person, shown }).into_iter().collect(),
            );
        }
        search.finish().unwrap()
    }

    #[test]
    fn who_is_alone_in_his_look_is_found_and_who_was_dropped_is_not() {
        let found = look_for(
            &[(1, Some(1), 0, 0), (2, Some(2), 0, 0), (3, Some(2), 0, 0), (4, None, 0, 0)],
            0,
            99,
        );
        assert_eq!(found, Found { sought: 4, certain: 0.25, guess: 0.5 });
    }

    #[test]
    fn a_shifted_date_tells_who_came_far_from_it() {
        let near = [(1, Some(1), 0, 9), (2, Some(1), 5, -4)];
        assert_eq!(look_for(&near, 10, 99).certain, 0.0);
        let far = [(1, Some(1), 0, 9), (2, Some(1), 500, 495)];
        assert_eq!(look_for(&far, 10, 99).certain, 1.0);
    }

    #[test]
    fn two_dates_that_move_together_give_their_distance_away() {
        let search = Search::new(&Known { values: vec![], shifted: vec![(0, 365), (1, 365)] });
        let shown = [Some((110, 110)), Some((1110, 1110))];
        assert!(search.fits(&[Some(10), Some(1010)], &shown));
        assert!(!search.fits(&[Some(10), Some(1011)], &shown));
        // A released year of birth covers all of its days.
        assert!(search.fits(&[Some(10), Some(1011)], &[Some((0, 365)), shown[1]]));
        assert!(!search.fits(&[Some(700), None], &shown));
    }

    #[test]
    fn a_sample_of_looks_speaks_for_all() {
        // Half of 3000 persons have a look of their own.
        let records: Vec<(u64, Option<u64>, i32, i32)> = (0..3000)
            .map(|person| {
                (person, Some(if person % 2 == 0 { person } else { 1 + person / 20 * 2 }), 0, 0)
            })
            .collect();
        let (all, some) = (look_for(&records, 0, 1 << 12), look_for(&records, 0, 400));
        assert_eq!(all.certain, 0.5);
        assert!((some.certain - 0.5).abs() < 0.12, "{some:?}");
    }
}
