//! Inspects an image's pixels under a plan, and decides whether they are released, covered or
//! withheld.

use std::collections::BTreeSet;
use std::sync::Arc;

use dicom_core::Tag;
use medveil_deid_core::action::Action;
use medveil_deid_core::image_review::{
    ImageDecision, ImageDecisions, ImageId, ImageReview, PendingImage, Preview,
};
use medveil_deid_core::plan::{BurnedIn, Clean, Plan};
use medveil_deid_core::study::{Prf, Record, Study};
use medveil_textspot::{Area, Plane, STROKE_SAMPLING, find_text, find_text_in_slice};
use medveil_words::{Words, words};

use crate::clean::Outcome;
use crate::cover::Cover;
use crate::devices::{self, Device};
use crate::facts::DataSet;
use crate::packed::{Failure, Frames};
use crate::part10::Frame;
use crate::pixels::{BURNED_IN, LOSSY, PIXEL_TAGS, TextRisk, Withheld, lacks_pixels, ultrasound};
use crate::place::PlaceError;
use crate::store::{PixelData, Store};
use crate::{faces, overlays, preview};

/// The demands of a plan on pixels.
pub(crate) struct Inspector {
    /// Whether text is searched at all.
    searches: bool,
    /// Whether text that is found is covered. Otherwise the image is withheld.
    pub covers: bool,
    withholds_faces: bool,
    masks: Vec<Device>,
    decisions: ImageDecisions,
    ids: Prf,
    review: Option<Arc<ImageReview>>,
}

/// The treatment of an image's pixels.
pub(crate) enum Verdict {
    Unchanged,
    Covered(Box<Cover>),
    Withheld(Withheld),
    /// The steward has rejected the image.
    Rejected,
}

/// The record of one image's inspection.
pub(crate) struct Inspection {
    id: ImageId,
    decision: Option<ImageDecision>,
    /// The id of its series, if that may show a face. One answer holds for all its slices.
    series: Option<ImageId>,
    /// Whether the image has pixels in which no text was searched.
    pub is_skipped: bool,
    pub is_covered: bool,
    lacks_pixels: bool,
    /// The numbers of the plan's masks that apply.
    masks: Vec<usize>,
    preview: Option<Preview>,
}

/// What a run did with the pixels of its images.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PixelCounts {
    /// Images released with covered areas.
    pub covered: u64,
    /// Images released without a search for text, and without a decision of the steward.
    pub uninspected: u64,
    /// Images released after a decision of the steward.
    pub accepted: u64,
    /// Images that may show a face, and await a decision.
    pub faces: u64,
    /// Images that the steward rejected.
    pub rejected: u64,
    /// Released images that describe pixels but have none.
    pub without_pixels: u64,
    /// The decisions that matched no image.
    pub unused_decisions: BTreeSet<ImageId>,
    /// The plan's masks that matched no image, counted from 0.
    pub unused_masks: BTreeSet<usize>,
}

impl Inspector {
    pub fn new(plan: &Plan, study: &Study) -> Inspector {
        let options = plan.dicom.clone().unwrap_or_default();
        let searches = options.burned_in == BurnedIn::Withhold;
        Inspector {
            searches,
            covers: searches && options.cleans(Clean::PixelData),
            withholds_faces: options.withholds_faces(),
            masks: Vec::new(),
            decisions: plan.image_decisions(),
            ids: study.prf(&["image-ids"]),
            review: study.image_review().cloned(),
        }
    }

    /// Adopts the action that governs Pixel Data. Returns whether it is an action on pixels.
    pub fn adopt(&mut self, action: &dyn Action) -> Result<bool, PlaceError> {
        let Some(areas) = action.covers() else { return Ok(action.reviews().is_some()) };
        (self.searches, self.covers) = (true, true);
        let masks = action.masks().iter().map(|mask| Device::from_mask(&mask.when, &mask.areas));
        let everywhere = (!areas.is_empty()).then(|| Device::from_mask(&[].into(), areas));
        self.masks = masks.chain(everywhere).collect::<Result<_, _>>()?;
        Ok(true)
    }

