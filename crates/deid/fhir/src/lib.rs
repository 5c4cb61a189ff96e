//! De-identification of FHIR R4 (4.0.1) JSON.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! Rules name elements by [paths](path) (`match = { fhir = "Patient.name" }`). They are compiled
//! over the [model] of FHIR into an [automaton]. A record is a resource or a Bundle of resources.
//! The [walk] reads it once, validates every byte and notes the changes. Then the [splice] computes
//! the replacements and copies the record with them in place. It cannot do so earlier, because the
//! patient may be named after the first date.
//!
//! [`FhirFields`] reads a record and its release without the splice. The counts of a receipt and
//! the check of a release both rest on it.
//!
//! # Guarantees
//! - **First rule wins**: the first rule that matches an element, or anything above it, governs the
//!   element ([automaton]).
//! - **Fail closed**: under `unmatched = "drop"`, three things are not released: elements that no
//!   rule governs, elements that FHIR R4 does not have, and JSON of a shape that its element cannot
//!   have. A resource type that FHIR R4 does not have is refused under any plan.
//! - **Links survive**: an action on ids replaces the id in
//!   `Resource.id`, in references and in `fullUrl` by one function ([reference](mod@reference)).
//! - **Valid stays valid**: the output is FHIR wherever the input was. A required element that a
//!   rule empties is marked as masked ([splice]). Changed resources carry
//!   [security labels](security).
//! - **Meaning stays**: a resource that would lose a modifier, or elements of another FHIR version,
//!   is withheld. Kept codes are searched for identifiers.
//! - **Untouched bytes stay**: a part that no rule changes is copied byte for byte, with its
//!   spacing and the spelling of its numbers.
//! - Errors name a byte and a path, never a value.
//!
//! The patient of a resource is its `patient`, `subject`, `beneficiary`, `individual` or `for`, if
//! that refers to a Patient. In an Appointment and similar resources it is the participant who is a
//! Patient. Otherwise the resource is its own patient. All dates of one patient therefore move
//! together, whichever name the entries of a Bundle use for the patient (`people.rs`).
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `path`, `criteria`, `decided` | the paths of rules; their criteria; remembered results |
//! | `model`, `primitive`, `name` | the elements of FHIR R4; the texts of values; property names |
//! | `rules`, `selection`, `actions` | a plan's rules; its filters; the result for one value |
//! | `fields`, `records` | what the rules require of each value; the records for a check |
//! | `automaton`, `walk`, `splice` | the rule for each element; reading a record; writing it |
//! | `content`, `versions` | counts of results and texts, and withheld resources; STU3 and R5 |
//! | `screen`, `masking` | identifiers in kept codes; emptied required elements |
//! | `texts`, `labels` | cleaning results and attachments; cleaning the names of concepts |
//! | `plain_text`, `concepts` | the words of narratives and attachments; labels of catalogues |
//! | `scan`, `recurring`, `place` | JSON tokens; objects that recur; the path of a byte |
//! | `reference`, `rename`, `pattern` | ids in references; replacing identifiers; their format |
//! | `prefetch` | hashing the ids of several records together |
//! | `people`, `demographics` | the patients of a Bundle; the patients as a table |
//! | `resources`, `identity` | the resources of a record; its patients for the run's index |
//! | `held_back`, `facts` | resources of patients who stay behind; what local recoding concerns |
//! | `recode`, `relabel`, `flat` | the labels of patients; those of visits; records as rows |
//! | `extensions` | personal facts in kept extensions; counts of lost ones |
//! | `owner` | the one patient of a whole record, for a custodian |
//! | `file`, `outline`, `opening` | FHIR files; which passes they need; Merkle leaves of records |
//! | `security`, `survey`, `kinds` | security labels; the scan; the kind at a path |
//! | `conditional`, `kept`, `node` | references by identifier; kept identifiers; quick look-ups |

use std::sync::{Mutex, PoisonError};

use medveil_decisions::Withheld;
use medveil_deid_core::action::Refusal;
use medveil_deid_core::flat::Sink;
use medveil_deid_core::loss::Loss;
use medveil_deid_core::plan::{Invalid, Plan};
use medveil_deid_core::relabel::Labeller;
use medveil_deid_core::study::{Record, Study};
use medveil_errors::Coded;

