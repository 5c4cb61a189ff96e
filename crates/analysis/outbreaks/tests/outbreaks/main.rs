//! Integration tests of `medveil-outbreaks`.

#![allow(clippy::unwrap_used, clippy::print_stderr, reason = "these are tests")]

mod reference;
