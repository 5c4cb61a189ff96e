//! Applies a plan to one image: copies kept values, writes replaced ones, and leaves empty or dummy
//! values where the object requires them.

use std::ops::Range;
use std::sync::Arc;

use dicom_core::{Tag, VR};
use medveil_deid_core::action::{Cell, Effect, Refusal, Secret};
use medveil_deid_core::job::Counts;
use medveil_deid_core::known_list::KnownList;
use medveil_deid_core::plan::{Invalid, Plan};
use medveil_deid_core::study::{Record, Study};

use crate::element::{Element, Encoding, ITEM, ITEM_END, SEQUENCE_END, is_text};
use crate::facts::{CHARACTER_SET, CLASS, DataSet, INSTANCE, SERIES, STUDY, index};
use crate::fault::{Fault, ImageError, MAX_DEPTH, PlanFault};
use crate::kept::KeptIdentifiers;
use crate::letters::Letters;
use crate::part10::{Frame, deflate, inflate};
use crate::people::{self, Person};
use crate::pixels::{self, Verdict, Withheld};
use crate::profile::attribute_of;
use crate::recode::{self, Recoder};
use crate::rules::{Decision, Fate, Form, NO_RULE, Rules};
use crate::spelling::{dummy, fit, spell};
use crate::stamp::Stamp;
use crate::tally::Tally;
use crate::texts::{Identifiers, is_searched};
use crate::{faces, overlays, remarks};

/// A plan's rules for images, bound to a study. Threads share it, and each thread has its own
/// [`Scratch`].
pub struct Executor {
    rules: Rules,
    invalid: Invalid,
    list: Option<Arc<KnownList>>,
    plan_rules: usize,
    recoder: Option<Recoder>,
    /// The most bytes that a compressed data set, or compressed pixels, may have.
    limit: usize,
    kept: KeptIdentifiers,
}

/// The working memory of one thread.
#[derive(Default)]
pub struct Scratch {
    elements: Vec<(Element, usize)>,
    /// The number of values that each action was applied to.
    occurrences: Vec<u32>,
    value: String,
    pub(crate) tally: Tally,
}

/// The outcome of an image.
#[derive(Debug)]
pub enum Outcome {
    /// It is released.
    Released(Box<Released>),
    /// A rule drops it.
    Dropped,
    /// Its pixels may name somebody, and the text could not be covered.
    Withheld(Withheld),
}

/// A released image.
#[derive(Debug)]
pub struct Released {
    /// Its path in the release, made of its new UIDs: `STUDY/SERIES/INSTANCE.dcm`.
    pub name: String,
    head: Vec<u8>,
    set: Output,
    pub(crate) source: Vec<u8>,
    /// The patient, with the demographics that a neighbour may know.
    pub(crate) person: Person,
}

impl Released {
    /// Its bytes, in several parts, so that pixels need not be copied.
    pub fn parts(&self) -> Vec<&[u8]> {
        let mut parts = vec![self.head.as_slice()];
        parts.extend(self.set.parts(&self.source));
        parts
    }

    /// The size in bytes.
    pub fn size(&self) -> u64 {
        self.parts().iter().map(|part| part.len() as u64).sum()
    }
}

/// The data set of the output: new bytes, with ranges of the source between them.
#[derive(Debug, Default)]
pub(crate) struct Output {
    pub bytes: Vec<u8>,
    /// Ranges of the source, each with the offset in `bytes` before which it belongs.
    pub copied: Vec<(usize, Range<usize>)>,
}

/// Larger values are not copied but taken from the source.
const LARGE: usize = 16 << 10;

impl Output {
    fn parts<'a>(&'a self, source: &'a [u8]) -> impl Iterator<Item = &'a [u8]> {
        let mut at = 0;
        let (bytes, copied) = (&self.bytes, &self.copied);
        let between = copied.iter().flat_map(move |(before, range)| {
            let new = &bytes[std::mem::replace(&mut at, *before)..*before];
            [new, &source[range.clone()]]
        });
        let last = copied.last().map_or(0, |(before, _)| *before);
        between.chain([&bytes[last..]])
    }
}

/// The reasons to stop the work on an image early.
enum Stop {
    /// A rule drops it.
    Dropped,
    Fault(ImageError),
}

impl From<ImageError> for Stop {
    fn from(error: ImageError) -> Stop {
        Stop::Fault(error)
    }
}

