//! The text of Rich Text Format 1.9, in the code page of each font.

use std::collections::BTreeMap;

use encoding_rs::{Encoding, UTF_8, UTF_16BE, WINDOWS_1252, X_USER_DEFINED};

use crate::colour::Colour;
use crate::draft::{Draft, Style};
use crate::error::{DocumentError, MAX_DEPTH};
use crate::symbols::{SymbolFont, field_symbol};

pub(crate) const MARK: &str = "{\\rtf";

/// Reads every RTF document in `bytes`. Text around them stays, as systems append addenda.
pub(crate) fn extract(bytes: &[u8], out: Draft) -> Result<Draft, DocumentError> {
    let find = |bytes: &[u8]| memchr::memmem::find(bytes, MARK.as_bytes());
    find(bytes).ok_or(DAMAGED)?;
    let is_utf8 = std::str::from_utf8(bytes).is_ok();
    let mut reader = Reader { rest: bytes, is_utf8, out, ..Reader::default() };
    while !reader.rest.is_empty() {
        let plain = reader.take(find(reader.rest).unwrap_or(reader.rest.len()))?;
        // After a surplus brace, the remaining escapes would pass as plain text.
        let plain = std::str::from_utf8(plain).ok().filter(|text| !text.contains('\\'));
        reader.out.text.push_str(plain.ok_or(DAMAGED)?.trim_matches(['}', '\0']));
        if !reader.rest.is_empty() {
            reader.document()?;
        }
    }
    Ok(reader.out)
}

/// An RTF document with only this text.
pub fn rtf_document(text: &str) -> String {
    let mut out = String::from(r"{\rtf1\ansi\uc1 ");
    for unit in text.encode_utf16() {
        match u8::try_from(unit) {
            Ok(b'\n') => out.push_str("\\par\n"),
            Ok(b'\t') => out.push_str(r"\tab "),
            Ok(byte @ (b'\\' | b'{' | b'}')) => out.extend(['\\', byte.into()]),
            Ok(byte @ b' '..=b'~') => out.push(byte.into()),
            _ => out += &format!("\\u{}?", unit.cast_signed()),
        }
    }
    out + "}"
}

#[derive(Default)]
struct Reader<'a> {
    rest: &'a [u8],
    /// Whether unescaped bytes are UTF-8, as in RTF from a database column.
    is_utf8: bool,
    group: Group,
    code_page: Option<&'static Encoding>,
    default_font: u16,
    fonts: BTreeMap<u16, &'static Encoding>,
    /// The fonts whose names are those of symbol fonts, or whose character set is.
    symbol_fonts: BTreeMap<u16, SymbolFont>,
    /// The name of a font, or the instruction of a field, while it is read.
    setting: String,
    field: Field,
    /// Bytes that are not decoded yet. A character may span several escapes.
    pending: Vec<u8>,
    pending_encoding: Option<&'static Encoding>,
    pending_style: Style,
    /// How many characters are still to be skipped as the substitute of a `\u`.
    substitutes: u16,
    is_in_table: bool,
    /// The table of colours, and the entry that is being read. `None` is the automatic colour.
    colours: Vec<Option<Colour>>,
    next_colour: Option<Colour>,
    /// Whether the cells of the latest row have a background.
    has_shaded_cells: bool,
    out: Draft,
}

/// The last field, which may stand for a symbol or a tick box.
#[derive(Default)]
struct Field {
    /// Whether the box is ticked, if the field says so, and otherwise by default.
    is_ticked: Option<bool>,
    is_ticked_by_default: bool,
    /// Whether its character was written, which its result would repeat.
    is_written: bool,
}

/// The skipped groups whose text is needed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Setting {
    Colour,
    FontName,
    Instruction,
}

/// The state that ends with a closing brace.
#[derive(Clone, Copy, Default)]
struct Group {
    /// Places in the table of colours; 0 is none.
    ink: u16,
    highlight: u16,
    shading: u16,
    paragraph_shading: u16,
    is_in_shape: bool,
    is_skipped: bool,
    is_hidden: bool,
    is_deleted: bool,
    is_raised: bool,
    /// Raised by a distance, and not as a superscript.
    is_moved_up: bool,
    is_struck: bool,
    setting: Option<Setting>,
    /// Whether it is a header, footnote or text box, which must not run into its neighbours.
    is_block: bool,
    font: Option<u16>,
    substitutes: Option<u16>,
}

