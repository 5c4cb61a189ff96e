//! The paths that records have taken, as a trie. It follows the model alone, so a source and its
//! release are split alike whatever the rules are.

use medveil_decisions::ContentKind;
use medveil_decisions::fields::{Duty, Field, Place, Role};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::relabel::Fact;

use crate::automaton::{Edge, StateId};
use crate::content::Content;
use crate::facts::{ATTRIBUTES, fact_of, is_detail, table, tells_attribute};
use crate::kinds::at_path;
use crate::masking::{MASKED, STATUS_ELEMENTS};
use crate::model::{Category, Element, Model, TypeId};
use crate::plain_text::Wrapping;
use crate::resources::NONE;
use crate::security::Labels;

/// The number of a [`Path`].
pub(super) type PathId = u32;

/// The paths that one thread has met. Each resource begins them anew, wherever it stands.
pub(super) struct Places {
    paths: Vec<Path>,
    /// By the index of a resource type.
    roots: Vec<PathId>,
}

/// An element in its resource, such as `Patient.name.given`.
pub(super) struct Path {
    name: Box<str>,
    /// `"property":`
    key: Box<str>,
    pub(super) ty: TypeId,
    pub(super) holds: Holds,
    pub(super) is_list: bool,
    pub(super) constant: Option<Constant>,
    /// Its bit if it is one of [`STATUS_ELEMENTS`], and otherwise 0.
    pub(super) status: u8,
    pub(super) wrapping: Option<Wrapping>,
    pub(super) content: Option<ContentKind>,
    role: Role,
    kind: Option<Kind>,
    /// Whether it is, or lies in, an element that local recoding rewrites or removes.
    tells_trait: bool,
    /// What it says of a visit.
    fact: Option<Fact>,
    /// The fact of the concept whose code it has.
    labelled: Option<Fact>,
    /// The edge that has led here last, with the state that it leaves.
    pub(super) edge: Option<(StateId, Edge)>,
    children: Vec<PathId>,
    /// The child for all properties that the model lacks.
    unknown: PathId,
    /// Its first member, and the member after it, as they were last time. Most objects of a path
    /// have the same members in the same order.
    first: PathId,
    next: PathId,
}

/// What stands at a path.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Holds {
    Element,
    ResourceType,
    Resource,
    /// The resource of a Bundle's entry, without which the entry goes.
    EntryResource,
    Contained,
}

/// A fixed text that a run may write at a path.
#[derive(Clone, Copy)]
pub(super) enum Constant {
    /// The mask of an emptied element.
    Mask,
    /// The word that stands for an emptied choice.
    MaskedWord,
    SecurityLabel,
}

impl Places {
    /// The path of a record.
    pub(super) const RECORD: PathId = 0;

    pub(super) fn new() -> Places {
        let model = Model::r4();
        let record = Path { holds: Holds::Resource, ..Path::new("Resource", model.resource()) };
        Places { paths: vec![record], roots: vec![NONE; model.types().count()] }
    }

    #[inline]
    pub(super) fn get(&self, path: PathId) -> &Path {
        &self.paths[path as usize]
    }

    #[inline]
    pub(super) fn get_mut(&mut self, path: PathId) -> &mut Path {
        &mut self.paths[path as usize]
    }

    pub(super) fn name(&self, place: Place) -> &str {
        &self.get(place.0 / 2).name
    }

    /// Whether local recoding leaves nothing at a place, since it would repeat a patient's trait.
    pub(super) fn repeats_trait(&self, place: Place) -> bool {
        let path = self.get(place.0 / 2);
        path.tells_trait
            && path.role != Role::Trait
            && &*path.name != "Patient.maritalStatus.coding.system"
    }

    /// A value at a path. One without quotes has a place of its own, so `"1"` is not `1`.
    #[inline]
    pub(super) fn value(&self, path: PathId, is_bare: bool) -> Field {
        let Path { role, kind, .. } = *self.get(path);
        Field { place: Place(2 * path + u32::from(is_bare)), role, kind, ..Field::default() }
    }

