//! A folder for plain data that cannot outlive its process.
//!
//! The program starts itself again under bubblewrap, with a memory file system in a mount namespace
//! of its own. The kernel frees that after `kill -9` too, and a power cut finds nothing on disk.

use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::{env, fs};

use crate::SandboxError;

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
    let probe = bubblewrap(&mount_point).arg("true").output();
    let probe = probe.map_err(|error| SandboxError::Unavailable(format!("bwrap: {error}")))?;
    if !probe.status.success() {
        let reason = String::from_utf8_lossy(&probe.stderr).trim().to_owned();
        return Err(SandboxError::Unavailable(reason));
    }

    let mut command = bubblewrap(&mount_point);
    Ok(command.arg(env::current_exe()?).args(env::args_os().skip(1)).args(more).status()?)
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
