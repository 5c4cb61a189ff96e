//! Integration tests of `medveil-alerts`.

#![allow(clippy::unwrap_used, clippy::print_stderr, reason = "these are tests")]

mod watch;
