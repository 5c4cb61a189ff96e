//! A Schnorr proof of knowledge of discrete logarithms.

use borsh::{BorshDeserialize, BorshSerialize};
use curve25519_dalek::traits::VartimeMultiscalarMul as _;
use curve25519_dalek::{RistrettoPoint, Scalar};

use crate::evaluation::Batch;
use crate::group::{self, element};

/// One proof for all elements of a batch, bound to a context. Nobody can make it for elements that
/// are copied or computed from those of somebody else.
///
/// It is Schnorr's proof for a combination of the elements whose weights are a hash of them all.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct Knowledge {
    challenge: [u8; 32],
    response: [u8; 32],
}

impl Knowledge {
    /// Proves knowledge of `secrets`, the logarithms of the batch's elements in their order.
    pub(crate) fn new(secrets: &[Scalar], batch: &Batch, context: &[u8]) -> Self {
        let (statement, weights) = weights(batch, context);
        let secret: Scalar = weights.iter().zip(secrets).map(|(weight, it)| weight * it).sum();
        let nonce = group::derive("knowledge nonce", &[secret.as_bytes(), statement.as_bytes()]);
        let challenge = challenge(&statement, &RistrettoPoint::mul_base(&nonce));
        Self { challenge: challenge.to_bytes(), response: (nonce - challenge * secret).to_bytes() }
    }

    /// Whether the proof is for this batch and context.
    pub(crate) fn holds(&self, batch: &Batch, context: &[u8]) -> bool {
        let (Some(c), Some(s)) = (group::scalar(&self.challenge), group::scalar(&self.response))
        else {
            return false;
        };
        let (statement, weights) = weights(batch, context);
        let sum = RistrettoPoint::vartime_multiscalar_mul(&weights, batch.points());
        let commitment = RistrettoPoint::vartime_double_scalar_mul_basepoint(&c, &sum, &s);
        challenge(&statement, &commitment) == c
    }
}

fn weights(batch: &Batch, context: &[u8]) -> (Scalar, Vec<Scalar>) {
    let statement = group::derive("knowledge", &[context, batch.as_bytes()]);
    let weight = |at: u64| group::derive("weight", &[statement.as_bytes(), &at.to_be_bytes()]);
    (statement, (0..batch.count() as u64).map(weight).collect())
}

fn challenge(statement: &Scalar, commitment: &RistrettoPoint) -> Scalar {
    group::derive("knowledge challenge", &[statement.as_bytes(), &element(commitment)])
}
