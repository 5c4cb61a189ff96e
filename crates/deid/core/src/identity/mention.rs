//! The patient identifiers in one record.

use std::num::NonZeroU64;

use medveil_schema::dates;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::cell;
use crate::kind::Kind;

/// The format in which an identifier occurs. Earlier ones are preferred as canonical ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Origin {
    /// CSV or Parquet.
    Table,
    /// HL7 v2.
    Hl7,
    Dicom,
    Fhir,
    /// A row of the roster that names no format.
    Any,
}

impl Origin {
    pub(super) const ALL: [Origin; 5] =
        [Origin::Table, Origin::Hl7, Origin::Dicom, Origin::Fhir, Origin::Any];

    pub(super) fn name(self) -> &'static str {
        match self {
            Origin::Table => "table",
            Origin::Hl7 => "hl7",
            Origin::Dicom => "dicom",
            Origin::Fhir => "fhir",
            Origin::Any => "",
        }
    }
}

/// A patient's number with its issuer. Identifiers sort by value first.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Identifier {
    pub(crate) value: Box<str>,
    /// The local name, the universal id, or both as `NAME&ID`.
    pub(super) issuer: Box<str>,
    /// The numbering within the issuer, such as `MR`.
    pub(super) scheme: Box<str>,
    pub(super) origin: Origin,
}

impl Identifier {
    /// `issuer` has the local name and the universal id, either of which may be empty.
    pub fn new(origin: Origin, value: &str, issuer: [&str; 2], scheme: &str) -> Identifier {
        let issuer = issuer.map(cell::text);
        let issuer = match issuer.each_ref().map(|name| issuer_name(name)) {
            [name, ""] | ["", name] => name.to_uppercase(),
            names => names.join("&").to_uppercase(),
        };
        Identifier {
            value: cell::identity(value).into(),
            issuer: issuer.into(),
            scheme: scheme.trim().to_uppercase().into(),
            origin,
        }
    }

    /// The logical id of a FHIR Patient.
    pub fn resource(id: &str) -> Identifier {
        Identifier::new(Origin::Fhir, id, ["", ""], RESOURCE_ID)
    }

    /// A cell in a column of this kind.
    pub fn in_table(value: &str, kind: Option<Kind>) -> Identifier {
        let scheme = if kind == Some(Kind::MedicalRecordNumber) { "MR" } else { "PI" };
        Identifier::new(Origin::Table, value, ["", ""], scheme)
    }

    /// The normalised number.
    pub fn value(&self) -> &str {
        &self.value
    }

    pub fn issuer(&self) -> &str {
        &self.issuer
    }

    pub(super) fn is_resource(&self) -> bool {
        self.origin == Origin::Fhir && &*self.scheme == RESOURCE_ID
    }

    /// Whether both have the same issuer; `None` if one names none.
    pub(super) fn has_issuer_of(&self, other: &Identifier) -> Option<bool> {
        let (own, other) = (&*self.issuer, &*other.issuer);
        (!own.is_empty() && !other.is_empty()).then(|| {
            match own.rsplit_once('&').zip(other.rsplit_once('&')) {
                Some(((_, own), (_, other))) => own == other,
                None => own.split('&').any(|name| other.split('&').any(|other| name == other)),
            }
        })
    }
}

/// Hashes of a name and a birth date. They confirm or veto a link, but never make one.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct Demographics {
    pub(super) name: Option<NonZeroU64>,
    pub(super) birth: Option<NonZeroU64>,
}

impl Demographics {
    /// `birth` counts only if it is a whole date that begins with the year.
    pub fn new(family: &str, given: &str, birth: &str) -> Demographics {
        let letters = family.chars().chain(given.chars()).filter(|c| c.is_alphanumeric());
        let name: String = letters.flat_map(char::to_uppercase).collect();
        let day = match birth.bytes().take_while(u8::is_ascii_digit).count() {
            4 => dates::day(birth),
            8.. => dates::day(&birth[..8]),
            _ => None,
        };
        let day = day.filter(|day| !dates::is_placeholder(*day));
        Demographics { name: hash(&name), birth: day.and_then(|day| hash(&day.to_iso())) }
    }
}

/// A patient as one record names them.
#[derive(PartialEq, Eq)]
pub struct Mention {
    pub(super) primary: Identifier,
    pub(super) others: Vec<Identifier>,
    pub(super) demographics: Demographics,
}

impl Mention {
    /// The record is filed under the first identifier. `None` if none has a value.
    pub fn new(mut identifiers: Vec<Identifier>, demographics: Demographics) -> Option<Mention> {
        identifiers.retain(|identifier| !identifier.value.is_empty());
        let mut primary = (!identifiers.is_empty()).then(|| identifiers.remove(0))?;
        identifiers.retain(|other| !is_placeholder(&other.value) && *other != primary);
        if matches!(primary.origin, Origin::Hl7 | Origin::Dicom) && is_placeholder(&primary.value) {
            // Strangers share such a number, so each person gets a scheme of their own.
            let other = identifiers.first().and_then(|other| hash(&other.value));
            let parts = [demographics.name, demographics.birth, other].into_iter().flatten();
            primary.scheme = format!("{:016X}", parts.fold(0, |all, part| all ^ part.get())).into();
        }
        Some(Mention { primary, others: identifiers, demographics })
    }

    /// A mention for look-ups in an index, which need the demographics of placeholders only.
    pub fn for_lookup(
        identifiers: Vec<Identifier>,
        demographics: impl FnOnce() -> Demographics,
    ) -> Option<Mention> {
        let are_needed = identifiers.iter().any(|id| is_placeholder(&id.value));
        Mention::new(identifiers, are_needed.then(demographics).unwrap_or_default())
    }

    /// The identifier under which the record is filed.
    pub fn primary(&self) -> &Identifier {
        &self.primary
    }

    /// The record's identifier with this value.
    pub fn find(&self, value: &str) -> Option<&Identifier> {
        let value = cell::identity(value);
        [&self.primary].into_iter().chain(&self.others).find(|own| *own.value == *value)
    }
}

fn issuer_name(name: &str) -> &str {
    let mut name = name.trim();
    while let Some(rest) = name.strip_prefix("urn:oid:") {
        name = rest;
    }
    name
}

/// Whether staff might enter this value in place of a number that they do not have.
pub(crate) fn is_placeholder(value: &str) -> bool {
    const WORDS: [&str; 9] =
        ["anon", "anonymous", "anonymized", "emergency", "noid", "pending", "temp", "test", "急诊"];
    let repeats = |byte: u8| value.bytes().all(|b| b.eq_ignore_ascii_case(&byte) || b == b'-');
    repeats(b'0')
        || value.len() >= 5 && (repeats(b'9') || repeats(b'x'))
        || !value.bytes().any(|byte| byte.is_ascii_digit())
            && (cell::is_missing(value) || WORDS.iter().any(|w| w.eq_ignore_ascii_case(value)))
}

/// SHA-256, because canonical ids must not change with the version of a library.
fn hash(text: &str) -> Option<NonZeroU64> {
    let digest = (!text.is_empty()).then(|| Sha256::digest(text))?;
    NonZeroU64::new(u64::from_be_bytes(*digest.first_chunk()?))
}

const RESOURCE_ID: &str = "PATIENT.ID";
