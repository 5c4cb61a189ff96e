//! Scores the alerts: the misuse that was found, how soon, and the false alarms.

use std::collections::BTreeMap;

use medveil_alerts::{Alert, Place};

use crate::misuse::{KINDS, Planted};
use crate::people::DAYS;

/// The results of one or more years.
#[derive(Default)]
pub struct Score {
    /// For each planted misuse its kind, and the delays in milliseconds from its first and from its
    /// third act, if it was found.
    misuses: Vec<(usize, Option<(u64, u64)>)>,
    /// False alarms by rule.
    false_alarms: BTreeMap<String, usize>,
    events: usize,
    years: u64,
}

impl Score {
    /// Judges the alerts of a year. `culprits` are the events of the planted misuses, with their
    /// acts and times.
    pub fn of(
        planted: &[Planted],
        culprits: &BTreeMap<Place, (usize, u64, u64)>,
        alerts: &[Alert],
        events: usize,
        wants_details: bool,
    ) -> Self {
        // The time of each act is that of its first event.
        let mut times: Vec<BTreeMap<u64, u64>> = vec![BTreeMap::new(); planted.len()];
        for (misuse, act, time_ms) in culprits.values() {
            times[*misuse].entry(*act).or_insert(*time_ms);
        }
        let times: Vec<Vec<u64>> = times
            .into_iter()
            .map(|acts| {
                let mut times: Vec<u64> = acts.into_values().collect();
                times.sort_unstable();
                times
            })
            .collect();
        let mut found: Vec<Option<u64>> = vec![None; planted.len()];
        let mut false_alarms: BTreeMap<String, usize> = BTreeMap::new();
        for alert in alerts {
            let misuse = alert.events.iter().filter_map(|at| culprits.get(at)).map(|(it, ..)| *it);
            let hits: Vec<usize> = misuse.collect();
            if hits.is_empty() {
                *false_alarms.entry(alert.rule.to_string()).or_default() += 1;
                if wants_details {
                    println!("  {} {} {} of {}", alert.rule, alert.about, alert.found, alert.limit);
                }
            }
            for misuse in hits.into_iter().filter(|it| planted[*it].about.contains(&alert.about)) {
                let first = found[misuse].get_or_insert(alert.raised_ms);
                *first = (*first).min(alert.raised_ms);
            }
        }
        let delays = |(misuse, raised): (usize, Option<u64>)| {
            let since = |index: usize| times[misuse].get(index).copied().unwrap_or_default();
            let delay =
                |raised: u64| (raised.saturating_sub(since(0)), raised.saturating_sub(since(2)));
            (planted[misuse].kind, raised.map(delay))
        };
        let misuses = found.into_iter().enumerate().map(delays).collect();
        Self { misuses, false_alarms, events, years: 1 }
    }

    pub fn add(&mut self, other: Self) {
        self.misuses.extend(other.misuses);
        for (rule, count) in other.false_alarms {
            *self.false_alarms.entry(rule).or_default() += count;
        }
        self.events += other.events;
        self.years += other.years;
    }

    /// All in one line.
    pub fn line(&self) -> String {
        let found = self.misuses.iter().filter(|(_, found)| found.is_some()).count();
        let (first, third) = self.delays(None);
        format!(
            "{found} of {} found, median delay {} from the first act, {} from the third; {:.2} \
             false alarms a week; {} events",
            self.misuses.len(),
            minutes(first),
            minutes(third),
            self.weekly(self.false_alarms.values().sum()),
            self.events,
        )
    }

    /// All years by kind of misuse, and the false alarms by rule.
    pub fn table(&self) -> String {
        let mut text =
            "misuse              planted  found  median delay  from the third\n".to_owned();
        for (kind, name) in KINDS.iter().enumerate() {
            let of_kind = self.misuses.iter().filter(|(it, _)| *it == kind);
            let found = of_kind.clone().filter(|(_, found)| found.is_some()).count();
            let (first, third) = self.delays(Some(kind));
            text += &format!(
                "{name:<20}{:>7}{found:>7}{:>14}{:>16}\n",
                of_kind.count(),
                minutes(first),
                minutes(third)
            );
        }
        text += &format!("all                 {}\n\nfalse alarms a week\n", self.line());
        for (rule, count) in &self.false_alarms {
            text += &format!("{rule:<20}{:>7.2}\n", self.weekly(*count));
        }
        text
    }

    fn weekly(&self, count: usize) -> f64 {
        count as f64 * 7.0 / (self.years * DAYS) as f64
    }

    /// The median delays until a misuse is found. A missed one has an endless delay.
    fn delays(&self, kind: Option<usize>) -> (u64, u64) {
        let wanted = self.misuses.iter().filter(|(it, _)| kind.is_none_or(|kind| kind == *it));
        let (mut first, mut third): (Vec<u64>, Vec<u64>) =
            wanted.map(|(_, found)| found.unwrap_or((u64::MAX, u64::MAX))).unzip();
        first.sort_unstable();
        third.sort_unstable();
        (first[first.len() / 2], third[third.len() / 2])
    }
}

fn minutes(ms: u64) -> String {
    match ms {
        u64::MAX => "never".to_owned(),
        ms if ms >= 120 * 60_000 => format!("{:.1} h", ms as f64 / 3_600_000.0),
        ms => format!("{:.1} min", ms as f64 / 60_000.0),
    }
}
