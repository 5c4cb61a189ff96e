//! A proof that a point is a party's secret times another point (Chaum and Pedersen, *Wallet
//! Databases with Observers*, CRYPTO 1992). Over the base point it is Schnorr's signature.

use borsh::{BorshDeserialize, BorshSerialize};
use curve25519_dalek::constants::RISTRETTO_BASEPOINT_POINT as BASE;
use curve25519_dalek::ristretto::RistrettoPoint;
use curve25519_dalek::scalar::Scalar;

use crate::key::{Key, point, scalar};

/// The challenge and the response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct Proof([u8; 32], [u8; 32]);

impl Proof {
    /// Proves that `key.secret * base` was made with the secret of `key`.
    pub(crate) fn new(key: &Key, base: &RistrettoPoint, message: &[u8; 32]) -> Proof {
        // The nonce follows from all that the challenge does, so none serves two challenges.
        let nonce = scalar("nonce", &[&*key.seed, base.compress().as_bytes(), message]);
        let points = [key.public, *base, *key.secret * base, nonce * BASE, nonce * base];
        let challenge = challenge(points, message);
        Proof(challenge.to_bytes(), (nonce + challenge * *key.secret).to_bytes())
    }

    /// Whether `product` is `base` times the secret of `public`.
    pub(crate) fn holds(
        &self,
        [public, base, product]: [RistrettoPoint; 3],
        message: &[u8; 32],
    ) -> bool {
        let read = |bytes| Option::<Scalar>::from(Scalar::from_canonical_bytes(bytes));
        let (Some(said), Some(response)) = (read(self.0), read(self.1)) else { return false };
        let (first, second) = (response * BASE - said * public, response * base - said * product);
        challenge([public, base, product, first, second], message) == said
    }

    pub(crate) fn sign(key: &Key, message: &[u8; 32]) -> Proof {
        Proof::new(key, &BASE, message)
    }

    pub(crate) fn signs(&self, public: &[u8; 32], message: &[u8; 32]) -> bool {
        point(public).is_some_and(|public| self.holds([public, BASE, public], message))
    }
}

fn challenge(points: [RistrettoPoint; 5], message: &[u8; 32]) -> Scalar {
    let points = points.map(|point| point.compress().to_bytes());
    scalar("challenge", &[points.as_flattened(), message])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proof_holds_for_its_key_product_and_message_only() {
        let (key, other) = (Key::new(&[1; 32]), Key::new(&[2; 32]));
        let product = *key.secret * other.public;
        let proof = Proof::new(&key, &other.public, &[7; 32]);
        assert!(proof.holds([key.public, other.public, product], &[7; 32]));
        assert!(!proof.holds([key.public, other.public, product], &[8; 32]));
        assert!(!proof.holds([key.public, other.public, product + BASE], &[7; 32]));
        assert!(!proof.holds([other.public, key.public, product], &[7; 32]));
        let signature = Proof::sign(&key, &[7; 32]);
        assert!(signature.signs(&key.public(), &[7; 32]));
        assert!(!signature.signs(&other.public(), &[7; 32]));
    }
}
