//! Reads facts from the parts of an Excel workbook that the library for cells does not provide:
//! sizes, hidden columns and merged cells.

use std::io::{BufRead, BufReader, Cursor, Read, Write as _};
use std::ops::Range;
use std::rc::Rc;

use medveil_errors::phrase;
use medveil_scratch::Content;
use memchr::memmem::Finder;
use quick_xml::events::{BytesStart, Event};
use quick_xml::reader::Reader;
use zip::write::SimpleFileOptions;
use zip::{ZipArchive, ZipWriter};

use crate::error::{Fault, SheetError};
use crate::grid::Merged;
use crate::hidden::{LEAST_WIDTH, is_hidden_tag};
use crate::limits::{CELL, check_cells, check_list};
use crate::quick::Texts;

/// The parts of a workbook.
pub(crate) struct Parts {
    zip: ZipArchive<BufReader<Content>>,
    /// The names of the sheets' parts, in the order of the sheets.
    sheets: Vec<String>,
    /// The shared texts of cells, once they have been read. The inner `None` means that they are
    /// written in an unusual way.
    texts: Option<Option<Rc<Texts>>>,
}

/// The limit for a part that is held in memory, in MB.
pub(crate) const HELD: u64 = 512;
/// The limit for a table of styles, in bytes.
const MOST_STYLES: u64 = 16 << 20;
/// The limit for the number of merged cells.
const MERGED: usize = 4 << 20;

impl Parts {
    /// Checks the sizes of the parts before any of them is read completely.
    pub(crate) fn open(file: Content) -> Result<Parts, SheetError> {
        let mut zip = ZipArchive::new(BufReader::new(file)).map_err(|_| damaged())?;
        let mut binary = false;
        for at in 0..zip.len() {
            let part = zip.by_index_raw(at).map_err(|_| damaged())?;
            let name = part.name().map_err(|_| damaged())?.to_ascii_lowercase();
            binary |= name.ends_with("workbook.bin");
            let cells = name.contains("worksheets/") || name.contains("media/");
            if !cells && part.size() > HELD << 20 {
                let texts = name.ends_with("sharedstrings.xml");
                let part = if texts { "the text" } else { "a part" };
                return Err(Fault::TooLarge { part, limit: HELD }.into());
            }
            drop(part);
            // The costs are what calamine allocates for a tag, roughly.
            if name.ends_with("/styles.xml") {
                let part = zip.by_index(at).map_err(|_| damaged())?;
                check_list(part, "the list of styles", MOST_STYLES >> 20, 512)?;
            } else if name.ends_with("sharedstrings.xml") {
                check_list(zip.by_index(at).map_err(|_| damaged())?, "the text", HELD, 16)?;
            } else if name == "content.xml" {
                check_cells(zip.by_index(at).map_err(|_| damaged())?)?;
            }
        }
        if binary {
            return Err(Fault::Kind(phrase!(
                "a binary Excel workbook (.xlsb)",
                "二进制 Excel 工作簿（.xlsb）",
            ))
            .into());
        }
        Ok(Parts { zip, sheets: Vec::new(), texts: None })
    }

    /// The hidden columns of a sheet.
    pub(crate) fn hidden(&mut self, sheet: usize) -> Result<Vec<Range<u32>>, SheetError> {
        if self.sheets.is_empty() {
            self.sheets = self.find_sheets()?;
        }
        let mut hidden = Vec::new();
        let Some(name) = self.sheets.get(sheet) else { return Ok(hidden) };
        let part = self.zip.by_name(name).map_err(|_| damaged())?;
        let mut xml = Reader::from_reader(BufReader::new(part).take(CELL << 20));
        each(&mut xml, "sheetData", |tag| {
            if tag.local_name().as_ref() == "col" && is_hidden_tag(tag, "width", LEAST_WIDTH) {
                let (from, to) = (number(tag, "min")?, number(tag, "max")?);
                hidden.push(from.checked_sub(1)?..to);
            }
            Some(())
        })?;
        if xml.get_ref().limit() == 0 {
            return Err(Fault::TooLarge { part: "the list of columns", limit: CELL }.into());
        }
        Ok(hidden)
    }

    /// The cells of a sheet that are merged over several rows. Its [columns](Parts::hidden) must
    /// have been read before.
    pub(crate) fn merged(&mut self, sheet: usize) -> Result<Vec<Merged>, SheetError> {
        let mut merged = Vec::new();
        let Some(name) = self.sheets.get(sheet) else { return Ok(merged) };
        // The merged cells follow all other cells, which are skipped as bytes.
        let part = self.zip.by_name(name).map_err(|_| damaged())?;
        let mut rest = BufReader::new(part);
        let Some(first) = after_opening_tag(&mut rest, "mergeCells")? else { return Ok(merged) };
        let mut xml = Reader::from_reader(first.chain(rest).take(HELD << 20));
        xml.config_mut().check_end_names = false;
        xml.config_mut().allow_unmatched_ends = true;
        each(&mut xml, "mergeCells", |tag| {
            if tag.local_name().as_ref() != "mergeCell" || merged.len() > MERGED {
                return Some(());
            }
            let range = attribute(tag, "ref")?;
            let (from, to) = range.split_once(':')?;
            let ((top, column), (bottom, _)) = (cell(from.as_bytes())?, cell(to.as_bytes())?);
            if bottom > top {
                merged.push(Merged { top, column, bottom });
            }
            Some(())
        })?;
        match merged.len() > MERGED {
            true => Err(Fault::Damaged(phrase!("too many merged cells", "合并单元格过多")).into()),
            false => Ok(merged),
        }
    }

