//! Syndromes: groups of illnesses that are watched before a cause is known.
//!
//! A visit has a syndrome by its diagnoses (ICD-10) or by the reason for it, in Chinese or English.
//! [`DEFINITIONS`] has all of them with their sources.

use medveil_deid_core::code::icd10::Category;
use medveil_deid_core::kind::Text;
use serde::Serialize;

use crate::complaint::{Symptom, Symptoms};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Syndrome {
    /// Fever without a known cause.
    Fever,
    /// Acute respiratory infection.
    Respiratory,
    /// Influenza-like illness.
    InfluenzaLike,
    /// Severe acute respiratory infection.
    SevereRespiratory,
    /// Gastrointestinal infection.
    Gastrointestinal,
    /// Fever with a rash.
    Rash,
    /// Encephalitis and meningitis.
    Neurological,
    /// Haemorrhagic fever.
    Haemorrhagic,
}

/// When a visit has a syndrome.
#[derive(Debug)]
pub struct Definition {
    pub syndrome: Syndrome,
    /// Its name in files.
    pub name: &'static str,
    /// Its name for readers.
    pub title: Text,
    /// Ranges of ICD-10: of categories, or of single codes.
    pub codes: &'static [(&'static str, &'static str)],
    /// Symptoms: one of each group must be in the reason for the visit.
    pub symptoms: &'static [&'static [Symptom]],
    /// Whether only patients count who are admitted.
    pub admitted: bool,
    /// Where the definition comes from.
    pub source: &'static str,
}

/// The clinical details of a visit, as a message gives them.
#[derive(Clone, Debug, Default)]
pub struct Presentation {
    /// The diagnoses, as codes.
    pub codes: Vec<String>,
    /// The diagnoses and the reason for the visit, as texts.
    pub texts: Vec<String>,
    /// Whether the patient is admitted.
    pub admitted: bool,
}

use Symptom::{Cough, Diarrhoea, Fever, Nausea, Rash, SoreThroat, Vomiting};

/// All syndromes. Blocks of ICD-10 are those of the WHO's version of 2019.
pub const DEFINITIONS: [Definition; 8] = [
    Definition {
        syndrome: Syndrome::Fever,
        name: "fever",
        title: Text { en: "Fever", zh: "发热" },
        codes: &[("R50", "R50")],
        symptoms: &[&[Fever]],
        admitted: false,
        source: "ICD-10, R50: fever of other and unknown origin",
    },
    Definition {
        syndrome: Syndrome::Respiratory,
        name: "respiratory",
        title: Text { en: "Acute respiratory infection", zh: "急性呼吸道感染" },
        codes: &[
            ("J00", "J06"),
            ("J09", "J18"),
            ("J20", "J22"),
            ("J44.0", "J44.0"),
            ("B34.9", "B34.9"),
            ("U07.1", "U07.1"),
        ],
        symptoms: &[&[Cough, SoreThroat]],
        admitted: false,
        source: "Robert Koch-Institut, ARE-Konsultationsinzidenz (doi:10.5281/zenodo.23387357); \
                 with COVID-19 (U07.1)",
    },
    Definition {
        syndrome: Syndrome::InfluenzaLike,
        name: "influenza-like",
        title: Text { en: "Influenza-like illness", zh: "流感样病例" },
        codes: &[("J09", "J11")],
        symptoms: &[&[Fever], &[Cough, SoreThroat]],
        admitted: false,
        source: "CDC: fever, with cough or a sore throat; ICD-10, J09-J11: influenza",
    },
    Definition {
        syndrome: Syndrome::SevereRespiratory,
        name: "severe-respiratory",
        title: Text { en: "Severe acute respiratory infection", zh: "严重急性呼吸道感染" },
        codes: &[("J09", "J22")],
        symptoms: &[],
        admitted: true,
        source: "Robert Koch-Institut, SARI-Hospitalisierungsinzidenz \
                 (doi:10.5281/zenodo.23387480)",
    },
    Definition {
        syndrome: Syndrome::Gastrointestinal,
        name: "gastrointestinal",
        title: Text { en: "Gastrointestinal infection", zh: "胃肠道感染" },
        codes: &[("A00", "A09")],
        symptoms: &[&[Diarrhoea, Vomiting, Nausea]],
        admitted: false,
        source: "Baum et al., Establishing and validating syndromic surveillance of \
                 gastrointestinal infections (doi:10.1038/s41598-025-13675-z)",
    },
    Definition {
        syndrome: Syndrome::Rash,
        name: "rash",
        title: Text { en: "Fever with a rash", zh: "发热伴出疹" },
        codes: &[("A38", "A38"), ("B00", "B09")],
        symptoms: &[&[Fever], &[Rash]],
        admitted: false,
        source: "ICD-10, A38 and B00-B09: scarlet fever, viral infections of the skin",
    },
    Definition {
        syndrome: Syndrome::Neurological,
        name: "neurological",
        title: Text { en: "Encephalitis and meningitis", zh: "脑炎脑膜炎" },
        codes: &[("A39", "A39"), ("A80", "A89"), ("G00", "G05")],
        symptoms: &[],
        admitted: false,
        source: "ICD-10, A39, A80-A89 and G00-G05",
    },
    Definition {
        syndrome: Syndrome::Haemorrhagic,
        name: "haemorrhagic",
        title: Text { en: "Arthropod-borne and haemorrhagic fever", zh: "虫媒及出血热" },
        codes: &[("A90", "A99")],
        symptoms: &[],
        admitted: false,
        source: "ICD-10, A90-A99",
    },
];

