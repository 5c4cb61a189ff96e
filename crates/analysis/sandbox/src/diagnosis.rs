//! Says why bubblewrap does not start, and what the operator can do.

use std::fs;

use medveil_errors::{Message, message, phrase};

use crate::SandboxError;

/// The error for what bubblewrap, or the attempt to start it, has reported.
pub(crate) fn unavailable(report: &str) -> SandboxError {
    let setting =
        |name: &str| Some(fs::read_to_string(format!("/proc/sys/{name}")).ok()?.trim().to_owned());
    let advice = advice(report, &setting);
    SandboxError::Unavailable(message!(
        "enclave.sandbox",
        "the sandbox does not start, so nothing runs ({report}); {advice}",
        "沙箱无法启动，脚本不会运行（{report}）；{advice}"
    ))
}

/// `setting` reads one of the kernel's.
fn advice(report: &str, setting: &dyn Fn(&str) -> Option<String>) -> Message {
    let says = |texts: &[&str]| texts.iter().any(|text| report.contains(text));
    let is_set = |name: &str, value: &str| setting(name).is_some_and(|found| found == value);

    if !cfg!(target_os = "linux") {
        phrase!("hosting needs Linux", "托管研究需要 Linux")
    } else if says(&["execvp prlimit", "unshare: No such file"]) {
        phrase!("install the package util-linux", "请安装 util-linux 软件包")
    } else if says(&["bwrap: No such file", "bwrap: Permission denied", "Unknown option"]) {
        // Root searches as `nobody`, so a private folder in its PATH denies a missing program.
        phrase!(
            "install bubblewrap 0.5 or later: `apt install bubblewrap` or `dnf install bubblewrap`",
            "请安装 bubblewrap 0.5 或更高版本：`apt install bubblewrap` 或 `dnf install bubblewrap`"
        )
    } else if is_set("user/max_user_namespaces", "0") {
        phrase!(
            "user namespaces are off: set `user.max_user_namespaces = 15000` with sysctl",
            "用户命名空间已关闭：请用 sysctl 设置 `user.max_user_namespaces = 15000`"
        )
    } else if is_set("kernel/unprivileged_userns_clone", "0") {
        phrase!(
            "user namespaces are off: set `kernel.unprivileged_userns_clone = 1` with sysctl",
            "用户命名空间已关闭：请用 sysctl 设置 `kernel.unprivileged_userns_clone = 1`"
        )
    } else if is_set("kernel/apparmor_restrict_unprivileged_userns", "1")
        || says(&["RTM_NEWADDR", "uid map: Permission denied"])
    {
        phrase!(
            "AppArmor restricts user namespaces, as on Ubuntu 24.04. The package `medveil` loads a \
             profile that allows them for /usr/bin/medveil; for another path, adapt \
             packaging/medveil.apparmor, and load it with `apparmor_parser -r`",
            "AppArmor 限制了用户命名空间（如 Ubuntu 24.04）。`medveil` 软件包会加载一份配置，\
             允许 /usr/bin/medveil 使用；程序位于其他路径时，请修改 packaging/medveil.apparmor，\
             再用 `apparmor_parser -r` 加载"
        )
    } else if says(&["new namespace", "mount proc", "unshare failed", "Read-only file system"]) {
        phrase!(
            "a container or a service's settings forbid namespaces; host the study outside them",
            "容器或服务的设置禁止创建命名空间；请在其外托管研究"
        )
    } else {
        phrase!(
            "it needs Linux with user namespaces, and bubblewrap 0.5 or later",
            "需要启用了用户命名空间的 Linux，以及 bubblewrap 0.5 或更高版本"
        )
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn each_cause_has_its_own_remedy() {
        let denied = "bwrap: Creating new namespace failed: Operation not permitted";
        for (report, setting, remedy) in [
            ("bwrap: No such file or directory (os error 2)", ("", ""), "apt install bubblewrap"),
            ("bwrap: Permission denied (os error 13)", ("", ""), "apt install bubblewrap"),
            ("bwrap: Unknown option --clearenv", ("", ""), "0.5 or later"),
            ("bwrap: execvp prlimit: No such file or directory", ("", ""), "util-linux"),
            ("bwrap: loopback: Failed RTM_NEWADDR: Operation not permitted", ("", ""), "AppArmor"),
            (denied, ("kernel/apparmor_restrict_unprivileged_userns", "1"), "AppArmor"),
            (denied, ("user/max_user_namespaces", "0"), "user.max_user_namespaces"),
            (denied, ("kernel/unprivileged_userns_clone", "0"), "unprivileged_userns_clone"),
            (denied, ("", ""), "container"),
        ] {
            let found = advice(report, &|name| (name == setting.0).then(|| setting.1.to_owned()));
            assert!(found.to_string().contains(remedy), "{report}: {found}");
        }
    }
}
