//! Keeps `--overwrite` from replacing a key, or a file that the same command reads, and finds
//! outputs that Windows would refuse only after the work.
//!
//! The check is on the parsed command line, so it covers every command. `Stage` guards folders.

use std::path::{Path, PathBuf};

use clap::ArgMatches;
use medveil_errors::{Coded as _, message, phrase};
use medveil_platform::{paths::is_reserved, sharing};
use medveil_run::key_file;

use crate::failure::Failure;

/// The options that name a file to write.
pub(super) const OUTPUTS: [&str; 6] =
    ["out", "report", "steward_report", "refused_report", "explain", "write_plan"];

/// Checks the existing files that a command would replace.
pub fn check(mut matches: &ArgMatches) -> Result<(), Failure> {
    let makes_key = matches.subcommand_name() == Some("key");
    while let Some((_, inner)) = matches.subcommand() {
        matches = inner;
    }
    let paths = |id| matches.try_get_many::<PathBuf>(id).ok().flatten().into_iter().flatten();
    if let Some(output) = OUTPUTS.into_iter().flat_map(paths).find(|path| is_reserved(path)) {
        return Err(Failure::invalid(message!(
            "io.path",
            "{}: Windows reserves this name, or a character in it; choose another",
            "{}：该名称或其中的字符为 Windows 所保留；请另选名称",
            output.display()
        )));
    }
    if !matches!(matches.try_get_one::<bool>("overwrite"), Ok(Some(true))) {
        return Ok(());
    }
    let plan = matches.try_get_one::<String>("plan").ok().flatten().map(Path::new);
    let ids = matches.ids().map(clap::Id::as_str).filter(|id| !OUTPUTS.contains(id));
    let inputs = ids.flat_map(paths).map(PathBuf::as_path).chain(plan);
    // `visits.xlsx/Inpatients` names a sheet within a file.
    let inputs: Vec<PathBuf> = inputs
        .filter_map(|input| input.ancestors().find_map(|path| path.canonicalize().ok()))
        .collect();
    for output in OUTPUTS.into_iter().flat_map(paths).filter(|output| output.is_file()) {
        sharing::check_unused(output)
            .map_err(|error| Failure::invalid(error.located(output.display())))?;
        let reason = if output.canonicalize().is_ok_and(|output| inputs.contains(&output)) {
            phrase!("this command reads the file", "此命令需要读取该文件")
        } else if makes_key && key_file::read(output).is_err() && !is_empty(output) {
            phrase!("the file is not a de-identification key", "该文件不是去标识化密钥")
        } else if !makes_key && key_file::holds_secret(output) {
            phrase!("the file holds a key", "该文件含有密钥")
        } else {
            continue;
        };
        return Err(Failure::invalid(message!(
            "output.protected",
            "{}: {reason}, so it is not replaced; choose a path outside the inputs and keys",
            "{}：{reason}，不能覆盖；请选择输入和密钥之外的路径",
            output.display()
        )));
    }
    Ok(())
}

fn is_empty(path: &Path) -> bool {
    path.metadata().is_ok_and(|metadata| metadata.len() == 0)
}
