//! Reads FHIR R4 resources into entries.
//!
//! | module | subject |
//! |---|---|
//! | `element` | a cursor that removes what it reads |
//! | `facts`, `states` | the typed part of an entry |
//! | `members` | what results inherit from their reports |
//! | `describe`, `timing`, `vocabulary` | all other elements, in clinical words |

mod describe;
mod element;
mod facts;
mod members;
mod states;
mod timing;
pub mod vocabulary;

use describe::{Describer, diagnosis_rank};
use element::Element;
use medveil_fhir::model::TypeId;
use medveil_words::{Words, words};
use serde_json::Value;
use vocabulary::{SEMICOLON, describe_concept, join, term, verbatim};

use crate::builder::{DETAIL, PATIENT, UNREAD, labelled};
use crate::json::{items, member_type, model_type, resource_type};
use crate::resources::target;
use crate::value::SNOMED;
use crate::{
    Concept, Detail, Dose, Entry, Prominence, Quantity, Reaction, ReferenceRange, ResultValue,
    Section, SourceElement, Standing, Warning,
};

/// What laboratories write in the place of a number.
const NO_RESULT: &str = "moly|clot|insufficient|qns|tnp|pending|cancel|see |error|not done|\
                         溶血|凝|不足|未做|未检测|待|备注";

/// Whether resources of this type give entries.
pub fn is_readable(kind: &str) -> bool {
    facts::layout(kind).is_some()
}

/// The name of a type of resource, for people.
pub fn type_title(kind: &str) -> Words {
    term("resource", kind).unwrap_or_else(|| verbatim(kind))
}

/// The concept that names a resource.
pub fn concept(resource: &Value) -> Concept {
    let Some(name) = facts::naming_element(resource) else { return Concept::default() };
    facts::read_name(Element::new(&mut resource[name].clone()))
}

/// Only the concepts, states, times and values of a resource and its components. This is what an
/// analysis needs, and is much faster than [`read`]. What it does not read stays in `resource`.
pub fn read_facts(resource: &mut Value) -> Vec<Entry> {
    let mut resource = Element::new(resource);
    let whole = facts::read(&mut resource);
    let components = resource.get("component").items();
    let mut entries =
        Vec::from_iter(components.map(|mut it| facts::read_component(&mut it, &whole)));
    if entries.is_empty() || whole.value.is_some() {
        entries.insert(0, whole);
    }
    entries
}

/// The entries of all [linked](crate::resources) resources, each with the number of its resource.
pub fn read_all(resources: &[Value]) -> Vec<(usize, Entry)> {
    let reports = members::Reports::new(resources);
    let mut entries = Vec::new();
    for number in 0..resources.len() {
        for mut entry in read(resources, number) {
            reports.pass_on(number, &mut entry);
            let allergy = crate::skin_tests::allergy(&entry);
            entries.extend([entry].into_iter().chain(allergy).map(|entry| (number, entry)));
        }
    }
    entries
}

/// The entries of one of these [linked](crate::resources) resources: one for itself, or one for
/// each component. Attachments must be plain text, and so must the `div` of narratives.
pub fn read(resources: &[Value], number: usize) -> Vec<Entry> {
    let source = &resources[number];
    if !is_readable(resource_type(source)) {
        return Vec::new();
    }
    let (mut remainder, ty) = (source.clone(), model_type(source));
    let mut resource = Element::new(&mut remainder);
    let mut reader = Describer::new(resources, facts::read(&mut resource));
    reader.read_context(source);
    reader.read_drug(&mut resource, ty);
    reader.read_reactions(&mut resource, ty);
    reader.read_rest(&mut resource, ty);
    let mut whole = reader.entry;

    let mut entries = Vec::new();
    for mut component in resource.get("component").items() {
        let mut reader = Describer::new(resources, facts::read_component(&mut component, &whole));
        reader.read_rest(&mut component, member_type(ty, "component"));
        collect_unread(&component.take(), "component", &mut reader.entry.unread);
        entries.push(reader.entry);
    }
    collect_unread(&remainder, "", &mut whole.unread);
    let is_panel = !entries.is_empty() || !source["hasMember"].is_null();
    let is_heading = is_panel && whole.value.is_none();
    if is_heading && !entries.is_empty() {
        let flags = whole.interpretations.iter().map(|it| describe_concept("interpretation", it));
        let (label, value) = (words("as a whole", "整体判读"), join(flags, SEMICOLON));
        whole.details.push(Detail { label, value, prominence: Prominence::Normal });
    }
    for component in &mut entries {
        component.unread.extend(whole.unread.iter().filter(|_| is_heading).cloned());
        component.details.extend(whole.details.iter().filter(|_| is_heading).cloned());
    }
    let is_imaging = whole.categories.iter().any(|category| category.has_code(&["imaging"]));
    if is_heading || is_imaging && matches!(whole.value, Some(ResultValue::Text(_))) {
        whole.section = Section::Reports;
    }
    if entries.is_empty() || !is_heading || !whole.ranges.is_empty() {
        entries.insert(0, whole);
    }
    entries.iter_mut().for_each(warn_of_gaps);
    for element in entries.iter_mut().flat_map(|entry| &mut entry.unread) {
        if let Some(linked) =
            target(&element.value.as_str().into()).and_then(|at| resources.get(at))
        {
            element.value = format!("{}: {}", resource_type(linked), concept(linked).name());
        }
    }
    entries
}

