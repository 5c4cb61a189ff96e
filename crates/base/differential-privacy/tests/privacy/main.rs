//! Integration tests of `medveil-privacy`.

#![allow(clippy::unwrap_used, clippy::print_stderr, reason = "these are tests")]

mod known_answers;
