//! Recognises a header that names genes, tests or diagnoses by their codes.
//!
//! Such names look like values, so the rows below must decide. A record is written like other
//! records, and a header is not. That is not enough, because a matrix may have a column for each
//! patient, with their numbers as its header. So the codes must also be of a public system, or the
//! rows must be those of patients.

use medveil_deid_core::csv::rows::Row;
use medveil_deid_core::detect;
use medveil_deid_core::kind::Kind;

use super::heading::{form, is_alike, is_identifier, is_value};

/// The fewest rows that show how a column is written.
const FEWEST_ROWS: usize = 3;
/// The fewest codes that make a header, unless another cell names a patient's column.
const FEWEST_CODES: usize = 8;

/// Whether a row with cells like values names the columns of the rows `below`.
pub(super) fn is_coded_header(row: &Row, below: &[&Row]) -> bool {
    let cells = row.cells.iter().map(String::as_str).enumerate();
    let (codes, words): (Vec<_>, Vec<_>) = cells
        .filter(|(_, cell)| !cell.is_empty())
        .partition(|(_, cell)| is_value(cell) || is_identifier(cell));
    if below.len() < FEWEST_ROWS || words.iter().any(|(at, word)| is_alike(word, below, *at)) {
        return false;
    }

    // A column without values says nothing.
    let values =
        |at: usize| below.iter().map(move |row| row.cell(at)).filter(|cell| !cell.is_empty());
    let filled = codes.iter().filter(|(at, _)| values(*at).next().is_some());
    let (like, unlike): (Vec<&(usize, &str)>, Vec<_>) =
        filled.partition(|(at, code)| values(*at).any(|value| form(value).eq(form(code))));
    let has_patients = words.iter().any(|(_, word)| names_patient_column(word));
    let fewest = if has_patients { 2 } else { FEWEST_CODES };
    if unlike.len() < fewest || like.len() * 10 > unlike.len() {
        return false;
    }

    let mut unknown = codes.iter().filter(|(_, code)| !is_public_code(code, row.cells.len()));
    match has_patients {
        true => unknown.all(|(_, code)| !is_identifier(code)),
        false => unknown.next().is_none(),
    }
}

/// Whether only a table whose rows are about patients has such a column.
fn names_patient_column(header: &str) -> bool {
    use Kind::{Age, BirthDate, InpatientNumber, MedicalRecordNumber, PatientId, Sex};
    matches!(
        detect::header_kind(header),
        Some(PatientId | MedicalRecordNumber | InpatientNumber | Sex | Age | BirthDate)
    )
}

/// Whether a cell is written like a code of a public system, in a table with so many columns.
fn is_public_code(cell: &str, columns: usize) -> bool {
    let digits = cell.find(|c: char| c.is_ascii_digit()).unwrap_or(cell.len());
    let (prefix, rest) = cell.split_at(digits);
    let is_counter = rest.parse().is_ok_and(|number: usize| number <= columns);
    let form: String = form(cell).collect();
    PREFIXES.split(' ').any(|known| known.eq_ignore_ascii_case(prefix))
        || COUNTERS.split(' ').any(|known| known.eq_ignore_ascii_case(prefix)) && is_counter
        || prefix.to_ascii_uppercase().starts_with("ENS") && rest.len() >= 11
        || prefix.starts_with('C') && rest.contains("orf")
        || cell.ends_with("_at")
        || is_classified(&form)
        || is_loinc(cell)
        || is_biobank_field(cell)
}

/// Whether a form is that of ICD-10 or ATC: `E11`, `I21.401`, `C10AA05`.
fn is_classified(form: &str) -> bool {
    let rest = form.strip_prefix("A00");
    rest.is_some_and(|rest| matches!(rest, "" | "0" | "AA00") || rest.starts_with('.'))
}

