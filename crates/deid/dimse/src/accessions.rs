//! The list of accession numbers: one per line, or a table with a column of them.

use std::collections::BTreeSet;
use std::path::Path;

use medveil_deid_core::cell;
use medveil_deid_core::input::{List, headers};

use crate::error::DimseError;

/// An accession number. It identifies a patient, so messages name only its line.
pub struct Accession {
    /// Its line in the list, counted from 1.
    pub line: usize,
    pub(crate) number: String,
}

pub(crate) fn read(path: &Path) -> Result<Vec<Accession>, DimseError> {
    const MAX_BYTES: u64 = 16 << 20;
    parse(&List::open(path, MAX_BYTES).map_err(DimseError::List)?)
}

fn parse(list: &List) -> Result<Vec<Accession>, DimseError> {
    const HEADERS: [&str; 4] = ["accession", "accession number", "accession no", "检查号"];
    let is_header = |cell: &String| headers::is_one_of(cell, &HEADERS);
    let header = list.rows().next().and_then(|(_, cells)| cells.iter().position(is_header));
    let (mut seen, mut numbers) = (BTreeSet::new(), Vec::new());
    for (line, cells) in list.rows().filter(|(_, cells)| !cells.iter().any(is_header)) {
        let number = cell::text(cells.get(header.unwrap_or(0)).map_or("", String::as_str));
        // A wildcard, a backslash or an empty number would match other patients' studies.
        let is_allowed = |byte| matches!(byte, b' '..=b'~') && !b"*?\\,;".contains(&byte);
        let is_unclear = header.is_none() && !cells[1..].concat().is_empty();
        if is_unclear || !(1..=64).contains(&number.len()) || !number.bytes().all(is_allowed) {
            return Err(DimseError::Accession(line));
        }
        if seen.insert(number.to_string()) {
            numbers.push(Accession { line, number: number.into_owned() });
        }
    }
    Ok(numbers)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(bytes: &[u8]) -> Result<Vec<Accession>, DimseError> {
        super::parse(&List::from_text(medveil_deid_core::input::decode(bytes).unwrap()))
    }

    #[test]
    fn a_header_selects_the_column_and_an_empty_number_is_refused() {
        assert_eq!(parse(b"ward;AccessionNo\n3;A1\n").unwrap()[0].number, "A1");
        assert!(matches!(parse(b"ward;accession\n3;\n"), Err(DimseError::Accession(2))));
    }

    #[test]
    fn a_spreadsheet_column_is_read_with_its_line_numbers() {
        let text = "\u{feff}Accession Number\r\n\"007\"\r\n\r\n A2 \r\n007";
        let wide: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [text.as_bytes(), &wide] {
            let list = parse(bytes).unwrap();
            let list: Vec<_> = list.iter().map(|entry| (entry.line, &*entry.number)).collect();
            assert_eq!(list, [(2, "007"), (4, "A2")]);
        }
    }

    #[test]
    fn wildcards_and_further_columns_are_refused() {
        for text in ["A1\n*", "A1\nA?", "A1\nA2\\A3", "A1\nA2,Ada", "A1\nA2\tAda"] {
            assert!(matches!(parse(text.as_bytes()), Err(DimseError::Accession(2))), "{text}");
        }
    }
}
