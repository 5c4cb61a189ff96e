//! Applies a plan to one message: copies kept values, writes replaced ones, and leaves removed ones
//! empty.
//!
//! The output has the segments, fields and separators of the input. If something was removed from a
//! field, the separators at its end are left out. Otherwise they would reveal how many names or
//! numbers there were.

use std::hash::BuildHasher;
use std::ops::Range;
use std::sync::atomic::{AtomicU32, Ordering};

use foldhash::quality::FixedState;
use medveil_deid_core::action::{Cell, Effect, Refusal, Secret};
use medveil_deid_core::detect::hidden_identifier;
use medveil_deid_core::job::Counts;
use medveil_deid_core::plan::{Invalid, Match, Plan};
use medveil_deid_core::study::{Record, Study};

use crate::fault::{Fault, MessageError, PlanFault};
use crate::letters::Letters;
use crate::message::{FRAME, FRAME_END, Line, MARK, Message, find, is_header, is_of_batch};
use crate::model::{Name, kind_of_number};
use crate::named::named;
use crate::people::{self, Person, Seen};
use crate::place::Place;
use crate::recode::{self, Recoder};
use crate::rules::{Asked, Decision, Fate, FieldRule, Form, NO_RULE, PartRule, Parts, Rules};
use crate::separators::Separators;
use crate::tally::Tally;
use crate::{escape, kept};

