//! A gateway over HTTP and MQTT, before a chain in memory with the ledger's real rules.
#![allow(clippy::unwrap_used, reason = "a test stops where something is missing")]

mod broker;
mod chain;
mod viewings;
mod ward;
