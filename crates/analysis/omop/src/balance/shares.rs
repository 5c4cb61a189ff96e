//! A balance as others are told it. Exact counts would reveal how many patients have refused.

use std::collections::BTreeMap;

use medveil_errors::{Message, phrase};
use serde::{Deserialize, Serialize};

use super::{Outcome, Totals, percent};

/// The balance of a source, in whole percent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct BalanceShares {
    pub(crate) percent: Percentages,
    /// Only tables that the mapping names. The name of another file may be that of a patient.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) percent_by_table: BTreeMap<String, Percentages>,
}

/// The shares of rows that are not mapped are rounded up, so that 0 means none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Percentages(BTreeMap<Outcome, u8>);

impl BalanceShares {
    pub(crate) fn to_bytes(&self) -> [u8; 5] {
        Outcome::ALL.map(|outcome| self.percent.0.get(&outcome).copied().unwrap_or(0))
    }

    pub(crate) fn from_bytes(bytes: [u8; 5]) -> BalanceShares {
        let percent = Percentages(Outcome::ALL.into_iter().zip(bytes).collect());
        BalanceShares { percent, percent_by_table: BTreeMap::new() }
    }

    /// A line for the whole source, and one for each table that is not mapped completely.
    pub(crate) fn lines(&self) -> Vec<Message> {
        let whole = phrase!("rows of the source: {}", "数据源各行：{}", self.percent.describe());
        let tables = self.percent_by_table.iter().filter(|(_, shares)| shares.mapped() < 100);
        let line = |(name, shares): (&String, &Percentages)| {
            // Another member wrote the name.
            phrase!("  {}: {}", "  {}：{}", name.escape_debug().to_string(), shares.describe())
        };
        [whole].into_iter().chain(tables.map(line)).collect()
    }
}

impl Percentages {
    pub(super) fn new(totals: &Totals) -> Percentages {
        let rows = totals.values().sum();
        let share = |outcome| (outcome, percent(totals.get(&outcome).copied().unwrap_or(0), rows));
        let mut shares = BTreeMap::from_iter(Outcome::ALL.into_iter().skip(1).map(share));
        shares.insert(Outcome::Mapped, 100_u8.saturating_sub(shares.values().sum()));
        Percentages(shares)
    }

    fn mapped(&self) -> u8 {
        self.0.get(&Outcome::Mapped).copied().unwrap_or(0)
    }

    fn describe(&self) -> Message {
        let others = self.0.range(Outcome::Filtered..).filter(|(_, share)| **share > 0);
        others.fold(
            phrase!("{} % mapped", "{}% 已映射", self.mapped()),
            |line, (outcome, share)| {
                phrase!("{line}, {share} % {}", "{line}，{share}% {}", outcome.title())
            },
        )
    }
}
