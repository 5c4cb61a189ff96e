//! The demo, drills and benchmarks, all on synthetic data. They call the commands' code; no command
//! depends on them.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! | module | subject |
//! |---|---|
//! | `consortium` | `medveil demo`: seven members on this machine |
//! | `layout`, `genotypes` | the files of its hospitals |
//! | `first_release` | the opening of the tour: one hospital, before and after de-identification |
//! | `showcase` | its sample content, and the start page with its roles |
//! | `tour` | `medveil demo --tour`, one file for each step, and its short form `--study` |
//! | `drill` | `medveil drill`: an emergency as an exercise |
//! | `bench` | `medveil bench`, one module for each benchmark |
//! | `cluster` | node processes on this machine, for all of the above |

pub mod bench;
#[cfg(feature = "node")]
mod cluster;
#[cfg(feature = "node")]
pub mod consortium;
#[cfg(feature = "node")]
pub mod drill;
#[cfg(feature = "node")]
mod first_release;
#[cfg(feature = "node")]
mod genotypes;
#[cfg(feature = "node")]
mod layout;
#[cfg(feature = "node")]
mod showcase;
#[cfg(feature = "node")]
mod tour;
