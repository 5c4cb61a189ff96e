//! One proof that all elements of a batch were multiplied by the same secret (RFC 9497, 2.2).

use borsh::{BorshDeserialize, BorshSerialize};
use curve25519_dalek::traits::VartimeMultiscalarMul as _;
use curve25519_dalek::{RistrettoPoint, Scalar};

use crate::evaluation::Batch;
use crate::group::{self, CONTEXT, Element, element};

/// The length of an element, as transcripts write it.
const LENGTH: &[u8] = &[0, 32];

/// A proof of equal discrete logarithms.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct Proof {
    pub(crate) challenge: [u8; 32],
    pub(crate) response: [u8; 32],
}

impl Proof {
    /// Proves that `after` is `before` multiplied by the secret. The nonce depends on the seed, the
    /// secret and the statement, so a repeated seed does not reveal the secret.
    pub(crate) fn new(secret: &Scalar, before: &Batch, after: &Batch, seed: &[u8; 32]) -> Self {
        let nonce = group::derive("nonce", &[seed, secret.as_bytes(), before.as_bytes()]);
        Self::with_nonce(secret, before, after, &nonce)
    }

    pub(crate) fn with_nonce(secret: &Scalar, before: &Batch, after: &Batch, r: &Scalar) -> Self {
        let public = element(&RistrettoPoint::mul_base(secret));
        let weights = weights(&public, before, after);
        let m = RistrettoPoint::vartime_multiscalar_mul(&weights, before.points());
        let c = challenge(&public, [m, secret * m, RistrettoPoint::mul_base(r), r * m]);
        Self { challenge: c.to_bytes(), response: (r - c * secret).to_bytes() }
    }

    /// Whether `after` is `before` multiplied by the secret of `public`.
    pub(crate) fn holds(&self, public: &Element, before: &Batch, after: &Batch) -> bool {
        let (Some(b), Some(c), Some(s)) =
            (group::point(public), group::scalar(&self.challenge), group::scalar(&self.response))
        else {
            return false;
        };
        if before.count() != after.count() {
            return false;
        }
        let weights = weights(public, before, after);
        let m = RistrettoPoint::vartime_multiscalar_mul(&weights, before.points());
        let z = RistrettoPoint::vartime_multiscalar_mul(&weights, after.points());
        let t2 = RistrettoPoint::vartime_double_scalar_mul_basepoint(&c, &b, &s);
        challenge(public, [m, z, t2, s * m + c * z]) == c
    }
}

/// The weights of `ComputeComposites`.
fn weights(public: &Element, before: &Batch, after: &Batch) -> Vec<Scalar> {
    let length = [0, (b"Seed-".len() + CONTEXT.len()) as u8];
    let seed = group::hash(&[LENGTH, public, &length, b"Seed-", CONTEXT]);
    // INVARIANT: a batch has fewer than 2^16 elements.
    let pairs = before.elements().iter().zip(after.elements()).zip(0u16..);
    let weight = |((c, d), at): ((&Element, &Element), u16)| {
        let at = at.to_be_bytes();
        group::hash_to_scalar(&[&[0, 64], &seed, &at, LENGTH, c, LENGTH, d, b"Composite"])
    };
    pairs.map(weight).collect()
}

fn challenge(public: &Element, points: [RistrettoPoint; 4]) -> Scalar {
    let [m, z, t2, t3] = points.map(|point| element(&point));
    group::hash_to_scalar(&[
        LENGTH,
        public,
        LENGTH,
        &m,
        LENGTH,
        &z,
        LENGTH,
        &t2,
        LENGTH,
        &t3,
        b"Challenge",
    ])
}
