//! Local recoding: replaces the attributes of patients in a record that the rules have cleaned, and
//! removes the elements that repeat them.

use std::borrow::Cow;
use std::sync::{Arc, LazyLock};

use medveil_deid_core::detect::answers;
use medveil_deid_core::kind::Kind;
use memchr::memmem::Finder;
use serde_json::{Map, Value, json};

use crate::facts::{ATTRIBUTES, tells_attribute};
use crate::node::Node;
use crate::{criteria, people, scan};

/// Takes a patient's raw identifier, and changes the values of the format's attributes in place. An
/// empty value is removed.
pub type Recoder = Arc<dyn Fn(&str, &mut [String]) + Send + Sync>;

/// Recodes `cleaned`, which the rules made of `raw`; `None` if nothing changes.
pub(super) fn record(raw: &[u8], cleaned: &[u8], recoder: &Recoder) -> Option<Vec<u8>> {
    static MARKS: LazyLock<Vec<Finder<'static>>> = LazyLock::new(|| {
        let marks = ["\"Patient\"", "Person\"", "Age\"", "\\u00"];
        marks.into_iter().chain(AGE_CODES).map(Finder::new).collect()
    });
    static VALUE: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new("\"value"));
    // Most results are quantities, which need no closer look.
    let may_answer = |at: usize| {
        let rest = &cleaned[at + VALUE.needle().len()..];
        !rest.starts_with(b"\"") && !rest.starts_with(b"Quantity")
    };
    if !VALUE.find_iter(cleaned).any(may_answer) {
        MARKS.iter().find_map(|mark| mark.find(cleaned))?;
    }
    let (before, mut after) = (patients(raw), patients(cleaned));
    // If a rule removed some patients of a Bundle, the others cannot be told by their position.
    if before.len() != after.len() {
        after.clear();
    }
    let patients = after.into_iter().zip(before).map(|((at, _), (_, id))| (at, id)).collect();
    let rewriter = Rewriter { bytes: cleaned, patients, recoder };
    rewriter.value(scan::space(cleaned, 0), "")
}

/// The offset and identifier of each Patient that is the record, or one of its entries.
fn patients(bytes: &[u8]) -> Vec<(usize, String)> {
    let text = std::str::from_utf8(bytes).unwrap_or_default();
    let root = Node { bytes, at: scan::space(bytes, 0) };
    let entries = root.children("entry").into_iter();
    let entries = entries.filter_map(|entry| Some((first(entry, "resource")?, entry)));
    std::iter::once((root, root))
        .chain(entries)
        .filter(|(resource, _)| resource.member_text("resourceType").as_deref() == Some("Patient"))
        .map(|(resource, entry)| {
            let id = people::name(text, resource.at, entry.member_text("fullUrl").as_deref());
            (resource.at, id.unwrap_or_default())
        })
        .collect()
}

/// Rebuilds the objects and lists that change, and copies the other values byte for byte.
struct Rewriter<'a> {
    bytes: &'a [u8],
    /// The raw identifiers of the patients to recode, sorted by offset.
    patients: Vec<(usize, String)>,
    recoder: &'a Recoder,
}

impl Rewriter<'_> {
    /// The new form of a value in a resource of this type; `None` if it is unchanged.
    fn value(&self, at: usize, resource: &str) -> Option<Vec<u8>> {
        match self.bytes.get(at)? {
            b'{' => self.object(Node { bytes: self.bytes, at }, resource),
            b'[' => {
                let items = criteria::items(self.bytes, at);
                let items: Vec<_> = items.map(|at| self.part(at, at, resource)).collect();
                is_changed(&items).then(|| [b"[".as_slice(), &items.join(&b','), b"]"].concat())
            }
            _ => None,
        }
    }

    /// The item or member that begins at `start`, and whose value is at `at`.
    fn part(&self, start: usize, at: usize, resource: &str) -> Cow<'_, [u8]> {
        match self.value(at, resource) {
            Some(value) => Cow::Owned([&self.bytes[start..at], &value].concat()),
            None => Cow::Borrowed(&self.bytes[start..scan::pass(self.bytes, at).unwrap_or(at)]),
        }
    }

    fn object(&self, node: Node<'_>, resource: &str) -> Option<Vec<u8>> {
        let ty = node.member_text("resourceType");
        let resource = ty.as_deref().unwrap_or(resource);
        let is_age = resource == "Observation" && has_age_code(node);
        let is_answer = answers_demographic(node, resource);
        let (mut members, mut has_lost) = (Vec::new(), false);
        for (key, at) in criteria::members(self.bytes, node.at) {
            let name = key.text(self.bytes);
            let name = name.trim_start_matches('_');
            let is_result = name.starts_with("value") || name == "answer";
            if (is_age && name != "answer" || is_answer) && is_result
                || tells_attribute(ty.as_deref(), name)
            {
                has_lost = true;
            } else {
                members.push(self.part(key.start - 1, at, resource));
            }
        }
        if let Ok(found) = self.patients.binary_search_by_key(&node.at, |(at, _)| *at) {
            for (name, value) in self.attributes(node, &self.patients[found].1) {
                members.push(Cow::Owned(format!("\"{name}\":{value}").into_bytes()));
            }
        }
        (has_lost || is_changed(&members))
            .then(|| [b"{".as_slice(), &members.join(&b','), b"}"].concat())
    }

    /// The recoded elements of a Patient, without those that cannot hold their label.
    fn attributes(&self, patient: Node<'_>, id: &str) -> Vec<(&'static str, Value)> {
        let mut labels = read_attributes(patient);
        (self.recoder)(id, &mut labels);

        let [gender, birth, status, places @ ..] = labels;
        let mut elements = Vec::new();
        if ["male", "female", "other", "unknown"].contains(&gender.as_str()) {
            elements.push(("gender", gender.into()));
        }
        if is_date(&birth) {
            elements.push(("birthDate", birth.into()));
        }
        let address = filled(ATTRIBUTES[3..].iter().map(|(path, _)| last_name(path)).zip(places));
        if !address.is_empty() {
            elements.push(("address", json!([address])));
        }
        if !status.is_empty() {
            let coding = first(patient, "maritalStatus").and_then(|it| first(it, "coding"));
            let coding = filled([("code", status), ("system", text(coding, "system"))]);
            elements.push(("maritalStatus", json!({ "coding": [coding] })));
        }
        elements
    }
}

