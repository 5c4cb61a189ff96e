//! How much memory the process may use. Only Linux tells it through files.

use std::fs;
use std::path::Path;

use clap::ArgMatches;

use crate::args::AUTO_MEMORY;

/// What a run needs apart from its stores, and the most that the stores get.
const RESERVED: usize = 128 << 20;
const MOST_SPARE: usize = 2 << 30;

/// The arguments of the command itself, if it has `--memory`.
pub(super) fn run_arguments(matches: &ArgMatches) -> Option<&ArgMatches> {
    match matches.subcommand() {
        Some((_, inner)) => run_arguments(inner),
        None => matches.try_get_raw("memory").ok()?.map(|_| matches),
    }
}

/// Whether `--memory` asks for less than its default.
#[cfg(target_os = "linux")]
pub(super) fn is_lowered(matches: &ArgMatches) -> bool {
    let bytes = matches.try_get_one::<usize>("memory").ok().flatten();
    bytes.is_some_and(|bytes| *bytes < crate::args::DEFAULT_MEMORY)
}

/// Whether the command has `--memory auto`.
pub(super) fn is_automatic(matches: &ArgMatches) -> bool {
    let mut values = matches.try_get_raw("memory").ok().flatten().into_iter().flatten();
    values.any(|value| value == AUTO_MEMORY)
}

/// Keeps temporary data in memory as far as the machine has room.
pub(super) fn use_spare() {
    let quarter = available().into_iter().chain(limit()).min().unwrap_or(0) / 4;
    medveil_scratch::add_spare_memory(quarter.saturating_sub(RESERVED).min(MOST_SPARE));
}

/// The number of bytes beyond which the system ends this process.
pub(super) fn limit() -> Option<usize> {
    // Version 1 of control groups states the lack of a limit as a huge number.
    group_limit().into_iter().chain(process_limit()).min().filter(|limit| *limit < usize::MAX / 4)
}

/// The memory of the machine that other programs leave.
fn available() -> Option<usize> {
    number_after(&fs::read_to_string("/proc/meminfo").ok()?, "MemAvailable:")?.checked_mul(1024)
}

/// The limit of `ulimit -v` or `ulimit -d`.
pub(super) fn process_limit() -> Option<usize> {
    let limits = fs::read_to_string("/proc/self/limits").ok()?;
    let names = ["Max address space", "Max data size"];
    names.into_iter().filter_map(|name| number_after(&limits, name)).min()
}

/// The limit of a container or a service.
fn group_limit() -> Option<usize> {
    lowest_limit(&fs::read_to_string("/proc/self/cgroup").ok()?, Path::new("/sys/fs/cgroup"))
}

/// The lowest limit of these control groups and their ancestors, in either version of cgroups(7).
fn lowest_limit(groups: &str, mount: &Path) -> Option<usize> {
    let mut limits = Vec::new();
    for (controllers, group) in groups.lines().filter_map(|line| line.split_once(":/")) {
        let (root, file) = match controllers {
            "0:" => (mount.to_owned(), "memory.max"),
            _ if controllers.contains("memory") => (mount.join("memory"), "memory.limit_in_bytes"),
            _ => continue,
        };
        for group in Path::new(group).ancestors() {
            let text = fs::read_to_string(root.join(group).join(file)).unwrap_or_default();
            limits.extend(number_after(&text, ""));
        }
    }
    limits.into_iter().min()
}

fn number_after(text: &str, label: &str) -> Option<usize> {
    text.lines().find_map(|line| line.strip_prefix(label))?.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_control_group_has_the_lowest_limit_of_its_ancestors() {
        let mount = tempfile::tempdir().unwrap();
        let limits = [
            ("jobs/memory.max", "700\n"),
            ("jobs/one/memory.max", "max\n"),
            ("memory/memory.limit_in_bytes", "500\n"),
        ];
        for (file, limit) in limits {
            let file = mount.path().join(file);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, limit).unwrap();
        }
        assert_eq!(lowest_limit("0::/jobs/one\n", mount.path()), Some(700));
        assert_eq!(lowest_limit("4:memory:/docker/1\n1:cpu:/\n", mount.path()), Some(500));
        assert_eq!(lowest_limit("0::/other\n", mount.path()), None);
    }
}
