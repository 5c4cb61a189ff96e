//! Finds the files of an input that cannot be read.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use medveil_deid_core::detect::Options;
use medveil_deid_core::error::Trouble;
use medveil_deid_core::job::Job;
use medveil_dicom::Image;
use medveil_documents::DocumentError;
use medveil_errors::{Coded, Message, message};
use medveil_fhir::{FhirFileError, RecordFault};
use medveil_hl7::{Fault, FileError};
use medveil_schema::{Schema, Table};
use medveil_scratch::Content;

use super::gaps;
use super::names::is_needed;
use crate::dictionary_entries::series;
use crate::discovery;
use crate::error::{DatasetError, is_malformed};
use crate::format::Format;
use crate::formats::documents::has_hidden_text;
use crate::layouts::reading;
use crate::loss::{Loss, NameSource};
use crate::scanned::{Scanned, scan_checked};
use crate::source::data_files::ends_in;
use crate::source::{Source, Sources};
use crate::source_error::SourceError;
use crate::statements::Layouts;

/// Takes the losses that the listing has shown. `known` are the tables of the dictionary.
pub fn take_listed(sources: &mut Sources, known: &[Table]) -> Vec<Loss> {
    let mut losses = Vec::new();
    for file in std::mem::take(&mut sources.unreadable) {
        let cause = without_path(&file.error, &file.name);
        let names = if is_document(&file.name) {
            NameSource::Note
        } else if ends_in(Path::new(&file.name), &[crate::inputs::HEADLESS_IMAGE]) {
            NameSource::Image
        } else if is_genome(&file.error) {
            NameSource::Bulk
        } else {
            NameSource::Unknown
        };
        losses.push(Loss { file: file.name, bytes: file.size, cause, names });
    }

    // Many programs leave empty files. One is a loss if data were expected under its name.
    let tables: BTreeSet<String> = known.iter().map(|table| series(&table.file)).collect();
    let pattern = |name: &str| name.replace(char::is_numeric, "");
    let images = sources.files.iter().flat_map(|source| source.images());
    let images: BTreeSet<String> = images.map(|image| pattern(&image.name)).collect();
    let mut emptied = BTreeSet::new();
    for file in std::mem::take(&mut sources.empty) {
        let names = if images.contains(&pattern(&file)) {
            NameSource::Image
        } else if is_document(&file) {
            NameSource::Note
        } else if crate::source::holds_data(&file) && tables.contains(&series(&file)) {
            NameSource::Unknown
        } else {
            continue;
        };
        let cause = message!("input.empty", "the file is empty", "文件为空");
        emptied.insert(file.clone());
        losses.push(Loss { file, bytes: 0, cause, names });
    }
    sources.skipped.retain(|name| !emptied.contains(name));
    losses
}

/// Takes the file out of `sources` that has caused `error`, if the error is a fault of that file.
pub fn take_faulty(sources: &mut Sources, error: &DatasetError) -> Option<Loss> {
    let mut files = sources.files.iter().enumerate();
    let (at, cause) = files.find_map(|(at, source)| Some((at, fault(error, source)?)))?;
    Some(Loss::of_source(&sources.files.remove(at), cause))
}

/// The damaged images, and one loss for those without pixels.
pub fn in_images(images: &[Image], job: &Job<'_>) -> Result<Vec<Loss>, DatasetError> {
    let mut losses = Vec::new();
    let mut without_pixels = Vec::new();
    medveil_dicom::find_damaged(images, job, &mut |image, error| match error.fault {
        medveil_dicom::Fault::NoPixels => without_pixels.push(image.clone()),
        _ => losses.push(Loss::of_image(image, error.to_message())),
    })?;
    losses.extend(Loss::of_pixels(&without_pixels));
    Ok(losses)
}

/// The damaged and missing images of a dataset's `sources`, and what a PACS has left unfinished or
/// without a header in its `folder`.
///
/// # Errors
/// A file cannot be opened.
pub fn lost_images(
    folder: &Path,
    sources: &[Source],
    job: &Job<'_>,
) -> Result<Vec<Loss>, DatasetError> {
    let mut losses = Vec::new();
    for source in sources.iter().filter(|source| source.format == Format::Dicom) {
        losses.extend(in_images(source.images(), job)?);
        let mut found = crate::inputs::discover_plain(&[folder.to_owned()])?;
        losses.extend(gaps::take(&mut found)?);
        for file in found.skipped {
            if ends_in(Path::new(&file), &[crate::inputs::HEADLESS_IMAGE]) {
                let bytes = Content::open(folder.join(&file))
                    .and_then(|content| content.size())
                    .unwrap_or_default();
                let cause = medveil_dicom::Fault::NotDicom.to_message();
                losses.push(Loss { file, bytes, cause, names: NameSource::Image });
            }
        }
    }
    Ok(losses)
}

