//! The convolutional network. It is evaluated only where a cell with an edge depends on it.
//!
//! INVARIANT: products are added in a fixed order and never fused, so the scores do not depend on
//! the instruction set.

use std::sync::LazyLock;

use fearless_simd::prelude::*;
use fearless_simd::{Level, dispatch, f32x16};

use crate::grid::{Grid, positions, widen};
use crate::plane::{Contrast, Plane};
use crate::{Area, CELL};

/// The log-odds that each cell is part of a line of text; minus infinity for cells without an edge
/// of the strength `edge`.
pub(crate) fn score(plane: &Plane, edge: u16) -> Grid<f32> {
    score_in_tiles(Level::new(), plane, edge, TILE)
}

fn score_in_tiles(level: Level, plane: &Plane, edge: u16, side: usize) -> Grid<f32> {
    let cells = dispatch!(level, _ => plane.contrasts());
    let (width, height) = (cells.width, cells.height);
    let mut scores = Grid::filled(width, height, f32::NEG_INFINITY);
    let (mut values, mut next) = (Vec::new(), Vec::new());
    for (x, y) in positions(0..width.div_ceil(side), 0..height.div_ceil(side)) {
        let columns = x * side..width.min((x + 1) * side);
        let rows = y * side..height.min((y + 1) * side);
        let tile = (widen(columns.clone(), REACH, width), widen(rows.clone(), REACH, height));
        let wanted: Vec<_> =
            positions(columns, rows).filter(|at| cells[*at].edge >= edge).collect();
        if wanted.is_empty() {
            continue;
        }
        // The positions that each layer needs are traced back from the last one.
        let mut needed = Positions {
            width: tile.0.len(),
            height: tile.1.len(),
            list: wanted.iter().map(|(x, y)| (x - tile.0.start, y - tile.1.start)).collect(),
        };
        let mut taps = Vec::new();
        for layer in MODEL.layers.iter().rev() {
            taps.push(layer.trace(&mut needed));
        }
        features(plane, &cells, &tile, &needed.list, &mut values);
        for (layer, taps) in MODEL.layers.iter().zip(taps.iter().rev()) {
            dispatch!(level, simd => layer.apply(simd, taps, &values, &mut next));
            std::mem::swap(&mut values, &mut next);
        }
        for (at, channels) in wanted.into_iter().zip(&values[1..]) {
            let products = channels.iter().zip(&MODEL.head).map(|(value, weight)| value * weight);
            let prior = if cells[at].edge / 3 < edge { FAINT } else { 0.0 };
            scores[at] = products.sum::<f32>() + MODEL.head[LANES] + prior;
        }
    }
    scores
}

/// Sixteen channels of one position. A layer's values are a list of positions, each with one or two
/// blocks. Position 0 is all zeros, and stands for everything outside the image.
type Block = [f32; LANES];

/// Some positions of a layer, within a tile.
struct Positions {
    width: usize,
    height: usize,
    list: Vec<(usize, usize)>,
}

/// The network's input: a window of 4 by 4 pixels at every second pixel, scaled to the range of the
/// nine cells around it.
fn features(
    plane: &Plane,
    cells: &Grid<Contrast>,
    (columns, rows): &Area,
    wanted: &[(usize, usize)],
    out: &mut Vec<Block>,
) {
    let mut scales = Grid::filled(columns.len(), rows.len(), None);
    let (last_x, last_y) = (plane.width() - 1, plane.height() - 1);
    out.clear();
    out.push([0.0; LANES]);
    for (column, row) in wanted {
        let (x, y) = (columns.start * CELL + 2 * column, rows.start * CELL + 2 * row);
        let (middle, gain) =
            *scales[(2 * column / CELL, 2 * row / CELL)].get_or_insert_with(|| {
                let near = cells.around((x / CELL, y / CELL), (1, 1)).map(|at| cells[at]);
                let (low, high) = near.fold((u16::MAX, 0), |(low, high), cell| {
                    (low.min(cell.low), high.max(cell.high))
                });
                ((f32::from(low) + f32::from(high)) / 2.0, 2.0 / f32::from((high - low).max(1)))
            });
        let mut window = [0.0; LANES];
        for (down, line) in window.as_chunks_mut::<4>().0.iter_mut().enumerate() {
            let row = plane.0.row((y + down).saturating_sub(1).min(last_y));
            let inside = row.get(x.wrapping_sub(1)..).and_then(|rest| rest.first_chunk().copied());
            let repeated = || std::array::from_fn(|at| row[(x + at).saturating_sub(1).min(last_x)]);
            *line = inside.unwrap_or_else(repeated).map(|grey| (f32::from(grey) - middle) * gain);
        }
        out.push(window);
    }
}

/// A convolution, followed by a rectifier.
struct Layer {
    kernel: usize,
    stride: usize,
    padding: usize,
    /// The number of blocks at each position of the input.
    inputs: usize,
    /// For each block of the output, the weights of every input, and then the biases.
    filters: Vec<Vec<Block>>,
}

