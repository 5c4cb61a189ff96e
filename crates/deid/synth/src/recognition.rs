//! Tells this crate's files from real data. Version 0.2 left no list of what it wrote.

use crate::csv::TABLES;

/// Whether a file with this relative path and these first bytes is synthetic output.
pub fn is_output(path: &str, start: &[u8]) -> bool {
    // Every record names a patient such as `P00000001`.
    let names_patient =
        start.windows(9).any(|id| id.starts_with(b"P00") && id[3..].iter().all(u8::is_ascii_digit));
    match path.split_once('/') {
        Some(("fhir", name)) => name.ends_with(".ndjson") && (names_patient || start.is_empty()),
        Some(("hl7v2", "adt.hl7" | "oru.hl7")) => names_patient,
        Some(("dicom" | "ultrasound", name)) => name.ends_with(".dcm") && names_patient,
        Some(_) => false,
        None if path == "notes.jsonl" => start.starts_with(br#"{"text":"#) && names_patient,
        None => TABLES
            .iter()
            .any(|(name, header)| *name == path && start.starts_with(header.as_bytes())),
    }
}
