//! Device pairing and message authentication.

use std::fmt;

use hmac::{Hmac, KeyInit as _, Mac as _};
use medveil_ledger::{AccountId, Slug};
use sha2::Sha256;
use subtle::ConstantTimeEq as _;

/// A device that is paired with a patient.
#[derive(Clone)]
pub struct Device {
    /// Its name at the hospital. It is in logs, so it must not name the patient.
    pub name: Slug,
    /// The patient's handle on the ledger.
    pub patient: AccountId,
    /// The secret that only the device and the hospital know.
    pub secret: [u8; 16],
    /// Whether its messages by MQTT need no signature, because the broker has authenticated it.
    pub by_broker: bool,
    /// The usual time between two of its readings, in milliseconds.
    pub every_ms: i64,
    /// When it was paired, in milliseconds since 1970.
    pub since_ms: i64,
}

/// How a message says whose it is.
pub(crate) enum Proof {
    /// By HTTP, with the device's token.
    Token(String),
    /// By MQTT, under the topic with this name. The signature is in the message.
    Topic(String),
}

/// So many usual distances without a reading are a gap, or silence.
pub const PATIENCE: i64 = 3;

impl Device {
    /// The token that the device is given: `NAME.SECRET`.
    pub fn token(&self) -> String {
        format!("{}.{}", self.name, hex::encode(self.secret))
    }

    /// The message without its signature, if it is this device's.
    pub(crate) fn opens<'a>(&self, proof: &Proof, bytes: &'a [u8]) -> Option<&'a [u8]> {
        let same = |one: &[u8], other: &[u8]| bool::from(one.ct_eq(other));
        match proof {
            Proof::Token(token) => same(token.as_bytes(), self.token().as_bytes()).then_some(bytes),
            Proof::Topic(_) if self.by_broker => Some(bytes),
            Proof::Topic(_) => {
                let (given, rest) = bytes.split_at_checked(64)?;
                let message = rest.strip_prefix(b"\n")?;
                let expected = signature(&self.token(), message);
                same(&given.to_ascii_lowercase(), expected.as_bytes()).then_some(message)
            }
        }
    }
}

impl Proof {
    /// The device that it claims to be.
    pub(crate) fn name(&self) -> &str {
        match self {
            Proof::Token(token) => token.rsplit_once('.').map_or("", |(name, _)| name),
            Proof::Topic(name) => name,
        }
    }
}

/// The first line of a message by MQTT: HMAC-SHA-256 of the rest under the token, in hexadecimal
/// digits. A message that is played again has its old time, and so counts once.
pub fn signature(token: &str, message: &[u8]) -> String {
    let mut mac = Hmac::<Sha256>::new_from_slice(token.as_bytes()).expect("HMAC takes any key");
    mac.update(message);
    hex::encode(mac.finalize().into_bytes())
}

impl fmt::Debug for Device {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Device({}, ..)", self.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_signature_is_that_of_rfc_4231() {
        assert_eq!(
            signature("Jefe", b"what do ya want for nothing?"),
            "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843"
        );
    }
}
