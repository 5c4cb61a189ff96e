//! `medveil manual` and `medveil completions`, made from the description of the command line.

use std::path::Path;

use clap_complete::Shell;
use medveil_commands::console::Console;
use medveil_commands::failure::Failure;

use crate::parser;

/// Writes a manual page for each command into a folder.
pub fn write(out: &Path, console: &Console) -> Result<(), Failure> {
    std::fs::create_dir_all(out)
        .and_then(|()| clap_mangen::generate_to(parser::command(console.lang()), out))
        .map_err(|error| Failure::unusable(format!("{}: {error}", out.display())))
}

/// Prints what a shell reads to complete commands and arguments.
pub fn complete(shell: Shell, console: &Console) -> Result<(), Failure> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut parser::command(console.lang()), "medveil", &mut script);
    console.print(String::from_utf8_lossy(&script))
}
