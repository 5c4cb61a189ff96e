//! Fault injection for one node process, without privileges.

use std::time::{Duration, Instant};

use medveil_steward::failure::Failure;
use medveil_words::Text;
use rustix::process::{Pid, Signal, kill_process};

use super::super::members::Network;

/// A fault of a member's process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    /// The process is killed (SIGKILL) and started again.
    Killed,
    /// The process is paused (SIGSTOP). It receives and answers nothing, like a node without a
    /// network.
    CutOff,
    /// The process runs only a fifth of the time.
    Slowed,
    /// Its disk is full. The limit on the size of files (RLIMIT_FSIZE) is set to zero, so that
    /// every write to a file fails.
    DiskFull,
    /// It is backed up, runs on, loses its folder, and is restored from the backup.
    Restored,
    /// The node stops and is started again with this version of the program.
    Upgraded,
}

/// The length of the pauses and of the runs of a slowed process.
const STANDS: Duration = Duration::from_millis(200);
const RUNS: Duration = Duration::from_millis(50);

impl Fault {
    /// The faults that this system supports.
    pub(super) const ALL: &[Fault] = if cfg!(target_os = "linux") {
        &[Fault::Killed, Fault::CutOff, Fault::Slowed, Fault::DiskFull, Fault::Restored]
    } else {
        &[Fault::Killed, Fault::CutOff, Fault::Slowed, Fault::Restored]
    };

    /// The name for people. JSON has the English one.
    pub(super) fn text(self) -> Text {
        match self {
            Fault::Killed => Text::new("killed", "进程被杀死"),
            Fault::CutOff => Text::new("cut off", "断开联系"),
            Fault::Slowed => Text::new("slowed", "运行缓慢"),
            Fault::DiskFull => Text::new("disk full", "磁盘写满"),
            Fault::Restored => Text::new("restored", "从备份恢复"),
            Fault::Upgraded => Text::new("upgraded", "升级版本"),
        }
    }

    /// Causes the fault at a member for this long. Afterwards the fault is removed, and the process
    /// may have ended.
    pub(super) fn inflict(
        self,
        network: &mut Network,
        victim: usize,
        lasts: Duration,
    ) -> Result<(), Failure> {
        let end = Instant::now() + lasts;
        match self {
            Fault::Killed => {
                network.kill(victim)?;
                std::thread::sleep(lasts);
            }
            Fault::CutOff => {
                signal(network, victim, Signal::STOP)?;
                std::thread::sleep(lasts);
                signal(network, victim, Signal::CONT)?;
            }
            Fault::Slowed => {
                while Instant::now() < end {
                    signal(network, victim, Signal::STOP)?;
                    std::thread::sleep(STANDS);
                    signal(network, victim, Signal::CONT)?;
                    std::thread::sleep(RUNS);
                }
            }
            Fault::DiskFull => {
                set_room(network, victim, false)?;
                while Instant::now() < end {
                    std::thread::sleep(Duration::from_millis(500));
                    if network.has_ended(victim)? {
                        // The service manager would restart it while the disk is still full.
                        network.run(victim)?;
                        set_room(network, victim, false)?;
                        std::thread::sleep(Duration::from_secs(2));
                    }
                }
                set_room(network, victim, true)?;
            }
            Fault::Restored => network.restore(victim, lasts)?,
            Fault::Upgraded => network.upgrade(victim)?,
        }
        Ok(())
    }
}

/// The process of a member, if it runs.
fn process(network: &Network, member: usize) -> Option<Pid> {
    let pid = network.members()[member].pid()?;
    Pid::from_raw(i32::try_from(pid).ok()?)
}

/// Sends a signal to a member's process. A process that has ended needs none. Its id cannot belong
/// to another process yet, because its parent has not waited for it.
fn signal(network: &Network, member: usize, signal: Signal) -> Result<(), Failure> {
    match process(network, member).map(|process| kill_process(process, signal)) {
        None | Some(Ok(()) | Err(rustix::io::Errno::SRCH)) => Ok(()),
        Some(Err(error)) => Err(Failure::unusable(error)),
    }
}

/// Allows or forbids a member's process to write to files.
#[cfg(target_os = "linux")]
fn set_room(network: &Network, member: usize, is_there: bool) -> Result<(), Failure> {
    use rustix::process::{Resource, Rlimit, getrlimit, prlimit};

    let Some(process) = process(network, member) else { return Ok(()) };
    // This process started the other one, so both have the same original limits.
    let own = getrlimit(Resource::Fsize);
    let limit = if is_there { own } else { Rlimit { current: Some(0), maximum: own.maximum } };
    match prlimit(Some(process), Resource::Fsize, limit) {
        Ok(_) | Err(rustix::io::Errno::SRCH) => Ok(()),
        Err(error) => Err(Failure::unusable(error)),
    }
}

#[cfg(not(target_os = "linux"))]
fn set_room(_: &Network, _: usize, _: bool) -> Result<(), Failure> {
    Err(Failure::unusable("other processes have limits on Linux only"))
}
