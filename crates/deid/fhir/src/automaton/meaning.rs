//! The semantics of an element, independent of rules: its subject and its value type.

use medveil_deid_core::kind::Kind;

use super::{Key, Part};
use crate::model::{Category, Element, Model};

/// The meaning of a node for the record, apart from its rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Role {
    /// No special meaning.
    None,
    /// The resource's own id.
    Id,
    /// An object that contains a reference which may name the patient; the number is its index in
    /// `HOLDERS`.
    Holder(u8),
    /// The reference object that may name the patient; the smallest number wins.
    Subject(u8),
    /// The text of that reference.
    SubjectReference(u8),
    /// The identifier of that reference, which may replace the text.
    SubjectIdentifier(u8),
    /// The value of that identifier.
    SubjectNumber(u8),
    /// `meta`.
    Meta,
    /// `meta.security`.
    Security,
}

/// The kinds of text that need their own treatment when they are replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Form {
    /// Any other text.
    Plain,
    /// A reference or URL, in which only the id identifies somebody.
    Reference,
    /// The URL that a Bundle gives to an entry, which must be absolute.
    FullUrl,
    /// The parameters of a search.
    Search,
    /// The day of a birth.
    BirthDate,
    /// Another date, with or without a time.
    Date,
    /// The figure of an age.
    Age,
    Postcode,
}

impl Form {
    /// The kinds of values that FHIR's types and elements tell, for actions that treat values by
    /// kind.
    pub const KINDS: [Kind; 4] = [Kind::BirthDate, Kind::EventDate, Kind::Age, Kind::Postcode];

    /// The kind of the value, where the type or the element tells.
    pub fn kind(self) -> Option<Kind> {
        match self {
            Form::Plain | Form::Reference | Form::FullUrl | Form::Search => None,
            Form::BirthDate => Some(Kind::BirthDate),
            Form::Date => Some(Kind::EventDate),
            Form::Age => Some(Kind::Age),
            Form::Postcode => Some(Kind::Postcode),
        }
    }
}

/// The elements that name a resource's patient, in order of preference.
const SUBJECTS: [&str; 5] = ["patient", "subject", "beneficiary", "individual", "for"];

/// The elements that name somebody who may be the patient, in resources without an element of
/// `SUBJECTS` (FHIR R4, compartment of Patient).
const ACTORS: [(&str, &str); 4] = [
    ("AppointmentResponse", "actor"),
    ("EnrollmentRequest", "candidate"),
    ("Provenance", "target"),
    ("Schedule", "actor"),
];

/// Such elements one level deeper: resource, element, member.
const HOLDERS: [(&str, &str, &str); 4] = [
    ("Appointment", "participant", "actor"),
    ("AuditEvent", "agent", "who"),
    ("AuditEvent", "entity", "what"),
    ("Person", "link", "target"),
];

/// The preference of `ACTORS` and `HOLDERS`, after those of `SUBJECTS`. Such a reference counts
/// only if it is known to lead to a patient.
pub const ACTOR: u8 = 5;

pub(super) fn role(model: &Model, parent: &Key, element: &Element) -> Role {
    match parent.role {
        Role::Subject(preference) if element.name == "reference" => {
            return Role::SubjectReference(preference);
        }
        Role::Subject(preference) if element.name == "identifier" => {
            return Role::SubjectIdentifier(preference);
        }
        Role::SubjectIdentifier(preference) if element.name == "value" => {
            return Role::SubjectNumber(preference);
        }
        Role::Holder(holder) if element.name == HOLDERS[usize::from(holder)].2 => {
            return Role::Subject(ACTOR);
        }
        Role::Meta if element.name == "security" => return Role::Security,
        _ if parent.part == Part::Sibling || model.category(parent.ty) != Category::Resource => {
            return Role::None;
        }
        _ => {}
    }
    let of = model.get(parent.ty).name;
    let holder = HOLDERS.iter().position(|(ty, holder, _)| (*ty, *holder) == (of, element.name));
    if let Some(holder) = holder {
        return Role::Holder(u8::try_from(holder).expect("there are four"));
    }
    match element.name {
        "id" => Role::Id,
        "meta" => Role::Meta,
        name if ACTORS.contains(&(of, name)) => Role::Subject(ACTOR),
        name if model.instance_name(element.ty) == "Reference" => {
            let preference = SUBJECTS.iter().position(|subject| *subject == name);
            preference
                .map_or(Role::None, |at| Role::Subject(u8::try_from(at).expect("there are five")))
        }
        _ => Role::None,
    }
}

pub(crate) fn form(of: &str, element: &str, ty: &str) -> Form {
    match (of, element) {
        ("Bundle.entry", "fullUrl") => Form::FullUrl,
        ("Bundle.entry.request", "ifNoneExist") => Form::Search,
        ("Reference", "reference")
        | ("Bundle.entry.request", "url")
        | ("Bundle.entry.response", "location") => Form::Reference,
        ("Age", "value") => Form::Age,
        ("Address", "postalCode") => Form::Postcode,
        (_, "birthDate") if ty == "date" => Form::BirthDate,
        _ if matches!(ty, "date" | "dateTime" | "instant") => Form::Date,
        _ => Form::Plain,
    }
}
