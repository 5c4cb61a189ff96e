//! Classifies a CDA element by its name, context and codes.

use medveil_detect::{answers, header_kind};
use medveil_identifiers::kind::{Class, Kind};
use roxmltree::Node;

use super::ATTRIBUTES;
use crate::xml::child;

pub(super) const XSI: &str = "http://www.w3.org/2001/XMLSchema-instance";

pub(super) fn name<'a>(node: Node<'a, '_>) -> &'a str {
    node.tag_name().name()
}

pub(super) fn parent<'a, 'x>(node: Node<'a, 'x>) -> Node<'a, 'x> {
    node.parent().unwrap_or(node)
}

/// The `xsi:type`, without a prefix.
pub(super) fn data_type<'a>(node: Node<'a, '_>) -> &'a str {
    node.attribute((XSI, "type")).and_then(|name| name.rsplit(':').next()).unwrap_or_default()
}

pub(super) fn attribute(node: Node<'_, '_>) -> Option<(usize, Kind)> {
    let at = ATTRIBUTES.iter().position(|(element, _)| *element == name(node))?;
    Some((at, ATTRIBUTES[at].1))
}

/// Whether an element describes the patient, and not a guardian, an employer or a birthplace.
pub(super) fn is_of_patient(node: Node<'_, '_>) -> bool {
    let is_part =
        |name: &&str| matches!(*name, "patient" | "addr" | "occupation" | "educationLevel");
    node.ancestors().skip(1).map(name).find(|name| !is_part(name)) == Some("patientRole")
}

/// The kind of the numbers under a national root. Such a root names no institution.
pub(super) fn national_root(root: &str) -> Option<Kind> {
    if let Some(arc) = root.strip_prefix("2.16.156.10011.1.") {
        return Some(match arc.parse::<u8>().ok()? {
            2 => Kind::PatientId,
            3 => Kind::CnResidentId,
            5 => Kind::Institution,
            11 => Kind::VisitNumber,
            12 => Kind::InpatientNumber,
            13 => Kind::MedicalRecordNumber,
            19 => Kind::InsuranceNumber,
            26 => Kind::Department,
            _ => Kind::UniqueId,
        });
    }
    match root.strip_prefix("2.16.840.1.113883.4.")?.split('.').next()? {
        "1" => Some(Kind::SocialSecurityNumber),
        "3" => Some(Kind::CertificateNumber),
        "330" => Some(Kind::Passport),
        "572" | "927" => Some(Kind::InsuranceNumber),
        _ => None,
    }
    .filter(|_| root.split('.').count() <= 8 && root.len() <= 27)
}

pub(super) fn identifier(node: Node<'_, '_>) -> Kind {
    let owner = parent(node);
    let by_context = || match (name(owner), parent(owner).attribute("typeCode")) {
        ("patientRole" | "patient", _) => Kind::PatientId,
        ("encounter" | "encompassingEncounter", _) => Kind::VisitNumber,
        (_, Some("COV" | "HLD")) => Kind::InsuranceNumber,
        (_, Some("DEV" | "PRD")) => Kind::DeviceId,
        _ if is_institution(owner) => Kind::Institution,
        _ => Kind::UniqueId,
    };
    node.attribute("root").and_then(national_root).unwrap_or_else(by_context)
}

/// The kind of an identifier's root. Beside an extension, it names the issuer.
pub(super) fn root(node: Node<'_, '_>) -> Kind {
    let is_issuer = node.has_attribute("extension") || node.has_attribute("nullFlavor");
    if is_issuer { Kind::UniqueId } else { identifier(node) }
}

pub(super) fn entity_name(node: Node<'_, '_>) -> Kind {
    let owner = parent(node);
    let role = parent(owner);
    let root = near_child(owner, "id").and_then(|id| national_root(id.attribute("root")?));
    match name(owner) {
        _ if child(node, "family").or(child(node, "given")).is_some() => Kind::PersonName,
        "manufacturedMaterial" | "manufacturedLabeledDrug" => Kind::Drug,
        "playingEntity" if parent(role).attribute("typeCode") == Some("CSM") => Kind::Drug,
        "specimenPlayingEntity" => Kind::FreeText,
        "employerOrganization" => Kind::Employer,
        _ if root == Some(Kind::Department) => Kind::Department,
        _ if data_type(node) == "ON" || is_institution(owner) => Kind::Institution,
        "playingEntity" if is_institution(role) => Kind::Institution,
        _ => Kind::PersonName,
    }
}

fn is_institution(node: Node<'_, '_>) -> bool {
    name(node).ends_with("Organization")
        || matches!(name(node), "location" | "place" | "healthCareFacility" | "scopingEntity")
        || parent(node).attribute("typeCode") == Some("LOC")
}

