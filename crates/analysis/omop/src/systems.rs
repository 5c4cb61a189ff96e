//! The standard code systems, by their `vocabulary_id` in OMOP.

use std::fmt;

use medveil_cohort::codes::{is_atc, is_loinc};
use medveil_errors::{Message, message};
use medveil_identifiers::code::icd10::Category;
use medveil_schema::is_snomed;
use serde::{Deserialize, Serialize};

/// A code with its system, written `LOINC:4548-4`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(crate) struct Code {
    pub(crate) system: String,
    pub(crate) code: String,
}

pub(crate) struct System {
    pub(crate) id: &'static str,
    /// Its addresses in FHIR.
    urls: &'static [&'static str],
    /// The usual spelling of a text in capitals, if it has the form of a code.
    spell: fn(&str) -> Option<String>,
}

/// Of several codes for one fact, that of the earliest system is taken. Public notes on the ledger
/// name a system by its position, so new ones go to the end.
pub(crate) static SYSTEMS: [System; 12] = [
    System {
        id: "ICD10",
        urls: &["http://hl7.org/fhir/sid/icd-10", "urn:oid:2.16.156.10011.2.3.3.11"],
        spell: who_icd10,
    },
    System { id: "ICD10CM", urls: &["http://hl7.org/fhir/sid/icd-10-cm"], spell: icd10 },
    System { id: "ICD10CN", urls: &[], spell: |code| Some(icd10(code)?.replace('X', "x")) },
    System { id: "LOINC", urls: &["http://loinc.org"], spell: |code| keep(code, is_loinc(code)) },
    System {
        id: "ATC",
        urls: &["http://www.whocc.no/atc"],
        spell: |code| keep(code, is_atc(code)),
    },
    System {
        id: "SNOMED",
        urls: &["http://snomed.info/sct"],
        spell: |code| keep(code, is_snomed(code)),
    },
    System {
        id: "RxNorm",
        urls: &["http://www.nlm.nih.gov/research/umls/rxnorm"],
        spell: |code| digits(code, 1..=8),
    },
    System { id: "ICD9CM", urls: &["http://hl7.org/fhir/sid/icd-9-cm"], spell: icd9_diagnosis },
    System { id: "ICD9Proc", urls: &[], spell: icd9_procedure },
    System {
        id: "NDC",
        urls: &["http://hl7.org/fhir/sid/ndc"],
        spell: |code| digits(code, 11..=11),
    },
    System { id: "CVX", urls: &["http://hl7.org/fhir/sid/cvx"], spell: |code| digits(code, 1..=3) },
    System {
        id: "CPT4",
        urls: &["http://www.ama-assn.org/go/cpt"],
        spell: |code| digits(code, 5..=5),
    },
];

/// Further vocabularies of OHDSI, whose names are near those above without being misspelt.
const OTHER_SYSTEMS: [&str; 7] =
    ["ICD10GM", "ICD10PCS", "ICD11", "ICD9ProcCN", "ICDO3", "APC", "MDC"];

impl System {
    /// The system with this id or address.
    pub(crate) fn find(name: &str) -> Option<&'static System> {
        SYSTEMS
            .iter()
            .find(|known| known.id.eq_ignore_ascii_case(name) || known.urls.contains(&name))
    }

    /// Like [`System::find`], for the spellings in sources, such as `ICD-10-CM` and `SNOMED CT`.
    pub(crate) fn recognise(name: &str) -> Option<&'static System> {
        System::find(name).or_else(|| match compact(name).as_str() {
            "snomedct" | "sct" => System::find("SNOMED"),
            "icd9cm3" => System::find("ICD9Proc"),
            "cpt" => System::find("CPT4"),
            other => System::find(other),
        })
    }

    /// Refuses the name of a further system that is more probably a slip for a known one.
    pub(crate) fn check_spelling(name: &str) -> Result<(), Message> {
        if System::find(name).is_some() || OTHER_SYSTEMS.contains(&name) {
            return Ok(());
        }
        let is_near = |it: &&System| strsim::osa_distance(&compact(it.id), &compact(name)) <= 1;
        match System::recognise(name).or_else(|| SYSTEMS.iter().find(is_near)) {
            None => Ok(()),
            Some(System { id, .. }) => Err(message!(
                "mapping.codes",
                "unknown code system `{name}`; did you mean `{id}`?",
                "未知的编码体系 `{name}`；是否应为 `{id}`？"
            )),
        }
    }

    /// Whether both are editions of one classification, in which a code means the same.
    pub(crate) fn is_edition_of(&self, other: &str) -> bool {
        self.id == other
            || self.id.starts_with("ICD10") && other.starts_with("ICD10") && other != "ICD10PCS"
    }

    pub(crate) fn named(name: &str) -> Result<&'static System, Message> {
        System::find(name).ok_or_else(|| {
            let known = Vec::from_iter(SYSTEMS.iter().map(|system| system.id)).join(", ");
            message!(
                "mapping.invalid",
                "unknown code system `{name}`; use one of {known}",
                "未知的编码体系 `{name}`；可用：{known}"
            )
        })
    }

    /// The code in a text, if it has this system's form.
    pub(crate) fn read(&self, text: &str) -> Option<Code> {
        let code = (self.spell)(&text.to_ascii_uppercase())?;
        Some(Code { system: self.id.to_owned(), code })
    }
}

