//! The changes that a walk notes for one record.

use crate::automaton::{RuleId, StateId};
use crate::resources::ResourceIndex;

/// Stands for a missing list in [`Tape::pairs`].
pub const ABSENT: u32 = u32::MAX - 1;

/// The results of reading a record.
#[derive(Debug, Default)]
pub struct Tape {
    /// The entries in the order of the bytes. Containers stand before their content.
    pub entries: Vec<Entry>,
    /// The resources, and whom they are about.
    pub index: ResourceIndex,
    /// The entries of these resources.
    pub resources: Vec<ResourceEntry>,
    /// Lists of primitives with the lists of their `_` siblings, which are aligned by position.
    /// Each is the number of an entry, [`NONE`](super::NONE) if nothing in the list changes, or
    /// [`ABSENT`].
    pub pairs: Vec<(u32, u32)>,
    /// Whether the record itself has a property that FHIR R4 does not have.
    pub unknown_property: bool,
    /// Resources of unknown types that were removed.
    pub unknown_resources: u64,
}

impl Tape {
    /// Clears the record. The number of unknown resources stays.
    pub fn clear(&mut self) {
        self.entries.clear();
        self.resources.clear();
        self.pairs.clear();
        self.index.clear();
        self.unknown_property = false;
    }
}

/// A value that changes, or an object or list with such values.
#[derive(Clone, Copy, Debug)]
pub struct Entry {
    /// The offset of the key's opening quote, or of the first byte for an item of a list.
    pub start: u32,
    /// The offset of the value's first byte.
    pub value: u32,
    /// The offset of the byte after the value.
    pub end: u32,
    /// The entry of the object or list that contains it.
    pub parent: u32,
    /// Its position in that object or list, counted from 0.
    pub ordinal: u32,
    /// The first entry after those inside this one.
    pub after: u32,
    /// The resource that it belongs to.
    pub resource: u32,
    /// The kind of entry.
    pub what: What,
    /// Whether the object around it is invalid without it.
    pub required: bool,
    /// Whether the object around it counts as empty if only this is left in it.
    pub inert: bool,
    /// Whether it is a member whose element has a primitive type, whatever its JSON is.
    pub primitive: bool,
    /// Whether it is a string with escapes.
    pub escaped: bool,
    /// Its fate in the output.
    pub fate: Fate,
}

/// The kinds of entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum What {
    /// An object or list, with the number of members that are left in it.
    Container {
        /// All members.
        left: u32,
        /// Members that are not inert.
        content: u32,
        /// Whether it is a resource, which stays even if it is empty.
        resource: bool,
    },
    /// A value to be removed.
    Remove,
    /// A `null` in a list of primitives.
    Null,
    /// A value to be transformed.
    Apply(RuleId, StateId),
}

/// The fate of an entry in the output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// It stays. Its content may change.
    Stay,
    /// It is removed with the comma before it.
    Cut,
    /// It is removed, like everything before it in its object or list.
    CutLeading,
    /// It becomes `null`.
    Null,
    /// It is replaced by this range of `replacements`.
    Replace(u32, u32),
}

/// The places of a resource at which it is changed.
#[derive(Debug)]
pub struct ResourceEntry {
    pub entry: u32,
    /// The byte after the value of `resourceType`.
    pub type_end: u32,
    /// Its `meta`.
    pub meta: Option<Area>,
    /// Its `meta.security`.
    pub security: Option<Area>,
}

/// An object or list that labels may be inserted into.
#[derive(Clone, Copy, Debug)]
pub struct Area {
    /// The offset after the opening bracket.
    pub open: u32,
    /// The offset after the closing bracket.
    pub end: u32,
    /// Its entry, if anything in it changes.
    pub entry: u32,
    /// Whether it has no members.
    pub empty: bool,
}
