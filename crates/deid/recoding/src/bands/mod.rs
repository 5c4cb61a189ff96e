//! Labels that are true: a wider category, or the middle of a band that contains the value.
//!
//! Each age or birth accepts only a range of labels. Classes are formed so that the ranges of
//! their members overlap, and a class in which they do not shows no value. The same ranges tell
//! whether a class of an earlier delivery covers a newcomer.
//!
//! | module | job |
//! |---|---|
//! | `ruler`, `life`, `banding` | read numbers and dates, and find the labels that each accepts |
//! | `minorities` | the wider category of an ethnic group |
//! | `grouping`, `windows` | form the classes of new patients |
//! | `cover`, `traits`, `regroup` | let newcomers join earlier classes, and place rare patients |
//! | `later_ages` | add the years that have passed to the first age |
//! | `bounds` | the bands that the recipient gets |
//! | `shortfall`, `conflict` | find the needs that are not met, and the ways out |

mod banding;
pub(super) mod bounds;
mod conflict;
mod cover;
mod grouping;
pub(super) mod later_ages;
mod life;
pub(super) mod minorities;
mod regroup;
mod ruler;
pub(super) mod shortfall;
mod traits;
mod windows;

use medveil_deid_core::assess::SUPPRESSED;

pub(super) use self::banding::Banding;
pub use self::bounds::{Band, TraitOutcome};
pub(super) use self::conflict::Attempt;
pub use self::conflict::{Conflict, WayOut};
pub(super) use self::grouping::{Grouper, Grouping, Windows};
pub(super) use self::traits::{label_loss, shown_label};

pub(super) fn is_hidden(label: &str) -> bool {
    label.is_empty() || label == SUPPRESSED
}
