//! A party's key for one job, and the streams that two parties share.

use chacha20::ChaCha20Rng;
use curve25519_dalek::ristretto::{CompressedRistretto, RistrettoPoint};
use curve25519_dalek::scalar::Scalar;
use rand_core::{Rng, SeedableRng};
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use crate::round::Round;

/// A party's secret. Use a new one for each job: an inquiry may open what it shares with a liar.
pub struct Key {
    pub(crate) seed: Zeroizing<[u8; 32]>,
    pub(crate) secret: Zeroizing<Scalar>,
    pub(crate) public: RistrettoPoint,
}

impl Key {
    /// The key from 32 secret random bytes.
    pub fn new(seed: &[u8; 32]) -> Key {
        let secret = Zeroizing::new(scalar("secret", &[seed]));
        let public = RistrettoPoint::mul_base(&secret);
        Key { seed: Zeroizing::new(*seed), secret, public }
    }

    /// The public key.
    pub fn public(&self) -> [u8; 32] {
        self.public.compress().to_bytes()
    }

    /// A secret stream of random bits for another purpose, such as noise.
    pub fn stream(&self, purpose: &[u8]) -> ChaCha20Rng {
        ChaCha20Rng::from_seed(digest("stream", &[&*self.seed, purpose]))
    }
}

/// Whether these bytes are a public key. The neutral element is invalid: its masks are known to
/// all.
pub fn is_public_key(key: &[u8; 32]) -> bool {
    point(key).is_some()
}

pub(crate) fn point(bytes: &[u8; 32]) -> Option<RistrettoPoint> {
    CompressedRistretto(*bytes).decompress().filter(|_| *bytes != [0; 32])
}

/// The masks of two parties in one round.
pub(crate) struct Masks(ChaCha20Rng);

impl Masks {
    pub(crate) fn new(shared: &RistrettoPoint, round: &Round) -> Masks {
        let seed = digest("masks", &[shared.compress().as_bytes(), &round.digest]);
        Masks(ChaCha20Rng::from_seed(seed))
    }

    pub(crate) fn next(&mut self) -> i128 {
        (u128::from(self.0.next_u64()) | u128::from(self.0.next_u64()) << 64) as i128
    }

    /// The masks of the blind and of this place, added.
    pub(crate) fn with_blind(mut self, place: u32) -> i128 {
        let blind = self.next();
        if place == 0 {
            return blind;
        }
        // A mask is four words of the stream.
        self.0.set_word_pos(u128::from(place) * 4);
        blind.wrapping_add(self.next())
    }
}

/// SHA-256 of parts, each with its length, for one purpose.
pub(crate) fn digest(purpose: &str, parts: &[&[u8]]) -> [u8; 32] {
    let mut hash = Sha256::new();
    for part in [b"medveil-masks/1", purpose.as_bytes()].iter().chain(parts) {
        hash.update((part.len() as u64).to_be_bytes());
        hash.update(part);
    }
    hash.finalize().into()
}

/// A uniform scalar from parts.
pub(crate) fn scalar(purpose: &str, parts: &[&[u8]]) -> Scalar {
    let mut wide = Zeroizing::new([0; 64]);
    ChaCha20Rng::from_seed(digest(purpose, parts)).fill_bytes(&mut *wide);
    Scalar::from_bytes_mod_order_wide(&wide)
}