/// A plan's rules for messages, bound to a study. Threads share it, and each thread has its own
/// [`Scratch`].
pub struct Executor {
    rules: Rules,
    invalid: Invalid,
    plan_rules: usize,
    recoder: Option<Recoder>,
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
    /// The number of values that each action was applied to.
    occurrences: Vec<u32>,
    value: String,
    /// Fingerprints of values that contain no identifier.
    harmless: Vec<u64>,
    pub(crate) tally: Tally,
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
        let rules = Rules::new(plan, study)?;
        let drops = |rule: &medveil_deid_core::plan::Rule| {
            rule.action.drops_records() && matches!(rule.matcher, Match::Kind(_) | Match::Hl7(_))
        };
        Ok(Executor {
            kept: AtomicU32::new(0),
            rules,
            invalid: plan.head.invalid,
            plan_rules: plan.rules.len(),
            recoder: None,
            keeps_batches: !plan.shuffles() && !plan.rules.iter().any(drops),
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

    /// Sets the function that recodes each patient's attributes after the rules. While it is set,
    /// the values that repeat these attributes are removed.
    pub fn set_recoder(&mut self, recoder: Option<Recoder>) {
        self.recoder = recoder;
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
        let start = out.len();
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
        let is_patient = |line: &&Line| message.name(line) == Some(*b"PID");
        let seen = |line| {
            let fields = message.fields(line);
            let (id, raw) = (people::identity(message, &fields), people::person(message, &fields));
            Seen { id, raw, released: Person::default(), kept: 0 }
        };
        scratch.people.clear();
        scratch.people.extend(lines.iter().filter(is_patient).map(seen));
        if self.rules.actions.iter().any(|action| action.transform.asks_who()) {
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
            let first = walk.out.len() + (line.start - walk.copied);
            let done = message
                .separators_of(&name, line)
                .map_err(|fault| (0, Stop::Fault(line.start, fault)));
            let done = done.and_then(|separators| {
                walk.separators = separators;
                walk.segment(&name, line)
            });
            match done {
                Ok(()) if is_patient => {
                    walk.copy(line.end);
                    segments.push((patients, first..walk.out.len()));
                    walk.scratch.people[patients].kept =
                        kept::fields(message, line, &walk.out[first..]);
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
        for (patient, range) in segments.into_iter().rev() {
            let seen = &mut scratch.people[patient];
            if let Some(recoder) = &self.recoder {
                let segment = recode::patient(message, &out[range.clone()], &seen.id, recoder);
                seen.released = people::person_of(message, &segment);
                out.splice(range, segment);
            } else {
                seen.released = people::person_of(message, &out[range]);
            }
        }
        scratch.tally.written += 1;
        scratch.tally.most = larger(scratch.tally.most, self.cost(&scratch.occurrences));
        Ok(true)
    }

    /// Whether an action changes only parts of a text, which must keep its lines.
    fn cleans_text(&self, action: u16) -> bool {
        self.rules.actions[usize::from(action)].transform.asks_who()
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
    let ends = memchr::memchr2_iter(b'\r', b'\n', bytes);
    ends.filter(|at| bytes[*at] == b'\r' || *at == 0 || bytes[*at - 1] != b'\r').count() as u64
}

/// The shortest value that may contain an identifier.
const SHORTEST: usize = 9;

/// The last field that is counted by its own number, so that the counts stay small.
const LAST_FIELD: usize = 99;

/// The number of remembered values; a power of two.
const SEEN: usize = 4096;

/// The remainder of a value.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Left {
    /// A value is left in its place.
    Something,
    Nothing,
    /// It contained an identifier that does not belong there, and is removed.
    Identifier,
}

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
}

impl Walk<'_, '_> {
    /// Copies the message up to an offset.
    fn copy(&mut self, to: usize) {
        self.out.extend_from_slice(&self.message.bytes[self.copied..to]);
        self.copied = to;
    }

    /// Leaves out a line with its line end.
    fn skip(&mut self, line: &Line, next: usize) {
        self.copy(line.start);
        let end = &self.message.bytes[line.end..next];
        // The end of a frame stays.
        let frame = memchr::memchr2(FRAME_END, FRAME, end);
        self.copied = line.end + frame.unwrap_or(end.len());
    }

    fn segment(&mut self, name: &Name, line: &Line) -> Result<(), (usize, Stop)> {
        let rules = &self.executor.rules;
        let segment = rules.segment(name);
        let separator = self.separators.field;
        let shape = &self.message.shape[..line.end];
        // MSH-1 is the separator itself, and MSH-2 contains the others.
        let (mut at, mut number) = (line.start + 4, if is_header(name) { 2 } else { 1 });
        let (mut value_type, mut asked) = (0..0, Asked::Other);
        while at <= line.end {
            let end = find(shape, at..line.end, separator);
            if at < end {
                let rule = match (name, number) {
                    (b"OBX", 5) => {
                        self.value_rule(value_type.clone(), asked).unwrap_or(segment.fields[4])
                    }
                    _ => segment.fields.get(number - 1).copied().unwrap_or(segment.beyond),
                };
                match (name, number) {
                    (b"OBX", 2) => value_type = at..end,
                    (b"OBX", 3) => asked = self.asked(at..end),
                    _ => {}
                }
                let first = self.out.len() + (at - self.copied);
                self.field(&rules.fields[usize::from(rule)], at..end)
                    .map_err(|stop| (number, stop))?;
                if self.executor.recoder.is_some() && recode::repeats_attribute(name, number, asked)
                {
                    self.copy(end);
                    self.out.truncate(first);
                }
                if self.misplaced > 0 {
                    let field = if number <= LAST_FIELD { number } else { 0 };
                    let place = Place { segment: *name, field, component: 0, subcomponent: 0 };
                    *self.scratch.tally.misplaced.entry(place).or_default() +=
                        std::mem::take(&mut self.misplaced);
                }
            }
            at = end + 1;
            number += 1;
        }
        Ok(())
    }

    /// The subject of an observation, by any of the codes in OBX-3.
    fn asked(&self, field: Range<usize>) -> Asked {
        let separator = self.separators.component;
        let codes = self.message.bytes[field].split(|byte| *byte == separator);
        codes.map(Asked::of_code).find(|asked| *asked != Asked::Other).unwrap_or(Asked::Other)
    }

    /// The rule for OBX-5, by the type in OBX-2.
    fn value_rule(&self, named: Range<usize>, asked: Asked) -> Option<u16> {
        let named = std::str::from_utf8(&self.message.bytes[named]).ok()?;
        let values = &self.executor.rules.values;
        values
            .binary_search_by(|(ty, _)| (*ty).cmp(named))
            .ok()
            .map(|at| values[at].1[asked as usize])
    }

    fn field(&mut self, rule: &FieldRule, field: Range<usize>) -> Result<(), Stop> {
        // Shorter values contain no identifier.
        let is_harmless = !rule.watched || field.len() < SHORTEST;
        if let Some(whole) = rule.whole.filter(|_| is_harmless) {
            self.count(whole, |counts| {
                if whole.fate == Fate::Keep { &mut counts.kept } else { &mut counts.removed }
            });
            if whole.fate != Fate::Keep {
                self.copy(field.start);
                self.copied = field.end;
            }
            return Ok(());
        }
        let Some(beyond) = &rule.beyond else { return Ok(()) };
        // The start of the field in the output, once everything before it has been copied.
        let first = self.out.len() + (field.start - self.copied);
        let separator = self.separators.repetition;
        let (mut at, mut removed) = (field.start, false);
        loop {
            let found = memchr::memchr(separator, &self.message.shape[at..field.end])
                .filter(|_| separator != 0);
            let end = found.map_or(field.end, |found| at + found);
            removed |= self.repetition(self.parts(rule, at..end), beyond, at..end)?;
            if end == field.end {
                break;
            }
            at = end + 1;
        }
        if removed {
            self.copy(field.end);
            self.trim(first, separator);
        }
        Ok(())
    }

    /// The rules for the parts of a number, which may depend on its type.
    fn parts<'r>(&self, rule: &'r FieldRule, repetition: Range<usize>) -> &'r Parts {
        if rule.numbers.is_empty() {
            return &rule.parts;
        }
        let ty = people::pieces(self.message, repetition, self.separators.component).nth(4);
        let kind = ty.and_then(|ty| kind_of_number(&self.message.bytes[ty]));
        let found = rule.numbers.iter().find(|(number, _)| Some(*number) == kind);
        found.map_or(&rule.parts, |(_, parts)| parts)
    }

    /// Cleans one repetition of a field, and returns whether something was removed.
    fn repetition(
        &mut self,
        parts: &Parts,
        beyond: &PartRule,
        all: Range<usize>,
    ) -> Result<bool, Stop> {
        let Separators { component, subcomponent, .. } = self.separators;
        let mut whole = Group::new(self, all.start);
        let mut inner = Group::new(self, all.start);
        let (mut at, mut number, mut sub) = (all.start, 0, 0);
        let (mut is_empty, mut before_is_empty, mut hides) = (true, true, false);
        loop {
            let rest = &self.message.shape[at..all.end];
            let found = rest.iter().position(|byte| *byte == component || *byte == subcomponent);
            let end = found.map_or(all.end, |found| at + found);
            if at < end {
                is_empty = false;
                let part = parts
                    .get(number)
                    .and_then(|subs: &Vec<PartRule>| subs.get(sub))
                    .unwrap_or(beyond);
                let decision = if before_is_empty { part.alone } else { part.decision };
                let left = self.value(decision, part, at..end)?;
                hides |= left == Left::Identifier;
                inner.add(left, part.minor);
                whole.add(left, part.beside);
            }
            let next = found.map(|found| rest[found]);
            if next != Some(subcomponent) {
                inner.close(self, end, subcomponent);
            }
            at = end + 1;
            match next {
                None => break,
                Some(next) if next == component => {
                    (number, sub) = (number + 1, 0);
                    before_is_empty = std::mem::replace(&mut is_empty, true);
                    inner = Group::new(self, at);
                }
                Some(_) => sub += 1,
            }
        }
        // The parts beside a misplaced identifier may contain the name of its owner, so they are
        // removed too.
        whole.content &= !hides;
        whole.close(self, all.end, component);
        Ok(whole.removed)
    }

    /// Removes separators from the end of the output, back to an offset.
    fn trim(&mut self, first: usize, separator: u8) {
        while self.out.len() > first && self.out.last() == Some(&separator) {
            self.out.pop();
        }
    }

    /// Cleans one value, and returns its remainder.
    fn value(
        &mut self,
        decision: Decision,
        part: &PartRule,
        value: Range<usize>,
    ) -> Result<Left, Stop> {
        let raw = &self.message.bytes[value.clone()];
        if part.watched && decision.fate == Fate::Keep && raw.len() >= SHORTEST {
            let left = match part.form {
                // Some systems write names in the place of a code.
                Form::Code => Left::Nothing,
                _ if self.hides(raw) => Left::Identifier,
                _ => Left::Something,
            };
            if left != Left::Something {
                self.misplaced += 1;
                self.count(decision, |counts| &mut counts.removed);
                self.copy(value.start);
                self.copied = value.end;
                return Ok(left);
            }
        }
        let effect = match decision.fate {
            Fate::Keep => Effect::Kept,
            Fate::Remove => Effect::Removed,
            // Two quotes state that a value was deleted.
            Fate::Apply(_) if raw == b"\"\"" => Effect::Kept,
            Fate::Apply(action) => match self.apply(action, part.form, raw) {
                Ok(effect) => effect,
                Err(refusal) if self.executor.invalid == Invalid::Fail || refusal.stops() => {
                    return Err(Stop::Fault(value.start, Fault::Refused(refusal)));
                }
                Err(_) => {
                    self.count(decision, |counts| &mut counts.invalid);
                    self.copy(value.start);
                    self.copied = value.end;
                    return Ok(Left::Nothing);
                }
            },
        };
        match effect {
            Effect::Kept => self.count(decision, |counts| &mut counts.kept),
            Effect::Replaced => {
                self.copy(value.start);
                let write = match decision.fate {
                    Fate::Apply(action) if self.executor.cleans_text(action) => escape::write_lines,
                    _ => escape::write,
                };
                if !write(&self.scratch.value, &self.separators, self.message.letters, self.out) {
                    self.count(decision, |counts| &mut counts.removed);
                    self.copied = value.end;
                    return Ok(Left::Nothing);
                }
                self.count(decision, |counts| &mut counts.changed);
                self.copied = value.end;
            }
            Effect::Removed => {
                self.count(decision, |counts| &mut counts.removed);
                self.copy(value.start);
                self.copied = value.end;
            }
            Effect::DropRecord => return Err(Stop::Dropped),
        }
        Ok(if effect == Effect::Removed { Left::Nothing } else { Left::Something })
    }

    /// Whether a kept value contains an identifier. Values recur in messages, so those that were
    /// found harmless are remembered.
    fn hides(&mut self, raw: &[u8]) -> bool {
        let seen = FixedState::with_seed(1).hash_one(raw);
        let place = seen as usize % SEEN;
        if self.scratch.harmless[place] == seen {
            return false;
        }
        let text = escape::read(raw, &self.separators, self.message.letters);
        let hides = text.is_none_or(|text| hidden_identifier(&text).is_some());
        if !hides {
            self.scratch.harmless[place] = seen;
        }
        hides
    }

    /// Applies an action. If the value is replaced, the new text is `scratch.value`.
    fn apply(&mut self, action: u16, form: Form, raw: &[u8]) -> Result<Effect, Refusal> {
        let Walk { executor, message, record, scratch, subject, separators, .. } = self;
        let prepared = &executor.rules.actions[usize::from(action)];
        let read = if executor.cleans_text(action) { escape::read_lines } else { escape::read };
        let Some(mut text) = read(raw, separators, message.letters) else {
            return Ok(Effect::Removed);
        };
        if text.trim().is_empty() {
            return Ok(Effect::Kept);
        }
        if form == Form::Date && matches!(text.len(), 4 | 6) {
            if prepared.shifts {
                // A year or month has no day that could be moved. If it stayed, it would hint at
                // the true date.
                return Ok(Effect::Removed);
            }
            if let Some((year, month)) =
                text.split_at_checked(4).filter(|(_, month)| !month.is_empty())
            {
                text = format!("{year}-{month}").into();
            }
        }
        let occurrence = scratch.occurrences[usize::from(action)];
        scratch.occurrences[usize::from(action)] += 1;
        let subject = (!prepared.by_value && !subject.is_empty()).then_some(Secret(subject));
        let cell = Cell { value: Secret(&text), subject, record, occurrence };
        scratch.value.clear();
        let effect = prepared.transform.apply(&cell, &mut scratch.value)?;
        Ok(match effect {
            Effect::Replaced if !fit(form, &mut scratch.value) => Effect::Removed,
            effect => effect,
        })
    }

    fn count(&mut self, decision: Decision, which: impl Fn(&mut Counts) -> &mut u64) {
        let tally = &mut self.scratch.tally;
        match decision.rule {
            NO_RULE => {
                let mut counts = Counts::default();
                *which(&mut counts) += 1;
                tally.unmatched += counts.removed;
            }
            rule => {
                let rule = usize::from(rule);
                *which(&mut tally.rules[rule]) += 1;
                tally.met[rule] = true;
            }
        }
    }
}

/// The state of a component or a repetition while its parts are cleaned.
struct Group {
    /// The start in the output, once everything before it has been copied.
    first: usize,
    removed: bool,
    /// Whether parts remain that do more than describe others.
    content: bool,
}

impl Group {
    fn new(walk: &Walk<'_, '_>, start: usize) -> Group {
        Group { first: walk.out.len() + (start - walk.copied), removed: false, content: false }
    }

    fn add(&mut self, left: Left, describes: bool) {
        self.removed |= left != Left::Something;
        self.content |= left == Left::Something && !describes;
    }

    /// Ends the group in the output. If its value was removed, the descriptions of that value are
    /// removed too, and so are separators at the end.
    fn close(&self, walk: &mut Walk<'_, '_>, end: usize, separator: u8) {
        if self.removed {
            walk.copy(end);
            match self.content {
                true => walk.trim(self.first, separator),
                false => walk.out.truncate(self.first),
            }
        }
    }
}

/// Converts a new value to the format of its type; `false` if that is impossible.
fn fit(form: Form, value: &mut String) -> bool {
    match form {
        Form::Any | Form::Code => !value.is_empty(),
        Form::Number => value.parse::<f64>().is_ok_and(f64::is_finite),
        Form::Date => {
            // HL7 writes `YYYY-MM` as `YYYYMM`.
            if matches!(value.len(), 7 | 10) && value.as_bytes()[4] == b'-' {
                value.retain(|c| c != '-');
            }
            let digits = value.bytes().take_while(u8::is_ascii_digit).count();
            let rest = &value.as_bytes()[digits..];
            matches!(digits, 4 | 6 | 8 | 10 | 12 | 14)
                && matches!(rest, [] | [b'.' | b'+' | b'-', ..])
        }
    }
}
