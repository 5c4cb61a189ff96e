//! JSON lines.

use std::io::Cursor;

use medveil_documents::json_lines::{has_notes, write_csv};

#[test]
fn members_of_all_lines_become_columns() {
    let lines = "\u{feff}{\"a\":{\"b\":\"\\u5f20, x\"}}\r\n\n{\"c\":[1,2]}";
    let mut csv = Vec::new();
    write_csv(Cursor::new(lines), &mut csv).unwrap();
    assert_eq!(String::from_utf8(csv).unwrap(), "a.b,c\n\"张, x\",\n,1; 2\n");
    let error = write_csv(Cursor::new("{}\n{\"secret"), Vec::new()).unwrap_err();
    assert_eq!(error.to_string(), "invalid JSON object in line 2");
}

#[test]
fn fhir_and_settings_are_no_notes() {
    assert!(has_notes(br#"{"text":"cough"}"#));
    assert!(!has_notes(br#"{"resourceType":"Basic","text":"cough"}"#));
    assert!(!has_notes(br#"{"zoom":2}"#));
}
