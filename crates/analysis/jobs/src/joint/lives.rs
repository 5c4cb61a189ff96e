//! The times and events of all hospitals, from which the combiner draws survival curves.

use std::collections::BTreeMap;

use medveil_deid_core::utility::Lifetime;
use medveil_errors::phrase;
use medveil_masks::Bag;

use super::numbers::impossible_sum;
use crate::census::Census;
use crate::error::JobError;
use crate::question::{Baseline, Kind, Question};

/// The maximum number of patients, each of whom the combiner holds in memory.
const MOST_PATIENTS: u64 = 20_000_000;

/// Lives that are alike: their time, event and group, and how many they are.
pub(super) type TiedLives = (f64, bool, u16, u64);

impl Question {
    /// Whether it has a Cox regression in which all hospitals share the baseline hazard. The
    /// combiner of such a job can work out the predictors of single patients.
    pub fn has_common_baseline(&self) -> bool {
        self.kind == Kind::Survival
            && !self.predictors.is_empty()
            && self.baseline != Some(Baseline::Hospital)
    }
}

/// The first bag for the lives of so many patients.
pub(super) fn bag(census: &Census) -> Result<Bag, JobError> {
    match census.patients {
        ..=MOST_PATIENTS => {
            Ok(Bag { keys: census.patients.min(8000) as u32, longest: 11, salt: 0 })
        }
        _ => Err(JobError::TooLarge(phrase!(
            "survival has more than 20 million patients",
            "生存分析的患者超过 2000 万",
        ))),
    }
}

/// A hospital's bag of lives.
pub(super) fn fill(bag: Bag, lives: &[Lifetime]) -> Result<Vec<i128>, JobError> {
    let mut counts = BTreeMap::new();
    for Lifetime { time, event, group } in lives {
        let (time, group) = (time.to_be_bytes(), (*group as u16).to_be_bytes());
        *counts.entry([&time[..], &[u8::from(*event)], &group].concat()).or_default() += 1;
    }
    bag.fill(&counts).ok_or_else(|| {
        JobError::Protocol(phrase!("the call does not belong to the query", "该请求不属于此查询"))
    })
}

/// The lives of all hospitals, in the order of time.
pub(super) fn read(
    counts: &BTreeMap<Vec<u8>, u64>,
    groups: usize,
    census: &Census,
) -> Result<Vec<TiedLives>, JobError> {
    let alike = |(key, count): (&Vec<u8>, &u64)| {
        let (time, &[event, high, low]) = key.split_first_chunk()? else { return None };
        let (time, group) = (f64::from_be_bytes(*time), u16::from_be_bytes([high, low]));
        let is_possible =
            time.is_finite() && time.is_sign_positive() && usize::from(group) < groups;
        is_possible.then_some((time, event == 1, group, *count))
    };
    let is_whole = counts.values().sum::<u64>() == census.patients;
    counts.iter().map(alike).collect::<Option<_>>().filter(|_| is_whole).ok_or_else(impossible_sum)
}

pub(super) fn expand(all: &[TiedLives]) -> Vec<Lifetime> {
    let of = |&(time, event, group, count): &TiedLives| {
        std::iter::repeat_n(Lifetime { time, event, group: group.into() }, count as usize)
    };
    all.iter().flat_map(of).collect()
}

/// The distinct event times. `all` is in the order of time.
pub(super) fn event_times(all: &[TiedLives]) -> Vec<f64> {
    let mut times: Vec<f64> = all.iter().filter(|alike| alike.1).map(|alike| alike.0).collect();
    times.dedup();
    times
}
