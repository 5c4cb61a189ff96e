//! What a variable means to grants, consents and clinical views.
//!
//! An entry that has a set, even an empty one, has said all. Only a missing set is drafted.

use std::collections::{BTreeMap, BTreeSet};

use medveil_identifiers::kind::{Class, Kind};
use medveil_words::Text;
use serde::{Deserialize, Serialize};

/// A grant needs all classes of a variable, and all of its table. If neither has any, the variable
/// is unclassified, and needs every class.
pub type VariableClasses = BTreeSet<VariableClass>;

/// All that a variable is to credentials, mappings, referrals and the patient index.
pub type ClinicalRoles = BTreeSet<ClinicalRole>;

/// What each code of a column means. A code that is not listed is unknown.
pub type ClinicalCodes = BTreeMap<String, CodeMeaning>;

macro_rules! vocabulary {
    ($(#[$doc:meta])* $type:ident { $($value:ident, $name:literal, $en:literal, $zh:literal;)* })
    => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        pub enum $type {
            $(#[doc = $en] #[serde(rename = $name)] $value,)*
        }

        impl $type {
            pub const ALL: &[$type] = &[$($type::$value),*];

            pub fn from_name(name: &str) -> Option<$type> {
                Self::ALL.iter().copied().find(|value| value.name() == name)
            }

            /// The word in a dictionary.
            pub const fn name(self) -> &'static str {
                [$($name),*][self as usize]
            }

            pub const fn title(self) -> Text {
                match self {
                    $($type::$value => Text::new($en, $zh),)*
                }
            }
        }
    };
}

vocabulary! {
    /// A class of data by which grants and consents cover a variable. The names are the ledger's.
    VariableClass {
        Demographics, "demographics", "Demographics", "人口学信息";
        Encounters, "encounters", "Visits", "就诊";
        Conditions, "conditions", "Diagnoses and problems", "诊断与健康问题";
        Observations, "observations", "Tests and observations", "检验与观察";
        VitalSigns, "vital-signs", "Vital signs", "生命体征";
        Medications, "medications", "Medication", "用药";
        Procedures, "procedures", "Procedures", "操作与手术";
        Imaging, "imaging", "Imaging", "影像";
        Pathology, "pathology", "Pathology", "病理";
        Genomics, "genomics", "Genomics", "基因组";
        Notes, "notes", "Notes", "病历文本";
        Claims, "claims", "Bills and claims", "费用与理赔";
        Restricted, "restricted", "Restricted, such as HIV", "特别敏感信息（如艾滋病）";
    }
}

vocabulary! {
    /// A variable's part in a clinical statement.
    ClinicalRole {
        ItemName, "item-name", "Name of the row's test, drug or diagnosis", "本行项目的名称";
        ItemCode, "item-code", "Code of the row's test, drug or diagnosis", "本行项目的编码";
        Value, "value", "Result of the row's test", "本行的检验结果";
        Dose, "dose", "Dose of the row's drug", "本行的用药剂量";
        Unit, "unit", "Unit of the result or dose", "结果或剂量的单位";
        Range, "range", "Reference range", "参考范围";
        RangeLow, "range-low", "Lower limit of the reference range", "参考范围下限";
        RangeHigh, "range-high", "Upper limit of the reference range", "参考范围上限";
        Flag, "flag", "Judgement, such as high or resistant", "结果判读（如偏高、耐药）";
        Status, "status", "Whether the row is valid or still applies", "记录或医嘱的状态";
        Panel, "panel", "Name of the panel or culture", "组合或培养项目的名称";
        Specimen, "specimen", "Kind of specimen", "标本类型";
        Organism, "organism", "Organism of a culture", "培养检出的病原体";
        Qualifier, "qualifier", "Site, method or timing of a test", "检验的部位、方法或时点";
        Route, "route", "Route of the row's drug", "给药途径";
        Frequency, "frequency", "How often the drug is given", "用药频次";
        Reaction, "reaction", "Reaction to the row's allergen", "过敏反应";
        SkinTest, "skin-test", "Outcome of a skin test", "皮试结果";

        Date, "date", "Date of the row's event", "本行事件的日期";
        Time, "time", "Time of day for the date before it", "前一日期对应的时刻";
        End, "end", "Date on which the event ended", "事件的结束日期";
        Reported, "reported", "Date on which it was reported", "报告日期";
        Death, "death", "Date on which the patient died", "患者的死亡日期";
        VisitDate, "visit-date", "Date that tells of a visit", "就诊相关的日期";

        Term, "term", "Any clinical term", "临床术语";
        Code, "code", "Any code", "编码";
        StandardCode, "standard-code", "Code of a standard vocabulary", "标准术语集的编码";
        Test, "test", "About a test, and no disease", "检验项目信息（非疾病）";
        Diagnosis, "diagnosis", "About a diagnosis", "诊断信息";
        Allergy, "allergy", "Warns of an allergy", "过敏警示";
        Remark, "remark", "Remark or reason", "备注或原因";

        PatientName, "patient-name", "The patient's whole name", "患者本人的姓名";
        NamePart, "name-part", "The patient's given or family name", "患者本人的姓或名";
        PatientSex, "patient-sex", "The patient's sex", "患者本人的性别";
        IdentityNumber, "identity-number", "The patient's identity number", "患者本人的证件号码";
        SourceNumber, "source-number", "The hospital's number of the patient", "患者的院内编号";
        OtherPerson, "other-person", "About a relative or staff", "家属或医务人员的信息";
    }
}

vocabulary! {
    /// What a row is on a doctor's page, and to a mapping.
    EntryType {
        Plain, "plain", "Doctors see a plain table", "向医生显示原始表格";
        Allergy, "allergy", "Allergies", "过敏记录";
        Diagnosis, "diagnosis", "Diagnoses", "诊断记录";
        Medication, "medication", "Drugs that are ordered or taken", "用药医嘱或用药记录";
        Result, "result", "Results of tests", "检验或检查结果";
        Procedure, "procedure", "Procedures", "手术与操作记录";
        Visit, "visit", "Visits", "就诊记录";
        Report, "report", "Reports or notes", "报告单或文书";
        Other, "other", "Other records, such as diets", "其他记录（如饮食医嘱）";
        Context, "context", "Orders, specimens or codes for other rows", "供引用的申请、标本或字典";
        Mixed, "mixed", "Several kinds, told apart by a code", "多种记录，按类别代码区分";
    }
}

vocabulary! {
    /// What a status code says about its row, and about the rows that belong to that.
    RowStatus {
        Valid, "valid", "Valid, and no more is known", "记录有效，无其他含义";
        Active, "active", "Applies now", "当前有效或执行中";
        Final, "final", "Final report", "正式报告";
        Preliminary, "preliminary", "Preliminary report", "初步报告";
        Corrected, "corrected", "Corrected", "已更正";
        Provisional, "provisional", "Suspected", "疑似";
        OnHold, "on-hold", "On hold", "已暂停";
        Stopped, "stopped", "Stopped", "已停止";
        Completed, "completed", "Completed", "已完成";
        Given, "given", "Given", "已给药";
        Inactive, "inactive", "No longer applies", "已不再适用";
        Planned, "planned", "Planned", "计划中";
        Pending, "pending", "Result pending", "结果未出";
        Refuted, "refuted", "Ruled out", "已排除";
        NotDone, "not-done", "Not done", "未执行";
        Cancelled, "cancelled", "Cancelled or voided", "已取消或作废";
        EnteredInError, "entered-in-error", "Entered in error", "录入错误";
    }
}

vocabulary! {
    /// What a code for a result, a flag or a skin test stands for.
    CodedOutcome {
        Positive, "positive", "Positive", "阳性";
        Negative, "negative", "Negative", "阴性";
        Normal, "normal", "Normal", "正常";
        Abnormal, "abnormal", "Abnormal", "异常";
        High, "high", "High", "偏高";
        Low, "low", "Low", "偏低";
        Critical, "critical", "Critical", "危急值";
    }
}

/// The meaning of one of a source's codes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged, expecting = "expected a status, a type of entry or an outcome")]
pub enum CodeMeaning {
    Status(RowStatus),
    Entry(EntryType),
    Outcome(CodedOutcome),
}

impl CodeMeaning {
    pub fn all() -> impl Iterator<Item = Self> {
        let statuses = RowStatus::ALL.iter().copied().map(Self::Status);
        let types = EntryType::ALL.iter().copied().filter(|it| *it != EntryType::Mixed);
        let outcomes = CodedOutcome::ALL.iter().copied().map(Self::Outcome);
        statuses.chain(types.map(Self::Entry)).chain(outcomes)
    }

    /// The word in a dictionary.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Status(status) => status.name(),
            Self::Entry(entry) => entry.name(),
            Self::Outcome(outcome) => outcome.name(),
        }
    }

    pub const fn title(self) -> Text {
        match self {
            Self::Status(status) => status.title(),
            Self::Entry(entry) => entry.title(),
            Self::Outcome(outcome) => outcome.title(),
        }
    }
}

