//! A position in a resource. Reading a value removes it, so whatever remains has not been read.

use serde_json::Value;

use crate::builder::ABSENT;
use crate::{Coding, Concept, Quantity};

/// An element that may be missing. JSON of an unexpected shape reads as missing, and so remains.
pub(super) struct Element<'a>(Option<&'a mut Value>);

impl<'a> Element<'a> {
    pub(super) fn new(value: &'a mut Value) -> Self {
        Self(Some(value))
    }

    /// Looks at it without reading it.
    pub(super) fn peek(&self) -> &Value {
        self.0.as_deref().unwrap_or(&Value::Null)
    }

    pub(super) fn has(&self, name: &str) -> bool {
        !self.peek()[name].is_null()
    }

    pub(super) fn get(&mut self, name: &str) -> Element<'_> {
        Element(self.0.as_deref_mut().and_then(|value| value.get_mut(name)))
    }

    /// The items of a list. A single value is a list of one.
    pub(super) fn items(self) -> impl Iterator<Item = Element<'a>> {
        let items: &mut [Value] = match self.0 {
            Some(Value::Array(items)) => items,
            Some(single) => std::slice::from_mut(single),
            None => &mut [],
        };
        items.iter_mut().filter(|item| !item.is_null()).map(Element::new)
    }

    /// Reads all of it.
    pub(super) fn take(self) -> Value {
        self.0.map(Value::take).unwrap_or_default()
    }

    /// Reads a primitive. A missing one is empty.
    pub(super) fn text(self) -> String {
        if self.peek().is_object() || self.peek().is_array() {
            return String::new();
        }
        match self.take() {
            Value::Null => String::new(),
            Value::String(text) if text.trim().len() == text.len() => text,
            Value::String(text) => text.trim().to_owned(),
            other => other.to_string(),
        }
    }

    /// Reads the extensions with this URL from a list of that name.
    pub(super) fn extensions(&mut self, list: &str, url: &str) -> Vec<Value> {
        self.get(list).items().filter(|item| item.peek()["url"] == url).map(Element::take).collect()
    }

    /// Reads the reason why it has no value.
    pub(super) fn absent_reason(&mut self) -> Option<String> {
        Some(self.extensions("extension", ABSENT).pop()?["valueCode"].as_str()?.to_owned())
    }

    /// Reads a `CodeableConcept`, a `Coding` or a `code`.
    pub(super) fn concept(mut self) -> Concept {
        if !self.peek().is_object() {
            let code = Some(self.text()).filter(|code| !code.is_empty());
            let coding = code.map(|code| Coding { code, ..Coding::default() });
            return Concept { text: String::new(), codings: coding.into_iter().collect() };
        }
        self.absent_reason();
        self.get("_text").extensions("extension", TRANSLATION);
        let text = self.get("text").text();
        let mut codings: Vec<_> = self.get("coding").items().map(Element::coding).collect();
        if codings.is_empty() {
            codings.push(self.coding());
        }
        codings.retain(|coding| !coding.code.is_empty() || !coding.display.is_empty());
        Concept { text, codings }
    }

    pub(super) fn quantity(mut self) -> Option<Quantity> {
        let number = Some(self.get("value").text()).filter(|number| !number.is_empty())?;
        self.get("system").take();
        let [comparator, unit, unit_code] =
            ["comparator", "unit", "code"].map(|name| self.get(name).text());
        Some(Quantity { comparator, number, unit, unit_code })
    }

    fn coding(mut self) -> Coding {
        self.get("version").take();
        self.get("userSelected").take();
        self.get("_display").extensions("extension", TRANSLATION);
        let [system, code, display] = ["system", "code", "display"].map(|it| self.get(it).text());
        Coding { system, code, display }
    }
}

/// The same term in another language, which adds no fact.
const TRANSLATION: &str = "http://hl7.org/fhir/StructureDefinition/translation";