mod actions;
pub mod automaton;
mod concepts;
mod conditional;
mod content;
mod criteria;
mod decided;
pub mod demographics;
mod extensions;
mod extremes;
mod facts;
mod fields;
mod file;
mod flat;
mod held_back;
mod identity;
mod kept;
mod kinds;
mod labels;
mod masking;
pub mod model;
mod name;
pub mod named;
mod node;
mod opening;
mod outline;
pub mod owner;
pub mod path;
mod pattern;
mod people;
mod place;
mod plain_text;
mod prefetch;
mod primitive;
pub mod recode;
mod records;
mod recurring;
pub mod reference;
mod relabel;
mod rename;
mod resources;
mod rules;
pub mod scan;
mod screen;
pub mod security;
mod selection;
pub mod splice;
mod survey;
mod texts;
mod versions;
pub mod walk;

use actions::Refused;
use automaton::Automaton;
pub use conditional::ConditionalReferences;
pub use content::ContentCounts;
use content::Review;
pub use extensions::LostExtensions;
pub use facts::ATTRIBUTES;
pub use fields::FhirFields;
pub use file::{FhirFileError, FhirOutcome, deidentify_to, dry_run, hash_under as hash_file_under};
pub use flat::read_patients;
pub use identity::link;
use model::Model;
pub use outline::Outline;
pub use plain_text::has_hidden_text;
pub use records::{WITHHELD_NOTICE, read_records};
pub use rules::{FhirPlanError, FhirPlanFault, FhirRules};
use scan::{Fault, FaultKind, Skimmer};
use selection::{Filter, FilterScratch};
use splice::{Splicer, Workspace};
pub use survey::scan as scan_file;
pub use survey::{by_path, scan_checked};
use walk::{Tape, Walker};

/// Applies a plan's rules for FHIR. Threads share it, and each thread has its own [`Scratch`].
pub struct FhirExecutor {
    rules: FhirRules,
    /// The rules that have a privacy loss.
    noisy: Vec<usize>,
    plan_rules: usize,
    kept: kept::KeptIdentifiers,
    /// The state with which each thread begins.
    review: Review,
    content: Mutex<ContentCounts>,
    sink: Option<Sink>,
    /// Recodes the patients of files after the rules.
    pub recoder: Option<recode::Recoder>,
    /// Whether the sink of a dry run needs only each patient's first day and last year.
    pub wants_only_extremes: bool,
}

/// A record that cannot be processed: the place and the reason, without the value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Coded)]
#[error("byte {offset}, {path}: {reason}")]
#[coded(reason, "第 {offset} 字节，{path}：{reason}")]
pub struct RecordError {
    /// The byte in the record, counted from 0.
    pub offset: usize,
    /// The FHIR path.
    pub path: String,
    pub reason: RecordFault,
}

impl RecordError {
    fn new(bytes: &[u8], offset: usize, reason: RecordFault) -> RecordError {
        RecordError { offset, path: shortened(place::path(bytes, offset)), reason }
    }
}

/// The reasons why a record cannot be processed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Coded)]
pub enum RecordFault {
    /// It is not FHIR JSON.
    #[error("{0}")]
    Malformed(FaultKind),
    /// An action refuses a value in it.
    #[error("{0}")]
    Refused(Refusal),
}

/// The outcome of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordOutcome {
    /// It was written.
    Written,
    /// A rule drops it, or it would lose its meaning.
    Dropped,
    /// FHIR R4 does not have its resource type. The plan says `invalid = "redact"`, so the record
    /// is left out.
    UnknownType,
}

/// What the warnings and the privacy loss of a run need, without values.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Diagnostics {
    /// Records and Bundle entries left out because FHIR R4 does not have their type.
    pub unknown_types: u64,
    /// For each rule of the plan, the values that its action could not read.
    pub unreadable: Vec<u64>,
    /// Whether each rule of the plan governed an element.
    pub met: Vec<bool>,
    /// The highest privacy loss from noise of a written record, added up over its values: in
    /// millionths of epsilon, and delta in units of `10^-12`.
    highest_loss: (u64, u64),
}

impl Diagnostics {
    /// Adds those of another thread.
    pub fn add(&mut self, other: &Diagnostics) {
        self.unknown_types += other.unknown_types;
        self.unreadable.resize(self.unreadable.len().max(other.unreadable.len()), 0);
        self.unreadable.iter_mut().zip(&other.unreadable).for_each(|(sum, more)| *sum += more);
        self.met.resize(self.met.len().max(other.met.len()), false);
        self.met.iter_mut().zip(&other.met).for_each(|(met, too)| *met |= too);
        self.highest_loss = larger(self.highest_loss, other.highest_loss);
    }

