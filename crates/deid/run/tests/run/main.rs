//! Integration tests of `medveil-run`.

#![allow(clippy::unwrap_used, clippy::print_stderr, reason = "these are tests")]

mod check;
mod common;
mod confirmation;
mod deliveries;
mod differences;
mod extracts;
mod fhir_content;
mod fhir_exports;
mod fhir_plans;
mod fhir_properties;
mod fhir_rules;
mod fhir_values;
mod field_guards;
mod folders;
mod frozen;
mod increments;
mod later_years;
mod letters;
mod limits;
mod local_recoding;
mod many_files;
mod meaning;
mod notes;
mod old_releases;
mod one_patient;
mod one_population;
mod order;
mod own_plan;
mod pinned;
mod receipt_size;
mod renamed_headers;
mod risk;
mod scratch;
mod statistical;
mod stored_tables;
mod structure;
mod study_record;
mod times;
mod together;
mod true_values;
mod typed_times;
mod variables;
mod withdrawals;
mod workbooks;
