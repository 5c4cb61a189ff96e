//! Adds up the memory of a sandbox's processes. A resource limit counts each of them alone, and a
//! control group needs privileges.

use std::fs;
use std::path::{Path, PathBuf};

use rustix::process::Pid;

/// Whether the processes together pass the limit. `None` if they cannot be listed.
pub(super) fn exceeds(init: Pid, megabytes: u32) -> Option<bool> {
    let entries = fs::read_dir(format!("/proc/{}/root/proc", init.as_raw_nonzero())).ok()?;
    let processes: Vec<PathBuf> = entries
        .flatten()
        .filter(|entry| entry.file_name().as_encoded_bytes().iter().all(u8::is_ascii_digit))
        .map(|entry| entry.path())
        .collect();

    // Forked workers share pages. Dividing those is slow, so it only confirms the quick sum.
    let limit = u64::from(megabytes) << 10;
    Some(
        processes.iter().map(|process| resident(process)).sum::<u64>() > limit
            && processes.iter().map(|process| proportional(process)).sum::<u64>() > limit,
    )
}

fn resident(process: &Path) -> u64 {
    kilobytes(&process.join("status"), ["VmRSS", "VmSwap"]).unwrap_or(0)
}

fn proportional(process: &Path) -> u64 {
    kilobytes(&process.join("smaps_rollup"), ["Pss", "SwapPss"])
        .unwrap_or_else(|| resident(process))
}

fn kilobytes(file: &Path, fields: [&str; 2]) -> Option<u64> {
    // A process chooses its own name, which need not be UTF-8.
    String::from_utf8_lossy(&fs::read(file).ok()?)
        .lines()
        .filter_map(|line| line.split_once(':'))
        .filter(|(name, _)| fields.contains(name))
        .map(|(_, value)| value.split_whitespace().next()?.parse::<u64>().ok())
        .sum()
}
