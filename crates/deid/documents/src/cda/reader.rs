//! Lists all that a document says, so that a release can be compared with its source.
//!
//! It does not use the writer. Of a release it hides nothing but blanks, the marks of removed
//! values and the numbers of XML IDs; a link is listed by the place to which it leads.

use std::collections::HashMap;

use medveil_identifiers::kind::Kind;
use roxmltree::{Attribute, Node};

use super::fields::Describer;
use super::kinds::{self, XSI, name, parent};
use super::runs::{self, Run, RunText};
use super::schema::{
    Content, DECLARATION, KEYWORDS, SDTC, V3, content, filled, is_keyword, is_title, own_text,
    prefix, qualified_type,
};
use super::spelling::{Spelling, joined_name, split_scheme};
use super::{Cda, Field, attachments};
use crate::error::Budget;

/// Whether a document is read before or after its release.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Side {
    Source,
    Released,
}

/// A step of the walk over a document.
pub enum Part<'a> {
    /// An element begins. These are its prefix and its name.
    Start([&'a str; 2]),
    /// Something in the element, under the name of its attribute or under [`TEXT`].
    Value(&'a str, Value<'a>),
    End,
}

/// An attribute or a text.
pub enum Value<'a> {
    /// It is never released.
    Unwanted(&'a str),
    /// It is about the structure, and is copied.
    Structure(&'a str),
    /// The rules decide about it.
    Field {
        field: Field<'a>,
        spelling: Spelling,
        /// The position of a code or a name that it would give away. It is released only if that
        /// one is unchanged.
        repeats: Option<u32>,
    },
}

/// The key of an element's text.
pub const TEXT: &str = "text()";

/// The key of all that no standard defines. Its own name may be a patient's.
const OTHER: &str = "other";

/// The attributes with values. A code precedes its name, and an extension its root.
const VALUE_KEYS: [&str; 9] = [
    "code",
    "codeSystem",
    "codeSystemName",
    "codeSystemVersion",
    "displayName",
    "extension",
    "root",
    "unit",
    "value",
];

/// What an element's ancestors say about its values.
#[derive(Clone, Copy)]
enum Scope {
    /// They are its own, and may repeat the value at this position.
    Free(Option<u32>),
    /// Its text is part of the name at this position.
    Name(Option<u32>),
    /// Its text is part of a run.
    Narrative,
    /// Its text is struck out, or stands for something that is not released.
    Unwanted,
}

struct Reader<'a, 'x, 's> {
    see: &'s mut dyn FnMut(Part<'_>),
    side: Side,
    reads_hidden: bool,
    budget: Budget,
    describer: Describer,
    codes: HashMap<String, Option<Kind>>,
    /// For each ID in a narrative, the number of its element among those of all narratives.
    targets: HashMap<&'a str, usize>,
    /// The present narrative, and its remaining runs.
    narrative: Node<'a, 'x>,
    runs: std::vec::IntoIter<(Kind, Run<'a, 'x>)>,
}

impl Cda<'_> {
    /// Shows each element and each value, in the order of the document.
    pub fn read(&self, side: Side, see: &mut dyn FnMut(Part<'_>)) {
        let root = self.document.root_element();
        let mut reader = Reader {
            see,
            side,
            reads_hidden: self.reads_hidden,
            budget: Budget::new("CDA"),
            describer: Describer::default(),
            codes: root.descendants().filter_map(kinds::standard_code).collect(),
            targets: HashMap::new(),
            narrative: root,
            runs: Vec::new().into_iter(),
        };
        reader.number_targets(root, false, &mut 0);
        reader.element(root, Scope::Free(None));
    }
}

