//! Disclosure rules for groups of patients.

use serde::Serialize;

/// The rules for one answer.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct Rules {
    /// The name by which they are known.
    pub name: &'static str,
    /// The minimum number of patients of a cell that is shown.
    pub fewest: u64,
    /// Whether a cell without any patient is shown as 0.
    pub zero: bool,
    /// Counts are rounded to multiples of this.
    pub round: u64,
    /// The highest share that one patient may have of a sum.
    pub largest_share: f64,
    /// Where they come from.
    pub source: &'static str,
}

/// The rules that add repeatable noise to every figure. The key of the patients' fingerprints must
/// be secret, and the same for all answers.
pub const CELL_KEY: Rules = Rules {
    name: "cell-key",
    fewest: 10,
    zero: false,
    round: 1,
    largest_share: 0.5,
    source: "After the cell-key method and Diffix: repeatable noise, a noisy threshold and \
             flattened outliers",
};

/// The known rules without noise.
pub const PRESETS: [Rules; 4] = [
    Rules {
        name: "opensafely",
        fewest: 8,
        zero: false,
        round: 5,
        largest_share: 0.5,
        source: "OpenSAFELY, Statistical disclosure control: redact counts up to 7, then round to \
                 the nearest 5",
    },
    Rules {
        name: "cms",
        fewest: 11,
        zero: true,
        round: 1,
        largest_share: 0.5,
        source: "Centers for Medicare & Medicaid Services, Cell Size Suppression Policy: no cell \
                 of 1 to 10, nor a figure from which it follows",
    },
    Rules {
        name: "essnet",
        fewest: 10,
        zero: true,
        round: 1,
        largest_share: 0.5,
        source: "ESSnet SDC, Guidelines for the checking of output based on microdata research: at \
                 least 10 units, no contribution above 50 %",
    },
    Rules {
        name: "datashield",
        fewest: 3,
        zero: true,
        round: 1,
        largest_share: 0.5,
        source: "DataSHIELD, nfilter.tab = 3",
    },
];

impl Rules {
    /// The rules with this name.
    pub fn named(name: &str) -> Option<Rules> {
        PRESETS.into_iter().chain([CELL_KEY]).find(|rules| rules.name == name)
    }

    /// Whether figures get [cell-key noise](CELL_KEY).
    pub fn is_noisy(&self) -> bool {
        self.name == CELL_KEY.name
    }

    /// Whether a cell with this many patients may be shown.
    pub fn allows(&self, patients: u64) -> bool {
        patients >= self.fewest || patients == 0 && self.zero
    }

    /// A count as it is shown.
    pub fn rounded(&self, count: u64) -> u64 {
        (count + self.round / 2) / self.round * self.round
    }
}