    #[inline]
    pub(super) fn group(path: PathId, duty: Duty) -> Field {
        Field { place: Place(2 * path), duty, ..Field::default() }
    }

    /// The path at which the members of a resource begin.
    pub(super) fn root(&mut self, ty: TypeId) -> PathId {
        if self.roots[ty.index()] == NONE {
            self.roots[ty.index()] = self.add(Path::new(Model::r4().get(ty).name, ty));
        }
        self.roots[ty.index()]
    }

    /// The member that followed `previous` last time, if the text begins with its key; and the
    /// length of that key. [`NONE`] stands for the beginning of an object.
    #[inline]
    pub(super) fn expected(
        &self,
        owner: PathId,
        previous: PathId,
        text: &[u8],
    ) -> Option<(PathId, usize)> {
        let before = self.paths.get(previous as usize);
        let expected = before.map_or(self.get(owner).first, |before| before.next);
        let key = self.paths.get(expected as usize)?.key.as_bytes();
        text.starts_with(key).then_some((expected, key.len()))
    }

    /// The path of a property after `previous`; `None` if the model lacks it.
    pub(super) fn member(
        &mut self,
        owner: PathId,
        previous: PathId,
        property: &str,
    ) -> Option<PathId> {
        let mut children = self.get(owner).children.iter().copied();
        let member = match children.find(|child| self.get(*child).property() == property) {
            Some(member) => member,
            None => {
                let member = self.add(self.get(owner).child(property)?);
                self.get_mut(owner).children.push(member);
                member
            }
        };
        match self.paths.get_mut(previous as usize) {
            Some(before) => before.next = member,
            None => self.paths[owner as usize].first = member,
        }
        Some(member)
    }

    /// The one path of all that the model lacks in an object. Such a name may be patient data.
    pub(super) fn unknown(&mut self, owner: PathId) -> PathId {
        let path = self.get(owner);
        if path.ty == TypeId::UNKNOWN {
            return owner;
        }
        if path.unknown == NONE {
            let name = format!("{}.*", path.name);
            let unknown = self.add(Path { is_list: true, ..Path::new(&name, TypeId::UNKNOWN) });
            self.get_mut(owner).unknown = unknown;
        }
        self.get(owner).unknown
    }

    fn add(&mut self, path: Path) -> PathId {
        self.paths.push(path);
        (self.paths.len() - 1) as PathId
    }
}

impl Path {
    fn new(name: &str, ty: TypeId) -> Path {
        let property = name.rsplit('.').next().unwrap_or(name);
        Path {
            name: name.into(),
            key: format!("\"{property}\":").into(),
            ty,
            holds: Holds::Element,
            is_list: false,
            constant: None,
            status: 0,
            wrapping: None,
            content: None,
            role: Role::None,
            kind: None,
            tells_trait: false,
            fact: None,
            labelled: None,
            edge: None,
            children: Vec::new(),
            unknown: NONE,
            first: NONE,
            next: NONE,
        }
    }

    #[inline]
    pub(super) fn property(&self) -> &str {
        &self.key[1..self.key.len() - 2]
    }

