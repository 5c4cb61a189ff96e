//! Integration tests of `medveil-vault`.

#![allow(clippy::unwrap_used, clippy::print_stderr, reason = "these are tests")]

mod custody;
mod hsm;
mod s3;
mod seeds;
mod vectors;
