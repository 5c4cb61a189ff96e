//! Arguments of `medveil reidentify`.

use std::path::PathBuf;

use clap::Args;

/// `medveil reidentify`.
#[derive(Args, Debug)]
pub struct ReidentifyArgs {
    /// A file of a release
    pub input: PathBuf,
    /// The key file
    #[arg(long, value_name = "FILE")]
    pub key: PathBuf,
    /// The new file or folder
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// The study [default: that of receipt.json beside INPUT]
    #[arg(long, value_name = "ID")]
    pub study: Option<String>,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}
