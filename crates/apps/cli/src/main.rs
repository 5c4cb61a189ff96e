//! The program `medveil`: parses the command line, and calls `medveil-commands` or `medveil-demo`.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! | module | subject |
//! |---|---|
//! | `command_line` | the list of commands |
//! | `parser`, `help`, `manual` | parsing in the user's language; Chinese help; manual pages |
//! | `inputs` | reads a database or a PACS among the inputs |
//! | `overwrite` | the files that `--overwrite` must not replace |
//! | `processor` | a check of the processor |

mod command_line;
mod help;
mod inputs;
mod manual;
mod overwrite;
mod parser;
mod processor;

use std::process::ExitCode;

use command_line::Command;
use medveil_commands::{command, console, database, failure, signals};

/// The memory of a node that runs for years stays level with jemalloc. The allocator of glibc keeps
/// what restarts and prunings leave free, and doubles it.
#[cfg(all(feature = "node", target_os = "linux", target_arch = "x86_64"))]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// Whether a command computes many hashes.
fn hashes(command: &Command) -> bool {
    match command {
        Command::Deid(_) | Command::Verify(_) | Command::Bench(_) => true,
        #[cfg(feature = "node")]
        Command::Consortium(command) => command.hashes(),
        _ => false,
    }
}

fn main() -> ExitCode {
    processor::answer();
    if let Err(failure) = database::refuse_secrets(std::env::args_os()) {
        return fail(&failure, &console::Console::new(Some(parser::language())));
    }
    let (mut cli, matches) = parser::parse();
    let console = console::Console::new(cli.lang);
    if let Err(failure) = overwrite::check(&matches) {
        return fail(&failure, &console);
    }
    signals::install();
    if hashes(&cli.command) {
        processor::check(&console);
    }
    let read = inputs::read_inputs(&mut cli.command, &console);
    let run = || match cli.command {
        Command::Scan(args) => command::scan::run(&args, &console),
        Command::Review(args) => command::review::run(&args, &console),
        Command::Deid(args) => command::deid::run(&args, &console),
        Command::Anonymize(args) => command::anonymize::run(&args, &console),
        Command::Assess(args) => command::assess::run(&args, &console),
        Command::Plan(args) => command::plan::run(&args, &console),
        Command::Key(args) => command::key::run(&args, &console),
        Command::Reidentify(args) => command::reidentify::run(&args, &console),
        Command::Verify(args) => command::verify::run(&args, &console),
        #[cfg(feature = "node")]
        Command::Consortium(command) => command.run(&console),
        Command::CleanText(args) => command::clean_text::run(&args, &console),
        #[cfg(feature = "desk")]
        Command::Desk(args) => command::desk::run(&args, &console),
        #[cfg(feature = "node")]
        Command::Pacs(command) => command::pacs::run(&command, &console),
        #[cfg(feature = "node")]
        Command::Job(command) => command::job::run(&command, &console),
        #[cfg(feature = "node")]
        Command::Omop(command) => command::omop::run(&command, &console),
        #[cfg(feature = "node")]
        Command::Outbreaks(args) => command::outbreaks::run(&args, &console),
        #[cfg(feature = "node")]
        Command::Syndromes(args) => command::syndromes::run(&args, &console),
        Command::Completions { shell } => manual::complete(shell, &console),
        Command::Manual { out } => manual::write(&out, &console),
        Command::Synth(args) => command::synth::run(&args, &console),
        Command::Bench(args) => medveil_demo::bench::run(&args, &console),
    };
    match read.and_then(|()| command::left_out::naming_skipped(&console, run)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            signals::pass_on();
            fail(&failure, &console)
        }
    }
}

fn fail(failure: &failure::Failure, console: &console::Console) -> ExitCode {
    console.error(failure);
    if parser::wants_json_errors() {
        console.json_error(failure);
    }
    failure.exit_code()
}
