//! What a variable means to grants, consents and clinical views.
//!
//! An entry that has a set, even an empty one, has said all. Only a missing set is drafted.

use std::collections::BTreeSet;

use medveil_identifiers::kind::{Class, Kind};
use medveil_words::Text;
use serde::{Deserialize, Serialize};

use crate::model::Column;

/// A grant needs all classes of a variable, and all of its table. If neither has any, the variable
/// is unclassified, and needs every class.
pub type VariableClasses = BTreeSet<VariableClass>;

/// All that a variable is to credentials, mappings, referrals and the patient index.
pub type ClinicalRoles = BTreeSet<ClinicalRole>;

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

        Date, "date", "Date of the row's event", "本行事件的日期";
        Time, "time", "Time of day for the date before it", "前一日期对应的时刻";
        End, "end", "Date on which the event ended", "事件的结束日期";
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

impl VariableClass {
    /// Whether such data need more care than the rest, and must never lose their class.
    pub fn is_guarded(self) -> bool {
        matches!(self, VariableClass::Restricted | VariableClass::Genomics)
    }
}

impl Column {
    /// Whether it is confirmed with its classes, so that nothing about it is inferred any more.
    #[doc(hidden)]
    pub fn is_described(&self) -> bool {
        self.is_confirmed() && self.data_class.is_some()
    }

    /// Whether the entry itself has this clinical role.
    #[doc(hidden)]
    pub fn states(&self, role: ClinicalRole) -> bool {
        self.clinical_role.as_ref().is_some_and(|roles| roles.contains(&role))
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
