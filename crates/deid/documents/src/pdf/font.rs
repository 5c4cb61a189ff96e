//! The characters and widths of a font's glyphs (ISO 32000-1, 9.10).

use std::collections::BTreeMap;

use encoding_rs::{BIG5, EUC_KR, Encoding, GB18030, SHIFT_JIS, UTF_16BE};
use hayro_cmap::{BfString, CMap};
use hayro_syntax::object::{Array, Dict, Name, Object, Stream};
use pdf_encoding::{ForwardMap, MACROMAN, STANDARD, SYMBOL, WINANSI, ZDINGBAT};

use super::streams;
use crate::error::{Budget, DocumentError};
use crate::symbols::SymbolFont;

pub(super) struct Font {
    codes: Codes,
    to_unicode: Option<CMap>,
    symbols: Option<SymbolFont>,
    /// The last code and the width of each range, by its first code.
    widths: BTreeMap<u32, (u32, f64)>,
    default_width: Option<f64>,
    /// The size of a unit of width, in ems.
    unit: f64,
}

enum Codes {
    /// One byte each: a base encoding, and the differences from it.
    Simple(&'static ForwardMap, BTreeMap<u8, Option<String>>),
    /// Two bytes each, which only `to_unicode` explains.
    Identity,
    /// A predefined character map that equals a text encoding.
    Encoded(&'static Encoding),
}

impl Font {
    pub(super) fn read(dict: &Dict<'_>, budget: &mut Budget) -> Result<Font, DocumentError> {
        let map = dict.get::<Stream<'_>>("ToUnicode").map(|map| streams::decode(&map, budget));
        let to_unicode = map.transpose()?.and_then(|map| CMap::parse(&map, |_| None));
        let descendant = array(dict, "DescendantFonts").iter::<Dict<'_>>().next();
        let (codes, widths, default_width) = if let Some(descendant) = descendant {
            let codes = predefined(&name(dict, "Encoding")).map_or(Codes::Identity, Codes::Encoded);
            (codes, composite_widths(&descendant, budget)?, descendant.get("DW").or(Some(1000.0)))
        } else {
            let codes = dict.get::<u32>("FirstChar").unwrap_or(0)..256;
            let widths = codes.zip(array(dict, "Widths").iter::<f64>());
            let fixed = name(dict, "BaseFont").starts_with("Courier").then_some(600.0);
            (simple_codes(dict), widths.map(|(code, width)| (code, (code, width))).collect(), fixed)
        };
        budget.spend(4096)?;
        let unit = array(dict, "FontMatrix").iter::<f64>().next().unwrap_or(0.001);
        let symbols = SymbolFont::named(&name(dict, "BaseFont"));
        Ok(Font { codes, to_unicode, symbols, widths, default_width, unit })
    }

    /// Calls `show` with the text of each glyph and its width in ems.
    pub(super) fn decode(
        &self,
        bytes: &[u8],
        mut show: impl FnMut(&str, f64) -> Result<(), DocumentError>,
    ) -> Result<(), DocumentError> {
        if let Codes::Encoded(encoding) = self.codes {
            let (text, _) = encoding.decode_without_bom_handling(bytes);
            let width = |c: char| if c.is_ascii() { estimated_width(c) } else { 1.0 };
            return text.chars().try_for_each(|c| show(c.encode_utf8(&mut [0; 4]), width(c)));
        }
        for bytes in bytes.chunks(if matches!(self.codes, Codes::Identity) { 2 } else { 1 }) {
            let code = bytes.iter().fold(0, |code, byte| code << 8 | u32::from(*byte));
            let mapped = self.to_unicode.as_ref().and_then(|map| map.lookup_bf_string(code));
            let text = match (mapped, &self.codes) {
                (Some(BfString::Char(c)), _) => Some(match self.symbols {
                    Some(font)
                        if c.is_ascii_alphabetic() || ('\u{f000}'..='\u{f0ff}').contains(&c) =>
                    {
                        font.decode(&c.to_string())
                    }
                    _ => c.into(),
                }),
                (Some(BfString::String(text)), _) => Some(text),
                (None, Codes::Simple(base, differences)) => (differences.get(&bytes[0]).cloned())
                    .unwrap_or_else(|| {
                        let symbol = self.symbols.map(|font| font.character(bytes[0]));
                        symbol.or_else(|| base.get(bytes[0])).map(String::from)
                    }),
                (None, _) => None,
            };
            let text = text.as_deref().unwrap_or("\u{fffd}");
            let range = self.widths.range(..=code).next_back().map(|(_, range)| *range);
            let width = range.filter(|(last, _)| code <= *last).map(|(_, width)| width);
            let width = width.or(self.default_width).map(|width| width * self.unit);
            show(text, width.unwrap_or_else(|| text.chars().map(estimated_width).sum()))?;
        }
        Ok(())
    }
}

/// The standard fonts come without widths. These lie between those of Times and Helvetica.
fn estimated_width(c: char) -> f64 {
    match c {
        ' ' | 'i' | 'j' | 'l' | 't' | 'f' | 'I' | '.' | ',' | ':' | ';' | '/' | '\'' => 0.26,
        'r' | '-' | '(' | ')' => 0.33,
        'm' | 'M' | 'W' | '%' | '@' => 0.85,
        'w' | 'A'..='Z' => 0.67,
        _ => 0.5,
    }
}

fn simple_codes(font: &Dict<'_>) -> Codes {
    let encoding = font.get::<Dict<'_>>("Encoding").unwrap_or_default();
    let base = name(font, "Encoding") + &name(&encoding, "BaseEncoding");
    let base = match (&*base, &*name(font, "BaseFont")) {
        (_, "Symbol") => &SYMBOL,
        (_, "ZapfDingbats") => &ZDINGBAT,
        ("WinAnsiEncoding", _) => &WINANSI,
        ("MacRomanEncoding", _) => &MACROMAN,
        _ => &STANDARD,
    };
    let (mut differences, mut code) = (BTreeMap::new(), 0);
    for entry in array(&encoding, "Differences").iter::<Object<'_>>().take(512) {
        if let Object::Name(glyph) = entry {
            differences.insert(code, glyph_text(glyph.as_str()));
            code = u8::wrapping_add(code, 1);
        } else {
            code = entry.into_u8().unwrap_or(0);
        }
    }
    Codes::Simple(base, differences)
}

/// Reads a glyph name such as `eacute`, `uni5F20` or `f_i.alt`.
fn glyph_text(name: &str) -> Option<String> {
    let part = |part: &str| {
        pdf_encoding::glyphname_to_unicode(part).map(str::to_owned).or_else(|| {
            let code = u32::from_str_radix(part.strip_prefix("uni")?, 16).ok()?;
            char::from_u32(code).map(String::from)
        })
    };
    name.split('.').next()?.split('_').map(part).collect()
}

fn predefined(name: &str) -> Option<&'static Encoding> {
    let marks = ["UCS2", "UTF16", "GB", "B5", "RKSJ", "KSC"];
    let encodings = [UTF_16BE, UTF_16BE, GB18030, BIG5, SHIFT_JIS, EUC_KR];
    marks.iter().position(|mark| name.contains(mark)).map(|at| encodings[at])
}

fn composite_widths(
    font: &Dict<'_>,
    budget: &mut Budget,
) -> Result<BTreeMap<u32, (u32, f64)>, DocumentError> {
    let (mut widths, mut entries) = (BTreeMap::new(), array(font, "W").iter::<Object<'_>>());
    while let Some(first) = entries.next().and_then(Object::into_u16).map(u32::from) {
        budget.spend(32)?;
        match entries.next() {
            Some(Object::Array(each)) => {
                for (code, width) in (first..=0xffff).zip(each.iter::<f64>()) {
                    budget.spend(32)?;
                    widths.insert(code, (code, width));
                }
            }
            last => {
                let last = last.and_then(Object::into_u16).map(u32::from);
                let width = entries.next().and_then(Object::into_f32).map(f64::from);
                widths.extend(last.zip(width).map(|range| (first, range)));
            }
        }
    }
    Ok(widths)
}

fn array<'a>(dict: &Dict<'a>, key: &str) -> Array<'a> {
    dict.get(key).unwrap_or_default()
}

pub(super) fn name(dict: &Dict<'_>, key: &str) -> String {
    dict.get::<Name<'_>>(key).map(|name| name.as_str().to_owned()).unwrap_or_default()
}
