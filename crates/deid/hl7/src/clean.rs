//! Applies a plan to one message: copies kept values, writes replaced ones, and leaves removed ones
//! empty.
//!
//! The output has the segments, fields and separators of the input. If something was removed from a
//! field, the separators at its end are left out. Otherwise they would reveal how many names or
//! numbers there were.

use std::cell::OnceCell;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use medveil_deid_core::account::Amendments;
use medveil_deid_core::content::ContentTally;
use medveil_deid_core::flat::Sink;
use medveil_deid_core::identity::PatientIndex;
use medveil_deid_core::job::Counts;
use medveil_deid_core::plan::{Invalid, Match, Plan};
use medveil_deid_core::refusers::Refusers;
use medveil_deid_core::relabel::{Labeller, is_waiting};
use medveil_deid_core::study::{Record, Study};

use self::cache::FieldCache;
use self::repeats::{Repeats, Replaced};
use self::reports::Report;
use crate::fault::{Fault, MessageError, PlanFault};
use crate::flat::Flattener;
use crate::letters::Letters;
use crate::message::{Line, MARK, Message, is_of_batch};
use crate::named::named;
use crate::observation::OwnIdentifiers;
use crate::people::{self, Person, Seen};
use crate::place::Place;
use crate::recode::{self, Recoder};
use crate::rules::Rules;
use crate::separators::Separators;
use crate::tally::Tally;
use crate::{identity, kept, relabel};

mod amendments;
mod cache;
mod fields;
mod prefetch;
mod repeats;
mod reports;
mod results;
mod values;

pub(crate) use self::fields::special_fields;
pub(crate) use self::prefetch::PREFETCHED;

/// A plan's rules for messages, bound to a study. Threads share it, and each thread has its own
/// [`Scratch`].
pub struct Executor {
    rules: Rules,
    invalid: Invalid,
    plan_rules: usize,
    recoder: Option<Recoder>,
    labeller: Option<Labeller>,
    refusers: Refusers,
    amendments: Option<Arc<Amendments>>,
    pub(crate) sink: Option<Sink>,
    patients: Option<Arc<PatientIndex>>,
    repeats: Option<Repeats>,
    /// Whether the lines around messages are written. They are only if no message is dropped or
    /// moved.
    keeps_batches: bool,
    /// The encoding that the user names.
    letters: Option<Letters>,
    /// The fields in which a released message kept an identifier.
    pub(crate) kept: AtomicU32,
    content: Mutex<ContentTally>,
}

/// The working memory of one thread.
#[derive(Default)]
pub struct Scratch {
    lines: Vec<Line>,
    /// The patients of the message.
    pub(crate) people: Vec<Seen>,
    /// The segment that they were read from, if it was only one, and the way in which it is read.
    patient_segment: Option<(Vec<u8>, Separators, Letters)>,
    /// The number of values that each action was applied to.
    occurrences: Vec<u32>,
    value: String,
    replaced: Replaced,
    cache: FieldCache,
    /// Fingerprints of values that contain no identifier.
    harmless: Vec<u64>,
    pub(crate) tally: Tally,
    pub(crate) flat: Flattener,
    content: ContentTally,
}

impl Scratch {
    /// The counts of everything processed with this memory so far.
    pub fn tally(&self) -> &Tally {
        &self.tally
    }
}

/// The reasons to stop the work on a message early.
enum Stop {
    /// A rule drops it.
    Dropped,
    /// A value that cannot be processed: the index of its line, and the fault.
    Fault(usize, Fault),
}

impl Executor {
    /// Decides the treatment of every field, and binds the actions to the study. `letters` is the
    /// encoding of messages that do not name theirs.
    ///
    /// # Errors
    /// A rule whose place is invalid or whose action cannot be bound.
    pub fn new(
        plan: &Plan,
        study: &Study,
        letters: Option<Letters>,
    ) -> Result<Executor, PlanFault> {
        let rules = Rules::new(plan, study, false)?;
        let drops = |rule: &medveil_deid_core::plan::Rule| {
            rule.action.drops_records() && matches!(rule.matcher, Match::Kind(_) | Match::Hl7(_))
        };
        Ok(Executor {
            kept: AtomicU32::new(0),
            content: Mutex::default(),
            rules,
            invalid: plan.head.invalid,
            plan_rules: plan.rules.len(),
            recoder: None,
            amendments: None,
            labeller: None,
            refusers: study.refusers().clone(),
            sink: None,
            patients: study.patients().cloned(),
            repeats: study.links_numbers(plan).then(|| Repeats::new(plan)),
            keeps_batches: !plan.shuffles()
                && !plan.rules.iter().any(drops)
                && study.refusers().is_empty(),
            letters,
        })
    }

