//! Fonts whose letters show as other characters: an `m` in Symbol is the µ of a dose.

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum SymbolFont {
    Symbol,
    Wingdings,
    Wingdings2,
    Webdings,
    /// One whose characters are not known. They are never taken for letters.
    Other,
}

impl SymbolFont {
    /// `None` for a font of ordinary letters, which includes `Segoe UI Symbol`.
    pub(crate) fn named(name: &str) -> Option<SymbolFont> {
        // PDF puts the tag of a subset before the name, and CSS lists substitutes after it.
        let name = name.rsplit('+').next()?.split([',', ';']).next()?.to_ascii_lowercase();
        let name = name.replace(|c: char| !c.is_ascii_alphanumeric(), "");
        Some(match name.trim_end_matches("regular").trim_end_matches("mt") {
            "symbol" => SymbolFont::Symbol,
            "wingdings" => SymbolFont::Wingdings,
            "wingdings2" => SymbolFont::Wingdings2,
            "webdings" => SymbolFont::Webdings,
            "wingdings3" | "marlett" | "mtextra" | "monotypesorts" => SymbolFont::Other,
            _ => return None,
        })
    }

    /// Word stores the code of a symbol as it is, or in the private use area from U+F000.
    pub(crate) fn decode(self, text: &str) -> String {
        let shown = |c: char| match u32::from(c).to_be_bytes() {
            [0, 0, 0 | 0xf0, code] => self.character(code),
            _ => c,
        };
        text.chars().map(shown).collect()
    }

    pub(crate) fn character(self, code: u8) -> char {
        use SymbolFont::*;
        match (self, code) {
            (_, ..=b' ') => code.into(),
            (Symbol, _) => pdf_encoding::SYMBOL.get(code).unwrap_or(char::REPLACEMENT_CHARACTER),
            (Wingdings, 0x6f..=0x72 | 0xa8) | (Wingdings2, 0x2a | 0xa3) | (Webdings, 0x63) => '☐',
            (Wingdings, 0xfe) | (Wingdings2, 0x52) => '☑',
            (Wingdings, 0x78 | 0xfd) | (Wingdings2, 0x51 | 0x53 | 0x54) => '☒',
            (Wingdings, 0xfc) | (Wingdings2, 0x50) | (Webdings, 0x61) => '✓',
            (Wingdings, 0xfb) | (Wingdings2, 0x4f) | (Webdings, 0x72) => '✗',
            (Wingdings, 0x6c) | (Wingdings2, 0x98) => '●',
            (Wingdings, 0x6d | 0xa1) | (Wingdings2, 0x99) => '○',
            (Wingdings, 0xa4) => '◉',
            (Wingdings, 0x6e) | (Wingdings2, 0xa2) => '■',
            (Wingdings, 0x76 | 0x9f | 0xa7 | 0xd8) => '•',
            (Wingdings, 0xdf | 0xe7) => '←',
            (Wingdings, 0xe0 | 0xe8) => '→',
            (Wingdings, 0xe1 | 0xe9) => '↑',
            (Wingdings, 0xe2 | 0xea) => '↓',
            _ => char::REPLACEMENT_CHARACTER,
        }
    }
}

/// The character that a field of Word inserts: `SYMBOL 109 \f "Symbol" \s 12`.
pub(crate) fn field_symbol(instruction: &str) -> Option<char> {
    let code = instruction.trim_start().strip_prefix("SYMBOL ")?.split_whitespace().next()?;
    let code = code.strip_prefix("0x").map_or(code.parse(), |hex| u32::from_str_radix(hex, 16));
    let font = instruction.split_once("\\f").and_then(|(_, rest)| rest.split('\\').next());
    let stored = code.ok().and_then(char::from_u32).unwrap_or(char::REPLACEMENT_CHARACTER);
    match font.and_then(SymbolFont::named) {
        Some(font) => font.decode(&stored.to_string()).pop(),
        None => Some(stored),
    }
}
