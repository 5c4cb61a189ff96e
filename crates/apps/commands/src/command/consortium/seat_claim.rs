//! Claims of nodes for seats, signed by the nodes' keys.

use std::path::Path;

use medveil_ledger::signature::possession_digest;
use medveil_ledger::state::validators::{Address, SeatClaim, ValidatorKey};
use medveil_ledger::{ChainId, OrganisationId, Signature};
use medveil_node::keys::KeyFile;

use crate::command::text_file;
use crate::failure::Failure;

/// Makes the claim of a node's key for a seat.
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
    let possession = key.signing_key().sign_digest(possession_digest(chain, organisation, &bytes));
    let Signature::Ed25519(possession) = possession else {
        return Err(Failure::unusable("a node's key is Ed25519"));
    };
    Ok(SeatClaim { key: ValidatorKey(bytes), address, possession })
}

/// Reads a claim that `medveil governance claim` has written.
pub fn read_claim(path: &Path) -> Result<SeatClaim, Failure> {
    text_file::parse(path)
}
