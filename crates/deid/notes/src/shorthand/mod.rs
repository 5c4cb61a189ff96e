//! Identifiers in the telegraphic style of ward notes: `Foley out 2/3`, `Okafor aware`, `UAB ED`.

mod dates;
mod names;

use crate::Finding;
use crate::cues::Outline;

/// Adds them to the findings of the other rules. The new ones may overlap those.
pub(crate) fn add(outline: &Outline<'_>, found: &mut Vec<Finding>) {
    let dates = dates::find(outline, found);
    found.extend(dates);
    found.extend(names::find(outline));
}
