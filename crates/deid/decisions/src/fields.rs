//! The records of FHIR, HL7 v2, DICOM and notes in one form: a tree of fields.
//!
//! A format's [`FieldReader`] lists the fields of a source record, each with what the plan requires
//! of it, and those of the released record. The [visitor](crate::Visitor) and the checker know
//! formats only through it.
//!
//! A reader is trusted, so it must hide nothing: each byte of a released record is in a field, is
//! syntax, or is a constant that the reader has compared with the format's own text, such as a
//! security label. It never calls its format's executor.

use std::ops::Range;

use medveil_deid_core::action::Transform;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::study::Record;
use sha2::{Digest, Sha256};

use crate::content::ContentKind;
use crate::decision::{Decision, Withheld};

/// Reads the records of one format under a plan. Each thread has its own.
pub trait FieldReader: Send {
    /// Lists the fields of both records into the empty `fields`. Each has one group as its root.
    /// Equal places have equal numbers on both sides. Of released fields, only the place, the kind,
    /// the role and whether they are groups count.
    ///
    /// # Errors
    /// One of the records is not of this format.
    fn read(&mut self, pair: RecordPair<'_>, fields: &mut FieldPair) -> Result<(), Malformed>;

    /// The name of a place, such as `Patient.birthDate` or `PID-7.1`. It holds no value.
    fn name(&self, place: Place) -> &str;

    /// Applies the plan's action to a source field of the pair that was read last. A value is
    /// appended to `out` in the form that the released field has.
    ///
    /// It is also asked about a kept field that was changed. So a format can give the pseudonym of
    /// an identifier that stands there again.
    fn derive(&mut self, field: SourceField<'_>, out: &mut String) -> Derived;

    /// The action for a field whose duty is [`Duty::Clean`].
    fn cleaner(&self, field: &Field) -> Option<&dyn Transform>;

    /// What that action reads, if it is not just the field's value and patient.
    fn cleaner_input(&mut self, field: SourceField<'_>) -> CleanerInput {
        CleanerInput {
            text: field.value.to_owned(),
            subject: field.patient.map(str::to_owned),
            exemption: Exemption::None,
        }
    }

    /// The identifiers that the format [tells](Record::tell) its cleaner. No text may keep them.
    /// `None` if they are the patient's fields of an identifying kind.
    fn told(&mut self, _source: &[u8]) -> Option<Vec<(Kind, String)>> {
        None
    }

    /// The part of a cleaned input that a field gets; `None` for all of it. A format may
    /// clean several fields as one text.
    fn cleaned_part(&mut self, _field: SourceField<'_>, _cleaned: &str) -> Option<String> {
        None
    }

    /// Whether a released value shows a cleaned text. A format may lay it out anew.
    fn shows(&self, cleaned: &str, released: &str) -> bool {
        cleaned == released
    }

    /// Whether heuristics have read the last source record, such as those for the text of a PDF. A
    /// run then [binds](Decision::Extracted) what they have read.
    fn is_extracted(&self) -> bool {
        false
    }

    /// The reason for which the plan requires that a source record is withheld, apart from its
    /// patient.
    fn must_withhold(&mut self, source: &[u8], record: &Record<'_>) -> Option<Withheld>;

    /// Whether the source record that was read last allows a reason that only its format can judge:
    /// `Unlisted`, `Rule`, `Omitted`, `Unusable` or `Pixels`.
    fn may_withhold(&mut self, source: &[u8], record: &Record<'_>, reason: Withheld) -> bool;
}

/// The bytes of a record before and after a run.
#[derive(Clone, Copy)]
pub struct RecordPair<'a> {
    pub source: &'a [u8],
    /// `None` if it is withheld.
    pub released: Option<&'a [u8]>,
}

/// The side whose record cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Malformed {
    Source,
    Released,
}

/// A source field with all that its action may read.
#[derive(Clone, Copy)]
pub struct SourceField<'a> {
    pub field: &'a Field,
    pub value: &'a str,
    /// The canonical id of its patient.
    pub patient: Option<&'a str>,
    /// The bytes of its record.
    pub source: &'a [u8],
    pub record: &'a Record<'a>,
    /// Those about its record; `None` for a release that has recorded none.
    pub decisions: Option<&'a [Decision]>,
}

/// The cell that a format hands to `clean-text`.
pub struct CleanerInput {
    pub text: String,
    pub subject: Option<String>,
    pub exemption: Exemption,
}

/// The reason why a text may be released unchanged, although spans were recorded for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exemption {
    None,
    /// It names a concept, in which weak guesses are undone. It must still have no identifier.
    Concept,
    /// It repeats a published catalogue, whose eponyms may be the patient's name too.
    Catalogue,
}

