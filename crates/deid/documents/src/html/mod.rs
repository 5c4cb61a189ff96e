//! The text of a web page, as a browser shows it: without scripts, attributes and hidden parts.

mod sheet;
mod styles;
mod visibility;

use std::borrow::Cow;

use html5gum::{DefaultEmitter, StartTag, Token, Tokenizer};

use self::sheet::StyleSheet;
use self::styles::Styles;
use crate::draft::Draft;
use crate::xml;

/// A web page that shows a plain text.
pub fn html_page(text: &str) -> String {
    let mut page = String::from("<!DOCTYPE html>\n<meta charset=\"utf-8\">\n");
    page.push_str("<pre style=\"white-space: pre-wrap\">\n");
    xml::escape(text, &mut page);
    page + "</pre>\n"
}

pub(crate) fn extract(html: &str, mut out: Draft) -> Draft {
    let html = without_empty(html);
    let mut emitter = DefaultEmitter::default();
    emitter.naively_switch_states(true);
    let mut skipped = None;
    let mut styles = Styles::new(style_sheet(&html));
    let (mut is_preformatted, mut is_in_cell) = (false, false);
    for Ok(token) in Tokenizer::new_with_emitter(&*html, emitter) {
        let (name, start) = match &token {
            Token::StartTag(tag) => (String::from_utf8_lossy(&tag.name), Some(tag)),
            Token::EndTag(tag) => (String::from_utf8_lossy(&tag.name), None),
            Token::String(text) if skipped.is_none() => {
                let text = String::from_utf8_lossy(text);
                out.write(&shown(&text, is_preformatted, &out.text), styles.current());
                continue;
            }
            _ => continue,
        };
        if skipped.is_some() {
            skipped = skipped.filter(|open| start.is_some() || *open != name);
            continue;
        }
        // End tags of cells and rows are optional.
        if matches!(&*name, "td" | "th" | "tr" | "table") {
            if is_in_cell {
                out.end_cell();
            }
            is_in_cell = start.is_some() && matches!(&*name, "td" | "th");
            if is_in_cell {
                out.start_cell();
            }
        }
        match start {
            Some(tag) => styles.open(&name, tag),
            None => styles.close(&name),
        }
        match (&*name, start) {
            ("tr" | "table", _) if out.text.ends_with('\t') => out.text.push('\n'),
            ("br", _) => out.text.push('\n'),
            ("pre" | "textarea", _) => is_preformatted = start.is_some(),
            ("img" | "object" | "embed" | "iframe" | "select", Some(_)) => out.omitted += 1,
            ("input", Some(tag)) if styles.of("input", tag).1.is_invisible => {}
            ("input", Some(tag)) => out.text.push_str(&input_value(tag)),
            _ => {}
        }
        skipped = SKIPPED.split(' ').find(|tag| start.is_some() && *tag == name);
        if BLOCKS.split(' ').any(|tag| tag == name) && !out.text.ends_with(['\n', '\t']) {
            out.text.push('\n');
        }
        if name == "table" && start.is_none() {
            out.end_table();
        }
    }
    // An element that is never closed has taken the rest of the page with it.
    out.omitted += usize::from(skipped.is_some());
    out
}

/// All sheets of a page. They also apply to the elements before them.
fn style_sheet(html: &str) -> StyleSheet {
    let mut emitter = DefaultEmitter::default();
    emitter.naively_switch_states(true);
    let mut sheet = StyleSheet::default();
    let mut is_in_sheet = false;
    for Ok(token) in Tokenizer::new_with_emitter(html, emitter) {
        match token {
            Token::StartTag(tag) => {
                let media = tag.attributes.get(b"media".as_slice());
                let is_for_print = media.is_some_and(|media| media.eq_ignore_ascii_case(b"print"));
                is_in_sheet = tag.name.as_slice() == b"style" && !is_for_print;
            }
            Token::EndTag(_) => is_in_sheet = false,
            Token::String(text) if is_in_sheet => sheet.add(&String::from_utf8_lossy(&text)),
            _ => {}
        }
    }
    sheet
}

/// Removes XHTML's empty elements, such as `<title/>`, after which HTML expects an end tag.
fn without_empty(html: &str) -> Cow<'_, str> {
    let is_empty = |tag: &str| {
        let name = tag.split(|c: char| !c.is_ascii_alphanumeric()).next().unwrap_or_default();
        tag.ends_with('/') && SKIPPED.split(' ').chain(["textarea"]).any(|known| known == name)
    };
    if !html.contains("/>") {
        return html.into();
    }
    let mut pieces = html.split('<');
    let mut out = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        match piece.split_once('>').filter(|(tag, _)| is_empty(tag)) {
            Some((_, text)) => out.push_str(text),
            None => out.extend(["<", piece]),
        }
    }
    out.into()
}

/// Whether a value is HTML that writes letters or digits as character references.
pub(crate) fn hides_letters(value: &str) -> bool {
    let is_letter = |(at, _)| {
        let length = value[at..].bytes().take(12).position(|byte| byte == b';');
        let text = length.map(|length| extract(&value[at..=at + length], Draft::default()).text);
        text.is_some_and(|text| text.starts_with(char::is_alphanumeric))
    };
    let start = value.trim_start();
    start.starts_with('<')
        && !start.starts_with("<?xml")
        && !(start.starts_with("<div") && value.contains("/1999/xhtml"))
        && value.match_indices('&').any(is_letter)
}

/// A text with its white space as a browser shows it after `before`.
fn shown(text: &str, is_preformatted: bool, before: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        if is_preformatted || !c.is_ascii_whitespace() {
            out.push(if c == '\u{a0}' { ' ' } else { c });
        } else if !(if out.is_empty() { before } else { &out }).ends_with([' ', '\n', '\t']) {
            out.push(' ');
        }
    }
    out
}

/// What a form field shows.
fn input_value(tag: &StartTag<()>) -> String {
    let get = |name: &[u8]| tag.attributes.get(name).map(|value| String::from_utf8_lossy(value));
    match &*get(b"type").unwrap_or_default().to_ascii_lowercase() {
        "checkbox" | "radio" => if get(b"checked").is_some() { "☒" } else { "☐" }.to_owned(),
        "" | "text" | "number" | "date" => format!(" {} ", get(b"value").unwrap_or_default()),
        _ => String::new(),
    }
}

const SKIPPED: &str = "title script style template noscript noembed noframes iframe select xml rt";
const BLOCKS: &str = "address article aside blockquote caption center dd div dl dt fieldset \
    figcaption footer form h1 h2 h3 h4 h5 h6 header hr legend li main nav ol p pre section \
    summary table textarea tr ul";
