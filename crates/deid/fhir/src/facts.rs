//! The elements that local recoding concerns: the traits of patients, the facts of their visits,
//! and the details that would reveal either.

use medveil_deid_core::flat::Table;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::relabel::Fact;
use memchr::memmem;

use crate::masking::STATUS_ELEMENTS;
use crate::model::{Element, Model, TypeId};

/// The names and kinds of the values that a [`Recoder`](crate::recode::Recoder) gets.
pub const ATTRIBUTES: [(&str, Kind); 8] = [
    ("Patient.gender", Kind::Sex),
    ("Patient.birthDate", Kind::BirthDate),
    ("Patient.maritalStatus", Kind::MaritalStatus),
    ("Patient.address.city", Kind::Geography),
    ("Patient.address.district", Kind::Geography),
    ("Patient.address.state", Kind::Geography),
    ("Patient.address.postalCode", Kind::Postcode),
    ("Patient.address.country", Kind::Nationality),
];

/// The kind at a rule's path, if recoding replaces or removes all that the path matches.
pub(crate) fn trait_kind(path: &str) -> Option<Kind> {
    let mut kinds = path.split('|').map(|part| match part.trim() {
        "Person.birthDate" | "RelatedPerson.birthDate" => Some(Kind::BirthDate),
        part => ATTRIBUTES.iter().find(|(name, _)| *name == part).map(|(_, kind)| *kind),
    });
    let first = kinds.next()?;
    first.filter(|_| kinds.all(|kind| kind == first))
}

/// Whether JSON may hold a Patient. An escape could spell the type in another way.
pub(crate) fn may_hold_patient(json: &[u8]) -> bool {
    memmem::find(json, b"\"Patient\"").is_some() || memmem::find(json, b"\\u00").is_some()
}

/// Whether an element of a resource is an attribute of a patient, or may repeat one.
pub(crate) fn tells_attribute(resource: Option<&str>, element: &str) -> bool {
    matches!(
        (resource.unwrap_or_default(), element),
        ("Patient" | "Person" | "RelatedPerson", "gender" | "birthDate" | "address" | "text")
            | ("Patient", "maritalStatus" | "contact" | "extension")
            | ("Condition" | "AllergyIntolerance", "onsetAge" | "abatementAge")
            | ("Procedure", "performedAge")
    )
}

/// What an element says, in an object of type `owner` that says `around`.
pub(crate) fn fact_of(owner: TypeId, element: &Element, around: Option<Fact>) -> Option<Fact> {
    const CONCEPT: &str = "CodeableConcept";
    let model = Model::r4();
    Some(match (model.get(owner).name, element.name, model.get(element.ty).name) {
        (_, "birthDate", _) => return None,
        ("Encounter", "period", _) => Fact::Discharge,
        ("Period", "end", _) if around == Some(Fact::Discharge) => Fact::Discharge,
        (_, _, "date" | "dateTime" | "instant") => Fact::Date,
        ("Encounter", "class", _) => Fact::VisitType,
        ("Encounter", "serviceType" | "type", _) => Fact::Department,
        ("Encounter", "length" | "classHistory" | "location" | "hospitalization", _)
        | ("Encounter.diagnosis", "rank", _)
        | (_, "packageCode", _) => Fact::Echo,
        (_, "reasonCode" | "diagnosis" | "conclusionCode" | "complication", CONCEPT)
        | (_, "reasonReference", _) => Fact::Diagnosis,
        (_, "procedure" | "procedureCode" | "productOrService", CONCEPT) => Fact::Procedure,
        ("Reference", "display", _) => around?,
        ("DiagnosticReport", "result", _) => Fact::Test,
        (_, "medication", _) => Fact::Drug,
        (name, "code" | "vaccineCode", CONCEPT) if model.find_resource(name).is_some() => {
            table(name).fact(1)?
        }
        (_, _, "Annotation" | "Attachment" | "Narrative" | "base64Binary" | "markdown")
        | (_, "conclusion" | "description" | "summary" | "comment", "string") => Fact::Text,
        _ => return None,
    })
}

/// Whether an element may tell what its resource is about, as a site, a dose or a unit does.
pub(crate) fn is_detail(element: &Element) -> bool {
    const NEUTRAL: [&str; 10] = [
        "Identifier",
        "Meta",
        "Period",
        "Reference",
        "boolean",
        "code",
        "date",
        "dateTime",
        "instant",
        "uri",
    ];
    !NEUTRAL.contains(&Model::r4().get(element.ty).name)
        && !STATUS_ELEMENTS.contains(&element.name)
        && !matches!(element.name, "id" | "code" | "category" | "reasonCode")
}

/// The table in which resources of a type have their rows.
pub(crate) fn table(resource_type: &str) -> Table {
    match resource_type {
        "Encounter" => Table::Visits,
        "Condition" => Table::Diagnoses,
        "Procedure" => Table::Procedures,
        "Observation" => Table::Results,
        _ if resource_type.starts_with("Medication") => Table::Drugs,
        _ => Table::Others,
    }
}
