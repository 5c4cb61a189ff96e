//! Noisy histograms: the only way from the data into a profile.

use std::collections::BTreeMap;
use std::num::NonZeroU16;

use chacha20::ChaCha20Rng;
use medveil_privacy::{DiscreteLaplace, Scale};
use rand_core::{Rng, SeedableRng};

use crate::cell::Cell;
use crate::{DELTA, MIN_PATIENTS};

/// The cells that many patients share, with their noisy counts.
#[derive(Default)]
pub(crate) struct Histogram {
    pub(crate) cells: Vec<(Cell, usize)>,
}

impl Histogram {
    pub(crate) fn total(&self) -> usize {
        self.cells.iter().map(|(_, count)| count).sum()
    }

    /// Draws one of the cells that pass a filter, in proportion to their counts.
    pub(crate) fn draw(&self, random: &mut Random, fits: impl Fn(&Cell) -> bool) -> Option<&Cell> {
        let cells = self.cells.iter().filter(|(cell, _)| fits(cell));
        let mut point = random.below(cells.clone().map(|(_, count)| count).sum());
        for (cell, count) in cells {
            if point < *count {
                return Some(cell);
            }
            point -= count;
        }
        None
    }
}

/// Spends a privacy budget in equal shares.
pub(crate) struct Mechanism {
    noise: DiscreteLaplace,
    random: Random,
    shares_left: usize,
    scale: f64,
    pub(crate) threshold: usize,
}

impl Mechanism {
    pub(crate) fn new(epsilon: NonZeroU16, shares: usize, random: Random) -> Self {
        let scale = Scale::new(shares as u64, epsilon.get().into()).expect("both are positive");
        let (noise, scale) =
            (DiscreteLaplace::new(scale), shares as f64 / f64::from(epsilon.get()));
        let margin = scale * (shares as f64 / DELTA).ln();
        let threshold = MIN_PATIENTS as usize + margin.ceil() as usize;
        Self { noise, random, shares_left: shares, scale, threshold }
    }

    /// A noisy number of patients.
    pub(crate) fn count(&mut self, patients: usize) -> usize {
        self.spend();
        self.add_noise(patients)
    }

    /// A histogram of at most one cell for each patient. `axes` must not depend on the data.
    pub(crate) fn histogram(
        &mut self,
        cells: impl Iterator<Item = Cell>,
        axes: Vec<Vec<Cell>>,
    ) -> Histogram {
        self.spend();
        let mut counts = BTreeMap::<Cell, usize>::new();
        for cell in cells {
            *counts.entry(cell).or_default() += 1;
        }

        let mut ranges = Vec::new();
        for axis in axes {
            let noisy = Vec::from_iter(axis.into_iter().map(|cell| {
                let count = counts.remove(&cell).unwrap_or(0);
                (cell, self.add_noise(count))
            }));
            ranges.extend(self.above_noise(&noisy));
        }

        counts.retain(|_, count| *count >= MIN_PATIENTS as usize);
        for count in counts.values_mut() {
            *count = self.add_noise(*count);
        }
        counts.retain(|_, count| *count >= self.threshold);
        Histogram { cells: counts.into_iter().chain(ranges).collect() }
    }

    /// The stretches of an axis that noise does not explain. Neighbours support each other, so a
    /// variable shows even if its patients are spread over many ranges.
    fn above_noise(&self, axis: &[(Cell, usize)]) -> Vec<(Cell, usize)> {
        let floor = ((FLOOR * self.scale).ceil() as usize).max(MIN_PATIENTS as usize);
        let stretches = axis.split(|(_, count)| *count < floor).filter(|stretch| {
            let excess: usize = stretch.iter().map(|(_, count)| count - floor).sum();
            excess as f64 >= EXCESS * self.scale
        });
        stretches.flatten().cloned().collect()
    }

    fn spend(&mut self) {
        self.shares_left = self.shares_left.checked_sub(1).expect("every count has a share");
    }

    fn add_noise(&mut self, count: usize) -> usize {
        usize::try_from(count as i128 + self.noise.sample(&mut self.random.0)).unwrap_or(0)
    }
}

/// A seeded stream of random numbers.
pub(crate) struct Random(ChaCha20Rng);

impl Random {
    pub(crate) fn new(seed: [u8; 32]) -> Self {
        Self(ChaCha20Rng::from_seed(seed))
    }

    pub(crate) fn seed(&mut self) -> [u8; 32] {
        let mut seed = [0; 32];
        self.0.fill_bytes(&mut seed);
        seed
    }

    /// A number below `end`, or 0.
    pub(crate) fn below(&mut self, end: usize) -> usize {
        (self.0.next_u64() % end.max(1) as u64) as usize
    }

    pub(crate) fn fraction(&mut self) -> f64 {
        f64::from(self.0.next_u32()) / f64::from(u32::MAX)
    }
}

/// In scales of the noise. One empty range in 100 reaches the floor, and one in 300,000 exceeds it
/// by that much.
const FLOOR: f64 = 4.0;
const EXCESS: f64 = 8.0;
