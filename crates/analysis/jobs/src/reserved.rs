//! Reserved cells: counts that a recipient must not learn, because an answer relies on that.
//!
//! They enter the history under a name of their own. No sum of them may equal a sum of known
//! counts, apart from the totals that their own answer gives. Whichever comes second is forbidden.

use borsh::{BorshDeserialize, BorshSerialize};

use medveil_anonymity::sketch::Sketch;

use crate::people::People;
use crate::span::Basis;
use crate::told::Told;

/// Their name in the history. No column has it.
pub(crate) const RESERVED: &str = "\0reserved";

/// What the count of one value of a score is to its answer.
#[derive(Clone, Copy, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) enum Role {
    /// The recipient may know it, so reserved cells may add up to it.
    Known,
    Reserved,
    /// It is reserved, and completes the known total of its figure.
    Last,
}

/// Whether a hospital's part of a figure ties its reserved cells to known counts.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Exposure {
    #[default]
    Safe,
    /// It adds nothing at this hospital, as when the part is empty. The others decide.
    Neutral,
    New,
}

impl Told {
    /// The exposure of each figure, given the history and the rest of its answer.
    pub(crate) fn exposures(&self, figures: &[(String, People)]) -> Vec<Exposure> {
        let mut exposures = vec![Exposure::Safe; figures.len()];
        let earlier = self.groups.get(RESERVED).map_or(&[][..], |groups| &groups.all);
        if earlier.is_empty() && figures.iter().all(|(name, _)| name != RESERVED) {
            return exposures;
        }

        let known = self.groups.get("").map_or_else(Basis::default, |counts| counts.span().basis());
        let (mut both, mut reserved) = (known.clone(), Basis::default());
        for cell in earlier {
            both.insert(&cell.sketch);
            reserved.insert(&cell.sketch);
        }
        for (_, people) in figures.iter().filter(|(_, people)| people.role == Some(Role::Known)) {
            reserved.insert(&people.sketch);
        }

        // A figure ties the two kinds if it is new to its own, but follows from both together.
        for (kind, mut own) in [("", known), (RESERVED, reserved)] {
            let mut begins_figure = kind == RESERVED;
            for (at, (name, people)) in figures.iter().enumerate() {
                if name != kind {
                    continue;
                }
                // A figure's total is no tie. An earlier cell than the last one completes it if
                // the others are reserved already, as when only one arm has the highest score.
                if begins_figure && let Some(total) = total(&figures[at..]) {
                    own.insert(&total);
                }
                begins_figure = people.role == Some(Role::Last);

                let is_new = own.insert(&people.sketch);
                if !both.insert(&people.sketch) && people.role != Some(Role::Last) {
                    exposures[at] = if is_new { Exposure::New } else { Exposure::Neutral };
                }
            }
        }
        exposures
    }
}

/// The patients of the figure whose reserved cells come first.
fn total(cells: &[(String, People)]) -> Option<Sketch> {
    let mut total = Sketch::default();
    for (_, people) in cells.iter().take_while(|(name, _)| name == RESERVED) {
        total.toggle(&people.sketch);
        if people.role == Some(Role::Last) {
            return Some(total);
        }
    }
    None
}
