//! The commands, each in its own file, and helpers that they share.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::study::{MasterKey, day_of_run};
use medveil_errors::{Coded, Message, message};
use medveil_platform::private::StagedFile;
use medveil_run::key_file;
use medveil_run::temporary::PrivateFolder;
use medveil_table::Job;
use zeroize::Zeroizing;

use crate::args::RunArgs;
use crate::failure::Failure;

pub mod anonymize;
pub mod assess;
pub mod clean_text;
mod column_lists;
pub mod deid;
pub mod deliveries;
#[cfg(feature = "desk")]
pub mod desk;
mod dry_run;
pub mod enclave;
mod explanation;
pub mod extract_summary;
mod image_review;
pub mod key;
mod known;
pub mod left_out;
mod next_command;
pub mod plan;
pub mod plan_file;
pub mod quickstart;
pub mod recipients;
pub mod reidentify;
pub mod review;
pub mod sample_visit;
pub mod scan;
mod scan_summary;
mod steward_files;
pub mod synth;
pub mod text_file;
pub mod verify;

/// The settings of a run from the command line. They also apply to the parts of CSV tables.
pub fn job<'a>(
    args: &RunArgs,
    cancelled: &'a AtomicBool,
    progress: &'a (dyn Fn(u64) + Sync),
) -> Job<'a> {
    medveil_run::declare_hints(args.hints());
    Job {
        threads: args.threads.unwrap_or_else(cores),
        memory: args.memory,
        max_record: args.max_record.min(1 << 30),
        hints: args.hints(),
        cancelled,
        progress,
    }
}

/// The number of cores of this machine.
pub fn cores() -> NonZeroUsize {
    std::thread::available_parallelism().unwrap_or(NonZeroUsize::MIN)
}

/// The present time, as reports and records state it.
pub fn now() -> String {
    chrono::Utc::now().format("%Y-%m-%d %H:%M UTC").to_string()
}

/// The day for which a command that runs now computes ages.
fn age_day() -> Date {
    day_of_run(chrono::Utc::now().timestamp().unsigned_abs())
}

/// The total size of all files under `inputs`, for progress bars.
pub fn total_size(inputs: &[PathBuf]) -> u64 {
    fn of(path: &Path) -> u64 {
        match std::fs::metadata(path) {
            Ok(metadata) if metadata.is_dir() => std::fs::read_dir(path)
                .map(|entries| entries.flatten().map(|entry| of(&entry.path())).sum())
                .unwrap_or(0),
            Ok(metadata) => metadata.len(),
            Err(_) => 0,
        }
    }
    inputs.iter().map(|input| of(input)).sum()
}

/// Reads a key file.
pub fn read_key(path: &Path) -> Result<MasterKey, Failure> {
    key_file::read(path).map_err(Failure::invalid)
}

/// Random bytes from the operating system.
pub fn random() -> Result<Zeroizing<[u8; 32]>, Failure> {
    let mut bytes = Zeroizing::new([0; 32]);
    getrandom::fill(bytes.as_mut_slice()).map_err(|error| {
        let error = error.to_string();
        Failure::invalid(message!(
            "run.random",
            "the system's random number generator failed: {error}",
            "系统随机数生成器不可用（{error}）"
        ))
    })?;
    Ok(bytes)
}

/// Writes a new file, as a whole or not at all. An existing file is replaced only with `overwrite`.
pub fn write_new(
    path: &Path,
    content: &[u8],
    overwrite: bool,
    secret: bool,
) -> Result<(), Failure> {
    use std::io::Write as _;
    if !overwrite {
        refuse_existing(path).map_err(Failure::invalid)?;
    }
    let folder =
        path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let write = || {
        // What a kill leaves in a private folder, the next run removes.
        let home = secret.then(|| PrivateFolder::new_in(folder)).transpose()?;
        let mut file = match &home {
            Some(home) => StagedFile::new_in(home.path())?,
            None => StagedFile::shared_in(folder)?,
        };
        file.write_all(content)?;
        if overwrite { file.persist(path) } else { file.persist_new(path) }
    };
    write().map_err(|error| Failure::invalid(error.located(path.display())))
}

fn refuse_existing(path: &Path) -> Result<(), Message> {
    if !path.exists() {
        return Ok(());
    }
    let reason = message!(
        "output.exists",
        "exists; choose another name, or use --overwrite",
        "已存在；请另选名称，或加 --overwrite"
    );
    Err(reason.located(path.display()))
}
