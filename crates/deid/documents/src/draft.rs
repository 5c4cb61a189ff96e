//! The model that all readers write: paragraphs, and rows of cells.
//!
//! A paragraph is a line, and so is a row, with tabs between its cells. The cleaner finds the
//! heading of a cell in this text, so a letter loses the same words in every container.

use medveil_identifiers::name::is_han;
use medveil_notes::heading_kind;

use crate::Extracted;
use crate::symbols::SymbolFont;

/// The formatting that changes what a text means.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Style {
    pub(crate) font: Option<SymbolFont>,
    pub(crate) is_struck: bool,
    /// Whether a reader of the document cannot see it.
    pub(crate) is_invisible: bool,
    pub(crate) is_raised: bool,
}

/// The text of a document while it is read.
#[derive(Default)]
pub(crate) struct Draft {
    pub(crate) text: String,
    pub(crate) omitted: usize,
    /// Whether covered and invisible text is written too, and whether any was met.
    pub(crate) reads_hidden: bool,
    pub(crate) has_hidden: bool,
    /// The end of the last raised text.
    raised_until: Option<usize>,
    cell_start: usize,
}

impl Draft {
    pub(crate) fn new(reads_hidden: bool) -> Draft {
        Draft { reads_hidden, ..Draft::default() }
    }

    /// Appends text as it is meant. Struck-out and invisible words are left out, like deleted ones.
    pub(crate) fn write(&mut self, text: &str, style: Style) {
        if text.is_empty() {
            return;
        }
        self.has_hidden |= style.is_invisible && !style.is_struck && !text.trim().is_empty();
        if style.is_struck || style.is_invisible && !self.reads_hidden {
            self.omitted += usize::from(!text.trim().is_empty());
            return;
        }
        let shown = style.font.map(|font| font.decode(text));
        let text = shown.as_deref().unwrap_or(text);
        let follows_raised = self.raised_until == Some(self.text.len());
        let is_number = text.starts_with(|c: char| c.is_ascii_digit());
        if style.is_raised && !follows_raised {
            // Otherwise 10⁹/L would become 109/L, and a result with a footnote another result.
            self.text.extend(is_exponent(&self.text, text).then_some('^'));
        } else if !style.is_raised && follows_raised && is_number {
            self.text.push(' ');
        }
        self.text.push_str(text);
        self.raised_until = style.is_raised.then_some(self.text.len());
    }

    pub(crate) fn start_cell(&mut self) {
        self.cell_start = self.text.len();
    }

    /// Ends a cell, so that a label stays beside its value. A short cell becomes one line; prose
    /// and inner tables keep theirs.
    pub(crate) fn end_cell(&mut self) {
        let cell = self.text.get(self.cell_start..);
        if let Some(cell) = cell.filter(|cell| cell.len() <= MAX_FIELD && !cell.contains('\t')) {
            let line = cell.lines().fold(String::new(), join_lines);
            self.text.replace_range(self.cell_start.., &line);
        } else {
            self.text.truncate(self.text.trim_end_matches(' ').len());
            if self.text.ends_with('\n') && !self.text.ends_with("\t\n") {
                self.text.pop();
            }
        }
        self.text.push('\t');
        // The cell around an inner table then includes this tab.
        self.cell_start = self.text.len() - 1;
    }

    /// Ends the reach of a table's headings.
    pub(crate) fn end_table(&mut self) {
        self.text.push('\n');
    }

    /// Removes control characters, soft hyphens, trailing spaces and repeated blank lines, and
    /// counts the characters that could not be read.
    pub(crate) fn finish(self) -> Extracted {
        let mut text = String::with_capacity(self.text.len());
        for line in self.text.trim().lines().map(str::trim_end) {
            if !line.is_empty() || !text.ends_with("\n\n") {
                let is_visible = |c: &char| !c.is_control() && !matches!(c, '\u{ad}' | '\u{feff}');
                text.extend(line.chars().filter(|c| *c == '\t' || is_visible(c)));
                text.push('\n');
            }
        }
        let is_unknown = |c| matches!(c, '\u{f000}'..='\u{f0ff}' | char::REPLACEMENT_CHARACTER);
        let unknown = text.matches(is_unknown).count();
        Extracted { text, omitted: self.omitted + unknown, has_hidden: self.has_hidden }
    }
}

/// Whether raised text would join the word or number before it.
pub(crate) fn is_exponent(before: &str, raised: &str) -> bool {
    raised.starts_with(|c: char| c.is_ascii_digit()) && before.ends_with(char::is_alphanumeric)
        || raised.starts_with(['-', '−']) && before.ends_with("10")
}

/// Continues a cell with its next line. Chinese and long numbers wrap without a space.
pub(crate) fn join_lines(cell: String, line: &str) -> String {
    let (cell, line) = (cell.trim_end(), line.trim());
    let digits = cell.bytes().rev().take(MIN_WRAPPED_DIGITS).filter(u8::is_ascii_digit).count();
    let is_number = line.starts_with(|c: char| c.is_ascii_digit());
    let is_broken = (cell.ends_with(is_han) || line.starts_with(is_han))
        && !(cell.ends_with(char::is_lowercase) || line.starts_with(char::is_uppercase))
        || cell.ends_with('-') && !cell.ends_with(" -")
        || digits == MIN_WRAPPED_DIGITS && (is_number || line == "X");
    let is_tight = is_broken || cell.is_empty() || line.is_empty();
    let joined = [cell, if is_tight { "" } else { " " }, line].concat();
    // Forms put a label above its value, in one cell.
    let is_label = !line.is_empty()
        && cell.ends_with(char::is_alphabetic)
        && heading_kind(cell).is_some()
        && heading_kind(&joined).is_none()
        && !line.starts_with(char::is_lowercase);
    if is_label { [cell, ": ", line].concat() } else { joined }
}

/// The bytes of the longest cell that is a field, and not prose.
const MAX_FIELD: usize = 240;
const MIN_WRAPPED_DIGITS: usize = 7;