impl Executor {
    /// Decides the treatment of every attribute, and binds the actions to the study. `limit` is the
    /// largest size to which a compressed data set, or compressed pixels, may unpack.
    ///
    /// # Errors
    /// A rule whose place is invalid or whose action cannot be bound.
    pub fn new(plan: &Plan, study: &Study, limit: usize) -> Result<Executor, PlanFault> {
        Ok(Executor {
            kept: KeptIdentifiers::default(),
            rules: Rules::new(plan, study)?,
            invalid: plan.head.invalid,
            list: study.known().cloned(),
            plan_rules: plan.rules.len(),
            recoder: None,
            limit,
        })
    }

    /// The attributes in which a patient's direct identifier has been released unchanged.
    pub fn kept_identifiers(&self) -> Vec<String> {
        self.kept.names()
    }

    /// Sets the function that recodes each patient's attributes after the rules. While it is set,
    /// the values that repeat these attributes are removed.
    pub fn set_recoder(&mut self, recoder: Option<Recoder>) {
        self.recoder = recoder;
    }

    /// Creates the working memory for one thread.
    pub fn scratch(&self) -> Scratch {
        let mut scratch = Scratch::default();
        scratch.tally.rules = vec![Counts::default(); self.plan_rules];
        scratch.tally.met = vec![false; self.plan_rules];
        scratch
    }

    /// Applies the plan to the bytes of one file. `scratch` must come from this executor.
    ///
    /// # Errors
    /// The fault of the file, with its element.
    pub fn image(
        &self,
        mut file: Vec<u8>,
        record: &Record<'_>,
        scratch: &mut Scratch,
    ) -> Result<Outcome, ImageError> {
        let mut frame = Frame::of(&file)?;
        if frame.is_deflated() {
            file = inflate(&file[frame.start..], self.limit)?;
            frame.start = 0;
        }
        let mut elements = std::mem::take(&mut scratch.elements);
        let done = self.clean(file, frame, &mut elements, record, scratch);
        scratch.elements = elements;
        done
    }

    fn clean(
        &self,
        mut source: Vec<u8>,
        mut frame: Frame,
        elements: &mut Vec<(Element, usize)>,
        record: &Record<'_>,
        scratch: &mut Scratch,
    ) -> Result<Outcome, ImageError> {
        index(&source, frame.start, frame.encoding, elements)?;
        let set = DataSet::new(&source, frame.encoding, elements)?;
        if pixels::is_directory(&set) {
            scratch.tally.withheld += 1;
            return Ok(Outcome::Withheld(Withheld::Directory));
        }
        if let Some(reason) = self.rules.claims.no_faces.then(|| faces::judge(&set)).flatten() {
            scratch.tally.withheld += 1;
            return Ok(Outcome::Withheld(reason));
        }
        let mut covered = false;
        if let Some(search) = &self.rules.search {
            match pixels::judge(&set, &frame, search, self.limit) {
                Verdict::Clear => {}
                Verdict::Withheld(reason) => {
                    scratch.tally.withheld += 1;
                    return Ok(Outcome::Withheld(reason));
                }
                Verdict::Covered(cover) => {
                    covered = true;
                    if cover.apply(&mut source) {
                        frame = Frame::plain();
                        index(&source, frame.start, frame.encoding, elements)?;
                    }
                }
            }
        }
        if !self.rules.keeps_unknown() {
            let fragments = remarks::fragments(&DataSet::new(&source, frame.encoding, elements)?);
            remarks::blank(&mut source, &fragments);
        }
        let set = DataSet::new(&source, frame.encoding, elements)?;
        scratch.occurrences.clear();
        scratch.occurrences.resize(self.rules.actions.len(), 0);
        let named = set.people();
        if self.rules.actions.iter().any(|action| action.transform.asks_who()) {
            record.tell(|| named.clone());
        }
        let (subject, raw) = (set.subject(), people::of(&set));
        let mut walk = Walk {
            executor: self,
            source: &source,
            record,
            scratch,
            identifiers: Identifiers::new(&named, self.list.as_deref().map(KnownList::known)),
            subject,
            out: Output::default(),
            path: Vec::new(),
            in_content: false,
            covered,
            released: Default::default(),
        };
        let stamp = Stamp::new(&self.rules.claims, covered, frame.encoding, &set);
        match walk.outermost(&set, stamp) {
            Ok(()) => {}
            Err(Stop::Dropped) => {
                scratch.tally.dropped += 1;
                return Ok(Outcome::Dropped);
            }
            Err(Stop::Fault(error)) => return Err(error),
        }
        let Walk { mut out, released: [instance, study, series], .. } = walk;
        let name = place_of(&study, &series, &instance);
        let head = frame.write(&set.text(CLASS), &instance)?;
        if let Some(recoder) = &self.recoder {
            recode::patient(&set, &mut out, recoder)?;
        }
        self.kept.observe(&set, &out.bytes, frame.encoding);
        let person = Person {
            id: set.text(crate::facts::PATIENT_ID),
            raw,
            released: people::in_bytes(&out.bytes, frame.encoding),
        };
        if frame.is_deflated() {
            let bytes = deflate(out.parts(&source))?;
            (out, source) = (Output { bytes, copied: Vec::new() }, Vec::new());
        }
        scratch.tally.written += 1;
        scratch.tally.spend(self.cost(&scratch.occurrences));
        Ok(Outcome::Released(Box::new(Released { name, head, set: out, source, person })))
    }