impl Syndrome {
    pub fn definition(self) -> &'static Definition {
        &DEFINITIONS[self as usize]
    }

    /// The syndrome with this name in files.
    pub fn named(name: &str) -> Option<&'static Definition> {
        DEFINITIONS.iter().find(|definition| definition.name == name)
    }
}

impl Presentation {
    /// The syndromes of the visit.
    pub fn syndromes(&self) -> Vec<Syndrome> {
        let symptoms = Symptoms::of(&self.texts);
        let has = |definition: &&Definition| {
            let by_code = || self.codes.iter().any(|code| definition.has_code(code));
            let by_symptoms = || {
                !definition.symptoms.is_empty()
                    && definition.symptoms.iter().all(|group| symptoms.any(group))
            };
            (self.admitted || !definition.admitted) && (by_code() || by_symptoms())
        };
        DEFINITIONS.iter().filter(has).map(|definition| definition.syndrome).collect()
    }
}

impl Definition {
    /// Whether a code of ICD-10, in any spelling, is in the ranges.
    fn has_code(&self, code: &str) -> bool {
        let Some(category) = Category::of(code) else { return false };
        let plain: String =
            code.chars().filter(char::is_ascii_alphanumeric).collect::<String>().to_uppercase();
        self.codes.iter().any(|(first, last)| match first.split_once('.') {
            Some((head, rest)) => plain.starts_with(&format!("{head}{rest}")),
            None => (*first..=*last).contains(&category.as_str()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn syndromes(codes: &[&str], texts: &[&str], admitted: bool) -> Vec<&'static str> {
        let own = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect();
        let visit = Presentation { codes: own(codes), texts: own(texts), admitted };
        visit.syndromes().into_iter().map(|syndrome| syndrome.definition().name).collect()
    }

    #[test]
    fn definitions_stand_in_the_order_of_the_syndromes() {
        for definition in &DEFINITIONS {
            assert_eq!(definition.syndrome.definition().name, definition.name);
        }
    }

    #[test]
    fn codes_decide_in_the_spellings_of_hospitals() {
        assert_eq!(syndromes(&["J18.900x001"], &[], true), ["respiratory", "severe-respiratory"]);
        assert_eq!(syndromes(&["j18.9"], &[], false), ["respiratory"]);
        assert_eq!(syndromes(&["A09.9"], &[], false), ["gastrointestinal"]);
        assert_eq!(syndromes(&["J44.000"], &[], false), ["respiratory"]);
        assert!(syndromes(&["J44.9", "E11.9", "B34.8", "hello"], &[], true).is_empty());
    }

    #[test]
    fn reasons_decide_in_both_languages() {
        assert_eq!(
            syndromes(&[], &["Fever and cough for 3 days"], false),
            ["fever", "respiratory", "influenza-like"]
        );
        assert_eq!(
            syndromes(&[], &["发热伴咽痛2天"], false),
            ["fever", "respiratory", "influenza-like"]
        );
        assert_eq!(syndromes(&[], &["腹泻、呕吐1天，无发热"], false), ["gastrointestinal"]);
        assert_eq!(syndromes(&[], &["发热", "全身皮疹"], false), ["fever", "rash"]);
        assert!(syndromes(&[], &["knee pain, denies fever or cough"], false).is_empty());
    }
}