    fn child(&self, property: &str) -> Option<Path> {
        let model = Model::r4();
        if property == "resourceType" && model.category(self.ty) == Category::Resource {
            let name = format!("{}.{property}", self.name);
            return Some(Path { holds: Holds::ResourceType, ..Path::new(&name, TypeId::UNKNOWN) });
        }

        // The `_` sibling of a primitive holds its id and extensions.
        let primitive = property.strip_prefix('_');
        let element = model.element(self.ty, primitive.unwrap_or(property))?;
        let ty = match primitive {
            Some(_) if model.category(element.ty) != Category::Primitive => return None,
            Some(_) => model.base_element(),
            None => element.ty,
        };

        let name = format!("{}.{property}", self.name);
        let status = STATUS_ELEMENTS.iter().position(|status| *status == element.name);
        let is_masked = status.is_some() || model.is_required(self.ty, element);
        let content = Content::new(model.get(self.ty).name, element.name, model.instance_name(ty));
        let mut child = Path {
            holds: match property {
                _ if ty != model.resource() => Holds::Element,
                "contained" => Holds::Contained,
                _ if name == "Bundle.entry.resource" => Holds::EntryResource,
                _ => Holds::Resource,
            },
            is_list: element.list,
            constant: match model.category(ty) {
                Category::Complex if is_masked => Some(Constant::Mask),
                Category::Primitive if is_masked && property.ends_with("String") => {
                    Some(Constant::MaskedWord)
                }
                _ => name.ends_with(".meta.security").then_some(Constant::SecurityLabel),
            },
            status: status.map_or(0, |status| 1 << status),
            wrapping: Wrapping::of_type(model.instance_name(ty)),
            content: content.kind().filter(|_| primitive.is_none()),
            kind: at_path(&name, None).and_then(|(kind, _)| kind),
            ..Path::new(&name, ty)
        };
        child.take_role(self, element);
        Some(child)
    }

    /// Finds the part that the `element` of an `owner` plays in local recoding.
    fn take_role(&mut self, owner: &Path, element: &Element) {
        let model = Model::r4();
        let owner_name = model.get(owner.ty).name;
        self.tells_trait =
            owner.tells_trait || tells_attribute(Some(owner_name), &element.property);
        self.fact = fact_of(owner.ty, element, owner.fact);
        self.labelled = match (model.instance_name(self.ty), element.name) {
            ("CodeableConcept" | "Coding", _) if self.fact.is_some() => self.fact,
            (_, "coding" | "code" | "text") => owner.labelled,
            // The label of a lone `Coding` becomes its display if it looks like no code.
            (_, "display") if owner.fact.is_some() => owner.fact,
            _ => None,
        };

        let is_value = model.category(self.ty) == Category::Primitive;
        let own_trait = self.name.strip_suffix(".coding.code").unwrap_or(&self.name);
        let own_trait = ATTRIBUTES.iter().find(|(name, _)| is_value && *name == own_trait);
        let fact = self.fact.or(self.labelled).filter(|fact| is_value && !fact.is_uniform());
        if let Some((_, kind)) = own_trait {
            self.role = Role::Trait;
            self.kind = Some(*kind);
        } else if self.tells_trait {
            self.role = Role::Detail;
        } else if let Some(fact) = fact {
            self.role = Role::Fact;
            self.kind = kind_of_label(fact);
        } else if owner.role == Role::Detail || self.fact.is_some() || reveals(owner.ty, element) {
            self.role = Role::Detail;
        }
    }
}

impl Constant {
    /// The length of the constant, if the text begins with it.
    #[inline]
    pub(super) fn length_at_start(self, text: &str) -> Option<usize> {
        let fixed = match self {
            Constant::Mask => MASKED,
            Constant::MaskedWord => "\"masked\"",
            Constant::SecurityLabel => return Labels::length_at_start(text),
        };
        text.starts_with(fixed).then_some(fixed.len())
    }
}

/// Whether an element of a resource goes if the resource's code gets a label.
fn reveals(owner: TypeId, element: &Element) -> bool {
    let model = Model::r4();
    if model.category(owner) != Category::Resource {
        return false;
    }
    let resource = model.get(owner).name;
    let has_label = match table(resource).fact(1) {
        Some(Fact::Event) => {
            ["code", "vaccineCode"].iter().any(|code| model.element(owner, code).is_some())
        }
        fact => fact != Some(Fact::VisitType),
    };
    has_label && is_detail(element)
}

fn kind_of_label(fact: Fact) -> Option<Kind> {
    match fact {
        Fact::Date | Fact::Discharge => Some(Kind::EventDate),
        Fact::Department => Some(Kind::Department),
        Fact::Diagnosis => Some(Kind::DiagnosisCode),
        Fact::Procedure => Some(Kind::Procedure),
        _ => None,
    }
}
