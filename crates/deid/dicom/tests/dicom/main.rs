//! Integration tests of `medveil-dicom`.

#![allow(clippy::unwrap_used, clippy::print_stderr, reason = "these are tests")]

mod added;
mod any_bytes;
mod codecs;
mod common;
mod faces;
mod folders;
mod inspection;
mod mutated;
mod pixels;
mod research;
mod rules;
mod samples;
#[path = "../../../../testing/conformance/tests/conformance/test_data.rs"]
mod test_data;
mod texts;
