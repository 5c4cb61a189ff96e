//! Removes the exact figures from the report and the receipt that leave with a release. Only the
//! steward of the data gets them.
//!
//! Anybody with two versions of a release can subtract their figures. Suppose that a report has a
//! mean before and after with sixteen digits. Together with the released file, it gives the exact
//! sum of the raw values. The difference of two such sums is the value of the patient who withdrew
//! in between.
//!
//! So a release has only these figures:
//!
//! - The figures of the release itself, exactly. Whoever holds the release can count them.
//! - Figures that compare the release with the raw data, in coarse steps: tenths for large tables,
//!   halves for smaller ones, and none for small ones. Odd values are [clipped](Utility::robust).
//!   One patient in thousands hardly ever changes such a figure. If he does, the figure shows that
//!   he was there, not his values.
//! - Numbers of records, which are on the ledger, too.
//!
//! The steward's report has all figures exactly. It is not in the release.

use crate::assess::{
    Assessment, Classes, ColumnUtility, Correlation, Diverse, Found, Numeric, Risk, Utility,
};
use crate::job::{Counts, Side};
use crate::prf::{Prf, Suite};
use crate::receipt::{FileReceipt, RuleReceipt};
use crate::search::{Comparison, Searched, SearchedColumn, SearchedModel};

impl FileReceipt {
    /// The entry for the release. `mask` belongs to this file of this release. It hides whether
    /// subtree roots of the input are equal, so nobody can recognise equal records or versions by
    /// them. Whoever has the key and the raw data still finds the place where two versions differ.
    #[must_use]
    pub fn leaving(&self, mask: &Prf, suite: Suite) -> FileReceipt {
        let steps = RoundingSteps::of(self.input.records);
        let rule =
            |rule: &RuleReceipt| RuleReceipt { counts: steps.counts(rule.counts), ..rule.clone() };

        // Checkpoints only help to find a change, so they get a small share of the file's size.
        let affordable = usize::try_from(self.output.bytes / BYTES_PER_CHECKPOINT);
        let most = affordable.unwrap_or(usize::MAX).max(FEWEST_CHECKPOINTS);
        FileReceipt {
            input: Side {
                bytes: magnitude(self.input.bytes),
                checkpoints: self.input.checkpoints.at_most(most, suite).masked(mask),
                ..self.input.clone()
            },
            output: Side {
                checkpoints: self.output.checkpoints.at_most(most, suite),
                ..self.output.clone()
            },
            rules: self.rules.iter().map(rule).collect(),
            search: self.search.as_ref().map(|search| steps.search(search)),
            ..self.clone()
        }
    }
}

impl Assessment {
    /// The figures for the release. Every field is listed here, so that no new field leaves without
    /// a decision.
    #[must_use]
    pub fn leaving(&self) -> Assessment {
        let steps = RoundingSteps::of(self.records);
        Assessment {
            records: self.records,
            released: self.released,
            empty: self.empty,
            suppressed_records: self.suppressed_records,
            followed: steps.count(self.followed),
            subject: self.subject.clone(),
            quasi_identifiers: self.quasi_identifiers.clone(),
            sensitive: self.sensitive.clone(),
            identified: self.identified.clone(),
            before: self.before.as_ref().and_then(|risk| steps.risk(risk)),
            after: self.after.clone(),
            found: self.found.map(|found| steps.found(found)),
            utility: steps.utility(&self.utility),
        }
        .with_identified_risk()
    }
}

/// The steps in which figures about the raw table are rounded, by the size of the table.
#[derive(Clone, Copy)]
pub struct RoundingSteps {
    parts: u64,
    records: u64,
}

impl RoundingSteps {
    pub fn of(records: u64) -> RoundingSteps {
        let parts = match records {
            0..100 => 1,
            100..2000 => 2,
            _ => 10,
        };
        RoundingSteps { parts, records }
    }

    /// The step of shares that compare the release with the input.
    pub fn step(self) -> f64 {
        1.0 / self.parts as f64
    }

    /// Rounds shares of persons in steps that are ten times as fine, because one person changes
    /// them less.
    fn found(self, exact: Found) -> Found {
        let share = |x: f64| self.figure(x * 10.0) / 10.0;
        Found {
            sought: self.count(exact.sought),
            certain: share(exact.certain),
            guess: share(exact.guess),
        }
    }

    /// Rounds to the nearest step.
    fn figure(self, x: f64) -> f64 {
        let parts = self.parts as f64;
        // Adding zero turns minus zero into zero.
        (x * parts).round() / parts + 0.0
    }

    /// Rounds an optional figure, and removes it for a small table.
    fn perhaps(self, x: Option<f64>) -> Option<f64> {
        x.filter(|_| self.parts > 1).map(|x| self.figure(x))
    }

    /// Rounds a number of records to the nearest step of all records.
    fn count(self, n: u64) -> u64 {
        let (n, all, parts) =
            (u128::from(n), u128::from(self.records.max(1)), u128::from(self.parts));
        let steps = (2 * n * parts + all) / (2 * all);
        u64::try_from(steps * u128::from(self.records) / parts).unwrap_or(u64::MAX)
    }

