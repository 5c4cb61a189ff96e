//! Recognises one patient in a whole Bundle under several names.
//!
//! The entries of a Bundle refer to a patient in three ways: by the id, by the entry's `fullUrl`,
//! which may be a UUID that only this message uses, or by a search for an identifier. All three
//! mean the same person, who has one date shift. So the first reference that is not a plain
//! `Patient/id` makes an index of the entries, and later references are looked up there.

use foldhash::{HashMap, HashMapExt};
use medveil_deid_core::identity::Identifier;

use crate::automaton::ACTOR;
use crate::criteria::{items, members};
use crate::model::Model;
use crate::reference::{Reference, Search};
use crate::scan;
use crate::splice::Splicer;
use crate::walk::{NONE, Resource, Subject, Tape};

/// The patients behind the references of one record.
#[derive(Debug, Default)]
pub(super) struct People {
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
    /// Indexes the patients of the record that the tape describes.
    fn collect(text: &str, tape: &Tape) -> People {
        let mut people = People { by_url: HashMap::new(), by_identifier: HashMap::new() };
        let bytes = text.as_bytes();
        for resource in tape.resources.iter().filter(|resource| resource.parent != NONE) {
            let at = tape.entries[resource.entry as usize];
            let is_patient = Model::r4().get(resource.ty).name == "Patient";
            let url = tape
                .entries
                .get(at.parent as usize)
                .and_then(|entry| member(text, entry.value as usize, "fullUrl"));
            let name = is_patient.then(|| name(text, at.value as usize, url.as_deref())).flatten();
            if let Some(name) = &name {
                for (system, value) in identifiers(bytes, at.value as usize) {
                    people
                        .by_identifier
                        .entry(format!("{system}|{value}"))
                        .or_insert_with(|| name.clone());
                    people.by_identifier.entry(value).or_insert_with(|| name.clone());
                }
            }
            if let Some(url) = url {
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

impl Splicer<'_> {
    /// Finds the patient of a resource.
    pub(super) fn find_subject(&mut self, resource: u32) {
        if self.work.subject_of == Some(resource) {
            return;
        }
        self.work.subject_of = Some(resource);
        self.read_subject(resource);
        let work = &mut *self.work;
        work.raw_subject.clone_from(&work.subject);
        let index = work.patients.as_ref();
        if let Some(id) =
            index.and_then(|index| index.patient(&Identifier::resource(&work.subject)))
        {
            id.clone_into(&mut work.subject);
        }
    }

    fn read_subject(&mut self, resource: u32) {
        self.work.subject.clear();
        let Resource { subject: last, id, .. } = self.tape.resources[resource as usize];
        // Most resources name their patient once by a plain reference, or are the patient.
        if let Some(subject) = self.tape.subjects.get(last as usize) {
            let reference = subject.reference.of(self.text);
            if subject.before == NONE
                && !subject.is_number
                && let Reference::Id { before: "Patient/", id, .. } = Reference::parse(&reference)
            {
                self.work.subject.push_str(id);
                self.work.has_subject = true;
                return;
            }
        }
        let name = self.named_subject(last).or_else(|| match id {
            Some(token) => Some(token.of(self.text).into_owned()),
            None => self.own_name(resource),
        });
        self.work.has_subject = name.is_some();
        self.work.subject.push_str(&name.unwrap_or_default());
    }

    /// The patient named by the reference `last` and those before it.
    pub(super) fn named_subject(&mut self, last: u32) -> Option<String> {
        let chain = std::iter::successors(self.tape.subjects.get(last as usize), |subject| {
            self.tape.subjects.get(subject.before as usize)
        });
        let mut subjects: Vec<Subject> = chain.copied().collect();
        subjects.reverse();
        subjects.sort_by_key(|subject| (subject.preference, subject.is_number));
        subjects.into_iter().find_map(|subject| {
            let reference = subject.reference.of(self.text);
            if let Some(id) = self.work.references.patient(&reference) {
                return Some(id);
            }
            let tape = &*self.tape;
            let people = self.work.people.get_or_insert_with(|| People::collect(self.text, tape));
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

    /// The name that the record uses for a Patient without an id.
    fn own_name(&self, resource: u32) -> Option<String> {
        let found = &self.tape.resources[resource as usize];
        let entry = &self.tape.entries[found.entry as usize];
        let is_patient = Model::r4().get(found.ty).name == "Patient";
        let around =
            self.tape.entries.get(entry.parent as usize).map(|around| around.value as usize);
        let url = around.and_then(|at| member(self.text, at, "fullUrl"));
        is_patient.then(|| name(self.text, entry.value as usize, url.as_deref())).flatten()
    }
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