    /// The privacy loss of an image in which each action has changed this many values.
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

/// The path of an image in a release. The old file name is not used, since file names often contain
/// patients' names.
fn place_of(study: &str, series: &str, instance: &str) -> String {
    let part = |uid: &str| {
        let is_uid = !uid.is_empty()
            && uid.len() <= 64
            && uid.bytes().all(|b| b.is_ascii_digit() || b == b'.');
        if is_uid && !uid.starts_with('.') { uid.to_owned() } else { "0".to_owned() }
    };
    format!("{}/{}/{}.dcm", part(study), part(series), part(instance))
}

/// The state during the cleaning of one image.
struct Walk<'a, 'b> {
    executor: &'a Executor,
    source: &'a [u8],
    record: &'a Record<'a>,
    scratch: &'b mut Scratch,
    identifiers: Identifiers<'a>,
    /// The patient of the image.
    subject: String,
    out: Output,
    /// The sequences that contain the current element.
    path: Vec<Tag>,
    /// Whether the current element belongs to the answers of a report, and they must not be kept.
    in_content: bool,
    /// Whether areas of the pixels were covered.
    covered: bool,
    /// The new UIDs of instance, study and series.
    released: [String; 3],
}

const CONTENT: Tag = Tag(0x0040, 0xa730);
/// The codes and numbers in a report.
const CODE: Tag = Tag(0x0040, 0xa168);
const NUMBER: Tag = Tag(0x0040, 0xa30a);

/// The private blocks of an item.
#[derive(Default)]
struct Blocks {
    /// The elements of the item, from the first creator on whose block may stay.
    members: Vec<(Element, usize)>,
    /// The creators of the current group whose blocks stay.
    creators: Vec<(Tag, String)>,
}

impl Blocks {
    /// The creator of an element; empty if its block does not stay.
    fn creator(&self, Tag(group, number): Tag) -> &str {
        let slot = Tag(group, number >> 8);
        self.creators.iter().find(|(tag, _)| *tag == slot).map_or("", |(_, name)| name)
    }
}

/// Whether an element reserves a block of private elements (PS3.5, 7.8.1).
fn is_creator(Tag(group, number): Tag) -> bool {
    group % 2 == 1 && matches!(number, 0x10..=0xff)
}

impl Walk<'_, '_> {
    fn outermost(&mut self, set: &DataSet<'_>, mut stamp: Stamp) -> Result<(), Stop> {
        let gone = self.overlays_that_go(set);
        for (at, (element, end)) in set.elements.iter().enumerate() {
            stamp.before(element.tag, &mut self.out.bytes);
            if stamp.replaces(element.tag) {
                continue;
            }
            if is_creator(element.tag) {
                if self.block_stays(element, *end, &set.elements[at + 1..]) {
                    self.out.bytes.extend_from_slice(&self.source[element.start..*end]);
                }
                continue;
            }
            let decision = match element.tag.0 % 2 {
                0 if gone.contains(&element.tag.0) => {
                    Decision { fate: Fate::Remove, form: Form::Gone, ..self.decide(element) }
                }
                0 => self.decide(element),
                _ => {
                    let slot = Tag(element.tag.0, element.tag.1 >> 8);
                    let creator = set.text(slot);
                    self.executor.rules.decide_private(element.tag.0, &creator, element.tag.1 as u8)
                }
            };
            let start = self.out.bytes.len();
            self.element(element, *end, set.encoding, &set.letters, decision)?;
            let uid = [INSTANCE, STUDY, SERIES].iter().position(|tag| *tag == element.tag);
            if let Some(uid) = uid {
                let header = element.value - element.start;
                let written = self.out.bytes.get(start + header..).unwrap_or_default();
                self.released[uid] = crate::part10::text_of(written);
            }
        }
        stamp.before(Tag(u16::MAX, u16::MAX), &mut self.out.bytes);
        Ok(())
    }

