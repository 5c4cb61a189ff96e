//! Identifiers, codes, times, quantities and names.

use medveil_identifiers::kind::Kind;
use roxmltree::Node;

use super::attachments;
use super::kinds::{self, name, parent};
use super::schema::{Content, content, filled, is_title, own_text};
use super::spelling::{Spelling, joined_name, split_scheme};
use super::writer::{Element, Writer};

impl Writer<'_> {
    /// Decides about an element's values. Returns whether that covers its descendants.
    pub(super) fn values(&mut self, node: Node<'_, '_>, element: &mut Element) -> bool {
        let content = Content::of(node);
        match content {
            Content::Narrative => self.narrative(node),
            Content::Uncovered => element.mask(),
            Content::Template => self.copy(node, &["root", "extension"], true, element),
            Content::Reference => self.reference(node, element),
            Content::Identifier => self.identifier(node, element),
            Content::Name => self.entity_name(node, element),
            Content::Attachment => self.attachment(node, element),
            Content::Values => {
                self.code(node, element);
                self.value(node, element);
                self.text(node, element);
            }
        }
        matches!(content, Content::Narrative | Content::Name)
    }

    /// Copies attributes with vocabulary, unless the caller finds an identifier in them.
    fn copy(&mut self, node: Node<'_, '_>, keys: &[&str], is_code: bool, element: &mut Element) {
        for key in keys {
            if let Some(value) = filled(node, key).and_then(|v| self.ask(node, None, v, is_code)) {
                element.set(key, value);
            }
        }
    }

    fn reference(&mut self, node: Node<'_, '_>, element: &mut Element) {
        let target = filled(node, "value").unwrap_or_default();
        let new = match target.strip_prefix('#') {
            Some(id) => Some(format!("#{}", self.new_id(id))),
            None => self.ask(node, Some(Kind::Url), target, true).filter(|new| new == target),
        };
        match new {
            Some(new) => element.set("value", new),
            None => {
                // The body of the document, or an image, is in another file.
                let owner = name(parent(parent(node)));
                let is_content = matches!(owner, "nonXMLBody" | "observationMedia");
                self.out.omitted += usize::from(is_content);
                element.mask();
            }
        }
    }

    fn identifier(&mut self, node: Node<'_, '_>, element: &mut Element) {
        if let Some(extension) = filled(node, "extension") {
            let Some(new) = self.ask(node, Some(kinds::identifier(node)), extension, false) else {
                // WS/T 500 tells identifiers apart by their roots.
                let root = filled(node, "root").filter(|r| kinds::national_root(r).is_some());
                root.into_iter().for_each(|root| element.set("root", root));
                return element.mask();
            };
            element.set("extension", new);
        }
        let Some(root) = filled(node, "root") else { return };
        if kinds::national_root(root).is_some() {
            return element.set("root", root);
        }
        let new = self.ask(node, Some(kinds::root(node)), root, true);
        match new.and_then(|new| Spelling::Oid.spell(root, &new)) {
            Some(new) => element.set("root", new),
            None => element.mask(),
        }
    }

    fn code(&mut self, node: Node<'_, '_>, element: &mut Element) {
        self.copy(node, &["codeSystem", "codeSystemVersion"], true, element);
        self.copy(node, &["codeSystemName"], false, element);
        let key = if filled(node, "code").is_some() { "code" } else { "displayName" };
        let Some(old) = filled(node, key) else { return };
        let is_code = key == "code";
        let kind = if is_code { kinds::code(node) } else { kinds::uncoded(node) };
        match self.ask(node, kind, old, is_code) {
            Some(new) if !is_code => element.set(key, new),
            Some(new) if new == old => {
                element.set(key, new);
                self.copy(node, &["displayName"], false, element);
            }
            Some(new) if !new.contains(char::is_whitespace) => {
                element.set(key, new);
                element.content = Some(String::new());
            }
            _ => element.mask(),
        }
    }

    fn value(&mut self, node: Node<'_, '_>, element: &mut Element) {
        self.copy(node, &["unit"], true, element);
        let Some(whole) = filled(node, "value") else { return };
        let kind = kinds::value(node, whole);

        // Rules for ages count years.
        let years = kinds::in_years(whole, node.attribute("unit"));
        let years = years.filter(|_| kind == Some(Kind::Age));
        if let Some((_, unit)) = years {
            element.set("unit", unit);
        }
        let (scheme, old) = split_scheme(years.as_ref().map_or(whole, |(years, _)| years.as_str()));
        let is_code = matches!(kind, None | Some(Kind::Measure | Kind::LaboratoryValue));
        let new = self.ask(node, kind, old, is_code);
        let new = new.and_then(|new| Spelling::of_value(node, kind).spell(old.trim(), &new));
        match new {
            Some(new) => element.set("value", format!("{scheme}{new}")),
            None => element.mask(),
        }
    }

    fn text(&mut self, node: Node<'_, '_>, element: &mut Element) {
        let is_filled = |text: &Node<'_, '_>| text.is_text() && !content(*text).trim().is_empty();
        let Some(first) = node.children().find(is_filled) else { return };
        let kind = kinds::own_text(node);
        match self.ask(node, Some(kind), &own_text(node), kind == Kind::Measure) {
            Some(new) => drop(self.texts.insert(first.id(), new)),
            None if node.first_element_child().is_none() && kind != Kind::Measure => element.mask(),
            None => {}
        }
    }

    fn entity_name(&mut self, node: Node<'_, '_>, element: &mut Element) {
        let texts = || node.descendants().filter(Node::is_text);
        let parts = texts().filter(|text| !is_title(parent(*text)));
        let old = joined_name(parts.flat_map(|text| content(text).split_whitespace()).collect());
        match self.ask(node, Some(kinds::entity_name(node)), &old, false) {
            Some(new) if new == old => {
                self.texts.extend(texts().map(|text| (text.id(), content(text).to_owned())));
            }
            Some(new) => element.content = Some(new),
            None if old.is_empty() => {}
            None => element.mask(),
        }
    }

    /// Replaces an embedded document by its cleaned text.
    fn attachment(&mut self, node: Node<'_, '_>, element: &mut Element) {
        let Some(attached) = attachments::read(node, &mut self.budget, self.reads_hidden) else {
            self.out.omitted += 1;
            return element.mask();
        };
        self.out.omitted += attached.omitted;
        self.out.has_hidden |= attached.has_hidden;
        element.set("mediaType", "text/plain");
        element.content = self.ask(node, Some(Kind::FreeText), &attached.text, false);
        if element.content.is_none() {
            element.mask();
        }
    }
}