/// The result of an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Derived {
    /// The value stays as it is.
    Same,
    /// The new value was appended.
    New,
    /// The same, with noise that was drawn again.
    Noised,
    /// No value may be released.
    Nothing,
}

/// A reader's number for a place. Numbers are small and dense, since they index tables.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Place(pub u32);

/// What the plan requires of a field.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Duty {
    /// It has no value, but members that keep their order: segments, or the items of a sequence.
    Sequence,
    /// It has no value, but members in any order, as a JSON object has.
    Group,
    Keep,
    #[default]
    Remove,
    /// An action changes it.
    Derive,
    /// It is a text whose identifiers are replaced. Its value is the plain text.
    Clean,
}

/// The part that a field plays in local recoding.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Role {
    #[default]
    None,
    /// A group that describes one thing, such as a resource or a segment. A label must stand for a
    /// value within the same one.
    Entry,
    /// An entry that has the traits of its patient.
    Patient,
    /// A trait of the patient, such as sex or birth. It may be a label, and counts towards k.
    Trait,
    /// A fact of a visit, such as a diagnosis or a date. It may be a label.
    Fact,
    /// It goes if a trait or a fact gets a label, as the display text of a code does.
    Detail,
}

/// A value or a group of a record.
#[derive(Clone, Copy, Debug, Default)]
pub struct Field {
    pub place: Place,
    pub duty: Duty,
    pub role: Role,
    pub kind: Option<Kind>,
    /// The index of its rule in the plan; `None` if no rule matches.
    pub rule: Option<u16>,
    /// The number of its patient among [`Fields::patients`].
    pub patient: Option<u32>,
    /// For the reader's own use, such as the state in which it has met the field.
    pub note: u32,
}

/// The fields of one record, each group before its members.
#[derive(Default)]
pub struct Fields {
    nodes: Vec<Node>,
    text: String,
    patients: Vec<String>,
    /// The items of medical content, each with the index of its first field.
    content: Vec<(usize, ContentKind)>,
}

/// The fields of a record on both sides. A withheld record has none on the second.
#[derive(Default)]
pub struct FieldPair {
    pub source: Fields,
    pub released: Fields,
}

struct Node {
    field: Field,
    value: Range<usize>,
    /// The index after its last member.
    end: usize,
}

impl Field {
    #[inline]
    pub fn is_group(&self) -> bool {
        matches!(self.duty, Duty::Sequence | Duty::Group)
    }
}

impl FieldPair {
    /// Reads a pair of records in place of the last one.
    pub fn read(
        &mut self,
        reader: &mut dyn FieldReader,
        pair: RecordPair<'_>,
    ) -> Result<(), Malformed> {
        self.source.clear();
        self.released.clear();
        reader.read(pair, self)
    }
}

impl Fields {
    /// Adds a value. An empty one is no field.
    #[inline]
    pub fn push(&mut self, field: Field, value: &str) {
        if !value.is_empty() {
            self.add(field, value);
        }
    }

    /// Begins a group, and returns its index. All fields up to [`Fields::close`] are its members.
    #[inline]
    pub fn open(&mut self, group: Field) -> usize {
        self.add(group, "");
        self.nodes.len() - 1
    }

