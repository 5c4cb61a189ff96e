//! Evidence against confirmed entries. It stops a release, unless the steward has overruled it.

use std::collections::BTreeSet;

use medveil_deid_core::extract::{Extract, Notice};
use medveil_report::{FileReport, Warning};
use medveil_schema::{Column, Schema, Table};
use medveil_words::{Words, words};

/// The file and header of a column, and evidence that continues its name. It has no values.
pub type DisputedColumn = (String, String, Words);

/// The most columns that one refusal names.
const MAX_NAMED: usize = 20;

/// What was found against confirmed entries while all rows were written.
pub fn in_written_rows(extract: &Extract) -> Vec<DisputedColumn> {
    let mut disputes = Vec::new();
    for table in extract.schema().tables() {
        for (header, notice, record) in extract.notices(&table.file) {
            let column = table.position(&header).map(|at| &table.columns[at]);
            if column.is_some_and(Column::is_confirmed_by_person)
                && let Some(evidence) = describe(table, notice, record)
            {
                disputes.push((table.file.clone(), header, evidence));
            }
        }
    }
    disputes
}

/// The reasons to stop: one for each disputed column that is not overruled, and what to do.
pub fn refusals(schema: &Schema, disputes: &[DisputedColumn]) -> Vec<Words> {
    let mut open = by_column(schema, disputes).filter(|(_, column, _)| !column.is_overruled());
    let mut reasons = Vec::new();
    for (table, column, Words { en, zh }) in open.by_ref().take(MAX_NAMED) {
        let name = table.qualify(&column.name).escape_debug().to_string();
        reasons.push(words!("{name} is confirmed, but {en}", "{name} 已确认，但{zh}"));
    }
    let more = open.count();
    if more > 0 {
        reasons.push(words!("further columns of this sort: {more}", "另有 {more} 列有类似问题"));
    }
    if !reasons.is_empty() {
        reasons.push(words!(
            "correct the source dictionary with `medveil review`: say what the column holds, \
             remove it, or have its cells cleaned (--set TABLE.COLUMN=screen); to release it as \
             it is, give a reason with --overrule",
            "请用 `medveil review` 更正源数据字典：说明该列的内容、删除该列，\
             或逐格清理（--set 表.列=screen）；若要原样发布，\
             请用 --overrule 写明不采纳核查意见的理由"
        ));
    }
    reasons
}

/// Puts each overruling on the record. Its evidence would guide an attack, and so stays with the
/// steward.
pub fn record_overrulings(
    schema: &Schema,
    disputes: &[DisputedColumn],
    reports: &mut [FileReport],
) {
    let mut warn = |table: &Table, code: &'static str, words: Words| {
        // In a run of very many files, similar ones share a report.
        let at = reports.iter().position(|report| report.path == table.file).unwrap_or(0);
        if let Some(report) = reports.get_mut(at) {
            report.warnings.push(Warning { code, words });
        }
    };
    for table in schema.tables() {
        for column in table.columns.iter().filter(|column| column.is_overruled()) {
            let name = column.name.escape_debug();
            let reason = column.overruled.as_deref().unwrap_or_default();
            let reason = reason.replace(char::is_control, " ");
            let words = words!(
                "{name}: the steward has overruled the check: {reason}",
                "{name}：数据管理员未采纳核查意见，理由：{reason}"
            );
            warn(table, Warning::OVERRULED, words);
        }
    }
    // All of it: a later export may bring evidence that the reason does not cover.
    for dispute in disputes {
        if let Some((table, column, Words { en, zh })) = resolve(schema, dispute)
            && column.is_overruled()
        {
            let name = column.name.escape_debug();
            let words = words!("{name} is released, but {en}", "{name} 已发布，但{zh}");
            warn(table, Warning::SUSPECT_CELLS, words);
        }
    }
}

/// The evidence of a notice that speaks against releasing a column as it is.
pub fn describe(table: &Table, notice: Notice, record: u64) -> Option<Words> {
    match notice {
        Notice::Contradiction(kind) => {
            let title = kind.title().zh;
            Some(words!(
                "has a value of the kind `{kind}`, first in record {record}",
                "含有“{title}”（首见于第 {record} 条记录）"
            ))
        }
        Notice::Copy(protected) => {
            let name = table.columns.get(protected)?.name.escape_debug();
            Some(words!(
                "repeats the protected column `{name}`, first in record {record}",
                "重复了受保护的列“{name}”（首见于第 {record} 条记录）"
            ))
        }
        _ => None,
    }
}

/// The first dispute about each column.
fn by_column<'a>(
    schema: &'a Schema,
    disputes: &'a [DisputedColumn],
) -> impl Iterator<Item = (&'a Table, &'a Column, &'a Words)> {
    let mut seen = BTreeSet::new();
    let firsts = disputes.iter().filter(move |&(file, header, _)| seen.insert((file, header)));
    firsts.filter_map(|dispute| resolve(schema, dispute))
}

fn resolve<'a>(
    schema: &'a Schema,
    (file, header, evidence): &'a DisputedColumn,
) -> Option<(&'a Table, &'a Column, &'a Words)> {
    let table = schema.table(file)?;
    Some((table, &table.columns[table.position(header)?], evidence))
}