    /// The highest privacy loss that noise causes for one record; `None` without noise.
    pub fn loss(&self) -> Option<Loss> {
        (self.highest_loss != (0, 0)).then(|| Loss::of(self.highest_loss))
    }
}

fn larger(one: (u64, u64), other: (u64, u64)) -> (u64, u64) {
    (one.0.max(other.0), one.1.max(other.1))
}

/// The working memory of one thread, with the states of the automaton that its data has reached.
pub struct Scratch {
    automaton: Automaton,
    filters: Vec<FilterScratch>,
    tape: Tape,
    skimmer: Skimmer,
    work: Workspace,
    unknown_types: u64,
    highest_loss: (u64, u64),
}

impl Scratch {
    /// Writes the labels of its visits into the record that was processed last.
    fn relabel(&self, released: &[u8]) -> Option<relabel::Edit> {
        if released.is_empty() {
            return None;
        }
        let review = &self.work.review;
        Some(relabel::record(released, &review.flat.as_ref()?.visits, review.labeller.as_ref()?))
    }

    fn flattener(&mut self) -> Option<&mut flat::Flattener> {
        self.work.review.flat.as_deref_mut()
    }

    /// Whether the record that was processed last can hold a Patient that
    /// [`demographics`] looks at, as itself or in an `entry`.
    fn may_hold_patients(&self) -> bool {
        let Some(record) = self.tape.index.all().first() else { return true };
        demographics::looks_into(Model::r4().get(record.ty).name) || self.tape.unknown_property
    }

    /// Why the last record was not written, if it had this outcome.
    fn withholding(&self, outcome: RecordOutcome) -> Withheld {
        match outcome {
            // Only its labels can take away a record that the rules have written.
            RecordOutcome::Written => Withheld::Omitted,
            RecordOutcome::Dropped => self.work.review.withheld.unwrap_or(Withheld::Rule),
            RecordOutcome::UnknownType => Withheld::Unusable,
        }
    }

    /// The approximate length of the opening of the last written record: bytes that other records
    /// of its kind share.
    fn opening(&self) -> usize {
        self.work.opening
    }
}

impl FhirExecutor {
    /// Compiles the plan's rules for FHIR and binds their actions to the study.
    pub fn new(plan: &Plan, study: &Study) -> Result<Self, FhirPlanError> {
        let rules = FhirRules::new(plan, study, false)?;
        let actions = &rules.actions;
        Ok(FhirExecutor {
            noisy: (0..actions.len()).filter(|at| actions[*at].cost != (0, 0)).collect(),
            rules,
            plan_rules: plan.rules.len(),
            kept: kept::KeptIdentifiers::default(),
            review: Review::new(plan, study),
            content: Mutex::default(),
            sink: None,
            recoder: None,
            wants_only_extremes: false,
        })
    }

    pub fn rules(&self) -> &FhirRules {
        &self.rules
    }

    /// Binds the actions again, as [`FhirRules::new`] does.
    pub fn rebind(
        &mut self,
        plan: &Plan,
        study: &Study,
        is_recoded: bool,
    ) -> Result<(), FhirPlanError> {
        self.rules.actions = FhirRules::new(plan, study, is_recoded)?.actions;
        Ok(())
    }

    /// Sets the receiver of the rows of all later files.
    pub fn set_sink(&mut self, sink: Option<Sink>) {
        self.review.flat = sink.is_some().then(Box::default);
        self.sink = sink;
    }

    /// Sets the labels of the visits in all later files. They apply while there is a sink.
    pub fn set_labeller(&mut self, labeller: Labeller) {
        self.review.labeller = Some(labeller);
    }

    /// Follows these references in all later files.
    pub fn follow(&mut self, references: ConditionalReferences) {
        self.rules.follow(references);
    }

    /// The elements of patients whose direct identifiers were released unchanged so far.
    pub fn kept_identifiers(&self) -> Vec<String> {
        self.kept.paths()
    }

