//! Tables with an unusual delimiter, which would pass for notes or for a single column.

use medveil_report::Warning;
use medveil_words::words;

use super::{head, quote_as_recorded};
use crate::formats::{Format, texts};
use crate::source::{Source, SourceError, Sources, read_error};

/// Delimiters that exports use, and that are never detected.
const UNUSUAL: &[u8] = b"$^~!#";

/// Reads each plain text whose lines have the `stated` delimiter as a table, and marks the files
/// that seem to need another one.
pub(crate) fn follow_delimiter(
    sources: &mut Sources,
    stated: Option<u8>,
) -> Result<(), SourceError> {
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
        } else if let Some(delimiter) = UNUSUAL.iter().copied().find(separates).map(char::from)
            && !texts::is_delimited(&start)
        {
            source.ignored_delimiter = Some(delimiter);
        }
    }
    Ok(())
}

/// Names a table that was read as text.
pub(crate) fn misread_table(source: &Source) -> Option<Warning> {
    let delimiter = source.ignored_delimiter?;
    let words = words!(
        "looks like a table, but was read as text, so it is emptied or only cleaned; read \
         it with --delimiter '{delimiter}'",
        "疑似表格，但被当作文本读取，因此会被清空或仅作文本清理；\
         请用 --delimiter '{delimiter}' 读取"
    );
    Some(Warning { code: "content-lost", words })
}