/// The kind of a code; `None` if it only says what an entry is about.
pub(super) fn code(node: Node<'_, '_>) -> Option<Kind> {
    let system = node.attribute("codeSystem").unwrap_or_default();
    match (name(parent(node)), name(node)) {
        (_, "translation") => code(parent(node)),
        ("manufacturedMaterial" | "manufacturedLabeledDrug", _) => Some(Kind::Drug),
        ("procedure", "code") => Some(Kind::Procedure),
        ("observation", "value") if asked(node).is_some() => asked(node),
        _ if ICD.contains(&system) || system.starts_with("2.16.156.10011.2.3.3.11") => {
            Some(Kind::DiagnosisCode)
        }
        ("observation", "value") if system == SNOMED => Some(Kind::DiagnosisCode),
        ("observation", "value") => Some(Kind::LaboratoryValue),
        _ if is_address_part(node) => Some(text(node)),
        _ => attribute(node).map(|(_, kind)| kind),
    }
}

/// The kind of a `displayName` without a code. Such a finding is whatever somebody typed.
pub(super) fn uncoded(node: Node<'_, '_>) -> Option<Kind> {
    code(node).map(|kind| if kind.class() == Class::Sensitive { Kind::FreeText } else { kind })
}

/// An element's clinical code and its kind, if it is long enough to pass for a record number.
pub(super) fn standard_code(node: Node<'_, '_>) -> Option<(String, Option<Kind>)> {
    node.attribute("codeSystem").filter(|system| [SNOMED, RXNORM, NDC, NDF_RT].contains(system))?;
    let (value, kind) = (node.attribute("code")?.trim(), code(node));
    let is_clinical =
        kind.is_none_or(|kind| matches!(kind.class(), Class::Sensitive | Class::Other));
    (is_clinical && value.len() >= 6).then(|| (value.to_owned(), kind))
}

/// The kind of the attribute `value`; `None` for flags and counters.
pub(super) fn value(node: Node<'_, '_>, value: &str) -> Option<Kind> {
    let is_bound = |node: &Node<'_, '_>| matches!(name(*node), "low" | "high" | "center" | "phase");
    let whole = node.ancestors().find(|node| !is_bound(node)).unwrap_or(node);
    let unit = node.attribute("unit");
    let subject = attribute(whole).map(|(_, kind)| kind).or_else(|| asked(whole));
    let is_time = name(whole).ends_with("ime")
        || matches!(name(whole), "useablePeriod" | "comp")
        || data_type(whole).ends_with("TS")
        || unit.is_none() && resembles_time(value);
    Some(match subject {
        _ if name(node) == "telecom" || data_type(node) == "TEL" => match value {
            _ if value.contains('@') => Kind::Email,
            _ if value.starts_with("http") => Kind::Url,
            _ => Kind::Phone,
        },
        _ if matches!(value, "true" | "false") => return None,
        Some(Kind::BirthDate) => Kind::BirthDate,
        _ if is_time => Kind::EventDate,
        Some(Kind::Age) if is_under_two_years(value, unit) => Kind::Measure,
        Some(kind) => kind,
        None if value.parse::<f64>().is_err() => Kind::FreeText,
        None if name(node).ends_with("Number") && value.len() < 4 => return None,
        None if data_type(whole) == "MO" || unit == Some("元") => Kind::Amount,
        None if name(whole) == "value" => Kind::LaboratoryValue,
        None => Kind::Measure,
    })
}

/// Rules for ages count years, and would take 100 days for a centenarian.
fn is_under_two_years(value: &str, unit: Option<&str>) -> bool {
    let limit = match unit {
        Some("mo" | "月") => 24.0,
        Some("wk" | "周") => 104.0,
        Some("d" | "h" | "天" | "日") => 730.0,
        _ => return false,
    };
    value.parse::<f64>().is_ok_and(|age| age < limit)
}

/// An age in a smaller unit as completed years, with their unit in the same language.
pub(super) fn in_years(value: &str, unit: Option<&str>) -> Option<(String, &'static str)> {
    let unit = unit?;
    let per_year = match unit {
        "mo" | "月" => 12.0,
        "wk" | "周" => 365.25 / 7.0,
        "d" | "天" | "日" => 365.25,
        "h" => 365.25 * 24.0,
        _ => return None,
    };
    let years = (value.parse::<f64>().ok()? / per_year).floor();
    Some((years.to_string(), if unit.is_ascii() { "a" } else { "岁" }))
}

fn resembles_time(value: &str) -> bool {
    let day = value.get(..8).filter(|day| day.bytes().all(|byte| byte.is_ascii_digit()));
    day.is_some_and(|day| {
        matches!(&day[..2], "19" | "20")
            && ("01"..="12").contains(&&day[4..6])
            && ("01"..="31").contains(&&day[6..])
    })
}

fn is_address_part(node: Node<'_, '_>) -> bool {
    node.ancestors().take(2).any(|node| name(node) == "addr" || data_type(node) == "AD")
}

/// The kind of an element's text. The original text of a sex or a race repeats the attribute.
pub(super) fn own_text(node: Node<'_, '_>) -> Kind {
    let coded = (name(node) == "originalText").then(|| code(parent(node))).flatten();
    coded.filter(|kind| kind.class() != Class::Sensitive).unwrap_or_else(|| text(node))
}

