//! Drafts the roles by which a referral orders, masks and withholds the cells of a table.

use medveil_identifiers::kind::Kind;
use medveil_schema::clinical::ClinicalRole::*;
use medveil_schema::clinical::ClinicalRoles;
use medveil_schema::header::{Header, has_word};
use medveil_schema::model::{Table, table_name};

use super::classes::VISIT;
use super::{fitting, persons};

pub(super) fn roles(table: &Table) -> Vec<ClinicalRoles> {
    let name = table_name(&table.file);
    let (lists_allergies, lists_visits) = (has_word(name, ALLERGY), has_word(name, VISIT));
    let mut all = Vec::new();
    for column in &table.columns {
        let header = Header::plain(&column.name);
        let is_event = column.kind == Some(Kind::EventDate);
        let mut roles = fitting([
            (Allergy, lists_allergies || header.has(ALLERGY)),
            (VisitDate, is_event && (lists_visits || header.has(VISIT))),
            (Term, names_term(&column.name)),
            (Code, header.has("code 代码 编码")),
            (StandardCode, header.has("loinc atc icd snomed concept sourcevalue")),
            (Diagnosis, header.has(DIAGNOSIS)),
            (Test, header.has(TEST)),
            (Range, header.has(RANGE)),
            (Remark, header.has(REMARK)),
            (Time, header.has("time 时间")),
        ]);
        roles.extend(persons::for_referrals(column));
        all.push(roles);
    }
    all
}

/// Whether a header sounds like the name of a test, a drug or the like.
pub(super) fn names_term(header: &str) -> bool {
    has_word(header, NAME) || header.to_lowercase().ends_with("name")
}

pub(super) const NAME: &str = "item test name description display title analyte drug medication \
    allergen substance 项目 名称 药品 过敏原";
const ALLERGY: &str = "allerg intoleran adverse contraindic 过敏 不良反应 禁忌";
const DIAGNOSIS: &str = "diagnos dx icd 诊断";
const RANGE: &str = "reference range 参考 范围 正常值";
const REMARK: &str =
    "note notes remark comment reason indication history complaint 备注 原因 病史 既往 主诉";
const TEST: &str = "item test lab loinc 项目 检验";
