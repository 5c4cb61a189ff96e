//! The hospital's six systems. Each numbers the same people in its own way, and each row has a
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
const SECOND_FILE: &str = "000101";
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
    /// The hospital's own numbers, from `000001`, with names and identity numbers.
    Inpatients,
    /// The same range of numbers for other people, with names and identity numbers.
    Checkups,
    /// Mapped to OMOP. It has no names, and the hospital's number in `person_source_value`.
    Warehouse,
    /// Numbers of its own, and nothing else.
    Survey,
    /// The same range of numbers for yet other people, and nothing else.
    Screening,
    /// Numbers of its own, and identity numbers without names.
    Registry,
}

/// The ways in which a typist or a spreadsheet writes a number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Spelling {
    Exact,
    WithoutZeros,
    /// In lowercase, and with a hyphen.
    Grouped,
}

impl Spelling {
    pub fn of(self, number: &str) -> String {
        match self {
            Self::Exact => number.to_owned(),
            Self::WithoutZeros => number.trim_start_matches('0').to_owned(),
            Self::Grouped => format!("{}-{}", &number[..2], &number[2..]).to_lowercase(),
        }
    }
}

impl System {
    pub const ALL: [Self; 6] = [
        Self::Inpatients,
        Self::Checkups,
        Self::Warehouse,
        Self::Survey,
        Self::Screening,
        Self::Registry,
    ];

    /// Whether nothing in its rows says who a patient is.
    pub fn is_anonymous(self) -> bool {
        matches!(self, Self::Survey | Self::Screening)
    }

    /// Whether the steward declares its numbers under its own name.
    pub fn is_issuer(self) -> bool {
        matches!(self, Self::Checkups | Self::Screening | Self::Registry)
    }

    pub fn label(self) -> &'static str {
        match self {
            Self::Inpatients => "inpatients",
            Self::Checkups => "checkups",
            Self::Warehouse => "warehouse",
            Self::Survey => "survey",
            Self::Screening => "screening",
            Self::Registry => "registry",
        }
    }

    /// A person's number, as the system writes it.
    pub fn number(self, person: Person) -> String {
        let person = u32::from(person);
        match self {
            Self::Inpatients => format!("{person:06}"),
            Self::Checkups => format!("{:06}", 1 + (person + 2) % u32::from(ALL)),
            Self::Screening => format!("{:06}", 1 + (person + 11) % u32::from(ALL)),
            Self::Registry => format!("R{:03}", 900 - 3 * person),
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
    pub fn export(self, home: &Path, people: Person, spelling: Spelling) {
        let number = |person| spelling.of(&self.number(person));
        let mut table = self.header().to_owned();
        if self == Self::Inpatients {
            table += &self.row(TWICE_FILED, &spelling.of(SECOND_FILE));
            table += &format!("{},,,,{}\n", number(STRAY_FILE), mark(STRAY_FILE));
        }
        table.extend((1..=people).map(|person| self.row(person, &number(person))));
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
            Self::Survey | Self::Screening => "person_id,glucose\n",
            Self::Registry => "person_id,resident_id,glucose\n",
        }
    }

    fn row(self, person: Person, number: &str) -> String {
        let mark = mark(person);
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
            Self::Survey | Self::Screening => format!("{number},{mark}\n"),
            Self::Registry => format!("{number},{},{mark}\n", identity_number(person)),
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
