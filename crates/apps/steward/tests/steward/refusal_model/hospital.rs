//! The patients of the model, and the files in which they appear.

use std::fmt::Write as _;

use super::People;
use super::months::Export;
use crate::Home;

pub type Person = usize;

/// How the front desk writes a patient down.
#[derive(Clone, Copy, Debug)]
pub enum Spelling {
    Exact,
    WithoutZeros,
    NhsNumber,
    RecordNumber,
    InSentence,
    /// With a digit too many, so that it names nobody.
    Mistyped,
}

/// A finding in the note of each person, which nobody else has.
pub const FINDINGS: [&str; 16] = [
    "pheochromocytoma",
    "sarcoidosis",
    "amyloidosis",
    "acromegaly",
    "myocarditis",
    "psoriasis",
    "pancreatitis",
    "emphysema",
    "cirrhosis",
    "glaucoma",
    "scleroderma",
    "endocarditis",
    "thalassemia",
    "narcolepsy",
    "osteomyelitis",
    "diverticulitis",
];

/// This person was registered three times.
const DUPLICATED: Person = 3;

impl Spelling {
    pub const ALL: [Spelling; 6] = [
        Self::Exact,
        Self::WithoutZeros,
        Self::NhsNumber,
        Self::RecordNumber,
        Self::InSentence,
        Self::Mistyped,
    ];

    pub fn write(self, person: Person) -> String {
        let (number, nhs) = (numbers(person).pop().unwrap(), nhs_number(person));
        match self {
            Self::Exact => format!("{number:08}"),
            Self::WithoutZeros => format!("{number}.0"),
            Self::NhsNumber => format!("{} {} {}", &nhs[..3], &nhs[3..6], &nhs[6..]),
            Self::RecordNumber => format!("mr-{}", 640_000 + number),
            Self::InSentence => format!("> - Mrs Marrowby, {number:08}, called on 02/01/2027"),
            Self::Mistyped => format!("{number:08}7"),
        }
    }
}

/// Writes the export as the folder `raw`. Notes are never removed from it.
pub fn export(home: &Home, export: &Export, has_notes: bool) {
    std::fs::create_dir_all(home.path("raw/notes")).unwrap();
    let mut table = "patient_id,mrn,nhs_number,birth_date,glucose\n".to_owned();
    for person in &export.rows {
        let (nhs, born) = (nhs_number(*person), 1950 + person * 11 % 37);
        for number in numbers(*person) {
            let digit = 1 + number / 100 % 10;
            let width = if export.drops_zeros { 0 } else { 8 };
            let (mrn, glucose) = (640_000 + number, glucose(*person));
            writeln!(table, "{number:0width$},MR{mrn},{nhs},{born}-03-14,{glucose}{digit}")
                .unwrap();
            if has_notes {
                let note = format!("The scan has confirmed {}.\n", FINDINGS[*person]);
                home.write(&format!("raw/notes/{number:08}.txt"), note);
            }
        }
    }
    home.write("raw/patients.csv", table);
}

/// The people whose results stand in a text.
pub fn with_results_in(text: &str) -> People {
    (0..FINDINGS.len()).filter(|person| text.contains(&glucose(*person))).collect()
}

/// A result that grew with the patient's number would be removed, as a copy of that number.
fn glucose(person: Person) -> String {
    format!("5.{:02}", person * 7 % FINDINGS.len())
}

fn numbers(person: Person) -> Vec<usize> {
    let count = if person == DUPLICATED { 3 } else { 1 };
    (0..count).map(|record| 1_001 + 100 * record + person).collect()
}

/// One of the range for tests, with a valid check digit.
fn nhs_number(person: Person) -> String {
    let with_check_digit = |serial: usize| {
        let body = format!("999{person:02}{serial:04}");
        let digits = body.bytes().map(|digit| usize::from(digit - b'0'));
        let sum: usize = digits.zip((2..=10).rev()).map(|(digit, weight)| digit * weight).sum();
        let check = (11 - sum % 11) % 11;
        (check < 10).then(|| format!("{body}{check}"))
    };
    (4_170..).find_map(with_check_digit).unwrap()
}
