//! Counts removals. A wrong one, such as a local drug name, recurs more often than any person.

use std::collections::BTreeMap;

use medveil_deid_core::kind::Kind;
use medveil_notes::{Decision, Layer, Reason};

#[derive(Default)]
pub(super) struct Tally {
    pub(super) kinds: BTreeMap<Kind, u64>,
    pub(super) layers: BTreeMap<Layer, u64>,
    /// Patient data. It may be shown on a terminal, and nowhere else.
    words: BTreeMap<String, (u64, Kind)>,
}

impl Tally {
    pub(super) fn add(&mut self, decision: &Decision<'_>) {
        if !decision.is_removed() {
            return;
        }
        *self.kinds.entry(decision.kind).or_default() += 1;
        *self.layers.entry(decision.reason.layer()).or_default() += 1;
        if matches!(decision.reason, Reason::Known | Reason::CheckDigit) {
            return;
        }
        // Misra and Gries (1982): frequent words survive in bounded memory.
        if self.words.len() >= MAX_WORDS {
            self.words.retain(|_, (count, _)| {
                *count -= 1;
                *count > 0
            });
        }
        let word = decision.text.chars().take(40).map(|c| if c.is_control() { ' ' } else { c });
        self.words.entry(word.collect()).or_insert((0, decision.kind)).0 += 1;
    }

    /// A line for each of the most frequent removals that may be wrong.
    pub(super) fn frequent(&self) -> Vec<String> {
        let mut words: Vec<_> = self.words.iter().collect();
        words.sort_by_key(|(_, (count, _))| std::cmp::Reverse(*count));
        let shown = words.into_iter().take(SHOWN);
        shown
            .map(|(word, (count, kind))| format!("{count:>7}  {:<22} {word}", kind.name()))
            .collect()
    }
}

const MAX_WORDS: usize = 100_000;
const SHOWN: usize = 20;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn doubtful_removals_are_listed_by_frequency_and_known_values_are_not() {
        let (mut tally, guess) = (Tally::default(), Reason::Repeated);
        for (text, reason) in [("A\x1b", guess), ("B", guess), ("B", guess), ("C", Reason::Known)] {
            tally.add(&Decision { line: 1, column: 1, text, kind: Kind::PersonName, reason });
        }
        let lines = tally.frequent().join(" ");
        assert!(lines.split_whitespace().eq(["2", "person-name", "B", "1", "person-name", "A"]));
        assert_eq!(tally.kinds[&Kind::PersonName], 4);
    }
}
