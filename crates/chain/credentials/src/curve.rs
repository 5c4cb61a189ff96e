//! Points and scalars of BLS12-381: their bytes, hashes into them, and the pairing.

use commonware_codec::{Copying, Decode as _, DecodeExt as _, Encode as _};
use commonware_cryptography::bls12381::primitives::group::ScalarReadCfg;
pub(crate) use commonware_cryptography::bls12381::primitives::group::{G1, G2, Scalar};
use commonware_cryptography::bls12381::primitives::variant::{MinSig, Variant as _};
use commonware_math::algebra::{Additive as _, HashToGroup as _, Space as _};
use commonware_parallel::Sequential;

/// The size of a compressed point of G1.
pub const POINT_BYTES: usize = 48;

pub(crate) const SCALAR_BYTES: usize = 32;

/// Whether the bytes are a point of G1's subgroup of prime order, other than the identity.
pub fn is_point(bytes: &[u8]) -> bool {
    point(bytes).is_some()
}

/// Reads a point. The library refuses the identity, and points outside the subgroup.
pub(crate) fn point(bytes: &[u8]) -> Option<G1> {
    G1::decode(Copying(bytes)).ok()
}

/// Reads a point of G2, with the same checks.
pub(crate) fn key_point(bytes: &[u8]) -> Option<G2> {
    G2::decode(Copying(bytes)).ok()
}

/// Reads a scalar. The library refuses numbers from the group's order on.
pub(crate) fn scalar(bytes: &[u8]) -> Option<Scalar> {
    Scalar::decode_cfg(Copying(bytes), &ScalarReadCfg::AllowZero).ok()
}

pub(crate) fn point_bytes(point: &G1) -> [u8; POINT_BYTES] {
    point.encode()[..].try_into().expect("a point has a fixed size")
}

pub(crate) fn scalar_bytes(scalar: &Scalar) -> [u8; SCALAR_BYTES] {
    scalar.encode()[..].try_into().expect("a scalar has a fixed size")
}

/// Hashes to a scalar (RFC 9380). Each part is preceded by its length.
pub(crate) fn hash(domain: &str, parts: &[&[u8]]) -> Scalar {
    Scalar::map(b"MEDVEIL-FACTS-1-SCALAR_XMD:SHA-256", &message(domain, parts))
}

/// Hashes to a point (RFC 9380), so that nobody knows its logarithm to any other.
pub(crate) fn generator(domain: &str, parts: &[&[u8]]) -> G1 {
    G1::hash_to_group(b"MEDVEIL-FACTS-1-BLS12381G1_XMD:SHA-256_SSWU_RO_", &message(domain, parts))
}

fn message(domain: &str, parts: &[&[u8]]) -> Vec<u8> {
    let mut message = Vec::new();
    for part in [domain.as_bytes()].iter().chain(parts) {
        message.extend((part.len() as u64).to_be_bytes());
        message.extend_from_slice(part);
    }
    message
}

/// The sum of products, in a time that does not depend on the scalars.
pub(crate) fn secret_sum(terms: impl IntoIterator<Item = (G1, Scalar)>) -> G1 {
    terms.into_iter().fold(G1::zero(), |sum, (point, factor)| sum + &(point * &factor))
}

/// The same sum, faster, for scalars that everybody may know.
pub(crate) fn public_sum(terms: impl IntoIterator<Item = (G1, Scalar)>) -> G1 {
    let (points, factors): (Vec<G1>, Vec<Scalar>) = terms.into_iter().unzip();
    G1::msm(&points, &factors, &Sequential)
}

/// Whether `product` is `base` times the secret of `key`, and not the identity.
pub(crate) fn is_multiple(key: &G2, base: &G1, product: &G1) -> bool {
    *base != G1::zero() && MinSig::verify(key, base, product).is_ok()
}

/// A prover's random scalars, drawn from a secret seed.
pub(crate) struct Random {
    seed: Scalar,
    drawn: u64,
}

impl Random {
    pub(crate) fn new(parts: &[&[u8]]) -> Self {
        Random { seed: hash("seed", parts), drawn: 0 }
    }

    pub(crate) fn scalar(&mut self) -> Scalar {
        self.drawn += 1;
        hash("random", &[&scalar_bytes(&self.seed), &self.drawn.to_be_bytes()])
    }
}

/// Reads values of fixed sizes one after the other.
pub(crate) struct Reader<'a>(pub(crate) &'a [u8]);

impl Reader<'_> {
    pub(crate) fn bytes<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (first, rest) = self.0.split_first_chunk::<N>()?;
        self.0 = rest;
        Some(*first)
    }

    pub(crate) fn number(&mut self) -> Option<u64> {
        self.bytes().map(u64::from_be_bytes)
    }

    pub(crate) fn point(&mut self) -> Option<G1> {
        point(&self.bytes::<POINT_BYTES>()?)
    }

    pub(crate) fn scalar(&mut self) -> Option<Scalar> {
        scalar(&self.bytes::<SCALAR_BYTES>()?)
    }
}
