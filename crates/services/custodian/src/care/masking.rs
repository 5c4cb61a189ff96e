//! Removes from a resource whatever must not leave the hospital. The page and the summary are both
//! made from the result, so neither can show more than the other.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use medveil_clinical_record::builder::{PARTIAL_TEXT, PATIENT, WITHHELD, absent};
use medveil_clinical_record::json::{self, items, member_type, resource_type, type_name};
use medveil_clinical_record::resources::{LinkedResource, relative_name, target};
use medveil_clinical_record::{ClinicalTime, fhir};
use medveil_deid_core::kind::{Class, Kind};
use medveil_fhir::model::{Model, TypeId};
use medveil_ledger::vocabulary::{DataClass, DataClasses};
use medveil_notes::{Cleaner, Known, Tags};
use medveil_schema::screen::{announced, can_be};
use serde_json::{Value, json};

use super::person::Person;
use super::{attachments, classes, restricted};

/// Contact details and identity numbers, which no view shows.
const ALWAYS_MASKED: [Kind; 10] = [
    Kind::UniqueId,
    Kind::Phone,
    Kind::Email,
    Kind::Address,
    Kind::CnResidentId,
    Kind::Passport,
    Kind::HmtPermit,
    Kind::SocialSecurityNumber,
    Kind::InsuranceNumber,
    Kind::BankCard,
];

/// Data types that identify, or whose content cannot be checked.
const REMOVED_TYPES: &str =
    "Identifier HumanName ContactPoint ContactDetail Address Signature Meta base64Binary url";

/// Elements of other types that identify a person, a device or a record.
const REMOVED_ELEMENTS: &str = "id identifier telecom address authorString serialNumber udiCarrier \
                                distinctIdentifier bornDate bornString bornPeriod instance";

/// Resources that are people or places.
pub(super) const PARTIES: &str = "Patient Person RelatedPerson Practitioner PractitionerRole \
                                  CareTeam Group Organization Location HealthcareService Endpoint";

/// References that are a part of their own resource's content.
const OWN_REFERENCES: &str = "medicationReference itemReference specimen device";

/// References that lead to other clinical records, and not to people.
const CLINICAL_REFERENCES: &str = "reasonReference condition detail result hasMember derivedFrom \
                                   basedOn partOf addresses report complicationDetail goal problem \
                                   usedReference manipulated assessment imagingStudy";

/// Elements of the type `string` in which people write freely.
const FREE_TEXT: &str = "valueString conclusion description summary comment patientInstruction";

pub(super) fn is_listed(list: &str, name: &str) -> bool {
    list.split(' ').any(|listed| listed == name)
}

/// How likely a text is to hold an identifier.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TextKind {
    /// Its digits may look like a telephone number, and are not one.
    Code,
    Term,
    Narrative,
}

/// The masks of one view.
pub(super) struct Masker<'a> {
    /// All resources, each with whether it is shown.
    resources: &'a [LinkedResource<bool>],
    classes: &'a DataClasses,
    kept: Vec<Kind>,
    known: Known,
}

impl<'a> Masker<'a> {
    pub(super) fn new(
        resources: &'a [LinkedResource<bool>],
        classes: &'a DataClasses,
        person: &Person,
        is_identified: bool,
    ) -> Self {
        let is_masked = |kind: Kind| match is_identified {
            true => ALWAYS_MASKED.contains(&kind),
            false => kind.class() == Class::DirectIdentifier || kind == Kind::BirthDate,
        };
        let identifiers = person.identifiers.iter().filter(|(kind, _)| is_masked(*kind));
        // A short record number such as 1000 is more likely to be a dose.
        let identifiers = identifiers
            .filter(|(kind, id)| !is_identified || *kind != Kind::UniqueId || id.len() > 6);
        let known = Known::new(identifiers.map(|(kind, value)| (*kind, value.as_str())));
        let kept = Kind::ALL.iter().copied().filter(|kind| !is_masked(*kind)).collect();
        Self { resources, classes, kept, known }
    }

    /// A resource as it may leave.
    pub(super) fn mask(&self, resource: &Value) -> Value {
        let mut masked = resource.clone();
        self.object(&mut masked, json::model_type(resource));
        json::prune(&mut masked);
        masked
    }