/// The damaged tables among a dataset's `sources`, if it can do without them: something else is
/// left, and its free text does not need their names. Otherwise there are none.
///
/// # Errors
/// The job is interrupted.
pub fn damaged_tables(
    sources: &[Source],
    dictionary: &Schema,
    job: &Job<'_>,
) -> Result<Vec<Loss>, DatasetError> {
    let layouts = Layouts::new(dictionary);
    let mut losses = Vec::new();
    for source in sources.iter().filter(|source| source.format.table().is_some()) {
        // A table with a stated layout is converted before it is registered.
        let mut source = Source { layout: layouts.layout(&source.name), ..source.clone() };
        if source.format == Format::Csv && !source.layout.is_empty() {
            source.as_stored = false;
            if reading::follow(&mut source).is_err() {
                continue;
            }
        }
        match scan_checked(&source, Options::default(), job) {
            Ok(_) => {}
            Err(error) if error.is_interrupt() => return Err(error),
            Err(error) => {
                losses.extend(fault(&error, &source).map(|cause| Loss::of_source(&source, cause)));
            }
        }
    }
    if losses.len() == sources.len() || losses.iter().any(|loss| is_needed(loss, dictionary)) {
        losses.clear();
    }
    Ok(losses)
}

/// The files that a scan has read, and those that it has left out.
#[derive(Debug)]
pub struct ScannedInputs {
    /// The files that were read.
    pub sources: Vec<Source>,
    /// The files that hold no data.
    pub skipped: Vec<String>,
    /// The files that cannot be read, or only in part.
    pub unreadable: Vec<Loss>,
}

/// Scans the files that a run would release, and lists the others.
///
/// # Errors
/// A fault of a file that is named itself, or the first fault if no file can be read.
pub fn scan_readable(
    inputs: &[PathBuf],
    dictionary: &Schema,
    options: Options,
    job: &Job<'_>,
) -> Result<(Vec<Scanned>, ScannedInputs), DatasetError> {
    let mut found = discovery::list(inputs, Layouts::new(dictionary), job.hints.delimiter, false)?;
    let mut unreadable = take_listed(&mut found, dictionary.tables());
    let mut first_error = None;
    unreadable.extend(gaps::take(&mut found)?);
    let mut files = Vec::new();
    let mut sources = Vec::new();
    for mut source in found.files {
        source.hidden.text = !source.reads_hidden_text() && has_hidden_text(&source);
        match scan_checked(&source, options, job) {
            Ok((scanned, damaged)) => {
                let is_lost = scanned.columns.is_empty() && damaged.len() >= source.images.len();
                unreadable.extend(damaged.iter().map(|(name, cause)| {
                    match source.images.binary_search_by(|image| image.name.cmp(name)) {
                        Ok(at) => Loss::of_image(&source.images[at], cause.clone()),
                        Err(_) => Loss::of_source(&source, cause.clone()),
                    }
                }));
                if let Some((file, reason)) = damaged.into_iter().next().filter(|_| is_lost) {
                    let error = DatasetError::Unusable { file, reason };
                    if !source.in_folder && source.images.is_empty() {
                        return Err(error);
                    }
                    first_error.get_or_insert(error);
                } else {
                    files.push(scanned);
                    sources.push(source);
                }
            }
            Err(error) => {
                let Some(cause) = fault(&error, &source) else { return Err(error) };
                unreadable.push(Loss::of_source(&source, cause));
                first_error.get_or_insert(error);
            }
        }
    }
    match first_error {
        Some(error) if files.is_empty() => Err(error),
        _ => Ok((files, ScannedInputs { sources, skipped: found.skipped, unreadable })),
    }
}

/// The cause, if `error` says that this file of a folder is malformed.
fn fault(error: &DatasetError, source: &Source) -> Option<Message> {
    let (file, cause) = malformed(error)?;
    (source.in_folder && file == source.path.to_string_lossy()).then(|| cause.to_message())
}

/// The file and its fault. Faults of the plan, questions to the user and failures of the machine
/// do not count.
pub fn malformed(error: &DatasetError) -> Option<(&str, &dyn Coded)> {
    match error {
        DatasetError::Table { file, error } => {
            let is_by_plan = matches!(error.trouble, Trouble::NothingReleased);
            (is_malformed(&error.trouble) && !is_by_plan).then_some((file, error))
        }
        DatasetError::File { file, error } if DocumentError::is_cause_of(error) => {
            Some((file, error))
        }
        DatasetError::Fhir { file, error } => match error {
            FhirFileError::Read(_)
            | FhirFileError::Write(_)
            | FhirFileError::Interrupted
            | FhirFileError::TooManyReferences { .. } => None,
            FhirFileError::Record { error, .. }
                if !matches!(error.reason, RecordFault::Malformed(_)) =>
            {
                None
            }
            _ => Some((file, error)),
        },
        DatasetError::Hl7 { file, error } => match error {
            FileError::Read(_) | FileError::Write(_) | FileError::Interrupted => None,
            FileError::Message { error, .. } if matches!(error.fault, Fault::Refused(_)) => None,
            _ => Some((file, error)),
        },
        _ => None,
    }
}

fn is_document(name: &str) -> bool {
    ends_in(Path::new(name), &["doc", "docm", "docx", "pdf", "rtf"])
}

fn is_genome(error: &SourceError) -> bool {
    matches!(error, SourceError::Later { format, .. } if crate::inputs::GENOMES.contains(format))
}

fn without_path(error: &SourceError, name: &str) -> Message {
    error.to_message().map(|text| {
        let split = |colon| text.split_once(&format!("{name}{colon}"));
        split(": ").or_else(|| split("：")).map_or(text, |(_, reason)| reason).to_owned()
    })
}
