//! Gives the caller of a refused run the ways out as data.

use medveil_deid_core::needs::UnmetNeed;
use medveil_deid_core::study::Study;
use medveil_recoding::{Conflict, WayOut};

/// Leaves the first conflict with the study.
pub fn note(study: &Study, conflicts: &[Conflict]) {
    let Some(Conflict { variable, ways }) = conflicts.first() else { return };
    let changes = ways.iter().filter_map(|way| match way {
        WayOut::Coarser(name, precision) => Some((name.clone(), Some(precision.parse().ok()?))),
        WayOut::Without(name) => Some((name.clone(), None)),
        WayOut::Wait(_) => None,
    });
    let waiting = ways.iter().find_map(|way| match way {
        WayOut::Wait(patients) => Some(*patients),
        _ => None,
    });
    let need = UnmetNeed { name: variable.clone(), changes: changes.collect(), waiting };
    study.unmet_needs().set(Some(need));
}
