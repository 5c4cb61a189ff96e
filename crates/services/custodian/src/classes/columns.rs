//! Maps a column to classes by its kind, its header and the name of its table.

use std::collections::BTreeSet;

use medveil_deid_core::cell::same_header;
use medveil_deid_core::kind::{Class, Kind};
use medveil_ledger::vocabulary::DataClass::{self, *};
use medveil_schema::{has_word, table_name};

use crate::layout::SchemaFile;

/// The classes that a grant needs for a column; `None` if it is unmapped.
pub(crate) fn classify(
    file: &SchemaFile,
    column: &str,
    patient: &str,
) -> Option<BTreeSet<DataClass>> {
    if let Some(corrected) = file.classes.get(column) {
        return Some(corrected.clone());
    }
    // A row of `prescriptions` reveals a prescription, whichever of its cells are released.
    let table = table_name(&file.path);
    let mut classes = file.classes.get("*").cloned().unwrap_or_else(|| topics(table));
    if is_key(file, column, patient) {
        return Some(classes);
    }
    let (named, has_topic) = (topics(column), !classes.is_empty());
    classes.extend(named.iter().filter(|class| matches!(class, Restricted | Genomics)));
    match file.content_kind(column) {
        Some(Kind::Diagnosis | Kind::DiagnosisCode) => classes.extend([Conditions]),
        Some(Kind::Procedure) => classes.extend([Procedures]),
        Some(Kind::Drug) => classes.extend([Medications]),
        Some(Kind::Amount | Kind::InsuranceNumber | Kind::BankCard) => classes.extend([Claims]),
        Some(Kind::FreeText) => classes.extend(named.into_iter().chain([Notes])),
        Some(Kind::Department | Kind::Institution) => classes.extend([Encounters]),
        Some(kind) if is_personal(kind) => classes.extend([Demographics]),
        _ if !named.is_empty() => classes.extend(named),
        // These take their meaning from the table: a `value` in `vitals` is a vital sign.
        _ if has_topic && has_word(column, GENERIC) => {}
        Some(Kind::LaboratoryValue) => classes.extend([Observations]),
        _ if has_topic => {}
        _ if has_word(column, PERSONAL) => classes.extend([Demographics]),
        _ if has_word(column, VISIT) => classes.extend([Encounters]),
        Some(Kind::EventDate) => classes.extend([Encounters]),
        Some(Kind::Measure) if has_word(column, GENERIC) => classes.extend([Observations]),
        _ => return None,
    }
    Some(classes)
}

/// Whether a column only joins records, and has no content of its own.
pub(crate) fn is_key(file: &SchemaFile, column: &str, patient: &str) -> bool {
    same_header(column, file.patient_column(patient))
        || file.content_kind(column).map(Kind::namespace) == Some(Kind::PatientId.namespace())
}

pub(crate) fn is_personal(kind: Kind) -> bool {
    kind != Kind::EventDate
        && matches!(kind.class(), Class::DirectIdentifier | Class::QuasiIdentifier)
}

pub(crate) fn topics(name: &str) -> BTreeSet<DataClass> {
    TOPICS.iter().filter(|(_, words)| has_word(name, words)).map(|(class, _)| *class).collect()
}

const GENERIC: &str = "value result unit units item 结果 数值 单位 项目";
const PERSONAL: &str = "death died deceased language religion 死亡";
pub(crate) const VISIT: &str = "visit encounter admission admit discharge stay los ward bed \
                                followup 就诊 入院 出院 住院 门诊 离院 病区 随访";
const TOPICS: [(DataClass, &str); 11] = [
    (Conditions, "diagnos dx condition problem comorbid allerg stage 诊断 疾病 过敏 分期"),
    (
        Observations,
        "lab labs laborator labevent observation measurement loinc score 检验 化验 评分",
    ),
    (
        VitalSigns,
        "vital sbp dbp bp systolic diastolic pulse heartrate temperature height weight bmi \
         体征 收缩压 舒张压 心率 脉搏 体温 身高 体重",
    ),
    (
        Medications,
        "medication meds drug drugs prescri dose dosage atc immuniz vaccin 用药 药品 处方 剂量",
    ),
    (Procedures, "procedure surgery surgeries operation 手术"),
    (Imaging, "imaging radiolog 影像"),
    (Pathology, "patholog histolog biopsy 病理"),
    (Genomics, "gene genes genom genetic genotype mutation variant 基因 突变"),
    (Notes, "note notes noteevent 病程"),
    (Claims, "claim bill bills billing cost costs fee fees payer payment insurance 费用 结算 医保"),
    (Restricted, "hiv aids syphilis gonorrh 艾滋 梅毒 淋病"),
];
