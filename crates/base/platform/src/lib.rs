//! What differs between Unix and Windows for a program that handles patients' files.
//!
//! **Internal:** its items may change in any version.
//!
//! Callers need no `cfg`. Each public module states what holds on both systems, and the modules
//! `unix` and `windows` provide it.

pub mod desktop;
pub mod paths;
pub mod private;
pub mod sharing;

#[cfg(unix)]
mod unix;
#[cfg(windows)]
#[expect(unsafe_code, reason = "the standard library has no access to ACLs or the console")]
mod windows;

#[cfg(unix)]
use unix as system;
#[cfg(windows)]
use windows as system;
