//! Applies a plan to one image: copies kept values, writes replaced ones, and leaves empty or dummy
//! values where the object requires them.

use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use medveil_decisions::Rectangle;
use medveil_decisions::Withheld as Excuse;
use medveil_deid_core::flat::Sink;
use medveil_deid_core::known_list::KnownList;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::refusers::Refusers;
use medveil_deid_core::relabel::{Labeller, VisitLabels, is_waiting};
use medveil_deid_core::study::{Record, Study};

use crate::context::Context;
use crate::cover::Cover;
use crate::effects::RuleEffects;
use crate::element::Element;
use crate::facts::{CLASS, DataSet, STUDY, index};
use crate::fault::{ImageError, PlanFault};
use crate::fields::{Outlines, Treatment};
use crate::input::Input;
use crate::inspection::{Inspection, PixelCounts, Verdict};
use crate::kept::KeptIdentifiers;
use crate::part10::{Frame, deflate, inflate, released_name};
use crate::people::{self, Person};
use crate::pixels::{self, Withheld};
use crate::recode::{self, Recoder};
use crate::rules::Rules;
use crate::stamp::{PixelWork, Stamp};
use crate::stream::{Deferred, Detached};
use crate::texts::Identifiers;
use crate::walk::{Stop, Walk};
use crate::{faces, flat, remarks};

/// A plan's rules for images, bound to a study. Threads share it, and each thread has its own
/// [`Scratch`].
pub struct Executor {
    pub(crate) rules: Rules,
    list: Option<Arc<KnownList>>,
    pub(crate) recoder: Option<Recoder>,
    labeller: Option<Labeller>,
    refusers: Refusers,
    sink: Option<Sink>,
    /// The maximum number of bytes that a compressed data set, or compressed pixels, may have.
    pub(crate) limit: usize,
    kept: KeptIdentifiers,
    /// The number of objects with a PDF or another document that the plan does not keep.
    lost_documents: AtomicU64,
    pub(crate) pixel_counts: Mutex<PixelCounts>,
}

/// The working memory of one thread.
#[derive(Default)]
pub struct Scratch {
    elements: Vec<(Element, usize)>,
    /// The number of values that each action was applied to.
    pub(crate) occurrences: Vec<u32>,
    pub(crate) value: String,
    pub(crate) effects: RuleEffects,
    /// The last image on both sides, if it is to be visited.
    pub(crate) outlines: Option<Outlines>,
    pub(crate) inspection: Option<Inspection>,
}

/// The outcome of an image.
#[derive(Debug)]
pub enum Outcome {
    /// It is released.
    Released(Box<Released>),
    /// It stays behind for a reason other than its pixels.
    Dropped(Excuse),
    /// Its pixels may name somebody, and the text could not be covered.
    Withheld(Withheld),
}

/// A released image.
#[derive(Debug)]
pub struct Released {
    /// Its path in the release, made of its new UIDs: `STUDY/SERIES/INSTANCE.dcm`.
    pub name: String,
    /// The areas that were covered in its frames.
    pub covered: Vec<Rectangle>,
    head: Vec<u8>,
    set: Output,
    pub(crate) source: Vec<u8>,
    /// The work on its pixels, if they are still in their file.
    pub(crate) deferred: Option<Deferred>,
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

impl Executor {
    /// Decides the treatment of every attribute, and binds the actions to the study. `limit` is the
    /// largest size to which a compressed data set, or compressed pixels, may unpack.
    ///
    /// # Errors
    /// A rule whose place is invalid or whose action cannot be bound.
    pub fn new(plan: &Plan, study: &Study, limit: usize) -> Result<Executor, PlanFault> {
        Ok(Executor {
            kept: KeptIdentifiers::default(),
            lost_documents: AtomicU64::new(0),
            pixel_counts: Mutex::default(),
            rules: Rules::new(plan, study, false)?,
            list: study.known().cloned(),
            recoder: None,
            labeller: None,
            refusers: study.refusers().clone(),
            sink: None,
            limit,
        })
    }

    /// The attributes in which a patient's direct identifier has been released unchanged.
    pub fn kept_identifiers(&self) -> Vec<String> {
        self.kept.names()
    }