    /// The groups of the overlays whose pictures do not stay. The rest of such a group goes too.
    fn overlays_that_go(&self, set: &DataSet<'_>) -> Vec<u16> {
        let is_picture = |tag: Tag| overlays::is_overlay(tag.0) && tag.1 == overlays::DATA;
        let goes = |picture: &&Element| match self.decide(picture).fate {
            Fate::Keep => false,
            Fate::Clean => !overlays::is_free_of_text(set, picture.tag.0, self.executor.limit),
            _ => true,
        };
        let pictures = set.elements.iter().map(|(it, _)| it).filter(|it| is_picture(it.tag));
        pictures.filter(goes).map(|picture| picture.tag.0).collect()
    }

    /// Whether some element of a private block is kept. Then its creator must be kept as well.
    /// `following` are the elements after the creator.
    fn block_stays(&self, creator: &Element, end: usize, following: &[(Element, usize)]) -> bool {
        let name = crate::part10::text_of(&self.source[creator.value..end]);
        let Tag(group, slot) = creator.tag;
        let rules = &self.executor.rules;
        rules.has_private(group, &name)
            && following
                .iter()
                .map(|(element, _)| element.tag)
                // If a creator stands twice, readers would differ on whose block it is.
                .take_while(|tag| tag.0 == group && *tag != creator.tag)
                .any(|tag| {
                    tag.1 >> 8 == slot
                        && rules.decide_private(group, &name, tag.1 as u8).fate != Fate::Remove
                })
    }

    /// Whether a creator in an item opens a block that stays. `rest` are the bytes of the item from
    /// the creator on.
    fn opens_block(
        &self,
        creator: &Element,
        end: usize,
        rest: Range<usize>,
        encoding: Encoding,
        blocks: &mut Blocks,
    ) -> Result<bool, ImageError> {
        let name = crate::part10::text_of(&self.source[creator.value..end]);
        blocks.creators.retain(|(tag, _)| tag.0 == creator.tag.0 && *tag != creator.tag);
        if !self.executor.rules.has_private(creator.tag.0, &name) {
            return Ok(false);
        }
        // The following elements are listed once per item, and only for items with such a creator.
        if blocks.members.is_empty() {
            let mut at = rest.start;
            while at < rest.end {
                let member = encoding.element(self.source, at, rest.end)?;
                if member.tag == ITEM_END {
                    break;
                }
                at = encoding.end_of(self.source, &member, rest.end)?;
                blocks.members.push((member, at));
            }
        }
        let next = blocks.members.partition_point(|(member, _)| member.start <= creator.start);
        let stays = self.block_stays(creator, end, &blocks.members[next..]);
        if stays {
            blocks.creators.push((creator.tag, name));
        }
        Ok(stays)
    }

    fn decide(&self, element: &Element) -> Decision {
        self.executor.rules.decide(element.tag, element.vr, &self.path)
    }

