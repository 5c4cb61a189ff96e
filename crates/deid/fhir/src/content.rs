//! Guards the meaning of a record.
//!
//! The walk notes each text, modifier and unknown element. Once the rules have been applied, a
//! resource that would say something else than its source is withheld, and the causes are counted.

use std::collections::BTreeSet;
use std::sync::Arc;

use medveil_decisions::{ContentKind, Withheld};
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::known_list::KnownList;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::refusers::Refusers;
use medveil_deid_core::relabel::Labeller;
use medveil_deid_core::study::Study;
use medveil_notes::Known;

use crate::extensions::LostExtensions;
use crate::flat::Flattener;
use crate::screen::Screen;
use crate::splice::Splicer;
use crate::walk::{Fate, NONE};

/// What an element holds, whatever its rule is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Content {
    Other,
    /// An element that may reverse the meaning of the object around it.
    Modifier,
    /// The value of an observation, or an answer.
    Result,
    /// What a resource is about: its diagnosis, test or drug.
    Concept,
    /// A comment or a conclusion.
    Text,
    /// The data of an attachment.
    Document,
    /// The media type of an attachment.
    MediaType,
    /// The code of a `Coding`.
    Code,
    /// The display of a `Coding`.
    Display,
    /// The text of a `CodeableConcept`.
    ConceptText,
    /// Any other code, or a unit.
    Label,
    /// The name or version of a code system, a profile or a questionnaire. It may have a date.
    Uri,
    /// A list of extensions.
    Extensions,
    /// The URL of an extension, which goes with it.
    ExtensionUrl,
    /// An element of FHIR STU3 or R5.
    OtherVersion,
    /// Any other JSON that FHIR R4 does not allow.
    Unknown,
}

impl Content {
    /// The content of the `element` of type `ty` in an object of type `owner`.
    pub(crate) fn new(owner: &str, element: &str, ty: &str) -> Content {
        match (owner, element, ty) {
            (_, "modifierExtension" | "implicitRules", _) => Content::Modifier,
            ("Observation" | "Observation.component", "value", _)
            | ("QuestionnaireResponse.item.answer", "value", _) => Content::Result,
            (_, "code" | "medication" | "vaccineCode", "CodeableConcept")
                if !matches!(owner, "Timing" | "Practitioner.qualification") =>
            {
                Content::Concept
            }
            ("Annotation", "text", _) | ("DiagnosticReport", "conclusion", _) => Content::Text,
            ("Attachment" | "Binary", "data", _) => Content::Document,
            ("Attachment" | "Binary", "contentType", _) => Content::MediaType,
            ("CodeableConcept", "text", _) => Content::ConceptText,
            ("Coding", "code", _) => Content::Code,
            ("Coding", "display", _) => Content::Display,
            (_, "unit" | "linkId" | "status", "string") | (_, _, "code") => Content::Label,
            (_, "system" | "type", "uri") | ("Coding", "version", _) | (_, _, "canonical") => {
                Content::Uri
            }
            _ => Content::Other,
        }
    }

    /// The sort of medicine that it is counted as.
    pub(crate) fn kind(self) -> Option<ContentKind> {
        match self {
            Content::Result => Some(ContentKind::Result),
            Content::Concept => Some(ContentKind::Concept),
            Content::Text => Some(ContentKind::Text),
            Content::Document => Some(ContentKind::Attachment),
            _ => None,
        }
    }

    /// Whether a rule that keeps it keeps only values without an identifier.
    #[inline]
    pub(crate) fn is_screened(self) -> bool {
        use Content::{Code, ConceptText, Display, ExtensionUrl, Label, MediaType, Uri};
        matches!(self, MediaType | Code | Display | ConceptText | Label | Uri | ExtensionUrl)
    }
}

/// The causes of a run's losses that its records do not show.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ContentCounts {
    pub extensions: LostExtensions,
    /// Images and embedded objects in attachments that were released as text.
    pub omitted_objects: u64,
    /// Attachments that have covered or invisible text.
    pub hidden_texts: u64,
    /// Codes that were removed because they hold an identifier.
    pub identifying_codes: u64,
    /// Elements that were removed because FHIR R4 does not allow them.
    pub unknown_elements: u64,
    /// Resources that were withheld because they would lose a modifier.
    pub modified_resources: u64,
    /// Resources that were withheld because they would lose elements of FHIR STU3 or R5.
    pub other_versions: u64,
}

impl ContentCounts {
    pub(crate) fn add(&mut self, other: &ContentCounts) {
        self.extensions.add(&other.extensions);
        self.omitted_objects += other.omitted_objects;
        self.hidden_texts += other.hidden_texts;
        self.identifying_codes += other.identifying_codes;
        self.unknown_elements += other.unknown_elements;
        self.modified_resources += other.modified_resources;
        self.other_versions += other.other_versions;
    }
}

/// An element that is accounted for.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Item {
    pub(crate) content: Content,
    /// Its entry on the tape, or [`NONE`] if nothing in it changes.
    pub(crate) entry: u32,
    pub(crate) resource: u32,
}

