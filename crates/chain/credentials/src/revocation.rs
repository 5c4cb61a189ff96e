//! Revocation, by an accumulator of serial numbers.
//!
//! The accumulator is a point `V`. The witness of the serial `y` is `W = V / (α + y)`, where `α` is
//! the hospital's secret. Issuing changes nothing in public. To revoke `y'`, the hospital publishes
//! `y'` and `V' = V / (α + y')`. Every other wallet then computes `W' = (W - V') / (y' - y)` by
//! itself. The revoked one would have to divide by zero.

use commonware_math::algebra::Field as _;

use crate::curve::{G1, POINT_BYTES, Reader, SCALAR_BYTES, Scalar};
use crate::issuer::IssuerKey;

/// The size of a revocation.
pub const REVOCATION_BYTES: usize = SCALAR_BYTES + POINT_BYTES;

/// A revoked serial, and the accumulator without it.
pub type Revocation = [u8; REVOCATION_BYTES];

/// Whether the bytes are a scalar and a point.
pub fn is_revocation(bytes: &[u8]) -> bool {
    bytes.try_into().ok().and_then(read).is_some()
}

/// The accumulator in force, given the last revocation under a key.
pub fn accumulator(key: &IssuerKey, last: Option<&Revocation>) -> [u8; POINT_BYTES] {
    let point = last.and_then(|revocation| revocation.last_chunk().copied());
    point.unwrap_or_else(|| key.first_accumulator())
}

/// Brings a witness over later revocations. `None` if its serial is revoked, or one is damaged.
pub(crate) fn updated(witness: G1, serial: &Scalar, later: &[Revocation]) -> Option<G1> {
    later.iter().try_fold(witness, |witness, revocation| {
        let (revoked, accumulator) = read(revocation).filter(|(revoked, _)| revoked != serial)?;
        Some((witness - &accumulator) * &(revoked - serial).inv())
    })
}

fn read(revocation: &Revocation) -> Option<(Scalar, G1)> {
    let mut reader = Reader(revocation);
    Some((reader.scalar()?, reader.point()?))
}
