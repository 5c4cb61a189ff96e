//! The token with which local programs prove that they can read a node's folder.
//!
//! A loopback address proves nothing, because a reverse proxy has one too. So the node writes a new
//! token at every start, and tells a refused local client where the file is. The token ends with
//! the node's address, so another server cannot obtain it by naming that file.

use std::{
    fmt,
    fs::File,
    io::{self, Read as _},
    net::{Ipv4Addr, Ipv6Addr, SocketAddr},
    path::{Path, PathBuf},
};

use medveil_ledger::Digest;
use zeroize::Zeroizing;

use crate::{refusal::Refusal, system};

/// The bearer token of a node's operator: `SECRET@ADDRESS`.
#[derive(Clone)]
pub struct OperatorToken {
    text: Zeroizing<String>,
    address: SocketAddr,
    path: PathBuf,
}

impl OperatorToken {
    /// The name of the file in the node's data folder.
    pub const FILE: &str = "operator.token";

    /// The response header that carries the [`hint`](Self::hint).
    pub const HEADER: &str = "medveil-token-file";

    /// Writes a new token into the data folder of a node that serves HTTP at `address`.
    ///
    /// # Errors
    /// [`Refusal`] if the file cannot be written.
    pub fn create(data: &Path, mut address: SocketAddr) -> Result<Self, Refusal> {
        if address.ip().is_unspecified() {
            address.set_ip(match address {
                SocketAddr::V4(_) => Ipv4Addr::LOCALHOST.into(),
                SocketAddr::V6(_) => Ipv6Addr::LOCALHOST.into(),
            });
        }
        let fail = |error: io::Error| Refusal::file(&data.join(Self::FILE), error);
        let path = data.canonicalize().map_err(fail)?.join(Self::FILE);
        let mut secret = Zeroizing::new([0; 32]);
        getrandom::fill(secret.as_mut_slice())
            .map_err(|error| fail(io::Error::other(error.to_string())))?;
        let text = Zeroizing::new(format!("{}@{address}", hex::encode(secret.as_slice())));
        system::replace(&path, text.as_bytes()).map_err(fail)?;
        Ok(Self { text, address, path })
    }

    /// Reads the token that a server's hint names. `None` unless it is a token file that this user
    /// can read. Send the token only to its [`address`](Self::address).
    pub fn from_hint(hint: &str) -> Option<Self> {
        let path = PathBuf::from(String::from_utf8(hex::decode(hint).ok()?).ok()?);
        if !path.ends_with(Self::FILE) || !path.is_file() {
            return None;
        }
        let mut text = Zeroizing::new(String::new());
        File::open(&path).ok()?.take(MAX_LENGTH).read_to_string(&mut text).ok()?;
        let (secret, address) = text.split_once('@')?;
        hex::decode_to_slice(secret, &mut [0; 32]).ok()?;
        let address = address.parse().ok()?;
        Some(Self { text, address, path })
    }

    /// The path of the file, in hexadecimal because headers are ASCII.
    pub fn hint(&self) -> String {
        hex::encode(self.path.as_os_str().as_encoded_bytes())
    }

    /// The address of the node that accepts the token.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The value for `Authorization: Bearer`.
    pub fn expose_secret(&self) -> &str {
        &self.text
    }

    /// Whether a client sent this token. Digests are compared, so the timing reveals no prefix.
    pub fn matches(&self, sent: &str) -> bool {
        let digest = |text: &str| Digest::of("medveil/operator-token/1", &[text.as_bytes()]);
        digest(sent) == digest(&self.text)
    }
}

impl fmt::Debug for OperatorToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OperatorToken").field("path", &self.path).finish_non_exhaustive()
    }
}

/// More than 64 digits and the longest socket address.
const MAX_LENGTH: u64 = 256;
