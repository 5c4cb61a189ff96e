//! The options by which a command names its node and its account.

use std::path::PathBuf;

use clap::Args;
use medveil_client::{Client, Identity, Key};
use medveil_ledger::AccountId;
use medveil_steward::failure::Failure;

/// The node that is used if none is named.
const DEFAULT_NODE: &str = "http://127.0.0.1:8080";

/// The node that is asked, and the account that asks.
#[derive(Args, Debug, Clone, Default)]
pub struct NodeArgs {
    /// The node's URL [default: MEDVEIL_NODE, or http://127.0.0.1:8080]
    #[arg(long, value_name = "URL")]
    pub node: Option<String>,
    /// Wait until the node has reached this block height
    #[arg(id = "seen", long = "after", value_name = "HEIGHT")]
    pub after: Option<u64>,
    /// The account's key file, for signing and signing in [default: MEDVEIL_ACCOUNT]
    #[arg(long, value_name = "FILE")]
    pub account: Option<PathBuf>,
    /// The account's id, if the key is not the account's first one
    #[arg(long, value_name = "HEX")]
    pub account_id: Option<AccountId>,
}

impl NodeArgs {
    /// A client of the node. It reads the account's key only if the node asks who reads.
    pub fn client(&self) -> Result<Client, Failure> {
        let identity = |file| Identity { key: Key::File(file), account: self.account_id };
        let named = self.node.clone().or_else(|| std::env::var("MEDVEIL_NODE").ok());
        let client =
            Client::new(named.as_deref().unwrap_or(DEFAULT_NODE)).map_err(Failure::unusable)?;
        client.saw(self.after.unwrap_or(0));
        Ok(client.signing_in(self.key_file().map(identity)))
    }

    /// The key file of the account.
    pub fn key_file(&self) -> Option<PathBuf> {
        self.account.clone().or_else(|| std::env::var_os("MEDVEIL_ACCOUNT").map(PathBuf::from))
    }
}
