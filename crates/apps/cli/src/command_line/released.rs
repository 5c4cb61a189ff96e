//! Checks that scripts written for a released version can still say what they said.

use clap::{Arg, CommandFactory as _};

use crate::command_line::Cli;

#[test]
fn every_released_command_and_flag_remains() {
    let mut program = Cli::command();
    program.build();
    for line in include_str!("released.txt").lines().skip(1) {
        let (flags, path): (Vec<_>, Vec<_>) =
            line.split(' ').partition(|word| word.starts_with('-'));
        let command = path.iter().try_fold(&program, |parent, name| parent.find_subcommand(name));
        let command = command.unwrap_or_else(|| panic!("`{}` is gone", path.join(" ")));
        for flag in flags {
            let name = flag.trim_end_matches('=');
            let found = command.get_arguments().find(|arg| names(arg).any(|other| other == name));
            let takes_value = found.map(|arg| arg.get_action().takes_values());
            assert_eq!(takes_value, Some(flag.ends_with('=')), "{} {flag}", path.join(" "));
        }
    }
}

/// The long and the short spelling of a flag.
fn names(arg: &Arg) -> impl Iterator<Item = String> {
    let long = arg.get_long().map(|name| format!("--{name}"));
    long.into_iter().chain(arg.get_short().map(|letter| format!("-{letter}")))
}
