//! `medveil manual` and `medveil completions`, made from the description of the command line.

use std::io;
use std::path::Path;

use clap::Command;
use clap_complete::Shell;
use clap_mangen::Man;

use crate::console::Console;
use crate::failure::Failure;
use crate::parser;
use crate::program::Program;

/// Writes a manual page for each command into a folder.
pub fn write<P: Program>(out: &Path, console: &Console) -> Result<(), Failure> {
    let mut program = parser::command::<P>(console.lang()).disable_help_subcommand(true);
    program.build();
    std::fs::create_dir_all(out)
        .and_then(|()| write_pages(&program, out))
        .map_err(|error| Failure::unusable(format!("{}: {error}", out.display())))
}

/// Leaves out `help`, which the Chinese description has below every command.
fn write_pages(command: &Command, out: &Path) -> io::Result<()> {
    let source = concat!("medveil ", env!("CARGO_PKG_VERSION"));
    Man::new(command.clone()).source(source).generate_to(out)?;
    let has_page = |sub: &&Command| !sub.is_hide_set() && sub.get_name() != "help";
    command.get_subcommands().filter(has_page).try_for_each(|sub| write_pages(sub, out))
}

/// Prints what a shell reads to complete commands and arguments.
pub fn complete<P: Program>(shell: Shell, console: &Console) -> Result<(), Failure> {
    let mut script = Vec::new();
    let mut program = parser::command::<P>(console.lang());
    let name = program.get_name().to_owned();
    clap_complete::generate(shell, &mut program, name, &mut script);
    console.print(String::from_utf8_lossy(&script))
}
