//! Tells the labels that come from a catalogue from those that somebody has typed.

use crate::content::Content;
use crate::criteria::members;
use crate::node::Node;
use crate::scan;

/// The codings whose display is this label of `object`, a `Coding` or a `CodeableConcept`.
pub(crate) fn codings_with_label<'a>(
    object: Node<'a>,
    content: Content,
    label: &str,
) -> Vec<Node<'a>> {
    let mut codings = match content {
        Content::ConceptText => object.children("coding"),
        _ => vec![object],
    };
    codings.retain(|coding| coding.member_text("display").is_some_and(|shown| shown == label));
    codings
}

/// Whether the `Coding` at this offset is of a published code system.
pub(crate) fn is_standard(bytes: &[u8], coding: usize) -> bool {
    let system = members(bytes, coding).find(|(key, _)| key.raw(bytes) == b"system");
    let system = system.filter(|(_, value)| bytes.get(*value) == Some(&b'"'));
    let system = system.and_then(|(_, value)| scan::string(bytes, value).ok());
    let system = system.map(|token| token.text(bytes)).unwrap_or_default();
    STANDARDS.iter().any(|start| system.starts_with(start))
}

/// The elements whose concepts name a diagnosis, a test, a procedure, a drug or a part of the body.
pub(crate) const CLINICAL: [&str; 12] = [
    "bodySite",
    "category",
    "code",
    "form",
    "itemCodeableConcept",
    "manifestation",
    "medicationCodeableConcept",
    "method",
    "reasonCode",
    "route",
    "targetDisease",
    "vaccineCode",
];

/// The beginnings of the names of published code systems.
const STANDARDS: [&str; 13] = [
    "http://loinc.org",
    "http://snomed.info/sct",
    "http://unitsofmeasure.org",
    "http://www.whocc.no/atc",
    "http://www.nlm.nih.gov/research/umls/rxnorm",
    "http://dicom.nema.org/resources/ontology/DCM",
    "http://hl7.org/fhir/",
    "http://terminology.hl7.org/",
    "urn:iso:std:",
    "urn:ietf:bcp:",
    "urn:oid:2.16.840.1.113883.5.",
    "urn:oid:2.16.840.1.113883.6.",
    "urn:oid:2.16.156.10011.",
];
