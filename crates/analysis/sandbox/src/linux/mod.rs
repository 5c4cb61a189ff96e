//! Starts bubblewrap, feeds it, and waits until nothing of it is left.

mod command;
mod memory;
mod replies;

use std::io::{self, PipeReader, PipeWriter, Read, Write};
use std::os::fd::AsFd;
use std::os::unix::process::CommandExt;
use std::process::{Child, ChildStdout, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use rustix::io::{FdFlags, fcntl_setfd};
use rustix::process::{Pid, Resource, Rlimit, Signal, getrlimit, getuid, kill_process, setrlimit};

use crate::diagnosis::unavailable;
use crate::{Finished, Input, Outcome, Sandbox, SandboxError};

pub(crate) fn run(
    sandbox: &Sandbox,
    command: &[&str],
    mut inputs: Vec<Input<'_>>,
    cancelled: &AtomicBool,
) -> Result<Finished, SandboxError> {
    inputs.extend(names());
    let (mut process, Pipes { feeds, log, mut replies }) = spawn(sandbox, command, &inputs)?;

    // Until the sandbox is ready no script has run, so its log is safe to show.
    match process.feed(inputs, feeds).and_then(|()| replies::ready(&mut replies)) {
        Ok(()) => {}
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => {
            drop(process);
            return Err(unavailable(String::from_utf8_lossy(&replies::log(log)?).trim()));
        }
        Err(error) => return Err(error.into()),
    }

    thread::scope(|scope| {
        let log = scope.spawn(|| replies::log(log));
        let outputs = scope.spawn(|| replies::outputs(replies));
        let stopped = process.watch(sandbox, cancelled);
        drop(process);

        let log = log.join().expect("reading does not panic")?;
        let outputs = outputs.join().expect("reading does not panic");
        let (outcome, outputs) = match stopped? {
            Some(limit) => (limit, Vec::new()),
            None => outputs.unwrap_or((Outcome::Failed, Vec::new())),
        };
        Ok(Finished { outcome, log, outputs })
    })
}

/// The files without which packages find neither their user nor `localhost`. The host's own would
/// name its people and machines.
fn names() -> [Input<'static>; 3] {
    let user = user();
    let texts = [
        ("/etc/passwd", format!("script:x:{user}:{user}::/tmp:/bin/false\n")),
        ("/etc/group", format!("script:x:{user}:\n")),
        ("/etc/hosts", "127.0.0.1 localhost enclave\n".to_owned()),
    ];
    texts.map(|(path, text)| Input { path: path.into(), content: Box::new(io::Cursor::new(text)) })
}

/// The kernel exempts root from the limit on processes, so no script runs as root.
fn user() -> u32 {
    if getuid().is_root() { NOBODY } else { getuid().as_raw() }
}

/// Bubblewrap. Once this is dropped, every process of the sandbox has ended.
struct Process {
    child: Child,
    /// The first process inside, unless bubblewrap failed before it.
    init: Option<Pid>,
}

struct Pipes {
    feeds: Vec<PipeWriter>,
    log: PipeReader,
    replies: ChildStdout,
}

fn spawn(
    sandbox: &Sandbox,
    command: &[&str],
    inputs: &[Input<'_>],
) -> Result<(Process, Pipes), SandboxError> {
    static SPAWNING: Mutex<()> = Mutex::new(());

    // One sandbox must not inherit another's pipes. The guard outlives the inheritable ends.
    let _alone = SPAWNING.lock().unwrap_or_else(PoisonError::into_inner);
    // Each table takes a pipe, and a soft limit may be as low as 256 open files.
    let most = getrlimit(Resource::Nofile);
    let needed = 2 * inputs.len() as u64 + SPARE_FILES;
    if most.current.is_some_and(|current| current < needed) {
        let current = Some(most.maximum.map_or(needed, |maximum| maximum.min(needed)));
        setrlimit(Resource::Nofile, Rlimit { current, ..most }).map_err(io::Error::from)?;
    }
    let (sources, feeds): (Vec<_>, Vec<_>) =
        inputs.iter().map(|_| io::pipe()).collect::<io::Result<_>>()?;
    let (info, info_writer) = io::pipe()?;
    let (log, log_writer) = io::pipe()?;
    for inherited in sources.iter().map(AsFd::as_fd).chain([info_writer.as_fd()]) {
        fcntl_setfd(inherited, FdFlags::empty()).map_err(io::Error::from)?;
    }

    let files = inputs.iter().map(|input| input.path.as_str()).zip(&sources);
    let mut bubblewrap = command::bubblewrap(sandbox, user(), files, &info_writer);
    if getuid().is_root() {
        bubblewrap.uid(NOBODY).gid(NOBODY);
        std::os::unix::fs::fchown(&log_writer, Some(NOBODY), None)?;
    }
    bubblewrap.args(command).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(log_writer);
    let program = bubblewrap.get_program().display().to_string();
    let mut child =
        bubblewrap.spawn().map_err(|error| unavailable(&format!("{program}: {error}")))?;
    drop(info_writer);

    let replies = child.stdout.take().expect("the output is piped");
    Ok((Process { child, init: first_process(info) }, Pipes { feeds, log, replies }))
}

fn first_process(info: impl Read) -> Option<Pid> {
    let info: serde_json::Value =
        serde_json::Deserializer::from_reader(info).into_iter().next()?.ok()?;
    Pid::from_raw(info["child-pid"].as_i64()?.try_into().ok()?)
}

impl Process {
    /// Writes the inputs in the order in which bubblewrap reads them, and lets the script start.
    fn feed(&mut self, inputs: Vec<Input<'_>>, feeds: Vec<PipeWriter>) -> io::Result<()> {
        for (mut input, mut feed) in inputs.into_iter().zip(feeds) {
            io::copy(&mut input.content, &mut feed)?;
        }
        self.child.stdin.take().expect("the input is piped").write_all(b"\n")
    }

    /// Waits until the script ends, or returns the reason to stop it.
    fn watch(&mut self, limits: &Sandbox, cancelled: &AtomicBool) -> io::Result<Option<Outcome>> {
        let start = Instant::now();
        let mut measured = start;
        while self.child.try_wait()?.is_none() {
            if cancelled.load(Ordering::Relaxed) {
                return Ok(Some(Outcome::Cancelled));
            }
            if start.elapsed().as_secs() >= limits.seconds.into() {
                return Ok(Some(Outcome::TimeLimit));
            }
            match self.init.and_then(|init| memory::exceeds(init, limits.memory_mb)) {
                Some(false) => measured = Instant::now(),
                None if measured.elapsed() < EXIT_TIME => {}
                _ => return Ok(Some(Outcome::MemoryLimit)),
            }
            thread::sleep(POLL_INTERVAL);
        }
        Ok(None)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // Bubblewrap waits for the first process, which the kernel ends after all the others.
        let has_ended = matches!(self.child.try_wait(), Ok(Some(_)));
        if !has_ended && self.init.is_none_or(|init| kill_process(init, Signal::KILL).is_err()) {
            let _ = self.child.kill();
        }
        let _ = self.child.wait();
    }
}

const NOBODY: u32 = 65_534;
const SPARE_FILES: u64 = 256;
const POLL_INTERVAL: Duration = Duration::from_millis(25);
/// A sandbox cannot be measured while it exits. One that hides for longer is stopped.
const EXIT_TIME: Duration = Duration::from_secs(30);