    /// Cleans the elements of an item up to its end, and returns the offset of the next item.
    fn item(
        &mut self,
        start: usize,
        end: Option<usize>,
        limit: usize,
        encoding: Encoding,
        letters: &Letters,
    ) -> Result<usize, Stop> {
        let (mut at, mut own, mut blocks) = (start, None, Blocks::default());
        while end.is_none_or(|end| at < end) {
            let element = encoding.element(self.source, at, end.unwrap_or(limit))?;
            if element.tag == ITEM_END {
                if end.is_some() {
                    return Err(ImageError::at(element.tag, Fault::Structure).into());
                }
                self.out.bytes.extend_from_slice(&self.source[at..element.value]);
                return Ok(element.value);
            }
            let next = encoding.end_of(self.source, &element, end.unwrap_or(limit))?;
            if element.tag == CHARACTER_SET {
                let named = Letters::of(&self.source[element.value..next]);
                own = Some(named.ok_or(ImageError::at(element.tag, Fault::Letters))?);
            }
            let decision = match element.tag {
                Tag(group, _) if group % 2 == 0 => self.decide(&element),
                tag if is_creator(tag) => {
                    let rest = at..end.unwrap_or(limit);
                    if self.opens_block(&element, next, rest, encoding, &mut blocks)? {
                        self.copy(at..next);
                        at = next;
                        continue;
                    }
                    self.executor.rules.decide_private(tag.0, "", 0)
                }
                Tag(group, number) => {
                    let creator = blocks.creator(element.tag);
                    self.executor.rules.decide_private(group, creator, number as u8)
                }
            };
            self.element(&element, next, encoding, own.as_ref().unwrap_or(letters), decision)?;
            at = next;
        }
        Ok(at)
    }

    fn element(
        &mut self,
        element: &Element,
        end: usize,
        encoding: Encoding,
        letters: &Letters,
        decision: Decision,
    ) -> Result<(), Stop> {
        let (start, copied) = (self.out.bytes.len(), self.out.copied.len());
        // The rule comes first, because it may drop the image.
        self.follow_rule(element, end, encoding, letters, decision)?;
        if self.executor.recoder.is_some()
            && recode::repeats_attribute(element.tag, !self.path.is_empty())
        {
            self.out.bytes.truncate(start);
            self.out.copied.truncate(copied);
            if decision.form != Form::Gone {
                self.write(element, encoding, b"")?;
            }
        }
        Ok(())
    }

    fn follow_rule(
        &mut self,
        element: &Element,
        end: usize,
        encoding: Encoding,
        letters: &Letters,
        decision: Decision,
    ) -> Result<(), Stop> {
        // Group lengths are retired, and would be wrong after the changes (PS3.5, 7.2).
        if element.tag.1 == 0 {
            return Ok(());
        }
        if element.vr == VR::SQ {
            return self.sequence(element, end, encoding, letters, decision);
        }
        let value = &self.source[element.value..end];
        let is_answer = self.in_content
            && (element.tag == NUMBER
                || matches!(element.vr, VR::PN | VR::DA | VR::DT | VR::TM | VR::UT));
        let decision = match decision.rule {
            NO_RULE if is_answer => {
                Decision { fate: Fate::Remove, form: Form::Dummy, rule: NO_RULE }
            }
            _ => decision,
        };
        match decision.fate {
            _ if value.is_empty() => {
                if !(decision.fate == Fate::Remove && decision.form == Form::Gone) {
                    self.copy(element.start..end);
                }
                Ok(())
            }
            Fate::Keep => {
                let changed = self.covered && element.tag == pixels::PIXELS;
                self.count(decision, |it| if changed { &mut it.changed } else { &mut it.kept });
                self.copy(element.start..end);
                Ok(())
            }
            Fate::Clean => {
                let Element { tag, vr, .. } = *element;
                let names = is_searched(tag, vr)
                    && letters.read(value).is_none_or(|text| {
                        self.identifiers.are_in(tag, vr, text.trim_matches([' ', '\0']))
                    });
                match names {
                    false => {
                        self.count(decision, |counts| &mut counts.kept);
                        self.copy(element.start..end);
                        Ok(())
                    }
                    true => self.remove(element, encoding, decision),
                }
            }
            Fate::Remove => self.remove(element, encoding, decision),
            Fate::Renumber => self.renumber(element, value, encoding, decision),
            Fate::Apply(action) => self.apply(action, element, value, encoding, letters, decision),
        }
    }

    /// Copies a range of the source. A large range is not copied but remembered.
    fn copy(&mut self, range: Range<usize>) {
        // The lengths of sequences are computed from the written bytes, so everything inside them
        // is copied.
        if range.len() < LARGE || !self.path.is_empty() {
            self.out.bytes.extend_from_slice(&self.source[range]);
        } else {
            self.out.copied.push((self.out.bytes.len(), range));
        }
    }

