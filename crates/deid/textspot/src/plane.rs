//! Grey images, and the statistics that are computed from their pixels.

use fearless_simd::{Level, dispatch};

use crate::grid::Grid;
use crate::{Area, CELL};

/// [`Plane::has_sharp_strokes`] needs only one row in this many.
pub const STROKE_SAMPLING: usize = 4;

/// A grey image.
pub struct Plane(pub(crate) Grid<u16>);

/// The contrast within a cell.
#[derive(Clone, Copy)]
pub(crate) struct Contrast {
    pub low: u16,
    pub high: u16,
    /// The largest difference between adjacent pixels.
    pub edge: u16,
}

impl Plane {
    /// An image from its samples, row by row. An incomplete last row is ignored.
    pub fn new(width: usize, mut samples: Vec<u16>) -> Plane {
        let height = samples.len().checked_div(width).unwrap_or(0);
        samples.truncate(width * height);
        Plane(Grid { width, height, values: samples })
    }

    /// The number of columns.
    pub fn width(&self) -> usize {
        self.0.width
    }

    /// The number of rows.
    pub fn height(&self) -> usize {
        self.0.height
    }

    /// The samples, row by row.
    pub fn samples(&self) -> &[u16] {
        &self.0.values
    }

    /// The lowest and the highest sample.
    pub fn bounds(&self) -> (u16, u16) {
        dispatch!(Level::new(), _ => bounds(self.samples()))
    }

    /// The image at half its size; `None` if that could not hold a line of text.
    pub fn halved(&self) -> Option<Plane> {
        let (width, height) = (self.width() / 2, self.height() / 2);
        if width.min(height) < 3 * CELL {
            return None;
        }
        let mut samples = Vec::with_capacity(width * height);
        for y in 0..height {
            let [upper, lower] = [2 * y, 2 * y + 1].map(|y| self.0.row(y).as_chunks::<2>().0);
            let means = upper.iter().zip(lower);
            samples.extend(means.map(|([a, b], [c, d])| a.midpoint(*b).midpoint(c.midpoint(*d))));
        }
        Some(Plane::new(width, samples))
    }

    /// Whether a row has a cluster of sharp, strong edges. Drawn text does, whereas tomographic
    /// reconstruction blurs edges. This test costs a small fraction of a search.
    pub fn has_sharp_strokes(&self) -> bool {
        let (low, high) = self.bounds();
        let sharp = ((high - low) / 32).clamp(1, 256);
        dispatch!(Level::new(), _ => has_kinks(self.samples(), sharp))
    }

    /// The number of horizontal runs of equal samples that have an edge at both ends.
    pub(crate) fn solid_strokes(&self, (columns, rows): Area) -> usize {
        let edge = self.least_edge();
        let in_row = |y: usize| {
            let runs: Vec<_> = self.0.row(y)[columns.clone()].chunk_by(u16::eq).collect();
            let is_stroke = |runs: &&[&[u16]]| {
                runs[1].len() >= 3
                    && [0, 2].iter().all(|at| runs[*at][0].abs_diff(runs[1][0]) >= edge)
            };
            runs.windows(3).filter(is_stroke).count()
        };
        rows.map(in_row).sum()
    }

    /// The weakest edge that is examined. It is capped so that outliers cannot hide text.
    pub(crate) fn least_edge(&self) -> u16 {
        let (low, high) = self.bounds();
        ((high - low) / 20).clamp(1, 256)
    }

    #[inline(always)]
    pub(crate) fn contrasts(&self) -> Grid<Contrast> {
        let (width, height) = (self.width(), self.height());
        let mut values = Vec::new();
        for top in (0..height).step_by(CELL) {
            let [mut low, mut high, mut edge] = [u16::MAX, 0, 0].map(|start| vec![start; width]);
            for y in top..height.min(top + CELL) {
                let (row, above) = (self.0.row(y), self.0.row(y.saturating_sub(1)));
                for ((low, high), sample) in low.iter_mut().zip(&mut high).zip(row) {
                    (*low, *high) = ((*low).min(*sample), (*high).max(*sample));
                }
                for neighbours in [above, &row[1..]] {
                    for ((edge, a), b) in edge.iter_mut().zip(row).zip(neighbours) {
                        *edge = (*edge).max(a.abs_diff(*b));
                    }
                }
            }
            let cells = low.chunks(CELL).zip(high.chunks(CELL)).zip(edge.chunks(CELL));
            values.extend(cells.map(|((low, high), edge)| Contrast {
                low: bounds(low).0,
                high: bounds(high).1,
                edge: bounds(edge).1,
            }));
        }
        Grid { width: width.div_ceil(CELL), height: height.div_ceil(CELL), values }
    }
}

/// Rounds up, which is one SIMD instruction.
#[inline(always)]
fn mean(a: u16, b: u16) -> u16 {
    ((u32::from(a) + u32::from(b) + 1) >> 1) as u16
}

#[inline(always)]
fn bounds(samples: &[u16]) -> (u16, u16) {
    let (mut low, mut high) = (u16::MAX, 0);
    for sample in samples {
        (low, high) = (low.min(*sample), high.max(*sample));
    }
    (low.min(high), high)
}

/// Whether many samples within a short stretch have a sixth difference of 32 times `sharp`.
/// That difference responds only to detail at the scale of a pixel.
#[inline(always)]
fn has_kinks(samples: &[u16], sharp: u16) -> bool {
    const STRETCH: usize = 32;
    const MANY: u16 = 11;
    let (mut rest, mut before) = (samples, 0);
    while let Some(window) = rest.first_chunk::<{ STRETCH + 6 }>() {
        let mut count = 0u16;
        for at in 0..STRETCH {
            let pair = |distance: usize| mean(window[at + 3 - distance], window[at + 3 + distance]);
            let (centre, first, second, third) = (window[at + 3], pair(1), pair(2), pair(3));
            // Nested means give the binomial weights 20, 6 and 15, 1 without leaving 16 bits.
            let even = mean(centre, mean(second, mean(centre, second)));
            let odd = mean(first, mean(first, mean(first, mean(first, third))));
            count = count.wrapping_add(u16::from(even.abs_diff(odd) >= sharp));
        }
        if before + count >= MANY {
            // The outlines of a masked image are sharp too, but few: two strokes have four edges.
            let at = samples.len() - rest.len();
            let pairs = samples[at.saturating_sub(STRETCH)..at + window.len()].windows(2);
            let strong = 3 * sharp;
            if pairs.filter(|pair| pair[0].abs_diff(pair[1]) >= strong).count() >= 4 {
                return true;
            }
        }
        (rest, before) = (&rest[STRETCH..], count);
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_sharp_outlines_are_not_strokes_but_four_edges_are() {
        let row = |edges: &[usize]| {
            let level = |x| (edges.partition_point(|edge| *edge <= x) % 2) as u16 * 1000;
            Plane::new(256, (0..256).map(level).collect())
        };
        assert!(!row(&[100, 120]).has_sharp_strokes());
        assert!(row(&[100, 102, 110, 112]).has_sharp_strokes());
    }

    #[test]
    fn drawn_strokes_are_solid_and_measured_ones_are_not() {
        let strokes = |row: [u16; 9]| Plane::new(9, row.into()).solid_strokes((0..9, 0..1));
        assert_eq!(strokes([0, 0, 0, 900, 900, 900, 3, 1, 2]), 1);
        assert_eq!(strokes([700, 690, 310, 0, 0, 0, 705, 698, 702]), 1);
        assert_eq!(strokes([0, 0, 0, 900, 897, 904, 0, 0, 0]), 0);
    }
}