    /// The part of a sheet. Its [columns](Parts::hidden) must have been read before.
    pub(crate) fn sheet(&mut self, sheet: usize) -> Option<impl Read> {
        self.zip.by_name(self.sheets.get(sheet)?).ok()
    }

    /// A part beside the folder of the sheets.
    fn part_beside(&mut self, sheet: usize, name: &str) -> Option<impl Read> {
        let home = self.sheets.get(sheet)?.split_once("worksheets/")?.0;
        self.zip.by_name(&format!("{home}{name}")).ok()
    }

    /// The shared texts that cells refer to.
    pub(crate) fn texts(&mut self, sheet: usize) -> Option<Rc<Texts>> {
        if self.texts.is_none() {
            let texts = match self.part_beside(sheet, "sharedStrings.xml") {
                Some(part) => Texts::read(part).ok(),
                None => Some(Texts::default()),
            };
            self.texts = Some(texts.map(Rc::new));
        }
        self.texts.clone().flatten()
    }

    /// Makes a workbook with the styles of this one. Each of its rows contains the number 1 in the
    /// next style. The library for cells then shows which styles are dates.
    pub(crate) fn specimen(&mut self, sheet: usize, styles: usize) -> Option<Vec<u8>> {
        let mut content = Vec::new();
        if let Some(part) = self.part_beside(sheet, "styles.xml") {
            part.take(MOST_STYLES).read_to_end(&mut content).ok()?;
        }
        let mut cells = String::from("<worksheet><sheetData>");
        for style in 0..styles {
            cells += &format!("<row><c s=\"{style}\"><v>1</v></c></row>");
        }
        cells += "</sheetData></worksheet>";
        let reference = |kind: &str, target: &str| {
            format!(
                "<Relationships><Relationship Id=\"r\" Type=\"/relationships/{kind}\" \
                 Target=\"{target}\"/></Relationships>"
            )
        };
        let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
        let book = "<workbook><sheets><sheet name=\"s\" r:id=\"r\"/></sheets></workbook>";
        for (name, content) in [
            ("_rels/.rels", reference("officeDocument", "xl/workbook.xml").as_bytes()),
            ("xl/workbook.xml", book.as_bytes()),
            ("xl/_rels/workbook.xml.rels", reference("worksheet", "worksheets/s.xml").as_bytes()),
            ("xl/worksheets/s.xml", cells.as_bytes()),
            ("xl/styles.xml", &content),
        ] {
            if !content.is_empty() {
                zip.start_file(name, SimpleFileOptions::default()).ok()?;
                zip.write_all(content).ok()?;
            }
        }
        Some(zip.finish().ok()?.into_inner())
    }

    /// Finds the parts of the sheets through the workbook's list and its references.
    fn find_sheets(&mut self) -> Result<Vec<String>, SheetError> {
        let folder = |path: &str| path.rfind('/').map_or(0, |end| end + 1);
        let mut book = String::new();
        self.references("_rels/.rels", |kind, _, target| {
            if kind.ends_with("/officeDocument") {
                book = target.trim_start_matches('/').to_owned();
            }
        })?;
        let (home, file) = book.split_at(folder(&book));
        let mut targets = Vec::new();
        self.references(&format!("{home}_rels/{file}.rels"), |_, id, target| {
            let path = match target.strip_prefix('/') {
                Some(path) => path.to_owned(),
                None => format!("{home}{target}"),
            };
            targets.push((id.to_owned(), path));
        })?;
        let mut sheets = Vec::new();
        let part = self.zip.by_name(&book).map_err(|_| damaged())?;
        each(&mut Reader::from_reader(BufReader::new(part)), "", |tag| {
            if tag.local_name().as_ref() == "sheet" {
                let id = attribute(tag, "id")?;
                sheets.push(targets.iter().find(|(target, _)| *target == id)?.1.clone());
            }
            Some(())
        })?;
        Ok(sheets)
    }

    fn references(
        &mut self,
        part: &str,
        mut found: impl FnMut(&str, &str, &str),
    ) -> Result<(), SheetError> {
        let part = self.zip.by_name(part).map_err(|_| damaged())?;
        each(&mut Reader::from_reader(BufReader::new(part)), "", |tag| {
            if tag.local_name().as_ref() == "Relationship" {
                found(&attribute(tag, "Type")?, &attribute(tag, "Id")?, &attribute(tag, "Target")?);
            }
            Some(())
        })
    }
}