impl<'a> Reader<'a> {
    fn document(&mut self) -> Result<(), DocumentError> {
        let mut outer = Vec::new();
        loop {
            match self.take(1)?[0] {
                b'{' if outer.len() == MAX_DEPTH => return Err(DocumentError::TOO_DEEP),
                b'{' => {
                    outer.push(self.group);
                    (self.group.is_block, self.substitutes) = (false, 0);
                }
                b'}' => {
                    self.substitutes = 0;
                    if self.group.is_block || outer.len() == 1 {
                        self.push(b"\n", UTF_8);
                    }
                    let inner = std::mem::replace(&mut self.group, outer.pop().ok_or(DAMAGED)?);
                    if inner.setting == Some(Setting::Instruction) && self.group.setting.is_none() {
                        self.end_instruction();
                    }
                    if outer.is_empty() {
                        self.flush();
                        return Ok(());
                    }
                }
                b'\\' => self.control()?,
                b'\r' | b'\n' => {}
                byte @ 0x80.. if self.is_utf8 => self.push(&[byte], UTF_8),
                byte => self.push(&[byte], self.encoding()),
            }
        }
    }

    fn control(&mut self) -> Result<(), DocumentError> {
        let word = self.take(self.rest.iter().take_while(|c| c.is_ascii_alphabetic()).count())?;
        if word.is_empty() {
            return self.symbol();
        }
        let sign = usize::from(matches!(self.rest, [b'-', b'0'..=b'9', ..]));
        let digits = self.rest[sign..].iter().take_while(|c| c.is_ascii_digit()).count();
        let number = String::from_utf8_lossy(self.take(sign + digits)?).parse::<i64>().ok();
        self.rest = self.rest.strip_prefix(b" ").unwrap_or(self.rest);
        if word == b"bin" {
            self.take(usize::try_from(number.unwrap_or(0)).map_err(|_| DAMAGED)?)?;
        }
        // Parameters are signed 16-bit numbers, and a flag without one is on.
        self.word(&String::from_utf8_lossy(word), number.unwrap_or(1) as u16);
        Ok(())
    }

    fn symbol(&mut self) -> Result<(), DocumentError> {
        match self.take(1)?[0] {
            b'\'' => {
                let byte = u8::from_str_radix(&String::from_utf8_lossy(self.take(2)?), 16);
                self.push(&[byte.map_err(|_| DAMAGED)?], self.encoding());
            }
            b'*' => {
                self.group.is_skipped |= !self.rest.starts_with(b"\\shpinst");
                self.group.setting = None;
            }
            b'~' => self.push(b" ", UTF_8),
            b'_' => self.push(b"-", UTF_8),
            b'\r' | b'\n' => self.push(b"\n", UTF_8),
            byte @ (b'\\' | b'{' | b'}') => self.push(&[byte], self.encoding()),
            _ => {}
        }
        Ok(())
    }

    fn word(&mut self, word: &str, number: u16) {
        self.colouring(word, number);
        if self.formatting(word, number) {
            return;
        }
        let group = &mut self.group;
        match word {
            "ansicpg" => self.code_page = codepage::to_encoding(number),
            "mac" => self.code_page = Some(encoding_rs::MACINTOSH),
            "deff" => self.default_font = number,
            "f" => group.font = Some(number),
            "fcharset" => self.fonts.extend(group.font.zip(charset(number))),
            "plain" => {
                (group.font, group.is_raised) = (None, false);
                (group.is_hidden, group.is_deleted) = (false, false);
            }
            "v" => group.is_hidden = number != 0,
            "deleted" => group.is_deleted = number != 0,
            "super" | "nosupersub" => group.is_raised = word == "super" && number != 0,
            "uc" => group.substitutes = Some(number),
            "u" => {
                self.substitutes = 0;
                self.push(&number.to_be_bytes(), UTF_16BE);
                self.substitutes = self.group.substitutes.unwrap_or(1);
            }
            "pict" | "objdata" => {
                self.out.omitted += 1;
                group.is_skipped = true;
            }
            "fonttbl" | "colortbl" | "stylesheet" | "info" | "revtbl" | "listtable" | "fldinst"
            | "annotation" | "atnauthor" | "atnid" | "sp" | "shprslt" | "nonesttables" | "xe"
            | "tc" | "template" => group.is_skipped = true,
            "header" | "headerl" | "headerr" | "headerf" | "footer" | "footerl" | "footerr"
            | "footerf" | "footnote" | "shptxt" => {
                group.is_block = true;
                self.push(b"\n", UTF_8);
            }
            _ => {
                if let Some(text) = special_character(word) {
                    self.push(text.as_bytes(), UTF_8);
                }
            }
        }
    }

