//! Integration tests of `medveil-genomics`.

#![allow(clippy::unwrap_used, clippy::print_stderr, reason = "these are tests")]

mod conformance;
