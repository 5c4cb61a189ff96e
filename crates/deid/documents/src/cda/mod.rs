//! HL7 CDA Release 2, including C-CDA and China's WS/T 500.
//!
//! A document is written again from the elements and attributes that these standards define. The
//! caller decides about each [`Field`]. A removed value becomes `nullFlavor="MSK"`, so a document
//! that was valid against the CDA schema stays valid.
//!
//! | module | subject |
//! |---|---|
//! | `schema` | the elements and attributes of the standards |
//! | `kinds`, `fields` | what an element holds, by its name, its context and its codes |
//! | `spelling` | the form of a changed value in each data type |
//! | `reader` | the walk that lists a document for a check |
//! | `writer` | the walk that writes it again |
//! | `values` | identifiers, codes, times, quantities and names |
//! | `attachments` | the text of embedded documents |
//! | `runs`, `narrative` | the text of sections: its paragraphs and cells; their new words |
//! | `pruning` | omitted entries |
//! | `text` | the whole body as plain text |

mod attachments;
mod fields;
mod kinds;
mod narrative;
mod pruning;
mod reader;
mod runs;
mod schema;
mod spelling;
mod text;
mod values;
mod writer;

use medveil_identifiers::kind::{Class, Kind};
use medveil_notes::{Cleaner, Known, Scope, Tags};
use roxmltree::Document;

pub use self::reader::{Part, Side, TEXT, Value};
pub use self::spelling::{Spelling, shows};
use self::writer::Writer;
use crate::{DocumentError, Extracted, xml};

/// A parsed document.
pub struct Cda<'a> {
    document: Document<'a>,
    reads_hidden: bool,
}

/// A non-empty value of a document.
pub struct Field<'a> {
    /// The text.
    pub value: &'a str,
    /// Its kind; `None` for vocabulary, such as a status, a unit or the name of a code.
    pub kind: Option<Kind>,
    /// Whether it is a code, an OID or a measurement, whose digits may resemble an identifier.
    pub is_code: bool,
    /// The names of the parent element and of the element.
    pub place: [&'a str; 2],
    /// A number that no other value with a kind has. It does not depend on what is removed.
    pub position: u32,
    /// Whether it describes the patient in `recordTarget`.
    pub is_of_patient: bool,
    /// Its index in [`ATTRIBUTES`], if it is the first value of that attribute.
    pub attribute: Option<usize>,
    /// Whether it is the result of an observation that asks for a demographic.
    pub is_answer: bool,
    /// Whether it is the time at which a summary was generated from the record.
    pub is_export_stamp: bool,
    /// Whether it is the time of the visit in which the document was written.
    pub is_of_encounter: bool,
}

/// What a document says about people.
#[derive(Default)]
pub struct People {
    /// The patient's numbers, those that last longest first.
    pub numbers: Vec<(Kind, String)>,
    /// The patient's direct identifiers.
    pub patient: Vec<(Kind, String)>,
    /// The identifiers of everybody, which must not stay in the text.
    pub everybody: Vec<(Kind, String)>,
    /// The values of [`ATTRIBUTES`].
    pub attributes: [String; ATTRIBUTES.len()],
}

/// The elements with the patient's quasi-identifiers.
pub const ATTRIBUTES: [(&str, Kind); 14] = [
    ("birthTime", Kind::BirthDate),
    ("age", Kind::Age),
    ("administrativeGenderCode", Kind::Sex),
    ("raceCode", Kind::Ethnicity),
    ("ethnicGroupCode", Kind::Ethnicity),
    ("maritalStatusCode", Kind::MaritalStatus),
    ("nationality", Kind::Nationality),
    ("occupationCode", Kind::Occupation),
    ("educationLevelCode", Kind::Education),
    ("country", Kind::Nationality),
    ("state", Kind::Geography),
    ("city", Kind::Geography),
    ("county", Kind::Geography),
    ("postalCode", Kind::Postcode),
];

