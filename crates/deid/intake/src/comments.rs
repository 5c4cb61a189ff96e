//! The text of a workbook that is in no cell: comments and text boxes.

use std::io::{self, BufRead, BufReader, Read as _};

use cfb::CompoundFile;
use medveil_documents::{DocumentError, MAX_SIZE};
use medveil_scratch::Content;
use zip::ZipArchive;

use super::office;

/// Where an `.xlsx` file keeps such text.
const XLSX_PARTS: [&str; 3] = ["xl/comments", "xl/threadedComments/", "xl/drawings/drawing"];

// The types of records in an `.xls` file (MS-XLS, 2.3).
const NOTE: u16 = 0x001c;
const CONTINUE: u16 = 0x003c;
const TEXT_OBJECT: u16 = 0x01b6;

/// Whether a workbook has such text, or that cannot be told.
pub fn may_exist(workbook: io::Result<Content>) -> bool {
    !workbook.and_then(read).is_ok_and(|text| text.is_empty())
}

/// The comments and text boxes of an `.xlsx`, `.xls` or `.ods` file.
pub(crate) fn read(workbook: Content) -> io::Result<String> {
    let mut file = BufReader::new(workbook);
    let is_zip = file.fill_buf()?.starts_with(b"PK");
    let text = if is_zip { read_zip(file)? } else { read_xls(file)? };
    Ok(text.trim().to_owned())
}

fn read_zip(file: BufReader<Content>) -> io::Result<String> {
    let (mut zip, mut xml) = (ZipArchive::new(file)?, String::new());
    for at in 0..zip.len() {
        let name = zip.by_index_raw(at)?.name_raw().to_vec();
        if name == b"content.xml" {
            copy_annotations(BufReader::new(zip.by_index(at)?), &mut xml)?;
        } else if XLSX_PARTS.iter().any(|start| name.starts_with(start.as_bytes())) {
            zip.by_index(at)?.take(MAX_SIZE as u64).read_to_string(&mut xml)?;
        }
        if xml.len() >= MAX_SIZE {
            return Err(DocumentError::TooLarge.into());
        }
    }
    Ok(office::text(&xml))
}

/// Copies the paragraphs of annotations and drawings, which OpenDocument keeps among the cells.
fn copy_annotations(mut content: impl BufRead, xml: &mut String) -> io::Result<()> {
    let (mut depth, mut piece) = (0_usize, Vec::new());
    while xml.len() < MAX_SIZE && content.read_until(b'<', &mut piece)? > 0 {
        let tag = piece.split(|byte| *byte == b'>').next().unwrap_or_default();
        let name = tag.strip_prefix(b"/").unwrap_or(tag);
        if name.starts_with(b"office:annotation") || name.starts_with(b"draw:") {
            match tag {
                [b'/', ..] => depth = depth.saturating_sub(1),
                [.., b'/'] => {}
                _ => depth += 1,
            }
        } else if depth > 0 && name.starts_with(b"text:") {
            xml.push_str(&String::from_utf8_lossy(&piece));
        }
        piece.clear();
    }
    Ok(())
}

fn read_xls(file: BufReader<Content>) -> io::Result<String> {
    let (mut container, mut stream) = (CompoundFile::open(file)?, Vec::new());
    let is_excel_95 = !container.is_stream("Workbook");
    let name = if is_excel_95 { "Book" } else { "Workbook" };
    container.open_stream(name)?.read_to_end(&mut stream)?;
    let (mut text, mut end) = (Vec::<u16>::new(), 0);
    for (kind, body) in records(&stream) {
        match (kind, body) {
            // Its notes are in a code page, so they are named without being read.
            (NOTE, _) if is_excel_95 => return Err(io::ErrorKind::Unsupported.into()),
            // It gives the length of a text, whose characters are in the records that follow.
            (TEXT_OBJECT, _) if body.len() >= 12 => {
                text.push(u16::from(b'\n'));
                end = text.len() + usize::from(u16::from_le_bytes([body[10], body[11]]));
            }
            (CONTINUE, [flags, characters @ ..]) if text.len() < end => {
                if flags & 1 == 0 {
                    text.extend(characters.iter().copied().map(u16::from));
                } else {
                    let (pairs, _) = characters.as_chunks::<2>();
                    text.extend(pairs.iter().copied().map(u16::from_le_bytes));
                }
            }
            _ => end = 0,
        }
    }
    Ok(String::from_utf16_lossy(&text))
}

/// The type and the body of each record.
fn records(mut stream: &[u8]) -> impl Iterator<Item = (u16, &[u8])> {
    std::iter::from_fn(move || {
        let (kind, rest) = stream.split_first_chunk::<2>()?;
        let (length, rest) = rest.split_first_chunk::<2>()?;
        let (body, rest) = rest.split_at_checked(usize::from(u16::from_le_bytes(*length)))?;
        stream = rest;
        Some((u16::from_le_bytes(*kind), body))
    })
}