/// The kind of a text by the name of its element, or by the question that it answers.
fn text(node: Node<'_, '_>) -> Kind {
    let labelled = || label(question(node)?.attribute("displayName")?);
    match (attribute(node), name(node)) {
        // A hospital's postcode names the hospital.
        (Some(_), _) if is_institution(parent(parent(node))) => Kind::Institution,
        (Some((_, kind)), _) => kind,
        _ if is_address_part(node) => Kind::Address,
        (_, "lotNumberText" | "id" | "setId") => Kind::UniqueId,
        (_, "telecom") => Kind::Phone,
        (_, "digits") => Kind::Measure,
        _ => asked(node).or_else(labelled).unwrap_or(Kind::FreeText),
    }
}

/// The identifier that a heading or a question announces. `Name` alone also heads lists of drugs.
pub(super) fn label(label: &str) -> Option<Kind> {
    let label = label.trim().trim_end_matches([':', '：']).to_lowercase();
    let role = label.trim_end_matches("(s)").trim_end_matches(" name").rsplit(' ').next()?;
    if label.len() > 40 {
        return None;
    }
    if ROLES.split(' ').any(|known| known == role) && label.split(' ').count() <= 3
        || ["姓名", "签名", "名单"].iter().any(|end| label.ends_with(end))
    {
        return Some(Kind::PersonName);
    }
    header_kind(&label)
        .filter(|kind| *kind != Kind::PersonName && kind.class() == Class::DirectIdentifier)
}

/// The code of the observation whose value this is.
fn question<'a, 'x>(value: Node<'a, 'x>) -> Option<Node<'a, 'x>> {
    (name(value) == "value").then(|| near_child(parent(value), "code"))?
}

/// Whether this text of an element is the result of an observation that asks for a demographic.
pub(super) fn answers_demographic(node: Node<'_, '_>, text: &str) -> bool {
    let Some(code) = question(node) else { return false };
    let mut items = ["code", "displayName"].into_iter().filter_map(|key| code.attribute(key));
    let is_measured = node.has_attribute("unit");
    !is_measured
        && items.find_map(answers::asked).is_some_and(|kind| answers::is_answer(kind, text))
}

/// A child that the schema puts near the start. The limit avoids quadratic time.
fn near_child<'a, 'x>(node: Node<'a, 'x>, wanted: &str) -> Option<Node<'a, 'x>> {
    node.children().take(100).find(|child| name(*child) == wanted)
}

/// What an observation says about a person, by its code in LOINC, SNOMED CT or WS 363.
fn asked(value: Node<'_, '_>) -> Option<Kind> {
    let code = question(value)?.attribute("code")?.trim();
    Some(match code.get(..11).filter(|_| code.starts_with("DE")).unwrap_or(code) {
        "21611-9" | "21612-7" | "29553-5" | "30525-0" | "30972-4" | "39016-1" | "397659008"
        | "397669002" | "424144002" | "445518008" | "DE02.01.026" => Kind::Age,
        "21112-8" | "184099003" | "DE02.01.005" => Kind::BirthDate,
        "76689-9" | "46098-0" | "76691-5" | "DE02.01.040" => Kind::Sex,
        "11341-5" | "85658-3" | "21843-8" | "14679004" | "DE02.01.052" => Kind::Occupation,
        "80427-8" | "DE08.10.007" => Kind::Employer,
        "DE02.01.039" | "DE08.30.032" => Kind::PersonName,
        "DE02.01.030" => Kind::CnResidentId,
        "DE02.01.010" => Kind::Phone,
        "DE02.01.009" => Kind::Address,
        "DE02.01.018" => Kind::MaritalStatus,
        "DE02.01.025" => Kind::Ethnicity,
        "DE02.01.047" => Kind::Postcode,
        "DE08.10.013" | "DE08.10.052" => Kind::Institution,
        "DE01.00.004" => Kind::MedicalRecordNumber,
        "DE01.00.010" => Kind::VisitNumber,
        "DE01.00.014" => Kind::InpatientNumber,
        _ if code.starts_with("DE01.00.") => Kind::UniqueId,
        _ => return None,
    })
}

const ROLES: &str = "patient provider physician doctor prescriber performer author clinician \
    surgeon nurse informant guarantor guardian subscriber holder by";
const SNOMED: &str = "2.16.840.1.113883.6.96";
const RXNORM: &str = "2.16.840.1.113883.6.88";
const NDC: &str = "2.16.840.1.113883.6.69";
const NDF_RT: &str = "2.16.840.1.113883.3.26.1.5";
const ICD: [&str; 3] =
    ["2.16.840.1.113883.6.3", "2.16.840.1.113883.6.90", "2.16.840.1.113883.6.103"];

/// Whether an element dates a continuity of care document, which is generated when it is exported.
pub(super) fn is_export_stamp(node: Node<'_, '_>) -> bool {
    /// In LOINC.
    const SUMMARY: &str = "34133-9";
    let document = match name(node) {
        "effectiveTime" => parent(node),
        "time" => parent(parent(node)),
        _ => return false,
    };
    let is_summary =
        |own: Node<'_, '_>| name(own) == "code" && own.attribute("code") == Some(SUMMARY);
    name(document) == "ClinicalDocument" && document.children().any(is_summary)
}
