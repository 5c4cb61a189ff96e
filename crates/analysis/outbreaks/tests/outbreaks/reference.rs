//! The methods give what R's package `surveillance` gives on the same series. `reference/make.R`
//! made both.

use medveil_outbreaks::Verdict;
use medveil_outbreaks::ears::{self, Ears};
use medveil_outbreaks::farrington::{Farrington, farrington};
use medveil_outbreaks::noufaily::{Noufaily, noufaily};

/// A series, and a column of results for each method. Nothing stands where there is no result.
struct Series {
    name: &'static str,
    counts: Vec<f64>,
    results: [Vec<Option<f64>>; 6],
}

fn series() -> Vec<Series> {
    let mut all: Vec<Series> = Vec::new();
    for line in include_str!("../reference/series.csv").lines().skip(1) {
        let mut fields = line.split(',');
        let name = fields.next().unwrap();
        if all.last().is_none_or(|last| last.name != name) {
            all.push(Series { name, counts: Vec::new(), results: Default::default() });
        }
        let last = all.last_mut().unwrap();
        last.counts.push(fields.next().unwrap().parse().unwrap());
        last.results.iter_mut().for_each(|of| of.push(fields.next().unwrap().parse().ok()));
    }
    all
}

/// Compares the highest counts that are no signals, and returns how many there were.
fn compare(series: &Series, said: &[Option<Verdict>], column: usize) -> usize {
    let mut compared = 0;
    for (at, (said, expected)) in said.iter().zip(&series.results[column]).enumerate() {
        // R writes 0 for the method of 1996 where there are too few cases.
        let upper = said.and_then(|said| said.upper);
        let expected = expected.filter(|upper| column != 3 || *upper > 0.0);
        let near = match (upper, expected) {
            (Some(upper), Some(expected)) => {
                compared += 1;
                (upper - expected).abs() <= 1e-9 * expected.max(1.0)
            }
            (upper, expected) => upper.is_none() && expected.is_none(),
        };
        assert!(near, "{}, {at}: {upper:?} is not {expected:?}", series.name);
    }
    compared
}

#[test]
fn ears_gives_the_thresholds_of_the_reference() {
    let mut compared = 0;
    for series in series().iter().filter(|series| series.name.starts_with("daily")) {
        let least_deviation = if series.name == "daily_busy" { 0.0 } else { 0.5 };
        let (c1, c3) = (Ears { least_deviation, ..Ears::C1 }, Ears { least_deviation, ..Ears::C3 });
        compared += compare(series, &ears::c1(&series.counts, c1), 0);
        compared += compare(series, &ears::c2(&series.counts, c1), 1);
        compared += compare(series, &ears::c3(&series.counts, c3), 2);
    }
    assert_eq!(compared, 3 * (113 + 111 + 109));
}

#[test]
fn farrington_gives_the_thresholds_of_the_reference() {
    let weekly = series();
    let weekly = weekly.iter().filter(|series| series.name.starts_with("weekly"));
    let compared: usize = weekly
        .map(|series| compare(series, &farrington(&series.counts, Farrington::default()), 3))
        .sum();
    assert!(compared > 450, "{compared}");
}

#[test]
fn noufaily_gives_the_thresholds_of_the_reference() {
    let mut compared = 0;
    for series in series().iter().filter(|series| series.name.starts_with("weekly")) {
        let said = noufaily(&series.counts, Noufaily::default());
        compared += compare(series, &said, 5);
        let expected = said.iter().map(|said| {
            said.filter(|said| said.upper.is_some())
                .map(|said| Verdict { upper: Some(said.expected), ..said })
        });
        compare(series, &expected.collect::<Vec<_>>(), 4);
    }
    assert!(compared > 450, "{compared}");
}