/// One thread's state for judging content.
#[derive(Clone)]
pub(crate) struct Review {
    /// The elements of the current record.
    pub(crate) items: Vec<Item>,
    /// Why the current record is withheld as a whole, unless a rule drops it.
    pub(crate) withheld: Option<Withheld>,
    pub(crate) screen: Screen,
    /// The identifying kinds that the plan does not keep.
    pub(crate) hidden_kinds: Vec<Kind>,
    /// Whether the plan leaves `clean-text` at its defaults, so that weak guesses can be undone.
    pub(crate) restores_labels: bool,
    /// Whether attachments are read with their covered and invisible text.
    pub(crate) reads_hidden: bool,
    /// The people whom the organisation knows.
    pub(crate) list: Option<Arc<KnownList>>,
    /// The people whom the current record names, once a label has needed them.
    pub(crate) people: Option<Arc<Known>>,
    pub(crate) counts: ContentCounts,
    /// `None` unless the run measures visits.
    pub(crate) flat: Option<Box<Flattener>>,
    pub(crate) labeller: Option<Labeller>,
    pub(crate) refusers: Refusers,
}

impl Review {
    pub(crate) fn new(plan: &Plan, study: &Study) -> Review {
        use Kind::{Age, BirthDate, Employer, Occupation, Postcode};
        // The "ID" in the name of a test is mostly that of a gene or a variant.
        let identifies = |kind: &Kind| {
            kind.class() == Class::DirectIdentifier && *kind != Kind::UniqueId
                || matches!(kind, Age | BirthDate | Employer | Occupation | Postcode)
        };
        let is_hidden = |kind: &Kind| {
            let rule = plan.rule_for_column("", Some(*kind));
            rule.is_some_and(|rule| plan.rules[rule].action.method().name != "keep")
        };
        Review {
            items: Vec::new(),
            withheld: None,
            screen: Screen::new(study.extract().cloned()),
            hidden_kinds: Kind::ALL.iter().copied().filter(identifies).filter(is_hidden).collect(),
            restores_labels: plan.rules.iter().all(|rule| {
                !rule.action.is_heuristic() || rule.action.parameters() == serde_json::json!({})
            }),
            reads_hidden: false,
            list: study.known().cloned(),
            people: None,
            flat: None,
            labeller: None,
            refusers: study.refusers().clone(),
            counts: ContentCounts::default(),
        }
    }

    pub(crate) fn begin_record(&mut self) {
        self.items.clear();
        self.flat.iter_mut().for_each(|flat| flat.members.clear());
        self.people = None;
        self.withheld = None;
    }
}

impl Splicer<'_> {
    /// Withholds the resources that have lost their meaning, and counts the causes of losses.
    /// Returns `false` if the whole record is withheld.
    pub(crate) fn account(&mut self) -> bool {
        let items = std::mem::take(&mut self.work.review.items);
        let mut counts = std::mem::take(&mut self.work.review.counts);
        let withheld = self.withhold(&items, &mut counts);
        for item in &items {
            let is_withheld = withheld.contains(&item.resource);
            // A rule has dropped the resource on purpose.
            if !is_withheld && self.is_removed(self.tape.resources[item.resource as usize].entry) {
                continue;
            }
            match item.content {
                Content::Extensions => self.count_extensions(item.entry, &mut counts.extensions),
                Content::Unknown if !is_withheld && self.is_removed(item.entry) => {
                    counts.unknown_elements += 1;
                }
                _ => {}
            }
        }

        let review = &mut self.work.review;
        review.items = items;
        review.counts = counts;
        review.withheld = withheld.contains(&0).then_some(Withheld::Unusable);
        review.withheld.is_none()
    }

    /// Returns the numbers of the withheld resources.
    fn withhold(&mut self, items: &[Item], counts: &mut ContentCounts) -> BTreeSet<u32> {
        let mut withheld = BTreeSet::new();
        for item in items {
            let count = match item.content {
                Content::Modifier if self.loses_modifier(item.entry) => {
                    &mut counts.modified_resources
                }
                Content::OtherVersion if self.is_removed(item.entry) => &mut counts.other_versions,
                _ => continue,
            };
            let root = self.tape.resources[item.resource as usize].entry;
            if !self.is_removed(root) {
                *count += 1;
                self.remove(root as usize);
                withheld.insert(item.resource);
            }
        }
        withheld
    }

    /// Whether a part of a modifier is removed, while the object that it modifies stays.
    fn loses_modifier(&self, at: u32) -> bool {
        let entries = &self.tape.entries;
        entries.get(at as usize).is_some_and(|modifier| {
            let parts = &entries[at as usize..modifier.after as usize];
            parts.iter().any(|part| part.fate == Fate::Cut) && !self.is_removed(modifier.parent)
        })
    }

    /// The innermost entry that has this byte of the record.
    pub(crate) fn entry_around(&self, offset: usize) -> u32 {
        let entries = &self.tape.entries;
        let mut at = entries.partition_point(|entry| entry.start as usize <= offset) as u32 - 1;
        while entries[at as usize].end as usize <= offset {
            at = entries[at as usize].parent;
        }
        at
    }

    /// Whether an entry is removed, by itself or with an object around it.
    pub(crate) fn is_removed(&self, mut at: u32) -> bool {
        while at != NONE {
            let entry = &self.tape.entries[at as usize];
            if entry.fate == Fate::Cut {
                return true;
            }
            at = entry.parent;
        }
        false
    }
}
