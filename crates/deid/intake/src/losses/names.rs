//! Text is cleaned of the names that the other files give. Without such a file, many names would
//! stay in the text, and no person can accept that.

use std::io::{BufRead, BufReader, Read};
use std::ops::ControlFlow;

use medveil_deid_core::csv::dialect::{Dialect, Hints};
use medveil_deid_core::csv::rows::first_rows;
use medveil_deid_core::detect::{Options, TableScanner};
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::{Class, Kind};
use medveil_errors::{Message, phrase};
use medveil_schema::meaning::RowUnit;
use medveil_schema::{Column, Schema, Table, ValueType};
use medveil_scratch::stored_path;
use memchr::memmem;

use crate::dictionary_entries::series;
use crate::error::DatasetError;
use crate::format::Format;
use crate::formats::cda;
use crate::loss::{Loss, NameSource};
use crate::request::{Released, Request};
use crate::source::{Source, Sources};

impl NameSource {
    pub(super) fn of(source: &Source) -> NameSource {
        match source.format {
            Format::Text if !cda::is_cda(source) => NameSource::Note,
            Format::Text | Format::Hl7 | Format::FhirJson => NameSource::Record,
            Format::Dicom => NameSource::Image,
            Format::Csv if columns_name_people(source) == Some(false) => NameSource::None,
            Format::FhirNdjson if resources_name_people(source) == Some(false) => NameSource::None,
            Format::Csv | Format::Parquet | Format::FhirNdjson => NameSource::Unknown,
        }
    }
}

/// Refuses a release with text, if the names of its patients are in a file that was not read.
pub fn require_names(
    request: &Request<'_>,
    dictionary: &Schema,
    all: &Sources,
    released: &Released,
    job: &Job<'_>,
) -> Result<(), DatasetError> {
    let sources = &all.files[..];
    let read = released.receipt.input_schema().unwrap_or_default();
    let texts = files_with_text(released, &read);
    let Some(first_text) = texts.first() else { return Ok(()) };

    // Tables and notes have no names of their own. A table of patients may supply them.
    let of_patients = read.tables().iter().filter(|table| lists_patients(table));
    let (emptied, filled): (Vec<&Table>, Vec<&Table>) =
        of_patients.partition(|table| is_empty(table, all, job));
    let has_patients = !filled.is_empty();
    let is_dependent = |source: &&Source| {
        let is_note = source.format == Format::Text && !cda::is_cda(source);
        (is_note || source.format.table().is_some()) && texts.binary_search(&&*source.name).is_ok()
    };
    let dependent = sources.iter().find(is_dependent).filter(|_| !has_patients);
    let dependent = dependent.map(|source| source.name.as_str());

    let mut reasons = Vec::new();
    for loss in &released.losses {
        let text = match loss.names {
            NameSource::None | NameSource::Unknown
                if let Some(table) = entry(dictionary, &loss.file) =>
            {
                table.columns.iter().any(is_personal).then_some(*first_text)
            }
            NameSource::None | NameSource::Note | NameSource::Bulk => None,
            NameSource::Part => part_names_people(loss, all, &read).then_some(*first_text),
            NameSource::Unknown => Some(*first_text),
            NameSource::Image if dependent.is_some() && has_sibling(loss, sources, released) => {
                None
            }
            NameSource::Record | NameSource::Image => dependent,
        };
        reasons.extend(text.map(|text| needed(&loss.file, text)));
    }

    // A header alone gives no names.
    if let Some(text) = dependent {
        reasons.extend(emptied.iter().map(|table| without_rows(&table.file, text)));
    }

    // An export that lacks its table of patients has lost it just the same.
    let is_export = request.inputs.iter().any(|input| stored_path(input).is_dir());
    if let Some(text) = dependent.filter(|_| is_export && reasons.is_empty()) {
        let confirmed = dictionary.tables().iter().filter(|table| table.confirmed_by.is_some());
        let mut missing = confirmed.filter(|table| lists_patients(table));
        let has_names = read.tables().iter().any(|table| table.columns.iter().any(is_name));
        if !has_names && let Some(table) = missing.next() {
            reasons.push(needed(&table.file, text));
        }
    }
    if reasons.is_empty() { Ok(()) } else { Err(DatasetError::refused_early(request, reasons)) }
}

/// Whether any plan may need the names in a lost table. A node loses it before it knows its plans.
pub(super) fn is_needed(loss: &Loss, dictionary: &Schema) -> bool {
    let file = match loss.file.rsplit_once('/') {
        Some((table, _)) if loss.names == NameSource::Part => table,
        _ => loss.file.as_str(),
    };
    let has_names = match entry(dictionary, file) {
        Some(table) => table.columns.iter().any(is_personal),
        None => loss.names != NameSource::None,
    };
    let mut columns = dictionary.tables().iter().flat_map(|table| &table.columns).peekable();

    // Without a dictionary, nothing says that there is no text.
    has_names && (columns.peek().is_none() || columns.any(is_kept_text))
}

/// The released files with cleaned text, sorted.
fn files_with_text<'a>(released: &'a Released, read: &Schema) -> Vec<&'a str> {
    let mut files = Vec::new();
    for file in &released.figures.files {
        // A file that is like another has no counts, so it may have any text that its rules clean.
        let rules = &file.detailed(&released.figures.files).rules;
        let mut cleaning = rules.iter().filter(|rule| rule.action == "clean-text");
        if cleaning.any(|rule| file.like.is_some() || rule.counts.kept + rule.counts.changed > 0)
            || read
                .table(&file.path)
                .is_some_and(|table| table.columns.iter().any(is_kept_narrative))
        {
            files.push(file.path.as_str());
        }
    }
    files.sort_unstable();
    files
}

