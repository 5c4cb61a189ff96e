//! Puts any labelled element into words, by its type in the model of R4.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use medveil_fhir::model::{Category, Model, TypeId};
use medveil_words::{Text, Words, words};
use serde_json::Value;

use super::element::Element;
use super::vocabulary::{COMMA, SEMICOLON, SPACE, describe_concept, join, label, term, verbatim};
use super::{facts, states, timing};
use crate::builder::PARTIAL_TEXT;
use crate::json::{self, model_type, resource_type, type_name};
use crate::resources::{drug_targets, target};
use crate::{Concept, Detail, Entry, Prominence, Standing, State, Warning};

/// The most drugs and ingredients that one entry follows. They may refer to each other in a circle.
const MAX_DRUGS: usize = 64;

/// Describes the elements of one entry, and notes on it what they lack.
pub(super) struct Describer<'a> {
    pub(super) resources: &'a [Value],
    pub(super) entry: Entry,
    drugs: usize,
}

impl<'a> Describer<'a> {
    pub(super) fn new(resources: &'a [Value], entry: Entry) -> Self {
        Self { resources, entry, drugs: 0 }
    }

    /// Reads the labelled members of an object.
    pub(super) fn details(&mut self, object: &mut Element<'_>, ty: TypeId) -> Vec<Detail> {
        let mut members = Vec::new();
        for (property, value) in object.peek().as_object().into_iter().flatten() {
            if let Some(element) = Model::r4().element(ty, property.trim_start_matches('_'))
                && let Some(label) = label(type_name(ty), element.name)
                && !value.is_null()
            {
                members.push((label, element, property.clone()));
            }
        }
        members.sort_by_key(|(label, ..)| label.rank);
        let mut details = Vec::new();
        for (label, element, property) in members {
            let member = object.get(&property);
            let Some(prominence) = label.prominence else {
                member.take();
                continue;
            };
            let truth = member.peek().as_bool().map(|truth| format!("{}={truth}", element.name));
            if let Some(value) = truth.and_then(|truth| term("", &truth)) {
                member.take();
                details.push(Detail { label: Words::default(), value, prominence });
                continue;
            }
            let warnings = self.entry.warnings.len();
            let mut values: Vec<_> =
                member.items().map(|item| self.value(item, element.name, element.ty)).collect();
            values.dedup();
            if prominence == Prominence::Minor && !["result", "hasMember"].contains(&element.name) {
                // A missing order is named in its detail. It casts no doubt on the entry.
                self.entry.warnings.truncate(warnings);
            }
            let separator = if prominence == Prominence::Narrative { PARAGRAPH } else { SEMICOLON };
            let value = join(values, separator);
            details.push(Detail { label: label.text.into(), value, prominence });
        }
        details.retain(|detail| !detail.value.en.is_empty());
        details
    }

    /// Reads an object as one phrase.
    pub(super) fn group(&mut self, mut object: Element<'_>, ty: TypeId) -> Words {
        let has_text = object.peek()["text"].is_string();
        let mut details = self.details(&mut object, ty);
        match type_name(ty) {
            "Composition.section" => phrase(details, LINE),
            // The prescriber's words stand above the coded form, so that no dose is counted twice.
            "Dosage" | "MedicationAdministration.dosage" if has_text && details.len() > 1 => {
                let text = details.remove(0).value;
                details.retain(|it| !it.label.en.is_empty() || it.value.en != text.en);
                let Words { en, zh } = phrase(details, COMMA);
                let coded = (!en.is_empty()).then(|| words!("({en})", "（{zh}）"));
                join([text].into_iter().chain(coded), LINE)
            }
            _ => phrase(details, COMMA),
        }
    }

    /// Reads a reference to a drug or a substance, with all that is known about that.
    pub(super) fn drug(&mut self, mut reference: Element<'_>) -> (Concept, Vec<Detail>) {
        let display = reference.get("display").text();
        let found = self.follow(&mut reference).filter(|_| self.drugs < MAX_DRUGS);
        let Some(mut drug) = found.cloned() else {
            self.entry.warn(Warning::UnresolvedReference);
            return (Concept { text: display, codings: Vec::new() }, Vec::new());
        };
        self.drugs += 1;
        let ty = model_type(&drug);
        let mut element = Element::new(&mut drug);
        if element.get("status").text() == State::EnteredInError.code()
            || states::has_modifier_extension(element.peek())
        {
            states::reject(Warning::UnknownModifier, &mut self.entry);
        }
        let mut concept = element.get("code").concept();
        let mut details = self.details(&mut element, ty);
        if concept.name() == concept.coding().map_or("", |coding| &coding.code) {
            let ingredients = details.iter().find(|detail| detail.label.en == "ingredient");
            let ingredients = ingredients.filter(|_| display.is_empty());
            concept.text = ingredients.map_or(display, |detail| detail.value.en.clone());
        } else if !display.is_empty() && !display.eq_ignore_ascii_case(concept.name()) {
            let (label, value) = (words("ordered as", "医嘱名称"), verbatim(display));
            details.push(Detail { label, value, prominence: Prominence::Normal });
        }
        details.retain(|detail| detail.value.en != concept.text);
        super::collect_unread(&drug, type_name(ty), &mut self.entry.unread);
        (concept, details)
    }