    pub fn counts(self, counts: Counts) -> Counts {
        Counts {
            kept: self.count(counts.kept),
            changed: self.count(counts.changed),
            removed: self.count(counts.removed),
            invalid: self.count(counts.invalid),
            empty: self.count(counts.empty),
        }
    }

    /// The risk of the raw table, computed from rounded shares of the class sizes.
    fn risk(self, risk: &Risk) -> Option<Risk> {
        let (mut share, mut told) = (0.0, 0);
        let mut groups = Vec::new();
        for bucket in &risk.histogram {
            share += bucket.share.value;
            let so_far = self.count((share * self.records as f64).round() as u64);
            groups.push((bucket.from, so_far.saturating_sub(told) / bucket.from));
            told = so_far.max(told);
        }
        let least =
            |found: &Diverse| Diverse { min: 1, or_more: true, exact: false, ..found.clone() };
        let classes = Classes::of_groups(groups)?;
        let rough = Risk::new(classes, risk.distinct_l.iter().map(least).collect());
        Some(Risk { exact: false, records: risk.records, ..rough })
    }

    fn utility(self, exact: &Utility) -> Utility {
        let robust = exact.robust.as_deref().unwrap_or(exact);
        Utility {
            sampled: exact.sampled,
            complete: exact.complete,
            columns: robust.columns.iter().map(|column| self.column(column)).collect(),
            correlation: robust.correlation.as_ref().and_then(|found| self.correlation(found)),
            robust: None,
        }
    }

    fn column(self, exact: &ColumnUtility) -> ColumnUtility {
        let numeric = |numeric: Numeric| Numeric {
            mean_shift: self.figure(numeric.mean_shift),
            sd_ratio: self.figure(numeric.sd_ratio),
            kolmogorov_smirnov: self.figure(numeric.kolmogorov_smirnov),
            wasserstein: self.figure(numeric.wasserstein),
        };
        ColumnUtility {
            column: exact.column.clone(),
            kind: exact.kind,
            treatment: exact.treatment,
            changed: self.figure(exact.changed),
            removed: self.figure(exact.removed),
            distinct_before: magnitude(exact.distinct_before),
            distinct_after: exact.distinct_after,
            entropy_kept: self.perhaps(exact.entropy_kept),
            numeric: exact.numeric.filter(|_| self.parts > 1).map(numeric),
            total_variation: self.perhaps(exact.total_variation),
            self_correlation: self.perhaps(exact.self_correlation),
        }
    }

    fn correlation(self, exact: &Correlation) -> Option<Correlation> {
        let rough =
            |row: &Vec<Option<f64>>| row.iter().map(|x| x.map(|x| self.figure(x))).collect();
        let correlation = Correlation {
            columns: exact.columns.clone(),
            before: exact.before.iter().map(rough).collect(),
            after: exact.after.clone(),
            max_difference: self.figure(exact.max_difference),
        };
        (self.parts > 1).then_some(correlation)
    }

    /// The search also counts suppressed records at finer levels than those of the release, so its
    /// figures are rounded, too.
    pub fn search(self, exact: &Searched) -> Searched {
        let column = |column: &SearchedColumn| SearchedColumn {
            values: magnitude(column.values),
            labels: magnitude(column.labels),
            loss: self.figure(column.loss),
            ..column.clone()
        };
        let model = |model: &SearchedModel| SearchedModel {
            // A whole number is the size of a class or its number of values. Anyone can count it in
            // the release.
            achieved: model.achieved.map(|x| if x.fract() == 0.0 { x } else { self.figure(x) }),
            violating: self.count(model.violating),
            ..model.clone()
        };
        Searched {
            score: self.figure(exact.score),
            columns: exact.columns.iter().map(column).collect(),
            models: exact.models.iter().map(model).collect(),
            comparison: Comparison {
                lattice_size: exact.comparison.lattice_size,
                steps: Vec::new(),
            },
            ..exact.clone()
        }
    }
}

/// The highest power of ten that is not above a number.
pub fn magnitude(n: u64) -> u64 {
    n.checked_ilog10().map_or(0, |digits| 10_u64.pow(digits))
}

/// Both sides need 134 bytes of text for a checkpoint, which is 1.6 % of this.
const BYTES_PER_CHECKPOINT: u64 = 8 << 10;

/// The number of checkpoints that even a small file may have.
const FEWEST_CHECKPOINTS: usize = 8;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_thousands_a_tenth_is_told_of_hundreds_a_half_and_of_few_nothing() {
        let (large, middle, small) =
            (RoundingSteps::of(16_087), RoundingSteps::of(700), RoundingSteps::of(60));
        assert_eq!(
            [0, 700, 8_043, 15_900, 16_087].map(|n| large.count(n)),
            [0, 0, 8_043, 16_087, 16_087]
        );
        assert_eq!([100, 200, 700].map(|n| middle.count(n)), [0, 350, 700]);
        assert_eq!([29, 30, 60].map(|n| small.count(n)), [0, 60, 60]);
        assert_eq!((large.figure(-0.012_345), large.figure(0.974)), (0.0, 1.0));
        assert_eq!((middle.perhaps(Some(0.3)), small.perhaps(Some(0.3))), (Some(0.5), None));
        assert_eq!([0, 9, 10, 12_345].map(magnitude), [0, 1, 10, 10_000]);
        assert_eq!(RoundingSteps::of(0).count(0), 0);
    }
}
