//! Turns the end of a process that exceeds its memory limit into an ordinary error.
//!
//! Rust aborts when an allocation fails, and the kernel kills a process whose control group is
//! full. Neither can be caught. So under a limit, a command runs in a second process. The first one
//! waits for it, passes signals on, and removes the folders that it leaves.

use std::env;
use std::os::unix::process::ExitStatusExt as _;
use std::path::PathBuf;
use std::process::{Child, ExitCode, ExitStatus};

use clap::ArgMatches;
use medveil_errors::message;
use medveil_run::temporary;
use rustix::process::{self, Pid, Resource, Rlimit, Signal};
use signal_hook::consts::{SIGABRT, SIGCHLD, SIGHUP, SIGINT, SIGKILL, SIGSEGV, SIGTERM};
use signal_hook::iterator::SignalsInfo;
use signal_hook::iterator::exfiltrator::WithRawSiginfo;
use signal_hook::low_level::emulate_default_handler;

use super::overwrite::OUTPUTS;
use super::{memory, restart};
use crate::failure::Failure;

/// It is set for the second process.
const SUPERVISED: &str = "MEDVEIL_SUPERVISED";

/// The exit code of a panic. The standard library panics if a thread gets no stack.
const PANIC: i32 = 101;

/// The origin of a signal that comes from a terminal, and not from a process (sigaction(2)).
const SI_KERNEL: i32 = 0x80;

/// Under a limit, runs the command in a second process. `None` if this process is to run it.
pub(super) fn run(matches: &ArgMatches) -> Option<Result<ExitCode, Failure>> {
    if env::var_os(SUPERVISED).is_some() {
        let _ = process::set_parent_process_death_signal(Some(Signal::KILL));
        // A core dump would hold patient data.
        let _ = process::setrlimit(Resource::Core, Rlimit { current: Some(0), maximum: Some(0) });
        return None;
    }
    let limit = memory::limit()?;
    let mut command = restart::own_command()?;
    command.env(SUPERVISED, "1");
    // An allocation that fails while a backtrace is printed blocks the process for ever.
    command.env("RUST_BACKTRACE", "0");
    // Otherwise glibc reserves 64 MB of the address space for each thread.
    let child = command.env("MALLOC_ARENA_MAX", "1").spawn().ok()?;
    Some(wait(child).map_err(Failure::invalid).and_then(|status| conclude(status, limit, matches)))
}

fn wait(mut child: Child) -> std::io::Result<ExitStatus> {
    let mut signals = SignalsInfo::<WithRawSiginfo>::new([SIGCHLD, SIGHUP, SIGINT, SIGTERM])?;
    loop {
        if let Some(status) = child.try_wait()? {
            return Ok(status);
        }
        for received in signals.wait() {
            let signal = match received.si_signo {
                SIGHUP => Signal::HUP,
                SIGTERM => Signal::TERM,
                // A terminal sends Ctrl-C to both processes, and a second one would end the run
                // without a message.
                SIGINT if received.si_code != SI_KERNEL => Signal::INT,
                _ => continue,
            };
            let _ = process::kill_process(Pid::from_child(&child), signal);
        }
    }
}

fn conclude(status: ExitStatus, limit: usize, matches: &ArgMatches) -> Result<ExitCode, Failure> {
    let has_failed = matches!(status.signal(), Some(SIGABRT | SIGKILL | SIGSEGV))
        || (status.code() == Some(PANIC) && memory::process_limit().is_some());
    if !has_failed {
        if let Some(signal) = status.signal() {
            let _ = emulate_default_handler(signal);
        }
        let code = status.code().and_then(|code| u8::try_from(code).ok());
        return Ok(ExitCode::from(code.unwrap_or(2)));
    }

    temporary::remove_stale(&env::temp_dir());
    let outputs = OUTPUTS.iter().filter_map(|id| matches.try_get_one::<PathBuf>(id).ok()?);
    for output in outputs.flat_map(std::path::absolute) {
        temporary::remove_stale(output.parent().unwrap_or(&output));
    }
    let megabytes = limit / 1_000_000;
    Err(Failure::invalid(message!(
        "run.memory",
        "the run has stopped, probably because it needs more than the {megabytes} MB of memory \
         that the system allows; raise that limit, or lower `--memory` and `--threads`",
        "运行已中止，很可能是所需内存超过了系统允许的 {megabytes} MB；\
         请提高该上限，或调小 `--memory` 和 `--threads`"
    )))
}
