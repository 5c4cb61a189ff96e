//! Integration tests of `medveil-hl7`.

#![allow(clippy::unwrap_used, clippy::print_stderr, reason = "these are tests")]

mod any_bytes;
mod common;
mod files;
mod proofs;
mod results;
mod rules;
mod samples;
#[path = "../../../../testing/conformance/tests/conformance/test_data.rs"]
mod test_data;
