//! Finds out whether a group of patients is nearly a sum and difference of several earlier ones.
//! That is how a tracker works (Denning, Denning and Schwartz, ACM Trans Database Syst 4, 1979):
//! no two of its questions are alike, but together they leave one person.
//!
//! Sketches add up by exclusive or, so that of a sum or difference of groups is the sum of theirs.
//! Fewer than 16 persons leave one of 16 blocks of buckets empty. So for each block the earlier
//! sketches are combined to match the new one in that block, by Gauss's elimination. What remains
//! in the other blocks are the persons who are left over.
//!
//! This is a heuristic. It misses a combination whose groups are so small that they cannot be told
//! apart within any such block.

use crate::sketch::{BUCKETS, Sketch};

/// The number of blocks, and the buckets of one.
const BLOCKS: usize = 16;
const BLOCK: usize = BUCKETS / BLOCKS;

/// The most earlier groups that are combined: half of the bits of a block, so that nothing matches
/// by chance.
pub(crate) const MOST: usize = 512;

/// All sums of some sketches.
pub(crate) struct Span([Vec<Row>; BLOCKS]);

/// A sum of sketches, with a bit that no later row of its block has.
struct Row {
    sketch: Sketch,
    bucket: usize,
    bit: u64,
    /// The marks of all sketches that went into it.
    marks: u8,
}

impl Span {
    /// The span of sketches, each with some marks.
    pub(crate) fn new<'a>(sketches: impl Iterator<Item = (&'a Sketch, u8)>) -> Span {
        let mut blocks: [Vec<Row>; BLOCKS] = Default::default();
        for (sketch, own) in sketches {
            for (block, rows) in blocks.iter_mut().enumerate() {
                let (sketch, marks) = reduce(rows, sketch);
                if let Some(bucket) = first_in(block, &sketch) {
                    let bit = 1 << sketch.0[bucket].trailing_zeros();
                    rows.push(Row { sketch, bucket, bit, marks: own | marks.unwrap_or(0) });
                }
            }
        }
        Span(blocks)
    }

    /// The fewest persons by which a group was found to differ from a sum, and the marks of that
    /// sum.
    pub(crate) fn nearest(&self, sketch: &Sketch) -> Option<(u64, u8)> {
        let of_block = |(block, rows): (usize, &Vec<Row>)| {
            let (rest, marks) = reduce(rows, sketch);
            let persons = rest.0.iter().filter(|bucket| **bucket != 0).count() as u64;
            marks.filter(|_| first_in(block, &rest).is_none()).map(|marks| (persons, marks))
        };
        self.0.iter().enumerate().filter_map(of_block).min()
    }
}

/// The remainder of a sketch without the rows, and the marks of those that were taken, if any.
fn reduce(rows: &[Row], sketch: &Sketch) -> (Sketch, Option<u8>) {
    let (mut rest, mut marks) = (sketch.clone(), None);
    for row in rows {
        if rest.0[row.bucket] & row.bit != 0 {
            rest.0.iter_mut().zip(row.sketch.0.iter()).for_each(|(rest, row)| *rest ^= row);
            marks = Some(marks.unwrap_or(0) | row.marks);
        }
    }
    (rest, marks)
}

fn first_in(block: usize, sketch: &Sketch) -> Option<usize> {
    (block * BLOCK..(block + 1) * BLOCK).find(|bucket| sketch.0[*bucket] != 0)
}