impl<'a, 'x> Reader<'a, 'x, '_> {
    fn number_targets(&mut self, node: Node<'a, 'x>, is_narrative: bool, count: &mut usize) {
        let is_narrative = is_narrative || (name(parent(node)), name(node)) == ("section", "text");
        if is_narrative {
            *count += 1;
            for id in node.attribute("ID").unwrap_or_default().split_whitespace() {
                self.targets.entry(id).or_insert(*count);
            }
        }
        for child in node.children().filter(|child| prefix(*child).is_some()) {
            self.number_targets(child, is_narrative, count);
        }
    }

    fn element(&mut self, node: Node<'a, 'x>, scope: Scope) {
        let Some(prefix) = prefix(node) else { return self.unwanted(OTHER, name(node)) };
        (self.see)(Part::Start([prefix, name(node)]));
        let content = matches!(scope, Scope::Free(_)).then(|| Content::of(node));
        let attached = (content == Some(Content::Attachment) && self.side == Side::Source)
            .then(|| attachments::read(node, &mut self.budget, self.reads_hidden))
            .flatten();
        self.structure(node, attached.is_some());

        let mut repeats = if let Scope::Free(position) = scope { position } else { None };
        for key in VALUE_KEYS {
            self.attribute(node, content, key, &mut repeats);
        }

        let inner = match (content, scope) {
            (Some(Content::Narrative), _) => {
                (self.narrative, self.runs) = (node, runs::of(node).into_iter());
                Scope::Narrative
            }
            (Some(Content::Name), _) => Scope::Name(self.entity_name(node, repeats)),
            (Some(Content::Values), _) => {
                let kind = kinds::own_text(node);
                let (text, is_code) = (own_text(node), kind == Kind::Measure);
                self.field(node, TEXT, (Some(kind), &text, is_code), Spelling::Text, repeats);
                Scope::Free(repeats)
            }
            (Some(Content::Attachment), _) => {
                match attached {
                    Some(attached) => {
                        let text = (Some(Kind::FreeText), attached.text.as_str(), false);
                        self.field(node, TEXT, text, Spelling::Text, repeats);
                    }
                    None => self.unwanted(TEXT, &own_text(node)),
                }
                Scope::Unwanted
            }
            (_, Scope::Name(position)) if is_title(node) => {
                self.field(node, TEXT, (None, &own_text(node), false), Spelling::Text, position);
                scope
            }
            (_, Scope::Name(_) | Scope::Narrative) => scope,
            (Some(Content::Uncovered) | None, _) => {
                self.unwanted(TEXT, &own_text(node));
                Scope::Unwanted
            }
            (Some(Content::Template | Content::Reference | Content::Identifier), _) => {
                self.unwanted(TEXT, &own_text(node));
                scope
            }
        };
        node.children().for_each(|child| self.child(child, inner));

        let ends_run = matches!(scope, Scope::Narrative) && runs::is_block(node);
        if ends_run || content == Some(Content::Narrative) {
            self.run();
        }
        (self.see)(Part::End);
    }

    fn child(&mut self, node: Node<'a, 'x>, scope: Scope) {
        match scope {
            _ if node.is_text() => {}
            _ if !node.is_element() => self.stray(),
            Scope::Narrative if runs::is_deleted(node) => self.element(node, Scope::Unwanted),
            Scope::Narrative if prefix(node).is_some() && runs::is_block(node) => {
                self.run();
                self.element(node, scope);
            }
            _ => self.element(node, scope),
        }
    }

    /// Lists the attributes that say nothing about a person, and those that no standard defines.
    fn structure(&mut self, node: Node<'a, 'x>, becomes_text: bool) {
        let is_declared = node.namespaces().all(|space| {
            matches!(
                (space.name(), space.uri()),
                (None, V3) | (Some("sdtc"), SDTC) | (Some("xsi"), XSI) | (Some("xml"), _)
            )
        });
        if !is_declared || node.parent().is_some_and(has_more_than_the_root) {
            self.stray();
        }
        // Without an empty cell, the others would stand under the wrong headings.
        if matches!(name(node), "td" | "th") {
            self.copied("cell", name(node));
        }

        let mut attributes = Vec::from_iter(node.attributes());
        attributes.sort_by_key(|attribute| attribute.name());
        attributes
            .retain(|attribute| attribute.name() != MEDIA_TYPE || attribute.namespace().is_some());
        for attribute in attributes {
            self.structural(node, attribute);
        }
        match node.attribute(MEDIA_TYPE) {
            _ if becomes_text => self.copied(MEDIA_TYPE, "text/plain"),
            Some(value) if is_keyword(value) => self.copied(MEDIA_TYPE, value),
            value => self.unwanted(MEDIA_TYPE, value.unwrap_or_default()),
        }
    }

    fn structural(&mut self, node: Node<'a, 'x>, attribute: Attribute<'a, 'x>) {
        let (key, value) = (attribute.name(), attribute.value());
        match (attribute.namespace(), key) {
            (Some(XSI), "type") => match qualified_type(node) {
                _ if self.side == Side::Released => self.copied("xsi:type", value),
                Some(qualified) => self.copied("xsi:type", &qualified),
                None => self.unwanted("xsi:type", value),
            },
            (Some(XSI), "nil") if is_keyword(value) => self.copied("xsi:nil", value),
            (None, "nullFlavor") if value == "MSK" => {}
            (None, "ID") => value.split_whitespace().for_each(|id| self.check_id(id)),
            (None, "IDREF" | "referencedObject" | "headers") => {
                value.split_whitespace().for_each(|id| self.link(key, id));
            }
            (None, "href") if value.starts_with('#') => self.link(key, &value[1..]),
            (None, _) if KEYWORDS.contains(key) && is_keyword(value) => self.copied(key, value),
            (None, _) if VALUE_KEYS.contains(&key) => {}
            _ => self.unwanted(OTHER, key),
        }
    }

    /// Lists one of the [`VALUE_KEYS`]. What follows a code `repeats` it.
    fn attribute(
        &mut self,
        node: Node<'a, 'x>,
        content: Option<Content>,
        key: &str,
        repeats: &mut Option<u32>,
    ) {
        let Some(value) = filled(node, key) else { return };
        let (kind, is_code, spelling) = match (content, key) {
            (Some(Content::Values), "value") => return self.value(node, value),
            (Some(Content::Values), "unit") => match self.in_years(node) {
                Some((_, unit)) => return self.copied(key, unit),
                None => (None, true, Spelling::Attribute),
            },
            (Some(Content::Values), "code") => (kinds::code(node), true, Spelling::Code),
            (Some(Content::Values), "displayName") if filled(node, "code").is_none() => {
                (kinds::uncoded(node), false, Spelling::Attribute)
            }
            (Some(Content::Values), "displayName" | "codeSystemName") => {
                (None, false, Spelling::Attribute)
            }
            (Some(Content::Values), "codeSystem" | "codeSystemVersion")
            | (Some(Content::Template), "root" | "extension") => (None, true, Spelling::Attribute),
            (Some(Content::Reference), "value") => match value.strip_prefix('#') {
                Some(id) => return self.link(key, id),
                None => (Some(Kind::Url), true, Spelling::Address),
            },
            (Some(Content::Identifier), "extension") => {
                (Some(kinds::identifier(node)), false, Spelling::Attribute)
            }
            (Some(Content::Identifier), "root") => match kinds::national_root(value) {
                Some(_) => return self.copied(key, value),
                None => (Some(kinds::root(node)), true, Spelling::Oid),
            },
            _ => return self.unwanted(key, value),
        };

        // A code's system stays beside its new code.
        let is_independent = key.starts_with("codeSystem") || key == "unit" || key == "root";
        let repeated = repeats.filter(|_| !is_independent);
        let position = self.field(node, key, (kind, value, is_code), spelling, repeated);
        if key == "code" && kind.is_some() {
            *repeats = position;
        }
    }

    fn value(&mut self, node: Node<'a, 'x>, whole: &str) {
        let years = self.in_years(node).map(|(years, _)| years);
        let (scheme, value) = split_scheme(years.as_deref().unwrap_or(whole));
        self.copied("scheme", scheme);

        // The year or month that stands for a date no longer shows that it is one.
        let is_period = self.side == Side::Released
            && !node.has_attribute("unit")
            && matches!(value.len(), 4 | 6);
        let kind = match kinds::value(node, whole) {
            Some(Kind::Measure | Kind::LaboratoryValue) if is_period => Some(Kind::EventDate),
            kind => kind,
        };
        let is_code = matches!(kind, None | Some(Kind::Measure | Kind::LaboratoryValue));
        self.field(node, "value", (kind, value, is_code), Spelling::of_value(node, kind), None);
    }

    /// The age of a source that gives it in a smaller unit. Rules get it in years.
    fn in_years(&self, node: Node<'a, 'x>) -> Option<(String, &'static str)> {
        let value = filled(node, "value").filter(|_| self.side == Side::Source)?;
        let years = kinds::in_years(value, node.attribute("unit"))?;
        (kinds::value(node, value) == Some(Kind::Age)).then_some(years)
    }

    /// Lists a name as one text, and returns its position.
    fn entity_name(&mut self, node: Node<'a, 'x>, repeats: Option<u32>) -> Option<u32> {
        let texts = node.descendants().filter(|text| text.is_text() && !is_title(parent(*text)));
        let (mut all, mut standard) = (Vec::new(), Vec::new());
        for text in texts {
            let mut elements = text.ancestors().skip(1).take_while(|element| *element != node);
            if elements.all(|element| prefix(element).is_some()) {
                standard.extend(content(text).split_whitespace());
            }
            all.extend(content(text).split_whitespace());
        }
        let (whole, spelling) =
            (joined_name(all), Spelling::Name { unchanged: joined_name(standard) });
        self.field(node, TEXT, (Some(kinds::entity_name(node)), &whole, false), spelling, repeats)
    }

    /// Lists the next run of the narrative.
    fn run(&mut self) {
        let Some((kind, run)) = self.runs.next() else { return };
        let text = RunText::of(&run);
        let (kind, is_code) = text.kind(kind, &self.codes);
        self.field(self.narrative, TEXT, (kind, &text.shown, is_code), Spelling::Text, None);
    }

    /// Lists where a link leads, if that is in a narrative.
    fn link(&mut self, key: &str, id: &str) {
        self.check_id(id);
        if let Some(target) = self.targets.get(id).map(usize::to_string) {
            self.copied(key, &target);
        }
    }

    /// A release numbers its IDs, and no document has ten million.
    fn check_id(&mut self, id: &str) {
        let number = id.strip_prefix('n').filter(|number| number.len() <= 7);
        if number.is_none_or(|number| number.parse::<u32>().is_err()) {
            self.stray();
        }
    }

    /// Lists a value with its kind and whether it is a code, and returns its position.
    fn field(
        &mut self,
        node: Node<'a, 'x>,
        key: &str,
        (kind, value, is_code): (Option<Kind>, &str, bool),
        spelling: Spelling,
        repeats: Option<u32>,
    ) -> Option<u32> {
        let field = self.describer.field(node, kind, value, is_code)?;
        let position = field.position;
        (self.see)(Part::Value(key, Value::Field { field, spelling, repeats }));
        Some(position)
    }

    fn copied(&mut self, key: &str, value: &str) {
        (self.see)(Part::Value(key, Value::Structure(value)));
    }

    fn unwanted(&mut self, key: &str, value: &str) {
        (self.see)(Part::Value(key, Value::Unwanted(value.trim())));
    }

    /// Notes syntax that a source may have, but no release: a comment, or an ID of its own.
    fn stray(&mut self) {
        if self.side == Side::Released {
            self.unwanted(OTHER, "syntax");
        }
    }
}

/// Whether a node is the whole document, and has more than the usual declaration and one element.
fn has_more_than_the_root(node: Node<'_, '_>) -> bool {
    let is_declared = node.document().input_text().starts_with(DECLARATION);
    node.is_root() && (!is_declared || node.children().count() > 1)
}

/// It comes last among the attributes, since a release may add it.
const MEDIA_TYPE: &str = "mediaType";