    /// Removes a value, and writes what the object may require in its place.
    fn remove(
        &mut self,
        element: &Element,
        encoding: Encoding,
        decision: Decision,
    ) -> Result<(), Stop> {
        self.count(decision, |counts| &mut counts.removed);
        match decision.form {
            Form::Gone => Ok(()),
            Form::Empty => self.write(element, encoding, b""),
            Form::Dummy => self.write(element, encoding, dummy(element.vr)),
        }
    }

    /// Writes an element with another value.
    fn write(&mut self, element: &Element, encoding: Encoding, value: &[u8]) -> Result<(), Stop> {
        let out = &mut self.out.bytes;
        let fail = |fault| ImageError::at(element.tag, fault);
        // Values that were written as UN stay UN.
        let written = encoding.explicit.then(|| {
            VR::from_binary([self.source[element.start + 4], self.source[element.start + 5]])
        });
        let vr = written.flatten().unwrap_or(element.vr);
        encoding
            .header(element.tag, vr, Some(value.len().next_multiple_of(2)), out)
            .map_err(fail)?;
        out.extend_from_slice(value);
        if value.len() % 2 == 1 {
            out.push(if matches!(element.vr, VR::UI | VR::OB) { 0 } else { b' ' });
        }
        Ok(())
    }

    /// Replaces UIDs. An old UID always gets the same new one within the study.
    fn renumber(
        &mut self,
        element: &Element,
        value: &[u8],
        encoding: Encoding,
        decision: Decision,
    ) -> Result<(), Stop> {
        let mut new = String::with_capacity(value.len() + 16);
        for (at, uid) in value.split(|byte| *byte == b'\\').enumerate() {
            if at > 0 {
                new.push('\\');
            }
            let uid = crate::part10::text_of(uid);
            if uid.is_empty() {
                continue;
            }
            let of = |uid: &str, new: &mut String| {
                let cell =
                    Cell { value: Secret(uid), subject: None, record: self.record, occurrence: 0 };
                self.executor.rules.renumber.apply(&cell, new)
            };
            match of(&uid, &mut new) {
                Ok(Effect::Kept) => new.push_str(&uid),
                Ok(_) => {}
                // Some systems write values that are not UIDs. They are replaced all the same.
                Err(_) => {
                    let numbers: Vec<String> = uid.bytes().map(|byte| byte.to_string()).collect();
                    let as_uid = format!("0.{}", numbers.join("."));
                    of(&as_uid, &mut new)
                        .map_err(|refusal| ImageError::at(element.tag, Fault::Refused(refusal)))?;
                }
            }
        }
        self.count(decision, |counts| &mut counts.changed);
        self.write(element, encoding, new.as_bytes())
    }

    fn apply(
        &mut self,
        action: u16,
        element: &Element,
        value: &[u8],
        encoding: Encoding,
        letters: &Letters,
        decision: Decision,
    ) -> Result<(), Stop> {
        let text = letters.read(value).filter(|_| is_text(element.vr));
        let Some(text) = text else { return self.remove(element, encoding, decision) };
        let mut new = String::new();
        let (mut changed, mut left) = (false, false);
        for (at, part) in text.split('\\').enumerate() {
            if at > 0 {
                new.push('\\');
            }
            let part = part.trim_matches([' ', '\0']);
            if part.is_empty() {
                continue;
            }
            match self.value(action, element.vr, part) {
                Ok(Effect::Kept) => {
                    new.push_str(part);
                    left = true;
                }
                Ok(Effect::Replaced) => {
                    new.push_str(&self.scratch.value);
                    (changed, left) = (true, true);
                }
                Ok(Effect::Removed) => changed = true,
                Ok(Effect::DropRecord) => return Err(Stop::Dropped),
                Err(refusal) if self.executor.invalid == Invalid::Fail || refusal.stops() => {
                    return Err(ImageError::at(element.tag, Fault::Refused(refusal)).into());
                }
                Err(_) => {
                    self.count(decision, |counts| &mut counts.invalid);
                    changed = true;
                }
            }
        }
        if !changed {
            self.count(decision, |counts| &mut counts.kept);
            self.copy(element.start..element.value + value.len());
            return Ok(());
        }
        match letters.write(&new).filter(|_| left) {
            Some(bytes) => {
                self.count(decision, |counts| &mut counts.changed);
                self.write(element, encoding, &bytes)
            }
            None => self.remove(element, encoding, decision),
        }
    }

