//! Finds what reveals HIV or a sexually transmitted disease.
//!
//! Classes belong to columns, but such a diagnosis, test or drug is a row among others, and a note
//! may mention one in a single sentence.

use medveil_clinical_record::builder::WITHHELD;
use medveil_clinical_record::json::{items, resource_type};
use medveil_clinical_record::{Concept, fhir};
pub(super) use medveil_schema::clinical::names_restricted_disease as is_named;
use serde_json::Value;

/// SNOMED CT's HIV infection, AIDS, HIV positive, syphilis and gonorrhoea.
const SNOMED_CODES: [&str; 5] = ["86406008", "62479008", "165816005", "76272004", "15628003"];

const CLAUSE_ENDS: [char; 7] = ['，', ',', '。', '.', '；', ';', '\n'];

/// Whether a resource, or a component of one, is about such a disease as a whole.
pub(super) fn is_about_restricted(resource: &Value) -> bool {
    let labels = items(&resource["securityLabel"]).iter().flat_map(|label| items(&label["coding"]));
    let mut labels = labels.chain(items(&resource["meta"]["security"]));
    let Concept { text, codings, .. } = fhir::concept(resource);
    let is_displayed = codings.iter().any(|coding| is_named(&coding.display));
    let is_labelled = labels.any(|label| label["code"] == "HIV" || label["code"] == "STD");
    is_labelled
        || match resource_type(resource) {
            // These warn of harm, so they stay and are masked.
            "AllergyIntolerance" | "Flag" => false,
            // One cell may list several diagnoses or drugs.
            kind if has_disease_codes(kind) => {
                is_displayed
                    || codings.iter().any(|coding| is_code(&coding.code))
                    || mask_sentences(&text).is_some_and(|masked| masked.trim() == WITHHELD)
            }
            _ => is_displayed || is_named(&text) || codings.iter().any(|it| is_named(&it.code)),
        }
}

/// Whether the `code` of such a resource is that of a disease or a drug. A laboratory's own code
/// for potassium may well be `B2101`.
pub(super) fn has_disease_codes(kind: &str) -> bool {
    !["", "Observation", "DiagnosticReport", "Procedure", "ServiceRequest", "AllergyIntolerance"]
        .contains(&kind)
}

/// The text with a mark in the place of each sentence that names such a disease; `None` if none
/// does.
pub(super) fn mask_sentences(text: &str) -> Option<String> {
    if !is_named(text) {
        return None;
    }
    let by_lines = mask(sentences(text, true));
    // A name may continue on the next line.
    Some(if is_named(&by_lines) { mask(sentences(&by_lines, false)) } else { by_lines })
}

fn mask(sentences: Vec<&str>) -> String {
    let mut masked = String::new();
    for sentence in sentences {
        if is_named(sentence) {
            masked.push_str(&sentence.replacen(sentence.trim(), WITHHELD, 1));
        } else {
            masked.push_str(sentence);
        }
    }
    masked
}

/// A heading or a question stays with its answer. A clause about an allergy counts as a sentence,
/// since a routine history lists allergies and infections in one breath.
fn sentences(text: &str, ends_with_line: bool) -> Vec<&str> {
    let (mut sentences, mut start, mut is_open) = (Vec::new(), 0, false);
    for (at, letter) in text.char_indices() {
        let end = at + letter.len_utf8();
        let is_end = match letter {
            '。' | '！' | '；' | ';' => true,
            '，' | ',' => {
                let clauses =
                    [text[..at].rsplit(CLAUSE_ENDS).next(), text[end..].split(CLAUSE_ENDS).next()];
                clauses.iter().flatten().any(|it| it.contains("过敏") || it.contains("llerg"))
            }
            '.' | '!' => text[end..].starts_with(char::is_whitespace),
            '\n' => ends_with_line && !is_open,
            _ => false,
        };
        is_open = matches!(letter, ':' | '：' | '?' | '？') || is_open && letter.is_whitespace();
        if is_end {
            sentences.push(&text[std::mem::replace(&mut start, end)..end]);
        }
    }
    sentences.push(&text[start..]);
    sentences
}

/// Whether a name or a code, of a diagnosis, test or drug, reveals such a disease.
pub(crate) fn is_restricted(cell: &str) -> bool {
    is_named(cell) || is_diagnosis_code(cell) || is_drug_code(cell)
}

pub(super) fn is_code(code: &str) -> bool {
    is_named(code) || has_code(code)
}

/// Whether a cell has the code of such a disease, or of a drug against it.
pub(super) fn has_code(cell: &str) -> bool {
    is_diagnosis_code(cell) || is_drug_code(cell) || SNOMED_CODES.contains(&cell)
}

/// Whether one of the ICD-10 codes in a cell is of these diseases.
fn is_diagnosis_code(cell: &str) -> bool {
    let cell = cell.to_ascii_uppercase();
    let codes = cell.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '.');
    codes.filter_map(|code| code.get(..3)).any(|category| {
        let is_within = ("A50"..="A64").contains(&category) || ("B20"..="B24").contains(&category);
        is_within && category[1..].parse::<u8>().is_ok() || ["Z21", "R75"].contains(&category)
    })
}

/// The ATC groups that have only antiretroviral drugs. Others also treat hepatitis B or COVID-19.
fn is_drug_code(code: &str) -> bool {
    ["J05AG", "J05AJ", "J05AR"].iter().any(|group| code.starts_with(group))
}

#[cfg(test)]
mod tests {
    use medveil_clinical_record::Section;
    use medveil_clinical_record::builder::{ResourceBuilder, concept};

    use super::*;

    #[test]
    fn only_the_sensitive_part_of_a_history_is_withheld() {
        let is_withheld = |section, title, code| {
            is_about_restricted(&ResourceBuilder::new(section, concept(title, "", code)).build())
        };
        assert!(is_withheld(Section::Diagnoses, "无症状感染", "Z21.x00"));
        assert!(is_withheld(Section::Results, "HIV-1 RNA", "X1"));
        assert!(!is_withheld(Section::Results, "Potassium", "B2101"));
        assert!(!is_withheld(Section::Diagnoses, "Hives; uses hearing aids", "L50.9"));
        assert!(!is_withheld(Section::Diagnoses, "肺炎；梅毒", ""));
    }

    #[test]
    fn a_note_loses_only_the_sentences_that_name_such_a_disease() {
        for (note, masked) in [
            ("胸痛两天。否认梅毒史。对碘过敏。", "胸痛两天。[withheld]对碘过敏。"),
            ("否认梅毒史，对碘过敏，曾休克。", "[withheld]对碘过敏，曾休克。"),
            ("Pain. HIV RNA 1.5 log. Fasting.", "Pain. [withheld] Fasting."),
            ("Syphilis:\n reactive\nK 4.0", "[withheld]\nK 4.0"),
            ("Well. Has immunodeficiency\nvirus. Walks.", "Well. [withheld] Walks."),
        ] {
            assert_eq!(mask_sentences(note).as_deref(), Some(masked));
        }
    }
}
