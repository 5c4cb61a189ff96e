//! Integration tests of `medveil-jobs`.

#![allow(clippy::unwrap_used, clippy::print_stderr, reason = "these are tests")]

mod inputs;
mod joint;
mod questions;
