//! Tests of the API: real HTTP requests to one node on this machine.

#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "these are tests"
)]

mod access;
mod after;
mod again;
mod alerts;
mod beacon;
mod beside_nginx;
mod cases;
mod description;
mod duties;
mod enrolment;
mod explorer;
mod fhir;
mod fixture;
mod flips;
mod hostile;
mod jobs;
mod life;
mod limits;
mod lists;
mod live;
mod many_clients;
mod notices;
mod openapi;
mod other_process;
mod overview;
mod payments;
mod proofs;
mod proxy;
mod rebuild;
mod refusals;
mod site;
mod trouble;
mod views;
mod walk;
mod years;

/// The allocator of the program, so that memory is measured as it is there.
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;
