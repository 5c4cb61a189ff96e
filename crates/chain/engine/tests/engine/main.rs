//! Integration tests of `medveil-engine`.

#![allow(clippy::unwrap_used, clippy::print_stderr, reason = "these are tests")]

mod cluster;
mod common;
