//! Detects tracker attacks (Denning, Denning and Schwartz, ACM Trans Database Syst 4, 1979):
//! dissimilar queries whose sums and differences isolate one person.
//!
//! Sketches add up by exclusive or, so that of a sum or difference of groups is the sum of theirs.
//! Gaussian elimination reduces the new sketch by the others. The remainder is the few persons who
//! are left over, unless one of them is in a bucket with a pivot. So the elimination is repeated
//! with the pivots packed into different buckets.
//!
//! This is a heuristic: every remainder is a real combination, but the smallest may be missed.

use medveil_anonymity::sketch::{BUCKETS, Sketch};

/// The number of eliminations.
const PASSES: usize = 16;

/// The most earlier groups that are combined. As many groups of a new answer can be added.
pub(crate) const MOST: usize = 512;

/// The most rows for which a [`Diagonal`] is searched. Its cost grows with their square.
const MOST_DIAGONAL: usize = 128;

/// All sums of some sketches.
#[derive(Clone, Default)]
pub(crate) struct Span([Vec<Row>; PASSES]);

/// A [`Span`] in which each pivot is in one row only, for a more thorough search.
#[derive(Default)]
pub(crate) struct Diagonal([Vec<Row>; PASSES]);

/// Like a [`Span`], but it finds only exact sums, for which one elimination is enough.
#[derive(Clone, Default)]
pub(crate) struct Basis(Vec<Row>);

/// The groups that went into a sum.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Origin {
    /// The union of their marks.
    pub(crate) marks: u8,
    /// The exclusive or of their identifiers.
    pub(crate) id: u64,
}

/// A sum of sketches, with a bit that no later row of its pass has.
#[derive(Clone)]
struct Row {
    sketch: Sketch,
    bucket: usize,
    bit: u64,
    persons: u64,
    origin: Origin,
}

impl Span {
    pub(crate) fn insert(&mut self, sketch: &Sketch, origin: Origin) {
        for (pass, rows) in self.0.iter_mut().enumerate() {
            // A sketch that is in the span reduces to nothing in every pass.
            if !extend(rows, pass, sketch, origin) {
                return;
            }
        }
    }

    pub(crate) fn basis(&self) -> Basis {
        Basis(self.0[0].clone())
    }

    /// Whether some sum was found to have fewer than `fewest` persons, but not none.
    pub(crate) fn has_small(&self, fewest: u64) -> bool {
        self.0.iter().flatten().any(|row| row.persons < fewest)
    }

    /// The smallest remainder that was found, as measured by `size`, and the sum that leaves it.
    pub(crate) fn nearest(&self, sketch: &Sketch, size: fn(&Sketch) -> u64) -> (u64, Origin) {
        let mut nearest = (u64::MAX, Origin::default());
        for rows in &self.0 {
            let (rest, origin) = reduce(rows, sketch, Origin::default());
            nearest = nearest.min((size(&rest), origin));
            if nearest.0 == 0 {
                break;
            }
        }
        nearest
    }
}

impl Diagonal {
    /// A remainder of fewer than `fewest` persons, one of whom is at a pivot, and the marks of the
    /// groups that leave it. In a small cohort, most persons are at one. `span` may only have grown
    /// since the last call.
    pub(crate) fn small_remainder(
        &mut self,
        span: &Span,
        sketch: &Sketch,
        fewest: u64,
    ) -> Option<(u64, u8)> {
        if span.0[0].len() > MOST_DIAGONAL {
            return None;
        }
        for (rows, all) in self.0.iter_mut().zip(&span.0) {
            for new in &all[rows.len()..] {
                for row in rows.iter_mut().filter(|row| row.sketch.0[new.bucket] & new.bit != 0) {
                    row.sketch.toggle(&new.sketch);
                    row.origin.marks |= new.origin.marks;
                }
                rows.push(new.clone());
            }

            let (rest, origin) = reduce(all, sketch, Origin::default());
            for row in rows.iter().filter(|row| row.sketch.is_within(&rest, fewest)) {
                let mut left = rest.clone();
                left.toggle(&row.sketch);
                if left.persons() < fewest {
                    return Some((left.persons(), origin.marks | row.origin.marks));
                }
            }
        }
        None
    }
}

impl Basis {
    /// Adds a sketch, and returns whether it is no sum of those before.
    pub(crate) fn insert(&mut self, sketch: &Sketch) -> bool {
        extend(&mut self.0, 0, sketch, Origin::default())
    }
}

/// Adds a sketch to the rows of a pass, and returns whether it is no sum of them.
fn extend(rows: &mut Vec<Row>, pass: usize, sketch: &Sketch, origin: Origin) -> bool {
    if rows.len() >= 2 * MOST {
        return true;
    }
    let (sketch, origin) = reduce(rows, sketch, origin);
    let mut buckets = (0..BUCKETS).map(|step| (pass * BUCKETS / PASSES + step) % BUCKETS);
    let Some(bucket) = buckets.find(|bucket| sketch.0[*bucket] != 0) else { return false };
    let (bit, persons) = (1 << sketch.0[bucket].ilog2(), sketch.persons());
    rows.push(Row { sketch, bucket, bit, persons, origin });
    true
}

fn reduce(rows: &[Row], sketch: &Sketch, mut origin: Origin) -> (Sketch, Origin) {
    let mut rest = sketch.clone();
    for row in rows {
        if rest.0[row.bucket] & row.bit != 0 {
            rest.toggle(&row.sketch);
            origin.marks |= row.origin.marks;
            origin.id ^= row.origin.id;
        }
    }
    (rest, origin)
}
