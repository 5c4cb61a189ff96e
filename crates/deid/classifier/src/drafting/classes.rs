//! Drafts the data classes of a column from its kind and header, and of a table from its name.

use medveil_identifiers::kind::Kind;
use medveil_schema::clinical::VariableClass::{self, *};
use medveil_schema::clinical::{VariableClasses, is_personal, names_restricted_disease};
use medveil_schema::header::{Header, has_word};

use crate::draft::is_record_number;

/// The classes that the name of a table or column speaks of.
pub fn topics(name: &str) -> VariableClasses {
    let header = Header::plain(name);
    TOPICS.iter().filter(|(_, words)| header.has(words)).map(|(class, _)| *class).collect()
}

/// A column's own classes. `has_topic` says that its table has some.
pub fn column_classes(name: &str, kind: Option<Kind>, has_topic: bool) -> VariableClasses {
    if is_record_number(kind) {
        return VariableClasses::new();
    }
    let named = topics(name);
    let mut classes = VariableClasses::new();
    classes.extend(named.iter().filter(|class| class.is_guarded()));
    match kind {
        Some(Kind::Diagnosis | Kind::DiagnosisCode) => classes.extend([Conditions]),
        Some(Kind::Procedure) => classes.extend([Procedures]),
        Some(Kind::Drug) => classes.extend([Medications]),
        Some(Kind::Amount | Kind::InsuranceNumber | Kind::BankCard) => classes.extend([Claims]),
        Some(Kind::FreeText) => classes.extend(named.into_iter().chain([Notes])),
        Some(Kind::Department | Kind::Institution) => classes.extend([Encounters]),
        Some(kind) if is_personal(kind) => classes.extend([Demographics]),
        _ if !named.is_empty() => classes.extend(named),
        // These take their meaning from the table: a `value` in `vitals` is a vital sign.
        _ if has_topic && has_word(name, GENERIC) => {}
        Some(Kind::LaboratoryValue) => classes.extend([Observations]),
        _ if has_topic => {}
        _ if has_word(name, PERSONAL) => classes.extend([Demographics]),
        _ if has_word(name, VISIT) => classes.extend([Encounters]),
        Some(Kind::EventDate) => classes.extend([Encounters]),
        Some(Kind::Measure) if has_word(name, GENERIC) => classes.extend([Observations]),
        _ => {}
    }
    classes
}

/// Further classes that a name or kind calls for, such as the header `TPPA`. They are proposed.
/// Without a stated class only referrals heed them, since earlier releases must stay repeatable.
pub fn cautions(name: &str, kind: Option<Kind>) -> VariableClasses {
    let restricted = names_restricted_disease(name).then_some(Restricted);
    restricted.into_iter().chain((kind == Some(Kind::FreeText)).then_some(Notes)).collect()
}

const GENERIC: &str = "value result unit units item 结果 数值 单位 项目";
const PERSONAL: &str = "death died deceased language religion 死亡";
pub(super) const VISIT: &str = "visit encounter admission admit discharge stay los ward bed \
                                followup 就诊 入院 出院 住院 门诊 离院 病区 随访";
const TOPICS: [(VariableClass, &str); 11] = [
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
