//! Encrypts job messages for their readers. Their digests on the ledger authenticate the senders.

use borsh::{BorshDeserialize, BorshSerialize};
use chacha20::ChaCha20Rng;
use medveil_ledger::{Digest, RequestId};
use medveil_vault::committee::{OneTimeSecret, SealKey, Sealed};
use rand_core::{Rng as _, SeedableRng as _};
use zeroize::Zeroizing;

use crate::error::CustodianError;

/// The size of the largest sealed message, in bytes.
pub const MAX_MESSAGE: usize = 16 << 20;

/// The digest of a sealed message, as the ledger has it.
pub fn message_digest(sealed: &[u8]) -> Digest {
    Digest::of("medveil/job-message/1", &[sealed])
}

/// A text sealed once, and its key sealed to each reader.
#[derive(BorshSerialize, BorshDeserialize)]
struct Message {
    keys: Vec<Sealed>,
    text: Sealed,
}

/// The place of a message. It cannot be opened for another one.
pub(super) struct Place {
    pub(super) purpose: &'static str,
    pub(super) job: RequestId,
    pub(super) attempt: u32,
    pub(super) round: u32,
}

impl Place {
    /// Seals a text. A reader whose key would keep nothing secret gets nothing.
    pub(super) fn seal(
        &self,
        text: &[u8],
        readers: impl IntoIterator<Item = Digest>,
    ) -> Result<Vec<u8>, CustodianError> {
        let mut rng = ChaCha20Rng::from_seed(*random()?);
        let mut secret = Zeroizing::new([0; 32]);
        rng.fill_bytes(secret.as_mut());
        let mut seal = |key: SealKey, text: &[u8]| {
            Sealed::seal(&key, self.purpose, &self.bytes(), text, &mut rng).ok()
        };
        let keys = readers.into_iter().filter_map(|key| seal(SealKey(key.0), secret.as_ref()));
        let keys = keys.collect();
        let text = seal(OneTimeSecret::from_bytes(&secret).key(), text);
        let message = Message { keys, text: text.expect("the key of a secret is of high order") };
        Ok(borsh::to_vec(&message).expect("writing into memory does not fail"))
    }

    /// The text of a message, if it was sealed to this reader for this place.
    pub(super) fn open(&self, sealed: &[u8], reader: &OneTimeSecret) -> Option<Zeroizing<Vec<u8>>> {
        let (message, place) = (borsh::from_slice::<Message>(sealed).ok()?, self.bytes());
        let mut keys = message.keys.iter().take(MAX_READERS);
        let secret = keys.find_map(|key| key.open(reader, self.purpose, &place))?;
        let secret = OneTimeSecret::from_bytes(secret.as_slice().try_into().ok()?);
        message.text.open(&secret, self.purpose, &place)
    }

    fn bytes(&self) -> Vec<u8> {
        [&self.job.0[..], &self.attempt.to_be_bytes(), &self.round.to_be_bytes()].concat()
    }
}

/// A job has no more hospitals than a request has datasets.
const MAX_READERS: usize = 32;

/// Random bytes of the machine.
pub(super) fn random() -> Result<Zeroizing<[u8; 32]>, CustodianError> {
    let mut bytes = Zeroizing::new([0; 32]);
    getrandom::fill(bytes.as_mut())
        .map_err(|error| CustodianError::Randomness(error.to_string()))?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_opens_for_its_readers_at_its_place_only() {
        let place = |round| Place { purpose: "test", job: RequestId([1; 32]), attempt: 1, round };
        let secrets = [1, 2, 3].map(|number| OneTimeSecret::from_bytes(&[number; 32]));
        let readers = [Digest(secrets[0].key().0), Digest([0; 32]), Digest(secrets[1].key().0)];
        let sealed = place(1).seal(b"sums", readers).unwrap();
        let opened = secrets.each_ref().map(|secret| place(1).open(&sealed, secret).is_some());
        assert_eq!(opened, [true, true, false]);
        assert_eq!(*place(1).open(&sealed, &secrets[1]).unwrap(), b"sums");
        assert!(place(2).open(&sealed, &secrets[0]).is_none());
        assert!(place(1).open(&sealed[..sealed.len() - 1], &secrets[0]).is_none());
    }
}