    /// Inspects an image. The work on one frame may take `limit` bytes. `detached` are its pixels,
    /// if they are not in the data set.
    pub fn inspect<'a>(
        &self,
        set: &DataSet<'a>,
        frame: &Frame,
        detached: Option<PixelData<'a>>,
        record: &Record<'_>,
        limit: usize,
    ) -> (Verdict, Inspection) {
        let id = self.image_id(record);
        let has_pixels = PIXEL_TAGS.iter().any(|tag| set.element(*tag).is_some());
        let face = self.withholds_faces.then(|| faces::suspect(set)).flatten();
        let series = face.map(|_| self.series_id(set, record));
        let series_decision = series.as_ref().and_then(|id| self.decisions.get(id));
        let mut inspection = Inspection {
            series,
            decision: self.decisions.get(&id).copied(),
            id,
            is_skipped: has_pixels,
            is_covered: false,
            lacks_pixels: lacks_pixels(set),
            masks: (0..self.masks.len()).filter(|at| self.masks[*at].matches(set)).collect(),
            preview: None,
        };
        if series_decision == Some(&ImageDecision::Reject) {
            inspection.decision = Some(ImageDecision::Reject);
        }
        let verdict = match inspection.decision {
            Some(ImageDecision::Reject) => Verdict::Rejected,
            _ if let Some(reason) = face.filter(|_| series_decision.is_none()) => {
                let review = self.review.as_ref().zip(inspection.series.as_ref());
                if review.is_some_and(|(review, id)| review.lacks(id)) {
                    inspection.preview =
                        detached.or_else(|| PixelData::find(set)).and_then(|pixels| {
                            let frames = Frames::new(set, frame, &pixels, limit).ok()?;
                            preview::render(&frames, pixels.store, frames.shape.frames / 2, &[])
                        });
                }
                Verdict::Withheld(reason)
            }
            _ if !has_pixels => Verdict::Unchanged,
            None if !self.searches => Verdict::Unchanged,
            _ if overlays::is_in_pixels(set) => Verdict::Withheld(Withheld::Overlay),
            _ => match detached.or_else(|| PixelData::find(set)) {
                Some(pixels) => self
                    .examine(set, frame, &pixels, limit, &mut inspection)
                    .unwrap_or_else(|failure| undecoded(set, failure, &inspection)),
                // Floating-point pixels (PS3.3, C.7.6.24) are computed maps, and are not decoded.
                None if !inspection.masks.is_empty() => Verdict::Withheld(Withheld::Unreadable),
                None => Verdict::Unchanged,
            },
        };
        inspection.is_covered = matches!(verdict, Verdict::Covered(_));
        (verdict, inspection)
    }

    /// The areas that the plan covers in an image.
    pub fn masks_for(&self, set: &DataSet<'_>) -> Vec<Area> {
        let masks = self.masks.iter().filter(|mask| mask.matches(set));
        masks.flat_map(|mask| mask.areas.iter().cloned()).collect()
    }

    /// Whether the plan has answers of the steward.
    pub fn has_answers(&self) -> bool {
        !self.decisions.is_empty()
    }

    /// Whether the steward has rejected an image, and whether its series.
    pub fn rejections(&self, set: &DataSet<'_>, record: &Record<'_>) -> [bool; 2] {
        [self.image_id(record), self.series_id(set, record)]
            .map(|id| self.decisions.get(&id) == Some(&ImageDecision::Reject))
    }

    /// Whether an image says that it has text, and the plan then forbids to leave it unchanged.
    pub fn forbids_annotated(&self, set: &DataSet<'_>, record: &Record<'_>) -> bool {
        self.searches
            && set.text(BURNED_IN) == "YES"
            && self.decisions.get(&self.image_id(record)) != Some(&ImageDecision::Keep)
    }

    /// Whether an object says that it shows a face, and still awaits the steward's answer.
    pub fn forbids_face(&self, set: &DataSet<'_>, record: &Record<'_>) -> bool {
        self.withholds_faces
            && faces::is_declared(set)
            && !self.decisions.contains_key(&self.series_id(set, record))
    }

    /// Whether the plan has an object judged by what it shows.
    pub fn judges(&self, set: &DataSet<'_>, record: &Record<'_>) -> bool {
        let has_pixels = PIXEL_TAGS.iter().any(|tag| set.element(*tag).is_some());
        has_pixels && (self.searches || self.decisions.contains_key(&self.image_id(record)))
            || self.withholds_faces && faces::is_possible(set)
    }

    fn image_id(&self, record: &Record<'_>) -> ImageId {
        ImageId::new(&self.ids.tag(&[record.leaf()]))
    }

    /// An image without a series stands for itself.
    fn series_id(&self, set: &DataSet<'_>, record: &Record<'_>) -> ImageId {
        const SERIES: Tag = Tag(0x0020, 0x000e);
        let uid = set.text(SERIES);
        let series = if uid.is_empty() { record.leaf() } else { uid.as_bytes() };
        ImageId::new(&self.ids.tag(&[b"series", series]))
    }

    fn examine(
        &self,
        set: &DataSet<'_>,
        frame: &Frame,
        pixels: &PixelData<'_>,
        limit: usize,
        inspection: &mut Inspection,
    ) -> Result<Verdict, Failure> {
        let risk = TextRisk::assess(set);
        let covers = self.covers || inspection.decision.is_some();
        // Decoding would multiply the time for a scanner's own slices.
        let is_costly = risk == TextRisk::Low && !frame.is_native() && !covers;
        let searches = !is_costly && inspection.decision != Some(ImageDecision::Keep);
        let masks = inspection.masks.iter().flat_map(|at| self.masks[*at].areas.iter().cloned());
        let mut findings = Findings { blank: masks.collect(), ..Findings::default() };
        if !searches && findings.blank.is_empty() {
            return Ok(Verdict::Unchanged);
        }
        let frames = Frames::new(set, frame, pixels, limit)?;
        let border = if searches { frames.shape.outside(&ultrasound(set)) } else { Vec::new() };
        if searches {
            findings.blank.extend(devices::areas(set));
        }
        if covers {
            findings.blank.extend(border.iter().cloned());
        }
        let search = match risk {
            TextRisk::Low if set.text(LOSSY) != "01" => find_text_in_slice,
            _ => find_text,
        };
        findings.scan(&frames, pixels.store, searches.then_some(risk), search)?;
        inspection.is_skipped = !searches;
        let Findings { mut areas, text_frame, .. } = findings;

        // A mask that was drawn for another size protects nothing here, so a person must look.
        let has_stray_mask = inspection.decision.is_none()
            && inspection.masks.iter().any(|at| self.masks[*at].lies_outside(set));
        let reason = match text_frame {
            _ if has_stray_mask => Some(Withheld::StrayMask),
            _ if searches && set.text(BURNED_IN) == "YES" => Some(Withheld::Annotated),
            Some(_) => Some(Withheld::Text),
            None => (!areas.is_empty()).then_some(Withheld::Device),
        };
        let Some(reason) = reason else { return Ok(Verdict::Unchanged) };
        areas.extend(border);
        if self.review.as_ref().is_some_and(|review| !review.is_full()) {
            let shown = text_frame.unwrap_or(0);
            inspection.preview = preview::render(&frames, pixels.store, shown, &areas);
        }
        // An element holds less than 4 GiB.
        let room = if let Store::File(..) = pixels.store { u32::MAX as usize - 1 } else { limit };
        let fits = frames.is_native() || frames.shape.size() <= room;
        Ok(if covers && fits && !has_stray_mask && !areas.is_empty() {
            Verdict::Covered(Box::new(Cover { frames, areas, encoding: set.encoding }))
        } else {
            Verdict::Withheld(reason)
        })
    }

    /// Begins a pass over all images. The contact sheet of an earlier pass is discarded.
    pub fn begin(&self) -> PixelCounts {
        self.review.iter().for_each(|review| drop(review.take()));
        PixelCounts {
            unused_decisions: self.decisions.keys().cloned().collect(),
            unused_masks: (0..self.masks.len()).collect(),
            ..PixelCounts::default()
        }
    }

    /// Counts an image, and adds it to the contact sheet if it awaits a decision.
    pub fn record(
        &self,
        inspection: Inspection,
        name: &str,
        outcome: Option<&Outcome>,
        counts: &mut PixelCounts,
    ) {
        let Inspection { id, decision, is_skipped, is_covered, masks, preview, .. } = inspection;
        counts.unused_decisions.remove(&id);
        if let Some(series) = inspection.series {
            counts.unused_decisions.remove(&series);
            if let Some(Outcome::Withheld(reason)) = outcome
                && reason.is_face()
            {
                let name = format!("{name} …");
                let withheld = Some(series_words(*reason));
                if let Some(review) = &self.review {
                    review.add(PendingImage { id: series, name, withheld, preview });
                }
                counts.unused_masks.retain(|mask| !masks.contains(mask));
                counts.faces += 1;
                return;
            }
        }
        counts.unused_masks.retain(|mask| !masks.contains(mask));
        counts.rejected += u64::from(decision == Some(ImageDecision::Reject));
        let withheld = match outcome {
            Some(Outcome::Released(_)) => {
                counts.covered += u64::from(is_covered);
                counts.without_pixels += u64::from(inspection.lacks_pixels);
                counts.accepted += u64::from(decision.is_some());
                counts.uninspected += u64::from(is_skipped && decision.is_none());
                None
            }
            Some(Outcome::Withheld(reason)) if *reason != Withheld::Overlay => Some(reason.words()),
            _ => return,
        };
        let is_pending = decision.is_none() && (is_covered || withheld.is_some());
        if let Some(review) = self.review.as_ref().filter(|_| is_pending) {
            review.add(PendingImage { id, name: name.to_owned(), withheld, preview });
        }
    }
}

