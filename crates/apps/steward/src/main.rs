//! The program `medveil-steward`.

use std::process::ExitCode;

use medveil_steward::{command_line, program};

/// With the allocator of glibc, a release spends a tenth of its time there.
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// The commit of this build. It is empty if the sources are not a Git checkout.
const COMMIT: &str =
    git_version::git_version!(args = ["--always", "--abbrev=8", "--exclude=*"], fallback = "");

fn main() -> ExitCode {
    program::main::<command_line::Cli>(COMMIT)
}