    /// Applies the words for fonts, fields, styles and cells. Returns whether that is all of their
    /// effect.
    fn formatting(&mut self, word: &str, number: u16) -> bool {
        let group = &mut self.group;
        match word {
            "fonttbl" => (group.setting, self.setting) = (Some(Setting::FontName), String::new()),
            "fcharset" if number == 2 => {
                self.symbol_fonts.extend(group.font.map(|font| (font, SymbolFont::Other)));
            }
            "field" => (self.field, self.setting) = Default::default(),
            "fldinst" => group.setting = Some(Setting::Instruction),
            "fldrslt" => group.is_skipped |= self.field.is_written,
            "ffres" => self.field.is_ticked = (number < 2).then_some(number == 1),
            "ffdefres" => self.field.is_ticked_by_default = number == 1,
            "strike" | "striked" => group.is_struck = number != 0,
            "up" => group.is_moved_up = number != 0,
            "plain" => (group.is_struck, group.is_moved_up) = (false, false),
            "pard" | "intbl" if !group.is_skipped => self.is_in_table = word == "intbl",
            "cell" | "nestcell" | "row" | "nestrow" | "par" if !group.is_skipped => {
                self.flush();
                match word {
                    "cell" | "nestcell" => self.out.end_cell(),
                    _ => self.out.text.push('\n'),
                }
                if word != "par" || !self.is_in_table {
                    self.out.start_cell();
                }
                return true;
            }
            _ => {}
        }
        false
    }

    /// Applies the words for colours.
    fn colouring(&mut self, word: &str, number: u16) {
        let group = &mut self.group;
        match word {
            "colortbl" => (group.setting, self.colours) = (Some(Setting::Colour), Vec::new()),
            "cf" => group.ink = number,
            "highlight" => group.highlight = number,
            "cb" | "chcbpat" => group.shading = number,
            "cbpat" => group.paragraph_shading = number,
            "pard" => group.paragraph_shading = 0,
            "plain" => (group.ink, group.highlight, group.shading) = (0, 0, 0),
            "shptxt" => group.is_in_shape = true,
            "trowd" => self.has_shaded_cells = false,
            "clcbpat" | "clcbpatraw" | "trcbpat" => self.has_shaded_cells = true,
            _ => {
                if let Some(at) = ["red", "green", "blue"].iter().position(|name| *name == word) {
                    self.next_colour.get_or_insert(Colour::BLACK).0[at] = number as u8;
                }
            }
        }
    }

    /// The automatic colour adapts to shading, but not to a highlight.
    fn is_invisible(&self) -> bool {
        let Group { ink, highlight, shading, paragraph_shading, is_in_shape, .. } = self.group;
        let colour = |at: u16| *self.colours.get(usize::from(at)).filter(|_| at > 0)?;
        if let Some(highlight) = colour(highlight) {
            return colour(ink).unwrap_or(Colour::BLACK).blends_with(highlight);
        }
        let is_unknown = is_in_shape || self.is_in_table && self.has_shaded_cells;
        let page = (!is_unknown).then_some(Colour::WHITE);
        let paper = colour(shading).or(colour(paragraph_shading)).or(page);
        colour(ink).zip(paper).is_some_and(|(ink, paper)| ink.blends_with(paper))
    }

    fn add_to_setting(&mut self, setting: Setting, bytes: &[u8]) {
        if setting == Setting::Colour {
            if bytes == b";" && self.colours.len() < usize::from(u16::MAX) {
                self.colours.push(self.next_colour.take());
            }
        } else if setting == Setting::FontName && bytes == b";" {
            let font = SymbolFont::named(&std::mem::take(&mut self.setting));
            self.symbol_fonts.extend(self.group.font.zip(font));
        } else if self.setting.len() < MAX_SETTING {
            self.setting.extend(bytes.iter().map(|byte| char::from(*byte)));
        }
    }

