//! The text of a Word document (ECMA-376): headers, body, notes and footers.

use std::collections::BTreeMap;
use std::io::Cursor;

use roxmltree::Node;
use zip::ZipArchive;
use zip::result::ZipError;

use crate::colour::Colour;
use crate::decode_markup;
use crate::draft::{Draft, Style};
use crate::error::{Budget, DocumentError};
use crate::symbols::{SymbolFont, field_symbol};
use crate::xml::{self, child};

pub(crate) fn extract(bytes: &[u8], out: Draft) -> Result<Draft, DocumentError> {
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
    let mut budget = Budget::new("DOCX");
    let mut reader = Reader { styles: BTreeMap::new(), out };
    for (rank, index) in parts {
        let part = archive.by_index(index).map_err(|error| match error {
            ZipError::UnsupportedArchive(ZipError::PASSWORD_REQUIRED) => DocumentError::Encrypted,
            _ => DAMAGED,
        })?;
        let text = decode_markup(&budget.read(part)?, &|_| None).map_err(|_| DAMAGED)?;
        let part = xml::parse(&text)?;
        if PARTS[rank] == "styles" {
            reader.read_styles(part.root_element());
        } else {
            reader.walk(part.root_element(), Format::default());
            reader.out.text.push('\n');
        }
    }
    Ok(reader.out)
}

/// The position of a part in the text; `None` for comments, properties and everything else.
fn rank(name: &str) -> Option<usize> {
    let stem = name.strip_prefix("word")?.strip_prefix(['/', '\\'])?.strip_suffix(".xml")?;
    PARTS.iter().position(|part| *part == stem.trim_end_matches(char::is_numeric))
}

struct Reader {
    /// Each named style with the one that it is based on.
    styles: BTreeMap<String, (Format, Option<String>)>,
    out: Draft,
}

/// The properties of runs that one level sets. `None` leaves a property to the level below.
#[derive(Clone, Copy, Default)]
struct Format {
    font: Option<Option<SymbolFont>>,
    is_hidden: Option<bool>,
    is_struck: Option<bool>,
    is_raised: Option<bool>,
    /// The inner `None` is Word's automatic colour.
    ink: Option<Option<Colour>>,
    highlight: Option<Option<Colour>>,
    /// The inner `None` is a background that is not known, such as that of a shape.
    paper: Option<Option<Colour>>,
}

impl Reader {
    fn read_styles(&mut self, root: Node<'_, '_>) {
        for style in root.children() {
            let Some(id) = attribute(style, "styleId") else { continue };
            let base = setting(style, "basedOn").map(str::to_owned);
            let mut format = Format::read(style).over(Format::shaded(style, "pPr"));
            // Which cells a table's style shades is not worked out.
            if attribute(style, "type") == Some("table")
                && style.descendants().any(|part| part.tag_name().name() == "shd")
            {
                format.paper = Some(None);
            }
            self.styles.insert(id.to_owned(), (format, base));
        }
    }

    fn named_style(&self, id: Option<&str>) -> Format {
        let first = id.and_then(|id| self.styles.get(id));
        let bases = std::iter::successors(first, |(_, base)| self.styles.get(base.as_ref()?));
        bases.take(MAX_BASES).fold(Format::default(), |format, (base, _)| format.over(*base))
    }

    fn table_style(&self, table: Node<'_, '_>) -> Format {
        let id = child(table, "tblPr").and_then(|properties| setting(properties, "tblStyle"));
        self.named_style(id).backdrop()
    }

    fn walk(&mut self, node: Node<'_, '_>, outer: Format) {
        let name = node.tag_name().name();
        let named =
            |group, key| self.named_style(child(node, group).and_then(|group| setting(group, key)));
        let format = match name {
            "p" => Format::shaded(node, "pPr").over(named("pPr", "pStyle")).over(outer.backdrop()),
            "tc" => Format::shaded(node, "tcPr").over(outer),
            "tbl" => Format::shaded(node, "tblPr").over(self.table_style(node)).over(outer),
            "txbxContent" => Format { paper: Some(None), ..outer },
            "document" if child(node, "background").is_some() => {
                let colour =
                    child(node, "background").and_then(|background| attribute(background, "color"));
                Format { paper: Some(colour.and_then(Colour::parse)), ..outer }
            }
            "r" => Format::read(node).over(named("rPr", "rStyle")).over(outer),
            _ => outer,
        };
        let (out, text) = (&mut self.out, node.text().unwrap_or_default());
        let style = format.style();
        let decoded = Style { font: None, ..style };
        match name {
            "del" | "moveFrom" | "pPr" | "rPr" | "rt" | "Fallback" => return,
            "r" if format.is_hidden == Some(true) => {
                out.has_hidden |= child(node, "t").is_some();
                if !out.reads_hidden {
                    return;
                }
            }
            "t" => out.write(text, style),
            "tab" | "ptab" => out.text.push('\t'),
            "br" | "cr" | "txbxContent" => out.text.push('\n'),
            "noBreakHyphen" => out.write("-", decoded),
            "sym" => {
                let symbol = symbol(node).unwrap_or(char::REPLACEMENT_CHARACTER);
                out.write(&symbol.to_string(), decoded);
            }
            "instrText" | "fldSimple"
                if let Some(symbol) = field_symbol(attribute(node, "instr").unwrap_or(text)) =>
            {
                return out.write(&symbol.to_string(), decoded);
            }
            "checkBox" => {
                let state = child(node, "checked").or_else(|| child(node, "default"));
                out.text.push(if state.is_some_and(is_on) { '☒' } else { '☐' });
            }
            "pic" | "imagedata" | "chart" | "altChunk" | "ddList" => out.omitted += 1,
            "tc" => out.start_cell(),
            _ => {}
        }
        node.children().filter(Node::is_element).for_each(|child| self.walk(child, format));
        match name {
            "p" if self.out.text.ends_with('\t') && child(node, "r").is_none() => {}
            "p" | "tr" => self.out.text.push('\n'),
            "tc" => self.out.end_cell(),
            "tbl" => self.out.end_table(),
            _ => {}
        }
    }
}

