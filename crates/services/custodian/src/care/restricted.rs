//! Withholds entries about HIV and sexually transmitted diseases.
//!
//! Classes belong to columns, but such a diagnosis, test or drug is a row among others.

use medveil_protocol::care::{CareEntry, CareSection};
use medveil_schema::has_word;

const WORDS: &str = "syphili gonorrh gonococc treponem immunodeficiencyvirus \
                     艾滋 梅毒 淋病 淋球菌 尖锐湿疣 免疫缺陷病毒";

/// Removes such entries, and such details of other entries. A note that denies syphilis must not
/// take its diagnosis with it.
pub(super) fn withhold(entries: &mut Vec<CareEntry>) {
    entries.retain(|entry| {
        let is_coded = entry.code.as_deref().is_some_and(|code| match entry.section {
            CareSection::Diagnoses => is_diagnosis_code(code),
            CareSection::Medications => is_drug_code(code),
            // Cancelled diagnoses and orders are among these.
            CareSection::Other => is_diagnosis_code(code) || is_drug_code(code),
            _ => false,
        });
        !is_coded && !is_named(&entry.title) && !entry.value.as_deref().is_some_and(is_named)
    });
    for entry in entries {
        entry.details.retain(|detail| {
            let has_codes = has_word(&detail.label, "diagnos dx icd 诊断");
            !(is_named(&detail.value) || has_codes && is_diagnosis_code(&detail.value))
        });
    }
}

/// Whether a name or a code, of a diagnosis, test or drug, reveals such a disease.
pub(crate) fn is_restricted(cell: &str) -> bool {
    is_named(cell) || is_diagnosis_code(cell) || is_drug_code(cell)
}

fn is_named(text: &str) -> bool {
    let joined = text.to_lowercase().replace(' ', "");
    let mut words = text.split(|letter: char| !letter.is_ascii_alphabetic());
    WORDS.split_whitespace().any(|word| joined.contains(word))
        || words.any(|word| word == "AIDS" || ["hiv", "hivab"].contains(&&*word.to_lowercase()))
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
    use super::*;
    use crate::care::rows::{detail, entry};

    #[test]
    fn only_the_sensitive_part_of_a_history_is_withheld() {
        let coded = |section, title: &str, code: &str| {
            let mut entry = entry(section, title.to_owned());
            entry.code = Some(code.to_owned());
            entry.details = vec![detail("note", "否认梅毒史".into()), detail("bed", "B21".into())];
            entry
        };
        let mut entries = vec![
            coded(CareSection::Diagnoses, "无症状感染", "Z21.x00"),
            coded(CareSection::Results, "HIV-1 RNA", "X1"),
            coded(CareSection::Results, "Potassium", "B2101"),
            coded(CareSection::Diagnoses, "Hives; uses hearing aids", "L50.9"),
        ];
        withhold(&mut entries);
        let kept = entries.iter().map(|entry| (entry.code.as_deref(), entry.details.len()));
        assert_eq!(Vec::from_iter(kept), [(Some("B2101"), 1), (Some("L50.9"), 1)]);
    }
}
