//! Tests of the other crates against published vectors and independent data. No crate depends on
//! this one.
