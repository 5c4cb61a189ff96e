//! The formatting of HTML that changes meaning, from elements, attributes and classes.

use std::collections::BTreeMap;

use html5gum::StartTag;

use crate::draft::Style;
use crate::error::MAX_DEPTH;
use crate::symbols::SymbolFont;

#[derive(Default)]
pub(super) struct Styles {
    /// The declarations for `.name` and `element.name`. Other selectors are ignored.
    classes: BTreeMap<String, String>,
    open: Vec<(String, Style)>,
}

impl Styles {
    pub(super) fn current(&self) -> Style {
        self.open.last().map(|(_, style)| *style).unwrap_or_default()
    }

    pub(super) fn add_sheet(&mut self, sheet: &str) {
        for (selectors, declarations) in sheet.split('}').filter_map(|rule| rule.split_once('{')) {
            let selectors = selectors.rsplit(['/', '\n']).find(|part| !part.trim().is_empty());
            let selectors = selectors.filter(|_| declarations.len() <= MAX_DECLARATIONS);
            for selector in selectors.unwrap_or_default().split(',').take(MAX_SELECTORS) {
                self.classes.insert(selector.trim().to_owned(), declarations.to_owned());
            }
        }
    }

    pub(super) fn open(&mut self, name: &str, tag: &StartTag<()>) {
        let (siblings, parents): (&[&str], &[&str]) = match name {
            "p" => (&["p"], &["td", "th", "li", "div"]),
            "li" => (&["li"], &["ul", "ol"]),
            "td" | "th" => (&["td", "th"], &["table"]),
            "tr" => (&["tr"], &["table"]),
            _ => (&[], &[]),
        };
        // The end tags of these elements are optional.
        let is_related = |open: &str| siblings.contains(&open) || parents.contains(&open);
        let nearest = self.open.iter().rposition(|(open, _)| is_related(open));
        if let Some(at) = nearest.filter(|at| siblings.contains(&&*self.open[*at].0)) {
            self.open.truncate(at);
        }
        if tag.self_closing || VOID.split(' ').any(|void| void == name) {
            return;
        }
        let get = |key: &[u8]| tag.attributes.get(key).map(|value| String::from_utf8_lossy(value));
        let mut style = self.current();
        style.is_struck |= matches!(name, "s" | "strike" | "del");
        style.is_raised |= name == "sup";
        style.font = get(b"face").map_or(style.font, |face| SymbolFont::named(&face));
        for class in get(b"class").unwrap_or_default().split_whitespace().take(MAX_SELECTORS) {
            for selector in [format!(".{class}"), format!("{name}.{class}")] {
                apply(self.classes.get(&selector).map_or("", String::as_str), &mut style);
            }
        }
        apply(&get(b"style").unwrap_or_default(), &mut style);
        if self.open.len() == MAX_DEPTH {
            self.open.remove(0);
        }
        self.open.push((name.to_owned(), style));
    }

    pub(super) fn close(&mut self, name: &str) {
        if let Some(at) = self.open.iter().rposition(|(open, _)| open == name) {
            self.open.truncate(at);
        }
    }
}

fn apply(declarations: &str, style: &mut Style) {
    for (property, value) in declarations.split(';').filter_map(|pair| pair.split_once(':')) {
        let value = value.to_ascii_lowercase();
        match &*property.trim().to_ascii_lowercase() {
            "font-family" => style.font = SymbolFont::named(&value),
            "vertical-align" => style.is_raised |= value.contains("super"),
            "text-decoration" | "text-decoration-line" => {
                style.is_struck |= value.contains("line-through");
            }
            _ => {}
        }
    }
}

const VOID: &str = "area base br col embed hr img input link meta source track wbr";
/// These bound the work for each element.
const MAX_SELECTORS: usize = 8;
const MAX_DECLARATIONS: usize = 1024;