fn needed(lost: &str, text: &str) -> Message {
    let lost = lost.replace(char::is_control, "?");
    phrase!(
        "{lost} was not read, so the names in it cannot be removed from the text of {text}; \
         repair or add that file, or release no free text",
        "{lost} 未能读取，无法据此去除 {text} 文本中的姓名；请修复或补齐该文件，或不发布自由文本"
    )
}

fn without_rows(table: &str, text: &str) -> Message {
    let table = table.replace(char::is_control, "?");
    phrase!(
        "{table} has no rows, so the patients' names cannot be removed from the text of {text}; \
         export that table again, or release no free text",
        "{table} 没有数据行，无法据此去除 {text} 文本中的患者姓名；请重新导出该表，或不发布自由文本"
    )
}

/// Whether a table has only its header. It may be one of which nothing leaves.
fn is_empty(table: &Table, sources: &Sources, job: &Job<'_>) -> bool {
    let mut all = sources.files.iter().chain(&sources.unlisted);
    let Some(source) = all.find(|source| source.name == table.file) else { return false };
    let mut lines = 0;
    let read = source.read_rows(&Job { progress: &|_| (), ..*job }, &mut |_| {
        lines += 1;
        if lines > 1 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    });
    read.is_ok() && lines <= 1
}

/// The confirmed entry of a lost table.
fn entry<'a>(dictionary: &'a Schema, file: &str) -> Option<&'a Table> {
    let name = series(file);
    let alike = || dictionary.tables().iter().find(|table| series(&table.file) == name);
    let is_confirmed = |table: &&Table| {
        !table.columns.is_empty() && table.columns.iter().all(|column| column.is_confirmed())
    };
    dictionary.table(file).or_else(alike).filter(is_confirmed)
}

fn lists_patients(table: &Table) -> bool {
    let has_row_each =
        table.row == Some(RowUnit::Patient) || table.link().is_some_and(|link| link.primary);
    has_row_each && !table.reference && table.columns.iter().any(is_name)
}

fn is_kept_text(column: &Column) -> bool {
    is_kept_narrative(column) || column.kind == Some(Kind::FreeText) && !column.remove
}

fn is_kept_narrative(column: &Column) -> bool {
    column.value_type == ValueType::Narrative && !column.remove
}

fn is_name(column: &Column) -> bool {
    column.kind == Some(Kind::PersonName)
}

/// Whether a column identifies a person in words or numbers that the other tables do not repeat.
fn is_personal(column: &Column) -> bool {
    column.kind.is_some_and(is_personal_kind)
}

fn is_personal_kind(kind: Kind) -> bool {
    kind.class() == Class::DirectIdentifier
        && kind.namespace() != Kind::PatientId.namespace()
        && !matches!(kind, Kind::DeviceId | Kind::Url)
}

/// Whether the table that lacks a part has names. One that was not read may have any.
fn part_names_people(loss: &Loss, sources: &Sources, read: &Schema) -> bool {
    let name = loss.file.rsplit_once('/').map(|(table, _)| table);
    let mut all = sources.files.iter().chain(&sources.unlisted);
    let source = all.find(|source| Some(source.input_name()) == name);
    let table = source.and_then(|source| read.table(&source.name));
    table.is_none_or(|table| table.columns.iter().any(is_personal))
}

/// Whether a readable image lies in the same folder.
fn has_sibling(loss: &Loss, sources: &[Source], released: &Released) -> bool {
    fn folder(name: &str) -> &str {
        name.rsplit_once('/').map_or("", |(folder, _)| folder)
    }
    let images = sources.iter().flat_map(|source| source.images());
    let mut siblings = images.filter(|image| folder(&image.name) == folder(&loss.file));
    siblings.any(|image| released.losses.iter().all(|other| other.file != image.name))
}

/// Judges the rows of a broken table that still fit its header. `None` if there are none.
fn columns_name_people(source: &Source) -> Option<bool> {
    const HEAD: usize = 1 << 20;
    let mut head = Vec::new();
    source.content().ok()?.take(HEAD as u64).read_to_end(&mut head).ok()?;
    let is_whole = head.len() < HEAD;
    let dialect = Dialect::detect(&head, is_whole, source.hints(Hints::default())).ok()?;
    let rows = first_rows(&head, &dialect, is_whole, 4096);
    let (header, body) = rows.split_first().filter(|(header, _)| header.width() > 1)?;

    let names: Vec<&str> = header.cells.iter().map(String::as_str).collect();
    let mut fitting = body.iter().filter(|row| row.cells.len() == names.len()).peekable();
    fitting.peek()?;
    let mut scanner = TableScanner::new(&names, Options::default());
    for row in fitting {
        scanner.row(&row.cells);
    }
    Some(scanner.finish().iter().any(|column| column.kind.is_some_and(is_personal_kind)))
}

/// Whether any line of an export is a person. `None` if the file cannot be read.
fn resources_name_people(source: &Source) -> Option<bool> {
    let marks =
        ["\"family\"", "\"given\"", "\"telecom\"", "\"birthDate\""].map(memmem::Finder::new);
    let mut input = BufReader::new(source.content().ok()?);
    let mut line = Vec::new();
    while input.by_ref().take(1 << 24).read_until(b'\n', &mut line).ok()? > 0 {
        if marks.iter().any(|mark| mark.find(&line).is_some()) {
            return Some(true);
        }
        line.clear();
    }
    Some(false)
}
