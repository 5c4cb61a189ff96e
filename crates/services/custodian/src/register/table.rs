//! Reads decisions from tables of any supported format.

use std::borrow::Cow;
use std::path::Path;

use medveil_deid_core::cell;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::input::headers;
use medveil_deid_core::input::value::DateFormat;
use medveil_deid_core::utility::Column;
use medveil_errors::message;
use medveil_run::{DatasetError, Discovery, Source, TableColumns};
use medveil_table::{Filter, Job};

use super::notes::Note;
use super::skipped::{IdPatterns, SkippedPart};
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

/// Passes the rows to `sink`, and returns everything else that the file has.
pub(super) fn read(
    path: &Path,
    defaults: &Defaults,
    job: &Job<'_>,
    sink: Sink<'_>,
) -> Result<Vec<SkippedPart>, RegisterError> {
    let job = &with_header(path, job)?;
    let (sources, mut skipped) = list(path)?.into_parts();
    let source = only_table(path, &sources)?;
    let table = load(source, |_| true, job)?;
    skipped.extend(source.skipped_rows(job)?);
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
    let patients = column(path, &table, HEADERS[0])?;
    column(path, &table, HEADERS[1])?;
    let dates = DateFormat::infer(&column(path, &table, HEADERS[2])?.labels, job.hints.dates);
    let columns = HEADERS.map(|names| column(path, &table, names).ok());
    let patterns = IdPatterns::new(&patients.labels, patients.rows());
    let note_columns =
        Vec::from_iter(table.columns.iter().filter(|(name, _)| name.starts_with('_')));
    for row in 0..patients.rows() {
        let cells =
            columns.map(|column| column.map(|column| text(column, row)).unwrap_or_default());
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
        let notes =
            note_columns.iter().map(|(column, cells)| Note { column, text: cells.cell(row) });
        let mut possible_refusals = Vec::new();
        for note in notes.filter(|note| !cell::text(note.text).trim().is_empty()) {
            let refusers = note.possible_refusers(&fields, &parsed, &patterns);
            possible_refusals.extend(refusers.into_iter().map(|patient| (patient, note)));
        }
        if possible_refusals.is_empty() && cells.iter().all(|cell| cell.is_empty()) {
            continue;
        }
        // Only a faulty row needs its date read a second time.
        let origin = match parsed {
            Row::Valid(..) => Origin { number: row + 1, ..Origin::default() },
            _ => fields.origin(row + 1),
        };
        let has_notes = !note_columns.is_empty();
        sink(Origin { has_notes, possible_refusals: &possible_refusals, ..origin }, parsed)?;
    }
    Ok(skipped.into_iter().map(|part| patterns.examine(part)).collect())
}

/// The ids in the `patient` column of a table, in normal form, one for each row.
///
/// # Errors
/// [`RegisterError`] if the table is unreadable or lacks the column.
pub fn patient_ids(path: &Path, job: &Job<'_>) -> Result<Vec<String>, RegisterError> {
    let (job, sources) = (with_header(path, job)?, list(path)?.report_skipped());
    let table = load(only_table(path, &sources)?, |name| is_one_of(name, HEADERS[0]), &job)?;
    let ids = column(path, &table, HEADERS[0])?;
    Ok((0..ids.rows()).map(|row| cell::identity(&text(ids, row)).into_owned()).collect())
}

fn list(path: &Path) -> Result<Discovery, DatasetError> {
    Ok(Discovery::new(&[path.to_owned()])?.retain(|source| source.format.table().is_some()))
}

fn only_table<'a>(path: &Path, sources: &'a [Source]) -> Result<&'a Source, RegisterError> {
    let problem = match sources {
        [table] if !path.is_dir() => return Ok(table),
        [] => message!("consent.input", "expected one table", "应为单个表格"),
        _ => {
            let tables = Vec::from_iter(sources.iter().map(|table| table.path.to_string_lossy()));
            let tables = tables.join(", ");
            message!(
                "consent.input",
                "expected one table; name each table of decisions in one command: {tables}",
                "应为单个表格；请在一条命令中逐一指定各张决定表：{tables}"
            )
        }
    };
    Err(invalid(path, problem))
}

fn load(
    source: &Source,
    is_wanted: fn(&str) -> bool,
    job: &Job<'_>,
) -> Result<TableColumns, DatasetError> {
    let wanted = |_: &str, findings: &[ColumnFinding]| {
        let names = findings.iter().map(|finding| finding.name.clone());
        let names = names.filter(|name| is_wanted(name));
        (names.collect(), Filter::default())
    };
    Ok(source.select(&wanted, job)?.0)
}

fn with_header<'a>(path: &Path, job: &Job<'a>) -> Result<Job<'a>, RegisterError> {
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
    Ok(job)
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
