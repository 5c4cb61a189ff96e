//! Which glyphs of a page a reader sees.
//!
//! Nothing is rendered. The middle of each glyph is compared with the areas that are painted before
//! and after it. The text that recognition (OCR) lays over or under a scan is invisible too, but
//! stands for what the scan shows. So it stays, unless that part of the scan is covered.

use super::content::Matrix;
use super::layout::{Layout, MAX_FRAGMENTS, TOO_MANY};
use super::shape::{Bounds, Point, Shape, transform};
use crate::colour::Colour;
use crate::error::{Budget, DocumentError};

/// The marks of one page, in the order of drawing.
#[derive(Default)]
pub(super) struct Canvas {
    glyphs: Vec<Glyph>,
    patches: Vec<Patch>,
}

pub(super) struct Glyph {
    pub(super) text: String,
    /// It maps the em square to the page.
    pub(super) place: Matrix,
    pub(super) width: f64,
    pub(super) ink: Ink,
    /// `None` if its layer is switched off.
    pub(super) clip: Option<Bounds>,
    /// The number of patches that lie below it.
    pub(super) depth: usize,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Ink {
    Plain(Colour),
    Unknown,
    Clear,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Surface {
    /// It hides what lies below. Its colour may be unknown.
    Solid(Option<Colour>),
    /// What lies below may show through.
    Translucent,
    Image {
        is_opaque: bool,
    },
}

struct Patch {
    shape: Shape,
    bounds: Bounds,
    surface: Surface,
}

impl Canvas {
    pub(super) fn depth(&self) -> usize {
        self.patches.len()
    }

    pub(super) fn write(&mut self, glyph: Glyph) -> Result<(), DocumentError> {
        // Simulated bold type has each glyph several times.
        if self.glyphs.len() == 4 * MAX_FRAGMENTS {
            return Err(TOO_MANY);
        }
        self.glyphs.push(glyph);
        Ok(())
    }

    pub(super) fn paint(
        &mut self,
        shape: Shape,
        surface: Surface,
        clip: Bounds,
    ) -> Result<(), DocumentError> {
        let bounds = shape.bounds().within(clip);
        let (width, height) = bounds.size();
        if self.patches.len() == MAX_PATCHES {
            return Err(DocumentError::TooMany(MAX_PATCHES, "painted areas on a page"));
        }
        // A rule or an underline covers no text.
        if width.min(height) >= MIN_PATCH {
            self.patches.push(Patch { shape, bounds, surface });
        }
        Ok(())
    }

    /// Lays out the glyphs that are seen within `page`, or all if `reads_hidden`. Returns the
    /// number of unseen passages.
    pub(super) fn reveal(
        self,
        page: Bounds,
        reads_hidden: bool,
        layout: &mut Layout,
        budget: &mut Budget,
    ) -> Result<usize, DocumentError> {
        budget.spend(self.glyphs.len() * self.patches.len() / COMPARISONS_PER_BYTE)?;

        // A typed page may lie on a picture of the letterhead. That does not make it a scan.
        let clear = self.glyphs.iter().filter(|glyph| glyph.ink == Ink::Clear).count();
        let has_text_layer = self.glyphs.len() - clear <= clear.max(super::MAX_STAMP);
        // Some fonts have a scale of their own, and then all sizes are tiny.
        let has_true_sizes = self.glyphs.iter().any(|glyph| glyph.size() >= 4.0 * MIN_SIZE);

        let mut passages = 0;
        let mut was_hidden = false;
        for glyph in &self.glyphs {
            let is_on_page =
                glyph.clip.is_some_and(|clip| clip.within(page).contains(glyph.at(0.3)));
            let is_seen = is_on_page
                && (glyph.size() >= MIN_SIZE || !has_true_sizes)
                && self.shows(glyph, page, has_text_layer, budget)?;
            if is_seen || reads_hidden {
                layout.add(&glyph.text, glyph.place, glyph.width)?;
            }
            if !glyph.text.trim().is_empty() {
                passages += usize::from(!is_seen && !was_hidden);
                was_hidden = !is_seen;
            }
        }
        Ok(passages)
    }

    fn shows(
        &self,
        glyph: &Glyph,
        page: Bounds,
        has_text_layer: bool,
        budget: &mut Budget,
    ) -> Result<bool, DocumentError> {
        // A mere line through a glyph does not reach both points.
        let points = [glyph.at(0.2), glyph.at(0.45)];
        let mut backdrop = Some(Colour::WHITE);
        let mut is_covered = false;
        let mut is_in_picture = false;
        for (depth, patch) in self.patches.iter().enumerate() {
            if !points.iter().any(|point| patch.bounds.contains(*point)) {
                continue;
            }
            budget.spend(patch.shape.points() / COMPARISONS_PER_BYTE)?;
            let is_inside = |point: &&Point| patch.contains(**point);
            let reached = points.iter().filter(is_inside).count();
            let is_above = depth >= glyph.depth;
            match patch.surface {
                _ if reached == 0 => {}
                Surface::Image { is_opaque } => {
                    // A small image on a scan is a cover, even below the recognised text.
                    let is_cover = is_opaque && !patch.is_scan(page) && reached == points.len();
                    let is_clear = glyph.ink == Ink::Clear;
                    is_covered |= is_cover && if is_clear { is_in_picture } else { is_above };
                    is_in_picture = true;
                    backdrop = None;
                }
                Surface::Solid(_) if reached < points.len() => {}
                Surface::Solid(_) if is_above => is_covered = true,
                Surface::Solid(colour) => (backdrop, is_in_picture) = (colour, false),
                Surface::Translucent if is_above => {}
                Surface::Translucent => {
                    backdrop = backdrop.filter(|colour| !colour.blends_with(Colour::WHITE))
                }
            }
        }
        Ok(!is_covered
            && match glyph.ink {
                Ink::Plain(ink) => !backdrop.is_some_and(|paper| ink.blends_with(paper)),
                Ink::Unknown => true,
                Ink::Clear => is_in_picture && has_text_layer,
            })
    }
}

impl Glyph {
    /// The point in its middle at this share of its height.
    fn at(&self, height: f64) -> Point {
        transform((self.width / 2.0, height), self.place)
    }

    fn size(&self) -> f64 {
        let [_, _, c, d, ..] = self.place;
        (c * c + d * d).sqrt()
    }
}

impl Patch {
    fn contains(&self, point: Point) -> bool {
        self.bounds.contains(point) && self.shape.contains(point)
    }

    /// Whether an image is large enough for a scanned page, or for one of its strips.
    fn is_scan(&self, page: Bounds) -> bool {
        let (width, height) = self.bounds.size();
        let (page_width, page_height) = page.size();
        width * height > page_width * page_height / 2.0 || width > 0.95 * page_width
    }
}

/// In points. Anything narrower is a line, and any smaller glyph a dot.
const MIN_PATCH: f64 = 2.5;
const MIN_SIZE: f64 = 1.5;
const MAX_PATCHES: usize = 200_000;
const COMPARISONS_PER_BYTE: usize = 64;
