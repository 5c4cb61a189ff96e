//! The class sizes of a sample, and the size of its population.

use std::collections::BTreeMap;

use medveil_errors::Coded;
use serde::Serialize;

/// The number of classes of each size in a sample, and the number of persons in the population.
///
/// The estimators of this module assume that the records are a simple random sample of the persons.
/// There must be one record for each person, and every subset of persons must be equally likely.
/// Records of a single hospital, or several visits of a patient, are no such sample of a country.
/// The estimate then describes a population that differs from the true one in the same way.
#[derive(Clone, Debug, PartialEq)]
pub struct Sample {
    /// The sizes in ascending order, each with its number of classes.
    pub(super) sizes: Vec<(u64, f64)>,
    /// The number of records.
    pub(super) n: f64,
    /// The number of persons.
    pub(super) population: f64,
    /// The number of classes.
    pub(super) classes: f64,
    /// The number of classes that each observed class represents.
    pub(super) weight: f64,
}

/// The reason why figures cannot be a sample of a population.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Coded, Serialize)]
#[serde(rename_all = "kebab-case", tag = "error")]
pub enum SampleError {
    /// There is no record.
    #[error("the table has no records")]
    #[coded("input.empty", "表中没有记录")]
    Empty,
    /// The population is smaller than the sample.
    #[error(
        "the population has {population} persons, fewer than the {records} records of the table"
    )]
    #[coded("privacy.population", "总体只有 {population} 人，少于表中的 {records} 条记录")]
    SmallerThanSample {
        /// The number of persons.
        population: u64,
        /// The number of records.
        records: u64,
    },
    /// The sampling fraction is not above 0 and at most 1.
    #[error("the sampling fraction must be greater than 0 and at most 1")]
    #[coded("privacy.population", "抽样比例须大于 0 且不超过 1")]
    Fraction,
}

/// The size of the population.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Population {
    /// The number of persons.
    Size(u64),
    /// The share of the population that is in the table; above 0, at most 1.
    Fraction(f64),
}

impl Population {
    /// The number of persons, for a table with this number of records.
    pub fn size(self, records: u64) -> Result<u64, SampleError> {
        let population = match self {
            Population::Size(population) => population,
            Population::Fraction(fraction) if fraction > 0.0 && fraction <= 1.0 => {
                (records as f64 / fraction).round() as u64
            }
            Population::Fraction(_) => return Err(SampleError::Fraction),
        };
        if records == 0 {
            Err(SampleError::Empty)
        } else if population < records {
            Err(SampleError::SmallerThanSample { population, records })
        } else {
            Ok(population)
        }
    }
}

impl Sample {
    /// Makes a sample from the number of classes for each size. Sizes of 0 are ignored.
    pub fn new(sizes: &BTreeMap<u64, u64>, population: Population) -> Result<Sample, SampleError> {
        let records =
            sizes.iter().fold(0_u64, |sum, (size, n)| sum.saturating_add(size.saturating_mul(*n)));
        Sample::weighted(sizes, 1.0, records, population.size(records)?)
    }

    /// Makes a sample from a part of the classes. Each observed class represents `weight` classes.
    /// `records` is the size of the whole table.
    pub fn weighted(
        sizes: &BTreeMap<u64, u64>,
        weight: f64,
        records: u64,
        population: u64,
    ) -> Result<Sample, SampleError> {
        let seen = || sizes.iter().filter(|(size, classes)| **size > 0 && **classes > 0);
        let n: f64 = seen().map(|(size, classes)| *size as f64 * *classes as f64).sum();
        if n == 0.0 {
            return Err(SampleError::Empty);
        }
        // The numbers of classes are scaled so that they give the known number of records.
        let scale = records as f64 / n;
        let sizes: Vec<(u64, f64)> =
            seen().map(|(size, classes)| (*size, *classes as f64 * scale)).collect();
        let classes = sizes.iter().map(|(_, classes)| classes).sum();
        Ok(Sample { sizes, n: records as f64, population: population as f64, classes, weight })
    }

    /// The share of the population that is in the sample.
    pub fn fraction(&self) -> f64 {
        self.n / self.population
    }

    /// The number of persons in the population.
    pub fn population(&self) -> u64 {
        self.population as u64
    }

    /// The number of classes with this number of records.
    pub(super) fn of_size(&self, size: u64) -> f64 {
        self.sizes.iter().find(|(s, _)| *s == size).map_or(0.0, |(_, classes)| *classes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_population_is_at_least_as_large_as_its_sample() {
        let sizes = BTreeMap::from([(1, 3), (4, 2)]);
        let sample = Sample::new(&sizes, Population::Size(110)).unwrap();
        assert_eq!((sample.fraction(), sample.classes, sample.of_size(4)), (0.1, 5.0, 2.0));
        assert_eq!(Sample::new(&sizes, Population::Fraction(0.1)), Ok(sample));
        let smaller = SampleError::SmallerThanSample { population: 10, records: 11 };
        assert_eq!(Sample::new(&sizes, Population::Size(10)), Err(smaller));
        assert_eq!(Sample::new(&BTreeMap::new(), Population::Size(10)), Err(SampleError::Empty));
        for fraction in [0.0, -1.0, 1.01, f64::NAN, f64::INFINITY] {
            assert_eq!(Population::Fraction(fraction).size(11), Err(SampleError::Fraction));
        }
    }
}