impl<'a> Cda<'a> {
    /// Parses a document.
    ///
    /// # Errors
    /// The XML is invalid, exceeds a limit, or is not CDA.
    pub fn parse(text: &'a str) -> Result<Cda<'a>, DocumentError> {
        let document = xml::parse(text)?;
        let root = document.root_element();
        if kinds::name(root) != "ClinicalDocument" || schema::prefix(root) != Some("") {
            return Err(DocumentError::Unsupported("XML other than CDA Release 2"));
        }
        Ok(Cda { document, reads_hidden: false })
    }

    /// Reads the covered and invisible text of its attachments too, if `reads_hidden`.
    #[must_use]
    pub fn reading_hidden(self, reads_hidden: bool) -> Cda<'a> {
        Cda { reads_hidden, ..self }
    }

    /// Whether an attachment has such text.
    pub fn has_hidden_text(&self) -> bool {
        attachments::have_hidden_text(self.document.root_element())
    }

    /// Writes the document with the value that `decide` returns for each field; `None` removes it.
    /// Unknown elements and unreadable attachments are counted as omitted.
    pub fn rewrite(&self, decide: &mut dyn FnMut(&Field<'_>) -> Option<String>) -> Extracted {
        Writer::new(decide, self.reads_hidden).document(self.document.root_element())
    }

    /// The body as plain text, for a document that is attached to another. Only the header tells
    /// whom it names, so these people are already replaced by tags. Dates are left to the caller.
    pub fn to_cleaned_text(&self) -> Extracted {
        let body = text::extract(self.document.root_element(), self.reads_hidden);
        let people = self.people();
        let known = Known::new(people.everybody.iter().map(|(kind, value)| (*kind, &**value)));
        let cleaner = Cleaner::of(Scope::Passage).except_kinds(&[Kind::EventDate]);
        let mut text = String::new();
        cleaner.clean(&body.text, &[&known], &Tags, &mut text);
        Extracted { text, ..body }
    }

    /// Shows each field.
    pub fn visit(&self, see: &mut dyn FnMut(&Field<'_>)) {
        self.rewrite(&mut |field| {
            see(field);
            Some(field.value.to_owned())
        });
    }

    /// Collects what the document says about people.
    pub fn people(&self) -> People {
        let mut people = People::default();
        self.visit(&mut |field| people.add(field));
        people.numbers.sort_by_key(|(kind, _)| number_rank(*kind));
        people.everybody.sort();
        people.everybody.dedup();
        people
    }
}

impl Field<'_> {
    /// Its number for an action's noise. A check finds it without knowing what was removed.
    pub fn occurrence(&self) -> u32 {
        self.attribute.map_or(self.position, |at| at as u32)
    }
}

impl People {
    /// Adds what a value says about people.
    pub fn add(&mut self, field: &Field<'_>) {
        let Some(kind) = field.kind else { return };
        let entry = || (kind, field.value.to_owned());
        if let Some(at) = field.attribute {
            self.attributes[at] = field.value.to_owned();
        }
        if medveil_identifiers::cell::is_missing(field.value) {
            return;
        }
        if field.is_of_patient && number_rank(kind).is_some() {
            self.numbers.push(entry());
        }
        let is_direct = kind.class() == Class::DirectIdentifier;
        let identifies = match kind {
            _ if field.is_code => false,
            // A column `Provider` also holds roles, which must stay elsewhere in the text.
            Kind::PersonName if field.place == ["section", "text"] => {
                !medveil_notes::is_everyday_label(field.value)
            }
            // Entries are numbered 1, 2, 3, or named after their sections.
            Kind::UniqueId => field.value.matches(char::is_numeric).count() >= 5,
            Kind::Address => field.value.len() >= 6,
            Kind::BirthDate => field.value.len() >= 8,
            Kind::Employer | Kind::Institution => field.place[1] == "name",
            _ => is_direct,
        };
        if identifies {
            self.everybody.push(entry());
            self.patient.extend((is_direct && field.is_of_patient).then(entry));
        }
    }
}

/// How well a kind of number identifies a patient: the lower the better.
pub fn number_rank(kind: Kind) -> Option<usize> {
    use Kind::*;
    let lasting = [PatientId, MedicalRecordNumber, CnResidentId, SocialSecurityNumber];
    lasting.iter().chain(&[InpatientNumber, VisitNumber]).position(|known| *known == kind)
}
