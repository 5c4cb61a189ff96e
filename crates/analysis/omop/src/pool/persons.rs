//! The persons of the pooled data. A pseudonym that several hospitals share is one person.

use std::collections::BTreeMap;

use foldhash::{HashMap, HashSet};
use medveil_deid_core::job::Job;
use medveil_errors::Message;
use medveil_identifiers::code::calendar::Date;
use medveil_identifiers::value::DateFormat;
use serde::Serialize;
use sha2::{Digest as _, Sha256};

use super::output::{BIRTH, Output};
use super::site::Site;
use crate::mapper::FROM_EHR;
use crate::model::{Domain, PERSON_ID};
use crate::observed::Observed;

const DEMOGRAPHICS: [&str; 4] =
    ["gender_concept_id", "year_of_birth", "race_concept_id", "ethnicity_concept_id"];

/// The `person_id` of a pseudonym in pooled tables, unless another person already has it.
///
/// It follows from the pseudonym alone, so that the hospital can trace leaked rows by it. Its nine
/// digits fit OMOP's 32-bit keys.
pub fn person_id(pseudonym: &str) -> u32 {
    let hash = Sha256::new_with_prefix("medveil/person-id/1").chain_update(pseudonym).finalize();
    100_000_000 + (u64::from_be_bytes(std::array::from_fn(|at| hash[at])) % 900_000_000) as u32
}

pub(super) struct Persons {
    /// Whether equal pseudonyms of two hospitals mean one patient.
    pub(super) are_linked: bool,
    /// The position of each pseudonym. Without linkage, only those of the current site.
    positions: HashMap<Box<str>, usize>,
    ids: HashSet<u32>,
    all: Vec<Person>,
}

#[derive(Default)]
struct Person {
    id: u32,
    pseudonym: Box<str>,
    /// That of the first site that has released one.
    birth: Option<Date>,
    /// What each of the person's sites has released, in the order of the sites.
    views: Vec<View>,
    /// The stated periods of observation, and the one that the events give.
    periods: Vec<(Date, Date)>,
    events: Observed,
    /// Each site's day of death, with the concept, code and source concept of its cause.
    deaths: Vec<(Date, [String; 3])>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct View {
    site: u32,
    /// The [`DEMOGRAPHICS`], with 0 for what is unknown or suppressed.
    values: [i32; 4],
}

/// The numbers of persons on whom two of their hospitals disagree.
#[derive(Serialize)]
pub(super) struct Disagreements {
    pub(super) sex: usize,
    pub(super) birth_year: usize,
    pub(super) death: usize,
}

/// What a recipient finds who knows a patient's demographics, and the hospitals that treated them.
#[derive(Serialize)]
pub(super) struct Risk {
    /// The share of persons whom a best guess finds.
    pub(super) found: f64,
    /// The same for the releases one by one.
    pub(super) found_before_pooling: f64,
    /// The persons who are found for certain.
    pub(super) unique: usize,
}

impl Persons {
    pub(super) fn new(are_linked: bool) -> Persons {
        Persons {
            are_linked,
            positions: HashMap::default(),
            ids: HashSet::default(),
            all: Vec::new(),
        }
    }

    pub(super) fn add_site(&mut self, site: &Site, job: &Job<'_>) -> Result<(), Message> {
        if !self.are_linked {
            self.positions.clear();
        }
        let columns = [&[PERSON_ID][..], &DEMOGRAPHICS, &BIRTH[..1]].concat();
        let mut views = Vec::<(Box<str>, View, Option<Date>)>::new();
        site.each_row(Domain::Person, &columns, job, &mut |row| {
            if !row[0].is_empty() {
                let values = std::array::from_fn(|at| row[at + 1].parse().unwrap_or(0));
                let birth = DateFormat::default().day(row[1 + DEMOGRAPHICS.len()]).ok();
                views.push((row[0].into(), View { site: site.number, values }, birth));
            }
            Ok(())
        })?;
        // Each delivery has another order of rows, which must not decide between colliding ids.
        views.sort_by(|a, b| a.0.cmp(&b.0));
        for (pseudonym, view, birth) in views {
            let at = self.add_view(&pseudonym, view);
            self.all[at].birth = self.all[at].birth.or(birth);
        }
        Ok(())
    }

    /// The number of a pseudonym. A release may have a patient's events without the patient.
    pub(super) fn number(&mut self, site: u32, pseudonym: &str) -> u32 {
        self.add_view(pseudonym, View { site, values: [0; 4] }) as u32 + 1
    }

    pub(super) fn id(&self, number: u32) -> u32 {
        self.all[number as usize - 1].id
    }

    pub(super) fn add_event(&mut self, number: u32, domain: Domain, day: Date) {
        self.all[number as usize - 1].events.add(domain, day, None, false);
    }

    pub(super) fn add_period(&mut self, number: u32, first: Date, last: Date) {
        self.all[number as usize - 1].periods.push((first, last.max(first)));
    }

    pub(super) fn add_death(&mut self, number: u32, day: Date, cause: [&str; 3]) {
        self.all[number as usize - 1].deaths.push((day, cause.map(str::to_owned)));
    }

    pub(super) fn len(&self) -> usize {
        self.all.len()
    }

    /// The number of persons at a site.
    pub(super) fn at(&self, site: u32) -> usize {
        self.views().filter(|view| view.site == site).count()
    }

