//! A hosted study, from its dummy tables to its destruction.
#![allow(clippy::unwrap_used, reason = "a test stops where something is missing")]

mod checks;
mod dummy;
mod evidence;
mod hospital;
mod library;
mod review;
mod sandbox;
mod storage;
mod types;
