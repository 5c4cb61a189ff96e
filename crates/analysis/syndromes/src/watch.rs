//! The methods' verdicts on counts: every series, its signals, and outbreaks of the past.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::ops::RangeInclusive;

use medveil_deid_core::code::calendar::Date;
use medveil_outbreaks::Verdict;
use medveil_outbreaks::ears::{self, Ears};
use medveil_outbreaks::farrington::{Farrington, farrington};
use medveil_outbreaks::noufaily::{Noufaily, noufaily};
use medveil_outbreaks::past::Record;
use serde::Serialize;

use crate::counts::{Cell, Counts};
use crate::known::Known;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub enum Method {
    /// C1 of EARS.
    C1,
    /// C2 of EARS.
    C2,
    /// C3 of EARS.
    C3,
    /// Farrington, 1996.
    Farrington,
    /// Noufaily, 2013.
    Noufaily,
}

impl Method {
    /// All, in the order of reports.
    pub const ALL: [Method; 5] =
        [Method::C1, Method::C2, Method::C3, Method::Farrington, Method::Noufaily];

    pub fn name(self) -> &'static str {
        match self {
            Method::C1 => "EARS C1",
            Method::C2 => "EARS C2",
            Method::C3 => "EARS C3",
            Method::Farrington => "Farrington",
            Method::Noufaily => "Farrington-Noufaily",
        }
    }
}

/// Counts at even distances, with what the methods say.
#[derive(Clone, Debug)]
pub struct Line {
    /// The first day, counted from 1970.
    pub first: i32,
    /// The days of each count: 1 or 7.
    pub step: i32,
    pub counts: Vec<f64>,
    /// A verdict for each count, where the method can judge it.
    pub said: Vec<(Method, Vec<Option<Verdict>>)>,
}

/// A district and syndrome.
#[derive(Clone, Debug)]
pub struct Series {
    pub cell: Cell,
    /// By day, for EARS. Empty if the table has weeks.
    pub days: Line,
    /// By whole weeks, for the methods that compare years. Those of a table with weeks have EARS,
    /// too.
    pub weeks: Line,
}

/// A count that a method takes for the sign of an outbreak.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Signal {
    #[serde(flatten)]
    pub cell: Cell,
    pub method: Method,
    /// The day, or the Monday of the week.
    pub date: String,
    /// The days that were counted: 1 or 7.
    pub days: i32,
    pub count: f64,
    /// The expected count.
    pub expected: f64,
    /// The highest count that would have been none.
    pub upper: f64,
}

/// The signals of a district and syndrome.
pub struct Found<'a> {
    pub cell: &'a Cell,
    /// The methods that gave one.
    pub methods: Vec<Method>,
    /// The newest, which stands for all.
    pub newest: &'a Signal,
}

impl<'a> Found<'a> {
    /// Signals by cell, those of most methods first. `signals` begin with the newest.
    pub fn of(signals: &'a [Signal]) -> Vec<Found<'a>> {
        let mut cells: BTreeMap<&Cell, Found<'a>> = BTreeMap::new();
        for signal in signals {
            let new = || Found { cell: &signal.cell, methods: Vec::new(), newest: signal };
            let found = cells.entry(&signal.cell).or_insert_with(new);
            if !found.methods.contains(&signal.method) {
                found.methods.push(signal.method);
            }
            // C3 is about the days before, so its figures say little.
            if found.newest.method == Method::C3 && signal.method != Method::C3 {
                found.newest = signal;
            }
        }
        let mut found: Vec<Found<'a>> = cells.into_values().collect();
        found.iter_mut().for_each(|found| found.methods.sort_unstable());
        // Cells with as many methods stay in their order.
        found.sort_by_key(|found| std::cmp::Reverse((found.agreeing(), found.methods.len())));
        found
    }

    /// How many methods agree. C3 adds up what C2 says, so it is none of its own.
    fn agreeing(&self) -> usize {
        self.methods.iter().filter(|method| **method != Method::C3).count()
    }

    /// Whether several methods agree. One alone is often wrong.
    pub fn is_strong(&self) -> bool {
        self.agreeing() > 1
    }

    /// The methods in words.
    pub fn methods(&self) -> String {
        self.methods.iter().map(|method| method.name()).collect::<Vec<_>>().join(", ")
    }
}

/// All series with their signals.
#[derive(Clone, Debug)]
pub struct Watch {
    /// The first and last day.
    pub period: (i32, i32),
    /// The series, by district and syndrome.
    pub series: Vec<Series>,
    /// How each method did on the outbreaks that are known.
    pub records: BTreeMap<Method, Record>,
}

/// How much is judged.
#[derive(Clone, Copy, Debug)]
pub struct Extent {
    /// The last weeks for which the methods that compare years are asked.
    pub weeks: usize,
    /// Worker threads.
    pub threads: NonZeroUsize,
}

impl Watch {
    /// Asks all methods about all counts.
    pub fn new(counts: &Counts, known: &[Known], extent: Extent) -> Watch {
        let Some(period) = counts.period() else {
            return Watch { period: (0, 0), series: Vec::new(), records: BTreeMap::new() };
        };
        let weekly = counts.weekly;
        let cells: Vec<(&Cell, &BTreeMap<i32, f64>)> = counts.cells().collect();
        let part = cells.len().div_ceil(extent.threads.get()).max(1);
        let judge = |(cell, days): &(&Cell, &BTreeMap<i32, f64>)| {
            let cell = (*cell).clone();
            match weekly {
                true => Series {
                    cell,
                    days: Line::empty(),
                    weeks: Line::new(days, period, 7).ears().of_years(extent.weeks),
                },
                false => {
                    let days = Line::new(days, period, 1);
                    let weeks = days.weeks().of_years(extent.weeks);
                    Series { cell, days: days.ears(), weeks }
                }
            }
        };
        let series = std::thread::scope(|scope| {
            let workers: Vec<_> = cells
                .chunks(part)
                .map(|cells| scope.spawn(move || cells.iter().map(judge).collect::<Vec<_>>()))
                .collect();
            // A worker that panics takes the run with it, as if there were one thread.
            let done = |worker: std::thread::ScopedJoinHandle<'_, Vec<Series>>| {
                worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
            };
            workers.into_iter().flat_map(done).collect::<Vec<_>>()
        });
        let records = records(&series, known);
        Watch { period, series, records }
    }

