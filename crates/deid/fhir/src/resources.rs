//! The resources of one record, with the ids and references that tell whom each is about.

use crate::automaton::Role;
use crate::criteria::members;
use crate::model::{Model, TypeId};
use crate::reference::Reference;
use crate::scan::{self, Token};

/// Stands for no resource, no entry and the like.
pub const NONE: u32 = u32::MAX;

/// The resources in the order of the bytes. Contained ones are part of the resource around them.
#[derive(Debug, Default)]
pub struct ResourceIndex {
    resources: Vec<Resource>,
    subjects: Vec<Subject>,
}

/// A resource of the record.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Resource {
    pub(crate) ty: TypeId,
    /// The offset of its object.
    pub(crate) at: usize,
    /// The offset of the object or list that holds it, such as its entry.
    pub(crate) holder: Option<usize>,
    /// The resource around it, such as its Bundle.
    pub(crate) parent: u32,
    pub(crate) id: Option<Token>,
    /// The last of its references that may name a patient.
    last_subject: u32,
}

/// A reference that may name a resource's patient.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Subject {
    /// The rank of the reference; the smallest wins.
    pub(crate) preference: u8,
    /// A reference, or the value of an identifier.
    pub(crate) reference: Token,
    /// Whether it is the value of an identifier.
    pub(crate) is_number: bool,
    /// The previous reference of the same resource.
    before: u32,
}

impl ResourceIndex {
    pub(crate) fn clear(&mut self) {
        self.resources.clear();
        self.subjects.clear();
    }

    /// Adds a resource, and returns its number.
    pub(crate) fn add(&mut self, ty: TypeId, at: usize, holder: Option<usize>, parent: u32) -> u32 {
        self.resources.push(Resource { ty, at, holder, parent, id: None, last_subject: NONE });
        (self.resources.len() - 1) as u32
    }

    /// Remembers the id of a resource, or a reference to its patient.
    #[inline]
    pub(crate) fn note(&mut self, resource: u32, role: Role, token: Token, text: &str) {
        let (preference, is_number) = match role {
            Role::Id => {
                self.resources[resource as usize].id = Some(token);
                return;
            }
            Role::SubjectReference(preference) if Reference::may_be_patient(&token.of(text)) => {
                (preference, false)
            }
            Role::SubjectNumber(preference) => (preference, true),
            _ => return,
        };
        let last = &mut self.resources[resource as usize].last_subject;
        let before = std::mem::replace(last, self.subjects.len() as u32);
        self.subjects.push(Subject { preference, reference: token, is_number, before });
    }

    /// The same for the reference in the object at `at`, whose members are not visited.
    pub(crate) fn note_inside(&mut self, resource: u32, role: Role, at: usize, text: &str) {
        let bytes = text.as_bytes();
        if let Role::Subject(preference) = role
            && let Some((_, value)) = members(bytes, at).find(|(key, _)| key.is(bytes, "reference"))
            && bytes.get(value) == Some(&b'"')
            && let Ok(token) = scan::string(bytes, value)
        {
            self.note(resource, Role::SubjectReference(preference), token, text);
        }
    }

    pub(crate) fn all(&self) -> &[Resource] {
        &self.resources
    }

    #[inline]
    pub(crate) fn get(&self, resource: u32) -> &Resource {
        &self.resources[resource as usize]
    }

    /// The references that may name the patient of a resource, the last first.
    pub(crate) fn subjects(&self, resource: u32) -> impl Iterator<Item = &Subject> {
        let last = self.subjects.get(self.get(resource).last_subject as usize);
        std::iter::successors(last, |subject| self.subjects.get(subject.before as usize))
    }

    /// The number of such references in all resources.
    pub(crate) fn subject_count(&self) -> usize {
        self.subjects.len()
    }

    /// Whether a resource is a Patient that is not contained in another resource.
    pub(crate) fn is_patient(&self, resource: u32) -> bool {
        self.type_name(resource) == Some("Patient")
            && matches!(self.type_name(self.get(resource).parent), None | Some("Bundle"))
    }

    pub(crate) fn type_name(&self, resource: u32) -> Option<&'static str> {
        Some(Model::r4().get(self.resources.get(resource as usize)?.ty).name)
    }
}