/// The values of [`ATTRIBUTES`].
pub(crate) fn read_attributes(patient: Node<'_>) -> [String; ATTRIBUTES.len()] {
    let (bytes, mut values) = (patient.bytes, <[String; ATTRIBUTES.len()]>::default());
    let [gender, birth, status, places @ ..] = &mut values;
    for (key, at) in criteria::members(bytes, patient.at) {
        let node = Node { bytes, at }.first();
        let own = || node.and_then(Node::text).unwrap_or_default().into_owned();
        match &*key.text(bytes) {
            "gender" => *gender = own(),
            "birthDate" => *birth = own(),
            "maritalStatus" => *status = text(node.and_then(|it| it.child("coding")), "code"),
            "address" => {
                let names = std::array::from_fn(|at| last_name(ATTRIBUTES[3 + at].0));
                let parts = node.map(|address| address.members(names)).unwrap_or([None; _]);
                *places = parts.map(|part| {
                    part.and_then(|it| it.first()?.text()).unwrap_or_default().into_owned()
                });
            }
            _ => {}
        }
    }
    values
}

fn text(node: Option<Node<'_>>, name: &str) -> String {
    node.and_then(|node| node.member_text(name)).unwrap_or_default().into_owned()
}

/// Whether an observation, one of its components or an item of a questionnaire has a demographic as
/// its result.
fn answers_demographic(node: Node<'_>, resource: &str) -> bool {
    let (mut items, mut results) = (Vec::new(), Vec::new());
    let holders = match resource {
        "Observation" => {
            node.children("code").into_iter().for_each(|code| concept_texts(code, &mut items));
            vec![node]
        }
        "QuestionnaireResponse" => {
            items.extend(["linkId", "text"].into_iter().filter_map(|name| node.member_text(name)));
            node.children("answer")
        }
        _ => return false,
    };
    if items.is_empty() {
        return false;
    }
    let mut is_score = false;
    for holder in holders {
        for (key, at) in criteria::members(holder.bytes, holder.at) {
            let value = Node { bytes: holder.bytes, at };
            match &*key.text(holder.bytes) {
                "valueString" => results.extend(value.text()),
                "valueCodeableConcept" | "valueCoding" => concept_texts(value, &mut results),
                "valueInteger" | "valueDecimal" | "valueQuantity" => is_score = true,
                _ => {}
            }
        }
    }
    let is_named = items.iter().any(|item| answers::is_named(item));
    let asked = items.iter().find_map(|item| answers::asked(item));
    asked.is_some_and(|kind| !(is_score && kind == Kind::Nationality))
        || results.iter().any(|result| answers::stated(result, is_named).is_some())
}

/// Adds the text, codes and displays of a `CodeableConcept` or a `Coding`.
pub(crate) fn concept_texts<'a>(concept: Node<'a>, texts: &mut Vec<Cow<'a, str>>) {
    for node in concept.children("coding").into_iter().chain([concept]) {
        texts.extend(
            ["code", "display", "text"].into_iter().filter_map(|key| node.member_text(key)),
        );
    }
}

fn has_age_code(observation: Node<'_>) -> bool {
    let codings = observation.children("code").into_iter().flat_map(|code| code.children("coding"));
    codings.filter_map(|coding| coding.member_text("code")).any(|code| AGE_CODES.contains(&&*code))
}

fn is_date(text: &str) -> bool {
    let fits = |(byte, form): (u8, &u8)| byte == *form || *form == b'0' && byte.is_ascii_digit();
    matches!(text.len(), 4 | 7 | 10) && text.bytes().zip(b"0000-00-00").all(fits)
}

fn is_changed(parts: &[Cow<'_, [u8]>]) -> bool {
    parts.iter().any(|part| matches!(part, Cow::Owned(_)))
}

/// An object of the members that are not empty, sorted whatever features `serde_json` has.
fn filled(members: impl IntoIterator<Item = (&'static str, String)>) -> Map<String, Value> {
    let mut members: Vec<_> = members.into_iter().filter(|(_, text)| !text.is_empty()).collect();
    members.sort_unstable();
    members.into_iter().map(|(name, text)| (name.to_owned(), text.into())).collect()
}

fn first<'a>(node: Node<'a>, name: &str) -> Option<Node<'a>> {
    node.children(name).first().copied()
}

fn last_name(path: &str) -> &str {
    path.rsplit('.').next().unwrap_or(path)
}

/// The codes of LOINC and SNOMED CT for an age or a birth date.
const AGE_CODES: [&str; 10] = [
    "21112-8",
    "21611-9",
    "21612-7",
    "29553-5",
    "30525-0",
    "30972-4",
    "184099003",
    "397669002",
    "424144002",
    "445518008",
];
