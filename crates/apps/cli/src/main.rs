//! The program `medveil`: the commands of `medveil-steward`, `medveil-commands` and `medveil-demo`.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! | module | subject |
//! |---|---|
//! | `command_line` | the list of commands |
//! | `help` | their Chinese help |

mod command_line;
mod help;

use std::process::ExitCode;

/// The memory of a node that runs for years stays level with jemalloc. The allocator of glibc keeps
/// what restarts and prunings leave free, and doubles it.
#[cfg(all(
    feature = "node",
    target_os = "linux",
    any(target_arch = "x86_64", target_arch = "aarch64")
))]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// The commit of this build. It is empty if the sources are not a Git checkout.
const COMMIT: &str =
    git_version::git_version!(args = ["--always", "--abbrev=8", "--exclude=*"], fallback = "");

fn main() -> ExitCode {
    medveil_steward::program::main::<command_line::Cli>(COMMIT)
}
