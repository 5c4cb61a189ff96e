//! Opens a file of a release as a source.

use std::fs::File;
use std::path::Path;

use medveil_platform::paths;
use medveil_table::{ParquetDescription, ParquetPart, ParquetTable};

use crate::format::Format;
use crate::inputs as intake;
use crate::inputs::Scope;
use crate::source::Source;
use crate::source::data_files::names;
use crate::source_error::{SourceError, invalid, read_error};

/// A file of a release, byte for byte. `described` is its format in the receipt.
pub fn released(path: &Path, described: &str) -> Result<Source, SourceError> {
    let path = &*paths::literal(path);
    if ParquetDescription::parse(described).by_value {
        return released_by_value(path).map_err(|error| read_error(path, error));
    }
    let sources = match Format::described(described) {
        // Their content need not show the format, and their extension may be any.
        Some(format @ (Format::Text | Format::Hl7 | Format::FhirJson | Format::FhirNdjson)) => {
            intake::released(path, format)?
        }
        _ => intake::list(&[path.to_owned()], Scope::Exact)?.strict()?,
    };
    single(path, sources.files).map(crate::image_layout::in_receipt_order)
}

/// A file of a release, read in the format of its source.
pub fn released_like(path: &Path, source: &Source) -> Result<Source, SourceError> {
    let path = &*paths::literal(path);
    if source.parquet.is_some() || path.is_dir() {
        return released_by_value(path).map_err(|error| read_error(path, error));
    }
    let sources = match source.format {
        Format::Csv | Format::Parquet => {
            intake::list(&[path.to_owned()], Scope::Exact)?.strict()?
        }
        format => intake::released(path, format)?,
    };
    Ok(Source { format: source.format, ..single(path, sources.files)? })
}

/// A released Parquet table: one file, or a folder of parts.
fn released_by_value(path: &Path) -> std::io::Result<Source> {
    let files = match path.is_dir() {
        true => names(path)?.iter().map(|name| path.join(name)).collect(),
        false => vec![path.to_owned()],
    };
    let parts = files.into_iter().map(|file| ParquetPart::new(move || File::open(&file)));
    let table = ParquetTable::of_release(parts.collect())?;
    let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let source = Source::new(path.into(), name, Format::Parquet, table.check().map_err(invalid)?);
    Ok(Source { parquet: Some(table), ..source })
}

pub fn single(path: &Path, mut sources: Vec<Source>) -> Result<Source, SourceError> {
    match sources.len() {
        1 => Ok(sources.remove(0)),
        _ => {
            let tables = sources.iter().map(|source| source.path.display().to_string()).collect();
            Err(SourceError::Several { path: path.display().to_string(), tables })
        }
    }
}
