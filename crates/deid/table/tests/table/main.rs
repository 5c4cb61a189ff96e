//! Integration tests of `medveil-table`.

#![allow(clippy::unwrap_used, clippy::print_stderr, reason = "these are tests")]

mod adult;
mod cells;
mod cluster;
mod generalise;
mod hierarchy_files;
mod neighbours;
mod one_table;
mod parquet;
mod patients;
mod population_uniqueness;
mod safe_harbor;
mod search;
mod shapes;
#[path = "../../../../testing/conformance/tests/conformance/test_data.rs"]
mod test_data;
mod workload;
