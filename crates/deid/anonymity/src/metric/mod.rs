//! Metrics for the information that a transformation loses. Lower values are better.
//!
//! - `loss` (0-1): the mean share of the domain that a cell covers, over the attributes. It is 0
//!   for the original values. This is ARX's Loss with the arithmetic mean.
//! - `loss-geometric` (0-1): the same with the geometric mean of 1 + loss, ARX's default.
//! - `precision` (0-1): the mean of level / height over all cells. Suppressed cells count as 1
//!   (Sweeney 2002, section 4.2; 1 - Prec).
//! - `entropy` (0-1): the bits that the cells lose, as a share of those that suppressing everything
//!   loses (non-uniform entropy; de Waal and Willenborg 1999; Gionis and Tassa 2009).
//! - `discernibility` (n-n²): the sum of the class sizes over all records. A suppressed record
//!   counts with the size of the table (Bayardo and Agrawal 2005).
//! - `average-class-size` (1-n): records divided by classes. All suppressed records form one class
//!   (LeFevre, DeWitt and Ramakrishnan 2006).
//!
//! The loss of a column is computed as follows. Its hierarchy has `d` leaves, and the value of each
//! of `n` records covers some of them. A suppressed value covers all `d`. `x` is the sum of the
//! covered leaves, divided by `d`. The loss is `(x - n/d) / (n - n/d)`, rounded down at the tenth
//! decimal as in ARX.
//!
//! # Pruning
//! The first four metrics are sums over cells. The cost of a cell grows with its level, and is
//! highest if it is suppressed. So the search can skip nodes by their costs. `Costs` has them as
//! integers, so that sums are exact and do not depend on their order.

use std::fmt;
use std::str::FromStr;

use medveil_errors::Coded;

use crate::hierarchy::Hierarchy;

mod costs;

pub(crate) use costs::Costs;

/// A metric for information loss.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Metric {
    /// The loss, with the arithmetic mean.
    #[default]
    Loss,
    /// The loss, with the geometric mean.
    LossGeometric,
    /// Levels divided by heights.
    Precision,
    /// The number of lost bits.
    Entropy,
    /// The sum of the squared class sizes.
    Discernibility,
    /// Records divided by classes.
    AverageClassSize,
}

impl Metric {
    /// Every metric.
    pub const ALL: [Metric; 6] = [
        Metric::Loss,
        Metric::LossGeometric,
        Metric::Precision,
        Metric::Entropy,
        Metric::Discernibility,
        Metric::AverageClassSize,
    ];

    /// The name in plans and on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Metric::Loss => "loss",
            Metric::LossGeometric => "loss-geometric",
            Metric::Precision => "precision",
            Metric::Entropy => "entropy",
            Metric::Discernibility => "discernibility",
            Metric::AverageClassSize => "average-class-size",
        }
    }

    /// Whether the metric is a sum over cells. Otherwise, it uses class sizes.
    pub(crate) fn sums_cells(self) -> bool {
        !matches!(self, Metric::Discernibility | Metric::AverageClassSize)
    }
}

/// There is no metric with this name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Coded)]
#[error(
    "unknown metric `{0}`; metrics are loss, loss-geometric, precision, entropy, discernibility, \
     average-class-size"
)]
#[coded(
    "privacy.metric",
    "未知的度量 `{_0}`；可选：loss、loss-geometric、precision、entropy、discernibility、\
     average-class-size"
)]
pub struct UnknownMetric(pub String);

impl FromStr for Metric {
    type Err = UnknownMetric;

    fn from_str(text: &str) -> Result<Metric, UnknownMetric> {
        let text = text.trim();
        Metric::ALL
            .into_iter()
            .find(|metric| metric.name() == text)
            .ok_or_else(|| UnknownMetric(text.to_owned()))
    }
}

impl fmt::Display for Metric {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The data of a column that a metric needs: the hierarchy, the number of records for each of its
/// values, and the weight.
pub(crate) struct Column<'a> {
    pub(crate) hierarchy: &'a Hierarchy,
    pub(crate) records: Vec<u64>,
    pub(crate) weight: f64,
}
