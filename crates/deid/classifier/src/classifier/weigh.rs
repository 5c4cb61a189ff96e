//! Chooses among the readings of one column.

use medveil_detect::Evidence;
use medveil_identifiers::kind::{Class, Kind};
use medveil_schema::evidence::Clue;
use medveil_schema::header::Header;

use super::readers::{self, Candidate, Reading};
use crate::draft::{Grounds, Verdict};
use crate::profile::ColumnProfile;

/// The verdict on a column, from its name and its values.
pub(super) fn by_name(profile: &ColumnProfile, header: &Header) -> Verdict {
    let finding = &profile.finding;
    let named = medveil_detect::header_kind(&finding.name);
    // The detector knows few countries' postcodes, regions and ethnic groups. Its doubt must not
    // release one.
    let place =
        named.filter(|kind| matches!(kind, Kind::Postcode | Kind::Geography | Kind::DivisionCode));
    let is_weaker = |kind: &Kind| *kind == Kind::UniqueId || !is_identifying(*kind);
    let proposed = match (finding.kind, named) {
        (Some(Kind::Sex), Some(kind @ (Kind::Ethnicity | Kind::MaritalStatus))) => Some(kind),
        (found, _) => found.filter(|kind| place.is_none() || !is_weaker(kind)).or(place),
    };
    let is_header = |evidence: &Evidence| matches!(evidence, Evidence::Header { points: 40.., .. });
    let is_named = place.is_some() || finding.evidence.iter().any(is_header);
    let column = Candidate { profile, header, named, proposed, is_named, is_label: false };
    choose(readers::read(&column)).expect("study content is always a reading")
}

/// Revises a verdict by the label that the source gives the column. A label only ever raises
/// protection, but one that names nothing identifying settles mere suspicions.
pub(super) fn by_label(profile: &ColumnProfile, label: &str, verdict: &mut Verdict) {
    let is_protected = verdict.column.kind.is_some_and(is_identifying);
    if is_protected && points(&verdict.grounds.clues) >= CLEAR {
        return;
    }
    let (header, named) = (&super::header(label), medveil_detect::header_kind(label));
    let is_named = named.is_some();
    let column = Candidate { profile, header, named, proposed: named, is_named, is_label: true };
    let mut readings = readers::read(&column);
    readings.retain(|reading| {
        let clues = &reading.verdict.grounds.clues;
        reading.verdict.column.kind.is_some_and(is_identifying)
            && clues.contains(&Clue::Header)
            && points(clues) >= CLEAR
    });
    match choose(readings) {
        Some(mut labelled) => {
            labelled.grounds.clues.insert(0, Clue::Label);
            labelled.column.label = verdict.column.label.take();
            *verdict = labelled;
        }
        None if !column.is_opaque() => {
            verdict.grounds.runner_up.take_if(|(_, clues)| clues.contains(&Clue::Opaque));
        }
        None => {}
    }
}

/// The reading with the most points; of equal ones, the first. The next that differs in kind is
/// its runner-up.
fn choose(mut readings: Vec<Reading>) -> Option<Verdict> {
    readings.sort_by_key(|reading| -points(&reading.verdict.grounds.clues));
    let mut verdicts = readings.into_iter().map(|reading| reading.verdict);
    let mut best = verdicts.next()?;
    let runner_up = verdicts.find(|other| other.column.kind != best.column.kind).map(|other| {
        let Grounds { clues, .. } = other.grounds;
        ((other.column.value_type, other.column.kind), clues)
    });
    best.grounds.runner_up = runner_up;
    Some(best)
}

pub(super) fn points(clues: &[Clue]) -> i16 {
    clues.iter().map(|clue| clue.points()).sum()
}

pub(super) fn is_identifying(kind: Kind) -> bool {
    matches!(kind.class(), Class::DirectIdentifier | Class::QuasiIdentifier)
}

/// The points of a header whose values fit.
pub(super) const CLEAR: i16 = Clue::Header.points() + Clue::Fit.points();