    /// The same rules for some of the messages of a file. The lines of batches are left out, since
    /// they count all messages.
    #[must_use]
    pub fn for_parts(self) -> Executor {
        Executor { keeps_batches: false, ..self }
    }

    /// The fields in which [`deidentify`](crate::deidentify) has released a patient's direct
    /// identifier unchanged.
    pub fn kept_identifiers(&self) -> Vec<String> {
        kept::places(self.kept.load(Ordering::Relaxed))
    }

    /// The kept fields in which a repeated identifier was pseudonymised since the last call.
    pub fn take_repeats(&self) -> Vec<Place> {
        self.repeats.iter().flat_map(Repeats::take_fields).collect()
    }

    /// The medicine of the files that were released since the last call.
    pub fn take_content(&self) -> ContentTally {
        std::mem::take(&mut self.content.lock().unwrap_or_else(PoisonError::into_inner))
    }

    pub(crate) fn add_content(&self, scratch: &Scratch) {
        self.content.lock().unwrap_or_else(PoisonError::into_inner).add(&scratch.content);
    }

    /// Sets the function that recodes each patient's attributes after the rules. While it is set,
    /// the values that repeat these attributes are removed.
    pub fn set_recoder(&mut self, recoder: Option<Recoder>) {
        self.recoder = recoder;
    }

    /// Binds the actions again. If `is_recoded`, a patient's attributes are left
    /// [unpooled](Plan::prepare_unpooled), so a recoder must follow.
    pub fn rebind(
        &mut self,
        plan: &Plan,
        study: &Study,
        is_recoded: bool,
    ) -> Result<(), PlanFault> {
        self.rules = Rules::new(plan, study, is_recoded)?;
        Ok(())
    }

    /// Sets the receiver of the rows of all later files.
    pub fn set_sink(&mut self, sink: Option<Sink>) {
        self.sink = sink;
    }

    /// Sets the labels of the visits in all later files. They need a sink, and may drop messages.
    pub fn set_labeller(&mut self, labeller: Labeller) {
        (self.labeller, self.keeps_batches) = (Some(labeller), false);
    }

    /// Creates the working memory for one thread.
    pub fn scratch(&self) -> Scratch {
        let mut scratch = Scratch { harmless: vec![0; SEEN], ..Scratch::default() };
        scratch.tally.rules = vec![Counts::default(); self.plan_rules];
        scratch.tally.met = vec![false; self.plan_rules];
        scratch
    }

    /// Applies the plan to one message with the text around it, and appends the result to
    /// `out`. Returns `false` and appends nothing if a rule drops the message. `scratch` must come
    /// from this executor.
    ///
    /// # Errors
    /// The fault of the message, with its line and place. Nothing is appended then.
    pub fn message(
        &self,
        bytes: &[u8],
        record: &Record<'_>,
        scratch: &mut Scratch,
        out: &mut Vec<u8>,
    ) -> Result<bool, MessageError> {
        let (start, content) = (out.len(), scratch.content);
        let mut lines = std::mem::take(&mut scratch.lines);
        let done =
            Message::open(bytes, self.letters, &mut lines).map_err(|(at, fault)| (at, None, fault));
        let done = done.and_then(|message| self.clean(&message, &lines, record, scratch, out));
        scratch.lines = lines;
        match done {
            Ok(true) => Ok(true),
            Ok(false) => {
                out.truncate(start);
                scratch.tally.dropped += 1;
                // A rule has dropped it on purpose.
                scratch.content = content;
                Ok(false)
            }
            Err((at, place, fault)) => {
                out.truncate(start);
                let place = place.map(|place| place.to_string()).unwrap_or_default();
                Err(MessageError { line: line_ends(&bytes[..at]), place, fault })
            }
        }
    }

