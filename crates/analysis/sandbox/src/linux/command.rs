//! The command line of bubblewrap, which is the whole isolation policy.

use std::ffi::OsString;
use std::io::{PipeReader, PipeWriter};
use std::os::fd::AsRawFd;
use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

use crate::{MAX_OUTPUT_BYTES, MAX_ROWS_BYTES, Sandbox};

/// Whether bubblewrap can itself size a memory file system, and forbid further user namespaces.
/// That of Ubuntu 22.04 and RHEL 9 cannot, so `limits.sh` does both before it starts.
static SETS_LIMITS: LazyLock<bool> = LazyLock::new(|| {
    let help = Command::new("bwrap").arg("--help").output().map(|output| output.stdout);
    let help = String::from_utf8_lossy(&help.unwrap_or_default()).into_owned();
    help.contains("--disable-userns") || !help.contains("--unshare-user")
});

/// The command up to the script's own arguments. `user` is the number under which it starts.
pub(super) fn bubblewrap<'a>(
    sandbox: &Sandbox,
    user: u32,
    files: impl Iterator<Item = (&'a str, &'a PipeReader)>,
    info: &PipeWriter,
) -> Command {
    let [shared_size, work_size] = [1, sandbox.disk_mb].map(bytes);
    let mut command = Command::new(if *SETS_LIMITS { "bwrap" } else { "unshare" });
    if *SETS_LIMITS {
        command.arg("--disable-userns");
    } else {
        command.args([
            "--user",
            "--map-root-user",
            "--mount",
            "bash",
            "-c",
            include_str!("limits.sh"),
        ]);
        command.args(["limits", &shared_size, &work_size, "bwrap"]);
        command.args(["--uid", &user.to_string(), "--gid", &user.to_string()]);
    }
    command.current_dir("/");
    command.args(["--unshare-all", "--unshare-user", "--cap-drop", "ALL"]);
    command.args(["--die-with-parent", "--new-session", "--as-pid-1", "--hostname", "enclave"]);
    command.args(["--info-fd", &info.as_raw_fd().to_string()]);

    command.args(["--clearenv", "--setenv", "PATH"]).arg(search_path(sandbox));
    command.args(["--setenv", "MEDVEIL_OUTPUT_BYTES", &MAX_OUTPUT_BYTES.to_string()]);
    command.args(["--setenv", "MEDVEIL_ROWS_BYTES", &MAX_ROWS_BYTES.to_string()]);
    for (name, value) in ENVIRONMENT {
        command.args(["--setenv", name, value]);
    }

    // Every file system here is memory, so each is either sized or read-only.
    command.args(["--proc", "/proc", "--dev", "/dev"]);
    for (size, prepared, path) in
        [(&shared_size, "/sys/shm", "/dev/shm"), (&work_size, "/sys/work", "/work")]
    {
        match *SETS_LIMITS {
            true => command.args(["--size", size, "--tmpfs", path]),
            false => command.args(["--bind", prepared, path]),
        };
    }
    command.args(["--dir", "/work/output", "--tmpfs", "/work/data"]);
    command.args(["--dir", "/work/.tmp", "--symlink", "work/.tmp", "/tmp"]);
    for path in sandbox.visible_paths() {
        command.arg("--ro-bind-try").args([&path, &path]);
    }
    for (path, pipe) in files {
        command.args(["--ro-bind-data", &pipe.as_raw_fd().to_string()]);
        command.arg(Path::new("/work").join(path));
    }
    for path in ["/work/data", "/dev", "/"] {
        command.args(["--remount-ro", path]);
    }

    // Set inside the user namespace, the limit on processes counts only this sandbox's.
    command.args(["--chdir", "/work", "--", "prlimit", "--core=0"]);
    command.arg(format!("--nproc={}", sandbox.processes));
    command.arg(format!("--data={}", bytes(sandbox.memory_mb)));
    command.args(["bash", "-c", include_str!("init.sh"), "sandbox", "nice", "-n", "5"]);
    command
}

fn search_path(sandbox: &Sandbox) -> OsString {
    let mut path = OsString::new();
    for folder in &sandbox.software {
        path.push(folder.join("bin:"));
    }
    path.push("/usr/local/bin:/usr/bin:/bin");
    path
}

/// To a memory file system, the size 0 would mean no limit.
fn bytes(megabytes: u32) -> String {
    (u64::from(megabytes.max(1)) << 20).to_string()
}

const ENVIRONMENT: [(&str, &str); 7] = [
    ("HOME", "/tmp"),
    ("LANG", "C.UTF-8"),
    ("TZ", "UTC"),
    ("PYTHONUNBUFFERED", "1"),
    ("MPLBACKEND", "Agg"),
    // With a thread for each core, a large server would pass the limit on processes.
    ("OMP_NUM_THREADS", "1"),
    ("OPENBLAS_NUM_THREADS", "1"),
];
