//! Locates burnt-in text in medical images, without reading it.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! An image is divided into cells of 8 by 8 pixels. A small convolutional network scores each cell
//! that contains an edge, and neighbouring cells add up their scores. This is repeated at half the
//! size, and so on, for larger type. Scores depend on local contrast alone, so bit depth, sign and
//! polarity do not matter. Every processor computes the same result.
//!
//! `model/README.md` describes the training.

mod grid;
mod network;
mod plane;
mod regions;

use std::ops::Range;

pub use plane::{Plane, STROKE_SAMPLING};
use regions::Region;

/// A rectangle of pixels: its columns and its rows.
pub type Area = (Range<usize>, Range<usize>);

/// The areas that contain text, with a margin. They may overlap.
pub fn find_text(plane: &Plane) -> Vec<Area> {
    confirmed_areas(plane, &candidates(plane))
}

/// Like [`find_text`], for the unaltered samples of a CT, MR or PET slice.
///
/// At a low resolution, a phantom or the tiles of a mosaic resemble glyphs. Their samples are
/// noisy, whereas drawn strokes are solid unless they are thin.
pub fn find_text_in_slice(plane: &Plane) -> Vec<Area> {
    let is_small = plane.width().max(plane.height()) < SMALL_MATRIX;
    let mut regions = candidates(plane);
    regions.retain(|region| {
        let is_doubtful = region.scale >= 4 || is_small && region.evidence < 2.0 * CONCLUSIVE;
        let areas = region.areas(plane.width(), plane.height());
        !is_doubtful || areas.map(|area| plane.solid_strokes(area)).sum::<usize>() > region.scale
    });
    confirmed_areas(plane, &regions)
}

fn confirmed_areas(plane: &Plane, regions: &[Region]) -> Vec<Area> {
    if regions.iter().all(|region| region.evidence < CONCLUSIVE) {
        return Vec::new();
    }
    let mut areas = Vec::new();
    for region in regions.iter().filter(|region| region.evidence >= SUPPORTING) {
        // Text is often found again at the next scale, whose margins are twice as wide.
        if region.scale == 1 || region.evidence >= CONCLUSIVE && !region.lies_in(&areas) {
            areas.extend(region.areas(plane.width(), plane.height()));
        }
    }
    areas
}

/// The regions of all scales, the finest first.
fn candidates(plane: &Plane) -> Vec<Region> {
    let edge = plane.least_edge();
    let search = |plane: &Plane, scale| regions::group(&network::score(plane, edge), scale);
    let mut found = search(plane, 1);
    let smaller = std::iter::successors(plane.halved(), Plane::halved);
    for (scale, plane) in [2, 4, 8].into_iter().zip(smaller) {
        found.extend(search(&plane, scale));
    }
    found
}

/// The side of a cell in pixels.
const CELL: usize = 8;
/// Functional and diffusion scans often have fewer rows and columns than this.
const SMALL_MATRIX: usize = 128;
/// The evidence with which one region shows that an image has text.
const CONCLUSIVE: f32 = 9.0;
/// The evidence that further small text in such an image needs.
const SUPPORTING: f32 = 2.0;
