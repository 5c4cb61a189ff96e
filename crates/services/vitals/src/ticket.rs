//! A ticket: the doctor's signature that opens the viewing of one access.

use std::fmt;
use std::str::FromStr;

use medveil_ledger::signature::{ed25519, sm2};
use medveil_ledger::{AccessId, Canonical as _, ChainId, Digest, PublicKey, Signature};

/// A ticket lets any holder open its viewing, once. So it has no `Debug`.
#[derive(Clone)]
pub struct Ticket {
    /// The access on the ledger.
    pub access: AccessId,
    /// The time until which the viewing may begin, in milliseconds since 1970.
    pub until_ms: u64,
    /// A key of the account that was granted the access.
    pub key: PublicKey,
    /// Its signature of [`Ticket::digest`].
    pub signature: Signature,
}

impl Ticket {
    /// The digest that a ticket's key signs.
    pub fn digest(chain: ChainId, access: AccessId, until_ms: u64) -> Digest {
        Digest::of("medveil/vitals-ticket/1", &[&chain.0, &access.0, &until_ms.to_be_bytes()])
    }

    /// Whether its key has signed it for this chain.
    pub(crate) fn holds(&self, chain: ChainId) -> bool {
        let Digest(digest) = Ticket::digest(chain, self.access, self.until_ms);
        match (&self.key, &self.signature) {
            (PublicKey::Ed25519(key), Signature::Ed25519(it)) => ed25519::verify(key, &digest, it),
            (PublicKey::Sm2(key), Signature::Sm2(it)) => sm2::verify(key, &digest, it),
            _ => false,
        }
    }
}

impl fmt::Display for Ticket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Ticket { access, until_ms, key, signature } = self;
        write!(f, "{access}.{until_ms}.{key}.{}", hex::encode(signature.encode()))
    }
}

impl FromStr for Ticket {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let parts: Vec<&str> = text.trim().splitn(5, '.').collect();
        let [access, until_ms, key, signature] = parts[..] else { return Err(()) };
        Ok(Ticket {
            access: access.parse().map_err(drop)?,
            until_ms: until_ms.parse().map_err(drop)?,
            key: key.parse().map_err(drop)?,
            signature: Signature::decode(&hex::decode(signature).map_err(drop)?).map_err(drop)?,
        })
    }
}
