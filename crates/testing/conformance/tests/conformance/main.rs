//! Integration tests of `medveil-conformance`.

#![allow(clippy::unwrap_used, clippy::print_stderr, reason = "these are tests")]

mod anonymize_arx;
mod anonymize_brute_force;
mod architecture;
mod builtin_plans;
mod codes;
mod detect;
mod end_to_end;
mod error_codes;
mod fhir_bundles;
mod guessing;
mod ledger_signatures;
mod messages;
mod microsoft;
mod portable_math;
mod promises;
mod simulation;
mod supply_chain;
mod test_data;
mod wycheproof;
