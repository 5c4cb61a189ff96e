//! Streams through the parts of a workbook before calamine reads them. It holds whole cells, all
//! styles and all shared strings in memory, and expands the repeated cells of OpenDocument.

use std::io::{BufRead, BufReader, Read};

use quick_xml::events::Event;
use quick_xml::reader::Reader;

use crate::error::{Fault, Place, SheetError};
use crate::parts::{HELD, attribute, cell, damaged};

/// The limit for the XML of one cell, in MB. Excel allows 32,767 characters.
pub(crate) const CELL: u64 = 16;

/// Refuses a part of more than `megabytes`, or whose tags would take more than [`HELD`] at
/// `tag_cost` bytes each.
pub(crate) fn check_list(
    part: impl Read,
    name: &'static str,
    megabytes: u64,
    tag_cost: u64,
) -> Result<(), SheetError> {
    let mut part = BufReader::with_capacity(1 << 16, part);
    let (mut bytes, mut tags) = (0, 0);
    loop {
        let chunk = part.fill_buf().map_err(|_| damaged())?;
        let length = chunk.len();
        if length == 0 {
            return Ok(());
        }
        bytes += length as u64;
        tags += memchr::memchr_iter(b'<', chunk).count() as u64;
        part.consume(length);
        if bytes > megabytes << 20 || tags * tag_cost > HELD << 20 {
            return Err(Fault::TooLarge { part: name, limit: megabytes }.into());
        }
    }
}

/// Refuses a sheet with an oversized cell, or with repeated cells that expand beyond [`HELD`].
pub(crate) fn check_cells(part: impl Read) -> Result<(), SheetError> {
    let mut xml = Reader::from_reader(BufReader::new(part).take(CELL << 20));
    xml.config_mut().expand_empty_elements = true;
    xml.config_mut().check_end_names = false;
    let is_cell = |name: &str| matches!(name, "c" | "table-cell" | "covered-table-cell");
    let (mut buffer, mut place, mut in_cell) = (Vec::new(), None, false);
    let (mut rows, mut copies, mut expanded) = (1u64, 1u64, 0u64);
    loop {
        buffer.clear();
        if !in_cell {
            xml.get_mut().set_limit(CELL << 20);
        }
        let event = xml.read_event_into(&mut buffer);
        if xml.get_ref().limit() == 0 {
            let fault = Fault::TooLarge { part: "a cell", limit: CELL };
            return Err(SheetError { place: Place { sheet: None, cell: place }, fault });
        }
        let mut spaces = 0;
        let text = match event {
            Ok(Event::Start(tag)) => {
                let count = |name| attribute(&tag, name).and_then(|n| n.parse().ok()).unwrap_or(1);
                match tag.local_name().as_ref() {
                    "table-row" => rows = count("number-rows-repeated"),
                    "s" => spaces = count("c"),
                    name if is_cell(name) => {
                        in_cell = true;
                        place = attribute(&tag, "r").and_then(|name| cell(name.as_bytes()));
                        copies = rows.saturating_mul(count("number-columns-repeated"));
                    }
                    _ => {}
                }
                let has_value =
                    || ["value-type", "formula"].iter().any(|name| attribute(&tag, name).is_some());
                copies > 1 && has_value()
            }
            Ok(Event::End(tag)) if is_cell(tag.local_name().as_ref()) => {
                (in_cell, copies) = (false, 1);
                false
            }
            // Calamine names the fault of malformed XML.
            Ok(Event::Eof) | Err(_) => return Ok(()),
            Ok(Event::End(_)) => false,
            Ok(_) => copies > 1 && !buffer.trim_ascii().is_empty(),
        };
        let bytes = spaces.max(if text { buffer.len() as u64 } else { 0 });
        expanded = expanded.saturating_add(bytes.saturating_mul(copies));
        if expanded > HELD << 20 {
            return Err(Fault::TooLarge { part: "the repeated text", limit: HELD }.into());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_endless_cell_is_refused_by_name() {
        let sheet = b"<row><c r=\"B2\"><is><t>".chain(std::io::repeat(b'x'));
        let error = check_cells(sheet).unwrap_err().to_string();
        assert!(error.starts_with("cell B2: a cell of the workbook takes more than 16 MB"));
    }

    #[test]
    fn repeated_cells_count_only_if_they_have_content() {
        let sheet = |content: &str| {
            format!(
                "<t:table-row t:number-rows-repeated=\"1000000\"><t:table-cell \
                 t:number-columns-repeated=\"1000\">{content}</t:table-cell></t:table-row>"
            )
        };
        assert!(check_cells(sheet("").as_bytes()).is_ok());
        assert!(check_cells(sheet("<p>text</p>").as_bytes()).is_err());
        assert!(check_cells(&b"<t:table-cell><t:s t:c=\"2000000000\"/>"[..]).is_err());
    }

    #[test]
    fn a_list_is_limited_by_its_bytes_and_by_its_tags() {
        assert!(check_list(std::io::repeat(b' '), "styles", 1, 1).is_err());
        assert!(check_list("<xf/>".repeat(513).as_bytes(), "styles", 1, 1 << 20).is_err());
        assert!(check_list("<xf/>".repeat(512).as_bytes(), "styles", 1, 1 << 20).is_ok());
    }
}
