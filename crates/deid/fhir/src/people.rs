//! Recognises one patient in a whole Bundle under several names.
//!
//! The entries of a Bundle refer to a patient in three ways: by the id, by the entry's `fullUrl`,
//! which may be a UUID that only this message uses, or by a search for an identifier. All three
//! mean the same person, who has one date shift. So the first reference that is not a plain
//! `Patient/id` makes an index of the entries, and later references are looked up there.

use std::sync::Arc;

use foldhash::{HashMap, HashMapExt};
use medveil_deid_core::identity::{Identifier, PatientIndex};

use crate::automaton::ACTOR;
use crate::conditional::ConditionalReferences;
use crate::criteria::{items, members};
use crate::model::Model;
use crate::reference::{Reference, Search};
use crate::resources::{NONE, Resource, ResourceIndex};
use crate::scan;

/// Finds the patients of the resources of one record after the other.
pub(crate) struct PatientFinder {
    /// The targets of searches in all files of the run.
    references: Arc<ConditionalReferences>,
    index: Option<Arc<PatientIndex>>,
    /// It is made at the first reference that needs it.
    people: Option<People>,
    /// The resource that was looked up last, and whether it has a subject.
    last: Option<(u32, bool)>,
    /// The id of that subject as the record has it, before the patient index is asked.
    raw: String,
    canonical: String,
}

/// The patients behind the references of one record.
#[derive(Debug, Default)]
struct People {
    /// The patient's name by the `fullUrl` of the entry; `None` if the entry is not a patient.
    by_url: HashMap<String, Option<String>>,
    /// The patient's name by `system|value`, and by the value alone.
    by_identifier: HashMap<String, String>,
}

/// The target of a reference.
#[derive(Clone, Debug, PartialEq, Eq)]
enum ReferenceTarget {
    /// A patient, with the name that all references to this patient share.
    Patient(String),
    /// Something other than a patient.
    Other,
    /// Nothing in this record.
    Unknown,
}

impl People {
    /// Indexes the patients of a record.
    fn collect(text: &str, resources: &ResourceIndex) -> People {
        let mut people = People { by_url: HashMap::new(), by_identifier: HashMap::new() };
        let bytes = text.as_bytes();
        for resource in resources.all().iter().filter(|resource| resource.parent != NONE) {
            let name = patient_name(text, resource);
            if let Some(name) = &name {
                for (system, value) in identifiers(bytes, resource.at) {
                    people
                        .by_identifier
                        .entry(format!("{system}|{value}"))
                        .or_insert_with(|| name.clone());
                    people.by_identifier.entry(value).or_insert_with(|| name.clone());
                }
            }
            if let Some(url) = full_url(text, resource) {
                people.by_url.insert(url, name);
            }
        }
        people
    }

    /// The patient with an identifier of this value.
    fn by_number(&self, value: &str) -> Option<String> {
        self.by_identifier.get(value).cloned()
    }

    /// The target of a reference.
    fn find(&self, reference: &str) -> ReferenceTarget {
        if let Some(found) = self.by_url.get(reference) {
            return found.clone().map_or(ReferenceTarget::Other, ReferenceTarget::Patient);
        }
        let Some(search) = Search::parse(reference) else { return ReferenceTarget::Unknown };
        match search.patient_identifier() {
            Some(identifier) => {
                let value = identifier.rsplit('|').next().unwrap_or_default();
                let known =
                    self.by_identifier.get(&identifier).or_else(|| self.by_identifier.get(value));
                ReferenceTarget::Patient(known.cloned().unwrap_or_else(|| value.to_owned()))
            }
            None => ReferenceTarget::Unknown,
        }
    }
}

impl PatientFinder {
    pub(crate) fn new(
        references: Arc<ConditionalReferences>,
        index: Option<Arc<PatientIndex>>,
    ) -> PatientFinder {
        PatientFinder {
            references,
            index,
            people: None,
            last: None,
            raw: String::new(),
            canonical: String::new(),
        }
    }

    pub(crate) fn begin_record(&mut self) {
        self.people = None;
        self.last = None;
    }

    pub(crate) fn references(&self) -> &ConditionalReferences {
        &self.references
    }

    /// The canonical id of the subject that was found last.
    pub(crate) fn canonical(&self) -> &str {
        &self.canonical
    }

    /// The same id as the record has it.
    pub(crate) fn raw(&self) -> &str {
        &self.raw
    }

    /// Whether a resource is about a patient, who is then the subject.
    pub(crate) fn find_patient(&mut self, text: &str, all: &ResourceIndex, resource: u32) -> bool {
        let has_patient = all.subjects(resource).next().is_some() || all.is_patient(resource);
        if has_patient {
            self.find_subject(text, all, resource);
        }
        has_patient
    }