    fn value(&mut self, mut element: Element<'_>, name: &str, ty: TypeId) -> Words {
        if type_name(ty) == "Reference" {
            return self.reference(element, name);
        }
        let reason = element.absent_reason();
        let value = match type_name(ty) {
            "CodeableConcept" | "Coding" => describe_concept(name, &element.concept()),
            "code" | "boolean" => {
                let code = element.text();
                term(name, &code).unwrap_or_else(|| verbatim(code))
            }
            "Quantity" | "Age" | "Duration" | "Count" | "Distance" => {
                element.quantity().map(|it| verbatim(it.describe())).unwrap_or_default()
            }
            "Range" => verbatim(facts::range(element)),
            "Ratio" => verbatim(facts::ratio(element)),
            "Period" => verbatim(facts::period(element)),
            "date" | "dateTime" | "instant" => verbatim(facts::time_text(element)),
            "Timing" => timing::describe(element),
            "Annotation" => {
                element.get("authorReference").take();
                let time = facts::time_text(element.get("time"));
                join([time, element.get("text").text()].map(verbatim), SPACE)
            }
            "Narrative" => {
                element.get("status").take();
                verbatim(element.get("div").text())
            }
            "Attachment" => self.attachment(element),
            _ if name == "rank" => diagnosis_rank(&element.text()),
            _ if Model::r4().category(ty) == Category::Primitive => verbatim(element.text()),
            _ => self.group(element, ty),
        };
        let reason = reason.map(|code| term("", &code).unwrap_or_else(|| verbatim(code)));
        join([value].into_iter().chain(reason), COMMA)
    }

    /// The name of a reference's target, and its state if it is not a plain fact.
    fn reference(&mut self, mut reference: Element<'_>, name: &str) -> Words {
        let linked = target(&reference.peek()["reference"]).and_then(|at| self.resources.get(at));
        if linked.is_some_and(|it| matches!(resource_type(it), "Medication" | "Substance")) {
            let (concept, details) = self.drug(reference);
            return join([describe_concept(name, &concept), phrase(details, COMMA)], COMMA);
        }
        let display = reference.get("display").text();
        if reference.absent_reason().as_deref() == Some("masked") {
            return term("", "masked").unwrap_or_default();
        }
        let is_linked = reference.has("reference");
        let Some(resource) = self.follow(&mut reference) else {
            if !is_linked && !display.is_empty() {
                return verbatim(display);
            }
            self.entry.warn(Warning::UnresolvedReference);
            return join([verbatim(display), words("(record missing)", "（记录缺失）")], SPACE);
        };
        let mut fact = facts::read(&mut Element::new(&mut resource.clone()));
        if let Some(drug) = drug_targets(resource).find_map(|at| self.resources.get(at)) {
            fact.concept = super::concept(drug);
        }
        let title = match fact.concept.name() {
            "" if display.is_empty() => super::type_title(resource_type(resource)),
            "" => verbatim(display),
            _ => describe_concept(name, &fact.concept),
        };
        let doubts = fact.states.iter().filter(|state| {
            state.standing() == Standing::Unconfirmed || state.standing() >= Standing::Negated
        });
        let doubts =
            doubts.map(|it| it.title()).map(|Text { en, zh }| words!("({en})", "（{zh}）"));
        join([title].into_iter().chain(doubts), SPACE)
    }

    fn follow(&self, reference: &mut Element<'_>) -> Option<&'a Value> {
        reference.absent_reason();
        reference.get("type").take();
        let found = self.resources.get(target(&reference.get("reference").take())?);
        found.filter(|resource| !resource.is_null())
    }

    fn attachment(&mut self, mut attachment: Element<'_>) -> Words {
        let is_partial = !attachment.extensions("extension", PARTIAL_TEXT).is_empty();
        let [title, media_type, data, ..] =
            ["title", "contentType", "data", "language", "creation", "size", "hash", "url"]
                .map(|name| attachment.get(name).text());
        let bytes = STANDARD.decode(data).ok().filter(|_| media_type.starts_with("text/plain"));
        let text = bytes.and_then(|bytes| String::from_utf8(bytes).ok()).unwrap_or_default();
        if is_partial || text.is_empty() {
            self.entry.warn(Warning::UnreadableAttachment);
        }
        let title = if title == self.entry.concept.name() { "" } else { &title };
        join([title, text.trim()].map(verbatim), LINE)
    }
}

/// `principal diagnosis` for the rank 1.
pub(super) fn diagnosis_rank(rank: &str) -> Words {
    let is_secondary = json::is_number(rank) && rank != "1" && rank != "0";
    term("rank", if is_secondary { "other" } else { rank }).unwrap_or_else(|| verbatim(rank))
}

fn phrase(details: Vec<Detail>, separator: Text) -> Words {
    let mut parts: Vec<_> =
        details.into_iter().map(|detail| join([detail.label, detail.value], SPACE)).collect();
    parts.dedup();
    join(parts, separator)
}

const LINE: Text = Text::new("\n", "\n");
const PARAGRAPH: Text = Text::new("\n\n", "\n\n");
