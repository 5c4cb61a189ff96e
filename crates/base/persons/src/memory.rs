//! A directory in memory, for the patients of one export.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::convert::Infallible;

use crate::demographics::{Demographics, Trust, hash_identity};
use crate::directory::{Directory, Entry, Link, MAX_COMPARED};
use crate::issuer::Issuer;
use crate::person::{MAX_SHARERS, Person};

/// Record numbers must be in normal form, and are compared exactly. The first name and the first
/// birth date of each count. Facts may be added in any order, and repeatedly.
#[derive(Default)]
pub struct MemoryDirectory {
    patients: BTreeMap<String, Demographics>,
    by_identity: HashMap<i64, Vec<String>>,
    by_name_and_birth: HashMap<(i64, i64), Vec<String>>,
    /// For each further number, the columns that have it.
    by_further_number: BTreeMap<String, Vec<Holders>>,
    /// In both directions.
    merges: BTreeMap<String, BTreeSet<String>>,
    /// In both directions.
    splits: HashMap<String, BTreeSet<String>>,
}

/// The patients who have one value in a column.
struct Holders {
    column: String,
    /// It stops growing once it shows a filler.
    numbers: Vec<String>,
}

impl MemoryDirectory {
    /// Notes that a number has records. Adding a fact about it does so too.
    pub fn add_patient(&mut self, number: &str) {
        patient(&mut self.patients, number);
    }

    /// Adds a resident, social security, passport or similar number, unless it is damaged.
    pub fn add_identity(&mut self, number: &str, text: &str) {
        let records = patient(&mut self.patients, number);
        let known = records.identities.len();
        records.add_identity(text);
        if let Some((hash, _)) = records.identities.get(known) {
            self.by_identity.entry(*hash).or_default().push(number.to_owned());
        }
    }

    pub fn add_name(&mut self, number: &str, text: &str) {
        self.describe(number, |records| records.add_name(text));
    }

    pub fn add_birth(&mut self, number: &str, text: &str) {
        self.describe(number, |records| records.add_birth(text));
    }

    /// Adds a further number of the patient from a `column`. Patients who share it there are one
    /// person, unless they are more than eight. If another column has it too, or it is another
    /// patient's record number, it is only possibly this patient's.
    pub fn add_number(&mut self, number: &str, column: &str, text: &str) {
        let records = patient(&mut self.patients, number);
        let added = records.add_number((column, Issuer::default(), Trust::Standard), text);
        let Some(further) = added.filter(|further| *further != number) else { return };
        let columns = self.by_further_number.entry(further.to_owned()).or_default();
        match columns.iter_mut().find(|holders| holders.column == column) {
            Some(holders) if holders.is_filler() => {}
            Some(holders) => holders.numbers.push(number.to_owned()),
            None => columns
                .push(Holders { column: column.to_owned(), numbers: vec![number.to_owned()] }),
        }
    }

    /// Notes that two numbers are one person's, whatever their records say.
    pub fn merge(&mut self, one: &str, other: &str) {
        for (own, theirs) in [(one, other), (other, one)] {
            self.merges.entry(own.to_owned()).or_default().insert(theirs.to_owned());
        }
    }

    /// Notes that two numbers are two people's, whatever joins them.
    pub fn split(&mut self, one: &str, other: &str) {
        for (own, theirs) in [(one, other), (other, one)] {
            self.splits.entry(own.to_owned()).or_default().insert(theirs.to_owned());
        }
    }

    /// The person with a record number or a further number. It is among their `numbers` even if
    /// nobody has it.
    pub fn person(&self, number: &str) -> Person {
        let Ok(person) = Person::find(self, [number.to_owned()]);
        person
    }

    pub fn has_records(&self, number: &str) -> bool {
        self.patients.contains_key(number)
    }

    /// The numbers that have records, in order.
    pub fn record_numbers(&self) -> impl Iterator<Item = &str> {
        self.patients.keys().map(String::as_str)
    }

    /// The numbers without records that lead to a patient, by a column or a merge.
    pub fn further_numbers(&self) -> BTreeSet<&str> {
        let in_columns = self.by_further_number.keys();
        let linking = in_columns.filter(|further| self.holders(further).next().is_some());
        let numbers = linking.chain(self.merges.keys()).map(String::as_str);
        numbers.filter(|number| !self.has_records(number)).collect()
    }

    /// The record numbers under which an identity number stands, in any of its spellings. They need
    /// not be one person's.
    pub fn numbers_with_identity(&self, text: &str) -> &[String] {
        let numbers = hash_identity(text).and_then(|(hash, _)| self.by_identity.get(&hash));
        numbers.map_or(&[], Vec::as_slice)
    }

    fn describe(&mut self, number: &str, add: impl FnOnce(&mut Demographics)) {
        let records = patient(&mut self.patients, number);
        let was_indexed = records.name.and(records.birth).is_some();
        add(records);
        if let Some(key) = records.name.zip(records.birth).filter(|_| !was_indexed) {
            self.by_name_and_birth.entry(key).or_default().push(number.to_owned());
        }
    }

    /// The columns in which a further number is no filler.
    fn holders(&self, further: &str) -> impl Iterator<Item = &Holders> + use<'_> {
        self.by_further_number.get(further).into_iter().flatten().filter(|it| !it.is_filler())
    }

    /// What connects a further number with the patients who have it.
    fn link_of(&self, further: &str) -> Link {
        let is_ambiguous = self.has_records(further) || self.holders(further).count() > 1;
        if is_ambiguous { Link::Doubtful } else { Link::Column }
    }

    fn entries_of(&self, numbers: Option<&Vec<String>>) -> impl Iterator<Item = Entry> {
        numbers.into_iter().flatten().flat_map(|number| self.patients[number].entries(number))
    }
}

