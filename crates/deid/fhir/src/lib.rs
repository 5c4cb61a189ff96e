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
//! | `automaton`, `walk`, `splice` | the rule for each element; reading a record; writing it |
//! | `content`, `versions` | counts of results and texts, and withheld resources; STU3 and R5 |
//! | `screen`, `masking` | identifiers in kept codes; emptied required elements |
//! | `texts`, `labels` | cleaning results and attachments; cleaning the names of concepts |
//! | `scan`, `recurring`, `place` | JSON tokens; objects that recur; the path of a byte |
//! | `reference`, `rename`, `pattern` | ids in references; replacing identifiers; their format |
//! | `prefetch` | hashing the ids of several records together |
//! | `people`, `demographics` | the patients of a Bundle; the patients as a table |
//! | `recode`, `relabel`, `flat` | the labels of patients; those of visits; records as rows |
//! | `extensions` | personal facts in kept extensions; counts of lost ones |
//! | `owner` | the one patient of a whole record, for a custodian |
//! | `file`, `outline`, `opening` | FHIR files; which passes they need; Merkle leaves of records |
//! | `security`, `survey`, `kinds` | security labels; the scan; the kind at a path |
//! | `conditional`, `kept`, `node` | references by identifier; kept identifiers; quick look-ups |

use std::sync::{Arc, Mutex, PoisonError};

use medveil_deid_core::account::Amendments;
use medveil_deid_core::action::{Change, Effect, Method, ParameterError, Refusal, Site, Takes};
use medveil_deid_core::flat::Sink;
use medveil_deid_core::identity::PatientIndex;
use medveil_deid_core::loss::Loss;
use medveil_deid_core::plan::{Invalid, Match, Plan, Unmatched};
use medveil_deid_core::relabel::Labeller;
use medveil_deid_core::study::{Record, Study};
use medveil_errors::Coded;

pub mod automaton;
mod conditional;
mod content;
mod criteria;
mod decided;
pub mod demographics;
mod extensions;
mod extremes;
mod file;
mod flat;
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
mod prefetch;
mod primitive;
pub mod recode;
mod recurring;
pub mod reference;
mod relabel;
mod rename;
pub mod scan;
mod screen;
pub mod security;
mod selection;
pub mod splice;
mod survey;
mod texts;
mod versions;
pub mod walk;

use automaton::{Automaton, Form, Policy, Program, RuleEffect, Scope};
pub use conditional::ConditionalReferences;
pub use content::ContentCounts;
use content::Review;
pub use extensions::LostExtensions;
pub use file::{FhirFileError, FhirOutcome, deidentify_to, dry_run, hash_under as hash_file_under};
pub use flat::read_patients;
pub use identity::link;
use model::Model;
pub use outline::Outline;
use path::{Path, PathError};
use scan::{Fault, FaultKind, Skimmer};
use security::Labels;
use selection::{Filter, FilterScratch};
use splice::{ByKind, Prepared, Refused, Splicer, Workspace};
pub use survey::scan as scan_file;
pub use survey::{by_path, scan_checked};
pub use texts::has_hidden_text;
use walk::{Fate, Tape, Walker, What};

/// A plan's rules for FHIR, bound to a study. Threads share it, and each thread has its own
/// [`Scratch`].
pub struct FhirExecutor {
    program: Arc<Program>,
    rules: Vec<Prepared>,
    filters: Vec<Filter>,
    /// The rules that have a privacy loss.
    noisy: Vec<usize>,
    /// The place of each rule in the plan.
    numbers: Vec<usize>,
    plan_rules: usize,
    invalid: Invalid,
    references: Arc<ConditionalReferences>,
    patients: Option<Arc<PatientIndex>>,
    kept: kept::KeptIdentifiers,
    /// The state with which each thread begins.
    review: Review,
    content: Mutex<ContentCounts>,
    sink: Option<Sink>,
    amendments: Option<Arc<Amendments>>,
    /// Recodes the patients of files after the rules.
    pub recoder: Option<recode::Recoder>,
    /// Whether the sink of a dry run needs only each patient's first day and last year.
    pub wants_only_extremes: bool,
}

/// A rule of the plan that cannot be applied to FHIR.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Coded)]
#[error("rule {}: {fault}", rule + 1)]
#[coded(fault, "第 {} 条规则：{fault}", rule + 1)]
pub struct FhirPlanError {
    /// The rule, counted from 0.
    pub rule: usize,
    /// The reason.
    pub fault: FhirPlanFault,
}