impl Describer<'_> {
    /// Looks at whom and what sample an entry is about.
    fn read_context(&mut self, source: &Value) {
        let resources = self.resources;
        let linked = |reference: &Value| resources.get(target(&reference["reference"])?);
        let mut subjects = ["subject", "patient"].iter().flat_map(|name| items(&source[name]));
        let mut focuses = items(&source["focus"]).iter();
        if subjects.any(|subject| subject["reference"] != PATIENT)
            || focuses.any(|focus| focus["reference"] != PATIENT && linked(focus).is_none())
        {
            self.entry.warn(Warning::OtherSubject);
        }
        let specimen = linked(&source["specimen"]).cloned();
        let specimen = facts::read(&mut Element::new(&mut specimen.unwrap_or_default()));
        self.entry.start = self.entry.start.or(specimen.start);
        self.entry
            .states
            .extend(specimen.states.iter().filter(|it| it.standing() == Standing::Void));
        let site = Element::new(&mut source["bodySite"].clone()).concept();
        let display = source["specimen"]["display"].as_str().filter(|_| {
            // The display of a real reference is often the specimen's number.
            source["specimen"]["reference"].is_null()
        });
        self.entry.sample = [display.unwrap_or(specimen.concept.name()), site.name()].concat();
    }

    fn read_drug(&mut self, resource: &mut Element<'_>, ty: TypeId) {
        if resource.has("medicationReference") && self.entry.concept.name().is_empty() {
            let (concept, details) = self.drug(resource.get("medicationReference"));
            self.entry.concept = concept;
            self.entry.details.extend(details);
        }
        // The dose that a message reports as given is a bare amount.
        let amount = &resource.peek()["dosage"][0]["doseAndRate"][0]["doseQuantity"];
        let bare = serde_json::json!([{ "doseAndRate": [{ "doseQuantity": amount }] }]);
        if resource.peek()["dosage"] == bare {
            for mut dose in resource.get("dosage").items() {
                let amounts = dose.get("doseAndRate").items();
                let amount = amounts.filter_map(|mut it| it.get("doseQuantity").quantity()).next();
                self.entry.value = amount.map(ResultValue::Quantity);
            }
        }
        for name in ["dosageInstruction", "dosage"] {
            for mut dose in resource.get(name).items() {
                let step = dose.get("sequence").text().parse().ok();
                let instruction = self.group(dose, member_type(ty, name));
                self.entry.doses.push(Dose { step, instruction });
            }
        }
        self.entry.doses.retain(|dose| !dose.instruction.en.is_empty());
        self.entry.doses.sort_by_key(|dose| dose.step);
    }

    fn read_reactions(&mut self, resource: &mut Element<'_>, ty: TypeId) {
        if self.entry.section != Section::Allergies {
            return;
        }
        for reaction in resource.get("reaction").items() {
            let is_graded_severe = reaction.peek()["severity"] == "severe";
            let signs = items(&reaction.peek()["manifestation"]).iter();
            let mut codings = signs.flat_map(|sign| items(&sign["coding"]));
            let is_anaphylaxis =
                codings.any(|it| it["system"] == SNOMED && it["code"] == "39579001");
            let description = self.group(reaction, member_type(ty, "reaction"));
            let text = description.en.to_lowercase();
            let is_named = text.contains("anaphyla") || text.contains("休克");
            let is_severe = is_graded_severe || is_anaphylaxis || is_named;
            self.entry.reactions.push(Reaction { is_severe, description });
        }
        self.entry.reactions.sort_by_key(|reaction| !reaction.is_severe);
    }

    /// Reads what a resource and a component both may have.
    fn read_rest(&mut self, object: &mut Element<'_>, ty: TypeId) {
        let flags = object.get("interpretation").items();
        self.entry.interpretations.extend(flags.map(Element::concept));
        for mut range in object.get("referenceRange").items() {
            let kind = Element::new(&mut range.peek()["type"].clone()).concept();
            let is_normal = kind.name().is_empty() || kind.has_code(&["normal", "therapeutic"]);
            let [low, high] = ["low", "high"].map(|name| range.get(name).quantity());
            let text = range.get("text").text();
            let qualifiers = self.group(range, member_type(ty, "referenceRange"));
            self.entry.ranges.push(ReferenceRange { low, high, text, qualifiers, is_normal });
        }
        for column in object.extensions("extension", DETAIL) {
            self.read_column(&column);
        }
        for field in object.extensions("extension", UNREAD) {
            let (path, value) = labelled(&field);
            self.entry.unread.push(SourceElement { path: path.into(), value: value.into() });
        }
        let details = self.details(object, ty);
        self.entry.details.extend(details);
        self.entry.details.extend(other_codings(&self.entry.concept));
    }

    fn read_column(&mut self, column: &Value) {
        let (header, text) = labelled(column);
        let key = header.to_lowercase().replace(' ', "_");
        let chinese = term("header", &key).map_or(header.to_owned(), |known| known.zh);
        let (mut label, mut value) = (words(header, chinese), verbatim(text));
        if self.entry.section == Section::Diagnoses && key == "rank" {
            (label, value) = (Words::default(), diagnosis_rank(text));
        }
        let names_isolate =
            key == "organism" || key == "parent_result" || key == "group" && text.contains(' ');
        self.entry.has_isolate |= names_isolate;
        if names_isolate || ["specimen", "qualifier", "reported_in"].contains(&key.as_str()) {
            self.entry.sample.push_str(text);
        }
        let is_narrative = !column["extension"][1]["valueMarkdown"].is_null();
        let prominence = if is_narrative { Prominence::Narrative } else { Prominence::Normal };
        self.entry.details.push(Detail { label, value, prominence });
    }
}