fn series_words(reason: Withheld) -> Words {
    let Words { en, zh } = reason.words();
    words!("{en}; your answer holds for the whole series", "{zh}；您的决定适用于整个序列")
}

/// The verdict on pixels that cannot be decoded.
fn undecoded(set: &DataSet<'_>, failure: Failure, inspection: &Inspection) -> Verdict {
    let needs_cover = !inspection.masks.is_empty()
        || inspection.decision.is_some()
        || !devices::areas(set).is_empty();
    match (failure, set.text(BURNED_IN).as_str()) {
        _ if !needs_cover && TextRisk::assess(set) == TextRisk::Low => Verdict::Unchanged,
        (Failure::Damaged, _) => Verdict::Withheld(Withheld::Unreadable),
        (Failure::Unread, "NO") if !needs_cover => Verdict::Unchanged,
        (Failure::Unread, "YES") => Verdict::Withheld(Withheld::Annotated),
        (Failure::Unread, _) => Verdict::Withheld(Withheld::Compressed),
    }
}

/// What the frames of an image show.
#[derive(Default)]
struct Findings {
    /// The areas to cover.
    areas: Vec<Area>,
    /// Masks under which every frame so far is blank.
    blank: Vec<Area>,
    /// The first frame with text.
    text_frame: Option<usize>,
}

impl Findings {
    /// Checks the masks in every frame. With a `risk`, text is searched as well.
    fn scan(
        &mut self,
        frames: &Frames,
        store: Store<'_>,
        risk: Option<TextRisk>,
        search: fn(&Plane) -> Vec<Area>,
    ) -> Result<(), Failure> {
        for number in 0..frames.shape.frames {
            let frame = frames.read(store, number)?;
            self.areas
                .extend(self.blank.extract_if(.., |area| !frames.shape.is_blank(&frame, area)));
            let passes =
                || frames.planes(&frame, STROKE_SAMPLING).iter().any(Plane::has_sharp_strokes);
            if risk.is_some_and(|risk| risk != TextRisk::Low || passes()) {
                for area in frames.planes(&frame, 1).iter().flat_map(search) {
                    self.text_frame.get_or_insert(number);
                    if !self.areas.contains(&area) {
                        self.areas.push(area);
                    }
                }
            }
        }
        Ok(())
    }
}