/// The reasons why a rule cannot be applied to FHIR.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Coded)]
pub enum FhirPlanFault {
    /// The path is not understood.
    #[error("`match.fhir`, {0}")]
    #[coded(_0, "`match.fhir`，{_0}")]
    Path(PathError),
    /// The action cannot be bound to the study.
    #[error("{0}")]
    Action(ParameterError),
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

/// Counts of a run, without values.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// Records written.
    pub written: u64,
    /// Records dropped by a rule.
    pub dropped: u64,
    /// Records and Bundle entries left out because FHIR R4 does not have their type.
    pub unknown_types: u64,
    /// Values removed because their action could not read them.
    pub invalid: u64,
    /// Elements that each rule of the plan changed or removed.
    pub rules: Vec<u64>,
    /// Whether each rule of the plan governed an element.
    pub met: Vec<bool>,
    /// Elements removed because no rule governs them.
    pub unmatched: u64,
    /// The highest privacy loss from noise of a written record, added up over its values: in
    /// millionths of epsilon, and delta in units of `10^-12`.
    pub most: (u64, u64),
}

impl Tally {
    /// Adds the figures of another thread.
    pub fn add(&mut self, other: &Tally) {
        self.written += other.written;
        self.dropped += other.dropped;
        self.unknown_types += other.unknown_types;
        self.invalid += other.invalid;
        self.unmatched += other.unmatched;
        self.rules.resize(self.rules.len().max(other.rules.len()), 0);
        self.rules.iter_mut().zip(&other.rules).for_each(|(sum, more)| *sum += more);
        self.met.resize(self.met.len().max(other.met.len()), false);
        self.met.iter_mut().zip(&other.met).for_each(|(met, too)| *met |= too);
        self.most = larger(self.most, other.most);
    }

    /// The highest privacy loss that noise causes for one record; `None` without noise.
    pub fn loss(&self) -> Option<Loss> {
        (self.most != (0, 0)).then(|| Loss::of(self.most))
    }
}

fn larger(one: (u64, u64), other: (u64, u64)) -> (u64, u64) {
    (one.0.max(other.0), one.1.max(other.1))
}