pub(crate) fn damaged() -> SheetError {
    Fault::Damaged(phrase!("a part is missing or broken", "部分内容缺失或损坏")).into()
}

/// Calls `found` with each opening tag, until the one named `last`. A tag that `found` cannot read
/// is a fault of the workbook.
pub(crate) fn each(
    xml: &mut Reader<impl BufRead>,
    last: &str,
    mut found: impl FnMut(&BytesStart<'_>) -> Option<()>,
) -> Result<(), SheetError> {
    let mut buffer = Vec::new();
    loop {
        buffer.clear();
        match xml.read_event_into(&mut buffer) {
            Ok(Event::Start(tag)) if tag.local_name().as_ref() == last => return Ok(()),
            Ok(Event::Start(tag) | Event::Empty(tag)) => found(&tag).ok_or_else(damaged)?,
            Ok(Event::End(tag)) if tag.local_name().as_ref() == last => return Ok(()),
            Ok(Event::Eof) => return Ok(()),
            Ok(_) => {}
            Err(_) => return Err(damaged()),
        }
    }
}

/// The attribute with this name, with any prefix.
pub(crate) fn attribute(tag: &BytesStart<'_>, name: &str) -> Option<String> {
    let mut attributes = tag.attributes().flatten();
    let found = attributes.find(|attribute| attribute.key.local_name().as_ref() == name)?;
    quick_xml::escape::unescape(&found.value).ok().map(|text| text.into_owned())
}

fn number(tag: &BytesStart<'_>, name: &str) -> Option<u32> {
    attribute(tag, name)?.parse().ok()
}

/// `C7` as row and column from 0.
#[inline]
pub(crate) fn cell(name: &[u8]) -> Option<(u32, u32)> {
    let digits = name.iter().position(u8::is_ascii_digit)?;
    let (letters, digits) = name.split_at(digits);
    // No sheet has more columns or rows.
    if letters.len() > 3 || digits.len() > 7 {
        return None;
    }
    let column = letters.iter().try_fold(0, |column, letter| {
        letter
            .is_ascii_alphabetic()
            .then(|| column * 26 + u32::from(letter.to_ascii_uppercase() - b'A') + 1)
    })?;
    let row = digits.iter().try_fold(0, |row, digit| {
        digit.is_ascii_digit().then(|| row * 10 + u32::from(digit - b'0'))
    })?;
    Some((row.checked_sub(1)?, column.checked_sub(1)?))
}

/// The bytes that were read after the opening tag of an element; `None` if there is no such
/// element.
fn after_opening_tag(input: &mut impl Read, element: &str) -> Result<Option<Vec<u8>>, SheetError> {
    let finder = Finder::new(element);
    let mut buffer = vec![0; 1 << 16];
    let mut held = 0;
    loop {
        let read = input.read(&mut buffer[held..]).map_err(|_| damaged())?;
        if read == 0 {
            return Ok(None);
        }
        let filled = held + read;
        let opens = |at: &usize| {
            // Texts contain no `<`. A prefix may stand before the name.
            let before = buffer[..*at]
                .iter()
                .rev()
                .find(|byte| !byte.is_ascii_alphanumeric() && **byte != b':');
            before == Some(&b'<')
        };
        if let Some(at) = finder.find_iter(&buffer[..filled]).find(opens) {
            return Ok(Some(buffer[at + element.len()..filled].to_vec()));
        }
        held = (element.len() + PREFIX).min(filled);
        buffer.copy_within(filled - held..filled, 0);
    }
}

/// The number of bytes before the name of an element that are checked.
const PREFIX: usize = 32;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_element_is_found_wherever_it_lies() {
        for (text, rest) in [
            ("<a/><mergeCells count='1'><mergeCell/>", Some(" count='1'><mergeCell/>")),
            ("<x:mergeCells>", Some(">")),
            ("<t>mergeCells</t>", None),
            ("</mergeCells>", None),
        ] {
            for before in [0, 1, (1 << 16) - 8, (1 << 16) - 3, 1 << 17] {
                let text = " ".repeat(before) + text;
                let found = after_opening_tag(&mut text.as_bytes(), "mergeCells").unwrap();
                let found = found.map(|found| String::from_utf8(found).unwrap());
                assert!(match (&found, rest) {
                    (Some(found), Some(rest)) => rest.starts_with(found.as_str()),
                    (None, None) => true,
                    _ => false,
                });
            }
        }
    }

    #[test]
    fn names_of_cells_are_places() {
        assert_eq!((cell(b"A1"), cell(b"AB10")), (Some((0, 0)), Some((9, 27))));
        for name in ["A0", "7", "A", "É1", "", "A99999999", "AAAAAAAA1"] {
            assert_eq!(cell(name.as_bytes()), None);
        }
    }
}
