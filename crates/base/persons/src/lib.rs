//! Answers "who is this person, and may they be used?" for studies, hosted studies and nodes.

mod number;

pub use number::loose;
