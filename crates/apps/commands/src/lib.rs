//! The commands of `medveil`: arguments, calls to the libraries, and output in both languages.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! This crate serves the program and `medveil-demo`. It has no stable interface.
//!
//! | module | subject |
//! |---|---|
//! | `args`, `node_args` | arguments |
//! | `command` | the commands, one file each |
//! | `console`, `logging` | terminal output; the log of a node |
//! | `failure`, `node_failure` | failures and exit codes; errors of nodes as failures |
//! | `database`, `pacs` | a database or a PACS among the inputs |
//! | `signer`, `custody_client` | `medveil-client` with a command's options and messages |
//! | `resources` | the CPU time and memory of a run |

pub mod args;
pub mod command;
pub mod console;
#[cfg(feature = "node")]
pub mod custody_client;
pub mod database;
pub mod failure;
#[cfg(feature = "node")]
mod logging;
#[cfg(feature = "node")]
pub mod node_args;
#[cfg(feature = "node")]
pub mod node_failure;
#[cfg(feature = "node")]
mod pacs;
pub mod resources;
#[doc(hidden)]
pub mod signals;
#[cfg(feature = "node")]
pub mod signer;
