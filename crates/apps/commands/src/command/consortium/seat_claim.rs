//! Claims of nodes for seats, signed by the nodes' keys.

use std::path::Path;

use clap::ValueEnum;
use medveil_ledger::signature::possession_digest;
use medveil_ledger::state::validators::{Address, SeatClaim, ValidatorKey};
use medveil_ledger::{ChainId, Genesis, OrganisationId, Signature};
use medveil_node::keys::KeyFile;
use medveil_steward::command::text_file;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

/// The value of `--crypto-suite`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum CryptoSuiteArg {
    /// Ed25519, SHA-256, ChaCha20 and AES
    #[default]
    International,
    /// China's SM2, SM3 and SM4
    National,
}

impl CryptoSuiteArg {
    /// The suite of an existing chain.
    pub fn from_genesis(genesis: &Genesis) -> Self {
        if genesis.is_national() { Self::National } else { Self::International }
    }

    /// The suite of the chain if it exists, or else the chosen one. Fails if the two differ.
    pub fn resolve(
        chosen: Option<Self>,
        genesis: Option<&Genesis>,
        console: &Console,
    ) -> Result<Self, Failure> {
        match (chosen, genesis.map(Self::from_genesis)) {
            (Some(chosen), Some(existing)) if chosen != existing => {
                Err(Failure::unusable(console.text(
                    "this consortium was founded with another --crypto-suite, which cannot change",
                    "该联盟创建时选用的是另一种密码套件（--crypto-suite），无法更改",
                )))
            }
            (chosen, existing) => Ok(existing.or(chosen).unwrap_or_default()),
        }
    }

    /// The address of a node's seat under this suite.
    pub fn seat_address(self, key: &KeyFile, address: Address) -> Address {
        match self {
            Self::International => address,
            Self::National => key.national_address(address),
        }
    }

    /// The line that chooses this suite in a list of members.
    pub fn setting(self) -> &'static str {
        match self {
            Self::International => "",
            Self::National => "crypto-suite = \"national\"\n",
        }
    }
}

/// Makes the claim of a node's key for a seat. The address tells the chain's suite.
pub fn seat_claim(
    key: &KeyFile,
    chain: ChainId,
    organisation: OrganisationId,
    address: Address,
) -> Result<SeatClaim, Failure> {
    let bytes: [u8; 32] = key
        .public()
        .bytes()
        .try_into()
        .map_err(|_| Failure::unusable("a node's key is Ed25519"))?;
    let digest = possession_digest(chain, organisation, &bytes);
    let possession = match (key.node_key(), key.signing_key().sign_digest(digest)) {
        (Some(node), _) if address.sm2_key().is_some() => node.sm2().sign(&digest.0),
        (_, Signature::Ed25519(possession)) => possession,
        _ => return Err(Failure::unusable("a node's key is Ed25519")),
    };
    Ok(SeatClaim { key: ValidatorKey(bytes), address, possession })
}

/// Reads a claim that `medveil governance claim` has written.
pub fn read_claim(path: &Path) -> Result<SeatClaim, Failure> {
    text_file::parse(path)
}
