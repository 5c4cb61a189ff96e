//! The kind of data at a path, as the FHIR model defines it.

use medveil_deid_core::kind::Kind;

use crate::automaton::{Form, form};
use crate::model::{Category, Model};

/// The kind at a path such as `Patient.name.family`, with the name of the element that decides it.
/// `detected` is the kind that the values suggest. `None` if the model leaves it to the values.
pub(super) fn at_path(path: &str, detected: Option<Kind>) -> Option<(Option<Kind>, &'static str)> {
    let model = Model::r4();
    let mut steps = path.split('.');
    let resource = steps.next()?;
    let mut ty = model.find_resource(resource)?;
    let (mut parent, mut names) = (ty, Vec::new());
    for step in steps {
        let element = model.element(ty, step)?;
        (parent, ty) = (ty, element.ty);
        names.push(element.name);
    }
    let (name, owner, ty) = (*names.last()?, model.get(parent).name, model.instance_name(ty));
    let detected_among = |kinds: &[Kind]| detected.filter(|kind| kinds.contains(kind));
    let is_about_patient = matches!(names[0], "subject" | "patient" | "beneficiary");
    let form = form(owner, name, ty);
    let kind = match (owner, name) {
        _ if form.kind().is_some() => form.kind(),
        ("Patient", "id") => Some(Kind::PatientId),
        ("Encounter", "id") => Some(Kind::VisitNumber),
        (_, "id") if model.category(parent) == Category::Resource => Some(Kind::UniqueId),
        ("Reference", "reference") if is_about_patient => Some(Kind::PatientId),
        ("Reference", "reference") if names[0] == "encounter" => Some(Kind::VisitNumber),
        ("Reference", "display") if is_about_patient => Some(Kind::PersonName),
        ("Reference", "display") => {
            detected_among(&[Kind::PersonName, Kind::Institution, Kind::Drug, Kind::Diagnosis])
                .or(Some(Kind::FreeText))
        }
        _ if form != Form::Plain => Some(Kind::UniqueId),
        ("Identifier", "value") => detected_among(&NUMBERS).or(Some(match resource {
            "Patient" => Kind::PatientId,
            "Encounter" => Kind::VisitNumber,
            _ => Kind::UniqueId,
        })),
        ("HumanName", _) if ty == "string" => Some(Kind::PersonName),
        ("Annotation", "author") | ("FamilyMemberHistory", "name") => Some(Kind::PersonName),
        ("ContactPoint", "value") => {
            detected_among(&[Kind::Email, Kind::Url]).or(Some(Kind::Phone))
        }
        ("Address", "line" | "text") | ("Location.position", _) => Some(Kind::Address),
        ("Address", "city" | "district" | "state" | "country") => Some(Kind::Geography),
        ("Organization" | "Location", "name" | "alias") => Some(Kind::Institution),
        ("Coverage", "subscriberId") => Some(Kind::InsuranceNumber),
        ("Device", "serialNumber" | "distinctIdentifier" | "lotNumber")
        | ("Device.udiCarrier", "deviceIdentifier" | "carrierHRF" | "carrierAIDC") => {
            Some(Kind::DeviceId)
        }
        ("Attachment", "data") if names[0] == "photo" => Some(Kind::Biometric),
        ("Attachment", "data") | ("DiagnosticReport", "conclusion") => Some(Kind::FreeText),
        ("Coding", "code" | "display") | ("CodeableConcept", "text") => {
            let kind = concept(resource, names[0], name);
            if kind.is_none() && name == "text" && detected == Some(Kind::FreeText) {
                return None;
            }
            kind.or(detected_among(&[Kind::Ethnicity, Kind::Department, Kind::Occupation]))
        }
        ("Money", "value") => Some(Kind::Amount),
        ("Quantity", "value") if resource == "Observation" => Some(Kind::LaboratoryValue),
        (_, "gender") => Some(Kind::Sex),
        // Coordinates, house numbers and parts of names have extensions.
        ("Extension", "value") if names[0] == "address" => Some(Kind::Address),
        ("Extension", "value") if names[0] == "name" => Some(Kind::PersonName),
        // Only the header of a table makes `value` a laboratory result.
        ("Extension", "value") if detected == Some(Kind::LaboratoryValue) => {
            Some(if ty == "string" { Kind::FreeText } else { Kind::Measure })
        }
        ("Extension", "value") => return None,
        (_, "system" | "unit") | ("Extension", "url") | ("Coding", "version") => None,
        _ => match ty {
            "markdown" | "xhtml" => Some(Kind::FreeText),
            "url" => Some(Kind::Url),
            "decimal" | "integer" | "positiveInt" | "unsignedInt" => Some(Kind::Measure),
            "code" | "boolean" | "canonical" => None,
            _ => return None,
        },
    };
    Some((kind, name))
}

/// The kind of the `member` of a coded concept in an `element` of a resource.
fn concept(resource: &str, element: &str, member: &str) -> Option<Kind> {
    match (resource, element) {
        ("Condition" | "AllergyIntolerance", "code") | (_, "reasonCode") => {
            Some(if member == "code" { Kind::DiagnosisCode } else { Kind::Diagnosis })
        }
        ("Procedure", "code") => Some(Kind::Procedure),
        ("Medication", "code") | (_, "medication" | "vaccineCode") => Some(Kind::Drug),
        ("Observation" | "DiagnosticReport", "code") => Some(Kind::Measure),
        (_, "maritalStatus") => Some(Kind::MaritalStatus),
        _ => None,
    }
}

/// Identifiers that their form tells apart.
const NUMBERS: [Kind; 4] =
    [Kind::CnResidentId, Kind::SocialSecurityNumber, Kind::Passport, Kind::HmtPermit];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_path_overrules_the_look_of_the_values() {
        for (path, expected) in [
            ("Patient.name.family", Some(Kind::PersonName)),
            ("Patient.name.use", None),
            ("Patient.birthDate", Some(Kind::BirthDate)),
            ("Observation.effectivePeriod.start", Some(Kind::EventDate)),
            ("Condition.code.coding.code", Some(Kind::DiagnosisCode)),
            ("Condition.code.coding.system", None),
            ("Condition.subject.reference", Some(Kind::PatientId)),
            ("Practitioner.identifier.value", Some(Kind::UniqueId)),
        ] {
            assert_eq!(at_path(path, Some(Kind::Phone)).unwrap().0, expected, "{path}");
        }
    }

    #[test]
    fn open_and_unknown_elements_are_left_to_their_values() {
        for path in ["Patient.extension.valueString", "Patient.mobile", "Patient", "Other.id", ""] {
            assert_eq!(at_path(path, None), None, "{path}");
        }
    }
}
