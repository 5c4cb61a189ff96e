//! Populations with known uniques and matches, generated from seeds for tests.

use std::collections::BTreeMap;

use super::{Population, Sample};
use crate::utility::fixed_random::FixedRandom;

/// The class of each person.
pub(super) struct People(Vec<u32>);

impl People {
    /// Pitman's process. A person opens a class with probability `(theta + alpha k) / (theta + i)`,
    /// or joins one with weight `size - alpha`.
    pub(super) fn pitman(
        persons: usize,
        theta: f64,
        alpha: f64,
        random: &mut FixedRandom,
    ) -> People {
        let (mut classes, mut opens) = (Vec::with_capacity(persons), Vec::with_capacity(persons));
        let mut opened = 0_u32;
        for i in 0..persons {
            if i == 0 || random.uniform() < (theta + alpha * f64::from(opened)) / (theta + i as f64)
            {
                classes.push(opened);
                opens.push(true);
                opened += 1;
                continue;
            }
            // The person who opened a class has 1 - alpha of its weight, and every other member
            // has 1.
            let like = loop {
                let at = random.below(i);
                if !opens[at] || random.uniform() >= alpha {
                    break at;
                }
            };
            classes.push(classes[like]);
            opens.push(false);
        }
        People(classes)
    }

    /// Classes whose sizes are Poisson, with a lognormal mean.
    pub(super) fn lognormal(classes: u32, mu: f64, sigma: f64, random: &mut FixedRandom) -> People {
        let mut people = Vec::new();
        for class in 0..classes {
            let mean = (mu + sigma * random.normal()).exp().min(1e5);
            let size = if mean > 50.0 {
                (mean + mean.sqrt() * random.normal()).round().max(0.0) as usize
            } else {
                let (limit, mut product, mut size) = ((-mean).exp(), random.uniform(), 0);
                while product > limit {
                    product *= random.uniform();
                    size += 1;
                }
                size
            };
            people.extend(std::iter::repeat_n(class, size));
        }
        People(people)
    }

    /// Classes with `1 +` a geometric number of persons (the slide negative binomial distribution
    /// with shape 1).
    pub(super) fn geometric(classes: u32, beta: f64, random: &mut FixedRandom) -> People {
        let mut people = Vec::new();
        for class in 0..classes {
            let size = 1 + (random.uniform().ln() / (1.0 - beta).ln()) as usize;
            people.extend(std::iter::repeat_n(class, size));
        }
        People(people)
    }

    /// Persons with independent attributes, as in a table. Attribute `a` has `levels[a]` values
    /// with falling frequency.
    pub(super) fn attributes(persons: usize, levels: &[u32], random: &mut FixedRandom) -> People {
        let class = |random: &mut FixedRandom| {
            levels.iter().fold(0_u32, |class, levels| {
                // Zipf's law with exponent 1, by inversion of the logarithm.
                let value = f64::from(*levels + 1).powf(random.uniform()) as u32 - 1;
                class * levels + value.min(levels - 1)
            })
        };
        People((0..persons).map(|_| class(random)).collect())
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    fn sizes(people: &[u32]) -> BTreeMap<u32, u64> {
        let mut sizes = BTreeMap::new();
        people.iter().for_each(|class| *sizes.entry(*class).or_insert(0) += 1);
        sizes
    }

    /// The share of uniques.
    pub(super) fn uniques(&self) -> f64 {
        let alone = People::sizes(&self.0).values().filter(|size| **size == 1).count();
        alone as f64 / self.0.len() as f64
    }

    /// A simple random sample, and the share of its records that would be matched rightly.
    pub(super) fn sample(&self, fraction: f64, random: &mut FixedRandom) -> (Sample, f64) {
        let mut people = self.0.clone();
        let n = (people.len() as f64 * fraction).round() as usize;
        for i in 0..n {
            let other = i + random.below(people.len() - i);
            people.swap(i, other);
        }
        let all = People::sizes(&self.0);
        let drawn = People::sizes(&people[..n]);
        let right: f64 = drawn.iter().map(|(class, size)| *size as f64 / all[class] as f64).sum();
        let mut sizes = BTreeMap::new();
        drawn.values().for_each(|size| *sizes.entry(*size).or_insert(0) += 1);
        let sample = Sample::new(&sizes, Population::Size(people.len() as u64))
            .expect("a sample is smaller");
        (sample, right / n as f64)
    }
}