    /// The number of persons at several sites.
    pub(super) fn shared(&self) -> usize {
        self.count(|person| person.views.len() > 1)
    }

    pub(super) fn without_birth_year(&self) -> usize {
        self.count(|person| person.known(1).next().is_none())
    }

    pub(super) fn disagreements(&self) -> Disagreements {
        let differs =
            |person: &Person| person.deaths.iter().any(|(day, _)| *day != person.deaths[0].0);
        Disagreements {
            sex: self.count(|person| person.is_disputed(0)),
            birth_year: self.count(|person| person.is_disputed(1)),
            death: self.count(differs),
        }
    }

    /// A best guess finds one person in each class of those who look alike.
    pub(super) fn risk(&self) -> Risk {
        let (mut pooled, mut apart) = (BTreeMap::<_, usize>::new(), BTreeMap::<_, usize>::new());
        self.all.iter().for_each(|person| *pooled.entry(&person.views).or_default() += 1);
        self.views().for_each(|view| *apart.entry(view).or_default() += 1);
        let share = |classes: usize, persons: usize| classes as f64 / persons.max(1) as f64;
        Risk {
            found: share(pooled.len(), self.all.len()),
            found_before_pooling: share(apart.len(), self.views().count()),
            unique: pooled.values().filter(|size| **size == 1).count(),
        }
    }

    /// Writes the tables `person`, `death` and `observation_period`.
    pub(super) fn write(&self, output: &Output<'_>) -> Result<(), Message> {
        let columns =
            [&[PERSON_ID, "care_site_id", "person_source_value"][..], &DEMOGRAPHICS, &BIRTH];
        let mut persons = output.table("person", &columns.concat())?;
        let mut deaths = output.table(
            "death",
            &[
                PERSON_ID,
                "death_date",
                "death_type_concept_id",
                "cause_concept_id",
                "cause_source_value",
                "cause_source_concept_id",
            ],
        )?;
        let columns = [&["observation_period_id"][..], &Domain::ObservationPeriod.columns()];
        let (mut periods, mut rows) = (output.table("observation_period", &columns.concat())?, 0);
        for person in &self.all {
            let (id, site) = (person.id.to_string(), person.views[0].site.to_string());
            let [sex, year, race, ethnicity] = [0, 1, 2, 3].map(|at| person.agreed(at).to_string());
            let parts = |day: Date| [day.to_iso(), day.month().to_string(), day.day().to_string()];
            let [birth, month, day] = person.birth.map(parts).unwrap_or_default();
            let known: [&str; 7] = [&id, &site, &person.pseudonym, &sex, &year, &race, &ethnicity];
            persons.write(&[&known[..], &[&birth, &month, &day]].concat())?;
            if let Some((day, [concept, code, source])) = person.deaths.iter().max() {
                deaths.write(&[&id, &day.to_iso(), FROM_EHR, concept, code, source])?;
            }
            for (first, last) in person.merged_periods() {
                rows += 1;
                periods.write(&[
                    &rows.to_string(),
                    &id,
                    &first.to_iso(),
                    &last.to_iso(),
                    FROM_EHR,
                ])?;
            }
        }
        [persons, deaths, periods].into_iter().try_for_each(|table| table.finish())
    }

    /// Adds a site's view of a person, unless the person has one. Returns the person's position.
    fn add_view(&mut self, pseudonym: &str, view: View) -> usize {
        let at = self.positions.get(pseudonym).copied().unwrap_or_else(|| {
            self.positions.insert(pseudonym.into(), self.all.len());
            let mut id = person_id(pseudonym);
            while !self.ids.insert(id) {
                id += 1;
            }
            self.all.push(Person { id, pseudonym: pseudonym.into(), ..Person::default() });
            self.all.len() - 1
        });
        let views = &mut self.all[at].views;
        if views.last().is_none_or(|last| last.site != view.site) {
            views.reserve_exact(1);
            views.push(view);
        }
        at
    }

    fn views(&self) -> impl Iterator<Item = &View> {
        self.all.iter().flat_map(|person| &person.views)
    }

    fn count(&self, test: impl Fn(&Person) -> bool) -> usize {
        self.all.iter().filter(|person| test(person)).count()
    }
}

impl Person {
    fn known(&self, at: usize) -> impl Iterator<Item = i32> {
        self.views.iter().map(move |view| view.values[at]).filter(|value| *value != 0)
    }

    fn is_disputed(&self, at: usize) -> bool {
        self.known(at).min() != self.known(at).max()
    }

    /// A disputed concept becomes unknown. OMOP requires a year, so the first site's stands.
    fn agreed(&self, at: usize) -> i32 {
        let is_year = DEMOGRAPHICS[at] == "year_of_birth";
        self.known(at).next().filter(|_| is_year || !self.is_disputed(at)).unwrap_or(0)
    }

    /// OMOP forbids periods that overlap or touch.
    fn merged_periods(&self) -> Vec<(Date, Date)> {
        let mut periods = self.periods.clone();
        if periods.is_empty() {
            periods.extend(self.events.period(self.deaths.iter().map(|(day, _)| *day).max()));
        }
        periods.sort_unstable();
        periods.dedup_by(|(first, last), (_, end)| {
            let joins = first.day_number() <= end.day_number() + 1;
            *end = if joins { (*end).max(*last) } else { *end };
            joins
        });
        periods
    }
}
