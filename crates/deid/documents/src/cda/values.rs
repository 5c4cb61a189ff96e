//! Identifiers, codes, times, quantities and names.

use medveil_identifiers::kind::{Class, Kind};
use medveil_identifiers::name::is_han;
use roxmltree::Node;
use sha2::{Digest, Sha256};

use super::attachments::{self, is_attachment};
use super::kinds::{self, data_type, name, parent};
use super::writer::{Element, Writer};

impl Writer<'_> {
    /// Decides about an element's values. Returns whether that covers its descendants.
    pub(super) fn values(&mut self, node: Node<'_, '_>, element: &mut Element) -> bool {
        let has = |key: &str| filled(node, key).is_some();
        match (name(parent(node)), name(node)) {
            ("section", "text") => {
                self.narrative(node);
                return true;
            }
            // No kind, and so no rule, covers these.
            (_, "signatureText" | "religiousAffiliationCode") => element.mask(),
            (_, "templateId" | "typeId") => self.copy(node, &["root", "extension"], true, element),
            (_, "reference") if has("value") => self.reference(node, element),
            _ if has("root") || has("extension") => self.identifier(node, element),
            _ if is_name(node) => {
                self.entity_name(node, element);
                return true;
            }
            _ if is_attachment(node) => self.attachment(node, element),
            _ => {
                self.code(node, element);
                self.value(node, element);
                self.text(node, element);
            }
        }
        false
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
        let mut kind = kinds::identifier(node);
        if let Some(extension) = filled(node, "extension") {
            let Some(new) = self.ask(node, Some(kind), extension, false) else {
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
        // Here the root names the issuer, and is not the identifier itself.
        if node.has_attribute("extension") || node.has_attribute("nullFlavor") {
            kind = Kind::UniqueId;
        }
        match self.ask(node, Some(kind), root, true) {
            Some(new) if new == root => element.set("root", new),
            Some(new) => element.set("root", oid(&new)),
            None => element.mask(),
        }
    }

    fn code(&mut self, node: Node<'_, '_>, element: &mut Element) {
        self.copy(node, &["codeSystem", "codeSystemVersion"], true, element);
        self.copy(node, &["codeSystemName"], false, element);
        let key = if filled(node, "code").is_some() { "code" } else { "displayName" };
        let Some(old) = filled(node, key) else { return };
        let is_code = key == "code";
        // A finding without a code is whatever somebody typed.
        let is_typed = |kind: Kind| !is_code && kind.class() == Class::Sensitive;
        let kind = kinds::code(node).map(|kind| if is_typed(kind) { Kind::FreeText } else { kind });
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
        if kind == Some(Kind::Age)
            && let Some((years, unit)) = kinds::in_years(whole, node.attribute("unit"))
        {
            // Rules for ages count years.
            match self.ask(node, kind, &years, false).and_then(|new| number(&new, kind, node)) {
                Some(new) => {
                    element.set("value", new);
                    element.set("unit", unit);
                }
                None => element.mask(),
            }
            return;
        }
        let scheme = ["tel:", "fax:", "mailto:"].into_iter().find(|s| whole.starts_with(s));
        let (scheme, old) = whole.split_at(scheme.map_or(0, str::len));
        let is_code = matches!(kind, None | Some(Kind::Measure | Kind::LaboratoryValue));
        let new = self.ask(node, kind, old, is_code).and_then(|new| match kind {
            _ if new == old => Some(new),
            Some(Kind::BirthDate | Kind::EventDate) => timestamp(&new),
            Some(Kind::Phone | Kind::Email | Kind::Url) => new
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || "+-*@._".contains(c))
                .then_some(new),
            Some(Kind::FreeText) => Some(new),
            _ => number(&new, kind, node),
        });
        match new {
            Some(new) => element.set("value", format!("{scheme}{new}")),
            None => element.mask(),
        }
    }

    fn text(&mut self, node: Node<'_, '_>, element: &mut Element) {
        let is_filled = |text: &Node<'_, '_>| text.is_text() && !content(*text).trim().is_empty();
        let Some(first) = node.children().find(is_filled) else { return };
        // The original text of a sex or a race repeats the attribute.
        let coded = (name(node) == "originalText").then(|| kinds::code(parent(node))).flatten();
        let kind = coded.filter(|kind| kind.class() != Class::Sensitive);
        let kind = kind.unwrap_or_else(|| kinds::text(node));
        match self.ask(node, Some(kind), &own_text(node), kind == Kind::Measure) {
            Some(new) => drop(self.texts.insert(first.id(), new)),
            None if node.first_element_child().is_none() && kind != Kind::Measure => element.mask(),
            None => {}
        }
    }

    fn entity_name(&mut self, node: Node<'_, '_>, element: &mut Element) {
        let texts = || node.descendants().filter(Node::is_text);
        let parts = texts().filter(|text| !matches!(name(parent(*text)), "prefix" | "suffix"));
        let words: Vec<&str> = parts.flat_map(|text| content(text).split_whitespace()).collect();
        let is_chinese = words.iter().all(|word| word.chars().all(is_han));
        let old = words.join(if is_chinese { "" } else { " " });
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

fn is_name(node: Node<'_, '_>) -> bool {
    name(node) == "name" && name(parent(node)) != "qualifier"
        || matches!(data_type(node), "PN" | "EN" | "ON" | "TN")
}

pub(super) fn filled<'a>(node: Node<'a, '_>, key: &str) -> Option<&'a str> {
    node.attribute(key).map(str::trim).filter(|value| !value.is_empty())
}

pub(super) fn content<'a>(text: Node<'a, '_>) -> &'a str {
    text.text().unwrap_or_default()
}

pub(super) fn own_text(node: Node<'_, '_>) -> String {
    node.children().filter(Node::is_text).map(content).collect()
}

/// A pseudonym as an OID under the arc for UUIDs (ITU-T X.667).
fn oid(pseudonym: &str) -> String {
    let digest = Sha256::digest(pseudonym);
    format!("2.25.{}", digest[..16].iter().fold(0, |sum, byte| sum << 8 | u128::from(*byte)))
}

/// A date as the type TS. The schema allows a time zone only after a time.
fn timestamp(date: &str) -> Option<String> {
    if date.as_bytes().get(4) == Some(&b'-') && (date.len() == 7 || date.len() >= 10) {
        let digits = date.chars().take(19).filter(|c| !"-: T".contains(*c));
        return Some(digits.collect::<String>()).filter(|text| text.parse::<u64>().is_ok());
    }
    let rest = date.trim_start_matches(|c: char| c.is_ascii_digit());
    let is_zone = rest.chars().all(|c| c.is_ascii_digit() || "+-.".contains(c));
    match date.len() - rest.len() {
        4 | 6 if rest.is_empty() => Some(date.to_owned()),
        8 if is_zone => Some(date[..8].to_owned()),
        10 | 12 | 14 if is_zone => Some(date.to_owned()),
        _ => None,
    }
}

/// A number of the element's type. An age band, such as `45-49` or `90+`, gives its lower bound.
fn number(new: &str, kind: Option<Kind>, node: Node<'_, '_>) -> Option<String> {
    let new = if kind == Some(Kind::Age) { new.split(['-', '+']).next()? } else { new };
    let value = new.parse::<f64>().ok().filter(|value| value.is_finite())?;
    let is_integer = |node| data_type(node).contains("INT") || name(node).ends_with("Number");
    Some(if node.ancestors().take(2).any(is_integer) { format!("{value:.0}") } else { new.into() })
}
