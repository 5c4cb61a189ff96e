//! The walk over the elements of a document.

use std::collections::{BTreeMap, HashMap};

use medveil_identifiers::kind::Kind;
use roxmltree::{Node, NodeId};

use super::Field;
use super::fields::Describer;
use super::kinds::{self, XSI, name, parent};
use super::schema::{DECLARATION, KEYWORDS, SDTC, V3, is_keyword, prefix, qualified_type};
use crate::error::Budget;
use crate::{Extracted, xml};

pub(super) struct Writer<'a> {
    decide: &'a mut dyn FnMut(&Field<'_>) -> Option<String>,
    pub(super) out: Extracted,
    /// The new content of text nodes. Any other text node is written only if it is blank.
    pub(super) texts: HashMap<NodeId, String>,
    /// The standard codes of the entries, which table cells repeat.
    pub(super) codes: HashMap<String, Option<Kind>>,
    /// Limits the work on attachments.
    pub(super) budget: Budget,
    pub(super) reads_hidden: bool,
    /// XML IDs are renumbered, since systems build them from record numbers and dates.
    ids: BTreeMap<String, usize>,
    describer: Describer,
}

/// An element as it will be written.
#[derive(Default)]
pub(super) struct Element {
    pub(super) attributes: BTreeMap<String, String>,
    /// The text that replaces all children.
    pub(super) content: Option<String>,
}

impl Element {
    pub(super) fn set(&mut self, name: &str, value: impl Into<String>) {
        self.attributes.insert(name.to_owned(), value.into());
    }

    /// Marks the value as withheld, and removes the children, which may repeat it.
    pub(super) fn mask(&mut self) {
        self.set("nullFlavor", "MSK");
        self.content = Some(String::new());
    }
}

impl<'a> Writer<'a> {
    pub(super) fn new(
        decide: &'a mut dyn FnMut(&Field<'_>) -> Option<String>,
        reads_hidden: bool,
    ) -> Self {
        let (out, texts, codes, ids, describer) = Default::default();
        let budget = Budget::new("CDA");
        Writer { decide, out, texts, codes, budget, reads_hidden, ids, describer }
    }

    pub(super) fn document(mut self, root: Node<'_, '_>) -> Extracted {
        self.out.text.push_str(DECLARATION);
        self.codes = root.descendants().filter_map(kinds::standard_code).collect();
        self.element(root, false);
        self.out.text.push('\n');
        self.out
    }

    /// Asks the caller about a value.
    pub(super) fn ask(
        &mut self,
        node: Node<'_, '_>,
        kind: Option<Kind>,
        value: &str,
        is_code: bool,
    ) -> Option<String> {
        let field = self.describer.field(node, kind, value, is_code)?;
        (self.decide)(&field).filter(|new| !new.is_empty())
    }

    pub(super) fn new_id(&mut self, old: &str) -> String {
        let next = self.ids.len() + 1;
        format!("n{}", self.ids.entry(old.to_owned()).or_insert(next))
    }

    /// Writes an element. `is_decided` says that its text was handled with that of an ancestor.
    fn element(&mut self, node: Node<'_, '_>, mut is_decided: bool) {
        let Some(prefix) = prefix(node) else {
            self.out.omitted += 1;
            return;
        };
        let mut element = self.structure(node);
        if !is_decided {
            is_decided = self.values(node, &mut element);
        }
        self.out.text.extend(["<", prefix, name(node)]);
        for (name, value) in &element.attributes {
            self.out.text.extend([" ", name, "=\""]);
            xml::escape(value, &mut self.out.text);
            self.out.text.push('"');
        }
        if element.content.as_ref().map_or(!node.has_children(), String::is_empty) {
            return self.out.text.push_str("/>");
        }
        self.out.text.push('>');
        match &element.content {
            Some(text) => xml::escape(text, &mut self.out.text),
            None => node.children().for_each(|child| self.child(child, is_decided)),
        }
        self.out.text.extend(["</", prefix, name(node), ">"]);
    }

    fn child(&mut self, node: Node<'_, '_>, is_decided: bool) {
        if node.is_element() {
            self.element(node, is_decided);
        } else if let Some(text) = self.texts.remove(&node.id()) {
            xml::escape(&text, &mut self.out.text);
        } else if node.is_text() {
            self.out.text.extend(node.text().filter(|text| text.trim().is_empty()));
        }
    }

    /// The attributes that say nothing about a person.
    fn structure(&mut self, node: Node<'_, '_>) -> Element {
        let mut element = Element::default();
        if parent(node).is_root() {
            element.set("xmlns", V3);
            element.set("xmlns:sdtc", SDTC);
            element.set("xmlns:xsi", XSI);
        }
        for attribute in node.attributes() {
            let (key, value) = (attribute.name(), attribute.value());
            match (attribute.namespace(), key) {
                (Some(XSI), "type") => {
                    if let Some(qualified) = qualified_type(node) {
                        element.set("xsi:type", qualified);
                    }
                }
                (Some(XSI), "nil") if is_keyword(value) => element.set("xsi:nil", value),
                (None, "ID" | "IDREF" | "referencedObject" | "headers") => {
                    let ids: Vec<_> = value.split_whitespace().map(|id| self.new_id(id)).collect();
                    element.set(key, ids.join(" "));
                }
                (None, "href") if value.starts_with('#') => {
                    element.set(key, format!("#{}", self.new_id(&value[1..])));
                }
                (None, _) if KEYWORDS.contains(key) && is_keyword(value) => element.set(key, value),
                _ => {}
            }
        }
        element
    }
}
