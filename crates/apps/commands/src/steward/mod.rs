//! The steward's modules that take an extension, bound to that of this build.

pub mod args;

#[cfg(not(feature = "consortium"))]
pub use medveil_steward::extension::Standalone as ThisBuild;

#[cfg(feature = "consortium")]
pub use crate::command::extension::Connected as ThisBuild;
use crate::console::Console;
use crate::failure::Failure;

/// A database or a PACS among the inputs.
pub mod database {
    use std::ffi::OsString;
    use std::path::PathBuf;

    pub use medveil_steward::database::*;

    use super::args::{DatabaseArgs, RunArgs};
    use super::{Console, Failure, ThisBuild};

    /// Refuses an argument with a password in it.
    pub fn refuse_secrets(arguments: impl Iterator<Item = OsString>) -> Result<(), Failure> {
        medveil_steward::database::refuse_secrets::<ThisBuild>(arguments)
    }

    /// Like [`read_each`], for the only input of a command.
    pub fn read_one(
        input: &mut PathBuf,
        args: &DatabaseArgs,
        run: &RunArgs,
        console: &Console,
    ) -> Result<(), Failure> {
        medveil_steward::database::read_one::<ThisBuild>(input, args, run, console)
    }

    /// Replaces a database by the results of its queries, or a PACS by its images.
    pub fn read_each(
        inputs: &mut Vec<PathBuf>,
        args: &DatabaseArgs,
        run: &RunArgs,
        console: &Console,
    ) -> Result<(), Failure> {
        medveil_steward::database::read_each::<ThisBuild>(inputs, args, run, console)
    }
}

/// `medveil deid`.
pub mod deid {
    pub use medveil_steward::command::deid::*;

    use super::{Console, Failure, ThisBuild, args};

    /// De-identifies files or folders.
    pub fn run(args: &args::DeidArgs, console: &Console) -> Result<(), Failure> {
        medveil_steward::command::deid::run::<ThisBuild>(args, console)
    }
}

/// `medveil desk`.
#[cfg(feature = "desk")]
pub mod desk {
    use super::{Console, Failure, ThisBuild, args};

    /// Serves the desk until the program is stopped.
    pub fn run(args: &args::DeskArgs, console: &Console) -> Result<(), Failure> {
        medveil_steward::command::desk::run::<ThisBuild>(args, console)
    }
}

/// `medveil verify`.
pub mod verify {
    use medveil_steward::extension::Extension as _;

    use super::{Console, Failure, ThisBuild, args};

    /// Checks a receipt or an evidence file, and prints the result.
    pub fn run(args: &args::VerifyArgs, console: &Console) -> Result<(), Failure> {
        ThisBuild::verify(args, console)
    }
}
