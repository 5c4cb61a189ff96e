//! Runs usual analyses that follow patients across tables, on the input and on the release.
//!
//! The diagnoses, drugs and tests are chosen on the input, as the most common ones.

use std::cmp::Reverse;

use foldhash::HashMap;
use medveil_deid_core::assess::{Analysis, LinkedFigure};

use crate::event::{ClinicalEntry, EntryTopic, Event, EventDay};
use crate::history::{PatientHistory, Population};

/// The numbers of diagnoses and of tests that are analysed.
const DIAGNOSES: usize = 10;
const TESTS: usize = 10;

/// A count or a mean that changes by more than this share could change a conclusion.
const MATERIAL: f64 = 0.1;

/// Few patients may have the event, so a hazard ratio can depend on this share of them.
const MATERIAL_PATIENTS: f64 = 0.02;

/// A trend needs so many results beyond the first of each patient.
const FEWEST_RESULTS: f64 = 10.0;

const RETURN_DAYS: i32 = 30;

#[derive(Clone, Copy, PartialEq, Eq)]
enum DataSide {
    Input,
    Release,
}

const SIDES: [DataSide; 2] = [DataSide::Input, DataSide::Release];

/// The patients of a diagnosis by their index, each with the day on which it was first made.
type DiagnosisCohort = Vec<(usize, Option<i32>)>;

pub(crate) fn figures(population: &Population<'_>) -> Vec<LinkedFigure> {
    let histories = &population.histories[..];
    let diagnoses = most_common(histories.iter(), EntryTopic::Diagnosis, DIAGNOSES);
    let cohorts = SIDES.map(|side| side.cohorts(histories, &diagnoses));
    let sizes = cohorts.each_ref().map(|all| Some(members(all)));
    let drugs = usual_drugs(histories, &cohorts[0]);
    let delays = [0, 1].map(|at| SIDES[at].days_to_drug(histories, &cohorts[at], &drugs));
    let relative = [
        (Analysis::Cohorts, sizes),
        (Analysis::Returns, SIDES.map(|side| side.returns(population))),
        (Analysis::CodesPerPatient, SIDES.map(|side| side.codes_per_patient(histories))),
        (Analysis::DaysToDrug, delays),
    ];
    let figures = relative.into_iter().filter_map(|(analysis, [before, after])| {
        let first = before.filter(|before| *before > 0.0 || analysis == Analysis::DaysToDrug)?;
        let changed = after.is_none_or(|after| (after - first).abs() > MATERIAL * first);
        Some(LinkedFigure { analysis, before, after, changed })
    });
    figures.chain(trend(histories, &cohorts)).collect()
}

/// Compares each patient's time from the first date to the last. A mean would hide that only the
/// survivors have lost theirs, so it counts the patients whose own time has changed.
pub(crate) fn survival<'a>(
    histories: impl Iterator<Item = &'a PatientHistory<'a>>,
) -> Option<LinkedFigure> {
    let both = |own: &PatientHistory<'_>| {
        Some((DataSide::Input.follow_up(own)?, DataSide::Release.follow_up(own)))
    };
    let times: Vec<(f64, Option<f64>)> = histories.filter_map(both).collect();
    let differs = |(before, after): &&(f64, Option<f64>)| {
        after.is_none_or(|after| (after - before).abs() > MATERIAL * before)
    };
    Some(LinkedFigure {
        analysis: Analysis::Survival,
        before: Some(mean(times.iter().map(|(before, _)| *before))?),
        after: mean(times.iter().filter_map(|(_, after)| *after)),
        changed: times.iter().filter(differs).count() as f64
            > MATERIAL_PATIENTS * times.len() as f64,
    })
}

fn members(cohorts: &[DiagnosisCohort]) -> f64 {
    cohorts.iter().map(Vec::len).sum::<usize>() as f64
}

/// The subjects that the most patients have in the input.
fn most_common<'a>(
    histories: impl Iterator<Item = &'a PatientHistory<'a>>,
    topic: EntryTopic,
    count: usize,
) -> Vec<u32> {
    let mut all: Vec<_> = patients_by_subject(histories, topic).into_iter().collect();
    all.sort_unstable_by_key(|(subject, patients)| (Reverse(*patients), *subject));
    all.into_iter().take(count).map(|(subject, _)| subject).collect()
}

fn patients_by_subject<'a>(
    histories: impl Iterator<Item = &'a PatientHistory<'a>>,
    topic: EntryTopic,
) -> HashMap<u32, u32> {
    // By subject: its patients, and the last of them, from 1.
    let mut counts = HashMap::<u32, (u32, u32)>::default();
    for (patient, history) in (1..).zip(histories) {
        for event in history.events {
            for entry in DataSide::Input.entries(event, topic) {
                let (count, last) = counts.entry(entry.subject).or_default();
                *count += u32::from(std::mem::replace(last, patient) != patient);
            }
        }
    }
    counts.into_iter().map(|(subject, (count, _))| (subject, count)).collect()
}