/// The working memory of one thread, with the states of the automaton that its data has reached.
pub struct Scratch {
    automaton: Automaton,
    /// Reads released records, whose elements must not mark any rule as used.
    recounter: Option<Automaton>,
    filters: Vec<FilterScratch>,
    tape: Tape,
    skimmer: Skimmer,
    work: Workspace,
    written: u64,
    dropped: u64,
    unknown_types: u64,
    most: (u64, u64),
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
        let Some(record) = self.tape.resources.first() else { return true };
        demographics::looks_into(Model::r4().get(record.ty).name) || self.tape.unknown_property
    }

    /// Whether the last record was withheld, as opposed to written or dropped by a rule.
    fn has_withheld(&self, outcome: RecordOutcome) -> bool {
        self.work.review.is_withheld || outcome == RecordOutcome::UnknownType
    }

    /// Whether the last record has lost a resource as a whole.
    fn has_cut_resource(&self) -> bool {
        self.tape.resources.iter().any(|resource| {
            let entry = self.tape.entries.get(resource.entry as usize);
            entry.is_some_and(|entry| matches!(entry.fate, Fate::Cut | Fate::CutLeading))
        })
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
        Self::bind(plan, study, false)
    }

    fn bind(plan: &Plan, study: &Study, is_recoded: bool) -> Result<Self, FhirPlanError> {
        let (mut rules, mut paths, mut numbers) = (Vec::new(), Vec::new(), Vec::new());
        for (rule, found) in plan.rules.iter().enumerate() {
            let fail = |fault| FhirPlanError { rule, fault };
            let Match::Fhir(text) = &found.matcher else { continue };
            if plan.skips(found, "", text, recode::kind_at(text)) {
                continue;
            }
            let path = Path::parse(text).map_err(|e| fail(FhirPlanFault::Path(e)))?;
            let Method { name: method, change, .. } = *found.action.method();
            let effect = match found.action.on_whole() {
                Some(Effect::Kept) => RuleEffect::Keep,
                Some(Effect::Removed) => RuleEffect::Remove,
                Some(Effect::Replaced) => RuleEffect::Replace,
                _ => RuleEffect::Apply(scope(found.action.method())),
            };
            let transform = match effect {
                RuleEffect::Keep | RuleEffect::Remove => None,
                RuleEffect::Apply(_) | RuleEffect::Replace => {
                    let bind = |kind| {
                        let recoded = recode::kind_at(text).filter(|_| is_recoded);
                        let site = Site { study, kind: recoded.or(kind), label: text };
                        let bound = match recoded {
                            Some(_) => plan.prepare_unpooled(&*found.action, text, &site),
                            None => found.action.prepare(&site),
                        };
                        bound.map_err(|e| fail(FhirPlanFault::Action(e)))
                    };
                    let [birth, date, age, postcode] = Form::KINDS.map(Some);
                    let kinds = [bind(birth)?, bind(date)?, bind(age)?, bind(postcode)?];
                    Some(ByKind { plain: bind(None)?, kinds })
                }
            };
            rules.push(Prepared {
                by_value: transform.as_ref().is_some_and(ByKind::is_by_value),
                transform,
                labels: Labels::of(method),
                identity: change.is_token(),
                restorable: found.action.is_reversible(),
                shifts: change == Change::Shifted && plan.relies_on_shift(study),
                cost: match Loss::of_parameters(&found.action.parameters()) {
                    // A loss that does not fit into the integers is more than any budget grants.
                    Some(loss) => loss.exactly().unwrap_or((u64::MAX, u64::MAX)),
                    None => (0, 0),
                },
            });
            paths.push((path, effect));
            numbers.push(rule);
        }
        let unmatched = match plan.head.unmatched {
            Unmatched::Drop => Policy::Drop,
            Unmatched::Keep => Policy::Keep,
        };
        let program = Program::new(&paths, unmatched, unmatched);
        Ok(FhirExecutor {
            review: Review::new(plan, study),
            content: Mutex::default(),
            program: Arc::new(program),
            noisy: (0..rules.len()).filter(|at| rules[*at].cost != (0, 0)).collect(),
            rules,
            filters: Filter::all(plan, study)?,
            numbers,
            plan_rules: plan.rules.len(),
            invalid: plan.head.invalid,
            references: Arc::default(),
            patients: study.patients().filter(|index| index.concerns_resources()).cloned(),
            kept: kept::KeptIdentifiers::default(),
            sink: None,
            recoder: None,
            wants_only_extremes: false,
            amendments: None,
        })
    }

    /// Binds the actions again. If `is_recoded`, a patient's attributes are left
    /// [unpooled](Plan::prepare_unpooled), so a recoder must follow.
    pub fn rebind(
        &mut self,
        plan: &Plan,
        study: &Study,
        is_recoded: bool,
    ) -> Result<(), FhirPlanError> {
        self.rules = Self::bind(plan, study, is_recoded)?.rules;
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

    /// Sets what compares the values of all later records before and after their labels.
    pub fn set_amendments(&mut self, amendments: Arc<Amendments>) {
        self.amendments = Some(amendments);
    }

    /// Shows the elements that the rules govern in a record before and after a change.
    fn amend(&self, before: &[u8], after: &[u8], scratch: &mut Scratch) {
        let Some(amendments) = &self.amendments else { return };
        let automaton =
            scratch.recounter.get_or_insert_with(|| Automaton::new(Arc::clone(&self.program)));
        let [before, after] = [before, after].map(|record| {
            let counts = self.numbers.iter().zip(self.governed(record, automaton));
            counts.flat_map(|(rule, count)| (0..count).map(move |_| (*rule, ())))
        });
        amendments.compare(before, after);
    }

    /// The walk has also counted the elements of resources that were then withheld.
    fn amend_withheld(&self, raw: &[u8], cleaned: &[u8], scratch: &mut Scratch) {
        if self.amendments.is_some() && (cleaned.is_empty() || scratch.has_cut_resource()) {
            self.amend(raw, cleaned, scratch);
        }
    }

    /// The number of elements that each rule governs.
    fn governed(&self, record: &[u8], automaton: &mut Automaton) -> Vec<u64> {
        let mut tape = Tape { counts: vec![0; self.program.rule_count() + 1], ..Tape::default() };
        let text = std::str::from_utf8(record).unwrap_or_default();
        // An omitted record is empty, so the walk fails and counts nothing.
        _ = Walker::new(text, automaton, &mut tape, &mut Skimmer::default(), false).record();
        tape.counts
    }

    /// Follows these references in all later files.
    pub fn follow(&mut self, references: ConditionalReferences) {
        self.references = Arc::new(references);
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

    /// Whether the plan removes an identifier of this system from resources of a type, or a part of
    /// it. The counts of `scratch` are meaningless afterwards.
    fn removes_identifier(&self, ty: &str, system: &str, scratch: &mut Scratch) -> bool {
        let identifier = serde_json::json!({ "system": system, "value": "0" });
        let sample =
            serde_json::json!({ "resourceType": ty, "identifier": [identifier] }).to_string();
        let Scratch { automaton, tape, skimmer, .. } = scratch;
        tape.clear();
        skimmer.clear();
        Walker::new(&sample, automaton, tape, skimmer, false).record().is_ok()
            && tape.entries.iter().any(|entry| matches!(entry.what, What::Remove))
    }

    /// The working memory for a file whose hidden text a person may have answered for.
    fn scratch_for_file(&self, reads_hidden: bool) -> Scratch {
        let mut scratch = self.scratch();
        scratch.work.review.reads_hidden = reads_hidden;
        scratch
    }

    /// Creates the working memory for one thread.
    pub fn scratch(&self) -> Scratch {
        let counts = vec![0; self.program.rule_count() + 1];
        Scratch {
            automaton: Automaton::new(Arc::clone(&self.program)),
            recounter: None,
            filters: self.filters.iter().map(Filter::scratch).collect(),
            tape: Tape { counts, ..Tape::default() },
            skimmer: Skimmer::default(),
            work: Workspace::new(
                Arc::clone(&self.references),
                self.patients.clone(),
                self.review.clone(),
            ),
            written: 0,
            dropped: 0,
            unknown_types: 0,
            most: (0, 0),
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
        let strict = self.invalid == Invalid::Fail;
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

        let mut unselected = Vec::new();
        for (filter, memory) in self.filters.iter().zip(&mut scratch.filters) {
            filter
                .find(text, memory, &mut unselected)
                .map_err(|Fault { offset, kind }| error(offset, RecordFault::Malformed(kind)))?;
        }
        unselected.sort_unstable();

        let splicer = Splicer {
            unselected: &unselected,
            text,
            tape,
            automaton,
            rules: &self.rules,
            record,
            invalid: self.invalid,
            work,
        };
        match splicer.run(out) {
            Ok(true) => {
                scratch.written += 1;
                scratch.most = larger(scratch.most, self.cost(scratch.work.values()));
                Ok(RecordOutcome::Written)
            }
            Ok(false) => {
                scratch.dropped += 1;
                Ok(RecordOutcome::Dropped)
            }
            Err(Refused { offset, refusal }) => Err(error(offset, RecordFault::Refused(refusal))),
        }
    }

    /// The privacy loss of a record in which each rule has changed this many values. Each value
    /// gets its own noise, so the losses add up.
    fn cost(&self, values: &[u32]) -> (u64, u64) {
        let noisy = self.noisy.iter().map(|at| (&self.rules[*at], &values[*at]));
        noisy.fold((0u64, 0u64), |(epsilon, delta), (rule, values)| {
            let times = |cost: u64| cost.saturating_mul(u64::from(*values));
            (epsilon.saturating_add(times(rule.cost.0)), delta.saturating_add(times(rule.cost.1)))
        })
    }

    /// The counts of everything processed with this memory so far.
    pub fn tally(&self, scratch: &Scratch) -> Tally {
        let mut rules = vec![0; self.plan_rules];
        for (number, count) in self.numbers.iter().zip(&scratch.tape.counts) {
            rules[*number] += count;
        }
        let mut met = vec![false; self.plan_rules];
        for (number, governed) in self.numbers.iter().zip(scratch.automaton.met()) {
            met[*number] = *governed;
        }
        for filter in &self.filters {
            met[filter.rule] = filter.is_met();
        }
        Tally {
            written: scratch.written,
            dropped: scratch.dropped,
            unknown_types: scratch.unknown_types + scratch.tape.unknown_resources,
            invalid: scratch.work.invalid,
            rules,
            met,
            unmatched: scratch.tape.counts.last().copied().unwrap_or_default(),
            most: scratch.most,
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

/// The types that an action can read.
fn scope(method: &Method) -> Scope {
    match method.takes {
        Takes::Dates => Scope::Dates,
        Takes::Figures => Scope::Figures,
        Takes::Numbers => Scope::Numbers,
        Takes::Any => Scope::Any,
    }
}
