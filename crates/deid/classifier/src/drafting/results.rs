//! Drafts which columns have a row's test, result, unit and dates.

use medveil_identifiers::kind::Kind;
use medveil_schema::clinical::ClinicalRole::{Date, Death, End, ItemCode, ItemName, Unit, Value};
use medveil_schema::clinical::ClinicalRoles;
use medveil_schema::header::{compact, has_word};
use medveil_schema::model::Table;

use super::{by_column, fitting};

/// The headers under which the units of a numeric column may stand, the likeliest first.
pub fn unit_headers(header: &str) -> Vec<String> {
    let own = ["_unit", "_units", " unit", "unit", "单位", "_单位"];
    let mut headers = Vec::from(own.map(|end| format!("{header}{end}")));

    // Beside other columns, `unit` may be a ward and `单位` an employer.
    let lower = header.to_lowercase();
    if "value result 结果 数值 检验值".split(' ').any(|word| lower.contains(word)) {
        let shared = "unit units uom valueuom unit_source_value 单位";
        headers.extend(shared.split(' ').map(str::to_owned));
    }
    headers
}

/// Detection takes OMOP's column of results for an id, because its name ends in "number".
pub fn is_omop_result(header: &str, detected: Option<Kind>) -> bool {
    detected == Some(Kind::UniqueId) && header.eq_ignore_ascii_case("value_as_number")
}

/// Whether the length of a stay seems to follow from a column.
pub fn tells_stay_length(header: &str) -> bool {
    has_word(header, STAY)
}

/// A hospital signs these facts, so only whole headers count. Of each list, the first that a table
/// has is taken.
pub(super) fn for_credentials(table: &Table) -> Vec<ClinicalRoles> {
    let headers = Vec::from_iter(table.columns.iter().map(|column| compact(&column.name)));
    let first = |names: &str| {
        names.split(' ').find_map(|name| headers.iter().position(|header| header == name))
    };
    let positions = [
        (ItemName, first("item test testname 检验项目 项目名称 项目")),
        (ItemCode, first("loinc testcode 项目代码 项目编码 measurementsourcevalue")),
        (Value, first("value result 检验结果 结果值 结果 valueasnumber")),
        (Unit, first("unit units 单位 unitsourcevalue")),
        (Date, first("collecteddate recordeddate 采样时间 采样日期 诊断日期")),
    ];
    by_column(table, positions)
}

pub(super) fn for_mappings(table: &Table) -> Vec<ClinicalRoles> {
    let columns = &table.columns;
    let mut results =
        (0..columns.len()).filter(|at| columns[*at].kind == Some(Kind::LaboratoryValue));
    let (value, item) =
        results.find_map(|at| Some((at, table.position(columns[at].of.as_ref()?)?))).unzip();
    let named = |words| value.and(columns.iter().position(|column| has_word(&column.name, words)));
    let code = named("loinc code 代码 编码")
        .filter(|at| columns[*at].kind.is_none_or(|kind| kind == Kind::Measure));
    let unit = named("unit units uom 单位");
    let mut all =
        by_column(table, [(Value, value), (ItemName, item), (ItemCode, code), (Unit, unit)]);

    for (column, roles) in columns.iter().zip(&mut all) {
        if column.kind == Some(Kind::EventDate) {
            roles.extend(fitting([
                (Death, has_word(&column.name, "death dod 死亡")),
                (End, has_word(&column.name, "end stop discharge 出院 结束")),
            ]));
        }
    }
    all
}

const STAY: &str = "disch dsch dschrg stop end los stay staydays losdays lengthofstay hospitaldays \
    daysinhospital timeinhospital b15 b20 出院 住院天数";
