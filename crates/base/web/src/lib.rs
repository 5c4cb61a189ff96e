//! The page frame, style sheet and scripts shared by the local desk and a node's console.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! This crate is internal to those two: its items may change in any release.

pub mod assets;
mod look;
pub mod page;
pub mod parts;

pub use look::{Look, Viewer, cookie, parameters, part};
