//! What both programs do around a command.

pub(crate) mod inputs;
pub mod manual;
mod overwrite;
mod processor;

use std::process::ExitCode;

use crate::command::left_out::naming_skipped;
use crate::console::{Console, Lang};
use crate::extension::Extension;
use crate::failure::Failure;
use crate::help::ChineseHelp;
use crate::{database, parser, signals};

/// The parsed command line of a program that has the steward's commands.
pub trait Program: clap::Parser {
    /// What the program adds to those commands.
    type Extension: Extension;

    /// The translation of its help.
    const CHINESE_HELP: ChineseHelp;

    /// The value of `--lang`.
    fn lang(&self) -> Option<Lang>;

    /// Whether the command computes many hashes.
    fn hashes(&self) -> bool;

    /// Runs the command.
    fn run(self, console: &Console) -> Result<(), Failure>;
}

/// Parses and checks the arguments of the process, runs the command, and reports its failure.
pub fn main<P: Program>() -> ExitCode {
    processor::answer();
    if let Err(failure) = database::refuse_secrets::<P::Extension>(std::env::args_os()) {
        return fail(&failure, &Console::new(Some(parser::language())));
    }
    let (program, matches) = parser::parse::<P>();
    let console = Console::new(program.lang());
    if let Err(failure) = overwrite::check(&matches) {
        return fail(&failure, &console);
    }
    signals::install();
    if program.hashes() {
        processor::check(&console);
    }
    match naming_skipped(&console, || program.run(&console)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            signals::pass_on();
            fail(&failure, &console)
        }
    }
}

fn fail(failure: &Failure, console: &Console) -> ExitCode {
    console.error(failure);
    if parser::wants_json_errors() {
        console.json_error(failure);
    }
    failure.exit_code()
}
