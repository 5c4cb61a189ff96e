//! Deterministic simulation of a blockchain network in one process.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! [`World`] runs for every member what a real process runs: [`medveil_engine::node::start`]. The
//! runtime derives the order of tasks from a seed, and time passes when no task can continue.
//! Network and disks are in memory. The same seed gives the same run, to the byte. The caller
//! decides which faults occur:
//!
//! | fault | cause |
//! |---|---|
//! | loss of power, at any write or moment | [`Node::lose_power_after`], [`Node::kill`] |
//! | loss of a disk | [`World::lose_disk`] |
//! | missing, slow or lossy links | [`World::connect`] |
//! | an overloaded machine | [`World::slow_down`] |
//! | a wrong clock | `clock_offset` of [`ChainConfig`](medveil_engine::ChainConfig) |
//! | two nodes of one member, which equivocate | [`World::start_twins`] |
//! | a member that withholds messages | [`Node::withhold`] |
//! | a member that sends arbitrary messages | [`Node::inject`] |
//! | a member that proposes invalid blocks | its [`StateMachine`](medveil_engine::StateMachine) |
//!
//! This crate makes generic code concrete. It takes long to compile and rarely changes. The
//! scenarios and their expected results are in `conformance/tests/conformance/simulation`.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `world` | members, the network between them, and time |
//! | `host`, `power` | a node's machine, and the effect of a loss of power on its disk |
//! | `wire`, `members` | a node's end of the network, and the peers that it admits |

mod host;
mod members;
mod power;
mod wire;
mod world;

pub use medveil_engine as engine;
pub use world::{Link, Node, World, run};