impl Code {
    /// A code of any system. Those of the known systems must have their form.
    pub(crate) fn new(system: &str, code: &str) -> Option<Code> {
        match System::find(system) {
            Some(known) => known.read(code),
            None if system.is_empty() || code.is_empty() => None,
            None => Some(Code { system: system.to_owned(), code: code.to_owned() }),
        }
    }
}

impl TryFrom<String> for Code {
    type Error = String;

    fn try_from(text: String) -> Result<Code, String> {
        let code = text.split_once(':').and_then(|(system, code)| Code::new(system, code.trim()));
        code.ok_or_else(|| format!("`{text}` is not a valid code such as `LOINC:4548-4`"))
    }
}

impl From<Code> for String {
    fn from(code: Code) -> String {
        code.to_string()
    }
}

impl fmt::Display for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.system, self.code)
    }
}

/// Whether ICD-9-CM has a code that is written so, and that would also pass for one of ICD-10.
pub(crate) fn is_icd9_supplement(text: &str) -> bool {
    let code = icd9_diagnosis(&text.to_ascii_uppercase());
    code.is_some_and(|code| {
        ["V", "E8", "E9", "E00", "E01", "E02"].iter().any(|it| code.starts_with(it))
    })
}

/// The letters and digits of a name, in lower case.
pub(crate) fn compact(name: &str) -> String {
    name.to_lowercase().replace(|letter: char| !letter.is_alphanumeric(), "")
}

fn keep(code: &str, has_form: bool) -> Option<String> {
    has_form.then(|| code.to_owned())
}

fn digits(code: &str, lengths: std::ops::RangeInclusive<usize>) -> Option<String> {
    keep(code, lengths.contains(&code.len()) && code.bytes().all(|byte| byte.is_ascii_digit()))
}

fn with_point(head: &str, rest: &str) -> String {
    if rest.is_empty() { head.to_owned() } else { format!("{head}.{rest}") }
}

/// A code with its point. Of a dagger and an asterisk code, it is the first.
fn icd10(code: &str) -> Option<String> {
    Category::of(code)?;
    let (category, rest) = code.split(['+', '*', '†', '!']).next()?.split_at_checked(3)?;
    Some(with_point(category, rest.trim_start_matches('.')))
}

/// National extensions are cut, so that `E11.900` equals `E11.9`, and `I10.x00` equals `I10`.
fn who_icd10(code: &str) -> Option<String> {
    let code = icd10(code)?;
    let is_divided = code.as_bytes().get(4).is_some_and(u8::is_ascii_digit);
    Some(code.get(..if is_divided { 5 } else { 3 })?.to_owned())
}

fn icd9_diagnosis(code: &str) -> Option<String> {
    let (head, rest) = code.split_at_checked(if code.starts_with('E') { 4 } else { 3 })?;
    let rest = rest.strip_prefix('.').unwrap_or(rest);
    digits(head.strip_prefix(['E', 'V']).unwrap_or(head), 2..=3)?;
    Some(with_point(head, &digits(rest, 0..=2)?))
}

/// The Chinese extension is cut. A code without a point could be any number.
fn icd9_procedure(code: &str) -> Option<String> {
    let (head, rest) = code.split_once('.')?;
    let (own, extension) = rest.split_at_checked(rest.len().min(2))?;
    // The Chinese lists fill the second place of an undivided code with an x.
    let own = digits(own.strip_suffix('X').unwrap_or(own), 1..=2)?;
    let is_extension = matches!(extension.len(), 0 | 2..=7)
        && extension.bytes().all(|byte| byte.is_ascii_alphanumeric());
    is_extension.then_some(with_point(&digits(head, 2..=2)?, &own))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_a_code_agree_and_local_codes_are_none() {
        for (system, text, expected) in [
            ("ICD10", "e119", Some("E11.9")),
            ("ICD10", "E11.900x001", Some("E11.9")),
            ("ICD10", "I10.x00", Some("I10")),
            ("ICD10", "E11.201+N08.3*", Some("E11.2")),
            ("ICD10CN", "I10.x00x002", Some("I10.x00x002")),
            ("ICD10CM", "E1165", Some("E11.65")),
            ("ICD9CM", "25000", Some("250.00")),
            ("ICD9CM", "E8889", Some("E888.9")),
            ("ICD9Proc", "47.0100x001", Some("47.01")),
            ("ICD9Proc", "74.1x01", Some("74.1")),
            ("ICD9Proc", "17.912A0", Some("17.91")),
            ("ICD9Proc", "7410", None),
            ("http://loinc.org", "4548-4", Some("4548-4")),
            ("ICD10", "TNB2", None),
            ("ICD10", "糖尿病", None),
            ("SNOMED", "44054007", None),
        ] {
            let code = Code::new(system, text).map(|code| code.code);
            assert_eq!(code.as_deref(), expected, "{system} {text}");
        }
    }
}
