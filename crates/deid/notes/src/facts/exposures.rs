//! Work and journeys that a history names as causes of disease.

use medveil_identifiers::code::us_state;
use medveil_identifiers::name;

use super::{clause, sentence};
use crate::cues::{Phrase, cues, is_numeral, trailing};

cues!(HAZARDOUS_WORK, HAZARD, DENIAL, TRAVEL, ORIGIN_LEAD, COUNTRY, LARGE_CITY, YEARS);

/// A hazardous trade with its duration or its hazard: 从事电焊工作20年. Alone, it is a demographic.
pub(super) fn is_hazardous_work(work: Phrase<'_>) -> bool {
    let has_hazard =
        |side: &str| HAZARD.find(side).is_some_and(|at| DENIAL.find(&side[..at]).is_none());
    // The rule for employers begins after the 从 of 从事.
    HAZARDOUS_WORK.contains(work.as_str().trim_start_matches('事'))
        && (clause(work).into_iter().any(has_duration)
            || sentence(work).into_iter().any(has_hazard))
}

fn has_duration(text: &str) -> bool {
    let is_count = |(at, _): (usize, &str)| {
        let count = trailing(text[..at].trim_end_matches('余'), 4, |c| is_numeral(c) || c == '多');
        (1..=3).contains(&count.chars().count())
    };
    text.match_indices('年').any(is_count) || YEARS.find(text).is_some() && !text.contains(" old")
}

/// A country or a state that the patient has travelled to, and does not come from.
pub(super) fn is_destination(place: Phrase<'_>) -> bool {
    if place.as_str().starts_with(name::is_han) && !COUNTRY.begins(place.as_str()) {
        return false;
    }
    let is_large = |name: &str| {
        COUNTRY.contains(name)
            || name.len() > 2 && us_state::is_state(name) && !LARGE_CITY.contains(name)
    };
    let names = place.as_str().split([',', '、']).flat_map(|names| names.split(" and "));
    if !names.map(str::trim).filter(|name| !name.is_empty()).all(is_large) {
        return false;
    }
    // Georgia and Jordan are people too.
    let sides = sentence(place);
    let is_placed = [" to", " in", " from"].iter().any(|lead| place.label().ends_with(lead));
    (is_placed || !name::is_western_name(place.as_str()))
        && sides.iter().any(|side| TRAVEL.find(side).is_some())
        && sides.iter().all(|side| ORIGIN_LEAD.find(side).is_none())
}