    /// Finds the subject of a resource: its patient, or else the resource itself. Returns whether
    /// either has a name.
    pub(crate) fn find_subject(&mut self, text: &str, all: &ResourceIndex, resource: u32) -> bool {
        if let Some((_, has_subject)) = self.last.filter(|(last, _)| *last == resource) {
            return has_subject;
        }
        let has_subject = self.read_subject(text, all, resource);
        self.last = Some((resource, has_subject));

        let index = self.index.as_ref();
        let known = index.and_then(|index| index.patient(&Identifier::resource(&self.raw)));
        known.unwrap_or(&self.raw).clone_into(&mut self.canonical);
        has_subject
    }

    /// The canonical id under which a roster must list the patient of a resource, if it has one.
    pub(crate) fn find_enrolled(
        &mut self,
        text: &str,
        all: &ResourceIndex,
        resource: u32,
    ) -> Option<&str> {
        if !all.is_patient(resource) {
            self.named_patient(text, all, resource)?;
        }
        self.find_subject(text, all, resource);
        Some(&self.canonical)
    }

    fn read_subject(&mut self, text: &str, all: &ResourceIndex, resource: u32) -> bool {
        self.raw.clear();

        // Most resources name their patient once by a plain reference, or are the patient.
        let mut subjects = all.subjects(resource);
        if let (Some(subject), None) = (subjects.next(), subjects.next()) {
            let reference = subject.reference.of(text);
            if !subject.is_number
                && let Reference::Id { before: "Patient/", id, .. } = Reference::parse(&reference)
            {
                self.raw.push_str(id);
                return true;
            }
        }

        let name = self.named_patient(text, all, resource).or_else(|| match all.get(resource).id {
            Some(token) => Some(token.of(text).into_owned()),
            None => patient_name(text, all.get(resource)),
        });
        self.raw.extend(name.as_deref());
        name.is_some()
    }

    /// The patient whom the references of a resource name.
    fn named_patient(&mut self, text: &str, all: &ResourceIndex, resource: u32) -> Option<String> {
        let mut subjects = Vec::from_iter(all.subjects(resource));
        subjects.reverse();
        subjects.sort_by_key(|subject| (subject.preference, subject.is_number));
        subjects.into_iter().find_map(|subject| {
            let reference = subject.reference.of(text);
            if let Some(id) = self.references.patient(&reference) {
                return Some(id);
            }
            let people = self.people.get_or_insert_with(|| People::collect(text, all));
            if subject.is_number {
                let known = people.by_number(&reference);
                return known
                    .or_else(|| (subject.preference < ACTOR).then(|| reference.into_owned()));
            }
            match people.find(&reference) {
                ReferenceTarget::Patient(name) => Some(name),
                ReferenceTarget::Other => None,
                ReferenceTarget::Unknown => match Reference::parse(&reference) {
                    Reference::Id { id, ty: Some("Patient"), .. } => Some(id.to_owned()),
                    Reference::Id { id, ty: None, .. } if subject.preference < ACTOR => {
                        Some(id.to_owned())
                    }
                    _ => None,
                },
            }
        })
    }
}

/// The name that the record uses for a resource, if it is a Patient.
fn patient_name(text: &str, resource: &Resource) -> Option<String> {
    if Model::r4().get(resource.ty).name != "Patient" {
        return None;
    }
    name(text, resource.at, full_url(text, resource).as_deref())
}

fn full_url(text: &str, resource: &Resource) -> Option<String> {
    member(text, resource.holder?, "fullUrl")
}

/// The name of the Patient at `at`: the id, else the first identifier, which stays the same in
/// other messages, else the `fullUrl` of the entry.
pub(super) fn name(text: &str, at: usize, url: Option<&str>) -> Option<String> {
    member(text, at, "id")
        .or_else(|| identifiers(text.as_bytes(), at).next().map(|(_, value)| value))
        .or_else(|| match Reference::parse(url?) {
            Reference::Id { id, .. } => Some(id.to_owned()),
            _ => None,
        })
}

/// The system and the value of each identifier of the resource at `at`.
fn identifiers(bytes: &[u8], at: usize) -> impl Iterator<Item = (String, String)> {
    let lists = members(bytes, at)
        .filter(|(key, value)| key.text(bytes) == "identifier" && bytes.get(*value) == Some(&b'['));
    lists.flat_map(|(_, list)| items(bytes, list)).filter_map(|item| {
        let part = |name: &str| {
            let (_, value) = members(bytes, item).find(|(key, _)| key.text(bytes) == name)?;
            text_at(bytes, value)
        };
        Some((part("system").unwrap_or_default(), part("value")?))
    })
}

/// The text of a member of the object at `at`.
fn member(text: &str, at: usize, name: &str) -> Option<String> {
    let bytes = text.as_bytes();
    let (_, value) = members(bytes, at).find(|(key, _)| key.text(bytes) == name)?;
    text_at(bytes, value)
}

fn text_at(bytes: &[u8], at: usize) -> Option<String> {
    let token = (bytes.get(at) == Some(&b'"')).then(|| scan::string(bytes, at).ok())??;
    Some(token.text(bytes).into_owned()).filter(|text| !text.is_empty())
}
