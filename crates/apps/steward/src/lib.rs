//! The commands of a data steward: de-identification, review, verification, synthetic data and the
//! desk. Alone they are the program `medveil-steward`, and `medveil` adds the consortium's.
//!
//! **Internal:** it serves these two programs, and has no stable interface.
//!
//! Nothing here depends on the ledger. `medveil` extends the commands through a trait rather than a
//! Cargo feature, so that one compiled library serves both programs.
//!
//! | module | subject |
//! |---|---|
//! | `command_line`, `args`, `command` | the list of commands, their arguments, and one file each |
//! | `program`, `extension` | the `main` of both programs; the steps that `medveil` adds |
//! | `parser`, `help` | parsing in the user's language; Chinese help |
//! | `console`, `failure`, `signals` | terminal output; exit codes; interruption |
//! | `database` | a database or a PACS among the inputs |
//! | `resources` | the CPU time and memory of a run |

pub mod args;
pub mod command;
pub mod command_line;
pub mod console;
pub mod database;
pub mod extension;
pub mod failure;
pub mod help;
pub mod parser;
pub mod program;
pub mod resources;
pub mod signals;

// It has no code, and only enables features of other crates.
#[cfg(feature = "default")]
use medveil_workspace_features as _;
