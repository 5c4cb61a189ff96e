//! Arguments of `medveil desk`.

use std::path::PathBuf;

use clap::Args;

/// `medveil desk`.
#[derive(Args, Debug)]
pub struct DeskArgs {
    /// The port on 127.0.0.1 [default: any free port]
    #[arg(long, value_name = "N")]
    pub port: Option<u16>,
    /// Open the pages in the browser
    #[arg(long)]
    pub open: bool,
    /// The folder of the key file medveil.key [default: your home folder]
    #[arg(long, value_name = "DIR")]
    pub home: Option<PathBuf>,
    /// The folder of a running node on this machine, to publish datasets to
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
    /// The node's address [default: from its node.toml]
    #[arg(long, value_name = "URL")]
    pub node: Option<String>,
    /// The key file of the account that signs [default: MEDVEIL_ACCOUNT, or the administrator key
    /// in --dir]
    #[arg(long, value_name = "FILE")]
    pub account: Option<PathBuf>,
}