impl VariableClass {
    /// Whether such data need more care than the rest, and must never lose their class.
    pub fn is_guarded(self) -> bool {
        matches!(self, VariableClass::Restricted | VariableClass::Genomics)
    }
}

/// Whether such values say who somebody is, and nothing about their health.
pub fn is_personal(kind: Kind) -> bool {
    kind != Kind::EventDate
        && matches!(kind.class(), Class::DirectIdentifier | Class::QuasiIdentifier)
}

/// Whether a text names HIV or a sexually transmitted disease, or a test or drug for one.
pub fn names_restricted_disease(text: &str) -> bool {
    let joined = text.to_lowercase().replace(char::is_whitespace, "");
    let mut words = text.split(|letter: char| !letter.is_ascii_alphabetic());
    WORDS.split_whitespace().any(|word| joined.contains(word))
        || words.any(|word| word == "AIDS" || ACRONYMS.contains(&&*word.to_lowercase()))
}

const WORDS: &str = "syphili gonorrh gonococc treponem immunodeficiencyvirus \
                     tegravir efavirenz nevirapine zidovudine abacavir \
                     依非韦伦 奈韦拉平 齐多夫定 阿巴卡韦 多替拉韦 \
                     艾滋 梅毒 淋病 淋球菌 尖锐湿疣 免疫缺陷病毒";

/// These count only as whole words. The last four are tests for syphilis.
const ACRONYMS: [&str; 6] = ["hiv", "hivab", "tppa", "tpha", "rpr", "vdrl"];