/// The drug that each cohort takes most, compared with as many other patients. Only a sample of
/// those is needed.
fn usual_drugs(histories: &[PatientHistory<'_>], cohorts: &[DiagnosisCohort]) -> Vec<Option<u32>> {
    const SAMPLE: usize = 2000;
    let others = histories.iter().step_by(histories.len() / SAMPLE + 1);
    let usual = patients_by_subject(others.clone(), EntryTopic::Drug);
    let drugs = cohorts.iter().map(|cohort| {
        let members =
            cohort.iter().step_by(cohort.len() / SAMPLE + 1).map(|(at, _)| &histories[*at]);
        let ratio = members.len() as f64 / others.len() as f64;
        let excess = |(drug, patients): (u32, u32)| {
            (f64::from(patients) - ratio * f64::from(usual.get(&drug).copied().unwrap_or(0)), drug)
        };
        let drugs = patients_by_subject(members, EntryTopic::Drug).into_iter().map(excess);
        drugs.max_by(|a, b| a.0.total_cmp(&b.0).then(a.1.cmp(&b.1))).map(|(_, drug)| drug)
    });
    drugs.collect()
}

/// The trend that the release changes most, of those of common tests in each cohort.
fn trend(
    histories: &[PatientHistory<'_>],
    cohorts: &[Vec<DiagnosisCohort>; 2],
) -> Option<LinkedFigure> {
    let tests = most_common(histories.iter(), EntryTopic::Result, TESTS);
    let [before, after] = [0, 1].map(|at| SIDES[at].trends(histories, &cohorts[at], &tests));
    let compare = |(before, after): (TrendSums, TrendSums)| {
        let (slope, error) = before.estimate()?;
        Some((slope / error, after.estimate().map(|(slope, _)| slope / error)))
    };
    let change =
        |(before, after): &(f64, Option<f64>)| after.map_or(f64::MAX, |a| (a - before).abs());
    let all = before.into_iter().zip(after).filter_map(compare);
    let worst = all.rev().max_by(|a, b| change(a).total_cmp(&change(b)))?;
    let (before, after, changed) = (Some(worst.0), worst.1, change(&worst) > 1.0);
    Some(LinkedFigure { analysis: Analysis::Trend, before, after, changed })
}

impl DataSide {
    fn day(self, moment: Option<EventDay>) -> Option<i32> {
        let moment = moment.filter(|moment| moment.day != i32::MIN)?;
        if self == DataSide::Input { Some(moment.day) } else { moment.released }
    }

    /// The days from a patient's first date to the last; `None` unless they differ.
    fn follow_up(self, history: &PatientHistory<'_>) -> Option<f64> {
        let moments = history.events.iter().flat_map(|event| [event.start, event.end]);
        let days = moments.filter_map(|moment| self.day(moment));
        Some(f64::from(days.clone().max()? - days.min()?)).filter(|days| *days > 0.0)
    }

    fn entries(self, event: &Event, topic: EntryTopic) -> impl Iterator<Item = &ClinicalEntry> {
        let from_topic = event.entries.iter().skip_while(move |entry| entry.topic < topic);
        let entries = from_topic.take_while(move |entry| entry.topic == topic);
        entries.filter(move |entry| self == DataSide::Input || !entry.is_lost)
    }

    /// A patient's subjects in ascending order, each with its first day.
    fn first_days(
        self,
        history: &PatientHistory<'_>,
        topic: EntryTopic,
    ) -> Vec<(u32, Option<i32>)> {
        let mut all = Vec::new();
        for event in history.events {
            let day = self.day(event.start);
            all.extend(self.entries(event, topic).map(|entry| (entry.subject, day)));
        }
        all.sort_unstable_by_key(|(subject, day)| (*subject, day.unwrap_or(i32::MAX)));
        all.dedup_by_key(|(subject, _)| *subject);
        all
    }

    fn cohorts(self, histories: &[PatientHistory<'_>], diagnoses: &[u32]) -> Vec<DiagnosisCohort> {
        let mut cohorts = vec![DiagnosisCohort::new(); diagnoses.len()];
        for (patient, history) in histories.iter().enumerate() {
            for (diagnosis, day) in self.first_days(history, EntryTopic::Diagnosis) {
                if let Some(at) = diagnoses.iter().position(|common| *common == diagnosis) {
                    cohorts[at].push((patient, day));
                }
            }
        }
        cohorts
    }

    fn codes_per_patient(self, histories: &[PatientHistory<'_>]) -> Option<f64> {
        let patients = histories.iter().filter(|own| self == DataSide::Input || own.is_released());
        let codes = patients.map(|own| self.first_days(own, EntryTopic::Diagnosis).len() as f64);
        mean(codes)
    }

    fn returns(self, population: &Population<'_>) -> Option<f64> {
        let (mut returns, mut is_dated) = (0, false);
        for history in &population.histories {
            let stay = |event: &Event| {
                let start = self.day(event.start).filter(|_| population.is_visit(event))?;
                // No wait can be counted from a discharge that the release hides.
                let has_end = DataSide::Input.day(event.end).is_some();
                Some((start, if has_end { self.day(event.end) } else { Some(start) }))
            };
            let mut stays: Vec<_> = history.events.iter().filter_map(stay).collect();
            stays.sort_unstable();
            let waits = stays.windows(2).filter_map(|pair| Some(pair[1].0 - pair[0].1?));
            returns += waits.filter(|wait| (0..=RETURN_DAYS).contains(wait)).count();
            is_dated |= !stays.is_empty();
        }
        is_dated.then_some(returns as f64)
    }

    fn days_to_drug(
        self,
        histories: &[PatientHistory<'_>],
        cohorts: &[DiagnosisCohort],
        drugs: &[Option<u32>],
    ) -> Option<f64> {
        let delay = |(patient, diagnosed): (usize, Option<i32>), drug: u32| {
            let has_drug =
                |event: &&Event| self.entries(event, EntryTopic::Drug).any(|e| e.subject == drug);
            let events = histories[patient].events.iter().filter(has_drug);
            let delays = events.filter_map(|event| Some(self.day(event.start)? - diagnosed?));
            delays.filter(|days| *days >= 0).min().map(f64::from)
        };
        let treated =
            cohorts.iter().zip(drugs).filter_map(|(cohort, drug)| Some((cohort, (*drug)?)));
        mean(treated.flat_map(|(all, drug)| all.iter().filter_map(move |own| delay(*own, drug))))
    }

    /// The trend of each test in all patients, and then in each cohort.
    fn trends(
        self,
        histories: &[PatientHistory<'_>],
        cohorts: &[DiagnosisCohort],
        tests: &[u32],
    ) -> Vec<TrendSums> {
        let mut memberships = vec![vec![0]; histories.len()];
        for (number, cohort) in (1..).zip(cohorts) {
            cohort.iter().for_each(|(patient, _)| memberships[*patient].push(number));
        }
        let mut trends = vec![TrendSums::default(); (cohorts.len() + 1) * tests.len()];
        let mut series = vec![Vec::new(); tests.len()];
        for (history, memberships) in histories.iter().zip(memberships) {
            for event in history.events.iter().filter(|_| history.events.len() > 1) {
                let Some(day) = self.day(event.start) else { continue };
                for entry in self.entries(event, EntryTopic::Result) {
                    let Some(test) = tests.iter().position(|t| *t == entry.subject) else {
                        continue;
                    };
                    let value =
                        f32::from_bits(entry.numbers[usize::from(self == DataSide::Release)]);
                    series[test].push((day.into(), value.into()));
                }
            }
            for (test, results) in series.iter_mut().enumerate().filter(|(_, own)| !own.is_empty())
            {
                let own = TrendSums::of_patient(results);
                results.clear();
                memberships.iter().for_each(|cohort| trends[cohort * tests.len() + test].add(own));
            }
        }
        trends
    }
}

/// The sums of a regression of results on time, with an intercept for each patient.
#[derive(Clone, Copy, Default)]
struct TrendSums {
    xx: f64,
    xy: f64,
    yy: f64,
    freedom: f64,
}

impl TrendSums {
    fn of_patient(results: &[(f64, f64)]) -> TrendSums {
        let count = results.len() as f64;
        let (x, y) = results.iter().fold((0.0, 0.0), |(x, y), (day, value)| (x + day, y + value));
        let mut trend = TrendSums { freedom: count - 1.0, ..TrendSums::default() };
        for (x, y) in results.iter().map(|(day, value)| (day - x / count, value - y / count)) {
            trend.add(TrendSums { xx: x * x, xy: x * y, yy: y * y, freedom: 0.0 });
        }
        trend
    }

    fn add(&mut self, other: TrendSums) {
        self.xx += other.xx;
        self.xy += other.xy;
        self.yy += other.yy;
        self.freedom += other.freedom;
    }

    /// The slope and its standard error.
    fn estimate(self) -> Option<(f64, f64)> {
        let slope = self.xy / self.xx;
        let error = ((self.yy - slope * self.xy) / (self.freedom - 1.0) / self.xx).sqrt();
        (self.freedom >= FEWEST_RESULTS && error > 0.0 && error.is_finite())
            .then_some((slope, error))
    }
}

fn mean(values: impl Iterator<Item = f64>) -> Option<f64> {
    let (sum, count) = values.fold((0.0, 0.0), |(sum, count), value| (sum + value, count + 1.0));
    (count > 0.0).then(|| sum / count)
}
