//! Proposes what the rows of a table are on a doctor's page.
//!
//! People accept proposals quickly, and a wrong one can harm a patient. So only results and their
//! reports are proposed, and only if no column is left that could void or qualify them. A drug's
//! name may be an order, an allergy or a skin test, and is always left to a person.

use medveil_schema::clinical::ClinicalRole::{
    self, Date, Flag, Frequency, ItemCode, ItemName, Organism, Range, RangeHigh, RangeLow,
    Reaction, Route, SkinTest, Specimen, Status, Unit, Value,
};
use medveil_schema::clinical::{EntryType, is_personal};
use medveil_schema::model::{Column, Table};

/// Whole headers, in lower case and without separators.
const HEADERS: [(ClinicalRole, &str); 10] = [
    (Status, "status resultstatus reportstatus orderstatus 状态 报告状态 结果状态 医嘱状态"),
    (Specimen, "specimen specimentype sampletype 标本 标本类型 样本类型"),
    (Flag, "abnormalflag abnormalindicator interpretation 异常标志 结果标志"),
    (
        RangeLow,
        "referencelow reflow refrangelower rangelow normallow lowerlimit 参考下限 参考值下限",
    ),
    (
        RangeHigh,
        "referencehigh refhigh refrangeupper rangehigh normalhigh upperlimit 参考上限 参考值上限",
    ),
    (Organism, "organism 细菌名称 检出菌"),
    (Route, "route 给药途径 用药途径"),
    (Frequency, "frequency 频次 用药频次"),
    (Reaction, "reaction 过敏反应"),
    (SkinTest, "skintest 皮试结果"),
];

pub(super) fn propose(tables: &mut [Table]) {
    for at in 0..tables.len() {
        if let Some(reports) = reports_of_results(&tables[at], tables) {
            tables[at].entries = Some(EntryType::Result);
            for report in reports {
                tables[report].entries = Some(EntryType::Report);
            }
        }
    }

    for table in tables.iter_mut().filter(|it| it.entries > Some(EntryType::Plain)) {
        for column in table.columns.iter_mut().filter(|it| !it.is_confirmed_by_person()) {
            if let Some(role) = role(column) {
                column.clinical_role = Some([role].into());
            }
        }
    }
}

/// If a table plainly has results, the positions of the tables with their reports.
fn reports_of_results(table: &Table, tables: &[Table]) -> Option<Vec<usize>> {
    let has = |role| table.columns.iter().any(|column| column.states(role));
    let is_open = table.entries.is_none() && is_understood(table);
    if !is_open || ![ItemName, Value, Unit].into_iter().all(has) {
        return None;
    }

    // A status may stand in any table that a key leads to.
    let keys = record_keys(table);
    let mut reports = Vec::new();
    for (at, other) in tables.iter().enumerate().filter(|(_, it)| it.file != table.file) {
        if record_keys(other).iter().any(|key| keys.contains(key)) {
            let is_report = other.entries.is_none_or(|it| it == EntryType::Report)
                && other.through.is_none()
                && record_keys(other).len() == 1
                && other.columns.iter().any(|column| role(column) == Some(Specimen));
            reports.push((is_report && is_understood(other)).then_some(at)?);
        }
    }
    (table.link().is_some() && reports.len() == table.through.iter().len()).then_some(reports)
}

/// Whether every column has a known part, and a person has yet to see them.
fn is_understood(table: &Table) -> bool {
    let parts = [ItemName, ItemCode, Value, Unit, Range, Date];
    table.columns.iter().filter(|column| !column.follows_host()).all(|column| {
        let is_key = column.key.is_some() && column.kind.is_some_and(is_personal);
        let has_part = role(column).is_some() || parts.iter().any(|it| column.states(*it));
        !column.is_confirmed() && (is_key || has_part || table.link() == Some(column))
    })
}

/// The keys of a table, except the patient's.
fn record_keys(table: &Table) -> Vec<&String> {
    let others = table.columns.iter().filter(|it| Some(&it.name) != table.patient.as_ref());
    others.filter_map(|column| column.key.as_ref()).collect()
}

fn role(column: &Column) -> Option<ClinicalRole> {
    let header = column.name.to_lowercase().replace(['_', ' ', '-'], "");
    let found = HEADERS.iter().find(|(_, names)| names.split(' ').any(|name| name == header));
    found.map(|(role, _)| *role)
}
