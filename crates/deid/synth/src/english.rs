//! English clinical content for the tables and FHIR. The patients stay the same, with their Chinese
//! names, addresses and numbers.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use crate::patient::{Patient, Visit};

/// Translates each CSV cell or JSON string that is a term.
pub(crate) fn translate(records: &[u8]) -> Vec<u8> {
    // A dosage is the one sentence that is made of terms.
    let text = String::from_utf8_lossy(records).replace("，每次", "，").replace("次，", " dose，");
    let mut out = String::with_capacity(text.len());
    for piece in text.split_inclusive(FIELD_ENDS) {
        let (field, end) = piece.split_at(piece.trim_end_matches(FIELD_ENDS).len());
        // A given name can be spelt like a term.
        let is_name = out.ends_with("\"given\":[\"");
        out += if is_name { field } else { term(field) };
        out += if end == "，" { ", " } else { end };
    }
    out.into_bytes()
}

/// The note of a visit. Half of them have a name or a number, as the Chinese ones do.
pub(crate) fn note(patient: &Patient, visit: &Visit) -> String {
    let contact = &patient.social.contact;
    let opening = match (patient.number + u64::from(visit.number)) % 6 {
        0 => format!("Patient {} is {} years old.", patient.name.full(), visit.age),
        1 => format!("Follow-up by telephone on {}.", patient.phone),
        2 => format!("History given by the {} {}.", term(contact.relation), contact.name.full()),
        _ => format!("Seen in {}.", term(visit.department)),
    };
    let diagnoses = Vec::from_iter(visit.diagnoses.iter().map(|own| term(own.disease.name)));
    format!("{opening} Assessment: {}.", diagnoses.join("; "))
}

fn term(text: &str) -> &str {
    if text.is_ascii() { text } else { GLOSSARY.get(text).copied().unwrap_or(text) }
}

const FIELD_ENDS: [char; 4] = [',', '"', '\n', '，'];

static GLOSSARY: LazyLock<BTreeMap<&str, &str>> = LazyLock::new(|| {
    include_str!("english.txt").lines().filter_map(|line| line.split_once(" = ")).collect()
});

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Hospital, csv};

    #[test]
    fn only_names_and_places_stay_chinese() {
        let folder = tempfile::tempdir().unwrap();
        csv::write(folder.path(), 1000, &Hospital::new(1).with_english_values(true), &mut |_| {})
            .unwrap();
        let proper = ["name", "address", "employer", "contact_name", "doctor", "note"];
        for (file, header) in csv::TABLES {
            let text = std::fs::read_to_string(folder.path().join(file)).unwrap();
            let cells = text.lines().flat_map(|row| header.trim().split(',').zip(row.split(',')));
            for (column, cell) in cells.filter(|(column, _)| !proper.contains(column)) {
                assert!(cell.chars().all(|letter| letter < '\u{4e00}'), "{column}: {cell}");
            }
        }
    }

    #[test]
    fn a_dosage_is_translated_and_a_name_is_not() {
        let json = r#"{"given":["天"],"unit":"天","text":"吸入，每次1次，每日2次"}"#;
        let english = r#"{"given":["天"],"unit":"days","text":"inhaled, 1 dose, twice daily"}"#;
        assert_eq!(translate(json.as_bytes()), english.as_bytes());
    }
}
