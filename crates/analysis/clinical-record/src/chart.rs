//! Puts one patient's entries in order, and finds the latest result of each test.

use std::collections::{BTreeMap, BTreeSet};

use crate::value::LOINC;
use crate::{
    ClinicalTime, Concept, Entry, Quantity, ResultValue, Section, Standing, State, Warning,
};

/// Some vendors add this LOINC code to every vital sign.
const VITAL_SIGNS: &str = "8716-3";

/// HL7's interpretations of a susceptibility test (table 0078), and their names.
const SUSCEPTIBILITIES: &str =
    "S I R SDD NS MS VS susceptible sensitive intermediate resistant 敏感 中介 耐药";

/// An entry in its place among the others.
pub struct ChartEntry {
    pub entry: Entry,
    /// The number of the resource from which it was read.
    pub resource: usize,
    /// The Unix time by which it was sorted.
    pub seconds: Option<i64>,
    /// The results of one test, sample and unit have the same number.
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
    let mut number = 0;
    for results in tests(&chart) {
        let (series, mut leads) = (by_unit(&chart, results), Vec::new());
        for members in series {
            members.iter().for_each(|at| chart[*at].series = Some(number));
            leads.extend(mark_latest(&mut chart, members));
            number += 1;
        }
        // A reader of one series must learn that another may have a later result.
        leads.retain(|at| chart[*at].entry.quantity().is_some());
        if leads.len() > 1 {
            leads.iter().for_each(|at| chart[*at].entry.warn(Warning::SeveralUnits));
        }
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
            entry.states.retain(|state| *state != State::InProgress);
            entry.add_state(State::Ended);
        }
    }
}

fn finality(entry: &Entry) -> i8 {
    let has = |state| i8::from(entry.states.contains(&state));
    has(State::Corrected) - has(State::Preliminary)
}

/// The positions of the results of each test on one kind of sample.
///
/// LOINC codes identify a test. Otherwise name and code must agree. The sample must agree in either
/// case, since one code serves all cultures. A result without a code joins the only test of its
/// name.
fn tests(chart: &[ChartEntry]) -> Vec<Vec<usize>> {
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
            false => {
                Some(format!("{}|{}", Vec::from_iter(codes).join(" "), entry.sample.to_lowercase()))
            }
        }
    };
    let mut keys_by_name = BTreeMap::<String, BTreeSet<String>>::new();
    for (_, entry) in &results {
        keys_by_name.entry(name(entry)).or_default().extend(coded_key(entry));
    }
    let mut tests = BTreeMap::<(String, Option<usize>), Vec<usize>>::new();
    for (at, entry) in results {
        let namesakes = &keys_by_name[&name(entry)];
        let namesake = namesakes.first().filter(|_| namesakes.len() == 1);
        let key = coded_key(entry).or_else(|| namesake.cloned()).unwrap_or_else(|| name(entry));
        // A susceptibility is about one isolate, which the source need not name.
        let isolate = (entry.has_isolate || is_susceptibility(entry)).then_some(at);
        tests.entry((key, isolate)).or_default().push(at);
    }
    tests.into_values().collect()
}

fn is_susceptibility(result: &Entry) -> bool {
    let value = result.value.iter().filter_map(|value| match value {
        ResultValue::Concept(concept) => Some(concept),
        _ => None,
    });
    let judgements = result.interpretations.iter().chain(value);
    let terms = judgements.flat_map(|judgement| {
        judgement.codings.iter().map(|coding| coding.code.as_str()).chain([judgement.name()])
    });
    let text = result.value.as_ref().map(ResultValue::text).unwrap_or_default();
    let mut terms = terms.chain(text.split([' ', '(', ')', '（', '）']));
    terms.any(|term| SUSCEPTIBILITIES.split(' ').any(|known| known.eq_ignore_ascii_case(term)))
}

/// Splits the results of a test into a series for each unit. Those that are no quantity, such as a
/// pending one, stand with the newest quantity.
fn by_unit(chart: &[ChartEntry], results: Vec<usize>) -> Vec<Vec<usize>> {
    let (mut units, mut series) = (Vec::<&Quantity>::new(), vec![Vec::new()]);
    for at in results {
        let mut position = 0;
        if let Some(quantity) = chart[at].entry.quantity() {
            position =
                units.iter().position(|it| it.has_same_unit(quantity)).unwrap_or(units.len());
            if position == units.len() {
                units.push(quantity);
                series.resize_with(units.len(), Vec::new);
            }
        }
        series[position].push(at);
    }
    series
}

/// Returns the position of the valid result that was sorted first.
fn mark_latest(chart: &mut [ChartEntry], mut valid: Vec<usize>) -> Option<usize> {
    valid.retain(|at| chart[*at].entry.standing() <= Standing::Past);
    let first = *valid.first()?;
    let newest = &chart[first].entry;
    valid.retain(|at| *at == first || may_be_later(&chart[*at].entry, newest));
    // The components of one observation have no order.
    let is_undecided = valid.iter().any(|at| chart[*at].resource != chart[first].resource);
    valid.iter().for_each(|at| chart[*at].is_latest = true);
    chart[first].entry.warnings.extend(is_undecided.then_some(Warning::UnknownOrder));
    Some(first)
}

/// Whether a different result may be later than the one that was sorted first.
fn may_be_later(result: &Entry, first: &Entry) -> bool {
    let is_earlier = result.time().zip(first.time()).is_some_and(|(time, first_time)| {
        let is_same_sample = time == first_time && time.clock_text().is_some();
        time.precedes(first_time) || is_same_sample && finality(result) < finality(first)
    });
    !is_earlier && result.value != first.value
}