/// The codes and displays that an entry's name and first code do not show.
fn other_codings(concept: &Concept) -> Option<Detail> {
    let others = concept.codings.iter().filter(|coding| {
        let is_named = coding.display.is_empty() || coding.display == concept.name();
        !is_named || !coding.code.is_empty() && Some(*coding) != concept.coding()
    });
    let value = join(others.map(|coding| verbatim(coding.describe())), SEMICOLON);
    let (label, prominence) = (words("coded as", "编码"), Prominence::Minor);
    (!value.en.is_empty()).then_some(Detail { label, value, prominence })
}

fn warn_of_gaps(entry: &mut Entry) {
    let is_expected = entry.standing() < Standing::Planned;
    let is_excuse = |quantity: &Quantity| {
        let text = quantity.number.to_lowercase();
        !text.contains(char::is_numeric) && NO_RESULT.split('|').any(|word| text.contains(word))
    };
    let lacks_value = entry.value.is_none() || entry.quantity().is_some_and(is_excuse);
    if entry.section == Section::Results && lacks_value && is_expected {
        entry.warn(Warning::NoValue);
    }
    let needs_name = !matches!(entry.section, Section::Visits | Section::Reports | Section::Other);
    if needs_name && entry.concept.name().is_empty() {
        entry.warn(Warning::Unnamed);
    }
}

/// Lists the values that reading has left.
fn collect_unread(remainder: &Value, path: &str, unread: &mut Vec<SourceElement>) {
    match remainder {
        Value::Null => {}
        Value::Array(items) => {
            for (position, item) in items.iter().enumerate() {
                collect_unread(item, &format!("{path}[{position}]"), unread);
            }
        }
        Value::Object(members) => {
            for (name, member) in members.iter().filter(|(name, _)| *name != "resourceType") {
                collect_unread(member, format!("{path}.{name}").trim_start_matches('.'), unread);
            }
        }
        primitive => {
            let value = primitive.as_str().map_or_else(|| primitive.to_string(), str::to_owned);
            unread.push(SourceElement { path: path.to_owned(), value });
        }
    }
}
