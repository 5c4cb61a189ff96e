//! The body of a document as plain text, in the model of the other containers.

use roxmltree::Node;

use super::attachments;
use super::kinds::{name, parent};
use super::runs::{is_deleted, is_indented, runs_together};
use super::schema::{content, prefix};
use crate::Extracted;
use crate::draft::{Draft, Style};
use crate::error::Budget;

/// Titles, narratives and an unstructured body. The coded entries count as one omission.
pub(super) fn extract(root: Node<'_, '_>, reads_hidden: bool) -> Extracted {
    let (mut out, mut budget) = (Draft::default(), Budget::new("CDA"));
    for node in root.descendants().filter(Node::is_element) {
        match (name(parent(node)), name(node)) {
            ("nonXMLBody", "text") if attachments::is_attachment(node) => {
                let body = attachments::read(node, &mut budget, reads_hidden);
                let Extracted { text, omitted, has_hidden } =
                    body.unwrap_or(Extracted { omitted: 1, ..Extracted::default() });
                out.text.push_str(&text);
                out.omitted += omitted;
                out.has_hidden |= has_hidden;
            }
            ("ClinicalDocument" | "section", "title") | ("section" | "nonXMLBody", "text") => {
                write_children(node, Style::default(), &mut out);
                out.text.push('\n');
            }
            _ => {}
        }
    }
    out.omitted += usize::from(root.descendants().any(|node| name(node) == "entry"));
    out.finish()
}

fn write(node: Node<'_, '_>, style: Style, out: &mut Draft) {
    if node.is_text() {
        return write_text(node, style, out);
    }
    match name(node) {
        _ if !node.is_element() => {}
        _ if prefix(node).is_none() => out.omitted += 1,
        "renderMultiMedia" | "section" => out.omitted += 1,
        "content" | "linkHtml" | "sub" => {
            let is_struck = style.is_struck || is_deleted(node);
            write_children(node, Style { is_struck, ..style }, out);
        }
        "sup" => write_children(node, Style { is_raised: true, ..style }, out),
        "td" | "th" => {
            out.start_cell();
            write_children(node, style, out);
            out.end_cell();
        }
        block => {
            let is_in_line = !out.text.ends_with(['\n', '\t']);
            out.text.extend((is_in_line && block != "br").then_some('\n'));
            write_children(node, style, out);
            out.text.extend((!out.text.ends_with('\n')).then_some('\n'));
            if block == "table" {
                out.end_table();
            }
        }
    }
}

fn write_children(node: Node<'_, '_>, style: Style, out: &mut Draft) {
    node.children().for_each(|child| write(child, style, out));
}

fn write_text(node: Node<'_, '_>, style: Style, out: &mut Draft) {
    let text = content(node);
    let is_in_line = !out.text.ends_with(char::is_whitespace);
    if is_in_line && (text.starts_with(char::is_whitespace) || runs_together(&out.text, text)) {
        out.text.push(' ');
    }
    if is_indented(text) {
        out.write(&text.split_whitespace().collect::<Vec<_>>().join(" "), style);
    } else {
        out.write(text.trim(), style);
    }
    if text.ends_with(char::is_whitespace) && !text.trim().is_empty() {
        out.text.push(' ');
    }
}