/// `2345-7`, whose last digit is Luhn's check digit.
fn is_loinc(cell: &str) -> bool {
    let Some((number, check)) = cell.split_once('-') else { return false };
    if !is_digits(number) || number.len() > 6 || !is_digits(check) || check.len() > 1 {
        return false;
    }
    let digits = check.bytes().chain(number.bytes().rev()).map(|digit| u32::from(digit - b'0'));
    let weighted = digits.zip([1, 2].into_iter().cycle()).map(|(digit, weight)| digit * weight);
    weighted.map(|product| product / 10 + product % 10).sum::<u32>().is_multiple_of(10)
}

/// A field of UK Biobank with its instance: `21001-0.0`, `f.21001.0.0` or `p21001_i0`.
fn is_biobank_field(cell: &str) -> bool {
    let separators: String = cell.chars().filter(|c| !c.is_ascii_digit()).collect();
    matches!(separators.as_str(), "-." | "f..." | "X.." | "p_i" | "p_i_a")
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// What precedes the digits of variants, probes, transcripts, genes and terms of ontologies.
const PREFIXES: &str = "rs cg chr chrX: chrY: ILMN_ NM_ NR_ XM_ LOC LINC KIAA hsa-miR- \
    HGNC: HP: GO: HMDB";
/// What programs put before the number of a column.
const COUNTERS: &str = "v x var col pc f snp";

#[cfg(test)]
mod tests {
    use medveil_deid_core::csv::dialect::{Dialect, Hints};

    use super::super::heading::find;

    /// Whether a header is found that begins with `first`, and goes on with 1,500 such names.
    fn is_read(first: &str, name: impl Fn(usize) -> String) -> bool {
        let names = Vec::from_iter((1..=1500).map(name));
        let mut text = format!("{first},{}\n", names.join(","));
        for row in 0..12 {
            let values = Vec::from_iter((0..1500).map(|at| ((row * 7 + at) % 3).to_string()));
            text += &format!("K{:05},{}\n", 400 + row, values.join(","));
        }
        let found = find(text.as_bytes(), &Dialect::plain(b',', true), true, Hints::default());
        found.is_ok_and(|heading| heading.is_some_and(|it| it.names[1..] == names))
    }

    #[test]
    fn public_codes_name_columns() {
        let letter = |at: usize| char::from(b'A' + (at / 100) as u8);
        for first in ["patient_id", "sample"] {
            assert!(is_read(first, |at| format!("rs{}", 429_358 + 977 * at)));
            assert!(is_read(first, |at| format!("ENSG{:011}", 141_510 + 13 * at)));
            assert!(is_read(first, |at| format!("cg{:08}", 29 + 4099 * at)));
            assert!(is_read(first, |at| format!("RS{}", 1_042_522 + 977 * at)));
            assert!(is_read(first, |at| format!("V{at}")));
            assert!(is_read(first, |at| format!("{}{:02}.9", letter(at), at % 100)));
            assert!(is_read(first, |at| format!("{}-0.0", 20_000 + at)));
        }
    }

    #[test]
    fn loinc_is_known_by_its_check_digit() {
        assert!(["2345-7", "718-7", "4548-4", "33914-3"].into_iter().all(super::is_loinc));
        assert!(!["2345-6", "2024-01", "-7"].into_iter().any(super::is_loinc));
    }

    #[test]
    fn local_codes_name_columns_only_beside_a_patient() {
        let number = |at| format!("H{:07}", 52_000 + at);
        assert!(is_read("patient_id", |at| format!("L{}", 52_000 + at)));
        assert!(!is_read("gene", number));
    }

    #[test]
    fn identifiers_never_name_columns() {
        assert!(!is_read("patient_id", |at| format!("138{:08}", 1_234_567 + at)));
    }

    #[test]
    fn a_record_of_codes_is_no_header() {
        let row = |row: usize| Vec::from_iter((0..40).map(|at| format!("rs{}", 9000 + row + at)));
        let text = Vec::from_iter((0..12).map(|at| row(at * 50).join(","))).join("\n");
        assert!(
            find(text.as_bytes(), &Dialect::plain(b',', true), true, Hints::default()).is_err()
        );
    }
}