    /// The signals of the last days, the newest first.
    pub fn signals(&self, days: i32) -> Vec<Signal> {
        let since = self.period.1 - days;
        let mut signals: Vec<Signal> = self
            .series
            .iter()
            .flat_map(|series| series.signals().into_iter().filter(|(day, _)| *day > since))
            .map(|(_, signal)| signal)
            .collect();
        signals.sort_by(|a, b| {
            b.date.cmp(&a.date).then(a.cell.cmp(&b.cell)).then(a.method.cmp(&b.method))
        });
        signals
    }
}

impl Series {
    /// All signals, each with the last day that it counts.
    pub fn signals(&self) -> Vec<(i32, Signal)> {
        let of_line = |line: &Line| {
            let mut signals = Vec::new();
            for (method, said) in &line.said {
                for (at, said) in said.iter().enumerate() {
                    let Some(Verdict { expected, upper: Some(upper), signal: true }) = *said else {
                        continue;
                    };
                    let day = line.day(at);
                    signals.push((
                        day + line.step - 1,
                        Signal {
                            cell: self.cell.clone(),
                            method: *method,
                            date: iso(day),
                            days: line.step,
                            count: line.counts[at],
                            expected,
                            upper,
                        },
                    ));
                }
            }
            signals
        };
        [of_line(&self.days), of_line(&self.weeks)].concat()
    }
}

impl Line {
    fn empty() -> Line {
        Line { first: 0, step: 1, counts: Vec::new(), said: Vec::new() }
    }

    /// Days without a count have none.
    fn new(days: &BTreeMap<i32, f64>, (first, last): (i32, i32), step: i32) -> Line {
        let mut counts = vec![0.0; ((last - first) / step) as usize + 1];
        for (day, count) in days {
            counts[((day - first) / step) as usize] += count;
        }
        Line { first, step, counts, said: Vec::new() }
    }

    /// The sums of whole weeks from Monday.
    fn weeks(&self) -> Line {
        // 1970 began on a Thursday.
        let skipped = (-(self.first + 3)).rem_euclid(7) as usize;
        let (weeks, _) = self.counts.get(skipped..).unwrap_or_default().as_chunks::<7>();
        let counts = weeks.iter().map(|days| days.iter().sum()).collect();
        Line { first: self.first + skipped as i32, step: 7, counts, said: Vec::new() }
    }

    /// The day on which a count begins.
    pub fn day(&self, at: usize) -> i32 {
        self.first + at as i32 * self.step
    }

    fn ears(mut self) -> Line {
        let least_deviation = LEAST_DEVIATION;
        let (usual, c3) =
            (Ears { least_deviation, ..Ears::C1 }, Ears { least_deviation, ..Ears::C3 });
        self.said.push((Method::C1, ears::c1(&self.counts, usual)));
        self.said.push((Method::C2, ears::c2(&self.counts, usual)));
        self.said.push((Method::C3, ears::c3(&self.counts, c3)));
        self
    }

