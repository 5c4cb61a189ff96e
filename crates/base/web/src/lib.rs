//! The page frame, style sheet and scripts shared by the local desk and a node's console.
//!
//! This crate is internal to those two: its items may change in any release.

pub mod assets;
mod look;
pub mod page;
pub mod parts;

pub use look::{Look, Viewer, cookie, parameters, part};
