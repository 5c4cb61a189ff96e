//! The text of a Word document (ECMA-376): headers, body, notes and footers.

use std::io::Cursor;

use roxmltree::Node;
use zip::ZipArchive;
use zip::result::ZipError;

use crate::error::{Budget, DocumentError};
use crate::xml::{self, child};
use crate::{Extracted, decode_markup};

pub(crate) fn extract(bytes: &[u8]) -> Result<Extracted, DocumentError> {
    if bytes.starts_with(b"\xd0\xcf\x11\xe0") {
        let is_encrypted = memchr::memmem::find(bytes, b"E\0n\0c\0r\0y\0p\0t\0e\0d\0P").is_some();
        let legacy = DocumentError::Unsupported("Word 97-2003 (save it as DOCX)");
        return Err(if is_encrypted { DocumentError::Encrypted } else { legacy });
    }
    let mut archive = ZipArchive::new(Cursor::new(bytes)).map_err(|_| DAMAGED)?;
    if archive.len() > MAX_PARTS {
        return Err(DocumentError::TooMany(MAX_PARTS, "parts"));
    }
    let mut parts = Vec::new();
    for index in 0..archive.len() {
        let part = archive.by_index_raw(index).map_err(|_| DAMAGED)?;
        parts.extend(rank(&String::from_utf8_lossy(part.name_raw())).map(|rank| (rank, index)));
    }
    if !parts.iter().any(|(rank, _)| PARTS[*rank] == "document") {
        return Err(DAMAGED);
    }
    parts.sort_unstable();
    let (mut budget, mut out) = (Budget::new("DOCX"), Extracted::default());
    for (_, index) in parts {
        let part = archive.by_index(index).map_err(|error| match error {
            ZipError::UnsupportedArchive(ZipError::PASSWORD_REQUIRED) => DocumentError::Encrypted,
            _ => DAMAGED,
        })?;
        let text = decode_markup(&budget.read(part)?, &|_| None).map_err(|_| DAMAGED)?;
        walk(xml::parse(&text)?.root_element(), &mut out);
        out.text.push('\n');
    }
    Ok(out)
}

/// The position of a part in the text; `None` for comments, properties and everything else.
fn rank(name: &str) -> Option<usize> {
    let stem = name.strip_prefix("word")?.strip_prefix(['/', '\\'])?.strip_suffix(".xml")?;
    PARTS.iter().position(|part| *part == stem.trim_end_matches(char::is_numeric))
}

fn walk(node: Node<'_, '_>, out: &mut Extracted) {
    let name = node.tag_name().name();
    match name {
        "del" | "moveFrom" | "pPr" | "rPr" | "rt" | "Fallback" => return,
        "r" if is_hidden(node) => return,
        "t" => out.text.push_str(node.text().unwrap_or_default()),
        "tab" | "ptab" => out.text.push('\t'),
        "br" | "cr" | "txbxContent" => out.text.push('\n'),
        "noBreakHyphen" => out.text.push('-'),
        "sym" => out.text.push(symbol(node).unwrap_or(char::REPLACEMENT_CHARACTER)),
        "checkBox" => {
            let state = child(node, "checked").or_else(|| child(node, "default"));
            out.text.push(if state.is_some_and(is_on) { '☒' } else { '☐' });
        }
        "pic" | "imagedata" | "chart" | "altChunk" | "ddList" => out.omitted += 1,
        _ => {}
    }
    let alignment = child(node, "rPr").and_then(|style| child(style, "vertAlign"));
    if alignment.and_then(|node| attribute(node, "val")) == Some("superscript") {
        out.superscript(child(node, "t").and_then(|text| text.text()).unwrap_or_default());
    }
    node.children().filter(Node::is_element).for_each(|child| walk(child, out));
    match name {
        "p" if out.text.ends_with('\t') && child(node, "r").is_none() => {}
        "p" | "tr" => out.text.push('\n'),
        "tc" => out.end_cell(),
        _ => {}
    }
}

fn is_hidden(run: Node<'_, '_>) -> bool {
    child(run, "rPr").and_then(|style| child(style, "vanish")).is_some_and(is_on)
}

fn is_on(flag: Node<'_, '_>) -> bool {
    !matches!(attribute(flag, "val"), Some("0" | "false" | "off"))
}

/// A character of the Symbol font, such as the µ of a dose.
fn symbol(node: Node<'_, '_>) -> Option<char> {
    let [_, code] = u16::from_str_radix(attribute(node, "char")?, 16).ok()?.to_be_bytes();
    pdf_encoding::SYMBOL.get(code).filter(|_| attribute(node, "font") == Some("Symbol"))
}

fn attribute<'a>(node: Node<'a, '_>, name: &str) -> Option<&'a str> {
    node.attributes().find(|attribute| attribute.name() == name).map(|found| found.value())
}

const PARTS: [&str; 5] = ["header", "document", "footnotes", "endnotes", "footer"];
const MAX_PARTS: usize = 10_000;
const DAMAGED: DocumentError = DocumentError::Damaged("DOCX");
