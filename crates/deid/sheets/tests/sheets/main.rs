//! Integration tests of `medveil-sheets`.

#![allow(clippy::unwrap_used, clippy::print_stderr, reason = "these are tests")]

mod kinds;
mod there_and_back;
