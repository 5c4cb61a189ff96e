//! A bilingual result table, for HTML or a terminal.

use maud::{Html, html};
use medveil_deid_core::detect::Language;
use medveil_report::html::{name, say};
use medveil_words::{Words, words};
use unicode_width::UnicodeWidthStr;

/// A titled table with notes. Its first column names the rows.
pub(crate) struct Sheet {
    pub(crate) title: Words,
    pub(crate) header: Vec<Words>,
    pub(crate) rows: Vec<Vec<Words>>,
    pub(crate) notes: Vec<Words>,
}

impl Sheet {
    pub(crate) fn new(title: Words, header: Vec<Words>) -> Sheet {
        Sheet { title, header, rows: Vec::new(), notes: Vec::new() }
    }

    pub(crate) fn to_html(&self) -> Html {
        let show = |text: &Words| {
            if text.en == text.zh { name(&text.en) } else { say(&text.en, &text.zh) }
        };
        html! {
            h2 { (show(&self.title)) }
            @if !self.rows.is_empty() { div .scroll tabindex="0" { table {
                thead { tr { @for (at, text) in self.header.iter().enumerate() {
                    th .n[at > 0] scope="col" { (show(text)) }
                } } }
                tbody { @for row in &self.rows { tr {
                    th scope="row" { (show(&row[0])) }
                    @for text in &row[1..] { td .n { (show(text)) } }
                } } }
            } } }
            @for note in &self.notes { p .note { (show(note)) } }
        }
    }

    pub(crate) fn to_text(&self, language: Language) -> String {
        // Names come from the data, and must not control the terminal.
        let show = |text: &Words| text.in_language(language).replace(char::is_control, " ");
        let rows = std::iter::once(&self.header).chain(&self.rows).filter(|row| !row.is_empty());
        let rows: Vec<Vec<String>> = rows.map(|row| row.iter().map(show).collect()).collect();
        let widest = |at: usize| rows.iter().filter_map(|row| Some(row.get(at)?.width())).max();
        let widths: Vec<usize> = (0..self.header.len()).filter_map(widest).collect();
        let pad = |(at, (text, width)): (usize, (&String, &usize))| {
            let space = " ".repeat(width - text.width());
            if at == 0 { format!("{text}{space}") } else { format!("  {space}{text}") }
        };
        let line = |row: &Vec<String>| row.iter().zip(&widths).enumerate().map(pad).collect();
        let lines = std::iter::once(show(&self.title)).chain(rows.iter().map(line));
        lines
            .chain(self.notes.iter().map(show))
            .map(|line| line.trim_end().to_owned() + "\n")
            .collect()
    }
}

/// A name or a figure, which is the same in both languages.
pub(crate) fn plain(text: impl ToString) -> Words {
    words(text.to_string(), text.to_string())
}
