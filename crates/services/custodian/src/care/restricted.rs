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

/// What marks a clause as one about a test.
const TESTS: &str = "抗体 抗原 试验 筛查 检测 查 阴性 正常 未见异常 (-) （-） test screen serolog \
    antibod antigen negative nonreactive non-reactive";

/// What follows from a positive test, and would give it away.
const CONSEQUENCES: &str = "cd4 载量 滴度 确证 疾控 上报 传染 感染科 性病 皮肤科 抗病毒 驱梅 苄星 \
    长效青霉素 阻断 性伴 隔离 暴露 load copies titer titre confirmatory blot retroviral haart \
    benzathine partner infectious";

const OTHER_SUBJECTS: &str = "术 麻 入院 出院 病理 切口 引流 出血 输血 心电图 超 胸片 \
    胸部 腹部 头颅 常规 肝功 肾功 凝血 血压 体温 mol/l g/l g/dl 10^ mmhg underwent surgery \
    operat tomy plasty anesthe anaesthe admitted discharged x-ray ultrasound ecg";

/// The infections that are screened for together with the restricted ones.
const OTHER_SCREENS: &str =
    "乙肝 丙肝 结核 hepatitis hbsag hbv hcv tubercul quantiferon t-spot ppd";
/// With these, such an outcome tells the hidden one too.
const SHARED_OUTCOME: &str = "也 亦 均 但 also too both all well but for";
const OUTCOMES: &str = "阳性 阴性 (+) (-) （+） （-） positive negative reactive";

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

/// The text with a mark in the place of each sentence that names such a disease, or only of the
/// clauses about a test for one. `None` if the text names none.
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
        if !is_named(sentence) {
            masked.push_str(sentence);
        } else if let Some(rest) = mask_tests(sentence) {
            masked.push_str(&rest);
        } else {
            masked.push_str(&withheld(sentence));
        }
    }
    masked
}

/// Masks the clauses about tests, since one sentence may tell a whole stay. `None` if the sentence
/// has a diagnosis or a drug, on which its other clauses are likely to comment.
fn mask_tests(sentence: &str) -> Option<String> {
    let clauses = Vec::from_iter(sentence.split_inclusive(['，', ',']));
    if clauses.iter().any(|clause| is_named(clause) && !has_any(clause, TESTS)) {
        return None;
    }
    let is_telling = |clause: &&str| is_named(clause) || has_any(clause, CONSEQUENCES);
    let mut hidden = Vec::from_iter(clauses.iter().map(is_telling));

    // The result may follow in a clause of its own. And without the `negative` that it shares with
    // the test, an item of a list would read as a diagnosis.
    for at in 1..clauses.len() {
        hidden[at] |= hidden[at - 1] && !stands_alone(clauses[at]);
    }
    for at in (1..clauses.len()).rev() {
        let has_value = clauses[at - 1].contains(char::is_numeric);
        hidden[at - 1] |= hidden[at] && !stands_alone(clauses[at - 1]) && !has_value;
    }

    let marked = Vec::from_iter(clauses.into_iter().zip(hidden));
    let mut masked = String::new();
    for run in marked.chunk_by(|a, b| a.1 == b.1) {
        let text: String = run.iter().map(|(clause, _)| *clause).collect();
        masked.push_str(&if run[0].1 { withheld(&text) } else { text });
    }
    Some(masked).filter(|masked| !is_named(masked))
}

/// Whether a clause turns to an operation, another examination or another measurement.
fn stands_alone(clause: &str) -> bool {
    has_any(clause, OTHER_SUBJECTS)
        || has_any(clause, OTHER_SCREENS)
            && has_any(clause, OUTCOMES)
            && !has_any(clause, SHARED_OUTCOME)
}

fn has_any(clause: &str, words: &str) -> bool {
    let clause = clause.to_lowercase();
    words.split(' ').any(|word| clause.contains(word))
}

fn withheld(text: &str) -> String {
    text.replacen(text.trim(), WITHHELD, 1)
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
    fn a_test_hides_its_clause_and_what_depends_on_it() {
        for (note, masked) in [
            (
                "急诊入院，查HIV抗体阴性，全麻下行脾切除术，恢复好。",
                "急诊入院，[withheld]全麻下行脾切除术，恢复好。",
            ),
            ("查梅毒抗体，阳性，行清创术，予苄星青霉素。", "[withheld]行清创术，[withheld]"),
            ("HIV test negative, underwent colectomy.", "[withheld] underwent colectomy."),
            ("Negative for HIV, hepatitis B, and tuberculosis.", "[withheld]"),
            ("梅毒抗体阴性，乙肝表面抗原阳性。", "[withheld]乙肝表面抗原阳性。"),
            ("HIV test positive, HCV also positive.", "[withheld]"),
            ("Hepatitis B, HIV negative.", "[withheld]"),
            ("确诊艾滋病，为此入院。", "[withheld]"),
        ] {
            assert_eq!(mask_sentences(note).as_deref(), Some(masked));
        }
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
