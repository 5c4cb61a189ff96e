//! The files that issuer, holder and verifier exchange: JSON with a `format`.

use std::io::Read as _;
use std::path::Path;

use medveil_facts::{Credentials, IssuerKey, POINT_BYTES, Question, REQUEST_BYTES, Subject};
use medveil_ledger::action::ProofVerify;
use medveil_ledger::bounded::OpaqueBytes;
use medveil_ledger::state::credential::CredentialKey;
use medveil_ledger::state::offer::Offer;
use medveil_ledger::{ChainId, Digest, OrganisationId};
use medveil_steward::command::write_new;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The largest file: an offer with about 200,000 revocations.
const MAX_BYTES: u64 = 32 << 20;

/// A file that only its owner can read when it is written.
pub trait Paper: Serialize + DeserializeOwned {
    /// The value of `format`.
    const FORMAT: &str;
    /// The command that writes it.
    const MADE_BY: &str;

    /// Writes the file.
    fn write(&self, path: &Path, overwrite: bool) -> Result<(), Failure> {
        let mut all = serde_json::Map::from_iter([("format".to_owned(), json!(Self::FORMAT))]);
        all.extend(json!(self).as_object().cloned().unwrap_or_default());
        write_new(path, format!("{:#}\n", Value::Object(all)).as_bytes(), overwrite, true)
    }

    /// Reads the file. The parser's message is not shown, since it may quote a patient's number.
    fn read(path: &Path, console: &Console) -> Result<Self, Failure> {
        let (name, mut bytes) = (path.display(), Vec::new());
        let read =
            std::fs::File::open(path).and_then(|it| it.take(MAX_BYTES).read_to_end(&mut bytes));
        read.map_err(|error| Failure::unusable(format!("{name}: {error}")))?;
        let parse = || {
            let text = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes);
            let mut all: serde_json::Map<String, Value> = serde_json::from_slice(text).ok()?;
            all.remove("format").filter(|format| format == Self::FORMAT)?;
            serde_json::from_value(Value::Object(all)).ok()
        };
        parse().ok_or_else(|| Self::damaged(path, console))
    }

    /// The failure for a file that is not of this kind.
    fn damaged(path: &Path, console: &Console) -> Failure {
        let (name, command) = (path.display(), Self::MADE_BY);
        Failure::Unusable(console.say(
            format!("{name}: not a file of `medveil proof {command}`, or damaged"),
            format!("{name}：不是 `medveil proof {command}` 生成的文件，或已损坏"),
        ))
    }
}

/// A wallet's request for credentials.
#[derive(Serialize, Deserialize)]
pub struct RequestFile {
    /// The hospital that is asked.
    pub hospital: OrganisationId,
    pub request: OpaqueBytes<REQUEST_BYTES, REQUEST_BYTES>,
}

impl Paper for RequestFile {
    const FORMAT: &str = "medveil-credential-request-1";
    const MADE_BY: &str = "request";
}

/// A patient's credentials.
#[derive(Serialize, Deserialize)]
pub struct CredentialsFile {
    /// The hospital that signed them.
    pub hospital: OrganisationId,
    /// The bytes of [`Credentials`].
    pub credentials: OpaqueBytes<1, { 2 << 20 }>,
}

impl Paper for CredentialsFile {
    const FORMAT: &str = "medveil-credentials-1";
    const MADE_BY: &str = "issue";
}

impl CredentialsFile {
    /// The credentials; `None` if they are damaged.
    pub fn open(&self) -> Option<Credentials> {
        Credentials::decode(self.credentials.as_ref())
    }
}

/// An offer, with all that a wallet needs to answer it.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct OfferFile {
    pub chain: ChainId,
    /// The offer's id.
    pub id: Digest,
    /// The offer, as the ledger has it.
    pub offer: Offer,
    /// The patient's number.
    pub patient: String,
    /// The salt that hides it on the ledger.
    pub salt: Digest,
    /// The latest version of the hospital's key.
    pub key_version: u64,
    /// The key, with all its revocations instead of the last page.
    pub key: CredentialKey,
}

impl Paper for OfferFile {
    const FORMAT: &str = "medveil-offer-1";
    const MADE_BY: &str = "offer";
}

impl OfferFile {
    /// The patient.
    pub fn subject(&self) -> Subject {
        Subject::new(&self.patient, &self.salt.0)
    }

    /// The question, and the hospital's key and accumulator; `None` if they are damaged.
    pub fn open(&self) -> Option<(Question, (IssuerKey, [u8; POINT_BYTES]))> {
        let terms = &self.offer.terms;
        terms.read_question().zip(self.key.open(self.chain, terms.hospital))
    }
}

impl Paper for ProofVerify {
    const FORMAT: &str = "medveil-proof-1";
    const MADE_BY: &str = "make";
}
