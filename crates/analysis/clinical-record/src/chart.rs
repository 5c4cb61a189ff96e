//! Puts one patient's entries in order, and finds the latest result of each test.

use std::collections::{BTreeMap, BTreeSet};

use crate::value::LOINC;
use crate::{ClinicalTime, Concept, Entry, Section, Standing, State, Warning};

/// Some vendors add this LOINC code to every vital sign.
const VITAL_SIGNS: &str = "8716-3";

/// An entry in its place among the others.
#[non_exhaustive]
pub struct ChartEntry {
    pub entry: Entry,
    /// The number of the resource from which it was read.
    pub resource: usize,
    /// The Unix time by which it was sorted.
    pub seconds: Option<i64>,
    /// The results of one test have the same number.
    pub series: Option<usize>,
    /// Whether it is a valid result, and no other of its series is later for certain.
    pub is_latest: bool,
}

/// The entries, each given with the number of its resource, as of `now`. The newest come first.
pub fn chart(entries: Vec<(usize, Entry)>, now: ClinicalTime) -> Vec<ChartEntry> {
    let offset = usual_offset(entries.iter().filter_map(|(_, entry)| entry.time()));
    let seconds = |time: Option<ClinicalTime>| time.map(|time| time.span(offset).start);
    let mut chart = Vec::with_capacity(entries.len());
    for (resource, mut entry) in entries {
        apply_dates(&mut entry, now);
        let seconds = seconds(entry.time());
        chart.push(ChartEntry { entry, resource, seconds, series: None, is_latest: false });
    }
    // At equal times, the later record comes first. Components keep their order.
    chart.sort_by_cached_key(|placed| {
        let revision = (finality(&placed.entry), seconds(placed.entry.recorded));
        std::cmp::Reverse((placed.seconds, revision, placed.resource))
    });
    for (number, members) in series(&chart).into_iter().enumerate() {
        members.iter().for_each(|at| chart[*at].series = Some(number));
        mark_latest(&mut chart, members);
    }
    chart
}

/// The offset that most times have. It sorts those without a zone, but decides nothing.
fn usual_offset(times: impl Iterator<Item = ClinicalTime>) -> i64 {
    let mut counts = BTreeMap::<i64, usize>::new();
    for offset in times.filter_map(ClinicalTime::offset) {
        *counts.entry(offset).or_default() += 1;
    }
    counts.into_iter().max_by_key(|(_, count)| *count).map_or(0, |(offset, _)| offset)
}

/// What has ended, or has not begun, is not current, whatever its status says.
fn apply_dates(entry: &mut Entry, now: ClinicalTime) {
    if entry.standing() >= Standing::Past {
        return;
    }
    let lasts = matches!(
        entry.section,
        Section::Alerts | Section::Allergies | Section::Diagnoses | Section::Medications
    );
    if entry.start.is_some_and(|start| now.precedes(start)) {
        match entry.section {
            Section::Medications => entry.add_state(State::Planned),
            _ => entry.warn(Warning::FutureTime),
        }
    } else if lasts && entry.end.is_some_and(|end| end.precedes(now)) {
        if entry.states.contains(&State::Active) {
            entry.warn(Warning::PastItsEnd);
        } else if !entry.states.contains(&State::Recurrent) {
            entry.add_state(State::Ended);
        }
    }
}

fn finality(entry: &Entry) -> i8 {
    let has = |state| i8::from(entry.states.contains(&state));
    has(State::Corrected) - has(State::Preliminary)
}

/// The positions of the results of each test.
///
/// LOINC codes identify a test. Otherwise name, code and sample must agree, since glucose in
/// blood and in urine may have one name. A result without a code joins the only test of its name.
fn series(chart: &[ChartEntry]) -> Vec<Vec<usize>> {
    let results = chart.iter().map(|placed| &placed.entry).enumerate();
    let results: Vec<_> = results.filter(|(_, entry)| entry.section == Section::Results).collect();
    let name = |entry: &Entry| {
        let parent = entry.parent.as_ref().map_or("", Concept::name);
        format!("{}|{parent}|{}", entry.concept.name(), entry.sample).to_lowercase()
    };
    let coded_key = |entry: &Entry| {
        let codings = entry.concept.codings.iter();
        let loinc = codings.filter(|coding| coding.system == LOINC && !coding.code.is_empty());
        let mut codes = BTreeSet::from_iter(loinc.map(|coding| coding.code.as_str()));
        codes.remove(VITAL_SIGNS);
        match codes.is_empty() {
            true => Some(format!("{}|{}", name(entry), entry.concept.coding()?.code)),
            false => Some(Vec::from_iter(codes).join(" ")),
        }
    };
    let mut keys_by_name = BTreeMap::<String, BTreeSet<String>>::new();
    for (_, entry) in &results {
        keys_by_name.entry(name(entry)).or_default().extend(coded_key(entry));
    }
    let mut series = BTreeMap::<String, Vec<usize>>::new();
    for (at, entry) in results {
        let namesakes = &keys_by_name[&name(entry)];
        let namesake = namesakes.first().filter(|_| namesakes.len() == 1);
        let key = coded_key(entry).or_else(|| namesake.cloned()).unwrap_or_else(|| name(entry));
        series.entry(key).or_default().push(at);
    }
    series.into_values().collect()
}

fn mark_latest(chart: &mut [ChartEntry], mut valid: Vec<usize>) {
    valid.retain(|at| chart[*at].entry.standing() <= Standing::Past);
    let Some(&first) = valid.first() else { return };
    let newest = &chart[first].entry;
    let mut quantities = valid.iter().filter_map(|at| chart[*at].entry.quantity());
    let has_several_units =
        quantities.next().is_some_and(|one| quantities.any(|other| !one.has_same_unit(other)));
    valid.retain(|at| *at == first || may_be_later(&chart[*at].entry, newest));
    // The components of one observation have no order.
    let is_undecided = valid.iter().any(|at| chart[*at].resource != chart[first].resource);
    valid.iter().for_each(|at| chart[*at].is_latest = true);
    let warnings = &mut chart[first].entry.warnings;
    warnings.extend(is_undecided.then_some(Warning::UnknownOrder));
    warnings.extend(has_several_units.then_some(Warning::SeveralUnits));
}

/// Whether a different result may be later than the one that was sorted first.
fn may_be_later(result: &Entry, first: &Entry) -> bool {
    let is_earlier = result.time().zip(first.time()).is_some_and(|(time, first_time)| {
        let is_same_sample = time == first_time && time.clock_text().is_some();
        time.precedes(first_time) || is_same_sample && finality(result) < finality(first)
    });
    !is_earlier && result.value != first.value
}
