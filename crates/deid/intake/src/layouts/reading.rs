//! Makes a source be read as its layout states.

use std::io::{self, Read};

use medveil_deid_core::csv::dialect::Dialect;
use medveil_deid_core::csv::encoding::{Encoding, TextReader, UTF8_MARK, replace_returns};
use medveil_errors::{Message, message};
use medveil_schema::{CellRange, StatedLayout};

use super::cut::{RowFate, cut};
use crate::format::Format;
use crate::formats::documents::may_hide_text;
use crate::inputs::{declared, quote_as_recorded};
use crate::packing::Packing;
use crate::source::{Source, Sources};
use crate::source_error::{SourceError, invalid, read_error};

impl Sources {
    /// The layout of the file with this name. It is noted for the receipt.
    pub(crate) fn layout_of(&mut self, file: &str) -> StatedLayout {
        let layout = self.layouts.layout(file);
        if !layout.is_empty() {
            self.stated.insert(file.to_owned(), layout.clone());
        }
        layout
    }
}

/// Gives each source its layout. A sheet has got its own when it was read.
pub(crate) fn apply(sources: &mut Sources) -> Result<(), SourceError> {
    let mut files = std::mem::take(&mut sources.files);
    for source in
        files.iter_mut().filter(|file| file.packing != Packing::Sheet && may_have_layout(file))
    {
        source.layout = sources.layout_of(&source.name);
        follow(source).map_err(|error| read_error(&source.path, error))?;
    }
    for document in files.iter_mut().filter(|source| may_hide_text(source)) {
        document.layout.hidden_text = sources.layout_of(&document.name).hidden_text;
    }
    sources.files = files;
    Ok(())
}

/// Whether a source is delimited text, or a plain text that may be.
pub(super) fn may_have_layout(source: &Source) -> bool {
    source.format == Format::Csv || source.format == Format::Text && source.container.is_none()
}

/// Refuses an encoding or a delimiter that no file can have.
pub(super) fn check(layout: &StatedLayout) -> Result<(), Message> {
    if layout.encoding.as_deref().is_some_and(|name| Encoding::from_label(name).is_none()) {
        return Err(message!(
            "schema.layout",
            "`encoding` takes a name such as `gb18030` or `windows-1252`",
            "`encoding` 的取值形如 `gb18030`、`windows-1252`"
        ));
    }
    if layout
        .delimiter
        .is_some_and(|delimiter| !delimiter.is_ascii() || "\"\r\n".contains(delimiter))
    {
        return Err(message!(
            "schema.layout",
            "`delimiter` takes one ASCII character, such as `;`, or `tab`",
            "`delimiter` 须为单个 ASCII 字符（如 `;`）或 `tab`"
        ));
    }
    Ok(())
}

/// Prepares the text of a source for its layout.
pub(crate) fn follow(source: &mut Source) -> io::Result<()> {
    if source.layout.is_empty() {
        return Ok(());
    }
    check(&source.layout).map_err(invalid)?;

    // Only a table has a layout.
    source.format = Format::Csv;
    if let Some(delimiter) = source.hints(declared::reading().0).delimiter {
        quote_as_recorded(source, delimiter)?;
    }
    source.layout.range.clone().map_or(Ok(()), |range| crop(source, &range))
}

/// Replaces the text of a source by that of a range, in the encoding of its release.
fn crop(source: &mut Source, range: &CellRange) -> io::Result<()> {
    const HEAD: usize = 1 << 20;
    let mut content = source.content()?;
    let mut head = Vec::new();
    let is_whole = content.by_ref().take(HEAD as u64).read_to_end(&mut head)? < HEAD;
    let hints = source.hints(declared::reading().0);
    let dialect = Dialect::detect(&head, is_whole, hints).map_err(invalid)?;

    let mut text = TextReader::new(content, head, dialect.encoding);
    let mut start = Vec::new();
    text.read_at_most(&mut start, HEAD)?;
    if dialect.around.returns {
        text.replace_returns();
        replace_returns(&mut start);
    }
    let text = start.strip_prefix(UTF8_MARK).unwrap_or(&start).chain(text);

    let fate = |row| match row {
        _ if range.rows.contains(&row) => RowFate::Copied,
        _ if row < range.rows.start => RowFate::Emptied,
        _ => RowFate::Removed,
    };
    let has_column = |at| u32::try_from(at).is_ok_and(|at| range.columns.contains(&at));
    let cut = cut(text, dialect.delimiter, fate, has_column)?;
    source.size = cut.text.size()?;
    source.hidden.outside = cut.values;
    source.text = Some(cut.text);
    source.before_quoting = None;
    source.encoding = Some(dialect.encoding.released());
    Ok(())
}
