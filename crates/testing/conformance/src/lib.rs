//! Tests of the other crates against published vectors and independent data. No crate depends on
//! this one.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
