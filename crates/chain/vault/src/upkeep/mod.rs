//! Keeps objects complete: places shards, checks them and repairs them.
//!
//! ```text
//!  Placement  the holder of each shard, and the moves when members join or leave
//!  scrub      a member compares its shards with the manifest and names lost or wrong segments
//!  repair     ... rebuilds them from the shards of other members
//!  Health     tells how many more members an object can lose
//! ```
//!
//! Scrubbing and repair read at a limited [`Pace`], so that they do not slow other work down.

mod health;
mod pace;
mod placement;
mod repair;
mod scrub;

pub use health::{Damage, Health, Status};
pub use pace::{Pace, Paced};
pub use placement::{Move, Placement};
pub use repair::{RepairReport, repair};
pub use scrub::{ScrubReport, scrub};
