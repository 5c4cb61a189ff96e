//! The sources of a run, with the formats and names under which they are released.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use medveil_deid_core::csv::dialect::Dialect;
use medveil_deid_core::job::Job;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::{FileReceipt, Receipt};
use medveil_deid_core::study::Study;
use medveil_intake::discovery::list;
use medveil_intake::error::DatasetError;
use medveil_intake::format::Format;
use medveil_intake::formats::documents;
use medveil_intake::inputs::{Scope, sheets};
use medveil_intake::layouts::names;
use medveil_intake::receipt_path::is_inside;
use medveil_intake::request::Request;
use medveil_intake::source::{Source, Sources};
use medveil_intake::source_error::read_error;
use medveil_intake::statements::Layouts;
use medveil_intake::{file_names, inputs as intake};
use medveil_study::study_record::StudyRecord;
use medveil_table::{IN_PARTS, ParquetDescription};

use crate::identity::notes;
use crate::records::text_names;

/// The sources of a new run.
pub(super) fn for_run(request: &Request<'_>, job: &Job<'_>) -> Result<Sources, DatasetError> {
    let Request { inputs, plan, study, settled, .. } = *request;
    if !settled.is_empty() {
        // These files are registered. An auditor expects each of them, under its name.
        let mut sources = intake::list(inputs, Scope::Exact)?.strict()?;
        for source in &mut sources.files {
            let format = settled.get(&source.name).and_then(|settled| settled.format);
            (source.format, source.in_folder) = (format.unwrap_or(source.format), false);
        }
        text_names::rename(&mut sources, plan, study)?;
        return Ok(sources);
    }
    let (recorded, delivered) =
        StudyRecord::open(request)?.map(|record| record.inputs()).unwrap_or_default();
    let layouts = Layouts::of_study(study).recalling(recorded, study);
    let mut sources = list(inputs, layouts, job.hints.delimiter, false)?;
    text_names::rename(&mut sources, plan, study)?;
    file_names::rename(&mut sources, plan, study, &|_| false)?;
    names::apply(&mut sources, plan, &delivered)?;
    sources.files.iter_mut().for_each(|source| sheets::keep_types(source, job));
    documents::rename(&mut sources)?;
    sources.files.iter_mut().for_each(|source| source.binds_as_registered = study.is_registered());
    Ok(sources)
}

/// The sources of a release that is checked. The receipt overrules recognition.
pub(super) fn for_receipt(
    receipt: &Receipt,
    inputs: &[PathBuf],
    plan: &Plan,
    study: &Study,
    as_stored: bool,
    job: &Job<'_>,
) -> Result<Sources, DatasetError> {
    let by_path = receipt.files.iter().map(|file| (file.path.as_str(), file));
    // Notes move into the folders of their patients only during the run.
    let unmoved = receipt.files.iter().map(|file| (notes::unmoved(file), file));
    let files: BTreeMap<&str, _> = unmoved.chain(by_path).collect();
    // A stated delimiter is that of every table that is named as a text.
    let mut texts = receipt.files.iter().filter(|file| file.path.to_lowercase().contains(".txt"));
    let delimiter = texts.find_map(|file| Some(Dialect::of_source(&file.format)?.delimiter));
    let mut sources = list(inputs, Layouts::of_receipt(receipt, study), delimiter, as_stored)?;
    if let ([source], [file]) = (&mut sources.files[..], &receipt.files[..])
        && (source.parquet.is_some() || source.is_joined)
        && is_inside(&file.path)
    {
        // A data frame has no file name, and a folder may have been renamed.
        source.rename(file.path.clone());
    }
    text_names::rename(&mut sources, plan, study)?;
    file_names::rename(&mut sources, plan, study, &|name| files.contains_key(name))?;
    names::apply(&mut sources, plan, &BTreeSet::new())?;
    documents::rename(&mut sources)?;
    for source in &mut sources.files {
        let Some(file) = files.get(source.name.as_str()) else { continue };
        *source = described(source.clone(), file);
        source.binds_as_registered = medveil_study::registered::is_bound(file);
        let zone = ParquetDescription::parse(&file.format).zone;
        if let Some((table, zone)) = source.parquet.as_mut().zip(zone) {
            *table = table.in_zone(zone).map_err(|error| read_error(&source.path, error))?;
        }
        // It was readable then, so a fault is reported.
        source.in_folder = false;
        // The receipt says how it was read, so its delimiter is no longer in question.
        source.ignored_delimiter = None;
        let Some(dialect) = Dialect::of_source(&file.format) else { continue };
        intake::quote_as_recorded(source, dialect.delimiter)
            .map_err(|error| read_error(&source.path, error))?;
        sheets::keep_types(source, &Job { hints: dialect.hints(), ..*job });
    }
    Ok(sources)
}

/// Whether a receipt's tables were read [as they are stored](crate::Source::as_stored). `None` if
/// it does not state that and has only CSV tables, whose descriptions do not say.
pub(super) fn read_as_stored(receipt: &Receipt, study: &Study) -> Option<bool> {
    let find =
        |format| receipt.files.iter().find(|it| Format::described(&it.format) == Some(format));
    match find(Format::Parquet) {
        Some(file) => Some(!ParquetDescription::parse(&file.format).by_value),
        None => study.reads_tables_as_stored().or(find(Format::Csv).is_none().then_some(false)),
    }
}

/// The source in the format of the receipt, where its content leaves a doubt.
pub(crate) fn described(source: Source, file: &FileReceipt) -> Source {
    let is_doubtful = |format: &Format| format.facts().is_doubtful;
    let described = Format::described(&file.format)
        .filter(|format| is_doubtful(format) && is_doubtful(&source.format));
    let in_parts = file.format == IN_PARTS;
    Source { format: described.unwrap_or(source.format), in_parts, ..source }
}