    /// Applies an action to one value. If it is replaced, the new text is `scratch.value`.
    fn value(&mut self, action: u16, vr: VR, text: &str) -> Result<Effect, Refusal> {
        let Walk { executor, record, scratch, subject, .. } = self;
        let prepared = &executor.rules.actions[usize::from(action)];
        let Some(text) = spell(vr, text) else { return Ok(Effect::Removed) };
        let occurrence = scratch.occurrences[usize::from(action)];
        scratch.occurrences[usize::from(action)] += 1;
        let subject =
            (!prepared.by_value && !subject.is_empty()).then_some(Secret(subject.as_str()));
        let cell = Cell { value: Secret(&text), subject, record, occurrence };
        scratch.value.clear();
        Ok(match prepared.transform.apply(&cell, &mut scratch.value)? {
            Effect::Replaced if !fit(vr, &mut scratch.value, prepared.is_token) => Effect::Removed,
            effect => effect,
        })
    }

    fn sequence(
        &mut self,
        element: &Element,
        end: usize,
        encoding: Encoding,
        letters: &Letters,
        decision: Decision,
    ) -> Result<(), Stop> {
        let is_code = element.tag == CODE && self.in_content
            || attribute_of(element.tag)
                .is_some_and(|known| known.keyword.ends_with("CodeSequence"));
        match (decision.fate, decision.form) {
            (Fate::Remove, Form::Gone) => {
                self.count(decision, |counts| &mut counts.removed);
                return Ok(());
            }
            (Fate::Remove, Form::Empty) => {
                self.count(decision, |counts| &mut counts.removed);
                return self.write(element, encoding, b"");
            }
            (Fate::Remove, Form::Dummy) if is_code => {
                return self.dummy_code(element, encoding, decision);
            }
            _ if is_code && self.in_content => return self.dummy_code(element, encoding, decision),
            // The dummy of a sequence is the sequence after the rules have cleaned its items.
            _ => {}
        }
        if self.path.len() == MAX_DEPTH {
            return Err(ImageError::at(element.tag, Fault::TooDeep).into());
        }
        let outside = self.in_content;
        self.in_content |= element.tag == CONTENT
            && decision.fate == Fate::Remove
            && !self.executor.rules.keeps_content;
        self.path.push(element.tag);
        let done = self.items(element, end, encoding, letters);
        self.path.pop();
        self.in_content = outside;
        done
    }

    fn items(
        &mut self,
        element: &Element,
        end: usize,
        encoding: Encoding,
        letters: &Letters,
    ) -> Result<(), Stop> {
        let (source, inner) = (self.source, element.inner);
        self.out.bytes.extend_from_slice(&source[element.start..element.value]);
        let first = self.out.bytes.len();
        let mut at = element.value;
        while at < end {
            let item = inner.element(source, at, end)?;
            if item.tag == SEQUENCE_END && element.end.is_none() {
                self.out.bytes.extend_from_slice(&source[at..item.value]);
                break;
            }
            if item.tag != ITEM {
                return Err(ImageError::at(item.tag, Fault::Structure).into());
            }
            self.out.bytes.extend_from_slice(&source[at..item.value]);
            let start = self.out.bytes.len();
            at = self.item(item.value, item.end, end, inner, letters)?;
            if item.end.is_some() {
                self.measure(start, inner)?;
            }
        }
        if element.end.is_some() {
            self.measure(first, encoding)?;
        }
        Ok(())
    }

    /// Writes the length of the output from `start` on into the four bytes before it.
    fn measure(&mut self, start: usize, encoding: Encoding) -> Result<(), Stop> {
        let length = u32::try_from(self.out.bytes.len() - start)
            .map_err(|_| ImageError::from(Fault::TooLong))?;
        self.out.bytes[start - 4..start].copy_from_slice(&encoding.long(length));
        Ok(())
    }

    /// Writes a sequence with one meaningless code.
    fn dummy_code(
        &mut self,
        element: &Element,
        encoding: Encoding,
        decision: Decision,
    ) -> Result<(), Stop> {
        self.count(decision, |counts| &mut counts.removed);
        let mut item = Vec::new();
        crate::stamp::code(element.inner, ("ANON", "99MEDVEIL", "Anonymized"), &mut item);
        self.write(element, encoding, &item)
    }

    fn count(&mut self, decision: Decision, which: impl Fn(&mut Counts) -> &mut u64) {
        self.scratch.tally.count(decision.rule, which);
    }
}
