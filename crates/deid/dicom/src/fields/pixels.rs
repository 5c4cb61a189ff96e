//! Proves released pixels: they equal those of the source outside the covered areas, and are blank
//! within. Frames pass through memory one at a time.
//!
//! Where a picture has text is a detector's opinion, and is not checked. The plan's own areas are.

use std::io;
use std::ops::Range;

use dicom_core::Tag;
use medveil_decisions::{Decision, Rectangle};
use medveil_deid_core::study::Record;
use medveil_textspot::Area;

use super::outline::{Treatment, Unpacked};
use crate::cover::Cover;
use crate::packed::Frames;
use crate::pixels::{BURNED_IN, PIXEL_TAGS, PIXELS};
use crate::remarks;
use crate::rules::Rules;
use crate::store::{PixelData, Sink, Store};

/// What the proof of one image needs.
pub(super) struct Proof<'a> {
    pub rules: &'a Rules,
    pub record: &'a Record<'a>,
    pub decisions: Option<&'a [Decision]>,
    pub limit: usize,
}

/// The bytes of an element.
type Stored<'a> = (Store<'a>, Range<usize>);

impl Proof<'_> {
    /// Finds what became of the pixels.
    pub fn run(&self, source: &Unpacked<'_>, released: &Unpacked<'_>) -> io::Result<Treatment> {
        // Floating-point pixels are never covered.
        for tag in PIXEL_TAGS.into_iter().filter(|tag| *tag != PIXELS) {
            if !self.is_copy(tag, source, released)? {
                return Ok(Treatment::Altered);
            }
        }
        let Some(decisions) = self.decisions else { return self.undecided(source, released) };
        let rectangles = decisions.iter().find_map(|decision| match decision {
            Decision::Covered(rectangles) => Some(rectangles),
            _ => None,
        });
        match rectangles {
            Some(rectangles) => self.covered(rectangles, source, released),
            None => self.unchanged(source, released),
        }
    }

    fn unchanged(&self, source: &Unpacked<'_>, released: &Unpacked<'_>) -> io::Result<Treatment> {
        let is_annotated = self.rules.inspector.forbids_annotated(&source.set(), self.record)
            && source.element(PIXELS).is_some();
        let is_proved = !is_annotated
            && self.is_copy(PIXELS, source, released)?
            && self.leaves_masks_blank(&[], source);
        Ok(if is_proved { Treatment::Unchanged } else { Treatment::Altered })
    }

    fn covered(
        &self,
        rectangles: &[Rectangle],
        source: &Unpacked<'_>,
        released: &Unpacked<'_>,
    ) -> io::Result<Treatment> {
        let areas = Vec::from_iter(rectangles.iter().map(area));
        let Some((frames, _)) = source.frames(self.limit) else { return Ok(Treatment::Altered) };
        let cover = Cover { frames, areas, encoding: source.frame.encoding };
        let is_equal = match self.both(PIXELS, source, released) {
            Some([(store, old), new]) => is_written(new, |sink| cover.write(store, old, sink))?,
            None => true,
        };
        let is_proved =
            is_equal && !rectangles.is_empty() && self.leaves_masks_blank(&cover.areas, source);
        Ok(if is_proved { Treatment::of(Some(&cover.frames)) } else { Treatment::Altered })
    }

    /// An older release has not recorded its areas. Each of its samples must be unchanged or blank.
    fn undecided(&self, source: &Unpacked<'_>, released: &Unpacked<'_>) -> io::Result<Treatment> {
        // A covered image declares that it has no text.
        let [was_declared, is_declared] =
            [source, released].map(|image| image.set().text(BURNED_IN) == "NO");
        if (was_declared || !is_declared) && self.is_copy(PIXELS, source, released)? {
            return Ok(Treatment::Unchanged);
        }
        let both = source.frames(self.limit).zip(released.frames(self.limit));
        Ok(match both {
            Some((old, new)) if is_only_blanked(&old, &new) => Treatment::of(Some(&old.0)),
            _ => Treatment::Altered,
        })
    }

    /// Whether an element is released as it was, apart from the remarks of compressed frames.
    fn is_copy(
        &self,
        tag: Tag,
        source: &Unpacked<'_>,
        released: &Unpacked<'_>,
    ) -> io::Result<bool> {
        let Some([(store, old), new]) = self.both(tag, source, released) else { return Ok(true) };
        let fragments = match tag == PIXELS && !self.rules.keeps_unknown() {
            true => source.fragments(),
            false => Vec::new(),
        };
        is_written(new, |sink| match fragments.is_empty() {
            true => store.copy(old, sink),
            false => remarks::copy_blanked(store, old, &fragments, sink),
        })
    }

    /// An element on both sides. If one lacks it or the plan removes it, its field accounts for it.
    fn both<'a>(
        &self,
        tag: Tag,
        source: &'a Unpacked<'_>,
        released: &'a Unpacked<'_>,
    ) -> Option<[Stored<'a>; 2]> {
        let vr = source.set().element(tag)?.0.vr;
        let is_kept = self.rules.decide(tag, vr, &[]).fate.keeps();
        is_kept.then_some([source.element(tag)?, released.element(tag)?])
    }

    /// Whether each area of the plan is among the `covered` ones, or shows nothing in any frame.
    fn leaves_masks_blank(&self, covered: &[Area], source: &Unpacked<'_>) -> bool {
        let mut masks = self.rules.inspector.masks_for(&source.set());
        masks.retain(|mask| !covered.contains(mask));
        if masks.is_empty() || PIXEL_TAGS.iter().all(|tag| source.element(*tag).is_none()) {
            return true;
        }
        let Some((frames, pixels)) = source.frames(self.limit) else { return false };
        (0..frames.shape.frames).all(|number| match frames.read(pixels.store, number) {
            Ok(frame) => masks.iter().all(|mask| frames.shape.is_blank(&frame, mask)),
            Err(_) => false,
        })
    }
}

