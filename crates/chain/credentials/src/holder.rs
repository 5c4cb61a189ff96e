//! The holder's secret, without which credentials prove nothing.

use crate::credential::BASES;
use crate::curve::{
    G1, POINT_BYTES, Reader, SCALAR_BYTES, Scalar, hash, point_bytes, public_sum, scalar_bytes,
};

/// The size of a request for credentials.
pub const REQUEST_BYTES: usize = POINT_BYTES + 2 * SCALAR_BYTES;

/// The secret of a wallet.
pub struct Holder(pub(crate) Scalar);

impl Holder {
    /// The holder with this seed. Use another seed for each hospital, or they can compare requests.
    pub fn new(seed: &[u8; 32]) -> Self {
        Holder(hash("holder", &[seed]))
    }

    /// Asks for credentials: the secret times its base, and Schnorr's proof of knowing it.
    ///
    /// Without the proof, a wallet could add a multiple of another base, and so shift every value
    /// that the hospital signs for it.
    pub fn request(&self) -> [u8; REQUEST_BYTES] {
        let (point, nonce) = (self.point(), hash("request-nonce", &[&scalar_bytes(&self.0)]));
        let challenge = challenge(&point, &(BASES.holder * &nonce));
        let response = challenge.clone() * &self.0 + &nonce;
        let parts = [&point_bytes(&point)[..], &scalar_bytes(&challenge), &scalar_bytes(&response)];
        parts.concat().try_into().expect("a point and two scalars")
    }

    pub(crate) fn point(&self) -> G1 {
        BASES.holder * &self.0
    }
}

/// The point of a request whose proof holds.
pub(crate) fn requested(request: &[u8; REQUEST_BYTES]) -> Option<G1> {
    let mut reader = Reader(request);
    let (point, claimed, response) = (reader.point()?, reader.scalar()?, reader.scalar()?);
    let commitment = public_sum([(BASES.holder, response), (point, -claimed.clone())]);
    (challenge(&point, &commitment) == claimed).then_some(point)
}

fn challenge(point: &G1, commitment: &G1) -> Scalar {
    hash("request", &[&point_bytes(point), &point_bytes(commitment)])
}