    /// Asks the methods that compare years, with as many of five years as there are, but three at
    /// least. Only the last `weeks` are judged.
    fn of_years(mut self, weeks: usize) -> Line {
        let usual = Farrington::default();
        let years = |judged: usize| {
            (self.counts.len().saturating_sub(usual.half_window + judged) / 52).min(usual.years)
        };
        // Three years for all weeks that are asked about are better than four for the last one.
        let years = years(weeks.clamp(1, 52)).max(years(1).min(3));
        if years < 3 {
            return self;
        }
        let (usual, improved) =
            (Farrington { years, ..usual }, Noufaily { years, ..Noufaily::default() });
        // Weeks before the oldest reference year of the first judged week are left out.
        let past = years * 52 + usual.half_window;
        let begin = self.counts.len().saturating_sub(weeks + past);
        let of = |said: Vec<Option<Verdict>>| [vec![None; begin], said].concat();
        let counts = &self.counts[begin..];
        let said = [
            (Method::Farrington, of(farrington(counts, usual))),
            (Method::Noufaily, of(noufaily(counts, improved))),
        ];
        self.said.extend(said);
        self
    }

    /// The verdicts of one method.
    pub fn of(&self, method: Method) -> Option<&[Option<Verdict>]> {
        self.said.iter().find(|(other, _)| *other == method).map(|(_, said)| said.as_slice())
    }
}

/// So that one case after quiet days is no signal.
const LEAST_DEVIATION: f64 = 0.5;

/// A day in ISO 8601.
pub fn iso(day: i32) -> String {
    Date::from_day_number(day).map_or(String::new(), Date::to_iso)
}

/// Compares what was said with what is known. Series without a known outbreak are left out: nobody
/// may have looked at them.
fn records(series: &[Series], known: &[Known]) -> BTreeMap<Method, Record> {
    let mut records: BTreeMap<Method, Record> = BTreeMap::new();
    for series in series {
        let of_series: Vec<&Known> = known.iter().filter(|it| it.concerns(&series.cell)).collect();
        if of_series.is_empty() {
            continue;
        }
        for line in [&series.days, &series.weeks] {
            let place = |day: i32| (day - line.first).div_euclid(line.step);
            let places: Vec<RangeInclusive<usize>> = of_series
                .iter()
                .filter(|it| place(it.last) >= 0)
                .map(|it| place(it.first).max(0) as usize..=place(it.last) as usize)
                .collect();
            for (method, said) in &line.said {
                records.entry(*method).or_default().add(Record::of(said, &places));
            }
        }
    }
    records
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL: Extent = Extent { weeks: usize::MAX / 2, threads: NonZeroUsize::MIN };

    fn cell() -> Cell {
        Cell { district: "Leeds".to_owned(), syndrome: "fever".to_owned() }
    }

    /// Counts by day, which begin on Monday, 2024-01-01.
    fn counts(days: impl IntoIterator<Item = f64>) -> Counts {
        let mut counts = Counts::default();
        for (day, count) in (19_723..).zip(days) {
            counts.add(cell(), day, count);
        }
        counts
    }

    #[test]
    fn a_day_far_above_the_last_ones_is_a_signal() {
        let days = (0..30).map(|day| if day == 29 { 40.0 } else { 5.0 + f64::from(day % 3) });
        let watch = Watch::new(&counts(days), &[], ALL);
        let signals = watch.signals(7);
        let methods: Vec<Method> = signals.iter().map(|signal| signal.method).collect();
        // C3 looks at the days before.
        assert_eq!(methods, [Method::C1, Method::C2]);
        assert_eq!((signals[0].date.as_str(), signals[0].count), ("2024-01-30", 40.0));
        assert!(watch.signals(0).is_empty());
        let found = Found::of(&signals);
        assert!(found.len() == 1 && found[0].is_strong());
        assert_eq!(found[0].methods(), "EARS C1, EARS C2");
    }

    #[test]
    fn weeks_are_whole_and_begin_on_monday() {
        let mut counts = Counts::default();
        for day in 19_725..19_745 {
            counts.add(cell(), day, 1.0);
        }
        let weeks = &Watch::new(&counts, &[], ALL).series[0].weeks;
        assert_eq!((weeks.first, weeks.counts.as_slice()), (19_730, &[7.0, 7.0][..]));
    }

    #[test]
    fn years_are_compared_from_the_fourth_on() {
        let year = |years: usize| {
            let counts = counts((0..years * 371).map(|day| 3.0 + (day % 5) as f64));
            Watch::new(&counts, &[], Extent { weeks: 4, ..ALL }).series.remove(0).weeks
        };
        assert!(year(2).of(Method::Farrington).is_none());
        let weeks = year(4);
        let judged = weeks.of(Method::Farrington).unwrap().iter().flatten().count();
        assert_eq!(judged, 4);
        assert_eq!(weeks.of(Method::Noufaily).unwrap().len(), weeks.counts.len());
    }

    #[test]
    fn outbreaks_of_the_past_are_compared() {
        let days = (0..60)
            .map(|day| if (40..45).contains(&day) { 40.0 } else { 5.0 + f64::from(day % 3) });
        let known = Known {
            district: "Leeds".into(),
            syndrome: String::new(),
            first: 19_763,
            last: 19_767,
        };
        let watch = Watch::new(&counts(days), &[known], ALL);
        let c2 = watch.records[&Method::C2];
        assert_eq!((c2.outbreaks, c2.found, c2.waited), (1, 1, 0));
    }
}
