//! The data dictionary of the pooled tables.

use std::collections::BTreeSet;
use std::path::Path;

use medveil_errors::Message;
use medveil_schema::Schema;
use medveil_scratch::Storage;
use medveil_words::Text;

use super::ddl::{self, Column, Type};
use super::site::Site;
use crate::csv::CsvFile;
use crate::model::PERSON_ID;

/// Descriptions by the end of a column's name. The first that fits applies.
const DESCRIPTIONS: [(&str, Text); 23] = [
    (
        "person_source_value",
        Text::new("the pseudonym, the same in every delivery", "假名，各次交付中保持不变"),
    ),
    ("person_id", Text::new("the person; derived from the pseudonym", "患者序号，由假名推算得出")),
    (
        "gender_concept_id",
        Text::new("8507 male, 8532 female, 0 unknown", "8507 男，8532 女，0 未知"),
    ),
    (
        "year_of_birth",
        Text::new(
            "may be the mean of similar patients; 0 if unknown",
            "可能是相似患者的均值；未知为 0",
        ),
    ),
    ("provider_id", Text::new("the site that recorded the row", "记录该行的机构")),
    (
        "care_site_id",
        Text::new("the site; for a person, the first of them", "机构；患者表中为其第一个机构"),
    ),
    ("care_site_name", Text::new("the name or pseudonym of the site", "机构名称或假名")),
    (
        "visit_concept_id",
        Text::new(
            "9201 inpatient, 9202 outpatient, 9203 emergency",
            "9201 住院，9202 门诊，9203 急诊",
        ),
    ),
    ("type_concept_id", Text::new("the origin; 32817 is an EHR", "记录来源；32817 为电子病历")),
    (
        "operator_concept_id",
        Text::new(
            "4171756 <, 4171754 <=, 4172704 >, 4171755 >=",
            "4171756 <，4171754 <=，4172704 >，4171755 >=",
        ),
    ),
    (
        "unit_source_concept_id",
        Text::new("the concept that names the original unit", "以原始单位命名的概念"),
    ),
    (
        "source_concept_id",
        Text::new("the code's concept, which names its system", "编码对应的概念，由此可知编码体系"),
    ),
    (
        "_concept_id",
        Text::new("the standard concept; 0 without a vocabulary", "标准概念；没有词表时为 0"),
    ),
    (
        "unit_source_value",
        Text::new("the unit in UCUM, or else as it was written", "UCUM 单位；无法识别时保留原文"),
    ),
    (
        "value_source_value",
        Text::new("a text result, or one in its original unit", "文本结果，或原单位的结果"),
    ),
    (
        "_source_value",
        Text::new(
            "the standard code; `local` marks an unmapped one",
            "标准编码；未映射的编码以 `local` 标记",
        ),
    ),
    ("value_as_number", Text::new("the numeric result", "数值结果")),
    ("vocabulary_id", Text::new("the code system", "编码体系")),
    ("concept_code", Text::new("a code that the vocabulary lacks", "词表中没有的编码")),
    ("end_date", Text::new("the last day", "结束日期")),
    ("_date", Text::new("the day, or the first day", "日期或开始日期")),
    ("_id", Text::new("a key", "键")),
    ("", Text::new("as in OMOP CDM 5.4", "含义见 OMOP CDM 5.4")),
];

/// Describes each column that pooling fills, with the actions that the plans applied to it.
pub(super) fn write(path: &Path, sites: &[Site]) -> Result<(), Message> {
    let header = ["table", "column", "type", "description", "description_zh", "plan_action"];
    let sites =
        Vec::from_iter(sites.iter().filter_map(|site| Some((site, site.receipt.schema()?))));
    let mut file = CsvFile::create(path, &header, &Storage::Plain)?;
    for table in ddl::tables() {
        for Column { name, value_type, .. } in
            ddl::columns(table).iter().filter(|column| column.is_filled)
        {
            let described = DESCRIPTIONS.iter().find(|(end, ..)| name.ends_with(end));
            let (_, Text { en, zh }) = described.copied().unwrap_or_default();
            let value_type = match value_type {
                Type::Integer => "integer",
                Type::Float => "float",
                Type::Date | Type::Time => "date",
                Type::Text => "text",
            };
            file.write([table, name, value_type, en, zh, &actions(&sites, table, name)])?;
        }
    }
    file.finish()
}

/// The actions of the sites' plans on a column, or on the one that it is made from.
fn actions(sites: &[(&Site, Schema)], table: &str, column: &str) -> String {
    let (path, column) = (format!("{table}.csv"), column.replace("person_source_value", PERSON_ID));
    let action = |(site, schema): &(&Site, Schema)| {
        let model = schema.table(&path)?;
        let kind = model.columns[model.position(&column)?].kind;
        let rule = &site.plan.rules[site.plan.rule_in_table(&path, &column, kind)?];
        Some(rule.action.method().name)
    };
    Vec::from_iter(BTreeSet::from_iter(sites.iter().filter_map(action))).join(" ")
}
