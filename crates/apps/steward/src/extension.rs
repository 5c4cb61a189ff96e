//! The points at which `medveil` extends the steward's commands.

use std::path::{Path, PathBuf};

use clap::Args;
use medveil_deid_core::plan::Plan;
use medveil_errors::{Message, message, phrase};

use crate::args::{DatabaseArgs, DeidArgs, RunArgs, VerifyArgs};
use crate::command::verify;
use crate::console::Console;
use crate::database;
use crate::failure::Failure;

/// The steps that need a consortium or a PACS. The defaults are for a program with neither.
pub trait Extension {
    /// The options by which `deid` reaches a consortium.
    type LinkArgs: Args;

    /// Obtains the consortium's pseudonyms for new patients. Without this, a run uses those that
    /// are stored beside the key, and fails at a patient who has none.
    fn link(_: &DeidArgs<Self::LinkArgs>, _: &Plan, _: &Console) -> Result<(), Failure> {
        Ok(())
    }

    /// Runs `verify` on any kind of file that the program knows.
    fn verify(args: &VerifyArgs, console: &Console) -> Result<(), Failure> {
        match args.genesis {
            Some(_) => Err(unavailable(phrase!("verifying ledger evidence", "核验账本证据"))),
            None => verify::run(args, console),
        }
    }

    /// Checks a raw argument, before a message can repeat the password of a PACS in it.
    fn check_pacs_address(argument: &str) -> Result<(), Failure> {
        match argument.split('=').map(Path::new).any(database::is_pacs) {
            true => Err(no_pacs()),
            false => Ok(()),
        }
    }

    /// Saves the studies at the address of a PACS, and returns their folder.
    fn save_pacs(_: &Path, _: &DatabaseArgs, _: &RunArgs, _: &Console) -> Result<PathBuf, Failure> {
        Err(no_pacs())
    }

    /// Completes the desk's options from a node's folder.
    #[cfg(feature = "desk")]
    fn with_node(
        _: medveil_desk::Options,
        _: PathBuf,
        _: &Console,
    ) -> Result<medveil_desk::Options, Failure> {
        Err(unavailable(phrase!("publishing to a node", "向节点登记数据集")))
    }
}

/// A program without the ledger.
pub struct Standalone;

impl Extension for Standalone {
    type LinkArgs = ();
}

fn no_pacs() -> Failure {
    unavailable(phrase!("reading a PACS", "读取 PACS 中的图像"))
}

fn unavailable(task: Message) -> Failure {
    Failure::invalid(message!(
        "usage.invalid",
        "{task} needs the full program: use `medveil`, built with its default features",
        "{task}需要完整程序：请使用按默认特性构建的 `medveil`"
    ))
}
