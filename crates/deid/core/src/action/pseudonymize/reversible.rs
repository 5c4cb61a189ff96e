//! Pseudonyms that the holder of the key can restore.

use std::borrow::Cow;

use aes_siv::KeyInit;
use aes_siv::siv::Aes256Siv;
use zeroize::Zeroizing;

use super::spelling::{is_uuid, push_uuid, read_base32, write_base32};
use crate::action::{Cell, Reads, Transform};
use crate::effect::Effect;
use crate::refusal::Refusal;
use crate::study::Study;

/// The prefix of a reversible pseudonym, by which `reidentify` finds it.
pub const REVERSIBLE_MARK: &str = "MVR";

/// Encrypts values so that the key holder can restore them.
pub(in crate::action) struct Reversible {
    key: Zeroizing<[u8; 64]>,
    prefix: String,
    /// Whether to encrypt the normalised identity instead of the text as it was typed.
    identity: bool,
    pads: bool,
}

impl Reversible {
    pub(in crate::action) fn new(study: &Study, prefix: &str) -> Self {
        Reversible {
            key: reversible_key(study),
            prefix: prefix.to_owned(),
            pads: true,
            identity: false,
        }
    }

    /// Encrypts the normalised identity instead of the text as it was typed.
    pub(super) fn of_identities(self) -> Self {
        Reversible { identity: true, ..self }
    }

    /// The form in releases before version 0.2.0.
    pub(in crate::action) fn unpadded(study: &Study, prefix: &str) -> Box<dyn Transform> {
        Box::new(Reversible { pads: false, ..Reversible::new(study, prefix) })
    }

    fn seal(&self, value: &str) -> Result<Vec<u8>, aes_siv::Error> {
        let mut siv = Aes256Siv::new((&*self.key).into());
        match self.pads {
            true => match uuid_bytes(value) {
                Some(bytes) => siv.encrypt([UUID_HEADER], &bytes),
                None => siv.encrypt([PADDED], &padded(value)),
            },
            false => siv.encrypt([UNPADDED], value.as_bytes()),
        }
    }
}

fn reversible_key(study: &Study) -> Zeroizing<[u8; 64]> {
    let mut key = Zeroizing::new([0; 64]);
    key[..32].copy_from_slice(study.subkey(&["reversible", "mac"]).as_slice());
    key[32..].copy_from_slice(study.subkey(&["reversible", "encrypt"]).as_slice());
    key
}

impl Transform for Reversible {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        let text = if self.identity { cell.value.identity() } else { Cow::Borrowed(cell.value.0) };
        let too_long = |_| Refusal::TooLong { actual: text.len(), limit: u32::MAX as usize };
        let sealed = self.seal(&text).map_err(too_long)?;
        out.push_str(&self.prefix);
        out.push_str(REVERSIBLE_MARK);
        write_base32(&sealed, (sealed.len() * 8).div_ceil(5), out);
        Ok(Effect::Replaced)
    }

    fn reads(&self) -> Reads {
        Reads::Value
    }
}

/// Restores reversible pseudonyms of one study.
pub struct Restorer {
    key: Zeroizing<[u8; 64]>,
}

impl Restorer {
    /// A restorer for the pseudonyms of `study`.
    pub fn new(study: &Study) -> Self {
        Restorer { key: reversible_key(study) }
    }

    /// The value behind one pseudonym, which must begin with its mark. `None` if it is not a
    /// pseudonym of this study.
    pub fn restore(&self, pseudonym: &str) -> Option<Zeroizing<String>> {
        let sealed = read_base32(pseudonym.strip_prefix(REVERSIBLE_MARK)?)?;
        let open =
            |header: &[u8]| Aes256Siv::new((&*self.key).into()).decrypt([header], &sealed).ok();
        if let Some(mut value) = open(PADDED) {
            value.truncate(value.iter().rposition(|byte| *byte == END)?);
            return String::from_utf8(value).ok().map(Zeroizing::new);
        }
        if let Some(value) = open(UNPADDED) {
            return String::from_utf8(value).ok().map(Zeroizing::new);
        }
        let bytes = open(UUID_HEADER)?.try_into().ok()?;
        let mut text = Zeroizing::new(String::new());
        push_uuid(&bytes, &mut text);
        Some(text)
    }
}

/// The associated data for padded values.
const PADDED: &[u8] = b"medveil/reversible/v2";

/// The associated data for values in releases before version 0.2.0.
const UNPADDED: &[u8] = b"medveil/reversible/v1";

/// The associated data for the bytes of UUIDs. Their tokens are short enough for an id in FHIR.
const UUID_HEADER: &[u8] = b"medveil/reversible/uuid/v1";

/// The byte that ends a value, before its padding with zeros.
const END: u8 = 0x80;

/// The value with its end mark, padded to one of a few lengths. The shortest makes a token of 64
/// characters, the most that an id in FHIR can have.
fn padded(value: &str) -> Zeroizing<Vec<u8>> {
    const SHORTEST: usize = 22;
    let length = value.len() + 1;
    let length = if length <= SHORTEST { SHORTEST } else { length.next_power_of_two().max(64) };
    let mut padded = Zeroizing::new(Vec::with_capacity(length));
    padded.extend_from_slice(value.as_bytes());
    padded.push(END);
    padded.resize(length, 0);
    padded
}

/// The bytes of a UUID, if writing them gives the same text again.
fn uuid_bytes(text: &str) -> Option<[u8; 16]> {
    if !is_uuid(text) || text.bytes().any(|b| b.is_ascii_uppercase()) {
        return None;
    }
    let mut bytes = [0; 16];
    hex::decode_to_slice(text.replace('-', ""), &mut bytes).ok()?;
    Some(bytes)
}