    fn clean(
        &self,
        message: &Message<'_>,
        lines: &[Line],
        record: &Record<'_>,
        scratch: &mut Scratch,
        out: &mut Vec<u8>,
    ) -> Result<bool, (usize, Option<Place>, Fault)> {
        let is_patient = |line: &&Line| message.is(line, b"PID");
        let start = out.len();
        scratch.replaced.clear();
        scratch.cache.effects.counts.clear();
        scratch.flat.segments.clear();
        self.read_patients(message, lines.iter().filter(is_patient), scratch);
        let mut patients = scratch.people.iter().map(|seen| &seen.id);
        if patients.any(|id| self.refusers.contains(id) || is_waiting(self.labeller.as_ref(), id)) {
            return Ok(false);
        }
        if self.rules.actions.iter().any(|action| action.cleans_text) {
            record.tell(|| named(message, lines));
        }
        scratch.occurrences.clear();
        scratch.occurrences.resize(self.rules.actions.len(), 0);
        let mut subject = scratch.people.first().map(|seen| seen.id.clone()).unwrap_or_default();
        if scratch.people.is_empty() {
            // A message without a patient is treated as a patient of its own. Its control id
            // determines the shift of its dates.
            let control = lines.iter().find(|line| message.name(line) == Some(*b"MSH"));
            let control = control.map(|line| {
                let [.., control] = message.fields::<10>(line);
                &message.bytes[control]
            });
            let control = control.unwrap_or_default();
            subject = String::from_utf8_lossy(control).into_owned();
        }
        let bytes = message.bytes;
        // Blank lines and a byte-order mark before a message do not belong to it.
        let copied = bytes.len() - unmarked(bytes).len();
        let mut walk = Walk {
            executor: self,
            message,
            record,
            scratch,
            out,
            copied,
            subject,
            separators: message.separators,
            misplaced: 0,
            lines,
            own: OnceCell::new(),
            report: Report::default(),
        };
        let (mut patients, mut segments) = (0, Vec::new());
        for (number, line) in lines.iter().enumerate() {
            let next = lines.get(number + 1).map_or(bytes.len(), |next| next.start);
            let Some(name) = message.name(line) else {
                if self.invalid == Invalid::Fail {
                    return Err((line.start, None, Fault::NoSegment));
                }
                walk.scratch.tally.invalid += 1;
                walk.skip(line, next);
                continue;
            };
            let is_patient = &name == b"PID";
            if is_patient {
                walk.subject.clone_from(&walk.scratch.people[patients].id);
            }
            let rule = self.rules.segment(&name);
            if rule.goes || !self.keeps_batches && is_of_batch(&name) {
                walk.scratch.tally.unmatched += u64::from(rule.goes);
                walk.skip(line, next);
                continue;
            }
            let first = walk.output_offset(line.start);
            let done = message
                .separators_of(&name, line)
                .map_err(|fault| (0, Stop::Fault(line.start, fault)));
            let done = done.and_then(|separators| {
                walk.separators = separators;
                walk.segment(&name, line, patients)
            });
            match done {
                Ok(()) if is_patient => {
                    walk.copy(line.end);
                    segments.push(first..walk.out.len());
                    let seen = &mut walk.scratch.people[patients];
                    if seen.released_segment != walk.out[first..] {
                        seen.kept = kept::fields(message, line, &walk.out[first..]);
                    }
                    patients += 1;
                }
                Ok(()) => {}
                Err((_, Stop::Dropped)) => return Ok(false),
                Err((field, Stop::Fault(at, fault))) => {
                    let place = Place { segment: name, field, component: 0, subcomponent: 0 };
                    return Err((at, Some(place), fault));
                }
            }
        }
        walk.copy(bytes.len());
        // Only now is it certain that no rule drops the message.
        scratch.flat.add_events(message, out, start, &scratch.people);
        for (patient, range) in segments.into_iter().enumerate().rev() {
            let seen = &mut scratch.people[patient];
            let recode = |recoder| recode::patient(message, &out[range.clone()], &seen.id, recoder);
            let recoded = self.recoder.as_ref().map(recode);
            let segment = recoded.as_deref().unwrap_or(&out[range.clone()]);
            // The messages of a patient often stand together.
            if seen.released_segment != segment {
                segment.clone_into(&mut seen.released_segment);
                let released = message.with_bytes(segment);
                seen.released = recode::attributes(&released);
                if self.sink.is_some() {
                    scratch.flat.add_patient(seen, &released);
                }
            }
            if let Some(segment) = recoded {
                self.amend(message, &out[range.clone()], &segment);
                out.splice(range, segment);
            }
        }
        if let Some(repeats) = &self.repeats
            && let Some(new) = repeats.replace(message, &scratch.replaced, &out[start..])
        {
            let after = new.split(|byte| b"\r\n".contains(byte)).filter(|s| s.starts_with(b"PID"));
            let segments = lines.iter().filter(is_patient).zip(after);
            for (seen, (line, after)) in scratch.people.iter_mut().zip(segments) {
                seen.kept = kept::fields(message, line, after);
                seen.released_segment.clear();
            }
            out.splice(start.., new);
        }
        if let Some(labeller) = &self.labeller {
            let new = relabel::message(
                &message.with_bytes(&out[start..]),
                &scratch.flat.visits,
                labeller,
            );
            self.amend(message, &out[start..], &new);
            out.splice(start.., new);
        }
        scratch.tally.written += 1;
        scratch.tally.most = larger(scratch.tally.most, self.cost(&scratch.occurrences));
        Ok(true)
    }