impl Directory for MemoryDirectory {
    type Error = Infallible;

    fn demographics(&self, number: &str) -> Result<BTreeMap<String, Demographics>, Infallible> {
        let records = self.patients.get(number).cloned();
        Ok(records.map(|records| (String::new(), records)).into_iter().collect())
    }

    fn entries(&self, number: &str) -> Result<Vec<Entry>, Infallible> {
        Ok(self.patients.get(number).into_iter().flat_map(|it| it.entries(number)).collect())
    }

    fn with_identity(&self, identity: i64) -> Result<Vec<Entry>, Infallible> {
        let entries = self.entries_of(self.by_identity.get(&identity));
        Ok(entries.filter(|entry| entry.identity == Some(identity)).take(MAX_COMPARED).collect())
    }

    fn with_name_and_birth(&self, name: i64, birth: i64) -> Result<Vec<Entry>, Infallible> {
        Ok(self.entries_of(self.by_name_and_birth.get(&(name, birth))).take(MAX_COMPARED).collect())
    }

    fn links(&self, number: &str) -> Result<Vec<(String, Link)>, Infallible> {
        let merged = self.merges.get(number).into_iter().flatten();
        let mut links = Vec::from_iter(merged.map(|other| (other.clone(), Link::Merge)));

        // From a further number to its patients.
        for patient in self.holders(number).flat_map(|holders| &holders.numbers) {
            links.push((patient.clone(), self.link_of(number)));
        }

        // From a patient to their further numbers, and to the others who have those.
        for further in self.patients.get(number).into_iter().flat_map(|records| &records.others) {
            let own = self.holders(&further.id).find(|holders| holders.column == further.column);
            if let Some(holders) = own.filter(|_| further.id != number) {
                links.push((further.id.clone(), self.link_of(&further.id)));
                links.extend(holders.numbers.iter().map(|other| (other.clone(), Link::Column)));
            }
        }
        Ok(links)
    }

    fn split_from(&self, number: &str) -> Result<Vec<String>, Infallible> {
        Ok(self.splits.get(number).into_iter().flatten().cloned().collect())
    }
}

impl Holders {
    fn is_filler(&self) -> bool {
        self.numbers.len() > MAX_SHARERS
    }
}

/// Most rows repeat a known number, which is then not copied.
fn patient<'a>(
    patients: &'a mut BTreeMap<String, Demographics>,
    number: &str,
) -> &'a mut Demographics {
    if !patients.contains_key(number) {
        patients.insert(number.to_owned(), Demographics::default());
    }
    patients.get_mut(number).expect("it is present by now")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example of GB 11643-1999.
    const ID: &str = "11010519491231002X";

    /// The certain numbers of a person, and the possible ones.
    fn person(directory: &MemoryDirectory, number: &str) -> [String; 2] {
        let Person { numbers, possible } = directory.person(number);
        [numbers, possible].map(|numbers| Vec::from_iter(numbers).join(" "))
    }

    #[test]
    fn a_person_is_found_from_each_of_their_numbers() {
        let mut directory = MemoryDirectory::default();
        directory.add_identity("1", ID);
        directory.add_identity("2", "110105491231002");
        directory.add_number("2", "card", "C7");
        directory.add_number("3", "card", "C7");
        directory.merge("3", "old");
        directory.add_patient("4");
        for number in ["1", "2", "3", "C7", "old"] {
            assert_eq!(person(&directory, number), ["1 2 3 C7 old", ""], "{number}");
        }
        assert_eq!(person(&directory, "4"), ["4", ""]);
        assert_eq!(directory.numbers_with_identity("11010519491231002x"), ["1", "2"]);
        assert_eq!(Vec::from_iter(directory.further_numbers()), ["C7", "old"]);
    }

    #[test]
    fn namesakes_are_only_possibly_one_person_until_a_steward_decides() {
        let mut directory = MemoryDirectory::default();
        for number in ["1", "2", "3"] {
            directory.add_birth(number, "1980-02-03");
            directory.add_name(number, "Anna Smith");
        }
        assert_eq!(person(&directory, "1"), ["1", "2 3"]);
        directory.merge("1", "2");
        directory.split("1", "3");
        assert_eq!(person(&directory, "2"), ["1 2", ""]);
    }

    #[test]
    fn an_identity_number_under_two_names_is_only_possibly_one_persons() {
        let mut directory = MemoryDirectory::default();
        for (number, name) in [("1", "张丽"), ("2", "张小明")] {
            directory.add_identity(number, ID);
            directory.add_name(number, name);
        }
        assert_eq!(person(&directory, "1"), ["1", "2"]);
    }

    #[test]
    fn a_filler_links_nobody() {
        let mut directory = MemoryDirectory::default();
        (1..=8).for_each(|number| directory.add_number(&number.to_string(), "card", "999"));
        assert_eq!(directory.person("1").numbers.len(), 9);
        directory.add_number("9", "card", "999");
        assert_eq!(person(&directory, "1"), ["1", ""]);
        assert_eq!(person(&directory, "999"), ["999", ""]);
    }

    #[test]
    fn a_number_that_two_columns_give_to_different_patients_is_doubtful() {
        let mut directory = MemoryDirectory::default();
        directory.add_number("1", "card", "70");
        directory.add_number("2", "insurance", "70");
        directory.add_number("3", "card", "1");
        assert_eq!(person(&directory, "70"), ["70", "1 2"]);
        assert_eq!(person(&directory, "1"), ["1", "3 70"]);
    }
}
