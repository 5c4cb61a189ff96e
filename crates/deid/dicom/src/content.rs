//! Items of structured reports that identify a person, a device or a hospital.
//!
//! Their concept name says what they are (PS3.16, Annex D). Such a value stays only if the plan
//! keeps the attribute with the same meaning.

use dicom_core::Tag;
use dicom_dictionary_std::tags;
use medveil_deid_core::detect::header_kind;
use medveil_deid_core::kind::{Class, Kind};

use crate::element::{Element, ITEM};
use crate::letters::Letters;

/// The code in a Concept Name Code Sequence.
#[derive(Default)]
pub(crate) struct Concept {
    code: String,
    scheme: String,
    meaning: String,
}

impl Concept {
    pub fn read(bytes: &[u8], sequence: &Element, end: usize, letters: &Letters) -> Concept {
        let (mut concept, mut at) = (Concept::default(), sequence.value);
        while let Ok(element) = sequence.inner.element(bytes, at, end) {
            let next = if element.tag == ITEM { Some(element.value) } else { element.end };
            let Some(next) = next else { break };
            at = next;
            let field = match element.tag {
                tags::CODE_VALUE => &mut concept.code,
                tags::CODING_SCHEME_DESIGNATOR => &mut concept.scheme,
                tags::CODE_MEANING => &mut concept.meaning,
                _ => continue,
            };
            let text = letters.read(&bytes[element.value..at]).unwrap_or_default();
            text.trim_matches([' ', '\0']).clone_into(field);
        }
        concept
    }

    /// The attribute that means the same as the item's element `value`.
    pub fn equivalent(&self, value: Tag) -> Option<Tag> {
        Some(match self.code.as_str() {
            "110119" | "110182" | "113877" | "121013" | "121193" | "122143" => tags::STATION_NAME,
            "113880" | "121016" | "121148" | "121196" | "74711-3" => tags::DEVICE_SERIAL_NUMBER,
            "110190" | "111706" | "111724" | "113872" | "113873" | "121009" | "121017"
            | "121121" | "121197" => tags::INSTITUTION_NAME,
            "113724" | "113870" | "113871" | "121008" | "128774" => tags::OPERATORS_NAME,
            "111700" | "111705" | "121041" | "121043" => tags::SPECIMEN_IDENTIFIER,
            // Orders, prescriptions, and the lots of a tracer, which is made on the day of use.
            "113511" | "113512" | "113513" | "113514" | "113516" | "121020" | "121021"
            | "121022" | "121040" => tags::ACCESSION_NUMBER,
            "121029" | "121036" => tags::PATIENT_NAME,
            "121030" => tags::PATIENT_ID,
            "121031" | "21112-8" | "184099003" => tags::PATIENT_BIRTH_DATE,
            "121033" | "21612-7" | "30525-0" | "397669002" | "424144002" => tags::PATIENT_AGE,
            _ if self.scheme == "DCM" => return None,
            // Vendors have their own codes, so the meaning decides.
            _ => match (value, self.kind()?) {
                (tags::DATE | tags::TEXT_VALUE, Kind::BirthDate) => tags::PATIENT_BIRTH_DATE,
                (_, Kind::Age) if self.names_patient() => tags::PATIENT_AGE,
                (tags::TEXT_VALUE, Kind::Institution) => tags::INSTITUTION_NAME,
                (tags::TEXT_VALUE, Kind::DeviceId) => tags::DEVICE_SERIAL_NUMBER,
                (tags::TEXT_VALUE, kind) if kind.class() == Class::DirectIdentifier => {
                    tags::PATIENT_NAME
                }
                _ => return None,
            },
        })
    }

    /// DICOM writes possessives with or without an apostrophe: `Physicians Name`.
    fn kind(&self) -> Option<Kind> {
        header_kind(&self.meaning.replace("'s ", " ").replace("s Name", " Name"))
    }

    /// Gestational age and bone age are measurements.
    fn names_patient(&self) -> bool {
        let meaning = self.meaning.to_lowercase();
        ["age", "patient", "subject", "年龄", "患者"].iter().any(|word| meaning.starts_with(word))
    }
}
