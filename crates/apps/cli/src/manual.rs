//! `medveil manual` and `medveil completions`, made from the description of the command line.

use std::io;
use std::path::Path;

use clap::Command;
use clap_complete::Shell;
use clap_mangen::Man;
use medveil_commands::console::Console;
use medveil_commands::failure::Failure;

use crate::parser;

/// Writes a manual page for each command into a folder.
pub fn write(out: &Path, console: &Console) -> Result<(), Failure> {
    let mut program = parser::command(console.lang()).disable_help_subcommand(true);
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
pub fn complete(shell: Shell, console: &Console) -> Result<(), Failure> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut parser::command(console.lang()), "medveil", &mut script);
    console.print(String::from_utf8_lossy(&script))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use medveil_commands::console::Lang;

    use super::*;

    #[test]
    fn both_languages_have_the_same_pages_and_name_the_program() {
        let [english, chinese] = [Lang::En, Lang::Zh].map(|lang| {
            let out = tempfile::tempdir().unwrap();
            assert!(write(out.path(), &Console::new(Some(lang))).is_ok());
            let page = std::fs::read_to_string(out.path().join("medveil-deid.1")).unwrap();
            assert!(page.contains(concat!("medveil ", env!("CARGO_PKG_VERSION"))));
            let pages = std::fs::read_dir(out.path()).unwrap();
            pages.map(|page| page.unwrap().file_name()).collect::<BTreeSet<_>>()
        });
        assert_eq!(english, chinese);
    }
}
