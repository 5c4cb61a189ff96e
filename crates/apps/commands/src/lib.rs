//! The commands that `medveil` adds to those of `medveil-steward`.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! This crate serves the program and `medveil-demo`. It has no stable interface.
//!
//! | module | subject |
//! |---|---|
//! | `command` | the commands, one file each |
//! | `args` | the arguments that `medveil` adds to the steward's commands |
//! | `node_args`, `node_failure` | the options that name a node; its errors as failures |
//! | `logging` | the log of a node |
//! | `pacs` | a PACS among the inputs |
//! | `signer`, `custody_client` | `medveil-client` with a command's options and messages |

pub mod args;
#[cfg(feature = "consortium")]
pub mod command;
#[cfg(feature = "consortium")]
pub mod custody_client;
#[cfg(feature = "consortium")]
mod fact_text;
#[cfg(feature = "consortium")]
mod logging;
#[cfg(feature = "consortium")]
pub mod node_args;
#[cfg(feature = "consortium")]
pub mod node_failure;
#[cfg(feature = "consortium")]
mod pacs;
#[cfg(feature = "consortium")]
pub mod signer;

#[cfg(not(feature = "consortium"))]
pub use medveil_steward::extension::Standalone as ThisBuild;

#[cfg(feature = "consortium")]
pub use crate::command::extension::Connected as ThisBuild;