    fn object(&self, object: &mut Value, ty: TypeId) {
        let parent = type_name(ty);
        if matches!(parent, "Observation" | "Observation.component") {
            self.mask_identifying_result(object);
        }
        let is_section = parent == "Composition.section";
        if is_section && items(&object["entry"]).iter().any(|it| self.leads_to_withheld(it)) {
            object["text"] = json!({ "div": WITHHELD });
        }
        for (name, member) in object.as_object_mut().into_iter().flatten() {
            let ty = member_type(ty, name);
            let is_removed = match (parent, name.as_str()) {
                ("FamilyMemberHistory", "name") | ("Device", "url") => true,
                ("", "data" | "reference" | "name" | "family" | "given") => true,
                // A generated narrative only repeats the elements, and says who the patient is.
                (_, "text") if !is_section => {
                    member["status"] == "generated" || member["status"] == "extensions"
                }
                _ => is_listed(REMOVED_ELEMENTS, name) || is_listed(REMOVED_TYPES, type_name(ty)),
            };
            if is_removed {
                *member = Value::Null;
            } else if name != "resourceType" {
                self.element(member, (parent, name), ty);
            }
        }
    }

    fn element(&self, element: &mut Value, (parent, name): (&str, &str), ty: TypeId) {
        let kind = type_name(ty);
        match element {
            Value::Array(list) => {
                // Even a gap in a list of results would tell that a restricted test was made.
                list.retain(|item| match kind {
                    "Reference" => !self.leads_to_withheld(item),
                    "Observation.component" => {
                        self.shows_restricted() || !restricted::is_about_restricted(item)
                    }
                    _ => true,
                });
                list.iter_mut().for_each(|item| self.element(item, (parent, name), ty));
            }
            Value::String(text) => self.primitive(text, (parent, name), kind),
            Value::Object(_) => match kind {
                "Reference" => *element = self.reference(element, name),
                "Attachment" => *element = self.attachment(element),
                "Narrative" => {
                    let text = element["div"].as_str().and_then(attachments::narrative_text);
                    let mut text = text.unwrap_or_else(|| WITHHELD.to_owned());
                    self.primitive(&mut text, (kind, "div"), "markdown");
                    *element = json!({ "status": "additional", "div": text });
                }
                "CodeableConcept" | "Coding" | "" if self.hides_concept(element, parent, name) => {
                    *element =
                        json!({ if kind == "Coding" { "display" } else { "text" }: WITHHELD });
                }
                "Composition.section" if self.hides_text(&element["title"]) => {
                    *element = json!({ "title": WITHHELD });
                }
                "Extension" if self.hides_text(&element["url"]) => {
                    *element =
                        json!({ "url": "urn:medveil:source:withheld", "valueString": WITHHELD });
                }
                _ => {
                    self.object(element, ty);
                    let is_party = element["valueReference"] == absent("masked");
                    let is_bare = json::prune(element)
                        && element.as_object().is_some_and(|members| members.len() == 1);
                    if name == "extension" && (is_bare || is_party) {
                        *element = Value::Null;
                    }
                }
            },
            _ => {}
        }
    }

    fn primitive(&self, text: &mut String, (parent, name): (&str, &str), kind: &str) {
        let text_kind = match kind {
            "markdown" if !self.classes.contains(&DataClass::Notes) => {
                return WITHHELD.clone_into(text);
            }
            "date" | "dateTime" | "instant"
                if !name.starts_with("value") && ClinicalTime::parse(text).is_some() =>
            {
                return;
            }
            "uri" if name == "system" || name == "url" => return,
            "markdown" | "" => TextKind::Narrative,
            "code" | "id" | "canonical" if !text.contains([' ', '^']) => TextKind::Code,
            _ if parent == "Observation.referenceRange" || parent == "SampledData" => {
                TextKind::Code
            }
            _ if is_listed(FREE_TEXT, name) && text.len() > 12 => TextKind::Narrative,
            _ => TextKind::Term,
        };
        self.text(text, text_kind);
    }

    /// Masks the identifiers in a text, and its sentences about restricted diseases.
    pub(super) fn text(&self, text: &mut String, kind: TextKind) {
        if !self.shows_restricted()
            && let Some(masked) = restricted::mask_sentences(text)
        {
            *text = masked;
        }
        let digits = text.bytes().filter(u8::is_ascii_digit).count();
        let is_measurement = text.parse::<f64>().is_ok() && (digits < 11 || text.contains('.'));
        let is_suspect = kind == TextKind::Narrative
            || kind == TextKind::Term && digits >= 7
            || text.contains('@')
            || self.known.occurs_in(text);
        if is_suspect && !is_measurement {
            let mut masked = String::new();
            let cleaner = Cleaner::default().except_kinds(&self.kept);
            if !cleaner.clean(text, &[&self.known], &Tags, &mut masked).is_empty() {
                *text = masked;
            }
        }
    }

    /// The answers to a form may hold a telephone number as one more result.
    fn mask_identifying_result(&self, result: &mut Value) {
        let Some(kind) = announced(fhir::concept(result).name()) else { return };
        let paths = ["/valueString", "/valueDateTime", "/valueInteger", "/valueQuantity/value"];
        let value = paths.iter().find_map(|path| result.pointer(path)).map(Value::to_string);
        if !self.kept.contains(&kind)
            && value.is_some_and(|value| can_be(kind, value.trim_matches('"')))
            && let Value::Object(members) = result
        {
            members.retain(|name, _| !name.starts_with("value"));
            members.insert("valueString".to_owned(), WITHHELD.into());
        }
    }