    /// Ends a group. One without members is no field, unless it is the root.
    #[inline]
    pub fn close(&mut self, group: usize) {
        if group > 0 && group + 1 == self.nodes.len() {
            self.nodes.pop();
        } else {
            self.nodes[group].end = self.nodes.len();
        }
    }

    /// Takes back the fields from this index on. No open group may be among them.
    pub fn truncate(&mut self, length: usize) {
        self.nodes.truncate(length);
        while self.content.pop_if(|(first, _)| *first >= length).is_some() {}
    }

    /// States that the fields from this index on are one item of content, if there are any.
    #[inline]
    pub fn add_content(&mut self, kind: ContentKind, first: usize) {
        if first < self.nodes.len() {
            self.content.push((first, kind));
        }
    }

    /// Forgets the content of the fields that stay behind on purpose, since that is no loss.
    pub fn forget_content(&mut self, stays_behind: impl Fn(usize) -> bool) {
        self.content.retain(|(first, _)| !stays_behind(*first));
    }

    pub(crate) fn content(&self) -> impl Iterator<Item = ContentKind> {
        self.content.iter().map(|(_, kind)| *kind)
    }

    /// Adds the canonical id of a patient, and returns its number.
    pub fn add_patient(&mut self, id: &str) -> u32 {
        self.patients.push(id.to_owned());
        (self.patients.len() - 1) as u32
    }

    /// A field, for a reader that learns its patient or its duty later in the record.
    pub fn field_mut(&mut self, at: usize) -> &mut Field {
        &mut self.nodes[at].field
    }

    #[inline]
    pub fn len(&self) -> usize {
        self.nodes.len()
    }

    pub fn is_empty(&self) -> bool {
        self.nodes.is_empty()
    }

    #[inline]
    pub fn field(&self, at: usize) -> &Field {
        &self.nodes[at].field
    }

    #[inline]
    pub fn value(&self, at: usize) -> &str {
        &self.text[self.nodes[at].value.clone()]
    }

    /// The indexes of a field and of all fields within it.
    #[inline]
    pub fn extent(&self, at: usize) -> Range<usize> {
        at..self.nodes[at].end
    }

    /// The indexes of the fields directly within a group.
    pub fn members(&self, group: usize) -> impl Iterator<Item = usize> {
        let end = self.nodes[group].end;
        let next = |at: &usize| self.nodes.get(*at).map(|node| node.end);
        std::iter::successors(Some(group + 1), next).take_while(move |at| *at < end)
    }

    /// The indexes of the values within a field, at any depth.
    pub fn values_in(&self, at: usize) -> impl Iterator<Item = usize> {
        self.extent(at).filter(|at| !self.field(*at).is_group())
    }

    /// The indexes of all values.
    pub fn values(&self) -> impl Iterator<Item = usize> {
        (0..self.len()).filter(|at| !self.field(*at).is_group())
    }

    /// A digest of all values that have a kind, and of their kinds.
    pub fn fingerprint(&self) -> u64 {
        let mut hash = Sha256::new();
        for at in self.values() {
            let Some(kind) = self.field(at).kind else { continue };
            for part in [kind.name(), self.value(at)] {
                hash.update((part.len() as u32).to_le_bytes());
                hash.update(part);
            }
        }
        let digest = hash.finalize();
        u64::from_le_bytes(std::array::from_fn(|at| digest[at]))
    }

    /// The canonical ids of the patients whom the record names.
    pub fn patients(&self) -> &[String] {
        &self.patients
    }

    pub fn patient_of(&self, at: usize) -> Option<&str> {
        self.patients.get(self.field(at).patient? as usize).map(String::as_str)
    }

    #[inline]
    fn add(&mut self, field: Field, value: &str) {
        let start = self.text.len();
        self.text.push_str(value);
        self.nodes.push(Node { field, value: start..self.text.len(), end: self.nodes.len() + 1 });
    }

    fn clear(&mut self) {
        self.nodes.clear();
        self.text.clear();
        self.patients.clear();
        self.content.clear();
    }
}
