//! Integration tests of `medveil-dicomweb`.

#![allow(clippy::unwrap_used, clippy::print_stderr, reason = "these are tests")]

mod common;
mod pacs;
