//! Starts the program anew, with the allocator set up for a run over much data.
//!
//! jemalloc reads its settings only at the start of a process. Compiled in, they would also apply
//! to a node, which runs for years in the same program.

use std::env;
use std::os::unix::process::CommandExt as _;
use std::process::Command;

use crate::command::cores;

const ALLOCATOR_SETTINGS: &str = "_RJEM_MALLOC_CONF";

/// Replaces this process, unless the allocator has settings already. If that fails, the process
/// goes on without them. `saves_memory` trades some speed for a lower peak.
pub(super) fn tune_allocator(saves_memory: bool) {
    // A huge page has up to 512 MB on ARM.
    if !cfg!(target_arch = "x86_64") || env::var_os(ALLOCATOR_SETTINGS).is_some() {
        return;
    }
    // Huge pages save most page faults, but keep freed memory from the system.
    let pages = if saves_memory { "dirty_decay_ms:200" } else { "thp:always,oversize_threshold:0" };
    // With few arenas, a stage reuses what the last one freed.
    let settings = format!("{pages},narenas:{}", cores().get().div_ceil(2));
    if let Some(mut command) = own_command() {
        let _ = command.env(ALLOCATOR_SETTINGS, settings).exec();
    }
}

/// The command that started this process; `None` if it went through the dynamic loader.
pub(super) fn own_command() -> Option<Command> {
    let (program, mut arguments) = (env::current_exe().ok()?, env::args_os());
    if program.file_name()?.to_string_lossy().starts_with("ld-") {
        return None;
    }
    let mut command = Command::new(program);
    command.arg0(arguments.next()?).args(arguments);
    Some(command)
}
