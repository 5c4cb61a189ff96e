//! The hospital's four systems. Each numbers the same people in its own way, and each row has a
//! laboratory value by which the test recognises its person in a release.

use std::fs;
use std::path::Path;

use medveil_custodian::{DatasetSettings, Place};
use medveil_ledger::Slug;
use medveil_ledger::state::dataset::HashSuite;

use super::reference::Person;
use crate::linkage::identity_number;

/// The people of the first exports, and those after the newcomers have arrived.
pub const FIRST: Person = 11;
pub const ALL: Person = 14;
/// This person has two files for inpatients, with one identity number.
pub const TWICE_FILED: Person = 1;
/// A second file of person 2 for inpatients, with nothing that says whose it is.
pub const STRAY_FILE: Person = 30;
pub const STRAY_FILE_OF: Person = 2;

pub const PLAN: &str = r#"
    plan = { name = "model", version = 1, release-model = "controlled", subject = "person_id" }
    rule = [
        { match = { column = "person_id" }, action = "pseudonymize" },
        { match = { column = "glucose" }, action = "keep" },
        { match = { column = "value_as_number" }, action = "keep" },
    ]
"#;

const MAPPING: &str = "version = 1
    person = [{ from = 'visits', person = 'person_id', sex = 'sex', birth = 'born' }]
    [[measurement]]
    from = 'visits'
    person = 'person_id'
    date = 'day'
    code = 'code'
    value = 'glucose'
    [codes.measurement]
    GLU = 'LOINC:14771-0'\n";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum System {
    /// The hospital's own numbers, with names and identity numbers.
    Inpatients,
    /// The same range of numbers for other people, with names and identity numbers.
    Checkups,
    /// Mapped to OMOP. It has no names, and the hospital's number in `person_source_value`.
    Warehouse,
    /// Numbers of its own, and nothing else.
    Survey,
}

impl System {
    pub const ALL: [Self; 4] = [Self::Inpatients, Self::Checkups, Self::Warehouse, Self::Survey];

    pub fn label(self) -> &'static str {
        match self {
            Self::Inpatients => "inpatients",
            Self::Checkups => "checkups",
            Self::Warehouse => "warehouse",
            Self::Survey => "survey",
        }
    }

    /// A person's number, as the system writes it.
    pub fn number(self, person: Person) -> String {
        let person = u32::from(person);
        match self {
            Self::Inpatients => (1000 + person).to_string(),
            Self::Checkups => (1001 + (person + 2) % u32::from(ALL)).to_string(),
            Self::Warehouse => (500 - person).to_string(),
            Self::Survey => format!("S{:03}", 7 * person),
        }
    }

    /// The table and column of the value that tells the person.
    pub fn marker(self) -> (&'static str, &'static str) {
        match self {
            Self::Warehouse => ("measurement", "value_as_number"),
            _ => ("visits", "glucose"),
        }
    }

    pub fn settings(self) -> DatasetSettings {
        DatasetSettings {
            label: Slug::new(self.label()).unwrap(),
            path: Place::Folder(self.label().into()),
            key: "hospital.key".into(),
            patient: "person_id".into(),
            level: None,
            hashes: HashSuite::International,
            watch: true,
        }
    }

    /// Writes an export with the first `people`.
    pub fn export(self, home: &Path, people: Person) {
        let mut table = self.header().to_owned();
        if self == Self::Inpatients {
            table += &self.row(TWICE_FILED).replacen("10", "20", 1);
            table += &format!("{},,,,{}\n", self.number(STRAY_FILE), mark(STRAY_FILE));
        }
        table.extend((1..=people).map(|person| self.row(person)));
        fs::create_dir_all(home.join(self.label())).unwrap();
        fs::write(home.join(self.label()).join("visits.csv"), table).unwrap();
        if self == Self::Warehouse {
            fs::create_dir_all(home.join("plans/mappings")).unwrap();
            fs::write(home.join("plans/mappings/warehouse.toml"), MAPPING).unwrap();
        }
    }

    /// The rows of a released table, each as its id and its person.
    pub fn read(self, table: &str) -> Vec<(String, Person)> {
        let mut rows = table.lines().map(|line| Vec::from_iter(line.split(',')));
        let header = rows.next().unwrap();
        let [id, value] = ["person_id", self.marker().1]
            .map(|name| header.iter().position(|column| *column == name).unwrap());
        rows.map(|row| (row[id].to_owned(), person_of(row[value]))).collect()
    }

    fn header(self) -> &'static str {
        match self {
            Self::Inpatients | Self::Checkups => "person_id,name,birth_date,resident_id,glucose\n",
            Self::Warehouse => "person_id,person_source_value,sex,born,day,code,glucose\n",
            Self::Survey => "person_id,glucose\n",
        }
    }

    fn row(self, person: Person) -> String {
        let (number, mark) = (self.number(person), mark(person));
        match self {
            Self::Inpatients | Self::Checkups => {
                let given = char::from_u32(0x5b89 + u32::from(person)).unwrap();
                let identity = identity_number(person);
                format!("{number},林{given},1970-03-{person:02},{identity},{mark}\n")
            }
            Self::Warehouse => {
                let source = Self::Inpatients.number(person);
                format!("{number},{source},F,1970-03-{person:02},2024-05-01,GLU,{mark}\n")
            }
            Self::Survey => format!("{number},{mark}\n"),
        }
    }
}

/// With more than 14 people, the mapped values would pass for an identifier.
fn mark(person: Person) -> String {
    format!("{person}.5")
}

fn person_of(mark: &str) -> Person {
    mark.split_once('.').unwrap().0.parse().unwrap()
}
