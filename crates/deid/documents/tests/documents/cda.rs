//! CDA.

use medveil_documents::DocumentError;
use medveil_documents::cda::Cda;
use medveil_identifiers::kind::Kind;

const SUMMARY: &str = include_str!("summary.xml");

#[test]
fn a_name_split_by_markup_is_one_value_and_references_still_resolve() {
    let document = Cda::parse(SUMMARY).unwrap();
    assert_eq!(document.people().numbers[0], (Kind::PatientId, "K4471902".into()));
    let xml = document.rewrite(&mut |field| Some(field.value.replace("Brandvold", "X"))).text;
    assert!(xml.contains("X has"), "{xml}");
    assert!(xml.contains(r#"ID="n1">asthma<"#) && xml.contains("\"#n1\""), "{xml}");
    assert!(!xml.contains("vold") && !xml.contains("lakeside.example"));
}

#[test]
fn nothing_is_copied_from_unknown_parts_and_attachments_become_text() {
    let xml = "<ClinicalDocument xmlns:v='urn:secret' by='secret'><v:id root='secret'/><secret/>\
        <value mediaType='image/png' representation='B64'>secret==</value>\
        <text mediaType='text/rtf' representation='B64'>e1xydGYxIGNvdWdofQ==</text>\
        </ClinicalDocument>";
    let written = Cda::parse(xml).unwrap().rewrite(&mut |field| Some(field.value.into()));
    assert!(written.text.contains("\"text/plain\">cough<") && !written.text.contains("secret"));
    assert_eq!(written.omitted, 3);
}

#[test]
fn entities_deep_nesting_and_truncation_are_refused() {
    let entity = "<!DOCTYPE a [<!ENTITY e 'x'>]><ClinicalDocument>&e;</ClinicalDocument>";
    assert!(matches!(Cda::parse(entity), Err(DocumentError::Unsupported(_))));
    assert!(Cda::parse(&SUMMARY[..SUMMARY.len() - 19]).is_err());
    let nested = |depth| "<ClinicalDocument>".repeat(depth) + &"</ClinicalDocument>".repeat(depth);
    assert!(Cda::parse(&nested(128)).unwrap().people().everybody.is_empty());
    assert!(matches!(Cda::parse(&nested(129)), Err(DocumentError::TooMany(..))));
}

#[test]
fn cells_with_codes_placeholders_and_roles_are_not_identifiers() {
    let xml = "<ClinicalDocument><section><text><table><tr><th>Code</th><th>Provider</th></tr>\
        <tr><td>195967001</td><td>Not available</td></tr>\
        <tr><td>4471902</td><td>Primary Care</td></tr><tr><td/><td>Ann Lee</td></tr></table></text>\
        <observation><value code='195967001' codeSystem='2.16.840.1.113883.6.96'/></observation>\
        </section></ClinicalDocument>";
    let (document, mut kinds) = (Cda::parse(xml).unwrap(), Vec::new());
    document.visit(&mut |field| kinds.extend(field.kind));
    assert_eq!(
        kinds[2..6],
        [Kind::DiagnosisCode, Kind::FreeText, Kind::FreeText, Kind::PersonName]
    );
    assert_eq!(document.people().everybody, [(Kind::PersonName, "Ann Lee".into())]);
}

#[test]
fn cleaning_a_narrative_neither_lowers_an_exponent_nor_restores_deleted_words() {
    let xml = "<ClinicalDocument><section><text><paragraph>Ann has 7 x10<sup>9</sup>/L and \
        <content revised='delete'>no </content>fever, says Ann.</paragraph>\
        <paragraph>Ann has 2 m<sup>2</sup></paragraph></text></section></ClinicalDocument>";
    let written = Cda::parse(xml).unwrap().rewrite(&mut |f| Some(f.value.replace("Ann", "X")));
    assert!(written.text.contains("X has 7 x10^9/L and fever, says X."), "{}", written.text);
    assert!(written.text.contains("X has 2 m<sup>2</sup>"), "{}", written.text);
    assert_eq!(written.omitted, 1);
}

#[test]
fn a_compressed_attachment_is_read_and_a_body_in_another_file_is_counted() {
    // "cough" as one stored block of Deflate.
    let xml = "<ClinicalDocument><text representation='B64' compression='DF'>AQUA+v9jb3VnaA==\
        </text><nonXMLBody><text><reference value='a.pdf'/></text></nonXMLBody></ClinicalDocument>";
    let written = Cda::parse(xml)
        .unwrap()
        .rewrite(&mut |field| (field.kind != Some(Kind::Url)).then(|| field.value.into()));
    assert!(written.text.contains("\"text/plain\">cough<"), "{}", written.text);
    assert_eq!(written.omitted, 1);
}

#[test]
fn the_body_becomes_paragraphs_and_rows() {
    let xml = "<ClinicalDocument><section><title>Results</title><text><table><tbody>
        <tr><th>Test</th> <th>Value</th></tr><tr><td>WBC</td><td>7 x10<sup>9</sup>/L</td></tr>
        </tbody></table><list><item>no <content revised='delete'>fever</content> cough</item>
        <item>rest</item></list></text></section></ClinicalDocument>";
    let text = Cda::parse(xml).unwrap().to_cleaned_text().text;
    assert_eq!(text, "Results\nTest\tValue\nWBC\t7 x10^9/L\n\nno cough\nrest\n");
}