    /// The number of encapsulated documents that were withheld since the last call.
    pub fn take_lost_documents(&self) -> u64 {
        self.lost_documents.swap(0, Ordering::Relaxed)
    }

    /// What the last call of [`deidentify`](crate::deidentify) did with pixels.
    pub fn pixel_counts(&self) -> PixelCounts {
        self.pixel_counts.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Sets the function that recodes each patient's attributes after the rules. While it is set,
    /// the values that repeat these attributes are removed.
    pub fn set_recoder(&mut self, recoder: Option<Recoder>) {
        self.recoder = recoder;
    }

    /// Binds the actions again. If `is_recoded`, a patient's attributes are left
    /// [unpooled](Plan::prepare_unpooled), so a recoder must follow.
    /// It gets the released date of the study as one more value, and puts the label of the
    /// patient's first age in its place.
    pub fn rebind(
        &mut self,
        plan: &Plan,
        study: &Study,
        is_recoded: bool,
    ) -> Result<(), PlanFault> {
        self.rules = Rules::new(plan, study, is_recoded)?;
        Ok(())
    }

    /// Sets the receiver of the rows of all later images.
    pub fn set_sink(&mut self, sink: Option<Sink>) {
        self.sink = sink;
    }

    /// Sets the labels of the visits in all later images.
    pub fn set_labeller(&mut self, labeller: Labeller) {
        self.labeller = Some(labeller);
    }

    /// Creates the working memory for one thread.
    pub fn scratch(&self) -> Scratch {
        Scratch { effects: RuleEffects::new(self.rules.count), ..Scratch::default() }
    }

    /// Applies the plan to the bytes of one file. `scratch` must come from this executor.
    ///
    /// # Errors
    /// The fault of the file, with its element.
    pub fn image(
        &self,
        file: Vec<u8>,
        record: &Record<'_>,
        scratch: &mut Scratch,
    ) -> Result<Outcome, ImageError> {
        self.apply(&mut Input { bytes: file, detached: None }, record, scratch)
    }

    /// As [`Executor::image`]. It takes the input's bytes, and leaves the record of the inspection
    /// in `scratch`.
    pub(crate) fn apply(
        &self,
        input: &mut Input<'_>,
        record: &Record<'_>,
        scratch: &mut Scratch,
    ) -> Result<Outcome, ImageError> {
        let mut file = std::mem::take(&mut input.bytes);
        scratch.outlines.iter_mut().for_each(Outlines::clear);
        let mut frame = Frame::of(&file)?;
        let (head, set) = file.split_at(frame.start);
        let unpacked = frame.is_deflated().then(|| inflate(set, self.limit)).transpose()?;
        if let Some(outlines) = &mut scratch.outlines {
            outlines.set_source(head, unpacked.as_deref().unwrap_or(set), frame.encoding);
        }
        if let Some(unpacked) = unpacked {
            (file, frame.start) = (unpacked, 0);
        }
        let mut elements = std::mem::take(&mut scratch.elements);
        let done = self.clean(file, input.detached.as_ref(), frame, &mut elements, record, scratch);
        scratch.elements = elements;
        done
    }

    fn clean(
        &self,
        mut source: Vec<u8>,
        detached: Option<&Detached<'_>>,
        mut frame: Frame,
        elements: &mut Vec<(Element, usize)>,
        record: &Record<'_>,
        scratch: &mut Scratch,
    ) -> Result<Outcome, ImageError> {
        index(&source, frame.start, frame.encoding, elements)?;
        let set = DataSet::new(&source, frame.encoding, elements)?;
        if pixels::is_directory(&set) {
            return Ok(Outcome::Withheld(Withheld::Directory));
        }
        if self.rules.selection.drops(&source, &set, &mut scratch.effects.has_selected)? {
            return Ok(Outcome::Dropped(Excuse::Rule));
        }
        if self.rules.loses_document(&set) {
            self.lost_documents.fetch_add(1, Ordering::Relaxed);
            return Ok(Outcome::Dropped(Excuse::Rule));
        }
        if let Some(reason) = self.rules.claims.no_faces.then(|| faces::judge(&set)).flatten() {
            return Ok(Outcome::Withheld(reason));
        }
        let pixels = detached.and_then(Detached::pixel_data);
        let (verdict, inspection) =
            self.rules.inspector.inspect(&set, &frame, pixels, record, self.limit);
        let Inspection { is_skipped, is_covered, .. } = inspection;
        let stamp = Stamp::new(&self.rules.claims, PixelWork { is_skipped, is_covered }, &set);
        scratch.inspection = Some(inspection);
        let cover = match verdict {
            Verdict::Unchanged => None,
            Verdict::Rejected => {
                return Ok(Outcome::Dropped(Excuse::Rule));
            }
            Verdict::Withheld(reason) => {
                return Ok(Outcome::Withheld(reason));
            }
            Verdict::Covered(cover) => {
                source = cover.rewrite(&source, elements, &mut frame, detached.is_some())?;
                index(&source, frame.start, frame.encoding, elements)?;
                Some(*cover)
            }
        };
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
        let (patient, raw) = (self.rules.patient(&set), people::of(&set));
        let subject = patient.subject.as_str();
        if let Some(excuse) = self.holds_back(subject) {
            return Ok(Outcome::Dropped(excuse));
        }
        let visit = set.text(STUDY);
        let keys = [subject, visit.as_str()];
        let mut walk = Walk {
            labels: self.labeller.as_ref().map(|labeller| VisitLabels { labeller, keys }),
            facts: Vec::new(),
            executor: self,
            context: Context::new(&self.rules, &source),
            record,
            scratch,
            patient: &patient,
            identifiers: Identifiers::new(
                &set,
                &self.rules,
                &named,
                self.list.as_deref().map(KnownList::known),
            ),
            out: Output::default(),
            released: Default::default(),
        };
        match walk.outermost(&set, stamp) {
            Ok(()) => {}
            Err(Stop::Dropped) => {
                return Ok(Outcome::Dropped(Excuse::Rule));
            }
            Err(Stop::Fault(error)) => return Err(error),
        }
        let Walk { mut out, facts, released, .. } = walk;
        let (name, [.., instance]) = (released_name(&released), &released);
        let head = frame.write(&set.text(CLASS), instance)?;
        let mut dated = self.rules.is_recoded.then(|| flat::study_date(&facts));
        if let Some(recoder) = &self.recoder {
            recode::patient(&set, subject, &mut out, recoder, &mut dated)?;
        }
        if let Some(sink) = &self.sink {
            sink(&flat::rows(&set, keys, &out.bytes, &facts));
        }
        self.kept.observe(&set, &out.bytes, frame.encoding);
        let person = Person {
            id: match patient.mention {
                Some(_) => subject.to_owned(),
                None => set.text(crate::facts::PATIENT_ID),
            },
            raw,
            released: people::with_first_age(people::in_bytes(&out.bytes, frame.encoding), dated),
        };
        if let Some(outlines) = &mut scratch.outlines {
            let treatment = Treatment::of(cover.as_ref().map(|cover| &cover.frames));
            outlines.set_released(&head, out.parts(&source), frame.encoding, treatment);
        }
        let covered = cover.as_ref().map(Cover::rectangles).unwrap_or_default();
        let deferred =
            detached.and_then(|pixels| pixels.defer(&set, cover, !self.rules.keeps_unknown()));
        if frame.is_deflated() {
            let bytes = deflate(out.parts(&source))?;
            (out, source) = (Output { bytes, copied: Vec::new() }, Vec::new());
        }
        scratch.effects.spend(self.cost(&scratch.occurrences));
        let released = Released { name, covered, head, set: out, source, deferred, person };
        Ok(Outcome::Released(Box::new(released)))
    }

    /// The reason why no image of a patient leaves, if there is one.
    fn holds_back(&self, patient: &str) -> Option<Excuse> {
        if self.refusers.has_withdrawn(patient) {
            Some(Excuse::Withdrawn)
        } else if self.refusers.is_dropped(patient) {
            Some(Excuse::Followed)
        } else {
            is_waiting(self.labeller.as_ref(), patient).then_some(Excuse::Waiting)
        }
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