    /// Reads the patients of a message, unless the message before it had the same one.
    fn read_patients<'a>(
        &self,
        message: &Message<'_>,
        lines: impl Iterator<Item = &'a Line> + Clone,
        scratch: &mut Scratch,
    ) {
        let mut segments = lines.clone().map(|line| line.of(message.bytes));
        let only = segments.next().filter(|_| segments.next().is_none());
        let Message { separators, letters, .. } = *message;
        let before = scratch.patient_segment.as_ref();
        if before.is_some_and(|(segment, read_with, read_as)| {
            only == Some(&segment[..]) && (*read_with, *read_as) == (separators, letters)
        }) {
            return;
        }
        scratch.cache.patient += 1;
        scratch.patient_segment = only.map(|segment| (segment.to_vec(), separators, letters));
        let seen = |line: &Line| {
            let fields = message.fields(line);
            let mention =
                self.patients.as_ref().and_then(|_| identity::mention_for_lookup(message, &fields));
            let id = match self.patients.as_ref().zip(mention.as_ref()) {
                Some((index, mention)) => index.subject(mention).to_owned(),
                None => people::identity(message, &fields),
            };
            let raw = recode::attributes(&message.with_bytes(line.of(message.bytes)));
            let (released, released_segment) = (Person::default(), Vec::new());
            Seen { id, mention, raw, released, kept: 0, released_segment }
        };
        scratch.people = lines.map(seen).collect();
    }

    /// Whether an action changes only parts of a text, which must keep its lines.
    fn cleans_text(&self, action: u16) -> bool {
        self.rules.actions[usize::from(action)].cleans_text
    }

    /// The privacy loss of a message in which each action has changed this many values. Each value
    /// gets its own noise, so the losses add up.
    fn cost(&self, occurrences: &[u32]) -> (u64, u64) {
        self.rules.actions.iter().zip(occurrences).fold(
            (0u64, 0u64),
            |(epsilon, delta), (action, values)| {
                let times = |cost: u64| cost.saturating_mul(u64::from(*values));
                (
                    epsilon.saturating_add(times(action.cost.0)),
                    delta.saturating_add(times(action.cost.1)),
                )
            },
        )
    }
}

/// The bytes without leading blank lines and byte-order marks.
fn unmarked(bytes: &[u8]) -> &[u8] {
    let text = bytes.trim_ascii_start();
    text.strip_prefix(MARK).map_or(text, unmarked)
}

pub(crate) fn larger(one: (u64, u64), other: (u64, u64)) -> (u64, u64) {
    (one.0.max(other.0), one.1.max(other.1))
}

/// The number of line ends: a carriage return, a line feed or both together.
pub(crate) fn line_ends(bytes: &[u8]) -> u64 {
    let feeds = memchr::memchr_iter(b'\n', bytes).filter(|at| !bytes[..*at].ends_with(b"\r"));
    (memchr::memchr_iter(b'\r', bytes).count() + feeds.count()) as u64
}

/// The shortest value that may contain an identifier.
const SHORTEST: usize = 9;

/// The number of remembered values; a power of two.
const SEEN: usize = 4096;

/// The state during the cleaning of one message.
struct Walk<'a, 'b> {
    executor: &'a Executor,
    message: &'a Message<'a>,
    record: &'a Record<'a>,
    scratch: &'b mut Scratch,
    out: &'b mut Vec<u8>,
    /// The offset up to which the message has been copied or left out.
    copied: usize,
    /// The patient of the segment.
    subject: String,
    separators: Separators,
    /// The number of misplaced identifiers in the present field.
    misplaced: u64,
    lines: &'a [Line],
    /// The message's own identifiers, which results must not repeat.
    own: OnceCell<OwnIdentifiers>,
    /// The run of segments that was looked at last.
    report: Report,
}

/// The remainder of a value.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Left {
    /// A value is left in its place.
    Something,
    Nothing,
    /// It contained an identifier that does not belong there, and is removed.
    Identifier,
}