    fn end_instruction(&mut self) {
        let is_ticked = self.field.is_ticked.unwrap_or(self.field.is_ticked_by_default);
        let tick =
            self.setting.contains("FORMCHECKBOX").then_some(if is_ticked { '☒' } else { '☐' });
        if let Some(symbol) = tick.or_else(|| field_symbol(&self.setting)) {
            self.push(symbol.to_string().as_bytes(), UTF_8);
            self.field.is_written = true;
        }
    }

    fn encoding(&self) -> &'static Encoding {
        let font = self.fonts.get(&self.group.font.unwrap_or(self.default_font));
        font.copied().or(self.code_page).unwrap_or(WINDOWS_1252)
    }

    fn push(&mut self, bytes: &[u8], encoding: &'static Encoding) {
        let Group { is_skipped, is_hidden, is_deleted, is_raised, .. } = self.group;
        if self.substitutes > 0 {
            self.substitutes -= 1;
        } else if let Some(setting) = self.group.setting {
            self.add_to_setting(setting, bytes);
        } else if !(is_skipped || is_deleted) {
            self.out.has_hidden |= is_hidden && !bytes.trim_ascii().is_empty();
            if is_hidden && !self.out.reads_hidden {
                return;
            }
            let font = self.symbol_fonts.get(&self.group.font.unwrap_or(self.default_font));
            let style = Style {
                font: font.copied().filter(|_| encoding != UTF_8),
                is_struck: self.group.is_struck && bytes != b"\n",
                is_invisible: self.is_invisible() && bytes != b"\n",
                is_raised: is_raised || self.group.is_moved_up,
            };
            if self.pending_encoding != Some(encoding) || self.pending_style != style {
                self.flush();
            }
            (self.pending_encoding, self.pending_style) = (Some(encoding), style);
            self.pending.extend_from_slice(bytes);
        }
    }

    fn flush(&mut self) {
        let Some(encoding) = self.pending_encoding.take() else { return };
        let bytes = std::mem::take(&mut self.pending);
        if self.pending_style.font.is_some() && encoding != UTF_16BE {
            let codes: String = bytes.iter().map(|byte| char::from(*byte)).collect();
            return self.out.write(&codes, self.pending_style);
        }
        if encoding == X_USER_DEFINED {
            let symbol = |byte: &u8| pdf_encoding::SYMBOL.get(*byte).unwrap_or(' ');
            return self.out.text.extend(bytes.iter().map(symbol));
        }
        // Word writes Chinese under a Western font. Ideographs are pairs of high bytes.
        let has_pair = bytes.windows(2).any(|pair| pair[0] >= 0x81 && pair[1] >= 0x80);
        let eastern = self.code_page.filter(|page| !page.is_single_byte());
        let eastern = eastern.filter(|_| has_pair && encoding == WINDOWS_1252);
        let (text, _) = eastern.unwrap_or(encoding).decode_without_bom_handling(&bytes);
        self.out.write(&text, self.pending_style);
    }

    fn take(&mut self, length: usize) -> Result<&'a [u8], DocumentError> {
        self.rest.split_off(..length).ok_or(DAMAGED)
    }
}

fn special_character(word: &str) -> Option<&'static str> {
    Some(match word {
        "par" | "line" | "row" | "sect" | "page" | "column" => "\n",
        "tab" | "cell" | "nestcell" => "\t",
        "emspace" | "enspace" | "qmspace" => " ",
        "emdash" => "—",
        "endash" => "–",
        "bullet" => "•",
        "lquote" => "‘",
        "rquote" => "’",
        "ldblquote" => "“",
        "rdblquote" => "”",
        _ => return None,
    })
}

/// The encoding of a `\fcharset`. The user-defined one stands for the Symbol font.
fn charset(number: u16) -> Option<&'static Encoding> {
    codepage::to_encoding(match number {
        0 => 1252,
        2 => return Some(X_USER_DEFINED),
        77 => 10000,
        128 => 932,
        129 => 949,
        134 => 936,
        136 => 950,
        161 => 1253,
        162 => 1254,
        163 => 1258,
        177 => 1255,
        178 => 1256,
        186 => 1257,
        204 => 1251,
        222 => 874,
        238 => 1250,
        _ => return None,
    })
}

const MAX_SETTING: usize = 200;
const DAMAGED: DocumentError = DocumentError::Damaged("RTF");
