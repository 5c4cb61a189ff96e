//! Clinical words, in both languages, for FHIR's elements and codes.

use std::collections::HashMap;
use std::sync::LazyLock;

use medveil_words::{Text, Words, words};

use crate::{Concept, Prominence};

/// How an element is shown.
#[derive(Clone, Copy)]
pub(super) struct Label {
    /// Elements are shown in this order.
    pub(super) rank: usize,
    /// Empty if the value speaks for itself.
    pub(super) text: Text,
    /// `None` for an administrative element, which is left out.
    pub(super) prominence: Option<Prominence>,
}

static LABELS: LazyLock<HashMap<&str, Label>> = LazyLock::new(|| parse(include_str!("labels.txt")));
static TERMS: LazyLock<HashMap<&str, Label>> = LazyLock::new(|| parse(include_str!("terms.txt")));

/// The label of an element of a type. An element without one cannot be shown.
pub(super) fn label(parent: &str, name: &str) -> Option<Label> {
    LABELS.get(format!("{parent}.{name}").as_str()).or_else(|| LABELS.get(name)).copied()
}

/// The words for a code of an element.
pub fn term(element: &str, code: &str) -> Option<Words> {
    let found = TERMS.get(format!("{element}={code}").as_str()).or_else(|| TERMS.get(code));
    found.map(|term| term.text.into())
}

/// A concept in words. Only HL7's own codes are translated, and the source's text takes priority.
pub fn describe_concept(element: &str, concept: &Concept) -> Words {
    let codings = concept.codings.iter();
    let mut own = codings.filter(|it| it.system.is_empty() || it.system.contains("hl7.org"));
    let known = own.find_map(|coding| term(element, &coding.code));
    let known = known.filter(|known| {
        concept.text.is_empty() || concept.text.replace('-', " ").eq_ignore_ascii_case(&known.en)
    });
    known.unwrap_or_else(|| match concept.coding() {
        Some(coding) if concept.name() == coding.code && coding.display.is_empty() => {
            verbatim(coding.describe())
        }
        _ => verbatim(concept.name()),
    })
}

/// The source's own text, which is not translated.
pub fn verbatim(text: impl Into<String>) -> Words {
    let text = text.into();
    words(text.clone(), text)
}

/// The parts that are not empty, with a separator between them.
pub fn join(parts: impl IntoIterator<Item = Words>, separator: Text) -> Words {
    let parts = parts.into_iter().filter(|part| !part.en.is_empty());
    let (en, zh): (Vec<_>, Vec<_>) = parts.map(|part| (part.en, part.zh)).unzip();
    words(en.join(separator.en), zh.join(separator.zh))
}

pub const SPACE: Text = Text::new(" ", " ");
pub const COMMA: Text = Text::new(", ", "，");
pub const SEMICOLON: Text = Text::new("; ", "；");

fn parse(table: &'static str) -> HashMap<&'static str, Label> {
    let (mut labels, mut prominence) = (HashMap::new(), Some(Prominence::Normal));
    for (rank, line) in table.lines().enumerate().filter(|(_, line)| !line.starts_with('#')) {
        match line {
            "[narrative]" => prominence = Some(Prominence::Narrative),
            "[minor]" => prominence = Some(Prominence::Minor),
            "[administrative]" => prominence = None,
            _ => {
                let mut cells = line.split('|').map(str::trim);
                let [keys, en, zh] = [(); 3].map(|()| cells.next().unwrap_or_default());
                let label = Label { rank, text: Text::new(en, zh), prominence };
                labels.extend(keys.split_whitespace().map(|key| (key, label)));
            }
        }
    }
    labels
}
