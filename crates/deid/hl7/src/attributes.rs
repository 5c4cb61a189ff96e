//! The attributes of a patient that local recoding covers, and the fields that repeat them.

use medveil_deid_core::kind::Kind;

use crate::model::{Meaning, Model, Name};
use crate::place::Place;

/// The names and kinds of the values that a [`Recoder`](crate::Recoder) gets.
pub fn recoded_attributes() -> Vec<(&'static str, Kind)> {
    ATTRIBUTES.map(|(name, kind, ..)| (name, kind)).into()
}

/// The name of the attribute at a place.
pub(crate) fn attribute_at(place: &Place) -> Option<&'static str> {
    let own = ATTRIBUTES.iter().find(|(.., field, component)| {
        place.segment == *b"PID" && (*field, *component) == (place.field, place.component)
    });
    own.map(|(name, ..)| *name)
}

/// Whether a field outside PID may repeat an attribute. The guarantor or insured is often the
/// patient, and next of kin share the address.
pub(crate) fn repeats_attribute(segment: &Name, number: usize, observed: Option<Kind>) -> bool {
    match segment {
        b"OBX" => matches!(observed, Some(Kind::Age | Kind::BirthDate | Kind::Postcode)),
        b"NK1" | b"GT1" | b"IN1" | b"IN2" => Model::get().field(segment, number).is_some_and(|f| {
            f.ty == "XAD"
                || ATTRIBUTES.iter().any(|(_, kind, ..)| f.meaning == Meaning::Kind(*kind))
        }),
        _ => false,
    }
}

/// The field of PID with the address.
pub(crate) const ADDRESS: usize = 11;

/// The name, kind, field and component of each attribute.
pub(crate) const ATTRIBUTES: [(&str, Kind, usize, usize); 15] = [
    ("PID-7", Kind::BirthDate, 7, 1),
    ("PID-8", Kind::Sex, 8, 1),
    ("PID-10", Kind::Ethnicity, 10, 1),
    ("PID-11.3", Kind::Geography, ADDRESS, 3),
    ("PID-11.4", Kind::Geography, ADDRESS, 4),
    ("PID-11.5", Kind::Postcode, ADDRESS, 5),
    ("PID-11.6", Kind::Nationality, ADDRESS, 6),
    ("PID-11.9", Kind::Geography, ADDRESS, 9),
    ("PID-12", Kind::Geography, 12, 1),
    ("PID-16", Kind::MaritalStatus, 16, 1),
    ("PID-22", Kind::Ethnicity, 22, 1),
    ("PID-23", Kind::Geography, 23, 1),
    ("PID-26", Kind::Nationality, 26, 1),
    ("PID-28", Kind::Nationality, 28, 1),
    ("PID-39", Kind::Ethnicity, 39, 1),
];
