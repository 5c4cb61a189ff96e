//! The program `medveil-steward`.

use std::process::ExitCode;

use medveil_steward::{command_line, program};

fn main() -> ExitCode {
    program::main::<command_line::Cli>()
}
