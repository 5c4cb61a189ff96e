//! Applies a plan to one message: copies kept values, writes replaced ones, and leaves removed ones
//! empty.
//!
//! The output has the segments, fields and separators of the input. If something was removed from a
//! field, the separators at its end are left out. Otherwise they would reveal how many names or
//! numbers there were.

use std::cell::OnceCell;
use std::sync::atomic::{AtomicU32, Ordering};

use medveil_decisions::Withheld;
use medveil_deid_core::flat::Sink;
use medveil_deid_core::plan::{Invalid, Plan};
use medveil_deid_core::refusers::Refusers;
use medveil_deid_core::relabel::{Labeller, is_waiting};
use medveil_deid_core::study::{Record, Study};

use self::cache::FieldCache;
use self::repeats::{Repeats, Replaced};
use self::reports::OpenReport;
use crate::fault::{Fault, MessageError, PlanFault};
use crate::fields::MessageFields;
use crate::flat::Flattener;
use crate::letters::Letters;
use crate::message::{Line, MARK, Message, is_of_batch, line_ends};

use crate::notices::Notices;
use crate::observation::OwnIdentifiers;
use crate::people::{self, Person, Seen};
use crate::place::Place;
use crate::recode::{self, Recoder};
use crate::rules::Rules;
use crate::separators::Separators;
use crate::{identity, kept, relabel};

mod cache;
mod fields;
mod prefetch;
mod repeats;
mod reports;
mod results;
mod values;

pub(crate) use self::prefetch::PREFETCHED;

/// A plan's rules for messages, bound to a study. Threads share it, and each thread has its own
/// [`Scratch`].
pub struct Executor {
    rules: Rules,
    invalid: Invalid,
    recoder: Option<Recoder>,
    labeller: Option<Labeller>,
    refusers: Refusers,
    pub(crate) sink: Option<Sink>,
    repeats: Option<Repeats>,
    /// Whether the lines around messages are written. They are only if no message is dropped or
    /// moved.
    keeps_batches: bool,
    /// The encoding that the user names.
    letters: Option<Letters>,
    /// The fields in which a released message kept an identifier.
    pub(crate) kept: AtomicU32,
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
    pub(crate) notices: Notices,
    pub(crate) flat: Flattener,
}

