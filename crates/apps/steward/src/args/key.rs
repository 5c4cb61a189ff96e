//! Arguments of `medveil key`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

/// `medveil key`.
#[derive(Args, Debug)]
pub struct KeyArgs {
    /// The command on keys.
    #[command(subcommand)]
    pub command: KeyCommand,
}

/// The commands of `medveil key`.
#[derive(Subcommand, Debug)]
pub enum KeyCommand {
    /// Generate a key file that only you can read
    #[command(after_help = "Example:\
                            \n  medveil key new --out hospital.key\n\n\
                            Anyone with the key can undo pseudonyms, date shifts and noise: \
                            protect it like the raw data.")]
    New {
        /// The key file
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
        /// Replace an existing key; its releases can then no longer be extended, re-identified or
        /// reproduced
        #[arg(long)]
        overwrite: bool,
    },
}
