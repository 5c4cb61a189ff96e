//! The fields of one segment. Reading a field removes it, so whatever remains has not been read.

use medveil_hl7::DecodedSegment;
use medveil_hl7::model::Model;
use serde_json::{Value, json};

use crate::ClinicalTime;
use crate::builder::{DetailType, ResourceBuilder};
use crate::value::{LOINC, SNOMED};

/// The data types of people, places, charges and record numbers.
const ADMINISTRATIVE_TYPES: [&str; 17] = [
    "SI", "EI", "EIP", "CX", "HD", "XCN", "XPN", "XON", "XAD", "XTN", "NDL", "PPN", "PL", "LA1",
    "LA2", "MOC", "CP",
];

/// Fields of other types that hold the same, or only name a coding method.
const ADMINISTRATIVE_FIELDS: &str =
    "OBR-18 OBR-19 OBR-20 OBR-21 OBX-13 OBX-15 TXA-3 TXA-16 DG1-2 PR1-2 RXE-15 RXD-7";

pub(super) struct Segment<'a> {
    pub(super) name: String,
    fields: Vec<Vec<Vec<String>>>,
    /// The offset in MSH-7. The standard makes it the default for all times of the message.
    zone: &'a str,
}

impl<'a> Segment<'a> {
    pub(super) fn new(segment: DecodedSegment, zone: &'a str) -> Self {
        Self { name: segment.name, fields: segment.fields, zone }
    }

    /// Reads the components of each repetition.
    pub(super) fn repetitions(&mut self, field: usize) -> Vec<Vec<String>> {
        self.fields.get_mut(field).map(std::mem::take).unwrap_or_default()
    }

    /// Reads the components of the first repetition.
    pub(super) fn components(&mut self, field: usize) -> Vec<String> {
        let first = self.fields.get_mut(field).and_then(|repetitions| repetitions.first_mut());
        first.map(std::mem::take).unwrap_or_default()
    }

    /// Reads a code from one of the standard's tables, or a number that identifies something.
    pub(super) fn code(&mut self, field: usize) -> String {
        component(&self.components(field), 1).to_owned()
    }

    /// Reads a text, with a line for each repetition. Senders forget to escape the `^` in `10^9`.
    pub(super) fn text(&mut self, field: usize) -> String {
        let lines = self.repetitions(field).into_iter().map(|parts| parts.join("^"));
        Vec::from_iter(lines).join("\n").trim_end_matches(['^', '\n', ' ']).to_owned()
    }

    pub(super) fn concept(&mut self, field: usize) -> Value {
        concept(&self.components(field))
    }

    /// Reads the names of all concepts in a field.
    pub(super) fn names(&mut self, field: usize) -> String {
        let concepts = self.repetitions(field);
        let names = concepts.iter().map(|parts| name(parts)).filter(|name| !name.is_empty());
        Vec::from_iter(names).join("; ")
    }

    /// Reads a time as ISO 8601. An unreadable one stays as it was written.
    pub(super) fn time(&mut self, field: usize) -> String {
        let text = self.code(field);
        self.to_iso(&text)
    }

    /// The same for a time within a field.
    pub(super) fn to_iso(&self, text: &str) -> String {
        let mut text = text.split('&').next().unwrap_or_default().to_owned();
        if text.len() == "YYYYMM".len() && text.is_ascii() {
            text.insert(4, '-');
        }
        let zone = if text.len() > 8 && !text.contains(['+', '-']) { self.zone } else { "" };
        ClinicalTime::parse(&format!("{text}{zone}")).map_or(text, ClinicalTime::to_iso)
    }

    /// Hands over the clinical fields that were not read.
    pub(super) fn finish(mut self, resource: &mut ResourceBuilder) {
        let name = self.name.as_bytes().try_into().unwrap_or_default();
        for field in 1..self.fields.len() {
            let place = format!("{}-{field}", self.name);
            let ty = Model::get().field(&name, field).map_or("", |field| field.ty);
            if ADMINISTRATIVE_TYPES.contains(&ty)
                || ADMINISTRATIVE_FIELDS.split(' ').any(|other| other == place)
            {
                continue;
            }
            let (text, detail_type) = match ty {
                "DTM" | "DT" if self.fields[field].len() == 1 => {
                    (self.time(field), DetailType::Text)
                }
                "CWE" => (self.text(field), DetailType::Code),
                _ => (self.text(field), DetailType::Text),
            };
            resource.add_unread(&place, &text, detail_type);
        }
    }
}

/// A component, counted from 1.
pub(super) fn component(parts: &[String], number: usize) -> &str {
    parts.get(number - 1).map_or("", |part| part.trim())
}

/// The most readable component of a coded field.
pub(super) fn name(parts: &[String]) -> &str {
    let names = [9, 2, 5, 1, 4].map(|number| component(parts, number));
    names.into_iter().find(|name| !name.is_empty()).unwrap_or_default()
}

/// A `CodeableConcept` from a field of the type CE, CWE or CNE.
pub(super) fn concept(parts: &[String]) -> Value {
    let codings = [1, 4, 10].map(|first| {
        let [code, display, system] = [0, 1, 2].map(|offset| component(parts, first + offset));
        let system = match system {
            _ if code.is_empty() => "",
            "LN" | "LOINC" => LOINC,
            "SCT" => SNOMED,
            "I10" => "http://hl7.org/fhir/sid/icd-10",
            "I10C" => "http://hl7.org/fhir/sid/icd-10-cm",
            "I9C" | "I9CDX" => "http://hl7.org/fhir/sid/icd-9-cm",
            "C4" => "http://www.ama-assn.org/go/cpt",
            "NDC" => "http://hl7.org/fhir/sid/ndc",
            "RXNORM" => "http://www.nlm.nih.gov/research/umls/rxnorm",
            "WC" => "http://www.whocc.no/atc",
            "CVX" => "http://hl7.org/fhir/sid/cvx",
            _ => "",
        };
        json!({ "system": system, "code": code, "display": display })
    });
    json!({ "coding": codings, "text": component(parts, 9) })
}
