//! What the value of an observation is, whatever type OBX-2 declares.
//!
//! Laboratories send results as text, and the answers to order-entry questions as numbers or codes.
//! A known code decides alone. The name of an observation is weaker evidence, so the value must
//! agree with it: `Organism ID` with a SNOMED code is a result.

mod own;
mod words;

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::detect::{header_kind, names_record};
use medveil_deid_core::kind::{Class, Kind};

pub(crate) use self::own::OwnIdentifiers;
use self::words::{has_any, words};

/// The decoded fields of an OBX segment.
pub(crate) struct Observation {
    /// The text of OBX-3, or else its code.
    pub name: String,
    /// The components of one repetition of OBX-5.
    pub parts: Vec<String>,
    /// OBX-6.
    pub unit: String,
    /// Whether OBX-2 names a coded type.
    pub is_coded: bool,
}

/// The kind of identifier that a code of LOINC or SNOMED CT asks for.
pub(crate) fn kind_of_code(code: &[u8]) -> Option<Kind> {
    Some(match code {
        b"21611-9" | b"21612-7" | b"29553-5" | b"30525-0" | b"30972-4" | b"35659-2"
        | b"63932-8" | b"77998-3" | b"397669002" | b"424144002" | b"445518008" => Kind::Age,
        b"21112-8" | b"184099003" => Kind::BirthDate,
        b"45401-7" | b"184102003" => Kind::Postcode,
        b"18771-6" | b"45392-8" | b"45394-4" | b"54125-0" | b"62324-9" => Kind::PersonName,
        b"45396-9" => Kind::SocialSecurityNumber,
        b"45397-7" | b"45400-9" => Kind::InsuranceNumber,
        b"46106-1" => Kind::MedicalRecordNumber,
        b"76435-7" => Kind::PatientId,
        b"57711-4" | b"57723-9" | b"62323-1" | b"62325-6" | b"62329-8" | b"80398-1" => {
            Kind::UniqueId
        }
        b"42077-8" | b"62328-0" | b"62332-2" => Kind::Phone,
        b"56799-0" | b"62327-2" | b"62331-4" => Kind::Address,
        b"62326-4" | b"62330-6" => Kind::Institution,
        _ => return None,
    })
}

/// Whether a code asks for a date that anybody can look up: the edition of a vaccine information
/// statement.
pub(crate) fn is_published_date(code: &[u8]) -> bool {
    code == b"29768-9"
}

/// Whether a unit may be that of an age in years.
pub(crate) fn is_years(unit: &[u8]) -> bool {
    matches!(unit, [] | b"a" | [b'y' | b'Y', ..]) || unit.ends_with("岁".as_bytes())
}

impl Observation {
    /// The kind of identifier that the name and the form of the value show.
    pub fn identifier(&self) -> Option<Kind> {
        let value = self.value();
        if self.has_standard_code() {
            return None;
        }
        if self.asks_age() {
            return value.parse::<f64>().is_ok().then_some(Kind::Age);
        }
        if !self.unit.is_empty() {
            return None;
        }
        let named = self.named_kind();
        let digits = value.bytes().filter(u8::is_ascii_digit).count();
        let is_integer = digits == value.len();
        let has_year = value.starts_with("19") || value.starts_with("20") || !is_integer;
        if digits >= 6 && value.len() >= 8 && has_year && Date::parse(value).is_some() {
            return named.filter(|kind| *kind == Kind::BirthDate).or(Some(Kind::EventDate));
        }
        let is_number = digits >= 4 && (is_integer || value.parse::<f64>().is_err());
        match named {
            Some(Kind::Postcode) if digits >= 4 => named,
            Some(Kind::BirthDate) if is_integer && digits == 4 => named,
            // No action can read this date.
            Some(Kind::BirthDate | Kind::EventDate) if is_number && digits >= 6 => {
                Some(Kind::UniqueId)
            }
            Some(Kind::PersonName | Kind::Address | Kind::Employer | Kind::Institution) => {
                let is_answer = |part: &String| words::is_result(part, "", false);
                named.filter(|_| !self.parts.iter().take(2).any(is_answer))
            }
            Some(kind) if kind.class() == Class::DirectIdentifier && is_number => named,
            _ if is_number && digits >= 6 && self.may_ask_identifier() => Some(Kind::UniqueId),
            _ => (is_integer && digits >= 9 && !self.is_coded).then_some(Kind::UniqueId),
        }
    }

    /// Whether a text is a result that reveals nothing else.
    pub fn is_result(&self) -> bool {
        let has_unit = !self.unit.is_empty();
        let may_identify = || {
            let is_date = matches!(self.named_kind(), Some(Kind::BirthDate | Kind::EventDate));
            self.asks_age() || !has_unit && (is_date || self.may_ask_identifier())
        };
        self.has_only_result_words()
            && !(self.digits() > 0 && may_identify())
            // One line of a report may mean the opposite without the line before it.
            && !has_any(&self.name, "report narrative note notes 报告 所见")
    }

    /// Whether a text consists of nothing but result words and measured numbers.
    pub fn has_only_result_words(&self) -> bool {
        words::is_result(&self.parts.join(" "), &self.name, !self.unit.is_empty())
    }

    /// Whether the form of a number allows it to be an age, a date or a postcode.
    pub fn may_be(&self, kind: Kind) -> bool {
        match kind {
            Kind::Age => is_years(self.unit.as_bytes()) && has_any(&self.name, "age old 年龄"),
            Kind::EventDate => self.unit.is_empty() && self.digits() >= 6,
            Kind::BirthDate => self.digits() >= 4,
            Kind::Postcode => self.unit.is_empty() && self.digits() >= 4,
            _ => false,
        }
    }

    /// The first component with a letter or digit, which skips the comparator of the type SN.
    pub fn value(&self) -> &str {
        let found = self.parts.iter().find(|part| part.contains(char::is_alphanumeric));
        found.map_or("", |part| part.trim())
    }

    /// LOINC's names go on with the property, specimen and method: `Color [Type] of Urine`.
    fn subject(&self) -> &str {
        self.name.split('[').next().unwrap_or_default()
    }

    fn digits(&self) -> usize {
        self.parts.iter().flat_map(|part| part.bytes()).filter(u8::is_ascii_digit).count()
    }

    fn named_kind(&self) -> Option<Kind> {
        let last = words(&self.name).last().unwrap_or_default();
        if has_any(last, "by to") {
            return Some(Kind::PersonName);
        }
        header_kind(self.subject())
    }

    fn may_ask_identifier(&self) -> bool {
        names_record(self.subject()) == Some(true)
            || has_any(self.subject(), "id identifier barcode room bed 号")
    }

    fn asks_age(&self) -> bool {
        const OTHER: &str = "gestation gestational bone risk hours days weeks months";
        self.may_be(Kind::Age) && !has_any(&self.name, OTHER)
    }

    /// Whether the value is a code of a published system (HL7 table 0396).
    fn has_standard_code(&self) -> bool {
        const SYSTEMS: &str =
            "LN LOINC SCT SNM SNOMED I9 I10 ICD HL7 CVX NDC RXN CDC NCI HGNC HGVS";
        let is_standard = |system: &String| SYSTEMS.split(' ').any(|s| system.starts_with(s));
        self.parts.get(2).is_some_and(is_standard)
    }
}