    /// The content of the files that were released so far.
    pub fn content(&self) -> ContentCounts {
        self.content.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn add_content(&self, scratch: &Scratch) {
        self.content
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .add(&scratch.work.review.counts);
    }

    /// The working memory for a file whose hidden text a person may have answered for.
    fn scratch_for_file(&self, reads_hidden: bool) -> Scratch {
        let mut scratch = self.scratch();
        scratch.work.review.reads_hidden = reads_hidden;
        scratch
    }

    /// Creates the working memory for one thread.
    pub fn scratch(&self) -> Scratch {
        Scratch {
            automaton: self.rules.automaton(),
            filters: self.rules.filters.iter().map(Filter::scratch).collect(),
            tape: Tape::default(),
            skimmer: Skimmer::default(),
            work: Workspace::new(&self.rules, self.review.clone()),
            unknown_types: 0,
            highest_loss: (0, 0),
        }
    }

    /// Applies the plan to one record (a resource or a Bundle). Appends the result to
    /// `out` if the outcome is [`RecordOutcome::Written`], and nothing otherwise. `scratch` must
    /// come from this executor.
    pub fn record(
        &self,
        bytes: &[u8],
        record: &Record<'_>,
        scratch: &mut Scratch,
        out: &mut Vec<u8>,
    ) -> Result<RecordOutcome, RecordError> {
        match std::str::from_utf8(bytes) {
            Ok(text) => self.text(text, record, scratch, out),
            Err(error) => Err(RecordError::new(
                bytes,
                error.valid_up_to(),
                RecordFault::Malformed(FaultKind::Utf8),
            )),
        }
    }

    /// [`FhirExecutor::record`] for bytes that are known to be UTF-8.
    fn text(
        &self,
        text: &str,
        record: &Record<'_>,
        scratch: &mut Scratch,
        out: &mut Vec<u8>,
    ) -> Result<RecordOutcome, RecordError> {
        let error = |offset, reason| RecordError::new(text.as_bytes(), offset, reason);
        scratch.tape.clear();
        scratch.skimmer.clear();
        let strict = self.rules.invalid == Invalid::Fail;
        let Scratch { automaton, tape, skimmer, work, .. } = scratch;
        work.review.begin_record();
        let review = &mut work.review;
        match Walker::new(text, automaton, tape, skimmer, strict).with_review(review).record() {
            Ok(()) => {}
            Err(Fault { kind: FaultKind::UnknownResource, .. }) if !strict => {
                scratch.unknown_types += 1;
                return Ok(RecordOutcome::UnknownType);
            }
            Err(Fault { offset, kind }) => return Err(error(offset, RecordFault::Malformed(kind))),
        }

        let unselected = Filter::unselected(&self.rules.filters, text, &mut scratch.filters)
            .map_err(|Fault { offset, kind }| error(offset, RecordFault::Malformed(kind)))?;
        let splicer = Splicer {
            unselected: &unselected,
            text,
            tape,
            automaton,
            rules: &self.rules,
            record,
            work,
        };
        match splicer.run(out) {
            Ok(true) => {
                let loss = self.cost(scratch.work.values());
                scratch.highest_loss = larger(scratch.highest_loss, loss);
                Ok(RecordOutcome::Written)
            }
            Ok(false) => Ok(RecordOutcome::Dropped),
            Err(Refused { offset, refusal }) => Err(error(offset, RecordFault::Refused(refusal))),
        }
    }

    /// The privacy loss of a record in which each rule has changed this many values. Each value
    /// gets its own noise, so the losses add up.
    fn cost(&self, values: &[u32]) -> (u64, u64) {
        let noisy = self.noisy.iter().map(|at| (&self.rules.actions[*at], &values[*at]));
        noisy.fold((0u64, 0u64), |(epsilon, delta), (rule, values)| {
            let times = |cost: u64| cost.saturating_mul(u64::from(*values));
            (epsilon.saturating_add(times(rule.cost.0)), delta.saturating_add(times(rule.cost.1)))
        })
    }

    /// The diagnostics of everything processed with this memory so far.
    pub fn diagnostics(&self, scratch: &Scratch) -> Diagnostics {
        let mut unreadable = vec![0; self.plan_rules];
        let mut met = vec![false; self.plan_rules];
        for (rule, number) in self.rules.numbers.iter().enumerate() {
            unreadable[*number] = scratch.work.memory.unreadable[rule];
            met[*number] = scratch.automaton.met()[rule];
        }
        for filter in &self.rules.filters {
            met[filter.rule] = filter.is_met();
        }
        Diagnostics {
            unknown_types: scratch.unknown_types + scratch.tape.unknown_resources,
            unreadable,
            met,
            highest_loss: scratch.highest_loss,
        }
    }
}

/// Shortens a path for a message. The beginning of a very deep path is enough, since the message
/// also names the byte.
fn shortened(path: String) -> String {
    const LONGEST: usize = 160;
    match path.char_indices().nth(LONGEST) {
        Some((end, _)) => format!("{}...", &path[..end]),
        None => path,
    }
}
