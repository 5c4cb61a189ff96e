//! Improves the draft of a dictionary: protects and joins unconfirmed columns, and asks about them.
//!
//! This is guessing, and may read headers. It never touches an entry that a person has confirmed.
//! Its changes go into the schema before the release, so the receipt repeats them.

mod doubts;
mod guesses;
mod joins;
mod protection;