impl Format {
    /// The properties that a run or a style states.
    fn read(owner: Node<'_, '_>) -> Format {
        let Some(properties) = child(owner, "rPr") else { return Format::default() };
        let flag = |name| child(properties, name).map(is_on);
        let fonts = child(properties, "rFonts");
        let font = fonts.and_then(|fonts| attribute(fonts, "ascii").or(attribute(fonts, "hAnsi")));
        Format {
            font: font.map(SymbolFont::named),
            is_hidden: flag("vanish"),
            is_struck: flag("strike").max(flag("dstrike")),
            is_raised: setting(properties, "vertAlign").map(|align| align == "superscript"),
            ink: setting(properties, "color").map(Colour::parse),
            highlight: setting(properties, "highlight")
                .filter(|value| *value != "none")
                .map(Colour::parse),
            paper: Format::shaded(owner, "rPr").paper,
        }
    }

    /// The background that this group of an element's properties states.
    fn shaded(owner: Node<'_, '_>, group: &str) -> Format {
        let Some(shading) = child(owner, group).and_then(|group| child(group, "shd")) else {
            return Format::default();
        };
        let paper = match attribute(shading, "val") {
            Some("solid") => Some(attribute(shading, "color").and_then(Colour::parse)),
            Some("nil") => None,
            Some("clear") | None => attribute(shading, "fill").and_then(Colour::parse).map(Some),
            Some(_) => Some(None),
        };
        Format { paper, ..Format::default() }
    }

    /// All that a paragraph takes from what surrounds it.
    fn backdrop(self) -> Format {
        Format { paper: self.paper, ..Format::default() }
    }

    /// The automatic colour adapts to shading, but not to a highlight.
    fn is_invisible(self) -> bool {
        let (ink, paper) = match self.highlight {
            Some(highlight) => (self.ink.flatten().or(Some(Colour::BLACK)), highlight),
            None => (self.ink.flatten(), self.paper.unwrap_or(Some(Colour::WHITE))),
        };
        ink.zip(paper).is_some_and(|(ink, paper)| ink.blends_with(paper))
    }

    fn over(self, below: Format) -> Format {
        Format {
            font: self.font.or(below.font),
            is_hidden: self.is_hidden.or(below.is_hidden),
            is_struck: self.is_struck.or(below.is_struck),
            is_raised: self.is_raised.or(below.is_raised),
            ink: self.ink.or(below.ink),
            highlight: self.highlight.or(below.highlight),
            paper: self.paper.or(below.paper),
        }
    }

    fn style(self) -> Style {
        Style {
            font: self.font.flatten(),
            is_struck: self.is_struck == Some(true),
            is_invisible: self.is_invisible(),
            is_raised: self.is_raised == Some(true),
        }
    }
}

/// The character of a `sym` element.
fn symbol(node: Node<'_, '_>) -> Option<char> {
    let stored = u16::from_str_radix(attribute(node, "char")?, 16).ok()?;
    let ([page, code], font) = (stored.to_be_bytes(), attribute(node, "font")?);
    match SymbolFont::named(font) {
        Some(font) => Some(font.character(code)),
        None => char::from_u32(stored.into()).filter(|_| page != 0xf0),
    }
}

/// The value of a child such as `<w:basedOn w:val="Normal"/>`.
fn setting<'a>(node: Node<'a, '_>, name: &str) -> Option<&'a str> {
    attribute(child(node, name)?, "val")
}

fn is_on(flag: Node<'_, '_>) -> bool {
    !matches!(attribute(flag, "val"), Some("0" | "false" | "off"))
}

fn attribute<'a>(node: Node<'a, '_>, name: &str) -> Option<&'a str> {
    node.attributes().find(|attribute| attribute.name() == name).map(|found| found.value())
}

const PARTS: [&str; 6] = ["styles", "header", "document", "footnotes", "endnotes", "footer"];
const MAX_BASES: usize = 16;
const MAX_PARTS: usize = 10_000;
const DAMAGED: DocumentError = DocumentError::Damaged("DOCX");
