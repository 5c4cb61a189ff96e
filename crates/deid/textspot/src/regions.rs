//! Groups cells into regions, and weighs the evidence that each region is text.

use crate::grid::{Grid, positions, widen};
use crate::{Area, CELL};

/// Neighbouring cells that may be text.
pub(crate) struct Region {
    /// Column and row of each cell, row by row.
    cells: Vec<(usize, usize)>,
    /// The cells that are evidence.
    core: Vec<(usize, usize)>,
    /// The factor by which the image was reduced.
    pub scale: usize,
    /// The sum of the scores, as far as they exceed [`CONFIDENT`].
    pub evidence: f32,
}

/// The regions that have any evidence.
pub(crate) fn group(scores: &Grid<f32>, scale: usize) -> Vec<Region> {
    let mut seen = Grid::filled(scores.width, scores.height, false);
    let mut claim = |at| scores[at] > PLAUSIBLE && !std::mem::replace(&mut seen[at], true);
    let mut regions = Vec::new();
    for seed in positions(0..scores.width, 0..scores.height) {
        if scores[seed] <= CONFIDENT || !claim(seed) {
            continue;
        }
        let (mut cells, mut open) = (Vec::new(), vec![seed]);
        while let Some(cell) = open.pop() {
            cells.push(cell);
            open.extend(scores.around(cell, (WORD_GAP, 1)).filter(|at| claim(*at)));
        }
        cells.sort_unstable_by_key(|(x, y)| (*y, *x));
        let core: Vec<_> = cells.iter().copied().filter(|at| scores[*at] > CONFIDENT).collect();
        let evidence = core.iter().map(|at| scores[*at] - CONFIDENT).sum();
        regions.push(Region { cells, core, scale, evidence });
    }
    regions
}

impl Region {
    /// Rectangles that cover the region in an image of this size.
    pub fn areas(&self, width: usize, height: usize) -> impl Iterator<Item = Area> {
        let side = CELL * self.scale;
        self.cells.chunk_by(|a, b| a.1 == b.1 && b.0 - a.0 <= 2 * WORD_GAP).map(move |run| {
            let ((left, top), (right, _)) = (run[0], run[run.len() - 1]);
            (
                widen(left * side..(right + 1) * side, side * 2, width),
                widen(top * side..(top + 1) * side, side / 2, height),
            )
        })
    }

    /// Whether the centre of every cell with evidence is in one of the areas.
    pub fn lies_in(&self, areas: &[Area]) -> bool {
        let centre = |cell: usize| (cell * CELL + CELL / 2) * self.scale;
        self.core.iter().map(|(x, y)| (centre(*x), centre(*y))).all(|(x, y)| {
            areas.iter().any(|(columns, rows)| columns.contains(&x) && rows.contains(&y))
        })
    }
}

/// The score above which a cell is evidence of text.
const CONFIDENT: f32 = 2.0;
/// The score above which a cell joins a region.
const PLAUSIBLE: f32 = -2.0;
/// The horizontal distance in cells that still joins two words.
const WORD_GAP: usize = 3;
