//! Scores a method's verdicts against known outbreaks.

use std::ops::RangeInclusive;

use serde::Serialize;

use crate::Verdict;

/// How a method did on a series whose outbreaks are known.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Record {
    /// The outbreaks that the method could judge.
    pub outbreaks: usize,
    /// Those during which it gave a signal.
    pub found: usize,
    /// The counts from the begin of each found outbreak to its first signal, added up.
    pub waited: usize,
    /// The counts outside of outbreaks that the method judged.
    pub quiet: usize,
    /// Those that it took for a signal.
    pub false_signals: usize,
}

impl Record {
    /// Compares signals with the known outbreaks, given by the places of their counts.
    pub fn of(said: &[Option<Verdict>], known: &[RangeInclusive<usize>]) -> Record {
        let signal = |at: usize| said.get(at).copied().flatten().map(|said| said.signal);
        let mut record = Record::default();
        for outbreak in known {
            let mut judged = outbreak.clone().filter_map(|at| Some((at, signal(at)?))).peekable();
            if judged.peek().is_none() {
                continue;
            }
            record.outbreaks += 1;
            if let Some((at, _)) = judged.find(|(_, signal)| *signal) {
                record.found += 1;
                record.waited += at - outbreak.start();
            }
        }
        let outside = (0..said.len()).filter(|at| known.iter().all(|known| !known.contains(at)));
        for signal in outside.filter_map(signal) {
            record.quiet += 1;
            record.false_signals += usize::from(signal);
        }
        record
    }

    /// Adds the record of another series.
    pub fn add(&mut self, other: Record) {
        self.outbreaks += other.outbreaks;
        self.found += other.found;
        self.waited += other.waited;
        self.quiet += other.quiet;
        self.false_signals += other.false_signals;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outbreaks_are_found_late_or_never_and_signals_may_be_false() {
        let verdict = |signal| Some(Verdict { expected: 1.0, upper: Some(2.0), signal });
        let said: Vec<_> = [false, true, false, false, true, false, false, false]
            .into_iter()
            .map(verdict)
            .chain([None, None])
            .collect();
        let record = Record::of(&said, &[3..=5, 6..=6, 8..=9]);
        let expected = Record { outbreaks: 2, found: 1, waited: 1, quiet: 4, false_signals: 1 };
        assert_eq!(record, expected);
    }
}
