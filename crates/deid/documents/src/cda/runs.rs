//! Divides the text of a section into runs: its paragraphs, lines and cells.

use std::collections::HashMap;

use medveil_identifiers::kind::Kind;
use roxmltree::Node;

use super::kinds::{self, name, parent};
use super::schema::{content, prefix};
use crate::draft::is_exponent;

/// The text nodes of a paragraph, line or cell. Inline markup may split a name among them.
pub(super) type Run<'a, 'x> = Vec<Node<'a, 'x>>;

/// A run as one text.
pub(super) struct RunText {
    /// What each node adds to it.
    pub(super) pieces: Vec<String>,
    /// The pieces that have got a `^`.
    pub(super) exponents: Vec<usize>,
    /// The text that the rules get.
    pub(super) shown: String,
}

impl RunText {
    pub(super) fn of(run: &Run<'_, '_>) -> RunText {
        let mut pieces: Vec<String> = run.iter().map(|text| content(*text).to_owned()).collect();
        let mut exponents = Vec::new();
        for at in 1..pieces.len() {
            if runs_together(&pieces[at - 1], &pieces[at]) {
                pieces[at - 1].push(' ');
            }
            // Cleaning may move it out of its element, and 10⁹/L must not become 109/L.
            let is_raised = name(parent(run[at])) == "sup";
            if is_raised && is_exponent(&pieces[at - 1], &pieces[at]) {
                pieces[at].insert(0, '^');
                exponents.push(at);
            }
        }
        let mut shown = pieces.concat();
        if is_indented(&shown) {
            shown = shown.split_ascii_whitespace().collect::<Vec<_>>().join(" ");
        }
        RunText { pieces, exponents, shown: shown.trim().to_owned() }
    }

    /// Its kind under a heading of the kind `headed`, and whether it repeats one of the `codes`.
    pub(super) fn kind(
        &self,
        headed: Kind,
        codes: &HashMap<String, Option<Kind>>,
    ) -> (Option<Kind>, bool) {
        // A column `Encounter` or `Device` describes one more often than it numbers one.
        let shown = self.shown.as_str();
        let is_prose = !shown.contains(|c: char| c.is_numeric() || c == '@')
            || shown.split(' ').filter(|word| word.contains(char::is_alphabetic)).count() > 1;
        let may_be_prose =
            matches!(headed, Kind::PersonName | Kind::Address) && !is_placeholder(shown);
        let kind = if is_prose && !may_be_prose { Kind::FreeText } else { headed };
        let code = codes.get(shown).copied().filter(|_| kind == Kind::FreeText);
        (code.unwrap_or(Some(kind)), code.is_some())
    }
}

/// The runs of a section's text, each with the kind of its heading. A new one begins at the start
/// and at the end of each [block](is_block).
pub(super) fn of<'a, 'x>(text: Node<'a, 'x>) -> Vec<(Kind, Run<'a, 'x>)> {
    let mut runs = vec![(Kind::FreeText, Run::new())];
    collect(text, Kind::FreeText, &mut Vec::new(), &mut runs);
    runs
}

pub(super) fn is_block(node: Node<'_, '_>) -> bool {
    !matches!(name(node), "content" | "linkHtml" | "sub" | "sup")
}

/// Collects runs. A cell under or beside a heading such as `MRN` has the kind of that heading.
fn collect<'a, 'x>(
    node: Node<'a, 'x>,
    kind: Kind,
    columns: &mut Vec<Option<Kind>>,
    runs: &mut Vec<(Kind, Run<'a, 'x>)>,
) {
    let cells = || node.children().filter(Node::is_element);
    if name(node) == "tr" && cells().all(|cell| name(cell) == "th") {
        *columns = cells().flat_map(|cell| vec![heading(cell); span(cell)]).take(100).collect();
    }
    let (mut column, mut beside) = (0, None);
    for child in node.children() {
        match name(child) {
            _ if child.is_text() => runs.last_mut().into_iter().for_each(|run| run.1.push(child)),
            _ if prefix(child).is_none() => {}
            // Cleaning may move words out of their element, which would bring these back.
            _ if is_deleted(child) => {}
            _ if !is_block(child) => collect(child, kind, columns, runs),
            block => {
                let above = columns.get(column).copied().flatten();
                let labelled =
                    beside.take().or(above).filter(|_| block == "td" && span(child) == 1);
                if block == "th" || block == "td" && columns.is_empty() && labelled.is_none() {
                    beside = heading(child);
                }
                column += span(child);
                let (inner, mut own) = (labelled.unwrap_or(kind), Vec::new());
                runs.push((inner, Run::new()));
                collect(child, inner, if block == "table" { &mut own } else { columns }, runs);
                runs.push((kind, Run::new()));
            }
        }
    }
}

/// Whether an element holds struck-out text.
pub(super) fn is_deleted(node: Node<'_, '_>) -> bool {
    node.attribute("revised") == Some("delete")
}

/// Whether the line breaks of a text only lay out the XML.
pub(super) fn is_indented(text: &str) -> bool {
    text.contains("\n\t") || text.contains("\n    ")
}

/// Style sheets set such pieces apart: `<content>Signed</content><content>Ann Lee</content>`.
pub(super) fn runs_together(before: &str, after: &str) -> bool {
    before.ends_with(char::is_lowercase) && after.starts_with(char::is_uppercase)
}

/// Whether a cell stands in for a name: `Not available`, `Self`, `Patient's mother`.
fn is_placeholder(cell: &str) -> bool {
    let first = cell.split([' ', '\'']).next().unwrap_or_default().to_lowercase();
    ["not", "no", "none", "unknown", "self", "patient"].contains(&&*first)
        && medveil_notes::is_everyday_label(cell)
}

fn heading(cell: Node<'_, '_>) -> Option<Kind> {
    let text: String = cell.descendants().take(10).filter(Node::is_text).map(content).collect();
    kinds::label(&text).or_else(|| medveil_notes::heading_kind(&text))
}

fn span(cell: Node<'_, '_>) -> usize {
    cell.attribute("colspan").and_then(|span| span.parse::<u8>().ok()).map_or(1, usize::from)
}
