//! Encrypted distributed storage, as owners and readers see it.

mod client;
mod committee;
mod health;
mod roster;
mod signature;

pub use client::{CustodyClient, CustodyClientError, Offered};
pub use committee::{Committee, Partials};
pub use health::{CheckResults, ObjectHealth, ShardCheck, ShardHealth};
pub use roster::Roster;
pub use signature::{Line, REQUEST_HEADER};
