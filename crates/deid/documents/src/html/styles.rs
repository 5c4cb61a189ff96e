//! The formatting of HTML that changes meaning or hides text, from elements, attributes and rules.

use std::collections::BTreeMap;

use html5gum::StartTag;

use super::sheet::{Element, StyleSheet};
use super::visibility::Visibility;
use crate::draft::Style;
use crate::error::MAX_DEPTH;
use crate::symbols::SymbolFont;

pub(super) struct Styles {
    sheet: StyleSheet,
    open: Vec<(Element, Style, Visibility)>,
}

impl Styles {
    pub(super) fn new(sheet: StyleSheet) -> Styles {
        Styles { sheet, open: Vec::new() }
    }

    pub(super) fn current(&self) -> Style {
        self.open.last().map(|(_, style, _)| *style).unwrap_or_default()
    }

    /// The style of an element that begins here.
    pub(super) fn of(&self, name: &str, tag: &StartTag<()>) -> (Element, Style, Visibility) {
        let element = element(name, tag);
        let properties = self.properties(&element, tag);
        let outer = self.open.last().map_or(Visibility::PAGE, |(.., visibility)| *visibility);
        let visibility = outer.of_child(&properties);

        let has =
            |name: &str, word: &str| properties.get(name).is_some_and(|value| value.contains(word));
        let mut style = self.current();
        style.is_invisible = visibility.is_invisible();
        style.is_struck |= matches!(name, "s" | "strike" | "del")
            || has("text-decoration", "line-through")
            || has("text-decoration-line", "line-through");
        style.is_raised |= name == "sup" || has("vertical-align", "super");
        style.font =
            properties.get("font-family").map_or(style.font, |family| SymbolFont::named(family));
        (element, style, visibility)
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
        let nearest = self.open.iter().rposition(|(open, ..)| is_related(&open.name));
        if let Some(at) = nearest.filter(|at| siblings.contains(&&*self.open[*at].0.name)) {
            self.open.truncate(at);
        }
        if tag.self_closing || VOID.split(' ').any(|void| void == name) {
            return;
        }
        let opened = self.of(name, tag);
        if self.open.len() == MAX_DEPTH {
            self.open.remove(0);
        }
        self.open.push(opened);
    }

    pub(super) fn close(&mut self, name: &str) {
        if let Some(at) = self.open.iter().rposition(|(open, ..)| open.name == name) {
            self.open.truncate(at);
        }
    }

    /// The value that wins for each property: from old attributes, the sheets, and `style`.
    fn properties(&self, element: &Element, tag: &StartTag<()>) -> BTreeMap<String, String> {
        let mut properties = BTreeMap::new();
        for (name, property) in PRESENTATION {
            properties.extend(attribute(tag, name).map(|value| (property.to_owned(), value)));
        }
        let is_closed = element.name == "dialog" && attribute(tag, "open").is_none();
        if is_closed || attribute(tag, "hidden").is_some() {
            properties.insert("display".into(), "none".into());
        }

        let own = attribute(tag, "style").unwrap_or_default();
        let mut blocks =
            self.sheet.declarations(element, self.open.iter().map(|(ancestor, ..)| ancestor));
        blocks.push(&own);
        let all = blocks.iter().flat_map(|block| block.split(';'));
        let mut all: Vec<_> = all.filter_map(|pair| pair.split_once(':')).collect();
        all.sort_by_key(|(_, value)| value.contains('!'));
        for (property, value) in all {
            let value = value.split('!').next().unwrap_or_default().trim().to_lowercase();
            let property = match property.trim().to_ascii_lowercase() {
                short if short == "background" => "background-color".to_owned(),
                property => property,
            };
            properties.insert(property, value);
        }
        properties
    }
}

fn element(name: &str, tag: &StartTag<()>) -> Element {
    let classes = attribute(tag, "class").unwrap_or_default();
    let classes = classes.split_whitespace().take(MAX_MARKS).map(|class| format!(".{class}"));
    let mut marks: Vec<String> = [name.to_owned()].into_iter().chain(classes).collect();
    marks.extend(attribute(tag, "id").map(|id| format!("#{id}")));
    for key in tag.attributes.keys().take(MAX_MARKS).map(|key| String::from_utf8_lossy(key)) {
        marks.push(format!("[{key}]"));
        marks.extend(attribute(tag, &key).map(|value| format!("[{key}={value}]")));
    }
    Element { name: name.to_owned(), marks }
}

/// The value of an attribute, in lower case.
fn attribute(tag: &StartTag<()>, name: &str) -> Option<String> {
    tag.attributes.get(name.as_bytes()).map(|value| String::from_utf8_lossy(value).to_lowercase())
}

/// The attributes that stand for properties.
const PRESENTATION: [(&str, &str); 5] = [
    ("face", "font-family"),
    ("color", "color"),
    ("text", "color"),
    ("bgcolor", "background-color"),
    ("background", "background-image"),
];
const VOID: &str = "area base br col embed hr img input link meta source track wbr";
/// It bounds the work for each element.
const MAX_MARKS: usize = 16;