    /// Keeps the link to a resource that is shown, and a display that reveals nothing withheld.
    fn reference(&self, reference: &Value, name: &str) -> Value {
        let (link, found) = (&reference["reference"], self.follow(&reference["reference"]));
        let written = link.as_str().and_then(relative_name).and_then(|it| it.split('/').next());
        let kind = found.map(|it| resource_type(&it.value)).or(written).unwrap_or_default();
        // The index has chosen this record by its subject. Other patients are other people.
        let is_patient = match found {
            Some(found) => kind == "Patient" && found.container.is_none(),
            None => {
                matches!(name, "subject" | "patient")
                    && link.is_string()
                    && matches!(kind, "Patient" | "")
            }
        };
        let has_all = |needed: &[DataClass]| needed.iter().all(|it| self.classes.contains(it));
        let is_shown = match found {
            Some(found) => found.origin,
            None if is_listed(OWN_REFERENCES, name) => true,
            None => {
                has_all(&classes::GENERAL)
                    && match classes::built_in(kind, &Value::Null) {
                        Some(needed) => has_all(needed),
                        None => is_listed(CLINICAL_REFERENCES, name),
                    }
            }
        };
        if is_patient {
            return json!({ "reference": PATIENT });
        } else if !is_shown || is_listed(PARTIES, kind) {
            return absent("masked");
        }
        let mut display = reference["display"].as_str().unwrap_or_default().to_owned();
        self.text(&mut display, TextKind::Term);
        let mut extensions = reference["extension"].clone();
        let extension = member_type(Model::r4().base_element(), "extension");
        self.element(&mut extensions, ("Reference", "extension"), extension);
        let is_broken = found.is_none() && (link.is_string() || display.is_empty());
        let link = if is_broken { &json!("missing") } else { link };
        json!({ "reference": link.as_str(), "display": display, "extension": extensions })
    }

    fn attachment(&self, attachment: &Value) -> Value {
        let binary = self.follow(&attachment["url"]).filter(|binary| binary.origin);
        let content = binary.map_or(attachment, |binary| &binary.value);
        let media_type = content["contentType"].as_str().unwrap_or("text/plain");
        let mut title = attachment["title"].as_str().unwrap_or_default().to_owned();
        self.text(&mut title, TextKind::Narrative);
        let data = content["data"].as_str().filter(|_| !self.hides_text(&attachment["title"]));
        let Some(mut extracted) = data.and_then(|data| attachments::text(media_type, data)) else {
            return json!({ "title": title, "extension": absent("unsupported")["extension"] });
        };
        self.text(&mut extracted.text, TextKind::Narrative);
        let partial =
            (extracted.omitted > 0).then(|| json!({ "url": PARTIAL_TEXT, "valueBoolean": true }));
        json!({
            "extension": [partial],
            "contentType": "text/plain; charset=utf-8",
            "data": STANDARD.encode(extracted.text),
            "title": title,
        })
    }

    fn hides_concept(&self, concept: &Value, parent: &str, name: &str) -> bool {
        let kind = if parent == "Observation.component" { "Observation" } else { parent };
        // A coding in a list was judged with its concept.
        let has_disease_codes =
            name != "coding" && (name != "code" || restricted::has_disease_codes(kind));
        let is_coded = !concept["coding"].is_null();
        is_coded && self.hides_text(&concept["text"])
            || items(&concept["coding"]).iter().chain([concept]).any(|coding| {
                let code = coding["code"].as_str().filter(|_| has_disease_codes);
                self.hides_text(&coding["display"])
                    || !self.shows_restricted() && code.is_some_and(restricted::is_code)
            })
    }

    fn hides_text(&self, text: &Value) -> bool {
        !self.shows_restricted() && text.as_str().is_some_and(restricted::is_named)
    }

    /// Whether identifiers of this kind may be shown.
    pub(super) fn keeps(&self, kind: Kind) -> bool {
        self.kept.contains(&kind)
    }

    pub(super) fn shows_restricted(&self) -> bool {
        self.classes.contains(&DataClass::Restricted)
    }

    fn leads_to_withheld(&self, reference: &Value) -> bool {
        let found = self.follow(&reference["reference"]);
        found.is_some_and(|it| !it.origin && !is_listed(PARTIES, resource_type(&it.value)))
    }

    fn follow(&self, link: &Value) -> Option<&'a LinkedResource<bool>> {
        self.resources.get(target(link)?)
    }
}
