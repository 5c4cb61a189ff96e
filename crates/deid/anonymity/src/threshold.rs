//! The usual limits of risk, and the sizes of classes that keep them.
//!
//! They are conventions of practice, each with its precedent, and no requirement of a standard.

use serde::Serialize;

use crate::kind::Text;

/// A cell size, the risk that corresponds to it, and its use.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Benchmark {
    /// The lowest number of records in a class.
    pub cell_size: u64,
    /// The risk as it is usually written: 1 / cell size with two decimals.
    pub threshold: f64,
    /// The releases for which it is used.
    pub used: Text,
    /// The precedent.
    pub source: &'static str,
}

/// The usual cell sizes, the most lenient first.
pub const BENCHMARKS: [Benchmark; 4] = [
    Benchmark {
        cell_size: 3,
        threshold: 0.33,
        used: Text {
            en: "trusted recipients in a protected environment",
            zh: "受保护环境中的可信使用者",
        },
        source: "El Emam 2013",
    },
    Benchmark {
        cell_size: 5,
        threshold: 0.2,
        used: Text { en: "known recipients under contract", zh: "签约的特定接收方" },
        source: "El Emam 2013; ISO/IEC 27559:2022",
    },
    Benchmark {
        cell_size: 11,
        threshold: 0.09,
        used: Text { en: "publication of clinical reports", zh: "临床报告的公开发布" },
        source: "EMA/90915/2016 (Policy 0070); Health Canada PRCI 2019; ISO/IEC 27559:2022",
    },
    Benchmark {
        cell_size: 20,
        threshold: 0.05,
        used: Text {
            en: "public release of sensitive data", zh: "敏感数据的完全公开发布"
        },
        source: "El Emam 2013; ISO/IEC 27559:2022",
    },
];

/// The smallest class size whose records have at most this risk. Benchmarks are written with two
/// decimals, so 0.09 means 1/11 and 0.33 means 1/3. Any other limit is taken as exact.
pub fn cell_size(limit: f64) -> u64 {
    let custom =
        BENCHMARKS.iter().find(|benchmark| (benchmark.threshold - limit).abs() < TOLERANCE);
    match custom {
        Some(benchmark) => benchmark.cell_size,
        None if limit > 0.0 => (1.0 / limit - TOLERANCE).ceil().max(1.0) as u64,
        None => u64::MAX,
    }
}

const TOLERANCE: f64 = 1e-9;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_class_of_eleven_meets_0_09_and_one_of_ten_does_not() {
        for (limit, size) in [
            (0.09, 11),
            (0.33, 3),
            (0.05, 20),
            (0.2, 5),
            (0.1, 10),
            (0.06, 17),
            (0.3, 4),
            (1.0, 1),
            (2.0, 1),
        ] {
            assert_eq!(cell_size(limit), size, "{limit}");
        }
        for limit in [0.0, -1.0, f64::NAN] {
            assert_eq!(cell_size(limit), u64::MAX);
        }
    }

    #[test]
    fn benchmarks_are_the_reciprocals_of_their_cells() {
        for benchmark in BENCHMARKS {
            let risk = 1.0 / benchmark.cell_size as f64;
            assert_eq!((risk * 100.0).round() / 100.0, benchmark.threshold);
        }
    }
}
