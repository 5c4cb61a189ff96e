//! What the reader learns of a source record beyond its fields.

use foldhash::HashSet;
use medveil_decisions::fields::Field;

use crate::actions::Operand;
use crate::automaton::Automaton;
use crate::content::Content;
use crate::resources::ResourceIndex;
use crate::rules::FhirRules;
use crate::scan::Token;

/// The notes on the last source record, and the automaton that has read it.
pub(super) struct SourceNotes {
    pub(super) automaton: Automaton,
    pub(super) reads_hidden: bool,
    pub(super) resources: ResourceIndex,
    /// For each resource, the group that goes with it: its entry in a Bundle, or else its own.
    pub(super) groups: Vec<usize>,
    derivations: Vec<Derivation>,
    /// For each rule, the number of values that its action was given.
    pub(super) occurrences: Vec<u32>,
    /// The offsets of the attachments that are released as their cleaned words.
    pub(super) documents: HashSet<usize>,
    /// A bit for each of the [statuses](crate::masking::STATUS_ELEMENTS) that the record has.
    pub(super) statuses: u8,
    /// Whether the record itself has a modifier, or an element of another version of FHIR.
    pub(super) may_lose_meaning: bool,
}

/// How the released value of a field comes about.
pub(super) enum Derivation {
    Action {
        operand: Operand,
        token: Token,
    },
    /// `clean-text` replaces its identifiers.
    Text {
        operand: Operand,
        content: Content,
    },
    /// It is a value of the object that a rule puts in the place of another.
    Substitute(String),
    /// It stays, unless the attachment at this offset is among the documents.
    MediaType {
        holder: usize,
    },
}

impl SourceNotes {
    pub(super) fn new(rules: &FhirRules, reads_hidden: bool) -> SourceNotes {
        SourceNotes {
            automaton: rules.automaton(),
            reads_hidden,
            resources: ResourceIndex::default(),
            groups: Vec::new(),
            derivations: Vec::new(),
            occurrences: vec![0; rules.actions.len()],
            documents: HashSet::default(),
            statuses: 0,
            may_lose_meaning: false,
        }
    }

    pub(super) fn clear(&mut self) {
        self.resources.clear();
        self.groups.clear();
        self.derivations.clear();
        self.occurrences.fill(0);
        self.documents.clear();
        self.statuses = 0;
        self.may_lose_meaning = false;
    }

    /// Returns the note of a field with this derivation. A field without one has the note 0.
    #[inline]
    pub(super) fn add(&mut self, derivation: Derivation) -> u32 {
        self.derivations.push(derivation);
        self.derivations.len() as u32
    }

    pub(super) fn derivation(&self, field: &Field) -> Option<&Derivation> {
        self.derivations.get(field.note.checked_sub(1)? as usize)
    }
}
