//! Tables with an unusual delimiter, which would pass for notes or for a single column.

use medveil_errors::message;

use super::{head, quote_as_recorded};
use crate::error::DatasetError;
use crate::format::Format;
use crate::formats::texts;
use crate::source::{Source, Sources};
use crate::source_error::{SourceError, read_error};

/// Delimiters that exports use, and that are never detected.
const UNUSUAL: &[u8] = b"$^~!#";
/// The number of delimiters from which they are no longer the punctuation of a short note.
const LEAST_DELIMITERS: usize = 4;

/// Reads each plain text whose lines have the `stated` delimiter as a table, and marks the files
/// that seem to need another one.
pub fn follow_delimiter(sources: &mut Sources, stated: Option<u8>) -> Result<(), SourceError> {
    for source in &mut sources.files {
        let is_plain = source.container.is_none() && !source.is_converted;
        let is_stated = source.layout.delimiter.is_some() && stated.is_none();
        if !is_plain || is_stated || !matches!(source.format, Format::Text | Format::Csv) {
            continue;
        }
        // A file that cannot be opened is reported when it is read.
        let start = source.content().and_then(head).unwrap_or_default();
        let separates = |delimiter: &u8| texts::has_columns(&start, *delimiter);
        if let Some(delimiter) = stated.filter(separates) {
            if source.format == Format::Text && !source.is_declared {
                source.format = Format::Csv;
                quote_as_recorded(source, delimiter)
                    .map_err(|error| read_error(&source.path, error))?;
            }
        } else if let Some(delimiter) = UNUSUAL.iter().copied().find(separates)
            && start.iter().filter(|byte| **byte == delimiter).nth(LEAST_DELIMITERS - 1).is_some()
            && !texts::is_delimited(&start)
            && !(source.format == Format::Text && source.is_declared)
        {
            source.ignored_delimiter = Some(char::from(delimiter));
        }
    }
    Ok(())
}

/// Refuses a table that would be read as text, and so be emptied or only cleaned.
pub fn check_delimiter(source: &Source) -> Result<(), DatasetError> {
    let Some(delimiter) = source.ignored_delimiter else { return Ok(()) };
    let reason = message!(
        "table.delimiter",
        "looks like a table, but would be read as text; read it with --delimiter '{delimiter}' or \
         `medveil review INPUT --schema DICTIONARY --layout 'TABLE.delimiter={delimiter}'`, or as \
         a note with --format 'FILE=text'",
        "疑似表格，但会被当作文本读取；请用 --delimiter '{delimiter}' 或 `medveil review 输入 \
         --schema 源数据字典 --layout '表名.delimiter={delimiter}'` 读取；若确为文本，请加 \
         --format '文件=text'"
    );
    Err(DatasetError::Unusable { file: source.path.display().to_string(), reason })
}
