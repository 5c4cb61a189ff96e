//! Syndromic surveillance: counts by district from a message stream, with outbreak detection.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! ```text
//!  HL7 v2 (mllp) ─┐                                        ┌─ page    trends, districts, signals
//!                 ├─ message ─ visit ─ register ─ counts ─ watch
//!  FHIR ──────────┘                     │                  └─ known   outbreaks of the past
//!                                       └ reports groups of patients, or counts with noise
//! ```
//!
//! | module | subject |
//! |---|---|
//! | [`syndrome`], `complaint` | the syndromes with their sources; symptoms in a text |
//! | [`message`], [`visit`] | what is counted of a message |
//! | [`register`] | the counts on disk, and their disclosure control |
//! | [`noise`] | counts with noise, and what a patient's day costs |
//! | [`intake`], `mllp`, [`frame`], [`acknowledgement`] | how messages come and are answered |
//! | [`sender`] | what is wrong with a stream |
//! | [`stream`] | all of this together, with the files for the office |
//! | `outbox` | the published counts, for sending |
//! | [`counts`], [`known`] | counts and past outbreaks, from tables |
//! | [`watch`], [`page`], [`map`] | the signals of all series; the page; the borders of districts |

pub mod acknowledgement;
mod complaint;
pub mod counts;
pub mod frame;
pub mod intake;
pub mod known;
pub mod map;
pub mod message;
mod mllp;
pub mod noise;
pub mod outbox;
pub mod page;
pub mod register;
pub mod sender;
pub mod stream;
pub mod syndrome;
pub mod visit;
pub mod watch;

pub use complaint::Symptom;