impl Unpacked<'_> {
    fn element(&self, tag: Tag) -> Option<Stored<'_>> {
        let in_file =
            self.detached.as_ref().and_then(|file| Some((file.store(), file.element(tag)?)));
        let (element, end) = self.elements.iter().find(|(element, _)| element.tag == tag)?;
        Some(in_file.unwrap_or((Store::Memory(&self.bytes), element.start..*end)))
    }

    fn pixels_in_file(&self) -> Option<PixelData<'_>> {
        self.detached.as_ref()?.pixel_data()
    }

    fn frames(&self, limit: usize) -> Option<(Frames, PixelData<'_>)> {
        let set = self.set();
        let pixels = self.pixels_in_file().or_else(|| PixelData::find(&set))?;
        Some((Frames::new(&set, &self.frame, &pixels, limit).ok()?, pixels))
    }

    fn fragments(&self) -> Vec<Range<usize>> {
        match self.pixels_in_file() {
            // The first item is the table of offsets.
            Some(pixels) => pixels.items.into_iter().flatten().skip(1).collect(),
            None => remarks::fragments(&self.set()),
        }
    }
}

fn area(rectangle: &Rectangle) -> Area {
    let Rectangle { left, top, width, height } = *rectangle;
    let [left, top, width, height] = [left, top, width, height].map(|number| number as usize);
    (left..left.saturating_add(width), top..top.saturating_add(height))
}

/// Whether an element has exactly the bytes that `write` produces.
fn is_written(
    (store, mut rest): Stored<'_>,
    write: impl FnOnce(&mut Sink<'_>) -> io::Result<()>,
) -> io::Result<bool> {
    let written = write(&mut |bytes| {
        let end = rest.start + bytes.len();
        if end > rest.end || *store.read(rest.start..end)? != *bytes {
            return Err(io::ErrorKind::InvalidData.into());
        }
        rest.start = end;
        Ok(())
    });
    match written {
        Ok(()) => Ok(rest.is_empty()),
        // A frame that cannot be decoded has the same kind of error.
        Err(error) if error.kind() == io::ErrorKind::InvalidData => Ok(false),
        Err(error) => Err(error),
    }
}

/// Whether the released frames are uncompressed, and differ from those of the source only in blank
/// samples.
fn is_only_blanked(
    (old, old_pixels): &(Frames, PixelData<'_>),
    (new, new_pixels): &(Frames, PixelData<'_>),
) -> bool {
    let shape = old.shape;
    let has_same_form = new.is_native()
        && new.shape == shape
        && new_pixels.value.len() == shape.size().next_multiple_of(2);
    has_same_form
        && (0..shape.frames).all(|number| {
            let (Ok(before), Ok(after)) =
                (old.read(old_pixels.store, number), new.read(new_pixels.store, number))
            else {
                return false;
            };
            let mut blank = before.to_vec();
            shape.cover(&mut blank, &[(0..shape.columns, 0..shape.rows)]);
            let allowed = before.chunks(shape.width).zip(blank.chunks(shape.width));
            (after.chunks(shape.width).zip(allowed))
                .all(|(sample, (before, blank))| sample == before || sample == blank)
        })
}