impl Scratch {
    /// What was noticed in all messages that were processed with this memory.
    pub fn notices(&self) -> &Notices {
        &self.notices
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
        Ok(Executor {
            kept: AtomicU32::new(0),
            invalid: plan.head.invalid,
            recoder: None,
            labeller: None,
            refusers: study.refusers().clone(),
            sink: None,
            repeats: rules.links_numbers.then(|| Repeats::new(plan)),
            keeps_batches: rules.allows_batches && study.refusers().is_empty(),
            rules,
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

    /// A reader for the fields of messages under the same rules.
    pub fn fields(&self) -> MessageFields<'_> {
        MessageFields::new(&self.rules, self.letters)
    }

    /// Creates the working memory for one thread.
    pub fn scratch(&self) -> Scratch {
        Scratch { harmless: vec![0; SEEN], ..Scratch::default() }
    }

    /// Applies the plan to one message with the text around it, and appends the result to
    /// `out`. If the message stays behind, it returns the reason and appends nothing. `scratch`
    /// must come from this executor.
    ///
    /// # Errors
    /// The fault of the message, with its line and place. Nothing is appended then.
    pub fn message(
        &self,
        bytes: &[u8],
        record: &Record<'_>,
        scratch: &mut Scratch,
        out: &mut Vec<u8>,
    ) -> Result<Option<Withheld>, MessageError> {
        let start = out.len();
        let mut lines = std::mem::take(&mut scratch.lines);
        let done =
            Message::open(bytes, self.letters, &mut lines).map_err(|(at, fault)| (at, None, fault));
        let done = done.and_then(|message| self.clean(&message, &lines, record, scratch, out));
        scratch.lines = lines;
        match done {
            Ok(None) => Ok(None),
            Ok(reason) => {
                out.truncate(start);
                Ok(reason)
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
    ) -> Result<Option<Withheld>, (usize, Option<Place>, Fault)> {
        let is_patient = |line: &&Line| message.is(line, b"PID");
        let start = out.len();
        scratch.replaced.clear();
        scratch.flat.segments.clear();
        self.read_patients(message, lines.iter().filter(is_patient), scratch);
        if let Some(reason) = scratch.people.iter().filter_map(|seen| self.reason(&seen.id)).min() {
            return Ok(Some(reason));
        }

        scratch.occurrences.clear();
        scratch.occurrences.resize(self.rules.actions.len(), 0);
        let subject = match scratch.people.first() {
            Some(seen) => seen.id.clone(),
            None => people::control_id(message, lines),
        };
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
            open: OpenReport::default(),
        };
        let (mut patients, mut segments) = (0, Vec::new());
        for (number, line) in lines.iter().enumerate() {
            let next = lines.get(number + 1).map_or(bytes.len(), |next| next.start);
            let Some(name) = message.name(line) else {
                if self.invalid == Invalid::Fail {
                    return Err((line.start, None, Fault::NoSegment));
                }
                walk.scratch.notices.stray_lines += 1;
                walk.skip(line, next);
                continue;
            };
            let is_patient = &name == b"PID";
            if is_patient {
                walk.subject.clone_from(&walk.scratch.people[patients].id);
            }
            let rule = self.rules.segment(&name);
            if rule.goes || !self.keeps_batches && is_of_batch(&name) {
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
                    // The messages of a patient often stand together.
                    if seen.cleaned_segment != walk.out[first..] {
                        walk.out[first..].clone_into(&mut seen.cleaned_segment);
                        seen.kept = kept::fields(message, line, &seen.cleaned_segment);
                        seen.released_segment.clear();
                    }
                    patients += 1;
                }
                Ok(()) => {}
                Err((_, Stop::Dropped)) => return Ok(Some(Withheld::Rule)),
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
            if seen.released_segment.is_empty() {
                seen.released_segment = match &self.recoder {
                    Some(recoder) => {
                        recode::patient(message, &seen.cleaned_segment, &seen.id, recoder)
                    }
                    None => seen.cleaned_segment.clone(),
                };
                let released = message.with_bytes(&seen.released_segment);
                seen.released = recode::attributes(&released);
                if self.sink.is_some() {
                    scratch.flat.add_patient(seen, &released);
                }
            }
            if self.recoder.is_some() {
                out.splice(range, seen.released_segment.iter().copied());
            }
        }
        if let Some(repeats) = &self.repeats
            && let Some(new) = repeats.replace(message, &scratch.replaced, &out[start..])
        {
            let after = new.split(|byte| b"\r\n".contains(byte)).filter(|s| s.starts_with(b"PID"));
            let segments = lines.iter().filter(is_patient).zip(after);
            for (seen, (line, after)) in scratch.people.iter_mut().zip(segments) {
                seen.kept = kept::fields(message, line, after);
                seen.cleaned_segment.clear();
            }
            out.splice(start.., new);
        }
        if let Some(labeller) = &self.labeller {
            let new = relabel::message(
                &message.with_bytes(&out[start..]),
                &scratch.flat.visits,
                labeller,
            );
            out.splice(start.., new);
        }
        scratch.notices.add_loss(self.cost(&scratch.occurrences));
        Ok(None)
    }

    /// The reason why the messages of a patient stay behind.
    fn reason(&self, patient: &str) -> Option<Withheld> {
        if self.refusers.has_withdrawn(patient) {
            Some(Withheld::Withdrawn)
        } else if self.refusers.is_dropped(patient) {
            Some(Withheld::Followed)
        } else {
            is_waiting(self.labeller.as_ref(), patient).then_some(Withheld::Waiting)
        }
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
            let (id, mention) = identity::look_up(message, line, self.rules.patients.as_deref());
            let raw = recode::attributes(&message.with_bytes(line.of(message.bytes)));
            Seen {
                id,
                mention,
                raw,
                released: Person::default(),
                kept: 0,
                cleaned_segment: Vec::new(),
                released_segment: Vec::new(),
            }
        };
        scratch.people = lines.map(seen).collect();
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
    open: OpenReport,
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
