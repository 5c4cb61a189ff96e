//! Matches the hospitals' pseudonyms, and reports match rates.
//!
//! Equal identity numbers are one person, and different ones never are. A patient without a number
//! joins the only person with that name and birth date. If there are several, the patient joins
//! nobody: a wrong link does more harm than a missing one.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde::Serialize;

use crate::links::{Link, Token, row};

/// The persons behind the pseudonyms of a study.
#[derive(Debug, Serialize)]
pub struct Matches {
    /// The number of persons.
    pub persons: usize,
    /// Those of them who are in more than one hospital.
    pub in_several: usize,
    /// The figures of each hospital.
    pub hospitals: BTreeMap<String, Rates>,
    /// Hospital, pseudonym, the person's number, and what the patient is known by.
    #[serde(skip)]
    rows: Vec<(String, String, usize, &'static str)>,
}

/// The figures of one hospital. They count pseudonyms.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Rates {
    /// All of them.
    pub patients: usize,
    /// Those that are known by an identity number.
    pub by_id: usize,
    /// Those that are known by name and birth date alone.
    pub by_name: usize,
    /// Those whose name and birth date several persons have.
    pub ambiguous: usize,
    /// Those that have neither.
    pub unidentified: usize,
    /// Those that are in another hospital too.
    pub matched: usize,
    /// The same for each other hospital.
    pub shared_with: BTreeMap<String, usize>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Person<'a> {
    Id(Token),
    Name(Token),
    Alone(&'a str, &'a str),
}

impl Matches {
    /// Joins the links of all hospitals.
    pub fn new(links: &BTreeMap<String, Vec<Link>>) -> Self {
        let mut bearers: HashMap<Token, BTreeSet<Token>> = HashMap::new();
        // A later file may know more of a pseudonym. The link with a number counts.
        let mut best: BTreeMap<(&str, &str), &Link> = BTreeMap::new();
        for (hospital, links) in links {
            for link in links {
                if let Some((name, id)) = link.by_name.zip(link.by_id) {
                    bearers.entry(name).or_default().insert(id);
                }
                let known =
                    best.entry((hospital.as_str(), link.pseudonym.as_str())).or_insert(link);
                *known = link.max(*known);
            }
        }
        let mut hospitals: BTreeMap<String, Rates> = BTreeMap::new();
        let mut numbers: HashMap<Person<'_>, usize> = HashMap::new();
        let (mut seen_in, mut rows) = (Vec::<BTreeSet<&str>>::new(), Vec::new());
        for ((hospital, pseudonym), link) in best {
            let rates = hospitals.entry(hospital.to_owned()).or_default();
            let ids = link.by_name.and_then(|name| bearers.get(&name));
            let alone = Person::Alone(hospital, pseudonym);
            let (person, by, count) = match (link.by_id, link.by_name) {
                (Some(id), _) => (Person::Id(id), "id", &mut rates.by_id),
                _ if ids.is_some_and(|it| it.len() > 1) => {
                    (alone, "ambiguous", &mut rates.ambiguous)
                }
                (None, Some(name)) => {
                    let only = ids.and_then(BTreeSet::first).copied();
                    (only.map_or(Person::Name(name), Person::Id), "name", &mut rates.by_name)
                }
                (None, None) => (alone, "nothing", &mut rates.unidentified),
            };
            *count += 1;
            rates.patients += 1;
            let number = *numbers.entry(person).or_insert(seen_in.len());
            seen_in.resize_with(numbers.len(), BTreeSet::new);
            seen_in[number].insert(hospital);
            rows.push((hospital.to_owned(), pseudonym.to_owned(), number, by));
        }
        for (hospital, _, number, _) in &rows {
            let rates = hospitals.entry(hospital.clone()).or_default();
            rates.matched += usize::from(seen_in[*number].len() > 1);
            for other in seen_in[*number].iter().filter(|other| **other != hospital.as_str()) {
                *rates.shared_with.entry((*other).to_owned()).or_default() += 1;
            }
        }
        let in_several = seen_in.iter().filter(|hospitals| hospitals.len() > 1).count();
        Self { persons: seen_in.len(), in_several, hospitals, rows }
    }

    /// The person of each hospital's pseudonyms as CSV. Persons are numbered from 1.
    pub fn to_csv(&self) -> String {
        let rows = self.rows.iter().map(|(hospital, pseudonym, number, by)| {
            row(&[hospital, pseudonym, &(number + 1).to_string(), by])
        });
        [row(&["hospital", "pseudonym", "person", "known_by"])].into_iter().chain(rows).collect()
    }
}
