//! Tests running nodes, on a chain with one validator in this process.

#![expect(clippy::unwrap_used, reason = "tests")]

mod agent;
mod chain;
mod custodian;
mod custody;
mod records;
