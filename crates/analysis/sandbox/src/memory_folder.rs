//! A folder for plain data that cannot outlive its process.
//!
//! The program starts itself again under bubblewrap, with a memory file system in a mount namespace
//! of its own. The kernel frees that after `kill -9` too, and a power cut finds nothing on disk.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::{env, fs, io};

use crate::SandboxError;
use crate::diagnosis::unavailable;

/// The folder, in a process that [`rerun`] has started for this `parent`.
pub fn find(parent: &Path) -> Option<PathBuf> {
    // Outside that process, the mount point is empty.
    Some(parent.join(MOUNT_POINT).join(FOLDER)).filter(|folder| folder.is_dir())
}

/// Runs this program with its own arguments and `more`, and with a memory folder below `parent`.
/// Its temporary files go there too. It ends when the calling thread does.
pub fn rerun(parent: &Path, more: &[&str]) -> Result<ExitStatus, SandboxError> {
    let mount_point = parent.canonicalize()?.join(MOUNT_POINT);
    fs::create_dir_all(&mount_point)?;

    // Bubblewrap's own failure would look like the program's.
    check(&mount_point)?;

    let (_open, program) = own_program()?;
    let mut command = bubblewrap(&mount_point);
    command.args(["bash", "-c", r#"exec -a "$0" "$@""#]).args(env::args_os().next()).arg(program);
    Ok(command.args(env::args_os().skip(1)).args(more).status()?)
}

/// Tries a memory folder at an existing path. No other process sees it.
pub fn check(mount_point: &Path) -> Result<(), SandboxError> {
    let probe = bubblewrap(mount_point).arg("true").output();
    let probe = probe.map_err(|error| unavailable(&format!("bwrap: {error}")))?;
    if !probe.status.success() {
        return Err(unavailable(String::from_utf8_lossy(&probe.stderr).trim()));
    }
    Ok(())
}

/// The running program, by a path that stays valid for a child while the file is open. An upgrade
/// may have given its name to another version, which must not touch a study under this one.
#[cfg(target_os = "linux")]
fn own_program() -> io::Result<(File, String)> {
    use std::os::fd::AsRawFd as _;

    let file = File::open("/proc/self/exe")?;
    rustix::io::fcntl_setfd(&file, rustix::io::FdFlags::empty())?;
    let path = format!("/proc/self/fd/{}", file.as_raw_fd());
    Ok((file, path))
}

#[cfg(not(target_os = "linux"))]
fn own_program() -> io::Result<(File, String)> {
    Err(io::ErrorKind::Unsupported.into())
}

fn bubblewrap(mount_point: &Path) -> Command {
    let (mut command, folder) = (Command::new("bwrap"), mount_point.join(FOLDER));
    command.args(["--die-with-parent", "--dev-bind", "/", "/"]);
    command.args(["--perms", "0700", "--tmpfs"]).arg(mount_point).arg("--dir").arg(&folder);
    command.args(["--setenv", "TMPDIR"]).arg(&folder).args(["--", "prlimit", "--core=0"]);
    command
}

const MOUNT_POINT: &str = "memory";
const FOLDER: &str = "in-use";
