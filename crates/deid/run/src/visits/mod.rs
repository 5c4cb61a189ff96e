//! Brings the visits of FHIR, HL7 v2, CDA and DICOM into the local recoding of a run.
//!
//! Their [flattened](medveil_study::flattened) rows are `observed` as further tables. The
//! `labels` that these get answer the formats while they write.

mod labels;
mod observed;

use medveil_deid_core::relabel::Fact;
use medveil_words::Text;

pub(crate) use self::labels::Labels;
pub(crate) use self::observed::Visits;

/// The name of a fact in reports, and that of its table.
fn name(fact: Fact) -> Text {
    match fact {
        Fact::Patient => Text::new("patients", "患者"),
        Fact::Date => Text::new("dates of events", "事件日期"),
        Fact::Discharge => Text::new("lengths of stay", "住院天数"),
        Fact::VisitType => Text::new("types of visits", "就诊类型"),
        Fact::Department => Text::new("departments of visits", "就诊科室"),
        Fact::Diagnosis => Text::new("diagnoses of visits", "诊断"),
        Fact::Procedure => Text::new("procedures of visits", "手术操作"),
        Fact::Reference => Text::new("references", "引用"),
        Fact::Echo => Text::new("details of visits", "就诊细节"),
        Fact::Drug => Text::new("drugs and doses", "药品及剂量"),
        Fact::Test => Text::new("tests and results", "检验项目及结果"),
        Fact::Event => Text::new("codes of other events", "其他事件的编码"),
        Fact::Text => Text::new("free text", "自由文本"),
    }
}