impl Layer {
    /// Replaces positions of the output with those of the input that they depend on. Returns the
    /// number of the input position under each tap of the kernel, output by output.
    fn trace(&self, needed: &mut Positions) -> Vec<u32> {
        if self.kernel == 1 {
            return (1..=needed.list.len() as u32).collect();
        }
        let (width, height) = (needed.width * self.stride, needed.height * self.stride);
        let (mut numbers, mut list) = (Grid::filled(width, height, 0), Vec::new());
        let mut taps = Vec::with_capacity(needed.list.len() * self.kernel.pow(2));
        let under = |at: usize| {
            (0..self.kernel).map(move |tap| (at * self.stride + tap).wrapping_sub(self.padding))
        };
        for (column, row) in &needed.list {
            for y in under(*row) {
                for x in under(*column) {
                    let is_inside = x < width && y < height;
                    if is_inside && numbers[(x, y)] == 0 {
                        list.push((x, y));
                        numbers[(x, y)] = list.len() as u32;
                    }
                    taps.push(if is_inside { numbers[(x, y)] } else { 0 });
                }
            }
        }
        *needed = Positions { width, height, list };
        taps
    }

    #[inline(always)]
    fn apply<S: Simd>(&self, simd: S, taps: &[u32], input: &[Block], out: &mut Vec<Block>) {
        /// Positions that are computed together, to hide the latency of additions.
        const GROUP: usize = 4;
        let (size, outputs) = (self.kernel.pow(2), self.filters.len());
        out.resize((1 + (taps.len() / size).next_multiple_of(GROUP)) * outputs, [0.0; LANES]);
        let (outside, out) = out.split_at_mut(outputs);
        outside.fill([0.0; LANES]);
        for (taps, out) in taps.chunks(size * GROUP).zip(out.chunks_mut(outputs * GROUP)) {
            for (output, filter) in self.filters.iter().enumerate() {
                let (weights, biases) = filter.as_chunks::<LANES>();
                let mut sums = [f32x16::from_slice(simd, &biases[0]); GROUP];
                for (tap, weights) in weights.chunks(self.inputs).enumerate() {
                    for (block, weights) in weights.iter().enumerate() {
                        let mut values = [&input[0]; GROUP];
                        for (member, values) in values.iter_mut().enumerate() {
                            let position = taps.get(member * size + tap).copied().unwrap_or(0);
                            *values = &input[position as usize * self.inputs + block];
                        }
                        for (channel, weights) in weights.iter().enumerate() {
                            let weights = f32x16::from_slice(simd, weights);
                            for (sum, values) in sums.iter_mut().zip(&values) {
                                *sum += weights * values[channel];
                            }
                        }
                    }
                }
                for (member, sum) in sums.iter().enumerate() {
                    out[member * outputs + output] = sum.max(0.0).into();
                }
            }
        }
    }
}

struct Model {
    layers: [Layer; 5],
    /// The weights of the last layer's channels in the score, and its bias.
    head: Vec<f32>,
}

static MODEL: LazyLock<Model> = LazyLock::new(|| {
    let bytes = include_bytes!("../model/weights.bin").as_chunks().0;
    let mut numbers = bytes.iter().copied().map(f32::from_le_bytes);
    let layers = LAYERS.map(|[kernel, stride, padding, inputs, outputs]| {
        let count = (kernel * kernel * inputs + 1) * outputs;
        let matrix: Vec<f32> = numbers.by_ref().take(count).collect();
        let (blocks, outputs) = (matrix.as_chunks().0, outputs / LANES);
        let filter = |output| blocks.iter().skip(output).step_by(outputs).copied().collect();
        let filters = (0..outputs).map(filter).collect();
        Layer { kernel, stride, padding, inputs: inputs / LANES, filters }
    });
    Model { layers, head: numbers.collect() }
});

/// Kernel, stride, leading padding, inputs and outputs, as in `model/train.py`.
const LAYERS: [[usize; 5]; 5] =
    [[1, 1, 0, 16, 16], [3, 2, 1, 16, 32], [3, 2, 0, 32, 32], [3, 1, 1, 32, 32], [3, 1, 1, 32, 16]];
const LANES: usize = 16;
/// Added to the score of a faint cell. The network sees only local contrast, but text is drawn to
/// stand out in the whole image.
const FAINT: f32 = -1.5;
/// The side of the tiles that are scored at once, in cells. It bounds the memory.
const TILE: usize = 32;
/// The distance in cells up to which the input affects a score.
const REACH: usize = 3;

#[cfg(test)]
mod tests {
    use super::*;

    fn texture(width: usize, height: usize) -> Plane {
        Plane::new(width, (0..width * height).map(|at| (at * at % 251) as u16).collect())
    }

    #[test]
    fn scores_depend_on_neither_tiling_nor_instruction_set() {
        let plane = texture(101, 77);
        let whole = score(&plane, 1).values;
        assert!(whole.iter().all(|score| score.is_finite()));
        assert_eq!(score_in_tiles(Level::baseline(), &plane, 1, 2).values, whole);
    }

    #[test]
    fn tiny_images_have_no_text() {
        for (width, height) in positions(0..10, 0..10) {
            assert_eq!(crate::find_text(&texture(width, height)), []);
        }
    }
}
