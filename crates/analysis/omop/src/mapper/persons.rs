//! The patients of a source.

use foldhash::HashMap;
use medveil_errors::Message;
use medveil_identifiers::cell;
use medveil_identifiers::code::calendar::Date;
use medveil_identifiers::code::resident_id::ResidentId;

use super::Output;
use super::cells::{ethnicity_concept, race_concept, sex_concept};
use crate::balance::Fate;
use crate::coverage::{Counts, Issue};
use crate::dates::Dates;
use crate::identities::IdentityNumbers;
use crate::model::{Domain, Field};
use crate::observed::{Observed, RecordsBegin};
use crate::source::Row;

#[derive(Default)]
pub(super) struct Persons {
    positions: HashMap<Box<str>, u32>,
    all: Vec<Person>,
    pub(super) other_numbers: IdentityNumbers,
}

pub(super) struct Person {
    is_male: Option<bool>,
    birth_year: Option<i32>,
    death: Option<Date>,
    observed: Observed,
}

impl Persons {
    /// Writes a patient's first row. A table of stays has one for each stay.
    pub(super) fn add(
        &mut self,
        id: &str,
        row: &Row<'_>,
        dates: &mut Dates,
        output: &mut Output,
    ) -> Result<Fate, Message> {
        if cell::is_missing(id) {
            return Ok(Fate::NoPerson);
        }
        let (sex, birth) = (sex_concept(row.get(Field::Sex)), dates.day(row.get(Field::Birth)));
        let mut years = [Field::Birth, Field::BirthYear].into_iter().map(|field| row.get(field));
        let birth_year = birth.map(Date::year).or_else(|| years.find_map(|text| dates.year(text)));
        let is_male = (sex != "0").then_some(sex == "8507");
        let number = cell::identity(row.get(Field::IdentityNumber));
        let is_resident_id = ResidentId::parse(number.as_bytes()).is_ok();
        if !is_resident_id && !number.is_empty() {
            self.other_numbers.pairs.insert((id.to_owned(), number.to_string()));
        }
        if let Some(first) = self.get(id) {
            if differ(first.is_male, is_male) || differ(first.birth_year, birth_year) {
                output.counts.note(Issue::Contradicted);
            }
            return Ok(Fate::Context);
        }
        self.positions.insert(id.into(), self.all.len() as u32);
        self.all.push(Person { is_male, birth_year, death: None, observed: Observed::default() });
        let origins = [row.get(Field::Race), row.get(Field::Ethnicity)];
        let [race, ethnicity] = [race_concept(origins[0]), ethnicity_concept(origins[1])];
        let is_lost =
            |text: &str, concept: &str| concept == "0" && text != "0" && !cell::is_missing(text);
        let unknown = [
            (is_male.is_none(), Issue::UnknownSex),
            (birth_year.is_none(), Issue::UnknownBirth),
            (is_lost(origins[0], race) || is_lost(origins[1], ethnicity), Issue::UnknownRace),
        ];
        for (_, issue) in unknown.into_iter().filter(|(is_unknown, _)| *is_unknown) {
            output.counts.note(issue);
        }
        // Linkage uses no other number, and a plan might not recognise one.
        let number = if is_resident_id { &*number } else { "" };
        output.write(&[
            id,
            &birth.map(Date::to_iso).unwrap_or_default(),
            &birth_year.map(|year| year.to_string()).unwrap_or_default(),
            sex,
            race,
            ethnicity,
            row.get(Field::Name),
            number,
        ])?;
        Ok(Fate::Context)
    }

    pub(super) fn get(&mut self, id: &str) -> Option<&mut Person> {
        self.all.get_mut(*self.positions.get(id)? as usize)
    }

    /// Each patient with events, with their first and last day, in the order of the source.
    pub(super) fn periods(&self) -> impl Iterator<Item = (&str, Date, Date)> {
        let mut ids = vec![""; self.all.len()];
        self.positions.iter().for_each(|(id, at)| ids[*at as usize] = id);
        let period = |(id, person): (_, &Person)| {
            person.observed.period(person.death).map(|(first, last)| (id, first, last))
        };
        ids.into_iter().zip(&self.all).filter_map(period)
    }
}

impl Person {
    /// Returns whether the event gets a row. A second death gets none.
    pub(super) fn add_event(
        &mut self,
        domain: Domain,
        start: Date,
        end: Option<Date>,
        begin: &mut RecordsBegin,
        counts: &mut Counts,
    ) -> bool {
        if domain == Domain::Death {
            if differ(self.death, Some(start)) {
                counts.note(Issue::Contradicted);
            }
            if self.death.is_some() {
                return false;
            }
            self.death = Some(start);
        }

        // A child's record may begin with the pregnancy.
        let is_before_birth = self.birth_year.is_some_and(|year| start.year() < year - 1);
        self.observed.add(domain, start, end, is_before_birth || begin.is_history(domain, start));
        true
    }
}

fn differ<T: PartialEq>(first: Option<T>, later: Option<T>) -> bool {
    first.zip(later).is_some_and(|(first, later)| first != later)
}
