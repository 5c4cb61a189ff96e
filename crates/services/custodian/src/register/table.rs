//! Reads decisions from tables of any supported format.

use std::borrow::Cow;
use std::path::Path;

use medveil_deid_core::cell;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::input::headers;
use medveil_deid_core::input::value::DateFormat;
use medveil_deid_core::utility::Column;
use medveil_errors::message;
use medveil_run::{self as dataset, TableColumns};
use medveil_table::Job;

use super::{Defaults, Fields, Origin, RegisterError, Row, Sink, invalid};

/// The accepted headers of each column. The first three columns are required.
const HEADERS: [&[&str]; 12] = [
    &["patient", "patient_id", "患者编号"],
    &["decision", "决定"],
    &["date", "日期"],
    &["form", "表单版本"],
    &["digest", "摘要"],
    &["purpose", "用途"],
    &["study", "研究"],
    &["recipient", "接收方"],
    &["class", "数据类别"],
    &["commerce", "商业用途"],
    &["from", "起始日期"],
    &["until", "截止日期"],
];

pub(super) fn read(
    path: &Path,
    defaults: &Defaults,
    job: &Job<'_>,
    sink: Sink<'_>,
) -> Result<(), RegisterError> {
    let table = load(path, &HEADERS, job)?;
    let mut seen = Vec::new();
    // A misspelt `study` or `until` would widen every consent.
    for (number, finding) in (1_u32..).zip(&table.findings) {
        match HEADERS.iter().position(|names| is_one_of(&finding.name, names)) {
            Some(known) if !seen.contains(&known) => seen.push(known),
            None if finding.name.starts_with('_') => {}
            _ => {
                let known = HEADERS.map(|names| names[0]).join(", ");
                return Err(invalid(
                    path,
                    message!(
                        "consent.input",
                        "column {number} is unknown or repeated; expected {known}, or a name that \
                     starts with `_` to ignore it",
                        "第 {number} 列未知或重复；应为 {known}；以 `_` 开头的列会被忽略"
                    ),
                ));
            }
        }
    }
    let rows = column(path, &table, HEADERS[0])?.rows();
    column(path, &table, HEADERS[1])?;
    let dates = DateFormat::infer(&column(path, &table, HEADERS[2])?.labels, job.hints.dates);
    let columns = HEADERS.map(|names| column(path, &table, names).ok());
    for row in 0..rows {
        let cells =
            columns.map(|column| column.map(|column| text(column, row)).unwrap_or_default());
        if cells.iter().all(|cell| cell.is_empty()) {
            continue;
        }
        let [
            patient,
            decision,
            date,
            form,
            digest,
            purpose,
            study,
            recipient,
            class,
            commerce,
            from,
            until,
        ] = cells.each_ref().map(|cell| cell.trim());
        let fields = Fields {
            patient,
            decision,
            date,
            form,
            digest,
            purpose,
            study,
            recipient,
            class,
            commerce,
            from,
            until,
            dates,
        };
        let parsed = fields.parse(defaults);
        // Only a faulty row needs its date read a second time.
        let origin = match parsed {
            Row::Valid(..) => Origin { number: row + 1, ..Origin::default() },
            _ => fields.origin(row + 1),
        };
        sink(origin, parsed)?;
    }
    Ok(())
}

/// The ids in the `patient` column of a table, in normal form, one for each row.
///
/// # Errors
/// [`RegisterError`] if the table is unreadable or lacks the column.
pub fn patient_ids(path: &Path, job: &Job<'_>) -> Result<Vec<String>, RegisterError> {
    let table = load(path, &HEADERS[..1], job)?;
    let ids = column(path, &table, HEADERS[0])?;
    Ok((0..ids.rows()).map(|row| cell::identity(&text(ids, row)).into_owned()).collect())
}

fn load(path: &Path, headers: &[&[&str]], job: &Job<'_>) -> Result<TableColumns, RegisterError> {
    let wanted = |_: &str, findings: &[ColumnFinding]| {
        let names = findings.iter().map(|finding| finding.name.clone());
        names.filter(|name| headers.iter().any(|names| is_one_of(name, names))).collect()
    };
    if job.hints.header == Some(false) {
        let problem = message!(
            "consent.input",
            "this table needs a header; leave out `--no-header`",
            "该表必须有标题行；请去掉 `--no-header`"
        );
        return Err(invalid(path, problem));
    }
    let mut job = Job { ..*job };
    job.hints.header = Some(true);
    let mut tables = dataset::columns(&[path.to_owned()], &wanted, &job)?;
    tables.pop().filter(|_| tables.is_empty() && !path.is_dir()).ok_or_else(|| {
        invalid(path, message!("consent.input", "expected one table", "应为单个表格"))
    })
}

fn column<'a>(
    path: &Path,
    table: &'a TableColumns,
    names: &[&str],
) -> Result<&'a Column, RegisterError> {
    let found = table.columns.iter().find(|(name, _)| is_one_of(name, names));
    found.map(|(_, column)| column).ok_or_else(|| {
        let name = names[0];
        invalid(path, message!("consent.input", "missing column `{name}`", "缺少 `{name}` 列"))
    })
}

fn is_one_of(header: &str, names: &[&str]) -> bool {
    !header.starts_with('_') && headers::is_one_of(header, names)
}

fn text(column: &Column, row: usize) -> Cow<'_, str> {
    cell::text(column.cell(row))
}
