//! Integration tests of `medveil-databases`.

#![allow(clippy::unwrap_used, clippy::print_stderr, reason = "these are tests")]

mod odbc;
