//! The group ristretto255 with SHA-512, as RFC 9497, section 4.1, uses it.

use curve25519_dalek::ristretto::CompressedRistretto;
use curve25519_dalek::{RistrettoPoint, Scalar};
use sha2::{Digest as _, Sha512};

/// An element of the group in its canonical encoding.
pub type Element = [u8; 32];

/// The context of the verifiable mode (RFC 9497, 3.1).
pub(crate) const CONTEXT: &[u8] = b"OPRFV1-\x01-ristretto255-SHA512";

/// Reads an element. The identity is refused (RFC 9497, 2.1).
pub(crate) fn point(element: &Element) -> Option<RistrettoPoint> {
    CompressedRistretto(*element).decompress().filter(|_| *element != [0; 32])
}

pub(crate) fn element(point: &RistrettoPoint) -> Element {
    point.compress().to_bytes()
}

/// The elements of the doubles of these points.
pub(crate) fn doubles(halves: &[RistrettoPoint]) -> Vec<Element> {
    RistrettoPoint::double_and_compress_batch(halves).iter().map(|it| it.to_bytes()).collect()
}

/// Reads a scalar in its canonical encoding.
pub(crate) fn scalar(bytes: &[u8; 32]) -> Option<Scalar> {
    Scalar::from_canonical_bytes(*bytes).into()
}

pub(crate) fn hash(parts: &[&[u8]]) -> [u8; 64] {
    let mut hash = Sha512::new();
    parts.iter().for_each(|part| hash.update(part));
    hash.finalize().into()
}

pub(crate) fn hash_to_group(input: &[u8]) -> RistrettoPoint {
    RistrettoPoint::from_uniform_bytes(&expand(&[input], b"HashToGroup-"))
}

pub(crate) fn hash_to_scalar(parts: &[&[u8]]) -> Scalar {
    Scalar::from_bytes_mod_order_wide(&expand(parts, b"HashToScalar-"))
}

/// A scalar for a purpose of this crate, outside of the RFC. Each part has its length before it.
pub(crate) fn derive(purpose: &str, parts: &[&[u8]]) -> Scalar {
    let mut hash = Sha512::new();
    for part in [b"medveil/quorum/1".as_slice(), purpose.as_bytes()].iter().chain(parts) {
        hash.update((part.len() as u64).to_be_bytes());
        hash.update(part);
    }
    Scalar::from_bytes_mod_order_wide(&hash.finalize().into())
}

/// `expand_message_xmd` of RFC 9380, 5.3.1, for 64 bytes: one block of SHA-512.
fn expand(parts: &[&[u8]], prefix: &[u8]) -> [u8; 64] {
    let length = [(prefix.len() + CONTEXT.len()) as u8];
    let mut first = Sha512::new();
    first.update([0; 128]);
    parts.iter().chain(&[&[0, 64, 0][..], prefix, CONTEXT, &length]).for_each(|part| {
        first.update(part);
    });
    let first: [u8; 64] = first.finalize().into();
    hash(&[&first, &[1], prefix, CONTEXT, &length])
}
